/** Long requests run in slices, one in each iteration of the event loop, with unchanged results. */
import { expect, test, vi } from 'vitest';
import { connect } from '../../../../src/client/index.ts';
import { Caller, EmbeddedTable } from '../../../../src/core/engine/index.ts';
import { GETS_AT_ONCE_MAX } from '../../../../src/base/calls/index.ts';
import { VALUES_PER_SLICE } from '../../../../src/server/cellar/messages.ts';
import { ACTIONS_PER_SLICE } from '../../../../src/server/rpc/slices.ts';
import { ValueReader } from '../../../../src/protocol/cellar/index.ts';
import { ResultWriter } from '../../../../src/protocol/hbase/index.ts';
import { batchOf, tally } from '../../../unit/server/rpc/batches.ts';
import { nested } from '../../../unit/server/rpc/messages.ts';
import { served } from '../../../unit/server/rpc/served.ts';

/** Spies on a method and sums its calls' weights for each iteration of the event loop that has any. */
function countByIteration(
  object: object,
  method: string,
  weigh: (first: never) => number = () => 1,
): Disposable & { readonly counts: number[] } {
  const counts: number[] = [];
  const target = object as Record<string, (...args: never[]) => unknown>;
  const original = target[method]!;
  let isSameIteration = false;
  const spy = vi.spyOn(target, method).mockImplementation(function (this: unknown, ...args) {
    if (!isSameIteration) {
      isSameIteration = true;
      counts.push(0);
      setImmediate(() => (isSameIteration = false));
    }
    counts[counts.length - 1]! += weigh(args[0]!);
    return original.apply(this, args);
  });
  return { counts, [Symbol.dispose]: () => spy.mockRestore() };
}

const lengthOf = (items: readonly unknown[]): number => items.length;
const putsOf = (count: number) =>
  Array.from({ length: count }, (_, i) => ({ put: `r${i % 10}`, values: { 'f:a': `${i}` } }));

test('a Multi reads its gets, and encodes their results, in several slices', async () => {
  await using server = await served();
  const count = ACTIONS_PER_SLICE + 10;
  const batch = batchOf(server.name, (actions) => {
    for (let i = 0; i < count; i++) {
      nested(actions, 3, (action) => nested(action, 3, (get) => get.string(1, 'r')));
    }
  });
  using reads = countByIteration(server.store.service.reads, 'getIn');
  using results = countByIteration(ResultWriter.prototype, 'fields');
  expect(tally((await server.client.call('Multi', batch)).message)).toEqual({ answered: count });
  expect(reads.counts).toEqual([1024, 1024, 1024, 1024, 10]);
  expect(results.counts).toEqual([ACTIONS_PER_SLICE, 10]);
});

test('a batch of connect() runs in parts, in order, and reports its failures', async () => {
  await using server = await served();
  await using db = await connect(`hbase+rpc://${server.address}`);
  const puts = [...putsOf(ACTIONS_PER_SLICE + 1), { put: 'r', values: { 'absent:a': '' } }];
  using parts = countByIteration(Caller.prototype, 'batch', lengthOf);
  const outcomes = await db.table('t').batch(puts, { throwOnError: false });
  expect(parts.counts).toEqual([ACTIONS_PER_SLICE, 2]);
  expect(outcomes.map(({ ok }) => ok)).toEqual(puts.map(({ put }) => put !== 'r'));
  const last = await db.table('t').get(`r${ACTIONS_PER_SLICE % 10}`);
  expect(last?.text('f:a')).toBe(`${ACTIONS_PER_SLICE}`);
});

test('a getMany of connect() runs in parts and keeps the order of its rows', async () => {
  await using server = await served();
  await using db = await connect(`hbase+rpc://${server.address}`);
  await db.table('t').batch(putsOf(10));
  const rows = Array.from({ length: GETS_AT_ONCE_MAX + 3 }, (_, i) => `r${i % 11}`);
  using parts = countByIteration(server.store.service.reads, 'getIn');
  const results = await db.table('t').getMany(rows);
  expect(parts.counts).toEqual([GETS_AT_ONCE_MAX, 3]);
  expect(results.map((result) => result?.rowText ?? 'r10')).toEqual(rows);
});

test('a long request of connect() is decoded in parts, and later ones wait for it', async () => {
  await using server = await served();
  await using db = await connect(`hbase+rpc://${server.address}`);
  const table = db.table('t');
  await table.put('r', { 'f:a': 'connected' });
  const timestamps = Array.from({ length: 3 * VALUES_PER_SLICE }, () => 1);
  using reads = countByIteration(ValueReader.prototype, 'read', (count) =>
    Number(count < Infinity),
  );
  using order = vi.spyOn(EmbeddedTable.prototype, 'get');
  await Promise.all([
    table.get('long', { filter: { type: 'TimestampsFilter', timestamps } }),
    table.get('short'),
    table.get('shorter'),
  ]);
  expect(reads.counts.slice(0, 3)).toEqual([1, 1, 1]);
  expect(order.mock.calls.map(([row]) => Buffer.from(row).toString())).toEqual([
    'long',
    'short',
    'shorter',
  ]);
});
