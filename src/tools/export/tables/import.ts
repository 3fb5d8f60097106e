/** Imports exports into tables (HBase: Import): checks them, writes them in order, and reports. */
import { buildUnready } from '../../../records/index.ts';
import type { RemoteConnection } from '../../../client/index.ts';
import {
  EmbeddedConnection,
  lacksSpace,
  withKept,
  withoutFaults,
} from '../../../core/engine/index.ts';
import { CorruptionException, shellWord } from '../../../io/index.ts';
import type { Env } from '../../../io/index.ts';
import {
  DoNotRetryIOException,
  DuplicateValueException,
  IllegalArgumentException,
  NoSuchColumnFamilyException,
  BY_SERVER,
  parseTable,
  isOnHBase,
  withRemedy,
} from '../../../base/model/index.ts';
import { changeOf } from '../../../base/model/descriptors/changes.ts';
import type { Connection, TableSchema } from '../../../base/model/index.ts';
import { pinFolder } from '../../../storage/manifest/index.ts';
import { DeferredRows } from './deferred_rows.ts';
import { describeDropped, readChainImport, type ChainImport } from './import_chain.ts';
import { advancePosition, beginPosition, describeGap, readPosition } from './import_position.ts';
import {
  chainsOf,
  chooseTables,
  createTable,
  describeGaps,
  exportedOf,
  missingTables,
  specOf,
} from './import_targets.ts';
import type { Chosen } from './import_targets.ts';
import { describeDrift } from './copy_schema.ts';
import { planReplacements, recordImport } from './replace.ts';
import type { Replacement } from './replace.ts';
import { entryFault } from '../../common/checked_file.ts';
import { hasRows, sideBySide, Work } from '../../common/index.ts';
import { checkExportPart } from '../formats/export_part.ts';
import { openSources } from '../formats/import_source.ts';
import type { ImportSource, SourceTable } from '../formats/import_source.ts';
import { TableImport, choiceOf, makeDurable, settingOf } from './table_import.ts';
import type { Counts, ImportContext, ImportOptions, ImportedTable } from './table_import.ts';

/**
 * Imports a folder, the newest chain of a series, or several exports with the oldest first. Throws
 * TableNotFoundException, IllegalArgumentException for a gap or a wrong order,
 * DoNotRetryIOException for exports that do not continue what a table has, CorruptionException
 * (all before anything is written, unless `skipVerify`), ExportFormatException,
 * InterruptedIOException, and what writing throws. Once it writes, the message says what is kept.
 */
export async function importTables(
  store: Connection | RemoteConnection,
  machine: Env,
  dirs: string | readonly string[],
  options: ImportOptions = {},
): Promise<ImportedTable[]> {
  const env = [dirs].flat().reduce((base, dir) => pinFolder(base, dir), machine);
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
  if (options.replace === true) checkReplaceable(store, chosen);
  const existing = chosen.filter(({ target }) => !missing.has(target));
  const replaced = await planReplacements(store, work, existing, options);
  const gaps = await findGaps(store, chosen, missing);
  if (options.skipVerify !== true || replaced.length > 0) {
    for (const source of sources) await checkFiles(work, source);
  }
  const context: ImportContext = {
    store,
    work,
    options,
    deferred: new Map(),
    written: new Map(),
    built: new Map(),
    chosen,
  };
  const plan = { chosen, missing, replaced, warnings, gaps };
  const explain = (error: unknown): Promise<unknown> =>
    explainRefusal(context, plan, error).catch(() => error);
  const refuse = async (error: unknown): Promise<never> => {
    throw await explain(error);
  };
  await prepareTargets(context, plan).catch(refuse);
  // The checks may have taken minutes, in which a program may have begun to use a table.
  if (replaced.length > 0) await planReplacements(store, work, existing, options);
  const { admin } = store;
  for (const { target, isEmptied, altered } of replaced) {
    // The splits of one key may cut the prefixes of another.
    if (isEmptied) await admin.truncateTable(target, { preserveSplits: !altered.includes('key') });
  }
  await recordImport(context, 'begun');
  for (const { target, wanted } of replaced.filter(({ altered }) => altered.length > 0)) {
    await admin.alterTable(changeOf(await admin.describeTable(target), wanted, true));
  }
  const chains = await writeTables(context, plan).catch(async (error: unknown) => {
    throw await addKept(context, plan, await explain(error));
  });
  const results = await finishTables(context, plan, chains).catch(refuse);
  if (!(store instanceof EmbeddedConnection) || options.tables !== undefined) return results;
  for (const [table, warning] of describeDropped(store.engine, sources)) {
    if (results.some((one) => one.table === table)) continue;
    results.push({ table, ...NOTHING, diverged: true, warnings: [warning] });
  }
  return results;
}

interface ImportPlan {
  readonly chosen: readonly Chosen[];
  /** The tables to create. */
  readonly missing: ReadonlyMap<string, TableSchema>;
  readonly replaced: readonly Replacement[];
  /** Has every source, in order, with the warnings of its check. */
  readonly warnings: ReadonlyMap<ImportSource, readonly string[]>;
  /** The warning of each range of times that does not adjoin what its table has. */
  readonly gaps: ReadonlyMap<Chosen, string>;
}

/** Throws IllegalArgumentException unless the store can know which exports its tables have. */
function checkReplaceable(store: Connection | RemoteConnection, chosen: readonly Chosen[]): void {
  const bare = chosen.find(({ source }) => source.manifest === null);
  if (bare === undefined && store instanceof EmbeddedConnection) return;
  const why =
    bare === undefined
      ? 'an import over an hbase+… URL does not know which exports a table has'
      : `${bare.source.dir} does not say which store it is from`;
  throw new IllegalArgumentException(
    `cannot replace a table: ${why}. Truncate the table, and import without --replace`,
  );
}

/**
 * Throws DoNotRetryIOException for an increment whose table is known to lack an earlier export.
 * Returns the same finding about a range of times, which the user has chosen, as a warning.
 */
async function findGaps(
  store: Connection | RemoteConnection,
  chosen: readonly Chosen[],
  missing: ImportPlan['missing'],
): Promise<Map<Chosen, string>> {
  const gaps = new Map<Chosen, string>();
  for (const one of chainsOf(chosen).map((chain) => chain[0]!)) {
    const { source, target } = one;
    const { isIncremental, earlierCells, dir } = exportedOf(one) ?? {};
    if (isIncremental !== true || earlierCells === 0) continue;
    const isIncrement = (earlierCells ?? source.manifest!.options['sinceTso']) !== undefined;
    const noBase = `it has only changes, and table ${target} is empty: import the full export with it`;
    let gap = missing.has(target) ? noBase : null;
    if (gap === null && store instanceof EmbeddedConnection) {
      const isUnknown = isIncrement && readPosition(store.engine, one) === null;
      gap = isUnknown && !(await hasRows(store, target)) ? noBase : describeGap(store.engine, one);
    }
    if (gap === null) continue;
    if (isIncrement) {
      throw new DoNotRetryIOException(
        `cannot import ${source.dir}: ${gap}. To add only its cells, import ${shellWord(`${source.dir}/${dir}`)} with --table`,
      );
    }
    gaps.set(one, `${source.dir}: ${gap}`);
  }
  return gaps;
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

/** Returns the error of a write, with what the tables have of the import. */
async function addKept(
  { store }: ImportContext,
  { chosen, replaced }: ImportPlan,
  error: unknown,
): Promise<unknown> {
  const emptied = replaced.flatMap(({ target, isEmptied }) => (isEmptied ? target : []));
  if (emptied.length > 0) {
    return withKept(
      error,
      `The import has emptied ${emptied.join(', ')}, and is incomplete: run it again to add the rest`,
    );
  }
  const kept: string[] = [];
  for (const target of new Set(chosen.map((one) => one.target))) {
    // A user of HBase may be allowed to write a table, but not to read it.
    if (await hasRows(store, target).catch(() => true)) kept.push(target);
  }
  if (kept.length === 0) return lacksSpace(error) ? withKept(error, 'No row was imported') : error;
  return withKept(
    error,
    `The import is incomplete, and the rows that it has written so far stay in ${kept.join(', ')}: run it again to add the rest`,
  );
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
    const found = await describeChain(context, chain, warnings, isCreated);
    for (const text of found.texts) texts.add(text);
  }
  if (texts.size === 0) return cause;
  const remedy = `First see to these warnings, which may name the cause: ${[...texts].join('. ')}`;
  if (isDuplicate) return withRemedy(cause, remedy);
  return new NoSuchColumnFamilyException(`${cause.message}. ${remedy}`, { cause });
}

/** The import of one table's exports, which is reported once, with the sums of their counts. */
interface ChainProgress {
  readonly chain: readonly Chosen[];
  readonly target: string;
  readonly remembered: ChainImport | null;
  counts: Counts;
}

async function beginChain(
  context: ImportContext,
  chain: readonly Chosen[],
): Promise<ChainProgress> {
  const remembered = chainImportOf(context, chain);
  const { store, options } = context;
  // Without a position, a second run would take the rows of this one for the table's own.
  if (options.replace === true && store instanceof EmbeddedConnection) {
    await beginPosition(store.engine, chain[0]!);
  }
  await remembered?.begin();
  const resumed = (remembered?.imported ?? []).reduce(
    (sum, one) => sum + exportedOf(one)!.cells,
    0,
  );
  return { chain, target: chain[0]!.target, remembered, counts: { ...NOTHING, resumed } };
}

/** Writes the chosen tables, and returns the progress of each chain. */
async function writeTables(
  context: ImportContext,
  { chosen, warnings }: ImportPlan,
): Promise<ChainProgress[]> {
  const { store, options } = context;
  const chains: ChainProgress[] = [];
  for (const chain of chainsOf(chosen)) chains.push(await beginChain(context, chain));
  const progressOf = new Map(
    chains.flatMap((progress) => progress.chain.map((one) => [one, progress] as const)),
  );
  const imported = new Set(chains.flatMap(({ remembered }) => remembered?.imported ?? []));
  for (const source of warnings.keys()) {
    const own = chosen.filter((one) => one.source === source && !imported.has(one));
    await writeSource(context, own, (one, counts) => {
      const progress = progressOf.get(one)!;
      progress.counts = sumOf(progress.counts, counts);
    });
  }
  if (store instanceof EmbeddedConnection) {
    await endImport(store, chosen, options);
    for (const { remembered } of chains) await remembered?.finish();
    for (const one of chosen) await advancePosition(store.engine, one);
    await recordImport(context, 'ended');
  }
  return chains;
}

/** Builds the indexes of the written tables, and returns the result of each. */
async function finishTables(
  context: ImportContext,
  { missing, replaced, warnings, gaps }: ImportPlan,
  chains: readonly ChainProgress[],
): Promise<ImportedTable[]> {
  const { store, work } = context;
  const targets = chains.map(({ target }) => target);
  const indexes = await buildUnready(store, targets, work, 'All records are imported', {
    isStrict: true,
  });
  const results: ImportedTable[] = [];
  for (const { chain, target, counts } of chains) {
    const { texts, hasDrift } = await describeChain(context, chain, warnings, missing.has(target));
    const lacks = chain.flatMap((one) => gaps.get(one) ?? []);
    const all = [...lacks, ...texts];
    const { isEmptied, altered = [] } = replaced.find((one) => one.target === target) ?? {};
    const late = indexes.get(target);
    const builtIndexes = [...(context.built.get(target) ?? []), ...(late?.builtIndexes ?? [])];
    const built = { ...late, ...(builtIndexes.length > 0 && { builtIndexes }) };
    results.push({
      table: target,
      ...(isEmptied === true && { emptied: true }),
      ...(altered.length > 0 && { altered }),
      ...((hasDrift || lacks.length > 0) && { diverged: true }),
      ...counts,
      ...built,
      ...(all.length > 0 && { warnings: all }),
    });
  }
  return results;
}

/** Returns the warnings about one table's exports. `checked` has those of each source, in order. */
async function describeChain(
  { store, options }: ImportContext,
  chain: readonly Chosen[],
  checked: ReadonlyMap<ImportSource, readonly string[]>,
  isCreated: boolean,
): Promise<{ texts: string[]; hasDrift: boolean }> {
  const unfinished = chain[0]!.source.series?.skipped;
  const last = [...checked.keys()].at(-1)!;
  const drift = isCreated ? null : await describeDrift(store, chain, options);
  const texts = [
    unfinished && `${unfinished} is left out, because that export is running or was killed`,
    ...chain.flatMap((one, i) => [
      ...checked.get(one.source)!,
      ...describeGaps(one, last, i === 0),
    ]),
    drift,
  ].filter((text) => typeof text === 'string');
  return { texts, hasDrift: drift !== null };
}

/** Creates the missing tables, once every target has passed its checks. */
async function prepareTargets(
  context: ImportContext,
  { chosen, missing, replaced }: ImportPlan,
): Promise<void> {
  const { store, options } = context;
  // An export may predate a schema check, or name a class that only its cluster has.
  const isCellar = !isOnHBase(store);
  const specs = [...missing].map(([name, schema]) =>
    specOf({ ...(isCellar ? withoutFaults(schema) : schema), name }, options),
  );
  for (const spec of specs) parseTable(spec, isCellar ? {} : BY_SERVER);
  for (const one of chosen.filter(({ target }) => !missing.has(target))) {
    const planned = replaced.find(({ target }) => target === one.target)?.wanted;
    await new TableImport(context, one).check(planned);
  }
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
  const saved = [...new Set(chosen.map(settingOf))].filter(
    (name) => manifest.get('setting', name) !== undefined,
  );
  // Commits that are queued together share their syncs.
  await Promise.all(saved.map((name) => manifest.saveSetting(name, null)));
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

const NOTHING: Counts = { puts: 0, deletes: 0, filtered: 0, resumed: 0, tagsLost: 0 };

const sumOf = (a: Counts, b: Counts): Counts => ({
  puts: a.puts + b.puts,
  deletes: a.deletes + b.deletes,
  filtered: a.filtered + b.filtered,
  resumed: a.resumed + b.resumed,
  tagsLost: a.tagsLost + b.tagsLost,
});

async function checkFiles(work: Work, { dir, manifest }: ImportSource): Promise<void> {
  work.begin('checking');
  for (const entry of manifest?.tables.flatMap(({ files }) => files) ?? []) {
    const fault = await entryFault(work, dir, entry);
    if (fault === null) continue;
    throw new CorruptionException(`the export is damaged: ${fault};`, `${dir}/${entry.path}`, 0);
  }
}
