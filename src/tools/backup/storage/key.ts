/**
 * Tells a store's folder of backups from whatever else is at its path, such as the mount point of
 * an absent disk. The storage makes the check, so a caller may trust that a missing file is missing.
 *
 *     DEST/.cellar-id    the folder's key: random hex digits, written before its first backup
 */
import type { Env } from '../../../io/index.ts';
import { BackupException } from '../../common/errors.ts';

export interface ExpectedKeys {
  /** Returns the keys of which the storage must have one. Without any, it is not checked. */
  readonly keys: () => readonly string[];
  /** Also accepts any other folder, and a missing one whose parent exists. */
  readonly mayBeginAfresh?: boolean;
}

type KeyedEnv = Env & { readonly expectedKeys?: ExpectedKeys & { readonly dest: string } };

/** Returns an `env` in which the storage at `dest` throws BackupException without such a key. */
export const expectKeys = (env: Env, dest: string, expected: ExpectedKeys): KeyedEnv => ({
  ...env,
  expectedKeys: { ...expected, dest },
});

/** Returns what `env` expects of the storage at `dest`, or null for nothing. */
export const expectedIn = ({ expectedKeys }: KeyedEnv, dest: string): ExpectedKeys | null =>
  expectedKeys?.dest === dest && expectedKeys.keys().length > 0 ? expectedKeys : null;

/** Returns the key in a key file, or null for none. Throws BackupException if it is not expected. */
export function checkKey(
  dest: string,
  file: Uint8Array | null,
  expected: ExpectedKeys | null,
): string | null {
  const key = file && Buffer.from(file).toString('latin1');
  if (expected === null || expected.mayBeginAfresh === true) return key;
  if (key !== null && expected.keys().includes(key)) return key;
  throw new BackupException(
    `${dest} is not the folder that has this store's backups: mount its disk or, to begin anew there, take a full backup with 'cellar backup create'`,
  );
}
