/** Declares a typed table: creates it, or brings it in line with the declaration. */
import { ownTable, requireBackend } from './own_table.ts';
import { realEnv, toError } from '../io/index.ts';
import { partFormOf } from '../base/model/saved_types/key_parts.ts';
import {
  IllegalArgumentException,
  IndexNotReadyException,
  SPLIT_POLICY_KEY,
  TYPES_ATTRIBUTE,
  TableNotFoundException,
  alterTypes,
  changedTypesText,
  checkFamilyName,
  checkOptionNames,
  checkSignal,
  coprocessorsOf,
  familyOfName,
  mapsOfFamily,
  readIndexes,
  readSavedTypes,
  recordFamiliesOf,
  requireObject,
  shown,
  isOnHBase,
  refuseOptions,
  mistakesOf,
} from '../base/model/index.ts';
import type {
  Bytes,
  Codec,
  IndexDefinition,
  KeyPart,
  PortableConnection,
  PortableTable,
  RecordTypes,
  SavedIndex,
  Table,
  TableSchema,
  TypesChange,
} from '../base/model/index.ts';
import type { DeclaredTable, Fields, IndexProgress, Indexes, OrderedKey } from './types/index.ts';
import { naming } from '../base/model/table_errors.ts';
import { DescribedPolicies } from '../base/calls/described_policies.ts';
import { checkCompression, withCompression } from './compression.ts';
import { checkDeclaration } from './declaration_checks.ts';
import { planExpiry, readExpiryRule } from './expiry/expiry_rule.ts';
import {
  completeDeclared,
  dropIndex,
  expireEntries,
  finishBuilds,
  planIndexes,
  requireIndexSupport,
  type OnProgress,
} from './indexes/index_admin.ts';
import { parseIndexes, refuseUnique, withIndexes } from './indexes/index_declaration.ts';
import { KnownIndexes } from './indexes/known_indexes.ts';
import { lateAttribute } from './late_fields.ts';
import { alwaysRequired, neededColumns } from './record_presence.ts';
import { RecordSchema } from './record_schema.ts';
import { watchRecords } from './record_watch.ts';
import { recordsOf, type Records } from './records.ts';
import { familyChanges, refuseOmittedTtl, retentionOf } from './retention.ts';
import { planPresence } from './required_checks.ts';
import { tableView } from './typed_table.ts';
import { longestLifeMs } from './typed_times.ts';
import type { TemporalDuration } from '../base/model/temporal.ts';

/** The argument of {@link declareTable}. */
export interface TableDeclaration<F, K = Bytes, I = Indexes<F>> {
  /**
   * The table's name, as `namespace:qualifier`, or the qualifier alone in the namespace `default`.
   */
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
   * The time after which a value or a record expires, in whole seconds: a text with a unit, such as
   * `'30d'`, which needs `expiry`. Infinity, the only number that it takes, ends the table's `ttl`.
   * `'keep'` leaves the TTL and expiry of each family as they are, and gives a new table none. On a
   * table that has a `ttl`, the option cannot be omitted.
   */
  readonly ttl?: 'keep' | (string & {}) | number | TemporalDuration;
  /**
   * With `'value'`, each value expires alone. With `'record'`, a record has one deadline, which `put`
   * and `replace` set, and which `update` and `increment` keep unless they are given a `ttl`. A
   * table that has had `'record'` keeps that rule. With several fields, a write's `ttl` on a required
   * field or on a `replace` needs one of the two.
   */
  readonly expiry?: 'value' | 'record';
  /**
   * The codec of new store files, for the fields, their maps and their indexes. If omitted, the
   * table's setting stays, and a new table is not compressed.
   */
  readonly compression?: 'ZSTD' | 'SNAPPY' | 'LZ4' | 'GZ' | 'NONE';
  /** Each index by its name. A saved index that is left out here stays, until `dropIndex`. */
  readonly indexes?: I;
  /** Called after each step while an index is built. If it throws, the next call resumes the build. */
  readonly onProgress?: (progress: IndexProgress) => void;
  /** Stops the check of the records or a build, with the signal's reason. The next call resumes. */
  readonly signal?: AbortSignal | undefined;
}

const MEMBERS: ReadonlySet<string> = new Set([
  'name',
  'key',
  'fields',
  'family',
  'versions',
  'ttl',
  'expiry',
  'compression',
  'indexes',
  'onProgress',
  'signal',
]);
const POLICIES = 'org.apache.hadoop.hbase.regionserver';
const ENDPOINT = 'org.apache.hadoop.hbase.coprocessor.MultiRowMutationEndpoint';
/** The time in which HBase's master starts an alter that was queued after ours. */
const SETTLE_MS = 1000;
/** Two programs that declare different settings at once must not undo each other's for ever. */
const ALTERS_MAX = 20;
const NO_SETTINGS = { attributes: {}, configuration: {} };

/**
 * Returns a typed table, and creates it if it is absent, ready for transactions on the first part of
 * its key. It saves the types in the table, adds new fields, and builds new indexes. Several
 * processes may call it at once. Throws IllegalArgumentException if the key, a codec or an index
 * differs from the saved one, a saved name of a part has moved, a record lacks a newly required
 * field, or the table's `ttl` is omitted,
 * DuplicateValueException if the records do not fit a new unique index,
 * NoSuchColumnFamilyException if an existing table lacks the family, and as `createTable` does.
 *
 * @example
 * ```js
 * const key = orderedKey('text', 'text');
 * const budgets = await declareTable(db, { name: 'budgets', key, fields: { euros: codecs.long } });
 * await budgets.put(['web', 'travel'], { euros: 500n });
 * ```
 */
export function declareTable<
  F extends Fields,
  K = Bytes,
  D extends PortableConnection = PortableConnection,
  const I extends Indexes<F> = Record<never, never>,
>(
  db: D,
  declaration: TableDeclaration<F, K, I> & OnlyCodecs,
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
  surplus?: unknown,
): Promise<unknown> {
  checkArguments(db, declaration, surplus);
  const { name, key, fields, family = 'd', versions, ttl: givenTtl, expiry } = declaration;
  const schema = checkedSchema(declaration, family);
  const { retention, ttl } = retentionOf(declaration);
  const compression = checkCompression(name, declaration.compression);
  const isHBase = isOnHBase(db);
  const declared = parseIndexes(name, schema, declaration.indexes);
  const signal = checkSignal(declaration.signal);
  const onProgress = progressUntil(signal, declaration.onProgress);
  signal?.throwIfAborted();
  if (isHBase) refuseUnique(name, declared);
  if (declared.length > 0) requireIndexSupport(db, name);
  const maps = schema.maps.map(({ column }) => column);
  const request = { name, family, maps, expiry, ttl, versions, compression };
  const plan = (table: TableSchema, types: RecordTypes): Required<TypesChange> => ({
    METADATA: attributesFor(table, { family, maps, isHBase }, types),
    families: familyChanges(table, [family, ...maps], retention, types.expiry !== null),
  });
  const created = (await isReady(db, name))
    ? null
    : await create(db, { schema, request, givenTtl, declared }, plan);
  const indexNames = declared.map((index) => index.name);
  // Not read from the table afterwards, where an older version's start may have ended them meanwhile.
  let late: string[] = [];
  const planChange = async (found: TableSchema): Promise<TypesChange> => {
    refuseOmittedTtl(found, request, givenTtl);
    const { table, always } = planPresence(found, schema, request);
    const checked = await checkDeclaration(db, table, { family, schema, always, expiry, signal });
    late = checked.late;
    signal?.throwIfAborted();
    const change = plan(table, { ...checked.types, expiry: await planExpiry(db, table, request) });
    const METADATA = { ...change.METADATA, ...lateAttribute(table, family, late) };
    const indexed = planIndexes(db, table, { ...change, METADATA }, declared);
    return withCompression(table, indexed, request);
  };
  let saved =
    created === null
      ? await settle(db, { name, indexNames, onProgress }, planChange)
      : readIndexes(created);
  const described = created ?? (await db.admin.describeTable(name));
  if (ttl !== undefined) await expireEntries(db, described, onProgress);
  if (await completeDeclared(db, described, indexNames, onProgress))
    saved = readIndexes(await db.admin.describeTable(name));
  const [rule, always] = [readExpiryRule(described), alwaysRequired(described, family)];
  const records = recordsOf(new RecordSchema(name, fields, key, family, { always, late }), {
    isOnHBase: isHBase,
    lifeMs: isHBase ? longestLifeMs(described, [family, ...maps]) : null,
    indexes: new KnownIndexes(db, schema.table, saved, indexNames),
    expiry: rule?.family === family ? rule : null,
    omitsExpiry: rule === null && expiry === undefined && givenTtl !== 'keep',
    needed: neededColumns(described, family),
    late,
    policies: new DescribedPolicies(mistakesOf(db).isStrict).keep(name, described),
  });
  return declaredView(db, name, records);
}

interface Creation {
  readonly schema: RecordSchema;
  readonly request: Parameters<typeof planExpiry>[2] & Parameters<typeof withCompression>[2];
  readonly givenTtl: TableDeclaration<Fields>['ttl'];
  readonly declared: readonly IndexDefinition[];
}

/** Creates a table, and returns it. Returns null if another program was first, with another declaration. */
async function create(
  db: PortableConnection,
  { schema, request, givenTtl, declared }: Creation,
  plan: (table: TableSchema, types: RecordTypes) => Required<TypesChange>,
): Promise<TableSchema | null> {
  const { name, family, maps } = request;
  const empty = { ...NO_SETTINGS, name, families: [] };
  const types = { ...schema.types(), expiry: await planExpiry(db, null, request) };
  const changes = { declared, isHBase: isOnHBase(db), isNew: true };
  const indexed = withIndexes(withFamilies(empty, [family, ...maps]), plan(empty, types), changes);
  const spec = withCompression(empty, indexed, request);
  await db.admin.createTable({ name, ...spec }, { ifNotExists: true });
  const table = await db.admin.describeTable(name);
  refuseOmittedTtl(table, request, givenTtl);
  if (table.attributes[TYPES_ATTRIBUTE] !== spec.METADATA[TYPES_ATTRIBUTE]) return null;
  return withCompression(table, plan(table, types), request).families.length === 0 ? table : null;
}

function declaredView(db: PortableConnection, name: string, records: Records): unknown {
  return Object.assign(tableView(db.table(name) as Table, records), {
    watch: (options?: object) =>
      naming(records.schema.table, () => watchRecords(db, name, records, options)),
    async dropIndex(index: string, surplus?: unknown) {
      refuseOptions('dropIndex', surplus);
      return dropIndex(db, name, index);
    },
  });
}

function checkArguments(db: PortableConnection, declaration: object, surplus: unknown): void {
  checkConnection(db);
  checkOptionNames(declaration, MEMBERS, 'declareTable');
  refuseOptions('declareTable', surplus);
  requireBackend(ownTable(db, 'any'), 'declareTable');
}

/**
 * Alters a table as `plan` says, and returns all its indexes. Builds those in `indexNames`, and
 * those that the change has reset. Any other unfinished build may be another program's, and must
 * not delay this start.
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

/** Returns the callback of a build, which throws once the signal is aborted. */
function progressUntil(signal: AbortSignal | undefined, onProgress: OnProgress): OnProgress {
  if (onProgress !== undefined && typeof onProgress !== 'function')
    throw new IllegalArgumentException(`onProgress must be a function, not ${shown(onProgress)}`);
  return (progress) => {
    onProgress?.(progress);
    signal?.throwIfAborted();
  };
}

/**
 * A declaration whose fields are all optional. No value matches the second member of the union.
 * That member keeps TypeScript from blaming each required field when a declaration has another
 * mistake.
 */
type OnlyCodecs =
  | { readonly fields: Readonly<Record<string, Codec<unknown>>> }
  | { readonly fields: Fields; readonly impossible: never };

/** The tables of a connection. Those of a connection of unknown type, such as `any`, are portable. */
type TableOf<D extends PortableConnection> = 0 extends 1 & D
  ? PortableTable
  : ReturnType<D['table']>;

function checkConnection(db: PortableConnection): void {
  if (db?.admin !== undefined) return;
  throw new IllegalArgumentException(
    'The first argument of declareTable must be an open connection',
  );
}

function checkedSchema(
  { name, key, fields }: TableDeclaration<Fields, unknown, unknown>,
  family: string,
): RecordSchema {
  checkFamilyName(family);
  checkFieldNames(fields, name);
  const schema = new RecordSchema(name, fields, key, family);
  checkMapNames(schema, name, family);
  return schema;
}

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

const withFamilies = (table: TableSchema, names: readonly string[]): TableSchema => ({
  ...table,
  families: [...table.families, ...names.map((name) => ({ ...NO_SETTINGS, name }))],
});

/** Returns the attributes of a table that has these types. */
function attributesFor(
  table: TableSchema,
  { family, maps, isHBase }: { family: string; maps: string[]; isHBase: boolean },
  types: RecordTypes,
): Record<string, string | null> {
  const names = [family, ...maps];
  // Other declarations infer a map's owner from the saved fields. A declaration that has only maps
  // saves no field, so it must record the owner.
  const isUnseen =
    types.required?.size === 0 && recordFamiliesOf(table).some(({ name }) => !names.includes(name));
  // The fields of a further family end that inference, for its own maps and for the earlier ones.
  const saved = readSavedTypes(table);
  const earlier = [...new Set([...saved.fields.keys()].map(familyOfName))];
  const others = earlier.includes(family) || types.required?.size === 0 ? [] : earlier;
  const owners = new Map(
    others.flatMap((other) => mapsOfFamily(saved, other).map((map) => [map, other] as const)),
  );
  for (const map of maps) {
    // A map that both declarations have belongs to neither.
    const isShared = owners.delete(map);
    if (isUnseen || types.expiry || (others.length > 0 && !isShared)) owners.set(map, family);
  }
  const declared = { ...types, owners, isDeclared: true };
  return {
    [TYPES_ATTRIBUTE]: changedTypesText(withFamilies(table, names), [], declared),
    ...(hasSplitPolicy(table) ? {} : splitPolicyFor(types.key)),
    ...(isHBase ? endpointFor(table) : {}),
  };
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
