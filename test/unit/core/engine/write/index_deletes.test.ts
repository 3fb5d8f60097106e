/** Deletes of single versions of an indexed column, as `Delete.addColumn` and the shell send them. */
import { expect, test } from 'vitest';
import { codecs, declareTable, open } from '../../../../../src/index.ts';

const NEWEST = { versions: ['d:serial'] };

/** Record `a` had the serial `old` at timestamp 10, and has `new` since 20. */
async function setUp(more = {}) {
  const db = await open();
  const table = await declareTable(db, {
    name: 't',
    fields: { serial: codecs.text, note: codecs.text },
    indexes: { bySerial: { on: ['serial'], unique: true } },
    ...more,
  });
  const { raw } = table;
  await raw.put('a', { 'd:serial': 'old', 'd:note': 'n' }, { ts: 10 });
  await db.admin.flush('t');
  await raw.put('a', { 'd:serial': 'new' }, { ts: 20 });
  const expectSerial = async (serial) => {
    expect(await table.get('a')).toEqual({ note: 'n', serial });
    const found = await table.index('bySerial').scan().toArray();
    expect(found.map(({ values }) => values.serial)).toEqual(serial ? [serial] : []);
  };
  return { db, table, raw, expectSerial, [Symbol.asyncDispose]: () => db.close() };
}

test.each([
  [NEWEST, undefined],
  [{ ...NEWEST, ts: 20 }, undefined],
  [{ familyVersions: ['d'], ts: 20 }, undefined],
  [{ ...NEWEST, ts: 10 }, 'new'],
  [{ ...NEWEST, ts: 30 }, 'new'],
  [{ columns: ['d:serial'], ts: 19 }, 'new'],
])('the delete %j leaves %s', async (spec, left) => {
  await using s = await setUp();
  await s.raw.delete('a', spec);
  await s.expectSerial(left);
  await s.db.admin.flush('t');
  await s.db.admin.compact('t', { major: true });
  await s.expectSerial(left);
  const [twin] = await s.raw.batch([{ put: 'b', values: { 'd:serial': 'new' } }], {
    throwOnError: false,
  });
  expect(twin.ok).toBe(left === undefined);
});

test('a put right after the delete wins', async () => {
  await using s = await setUp();
  for (let i = 0; i < 100; i++) {
    await Promise.all([s.raw.delete('a', NEWEST), s.raw.put('a', { 'd:serial': `s${i}` })]);
    await s.expectSerial(`s${i}`);
  }
});

test('a transaction, which would read the older value, cannot delete the newest version', async () => {
  await using s = await setUp();
  const undo = s.db.transact(async (tx) => {
    tx.table('t').delete('a', { ...NEWEST, ts: 20 });
    return tx.table('t').get('a');
  });
  await expect(undo).rejects.toThrow('bySerial of table t. Delete all versions');
  await s.expectSerial('new');
});

test.each(['memstore', 'file'])(
  'a put that a marker in a %s hides moves no entry',
  async (place) => {
    await using s = await setUp();
    await s.raw.delete('a', { ...NEWEST, ts: 30 });
    if (place === 'file') await s.db.admin.flush('t');
    await s.raw.put('a', { 'd:serial': 'hidden' }, { ts: 30 });
    await s.expectSerial('new');
  },
);

test.each([
  ['a kept version', { versions: 2 }, []],
  ['a put of the same write', {}, [{ put: 'a', values: { 'd:serial': 'x' }, options: { ts: 15 } }]],
])('a delete that would uncover %s is refused', async (_, more, puts) => {
  await using s = await setUp(more);
  await expect(s.raw.mutateRow('a', [{ delete: 'a', spec: NEWEST }, ...puts])).rejects.toThrow(
    'bySerial of table t. Delete all versions',
  );
  await s.expectSerial('new');
});

test('with KEEP_DELETED_CELLS, a hidden put cannot push the indexed value out', async () => {
  await using s = await setUp();
  await s.db.admin.modifyFamily('t', { name: 'd', KEEP_DELETED_CELLS: true });
  await s.raw.delete('a', { ...NEWEST, ts: 30 });
  await s.raw.put('a', { 'd:serial': 'newer' }, { ts: 25 });
  await expect(s.raw.put('a', { 'd:serial': 'hidden' }, { ts: 30 })).rejects.toThrow('bySerial');
  await s.db.admin.flush('t');
  await s.expectSerial('newer');
});
