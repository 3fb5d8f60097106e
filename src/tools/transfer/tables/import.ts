/**
 * Imports an export into tables (HBase: Import), as puts and markers with their own timestamps.
 * HFiles are bulk loaded if nothing is filtered, renamed or indexed. An interrupted import resumes when
 * the same folder is imported into the same table again; its progress is a setting of the manifest.
 * Writing a cell twice is harmless, because it has its timestamp.
 *
 *     setting                       value
 *     import.<id of export>.<table> <file>:<cells of it that are written>:<table id>:<choice>
 *
 * `choice` is a digest of the source table, the filter and the renames. If it or the table id
 * differs, the import starts from the beginning.
 */
import { inspect } from 'node:util';
import { NO_BYTES, TIMESTAMP_SIZE, TYPE_PUT, u32 } from '../../../base/cell/index.ts';
import { KnownIndexes, buildUnready } from '../../../base/records/index.ts';
import type { RemoteConnection } from '../../../protocol/client/index.ts';
import { EmbeddedConnection, withoutFaults } from '../../../core/engine/index.ts';
import { filterMaker, isIncluded } from '../../../base/filter/index.ts';
import type { CellFilter } from '../../../base/filter/index.ts';
import { CorruptionException } from '../../../io/index.ts';
import type { Env } from '../../../io/index.ts';
import {
  DoNotRetryIOException,
  DuplicateValueException,
  IllegalArgumentException,
  NoSuchColumnFamilyException,
  TableNotEnabledException,
  familySettings,
  BY_SERVER,
  parseTable,
  readIndexes,
  isOnHBase,
  withRemedy,
} from '../../../base/model/index.ts';
import type {
  Connection,
  Durability,
  FilterInput,
  TableDescription,
  TableSchema,
} from '../../../base/model/index.ts';
import { PackedCell } from '../../../storage/region/index.ts';
import { SKIP_WAL } from '../../../base/mutation/index.ts';
import { CellWriter } from './cell_writer.ts';
import { DeferredRows } from './deferred_rows.ts';
import { describeDropped, readChainImport, type ChainImport } from './import_chain.ts';
import { advancePosition } from './import_position.ts';
import { chainsOf, chooseTables, createTable, describeGaps } from './import_targets.ts';
import { exportedOf, missingTables, specOf } from './import_targets.ts';
import type { Chosen, TargetOptions } from './import_targets.ts';
import { LeftOutMarkers } from './markers.ts';
import { commitPlainPuts } from './plain_puts.ts';
import { describeSchemaDrift } from './schema_drift.ts';
import { entryFault } from '../../backup/common/checked_file.ts';
import { InterruptedIOException, sideBySide, Work } from '../../work/index.ts';
import type { ExportedTable } from '../formats/export_manifest.ts';
import { checkExportPart } from '../formats/export_part.ts';
import { cellsIn, isSameRow } from '../formats/cell_block.ts';
import { openSources, readBlocks, readCells, shortDigest } from '../formats/import_source.ts';
import type { ImportSource, SourceFile, SourceTable } from '../formats/import_source.ts';
import type { WorkOptions } from '../../work/index.ts';

/** The options of {@link Backups.import}. */
export interface ImportOptions extends WorkOptions, TargetOptions {
  /** The number of tables, and over the network of parts, imported at a time. Default 2. */
  readonly parallel?: number;
  /** Rows and cells to take, as HBase's Import filters: by row key, then cell by cell. */
  readonly filter?: FilterInput;
  readonly durability?: Durability;
  /** Cells written at once; default 2000. */
  readonly batch?: number;
  /** Leave out the check of all checksums before the first cell is written. */
  readonly skipVerify?: boolean;
}

/** The counts of one imported table. */
export interface ImportedTable {
  readonly table: string;
  readonly puts: number;
  readonly deletes: number;
  /** Left out by the filter. */
  readonly filtered: number;
  /** Cells that an earlier run had written. */
  readonly resumed: number;
  /** Tags other than TTL, which cannot be written by clients. */
  readonly tagsLost: number;
  /** The table's indexes that the import has built, if any. */
  readonly builtIndexes?: readonly string[];
  /** Those that it has left unbuilt, if any. */
  readonly unbuiltIndexes?: readonly string[];
  /** Why the table may differ from its source, if there is a reason. */
  readonly warnings?: readonly string[];
}

const BATCH_CELLS = 2000;
/** Cells between two saves of the progress. */
const NOTE_EVERY = 50_000;

/**
 * Imports a folder, the newest chain of a series, or several exports with the oldest first. Throws
 * TableNotFoundException, IllegalArgumentException for a gap or a wrong order, CorruptionException
 * (all before anything is written, unless `skipVerify`), ExportFormatException,
 * InterruptedIOException, and what writing throws.
 */
export async function importTables(
  store: Connection | RemoteConnection,
  env: Env,
  dirs: string | readonly string[],
  options: ImportOptions = {},
): Promise<ImportedTable[]> {
  const work = new Work(env, options);
  const sources: ImportSource[] = [];
  for (const dir of [dirs].flat()) sources.push(...(await openSources(env, dir)));
  if (sources.length === 0) throw new IllegalArgumentException('name a folder to import');
  const warnings = new Map<ImportSource, string[]>();
  for (const source of sources) {
    warnings.set(source, await checkExportPart(work, source, options.skipVerify !== true));
  }
  const chosen = chooseTables(sources, options);
  const missing = await missingTables(store, chosen, options);
  if (options.skipVerify !== true) for (const source of sources) await checkFiles(work, source);
  const context: ImportContext = { store, work, options, deferred: new Map(), written: new Map() };
  const plan = { chosen, missing, warnings };
  const results = await writeTables(context, plan).catch(async (error: unknown) => {
    throw await explainRefusal(context, plan, error).catch(() => error);
  });
  if (!(store instanceof EmbeddedConnection) || options.tables !== undefined) return results;
  for (const [table, warning] of describeDropped(store.engine, sources)) {
    if (results.some((one) => one.table === table)) continue;
    results.push({ table, ...NOTHING, warnings: [warning] });
  }
  return results;
}

interface ImportPlan {
  readonly chosen: readonly Chosen[];
  /** The tables to create. */
  readonly missing: ReadonlyMap<string, TableSchema>;
  /** Has every source, in order, with the warnings of its check. */
  readonly warnings: ReadonlyMap<ImportSource, readonly string[]>;
}

/** Returns null unless the exports are of a series, and the store can remember their import. */
function chainImportOf(
  { store, options }: ImportContext,
  chain: readonly Chosen[],
): ChainImport | null {
  const { source, table } = chain[0]!;
  if (source.series === undefined || !(store instanceof EmbeddedConnection)) return null;
  return readChainImport(store.engine, chain, choiceOf(table, options));
}

/** Returns the error of a duplicate or a missing family with the import's warnings; any other as it is. */
async function explainRefusal(
  context: ImportContext,
  { chosen, missing, warnings }: ImportPlan,
  cause: unknown,
): Promise<unknown> {
  const isDuplicate = cause instanceof DuplicateValueException;
  if (!isDuplicate && !(cause instanceof NoSuchColumnFamilyException)) return cause;
  const texts = new Set<string>();
  for (const chain of chainsOf(chosen)) {
    const isCreated = missing.has(chain[0]!.target);
    const mixed = isCreated ? null : chainImportOf(context, chain)?.warning;
    if (mixed) texts.add(mixed);
    for (const text of await describeChain(context, chain, warnings, isCreated)) texts.add(text);
  }
  if (texts.size === 0) return cause;
  const remedy = `First see to these warnings, which may name the cause: ${[...texts].join('. ')}`;
  if (isDuplicate) return withRemedy(cause, remedy);
  return new NoSuchColumnFamilyException(`${cause.message}. ${remedy}`, { cause });
}

/** The import of one table's exports, which is reported once, with the sums of their counts. */
interface ChainRun {
  readonly chain: readonly Chosen[];
  readonly target: string;
  readonly remembered: ChainImport | null;
  counts: Counts;
  /** The warning of the first gap. The exports after it lie behind that same gap. */
  gap: string | null;
}

async function beginChain(context: ImportContext, chain: readonly Chosen[]): Promise<ChainRun> {
  const remembered = chainImportOf(context, chain);
  await remembered?.begin();
  const resumed = (remembered?.imported ?? []).reduce(
    (sum, one) => sum + exportedOf(one)!.cells,
    0,
  );
  return {
    chain,
    target: chain[0]!.target,
    remembered,
    counts: { ...NOTHING, resumed },
    gap: null,
  };
}

/** Writes the chosen tables, builds their indexes, and returns the result of each. */
async function writeTables(
  context: ImportContext,
  { chosen, missing, warnings }: ImportPlan,
): Promise<ImportedTable[]> {
  const { store, work, options } = context;
  await prepareTargets(context, chosen, missing);
  const runs: ChainRun[] = [];
  for (const chain of chainsOf(chosen)) runs.push(await beginChain(context, chain));
  const runOf = new Map(runs.flatMap((run) => run.chain.map((one) => [one, run] as const)));
  const imported = new Set(runs.flatMap(({ remembered }) => remembered?.imported ?? []));
  for (const source of warnings.keys()) {
    const own = chosen.filter((one) => one.source === source && !imported.has(one));
    await writeSource(context, own, (one, counts) => {
      const run = runOf.get(one)!;
      run.counts = sumOf(run.counts, counts);
    });
  }
  if (store instanceof EmbeddedConnection) {
    await endImport(store, chosen, options);
    for (const { remembered } of runs) await remembered?.finish();
    for (const one of chosen) {
      const gap = await advancePosition(store.engine, one);
      runOf.get(one)!.gap ??= gap;
    }
  }
  const targets = runs.map(({ target }) => target);
  const indexes = await buildUnready(store, targets, work, 'All records are imported', {
    isStrict: true,
  });
  const results: ImportedTable[] = [];
  for (const { chain, target, remembered, counts, gap } of runs) {
    const all = [
      ...[gap, remembered?.warning].filter((text) => typeof text === 'string'),
      ...(await describeChain(context, chain, warnings, missing.has(target))),
    ];
    const built = indexes.get(target);
    results.push({ table: target, ...counts, ...built, ...(all.length > 0 && { warnings: all }) });
  }
  return results;
}

/** Returns the warnings about one table's exports. `checked` has those of each source, in order. */
async function describeChain(
  { store, options }: ImportContext,
  chain: readonly Chosen[],
  checked: ReadonlyMap<ImportSource, readonly string[]>,
  isCreated: boolean,
): Promise<string[]> {
  const unfinished = chain[0]!.source.series?.skipped;
  const last = [...checked.keys()].at(-1)!;
  return [
    unfinished && `${unfinished} is left out, because that export is running or was killed`,
    ...chain.flatMap((one, i) => [
      ...checked.get(one.source)!,
      ...describeGaps(one, last, i === 0, isCreated),
    ]),
    isCreated ? null : await describeSchemaDrift(store, chain.at(-1)!, options),
  ].filter((text) => typeof text === 'string');
}

/** Creates the missing tables, once every target has passed its checks. */
async function prepareTargets(
  context: ImportContext,
  chosen: readonly Chosen[],
  missing: ReadonlyMap<string, TableSchema>,
): Promise<void> {
  const { store, options } = context;
  // An export may predate a schema check, or name a class that only its cluster has.
  const isCellar = !isOnHBase(store);
  const specs = [...missing].map(([name, schema]) =>
    specOf({ ...(isCellar ? withoutFaults(schema) : schema), name }, options),
  );
  for (const spec of specs) parseTable(spec, isCellar ? {} : BY_SERVER);
  for (const one of chosen)
    if (!missing.has(one.target)) await new TableImport(context, one).check();
  for (const spec of specs) await createTable(store, spec);
}

/** Makes the imported cells durable, and removes the progress of the import. */
async function endImport(
  store: EmbeddedConnection,
  chosen: readonly Chosen[],
  options: ImportOptions,
): Promise<void> {
  const { manifest } = store.engine;
  // A position that outlived its cells would hide their loss from the next import.
  for (const target of new Set(chosen.map((one) => one.target))) {
    await makeDurable(store, target, options);
  }
  for (const name of chosen.map(settingOf)) {
    if (manifest.get('setting', name) !== undefined) await manifest.saveSetting(name, null);
  }
}

/** Writes the chosen tables of one source, and reports the counts of each part. */
async function writeSource(
  context: ImportContext,
  chosen: readonly Chosen[],
  report: (of: Chosen, counts: Counts) => void,
): Promise<void> {
  const { store, work, options, deferred } = context;
  deferred.clear();
  for (const { target } of chosen) {
    const rows = await DeferredRows.of(store, target);
    if (rows !== null) deferred.set(target, rows);
  }
  const parts = chosen.flatMap((one) => {
    const { source, table } = one;
    const isSplit = 'kind' in store && isSeparable(source, table, options);
    const groups = isSplit ? table.files.map((file) => [file]) : [table.files];
    return groups.map((files) => ({ of: one, table: { ...table, files } }));
  });
  await sideBySide(parts, options.parallel ?? 2, async ({ of, table }) => {
    work.begin(of.target);
    report(of, await new TableImport(context, { ...of, table }).run());
  });
  for (const rows of deferred.values()) await rows.commit(work);
}

/**
 * Whether the table's files can be written in any order. The parts of an export hold one region
 * each; other files may overlap, and a filter may carry state from row to row.
 */
function isSeparable(source: ImportSource, table: SourceTable, { filter }: ImportOptions): boolean {
  return filter === undefined && (source.manifest !== null || table.format === 'sequencefile');
}

type Counts = Omit<ImportedTable, 'table' | 'builtIndexes' | 'unbuiltIndexes'>;

const NOTHING: Counts = { puts: 0, deletes: 0, filtered: 0, resumed: 0, tagsLost: 0 };

const sumOf = (a: Counts, b: Counts): Counts => ({
  puts: a.puts + b.puts,
  deletes: a.deletes + b.deletes,
  filtered: a.filtered + b.filtered,
  resumed: a.resumed + b.resumed,
  tagsLost: a.tagsLost + b.tagsLost,
});

interface ImportContext {
  readonly store: Connection | RemoteConnection;
  readonly work: Work;
  readonly options: ImportOptions;
  /** The first source from which this run has written into each target. */
  readonly written: Map<string, ImportSource>;
  /** For each target that has a unique index or an expiry horizon. */
  readonly deferred: Map<string, DeferredRows>;
}

const settingOf = ({ source, target }: Chosen): string => `import.${source.id}.${target}`;

/** Returns a digest of the source table, the filter and the renames. */
function choiceOf({ name }: SourceTable, { filter, renameFamilies = {} }: ImportOptions): string {
  const whole = {
    depth: null,
    maxArrayLength: null,
    maxStringLength: null,
    sorted: true,
    customInspect: false,
  };
  return shortDigest(inspect([name, filter, renameFamilies], whole));
}

/** Returns whether some cells skip the WAL, so that a sync does not make them durable. */
function skipsLog({ engine }: EmbeddedConnection, target: string, options: ImportOptions): boolean {
  const { durability = 'USE_DEFAULT' } = options;
  if (durability !== 'USE_DEFAULT') return durability === 'SKIP_WAL';
  const isDefault = engine.settings.durability === 'SKIP_WAL';
  const { familyDurability } = engine.catalog.get(target);
  return familyDurability.some((own) => own === SKIP_WAL || (own === 0 && isDefault));
}

/** Resolves when the cells that were imported into `target` are on disk. */
async function makeDurable(
  store: EmbeddedConnection,
  target: string,
  options: ImportOptions,
): Promise<void> {
  const { background, catalog } = store.engine;
  if (skipsLog(store, target, options)) await background.flushTable(catalog.get(target));
  await store.sync();
}

async function checkFiles(work: Work, { dir, manifest }: ImportSource): Promise<void> {
  work.begin('checking');
  for (const entry of manifest?.tables.flatMap(({ files }) => files) ?? []) {
    const fault = await entryFault(work, dir, entry);
    if (fault === null) continue;
    throw new CorruptionException(`the export is damaged: ${fault};`, `${dir}/${entry.path}`, 0);
  }
}

class TableImport {
  readonly #store: Connection | RemoteConnection;
  readonly #work: Work;
  readonly #source: ImportSource;
  readonly #from: SourceTable;
  readonly #exported: ExportedTable | undefined;
  readonly #target: string;
  readonly #options: ImportOptions;
  readonly #written: ImportContext['written'];
  readonly #setting: string;
  readonly #writer: CellWriter;
  readonly #deferred: DeferredRows | null;
  readonly #filter: CellFilter | null;
  readonly #view = new PackedCell();
  /** The table's id at the start. A truncation removes the imported cells, and changes the id. */
  readonly #tableId: number | null;
  readonly #leftOut = new LeftOutMarkers();
  /** Families of the target that have NEW_VERSION_BEHAVIOR. */
  #orderedFamilies: readonly string[] = [];
  /** A bulk load would bypass an index of the target. */
  #isIndexed = false;
  #filtered = 0;
  #resumed = 0;
  #row: Uint8Array = new Uint8Array(0);
  #isRowFiltered = false;

  constructor({ store, work, options, deferred, written }: ImportContext, chosen: Chosen) {
    const { source, table, target } = chosen;
    this.#written = written;
    this.#setting = settingOf(chosen);
    this.#store = store;
    this.#work = work;
    this.#source = source;
    this.#from = table;
    this.#exported = exportedOf(chosen);
    this.#target = target;
    this.#options = options;
    this.#deferred = deferred.get(target) ?? null;
    this.#writer = new CellWriter(store.table(target), options, this.#deferred);
    this.#tableId =
      store instanceof EmbeddedConnection ? store.engine.catalog.get(target).id : null;
    const { filter } = options;
    const random = (below: number): number => work.env.random.int(below);
    this.#filter = filter === undefined ? null : filterMaker(filter)({ reversed: false, random });
  }

  /**
   * Throws what the target would refuse, and writes nothing. The cells are read only if the export's
   * manifest leaves a doubt; without a manifest, unless `skipVerify`.
   */
  async check(): Promise<void> {
    const described = await this.#describeTarget();
    const { enabled, families } = described;
    const [index] = KnownIndexes.of(this.#store, this.#target, described).maintained;
    if (index !== undefined) {
      throw new DoNotRetryIOException(
        `cannot import into ${this.#target}: on Apache HBase that would bypass index ${index.index.name}. Drop it, and declare it again afterwards`,
      );
    }
    if (!enabled) {
      throw new TableNotEnabledException(`cannot import into ${this.#target}: it is disabled`);
    }
    const has = (family: string): boolean => families.some(({ name }) => name === family);
    const exported = this.#exported;
    const isSettled =
      exported === undefined
        ? this.#options.skipVerify === true || this.#loadingStore() !== null
        : exported.schema.families.every(({ name }) => has(this.#renamed(name))) &&
          (exported.deletes === 0 || this.#orderedFamilies.length === 0);
    if (isSettled) return;
    for (const file of this.#from.files) {
      for await (const cells of readCells(this.#work.env, this.#from.format, file)) {
        const lacking = this.#admit(cells).find((cell) => !has(this.#familyOf(cell)));
        if (lacking !== undefined) {
          throw new NoSuchColumnFamilyException(
            `cannot import into ${this.#target}: it has no family ${this.#familyOf(lacking)}; add it, or use --rename-family`,
          );
        }
        this.#work.check();
      }
    }
  }

  async #describeTarget(): Promise<TableDescription> {
    const described = await this.#store.admin.describeTable(this.#target);
    this.#orderedFamilies = described.families
      .filter((family) => familySettings(family).newVersionBehavior)
      .map(({ name }) => name);
    this.#isIndexed = readIndexes(described).some(({ state }) => state !== 'unbuilt');
    return described;
  }

  /** Returns the store if it takes the files by a bulk load. A server cannot see them. */
  #loadingStore(): Connection | null {
    const store = this.#store;
    const renames = Object.keys(this.#options.renameFamilies ?? {}).length > 0;
    const isWhole = this.#from.format === 'hfile' && this.#filter === null && !renames;
    return isWhole && !this.#isIndexed && !('kind' in store) ? store : null;
  }

  async run(): Promise<Counts> {
    await this.#describeTarget();
    const store = this.#loadingStore();
    if (store !== null) await this.#bulkLoad(store);
    else await this.#writeAll();
    const { puts, deletes, tagsLost } = this.#writer;
    if (puts + deletes > 0 && !this.#written.has(this.#target)) {
      this.#written.set(this.#target, this.#source);
    }
    return { puts, deletes, filtered: this.#filtered, resumed: this.#resumed, tagsLost };
  }

  async #bulkLoad({ admin }: Connection): Promise<void> {
    // A table without rows has no folder.
    if (this.#from.files.length === 0) return;
    const { cells } = await admin.bulkLoad(this.#target, this.#from.dir);
    const counted = this.#exported;
    this.#writer.puts = counted?.puts ?? cells;
    this.#writer.deletes = counted?.deletes ?? 0;
  }

  async #writeAll(): Promise<void> {
    const began = this.#progress();
    for (const [index, file] of this.#from.files.entries()) {
      if (index < began.file) {
        this.#resumed += this.#exported?.files[index]?.cells ?? 0;
        continue;
      }
      await this.#writeFile(index, file, index === began.file ? began.cells : 0);
      await this.#note(index + 1, 0);
    }
  }

  /** Writes the cells of a file after the first `skip`. */
  async #writeFile(index: number, file: SourceFile, skip: number): Promise<void> {
    const { batch = BATCH_CELLS } = this.#options;
    let seen = 0;
    let noted = skip;
    let pending: Uint8Array[] = [];
    let count = 0;
    /** The block and the offset of the last cell that was taken. */
    let [last, lastAt] = [NO_BYTES, 0];
    const write = (): Promise<void> => {
      const block = pending.length === 1 ? pending[0]! : Buffer.concat(pending);
      const written = this.#write(block, count);
      [pending, count] = [[], 0];
      return written;
    };
    for await (const block of readBlocks(this.#work.env, this.#from.format, file)) {
      let from = 0;
      for (let at = 0; at < block.length; at += 4 + u32(block, at)) {
        // A full batch takes the rest of its record, so that a duplicate leaves no half record.
        const isFull = count >= batch + (this.#deferred === null ? 0 : BATCH_CELLS);
        if (isFull || (count >= batch && !isSameRow(last, lastAt, block, at))) {
          pending.push(block.subarray(from, at));
          from = at;
          await write().catch(async (error: unknown) => {
            // A cancellation is noticed only after the write, so that progress is saved.
            if (error instanceof InterruptedIOException) await this.#note(index, seen, true);
            throw error;
          });
          if (seen - noted >= NOTE_EVERY) await this.#note(index, (noted = seen));
        }
        if (++seen > skip) count++;
        else {
          this.#resumed++;
          from = at + 4 + u32(block, at);
        }
        last = block;
        lastAt = at;
      }
      if (from < block.length) pending.push(block.subarray(from));
    }
    await write();
  }

  /** Where an earlier run stopped. */
  #progress(): { readonly file: number; readonly cells: number } {
    const none = { file: 0, cells: 0 };
    if (!(this.#store instanceof EmbeddedConnection)) return none;
    // An older export that was written again may have brought back cells that this one deletes.
    if ((this.#written.get(this.#target) ?? this.#source) !== this.#source) return none;
    const value = this.#store.engine.manifest.get('setting', this.#setting)?.value;
    const match = /^(\d+):(\d+):(\d+):(\w+)$/.exec(value ?? '');
    // A table that was dropped or truncated since has lost the imported cells.
    if (match === null || Number(match[3]) !== this.#tableId) return none;
    if (match[4] !== choiceOf(this.#from, this.#options)) return none;
    return { file: Number(match[1]), cells: Number(match[2]) };
  }

  async #note(file: number, cells: number, isLast: boolean = false): Promise<void> {
    if (!(this.#store instanceof EmbeddedConnection)) return;
    // A resumed import must read the deferred rows again.
    if (this.#deferred?.isEmpty === false) return;
    // The saved progress must be on disk. With SKIP_WAL that takes a flush, which would cost more
    // than it gains, so only the last progress is saved.
    if (!isLast && skipsLog(this.#store, this.#target, this.#options)) return;
    await makeDurable(this.#store, this.#target, this.#options);
    const value = `${file}:${cells}:${this.#tableId}:${choiceOf(this.#from, this.#options)}`;
    await this.#store.engine.manifest.saveSetting(this.#setting, value);
  }

  /** Returns the cells that the filter keeps. Throws for a marker that the target cannot take. */
  #admit(cells: readonly Uint8Array[]): readonly Uint8Array[] {
    if (this.#orderedFamilies.length > 0) for (const cell of cells) this.#refuseOrderedMarker(cell);
    return this.#filter === null ? cells : cells.filter((cell) => !this.#isFiltered(cell));
  }

  #renamed(family: string): string {
    const { renameFamilies = {} } = this.#options;
    return Object.hasOwn(renameFamilies, family) ? renameFamilies[family]! : family;
  }

  /** Returns the family of the target that a cell goes to. */
  #familyOf(cell: Uint8Array): string {
    this.#view.setKeyValue(cell, 0, cell.length);
    const { rowAt, rowLength, qualifierAt } = this.#view;
    const name = cell.subarray(rowAt + rowLength + 1, qualifierAt);
    return this.#renamed(Buffer.from(name).toString('latin1'));
  }

  async #write(block: Uint8Array, count: number): Promise<void> {
    const { renameFamilies = {}, durability } = this.#options;
    const isPlain =
      this.#filter === null && this.#deferred === null && Object.keys(renameFamilies).length === 0;
    const done =
      isPlain && this.#store instanceof EmbeddedConnection
        ? await commitPlainPuts(this.#store, this.#target, block, durability)
        : 0;
    const cells = cellsIn(block.subarray(done));
    this.#writer.puts += count - cells.length;
    const kept = this.#admit(cells);
    this.#filtered += cells.length - kept.length;
    await this.#writer.write(kept);
    this.#work.cells += count;
    await this.#work.step(block.length - 4 * count);
  }

  #isFiltered(cell: Uint8Array): boolean {
    const filter = this.#filter!;
    this.#view.setKeyValue(cell, 0, cell.length);
    const { rowAt, rowLength } = this.#view;
    const row = cell.subarray(rowAt, rowAt + rowLength);
    if (Buffer.compare(row, this.#row) !== 0) {
      this.#row = row;
      filter.reset();
      this.#leftOut.reset();
      this.#isRowFiltered = filter.filterRowKey(this.#view);
    }
    if (this.#isRowFiltered || this.#leftOut.hides(this.#view)) return true;
    if (isIncluded(filter.filterCell(this.#view))) return false;
    this.#leftOut.add(cell);
    return true;
  }

  /**
   * Refuses a marker for a family with NEW_VERSION_BEHAVIOR. An export has a marker before the puts
   * that it hides, and written in that order it would hide none of them.
   */
  #refuseOrderedMarker(cell: Uint8Array): void {
    this.#view.setKeyValue(cell, 0, cell.length);
    if (cell[this.#view.timestampAt + TIMESTAMP_SIZE] === TYPE_PUT) return;
    const family = this.#familyOf(cell);
    if (!this.#orderedFamilies.includes(family)) return;
    throw new DoNotRetryIOException(
      `cannot import delete markers into table ${this.#target}: family ${family} has NEW_VERSION_BEHAVIOR, so deleted cells would come back; export without raw`,
    );
  }
}
