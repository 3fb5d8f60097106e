/** A job starts again after a rest that is longer than labels are kept. */
import { expect, test } from 'vitest';
import { ExactlyOnceWriter, open } from '../../../src/index.ts';
import { simEnv } from '../../../src/io/index.ts';
import { LEDGER_TABLE } from '../../../src/core/two_phase/index.ts';
import { hiddenName } from '../../../src/core/engine/index.ts';

const DAY_MS = 86_400_000;

function onServers(count, work, options = {}) {
  const env = simEnv({ seed: 1 });
  const stores = [];
  const openAll = async () => {
    for (let i = 0; i < count; i++)
      stores[i] = await open(`/${i}`, { env, blockingSync: false, ...options });
  };
  const start = (restored = null, more = {}) =>
    ExactlyOnceWriter.open({
      servers: stores.map((_, i) => String(i)),
      connect: async (address) => stores[address].transactions,
      prefix: 'job',
      writeMode: 'round_robin',
      restored,
      env,
      ...more,
    });
  const rest = async (days = 14) => {
    for (const db of stores) await db.close();
    env.clock.step(days * DAY_MS);
    await openAll();
    for (const db of stores) await db.admin.maintain();
  };
  const prepare = async (writer, checkpointId) => {
    await env.timers.sleep(5);
    await writer.write({ table: 't', put: `r${checkpointId}`, values: { 'f:q': 'v' } });
    return { checkpointId, committables: await writer.prepareCommit(checkpointId) };
  };
  const run = async (writer, from, to) => {
    const states = [];
    for (let id = from; id <= to; id++) {
      states[id] = await prepare(writer, id);
      await writer.commit(states[id].committables);
    }
    return states;
  };
  const main = async () => {
    await openAll();
    for (const db of stores) await db.admin.createTable({ name: 't', families: ['f'] });
    await work({ stores, start, rest, prepare, run });
    for (const db of stores) await db.close();
  };
  return env.drive(main(), 50_000_000);
}

const recordCount = (db) => db.table(hiddenName(LEDGER_TABLE)).count({ prefix: 'i' });

test.each([1, 2])('on %i servers, only the last checkpoint is restored', (count) =>
  onServers(count, async ({ stores, start, rest, run }) => {
    const states = await run(await start(), 1, 8);
    for (const days of [14, 400]) {
      await rest(days);
      for (let id = 1; id < 8; id++)
        await expect(start(states[id])).rejects.toMatchObject({ code: 'ExactlyOnceException' });
      await start(states[8]);
    }
    const later = await run(await start(states[8]), 9, 16);
    await rest();
    await start(later[16]);
    for (const db of stores) {
      expect(await db.table('t').count()).toBe(16 / count);
      expect(await recordCount(db)).toBe(2);
    }
  }),
);

test('a checkpoint may name many transactions, in any namespace', () =>
  onServers(1, async ({ stores, start, rest, prepare }) => {
    await stores[0].admin.createNamespace('n');
    const writer = await start(null, { namespace: 'n' });
    const committables = [];
    for (let id = 1; id <= 6; id++) committables.push(...(await prepare(writer, id)).committables);
    await writer.commit(committables);
    await rest();
    await start({ checkpointId: 6, committables }, { namespace: 'n' });
    expect(await stores[0].table('t').count()).toBe(6);
  }));

test('a checkpoint that was rolled back is refused', () =>
  onServers(1, async ({ stores, start, rest, prepare, run }) => {
    const writer = await start();
    const states = await run(writer, 1, 2);
    const lost = await prepare(writer, 3);
    await stores[0].transactions.rollback({ label: lost.committables[0].label });
    await rest();
    await expect(start(lost)).rejects.toThrow('cannot be committed');
    await start(states[2]);
  }));

test('a kept label is forgotten for all who do not know its id', () =>
  onServers(1, async ({ stores, start, rest, run }) => {
    const states = await run(await start(), 1, 3);
    const [{ label, txnId }] = states[3].committables;
    await expect(start()).rejects.toThrow('would write rows twice');
    await rest();
    const { transactions } = stores[0];
    expect(await transactions.list()).toEqual([]);
    await expect(transactions.commit({ label })).rejects.toMatchObject({ code: 'TXN_NOT_FOUND' });
    await transactions.begin({ label });
    const name = { label, txnId: BigInt(txnId) };
    expect(await transactions.commit(name)).toMatchObject({ already: true });
    await expect(transactions.commit({ ...name, label: 'other' })).rejects.toMatchObject({
      code: 'TXN_NOT_FOUND',
    });
    await transactions.rollback({ label });

    // A new life of the job counts its checkpoints from 1 again.
    const again = await run(await start(), 1, 1);
    await start(again[1]);
    await start({ checkpointId: 2, committables: [] });
  }));

test('the labels of busier jobs do not push a resting job out', () =>
  onServers(
    1,
    async ({ stores, start, run }) => {
      const [db] = stores;
      await db.transactions.expiry.sweep();
      const states = await run(await start(), 1, 3);
      const busy = await start(null, { prefix: 'busy' });
      for (let id = 1; id < 30; id += 10) {
        await run(busy, id, id + 9);
        await db.transactions.expiry.sweep();
        expect(await db.transactions.list()).toHaveLength(5);
      }
      await start(states[3]);
      expect(await recordCount(db)).toBe(5 + 2 + 2);
    },
    { transactions: { label_num_threshold: 5 } },
  ));
