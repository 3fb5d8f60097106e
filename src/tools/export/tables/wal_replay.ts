/**
 * Replays a range of a WAL (HBase: WALPlayer) as puts and deletes with their own timestamps. It
 * reads from one of wal_sources.ts, and writes to one of wal_targets.ts. Unlike a restore, a replay
 * gives new write numbers and does not keep commits together.
 */
import { recordInCell } from '../../../core/two_phase/index.ts';
import { IoException } from '../../../io/index.ts';
import type { Env } from '../../../io/index.ts';
import {
  TableNotFoundException,
  canonicalTableName,
  indexStateOf,
} from '../../../base/model/index.ts';
import type { Connection } from '../../../base/model/index.ts';
import { KIND_COMMIT, addsFiles, controlOf } from '../../../storage/wal/index.ts';
import type { LogRecord } from '../../../storage/wal/index.ts';
import { TsoCount } from './tso_count.ts';
import { readerFrom } from '../../backup/chain/part_log.ts';
import type { BoundedLog } from '../../backup/chain/part_log.ts';
import { BackupException } from '../../common/errors.ts';
import { refuseManagedPlace } from '../../../storage/manifest/index.ts';
import { isVacant } from '../../common/store_place.ts';
import { Work } from '../../common/index.ts';
import type { Sourced, WorkOptions } from '../../common/index.ts';
import type { LogSource } from './wal_sources.ts';
import { HFileTarget, TableTarget } from './wal_targets.ts';
import type { Route, Target } from './wal_targets.ts';

const MAX_TSO: bigint = (1n << 63n) - 1n;

export interface ReplayOptions extends WorkOptions {
  /** Commits from here on, and up to here, both inclusive. Default, and 0: from the oldest that the log holds. */
  readonly from?: bigint;
  readonly to?: bigint;
  readonly tables?: readonly string[];
  readonly rename?: Readonly<Record<string, string>>;
}

export interface ReplayReport {
  readonly commits: number;
  readonly cells: number;
  /** Cells of tables or families that were dropped. */
  readonly dropped: number;
  /** The number of ranges of commits that skipped the WAL. */
  readonly skipped: number;
  /** Commits whose cells for these tables bypassed the WAL: loads, clones, staged transactions. */
  readonly inFiles: number;
  readonly tables: readonly string[];
}

/** Replays into tables of a store, which must be there with their families. */
export async function replayInto(
  source: LogSource,
  store: Connection,
  options: ReplayOptions = {},
): Promise<ReplayReport> {
  const routes = routeTables(source, options);
  for (const { table } of routes.values()) {
    if (await store.admin.tableExists(table)) continue;
    throw new TableNotFoundException(`Table '${table}' was not found: create it first`);
  }
  return new Replay(source, routes, new TableTarget(store), options).run();
}

/**
 * Replays into HFiles `out`/<namespace>/<table>/<family>/… for a bulk load. A bulk load takes every
 * file that it finds, so `out` must be absent or empty.
 */
export async function replayToHFiles(
  source: LogSource,
  env: Env,
  out: string,
  options: ReplayOptions & Sourced = {},
): Promise<ReplayReport> {
  if (!(await isVacant(env, out))) throw new IoException(`${out} is not empty`, out);
  await refuseManagedPlace(env.fs, out, 'write HFiles to');
  const routes = routeTables(source, options);
  const target = new HFileTarget(new Work(env, options), out, [...routes.values()]);
  return new Replay(source, routes, target, options).run();
}

/** Returns the routes of the wanted tables by their ids. Throws TableNotFoundException. */
function routeTables({ tables }: LogSource, options: ReplayOptions): Map<number, Route> {
  const wanted = options.tables?.map(canonicalTableName) ?? null;
  const rename = new Map(
    Object.entries(options.rename ?? {}).map(([from, to]) => [canonicalTableName(from), to]),
  );
  for (const name of [...(wanted ?? []), ...rename.keys()]) {
    if (tables.some((record) => record.name === name)) continue;
    throw new TableNotFoundException(`the log has no table ${name}`);
  }
  const routes = new Map<number, Route>();
  for (const record of tables) {
    const { id, name, schemas } = record;
    if (wanted === null ? name.startsWith('hbase:') : !wanted.includes(name)) continue;
    const families = new Map<number, string | null>();
    for (const [family, at] of Object.entries(schemas.at(-1)!.familyIds)) families.set(at, family);
    // The target makes the entries of its indexes itself.
    for (const { schema, familyIds } of schemas) {
      for (const family of schema.families)
        if (indexStateOf(family) !== null) families.set(familyIds[family.name]!, null);
    }
    routes.set(id, { table: canonicalTableName(rename.get(name) ?? name), record, families });
  }
  return routes;
}

async function requireHeld(source: LogSource, from: bigint, to: bigint): Promise<void> {
  for (const { first, last } of await source.holes()) {
    if (last < from || first > to || (first === 0n && from === 0n)) continue;
    throw new BackupException(
      first === 0n
        ? `the log reaches back to ${last + 1n}, not to ${from}`
        : `the log lacks the commits before a full backup: replay up to ${first - 1n}, or from ${last + 1n}`,
    );
  }
}

/** `mayRepeat` is true if the log of another chain may have the record too, or a part of it. */
type Visitor = (record: LogRecord, mayRepeat: boolean) => void;

class Replay {
  readonly #source: LogSource;
  readonly #routes: ReadonlyMap<number, Route>;
  readonly #target: Target;
  readonly #work: Work;
  readonly #from: bigint;
  readonly #to: bigint;
  readonly #counts = { cells: 0, dropped: 0 };
  readonly #commits = new TsoCount();
  readonly #skipped = new TsoCount();
  readonly #inFiles = new TsoCount();
  readonly #seen = new Set<string>();
  /** By table id, the first TSO that the current log is to supply. */
  #starts = new Map<number, bigint>();

  constructor(
    source: LogSource,
    routes: Map<number, Route>,
    target: Target,
    options: ReplayOptions,
  ) {
    this.#source = source;
    this.#routes = routes;
    this.#target = target;
    this.#work = new Work(source.env, options);
    this.#from = options.from ?? 0n;
    this.#to = options.to ?? MAX_TSO;
  }

  async run(): Promise<ReplayReport> {
    await requireHeld(this.#source, this.#from, this.#to);
    // The range is read twice, so that damage, or a table that takes no writes, refuses the replay
    // before it has written anything.
    const written = new Map<string, Set<string>>();
    await this.#walk({ isCounted: false }, (record) => this.#noteFamilies(record, written));
    for (const [table, families] of written) await this.#target.check?.(table, families);
    await this.#walk({ isCounted: true }, (record, mayRepeat) => {
      if (record.hasSkipped) this.#skipped.add(record.skippedFirst, mayRepeat);
      if (record.kind === KIND_COMMIT) this.#commit(record, mayRepeat);
      else if (this.#isUnlogged(record)) this.#inFiles.add(record.tso, mayRepeat);
    });
    await this.#target.write(true);
    return {
      commits: this.#commits.total(),
      ...this.#counts,
      skipped: this.#skipped.total(),
      inFiles: this.#inFiles.total(),
      tables: [...this.#seen].sort(),
    };
  }

  /** Returns the route of the record's current group, unless another log supplies that. */
  #routeOf({ tableId, tso }: LogRecord): Route | undefined {
    return tso >= (this.#starts.get(tableId) ?? MAX_TSO) ? this.#routes.get(tableId) : undefined;
  }

  /** Adds the families that the record would write to, by table. */
  #noteFamilies(record: LogRecord, written: Map<string, Set<string>>): void {
    while (record.nextGroup()) {
      const route = this.#routeOf(record);
      const family = route?.families.get(record.familyId) ?? null;
      if (route === undefined || family === null) continue;
      written.getOrInsertComputed(route.table, () => new Set()).add(family);
    }
  }

  /** Passes the records of the range to `visit`. `isCounted` adds their bytes to the progress. */
  async #walk({ isCounted }: { readonly isCounted: boolean }, visit: Visitor): Promise<void> {
    let unread = this.#from;
    const next = new Map([...this.#routes.keys()].map((id) => [id, unread]));
    const { logs } = this.#source;
    for (const [i, log] of logs.entries()) {
      const nextFrom = logs[i + 1]?.fromTso ?? MAX_TSO;
      const visitRecord = (record: LogRecord): void =>
        visit(record, record.tso < unread || record.tso > nextFrom);
      this.#starts = new Map([...next].filter(([id]) => log.tableIds?.has(id) ?? true));
      const from = [...this.#starts.values()].reduce((a, b) => (a < b ? a : b), unread);
      const to = log.toTso < this.#to ? log.toTso : this.#to;
      if (from <= to) await this.#log(log, { from, to, isCounted }, visitRecord);
      for (const [id, start] of this.#starts) if (log.toTso >= start) next.set(id, log.toTso + 1n);
      if (log.toTso >= unread) unread = log.toTso + 1n;
    }
  }

  async #log(
    log: BoundedLog,
    { from, to, isCounted }: Readonly<{ from: bigint; to: bigint; isCounted: boolean }>,
    visit: (record: LogRecord) => void,
  ): Promise<void> {
    this.#work.begin(log.dirs.at(-1)!);
    await using reader = readerFrom(this.#source.env, log, from);
    while (await reader.nextBatch()) {
      let bytes = 0;
      while (reader.next()) {
        const { record } = reader;
        const { tso } = record;
        if (tso > to) return;
        bytes += record.size;
        visit(record);
        // Damage after the last requested commit does not concern this replay.
        if (tso === this.#to) return;
      }
      await this.#target.write(false);
      await this.#work.step(isCounted ? bytes : 0);
    }
  }

  #commit(record: LogRecord, mayRepeat: boolean): void {
    let isOurs = false;
    while (record.nextGroup()) {
      const isDecision = record.transaction !== null && record.tableId === this.#source.ledgerId;
      const route = this.#routeOf(record);
      const family = route?.families.get(record.familyId);
      while (record.nextCell()) {
        if (isDecision && this.#isStaged(record)) this.#inFiles.add(record.tso, mayRepeat);
        if (route === undefined || family === null) continue;
        if (family === undefined) {
          this.#counts.dropped++;
          continue;
        }
        const { cellBuf: buf, cellAt, cellLength } = record;
        this.#target.add(route, family, buf.slice(cellAt, cellAt + cellLength));
        this.#counts.cells++;
        this.#seen.add(route.table);
        isOurs = true;
      }
    }
    if (isOurs) this.#commits.add(record.tso, mayRepeat);
  }

  /** Returns whether the current cell commits a staged transaction of one of the replayed tables. */
  #isStaged({ cellBuf, cellAt, cellLength }: LogRecord): boolean {
    const decided = recordInCell(cellBuf.subarray(cellAt, cellAt + cellLength));
    if (decided?.isStaged !== true) return false;
    return [...this.#routes.values()].some(
      ({ record }) => decided.tables?.includes(record.name) ?? true,
    );
  }

  /** Returns whether the record gave one of the replayed tables cells in files. */
  #isUnlogged(record: LogRecord): boolean {
    const control = controlOf(record);
    if (control === null || !addsFiles(control)) return false;
    // A clone or a restore creates its tables.
    return [...this.#routes.values()].some(({ record: { name, createdTso } }) =>
      control.kind === 'bulkLoad' ? name === control.table : createdTso === record.tso,
    );
  }
}
