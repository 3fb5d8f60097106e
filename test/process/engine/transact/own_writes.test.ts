/** Scans over a transaction's own writes: their results against a map, and their work by counts. */
import { expect, onTestFinished, test } from 'vitest';
import { seeded } from '../../../../src/io/index.ts';
import { SortedCells, SortedCellsCursor } from '../../../../src/storage/region/own/sorted_cells.ts';
import { reach } from '../../../support/ways.ts';

const key = (i: number): string => String(i).padStart(5, '0');
const V = { 'f:q': 'v' };

/** Each makes the writes of step `i` and returns the options of a scan. */
const KINDS = {
  puts: (t, i) => (t.put(key(i), V), {}),
  'puts of one row': (t) => (t.put('!', V), {}),
  increments: (t) => (t.increment('!', { 'f:n': 1 }), {}),
  replaces: (t, i) => (t.put(key(i), V), t.replace('!', V), {}),
  'replaces with new columns': (t, i) => (t.replace('!', { [`f:${i}`]: 'v' }), {}),
  'deletes and puts of one row': (t) => (t.delete('!'), t.put('!', V), {}),
  'deletes of the first row': (t, i) => (t.delete(key(i)), {}),
  'deletes of the last row': (t, i) => (t.delete(key(999 - i)), { reversed: true }),
  'deletes under a filter': (t, i) => (t.delete(key(i)), { filter: 'KeyOnlyFilter()' }),
  'deletes of columns': (t, i) => {
    t.put('!', { [`f:${key(i + 1)}`]: 'v' });
    t.delete('!', { columns: [`f:${key(i)}`] });
    return {};
  },
};

test.each(Object.keys(KINDS))('ten times the %s cost a scan at most twice', async (kind) => {
  let steps = 0;
  for (const [{ prototype }, name] of [
    [SortedCells, 'insert'],
    [SortedCellsCursor, 'next'],
    [SortedCellsCursor, 'search'],
  ]) {
    const original = prototype[name];
    prototype[name] = function (argument) {
      steps++;
      return original.call(this, argument);
    };
    onTestFinished(() => void (prototype[name] = original));
  }
  const stepsOfScan = async (count) => {
    const db = await reach('open');
    await db.table('t').batch(Array.from({ length: 1000 }, (_, i) => ({ put: key(i), values: V })));
    steps = 0;
    await db.transact(async (tx) => {
      const t = tx.table('t');
      for (let i = 0; i < count; i++)
        expect(await t.scan({ ...KINDS[kind](t, i), limit: 1 })).toHaveLength(1);
    });
    return steps / count;
  };
  expect(await stepsOfScan(800)).toBeLessThan(2 * (await stepsOfScan(80)));
});

test.each([1, 2, 3, 4])(
  'scans agree with a map while most rows are deleted: seed %d',
  async (seed) => {
    const db = await reach('open');
    const random = seeded(seed);
    const ROWS = 300;
    const model = Array.from({ length: ROWS }, () => ({ 'f:a': 'old', 'f:b': 'old' }));
    await db.table('t').batch(model.map((values, i) => ({ put: key(i), values })));
    await db
      .table('t')
      .batch(model.slice(0, 100).map((_, i) => ((model[i] = {}), { delete: key(i) })));
    const expected = () =>
      model.flatMap((values, i) => (Object.keys(values).length > 0 ? [[key(i), values]] : []));
    const text = (bytes) => Buffer.from(bytes).toString();
    const shown = (results) =>
      results.map(({ row, cells }) => [
        text(row),
        Object.fromEntries(cells.map((cell) => [`f:${text(cell.qualifier)}`, text(cell.value)])),
      ]);
    await db.transact(async (tx) => {
      const t = tx.table('t');
      for (let step = 0; step < 900; step++) {
        const reversed = random.int(2) === 0;
        const rows = (reversed ? expected().reverse() : expected()).slice(0, 2);
        expect(shown(await t.scan({ reversed, limit: 2 }))).toEqual(rows);
        const choice = random.int(10);
        const i = choice > 2 && rows.length > 0 ? Number(rows.at(-1)[0]) : random.int(ROWS);
        const column = `f:${'abc'[random.int(3)]}`;
        const values = { [column]: `${step}` };
        if (choice < 2) {
          t.put(key(i), values);
          Object.assign(model[i], values);
        } else if (choice < 4) {
          t.replace(key(i), (model[i] = values));
        } else if (choice === 4) {
          t.delete(key(i), { columns: [column] });
          delete model[i][column];
        } else {
          t.delete(key(i));
          model[i] = {};
        }
        if (step === 500 && seed % 2 === 0) await db.admin.flush('t');
      }
    });
    expect(shown(await db.table('t').scan().toArray())).toEqual(expected());
  },
);
