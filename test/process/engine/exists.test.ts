/** `exists` agrees with `get`, and copies only a row's first live cells. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { seeded } from '../../../src/io/index.ts';
import { CellBatch } from '../../../src/storage/region/index.ts';
import { WAYS, reach } from '../../support/ways.ts';

test.each([...WAYS, 'native'])('on %s, it reads one cell of a wide row', async (way) => {
  const db = await reach(way);
  const t = db.table('t');
  const rows = vi.spyOn(CellBatch.prototype, 'takeRow');
  onTestFinished(() => rows.mockRestore());
  await t.put('r', Object.fromEntries(Array.from({ length: 500 }, (_, i) => [`f:${i}`, 'v'])));
  const calls = [() => t.exists('r'), () => t.exists('r', { families: ['f'], versions: 2 })];
  if (way !== 'native')
    calls.push(async () => (await db.transact((tx) => tx.table('t').exists('r'))).value);
  for (const step of [() => null, () => db.admin.flush('t')]) {
    await step();
    for (const call of calls) {
      rows.mockClear();
      expect(await call()).toBe(true);
      expect(rows.mock.results.map(({ value }) => value.cells.length)).toEqual([1]);
    }
  }
});

test('it finds the rows that a get finds, among deletes and files', async () => {
  const db = await reach('open');
  const t = db.table('t');
  const random = seeded(1);
  const column = () => `${'fg'[random.int(2)]}:${random.int(3)}`;
  for (let i = 0; i < 400; i++) {
    const row = `r${(i >> 4) + random.int(3)}`;
    if (random.int(4) > 0) await t.put(row, { [column()]: `${i}` });
    else await t.delete(row, random.int(3) > 0 ? { columns: [column()] } : undefined);
    if (i % 25 === 0) await db.admin.flush('t');
    const filter = "QualifierFilter(=, 'binary:2')";
    for (const options of [
      undefined,
      { columns: [column(), column()] },
      { storeOffset: 1 },
      { filter },
    ]) {
      const cells = (await t.get(row, options))?.cells ?? [];
      expect(await t.exists(row, options)).toBe(cells.length > 0);
      const firsts = cells.filter((cell, at) => cell.family !== cells[at - 1]?.family);
      const limited = (await t.get(row, { ...options, storeLimit: 1 }))?.cells ?? [];
      expect(limited.map(({ value }) => value)).toEqual(firsts.map(({ value }) => value));
    }
  }
});

test('a transaction deletes a row that it has found, although its cells are in the future', async () => {
  const db = await reach('open');
  await db.table('t').put('r', { 'f:a': 'v', 'f:b': 'v' }, { ts: Date.now() + 60_000 });
  await db.transact(async (tx) => {
    if (await tx.table('t').exists('r')) tx.table('t').delete('r');
  });
  expect(await db.table('t').exists('r')).toBe(false);
});
