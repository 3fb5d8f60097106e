/**
 * Level's writes as commits that keep the store's time at the clock's.
 *
 * A delete marker hides later puts of its own millisecond, so the store gives such a put the next
 * millisecond. More than 1,000 of them a second would build up a lead over the clock. To prevent
 * that, a delete is dated a millisecond back if that hides the same cells, and a write that moved
 * the time ahead all the same resolves only when that millisecond has passed.
 */
import { NotInMemoryException } from '../index.ts';
import type { Durability, Mutation, StoreConnection, Table } from '../index.ts';
import { COLUMN, toRow } from './entries.ts';

/** The option of writes that `classic-level` has. */
export interface SyncOption {
  /** Resolve only when the write is on the disk. */
  readonly sync?: boolean | undefined;
}

export type Write = { type: 'put'; key: Buffer; value: Buffer } | { type: 'del'; key: Buffer };

/** For a larger batch, looking its deleted keys up costs more than the wait that it may save. */
const BACKDATED_WRITES_MAX = 32;
const TSO_COUNTER_BITS = 18n;

export class Writer {
  readonly #engine: StoreConnection['server'];
  readonly #table: Table;
  /** Writes that the store has not acknowledged. */
  #pending = 0;
  #newestMs: number;
  /** Settles when the milliseconds that writes have taken in advance have passed. */
  #repaid: Promise<void> = Promise.resolve();

  constructor({ server: engine }: StoreConnection, table: Table) {
    this.#engine = engine;
    this.#table = table;
    this.#newestMs = engine.reads.clock.followedMs();
  }

  put(key: Buffer, value: Buffer, options: SyncOption): Promise<void> {
    const durability = durabilityOf(options);
    return this.#finish(this.#table.put(toRow(key), { [COLUMN]: value }, { durability }));
  }

  delete(key: Buffer, options: SyncOption): Promise<void> {
    const row = toRow(key);
    const spec = { durability: durabilityOf(options), ...this.#backdate(row) };
    return this.#finish(this.#table.delete(row, spec));
  }

  /** Commits the writes, of which there is at least one, atomically. */
  batch(writes: readonly Write[], options: SyncOption): Promise<void> {
    const durability = durabilityOf(options);
    // Within one commit a delete hides a put whatever their order, so only a key's last write goes.
    const lastByKey = new Map(writes.map((write) => [write.key.toString('latin1'), write]));
    const isSmall = lastByKey.size <= BACKDATED_WRITES_MAX;
    const mutations = Array.from(lastByKey.values(), (write): Mutation => {
      const row = toRow(write.key);
      return write.type === 'put'
        ? { put: row, values: { [COLUMN]: write.value }, options: { durability } }
        : { delete: row, spec: { durability, ...(isSmall && this.#backdate(row)) } };
    });
    return this.#finish(this.#table.mutateRows(mutations));
  }

  /** Returns the previous millisecond as a delete's timestamp; null if the row may be newer. */
  #backdate(row: Buffer): { ts: number } | null {
    // A write that waits for memory gets its timestamp later.
    if (this.#pending > 0) return null;
    const min = this.#engine.reads.clock.followedMs();
    try {
      const newer = this.#table.getSync(row, { timeRange: { min }, isolation: 'READ_UNCOMMITTED' });
      return newer === null ? { ts: min - 1 } : null;
    } catch (error) {
      if (error instanceof NotInMemoryException) return null;
      throw error;
    }
  }

  async #finish(commit: Promise<bigint>): Promise<void> {
    this.#pending++;
    let ms: number;
    try {
      ms = Number((await commit) >> TSO_COUNTER_BITS);
    } finally {
      this.#pending--;
    }
    if (ms <= this.#newestMs) return;
    this.#newestMs = ms;
    const { clock, timers } = this.#engine.env;
    if (ms <= clock.nowMs()) return;
    // The clock itself is not awaited: it may have been set back, or be a test's and stand still.
    await (this.#repaid = this.#repaid.then(() => timers.sleep(1)));
  }
}

export const durabilityOf = ({ sync }: SyncOption): Durability =>
  sync ? 'FSYNC_WAL' : 'USE_DEFAULT';
