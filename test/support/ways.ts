/** One store with table `t`, reached in each of the ways that a program can reach it. */
import { onTestFinished } from 'vitest';
import { BackendTable } from '../../src/base/calls/index.ts';
import { connect, open, openShared, startServer } from '../../src/index.ts';
import { memoryEnv } from '../../src/io/index.ts';
import { scratchFolder } from './processes.ts';

export const WAYS = ['open', 'holder', 'shared', 'connect'] as const;

type Way = (typeof WAYS)[number] | 'native';

/** `native` is HBase's protocol. The connection is closed when the test ends. */
export const reach = async (way: Way, caller: object = {}) => (await reachStore(way, caller)).db;

/** As `reach`, but also returns the store behind the connection. */
export async function reachStore(way: Way, caller: object = {}) {
  const closing = (resource) => (onTestFinished(() => resource.close()), resource);
  const isShared = way === 'holder' || way === 'shared';
  const folder = isShared ? scratchFolder() : '/data';
  const options = { logSegmentBytes: 65_536, ...caller };
  const store = closing(
    await (isShared ? openShared(folder, options) : open(folder, { ...options, env: memoryEnv() })),
  );
  await store.admin.createTable({ name: 't', families: ['f', 'g'] });
  if (way === 'open' || way === 'holder') return { db: store, store };
  if (way === 'shared') return { db: closing(await openShared(folder, caller)), store };
  const server = closing(await startServer({ connection: store }));
  const url = `hbase+rpc://${server.addresses.rpc}`;
  return { db: closing(await connect(url, { native: way === 'native', ...caller })), store };
}

/** Resolves to `done`, or to the code of the error. */
export const outcomeOf = (promise: Promise<unknown>): Promise<string> =>
  promise.then(
    () => 'done',
    (error) => error.code ?? error.name,
  );

/** Returns the target of a transaction on the first region of a table, which may be typed. */
export const firstRegion = async (table) => ({
  region: (await BackendTable.own(table.raw ?? table).backend.regions())[0].encodedName,
});

/** Runs a transaction on the table's first region. */
export const transactRegion = async (table, work) => table.transact(await firstRegion(table), work);
