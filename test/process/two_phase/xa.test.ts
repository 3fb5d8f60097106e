/** XA: every verb in every state, the same through the API and through `/api/xa/*`; recovery; every code with its HTTP status. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, describe, expect, test } from 'vitest';
import { openEmbedded } from '../../../src/embedded/index.ts';
import type { StoreConnection, StoreOptions } from '../../../src/embedded/index.ts';
import { memoryEnv } from '../../../src/io/index.ts';
import {
  TransactionException,
  TsoNotCalibrated,
  XaException,
} from '../../../src/base/model/index.ts';
import type { XaCode, XaResource, Xid } from '../../../src/base/model/index.ts';
import { startServer } from '../../../src/server/index.ts';
import { xaExceptionOf } from '../../../src/core/two_phase/xa.ts';

type State =
  | 'none'
  | 'ACTIVE'
  | 'IDLE'
  | 'PREPARED'
  | 'COMMITTED'
  | 'ABORTED'
  | 'TIMED OUT'
  | 'RDONLY';

const STATES: readonly State[] = [
  'none',
  'ACTIVE',
  'IDLE',
  'PREPARED',
  'COMMITTED',
  'ABORTED',
  'TIMED OUT',
  'RDONLY',
];

/** What each verb answers in each state, in the order of `STATES`: OK, with what it says of the outcome, or the code. */
const TABLE: Readonly<Record<string, readonly string[]>> = {
  start: ['OK', ...Array<string>(4).fill('XAER_DUPID'), 'OK', 'OK', 'OK'],
  load: [
    'XAER_NOTA',
    'OK',
    ...Array<string>(3).fill('XAER_PROTO'),
    'XA_RBROLLBACK',
    'XA_RBTIMEOUT',
    'XA_RBROLLBACK',
  ],
  end: [
    'XAER_NOTA',
    'OK',
    ...Array<string>(3).fill('XAER_PROTO'),
    'XA_RBROLLBACK',
    'XA_RBTIMEOUT',
    'XA_RBROLLBACK',
  ],
  resume: [
    'XAER_NOTA',
    'XAER_PROTO',
    'OK',
    ...Array<string>(2).fill('XAER_PROTO'),
    'XA_RBROLLBACK',
    'XA_RBTIMEOUT',
    'XA_RBROLLBACK',
  ],
  prepare: [
    'XAER_NOTA',
    'XAER_PROTO',
    'OK XA_OK',
    'OK XA_OK',
    'OK XA_OK',
    'XA_RBROLLBACK',
    'XA_RBTIMEOUT',
    'OK XA_RDONLY',
  ],
  commit: [
    'XAER_NOTA',
    'XAER_PROTO',
    'XAER_PROTO',
    'OK',
    'OK already',
    'XA_RBROLLBACK',
    'XA_RBTIMEOUT',
    'OK already',
  ],
  onePhase: [
    'XAER_NOTA',
    'XAER_PROTO',
    'OK',
    'OK',
    'OK already',
    'XA_RBROLLBACK',
    'XA_RBTIMEOUT',
    'OK already',
  ],
  rollback: ['XAER_NOTA', 'OK', 'OK', 'OK', 'XAER_PROTO', 'OK', 'OK', 'OK'],
  forget: ['XAER_NOTA', ...Array<string>(3).fill('XAER_PROTO'), 'OK', 'OK', 'OK', 'OK'],
  recover: ['no', 'no', 'no', 'listed', 'no', 'no', 'no', 'no'],
};

/** HTTP's status of each code. */
const HTTP_STATUS: Readonly<Record<XaCode, number>> = {
  XAER_DUPID: 409,
  XAER_INVAL: 400,
  XAER_NOTA: 404,
  XAER_PROTO: 409,
  XAER_RMERR: 500,
  XAER_RMFAIL: 503,
  XA_HEURCOM: 409,
  XA_HEURRB: 409,
  XA_RBROLLBACK: 409,
  XA_RBTIMEOUT: 409,
};

const PUT = [{ put: 'r', values: { 'f:q': '1' } }];
const TEXT = '{"row":"r","put":{"f:q":"1"}}';

type Json = Readonly<Record<string, unknown>>;

/** The verbs of the table, through the API or HTTP. Refused ones reject with XaException. */
interface Resource {
  start(xid: Xid, timeoutMs?: number): Promise<unknown>;
  end(xid: Xid, resume: boolean): Promise<unknown>;
  load(xid: Xid, seq: number): Promise<unknown>;
  prepare(xid: Xid): Promise<string>;
  commit(xid: Xid, onePhase: boolean): Promise<{ readonly already: boolean }>;
  rollback(xid: Xid): Promise<unknown>;
  forget(xid: Xid): Promise<unknown>;
  recover(prefix: string): Promise<readonly Xid[]>;
}

const apiResource = (xa: XaResource): Resource => ({
  start: (xid, timeoutMs) => xa.start(xid, timeoutMs === undefined ? {} : { timeoutMs }),
  end: (xid, resume) => xa.end(xid, { resume }),
  load: (xid, seq) => xa.load(xid, seq, PUT, { table: 't' }),
  prepare: (xid) => xa.prepare(xid),
  commit: (xid, onePhase) => xa.commit(xid, { onePhase }),
  rollback: (xid) => xa.rollback(xid),
  forget: (xid) => xa.forget(xid),
  recover: async (prefix) => (await xa.recover({ prefix })).map(({ xid }) => xid),
});

/** Calls by HTTP; each refusal has the status of its code. */
async function call(url: string, method: 'GET' | 'POST', body?: string): Promise<Json> {
  const response = await fetch(url, { method, ...(body === undefined ? {} : { body }) });
  const json = (await response.json()) as Json;
  if (response.ok) {
    expect(json).toMatchObject({
      status: 'OK',
      xa: expect.stringMatching(/^XA_(OK|RDONLY)$/) as string,
    });
    return json;
  }
  const code = json['error'] as XaCode;
  expect([code, response.status]).toEqual([code, HTTP_STATUS[code]]);
  expect(json).toMatchObject({ status: 'FAILED', retryable: code === 'XAER_RMFAIL' });
  throw new XaException(code, String(json['message']));
}

function httpResource(url: string): Resource {
  const verb = (name: string, xid: Xid, more: Json = {}): Promise<Json> =>
    call(`${url}/api/xa/${name}`, 'POST', JSON.stringify({ xid, ...more }));
  return {
    start: (xid, timeoutMs) =>
      verb('start', xid, timeoutMs === undefined ? {} : { timeout: timeoutMs / 1000 }),
    end: (xid, resume) => verb('end', xid, { resume }),
    load: ({ format, gtrid, bqual }, seq) => {
      const query = `format=${format}&gtrid=${gtrid}&bqual=${bqual}&table=t&seq=${seq}&encoding=utf8`;
      return call(`${url}/api/xa/load?${query}`, 'POST', TEXT);
    },
    prepare: async (xid) => String((await verb('prepare', xid))['xa']),
    commit: async (xid, onephase) => ({
      already: (await verb('commit', xid, { onephase }))['already'] === true,
    }),
    rollback: (xid) => verb('rollback', xid),
    forget: (xid) => verb('forget', xid),
    recover: async (prefix) =>
      (await call(`${url}/api/xa/recover?prefix=${prefix}`, 'GET'))['xids'] as Xid[],
  };
}

const closers: (() => Promise<unknown>)[] = [];
afterEach(async () => {
  for (const close of closers.splice(0).reverse()) await close();
});

interface Started {
  readonly connection: StoreConnection;
  readonly resource: Resource;
  readonly url: string;
}

async function start(which: string, options: StoreOptions = {}, dir?: string): Promise<Started> {
  const env = dir === undefined ? { env: memoryEnv(), inMemory: true } : {};
  const connection = await openEmbedded(dir, { ...env, ...options });
  closers.push(() => connection.close());
  if (!(await connection.admin.tableExists('t'))) {
    await connection.admin.createTable({ name: 't', families: ['f'] });
  }
  const server = await startServer({ connection, http: { port: 0 } });
  closers.push(() => server.close());
  const url = server.addresses.http!;
  return {
    connection,
    url,
    resource: which === 'API' ? apiResource(connection.xa) : httpResource(url),
  };
}

async function bring({ connection, resource }: Started, xid: Xid, state: State): Promise<void> {
  if (state === 'none') return;
  await resource.start(xid, state === 'TIMED OUT' ? 0 : undefined);
  if (state === 'TIMED OUT') {
    await connection.transactions.expiry.tick();
    return;
  }
  if (state !== 'RDONLY') await resource.load(xid, 0);
  if (state === 'ACTIVE') return;
  if (state === 'ABORTED') return void (await resource.rollback(xid));
  await resource.end(xid, false);
  if (state === 'IDLE') return;
  await resource.prepare(xid);
  if (state === 'COMMITTED') await resource.commit(xid, false);
}

async function outcome(resource: Resource, verb: string, xid: Xid): Promise<string> {
  try {
    switch (verb) {
      case 'start':
        return (await resource.start(xid), 'OK');
      case 'load':
        return (await resource.load(xid, 1), 'OK');
      case 'end':
      case 'resume':
        return (await resource.end(xid, verb === 'resume'), 'OK');
      case 'prepare':
        return `OK ${await resource.prepare(xid)}`;
      case 'commit':
      case 'onePhase': {
        const { already } = await resource.commit(xid, verb === 'onePhase');
        return already ? 'OK already' : 'OK';
      }
      case 'rollback':
        return (await resource.rollback(xid), 'OK');
      case 'forget':
        return (await resource.forget(xid), 'OK');
      default: {
        const found = await resource.recover(xid.gtrid);
        return found.some(({ bqual }) => bqual === xid.bqual) ? 'listed' : 'no';
      }
    }
  } catch (error) {
    if (error instanceof XaException) return error.code;
    throw error;
  }
}

describe.each(['API', 'HTTP'])('through %s', (which) => {
  test.each(Object.keys(TABLE))('%s in every state', async (verb) => {
    const started = await start(which);
    const gtrid = Buffer.from(verb).toString('hex');
    for (const [i, state] of STATES.entries()) {
      const xid: Xid = { format: 1, gtrid, bqual: `0${i}` };
      await bring(started, xid, state);
      expect([state, await outcome(started.resource, verb, xid)]).toEqual([state, TABLE[verb]![i]]);
    }
  });

  test('what is taken up again takes loads again; what is forgotten is unknown', async () => {
    const { resource, connection } = await start(which);
    const xid: Xid = { format: 2, gtrid: 'aa', bqual: '' };
    await resource.start(xid);
    await resource.load(xid, 0);
    await resource.end(xid, false);
    expect(await outcome(resource, 'load', xid)).toBe('XAER_PROTO');
    await resource.end(xid, true);
    await resource.load(xid, 1);
    await resource.end(xid, false);
    expect(await connection.table('t').exists('r')).toBe(false);
    expect(await outcome(resource, 'onePhase', xid)).toBe('OK');
    expect(await connection.table('t').exists('r')).toBe(true);
    await resource.forget(xid);
    for (const verb of ['commit', 'forget', 'rollback', 'prepare']) {
      expect(await outcome(resource, verb, xid)).toBe('XAER_NOTA');
    }
    expect(await outcome(resource, 'start', xid)).toBe('OK');
  });

  test.each([-2, -(2 ** 31), 0, 2 ** 31 - 1])('format %d is no null xid', async (format) => {
    const started = await start(which);
    const xid: Xid = { format, gtrid: 'aa', bqual: '' };
    await bring(started, xid, 'PREPARED');
    expect(await started.resource.recover('')).toEqual([xid]);
    expect(await outcome(started.resource, 'commit', xid)).toBe('OK');
  });

  test('every code', async () => {
    const started = await start(which, { transactions: { max_running_txn_num_per_db: 4 } });
    const { resource, connection } = started;
    const xidOf = (bqual: string): Xid => ({ format: 3, gtrid: 'c0de', bqual });
    const seen = new Set<string>();
    const expectCode = async (verb: string, xid: Xid, code: XaCode): Promise<void> => {
      expect(await outcome(resource, verb, xid)).toBe(code);
      seen.add(code);
    };
    await expectCode('commit', xidOf('00'), 'XAER_NOTA');
    await expectCode('start', { format: 3, gtrid: 'xyz', bqual: '' }, 'XAER_INVAL');
    await expectCode('start', { format: 3, gtrid: '00'.repeat(65), bqual: '' }, 'XAER_INVAL');
    await expectCode('start', { format: -1, gtrid: '00', bqual: '' }, 'XAER_INVAL');
    await resource.start(xidOf('01'));
    await expectCode('start', xidOf('01'), 'XAER_DUPID');
    await expectCode('prepare', xidOf('01'), 'XAER_PROTO');
    await bring(started, xidOf('02'), 'ABORTED');
    await expectCode('commit', xidOf('02'), 'XA_RBROLLBACK');
    await bring(started, xidOf('03'), 'TIMED OUT');
    await expectCode('end', xidOf('03'), 'XA_RBTIMEOUT');
    await bring(started, xidOf('0a'), 'PREPARED');
    await connection.transactions.rollback({ label: 'xa:3:c0de:0a' });
    await expectCode('commit', xidOf('0a'), 'XA_HEURRB');
    await bring(started, xidOf('0b'), 'PREPARED');
    await connection.transactions.commit({ label: 'xa:3:c0de:0b' });
    await expectCode('rollback', xidOf('0b'), 'XA_HEURCOM');
    await bring(started, xidOf('04'), 'PREPARED');
    const [txn] = [...connection.transactions.registry.all()].filter(
      ({ state }) => state === 'PREPARED',
    );
    txn!.corrupt = 'its cells are damaged';
    await expectCode('commit', xidOf('04'), 'XAER_RMERR');
    await bring(started, xidOf('05'), 'ACTIVE');
    await bring(started, xidOf('06'), 'ACTIVE');
    await expectCode('start', xidOf('07'), 'XAER_RMFAIL');
    expect([...seen].sort()).toEqual(Object.keys(HTTP_STATUS).sort());
  });

  test('recover is complete and paged, also right after a restart', async () => {
    const top = mkdtempSync(path.join(tmpdir(), 'cellar-xa-'));
    closers.push(async () => rmSync(top, { recursive: true }));
    const dir = path.join(top, 'data');
    const first = await start(which, {}, dir);
    const xids = Array.from({ length: 7 }, (_, i): Xid => ({
      format: 9,
      gtrid: i < 5 ? '0a0b' : '0c',
      bqual: `0${i}`,
    }));
    for (const xid of xids) await bring(first, xid, 'PREPARED');
    // Of no xid, and of another namespace: they are none of XA's.
    await first.connection.transactions.begin({ label: 'other' });
    for (const close of closers.splice(1).reverse()) await close();
    const { resource, url, connection } = await start(which, {}, dir);
    expect(await resource.recover('')).toEqual(xids);
    expect(await resource.recover('0A0b')).toEqual(xids.slice(0, 5));
    expect(await resource.recover('0c')).toEqual(xids.slice(5));
    expect(await resource.recover('ff')).toEqual([]);
    const paged: Xid[] = [];
    if (which === 'API') {
      for (let after = 0n; ;) {
        const page = await connection.xa.recover({ prefix: '0a', limit: 2, after });
        paged.push(...page.map(({ xid }) => xid));
        if (page.length < 2) break;
        after = page.at(-1)!.txnId;
      }
    } else {
      for (let after: string | undefined = '0'; after !== undefined;) {
        const where = `${url}/api/xa/recover?prefix=0a&limit=2&after=${after}`;
        const page = await call(where, 'GET');
        paged.push(...(page['xids'] as Xid[]));
        after = page['next_after'] as string | undefined;
      }
    }
    expect(paged).toEqual(xids.slice(0, 5));
    for (const xid of xids) expect(await outcome(resource, 'commit', xid)).toBe('OK');
    expect(await resource.recover('')).toEqual([]);
  });
});

test('HTTP: what is no request of a verb is XAER_INVAL, another server’s is 421', async () => {
  const { url, connection } = await start('HTTP', {
    transactions: { txn_max_request_bytes: 1000, txn_max_rows_per_request: 3 },
  });
  const post = async (where: string, body: string): Promise<[number, unknown]> => {
    const response = await fetch(`${url}/api/xa/${where}`, { method: 'POST', body });
    return [response.status, ((await response.json()) as Json)['error']];
  };
  for (const body of ['{', '[]', '{}', '{"xid":7}', '{"xid":{"format":1,"gtrid":[]}}']) {
    expect(await post('start', body)).toEqual([400, 'XAER_INVAL']);
  }
  const xid = { format: 1, gtrid: 'aa', bqual: '' };
  expect(await post('start', JSON.stringify({ xid, namespace: 'default' }))).toEqual([
    400,
    'XAER_INVAL',
  ]);
  await connection.xa.start(xid);
  const load = 'load?format=1&gtrid=aa&bqual=&table=t&encoding=utf8';
  const bodies = [
    'no JSON',
    `${TEXT}\n`.repeat(4),
    'x'.repeat(4000),
    '{"row":"r","put":{"z:q":"1"}}',
  ];
  for (const body of bodies) expect(await post(load, body)).toEqual([400, 'XAER_INVAL']);
  expect(await post(`${load}&seq=x`, TEXT)).toEqual([400, 'XAER_INVAL']);
  expect(await post('end', JSON.stringify({ xid, server_id: 'other' }))).toEqual([
    421,
    'WRONG_SERVER',
  ]);
  // None of it has left anything.
  expect(await connection.transactions.list()).toMatchObject([{ state: 'OPEN', rows: 0 }]);
});

test('XA’s words for what is wrong with the store or the request', () => {
  const wordOf = (error: unknown): string => xaExceptionOf(error).code;
  expect(wordOf(new TransactionException('OUTCOME_UNKNOWN', ''))).toBe('XAER_RMFAIL');
  expect(wordOf(new TsoNotCalibrated(''))).toBe('XAER_RMFAIL');
  expect(wordOf(new TransactionException('TXN_DATA_CORRUPT', ''))).toBe('XAER_RMERR');
  expect(wordOf(new RangeError(''))).toBe('XAER_RMERR');
  expect(wordOf(new TransactionException('BAD_REQUEST', ''))).toBe('XAER_INVAL');
  expect(wordOf(new TransactionException('FENCED', ''))).toBe('XA_RBROLLBACK');
});
