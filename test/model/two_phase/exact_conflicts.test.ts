/** A transaction conflicts if and only if one of its rows was written, wherever the cells are now. */
import { expect, test } from 'vitest';
import { outsideWork } from '../../../src/base/calls/index.ts';
import { ConflictTest, rowSetOf } from '../../../src/core/engine/index.ts';
import { seeded } from '../../../src/io/index.ts';
import { seeds } from '../../support/rounds.ts';
import { onStore } from '../../support/transactions.ts';

const ROWS = [...'abcdefghijklmnopqrstuvwx'];
const VALUES = { 'f:q': 'v' };

test.each(seeds(10))('seed %i', async (seed) => {
  const random = seeded(seed);
  const pick = (list) => list[random.int(list.length)];
  const run = async (db) => {
    const { admin } = db;
    const table = db.table('t');
    const writes = [
      (row) => table.put(row, VALUES),
      (row) => table.put(row, { 'g:q': 'old' }, { ts: 1 }),
      (row) => table.delete(row, { families: ['g'] }),
    ];
    const moves = [
      () => admin.flush('t'),
      () => admin.compact('t', { major: true }),
      async () => {
        const [left, right] = await db.regions('t');
        if (right === undefined) await admin.split('t', pick(ROWS));
        else await admin.mergeRegions('t', left.encodedName, right.encodedName);
      },
    ];
    await table.batch(ROWS.map((put) => ({ put, values: VALUES })));
    const verdicts = new Set();
    for (let round = 0; round < 25; round++) {
      const [got, put, start] = [pick(ROWS), pick(ROWS), pick(ROWS)];
      const isolation = pick(['serializable', 'snapshot']);
      const scan = { start, limit: 3, reversed: random.chance(0.5) };
      const written = [pick(ROWS), pick(ROWS), pick(ROWS)];
      let tested = null;
      const work = async (tx) => {
        await tx.table('t').get(got);
        const scanned = (await tx.table('t').scan(scan)).map(({ rowText }) => rowText);
        tx.table('t').put(put, VALUES);
        if (tested !== null) return;
        tested = isolation === 'snapshot' ? [put] : [got, ...scanned];
        for (const row of written) await outsideWork(() => pick(writes)(row).then(pick(moves)));
      };
      const { attempts } = await db.transact(work, { isolation });
      expect(attempts, `round ${round}`).toBe(written.some((row) => tested.includes(row)) ? 2 : 1);
      verdicts.add(attempts);
    }
    expect(verdicts.size).toBe(2);
  };
  await onStore(seed, run, { historyRetentionMs: 0 });
});

test('a write that is flushed while the test reads files is found, with no further read', async () => {
  await onStore(1, async (db, env) => {
    const { engine: server } = db;
    const state = server.catalog.get('t');
    const tested = new Map();
    rowSetOf(tested, state).add(Buffer.from('b'));
    const conflicts = new ConflictTest(server, tested, server.readPoint.high, server.readPoint.low);
    await db.table('t').batch(['a', 'c'].map((put) => ({ put, values: VALUES })));
    await db.admin.flush('t');
    const [file] = state.regions[0].current.files;
    const cursor = file.pointCursor();
    const load = cursor.load.bind(cursor);
    cursor.load = () => env.timers.sleep(10_000).then(load);
    file.pointCursor = () => cursor;
    const reading = conflicts.update();
    await db.table('t').put('b', VALUES);
    await db.admin.flush('t');
    await reading;
    expect(conflicts.update()).toBeNull();
    expect([...conflicts.found.get(state).byKey.keys()]).toEqual(['b']);
  });
});
