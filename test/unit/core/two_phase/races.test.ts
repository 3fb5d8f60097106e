/**
 * First committer wins: no commit to a row lies between the start and the commit of a snapshot
 * transaction that writes it, whatever happens between its look for conflicts and its step.
 */
import { describe, expect, test } from 'vitest';
import type { StoreConnection } from '../../../../src/embedded/index.ts';
import { yieldToLoop } from '../../../../src/io/index.ts';
import type { SimEnv } from '../../../../src/io/index.ts';
import { LEDGER_TABLE } from '../../../../src/core/two_phase/index.ts';
import { codeOf, contentOf, onStore } from '../../../support/transactions.ts';

const PHASES = ['one phase', 'two phases'] as const;
type Phases = (typeof PHASES)[number];

async function loaded(
  { transactions }: StoreConnection,
  label: string,
  isSnapshot: boolean,
): Promise<void> {
  await transactions.begin(isSnapshot ? { label, isolation: 'snapshot' } : { label });
  await transactions.load({ label }, 0, [{ put: 'r', values: { 'f:q': label } }], { table: 't' });
}

/** The verb in which conflicts are judged. */
const judged = (
  { transactions }: StoreConnection,
  label: string,
  phases: Phases,
): Promise<string> =>
  codeOf(
    phases === 'one phase'
      ? transactions.commit({ label }, { onePhase: true })
      : transactions.prepare({ label }),
  );

/** Until the answer is called, transactions get as far as their step. */
async function holdSteps(store: StoreConnection): Promise<() => void> {
  // The first decision makes the ledger.
  await loaded(store, 'first', false);
  await store.transactions.prepare({ label: 'first' });
  await store.transactions.rollback({ label: 'first' });
  const ledger = [...store.engine.catalog.tables()].find(({ name }) => name === LEDGER_TABLE)!;
  return ledger.closeGate();
}

async function holdRow({ engine: server }: StoreConnection, name: string): Promise<() => void> {
  const row = Buffer.from(name);
  const { locks } = server.catalog.get('t').regionOf(row);
  await locks.acquire(row);
  return () => locks.release(row);
}

/** A commit locks its rows before its step: gives ours one more, and holds that. */
async function holdExtraRow(store: StoreConnection): Promise<() => void> {
  await store.transactions.load({ label: 'ours' }, 1, [{ put: 'a', values: { 'f:q': '' } }], {
    table: 't',
  });
  return holdRow(store, 'a');
}

const DELETED = 'is deleted and compacted away';
const AFTERWARDS: Record<string, (store: StoreConnection) => Promise<unknown>> = {
  'stays in memory': () => Promise.resolve(),
  'is flushed': ({ admin }) => admin.flush('t'),
  'is split off': ({ admin }) => admin.split('t', 'p'),
  [DELETED]: async ({ admin }) => {
    await admin.flush('t');
    await admin.compact('t', { major: true });
  },
};

describe.each(PHASES)('a snapshot transaction of %s', (phases) => {
  describe.each(Object.keys(AFTERWARDS))('and a write before its step that %s', (afterwards) => {
    test.each([
      [['r'], 'TXN_CONFLICT'],
      [['q', 's'], 'OK'],
    ])('to %j: %s', async (rows, code) => {
      await onStore(1, async (store, env) => {
        await loaded(store, 'ours', true);
        const open = await (phases === 'one phase' ? holdExtraRow(store) : holdSteps(store));
        // The rival queues for its row ahead of our commit, and writes after our look for conflicts.
        const releaseRival = await holdRow(store, rows[0]!);
        const rival = rows.map((row) => store.table('t').put(row, { 'f:q': 'theirs' }));
        if (afterwards === DELETED) rival.push(store.table('t').delete(rows[0]!));
        await env.timers.sleep(50);
        const answer = judged(store, 'ours', phases);
        await env.timers.sleep(50);
        releaseRival();
        await Promise.all(rival);
        await AFTERWARDS[afterwards]!(store);
        open();
        expect(await answer).toBe(code);
      });
    });
  });

  describe.each(PHASES)('and a rival of %s that has looked, too', (theirs) => {
    test.each([true, false])('loses if that is first; snapshot: %s', async (isSnapshot) => {
      await onStore(2, async (store, env) => {
        await loaded(store, 'ours', true);
        await loaded(store, 'theirs', isSnapshot);
        const open = await holdSteps(store);
        const first = judged(store, 'theirs', theirs);
        await env.timers.sleep(50);
        const second = judged(store, 'ours', phases);
        await env.timers.sleep(50);
        open();
        expect([await first, await second]).toEqual(['OK', 'TXN_CONFLICT']);
      });
    });
  });
});

test.each(PHASES)(
  'a blind one of %s waits for intents that came after its look',
  async (phases) => {
    await onStore(3, async (store, env) => {
      await loaded(store, 'snapshot', true);
      await loaded(store, 'blind', false);
      const open = await holdSteps(store);
      const prepared = judged(store, 'snapshot', 'two phases');
      await env.timers.sleep(50);
      const blind = judged(store, 'blind', phases);
      await env.timers.sleep(50);
      open();
      expect(await prepared).toBe('OK');
      expect(await Promise.race([blind, env.timers.sleep(100).then(() => 'waits')])).toBe('waits');
      await store.transactions.commit({ label: 'snapshot' });
      expect(await blind).toBe('OK');
      await store.transactions.commit({ label: 'blind' });
      expect(await contentOf(store)).toEqual(['r f:q=blind']);
    });
  },
);

describe.each([
  { name: 'in memory', spillBytes: 1 << 20 },
  { name: 'staged', spillBytes: 1 },
])('a transaction $name that a forced drop is aborting', ({ spillBytes }) => {
  test.each(['commit', 'prepare'] as const)('refuses a %s', async (verb) => {
    const name = { label: 'ours' };
    const options = { transactions: { txn_spill_bytes: spillBytes } };
    const work = async (store: StoreConnection, env: SimEnv): Promise<void> => {
      const { admin, transactions } = store;
      await admin.createTable({ name: 'u', families: ['f'] });
      await loaded(store, 'ours', false);
      await transactions.load(name, 1, [{ put: 'r', values: { 'f:q': '' } }], { table: 'u' });
      await transactions.prepare(name);
      await admin.disableTable('u');
      const drop = admin.dropTable('u', { force: true });
      while ((await transactions.status(name)).state !== 'ABORTED') await yieldToLoop(env.timers);
      expect(await codeOf(transactions[verb](name))).toBe('TXN_ABORTED');
      await drop;
      expect((await transactions.status(name)).state).toBe('ABORTED');
      expect(await contentOf(store)).toEqual([]);
    };
    await onStore(4, work, options);
  });
});
