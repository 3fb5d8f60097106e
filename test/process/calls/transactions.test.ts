/** A transaction is all or nothing, however its work treats the promises of its operations. */
import { describe, expect, test } from 'vitest';
import { outsideWork } from '../../../src/base/calls/index.ts';
import { WAYS, outcomeOf, reach, firstRegion, transactRegion } from '../../support/ways.ts';

const ONE = { 'f:n': 1n };
const ignore = () => undefined;
/** Each fails: at the call, or once the row `text` has been read. */
const FAILING = [
  ['IllegalArgumentException', (tx) => tx.append('text', { 'f:n': new Float32Array(1) })],
  ['DoNotRetryIOException', (tx) => tx.increment('text', ONE)],
] as const;
/** Ways to treat a failing operation, and whether the transaction then commits. */
const TREATMENTS = {
  'not awaited': [false, (fail) => void fail()],
  awaited: [false, (fail) => fail()],
  'then alone': [false, (fail) => void fail().then(ignore)],
  'finally alone': [false, (fail) => void fail().finally(ignore)],
  'thrown again': [false, (fail) => void fail().catch((error: Error) => Promise.reject(error))],
  'in a function left behind': [false, (fail) => void (async () => await fail())().catch(ignore)],
  'caught, not awaited': [true, (fail) => void fail().catch(ignore)],
  'caught after then': [true, (fail) => void fail().then(ignore).finally(ignore).catch(ignore)],
  'caught by try': [true, (fail) => (async () => await fail())().catch(ignore)],
  'two caught together': [true, (fail) => Promise.all([fail(), fail()]).catch(ignore)],
} as const;

describe.each([...WAYS, 'native'] as const)('%s', (way) => {
  test('a failed operation aborts the whole, unless the work handles it', async () => {
    const table = (await reach(way)).table('t');
    await table.put('text', { 'f:n': 'abc' });
    for (const [code, fail] of FAILING) {
      for (const [name, [commits, treat]] of Object.entries(TREATMENTS)) {
        const prefix = `${code} ${name}/`;
        const work = async (tx) => {
          tx.put(`${prefix}debit`, ONE);
          await treat(() => fail(tx));
          tx.put(`${prefix}credit`, ONE);
        };
        const seen = [await outcomeOf(transactRegion(table, work)), await table.count({ prefix })];
        expect(seen, prefix).toEqual(commits ? ['done', 2] : [code, 0]);
      }
    }
  });

  test('an error in a callback of an operation aborts the whole', async () => {
    const table = (await reach(way)).table('t');
    const work = async (tx) => void tx.increment('debit', ONE).then(() => tx.put('', ONE));
    expect(await outcomeOf(transactRegion(table, work))).toBe('IllegalArgumentException');
    expect(await table.count()).toBe(0);
  });

  test('operations take effect in call order, and the commit and a close wait for them', async () => {
    const db = await reach(way);
    const seen = [];
    const read = (tx) => tx.get('a', { columns: ['f:n'] }).then((row) => row?.int64('f:n'));
    await transactRegion(db.table('t'), async (tx) => {
      seen.push(read(tx), tx.increment('a', ONE), read(tx));
      tx.put('a', { 'f:n': 100n });
      seen.push(tx.increment('a', ONE));
      void (async () => {
        for (let i = 0; i < 20; i++) await tx.increment('b', ONE);
      })();
    });
    expect(await Promise.all(seen)).toEqual([undefined, ONE, 1n, { 'f:n': 101n }]);
    const last = db.table('t').transact(await firstRegion(db.table('t')), async (tx) => {
      await new Promise(setImmediate);
      return [await read(tx), await tx.increment('b', ONE)];
    });
    await db.close();
    expect((await last).value).toEqual([101n, { 'f:n': 21n }]);
  });

  // The calls of another connection are not refused for being beside tx, and HBase names no conflicting row.
  test.skipIf(way === 'native')(
    'work that invalidates its own transaction does so once',
    async () => {
      const table = (await reach(way)).table('t');
      const outside = {
        nested: (row) => table.transact(row, (tx) => tx.increment(row, ONE)),
        increment: (row) => table.increment(row, ONE),
        caught: (row) => table.increment(row, ONE).catch(ignore),
        batch: (row) => table.batch([{ increment: row, amounts: ONE }]),
      };
      for (const [row, write] of Object.entries(outside)) {
        let runs = 0;
        const work = async (tx) => {
          runs++;
          await tx.increment(row, { 'f:n': 10 });
          await outsideWork(() => write(`${row}/other`));
          await outsideWork(() => write(row));
        };
        await expect(table.transact(row, work)).rejects.toThrow(/writes that row outside/);
        const rows = await table.getMany([row, `${row}/other`]);
        expect([runs, ...rows.map((one) => one.int64('f:n'))], row).toEqual([2, 1n, 2n]);
      }
    },
  );
});

describe.each(WAYS)('%s', (way) => {
  test('a write that its table refuses throws at the call, and drops no other', async () => {
    const db = await reach(way);
    const { attempts } = await db.transact(async (tx) => {
      await db.admin.createTable({ name: 'u', families: ['f'] }, { ifNotExists: true });
      tx.table('default:u').put('a', ONE);
      expect(() => tx.table('absent')).toThrow('was not found');
      expect(() => tx.table('u').put('b', { 'g:n': 1n })).toThrow('g does not exist');
      tx.table('u').put('c', ONE);
    });
    expect([attempts, await db.table('u').count()]).toEqual([2, 2]);
  });

  test('a commit follows the plain writes that were called before it', async () => {
    const db = await reach(way);
    const table = db.table('t');
    await table.put('cold', ONE);
    await db.admin.flush('t');
    const earlier = Array.from({ length: 400 }, () => table.increment('cold', ONE));
    earlier.push(table.put('b', ONE));
    await Promise.all([...earlier, table.transact('b', async (tx) => tx.delete('b'))]);
    expect(await table.exists('b')).toBe(false);
  });

  test('all transactions on a hot row commit', async () => {
    const db = await reach(way);
    // More than the calls that a server takes from one connection at a time.
    const count = way === 'connect' ? 1100 : 50;
    const add = (tx) => tx.table('t').increment('hot', ONE);
    const all = await Promise.all(Array.from({ length: count }, () => db.transact(add)));
    expect(new Set(all.map(({ value }) => value['f:n'])).size).toBe(count);
  });
});
