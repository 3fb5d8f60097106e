/** Failures of exports, imports, backups and restores beside those of the store and the files. */
import { IoException, StoreException, describeOwnProcess } from '../../io/index.ts';
import type { Env } from '../../io/index.ts';

/** The name of the process warnings about backups. */
export const BACKUP_WARNING = 'CellarBackupWarning';

/** A folder holds no export or backup, or one that this program cannot read. The text names it. */
export class ExportFormatException extends StoreException {
  readonly code: string = 'ExportFormatException';
  readonly retryable: boolean = false;
}

/** A backup is missing or damaged, or does not cover the requested time. The message names it. */
export class BackupException extends StoreException {
  readonly code: string = 'BackupException';
  readonly retryable: boolean = false;
}

/** Backups and forks link and copy store files within one file system. Throws BackupException for a store in memory. */
export function requireFolder(env: Env, what: string): void {
  if (env.machine === undefined) return;
  throw new BackupException(
    `a store in memory has no folder, which a ${what} needs: export and import its tables instead`,
  );
}

/** The errors that name their writer. A stopped store throws one error to all its callers. */
const NAMED = new WeakSet<Error>();

/**
 * Runs `write`, and adds this process and its user to an error of files, buckets or backups. The
 * caller may be a command of another user, with other mounts and other keys.
 */
export async function namingWriter<T>(env: Env, write: () => Promise<T>): Promise<T> {
  try {
    return await write();
  } catch (error) {
    const isOfPlace = error instanceof IoException || error instanceof BackupException;
    // A simulated disk has no users.
    if (isOfPlace && env.fs.hasSymbolicLinks === true && !NAMED.has(error)) {
      NAMED.add(error);
      error.message += ` (the writer was ${describeOwnProcess()})`;
    }
    throw error;
  }
}
