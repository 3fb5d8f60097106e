/** A read that begins after a TSO was returned sees every commit below it. */
import { expect, test } from 'vitest';
import { startServer } from '../../../../src/index.ts';
import { WAYS, reach } from '../../../support/ways.ts';

test.each(WAYS)('%s: tso() and snapshot() wait for the commits below them', async (way) => {
  const db = await reach(way);
  const table = db.table('t');
  const pinned = async () => (await db.snapshot()).tso;
  const inWork = async () => (await db.transact(() => db.tso())).value;
  for (const [i, take] of [() => db.tso(), pinned, inWork].entries()) {
    const rows = Array.from({ length: 5 }, (_, row) => `${i}/${row}`);
    const writes = rows.map((row) => table.put(row, { 'f:q': 'v' }));
    const altered = db.admin.createTable({ name: `t${i}`, families: ['f'] });
    const tso = await take();
    const seen = await table.getMany(rows);
    const missed = (await Promise.all(writes)).filter((at, row) => at < tso && seen[row] === null);
    expect(missed).toEqual([]);
    await altered;
  }
});

test('a transaction that is listed as committed is visible', async () => {
  const db = await reach('holder');
  const transaction = db.transaction({ label: 'l' });
  await transaction.begin();
  await transaction.load([{ table: 't', put: 'r', values: { 'f:q': 'v' } }]);
  await transaction.prepare();
  expect(await db.tso()).toBeGreaterThan(0n);
  const committed = transaction.commit();
  while ((await db.transactions.list({ state: 'COMMITTED' })).length === 0);
  expect(await db.table('t').exists('r')).toBe(true);
  await committed;
});

test('over HTTP the allocation does not wait, and the read after it does', async () => {
  const db = await reach('open');
  await using server = await startServer({ connection: db });
  const api = `${server.addresses.http}/api`;
  const { readPoint } = db.engine;
  // As a schema change does until its manifest record is on the disk.
  const release = readPoint.hold(readPoint.appliedHigh, readPoint.appliedLow + 1);
  const written = db.table('t').put('r', { 'f:q': 'late' });
  const allocated = await fetch(`${api}/tso`, { method: 'POST', body: '{}' });
  const { first } = (await allocated.json()).data;
  const read = fetch(`${api}/tables/t/row?row=r`).then((response) => response.text());
  await Promise.race([read, new Promise((resolve) => setTimeout(resolve, 100))]);
  release();
  expect(await written).toBeLessThan(BigInt(first));
  expect(await read).toContain('late');
});
