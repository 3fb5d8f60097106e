/** What `connect()` does with bad input, lost responses and broken connections. */
import { createServer } from 'node:net';
import { describe, expect, test } from 'vitest';
import { connect, parseClusterUrl } from '../../../src/client/index.ts';
import { throttleMs } from '../../../src/client/rpc/session.ts';
import { startServer } from '../../../src/index.ts';
import { listen, proxiedServer } from '../../support/proxy.ts';
import { transactRegion } from '../../support/ways.ts';

const failsWith = (work: Promise<unknown>, code: string, text = /./) =>
  expect(work).rejects.toMatchObject({ code, message: expect.stringMatching(text) });

test('URLs', () => {
  expect(parseClusterUrl('hbase+zk://a,[::1]:7/x/y/')).toMatchObject({
    nodes: [{ key: 'a:2181' }, { host: '::1', port: 7 }],
    path: '/x/y',
  });
  expect(parseClusterUrl('hbase+zk://a').path).toBe('/hbase');
  for (const url of [
    'a:1',
    'http://a',
    'hbase+rpc://',
    'hbase+rpc://a:0',
    'hbase+rpc://a,',
    'hbase+rpc://a/x',
    'hbase+zk://a?b=c',
  ]) {
    expect(() => parseClusterUrl(url), url).toThrow(/Use hbase\+rpc/);
  }
});

test("the wait in HBase's throttling message", () => {
  expect(throttleMs('number of requests exceeded - wait 1mins, 2sec, 30ms')).toBe(62_030);
});

test.each(['rpc', 'zk'])('hbase+%s names why it cannot connect', async (scheme) => {
  let greeting = '';
  const other = createServer((socket) =>
    socket
      .on('error', () => undefined)
      .resume()
      .write(greeting),
  );
  const url = `hbase+${scheme}://127.0.0.1:${await listen(other)}`;
  await failsWith(connect(url, { timeout: 1 } as never), 'IllegalArgumentException', /timeoutMs/);
  await failsWith(connect(url, { connectTimeoutMs: 20 }), 'ConnectionException', /no response/);
  await expect(connect(url, { signal: AbortSignal.timeout(1) })).rejects.toMatchObject({
    name: 'TimeoutError',
  });
  greeting = 'HTTP/1.1 400 Bad Request\r\n\r\n';
  await failsWith(connect(url), 'ConnectionException', /does not speak/);
  await new Promise((resolve) => other.close(resolve));
  await failsWith(connect(url), 'ConnectionException', /connection refused/);
});

test('a wrong znode and a missing Kerberos package are named', async () => {
  await using server = await startServer();
  await failsWith(
    connect(`hbase+zk://${server.addresses.rpc}/other`),
    'ConnectionException',
    /has no \/other/,
  );
  await failsWith(
    connect(`hbase+rpc://${server.addresses.rpc}`, { kerberos: true }),
    'AuthenticationException',
    /kerberos/i,
  );
});

describe.each([{ native: true }, { native: false }])('native: $native', (options) => {
  test('a write whose response is lost is reported and not repeated; a read is repeated', async () => {
    await using proxy = await proxiedServer();
    await using db = await connect(proxy.url, options);
    const table = db.table('t');
    await table.increment('a', { 'f:n': 1 });
    proxy.loseNextResponse();
    await failsWith(table.increment('a', { 'f:n': 1 }), 'OutcomeUnknownException');
    await table.get('a');
    proxy.loseNextResponse();
    expect((await table.get('a'))?.int64('f:n')).toBe(2n);
  });

  test('time limits and signals end reads, and leave sent writes unknown', async () => {
    await using proxy = await proxiedServer();
    await using db = await connect(proxy.url, options);
    await db.table('t').get('a');
    const aborting = () => {
      const stop = new AbortController();
      proxy.loseNextResponse(() => stop.abort());
      return db.withOptions({ signal: stop.signal }).table('t');
    };
    await expect(aborting().get('a')).rejects.toMatchObject({ name: 'AbortError' });
    await failsWith(aborting().put('a', { 'f:a': '1' }), 'OutcomeUnknownException');
    proxy.loseNextResponse(() => undefined);
    await failsWith(db.withOptions({ timeoutMs: 20 }).table('t').get('a'), 'TimeoutException');
    await db.close();
    await failsWith(db.table('t').get('a'), 'StoreClosedException');
  });

  test.each([
    {},
    { reversed: true, limit: 4 },
    { batch: 2 },
    { batch: 2, reversed: true, limit: 4 },
  ])('a scan %o continues exactly after every cut', async (more) => {
    await using proxy = await proxiedServer();
    await using db = await connect(proxy.url, options);
    const values = { 'f:a': '1', 'f:b': '2', 'f:c': '3' };
    await db.table('t').batch(['a', 'b', 'm', 'n', 'z'].map((put) => ({ put, values })));
    const seen = [];
    for await (const result of db.table('t').scan({ ...more, maxResultSizeBytes: 1 })) {
      seen.push([result.rowText, result.toJSON(), result.partial]);
      proxy.cut();
    }
    const wanted = await proxy.store.table('t').scan(more).nextBatch();
    expect(seen).toEqual(wanted.map((result) => [result.rowText, result.toJSON(), result.partial]));
  });
});

test('what HBase cannot do is refused with one error', async () => {
  await using proxy = await proxiedServer();
  await using db = await connect(proxy.url, { native: true });
  const table = db.table('t');
  const refusals = [
    // @ts-expect-error The types do not have it either.
    () => db.tso(),
    // @ts-expect-error As above.
    () => table.get('a', { asOf: 1n }),
    // @ts-expect-error As above.
    () => table.put('a', { 'f:a': '' }, { nonce: { group: 1n, nonce: 1n } }),
    // @ts-expect-error As above.
    () => transactRegion(table, (tx) => tx.scan()),
    () => transactRegion(table, async (tx) => tx.put('b', { 'f:a': String(await tx.exists('a')) })),
    () => table.count({ filter: () => ({}) as never }),
  ];
  for (const refusal of refusals) await failsWith(refusal(), 'UnsupportedOperationException');
  expect(await table.count()).toBe(0);
});
