/** Any value in any option gives the same outcome on every connection, and harms no other call. */
import { expect, test } from 'vitest';
import { BufferedWriter, StoreException } from '../../../../src/index.ts';
import { WAYS, reach } from '../../../support/ways.ts';

const SENDABLE = [
  ...[
    null,
    true,
    -1,
    0,
    1.5,
    NaN,
    2 ** 60,
    2n ** 63n - 1n,
    2n ** 70n,
    '',
    '\ud800',
    'x'.repeat(70_000),
  ],
  ...[[], [null], {}, Object.create(null), new Date(NaN), Buffer.of(1)],
];
/** A client refuses these two itself, where a two-phase transaction has an error code of its own. */
const VALUES = [...SENDABLE, new Float32Array(1), Symbol()];
const CELL = { family: 'f', qualifier: 'q', value: 'v' };
const WRITE = 'ts ttl durability nonce returnResults timeRange';
const READ = `columns families versions timeRange ts familyTimeRanges filter storeLimit storeOffset
  loadColumnFamiliesOnDemand isolation asOf cacheBlocks`;
const PUT = { put: 'r', values: [CELL] };
const work = async (tx) => tx.table('t').put('r', [CELL]);
let labels = 0;
async function twoPhase(db, begin = {}, load = {}, prepare = {}) {
  const txn = db.transaction({ label: `l${labels++}`, ...begin });
  await txn.begin();
  try {
    await txn.load([{ table: 't', ...PUT }], load);
    await txn.prepare(prepare);
  } finally {
    await txn.rollback();
  }
}

/** The fields of an argument, and a call that takes it. */
const CALLS = [
  [`${WRITE} onHidden`, (t, o) => t.put('r', [CELL], o)],
  ['family qualifier value ts ttl', (t, o) => t.put('r', [{ ...CELL, ...o }])],
  ['group nonce', (t, o) => t.put('r', [CELL], { nonce: { group: 1n, nonce: 1n, ...o } })],
  ['columns versions families familyVersions ts durability nonce', (t, o) => t.delete('d', o)],
  ['columns ts ttl durability nonce', (t, o) => t.replace('p', [CELL], o)],
  ['prefix start stop all limit durability', (t, o) => t.deleteRange({ prefix: 'd', ...o })],
  [WRITE, (t, o) => t.increment('n', { 'f:n': 1 }, o)],
  ['amount', (t, o) => t.increment('n', [{ family: 'f', qualifier: 'm', ...o }])],
  [
    'column operator value timeRange',
    (t, o) => t.checkAndMutate('r', { column: 'f:q', value: 'v', ...o }, PUT),
  ],
  [READ, (t, o) => t.get('r', o)],
  [
    'start stop prefix startInclusive stopInclusive reversed limit batch maxResultSizeBytes raw',
    (t, o) => t.scan(o).toArray(),
  ],
  ['isolation durability attemptsMax label', (_, o, db) => db.transact(work, o)],
  ['region', (t, o) => t.transact(o, async () => undefined)],
  ['name owner leaseMs', async (_, o, db) => (await db.snapshot({ name: 'p', ...o })).release()],
  [
    'label namespace timeoutMs idleTimeoutMs preparedTimeoutMs isolation timestamps producer epoch requestId job',
    (_, o, db) => twoPhase(db, o),
    SENDABLE,
  ],
  ['table abortOnError epoch', (_, o, db) => twoPhase(db, {}, o), SENDABLE],
  ['preparedTimeoutMs expect epoch', (_, o, db) => twoPhase(db, {}, {}, o), SENDABLE],
] as const;

test.each(CALLS)('%s', async (fields, call, values = VALUES) => {
  const all = [await reach('open'), await reach('connect')];
  const wrong = [];
  for (const field of fields.split(/\s+/)) {
    for (const [index, value] of values.entries()) {
      const outcomes = [];
      for (const db of all) {
        try {
          await call(db.table('t'), { [field]: value }, db);
          outcomes.push('done');
        } catch (error) {
          outcomes.push(error instanceof StoreException ? error.code : String(error));
        }
      }
      if (outcomes[0] !== outcomes[1]) wrong.push(`${field} ${index}: ${outcomes.join(' / ')}`);
    }
  }
  expect(wrong).toEqual([]);
  for (const db of all) {
    await db.table('t').put('after', [CELL]);
    await db.admin.flush('t');
  }
});

test.each(WAYS)('%s reads the getters of an instance, at the call', async (way) => {
  class Token {
    #columns = ['f:token'];
    get columns() {
      return this.#columns;
    }
    get unrelated() {
      return this.#columns.length;
    }
  }
  const db = await reach(way);
  const table = db.table('t');
  const txn = db.transaction({ label: 'x' });
  const writer = new BufferedWriter(table);
  await txn.begin();
  const deletes = {
    alone: (row, spec) => table.delete(row, spec),
    batch: (row, spec) => table.batch([{ get: row }, { get: row }, { delete: row, spec }]),
    buffered: (row, spec) => writer.delete(row, spec).then(() => writer.close()),
    loaded: (row, spec) =>
      txn.load([{ table: 't', delete: row, spec }]).then(() => txn.commit({ onePhase: true })),
  };
  for (const [row, remove] of Object.entries(deletes)) {
    await table.put(row, { 'f:token': '1', 'f:name': '2' });
    await using pin = await db.snapshot();
    const spec = new Token();
    const done = remove(row, spec);
    spec.columns.length = 0;
    await done;
    expect((await table.get(row))?.toObject(), row).toEqual({ 'f:name': '2' });
    expect((await pin.table('t').get(row, new Token())).toObject()).toEqual({ 'f:token': '1' });
    expect((await pin.table('t').get(row, { asOf: undefined })).size).toBe(2);
  }
});
