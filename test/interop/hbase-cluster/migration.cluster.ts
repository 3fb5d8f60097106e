/** `push`, `pull --follow`, `export` and `import`, while servers of both sides are killed. */
import { existsSync, readdirSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, afterEach, expect, test, vi } from 'vitest';
import { connect } from '../../../src/client/index.ts';
import type { PortableTable } from '../../../src/index.ts';
import { dropAll } from '../../support/backends.ts';
import { PATIENT, kill, scratchFolder, serve, start } from '../../support/processes.ts';
import { dump, fill, mixedWrite, uniqueName } from '../../support/migration.ts';
import { sharedCluster } from './shared_cluster.ts';
import { hashTable } from './sync_table.ts';

const cluster = sharedCluster();
const url = `hbase+zk://${cluster.zookeeper}/hbase`;
const db = await connect(url, { native: true, timeoutMs: 600_000 });
const prefix = uniqueName();
let restarting: Promise<unknown> = Promise.resolve();

afterEach(() => restarting);
afterAll(() => dropAll(db, prefix).finally(() => db.close()));

/** Kills the master, or the server of the table's first region. It starts again in the background. */
async function killServer(table: string | null): Promise<void> {
  await restarting;
  const victim = table === null ? 0 : await cluster.serverOf(table);
  await cluster.command(`kill ${victim}`);
  restarting = cluster.command(`start ${victim}`);
}

const arrival = (table: Pick<PortableTable, 'exists'>, row: string) =>
  vi.waitFor(async () => expect(await table.exists(row)).toBe(true), { ...PATIENT, interval: 100 });

/** Writes until it is stopped. `stop` returns the rows whose puts were acknowledged. */
function startWriter(table: PortableTable) {
  const acknowledged: string[] = [];
  const state = { isStopped: false, isRefused: false };
  const running = (async () => {
    for (let i = 1; !state.isStopped; i++, await sleep(50)) {
      try {
        await mixedWrite(table, i);
        await table.put(`w${i}`, { 'f:a': '1' });
        acknowledged.push(`w${i}`);
      } catch (error) {
        if ((error as Error).message.includes('read only')) state.isRefused = true;
        else if ((error as Error).name !== 'OutcomeUnknownException') throw error;
      }
    }
  })();
  const stop = async () => {
    state.isStopped = true;
    await running;
    expect(acknowledged.length).toBeGreaterThan(10);
    return acknowledged;
  };
  return { state, stop };
}

test('a push under a writer and kills ends equal by HashTable and SyncTable', async () => {
  const folder = scratchFolder();
  const source = await serve(`${folder}/source`);
  await using local = await connect(source.url);
  if (local.kind !== 'cellar') throw new Error('not a Cellar server');
  const name = `${prefix}_pushed`;
  await local.admin.createTable({ name, families: [{ name: 'f', VERSIONS: 2 }], SPLITS: ['r8'] });
  const [here, there] = [local.table(name), db.table(name)];
  await fill(here, 16_000);
  const writer = startWriter(here);
  const push = (...more: string[]) =>
    start('push', url, '--data', `${folder}/source`, '--json', ...more);
  // At this bandwidth a push rests for four seconds after each batch of the copy.
  const slow = ['--bandwidth', '20k', '--no-cutover'];

  // During the copy: a region server, the command, and the store's server.
  const first = push(...slow);
  await arrival(there, 'r100');
  await killServer(name);
  await arrival(there, 'r2000');
  await kill(first.child);
  const second = push(...slow);
  await arrival(there, 'r7000');
  await source.restart(() => kill(second.child));

  // During the catch-up: the master.
  await here.put('fed', { 'f:a': 'x'.repeat(1_000_000) });
  const third = push('--bandwidth', '300k', '--no-cutover');
  await arrival(there, 'fed');
  await killServer(null);
  expect(await third.json()).toMatchObject({ isCutOver: false, recopied: [] });
  await restarting;

  // During the cut-over, which a prepared transaction holds up: both sides.
  const txn = local.transaction({ label: 'late' });
  await txn.begin();
  await txn.load([{ table: name, put: 'late', values: { 'f:a': '1' } }]);
  await txn.prepare();
  const fourth = push();
  await vi.waitFor(() => expect(writer.state.isRefused).toBe(true), PATIENT);
  await source.restart(() => kill(fourth.child));
  await expect(here.put('frozen', { 'f:a': '1' })).rejects.toThrow('read only');
  await txn.commit();
  await killServer(name);
  const report = await push().json();
  expect(report).toMatchObject({ isCutOver: true, copiedCells: 0, gaps: 0, recopied: [] });
  expect(await there.getMany([...(await writer.stop()), 'late'])).not.toContain(null);

  const sides = { table: name, source: source.address, target: cluster.zookeeper, folder };
  const syncTable = await hashTable(sides);
  const equal = await syncTable();
  expect(equal['BATCHES']).toBeGreaterThan(10);
  expect(equal).toEqual({ BATCHES: equal['BATCHES'], HASHES_MATCHED: equal['BATCHES'] });
  // The tools do notice a difference.
  await there.delete('late');
  expect(await syncTable()).toMatchObject({ HASHES_NOT_MATCHED: 1, ROWSWITHDIFFS: 1 });
});

test('an export and an import each outlast a dead server', async () => {
  const [name, copy] = [`${prefix}_exported`, `${prefix}_imported`];
  for (const one of [name, copy]) {
    await db.admin.createTable({ name: one, families: ['f'], SPLITS: ['r8'] });
  }
  await fill(db.table(name), 8_000, 1_000);
  const out = `${scratchFolder()}/export`;
  const options = ['--server', url, '--parallel', '1', '--bandwidth', '1M', '--json'];
  /** The command is paused for the kill, so that it cannot end before it. */
  const acrossKill = async (words: string[], table: string, begun: () => Promise<unknown>) => {
    const { child, json } = start(...words, ...options);
    await begun();
    child.kill('SIGSTOP');
    await killServer(table);
    expect(child.exitCode).toBeNull();
    child.kill('SIGCONT');
    await json();
  };
  const hasPart = () =>
    existsSync(out) && readdirSync(out, { recursive: true }).some((file) => file.includes('part'));
  await acrossKill(['export', name, out], name, () => vi.waitUntil(hasPart, PATIENT));
  await acrossKill(['import', out, '--table', copy], copy, () => arrival(db.table(copy), 'r1'));
  const copied = await dump(db.table(copy));
  expect(copied).toHaveLength(8_000);
  expect(copied).toEqual(await dump(db.table(name)));
});

test('a follower ends equal after kills during its copy and afterwards', async () => {
  const name = `${prefix}_followed`;
  const families = [{ name: 'f', VERSIONS: 2, REPLICATION_SCOPE: 1 }];
  await db.admin.createTable({ name, families });
  const there = db.table(name);
  await fill(there, 16_000);
  const data = `${scratchFolder()}/copy`;
  const follower = await serve(data);
  await using local = await connect(follower.url);
  const here = local.table(name);
  const writer = startWriter(there);
  const pull = (...more: string[]) =>
    start(
      'pull',
      url,
      '--data',
      data,
      '--tables',
      name,
      '--follow',
      follower.address,
      '--json',
      ...more,
    );
  try {
    const first = pull('--bandwidth', '20k');
    await arrival(here, 'r2000');
    await follower.restart(() => kill(first.child));
    expect((await pull().json()).tables).toMatchObject([{ isResumed: true }]);

    await follower.restart(() => there.put('while away', { 'f:a': '1' }));
    await arrival(here, 'while away');
    await killServer(name);
    await there.put('after the kill', { 'f:a': '1' });
    await writer.stop();
    await arrival(here, 'after the kill');
    const wanted = await dump(there);
    await expect.poll(() => dump(here), { ...PATIENT, interval: 2000 }).toEqual(wanted);
  } finally {
    writer.state.isStopped = true;
    await start('pull', '--unfollow', '--data', data, '--json').json();
  }
});
