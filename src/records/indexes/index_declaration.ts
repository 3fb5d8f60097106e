/** Checks the indexes of a declaration, and plans the change of a descriptor that they need. */
import { RealRandom } from '../../io/index.ts';
import {
  COMPLETE_ATTRIBUTE,
  FIRST_BUILD_ATTRIBUTE,
  INDEXED_TYPES,
  INDEX_ATTRIBUTE,
  IllegalArgumentException,
  TTL_FOREVER,
  TYPES_ATTRIBUTE,
  builtInTypeOf,
  checkOptionNames,
  entryFamilyOf,
  familyOfName,
  isSameDefinition,
  readIndexMember,
  readIndexes,
  readSavedTypes,
  requireObject,
  shown,
  storedIndex,
  withIndexMember,
} from '../../base/model/index.ts';
import type {
  FamilySpec,
  IndexDefinition,
  IndexPart,
  TableSchema,
  TypesChange,
} from '../../base/model/index.ts';
import { compressionOf } from '../compression.ts';
import { savedNameOf, type RecordSchema } from '../record_schema.ts';

const MEMBERS: ReadonlySet<string> = new Set(['on', 'unique']);
const NAME = /^[A-Za-z][\w-]{0,63}$/;
/** On Apache HBase an entry is written before its record, by another server's clock. */
export const HBASE_TTL_MARGIN_MS = 60_000;

const refusal = (table: string, index: string, reason: string): Error =>
  new IllegalArgumentException(`Cannot declare index ${index} of table ${table}: ${reason}`);

/** Returns the definitions of a declaration's `indexes`. Throws IllegalArgumentException. */
export function parseIndexes(
  table: string,
  schema: RecordSchema,
  given: unknown = {},
): IndexDefinition[] {
  requireObject(given, `The indexes of table ${table}`);
  return Object.entries(given as Record<string, { on?: unknown; unique?: unknown }>).map(
    ([name, index]) => {
      const refuse = (reason: string): never => {
        throw refusal(table, name, reason);
      };
      if (!NAME.test(name)) refuse('a name is a letter and up to 63 letters, digits, _ or -');
      checkOptionNames(index, MEMBERS, `index ${name}`);
      const { on, unique = false } = index;
      if (typeof unique !== 'boolean') refuse(`unique must be true or false, not ${shown(unique)}`);
      if (!Array.isArray(on) || on.length === 0) refuse('on must be a list of fields');
      const parts = Array.from(on as unknown[], (part) => parsePart(schema, part, refuse));
      if (new Set(parts.map(({ column }) => column)).size < parts.length)
        refuse('it names a field twice');
      return { name, parts, isUnique: unique === true };
    },
  );
}

function parsePart(
  { fields }: RecordSchema,
  given: unknown,
  refuse: (reason: string) => never,
): IndexPart {
  const name = typeof given === 'string' ? given : '';
  const field = fields.get(name) ?? fields.get(name.replace(/ desc$/, ''));
  if (field === undefined) return refuse(`${shown(given)} is not a field`);
  if (field.kind === 'map') refuse(`${field.name} is a map`);
  if (field.kind === 'default')
    refuse(
      `${field.name} has a default, which is not stored. To index it, write it in every put and replace, fill it in through a declaration in which it is optional, and then make it required`,
    );
  const type = INDEXED_TYPES.find((one) => one === builtInTypeOf(field.codec));
  if (type === undefined) return refuse(`the codec of ${field.name} has no order`);
  return { column: savedNameOf(field), type, isDescending: field.name !== name };
}

/** The changes to a table's indexes. Saved indexes that are not named stay. */
interface IndexChanges {
  readonly declared?: readonly IndexDefinition[];
  /** These get a new, empty family. */
  readonly rebuilt?: readonly string[];
  readonly dropped?: readonly string[];
  readonly isHBase: boolean;
  /** The table is about to be created, so its indexes need no build. */
  readonly isNew?: boolean;
}

/**
 * Returns `change` with the indexes and their families, whose TTL follows that of the records. Throws
 * IllegalArgumentException if a declared index differs from the saved one.
 */
export function withIndexes(
  table: TableSchema,
  change: TypesChange,
  changes: IndexChanges,
): Required<TypesChange> {
  const { declared = [], rebuilt = [], dropped = [], isHBase, isNew = false } = changes;
  const saved = readIndexes(table);
  const families = [...(change.families ?? [])];
  const text = change.METADATA[TYPES_ATTRIBUTE] ?? table.attributes[TYPES_ATTRIBUTE];
  if (saved.length + declared.length === 0 || text === undefined) return { ...change, families };
  const stored = { ...readIndexMember(table) };
  const { defaults } = readSavedTypes({ ...table, attributes: { [TYPES_ATTRIBUTE]: text } });
  for (const name of new Set([...saved, ...declared].map((index) => index.name))) {
    const [old, wanted] = [
      saved.find((one) => one.name === name),
      declared.find((one) => one.name === name),
    ];
    const index = (old ?? wanted)!;
    if (wanted !== undefined && !isSameDefinition(index, wanted))
      throw refusal(
        table.name,
        name,
        'the saved one differs. Give it another name, or call dropIndex first',
      );
    if (index.parts.some(({ column }) => defaults.has(column)))
      throw refusal(
        table.name,
        name,
        'one of its fields would have a default. Call dropIndex first',
      );
    const ttl = recordTtlOf(table, index, families);
    const isBuilt = old !== undefined && old.state !== 'unbuilt';
    const isRenewed = rebuilt.includes(name) || (!isBuilt && wanted !== undefined);
    const TTL = Math.min(TTL_FOREVER, ttl + (isHBase ? HBASE_TTL_MARGIN_MS / 1000 : 0));
    if (isRenewed || dropped.includes(name)) {
      delete stored[name];
      if (table.families.some((one) => one.name === old?.family))
        families.push({ name: old!.family, METHOD: 'delete' });
    } else if (isBuilt && TTL !== ttlOf(table, old.family)) {
      // On Cellar, entries get their first TTL from `expireEntries`.
      if (isHBase || ttlOf(table, old.family) < TTL_FOREVER)
        families.push({ name: old.family, TTL });
    }
    if (!isRenewed) continue;
    const id = Buffer.from(new RealRandom().bytes(4)).toString('hex');
    stored[name] = storedIndex(index, id);
    const METADATA = {
      [INDEX_ATTRIBUTE]: isNew ? 'ready' : 'building',
      ...(!isNew && old === undefined && { [FIRST_BUILD_ATTRIBUTE]: 'true' }),
      // Cellar sets it itself.
      ...(isHBase && index.parts.length > 1 && { [COMPLETE_ATTRIBUTE]: 'true' }),
    };
    const COMPRESSION = compressionOf(table, familyOfName(index.parts[0]!.column));
    const inherited = COMPRESSION === 'NONE' ? {} : { COMPRESSION };
    families.push({ name: entryFamilyOf(id), TTL, METADATA, ...inherited });
  }
  const METADATA = { ...change.METADATA, [TYPES_ATTRIBUTE]: withIndexMember(text, stored) };
  return { METADATA, families };
}

/** Returns a family's TTL in seconds, after the changes. */
export function ttlOf(
  table: TableSchema,
  name: string,
  changes: readonly FamilySpec[] = [],
): number {
  const changed = changes.find((one) => one.name === name)?.['TTL'];
  const own = table.families.find((one) => one.name === name)?.attributes['TTL'];
  return Number(changed ?? own ?? TTL_FOREVER);
}

/** As `ttlOf`, for the family of an index's fields. */
export const recordTtlOf = (
  table: TableSchema,
  { parts }: IndexDefinition,
  changes?: readonly FamilySpec[],
): number => ttlOf(table, familyOfName(parts[0]!.column), changes);

/** Throws IllegalArgumentException for a unique index, which Apache HBase cannot keep. */
export function refuseUnique(table: string, indexes: readonly IndexDefinition[]): void {
  const unique = indexes.find(({ isUnique }) => isUnique);
  if (unique === undefined) return;
  throw refusal(
    table,
    unique.name,
    'Apache HBase has no unique indexes, because it has no transaction across regions',
  );
}
