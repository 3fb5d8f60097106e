/** The fuzz target for the transactions that a secondary sends: their reader, and the replay. */
import assert from 'node:assert/strict';
import { toByteMutation, toReplacement } from '../../../src/base/mutation/index.ts';
import { RowSet } from '../../../src/core/engine/state/row_set.ts';
import { Attempt } from '../../../src/core/engine/transact/attempt.ts';
import { packMember, readMember } from '../../../src/core/engine/transact/group_member.ts';
import { toTransact } from '../../../src/base/calls/index.ts';
import { TestMachine } from '../../../src/testing/index.ts';
import { NOW_MS, createTable, unlessRefused, type FuzzTarget } from './target.ts';

const WRITES = [
  toByteMutation({ put: 'a', values: { 'f:a': 'one' }, options: { ts: 7, ttl: 5000 } }),
  toByteMutation({ increment: 'b', amounts: { 'f:n': 1 } }),
  toByteMutation({ delete: 'a', spec: { columns: ['f:a'] } }),
  toReplacement('b', { 'f:a': 'two' }),
];

export const groupMember: FuzzTarget = {
  seeds: async () =>
    WRITES.map((_, i) => {
      const read = new RowSet();
      read.add(Buffer.from('a'));
      read.ranges.push({ from: Buffer.from('b'), to: Buffer.alloc(i) });
      const uses = [{ tableId: i, read, readsEntries: i === 1, writes: WRITES.slice(0, i + 1) }];
      const label = i === 0 ? null : 'label';
      return packMember({ durability: i, label, nonce: new Uint8Array(16), uses }).take();
    }),
  async run(input) {
    const member = await unlessRefused(() => readMember(input));
    if (member === null) return;
    const packed = packMember(member).take();
    assert.deepEqual(packMember(readMember(packed)).take(), packed);
    await using store = await new TestMachine({ now: NOW_MS }).open();
    await createTable(store);
    const { engine } = store;
    const request = toTransact(() => undefined);
    const attempt = new Attempt(engine, request, { durability: 0, replayMs: NOW_MS });
    const view = attempt.open(engine.catalog.writable('fx'), null);
    const writes = member.uses.flatMap((use) => use.writes);
    await unlessRefused(async () => view.replay(writes)).finally(() => attempt.release());
  },
};
