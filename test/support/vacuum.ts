/** A store with a deleted row, and a search of every file for its key and value. */
import type { StoreConnection, StoreOptions } from '../../src/embedded/index.ts';
import { simEnv } from '../../src/io/index.ts';
import type { SimEnv } from '../../src/io/index.ts';
import { openOn } from './transactions.ts';

export const KEY = 'SECRET-key';
export const VALUE = 'SECRET-value';
export const LIVE = ['a f:q=kept', 'z f:q=kept'];

/** Returns the files of the data folder that have the key or the value. */
export const filesWithSecret = (env: SimEnv): string[] =>
  env.fs
    .paths()
    .map((path) => `/${path}`)
    .filter((path) => path.startsWith('/data/'))
    .filter((path) => Buffer.from(env.fs.peek(path)).includes('SECRET'));

/** Runs `work` on a store whose table `t` has the rows LIVE and the secret row, in memory. */
export function withSecret(
  work: (db: StoreConnection, env: SimEnv, putTso: bigint) => Promise<void>,
  options: StoreOptions = {},
): Promise<void> {
  const env = simEnv({ seed: 1 });
  const run = async (): Promise<void> => {
    const db = await openOn(env, options);
    await db.admin.createTable({ name: 't', families: ['f', 'g'] });
    await db.admin.createTable({ name: 'other', families: ['f'] });
    for (const row of ['a', 'z']) await db.table('t').put(row, { 'f:q': 'kept' });
    await db.table('other').put('o', { 'f:q': 'old' });
    await work(db, env, await db.table('t').put(KEY, { 'f:q': VALUE }));
    await db.close();
  };
  return env.drive(run(), 10_000_000);
}
