/** The fuzz target for the packed writes of `connect()`: their reader, and the engine behind it. */
import assert from 'node:assert/strict';
import { toRequest, WriteRequest } from '../../../src/base/calls/index.ts';
import type { BatchRequest } from '../../../src/base/calls/index.ts';
import type { Operation } from '../../../src/base/model/index.ts';
import { PackedWriter, erasingTtl, toByteMutation } from '../../../src/base/mutation/index.ts';
import { Caller } from '../../../src/core/engine/index.ts';
import { StoreException, isError } from '../../../src/io/index.ts';
import { OperationReader, packOperation } from '../../../src/protocol/cellar/index.ts';
import { TestMachine } from '../../../src/testing/index.ts';
import { NOW_MS, createTable, unlessRefused, type FuzzTarget } from './target.ts';

const values = { 'f:a': 'one', 'f:b': 2n };
const condition = { column: 'f:a', value: 'new' };
const nonce = { group: 1n, nonce: 2n };
const OPERATIONS: Operation[] = [
  { put: 'a', values, options: { ts: 7, ttl: 5000, durability: 'ASYNC_WAL', nonce } },
  { put: 'r2', values, options: { ttl: erasingTtl(9), onHidden: () => undefined } },
  {
    put: 'a',
    values: [
      { family: 'f', qualifier: 'c', value: 'x', ttl: 9 },
      { family: 'f', qualifier: '', value: '' },
    ],
  },
  { delete: 'z', spec: { ts: 5 } },
  { delete: 'a', spec: { ts: 5, families: ['f'], familyVersions: ['f'], columns: ['f:a'] } },
  { delete: 'a', spec: { versions: ['f:a'] } },
  { increment: 'a', amounts: { 'f:n': 1 }, options: { timeRange: { min: 1, max: 9 } } },
  { append: 'a', values, options: { returnResults: false } },
  { replace: 'r1', values, options: { columns: ['f:a', 'f:b', 'f:n'] } },
  { replace: 'r1', values: {} },
  { mutateRow: 'a', mutations: [{ put: 'a', values }, { delete: 'a' }] },
  { checkAndMutate: 'a', condition, action: { put: 'a', values } },
  { get: 'a' },
];
const ROWS = new WriteRequest('mutateRows', [
  toByteMutation({ put: 'a', values }),
  toByteMutation({ increment: 'b', amounts: { 'f:n': 1 } }),
]);
const VALUES = [condition, { row: 'a', ...condition }, undefined];
/** The first byte of an input selects a batch, with 0, or a group with one of these lists of values. */
const GROUP_VALUES = [VALUES, ['fx', 'absent', 'hbase:cellar_txn', 7, ...VALUES]];

function seedOf(selector: number, requests: readonly BatchRequest[]): Uint8Array {
  const out = new PackedWriter();
  out.byte(selector);
  for (const [i, one] of requests.entries()) packOperation(out, one, null, i > 0 && i < 5);
  return out.take();
}

export const packedWrites: FuzzTarget = {
  async seeds() {
    const requests = OPERATIONS.map(toRequest);
    const writes = [ROWS, ...requests.filter(({ kind }) => kind !== 'get')];
    return [
      ...requests.map((one) => seedOf(0, [one])),
      ...writes.map((one) => seedOf(1, [one])),
      seedOf(2, writes),
    ];
  },
  async run(input) {
    const groupValues = GROUP_VALUES[((input[0] ?? 0) % 3) - 1];
    const reader = new OperationReader([input.subarray(1), groupValues ?? VALUES]);
    const read = await unlessRefused(() =>
      groupValues ? { group: reader.readGroup('fx') } : { batch: reader.read(16) },
    );
    if (read === null) return;
    await using store = await new TestMachine({ now: NOW_MS }).open();
    await createTable(store);
    const caller = new Caller(store, 0);
    if (read.batch) {
      for (const one of await caller.batch(read.batch, 'fx', {}))
        if (!one.ok) assert.ok(one.error instanceof StoreException, one.error);
    } else {
      for (const { table, request } of read.group) {
        if (isError(request)) assert.ok(request instanceof StoreException, request);
        else await unlessRefused(() => caller.write(table as string, request));
      }
    }
    // A flush and a scan check the order and the form of all that was stored.
    await store.admin.flush('fx');
    await store.table('fx').scan({ raw: true, versions: Infinity }).toArray();
  },
};
