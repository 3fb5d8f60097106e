/** `connect()` on three region servers under kills, pauses, moves, splits and merges. */
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, test, vi } from 'vitest';
import { OutcomeUnknownException, connect } from '../../../src/client/index.ts';
import type { PortableTable } from '../../../src/index.ts';
import { ROUNDS, sharedCluster } from './shared_cluster.ts';

const CALL_TIMEOUT_MS = 3000;
/** In HBase 2.4 only a master is a registry. */
const REGISTRY_SERVER = process.env['HBASE_VERSION']?.startsWith('2.4') === true ? 0 : 2;
/** Each of the first four groups has a region. The last spans two, which are merged. */
const GROUPS = ['1', '3', '5', '7', '9'];
const SPLITS = ['2', '4', '6', '8', '9-fixed-125'];
const FIXED = GROUPS.flatMap((group) =>
  Array.from({ length: 50 }, (_, i) => `${group}-fixed-${100 + i}`),
);

const cluster = sharedCluster();

/** Returns whether the write was acknowledged. Any failure but an unknown outcome is a fault. */
async function isAcknowledged(write: Promise<unknown>) {
  try {
    await write;
    return true;
  } catch (error) {
    if (error instanceof OutcomeUnknownException) return false;
    throw error;
  }
}

function workloads(table: () => PortableTable) {
  const seen = {
    written: [] as string[],
    unknownPuts: 0,
    scans: 0,
    transfers: 0,
    counted: GROUPS.map(() => ({ sure: 0n, unknown: 0n })),
  };
  let next = 0;
  const newRow = () => `${GROUPS[next % GROUPS.length]}-put-${next++}`;
  const note = (row: string, isSure: boolean) =>
    isSure ? seen.written.push(row) : seen.unknownPuts++;
  const scan = (reversed: boolean) => async () => {
    const cells = [];
    const options = {
      families: ['s'],
      reversed,
      maxResultSizeBytes: 700,
      ...(reversed ? { batch: 2 } : {}),
    };
    for await (const result of table().scan(options)) {
      cells.push(
        ...result.cells.map(
          (cell) => `${result.rowText} ${Buffer.from(cell.qualifier).toString()}`,
        ),
      );
    }
    const rows = reversed ? FIXED.toReversed() : FIXED;
    expect(cells).toEqual(
      rows.flatMap((row) => ['a', 'b', 'c'].map((column) => `${row} ${column}`)),
    );
    seen.scans++;
  };
  const steps = [
    async () => {
      const row = newRow();
      note(row, await isAcknowledged(table().put(row, { 'f:v': row })));
    },
    async () => {
      const rows = Array.from({ length: 8 }, newRow);
      const outcomes = await table().batch(
        rows.map((row) => ({ put: row, values: { 'f:v': row } })),
        { throwOnError: false },
      );
      for (const [i, one] of outcomes.entries())
        note(rows[i]!, one.ok || (await isAcknowledged(Promise.reject(one.error))));
    },
    ...GROUPS.map((group, i) => async () => {
      const isSure = await isAcknowledged(table().increment(`${group}-counter`, { 'f:n': 1 }));
      seen.counted[i]![isSure ? 'sure' : 'unknown']++;
    }),
    async () => {
      const transfer = table().transact('3-account', async (tx) => {
        await tx.increment('3-account-a', { 'f:n': -1 });
        await tx.increment('3-account-b', { 'f:n': 1 });
      });
      if (await isAcknowledged(transfer)) seen.transfers++;
    },
    scan(false),
    scan(true),
  ];
  return { seen, steps };
}

async function injectFaults(round: number) {
  const fault = async (line: string) => {
    console.log(`round ${round}: ${line}`);
    await cluster.command(line);
    await sleep(500);
  };
  await fault(`move t 3 ${(round % 3) + 1}`);
  await fault(`split t ${GROUPS[round % 4]}-fixed-${110 + round}`).catch((error) => {
    // A daughter cannot split until a compaction has removed its references.
    if (round < 4) throw error;
  });
  await fault(`move hbase:meta x ${((round + 1) % 3) + 1}`);
  const paused = await cluster.serverOf('t');
  await fault(`pause ${paused}`);
  await sleep(CALL_TIMEOUT_MS + 500);
  await fault(`resume ${paused}`);
  const victim = await cluster.serverOf(round % 2 === 0 ? 'hbase:meta' : 't');
  await fault(`kill ${victim}`);
  await fault(`start ${victim}`);
}

test('no acknowledged write is lost, no scan skips or repeats, counters are exact', async () => {
  const options = { callTimeoutMs: CALL_TIMEOUT_MS, connectTimeoutMs: 30_000 };
  const dbs = [
    await connect(`hbase+zk://${cluster.zookeeper}/hbase`, options),
    await connect(`hbase+rpc://${cluster.servers[REGISTRY_SERVER]}`, options),
  ];
  await using admin = await connect(`hbase+rpc://${cluster.servers[0]}`);
  await admin.admin.createTable({ name: 't', families: ['f', 's'], SPLITS });
  const table = admin.table('t');
  const values = { 's:a': 'x'.repeat(100), 's:b': 'y'.repeat(100), 's:c': 'z'.repeat(100) };
  expect((await table.batch(FIXED.map((put) => ({ put, values })))).every(({ ok }) => ok)).toBe(
    true,
  );
  // The two registries take turns.
  let turn = 0;
  const { seen, steps } = workloads(() => dbs[turn++ % 2]!.table('t'));
  let isOver = false;
  const running = Promise.all(
    steps.map(async (step) => {
      for (; !isOver; await sleep(20)) await step();
      await step();
    }),
  );
  const faults = (async () => {
    // The clients must know the regions before the merge.
    await vi.waitUntil(() => seen.scans >= 4, { timeout: 120_000 });
    const [one, other] = (await admin.regions('t')).slice(-2);
    await admin.admin.mergeRegions('t', one!.encodedName, other!.encodedName);
    for (let round = 0; round < ROUNDS; round++) {
      await injectFaults(round);
      await table.count({ families: ['s'] });
    }
  })().finally(() => (isOver = true));
  await Promise.all([running, faults]);

  expect((await table.getMany(seen.written)).map((row) => row?.text('f:v'))).toEqual(seen.written);
  const counter = async (row: string) => (await table.get(row))!.int64('f:n')!;
  for (const [i, { sure, unknown }] of seen.counted.entries()) {
    const value = await counter(`${GROUPS[i]}-counter`);
    expect(value).toBeGreaterThanOrEqual(sure);
    expect(value).toBeLessThanOrEqual(sure + unknown);
  }
  expect((await counter('3-account-a')) + (await counter('3-account-b'))).toBe(0n);
  expect(await counter('3-account-b')).toBeGreaterThanOrEqual(seen.transfers);
  // The pause outlasts a call, so some writes must have been reported as unknown.
  expect(seen.counted[0]!.unknown).toBeGreaterThan(0n);
  console.log({ ...seen, written: seen.written.length });
  await Promise.all(dbs.map((db) => db.close()));
});
