/** The failures that belong to the log. Damage is `CorruptionException`, a full disk `DiskFullException` (io). */
import { StoreException, toError } from '../../io/index.ts';
import { LogFailedException as LogFailed } from '../../base/model/index.ts';

/**
 * A sync of the log failed, or a write for another cause than a lack of space. It is never retried,
 * because the content of the disk is then unknown. Every later append, `makeRoom` and `sync` throws
 * the same error. The next open recovers.
 */
export class LogFailedException extends LogFailed {
  readonly path: string;
  constructor(path: string, cause: unknown) {
    const what = `a write or sync failed in ${path} (${toError(cause).message})`;
    super(`${what}: the log takes no more writes until the store is reopened`, { cause });
    this.path = path;
  }
}

/** The writer was closed. */
export class LogClosedException extends StoreException {
  readonly code: string = 'LogClosedException';
  readonly retryable: boolean = false;
  constructor(dir: string) {
    super(`the log in ${dir} is closed`);
  }
}

/** A segment was written by a newer version, whose rules this one does not know. Nothing was changed. */
export class LogVersionException extends StoreException {
  readonly code: string = 'LogVersionException';
  readonly retryable: boolean = false;
  readonly path: string;
  readonly version: number;
  constructor(path: string, version: number, supported: number) {
    super(`${path} has log version ${version}; this program reads up to version ${supported}`);
    this.path = path;
    this.version = version;
  }
}
