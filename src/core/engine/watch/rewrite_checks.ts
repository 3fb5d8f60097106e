/**
 * Searches the cells that a table's flushes and compactions have dropped for watched rows that have
 * changed. It runs beside the deliveries, so that a large rewrite delays the keys of no write.
 */
import { KeptKey, TIMESTAMP_SIZE, TYPE_PUT, forEachCell } from '../../../base/cell/index.ts';
import type { RangeIndex } from '../../../base/cell/index.ts';
import { yieldToLoop } from '../../../io/index.ts';
import type { Env } from '../../../io/index.ts';
import type { StoreFile } from '../../../storage/region/index.ts';
import type { Logger } from '../logger.ts';
import type { ReadPoint } from '../state/read_point.ts';
import type { Watch } from './watch.ts';

/** The cells that are skipped between two yields to the event loop. */
const STEP_CELLS = 2048;
/** Each rewrite that awaits its check keeps a file on disk. With more, the watches are reset. */
const PENDING_MAX = 1024;

/** The dropped cells that may have changed their rows. */
export type Suspects = 'all' | 'markers' | 'none';

/** A flush or compaction that has dropped cells. */
export interface Rewrite {
  /** Has the dropped cells. */
  readonly file: StoreFile;
  suspects(): Suspects;
  /** Returns false once the history is deleted. `hasChanged` may then have missed a change. */
  hasHistory(): boolean;
  /** Returns whether the install has changed what a read of the row returns. Throws as a get does. */
  hasChanged(row: Uint8Array): Promise<boolean>;
}

interface CheckDependencies {
  readonly env: Pick<Env, 'timers'>;
  readonly logger: Logger;
  readonly readPoint: Pick<ReadPoint, 'whenAllApplied'>;
  readonly running: Set<Promise<void>>;
  readonly watches: RangeIndex<Watch>;
  readonly onChanged: (row: Uint8Array) => void;
  readonly reset: () => void;
}

export class RewriteChecks {
  readonly #deps: CheckDependencies;
  /** Resolves when the rewrites added so far are checked, one after another. Never rejects. */
  settled: Promise<void> = Promise.resolve();
  #pendingCount = 0;

  constructor(deps: CheckDependencies) {
    this.#deps = deps;
  }

  add(rewrite: Rewrite): void {
    const { running, reset } = this.#deps;
    if (this.#pendingCount === PENDING_MAX) return reset();
    rewrite.file.hold();
    this.#pendingCount++;
    const check: Promise<void> = this.settled
      .then(() => this.#checkOrReset(rewrite))
      .then(() => void running.delete(check));
    running.add((this.settled = check));
  }

  async #checkOrReset(rewrite: Rewrite): Promise<void> {
    const { env, logger, reset } = this.#deps;
    try {
      await yieldToLoop(env.timers);
      await this.#check(rewrite);
    } catch (error) {
      if (this.#mayContinue(rewrite))
        logger.warn({ err: error }, 'failed to read the rows of a rewrite: resetting watches');
      reset();
    } finally {
      rewrite.file.released();
      this.#pendingCount--;
    }
  }

  #mayContinue(rewrite: Rewrite): boolean {
    return this.#deps.watches.size > 0 && rewrite.hasHistory();
  }

  /** Throws if a read fails, the history is deleted or no watch is left. */
  async #check(rewrite: Rewrite): Promise<void> {
    const { env, readPoint, watches, onChanged } = this.#deps;
    const step = async (row: Uint8Array | null): Promise<void> => {
      if (row !== null && (await rewrite.hasChanged(row))) onChanged(row);
      await env.timers.overdueYield?.();
      if (!this.#mayContinue(rewrite)) throw new Error('the watches or the history have ended');
    };
    // Until the install is visible, an expiry can still uncover a dropped cell for a reader.
    await readPoint.whenAllApplied();
    const suspects = rewrite.suspects();
    if (suspects === 'none') return;
    await step(null);
    const source = rewrite.file.cursor({ cacheBlocks: false, sequential: true });
    const last = new KeptKey();
    let skipped = 0;
    await forEachCell(source, (cell) => {
      const { block, rowAt, rowLength, timestampAt } = cell;
      const isHarmless = suspects === 'markers' && block[timestampAt + TIMESTAMP_SIZE] === TYPE_PUT;
      if (isHarmless || last.hasRowOf(cell) || !watches.covers(block, rowAt, rowLength))
        return ++skipped % STEP_CELLS === 0 ? step(null) : null;
      last.set(cell);
      return step(block.subarray(rowAt, rowAt + rowLength));
    }).finally(() => source.close());
  }
}
