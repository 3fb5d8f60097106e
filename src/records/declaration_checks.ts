/** Checks a declaration against the saved types and the rows of an existing table. */
import { toError } from '../io/index.ts';
import {
  IllegalArgumentException,
  NoSuchColumnFamilyException,
  fieldTypeOf,
  fitsField,
  fitsType,
  mapsOfFamily,
  readSavedTypes,
  recordFamiliesOf,
  shownTypeOf,
  sizeOfType,
  typeOfColumn,
} from '../base/model/index.ts';
import type {
  FieldType,
  KeyPart,
  PortableConnection,
  PortableTable,
  RecordTypes,
  Result,
  SavedTypes,
  TableSchema,
  ValueType,
} from '../base/model/index.ts';
import { CONNECTION_LOGGERS } from '../base/calls/slow_log.ts';
import { RecordReads } from './record_reads.ts';
import { savedNameOf, type Field, type RecordSchema } from './record_schema.ts';
import { findLack, planLateFields, type PresenceRequest } from './required_checks.ts';
import { ownTable } from './own_table.ts';

/** The rows, and the keys of each map, that must decode before an existing table gets new types. */
const SAMPLE_SIZE = 100;

type Reader = Pick<PortableTable, 'name' | 'scan'>;

interface CheckedDeclaration extends PresenceRequest {
  readonly signal: AbortSignal | undefined;
}

const refusal = (table: string, reason: string, cause?: unknown): Error =>
  new IllegalArgumentException(`Cannot declare table ${table}: ${reason}`, cause ? { cause } : {});

/**
 * Returns the types to save, without the codecs that are saved already, and the family's late fields.
 * Throws IllegalArgumentException and NoSuchColumnFamilyException as `declareTable` does.
 */
export async function checkDeclaration(
  db: PortableConnection,
  described: TableSchema,
  declaration: CheckedDeclaration,
): Promise<{ types: RecordTypes; late: string[] }> {
  const { family, schema, signal } = declaration;
  const source = ownTable(db, described.name);
  const table: Reader = {
    name: source.name,
    scan: (options) => source.scan({ ...options, signal }),
  };
  checkFamily(described, family);
  const saved = readSavedTypes(described);
  const types = schema.types();
  checkKey(table.name, saved, types.key);
  checkPartNames(table.name, saved.key?.partNames ?? [], types.partNames);
  const families = described.families.map(({ name }) => name);
  const hasFamily = ({ kind, name }: Field): boolean => kind !== 'map' || families.includes(name);
  const added = [...schema.fields.values()].filter(
    (field) => !isSaved(table.name, saved, field, family),
  );
  for (const field of added.filter(hasFamily)) await checkShownType(table, saved, field);
  const maps = schema.maps.filter(hasFamily).map(({ column }) => column);
  if (!saved.isDeclared || added.length > 0) await checkRows(table, schema, family, maps);
  const own = [...new Set([family, ...maps, ...mapsOfFamily(saved, family)])];
  const lack = await findLack(table, described, declaration, own);
  if (lack?.mayBeLeftover === false)
    throw refusal(
      table.name,
      `record ${lack.text}. Declare it with withDefault, or as optional until every record has it. If that row is no record, delete it`,
    );
  if (lack !== null) {
    const warning = `In table ${table.name}, row ${lack.text}, so reads omit it and any others like it. Unless it is the leftover of an expired record, declare the field as optional in a script, and fill it in`;
    const logger = CONNECTION_LOGGERS.get(db);
    if (logger === undefined) process.emitWarning(warning, 'CellarWarning');
    else logger.warn({ table: table.name }, warning);
  }
  const names = new Set(added.map(savedNameOf));
  const onlyAdded = (all: RecordTypes['fields']): RecordTypes['fields'] =>
    new Map([...all].filter(([name]) => names.has(name)));
  return {
    types: { ...types, fields: onlyAdded(types.fields), maps: onlyAdded(types.maps) },
    late: await planLateFields(table, described, declaration, { families: own, lack }),
  };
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

/** Parts of one type may be swapped by mistake, which only their names can show. */
function checkPartNames(table: string, saved: readonly string[], names: readonly string[]): void {
  const moved = names.find((name, i) => saved.includes(name) && saved[i] !== name);
  if (moved === undefined) return;
  throw refusal(
    table,
    `${moved} is part ${saved.indexOf(moved) + 1} of its key, not part ${names.indexOf(moved) + 1}. Give the parts in their saved order: ${saved.join(', ')}`,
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
