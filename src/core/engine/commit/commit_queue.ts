/**
 * The one serial queue of commits. A commit takes its TSO, is encoded into the WAL's buffer and is
 * applied to the memstores in one synchronous step that cannot fail, because the caller has passed
 * `admission` in that same step. The step copies each row edit twice, to the WAL and to the slabs.
 */
import { StoreException, invariant } from '../../../io/index.ts';
import type { Env } from '../../../io/index.ts';
import { cutDeadRanges } from '../../../storage/region/index.ts';
import type { MutationBuffer, OldCells, Region } from '../../../storage/region/index.ts';
import { BEFORE_GROUP, KIND_COMMIT, KIND_CONTROL } from '../../../storage/wal/index.ts';
import { ASYNC_WAL, FSYNC_WAL, SKIP_WAL } from '../../../base/mutation/index.ts';
import type { Oracle } from '../../../storage/tso/index.ts';
import type { RecordHead } from '../../../storage/wal/index.ts';
import type { ReadPoint } from '../state/read_point.ts';
import type { FamilyState, TableState } from '../state/table_state.ts';
import type { Watches } from '../watch/watches.ts';
import { Admission } from './admission.ts';
import type { AdmissionDependencies, AdmissionLog } from './admission.ts';
import { BacklogIndexer } from './backlog_indexer.ts';
import type { MemstoreBudget, RegionCells } from './memstore_budget.ts';
import { RecentPuts } from './recent_puts.ts';
import { RowTimes } from './row_times.ts';
import type { Timing } from './row_times.ts';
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

/** One region's part of a commit. */
export interface CommitPart extends RegionCells {
  readonly table: TableState;
  /** No two cells have the same key (see MutationBuffer.settle). Default false. */
  readonly distinct?: boolean;
  /** It changes an index. Without the WAL, a crash could keep a record and lose its entry. */
  readonly needsLog?: boolean;
}

export interface CommitOptions {
  readonly durability: number;
  /** Group and nonce, 16 bytes; null for none. */
  readonly nonce: Uint8Array | null;
  /** Label of a transaction, for the feed; null for none. */
  readonly label: string | null;
  readonly timing: Timing;
  /** As in `RecordHead`. */
  readonly isFollowed?: boolean;
  /** The transaction whose commit this is. */
  readonly transaction?: bigint | null;
  /** Called with the TSO before the cells are copied, to write it into values. Must not throw. */
  readonly stamped?: (high: number, low: number) => void;
}

/** The TSO of a control commit, in halves. `done` lets the read point advance past it. */
export interface ControlStamp {
  readonly high: number;
  readonly low: number;
  readonly done: () => void;
}

export interface CommitDependencies {
  readonly env: Pick<Env, 'timers'>;
  readonly log: CommitLog;
  readonly clock: Oracle;
  readonly readPoint: ReadPoint;
  readonly memory: MemstoreBudget;
  readonly pacer: WritePacer;
  readonly watches: Pick<Watches, 'of'>;
  readonly indexesOf: AdmissionDependencies['indexesOf'];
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
  readonly rowTimes: RowTimes;
  readonly recentPuts: RecentPuts;
  readonly #deps: CommitDependencies;
  readonly #log: CommitLog;
  readonly #clock: Oracle;
  readonly #readPoint: ReadPoint;
  readonly #indexer: BacklogIndexer;
  #commits = 0;
  readonly #header: { -readonly [K in keyof RecordHead]: RecordHead[K] } = {
    kind: KIND_COMMIT,
    tsoHigh: 0,
    tsoLow: 0,
    nonce: null,
    label: null,
    isFollowed: false,
    transaction: null,
    durability: SKIP_WAL,
  };

  constructor(deps: CommitDependencies) {
    const { env, log, clock, readPoint, memory, pacer, indexesOf } = deps;
    this.#deps = deps;
    this.#log = log;
    this.#clock = clock;
    this.#readPoint = readPoint;
    this.#indexer = new BacklogIndexer(env.timers);
    this.memory = memory;
    this.pacer = pacer;
    const rowTimes = (this.rowTimes = new RowTimes(clock));
    const recentPuts = (this.recentPuts = new RecentPuts(clock, readPoint, rowTimes));
    this.admission = new Admission({ log, clock, memory, pacer, rowTimes, recentPuts, indexesOf });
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
      this.#clock.next();
      const { high, low } = this.#clock;
      const ms = this.rowTimes.chooseOne(region, mutation, options.timing);
      this.rowTimes.stamp(region, mutation, ms, options.timing);
      mutation.settle(distinct);
      this.#begin(high, low, options);
      this.#write(table, region, mutation, options.durability !== SKIP_WAL);
      this.#end(high, low, options);
    } catch (error) {
      this.#failStep(error);
    }
  }

  /** Stops all writes after a step has thrown: the WAL and the memstores may now differ. */
  #failStep(error: unknown): never {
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
  commitParts(parts: readonly CommitPart[], given: CommitOptions): void {
    invariant(parts.length > 0, 'a commit has parts');
    const isRaised = given.durability === SKIP_WAL && parts.some(({ needsLog }) => needsLog);
    const options = isRaised ? { ...given, durability: ASYNC_WAL } : given;
    try {
      this.#clock.next();
      const ms = this.rowTimes.choose(parts, options.timing);
      const { high, low } = this.#clock;
      options.stamped?.(high, low);
      this.#begin(high, low, options);
      for (const { table, region, mutation, distinct } of parts) {
        this.rowTimes.stamp(region, mutation, ms, options.timing);
        mutation.settle(distinct === true);
        this.#write(table, region, mutation, options.durability !== SKIP_WAL);
      }
      this.#end(high, low, options);
    } catch (error) {
      this.#failStep(error);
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
    header.isFollowed = options.isFollowed === true;
    this.#log.begin(header);
  }

  #end(high: number, low: number, options: CommitOptions): void {
    this.#commits++;
    this.#readPoint.applied(high, low);
    if (options.nonce !== null) this.#deps.onNonce(options.nonce, this.#readPoint.appliedTso);
    if (options.durability === SKIP_WAL) this.#log.skipped(high, low);
    else this.#log.end();
    this.#indexer.committed();
    this.rowTimes.sweep(options.timing);
  }

  #write(
    { id: tableId, name, families, onWrite }: TableState,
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
    this.#deps.watches.of(name)?.wrote(families, mutation);
    onWrite?.(mutation);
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

  /** The current time for TTL expiry. */
  get nowMs(): number {
    return this.#clock.physicalMs;
  }
}
