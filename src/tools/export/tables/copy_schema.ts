/**
 * Computes the schema that a copy needs to equal its exports. Only what decides the result of a read
 * comes from them. The copy keeps its own compression, block size, splits and the like.
 */
import { isDeepStrictEqual } from 'node:util';
import {
  DECLARATION_ATTRIBUTES,
  MEMBERS_BY_NAME,
  TYPES_ATTRIBUTE,
  familyOfName,
  familySettings,
  isNameOf,
  isOnHBase,
  isSameDefinition,
  parseTypes,
  readIndexMember,
  readIndexes,
  readSavedTypes,
  recordFamiliesOf,
  withCurrentTypes,
  withIndexMember,
} from '../../../base/model/index.ts';
import type { PortableConnection, TableSchema } from '../../../base/model/index.ts';
import { withoutFaults } from '../../../core/engine/index.ts';
import { outlastsTtl } from '../../../core/engine/state/delete_markers.ts';
import { lateFields } from '../../../records/late_fields.ts';
import { shortDigest } from '../../common/short_digest.ts';
import { exportedOf, renamedSchema, schemaOfChain, selectedFamilies } from './import_targets.ts';
import type { Chosen, TargetOptions } from './import_targets.ts';

const FOLLOWED = ['TTL', 'VERSIONS', 'MIN_VERSIONS', 'KEEP_DELETED_CELLS', 'NEW_VERSION_BEHAVIOR'];
/** No declaration can set this aspect, so a warning does not ask for it. */
const HISTORY = 'history of its declarations';

/** Returns the parts of a schema that decide what a read returns, by the names that a message uses. */
function aspectsOf(schema: TableSchema): Map<string, unknown> {
  const saved = readSavedTypes(schema);
  const { columns, fields, maps, defaults, required, always, lapsed, owners } = saved;
  const families = recordFamiliesOf(schema);
  const late = families.flatMap(({ name }) => lateFields(schema, name));
  const indexes = readIndexes(schema).map(
    ({ name, parts, isUnique }) => [name, [parts, isUnique]] as const,
  );
  const aspects = new Map<string, unknown>([
    ['key', saved.key?.name],
    ['ttl', saved.expiry],
    ['types', [columns, fields, maps, defaults, required]],
    [HISTORY, [saved.isDeclared, always, lapsed, owners, late]],
    ['indexes', new Map(indexes)],
  ]);
  for (const one of families.map(familySettings)) {
    const { name, ttlSeconds, versions, minVersions, keepDeletedCells, newVersionBehavior } = one;
    aspects.set(`TTL of family ${name}`, ttlSeconds);
    aspects.set(`versions of family ${name}`, [
      versions,
      minVersions,
      keepDeletedCells,
      newVersionBehavior,
    ]);
  }
  return aspects;
}

/** Returns a digest that two schemas share unless `listDifferences` finds one. */
export const digestSchema = (schema: TableSchema): string =>
  shortDigest(
    JSON.stringify(aspectsOf(schema), (_, value: unknown) =>
      value instanceof Map || value instanceof Set ? [...value].sort() : value,
    ),
  );

/** Returns the names of the aspects in which two schemas differ. */
export function listDifferences(a: TableSchema, b: TableSchema): string[] {
  const [own, other] = [aspectsOf(a), aspectsOf(b)];
  const names = new Set([...own.keys(), ...other.keys()]);
  const differing = [...names].filter((name) => !isDeepStrictEqual(own.get(name), other.get(name)));
  // A family that only one of them has is named once.
  const named = (name: string): string =>
    own.has(name) && other.has(name) ? name : name.replace(/^\w+ of /, '');
  return [...new Set(differing.map(named))];
}

/** Returns whether a copy may have cells that the schema `wanted` would end. */
export const keepsMore = (copy: TableSchema, wanted: TableSchema): boolean =>
  outlastsTtl(wanted, copy) ||
  recordFamiliesOf(copy).some((own) => {
    const next = wanted.families.find(({ name }) => name === own.name);
    return next === undefined || familySettings(next).versions < familySettings(own).versions;
  });

/**
 * Returns the copy's schema after it has followed a chain. Its other families stay, with their types,
 * if `keepsOthers` or the chain has only some families. New indexes are unbuilt.
 */
export function followChain(
  copy: TableSchema,
  chain: readonly Chosen[],
  options: TargetOptions,
  keepsOthers: boolean,
): TableSchema {
  const all = withoutFaults(schemaOfChain(chain));
  const selected = selectedFamilies(chain.at(-1)!);
  const chosen = all.families.filter(({ name }) => selected?.includes(name) ?? true);
  const source = renamedSchema({ ...all, families: chosen }, options);
  const others = recordFamiliesOf(copy).filter(
    ({ name }) => (keepsOthers || selected !== undefined) && !isNameOf(source, name),
  );
  const followed = source.families.map((family) => {
    const own = copy.families.find(({ name }) => name === family.name) ?? family;
    return { ...own, attributes: withEntriesOf(own.attributes, family.attributes, FOLLOWED) };
  });
  const hasOtherKey = readSavedTypes(copy).key?.name !== readSavedTypes(source).key?.name;
  // The split policy keeps the rows of a key's first part together.
  const policy = Object.keys({ ...copy.attributes, ...source.attributes }).filter(
    (name) => hasOtherKey && /split_?policy/i.test(name),
  );
  const types = joinTypes({ ...copy, families: others }, source);
  const attributes = withEntriesOf(
    copy.attributes,
    { ...source.attributes, [TYPES_ATTRIBUTE]: types },
    [...DECLARATION_ATTRIBUTES, ...policy],
  );
  return withBuiltIndexes({ ...copy, attributes, families: [...followed, ...others] }, copy);
}

/** Returns `own` with the entries of these names as `given` has or lacks them. */
const withEntriesOf = (
  own: Readonly<Record<string, string>>,
  given: Readonly<Record<string, string | undefined>>,
  names: readonly string[],
): Record<string, string> =>
  Object.fromEntries([
    ...Object.entries(own).filter(([name]) => !names.includes(name)),
    ...names.flatMap((name) => (given[name] === undefined ? [] : [[name, given[name]] as const])),
  ]);

/** Returns the text of the source's saved types, together with those of the copy's own families. */
function joinTypes(own: TableSchema, source: TableSchema): string | undefined {
  if (own.families.length === 0) return source.attributes[TYPES_ATTRIBUTE];
  const attributes = withCurrentTypes(own);
  const [kept, given] = [parseTypes({ ...own, attributes }), parseTypes(source)];
  if (kept === null || given === null)
    return { ...attributes, ...source.attributes }[TYPES_ATTRIBUTE];
  const members = ([...MEMBERS_BY_NAME, 'indexes'] as const)
    .filter((name) => kept[name] !== undefined)
    .map((name) => [name, { ...(kept[name] as object), ...(given[name] as object) }]);
  const version = Math.max(kept.version, given.version);
  return JSON.stringify({ ...kept, ...given, ...Object.fromEntries(members), version });
}

/** Returns `next` with the copy's entries of each index that is the same, and whose records expire alike. */
function withBuiltIndexes(next: TableSchema, copy: TableSchema): TableSchema {
  const [wanted, differences] = [readIndexes(next), listDifferences(copy, next)];
  const kept = readIndexes(copy).filter(
    (own) =>
      wanted.some((one) => one.name === own.name && isSameDefinition(one, own)) &&
      !differences.includes(`TTL of family ${familyOfName(own.parts[0]!.column)}`),
  );
  if (kept.length === 0) return next;
  const stored = Object.fromEntries(kept.map(({ name }) => [name, readIndexMember(copy)[name]]));
  const text = withIndexMember(next.attributes[TYPES_ATTRIBUTE]!, {
    ...readIndexMember(next),
    ...stored,
  });
  const entries = copy.families.filter(({ name }) => kept.some(({ family }) => family === name));
  const attributes = { ...next.attributes, [TYPES_ATTRIBUTE]: text };
  return { ...next, attributes, families: [...next.families, ...entries] };
}

/**
 * Returns a warning if the chain's table differs from it and is a copy: the export is incremental or
 * of a series, or the import has `replace`. Returns null otherwise.
 */
export async function describeDrift(
  store: PortableConnection,
  chain: readonly Chosen[],
  options: TargetOptions & { readonly replace?: boolean },
): Promise<string | null> {
  const last = chain.at(-1)!;
  const { source, target } = last;
  const exported = exportedOf(last);
  const isCopy = options.replace === true || exported?.isIncremental || source.series !== undefined;
  if (exported === undefined || !isCopy) return null;
  const copy = await store.admin.describeTable(target);
  const differing = listDifferences(copy, followChain(copy, chain, options, true)).filter(
    // An import into Apache HBase needs a table without indexes.
    (name) => name !== HISTORY && !(name === 'indexes' && isOnHBase(store)),
  );
  if (differing.length === 0) return null;
  const isOfTtl = differing.some((name) => /^ttl/i.test(name));
  const caution = isOfTtl ? '. Only a refill gets the rows that have expired in this one' : '';
  const remedy = options.replace
    ? 'several exported tables go into it, so give each a table of its own'
    : `give --replace, declare or alter the table as in its source, or import the whole chain into a new table with --create${caution}`;
  return `${source.dir}: the schema of table ${target} differs from the export's (${differing.join(', ')}): ${remedy}`;
}
