/** Checks a declaration against the saved types and the rows of an existing table. */
import { fromStringBinary, toStringBinary } from '../cell/index.ts';
import { toError } from '../../io/index.ts';
import {
  EXPIRY_QUALIFIER,
  IllegalArgumentException,
  NoSuchColumnFamilyException,
  familyOfName,
  fieldTypeOf,
  fitsField,
  fitsType,
  mapsOfFamily,
  readSavedTypes,
  recordFamiliesOf,
  shownTypeOf,
  sizeOfType,
  typeOfColumn,
} from '../model/index.ts';
import type { Column, FieldType, KeyPart, PortableTable, RecordTypes } from '../model/index.ts';
import type { Result, SavedTypes, TableSchema, ValueType } from '../model/index.ts';
import { RecordReads } from './record_reads.ts';
import { savedNameOf, type Field, type RecordSchema } from './record_schema.ts';
import { allOf, presenceFilter } from './value_filters.ts';

/** The rows, and the keys of each map, that must decode before an existing table gets new types. */
const SAMPLE_SIZE = 100;

type Reader = Pick<PortableTable, 'name' | 'scan' | 'getMany'>;

const refusal = (table: string, reason: string, cause?: unknown): Error =>
  new IllegalArgumentException(`Cannot declare table ${table}: ${reason}`, cause ? { cause } : {});

/**
 * Returns the types to save, without the codecs that are saved already. Throws
 * IllegalArgumentException and NoSuchColumnFamilyException as `declareTable` does.
 */
export async function checkDeclaration(
  source: PortableTable,
  described: TableSchema,
  family: string,
  schema: RecordSchema,
  signal?: AbortSignal,
): Promise<RecordTypes> {
  const table: Reader = {
    name: source.name,
    scan: (options) => source.scan({ ...options, signal }),
    getMany: (rows, options) => source.getMany(rows, options),
  };
  checkFamily(described, family);
  const saved = readSavedTypes(described);
  const types = schema.types();
  checkKey(table.name, saved, types.key);
  const families = described.families.map(({ name }) => name);
  const hasFamily = ({ kind, name }: Field): boolean => kind !== 'map' || families.includes(name);
  const added = [...schema.fields.values()].filter(
    (field) => !isSaved(table.name, saved, field, family),
  );
  for (const field of added.filter(hasFamily)) await checkShownType(table, saved, field);
  const maps = schema.maps.filter(hasFamily).map(({ column }) => column);
  if (!saved.isDeclared || added.length > 0) await checkRows(table, schema, family, maps);
  await checkRequired(table, saved, schema, [
    family,
    ...new Set([...maps, ...mapsOfFamily(saved, family)]),
  ]);
  const names = new Set(added.map(savedNameOf));
  const onlyAdded = (all: RecordTypes['fields']): RecordTypes['fields'] =>
    new Map([...all].filter(([name]) => names.has(name)));
  return { ...types, fields: onlyAdded(types.fields), maps: onlyAdded(types.maps) };
}

function checkFamily({ name, families }: TableSchema, family: string): void {
  const names = recordFamiliesOf({ families }).map((one) => one.name);
  if (names.includes(family)) return;
  throw new NoSuchColumnFamilyException(
    `Cannot declare table ${name}: it has no family ${family}. Set the option family to ${names.join(' or ')}, or call admin.addFamily`,
  );
}

function checkKey(table: string, saved: SavedTypes, key: readonly KeyPart[]): void {
  const keyName = (parts: readonly KeyPart[] = []): string =>
    parts.length === 0 ? 'plain' : `[${parts.join(', ')}]`;
  const [was, is] = [keyName(saved.key?.parts), keyName(key)];
  if (was === is || (!saved.isDeclared && saved.key === null)) return;
  throw refusal(
    table,
    `its key is ${was}, not ${is}. To migrate, declare a table of another name, copy the records, and drop this one`,
  );
}

/** Returns whether the table has saved this field. Throws if it has saved another type for its name. */
function isSaved(table: string, saved: SavedTypes, field: Field, family: string): boolean {
  const asMap = saved.maps.get(field.name);
  const asSingle = saved.fields.get(
    savedNameOf({ ...field, kind: 'optional', column: `${family}:${field.name}` }),
  );
  const type = field.kind === 'map' ? asMap : asSingle;
  if (type !== undefined && fitsField(field.codec, type)) return true;
  if (asMap === undefined && asSingle === undefined) return false;
  throw otherType(table, field, asSingle ?? `a map of ${asMap}`);
}

function otherType(table: string, { name, kind, codec }: Field, stored: string): Error {
  const declared = `${kind === 'map' ? 'a map of ' : ''}${fieldTypeOf(codec)}`;
  return refusal(
    table,
    `field ${name} is stored as ${stored}, not ${declared}. To migrate, declare a field of another name beside it, and copy the values`,
  );
}

/**
 * Throws if the column's display type contradicts the field, and all sampled cells have that type.
 */
async function checkShownType(table: Reader, saved: SavedTypes, field: Field): Promise<void> {
  const hint = typeOfColumn(saved.columns, savedNameOf(field));
  if (hint === undefined || mayHold(hint, fieldTypeOf(field.codec))) return;
  const cells = (await sample(table, field.column)).flatMap((result) => result.cells);
  if (cells.length > 0 && cells.every(({ value }) => fitsType(value, hint)))
    throw otherType(table.name, field, hint);
}

/** Returns whether a column that is shown as `hint` may hold a field. A long may be a date. */
function mayHold(hint: ValueType, type: FieldType): boolean {
  if (hint === 'hex' || hint === 'binary' || type === 'custom') return true;
  if (sizeOfType(hint) === null) return sizeOfType(shownTypeOf(type)) === null;
  return hint === type || (hint === 'long' && type === 'date');
}

const sample = (table: Reader, column: string): Promise<Result[]> =>
  table.scan({ columns: [column], limit: SAMPLE_SIZE, storeLimit: SAMPLE_SIZE }).toArray();

/**
 * Throws unless a sample of the rows decodes. Once saved, wrong types would block the corrected
 * declaration.
 */
async function checkRows(
  table: Reader,
  schema: RecordSchema,
  family: string,
  maps: readonly string[],
): Promise<void> {
  const results = await table.scan({ columns: [family], limit: SAMPLE_SIZE }).toArray();
  for (const map of maps) results.push(...(await sample(table, map)));
  const { toStored } = new RecordReads(schema);
  try {
    for (const result of results) {
      // A typed scan does not see a row that has none of its fields.
      if (Object.keys(toStored(result)!).length > 0) schema.key?.decode(result.row);
    }
  } catch (cause) {
    const reason = `its rows have other types. ${toError(cause).message}. To migrate, declare a table of another name, and copy the rows`;
    throw refusal(table.name, reason, cause);
  }
}

/**
 * Throws if a required field would hide a record. It only warns of an omitted field: its writer's
 * records have the same cells as the leftovers of expired ones, which must not fail a start.
 */
async function checkRequired(
  table: Reader,
  saved: SavedTypes,
  schema: RecordSchema,
  families: readonly string[],
): Promise<void> {
  const omitted = schema.required
    .map(savedNameOf)
    .filter((name) => saved.omitted.has(name) && saved.lapsed.has(name));
  const required = new Set([...saved.required, ...omitted]);
  const lack = await describeLack(table, { ...saved, required }, schema, families);
  if (lack !== null)
    throw refusal(
      table.name,
      `record ${lack}. Declare it with withDefault, or as optional until every record has it`,
    );
  if (omitted.length === 0) return;
  const doubt = await describeLack(table, saved, schema, families);
  if (doubt === null) return;
  process.emitWarning(
    `In table ${table.name}, row ${doubt}, so reads omit it and any others like it. Unless it is the leftover of an expired record, declare the field as optional in a script, and fill it in`,
    'CellarWarning',
  );
}

/**
 * Returns the first row and the required field that it lacks, in words; null if none does. For a new
 * field it reads the whole table, and for one that has lapsed the rows that were written since.
 */
async function describeLack(
  table: Reader,
  saved: SavedTypes,
  { required }: RecordSchema,
  families: readonly string[],
): Promise<string | null> {
  const family = families[0]!;
  const sinceMsOf = (name: string): number =>
    saved.required.has(name) ? Infinity : (saved.lapsed.get(name) ?? 0);
  // A row that lacks one of these columns is the leftover of an expired record, and is not checked.
  const everywhere = [...saved.required, ...saved.lapsed.keys()]
    .filter((name) => familyOfName(name) === family && sinceMsOf(name) === Infinity)
    .map((name): Column => [family, fromStringBinary(name.slice(family.length + 1))]);
  const due = required.filter((field) => sinceMsOf(savedNameOf(field)) < Infinity);
  for (const field of due.sort((a, b) => sinceMsOf(savedNameOf(b)) - sinceMsOf(savedNameOf(a)))) {
    const { name, column } = field;
    const row = await findLacking(table, {
      families,
      column,
      everywhere,
      sinceMs: sinceMsOf(savedNameOf(field)),
    });
    everywhere.push(column);
    if (row !== null) return `'${toStringBinary(row)}' lacks the required field ${name}`;
  }
  return null;
}

interface LackSearch {
  readonly families: readonly string[];
  readonly column: string;
  /** The columns that every record has. */
  readonly everywhere: readonly Column[];
  readonly sinceMs: number;
}

/**
 * Returns the key of a record that was written since `sinceMs` and lacks the column; null if none
 * does.
 */
async function findLacking(
  table: Reader,
  { families, column, everywhere, sinceMs }: LackSearch,
): Promise<Uint8Array | null> {
  const lacks = presenceFilter(column, false);
  const filter = allOf([lacks, ...everywhere.map((one) => presenceFilter(one, true))]);
  const hasValue = (result: Result | null): boolean =>
    result !== null && (result.cells.length > 1 || !result.has([families[0]!, EXPIRY_QUALIFIER]));
  // A time range skips the older files, but hides older cells from the filter too.
  const scanner = table.scan(
    sinceMs === 0 ? { families, filter } : { families, filter: lacks, timeRange: { min: sinceMs } },
  );
  try {
    for (let page; (page = await scanner.nextBatch()).length > 0;) {
      const rows = page.map(({ row }) => row);
      const found = (await table.getMany(rows, { families, filter })).find(hasValue);
      if (found) return found.row;
    }
    return null;
  } finally {
    await scanner.close();
  }
}
