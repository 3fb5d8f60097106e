/** Options whose effect is not a stored cell, and the rules that only transactions have. */
import { expect, test } from 'vitest';
import { openEmbedded } from '../../../src/embedded/index.ts';
import { simEnv } from '../../../src/io/index.ts';
import { startContext } from './harness.ts';

const ABSENT = { column: 'f:none', value: null };
/** Each way to put `values` into row `r` of table `t`. */
const PUTS = {
  put: (db, values, options) => db.table('t').put('r', values, options),
  batch: (db, values, options) => db.table('t').batch([{ put: 'r', values, options }]),
  mutateRow: (db, values, options) => db.table('t').mutateRow('r', [{ put: 'r', values, options }]),
  mutateRows: (db, values, options) => db.table('t').mutateRows([{ put: 'r', values, options }]),
  checkAndMutate: (db, values, options) =>
    db.table('t').checkAndMutate('r', ABSENT, { put: 'r', values, options }),
  'table.transact': (db, values, options) =>
    db.table('t').transact('r', async (tx) => tx.put('r', values, options)),
  'connection.transact': (db, values, options) =>
    db.transact(async (tx) => tx.table('t').put('r', values, options)),
};

/** Runs `work` on a store whose clock stands still unless it waits. */
async function withStore(work) {
  const env = simEnv({ seed: 1 });
  const db = await env.drive(openEmbedded(undefined, { inMemory: true, env }));
  await env.drive(db.admin.createTable({ name: 't', families: [{ name: 'f', VERSIONS: 3 }] }));
  await env.drive(work(db, db.table('t')));
  await env.drive(db.close());
}

test.each(Object.keys(PUTS))('%s calls onHidden for the hidden cells only', (name) =>
  withStore(async (db, table) => {
    await table.delete('r', { columns: ['f:a'], ts: 10 });
    const hidden = [];
    const onHidden = ({ qualifier, marker }) =>
      hidden.push(`${Buffer.from(qualifier).toString()} ${marker.type}`);
    await PUTS[name](db, { 'f:a': 'x', 'f:b': 'y' }, { ts: 5, onHidden });
    expect(hidden).toEqual(['a DeleteColumn']);
  }),
);

test.each(Object.keys(PUTS))('%s writes nothing for a repeated nonce', (name) =>
  withStore(async (db, table) => {
    const nonce = { group: 1n, nonce: 2n };
    await PUTS[name](db, { 'f:a': 'first' }, { nonce });
    await PUTS[name](db, { 'f:a': 'repeat' }, { nonce });
    expect((await table.get('r')).text('f:a')).toBe('first');
  }),
);

test('concurrent increments of one transaction all count, and hide no later put', () =>
  withStore(async (db, table) => {
    const { value } = await table.transact('r', (tx) =>
      Promise.all([1, 2, 3].map(() => tx.increment('r', { 'f:n': 1 }))),
    );
    expect(value.map((sums) => sums['f:n'])).toEqual([1n, 2n, 3n]);
    expect((await table.get('r', { versions: 3 })).size).toBe(1);
    await table.put('r', { 'f:n': 0n });
    expect((await table.get('r')).int64('f:n')).toBe(0n);
  }));

test("a transaction's put replaces its own increment of a cell ahead of the clock", () =>
  withStore(async (db, table) => {
    await table.put('r', { 'f:n': 1n }, { ts: 2 ** 50 });
    await table.transact('r', async (tx) => {
      await tx.increment('r', { 'f:n': 1 });
      tx.put('r', { 'f:n': 7n });
    });
    expect((await table.get('r')).int64('f:n')).toBe(7n);
  }));

test.each([
  ['SKIP_WAL', undefined, 'SKIP_WAL'],
  ['SKIP_WAL', 'FSYNC_WAL', 'FSYNC_WAL'],
  ['SYNC_WAL', 'SKIP_WAL', 'SYNC_WAL'],
])('a transaction with %s and a put with %s commit with %s', async (durability, own, wanted) => {
  await using context = await startContext();
  const work = async (tx) => tx.table('t').put('r', { 'f:a': 'x' }, { durability: own });
  await context.store.transact(work, { durability });
  expect(context.durabilities).toEqual([wanted]);
});
