/** Failures of exports, imports, backups and restores beside those of the store and the files. */
import { StoreException } from '../../../io/index.ts';
import type { Env } from '../../../io/index.ts';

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
