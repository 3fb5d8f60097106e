/**
 * Keeps quick puts of one cell from replacing each other in a family of several versions.
 *
 * HBase is too slow for two awaited puts to share a millisecond, and its users' tests rely on that.
 * So the cells that were put at their row's current time are noted by hash, and a write without a
 * timestamp that meets an acknowledged one waits for the clock. This only preserves versions: the
 * later put wins with or without the wait.
 */
import { TYPE_DELETE_COLUMN, TYPE_DELETE_FAMILY, TYPE_PUT } from '../../../base/cell/index.ts';
import { inMicrotask } from '../../../io/index.ts';
import type { MutationBuffer, Region } from '../../../storage/region/index.ts';
import { LOGICAL_MAX } from '../../../storage/tso/index.ts';
import type { Oracle } from '../../../storage/tso/index.ts';
import type { ReadPoint } from '../state/read_point.ts';
import { columnHash, rowHash } from './row_times.ts';
import type { RowTimes, TimedCells, Timing } from './row_times.ts';

/** Bounds the memory under a clock that stands still. */
const ENTRIES_MAX = 65_536;

interface Tso {
  readonly high: number;
  readonly low: number;
}

/**
 * Maps a column's hash to the TSO of its first put (see `distanceOf`). The hash of a column or
 * family that a delete marker covers maps to null.
 */
type Puts = Map<number, number | null>;
/** No hash is negative. This key has the earliest TSO among the puts. */
const EARLIEST = -1;

export class RecentPuts {
  /** The oracle's millisecond at the last write of a family of several versions. */
  ms = -1;
  readonly #oracle: Oracle;
  readonly #readPoint: ReadPoint;
  readonly #rowTimes: RowTimes;
  /** By timestamp. A collision of hashes costs a wait. */
  readonly #puts = new Map<number, Puts>();
  #latestMs = -1;
  /** The first commit of this synchronous step: no caller has seen it succeed yet. */
  #stepFrom: Tso | null = null;
  #waiting: { readonly ms: number; readonly done: Promise<void> } | null = null;

  constructor(oracle: Oracle, readPoint: ReadPoint, rowTimes: RowTimes) {
    this.#oracle = oracle;
    this.#readPoint = readPoint;
    this.#rowTimes = rowTimes;
  }

  /** Notes the stamped cells of the commit that has the oracle's last TSO. */
  note(region: Region, mutation: MutationBuffer): void {
    const oracle = this.#oracle;
    for (let i = 0; i < mutation.count; i++) {
      const store = region.stores[mutation.family[i]!]!;
      if (store.settings.versions === 1) continue;
      const ms = mutation.timestampOf(i);
      if (ms < oracle.physicalMs || ms > this.#rowTimes.latestMs) continue;
      const puts = this.#putsAt(ms);
      if (puts.size >= ENTRIES_MAX) return;
      if (this.#stepFrom === null) {
        this.#stepFrom = { high: oracle.high, low: oracle.low };
        inMicrotask(this.#endStep);
      }
      const family = rowHash(mutation, i, store.familyId);
      const type = mutation.typeOf(i);
      mutation.someQualifier(i, (at, length) => {
        const column = columnHash(mutation, at, length, family);
        if (type === TYPE_DELETE_FAMILY) puts.set(family, null);
        else if (type === TYPE_DELETE_COLUMN) puts.set(column, null);
        else if (type === TYPE_PUT) puts.getOrInsert(column, distanceOf(oracle, ms));
        return false;
      });
    }
  }

  /** Forgets all puts. */
  clear(): void {
    this.#puts.clear();
    this.#waiting = null;
    this.ms = this.#latestMs = -1;
  }

  #putsAt(ms: number): Puts {
    if (this.ms !== this.#oracle.physicalMs) {
      this.ms = this.#oracle.physicalMs;
      for (const noted of this.#puts.keys()) if (noted < this.ms) this.#puts.delete(noted);
    }
    this.#latestMs = Math.max(this.#latestMs, ms);
    let puts = this.#puts.get(ms);
    if (puts === undefined)
      this.#puts.set(ms, (puts = new Map([[EARLIEST, distanceOf(this.#oracle, ms)]])));
    return puts;
  }

  readonly #endStep = (): void => {
    this.#stepFrom = null;
  };

  /**
   * Returns what to wait for if a commit now would replace an acknowledged put, else null. It
   * settles when the clock has passed that put or seems to stand still.
   */
  waitFor(parts: readonly TimedCells[], timing: Timing): Promise<void> | null {
    const oracle = this.#oracle;
    if (this.#latestMs < (timing.batchMs || oracle.physicalMs)) return null;
    const ms = this.#rowTimes.chooseForPuts(parts, timing);
    const puts = this.#puts.get(ms);
    if (puts === undefined || !this.#replacesAcknowledged(parts, puts, ms)) return null;
    if (!oracle.pace.isWithClock || (oracle.nowMs() > ms && timing.batchMs === 0)) return null;
    if (this.#waiting?.ms !== ms) this.#waiting = { ms, done: oracle.pace.sleepUntil(ms + 1) };
    return this.#waiting.done;
  }

  #replacesAcknowledged(parts: readonly TimedCells[], puts: Puts, ms: number): boolean {
    const beforeStep = this.#stepFrom === null ? Infinity : distanceOf(this.#stepFrom, ms) - 1;
    const acknowledged = Math.min(beforeStep, distanceOf(this.#readPoint, ms));
    if (puts.get(EARLIEST)! > acknowledged) return false;
    for (const { region, mutation } of parts) {
      for (let i = 0; mutation.latestPut && i < mutation.count; i++) {
        const store = region.stores[mutation.family[i]!]!;
        if (store.settings.versions === 1 || mutation.late?.has(i) === true) continue;
        if (!mutation.isLatest(i) || mutation.typeOf(i) !== TYPE_PUT) continue;
        const family = rowHash(mutation, i, store.familyId);
        // A deleted cell has no version to lose, and in HBase's batch the marker must hide the put.
        const replaces = mutation.someQualifier(i, (at, length) => {
          const first = puts.get(columnHash(mutation, at, length, family)) ?? null;
          return first !== null && first <= acknowledged && puts.get(family) !== null;
        });
        if (replaces) return true;
      }
    }
    return false;
  }
}

/**
 * Returns the offset of a TSO from the first TSO of millisecond `ms`. Both products are exact as
 * doubles.
 */
const distanceOf = ({ high, low }: Tso, ms: number): number =>
  low + (high * 2 ** 32 - ms * (LOGICAL_MAX + 1));
