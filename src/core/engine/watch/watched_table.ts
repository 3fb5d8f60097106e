/** Hands the row keys of a table's commits to its watches, in commit order, once they are visible. */
import { KEY_AT, ROW_AT, RangeIndex, mapKeyOf, u16 } from '../../../base/cell/index.ts';
import { yieldToLoop } from '../../../io/index.ts';
import type { Env } from '../../../io/index.ts';
import type { MutationBuffer } from '../../../storage/region/index.ts';
import type { Logger } from '../logger.ts';
import type { ReadPoint } from '../state/read_point.ts';
import type { FamilyState } from '../state/table_state.ts';
import { KeyLists, LIST_KEYS } from './key_lists.ts';
import { RewriteChecks } from './rewrite_checks.ts';
import type { Rewrite } from './rewrite_checks.ts';
import type { Watch } from './watch.ts';
import type { WatchMemory } from './watch_memory.ts';

/** The cells of a file that are read in one iteration of the event loop. */
const STEP_CELLS = 2048;
/** A step waits this long for readers to free memory, and less if later commits pile up. */
const STEP_WAIT_MS = 10_000;
const POLL_MS = 5;
const PENDING_KEYS_MAX = 100_000;

/** A file that a commit has added to the table. */
export interface WrittenFile {
  readonly firstRow: Uint8Array;
  readonly lastRow: Uint8Array;
  /** Calls `visit` with the row of each cell, and waits for a promise that it returns. */
  read(visit: (row: Uint8Array) => Promise<void> | null): Promise<void>;
  /** Is called once, when the file is no longer needed. */
  release(): Promise<void>;
}

export interface DeliveryDependencies {
  readonly env: Pick<Env, 'timers'>;
  readonly logger: Logger;
  readonly readPoint: Pick<ReadPoint, 'whenAllApplied'>;
  readonly memory: WatchMemory;
  /** Has the deliveries and checks that are running. They never reject. */
  readonly running: Set<Promise<void>>;
}

export class WatchedTable {
  readonly watches: RangeIndex<Watch> = new RangeIndex();
  readonly lists: KeyLists;
  readonly checks: RewriteChecks;
  readonly #deps: DeliveryDependencies;
  /** The writes that await their delivery: first `#earlier`, then `#keys`. */
  readonly #earlier: (string[] | WrittenFile)[] = [];
  readonly #keys: string[] = [];
  #isDelivering = false;

  constructor(deps: DeliveryDependencies) {
    this.#deps = deps;
    this.lists = new KeyLists(deps.memory);
    this.checks = new RewriteChecks({
      ...deps,
      watches: this.watches,
      onChanged: (row) => {
        this.#keys.push(mapKeyOf(row));
        this.#deliverSoon();
      },
      reset: () => this.reset(),
    });
  }

  /** Notes the rows of a mutation, in the step of its commit. */
  wrote(families: readonly FamilyState[], { count, family, buf, at }: MutationBuffer): void {
    for (let i = 0; i < count; i++) {
      if (families[family[i]!]!.settings.index === undefined)
        this.#collect(this.#keys, buf, at[i]! + ROW_AT, u16(buf, at[i]! + KEY_AT));
    }
    if (this.#keys.length > 0) this.#deliverSoon();
  }

  /** Notes a file, in the step of its commit. */
  wroteFile(file: WrittenFile): void {
    this.#earlier.push(this.#keys.splice(0), file);
    this.#deliverSoon();
  }

  /** Notes a rewrite, in the step of its install. The rows that it has changed count as written. */
  rewrote(rewrite: Rewrite): void {
    const { firstRow, lastRow } = rewrite.file.info;
    if (this.#overlaps(firstRow!, lastRow!)) this.checks.add(rewrite);
  }

  /** Resets every watch. */
  reset(): void {
    for (const watch of this.watches.all()) watch.reset();
  }

  #overlaps(firstRow: Uint8Array, lastRow: Uint8Array): boolean {
    const [first, last] = [mapKeyOf(firstRow), mapKeyOf(lastRow)];
    return this.watches.all().some(({ start, stop }) => start <= last && first < stop);
  }

  #collect(keys: string[], buf: Uint8Array, at: number, length: number): void {
    if (!this.watches.covers(buf, at, length)) return;
    const key = mapKeyOf(buf.subarray(at, at + length));
    if (key !== keys.at(-1)) keys.push(key);
  }

  #deliverSoon(): void {
    if (this.#isDelivering) return;
    this.#isDelivering = true;
    const { running } = this.#deps;
    const delivery = this.#deliverAll().then(() => void running.delete(delivery));
    running.add(delivery);
  }

  async #deliverAll(): Promise<void> {
    const { env, readPoint, logger } = this.#deps;
    while (this.#earlier.length + this.#keys.length > 0) {
      await yieldToLoop(env.timers);
      const writes = [...this.#earlier.splice(0), this.#keys.splice(0)];
      // If the WAL has failed, some of these commits may be visible all the same.
      await readPoint.whenAllApplied()?.catch(() => undefined);
      for (const write of writes) {
        try {
          if (Array.isArray(write)) this.#deliver(write);
          else await this.#deliverFile(write).finally(() => write.release());
        } catch (error) {
          if (this.watches.size > 0)
            logger.warn({ err: error }, 'failed to read the rows of a commit: resetting watches');
          this.reset();
        }
      }
    }
    this.#isDelivering = false;
  }

  #deliver(keys: readonly string[]): void {
    this.#deps.memory.admit(() => {
      for (let at = 0; at < keys.length; at += LIST_KEYS) {
        const part = keys.slice(at, at + LIST_KEYS);
        const list = this.lists.create(part);
        for (const watch of this.watches.find(part)) watch.offer(list);
        this.lists.release(list);
      }
    });
  }

  async #deliverFile(file: WrittenFile): Promise<void> {
    if (!this.#overlaps(file.firstRow, file.lastRow)) return;
    const keys: string[] = [];
    let cells = 0;
    await file.read((row) => {
      this.#collect(keys, row, 0, row.length);
      if (++cells % STEP_CELLS !== 0) return null;
      // The last row may have more cells.
      this.#deliver(keys.splice(0, keys.length - 1));
      return this.#awaitReaders();
    });
    this.#deliver(keys);
  }

  /** A file's keys may exceed any bound, so it is read at the readers' pace. Throws if none is left. */
  async #awaitReaders(): Promise<void> {
    const { env, memory } = this.#deps;
    const bytesMax = memory.bytesMax / 2;
    const mustWait = (): boolean =>
      memory.bytes > bytesMax && this.lists.bytes > 0 && this.#keys.length < PENDING_KEYS_MAX;
    await yieldToLoop(env.timers);
    for (let waitedMs = 0; mustWait(); waitedMs += POLL_MS) {
      if (waitedMs < STEP_WAIT_MS) await env.timers.sleep(POLL_MS);
      else memory.shrinkTo(bytesMax);
    }
    if (this.watches.size === 0) throw new Error('the watches of the table have ended');
  }
}
