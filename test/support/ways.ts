/** One store with table `t`, reached in each of the ways that a program can reach it. */
import { onTestFinished } from 'vitest';
import { connect, open, openShared, startServer } from '../../src/index.ts';
import { memoryEnv } from '../../src/io/index.ts';
import { scratchFolder } from './processes.ts';

export const WAYS = ['open', 'holder', 'shared', 'connect'] as const;

/** `native` is HBase's protocol. The connection is closed when the test ends. */
export async function reach(way: (typeof WAYS)[number] | 'native', caller: object = {}) {
  const closing = (resource) => (onTestFinished(() => resource.close()), resource);
  const isShared = way === 'holder' || way === 'shared';
  const folder = isShared ? scratchFolder() : '/data';
  const options = { logSegmentBytes: 65_536, ...caller };
  const store = closing(
    await (isShared ? openShared(folder, options) : open(folder, { ...options, env: memoryEnv() })),
  );
  await store.admin.createTable({ name: 't', families: ['f', 'g'] });
  if (way === 'open' || way === 'holder') return store;
  if (way === 'shared') return closing(await openShared(folder, caller));
  const server = closing(await startServer({ connection: store }));
  return closing(
    await connect(`hbase+rpc://${server.addresses.rpc}`, { native: way === 'native', ...caller }),
  );
}

/** Resolves to `done`, or to the code of the error. */
export const outcomeOf = (promise: Promise<unknown>): Promise<string> =>
  promise.then(
    () => 'done',
    (error) => error.code ?? error.name,
  );
