/**
 * Makes sure that the TSO of a commit weaker than `FSYNC_WAL` is never issued again, before the
 * commit is acknowledged. The commit is visible by then, so it must not fail with DiskFullException,
 * which tells its caller that nothing was written.
 */
import { LogFailedException } from '../../../base/model/index.ts';
import { DiskFullException } from '../../../io/index.ts';
import type { Env } from '../../../io/index.ts';
import type { Oracle } from '../../../storage/tso/index.ts';
import type { LogWriter } from '../../../storage/wal/index.ts';

const RETRY_MS = 250;

interface PublishDependencies {
  readonly env: Env;
  readonly oracle: Pick<Oracle, 'publish'>;
  readonly log: Pick<LogWriter, 'sync'> | null;
  readonly isClosed: boolean;
}

/**
 * Resolves when the oracle's window or, on a full disk, a synced WAL record covers `tso`. Waits while
 * there is space for neither, and throws LogFailedException if the store is closed meanwhile.
 */
export async function publishCommit(deps: PublishDependencies, tso: bigint): Promise<void> {
  for (;;) {
    try {
      return await deps.oracle.publish(tso);
    } catch (error) {
      if (!(error instanceof DiskFullException) || deps.log === null) throw error;
    }
    try {
      return await deps.log.sync();
    } catch (cause) {
      if (!(cause instanceof DiskFullException)) throw cause;
      if (deps.isClosed) {
        const message = `the store was closed while a write waited for space: ${cause.message}`;
        throw new LogFailedException(message, { cause });
      }
    }
    await deps.env.timers.sleep(RETRY_MS);
  }
}
