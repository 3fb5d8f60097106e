/** The fuzz target for the packed writes of `connect()`: their reader, and the engine behind it. */
import assert from 'node:assert/strict';
import { toRequest, WriteRequest } from '../../../src/base/front/index.ts';
import type { Operation } from '../../../src/base/model/index.ts';
import { PackedWriter, erasingTtl, toByteMutation } from '../../../src/base/mutation/index.ts';
import { Caller } from '../../../src/core/engine/index.ts';
import { StoreException, isError } from '../../../src/io/index.ts';
import { OperationReader, packOperation } from '../../../src/protocol/wire/extension/index.ts';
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
/** The first byte of an input selects the method. */
const METHODS = ['batch', 'mutateRows', 'put'];
const VALUES = [condition, { row: 'a', ...condition }, undefined];

export const packedWrites: FuzzTarget = {
  seeds: async () =>
    [...OPERATIONS.map(toRequest), ROWS].map((request) => {
      const out = new PackedWriter();
      out.byte(Number(request === ROWS));
      packOperation(out, request, null);
      return out.take();
    }),
  async run(input) {
    const method = METHODS[(input[0] ?? 0) % METHODS.length]!;
    const reader = new OperationReader(method, [input.subarray(1), VALUES]);
    const operations = await unlessRefused(() => reader.read(16));
    if (operations === null) return;
    await using store = await new TestMachine({ now: NOW_MS }).open();
    await createTable(store);
    const caller = new Caller(store, 0);
    if (method === 'batch') {
      for (const one of await caller.batch(operations, 'fx', {}))
        if (!one.ok) assert.ok(one.error instanceof StoreException, one.error);
    } else {
      for (const one of operations) {
        if (isError(one)) assert.ok(one instanceof StoreException, one);
        else await unlessRefused(() => caller.write('fx', method, one as WriteRequest));
      }
    }
    // A flush and a scan check the order and the form of all that was stored.
    await store.admin.flush('fx');
    await store.table('fx').scan({ raw: true, versions: Infinity }).toArray();
  },
};
