/** Repeated and reordered calls, over HBase's protocol: on Apache HBase if CELLAR_HBASE is set. */
import { describe, expect, test, vi } from 'vitest';
import { ConnectionException } from '../../../src/client/errors.ts';
import { connect } from '../../../src/client/index.ts';
import { Unanswered } from '../../../src/client/rpc/channel.ts';
import { Operation } from '../../../src/client/rpc/session.ts';
import { DoNotRetryIOException, RegionTooBusyException } from '../../../src/base/model/index.ts';
import { Fields } from '../../../src/protocol/hbase/index.ts';
import { HBASE_URL } from '../../support/backends.ts';
import { TIMEOUT, dump, sides } from '../../support/migration.ts';
import { proxiedServer } from '../../support/proxy.ts';

const call = Reflect.get(Operation.prototype, 'call');
const isWrite = ({ method }: { method: Uint8Array }) =>
  /^(?:Mutate|Multi|Invoke)$/.test(Buffer.from(method).toString());

/** Lets the server run each write, and loses the response while `isLost` says so. */
function loseResponses(isLost: () => boolean | Promise<boolean>) {
  return vi.spyOn(Operation.prototype, 'call').mockImplementation(async function (
    this: Operation,
    ...args
  ) {
    const response = await call.apply(this, args);
    if (!isWrite(args[2]) || !(await isLost())) return response;
    throw new Unanswered(new ConnectionException('the response was lost'), true);
  });
}

describe.each(HBASE_URL === undefined ? [true, false] : [true])('native: %s', TIMEOUT, (native) => {
  async function retrying() {
    const s = await sides();
    await s.cluster.admin.createTable({ name: s.name, families: [{ name: 'f', VERSIONS: 9 }] });
    const db = await connect(s.url, { native, retryWrites: true });
    const close = () => db.close().then(() => s[Symbol.asyncDispose]());
    return {
      db,
      name: s.name,
      admin: s.cluster.admin,
      there: s.cluster.table(s.name),
      [Symbol.asyncDispose]: close,
    };
  }

  test('retryWrites repeats writes, and applies increments and appends once', async () => {
    await using s = await retrying();
    const table = s.db.table(s.name);
    await table.put('gone', { 'f:a': '1' });
    let calls = 0;
    const losses = loseResponses(() => calls++ % 2 === 0);
    using _losses = losses;
    await table.put('a', { 'f:a': '1' });
    await table.delete('gone');
    expect((await table.increment('a', { 'f:n': 2 })).result?.int64('f:n')).toBe(2n);
    await table.append('a', { 'f:a': '2' });
    await table.mutateRow('b', [{ put: 'b', values: { 'f:a': 'atomic' } }]);
    const batch = [
      { put: 'c', values: { 'f:n': 10n } },
      { increment: 'c', amounts: { 'f:n': 1 } },
      { increment: 'a', amounts: { 'f:n': 1 } },
    ];
    await table.batch(batch, { throwOnError: true });
    expect(calls).toBeGreaterThanOrEqual(12);
    losses.mockRestore();
    const [a, b, c, gone] = await s.there.getMany(['a', 'b', 'c', 'gone']);
    expect([a?.text('f:a'), a?.int64('f:n'), b?.text('f:a'), c?.int64('f:n'), gone]).toEqual([
      ...['12', 3n, 'atomic', 11n, null],
    ]);
  });

  test('retryWrites repeats a condition only on Cellar, and takes one version in a delete', async () => {
    await using s = await retrying();
    const table = s.db.table(s.name);
    for (const ts of [1, 2, 3]) await table.put('a', { 'f:a': 'v' }, { ts });
    let losses = 1;
    using _losses = loseResponses(() => losses-- > 0);
    const put = { put: 'b', values: { 'f:a': 'v' }, options: { ts: 1 } };
    const condition = { column: 'f:a', value: null };
    const checked = table.checkAndMutate('b', condition, put);
    if (native) await expect(checked).rejects.toThrow('may or may');
    else expect(await checked).toMatchObject({ processed: true });
    losses = 1;
    const deleted = await table.delete('a', { versions: ['f:a'] }).then(
      () => 'done',
      (error: Error) => error.name,
    );
    expect(deleted).toBe(native ? 'OutcomeUnknownException' : 'done');
    expect(await dump(s.there)).toEqual(['a/f/a/2/Put/v', 'a/f/a/1/Put/v', 'b/f/a/1/Put/v']);
  });

  test.runIf(!native)(
    'retryWrites repeats no batch that writes a row after reading it',
    async () => {
      await using s = await retrying();
      const table = s.db.table(s.name);
      let losses = 1;
      using _losses = loseResponses(() => losses-- > 0);
      const putOf = (put: string) => ({ put, values: { 'f:a': 'v' } });
      await expect(table.batch([{ get: 'a' }, putOf('a')])).rejects.toThrow('may or may');
      losses = 1;
      const outcomes = await table.batch([{ get: 'b' }, putOf('c'), { get: 'c' }]);
      expect(outcomes.map((one) => one.ok && one.result?.rowText)).toEqual([
        undefined,
        undefined,
        'c',
      ]);
    },
  );

  // HBase forgets a region's nonces when it moves.
  test.runIf(HBASE_URL === undefined)('retryWrites follows a row into a new region', async () => {
    await using s = await retrying();
    const table = s.db.table(s.name);
    await table.batch([...'abcz'].map((put) => ({ put, values: { 'f:a': '1' } })));
    const splits = [...'dhm'];
    let calls = 0;
    const losses = loseResponses(async () => {
      if (calls++ > 0) return false;
      await s.admin.split(s.name, splits.shift());
      return true;
    });
    using _losses = losses;
    for (const write of [
      () => table.increment('z', { 'f:n': 1 }),
      () => table.append('z', { 'f:a': '2' }),
      // The split separates these two rows.
      () =>
        table.batch(
          [...'iz'].map((increment) => ({ increment, amounts: { 'f:n': 1 } })),
          { throwOnError: true },
        ),
    ]) {
      calls = 0;
      await write();
      expect(calls).toBeGreaterThan(1);
    }
    losses.mockRestore();
    expect((await s.admin.describeTable(s.name)).splits.length).toBeGreaterThanOrEqual(3);
    const [i, z] = await s.there.getMany(['i', 'z']);
    expect([i?.int64('f:n'), z?.int64('f:n'), z?.text('f:a')]).toEqual([1n, 2n, '12']);
  });

  test('a repeated write that never gets a verdict stays unknown', async () => {
    await using s = await retrying();
    let losses = 0;
    let stop!: AbortController;
    using _losses = loseResponses(() => (++losses % 2 === 0 && stop.abort(), true));
    const table = () => s.db.withOptions({ signal: (stop = new AbortController()).signal });
    const values = { 'f:a': '1' };
    await expect(table().table(s.name).put('a', values)).rejects.toThrow('may or may not');
    const batch = table()
      .table(s.name)
      .batch([{ put: 'a', values }]);
    const error = await batch.then(
      ([outcome]) => !outcome!.ok && outcome!.error,
      (thrown: unknown) => thrown,
    );
    expect([losses, error]).toMatchObject([4, { code: 'OutcomeUnknownException' }]);
  });
});

test('gets and writes never share a Multi', TIMEOUT, async () => {
  await using s = await sides();
  await s.cluster.admin.createTable({ name: s.name, families: ['f'] });
  using calls = vi.spyOn(Operation.prototype, 'call');
  const put = (row: string) => ({ put: row, values: { 'f:a': '1' } });
  const batch = [put('a'), { get: 'b' }, put('c'), { get: 'c' }, put('b')];
  const outcomes = await s.cluster.table(s.name).batch(batch, { throwOnError: true });
  expect(outcomes).toMatchObject([{}, { result: null }, {}, { result: { size: 1 } }, {}]);
  // MultiRequest.regionAction, RegionAction.action, Action.get.
  const kinds = calls.mock.calls
    .filter(([, , request]) => isWrite(request))
    .map(([, , { message }]) => new Fields(message).messages(1).flatMap((one) => one.messages(3)))
    .map((actions) => actions.map((action) => (action.has(3) ? 'get' : 'put')).join());
  expect(kinds).toEqual(['get', 'put,put', 'get', 'put']);
});

test('a write that the server puts off does not land after a later one of its row', async () => {
  await using proxy = await proxiedServer();
  await using db = await connect(proxy.url, { native: true });
  const { mutations } = proxy.store.service;
  const noGroup = { mayTake: () => false, end: () => undefined };
  using _group = vi.spyOn(mutations, 'putGroup').mockReturnValue(noGroup as never);
  using writes = vi.spyOn(mutations, 'writeNow').mockImplementationOnce(() => {
    throw new RegionTooBusyException('busy');
  });
  const puts = ['first', 'last'].map((text) => ({ put: 'a', values: { 'f:a': text } }));
  await db.table('t').batch(puts, { throwOnError: true });
  expect(writes.mock.calls.length).toBeGreaterThan(2);
  expect((await db.table('t').get('a'))?.text('f:a')).toBe('last');
});

test('a reversed scan takes any filter', TIMEOUT, async () => {
  await using s = await sides();
  const sideTables = [s.store, s.cluster].map((db) => db.table(s.name));
  for (const db of [s.store, s.cluster]) {
    await db.admin.createTable({ name: s.name, families: ['f', 'g'], SPLITS: ['c'] });
    for (const [i, row] of [...'abcde'].entries()) {
      await db.table(s.name).put(row, { 'f:a': String(i % 2), 'g:b': row }, { ts: 1 });
    }
  }
  const even = "('f', 'a', =, 'binary:0', true, true)";
  using calls = vi.spyOn(Operation.prototype, 'call');
  for (const filter of [
    `SingleColumnValueFilter${even}`,
    `SingleColumnValueExcludeFilter${even}`,
    `SKIP SingleColumnValueFilter${even}`,
    `WHILE SingleColumnValueFilter${even}`,
    `SingleColumnValueFilter${even} AND KeyOnlyFilter()`,
    `SingleColumnValueFilter${even} OR PrefixFilter('b')`,
    "InclusiveStopFilter('b')",
    "ColumnPrefixFilter('b')",
    "DependentColumnFilter('f', 'a')",
  ]) {
    const [here, there] = sideTables.map((table) => dump(table, { reversed: true, filter }));
    expect(await there, filter).toEqual(await here);
  }
  // A Cellar server ignores Scan.load_column_families_on_demand in reverse; HBase fails.
  const scans = calls.mock.calls.map(([, , { message }]) => new Fields(message).message(2));
  const filtered = scans.filter((scan) => scan?.has(5));
  expect(new Set(filtered.map((scan) => scan!.bool(13, true)))).toEqual(new Set([false]));
});

test.each(['embedded', 'native', 'cellar'])('a failed %s scan keeps failing', async (kind) => {
  await using proxy = await proxiedServer();
  await using remote = await connect(proxy.url, { native: kind === 'native' });
  const rows = [...'abcdefghnopqrstu'].map((put) => ({ put, values: { 'f:a': '1' } }));
  await proxy.store.table('t').batch(rows);
  const scanner = (kind === 'embedded' ? proxy.store : remote).table('t').scan({
    maxResultSizeBytes: 1,
  });
  expect(await scanner.nextBatch(1)).toHaveLength(1);
  // The scan of the second region fails, once.
  using _fault = vi.spyOn(proxy.store.engine.reads, 'openScan').mockImplementationOnce(() => {
    throw new DoNotRetryIOException('injected');
  });
  const error: unknown = await scanner.toArray().catch((thrown: unknown) => thrown);
  expect(error).toMatchObject({ code: 'DoNotRetryIOException' });
  await expect(scanner.nextBatch()).rejects.toBe(error);
  await expect(scanner[Symbol.asyncIterator]().next()).rejects.toBe(error);
  await expect(scanner.toArray()).rejects.toBe(error);
});
