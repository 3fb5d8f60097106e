/** The memory budget of interactive transactions. */
import { expect, test } from 'vitest';
import { TRANSACT_BYTES_MIN, TransactMemory } from '../../../../src/core/engine/transact/memory.ts';
import { settingsOf } from '../../../../src/core/engine/options.ts';
import { openEmbedded } from '../../../../src/embedded/index.ts';

test('a transaction that can never fit is refused for good, one beside others for now', () => {
  const server = { transactBytes: 0, settings: settingsOf({}) };
  const [first, second] = [new TransactMemory(server), new TransactMemory(server)];
  first.take(TRANSACT_BYTES_MIN - 10);
  expect(() => first.take(11)).toThrow(expect.objectContaining({ retryable: false }) as Error);
  expect(() => second.take(11)).toThrow(expect.objectContaining({ retryable: true }) as Error);
  first.release();
  second.take(11);
  first.take(5);
  expect(server.transactBytes).toBe(11);
});

test('the rows that a transaction reads count, and are released when it fails', async () => {
  await using store = await openEmbedded();
  await store.admin.createTable({ name: 't', families: ['f'] });
  const table = store.table('t');
  const value = Buffer.alloc(8 * 1024 * 1024);
  await table.put('r', { 'f:a': value });
  let scans = 0;
  const greedy = table.transact('r', async (tx) => {
    for (; ; scans++) await tx.scan();
  });
  await expect(greedy).rejects.toMatchObject({ code: 'DoNotRetryIOException' });
  expect(scans).toBe(TRANSACT_BYTES_MIN / value.length - 1);
  expect((await table.transact('r', (tx) => tx.scan())).value).toHaveLength(1);
});
