/**
 * Exports tables into a folder, as of one moment for all of them (HBase: Export). Each region is
 * scanned into a part of its own. The manifest is written last: a folder without it is no export.
 */
import {
  afterPrefix,
  compareBytes,
  lesserEnd,
  toBytes,
  toStringBinary,
} from '../../../base/cell/index.ts';
import type { RemoteConnection } from '../../../client/index.ts';
import { compressionNamed } from '../../../base/codec/index.ts';
import { parentOf } from '../../../io/index.ts';
import type { Env } from '../../../io/index.ts';
import {
  DoNotRetryIOException,
  IllegalArgumentException,
  familyOfName,
  familySettings,
  requireText,
} from '../../../base/model/index.ts';
import type {
  Bytes,
  Column,
  Connection,
  FilterInput,
  PortableConnection,
  ScanOptions,
  TableDescription,
  Timestamp,
} from '../../../base/model/index.ts';
import { withExportTimes } from '../../../base/model/export_times.ts';
import { pinFolder } from '../../../storage/manifest/index.ts';
import { digestOrigin } from '../../backup/chain/origin.ts';
import { syncFolders } from '../../common/checked_file.ts';
import { rangeOfExport, readEarlierExport, selectionIn } from '../formats/export_chain.ts';
import {
  EXPORT_FORMATS,
  disabledWarning,
  tableDir,
  tablesKnownTo,
  writeExportManifest,
} from '../formats/export_manifest.ts';
import type {
  ExportedFile,
  ExportedTable,
  ExportFormat,
  ExportManifest,
} from '../formats/export_manifest.ts';
import { openSink } from '../formats/export_sinks.ts';
import { writeOut } from './export_folder.ts';
import { holdMoment } from './export_moment.ts';
import type { ExportMoment, MomentOptions } from './export_moment.ts';
import { copyRows } from './export_rows.ts';
import type { PartCounts } from './export_rows.ts';
import { surveyExport } from './export_survey.ts';
import type { HeldSurvey, SurveyedStore } from './export_survey.ts';
import { planScans } from './increment.ts';
import type { RangedScan, TableScan } from './increment.ts';
import { keepsMarkers } from './markers.ts';
import { checkNextOptions, exportNext } from './next_export.ts';
import type { PlannedExport } from './next_export.ts';
import { without } from './skip_damage.ts';
import type { SkippedRange, SkippedRows } from './skip_damage.ts';
import { SEQUENCE_COMPRESSIONS } from '../formats/sequence_file.ts';
import { EmbeddedConnection } from '../../../core/engine/index.ts';
import { ReadOnlyConnection } from '../views/read_only.ts';
import { SOURCE, sideBySide, Work } from '../../common/index.ts';
import type { Sourced, WorkOptions } from '../../common/index.ts';

/** The options of {@link Backups.export}. */
export interface ExportOptions extends WorkOptions, Omit<MomentOptions, 'startTime' | 'endTime'> {
  /** Exports only cells with this timestamp or a later one. A negative value counts as 0. */
  readonly startTime?: Timestamp;
  /**
   * Exports only cells with an earlier timestamp. On Cellar it is never after the export's point in
   * time. On Apache HBase it defaults to the time at which the export starts.
   */
  readonly endTime?: Timestamp;
  /**
   * Adds a raw export to the folder: the changes since its last one, or else a full export, whose
   * `whyFull` has the reason. It excludes `since`, `startTime`, `versions`, `asOf` and `skipDamaged`.
   */
  readonly incremental?: 'or-full';
  /** An export of all tables leaves out the disabled ones, and warns. By default it throws. */
  readonly skipDisabled?: boolean;
  /**
   * The folder of an earlier export. Exports what has changed since that one ended, as `raw` does.
   * It excludes `startTime` and `versions`, and needs the earlier export's rows and columns.
   * Throws DoNotRetryIOException if the export may lack a delete.
   */
  readonly since?: string;
  /** The format of the data files. Default `sequencefile`, that of HBase's Export tool. */
  readonly format?: ExportFormat;
  /** The maximum number of versions of each column. Default 1, or all with `raw`. */
  readonly versions?: number;
  /** Also exports delete markers and the cells that they hide. Default false. */
  readonly raw?: boolean;
  /** The columns and whole families to export, as a read names them. Default: all. */
  readonly columns?: readonly Column[];
  /** Exports only the rows that begin with these bytes. It excludes `start` and `stop`. */
  readonly prefix?: Bytes;
  /** The first row to export. Default: the table's first row. */
  readonly start?: Bytes;
  /** The row before which the export stops. Default: the end of the table. */
  readonly stop?: Bytes;
  /** Exports only what this filter passes. With `raw`, it must select whole rows. */
  readonly filter?: FilterInput;
  /**
   * The compression, as `cellar export --compress` takes it. Text formats take `none` or `gz`.
   * Default: none, or the family's for HFiles.
   */
  readonly compress?: string;
  /** The number of regions exported at a time. Default 2. */
  readonly parallel?: number;
}

/** The options after `withExportTimes`. */
type TimedOptions = ExportOptions & MomentOptions;

/** As seconds, these are the years 2001 to 2286. As milliseconds, they are all in 1970. */
const SECONDS = { min: 10n ** 9n, max: 10n ** 10n };
const VERSIONS_ALL = 0x7fffffff;
/**
 * Cells of a row that are held at once. Not applied with a filter, which may need the whole row.
 */
const BATCH_CELLS = 10_000;

/** The resolved options. */
interface Plan {
  readonly format: ExportFormat;
  readonly compress: string;
  readonly raw: boolean;
  readonly keys: SkippedRange;
  readonly scan: RangedScan;
  readonly notes: readonly string[];
  readonly options: Readonly<Record<string, unknown>>;
}

/**
 * Exports the tables (null: all) into `out`, which must be empty or absent, or hold an unfinished
 * export; with `incremental`, into a new folder in `out`. Returns the manifest. After a failure or
 * a stop, what it wrote is removed. Throws
 * InterruptedIOException, IllegalArgumentException, IoException and what scans throw.
 */
export async function exportTables(
  store: Connection | RemoteConnection,
  env: Env,
  tables: readonly string[] | null,
  out: string,
  given: ExportOptions = {},
): Promise<ExportManifest> {
  const sourced = { ...given, [SOURCE]: folderOf(store, given) };
  const work = new Work(pinFolder(env, out), sourced);
  if (tables?.length === 0) throw new IllegalArgumentException('name a table to export, or all');
  const options = withExportTimes(given) as TimedOptions;
  if (options.incremental === undefined) {
    const earlier = await readSince(env, options);
    return withPlan(store, work, tables, options, earlier, async ({ lost, write }) => {
      if (lost === null) return write(out);
      if (earlier === null)
        return { ...(await write(out)), ...(!lost.isGuess && { lacksDeletes: true }) };
      throw new DoNotRetryIOException(
        `cannot export the changes since ${options.since}: ${lost.text}; ${lost.remedy}`,
      );
    });
  }
  checkNextOptions(options);
  const { since: _, ...full } = { ...options, raw: true };
  return exportNext(work, out, (earlier, use) =>
    withPlan(store, work, tables, earlier === null ? full : { ...full, since: out }, earlier, use),
  );
}

/** Returns the folder that a connection reads, or null if this process knows none. */
function folderOf(
  store: Connection | RemoteConnection,
  given: ExportOptions & Sourced,
): string | null {
  if (store instanceof ReadOnlyConnection) return store.folder;
  if (given[SOURCE] !== undefined) return given[SOURCE];
  return store instanceof EmbeddedConnection && !store.service.isInMemory
    ? store.service.layout.dir
    : null;
}

/** Plans an export, and holds its TSO while `use` runs. */
async function withPlan<T>(
  store: Connection | RemoteConnection,
  work: Work,
  tables: readonly string[] | null,
  given: TimedOptions,
  earlier: ExportManifest | null,
  use: (planned: PlannedExport) => Promise<T>,
): Promise<T> {
  const options =
    earlier === null ? given : { ...given, raw: true, startTime: rangeOfExport(earlier).endMs };
  const moment = await holdMoment(store, work.env, options);
  let survey: HeldSurvey | null = null;
  try {
    const plan = planOf(options, moment, earlier);
    const skipsDisabled = tables === null && options.skipDisabled === true;
    const request = {
      tables,
      tso: moment.tso,
      isPast: moment.isPast,
      skipsDisabled,
      skipsDamaged: options.skipDamaged === true,
    };
    survey = await surveyExport(store, request, options);
    const { described, disabled, skipped, source } = survey;
    for (const table of described) refuseRaw(table, plan);
    const names = described.map(({ name }) => name);
    await refuseSeconds(store, names, given);
    const scans = await planScans(store, described, plan.scan, earlier);
    const dropped = (tables === null && earlier !== null ? tablesKnownTo(earlier) : [])
      .filter((name) => !names.includes(name) && !disabled.includes(name))
      .map((name) => `table ${name} was dropped since the earlier export: drop its copy too`);
    const narrowed = selectionIn(plan.options)
      .filter(([name]) => earlier !== null && !(name in earlier.options))
      .map(
        ([name]) => `the option ${name} leaves out changes of cells that the earlier export has`,
      );
    const warnings = [...disabled.map(disabledWarning), ...dropped, ...narrowed];
    const storeId = source?.storeId ?? scans.find((scan) => scan.storeId !== undefined)?.storeId;
    const context = {
      store,
      work,
      plan,
      moment,
      skipped,
      scans,
      warnings,
      storeId,
      source,
      disabled,
    };
    return await use({
      storeId,
      source,
      options: plan.options,
      isOfAll: tables === null,
      tables: names,
      disabled,
      lost: scans.find(({ lost }) => lost !== null)?.lost ?? null,
      write: (out, lostStoreId) =>
        writeOut(work, out, () =>
          exportAll({ ...context, out, lostStoreId }, described, options.parallel ?? 2),
        ),
    });
  } finally {
    await survey?.release();
    await moment.release();
  }
}

/**
 * Throws IllegalArgumentException for a time that is a date only as seconds, unless the cells'
 * timestamps are such numbers too.
 */
async function refuseSeconds(
  store: PortableConnection,
  tables: readonly string[],
  { startTime = 0n, endTime = 0n }: TimedOptions,
): Promise<void> {
  const time = [endTime, startTime].find((one) => one >= SECONDS.min && one < SECONDS.max);
  if (time === undefined) return;
  const hasCell = async (scan: ScanOptions): Promise<boolean> => {
    for (const name of tables) {
      if (
        (
          await store
            .table(name)
            .scan({ ...scan, limit: 1 })
            .toArray()
        ).length > 0
      )
        return true;
    }
    return false;
  };
  if (
    !(await hasCell({})) ||
    (await hasCell({ raw: true, timeRange: { min: 0n, max: SECONDS.max } }))
  )
    return;
  throw new IllegalArgumentException(
    `the time ${time} is in seconds, but the cells' timestamps are milliseconds: write ${time}000, or a date`,
  );
}

async function readSince(env: Env, options: ExportOptions): Promise<ExportManifest | null> {
  const { since, startTime, versions } = options;
  if (since === undefined) return null;
  requireText('since', since);
  if (startTime === undefined && versions === undefined) return readEarlierExport(env, since);
  throw new IllegalArgumentException('since excludes a start time and a number of versions');
}

function planOf(
  options: ExportOptions,
  moment: ExportMoment,
  earlier: ExportManifest | null,
): Plan {
  const { format = 'sequencefile', raw = false } = options;
  if (!EXPORT_FORMATS.includes(format)) {
    throw new IllegalArgumentException(
      `format '${format}' is none of ${EXPORT_FORMATS.join(', ')}`,
    );
  }
  const compress = compressOf(format, options.compress);
  const notes = [...moment.notes];
  const range = moment.scan.timeRange ?? null;
  const versions = options.versions ?? (raw ? VERSIONS_ALL : 1);
  if (!raw) notes.push('delete markers are not exported (raw exports have them)');
  const { columns, prefix, start, stop, filter } = options;
  if (prefix !== undefined && (start !== undefined || stop !== undefined)) {
    throw new IllegalArgumentException('prefix and start or stop exclude each other');
  }
  if (raw && filter !== undefined && !keepsMarkers(filter)) {
    throw new IllegalArgumentException(
      'cannot export raw with a filter on cells: it may drop a delete marker and keep the deleted cell; filter by row, or export without raw',
    );
  }
  const column = columns?.find((one) => typeof one !== 'string' || /:./.test(one));
  if (raw && column !== undefined) {
    throw new IllegalArgumentException(
      `a raw or incremental export takes only whole families: name the family ${typeof column === 'string' ? familyOfName(column) : column[0]}`,
    );
  }
  // A prefix becomes a key range, which each part can cut.
  const keys =
    prefix === undefined
      ? { from: toBytes(start ?? ''), to: toBytes(stop ?? '') }
      : { from: toBytes(prefix), to: afterPrefix(toBytes(prefix)) };
  const scan: RangedScan = {
    versions,
    cacheBlocks: false,
    ...(raw ? { raw } : {}),
    ...moment.scan,
    ...(columns === undefined ? {} : { columns }),
    ...(filter === undefined ? { batch: BATCH_CELLS } : { filter }),
  };
  const isOpen = earlier !== null && options.endTime === undefined && moment.tso !== 0n;
  return {
    format,
    compress,
    raw,
    keys,
    scan,
    notes,
    options: {
      versions: versions === VERSIONS_ALL ? 'ALL' : versions,
      raw,
      startTime: range === null ? undefined : String(range.min),
      sinceTso: (earlier && rangeOfExport(earlier).endTso)?.toString(),
      endTime: range === null || isOpen ? undefined : String(range.max),
      ...selectionOf(options, earlier),
    },
  };
}

/** Stands for a program's own filter, and up to release 0.6.0 for any that was no string. */
const OPAQUE_FILTER = 'given';

function filterText(filter: FilterInput): string {
  if (typeof filter === 'string') return filter;
  if (typeof filter === 'function' || 'filterCell' in filter) return OPAQUE_FILTER;
  return JSON.stringify(filter, (_, value: unknown) =>
    typeof value === 'bigint' ? String(value) : value,
  );
}

/** Returns the rows and columns as a manifest has them. Throws if `earlier` has fewer. */
function selectionOf(options: ExportOptions, earlier: ExportManifest | null): object {
  const { columns, prefix, start, stop, filter } = options;
  const text = (bytes: Bytes | undefined): string | undefined =>
    typeof bytes === 'string' || bytes === undefined ? bytes : toStringBinary(bytes);
  const selection = {
    columns: columns?.map((column) =>
      typeof column === 'string' ? column : `${column[0]}:${text(column[1])}`,
    ),
    prefix: text(prefix),
    start: text(start),
    stop: text(stop),
    filter: filter === undefined ? undefined : filterText(filter),
  };
  for (const [name, value] of Object.entries(selection)) {
    const before = JSON.stringify(earlier?.options[name] ?? value);
    const isUnknown = name === 'filter' && value !== undefined && before === `"${OPAQUE_FILTER}"`;
    if (isUnknown || before === JSON.stringify(value)) continue;
    throw new IllegalArgumentException(
      `cannot export the changes since ${options.since}: it has only a part of its tables; give the same ${name}, ${before}`,
    );
  }
  return selection;
}

function compressOf(format: ExportFormat, wanted: string | undefined): string {
  const name = wanted?.toLowerCase() ?? (format === 'hfile' ? '' : 'none');
  const known =
    format === 'hfile'
      ? name === '' || compressionNamed(name) !== null
      : format === 'sequencefile'
        ? SEQUENCE_COMPRESSIONS.some((compression) => compression === name)
        : name === 'none' || name === 'gz';
  if (!known)
    throw new IllegalArgumentException(`compression '${wanted}' is not known for ${format}`);
  return name;
}

/** No format has write numbers, by which NEW_VERSION_BEHAVIOR decides what a marker hides. */
function refuseRaw(table: TableDescription, { raw, scan }: Plan): void {
  if (!raw) return;
  const wanted = scan.columns?.map((one) => (typeof one === 'string' ? one.split(':')[0] : one[0]));
  const family = table.families.find(
    (known) => familySettings(known).newVersionBehavior && (wanted?.includes(known.name) ?? true),
  );
  if (family === undefined) return;
  throw new DoNotRetryIOException(
    `cannot export table ${table.name} raw: family ${family.name} has NEW_VERSION_BEHAVIOR, and an import would bring its deleted cells back; export it without raw, or take a backup`,
  );
}

interface ExportContext {
  readonly store: PortableConnection;
  readonly work: Work;
  readonly out: string;
  readonly plan: Plan;
  readonly moment: ExportMoment;
  readonly skipped: readonly SkippedRows[];
  /** One for each table. */
  readonly scans: readonly TableScan[];
  readonly warnings: readonly string[];
  readonly storeId: string | undefined;
  readonly source: SurveyedStore | undefined;
  readonly lostStoreId: string | undefined;
  readonly disabled: readonly string[];
}

async function exportAll(
  context: ExportContext,
  tables: readonly TableDescription[],
  parallel: number,
): Promise<ExportManifest> {
  const { work, out, plan, moment, storeId, source, lostStoreId, disabled } = context;
  const { env } = work;
  const id = Buffer.from(env.random.bytes(8)).toString('hex');
  const names = tables.map(({ name }) => name);

  const parts = tables.flatMap((table, i) =>
    partsOf(table, context.scans[i]!, id, tableDir(table.name, names)),
  );
  await sideBySide(parts, parallel, (part) => exportPart(context, part));
  const exported = tables.map((table) => ({
    ...tableOf(table, parts),
    ...listOrigins(context, table.name),
  }));
  const paths = exported.flatMap(({ files }) => files.map(({ path }) => `${out}/${path}`));
  await syncFolders(env, paths.map(parentOf), out);
  const receipt = context.scans.find((scan) => scan.receipt !== undefined)?.receipt;
  const deletes = exported.reduce((sum, table) => sum + table.deletes, 0);
  const warnings = context.scans
    .flatMap(({ lost }) => (lost === null ? [] : `the export of ${lost.text}: ${lost.remedy}`))
    .concat(context.warnings);
  return writeExportManifest(env, out, {
    id,
    ...(storeId !== undefined && { storeId }),
    ...(source !== undefined && source.lineId !== storeId && { lineId: source.lineId }),
    ...(lostStoreId !== undefined && { lostStoreId }),
    ...(receipt !== undefined && { receipt }),
    createdMs: env.clock.nowMs(),
    tso: String(moment.tso),
    time: new Date(moment.ms).toISOString(),
    exportFormat: plan.format,
    compress: plan.compress,
    options: plan.options,
    tables: exported,
    ...(disabled.length > 0 && { disabled }),
    notes: [
      ...plan.notes,
      ...(plan.raw ? [`${deletes} delete markers are included`] : []),
      ...context.skipped.map(skipNote),
      ...(await moment.leftOut(names)),
    ],
    ...(warnings.length > 0 && { warnings }),
  });
}

/** Returns the origins of the exports whose copy this table may replace, beside its own. */
function listOrigins(
  { source, plan }: ExportContext,
  table: string,
): Pick<ExportedTable, 'origins'> {
  if (source === undefined) return {};
  const ids = [source.storeId, ...source.ancestorIds].filter((id) => id !== source.lineId);
  const origins = new Set([
    ...ids.map((id) => digestOrigin(id, table, selectionIn(plan.options))),
    ...source.inherited.flatMap(([origin, name]) => (name === table ? origin : [])),
  ]);
  return origins.size === 0 ? {} : { origins: [...origins] };
}

function skipNote({ table, from, to, path }: SkippedRows): string {
  const rows = `['${toStringBinary(from)}', '${toStringBinary(to)}')`;
  return `rows ${rows} of table ${table} are left out: ${path} is damaged`;
}

/** The rows of one region. */
interface Part extends PartCounts {
  readonly table: TableDescription;
  readonly source: TableScan;
  /** The table's folder in the export. */
  readonly dir: string;
  readonly id: string;
  readonly number: number;
  readonly from: Uint8Array;
  /** Exclusive; empty: no end. */
  readonly to: Uint8Array;
  files: readonly ExportedFile[];
}

function partsOf(table: TableDescription, source: TableScan, id: string, dir: string): Part[] {
  const startKeys = table.splits.length === 0 ? [new Uint8Array(0)] : table.splits;
  return startKeys.map((startKey, number) => ({
    table,
    source,
    dir,
    id,
    number,
    // While a cluster's first region splits, hbase:meta may not list it.
    from: number === 0 ? new Uint8Array(0) : startKey,
    to: table.splits[number + 1] ?? new Uint8Array(0),
    rows: 0,
    cells: 0,
    puts: 0,
    files: [],
  }));
}

async function exportPart(context: ExportContext, part: Part): Promise<void> {
  const { store, work, out, plan, moment } = context;
  const holes = context.skipped.filter(({ table }) => table === part.table.name);
  const scans = without(part, holes).flatMap(
    (range) => cutScan(part.source.scan, plan.keys, range) ?? [],
  );
  if (scans.length === 0) return;
  const { table, number, id } = part;
  work.begin(table.name);
  const sink = await openSink({
    work,
    out,
    dir: part.dir,
    format: plan.format,
    part: number,
    compress: plan.compress,
    schema: { ...table },
    raw: plan.raw,
    exportId: id,
    momentMs: moment.ms,
  });
  try {
    const copy = { store, work, table, changes: part.source.changes, counts: part };
    for (const scan of scans) await copyRows({ ...copy, scan }, sink);
    part.files = await sink.finish(part);
  } catch (error) {
    await sink.abort();
    throw error;
  }
}

/** Returns the scan of the wanted rows that lie in a range; null if none do. */
function cutScan(
  scan: ScanOptions,
  keys: SkippedRange,
  { from, to }: SkippedRange,
): ScanOptions | null {
  const start = compareBytes(keys.from, from) > 0 ? keys.from : from;
  const stop = lesserEnd(keys.to, to);
  if (stop.length === 0) return { ...scan, start };
  return compareBytes(start, stop) < 0 ? { ...scan, start, stop } : null;
}

function tableOf(table: TableDescription, all: readonly Part[]): ExportedTable {
  const parts = all.filter((part) => part.table === table);
  const sum = (of: (part: Part) => number): number => parts.reduce((n, part) => n + of(part), 0);
  const cells = sum((part) => part.cells);
  const puts = sum((part) => part.puts);
  const { name, attributes, configuration, families } = table;
  const { isIncremental, isNew, earlierCells } = parts[0]!.source;
  return {
    name,
    dir: parts[0]!.dir,
    schema: { name, attributes, configuration, families },
    rows: sum((part) => part.rows),
    cells,
    puts,
    deletes: cells - puts,
    ...(isIncremental && { isIncremental }),
    ...(isNew && { isNew }),
    ...(earlierCells !== undefined && { earlierCells }),
    files: parts.flatMap((part) => part.files),
  };
}
