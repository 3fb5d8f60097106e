/**
 * A table as one run on a secondary sees it (`local_run.ts`). It records the run's reads and writes,
 * and voids the run if they may depend on a timestamp that only the holder knows.
 */
import { LATEST_HIGH, timestampAt, u32 } from '../../../base/cell/index.ts';
import type {
  GroupSnapshot,
  HolderPort,
  OperationList,
  RecordTest,
  StandInRead,
  TransactionBackend,
} from '../../../base/calls/index.ts';
import type { ReadSpec, Result, ScanSpec } from '../../../base/model/index.ts';
import { markerScan } from '../../../base/mutation/index.ts';
import type { CallerMutation, RegionBounds, Replacement } from '../../../base/mutation/index.ts';
import { IoException, andThen, isDamage } from '../../../io/index.ts';
import { physicalMsOf } from '../../../storage/tso/index.ts';
import type { Secondary } from '../open/secondary.ts';
import { cutToRegion } from '../state/region_walk.ts';
import { drive } from '../read/steps.ts';
import { RowSet } from '../state/row_set.ts';
import type { TableState } from '../state/table_state.ts';
import { newestMsOf } from '../write/newest_ms.ts';
import { scanRow } from '../write/scan_row.ts';
import type { Use } from './group_member.ts';
import { TransactMemory } from './memory.ts';
import type { Snapshot } from './own_writes.ts';
import { TransactView, checkWrite } from './view.ts';

/** A table, as all runs of a group see it. */
interface SharedTable {
  readonly view: TransactView;
  readonly writes: CallerMutation[];
  /** One of `writes` has a timestamp of its own. */
  namesTime: boolean;
  /** Whether any stored cell is ahead of the snapshot's time; null until that matters. */
  hasCellAhead: boolean | null;
}

/** The read point that a secondary has now, and the writes of the runs on it. */
export class LocalSnapshot implements Snapshot, GroupSnapshot {
  readonly isLocal: boolean = true;
  readonly secondary: Secondary;
  readonly engine: Snapshot['engine'];
  readonly offerId: number;
  readonly tso: bigint;
  readonly nowMs: number;
  readonly moment: Snapshot['moment'];
  readonly memory: TransactMemory;
  readonly check: HolderPort['checkRead'];
  /** Otherwise `nowMs` is that of the last commit, and no cell that can expire may be read. */
  readonly hasHoldersTime: boolean;
  #tables: Map<TableState, SharedTable> | null = null;

  constructor(secondary: Secondary, port: HolderPort) {
    const { engine } = secondary;
    const { high, low, appliedTso } = engine.readPoint;
    this.secondary = secondary;
    this.engine = engine;
    this.offerId = secondary.offerId;
    this.tso = appliedTso;
    this.hasHoldersTime = secondary.knowsTimeOf(null);
    this.nowMs = this.hasHoldersTime ? engine.reads.clock.followedMs() : physicalMsOf(appliedTso);
    this.moment = { high, low, nowMs: this.nowMs };
    this.memory = new TransactMemory(engine);
    this.check = port.checkRead;
  }

  share(table: TableState): SharedTable {
    let shared = (this.#tables ??= new Map()).get(table) as SharedTable | undefined;
    if (shared !== undefined) return shared;
    const view = new TransactView(this, table, null);
    this.#tables.set(table, (shared = { view, writes: [], namesTime: false, hasCellAhead: null }));
    return shared;
  }
}

/** The members of `LocalRun` that its tables use. */
interface Run {
  readonly operations: OperationList;
  readonly secondary: Secondary;
  readonly port: HolderPort;
  readonly snapshot: LocalSnapshot;
  isVoid: boolean;
}

/** One run's part of a shared table. */
export class LocalTable implements TransactionBackend, Use {
  readonly keepsOrder: boolean = false;
  readonly name: string;
  readonly tableId: number;
  readonly read: RowSet = new RowSet();
  readsEntries = false;
  writes: CallerMutation[] = [];
  readonly #run: Run;
  readonly #table: TableState;
  readonly #bounds: RegionBounds | null;
  #shared: SharedTable | null = null;
  /** The number of rows that earlier runs have written. */
  #earlier = 0;
  /** A file could not be read, so the view may lack a write, and the holder answers all reads. */
  #asksHolder = false;

  constructor(run: Run, table: TableState, bounds: RegionBounds | null) {
    this.name = table.name;
    this.tableId = table.id;
    this.#run = run;
    this.#table = table;
    this.#bounds = bounds;
  }

  /** A later write must win over a cell that is ahead of the clock, which the holder has not seen. */
  get hasReadAhead(): boolean {
    return this.#shared?.view.writes.hasReadAhead === true;
  }

  earlierRows(): Uint8Array[] {
    return this.#shared?.view.writes.rows.list.slice(0, this.#earlier) ?? [];
  }

  nowMs(): number {
    const { secondary } = this.#run;
    this.#run.isVoid ||= !secondary.knowsTimeOf(null);
    return secondary.engine.reads.clock.followedMs();
  }

  get(row: Uint8Array, spec: ReadSpec, mayBorrow = false): Result | null | Promise<Result | null> {
    this.#noteRead(row, spec, !mayBorrow);
    return this.#try(
      (view) => view.get(row, spec, mayBorrow),
      () => this.#ask({ get: row, spec }),
    );
  }

  exists(row: Uint8Array, spec: ReadSpec): boolean | Promise<boolean> {
    return this.isRecord(row, { reads: [], spec, keeps: null });
  }

  isRecord(row: Uint8Array, test: RecordTest): boolean | Promise<boolean> {
    const { spec, keeps } = test;
    this.#noteRead(row, spec, false);
    return this.#try(
      (view) => view.isRecord(row, test),
      async () => {
        const found = await this.#ask<Result | null>({ get: row, spec });
        return found !== null && (keeps?.(found) ?? true);
      },
    );
  }

  async scan(spec: ScanSpec): Promise<Result[]> {
    const { rows } = this.#share().view.writes;
    const results = await this.#try(
      (view) => view.scan(spec),
      async () => {
        const scan = this.#bounds === null ? spec : cutToRegion(spec, this.#bounds);
        return scan === null ? [] : this.#ask<Result[]>({ scan });
      },
    );
    if (this.#noteEntries(spec) || rows.list.length === 0) return results;
    for (const row of rows.list) if (this.read.hasInRange(row)) this.#noteRead(row, spec, false);
    for (const { row } of results) this.#noteRead(row, spec, true);
    return results;
  }

  checkWrite(mutation: CallerMutation): void {
    checkWrite(this.#table, this.#bounds, mutation);
  }

  write(mutation: CallerMutation): void {
    this.#record(mutation);
    void this.#try((view) => view.write(mutation), SKIP);
  }

  replace(replacement: Replacement): void | Promise<void> {
    this.#record(replacement);
    return this.#try((view) => view.replace(replacement), SKIP);
  }

  change(mutation: CallerMutation): Uint8Array[] | Promise<Uint8Array[]> {
    if (this.#share().view.writes.rows.hasRow(mutation.row))
      this.#noteUncommitted(mutation.row, !mutation.timeRange.isAllTime);
    const values = this.#try(
      (view) => view.change(mutation),
      () => this.#ask<Uint8Array[]>({ change: mutation }),
    );
    // The work may handle a failure, and the write is then left out.
    return andThen(values, (all) => (this.#record(mutation), all));
  }

  #share(): SharedTable {
    if (this.#shared !== null) return this.#shared;
    const { snapshot, secondary } = this.#run;
    const shared = (this.#shared = snapshot.share(this.#table));
    this.#earlier = shared.view.use(this.read, this.#bounds).writes.rows.list.length;
    // The table may be readable only because the clocks have come to agree since the snapshot.
    this.#run.isVoid ||=
      !snapshot.hasHoldersTime &&
      (!secondary.knowsTimeOf(this.name) || secondary.knowsTimeOf(null));
    return shared;
  }

  #record(mutation: CallerMutation): void {
    const shared = this.#share();
    this.writes.push(mutation);
    shared.writes.push(mutation);
    shared.namesTime ||= namesTime(mutation);
  }

  #noteRead(row: Uint8Array, spec: ReadSpec, showsCells: boolean): void {
    if (this.#noteEntries(spec) || !this.#share().view.writes.rows.hasRow(row)) return;
    const isTimed = ({ timeRange }: Pick<ReadSpec, 'timeRange'>): boolean => !timeRange.isAllTime;
    const selectsByTime = spec.filter !== null || isTimed(spec) || spec.families?.some(isTimed);
    this.#noteUncommitted(row, showsCells || selectsByTime === true);
  }

  /** Returns whether the read is of an index. The view derives its entries from all written rows. */
  #noteEntries({ families }: ReadSpec): boolean {
    if (families?.some(({ family }) => this.#table.holdsEntries(family)) !== true) return false;
    this.readsEntries = true;
    const shared = this.#share();
    if (shared.writes.length > 0 && (shared.namesTime || this.#hasCellAhead(shared)))
      for (const row of shared.view.writes.rows.list) this.#noteUncommitted(row, false);
    return true;
  }

  /**
   * Voids the run unless this read of an uncommitted row is independent of the commits' timestamps.
   * Values are, where only the order of the writes decides on them. The work may also see the
   * provisional timestamps of its own cells, as in the holder, but not those of an earlier run.
   */
  #noteUncommitted(row: Uint8Array, seesTimes: boolean): void {
    const run = this.#run;
    const shared = this.#shared!;
    const { engine, moment, hasHoldersTime } = run.snapshot;
    const isRow = (other: Uint8Array): boolean => Buffer.compare(other, row) === 0;
    run.isVoid ||=
      shared.namesTime || (seesTimes && (!hasHoldersTime || this.earlierRows().some(isRow)));
    if (run.isVoid || !this.#hasCellAhead(shared)) return;
    const at = { engine, table: this.#table, moment };
    const ahead = drive(scanRow(at, markerScan(row, moment.nowMs + 1)));
    run.operations.require(
      ahead.then(
        ({ length }) => (run.isVoid ||= length > 0),
        () => (run.isVoid = true),
      ),
    );
  }

  #hasCellAhead(shared: SharedTable): boolean {
    const { nowMs } = this.#run.snapshot;
    return (shared.hasCellAhead ??= this.#table.regions.some((one) => newestMsOf(one) > nowMs));
  }

  /**
   * Returns the result of `local`, whose failure voids the run. If it cannot read a file, as one that
   * a compaction has deleted since the snapshot, the work gets the result of `ask` and no error.
   */
  #try<T>(local: (view: TransactView) => T | Promise<T>, ask: () => Promise<T>): T | Promise<T> {
    if (this.#asksHolder) return ask();
    const fail = (error: unknown): Promise<T> => {
      this.#run.isVoid = true;
      if (!(error instanceof IoException) && !isDamage(error)) throw error;
      this.#asksHolder = true;
      return ask();
    };
    try {
      const result = local(this.#share().view);
      return result instanceof Promise ? result.catch(fail) : result;
    } catch (error) {
      return fail(error);
    }
  }

  #ask<T>(operation: StandInRead['operation']): Promise<T> {
    const { port, snapshot } = this.#run;
    const read = { table: this.name, writes: this.#share().writes, operation };
    return port.read(snapshot, read) as Promise<T>;
  }
}

/** The holder gets a void run's writes with each of its reads. */
const SKIP = async (): Promise<void> => undefined;

/** Returns whether a cell of the mutation, or its delete of a row, has a timestamp of its own. */
function namesTime({ cells, from, to, timestampHigh }: CallerMutation): boolean {
  for (let at = from; at < to; at += 4 + u32(cells, at))
    if (u32(cells, timestampAt(cells, at + 4)) !== LATEST_HIGH) return true;
  return timestampHigh !== LATEST_HIGH;
}
