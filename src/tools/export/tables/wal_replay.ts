/**
 * Replays a range of a WAL (HBase: WALPlayer) as puts and deletes with their own timestamps, into
 * tables or into HFiles for a bulk load. The WAL is a data folder's, live and archived, or that of
 * backups. Unlike a restore, a replay gives new write numbers and does not keep commits together.
 */
import path from 'node:path';
import type { BackupHost } from '../../../core/engine/index.ts';
import { LEDGER_TABLE, recordInCell } from '../../../core/two_phase/index.ts';
import { joinHalves, forEachCell } from '../../../base/cell/index.ts';
import { IoException } from '../../../io/index.ts';
import type { Env } from '../../../io/index.ts';
import { HFileWriter, hbaseFileOptions } from '../../../storage/hfile/index.ts';
import type { TableRecord } from '../../../storage/manifest/index.ts';
import {
  DoNotRetryIOException,
  NoSuchColumnFamilyException,
  TableNotEnabledException,
  TableNotFoundException,
  canonicalTableName,
  familySettings,
  indexStateOf,
  tableSettings,
} from '../../../base/model/index.ts';
import type { Connection } from '../../../base/model/index.ts';
import { Memstore } from '../../../storage/region/index.ts';
import { KIND_COMMIT, LogReader, addsFiles, controlOf } from '../../../storage/wal/index.ts';
import type { LogRecord } from '../../../storage/wal/index.ts';
import { CellWriter } from './cell_writer.ts';
import { TsoCount } from './tso_count.ts';
import { readingBackups } from '../../backup/manage/readers.ts';
import type { SkippedRange } from '../../backup/chain/format.ts';
import { chainOf, holdsBackups } from '../../backup/chain/chains.ts';
import type { BackupSet } from '../../backup/chain/chains.ts';
import { logOfPart, readerFrom } from '../../backup/chain/part_log.ts';
import type { BoundedLog } from '../../backup/chain/part_log.ts';
import { BackupException } from '../../common/errors.ts';
import { syncFolders } from '../../common/checked_file.ts';
import {
  exchangeName,
  refuseBucket,
  refuseManagedPlace,
  resolvePlace,
} from '../../../storage/manifest/index.ts';
import { tableDir } from '../formats/export_manifest.ts';
import { openReadOnly, throwForFolder } from '../views/read_only.ts';
import { isVacant } from '../../common/store_place.ts';
import { Work } from '../../common/index.ts';
import type { Sourced, WorkOptions } from '../../common/index.ts';
import { Timelines, linesText } from '../../backup/chain/timelines.ts';
import { firstOfKeys } from '../../common/cell_files.ts';

const BATCH_CELLS = 2000;
const HFILE_GATHER_BYTES: number = 32 * 1024 * 1024;
const MAX_TSO: bigint = (1n << 63n) - 1n;

/** The commits in (fromTso, toTso]. */
interface LogSpan extends BoundedLog {
  readonly fromTso: bigint;
  readonly toTso: bigint;
  /** The tables whose cells it has; null for all. */
  readonly tableIds: ReadonlySet<number> | null;
}

/** A log and the tables that its records name. */
export interface LogSource {
  readonly env: Env;
  /** In the order of their starts. Those of different chains may overlap. */
  readonly logs: readonly LogSpan[];
  readonly tables: readonly TableRecord[];
  /** The id of the transaction status table, if there is one. */
  readonly ledgerId: number | undefined;
  /** Returns the TSO ranges that it lacks, oldest first. The one before its start has `first` 0. */
  holes(): Promise<readonly SkippedRange[]>;
}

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

/**
 * Returns an open store's WAL up to the durable point. The caller syncs first, and holds the WAL.
 */
function logOfServer(engine: BackupHost): LogSource {
  const { layout, env, manifest, readPoint } = engine;
  const dirs = [layout.archivedWal, layout.wal];
  const bounds = { writer: engine.log };
  const toTso = joinHalves(readPoint.durableHigh, readPoint.durableLow);
  const tables = [...manifest.all('table')];
  return {
    env,
    logs: [{ dirs, bounds, fromTso: 0n, toTso, tableIds: null }],
    tables,
    ledgerId: tables.find(({ name }) => name === LEDGER_TABLE)?.id,
    holes: () => releasedOf(env, { dirs, bounds }),
  };
}

async function releasedOf(env: Env, { dirs, bounds }: BoundedLog): Promise<SkippedRange[]> {
  await using oldest = new LogReader(env, dirs, bounds);
  if (!(await oldest.nextBatch()) || !oldest.next()) return [];
  const { segment, tso } = oldest.record;
  return segment === 1 ? [] : [{ first: 0n, last: tso - 1n }];
}

/** Returns the TSO ranges without a WAL: a full backup has a state, not the commits before it. */
function holesOf({ backups }: BackupSet): SkippedRange[] {
  const parts = backups.flatMap(({ parts }) => parts);
  const logged = parts.filter(({ kind }) => kind === 'log');
  const holes: SkippedRange[] = [];
  let first = 0n;
  for (const { fromTso, toTso } of logged.sort((a, b) => Number(a.fromTso - b.fromTso))) {
    if (fromTso >= first) holes.push({ first, last: fromTso });
    if (toTso >= first) first = toTso + 1n;
  }
  const last = parts.reduce((most, { toTso }) => (toTso > most ? toTso : most), 0n);
  return last < first ? holes : [...holes, { first, last }];
}

/**
 * Throws BackupException for a broken chain, whose replay would look complete, and for backups of
 * several stores, whose table ids differ in meaning.
 */
function requireWhole(set: BackupSet): void {
  const [broken] = set.broken;
  if (broken !== undefined)
    throw new BackupException(`backup ${broken.id} in ${set.dir} is damaged: ${broken.what}`);
  const stores = [...Map.groupBy(set.backups, ({ storeId }) => storeId).values()];
  const copies = stores.flatMap((backups) => new Timelines(backups, new Map()).lines());
  if (copies.length > 1) {
    throw new BackupException(
      `${set.dir} holds backups of several stores, whose logs are not one: ${linesText(copies)}; move the chain to replay into a folder of its own`,
    );
  }
  for (const backup of set.backups) chainOf(set, backup);
}

/** Returns the logs of all backups in a folder. Throws BackupException. */
function logOfSet(env: Env, set: BackupSet): LogSource {
  const dest = set.dir;
  requireWhole(set);
  const tables = new Map<number, TableRecord>();
  const logs: LogSpan[] = [];
  let ledgerId: number | undefined;
  for (const { id, all, parts } of set.backups) {
    for (const part of parts) {
      for (const { record } of part.catalog.tables) {
        // A data folder that was put back or restored gives the same ids to other tables.
        if (
          part.resumed !== undefined ||
          (tables.get(record.id) ?? record).createdTso !== record.createdTso
        ) {
          throw new BackupException(
            `${dest} holds backups from before and after the store was put back, whose logs are not one: move the chain to replay into a folder of its own`,
          );
        }
        tables.set(record.id, record);
      }
      ledgerId = part.ledger?.record.id ?? ledgerId;
      const log = logOfPart(`${dest}/${id}`, part);
      const tableIds = all ? null : new Set(part.catalog.tables.map(({ record }) => record.id));
      if (log !== null) logs.push({ ...log, fromTso: part.fromTso, toTso: part.toTso, tableIds });
    }
  }
  logs.sort((a, b) => Number(a.fromTso - b.fromTso));
  const holes = (): Promise<SkippedRange[]> => Promise.resolve(holesOf(set));
  return { env, logs, tables: [...tables.values()], ledgerId, holes };
}

/**
 * Runs `work` on the WAL at `src`: a folder of backups, a data folder that is not in use, or that
 * of `target`, whose WAL is then held. Relative paths start at the working directory. Throws what
 * opening the source throws.
 */
export async function withLogSource<T>(
  env: Env,
  src: string,
  target: BackupHost | null,
  work: (source: LogSource) => Promise<T>,
): Promise<T> {
  refuseBucket(src, 'read the WAL in');
  if (await holdsBackups(env, src)) {
    return readingBackups(
      env,
      src,
      (set) => ({ chain: set.backups, source: logOfSet(env, set) }),
      ({ source }) => work(source),
    );
  }
  // A command sends an absolute path, which a file system without a working directory does not make.
  const placeOf = async (dir: string): Promise<string> =>
    path.resolve(await resolvePlace(env.fs, dir));
  if (target !== null && (await placeOf(target.layout.dir)) === (await placeOf(src))) {
    await target.sync();
    const hold = target.archive.hold(0n, 'wal replay');
    try {
      await target.archive.settled();
      return await work(logOfServer(target));
    } finally {
      hold.release();
    }
  }
  const view = await openReadOnly(env, src);
  try {
    return await work(logOfServer(view.engine));
  } catch (error) {
    return throwForFolder(error, src);
  } finally {
    await view.close();
  }
}

/** Where the cells of one table of the log go. */
interface Route {
  /** The name of the table that takes them. */
  readonly table: string;
  readonly record: TableRecord;
  /** The names of its present families by their ids; null for the entries of an index. */
  readonly families: ReadonlyMap<number, string | null>;
}

interface Target {
  /** Takes a cell. They come in the order of their commits. */
  add(route: Route, family: string, cell: Uint8Array): void;
  /** Throws if the table would refuse cells of these families. Called before the first cell. */
  check?(table: string, families: ReadonlySet<string>): Promise<void>;
  /** Called between batches of the log, and at its end. */
  write(isLast: boolean): Promise<void>;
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
      written.set(route.table, (written.get(route.table) ?? new Set<string>()).add(family));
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

class TableTarget implements Target {
  readonly #store: Connection;
  /** By table. */
  readonly #pending = new Map<string, Uint8Array[]>();

  constructor(store: Connection) {
    this.#store = store;
  }

  add({ table }: Route, _: string, cell: Uint8Array): void {
    if (!this.#pending.has(table)) this.#pending.set(table, []);
    this.#pending.get(table)!.push(cell);
  }

  async check(table: string, families: ReadonlySet<string>): Promise<void> {
    const found = await this.#store.admin.describeTable(table);
    const refusal = (why: string): string =>
      `cannot replay into table ${table}: ${why}, or leave the table out with --tables`;
    if (!found.enabled) throw new TableNotEnabledException(refusal('it is disabled. Enable it'));
    if (tableSettings(found).readOnly) {
      throw new DoNotRetryIOException(refusal('it is read only. Make it writable'));
    }
    for (const family of families) {
      if (found.families.some(({ name }) => name === family)) continue;
      throw new NoSuchColumnFamilyException(refusal(`it has no family ${family}. Add it`));
    }
  }

  async write(): Promise<void> {
    for (const [table, cells] of this.#pending) {
      const writer = new CellWriter(this.#store.table(table));
      for (let at = 0; at < cells.length; at += BATCH_CELLS) {
        await writer.write(cells.slice(at, at + BATCH_CELLS));
      }
    }
    this.#pending.clear();
  }
}

interface GatheredFamily {
  readonly table: string;
  readonly family: string;
  readonly memstore: Memstore;
}

class HFileTarget implements Target {
  readonly #work: Work;
  readonly #out: string;
  readonly #routes: readonly Route[];
  /** By `<table>/<family>`. */
  readonly #gathered = new Map<string, GatheredFamily>();
  /** Later cells of equal keys are newer: they get greater write numbers, which the files do not keep. */
  #order = 0;

  constructor(work: Work, out: string, routes: readonly Route[]) {
    this.#work = work;
    this.#out = out;
    this.#routes = routes;
  }

  add({ table }: Route, family: string, cell: Uint8Array): void {
    const key = `${table}/${family}`;
    if (!this.#gathered.has(key))
      this.#gathered.set(key, { table, family, memstore: new Memstore() });
    this.#gathered.get(key)!.memstore.insert(cell, 0, cell.length, 0, ++this.#order);
  }

  async write(isLast: boolean): Promise<void> {
    const all = [...this.#gathered.values()];
    const bytes = all.reduce((sum, { memstore }) => sum + memstore.heapBytes, 0);
    if (!isLast && bytes <= HFILE_GATHER_BYTES) return;
    for (const family of all) await this.#writeFile(family);
    this.#gathered.clear();
  }

  async #writeFile({ table, family, memstore }: GatheredFamily): Promise<void> {
    const { env } = this.#work;
    const tables = [...new Set(this.#routes.map((route) => route.table))];
    const families = this.#routes
      .filter((route) => route.table === table)
      .flatMap(({ record }) => record.schemas.at(-1)!.schema.families);
    const names = [...new Set(families.map(({ name }) => name))];
    const folder = `${this.#out}/${tableDir(table, tables)}/${exchangeName(family, names)}`;
    await env.fs.ensureFolder(this.#out, this.#work.access);
    await env.fs.ensureFolder(folder);
    const file = Buffer.from(env.random.bytes(16)).toString('hex');
    const writer = await HFileWriter.create(env.fs, `${folder}/${file}`, {
      createdMs: env.clock.nowMs(),
      ...hbaseFileOptions(familySettings(families.findLast(({ name }) => name === family)!)),
      hasTags: true,
      hasWriteNumbers: false,
      isMajorCompaction: true,
    });
    const isFirst = firstOfKeys();
    await forEachCell(memstore.cursor(), (cell) =>
      isFirst(cell) && writer.append(cell) ? writer.drain() : null,
    );
    await writer.finish();
    await syncFolders(env, [folder], this.#out);
    this.#work.check();
  }
}
