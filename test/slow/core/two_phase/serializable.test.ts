/** In a serializable two-phase transaction the first writer of a row wins, at any size. */
import { describe, expect, test } from 'vitest';
import { codeOf, onStore, openOn } from '../../../support/transactions.ts';
import { outcomeOf } from '../../../support/ways.ts';

const OPTIONS = { transactions: { txn_spill_bytes: 4096 } };
const VALUE_BYTES = { memory: 1, files: 1000 };
const PLACES = ['memory', 'files'] as const;
/** These interleave, in both regions. */
const OWN = [...'bdfhjlnprt'];
const OTHERS = [...'acegikmoqsu'];
const LOCKED = 'RowLockedByTransaction';

async function loaded(db, label, rows, place, isolation = 'serializable') {
  const txn = db.transaction({ label, isolation });
  const values = { 'f:a': label, 'f:b': Buffer.alloc(VALUE_BYTES[place]) };
  await txn.begin();
  await txn.load(rows.map((put) => ({ table: 't', put, values })));
  return txn;
}

const put = (db, row) => db.table('t').put(row, { 'g:q': 'x' });
const commit = (txn) => outcomeOf(txn.commit({ onePhase: true }));
const WRITES = {
  'a put': put,
  'a flushed put': (db, row) => put(db, row).then(() => db.admin.flush('t')),
  'a compacted delete': async (db, row) => {
    await db.table('t').delete(row);
    await db.admin.flush('t');
    await db.admin.compact('t', { major: true });
  },
  'a staged commit': async (db, row) =>
    commit(await loaded(db, `other-${row}`, [...OTHERS, row], 'files', 'blind')),
};

describe.each(PLACES)('with its cells in %s', (place) => {
  test.each(Object.keys(WRITES))('it conflicts with %s of its own rows only', (write) =>
    onStore(
      1,
      async (db) => {
        for (const row of 'bchst') {
          const txn = await loaded(db, row, OWN, place);
          await WRITES[write](db, row);
          expect(await commit(txn), row).toBe(OWN.includes(row) ? 'TXN_CONFLICT' : 'done');
        }
      },
      OPTIONS,
    ),
  );

  test.each(
    PLACES.flatMap((other) => [
      ['serializable', 'serializable', other, 'TXN_CONFLICT'],
      ['blind', 'serializable', other, 'TXN_CONFLICT'],
      ['serializable', 'snapshot', other, 'TXN_CONFLICT'],
      ['serializable', 'blind', other, LOCKED],
    ]),
  )(
    'a prepared %s one stops a %s one in %s only for a common row',
    (first, second, other, refusal) =>
      onStore(
        2,
        async (db) => {
          const txn = await loaded(db, 'first', OWN, place, first);
          await txn.prepare();
          expect(await commit(await loaded(db, 'apart', OTHERS, other, second))).toBe('done');
          expect(await commit(await loaded(db, 'same', [...OTHERS, 'r'], other, second))).toBe(
            refusal,
          );
          expect(await commit(txn)).toBe('done');
        },
        OPTIONS,
      ),
  );

  test('one of several concurrent writers of a row commits', () =>
    onStore(
      3,
      async (db) => {
        const all = await Promise.all([...'abc'].map((label) => loaded(db, label, OWN, place)));
        expect((await Promise.all(all.map(commit))).sort()).toEqual([
          'TXN_CONFLICT',
          'TXN_CONFLICT',
          'done',
        ]);
      },
      OPTIONS,
    ));

  test.each(['commit', 'rollback'])(
    'its rows are locked until the %s, across a restart',
    (decision) =>
      onStore(
        4,
        async (before, env) => {
          await (await loaded(before, 'l', OWN, place)).prepare();
          await before.close();
          const db = await openOn(env, OPTIONS);
          for (const row of [...OWN, ...OTHERS]) {
            expect(await outcomeOf(put(db, row)), row).toBe(OWN.includes(row) ? LOCKED : 'done');
          }
          const waiting = outcomeOf(put(db, 'd'));
          await db.transactions[decision]({ label: 'l' });
          expect(await waiting).toBe('done');
          await db.close();
        },
        OPTIONS,
      ),
  );
});

test('it refuses reads, which nothing would validate', () =>
  onStore(5, async (db) => {
    const txn = await loaded(db, 'l', OWN, 'memory');
    expect(await codeOf(txn.get('t', 'b'))).toBe('UNSUPPORTED_IN_TRANSACTION');
  }));

test('its row keys alone may exceed the size of a snapshot transaction', () =>
  onStore(6, async (db) => {
    const rows = Array.from({ length: 600 }, (_, i) => String(1000 + i).padEnd(30_000, '.'));
    const txn = db.transaction({ label: 'l', isolation: 'serializable' });
    await txn.begin();
    await txn.load(rows.map((row) => ({ table: 't', put: row, values: { 'f:a': '' } })));
    await txn.prepare();
    for (const row of [rows[0], rows.at(-1)]) expect(await outcomeOf(put(db, row))).toBe(LOCKED);
    expect(await commit(txn)).toBe('done');
  }));
