/** Builds, rebuilds and drops the indexes of a table, on every kind of connection. */
import { mapKeyOf } from '../../base/cell/index.ts';
import { StoreException } from '../../io/index.ts';
import {
  DuplicateValueException,
  IllegalArgumentException,
  IndexEntries,
  TTL_FOREVER,
  alterTypes,
  incompleteIndexesOf,
  isFirstBuild,
  isOnHBase,
  readIndexes,
  withRemedy,
} from '../../base/model/index.ts';
import type {
  Duplicate,
  FillStep,
  IndexDefinition,
  IndexHost,
  PortableConnection,
  RefreshPosition,
  SavedIndex,
  TableSchema,
  TypesChange,
} from '../../base/model/index.ts';
import type { IndexProgress } from '../types/index.ts';
import { keyedTableOf, shownKey } from '../../base/model/shown_keys.ts';
import { completeOnHBase, fillOnHBase } from './hbase_builds.ts';
import { recordTtlOf, refuseUnique, ttlOf, withIndexes } from './index_declaration.ts';
import { KnownIndexes, isNativeToCellar } from './known_indexes.ts';
import { ownTable } from '../own_table.ts';

/** The maximum number of duplicate pairs that an error lists. */
const DUPLICATES_SHOWN_MAX = 100;

/** Called after each step. It may throw to stop the work; a build can be resumed then. */
export type OnProgress = ((progress: IndexProgress) => void) | undefined;

/** Returns the backend of a Cellar store's table. */
const hostOf = (db: PortableConnection, table: string): IndexHost =>
  ownTable(db, table).backend as IndexHost;

/** Throws IllegalArgumentException for a connection to Cellar through HBase's protocol. */
export function requireIndexSupport(db: PortableConnection, table: string): void {
  if (isNativeToCellar(db)) {
    throw new IllegalArgumentException(
      `Cannot give table ${table} an index through HBase's protocol: connect to Cellar without the option native`,
    );
  }
}

/**
 * Returns a declaration's `change` with its indexes. On Apache HBase a longer TTL may revive
 * records, so there it builds the indexes from the start. Throws as `withIndexes` does.
 */
export function planIndexes(
  db: PortableConnection,
  table: TableSchema,
  change: TypesChange,
  declared: readonly IndexDefinition[],
): TypesChange {
  const grown = readIndexes(table).filter(
    (one) =>
      one.state !== 'unbuilt' && recordTtlOf(table, one, change.families) > recordTtlOf(table, one),
  );
  const rebuilt = isOnHBase(db) ? grown.map(({ name }) => name) : [];
  return withIndexes(table, change, { declared, rebuilt, isHBase: isOnHBase(db) });
}

/**
 * Gives the index families a TTL when the records get their first. Without a TTL, a put of an
 * unchanged value does not renew its entry, so an entry can be older than its record and would
 * expire first. All entries are therefore rewritten before the TTL is set.
 */
export async function expireEntries(
  db: PortableConnection,
  described: TableSchema,
  onProgress: OnProgress,
): Promise<void> {
  const { name } = described;
  const laggingIn = (table: TableSchema): SavedIndex[] =>
    readIndexes(table).filter(
      (one) =>
        one.state === 'ready' &&
        ttlOf(table, one.family) === TTL_FOREVER &&
        recordTtlOf(table, one) < TTL_FOREVER,
    );
  const lagging = laggingIn(described);
  if (lagging.length === 0 || isOnHBase(db)) return;
  for (const index of lagging) await refresh(db, name, index, onProgress);
  await alterTypes(db.admin, name, async (table) => ({
    METADATA: {},
    families: laggingIn(table)
      .filter(({ id }) => lagging.some((one) => one.id === id))
      .map((one) => ({ name: one.family, TTL: recordTtlOf(table, one) })),
  }));
}

/**
 * Completes a declaration's indexes. Cellar completes the others itself, so only on Apache HBase it
 * takes all. A failure of the store leaves an index incomplete, which only makes its reads slow.
 * Returns whether there was any to complete.
 */
export async function completeDeclared(
  db: PortableConnection,
  described: TableSchema,
  names: readonly string[],
  onProgress: OnProgress,
): Promise<boolean> {
  const own = incompleteIndexesOf(described).filter(
    ({ name }) => isOnHBase(db) || names.includes(name),
  );
  const isLost = (error: unknown): null => {
    if (error instanceof StoreException) return null;
    throw error;
  };
  for (const index of own) await complete(db, described, index, onProgress, isLost);
  return own.length > 0;
}

/** Completes an index from its saved position. `onError` may return null to give up. */
async function complete(
  db: PortableConnection,
  table: TableSchema,
  index: SavedIndex,
  onProgress: OnProgress,
  onError?: (error: unknown) => null,
): Promise<void> {
  const take = (): Promise<FillStep | null> =>
    isOnHBase(db)
      ? completeOnHBase(db, table.name, new IndexEntries(keyedTableOf(table), index))
      : hostOf(db, table.name).completeIndex(index.family);
  await runSteps(index, () => take().catch(onError), onProgress);
}

async function runSteps(
  { name }: SavedIndex,
  take: () => Promise<FillStep | null>,
  onProgress: OnProgress,
): Promise<void> {
  for (let records = 0, isDone = false; !isDone;) {
    const step = await take();
    if (step === null) break;
    ({ isDone } = step);
    onProgress?.({ index: name, records: (records += step.rows), isDone });
  }
}

type Misfit = DuplicateValueException | IllegalArgumentException;

/** Returns whether a build has failed because the records do not fit its index. */
const isMisfit = (error: unknown): error is Misfit =>
  error instanceof DuplicateValueException || error instanceof IllegalArgumentException;

/** Runs every build, even if the records do not fit an earlier one. The error then names all. */
async function buildEach<T>(all: readonly T[], build: (one: T) => Promise<void>): Promise<void> {
  const misfits: Misfit[] = [];
  for (const one of all) {
    await build(one).catch((error: unknown) => {
      if (!isMisfit(error)) throw error;
      misfits.push(error);
    });
  }
  if (misfits.length > 0) throw misfits.reduce((first, { message }) => withRemedy(first, message));
}

/**
 * Fills the indexes that are being built, from their saved positions. Throws DuplicateValueException
 * or IllegalArgumentException if the records do not fit one. A declaration then drops it if it has
 * never been ready. Otherwise its build can be resumed.
 */
export function finishBuilds(
  db: PortableConnection,
  table: string,
  indexes: readonly SavedIndex[],
  onProgress: OnProgress,
  caller: 'declaration' | 'command',
): Promise<void> {
  return buildEach(indexes, async (index) => {
    const entries =
      isOnHBase(db) && new IndexEntries(keyedTableOf(await db.admin.describeTable(table)), index);
    const fill = (): Promise<FillStep | null> =>
      entries ? fillOnHBase(db, table, entries) : hostOf(db, table).fillIndex(index.family);
    const giveUp = async (error: unknown): Promise<never> => {
      if (!isMisfit(error)) throw error;
      if (caller === 'declaration' && (await dropIndex(db, table, index.name, index.family)))
        throw withRemedy(error, 'The index was dropped: correct the records, and declare it again');
      // Index the remaining records too, which lists all duplicates and prevents further ones.
      if (error instanceof DuplicateValueException && !isOnHBase(db))
        await refresh(db, table, index, onProgress);
      throw withRemedy(error, remedyFor(table));
    };
    await runSteps(index, () => fill().catch(giveUp), onProgress);
  });
}

const remedyFor = (table: string): string =>
  `Correct or delete the records, and run cellar index ${table} --rebuild`;

/** Rebuilds an index in place. Throws DuplicateValueException at its end if it has met any. */
async function refresh(
  db: PortableConnection,
  name: string,
  index: SavedIndex,
  onProgress: OnProgress,
): Promise<void> {
  const found = new Map<string, Duplicate>();
  let from: RefreshPosition | null = null;
  let records = 0;
  do {
    const step = await hostOf(db, name).refreshIndex(index.family, from);
    if (step === null) return;
    // Each record of a pair may report the other.
    for (const pair of found.size > DUPLICATES_SHOWN_MAX ? [] : step.duplicates)
      found.set(JSON.stringify(pair.map((key) => mapKeyOf(key)).sort()), pair);
    from = step.next;
    const isDone = from === null && index.state === 'ready';
    onProgress?.({ index: index.name, records: (records += step.rows), isDone });
  } while (from !== null);
  const [first, ...others] = [...found.values()].slice(0, DUPLICATES_SHOWN_MAX);
  if (first === undefined) return;
  const table = keyedTableOf(await db.admin.describeTable(name));
  const pairs = others.map((pair) => pair.map((key) => shownKey(table, key)).join(' and '));
  if (found.size > DUPLICATES_SHOWN_MAX) pairs.push('and more');
  const list = pairs.length === 0 ? '' : `Further duplicates are ${pairs.join('; ')}. `;
  throw withRemedy(new IndexEntries(table, index).duplicate(...first), list + remedyFor(name));
}

/**
 * Drops an index, and returns false if there was none. With `firstBuildIn`, it does so only if that
 * family holds the index's first, unfinished build.
 */
export function dropIndex(
  db: PortableConnection,
  name: string,
  index: string,
  firstBuildIn?: string,
): Promise<boolean> {
  return alterTypes(db.admin, name, async (table) => {
    const found = readIndexes(table).find((one) => one.name === index);
    const isMeant = (one: SavedIndex): boolean =>
      firstBuildIn === undefined || (one.family === firstBuildIn && isFirstBuild(table, one));
    if (found === undefined || !isMeant(found)) return { METADATA: {} };
    return withIndexes(table, { METADATA: {} }, { dropped: [index], isHBase: isOnHBase(db) });
  });
}

/**
 * Builds these indexes, or resumes their builds. A ready one is rebuilt in place, except on Apache
 * HBase. Throws as `finishBuilds` does.
 */
export async function resumeOrRebuild(
  db: PortableConnection,
  name: string,
  wanted: readonly SavedIndex[],
  onProgress?: OnProgress,
): Promise<void> {
  await beginBuilds(db, name, wanted);
  await buildEach(findIn(db, await db.admin.describeTable(name), name, wanted), (index) =>
    index.state === 'ready' && !isOnHBase(db)
      ? refresh(db, name, index, onProgress)
      : finishBuilds(db, name, [index], onProgress, 'command'),
  );
  const table = await db.admin.describeTable(name);
  for (const index of incompleteIndexesOf(table))
    if (wanted.some((one) => one.name === index.name)) await complete(db, table, index, onProgress);
}

/**
 * Gives an empty family to each of these indexes that must be built from the start. Throws
 * IllegalArgumentException if the store cannot keep one.
 */
export async function beginBuilds(
  db: PortableConnection,
  name: string,
  wanted: readonly SavedIndex[],
): Promise<void> {
  const isHBase = isOnHBase(db);
  await alterTypes(db.admin, name, async (table) => {
    const begun = findIn(db, table, name, wanted).filter(
      ({ state }) => state === 'unbuilt' || (state === 'ready' && isHBase),
    );
    if (begun.length === 0) return { METADATA: {} };
    requireIndexSupport(db, name);
    if (isHBase) refuseUnique(name, begun);
    return withIndexes(table, { METADATA: {} }, { rebuilt: begun.map((one) => one.name), isHBase });
  });
}

/** Returns these indexes as the descriptor has them. */
function findIn(
  db: PortableConnection,
  table: TableSchema,
  name: string,
  wanted: readonly SavedIndex[],
): SavedIndex[] {
  const known = KnownIndexes.of(db, name, table);
  return wanted.map((one) => known.entriesOf(one.name).index);
}

/** The indexes of a table that were not ready at the end of a copy. */
export interface CopiedIndexes {
  /** The table's indexes that were then built, if any. */
  readonly builtIndexes?: readonly string[];
  /** Those that were left unbuilt, if any. */
  readonly unbuiltIndexes?: readonly string[];
}

/**
 * Builds the indexes that are not ready, at the end of a command that has copied or repaired these
 * tables, and returns them by table. They stay unbuilt on Apache HBase, where a built one
 * refuses further imports. Throws as `finishBuilds` does, with the sentence `outcome` added.
 * Without `isStrict`, an index that refuses a value for a reason other than a duplicate is returned
 * as unbuilt instead.
 */
export async function buildUnready(
  db: PortableConnection,
  tables: readonly string[],
  work: { begin(what: string): void; check(): void },
  outcome: string,
  { isStrict = false }: { isStrict?: boolean } = {},
): Promise<Map<string, CopiedIndexes>> {
  const done = new Map<string, CopiedIndexes>();
  await buildEach(tables, async (table) => {
    const described = await db.admin.describeTable(table);
    const indexes = readIndexes(described).filter(({ state }) => state !== 'ready');
    const names = indexes.map(({ name }) => name);
    if (names.length === 0) return;
    const canBuild = described.enabled && !isOnHBase(db);
    const builtIndexes: string[] = [];
    await buildEach(canBuild ? indexes : [], async (index) => {
      try {
        await resumeOrRebuild(db, table, [index], () => {
          work.begin(`index ${index.name} of ${table}`);
          work.check();
        });
        builtIndexes.push(index.name);
      } catch (error) {
        if (isStrict || !(error instanceof IllegalArgumentException)) throw error;
      }
    });
    const unbuiltIndexes = names.filter((name) => !builtIndexes.includes(name));
    done.set(table, {
      ...(builtIndexes.length > 0 && { builtIndexes }),
      ...(unbuiltIndexes.length > 0 && { unbuiltIndexes }),
    });
  }).catch((error: unknown) => {
    throw isMisfit(error) ? withRemedy(error, outcome) : error;
  });
  return done;
}
