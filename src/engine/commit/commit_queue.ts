/**
 * The one serial queue of commits. A commit takes its TSO, is encoded into the WAL's buffer and is
 * applied to the memstores in one synchronous step that cannot fail, because the caller has passed
 * `admission` in that same step. The step copies each row edit twice, to the WAL and to the slabs.
 */
import { StoreException, invariant } from '../../io/index.ts';
import type { Env } from '../../io/index.ts';
import { cutDeadRanges } from '../../region/index.ts';
import type { MutationBuffer, OldCells, Region } from '../../region/index.ts';
import { BEFORE_GROUP, KIND_COMMIT, KIND_CONTROL } from '../../wal/index.ts';
import { FSYNC_WAL, SKIP_WAL } from '../../mutation/index.ts';
import type { RecordHead } from '../../wal/index.ts';
import type { ReadPoint } from '../state/read_point.ts';
import type { FamilyState, TableState } from '../state/table_state.ts';
import { Admission } from './admission.ts';
import type { AdmissionClock, AdmissionLog } from './admission.ts';
import { Indexer } from './indexer.ts';
import type { MemstoreBudget, RegionCells } from './memstore_budget.ts';
import { RecentPuts } from './recent_puts.ts';
import type { StampClock } from './recent_puts.ts';
import type { WritePacer } from './write_pacer.ts';

/** Where commits are logged: `LogWriter`, or `MemoryLog` for a store in memory. */
export interface CommitLog extends AdmissionLog {
  begin(header: RecordHead): void;
  group(tableId: number, familyId: number): void;
  edit(buf: Uint8Array, at: number, length: number, words?: DataView, cells?: number): void;
  end(): void;
  skippedTable(tableId: number): void;
  skipped(tsoHigh: number, tsoLow: number): void;
  appendControl(
    kind: number,
    tsoHigh: number,
    tsoLow: number,
    body: Uint8Array,
    durability: number,
  ): void;
}

/** Allocates commit TSOs; see `Oracle`. */
export interface CommitClock extends StampClock, AdmissionClock {
  next(): void;
  nextInFreshMillisecond(): void;
  nextForCheckpoint(): void;
}

/** One region's part of a commit. */
export interface CommitPart extends RegionCells {
  readonly table: TableState;
  /** No two cells have the same key (see MutationBuffer.settle). Default false. */
  readonly distinct?: boolean;
}

export interface CommitOptions {
  readonly durability: number;
  /** Group and nonce, 16 bytes; null for none. */
  readonly nonce: Uint8Array | null;
  /** Label of a transaction, for the feed; null for none. */
  readonly label: string | null;
  /** The millisecond that the operations of one batch share; 0: the commit's own. */
  readonly batchMs: number;
  /** The transaction whose commit this is. */
  readonly transaction?: bigint | null;
  /** Takes the first TSO of a new millisecond, so markers 1 ms older cover all earlier cells. */
  readonly fresh?: boolean;
  /** Called with the TSO before the cells are copied, to write it into values. Must not throw. */
  readonly stamped?: (high: number, low: number) => void;
}

/** The TSO of a control commit, in halves, and the release of the read point. */
export interface ControlStamp {
  readonly high: number;
  readonly low: number;
  readonly done: () => void;
}

export interface CommitDependencies {
  readonly env: Pick<Env, 'timers'>;
  readonly log: CommitLog;
  readonly clock: CommitClock;
  readonly readPoint: ReadPoint;
  readonly memory: MemstoreBudget;
  readonly pacer: WritePacer;
  /** Called in the step of each commit that has a nonce. */
  readonly onNonce: (nonce: Uint8Array, tso: bigint) => void;
  /** Called if a step throws. It must stop all writes. */
  readonly onBroken: (error: StoreException) => void;
}

/** A bug in the engine; see `cause`. The store takes no writes until it is opened again. */
class StepFailedException extends StoreException {
  readonly code: string = 'StepFailedException';
  readonly retryable: boolean = false;
}

export class CommitQueue {
  readonly admission: Admission;
  readonly memory: MemstoreBudget;
  readonly pacer: WritePacer;
  readonly recentPuts: RecentPuts;
  readonly #deps: CommitDependencies;
  readonly #log: CommitLog;
  readonly #clock: CommitClock;
  readonly #readPoint: ReadPoint;
  readonly #indexer: Indexer;
  /** Hashes of the rows that got a marker without timestamp in millisecond `#markerMs`. */
  readonly #markedRows = new Set<number>();
  #markerMs = 0;
  #commits = 0;
  readonly #header: { -readonly [K in keyof RecordHead]: RecordHead[K] } = {
    kind: KIND_COMMIT,
    tsoHigh: 0,
    tsoLow: 0,
    nonce: null,
    label: null,
    transaction: null,
    durability: SKIP_WAL,
  };

  constructor(deps: CommitDependencies) {
    const { env, log, clock, readPoint, memory, pacer } = deps;
    this.#deps = deps;
    this.#log = log;
    this.#clock = clock;
    this.#readPoint = readPoint;
    this.#indexer = new Indexer(env.timers);
    this.memory = memory;
    this.pacer = pacer;
    this.recentPuts = new RecentPuts(clock, readPoint, env.timers);
    this.admission = new Admission({ log, clock, memory, pacer, recentPuts: this.recentPuts });
  }

  /** Commits with cells since the store was opened. */
  get commits(): number {
    return this.#commits;
  }

  /** Takes note that memstores were freed; see `MemstoreBudget#released`. */
  released(heapBytes: number): void {
    this.#indexer.released();
    this.memory.released(heapBytes);
  }

  /**
   * Commits a mutation of one region. Its TSO is then the read point's `applied`. The caller may
   * reuse the buffer afterwards. For `distinct`, see `MutationBuffer#settle`.
   */
  commit(
    table: TableState,
    region: Region,
    mutation: MutationBuffer,
    options: CommitOptions,
    distinct: boolean,
  ): void {
    try {
      this.#takeStamp(mutation, table.id, options.batchMs);
      const { high, low } = this.#clock;
      this.#stamp(mutation, options.batchMs);
      mutation.settle(distinct);
      this.#begin(high, low, options);
      this.#write(table.id, table.families, region, mutation, options.durability !== SKIP_WAL);
      this.#end(high, low, options);
    } catch (error) {
      this.#broken(error);
    }
  }

  /** Stops all writes after a step has thrown: the WAL and the memstores may now differ. */
  #broken(error: unknown): never {
    this.#deps.onBroken(
      new StepFailedException('a commit failed in the middle of its step', { cause: error }),
    );
    throw error;
  }

  /**
   * Commits a control record, for a change that the manifest records, such as DDL or a flush. The
   * read point stays below its TSO until the caller calls `done`.
   */
  commitControl(body: Uint8Array): ControlStamp {
    // Only a checkpoint is admitted in this state.
    if (this.#clock.isClockBehind) this.#clock.nextForCheckpoint();
    else this.#clock.next();
    const { high, low } = this.#clock;
    this.#readPoint.applied(high, low);
    const done = this.#readPoint.hold(high, low);
    this.#log.appendControl(KIND_CONTROL, high, low, body, FSYNC_WAL);
    return { high, low, done };
  }

  /** Commits several regions' parts as one: one TSO, one log record. */
  commitParts(parts: readonly CommitPart[], options: CommitOptions): void {
    invariant(parts.length > 0, 'a commit has parts');
    try {
      let fresh = options.fresh === true;
      for (const part of parts) fresh ||= this.#meetsMarker(part.mutation, part.table.id);
      if (fresh) this.#clock.nextInFreshMillisecond();
      else this.#clock.next();
      const { high, low } = this.#clock;
      options.stamped?.(high, low);
      this.#begin(high, low, options);
      for (const { table, region, mutation, distinct } of parts) {
        if (mutation.latestMarker) this.#remember(mutation, table.id);
        this.#stamp(mutation, options.batchMs);
        mutation.settle(distinct === true);
        this.#write(table.id, table.families, region, mutation, options.durability !== SKIP_WAL);
      }
      this.#end(high, low, options);
    } catch (error) {
      this.#broken(error);
    }
  }

  #begin(high: number, low: number, options: CommitOptions): void {
    if (options.durability === SKIP_WAL) return;
    const header = this.#header;
    header.tsoHigh = high;
    header.tsoLow = low;
    header.nonce = options.nonce;
    header.label = options.label;
    header.transaction = options.transaction ?? null;
    header.durability = options.durability;
    this.#log.begin(header);
  }

  #end(high: number, low: number, options: CommitOptions): void {
    this.#commits++;
    this.#readPoint.applied(high, low);
    if (options.nonce !== null) this.#deps.onNonce(options.nonce, this.#readPoint.appliedTso);
    if (options.durability === SKIP_WAL) this.#log.skipped(high, low);
    else this.#log.end();
    this.#indexer.committed();
  }

  #write(
    tableId: number,
    families: readonly FamilyState[],
    region: Region,
    mutation: MutationBuffer,
    logged: boolean,
  ): void {
    const { count, buf, words } = mutation;
    const { high, low } = this.#clock;
    let familyIndex = -1;
    let memstore = region.stores[0]!.memstore;
    let heapBefore = 0;
    let keepsVersions = false;
    for (let i = 0; i < count; i++) {
      if (mutation.family[i] !== familyIndex) {
        if (familyIndex >= 0) this.memory.grew(memstore.heapBytes - heapBefore);
        familyIndex = mutation.family[i]!;
        memstore = region.stores[familyIndex]!.memstore;
        heapBefore = memstore.heapBytes;
        keepsVersions ||= families[familyIndex]!.settings.versions > 1;
        if (logged) this.#log.group(tableId, families[familyIndex]!.id);
      }
      const at = mutation.at[i]!;
      const length = mutation.length[i]!;
      const cells = mutation.cells[i]!;
      if (logged) this.#log.edit(buf, at, length, words, cells);
      if (memstore.append(buf, at, length, high, low, words, cells))
        this.#indexer.appended(memstore);
    }
    if (familyIndex >= 0) this.memory.grew(memstore.heapBytes - heapBefore);
    cutDeadRanges(region, mutation);
    if (keepsVersions) this.recentPuts.note(region, mutation);
    if (logged && mutation.old !== null) this.#writeOld(tableId, families, mutation.old);
    if (!logged) this.#log.skippedTable(tableId);
    region.newestHigh = high;
    region.newestLow = low;
    region.writeRequests++;
  }

  /** Logs the old values (CHANGE_BEFORE) after the commit's own cells. */
  #writeOld(tableId: number, families: readonly FamilyState[], old: OldCells): void {
    let last = -1;
    for (const [i, cell] of old.cells.entries()) {
      const family = old.family[i]!;
      if (family !== last) this.#log.group(tableId, families[family]!.id + BEFORE_GROUP);
      last = family;
      this.#log.edit(cell, 0, cell.length);
    }
    // An empty group records that the rows had no cells.
    if (last < 0) this.#log.group(tableId, families[0]!.id + BEFORE_GROUP);
  }

  /** The time by which TTLs are judged. */
  get nowMs(): number {
    return this.#clock.physicalMs;
  }

  #stamp(mutation: MutationBuffer, batchMs: number): void {
    const millis = batchMs > 0 ? batchMs : this.#clock.physicalMs;
    mutation.stamp(Math.floor(millis / 0x100000000), millis >>> 0);
  }

  /**
   * Takes the commit's TSO. A delete marker without a timestamp would hide a put without one in the
   * same millisecond, so such a put on that row takes the first TSO of the next. A collision of row
   * hashes only costs a millisecond.
   */
  #takeStamp(mutation: MutationBuffer, seed: number, batchMs: number): void {
    if (batchMs === 0 && this.#meetsMarker(mutation, seed)) this.#clock.nextInFreshMillisecond();
    else this.#clock.next();
    if (mutation.latestMarker) this.#remember(mutation, seed);
  }

  /**
   * Returns the hashes, seeded by table id, of the rows that got a marker without a timestamp in
   * millisecond `ms`; null if it is not the last millisecond with such markers.
   */
  markedRowsAt(ms: number): ReadonlySet<number> | null {
    return ms === this.#markerMs ? this.#markedRows : null;
  }

  #meetsMarker(mutation: MutationBuffer, seed: number): boolean {
    if (!mutation.latestPut || this.#markedRows.size === 0) return false;
    if (this.#clock.physicalMs !== this.#markerMs) return false;
    for (let i = 0; i < mutation.count; i++) {
      if (this.#markedRows.has(mutation.rowHash(i, seed))) return true;
    }
    return false;
  }

  #remember(mutation: MutationBuffer, seed: number): void {
    if (this.#clock.physicalMs !== this.#markerMs) {
      this.#markedRows.clear();
      this.#markerMs = this.#clock.physicalMs;
    }
    for (let i = 0; i < mutation.count; i++) this.#markedRows.add(mutation.rowHash(i, seed));
  }
}
