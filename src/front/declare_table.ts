/** Declares a typed table: creates it, or checks the declaration against its saved types. */
import { realEnv, toError } from '../io/index.ts';
import { partFormOf } from '../model/column_types/key_parts.ts';
import {
  IllegalArgumentException,
  NoSuchColumnFamilyException,
  TYPES_ATTRIBUTE,
  TableNotFoundException,
  alterTypes,
  changedTypesText,
  checkFamilyName,
  checkOptionNames,
  coprocessorsOf,
  readSavedTypes,
  requireObject,
  shown,
  sizeOfType,
  shownTypeOf,
  typeOfColumn,
} from '../model/index.ts';
import type {
  Bytes,
  Codec,
  FieldType,
  KeyPart,
  OrderedKey,
  PortableConnection,
  PortableTable,
  RecordTypes,
  SavedTypes,
  Table,
  TableSchema,
  TypedTable,
  ValueType,
} from '../model/index.ts';
import { RecordSchema } from './record_schema.ts';
import { tableView } from './typed_table.ts';

/** The argument of {@link declareTable}. */
export interface TableDeclaration<F, K = Bytes> {
  readonly name: string;
  /** The parts of the row key. Without them, a key is a string or bytes. */
  readonly key?: OrderedKey<K>;
  /** The codec of each field, by its name. */
  readonly fields: F;
  /** The column family that holds the fields. Default `d`. */
  readonly family?: string;
}

const MEMBERS: ReadonlySet<string> = new Set(['name', 'key', 'fields', 'family']);
const POLICIES = 'org.apache.hadoop.hbase.regionserver';
const ENDPOINT = 'org.apache.hadoop.hbase.coprocessor.MultiRowMutationEndpoint';
/** The rows that must decode before an existing table gets new types. */
const SAMPLE_ROWS = 100;
/** The time in which HBase's master starts an alter that was queued after ours. */
const SETTLE_MS = 1000;

/**
 * Returns a typed table, and creates it if it is absent, ready for transactions on the first part of
 * its key. It saves the types in the table, and adds new fields. Several processes may call it at
 * once. Throws IllegalArgumentException if the key or a codec differs from the saved one,
 * NoSuchColumnFamilyException if an existing table lacks the family, and as `createTable` does.
 *
 * @example
 * ```js
 * const key = orderedKey('text', 'text');
 * const budgets = await declareTable(db, { name: 'budgets', key, fields: { euros: codecs.long } });
 * await budgets.put(['web', 'travel'], { euros: 500n });
 * ```
 */
export async function declareTable<
  F extends Readonly<Record<string, Codec<unknown>>>,
  K = Bytes,
  D extends PortableConnection = PortableConnection,
>(db: D, declaration: TableDeclaration<F, K>): Promise<TypedTable<F, K, TableOf<D>>> {
  if (db?.admin === undefined) {
    throw new IllegalArgumentException(
      'The first argument of declareTable must be an open connection',
    );
  }
  checkOptionNames(declaration, MEMBERS, 'declareTable');
  const { name, key, fields, family = 'd' } = declaration;
  checkFamilyName(family);
  checkFieldNames(fields, name);
  const schema = new RecordSchema(fields, key, family);
  const types = schema.types();
  const isHBase = 'kind' in db && db.kind === 'hbase';
  const attributesFor = (
    table: TableSchema,
    added: RecordTypes,
  ): Record<string, string | null> => ({
    [TYPES_ATTRIBUTE]: changedTypesText(table, [], { ...added, isDeclared: true }),
    ...('SPLIT_POLICY' in table.attributes ? {} : splitPolicyFor(types.key)),
    ...(isHBase ? endpointFor(table) : {}),
  });
  if (!(await isReady(db, name))) {
    const empty = { name, attributes: {}, configuration: {} };
    const METADATA = attributesFor({ ...empty, families: [{ ...empty, name: family }] }, types);
    await db.admin.createTable({ name, families: [family], METADATA }, { ifNotExists: true });
  }
  const update = (): Promise<boolean> =>
    alterTypes(db.admin, name, async (table) => {
      checkFamily(table, family);
      const saved = readSavedTypes(table);
      const added = newTypes(name, saved, types);
      if (!saved.isDeclared || added.fields.size > 0)
        await checkRows(db.table(name), family, schema);
      return attributesFor(table, added);
    });
  // HBase replaces a whole descriptor without a condition, so a concurrent alter may undo this one.
  while ((await update()) && isHBase) await realEnv().timers.sleep(SETTLE_MS);
  return tableView(db.table(name) as Table, schema) as never;
}

/** The tables of a connection. Those of a connection of unknown type, such as `any`, are portable. */
type TableOf<D extends PortableConnection> = 0 extends 1 & D
  ? PortableTable
  : ReturnType<D['table']>;

function checkFieldNames(fields: object, table: string): void {
  requireObject(fields, `The fields of table ${table}`);
  const names = Object.keys(fields);
  if (names.length === 0)
    throw new IllegalArgumentException(`Table ${table} needs at least one field`);
  const wrong = names.find((name) => /^$|:|^__proto__$/.test(name) || !name.isWellFormed());
  if (wrong === undefined) return;
  throw new IllegalArgumentException(
    `A field of table ${table} cannot be named ${shown(wrong)}: give a plain name, without a family`,
  );
}

/** A table that HBase is still creating is not enabled, and a second `createTable` waits for it. */
async function isReady({ admin }: PortableConnection, name: string): Promise<boolean> {
  try {
    return await admin.isEnabled(name);
  } catch (error) {
    if (error instanceof TableNotFoundException) return false;
    throw error;
  }
}

/** Returns the attributes that keep the rows of each first part in one region. */
function splitPolicyFor(key: readonly KeyPart[]): Record<string, string> {
  if (key.length < 2) return {};
  if (key[0] === 'text') {
    return {
      SPLIT_POLICY: `${POLICIES}.DelimitedKeyPrefixRegionSplitPolicy`,
      'DelimitedKeyPrefixRegionSplitPolicy.delimiter': '\0',
    };
  }
  // Descending text ends in 0xFF, which HBase cannot take as a delimiter, so its first byte decides.
  const length = 1 + Math.max(1, partFormOf(key[0])!.size);
  return {
    SPLIT_POLICY: `${POLICIES}.KeyPrefixRegionSplitPolicy`,
    'KeyPrefixRegionSplitPolicy.prefix_length': String(length),
  };
}

function endpointFor(table: TableSchema): Record<string, string> {
  if (coprocessorsOf(table).some((one) => one.includes(ENDPOINT))) return {};
  let number = 1;
  while (`coprocessor$${number}` in table.attributes) number++;
  // The priority is HBase's Coprocessor.PRIORITY_USER.
  return { [`coprocessor$${number}`]: `|${ENDPOINT}|1073741823|` };
}

function checkFamily({ name, families }: TableSchema, family: string): void {
  const names = families.map((one) => one.name);
  if (names.includes(family)) return;
  throw new NoSuchColumnFamilyException(
    `Cannot declare table ${name}: it has no family ${family}. Set the option family to ${names.join(' or ')}, or call admin.addFamily`,
  );
}

/** Returns the declared types without the saved fields. Throws if they contradict the saved types. */
function newTypes(table: string, saved: SavedTypes, { key, fields }: RecordTypes): RecordTypes {
  const keyName = (parts: readonly KeyPart[] = []): string =>
    parts.length === 0 ? 'plain' : `[${parts.join(', ')}]`;
  const [was, is] = [keyName(saved.key?.parts), keyName(key)];
  if ((saved.isDeclared || saved.key !== null) && was !== is) {
    throw new IllegalArgumentException(
      `Cannot declare table ${table}: its key is ${was}, not ${is}. To migrate, declare a table of another name, copy the records, and drop this one`,
    );
  }
  for (const [column, type] of fields) {
    const [field, hint] = [saved.fields.get(column), typeOfColumn(saved.columns, column)];
    if (field === undefined ? mayHold(hint, type) : field === type) continue;
    throw new IllegalArgumentException(
      `Cannot declare table ${table}: field ${column.slice(column.indexOf(':') + 1)} is stored as ${field ?? hint}, not ${type}. To migrate, declare a field of another name beside it, and copy the values`,
    );
  }
  return { key, fields: new Map([...fields].filter(([column]) => !saved.fields.has(column))) };
}

/** Returns whether a column that is shown as `hint` may hold a field. A long may be a date. */
function mayHold(hint: ValueType | undefined, type: FieldType): boolean {
  if (hint === undefined || hint === 'hex' || hint === 'binary' || type === 'custom') return true;
  if (sizeOfType(hint) === null) return sizeOfType(shownTypeOf(type)) === null;
  return hint === type || (hint === 'long' && type === 'date');
}

/** Wrong types must not be saved, because they would refuse the corrected declaration. */
async function checkRows(
  table: PortableTable,
  family: string,
  schema: RecordSchema,
): Promise<void> {
  const results = await table.scan({ columns: [family], limit: SAMPLE_ROWS }).toArray();
  try {
    for (const result of results) {
      // A typed scan does not see a row that has none of its fields.
      if (Object.keys(schema.codec.decode(result)).length > 0) schema.toRow(result);
    }
  } catch (cause) {
    throw new IllegalArgumentException(
      `Cannot declare table ${table.name}: its rows have other types. ${toError(cause).message}. To migrate, declare a table of another name, and copy the rows`,
      { cause },
    );
  }
}
