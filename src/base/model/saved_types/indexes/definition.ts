/**
 * The indexes that a table records. The web console bundles this file, so it uses no Node API.
 *
 * Their definitions are a member of the saved types (saved_types/attribute.ts), which then have
 * version 3. A part is the canonical name of a column, and its type with or without ` desc`:
 *
 *     "indexes":{"byOwner":{"on":[["d:owner","text"],["d:at","date desc"]],"unique":false,"id":"1f03a2c4"}}
 *
 * The entries of an index are the column family `_x<id>`, whose attribute CELLAR_INDEX says
 * `building` or `ready`. An index without that family, or with another word there, is *unbuilt*: no
 * write maintains it. A copy of a table that leaves those families out is therefore consistent.
 * Each such family has a new random id, so that no reader takes its entries for those of another.
 * It has the attribute CELLAR_FIRST_BUILD while the index has never been ready.
 *
 * An index of several fields is *complete* if its family has CELLAR_COMPLETE => 'true'. Otherwise it
 * may lack the entries with absent values (entries.ts), though writes add them. The attribute is
 * missing in the indexes of 0.9.0 and earlier, and is 'false' once their completion has begun.
 *
 * A family of records whose TTL was raised has an *expiry horizon*: the cells with a timestamp before
 * the milliseconds in its attribute CELLAR_EXPIRED_BEFORE had expired by then, and stay expired.
 */
import { readIndexMember, readSavedTypes, type TypesHolder } from '../attribute.ts';

/** Stored in tables: these never change. */
export const INDEX_ATTRIBUTE = 'CELLAR_INDEX';
export const FIRST_BUILD_ATTRIBUTE = 'CELLAR_FIRST_BUILD';
export const COMPLETE_ATTRIBUTE = 'CELLAR_COMPLETE';
const HORIZON_ATTRIBUTE = 'CELLAR_EXPIRED_BEFORE';
export const INDEXED_TYPES = [
  'text',
  'binary',
  'int',
  'long',
  'double',
  'date',
  'boolean',
] as const;
const ID = /^[\da-f]{8}$/;

type IndexedType = (typeof INDEXED_TYPES)[number];
export type IndexState = 'unbuilt' | 'building' | 'ready';

export interface IndexPart {
  /** The canonical name. */
  readonly column: string;
  readonly type: IndexedType;
  readonly isDescending: boolean;
}

export interface IndexDefinition {
  readonly name: string;
  readonly parts: readonly IndexPart[];
  readonly isUnique: boolean;
}

export interface SavedIndex extends IndexDefinition {
  readonly id: string;
  /** The family of its entries. */
  readonly family: string;
  readonly state: IndexState;
  /** It has entries for the records that lack a later field too. */
  readonly isComplete: boolean;
}

interface Family {
  readonly name: string;
  readonly attributes?: Readonly<Record<string, string>>;
}

/** The part of a table's descriptor that its indexes depend on. */
export interface IndexHolder extends TypesHolder {
  readonly families: readonly Family[];
}

export const entryFamilyOf = (id: string): string => `_x${id}`;

/** Returns whether a name has the form of an index's family. An ordinary family may have it too. */
export const isEntryFamily = (name: string): boolean =>
  name.startsWith('_x') && ID.test(name.slice(2));

/** Returns the names of families as an error offers them: without those of indexes. */
export const listFamilies = (names: readonly string[]): string =>
  names.filter((name) => !isEntryFamily(name)).join(', ');

/** Returns the state of the index whose entries a family holds; null for any other family. */
export function indexStateOf({ name, attributes }: Family): IndexState | null {
  const word = attributes?.[INDEX_ATTRIBUTE];
  if (word === undefined || !isEntryFamily(name)) return null;
  return word === 'building' || word === 'ready' ? word : 'unbuilt';
}

/** The change of a family's attributes that ends its build. */
export const AS_READY: Readonly<Record<string, string | null>> = {
  [INDEX_ATTRIBUTE]: 'ready',
  [FIRST_BUILD_ATTRIBUTE]: null,
};

/** Returns whether an index is being built, and has never been ready. */
export const isFirstBuild = ({ families }: IndexHolder, { family, state }: SavedIndex): boolean =>
  state === 'building' &&
  families.some(
    (one) => one.name === family && one.attributes?.[FIRST_BUILD_ATTRIBUTE] !== undefined,
  );

/** Returns whether a family says that its index is complete, or undefined if it does not say. */
export function completenessOf({ attributes }: Family): boolean | undefined {
  const word = attributes?.[COMPLETE_ATTRIBUTE];
  return word === undefined ? undefined : word === 'true';
}

/** Returns the descriptor in which each family of entries says what `choose` returns for it. */
export function withCompleteness<T extends IndexHolder>(
  table: T,
  choose: (family: T['families'][number]) => boolean | undefined,
): T {
  const families = table.families.map((family) => {
    if (indexStateOf(family) === null) return family;
    const { [COMPLETE_ATTRIBUTE]: _, ...attributes } = family.attributes ?? {};
    const isComplete = choose(family);
    const said = isComplete !== undefined && { [COMPLETE_ATTRIBUTE]: String(isComplete) };
    return { ...family, attributes: { ...attributes, ...said } };
  });
  return { ...table, families };
}

/** Returns the table's indexes that are ready, but may lack entries with absent values. */
export const incompleteIndexesOf = (table: IndexHolder): SavedIndex[] =>
  readIndexes(table).filter(({ state, isComplete }) => state === 'ready' && !isComplete);

/** Returns a family's expiry horizon, or undefined. */
export function horizonOf({ attributes }: Family): number | undefined {
  const ms = Number(attributes?.[HORIZON_ATTRIBUTE]);
  return Number.isSafeInteger(ms) && ms > 0 ? ms : undefined;
}

/** Returns the family with this expiry horizon, or for undefined without one. */
export function withHorizon<F extends Family>(family: F, ms: number | undefined): F {
  if (horizonOf(family) === ms) return family;
  const { [HORIZON_ATTRIBUTE]: _, ...attributes } = family.attributes ?? {};
  return {
    ...family,
    attributes: ms === undefined ? attributes : { ...attributes, [HORIZON_ATTRIBUTE]: String(ms) },
  };
}

/** Returns the families that hold no entries. */
export const recordFamiliesOf = <F extends Family>(table: { families: readonly F[] }): F[] =>
  table.families.filter((family) => indexStateOf(family) === null);

/** Returns the scan without the entries of the table's indexes, which Apache HBase would return as rows. */
export const scanOfRecords = <T extends { columns?: unknown; families?: unknown }>(
  table: IndexHolder,
  scan: T,
): T =>
  (scan.columns ?? scan.families) !== undefined || readIndexes(table).length === 0
    ? scan
    : { ...scan, families: recordFamiliesOf(table).map(({ name }) => name) };

/** Returns whether a family of the table holds the entries of an index. */
export const hasEntries = (table: IndexHolder): boolean =>
  table.families.some((family) => indexStateOf(family) !== null);

export const hasHorizon = ({ families }: IndexHolder): boolean =>
  families.some((family) => horizonOf(family) !== undefined);

/**
 * On disk. Release 0.5.0 knows only version 1: no expiry horizon, and no `expiry: 'record'`. Version 3
 * has entries with absent values, which the releases up to 0.9.0 would not maintain.
 */
export const INDEX_VERSION_MAX = 3;

/** Returns the version that a release must know to maintain the table's entries; 0 if it has none. */
export function indexVersionOf(table: IndexHolder): number {
  if (!hasEntries(table)) return 0;
  if (table.families.some((one) => indexStateOf(one) !== null && completenessOf(one) !== undefined))
    return 3;
  return hasHorizon(table) || readSavedTypes(table).expiry !== null ? 2 : 1;
}

/**
 * Returns the descriptor of a copy that gets only the records. Its indexes are unbuilt. It needs no
 * expiry horizon, since not even a raw scan returns a cell from before one.
 */
export const withoutEntries = <T extends IndexHolder>(table: T): T =>
  hasEntries(table)
    ? { ...table, families: recordFamiliesOf(table).map((one) => withHorizon(one, undefined)) }
    : table;

/** Returns the descriptor with all indexes marked unbuilt, for a table that may lack entries. */
export function withUnbuiltIndexes<T extends IndexHolder>(table: T): T {
  const families = table.families.map((family) =>
    indexStateOf(family) === null
      ? family
      : { ...family, attributes: { ...family.attributes, [INDEX_ATTRIBUTE]: 'unbuilt' } },
  );
  return { ...table, families };
}

/** Returns the table's indexes, without damaged ones. Never throws. */
export function readIndexes(table: IndexHolder): SavedIndex[] {
  return Object.entries(readIndexMember(table)).flatMap(([name, stored]) => {
    const { on, unique, id } = Object(stored) as Record<string, unknown>;
    const parts = Array.isArray(on) ? on.map(parsePart) : [];
    if (typeof id !== 'string' || !ID.test(id) || parts.length === 0) return [];
    if (!parts.every((part) => part !== null)) return [];
    const family = entryFamilyOf(id);
    const found = table.families.find((one) => one.name === family);
    const state = (found && indexStateOf(found)) ?? 'unbuilt';
    const isComplete = parts.length === 1 || (found && completenessOf(found)) === true;
    return [{ name, parts, isUnique: unique === true, id, family, state, isComplete }];
  });
}

/** Returns the names of the table's indexes that are unbuilt or being built. */
export const unreadyIndexesOf = (table: IndexHolder | null): string[] =>
  (table === null ? [] : readIndexes(table)).flatMap(({ name, state }) =>
    state === 'ready' ? [] : name,
  );

function parsePart(stored: unknown): IndexPart | null {
  const [column, form] = Array.isArray(stored) ? (stored as unknown[]) : [];
  if (typeof column !== 'string' || !column.includes(':')) return null;
  const type = INDEXED_TYPES.find((one) => form === one || form === `${one} desc`);
  return type === undefined ? null : { column, type, isDescending: form !== type };
}

/** Returns an index as the saved types hold it. */
export const storedIndex = ({ parts, isUnique }: IndexDefinition, id: string): object => ({
  on: parts.map(({ column, type, isDescending }) => [column, isDescending ? `${type} desc` : type]),
  unique: isUnique,
  id,
});

export const isSameDefinition = (a: IndexDefinition, b: IndexDefinition): boolean =>
  JSON.stringify(storedIndex(a, '')) === JSON.stringify(storedIndex(b, ''));

/** Returns the parts as a declaration names them, such as `at desc`. */
export const partNamesOf = ({ parts }: IndexDefinition): string[] =>
  parts.map(
    ({ column, isDescending }) =>
      column.slice(column.indexOf(':') + 1) + (isDescending ? ' desc' : ''),
  );
