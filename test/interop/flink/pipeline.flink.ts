/** Cellar, an aggregate over its changes, and Cellar again, under writers and kills. */
import { expect, test } from 'vitest';
import type { RemoteConnection } from '../../../src/client/index.ts';
import { openEmbedded } from '../../../src/embedded/index.ts';
import { scratchFolder } from '../../support/processes.ts';
import { until, useCluster } from './cluster.ts';
import { serveFolder } from './tables.ts';

const ROWS = 20_000;
const SHOPS = 7;

const cluster = useCluster();

let seed = 1;
const random = (below: number) => (seed = (seed * 48_271) % 2_147_483_647) % below;
const order = () => ({ 'd:shop': `s${random(SHOPS)}`, 'd:amount': String(random(1000)) });
const key = () => String(random(ROWS * 1.2));
const text = (bytes: Uint8Array) => Buffer.from(bytes).toString();

async function createStore(): Promise<string> {
  const data = scratchFolder();
  await using store = await openEmbedded(data);
  const orders = { name: 'orders', families: ['d'], SPLITS: ['15', '3', '6'] };
  await store.admin.createTable({ ...orders, CHANGE_BEFORE: true });
  await store.admin.createTable({ name: 'totals', families: ['d'] });
  const table = store.table('orders');
  await Promise.all(Array.from({ length: ROWS }, (_, i) => table.put(String(i), order())));
  return data;
}

/** Single puts and deletes, then a transaction; every eighth is large enough to be staged. */
async function writeRound(connection: RemoteConnection, round: number): Promise<void> {
  const table = connection.table('orders');
  for (let i = 0; i < 10; i++) await (i < 7 ? table.put(key(), order()) : table.delete(key()));
  const txn = connection.transaction({ label: `round-${round}` });
  await txn.begin();
  await txn.load(
    Array.from({ length: round % 8 === 0 ? 5000 : 20 }, () =>
      random(5) === 0
        ? { table: 'orders', delete: key() }
        : { table: 'orders', put: key(), values: order() },
    ),
  );
  await txn.prepare();
  await txn.commit();
}

test('the result equals the true aggregate while the TaskManager and the server are killed', async () => {
  const cellar = await serveFolder(await createStore(), '--set', 'enable_feature_binlog=true');
  const totals = async () =>
    Object.fromEntries(
      (await cellar.rows('totals')).map(({ rowText, cells }) => [
        rowText,
        cells.map(({ value }) => Number(Buffer.from(value).readBigInt64BE())),
      ]),
    );
  const truth = async () => {
    const sums: Record<string, number[]> = {};
    for (const { cells } of await cellar.rows('orders')) {
      const [amount, shop] = cells.map(({ value }) => text(value));
      const [count = 0, sum = 0] = sums[shop!] ?? [];
      sums[shop!] = [count + 1, sum + Number(amount)];
    }
    return sums;
  };

  let [started, done, isWriting] = [0, 0, true];
  const writer = (async () => {
    while (isWriting) {
      // The truth is read from the table, so the outcome of a round that a kill cuts is no matter.
      const round = cellar.connected((connection) => writeRound(connection, started++));
      done += await round.then(() => 1).catch(() => 0);
      await new Promise((resolve) => setTimeout(resolve, 300));
    }
  })();
  const progress = async () => {
    const [rounds, before] = [done, JSON.stringify(await totals())];
    await until('more writes', async () => done > rounds + 8);
    await until('new totals', async () => JSON.stringify(await totals()) !== before);
  };

  try {
    const job = await cluster.submit(
      [
        cellar.declare('orders', 'id STRING, d ROW<shop STRING, amount STRING>', {
          'scan.mode': 'cdc',
        }),
        cellar.declare(
          'totals',
          'shop STRING PRIMARY KEY NOT ENFORCED, d ROW<n BIGINT, total BIGINT>',
        ),
        `INSERT INTO totals SELECT shop, ROW(n, total) FROM (
           SELECT d.shop AS shop, COUNT(*) AS n, SUM(CAST(d.amount AS BIGINT)) AS total
           FROM orders GROUP BY d.shop)`,
      ],
      {
        'execution.checkpointing.interval': '1 s',
        'parallelism.default': '2',
        // The default's pauses grow to a minute while the TaskManager is away.
        'restart-strategy.type': 'fixed-delay',
        'restart-strategy.fixed-delay.attempts': '1000',
      },
    );
    await job.running();
    await cellar.restart();
    await progress();
    await cluster.killTaskManager();
    await cellar.restart();
    await cluster.startTaskManager();
    await progress();
    await cellar.restart();
    await progress();
    expect(await job.state(), await job.failures()).not.toBe('FAILED');
  } finally {
    isWriting = false;
    await writer;
  }
  const expected = await truth();
  expect(Object.keys(expected)).toHaveLength(SHOPS);
  await expect.poll(totals, { timeout: 240_000, interval: 500 }).toEqual(expected);
});
