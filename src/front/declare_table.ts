/** Declares a typed table: creates it, or brings it in line with the declaration. */
import { isDeepStrictEqual } from 'node:util';
import { realEnv, toError } from '../io/index.ts';
import { partFormOf } from '../model/column_types/key_parts.ts';
import {
  IllegalArgumentException,
  IndexNotReadyException,
  SPLIT_POLICY_KEY,
  TTL_FOREVER,
  TYPES_ATTRIBUTE,
  TableNotFoundException,
  alterTypes,
  changedTypesText,
  checkFamilyName,
  checkOptionNames,
  coprocessorsOf,
  readIndexes,
  readSavedTypes,
  requireObject,
  shown,
  isOnHBase,
} from '../model/index.ts';
import type {
  Bytes,
  Codec,
  DeclaredTable,
  FamilySpec,
  Fields,
  IndexProgress,
  Indexes,
  KeyPart,
  OrderedKey,
  PortableConnection,
  PortableTable,
  RecordTypes,
  SavedIndex,
  Table,
  TableSchema,
  TypesChange,
} from '../model/index.ts';
import { checkDeclaration } from './declaration_checks.ts';
import {
  dropIndex,
  finishBuilds,
  requireIndexSupport,
  type OnProgress,
} from './indexes/index_admin.ts';
import { parseIndexes, refuseUnique, withIndexes } from './indexes/index_declaration.ts';
import { KnownIndexes } from './indexes/known_indexes.ts';
import { RecordSchema } from './records/record_schema.ts';
import { watchRecords } from './records/record_watch.ts';
import { recordsOf } from './records/records.ts';
import { tableView } from './typed_table.ts';

/** The argument of {@link declareTable}. */
export interface TableDeclaration<F, K = Bytes, I = Indexes<F>> {
  readonly name: string;
  /** The parts of the row key. Without them, a key is a string or bytes. */
  readonly key?: OrderedKey<K>;
  /** Each field by its name: a codec, or the result of `required`, `withDefault` or `mapOf`. */
  readonly fields: F;
  /** The column family that holds the fields, except maps. Default `d`. */
  readonly family?: string;
  /** The versions to keep of each value. If omitted, the table's setting stays; a new table keeps 1. */
  readonly versions?: number;
  /**
   * The time after which each value expires, in milliseconds that make whole seconds, or Infinity.
   * If omitted, the table's setting stays.
   */
  readonly ttl?: number;
  /** Each index by its name. A saved index that is left out here stays, until `dropIndex`. */
  readonly indexes?: I;
  /** Called after each step while an index is built. If it throws, the next call resumes the build. */
  readonly onProgress?: (progress: IndexProgress) => void;
}

const MEMBERS: ReadonlySet<string> = new Set([
  'name',
  'key',
  'fields',
  'family',
  'versions',
  'ttl',
  'indexes',
  'onProgress',
]);
const POLICIES = 'org.apache.hadoop.hbase.regionserver';
const ENDPOINT = 'org.apache.hadoop.hbase.coprocessor.MultiRowMutationEndpoint';
/** The time in which HBase's master starts an alter that was queued after ours. */
const SETTLE_MS = 1000;
/** Two programs that declare different settings at once must not undo each other's for ever. */
const ALTERS_MAX = 20;
const VERSIONS_MAX = 0x7fffffff;
const NO_SETTINGS = { attributes: {}, configuration: {} };

/** The attributes of a family that a declaration sets, as text. */
type Retention = Partial<Record<'VERSIONS' | 'TTL', string>>;

/**
 * Returns a typed table, and creates it if it is absent, ready for transactions on the first part of
 * its key. It saves the types in the table, adds new fields, and builds new indexes. Several
 * processes may call it at once. Throws IllegalArgumentException if the key, a codec or an index
 * differs from the saved one or a record lacks a newly required field, DuplicateValueException if
 * the records do not fit a new unique index, NoSuchColumnFamilyException if an existing table lacks
 * the family, and as `createTable` does.
 *
 * @example
 * ```js
 * const key = orderedKey('text', 'text');
 * const budgets = await declareTable(db, { name: 'budgets', key, fields: { euros: codecs.long } });
 * await budgets.put(['web', 'travel'], { euros: 500n });
 * ```
 */
export function declareTable<
  F extends Readonly<Record<string, Codec<unknown>>>,
  K = Bytes,
  D extends PortableConnection = PortableConnection,
  const I extends Indexes<F> = Record<never, never>,
>(
  db: D,
  declaration: TableDeclaration<F, K, I>,
): Promise<DeclaredTable<F, K, TableOf<D>, false, I>>;
/** The same for a table with required fields, defaults or maps. */
export function declareTable<
  F extends Fields,
  K = Bytes,
  D extends PortableConnection = PortableConnection,
  const I extends Indexes<F> = Record<never, never>,
>(db: D, declaration: TableDeclaration<F, K, I>): Promise<DeclaredTable<F, K, TableOf<D>, true, I>>;
export async function declareTable(
  db: PortableConnection,
  declaration: TableDeclaration<Fields, unknown, unknown>,
): Promise<unknown> {
  if (db?.admin === undefined) {
    throw new IllegalArgumentException(
      'The first argument of declareTable must be an open connection',
    );
  }
  checkOptionNames(declaration, MEMBERS, 'declareTable');
  const { name, key, fields, family = 'd', onProgress } = declaration;
  checkFamilyName(family);
  checkFieldNames(fields, name);
  const schema = new RecordSchema(fields, key, family);
  checkMapNames(schema, name, family);
  const retention = retentionOf(declaration);
  const isHBase = isOnHBase(db);
  const declared = parseIndexes(name, schema, declaration.indexes);
  if (onProgress !== undefined && typeof onProgress !== 'function')
    throw new IllegalArgumentException(`onProgress must be a function, not ${shown(onProgress)}`);
  if (isHBase) refuseUnique(name, declared);
  if (declared.length > 0) await requireIndexSupport(db, name);
  const attributesFor = (
    table: TableSchema,
    types: RecordTypes,
  ): Record<string, string | null> => ({
    [TYPES_ATTRIBUTE]: changedTypesText(table, [], { ...types, isDeclared: true }),
    ...(hasSplitPolicy(table) ? {} : splitPolicyFor(types.key)),
    ...(isHBase ? endpointFor(table) : {}),
  });
  const names = [family, ...schema.maps.map(({ column }) => column)];
  const withFamilies = (table: TableSchema): TableSchema => ({
    ...table,
    families: [...table.families, ...names.map((one) => ({ ...NO_SETTINGS, name: one }))],
  });
  if (!(await isReady(db, name))) {
    const empty = withFamilies({ ...NO_SETTINGS, name, families: [] });
    const families = names.map((one) => ({ name: one, ...retention }));
    const METADATA = attributesFor(empty, schema.types());
    const spec = withIndexes(empty, { METADATA, families }, { declared, isHBase, isNew: true });
    await db.admin.createTable({ name, ...spec }, { ifNotExists: true });
  }
  const indexNames = declared.map((index) => index.name);
  const saved = await settle(db, { name, indexNames, onProgress }, async (table) => {
    const types = await checkDeclaration(db.table(name), table, family, schema);
    const families = familyChanges(table, names, retention);
    const METADATA = attributesFor(withFamilies(table), types);
    return withIndexes(table, { METADATA, families }, { declared, isHBase });
  });
  const records = recordsOf(schema, isHBase, new KnownIndexes(db, name, saved, indexNames));
  return Object.assign(tableView(db.table(name) as Table, records), {
    watch: (options?: object) => watchRecords(db, name, records, options),
    dropIndex: (index: string) => dropIndex(db, name, index),
  });
}

/**
 * Alters a table as `plan` says, and builds the indexes that are named or that it has renewed. Others
 * may be another program's, whose build must not delay this one's start. Returns all.
 */
async function settle(
  db: PortableConnection,
  { name, indexNames, onProgress }: { name: string; indexNames: string[]; onProgress: OnProgress },
  plan: (table: TableSchema) => Promise<TypesChange>,
): Promise<SavedIndex[]> {
  let saved: SavedIndex[] = [];
  let first: SavedIndex[] | null = null;
  const update = (): Promise<boolean> =>
    alterTypes(db.admin, name, (table) => {
      saved = readIndexes(table);
      first ??= saved;
      return plan(table);
    });
  const isBuilt = (index: string): boolean =>
    saved.some((one) => one.name === index && one.state === 'ready');
  for (let rounds = 0; rounds < ALTERS_MAX; rounds++) {
    let hasAltered = await update();
    // HBase replaces a whole descriptor without a condition, so a concurrent alter may undo this one.
    for (let alters = 1; hasAltered && isOnHBase(db) && alters < ALTERS_MAX; alters++) {
      await realEnv().timers.sleep(SETTLE_MS);
      hasAltered = await update();
    }
    if (hasAltered && saved.length + indexNames.length > 0)
      saved = readIndexes(await db.admin.describeTable(name));
    const isOwn = (one: SavedIndex): boolean =>
      indexNames.includes(one.name) ||
      first!.some((old) => old.name === one.name && old.id !== one.id);
    const building = saved.filter((one) => one.state === 'building' && isOwn(one));
    if (building.length === 0 && indexNames.every(isBuilt)) return saved;
    await finishBuilds(db, name, building, onProgress, 'declaration');
  }
  throw new IndexNotReadyException(
    `Cannot declare table ${name}: others keep dropping its indexes`,
  );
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

function checkMapNames({ maps }: RecordSchema, table: string, family: string): void {
  for (const { name } of maps) {
    try {
      checkFamilyName(name);
      if (name === family) throw new RangeError('The other fields are in that family');
    } catch (cause) {
      throw new IllegalArgumentException(
        `A map of table ${table} cannot be named ${shown(name)}, because it names a column family. ${toError(cause).message}`,
        { cause },
      );
    }
  }
}

function retentionOf({
  name,
  versions,
  ttl,
}: TableDeclaration<unknown, unknown, unknown>): Retention {
  const text = (value: unknown, unit: number, most: number, rule: string): string => {
    const count = typeof value === 'number' ? value / unit : NaN;
    if (count >= 1 && (Number.isInteger(count) || count === Infinity))
      return String(Math.min(count, most));
    throw new IllegalArgumentException(
      `Cannot declare table ${name}: ${rule}, not ${shown(value)}`,
    );
  };
  const retention: Retention = {};
  if (versions !== undefined)
    retention.VERSIONS = text(versions, 1, VERSIONS_MAX, 'versions must be a positive integer');
  // HBase counts seconds. Rounding would turn 86400, meant as a day, into the loss of most records.
  if (ttl !== undefined)
    retention.TTL = text(
      ttl,
      1000,
      TTL_FOREVER,
      'ttl is in milliseconds, and must be a multiple of 1000',
    );
  return retention;
}

/** Returns the families to add or change. The first name is the family whose settings a new map takes. */
function familyChanges(table: TableSchema, names: string[], wanted: Retention): FamilySpec[] {
  const retentionIn = (name: string): Required<Retention> | null => {
    const family = table.families.find((one) => one.name === name);
    if (family === undefined) return null;
    const { VERSIONS = '1', TTL = String(TTL_FOREVER) } = family.attributes;
    return { VERSIONS, TTL };
  };
  return [...new Set([...names, ...readSavedTypes(table).maps.keys()])].flatMap((name) => {
    const has = retentionIn(name);
    if (has === null) return [{ name, ...retentionIn(names[0]!), ...wanted }];
    return isDeepStrictEqual({ ...has, ...wanted }, has) ? [] : [{ name, ...wanted }];
  });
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

const hasSplitPolicy = ({ attributes, configuration }: TableSchema): boolean =>
  'SPLIT_POLICY' in attributes || SPLIT_POLICY_KEY in { ...attributes, ...configuration };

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
