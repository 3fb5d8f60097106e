/** Increments where time runs out, where they have to wait, and where they are repeated late. */
import { expect, test } from 'vitest';
import { LATEST } from '../../../../src/base/cell/index.ts';
import { openEmbedded } from '../../../../src/embedded/index.ts';
import { memoryEnv } from '../../../../src/io/index.ts';
import {
  DELETE,
  INCREMENT,
  cellTexts,
  getRequest,
  message,
  mutateRequest,
  nested,
  region,
  writeMutation,
} from './messages.ts';
import { served } from './served.ts';

const COUNT = { type: INCREMENT, row: 'r', values: { 'f:n': 1n } };

test.each(['the wire', 'the API', 'an append'])(
  'a counter at the end of time stays there, by %s',
  async (way) => {
    const env = memoryEnv();
    {
      await using at = await served({ store: { env } });
      const table = at.store.table('t');
      await table.put('r', { 'f:n': new Uint8Array(8) }, { ts: LATEST - 3n });
      for (let i = 0; i < 5; i++) {
        if (way === 'the wire') await at.client.call('Mutate', mutateRequest(at.name, COUNT));
        else if (way === 'the API') await table.increment('r', { 'f:n': 1 });
        else await table.append('r', { 'f:n': 'x' });
      }
    }
    await using again = await openEmbedded('/data', { env });
    const { ts, value } = (await again.table('t').get('r'))!.cells[0]!;
    const want = way === 'an append' ? [0, 0, 0, 0, 0, 0, 0, 0, 120, 120, 120, 120, 120] : [5];
    expect([ts, [...value.subarray(-want.length)]]).toEqual([LATEST - 1n, want]);
  },
);

test('an increment of a batch that has waited is not hidden by a delete that went before it', async () => {
  const env = memoryEnv();
  let aheadMs = 0;
  const clock = { nowMs: () => env.clock.nowMs() + aheadMs, monotonicMs: () => performance.now() };
  await using at = await served({ store: { env: { ...env, clock } } });
  const { client, name, store } = at;
  const { locks } = store.engine.catalog.get('t').regions[0]!;
  locks.tryAcquire(Buffer.from('r'));
  const batchOf = (fields: Parameters<typeof writeMutation>[1]): Uint8Array =>
    message((w) =>
      nested(w, 1, (actions) => {
        region(actions, name);
        nested(actions, 3, (action) => nested(action, 2, (m) => writeMutation(m, fields)));
      }),
    );
  const deleted = client.call('Mutate', mutateRequest(name, { type: DELETE, row: 'r' }));
  const counted = client.call('Multi', batchOf(COUNT));
  await client.call('Get', getRequest(name, { row: 'both have arrived' }));
  aheadMs = 50;
  await store.tso();
  locks.release(Buffer.from('r'));
  await deleted;
  const answered = cellTexts((await counted).cells);
  expect(cellTexts((await client.call('Get', getRequest(name, { row: 'r' }))).cells)).toEqual(
    answered,
  );
});

test('a repeated increment gets its result although its history has expired', async () => {
  await using at = await served({ store: { historyRetentionMs: 0 } });
  const request = mutateRequest(at.name, { ...COUNT, nonce: 7n }, { nonceGroup: 1n });
  const first = await at.client.call('Mutate', request);
  await at.store.table('t').put('other', { 'f:q': '' });
  await at.store.admin.flush('t');
  const again = await at.client.call('Mutate', request);
  expect(cellTexts(again.cells)).toEqual(cellTexts(first.cells));
});

test('a repeated increment of the embedded API also gets its result without that history', async () => {
  await using store = await openEmbedded(undefined, { inMemory: true, historyRetentionMs: 0 });
  await store.admin.createTable({ name: 't', families: ['f'] });
  const table = store.table('t');
  const options = { nonce: { group: 1n, nonce: 7n } };
  await table.increment('r', { 'f:n': 1 }, options);
  await table.put('other', { 'f:q': '' });
  await store.admin.flush('t');
  const { result } = await table.increment('r', { 'f:n': 1 }, options);
  expect(result?.int64('f:n')).toBe(1n);
});

test('a repeat of increments of several rows counts once', async () => {
  await using at = await served();
  const mutateRows = (nonce: bigint): Uint8Array =>
    message((w) => {
      region(w, at.name);
      nested(w, 2, (call) => {
        call.string(2, 'MultiRowMutationService');
        call.string(3, 'MutateRows');
        nested(call, 4, (asked) => {
          for (const row of ['r', 's'])
            nested(asked, 1, (m) => writeMutation(m, { ...COUNT, row }));
          asked.bigint(2, 7n);
          asked.bigint(3, nonce);
        });
      });
    });
  for (const nonce of [1n, 1n, 2n, 0n, 0n]) await at.client.call('ExecService', mutateRows(nonce));
  expect((await at.store.table('t').get('s'))?.int64('f:n')).toBe(4n);
});
