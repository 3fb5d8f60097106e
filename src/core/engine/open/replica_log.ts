/**
 * Replays the holder's WAL into the memstores of a replica (`replica.ts`), across its offers.
 *
 * When the holder has flushed a store, the replica replaces that store's memstore by an empty one.
 * Commits made during the flush are not in the new file, so they must be replayed again. The replay
 * goes back to a saved position before them, a *mark*. The other memstores skip what they have.
 *
 * Invariants: each memstore has all its cells that lie before the position, and of any later record
 * all or none. The next commit has a greater TSO than every record before the position.
 */
import { highOf, isLess, lowOf } from '../../../base/cell/index.ts';
import { invariant } from '../../../io/index.ts';
import type { FileSystem } from '../../../io/index.ts';
import { cutDeadEdit } from '../../../storage/region/index.ts';
import type { Memstore, Store } from '../../../storage/region/index.ts';
import { KIND_COMMIT, LogFollower } from '../../../storage/wal/index.ts';
import type { LogPlace, LogRecord } from '../../../storage/wal/index.ts';
import type { Catalog } from '../state/catalog.ts';
import type { TableState } from '../state/table_state.ts';
import { LogReplay } from './replay.ts';

/** Going back repeats at most about this much WAL that was flushed. */
const MARK_BYTES = 32 * 1024;

/** No unflushed record before this position has a TSO above this one. */
interface Mark extends LogPlace {
  readonly high: number;
  readonly low: number;
}

const isBefore = (a: LogPlace, b: LogPlace): boolean =>
  isLess(a.segment, a.offset, b.segment, b.offset);

export class ReplicaLog {
  readonly #follower: LogFollower;
  readonly #expiring: WeakSet<TableState>;
  #replay: LogReplay | null = null;
  /** In the order of the WAL, up to the position. The first one has TSO 0. */
  #marks: Mark[] = [];
  #unmarkedBytes = 0;
  /** The greatest TSO before the position. */
  #high = 0;
  #low = 0;
  /** The memstores that the present record has written. */
  readonly #written = new Set<Memstore>();
  /** The greatest TSO from which the replay has gone back. A later record is in no memstore. */
  #reachedHigh = 0;
  #reachedLow = 0;

  constructor(fs: FileSystem, dir: string, expiring: WeakSet<TableState>) {
    this.#follower = new LogFollower(fs, dir, { segment: 0, offset: 0 }, this.#onRecord);
    this.#expiring = expiring;
  }

  /**
   * Replays into the catalog's tables from now on. They need nothing before `from`, and have all
   * that was replayed so far, except perhaps for commits after `lacksAfter`.
   */
  switchTo(catalog: Catalog, from: LogPlace, lacksAfter: bigint | null): void {
    const replay = (this.#replay = new LogReplay(catalog, null, null));
    this.#written.clear();
    replay.onEdit = (table, { dead, memstore }, { buf, editAt, editCells }) => {
      if (dead.present.needsWrites) cutDeadEdit(dead.present, buf, editAt, editCells);
      if (memstore.stats.tagCount > 0) this.#expiring.add(table);
    };
    const [first] = this.#marks;
    if (first === undefined || isBefore(first, from)) {
      const later = this.#marks.filter((mark) => isBefore(from, mark));
      this.#marks = [{ segment: from.segment, offset: from.offset, high: 0, low: 0 }, ...later];
    }
    if (isBefore(this.#follower, from)) this.#moveTo(0);
    if (lacksAfter === null) return;
    const [high, low] = [highOf(lacksAfter), lowOf(lacksAfter)];
    if (!isLess(high, low, this.#high, this.#low)) return;
    this.#moveTo(this.#marks.findLastIndex((mark) => !isLess(high, low, mark.high, mark.low)));
  }

  #moveTo(index: number): void {
    const mark = this.#marks[index]!;
    this.#marks.length = index + 1;
    this.#follower.moveTo(mark);
    if (isLess(this.#reachedHigh, this.#reachedLow, this.#high, this.#low)) {
      this.#reachedHigh = this.#high;
      this.#reachedLow = this.#low;
    }
    this.#high = mark.high;
    this.#low = mark.low;
    this.#unmarkedBytes = 0;
  }

  readonly #onRecord = (record: LogRecord): void => {
    // Damaged and recycled records fail their checksums, so the follower never passes them on.
    const isNewest = isLess(this.#high, this.#low, record.tsoHigh, record.tsoLow);
    invariant(isNewest || record.kind !== KIND_COMMIT, 'replayed TSOs grow');
    if (this.#unmarkedBytes >= MARK_BYTES) {
      const { segment, offset } = this.#follower;
      this.#marks.push({ segment, offset, high: this.#high, low: this.#low });
      this.#unmarkedBytes = 0;
    }
    this.#unmarkedBytes += record.size;
    const isRepeated = !isLess(this.#reachedHigh, this.#reachedLow, record.tsoHigh, record.tsoLow);
    if (isRepeated) this.#written.clear();
    this.#replay!.takes = isRepeated ? this.#takes : null;
    this.#replay!.record(record);
    if (!isNewest) return;
    this.#high = record.tsoHigh;
    this.#low = record.tsoLow;
  };

  /** Returns whether the memstore did not have this record when its replay began. */
  readonly #takes = ({ memstore }: Store, { tsoHigh, tsoLow }: LogRecord): boolean => {
    const { maxWriteHigh, maxWriteLow } = memstore.stats;
    if (!isLess(maxWriteHigh, maxWriteLow, tsoHigh, tsoLow)) return this.#written.has(memstore);
    this.#written.add(memstore);
    return true;
  };

  /** Returns whether a commit up to this TSO may lie between the position and the log's end. */
  isBehind(high: number, low: number, segment: number, offset: number): boolean {
    const follower = this.#follower;
    // No record has the read point's TSO if it precedes the offer's `from`.
    return (
      isLess(this.#high, this.#low, high, low) &&
      isLess(follower.segment, follower.offset, segment, offset)
    );
  }

  /** Returns about how many bytes lie between the position and `end`. */
  bytesBefore(end: LogPlace, segmentBytes: number): number {
    const { segment, offset } = this.#follower;
    return (end.segment - segment) * segmentBytes + end.offset - offset;
  }

  /** As `LogFollower#read`. */
  read(end: LogPlace, sizeMax: number): number {
    return this.#follower.read(end, sizeMax);
  }

  /** Closes the segment's file, which the holder may delete. The next `read` opens it again. */
  closeFile(): void {
    this.#follower.closeFile();
  }
}
