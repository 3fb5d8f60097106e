/** Decides which tables an import takes from its sources, and creates those that are missing. */
import { familySpecOf } from '../../../base/model/descriptors/changes.ts';
import {
  IllegalArgumentException,
  TableNotFoundException,
  canonicalTableName,
  familyOfName,
  parseTableName,
  withCurrentTypes,
} from '../../../base/model/index.ts';
import type { PortableConnection, TableSchema, TableSpec } from '../../../base/model/index.ts';
import { checkChain } from '../formats/export_chain.ts';
import { disabledWarning, tablesKnownTo } from '../formats/export_manifest.ts';
import type { ExportedTable } from '../formats/export_manifest.ts';
import type { ImportSource, SourceTable } from '../formats/import_source.ts';

/** The options of an import that choose its tables. */
export interface TargetOptions {
  /** Imports only these tables of the export. Default: all. */
  readonly tables?: readonly string[];
  /** New table names by old name. The key '' renames the only imported table. */
  readonly rename?: Readonly<Record<string, string>>;
  /** New family names by old name. */
  readonly renameFamilies?: Readonly<Record<string, string>>;
  /** Creates missing tables and namespaces from the export's schemas. Default false. */
  readonly create?: boolean;
}

/** A table of one source, and the table that it is written into. */
export interface Chosen {
  readonly source: ImportSource;
  readonly table: SourceTable;
  readonly target: string;
}

/** Returns whether both are exports of one table, and go to one table. */
const isSameImport = (a: Chosen, b: Chosen): boolean =>
  a.target === b.target && a.table.name === b.table.name;

/** Returns the exports of each table and target, in the order given. */
export function chainsOf(chosen: readonly Chosen[]): Chosen[][] {
  const chains: Chosen[][] = [];
  for (const one of chosen) {
    const chain = chains.find(([first]) => isSameImport(first!, one));
    if (chain === undefined) chains.push([one]);
    else chain.push(one);
  }
  return chains;
}

/**
 * Returns the tables to import, in the order of the sources. Throws TableNotFoundException, and
 * IllegalArgumentException, also if the exports of a table do not continue each other.
 */
export function chooseTables(sources: readonly ImportSource[], options: TargetOptions): Chosen[] {
  const { tables } = options;
  const rename = new Map(
    Object.entries(options.rename ?? {}).map(([from, to]) => [
      from === '' ? '' : canonicalTableName(from),
      to,
    ]),
  );
  const wanted = tables?.map(canonicalTableName);
  const all = sources.flatMap((source) => source.tables.map((table) => ({ source, table })));
  const known = [...new Set(all.flatMap(({ table }) => table.name ?? []))];
  const stranger = [...(wanted ?? []), ...rename.keys()].find(
    (name) => name !== '' && known.length > 0 && !known.includes(name),
  );
  if (stranger !== undefined) {
    throw new TableNotFoundException(
      `the export has no table ${stranger}; it has ${known.join(', ')}`,
    );
  }
  const taken = all.filter(
    ({ table: { name } }) => name === null || wanted === undefined || wanted.includes(name),
  );
  if (rename.has('') && new Set(taken.flatMap(({ table }) => table.name ?? [])).size > 1) {
    throw new IllegalArgumentException(
      `the export has tables ${known.join(', ')}: choose the one for ${rename.get('')}, or rename each`,
    );
  }
  for (const { name } of taken.map(({ table }) => table)) {
    const names = Object.entries(options.rename ?? {}).flatMap(([from, to]) =>
      from === '' || canonicalTableName(from) === name ? canonicalTableName(to) : [],
    );
    if (new Set(names).size < 2) continue;
    throw new IllegalArgumentException(
      `table ${name} has two new names, ${names.join(' and ')}: give one`,
    );
  }
  checkRenamedFamilies(sources, options);
  const chosen = taken.map(({ source, table }) => {
    const target =
      rename.get(table.name ?? '') ?? rename.get('') ?? table.name ?? wanted?.[0] ?? null;
    if (target === null) {
      throw new IllegalArgumentException(`${table.dir} names no table: give one with --table`);
    }
    return { source, table, target: canonicalTableName(target) };
  });
  const chains = chainsOf(chosen);
  const isNew = (one: Chosen): boolean => exportedOf(one)?.isNew === true;
  for (const chain of sources.length > 1 ? chains : []) {
    const { table, target } = chain[0]!;
    const links = table.name === null ? chosen.filter((one) => one.target === target) : chain;
    checkChain(
      target,
      links.map((one) => ({ ...one.source, isNew: isNew(one) })),
    );
  }
  // A whole table replaces its earlier exports: it may lack the deletes of their rows.
  const kept = new Set(
    chains.flatMap((chain) => chain.slice(Math.max(0, chain.findLastIndex(isNew)))),
  );
  return chosen.filter((one) => kept.has(one));
}

/** Throws IllegalArgumentException if the exports are known to lack a family that is to be renamed. */
function checkRenamedFamilies(
  sources: readonly ImportSource[],
  { renameFamilies = {} }: TargetOptions,
): void {
  const schemas = sources.flatMap(({ tables }) => tables.map(({ schema }) => schema));
  // HBase's exports have no schema, and neither has a table that was left out as disabled.
  if (schemas.includes(null) || sources.some(({ manifest }) => manifest?.disabled)) return;
  const known = new Set(schemas.flatMap((schema) => schema!.families.map(({ name }) => name)));
  const stranger = Object.keys(renameFamilies).find((name) => !known.has(name));
  if (stranger === undefined || known.size === 0) return;
  throw new IllegalArgumentException(
    `the export has no family ${stranger}; it has ${[...known].join(', ')}`,
  );
}

/** Returns the table's entry in the manifest of its export. */
export const exportedOf = ({
  source,
  table,
}: Pick<Chosen, 'source' | 'table'>): ExportedTable | undefined =>
  source.manifest?.tables.find(({ name }) => name === table.name);

/**
 * Returns the warnings that the export has recorded, and those about what else a copy lacks.
 * `isFirst`: no earlier export of the table is imported. `last` is the last source of the import.
 */
export function describeGaps(one: Chosen, last: ImportSource, isFirst: boolean): string[] {
  const { dir, manifest } = one.source;
  const exported = exportedOf(one);
  if (manifest === null || exported === undefined) return [];
  const others = manifest.tables.filter((other) => other !== exported);
  // A warning names its table. One about a table that was dropped applies to the whole export.
  // A later export has the table that was disabled, or reports it again.
  const outdated = one.source === last ? [] : (manifest.disabled ?? []).map(disabledWarning);
  const recorded = (manifest.warnings ?? []).filter(
    (text) =>
      !outdated.includes(text) && !others.some(({ name }) => text.includes(`table ${name} `)),
  );
  // An export reports only the drop of a table that its earlier export has.
  const isListed = last.manifest !== null && tablesKnownTo(last.manifest).includes(exported.name);
  if (exported.isNew === true && !isListed) {
    recorded.push(
      `table ${exported.name} is missing from ${last.dir}: if it was dropped, drop its copy too`,
    );
  }
  if (!isFirst && manifest.options['raw'] !== true) {
    recorded.push(`it has no deletes of table ${exported.name}: export with --since`);
  }
  return recorded.map((text) => `${dir}: ${text}`);
}

/**
 * Returns the tables to make, by name, as their last exports describe them. Throws
 * TableNotFoundException for one that may not be made.
 */
export async function missingTables(
  store: PortableConnection,
  chosen: readonly Chosen[],
  options: TargetOptions,
): Promise<Map<string, TableSchema>> {
  const missing = new Map<string, TableSchema>();
  for (const one of chosen) {
    const { table, target } = one;
    if (await store.admin.tableExists(target)) continue;
    if (options.create !== true || table.schema === null) {
      throw new TableNotFoundException(`Table '${target}' was not found: create it first`);
    }
    if (missing.has(target)) continue;
    missing.set(target, schemaOfChain(chosen.filter((other) => isSameImport(one, other))));
  }
  return missing;
}

/** Returns the schema of a chain's last export. An earlier one may add a family that was dropped since. */
export function schemaOfChain(chain: readonly Chosen[]): TableSchema {
  const schemas = chain.flatMap(({ table }) => table.schema ?? []);
  const families = new Map(schemas.flatMap((schema) => schema.families).map((f) => [f.name, f]));
  return { ...schemas.at(-1)!, families: [...families.values()] };
}

/** Returns the families of an export that has only some columns, or else undefined. */
export const selectedFamilies = ({ source }: Chosen): string[] | undefined =>
  (source.manifest?.options['columns'] as readonly string[] | undefined)?.map(familyOfName);

export async function createTable({ admin }: PortableConnection, spec: TableSpec): Promise<void> {
  const { namespace } = parseTableName(spec.name);
  if (!(await admin.listNamespaces()).includes(namespace)) await admin.createNamespace(namespace);
  await admin.createTable(spec);
}

/** Returns an exported schema with its families and their types under their new names. */
export function renamedSchema(schema: TableSchema, options: TargetOptions): TableSchema {
  const renamed = new Map(Object.entries(options.renameFamilies ?? {}));
  const families = schema.families.map((f) => ({ ...f, name: renamed.get(f.name) ?? f.name }));
  const attributes = withCurrentTypes({ attributes: schema.attributes, families }, renamed);
  return { ...schema, attributes, families };
}

export function specOf(schema: TableSchema, options: TargetOptions): TableSpec {
  const { attributes, families } = renamedSchema(schema, options);
  return {
    name: schema.name,
    // A read-only table would refuse the import. A push leaves its tables so at the cut-over.
    METADATA: { ...attributes, READONLY: null },
    CONFIGURATION: schema.configuration,
    families: families.map(familySpecOf),
  };
}
