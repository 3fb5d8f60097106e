/** Builds, rebuilds, drops and verifies the indexes of a table, on every kind of connection. */
import { equalBytes } from '../../cell/index.ts';
import {
  DuplicateValueException,
  IllegalArgumentException,
  IndexEntries,
  IndexNotReadyException,
} from '../../model/index.ts';
import { alterTypes, isOnHBase, readIndexes, withRemedy } from '../../model/index.ts';
import type { FillStep, IndexHost, IndexProgress, PortableConnection } from '../../model/index.ts';
import type { Result, SavedIndex, SteadyReads, Table } from '../../model/index.ts';
import { fillOnHBase } from './hbase_indexes.ts';
import { refuseUnique, withIndexes } from './index_declaration.ts';
import { openReads } from './index_view.ts';
import { KnownIndexes, isNativeToCellar } from './known_indexes.ts';

const VERIFY_ROWS = 1000;

/** Called after each step. It may throw to stop the work; a build can be resumed then. */
export type OnProgress = ((progress: IndexProgress) => void) | undefined;

const hostOf = (db: PortableConnection, table: string): IndexHost =>
  db.table(table) as unknown as IndexHost;

/** Throws IllegalArgumentException unless the store maintains indexes, as releases up to 0.4.0 do not. */
export async function requireIndexSupport(db: PortableConnection, table: string): Promise<void> {
  if (isNativeToCellar(db)) {
    throw new IllegalArgumentException(
      `Cannot give table ${table} an index through HBase's protocol: connect to Cellar without the option native`,
    );
  }
  if (isOnHBase(db) || (await knowsIndexes(db, table))) return;
  throw new IllegalArgumentException(
    `Cannot give table ${table} an index: its server, or the holder of its folder, is of an earlier release. Upgrade that first`,
  );
}

/** Returns whether the Cellar store of a connection is of a release that has indexes. */
export async function knowsIndexes(db: PortableConnection, table: string): Promise<boolean> {
  try {
    await hostOf(db, table).fillIndex('');
    return true;
  } catch (error) {
    if (error instanceof IllegalArgumentException && error.message.includes('fillIndex'))
      return false;
    throw error;
  }
}

/**
 * Fills the indexes that are being built, from their saved positions. Throws DuplicateValueException
 * or IllegalArgumentException if the records do not fit one. A declaration then drops it, since it
 * can declare it again. A command has no declaration, so it leaves the build to be resumed.
 */
export async function finishBuilds(
  db: PortableConnection,
  table: string,
  indexes: readonly SavedIndex[],
  onProgress: OnProgress,
  caller: 'declaration' | 'command',
): Promise<void> {
  for (const index of indexes.filter(({ state }) => state === 'building')) {
    const fill = isOnHBase(db)
      ? (): Promise<FillStep | null> => fillOnHBase(db, table, new IndexEntries(index))
      : (): Promise<FillStep | null> => hostOf(db, table).fillIndex(index.family);
    const giveUp = async (error: unknown): Promise<never> => {
      const isDuplicate = error instanceof DuplicateValueException;
      if (!isDuplicate && !(error instanceof IllegalArgumentException)) throw error;
      if (caller === 'declaration') await dropIndex(db, table, index.name, index.id);
      const remedy =
        caller === 'declaration'
          ? 'The index was dropped: correct the records, and declare it again'
          : `Correct the records, and run cellar index ${table} --rebuild`;
      if (isDuplicate) throw withRemedy(error, remedy);
      throw new IllegalArgumentException(`${error.message}. ${remedy}`, { cause: error });
    };
    for (let records = 0, isDone = false; !isDone;) {
      const step = await fill().catch(giveUp);
      if (step === null) break;
      ({ isDone } = step);
      onProgress?.({ index: index.name, records: (records += step.rows), isDone });
    }
  }
}

/** Drops an index, if it has this id or none is given. Returns false if there was none. */
export function dropIndex(
  db: PortableConnection,
  name: string,
  index: string,
  id?: string,
): Promise<boolean> {
  return alterTypes(db.admin, name, async (table) => {
    const found = readIndexes(table).find((one) => one.name === index && one.id === (id ?? one.id));
    if (found === undefined) return { METADATA: {} };
    return withIndexes(table, { METADATA: {} }, { dropped: [index], isHBase: isOnHBase(db) });
  });
}

/** Resumes the builds of these indexes, and builds the others from the start. Throws as `finishBuilds` does. */
export async function resumeOrRebuild(
  db: PortableConnection,
  name: string,
  wanted: readonly SavedIndex[],
  onProgress?: OnProgress,
): Promise<void> {
  await finishBuilds(db, name, wanted, onProgress, 'command');
  const rebuilt = wanted.filter(({ state }) => state !== 'building').map((one) => one.name);
  if (rebuilt.length === 0) return;
  await requireIndexSupport(db, name);
  const isHBase = isOnHBase(db);
  await alterTypes(db.admin, name, async (table) => {
    const known = KnownIndexes.of(db, name, table);
    const indexes = rebuilt.map((one) => known.entriesOf(one).index);
    if (isHBase) refuseUnique(name, indexes);
    return withIndexes(table, { METADATA: {} }, { rebuilt, isHBase });
  });
  const saved = readIndexes(await db.admin.describeTable(name));
  await finishBuilds(
    db,
    name,
    saved.filter((one) => rebuilt.includes(one.name)),
    onProgress,
    'command',
  );
}

export interface IndexReport {
  /** The rows that have all fields of the index. */
  readonly records: number;
  /** Those among them that lack their entry. Reads through the index would miss them. */
  readonly missing: number;
  /** The entries that no record needs. Reads ignore them. */
  readonly stale: number;
}

/** Compares an index with its records, at one read point if the store has one. */
export async function verifyIndex(
  db: PortableConnection,
  table: string,
  name: string,
  onProgress?: OnProgress,
): Promise<IndexReport> {
  const entries = KnownIndexes.of(db, table, await db.admin.describeTable(table)).entriesOf(name);
  if (entries.index.state !== 'ready')
    throw new IndexNotReadyException(
      `Cannot verify index ${name} of table ${table}: it is ${entries.index.state}`,
    );
  const reads = await openReads(db.table(table) as Table, undefined);
  try {
    let [records, missing, found] = [0, 0, 0];
    const columns = entries.columns.map((column) => column.name);
    for await (const page of pagesOf(reads, { columns })) {
      const whole = page.filter((record) => entries.rowOfRecord(record) !== null);
      let lacking = await withoutEntry(reads, entries, whole);
      // On Apache HBase, a writer may have moved an entry since the scan.
      if (lacking.length > 0) {
        const again = await reads.getMany(
          lacking.map(({ row }) => row),
          { columns },
        );
        lacking = await withoutEntry(
          reads,
          entries,
          again.filter((record) => record !== null),
        );
      }
      records += whole.length;
      missing += lacking.length;
      onProgress?.({ index: name, records, isDone: false });
    }
    const all = { ...entries.read, prefix: entries.startOf([]) };
    for await (const page of pagesOf(reads, all)) for (const entry of page) found += entry.size;
    return { records, missing, stale: Math.max(0, found - records + missing) };
  } finally {
    reads.release();
  }
}

async function* pagesOf(reads: SteadyReads, options: object): AsyncGenerator<Result[]> {
  for (let start: Uint8Array | string = ''; ;) {
    const page: Result[] = await reads.scan({
      ...options,
      start,
      startInclusive: false,
      limit: VERIFY_ROWS,
    });
    yield page;
    if (page.length < VERIFY_ROWS) return;
    start = page.at(-1)!.row;
  }
}

async function withoutEntry(
  reads: SteadyReads,
  entries: IndexEntries,
  all: readonly Result[],
): Promise<Result[]> {
  const records = all.filter((record) => entries.rowOfRecord(record) !== null);
  const found = await reads.getMany(
    records.map((record) => entries.rowOfRecord(record)!),
    entries.read,
  );
  return records.filter(
    ({ row }, i) => found[i]?.cells.some(({ value }) => equalBytes(value, row)) !== true,
  );
}
