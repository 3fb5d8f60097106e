/** Reads of a two-phase snapshot transaction, against a map. */
import { expect, test } from 'vitest';
import { openEmbedded } from '../../../src/embedded/index.ts';
import { seeded } from '../../../src/io/index.ts';
import type { Result } from '../../../src/base/model/index.ts';
import { codeOf, contentOf, onStore } from '../../support/transactions.ts';
import { seeds } from '../../support/rounds.ts';

const lineOf = (result: Result): string =>
  `${result.rowText} f:q=${Buffer.from(result.value('f:q')!).toString()}`;

test.each(seeds(3))(
  'it sees its start under its own loads, and commits what it saw: seed %i',
  (seed) =>
    onStore(
      seed,
      async (connection) => {
        const random = seeded(seed);
        const table = connection.table('t');
        const rows = ['a', 'e', 'n', 'x'];
        const model = new Map([...rows, 'other'].map((row) => [row, 'old']));
        const lines = (): string[] =>
          [...model].map(([row, value]) => `${row} f:q=${value}`).sort();
        for (const [row, value] of model) await table.put(row, { 'f:q': value });
        const txn = connection.transaction({ label: 's', isolation: 'snapshot' });
        await txn.begin();
        expect((await txn.scan('t')).map(lineOf)).toEqual(lines());
        await table.put('other', { 'f:q': 'later' });
        for (let i = 0; i < 40; i++) {
          const row = rows[random.int(rows.length)]!;
          const isDelete = random.int(3) === 0;
          if (isDelete) model.delete(row);
          else model.set(row, `v${i}`);
          await txn.load([isDelete ? { delete: row } : { put: row, values: { 'f:q': `v${i}` } }], {
            table: 't',
          });
          const result = await txn.get('t', row);
          expect(result && lineOf(result)).toBe(isDelete ? null : `${row} f:q=v${i}`);
          expect((await txn.scan('t')).map(lineOf)).toEqual(lines());
        }
        await txn.prepare();
        await txn.commit();
        model.set('other', 'later');
        expect(await contentOf(connection)).toEqual(lines());
      },
      { transactions: { txn_spill_bytes: 60 } },
    ),
);

test('its start outlives flushes, compactions and splits', () =>
  onStore(4, async (connection, env) => {
    const { admin } = connection;
    await connection.table('t').put('x', { 'f:q': 'old' });
    const txn = connection.transaction({ label: 's', isolation: 'snapshot' });
    await txn.begin();
    await connection.table('t').delete('x');
    const meddled = admin
      .flush('t')
      .then(() => admin.split('t', 'q'))
      .then(() => admin.compact('t', { major: true }))
      .then(() => true);
    for (let isDone = false; !isDone;) {
      isDone = await Promise.race([meddled, env.timers.sleep(1).then(() => false)]);
      expect((await txn.scan('t')).map(lineOf)).toEqual(['x f:q=old']);
    }
  }));

test('only an OPEN snapshot transaction reads, and only tables as they were at its start', () =>
  onStore(5, async (connection) => {
    const blind = connection.transaction({ label: 'blind' });
    expect(await codeOf(blind.get('t', 'a'))).toBe('TXN_NOT_FOUND');
    await blind.begin();
    expect(await codeOf(blind.get('t', 'a'))).toBe('UNSUPPORTED_IN_TRANSACTION');
    const txn = connection.transaction({ label: 's', isolation: 'snapshot' });
    await txn.begin();
    expect(await txn.get('t', 'a')).toBeNull();
    await connection.admin.createTable({ name: 'later', families: ['f'] });
    expect(await codeOf(txn.get('later', 'a'))).toBe('TXN_CONFLICT');
    await txn.load([{ put: 'a', values: { 'f:q': 'v' } }], { table: 't' });
    await txn.prepare();
    expect(await codeOf(txn.get('t', 'a'))).toBe('TXN_SEALED');
    await txn.commit();
    expect(await codeOf(txn.get('t', 'a'))).toBe('TXN_COMMITTED');
  }));

test('a scan of a transaction may have more rows than a call may have arguments', async () => {
  const connection = await openEmbedded();
  await connection.admin.createTable({ name: 't', families: ['f'] });
  const puts = Array.from({ length: 130_000 }, (_, i) => ({ put: `${i}`, values: { 'f:q': '' } }));
  await connection.table('t').batch(puts);
  const { value } = await connection.transact((tx) => tx.table('t').scan());
  expect(value.length).toBe(puts.length);
  await connection.close();
});

test('its own cells stand above timestamps between its start and now, and reading is not idling', () =>
  onStore(6, async (connection, env) => {
    const txn = connection.transaction({ label: 's', isolation: 'snapshot', idleTimeoutMs: 3000 });
    await txn.begin();
    await env.timers.sleep(100);
    const ts = env.clock.nowMs() - 20;
    await txn.load(
      [
        { put: 'a', values: { 'f:q': 'first' }, options: { ts } },
        { delete: 'a' },
        { put: 'b', values: { 'f:q': 'first' }, options: { ts } },
        { put: 'b', values: { 'f:q': 'last' } },
        { delete: 'c', spec: { ts } },
        { put: 'c', values: { 'f:q': 'last' } },
      ],
      { table: 't' },
    );
    const wanted = ['b f:q=last', 'c f:q=last'];
    for (let i = 0; i < 10; i++) {
      expect((await txn.scan('t')).map(lineOf)).toEqual(wanted);
      await env.timers.sleep(1000);
    }
    await txn.commit({ onePhase: true });
    expect(await contentOf(connection)).toEqual(wanted);
  }));

test('a misspelt isolation does not make a blind transaction', () =>
  onStore(7, async (connection) => {
    const options = { label: 's', isolaton: 'snapshot' };
    expect(() => connection.transaction(options)).toThrow("did you mean 'isolation'");
  }));
