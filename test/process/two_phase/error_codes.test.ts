/**
 * Every error code, brought about through the API and through REST: what is thrown here and what is answered there
 * say the same, with the HTTP status, and whether to repeat.
 */
import { afterEach, describe, expect, test } from 'vitest';
import { ApiClient, RemoteTransactions } from '../../../src/client/http/index.ts';
import { openEmbedded } from '../../../src/embedded/index.ts';
import type { StoreConnection, StoreOptions } from '../../../src/embedded/index.ts';
import { StoreException, memoryEnv, realEnv } from '../../../src/io/index.ts';
import type { Env, FsOp, SimFs } from '../../../src/io/index.ts';
import {
  RegionTooBusyException,
  SnapshotTooOld,
  StoreClosedException,
} from '../../../src/base/model/index.ts';
import type { TransactionOptions, Transactions } from '../../../src/base/model/index.ts';
import { startServer } from '../../../src/server/index.ts';
import { shownError } from '../../../src/server/http/api/answers.ts';

type Route = 'API' | 'REST';

interface World {
  readonly via: Route;
  readonly verbs: Transactions;
  readonly connection: StoreConnection;
  readonly env: Env & { readonly fs: SimFs };
  readonly url: string;
}

interface Case {
  readonly code: string;
  /** Of REST. */
  readonly status: number;
  readonly retryable?: boolean;
  /** What the engine's own exceptions are called, where that is not the code. */
  readonly thrown?: string;
  readonly only?: Route;
  readonly options?: StoreOptions;
  /** Its last act is refused. */
  readonly act: (world: World) => Promise<unknown>;
}

const PUT = [{ put: 'r', values: { 'f:q': '1' } }];
const NAME = { label: 'a' };

async function begun(
  verbs: Transactions,
  options: Partial<TransactionOptions> = {},
): Promise<void> {
  await verbs.begin({ ...NAME, ...options });
  await verbs.load({ label: options.label ?? 'a' }, 0, PUT, { table: 't' });
}

async function prepared(
  verbs: Transactions,
  options: Partial<TransactionOptions> = {},
): Promise<void> {
  await begun(verbs, options);
  await verbs.prepare({ label: options.label ?? 'a' });
}

/** A body as it is, to the load of `a`. */
async function raw(
  url: string,
  body: string | Uint8Array<ArrayBuffer>,
  type: string,
): Promise<unknown> {
  const where = `${url}/api/transaction/load?label=a&table=t&seq=1`;
  return fetch(where, { method: 'POST', body, headers: { 'content-type': type } });
}

const isSync = ({ kind, path }: FsOp): boolean => kind === 'sync' && path.includes('/wal/');

const CASES: readonly Case[] = [
  { code: 'BAD_REQUEST', status: 400, act: ({ verbs }) => verbs.begin({ label: 'no blanks' }) },
  {
    code: 'BAD_LINE',
    status: 400,
    act: async ({ via, verbs, connection, url }) => {
      await begun(verbs);
      if (via === 'REST') return raw(url, '{"row":"cg==","put":}', 'application/x-ndjson');
      return connection.transactions.loadCells(NAME, 1, new Uint8Array(9), { table: 't' });
    },
  },
  {
    code: 'COUNT_MISMATCH',
    status: 400,
    act: async ({ verbs }) => {
      await begun(verbs);
      await verbs.prepare(NAME, { expect: { rows: 2 } });
    },
  },
  {
    code: 'UNSUPPORTED_IN_TRANSACTION',
    status: 400,
    act: async ({ via, verbs, url }) => {
      await begun(verbs);
      if (via === 'REST') return raw(url, '{"row":"cg==","increment":{"f:n":1}}', 'text/plain');
      return verbs.load(NAME, 1, [{ increment: 'r', amounts: { 'f:n': 1 } }] as never, {
        table: 't',
      });
    },
  },
  { code: 'TXN_NOT_FOUND', status: 404, act: ({ verbs }) => verbs.commit(NAME) },
  {
    code: 'FENCED',
    status: 409,
    act: async ({ verbs }) => {
      await verbs.fence('p');
      await verbs.fence('p');
      await verbs.begin({ ...NAME, producer: 'p', epoch: 1 });
    },
  },
  {
    code: 'LABEL_ALREADY_EXISTS',
    status: 409,
    act: async ({ verbs }) => {
      await begun(verbs);
      await verbs.begin(NAME);
    },
  },
  {
    code: 'NOT_PREPARED',
    status: 409,
    act: async ({ verbs }) => {
      await begun(verbs);
      await verbs.commit(NAME);
    },
  },
  {
    code: 'SEQ_CONFLICT',
    status: 409,
    act: async ({ verbs }) => {
      await begun(verbs);
      await verbs.load(NAME, 0, [...PUT, ...PUT], { table: 't' });
    },
  },
  {
    code: 'TXN_ABORTED',
    status: 409,
    act: async ({ verbs }) => {
      await begun(verbs);
      await verbs.rollback(NAME);
      await verbs.commit(NAME);
    },
  },
  {
    code: 'TXN_COMMITTED',
    status: 409,
    act: async ({ verbs }) => {
      await prepared(verbs);
      await verbs.commit(NAME);
      await verbs.rollback(NAME);
    },
  },
  {
    code: 'TXN_CONFLICT',
    status: 409,
    act: async ({ verbs, connection }) => {
      await begun(verbs, { isolation: 'snapshot' });
      await connection.table('t').put('r', { 'f:q': '2' });
      await verbs.prepare(NAME);
    },
  },
  {
    code: 'TXN_ID_MISMATCH',
    status: 409,
    act: async ({ verbs }) => {
      await begun(verbs);
      await verbs.prepare({ ...NAME, txnId: 1n });
    },
  },
  {
    code: 'TXN_SEALED',
    status: 409,
    act: async ({ verbs }) => {
      await prepared(verbs);
      await verbs.load(NAME, 1, PUT, { table: 't' });
    },
  },
  {
    code: 'REQUEST_TOO_LARGE',
    status: 413,
    options: { transactions: { txn_max_rows_per_request: 1 } },
    act: async ({ verbs }) => {
      await verbs.begin(NAME);
      await verbs.load(NAME, 0, [...PUT, ...PUT], { table: 't' });
    },
  },
  {
    code: 'TXN_TOO_LARGE',
    status: 413,
    options: { transactions: { txn_max_bytes: 10 } },
    act: ({ verbs }) => begun(verbs),
  },
  {
    code: 'WRONG_SERVER',
    status: 421,
    only: 'REST',
    act: ({ url }) => RemoteTransactions.connect(new ApiClient({ url, env: realEnv() }), 'other'),
  },
  {
    code: 'STAGING_FULL',
    status: 429,
    retryable: true,
    options: { transactions: { txn_max_staged_bytes: 100 } },
    act: async ({ verbs }) => {
      for (const label of 'abcdefgh') await begun(verbs, { label });
    },
  },
  {
    code: 'TOO_MANY_PREPARED',
    status: 429,
    retryable: true,
    options: { transactions: { txn_max_prepared: 1 } },
    act: async ({ verbs }) => {
      await prepared(verbs);
      await prepared(verbs, { label: 'b' });
    },
  },
  {
    code: 'TOO_MANY_TRANSACTIONS',
    status: 429,
    retryable: true,
    options: { transactions: { max_running_txn_num_per_db: 1 } },
    act: async ({ verbs }) => {
      await begun(verbs);
      await verbs.begin({ label: 'b' });
    },
  },
  {
    code: 'ROW_LOCKED',
    thrown: 'RowLockedByTransaction',
    status: 429,
    retryable: true,
    options: { transactions: { txn_intent_wait_ms: 0 } },
    act: async ({ verbs }) => {
      await prepared(verbs, { isolation: 'snapshot' });
      await prepared(verbs, { label: 'b' });
    },
  },
  {
    code: 'TXN_DATA_CORRUPT',
    status: 500,
    act: async ({ verbs, connection }) => {
      await prepared(verbs);
      for (const txn of connection.transactions.registry.all()) txn.corrupt = 'damaged';
      await verbs.commit(NAME);
    },
  },
  {
    code: 'DISK_FULL',
    thrown: 'DiskFullException',
    status: 500,
    retryable: true,
    options: { transactions: { txn_spill_bytes: 0 } },
    act: async ({ verbs, env }) => {
      await begun(verbs);
      env.fs.failWhen = ({ path }) => (path.endsWith('.staged') ? 'full' : null);
      await verbs.prepare(NAME);
    },
  },
  {
    code: 'OUTCOME_UNKNOWN',
    status: 503,
    retryable: true,
    act: async ({ verbs, env }) => {
      await prepared(verbs);
      env.fs.failWhen = (op) => (isSync(op) ? 'io' : null);
      await verbs.commit(NAME);
    },
  },
  {
    code: 'TSO_NOT_CALIBRATED',
    thrown: 'TsoNotCalibrated',
    status: 503,
    retryable: true,
    // Set back by more than the threshold since the last opening.
    options: { oracle: { tso_time_offset_debug_mode: -7_200_000 } },
    act: ({ verbs }) => verbs.begin(NAME),
  },
  {
    code: 'TSO_EXHAUSTED',
    thrown: 'TsoExhausted',
    status: 503,
    retryable: true,
    options: {
      oracle: { tso_max_get_retry_count: 1, enable_tso_forward_when_counter_full: false },
    },
    act: async ({ verbs, connection, env }) => {
      const { oracle } = connection.engine;
      // The clock stands still and the millisecond is used up.
      const nowMs = env.clock.nowMs() + 5;
      Object.assign(env.clock, { nowMs: () => nowMs });
      for (const count of [10_000, 1000, 100, 10, 1]) {
        let isRoom = true;
        while (isRoom) {
          isRoom = await oracle.allocate(count).then(
            () => true,
            () => false,
          );
        }
      }
      await verbs.begin(NAME);
    },
  },
  {
    code: 'TABLE_NOT_FOUND',
    thrown: 'TableNotFoundException',
    status: 404,
    act: async ({ verbs }) => {
      await verbs.begin(NAME);
      await verbs.load(NAME, 0, PUT, { table: 'none' });
    },
  },
  {
    code: 'NAMESPACE_NOT_FOUND',
    thrown: 'NamespaceNotFoundException',
    status: 404,
    act: ({ verbs }) => verbs.begin({ ...NAME, namespace: 'none' }),
  },
];

const closers: (() => Promise<unknown>)[] = [];
afterEach(async () => {
  for (const close of closers.splice(0).reverse()) await close();
});

/** The last answer that the server gave. */
interface Heard {
  status: number;
  body: Readonly<Record<string, unknown>>;
}

async function world(via: Route, options: StoreOptions, heard: Heard): Promise<World> {
  const real = memoryEnv();
  const fs = real.fs as SimFs;
  const env = { ...real, fs, clock: { ...bound(real) } };
  const first = await openEmbedded('/data', { env });
  await first.admin.createTable({ name: 't', families: ['f'] });
  await first.transactions.fence('somebody');
  await first.close();
  const connection = await openEmbedded('/data', { env, ...options });
  closers.push(() => connection.close());
  const server = await startServer({ connection, http: { port: 0 } });
  closers.push(() => server.close());
  const url = server.addresses.http!;
  const { fetch: usual } = globalThis;
  globalThis.fetch = async (...given) => {
    const response = await usual(...given);
    heard.status = response.status;
    heard.body = (await response.clone().json()) as Heard['body'];
    return response;
  };
  closers.push(async () => void (globalThis.fetch = usual));
  const client = new ApiClient({ url, env: realEnv() });
  const verbs = via === 'API' ? connection.transactions : await RemoteTransactions.connect(client);
  return { via, verbs, connection, env, url };
}

const bound = ({ clock }: Env): Env['clock'] => ({
  nowMs: () => clock.nowMs(),
  monotonicMs: () => clock.monotonicMs(),
});

describe.each(['API', 'REST'] as const)('through %s', (via) => {
  const cases = CASES.filter(({ only }) => only === undefined || only === via);
  test.each(cases.map((one) => [one.code, one] as const))('%s', async (code, one) => {
    const { act, status, retryable = false, thrown = code, options = {} } = one;
    const heard: Heard = { status: 0, body: {} };
    const made = await world(via, options, heard);
    const error: unknown = await act(made).then(
      () => null,
      (caught: unknown) => caught,
    );
    if (via === 'API') {
      expect(error).toBeInstanceOf(StoreException);
      expect(error).toMatchObject({ code: thrown, retryable });
      return;
    }
    expect(heard).toMatchObject({ status, body: { status: 'FAILED', error: code, retryable } });
    expect(String(heard.body['message'])).not.toBe('');
    // The client makes of it what was thrown in the server.
    if (error !== null) expect(error).toMatchObject({ code, retryable });
  });
});

test('codes that need much to come about have their statuses, too', () => {
  expect(shownError(new RegionTooBusyException('x'))).toMatchObject({
    status: 429,
    body: { error: 'REGION_TOO_BUSY', retryable: true },
  });
  expect(shownError(new StoreClosedException('x'))).toMatchObject({
    status: 503,
    body: { error: 'CLOSING', retryable: true },
  });
  expect(shownError(new SnapshotTooOld('x'))).toMatchObject({
    status: 410,
    body: { error: 'SNAPSHOT_TOO_OLD', retryable: false },
  });
  expect(shownError(new Error('x'))).toMatchObject({
    status: 500,
    body: { error: 'INTERNAL', retryable: true },
  });
});
