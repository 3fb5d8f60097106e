/** The ready-made fixture, used as docs/testing.md describes it. */
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import { serverFixture } from '../../../src/index.ts';

const cellar = serverFixture(
  { beforeAll, beforeEach, afterAll },
  { setUp: (db) => db.admin.createTable({ name: 'orders', families: ['d'] }) },
);

test.each(['one', 'another'])('%s test begins with what was set up', async (row) => {
  const orders = cellar.server.connection.table('orders');
  await orders.put(row, { 'd:item': 'tea' });
  expect(await orders.count()).toBe(1);
});

test('reading the server before it has started throws', () => {
  const never = (): void => undefined;
  const early = serverFixture({ beforeAll: never, beforeEach: never, afterAll: never });
  expect(() => early.server).toThrow('not started yet');
});
