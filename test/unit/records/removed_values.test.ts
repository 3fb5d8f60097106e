/** In a declared table a removed value stays removed. An untyped table has HBase's result. */
import { expect, test } from 'vitest';
import { codecs, declareTable } from '../../../src/index.ts';
import { TestMachine } from '../../../src/testing/index.ts';

const fields = { name: codecs.text, role: codecs.text };
const REMOVALS = {
  field: (raw) => raw.delete('eve', { columns: ['d:role'] }),
  version: (raw) => raw.delete('eve', { versions: ['d:role'] }),
};
const REWRITES = {
  flush: async () => {},
  split: (admin) => admin.split('t', 'f'),
  // The large first file stays out of it.
  'minor compaction': async (admin, raw) => {
    for (let i = 0; i < 3; i++)
      await raw.put(`z${i}`, { 'd:name': 'x' }).then(() => admin.flush('t'));
    await admin.compact('t');
  },
  'major compaction': (admin) => admin.compact('t', { major: true }),
};

/** Returns Eve's role after it was removed, given twice for a minute, rewritten, and has expired. */
async function roleAfter(isDeclared, remove, rewrite) {
  const machine = new TestMachine();
  await using db = await machine.open();
  await db.admin.createTable({ name: 't', families: ['d'] });
  const raw = db.table('t');
  await raw.put('eve', { 'd:name': 'Eve', 'd:role': 'admin' });
  await raw.put('zoe', { 'd:name': 'z'.repeat(200_000) });
  await db.admin.flush('t');
  if (isDeclared) await declareTable(db, { name: 't', fields });
  await remove(raw);
  for (let i = 0; i < 2; i++) {
    machine.clock.advance(10);
    await raw.put('eve', { 'd:role': 'trial' }, { ttl: 60_000 });
  }
  await db.admin.flush('t');
  await rewrite(db.admin, raw);
  machine.clock.advance(120_000);
  return (await raw.get('eve')).text('d:role');
}

test.each(
  Object.keys(REMOVALS).flatMap((removal) => Object.keys(REWRITES).map((one) => [removal, one])),
)('a removed %s does not return after a %s', async (removal, rewrite) => {
  expect(await roleAfter(true, REMOVALS[removal], REWRITES[rewrite])).toBe(null);
});

test('without a declaration it returns, as in HBase', async () => {
  expect(await roleAfter(false, REMOVALS.field, REWRITES.flush)).toBe('admin');
});

test.each([{ versions: 5 }, { ttl: Infinity }])('it does not return with %o', async (raised) => {
  const machine = new TestMachine();
  await using db = await machine.open();
  const declaration = { name: 't', fields, ttl: '1m', expiry: 'value' } as const;
  const table = await declareTable(db, declaration);
  await table.put('eve', { name: 'Eve', role: 'admin' });
  await db.admin.flush('t');
  await table.update('eve', {}, { remove: ['role'] });
  for (const role of ['a', 'b']) {
    machine.clock.advance(10);
    await table.update('eve', { role });
  }
  if (raised.ttl) machine.clock.advance(120_000);
  await table.put('zoe', { name: 'Zoe' });
  await db.admin.flush('t');
  await declareTable(db, { ...declaration, ...raised });
  await db.admin.flush('t');
  expect((await table.history('eve', 'role')).map(({ value }) => value)).not.toContain('admin');
});
