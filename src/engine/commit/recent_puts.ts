/**
 * Keeps quick puts of one cell from replacing each other in a family of several versions.
 *
 * HBase is too slow for two awaited puts to share a millisecond, and its users' tests rely on that.
 * So the cells that were put in the current millisecond are noted by hash, and a write without a
 * timestamp that meets an acknowledged one waits for the clock. Moving the oracle ahead instead
 * would let a loop of puts run away from the clock.
 */
import {
  KEY_AT,
  LATEST_HIGH,
  LATEST_LOW,
  ROW_AT,
  TYPE_DELETE_COLUMN,
  TYPE_DELETE_FAMILY,
  TYPE_PUT,
  isLess,
  timestampAt,
  u16,
  u32,
} from '../../cell/index.ts';
import { inMicrotask } from '../../io/index.ts';
import type { Timers } from '../../io/index.ts';
import { hashBytes } from '../../region/index.ts';
import type { MutationBuffer, Region } from '../../region/index.ts';
import { LOGICAL_MAX } from '../../tso/index.ts';
import type { ReadPoint } from '../state/read_point.ts';

/** The oracle, as far as it is needed here. */
export interface StampClock {
  /** The last TSO, in halves. */
  readonly high: number;
  readonly low: number;
  readonly physicalMs: number;
  /** Returns the time that the oracle follows. */
  nowMs(): number;
}

/** Two timers of a millisecond, because the first may fire before the clock has moved. */
const SLEEPS_MAX = 2;
/** Bounds the memory under a clock that stands still. */
const ENTRIES_MAX = 65_536;
/** In place of a counter: a marker of this millisecond covers the column or family. */
const DELETED = -1;
/** Keeps hashes small integers, which a map holds without allocating. */
const HASH_MASK = 0x3fffffff;

export class RecentPuts {
  readonly #oracle: StampClock;
  readonly #readPoint: ReadPoint;
  readonly #timers: Timers;
  /** By a column's hash, the TSO counter of its first put in `#ms`. A collision costs a wait. */
  readonly #entries = new Map<number, number>();
  #ms = -1;
  /** The first TSO of `#ms`, in halves. */
  #high = 0;
  #low = 0;
  /** The counter of the first commit of this synchronous run: no caller has seen it succeed yet. */
  #runFrom = LOGICAL_MAX + 1;
  /** The clock did not leave this millisecond during a wait. */
  #stalledMs = -1;
  #waiting: { readonly ms: number; readonly done: Promise<void> } | null = null;

  constructor(oracle: StampClock, readPoint: ReadPoint, timers: Timers) {
    this.#oracle = oracle;
    this.#readPoint = readPoint;
    this.#timers = timers;
  }

  /** The last millisecond in which a family of several versions was written. */
  get ms(): number {
    return this.#ms;
  }

  /** Notes the stamped cells of the commit that has the oracle's last TSO. */
  note(region: Region, mutation: MutationBuffer): void {
    const { physicalMs, low } = this.#oracle;
    const { buf } = mutation;
    for (let i = 0; i < mutation.count; i++) {
      const store = region.stores[mutation.family[i]!]!;
      if (store.settings.versions === 1) continue;
      const at = mutation.at[i]!;
      const stampAt = timestampAt(buf, at);
      if (u32(buf, stampAt) * 2 ** 32 + u32(buf, stampAt + 4) !== physicalMs) continue;
      if (physicalMs !== this.#ms) this.#beginMillisecond();
      if (this.#entries.size >= ENTRIES_MAX) return;
      if (this.#runFrom > LOGICAL_MAX) this.#beginRun();
      const family = familyHash(buf, at, store.familyId);
      const type = buf[stampAt + 8];
      mutation.someQualifier(i, (qualifierAt, length) => {
        const column = columnHash(buf, qualifierAt, length, family);
        if (type === TYPE_DELETE_FAMILY) this.#entries.set(family, DELETED);
        else if (type === TYPE_DELETE_COLUMN) this.#entries.set(column, DELETED);
        else if (type === TYPE_PUT && !this.#entries.has(column)) {
          this.#entries.set(column, low & LOGICAL_MAX);
        }
        return false;
      });
    }
  }

  #beginMillisecond(): void {
    const { physicalMs, high, low } = this.#oracle;
    this.#entries.clear();
    this.#ms = physicalMs;
    this.#high = high;
    this.#low = low - (low & LOGICAL_MAX);
    this.#runFrom = LOGICAL_MAX + 1;
  }

  #beginRun(): void {
    this.#runFrom = this.#oracle.low & LOGICAL_MAX;
    inMicrotask(this.#endRun);
  }

  readonly #endRun = (): void => {
    this.#runFrom = LOGICAL_MAX + 1;
  };

  /**
   * Returns what to wait for if a commit now would replace an acknowledged put, else null. It
   * settles when the clock has moved or seems to stand still. `batchMs` is the timestamp that the
   * commit shares with its batch, or 0.
   */
  waitFor(region: Region, mutation: MutationBuffer, batchMs: number): Promise<void> | null {
    const ms = this.#ms;
    if (ms !== (batchMs > 0 ? batchMs : this.#oracle.physicalMs)) return null;
    if (!mutation.latestPut || ms === this.#stalledMs) return null;
    if (!this.#meetsAcknowledged(region, mutation)) return null;
    const nowMs = this.#oracle.nowMs();
    // An oracle that leads the clock, as after a crash, is not caught up with in a short wait.
    if (nowMs < ms || (nowMs > ms && batchMs === 0)) return null;
    if (this.#waiting?.ms !== ms) this.#waiting = { ms, done: this.#leave(ms) };
    return this.#waiting.done;
  }

  #meetsAcknowledged(region: Region, mutation: MutationBuffer): boolean {
    const { buf } = mutation;
    const { high, low } = this.#readPoint;
    for (let i = 0; i < mutation.count; i++) {
      const store = region.stores[mutation.family[i]!]!;
      if (store.settings.versions === 1) continue;
      const at = mutation.at[i]!;
      const stampAt = timestampAt(buf, at);
      const isLatest = u32(buf, stampAt) === LATEST_HIGH && u32(buf, stampAt + 4) === LATEST_LOW;
      if (!isLatest || buf[stampAt + 8] !== TYPE_PUT) continue;
      const family = familyHash(buf, at, store.familyId);
      const meets = mutation.someQualifier(i, (qualifierAt, length) => {
        const counter = this.#entries.get(columnHash(buf, qualifierAt, length, family)) ?? DELETED;
        // A deleted cell has no version to lose, and its batch's marker must hide the put too.
        if (counter === DELETED || this.#entries.get(family) === DELETED) return false;
        return counter < this.#runFrom && !isLess(high, low, this.#high, this.#low + counter);
      });
      if (meets) return true;
    }
    return false;
  }

  async #leave(ms: number): Promise<void> {
    for (let i = 0; i < SLEEPS_MAX; i++) {
      await this.#timers.sleep(1);
      if (this.#oracle.nowMs() !== ms) return;
    }
    this.#stalledMs = ms;
  }
}

/** Returns the hash of a KeyValue's row and family. */
const familyHash = (buf: Uint8Array, at: number, familyId: number): number =>
  hashBytes(buf, at + ROW_AT, u16(buf, at + KEY_AT), Math.imul(familyId, 0x9e3779b1)) & HASH_MASK;

/** Continues `familyHash` over a qualifier. */
const columnHash = (buf: Uint8Array, at: number, length: number, family: number): number =>
  hashBytes(buf, at, length, family) & HASH_MASK;
