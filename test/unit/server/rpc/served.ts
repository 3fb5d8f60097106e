/** A server for one test: a table `t` of one region, and a client of it. */
import { openEmbedded } from '../../../../src/embedded/index.ts';
import type { StoreConnection, StoreOptions } from '../../../../src/embedded/index.ts';
import { memoryEnv } from '../../../../src/io/index.ts';
import { startServer } from '../../../../src/server/index.ts';
import type { RpcLimits } from '../../../../src/server/index.ts';
import { FrameClient, RemoteError } from './frame_client.ts';
import type { FrameClientOptions } from './frame_client.ts';

export interface Served extends AsyncDisposable {
  readonly store: StoreConnection;
  readonly client: FrameClient;
  readonly address: string;
  /** Of the region. */
  readonly name: Uint8Array;
}

export interface ServedOptions {
  readonly store?: StoreOptions;
  readonly limits?: Partial<RpcLimits>;
  readonly client?: FrameClientOptions;
}

/** The store has a log, on a disk in memory. Family `f` keeps three versions. */
export async function served(options: ServedOptions = {}): Promise<Served> {
  const store = await openEmbedded('/data', {
    env: memoryEnv(),
    logSegmentBytes: 65_536,
    ...options.store,
  });
  await store.admin.createTable({ name: 't', families: [{ name: 'f', VERSIONS: 3 }, 'g'] });
  const rpc = { port: 0, limits: options.limits ?? {} };
  const server = await startServer({ connection: store, rpc });
  const address = server.addresses.rpc!;
  const client = await FrameClient.connect(address, options.client);
  return {
    store,
    client,
    address,
    name: (await store.regions('t'))[0]!.name,
    [Symbol.asyncDispose]: async () => {
      client.close();
      await server.close();
      await store.close();
    },
  };
}

/** The simple name of the exception that a call is answered with; `answered` if there is none. */
export async function outcomeOf(answer: Promise<unknown>): Promise<string> {
  try {
    await answer;
    return 'answered';
  } catch (error) {
    if (error instanceof RemoteError) return error.className;
    throw error;
  }
}
