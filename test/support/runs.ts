/** A store as a command opens it, in which 64 KiB are a large load, and a declared table for it. */
import { type StoreConnection, type StoreOptions, openStore } from '../../src/embedded/index.ts';
import { codecs, declareTable } from '../../src/index.ts';
import type { SimEnv } from '../../src/io/index.ts';

/** Opens the store in `dir` as `cellar import` does, runs `work` and closes it. */
export function command<T>(
  env: SimEnv,
  work: (db: StoreConnection) => Promise<T>,
  options: StoreOptions = {},
  dir = '/db',
): Promise<T> {
  const run = async () => {
    const all = { env, blockingSync: false, logSegmentBytes: 65_536, ...options };
    await using db = await openStore(dir, all, 'tool');
    return await work(db);
  };
  return env.drive(run());
}

/** Returns whether table t has files that were written directly. */
export const hasLoadFiles = ({ engine }: StoreConnection) =>
  engine.describeFiles('t').some(({ flags }) => flags.includes('bulk'));

const FIELDS = { email: codecs.text, city: codecs.int, note: codecs.text };
const INDEXES = { byEmail: { on: ['email'], unique: true }, byCity: { on: ['city'] } } as const;

/** Declares table t. The types always know its indexes. */
export const declarePeople = (db: StoreConnection, isIndexed: boolean, more: object = {}) =>
  declareTable(db, {
    name: 't',
    fields: FIELDS,
    indexes: (isIndexed ? INDEXES : {}) as typeof INDEXES,
    ...more,
  });

/** Leaves a raw export of so many people in /export. */
export function exportPeople(env: SimEnv, count: number, noteLength = 1000) {
  const work = async (db: StoreConnection) => {
    const people = await declarePeople(db, false);
    const note = 'n'.repeat(noteLength);
    const put = (i: number) => people.put(`p${i}`, { email: `${i}@x`, city: i % 7, note });
    await Promise.all(Array.from({ length: count }, (_, i) => put(i)));
    await db.backups.export(['t'], '/export', { raw: true });
  };
  return command(env, work, {}, '/source');
}

/** Returns the kinds of the feed's events for table t after `from`. */
export async function feedKinds(db: StoreConnection, from: bigint) {
  const kinds = new Set<string>();
  for await (const { kind } of db.changes({ from, tables: ['t'], follow: false })) kinds.add(kind);
  return [...kinds].filter((kind) => kind !== 'watermark');
}
