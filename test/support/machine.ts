/** Stores on a simulated machine, for the suites about users' disks and clocks. */
import { openEmbedded, type StoreConnection, type StoreOptions } from '../../src/embedded/index.ts';
import type { Env, SimEnv } from '../../src/io/index.ts';

/** Opens a store with small log segments. */
export const openOn = (env: Env, options: StoreOptions = {}, dir = '/db') =>
  openEmbedded(dir, { env, blockingSync: false, logSegmentBytes: 65_536, ...options });

/** Drives the machine through `work`. */
export const on = <T>(env: SimEnv, work: () => Promise<T>): Promise<T> => env.drive(work());

/** Opens the store in /db, runs `work` and closes it. */
export function session<T>(
  env: SimEnv,
  work: (db: StoreConnection) => Promise<T>,
  options: StoreOptions = {},
): Promise<T> {
  return on(env, async () => {
    await using db = await openOn(env, options);
    return await work(db);
  });
}

/** Creates table `name` with family f and the row r. */
export async function createFilled(db: StoreConnection, name = 't', family = {}): Promise<void> {
  await db.admin.createTable({ name, families: [{ name: 'f', ...family }] });
  await db.table(name).put('r', { 'f:q': name });
}

/** Returns the first thousand rows of a table, as `row=value,value`. */
export async function rowsOf(db: StoreConnection, table = 't'): Promise<string[]> {
  const rows = await db.table(table).scan().nextBatch(1000);
  return rows.map(
    ({ rowText, cells }) =>
      `${rowText}=${cells.map(({ value }) => Buffer.from(value).toString()).join()}`,
  );
}
