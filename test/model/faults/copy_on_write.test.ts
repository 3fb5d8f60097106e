/** A full disk that copies on write, where even the preallocated part of the WAL needs space. */
import { describe, expect, test } from 'vitest';
import { simEnv } from '../../../src/io/index.ts';
import { createFilled, openOn, session } from '../../support/machine.ts';
import { seeds } from '../../support/rounds.ts';
import { Machine, expectFault, faultOf } from './support.ts';

const FULL = 'DiskFullException';
const RESERVE = '/store/tmp/cellar.reserve';
const isLog = (path) => path.endsWith('.wal');

function leave({ env: { fs } }, bytes) {
  fs.copiesOnWrite = true;
  fs.capacityBytes = fs.usedBytes + bytes;
}

/** Another program takes all space, also what the store frees. */
function starve({ env: { fs } }) {
  fs.failWhen = ({ kind }) => (kind === 'write' ? 'full' : null);
}

function relieve({ env: { fs } }) {
  fs.failWhen = null;
  fs.capacityBytes = Infinity;
}

const put = (row, options = {}, size = 2000) => {
  return (store) => store.table('t').put(row, { 'f:a': 'x'.repeat(size) }, options);
};
const rowsOf = async (machine) => (await machine.content()).map((line) => line.split(' ')[0]);

/** Starts a put whose write of the WAL finds no space. Its `outcome` is set when it settles. */
async function stall(machine) {
  starve(machine);
  const write = { outcome: 'waits' as unknown };
  void faultOf(() => put('waiting')(machine.store)).then((error) => {
    write.outcome = error ?? 'done';
  });
  await machine.env.timers.runFor(2000);
  return write;
}

describe.each([false, true])('with blockingSync %s', (blockingSync) => {
  test('the commit under way is finished, later ones are refused, and writes resume', async () => {
    const machine = new Machine(1, { blockingSync });
    await machine.fill(0);
    leave(machine, 0);
    const written: string[] = [];
    let error;
    for (let i = 100; (error = await machine.fault(put(`r${i}`))) === undefined; i++)
      written.push(`r${i}`);
    expectFault(error, FULL, '/store/wal/');
    expect(written).toContain('r100');
    expect(machine.store.status().fatal).toBeNull();
    expect(machine.env.fs.peek(RESERVE).length).toBeGreaterThan(200_000);
    relieve(machine);
    await machine.do(put('s'));
    machine.stop('crash');
    await machine.open();
    expect(await rowsOf(machine)).toEqual([...written, 's']);
  });

  test('a commit that gets no space waits for it, and holds up no other caller', async () => {
    const machine = new Machine(2, { blockingSync });
    await machine.fill(0);
    await machine.do(put('before'));
    const write = await stall(machine);
    for (const call of [
      put('refused'),
      put('refused', { durability: 'SKIP_WAL' }),
      (store) => store.table('t').increment('refused', { 'f:n': 1 }),
      (store) =>
        store
          .table('t')
          .checkAndMutate('waiting', { column: 'f:a', value: null }, { delete: 'waiting' }),
      (store) => store.table('t').transact('waiting', (tx) => tx.get('waiting')),
      (store) => store.sync(),
      (store) => store.tso(),
      (store) => store.admin.flush('t'),
      (store) => store.admin.disableTable('t'),
    ]) {
      expectFault(await machine.fault(call), FULL);
    }
    expect(await rowsOf(machine)).toEqual(['before']);
    expect(write.outcome).toBe('waits');
    expect(machine.store.status().logFailure).toContain('no space');
    relieve(machine);
    await machine.do(put('after'));
    expect(write.outcome).toBe('done');
    machine.stop('crash');
    await machine.open();
    expect(await rowsOf(machine)).toEqual(['after', 'before', 'waiting']);
  });
});

test('a waiting commit ends by itself once there is space', async () => {
  const machine = new Machine(3);
  await machine.fill(0);
  const write = await stall(machine);
  relieve(machine);
  await machine.env.timers.runFor(2000);
  expect(write.outcome).toBe('done');
});

test('a close gives a waiting commit up, and says so', async () => {
  const machine = new Machine(4);
  await machine.fill(0);
  await machine.do(put('before'));
  const write = await stall(machine);
  expectFault(await machine.fault((store) => store.close()), 'LogFailedException', 'no space');
  expectFault(write.outcome, 'LogFailedException', 'no space left');
  relieve(machine);
  await machine.open();
  expect(await rowsOf(machine)).toEqual(['before']);
});

test.each(['at once', 'after a failed write'])('a sync that fails %s is fatal', async (when) => {
  const machine = new Machine(5);
  await machine.fill(0);
  const kinds = when === 'at once' ? ['sync'] : ['write', 'sync'];
  machine.env.fs.failWhen = ({ kind, path }) =>
    isLog(path) && kind === kinds[0] && kinds.shift() ? 'full' : null;
  for (const row of ['a', 'b'])
    expectFault(await machine.fault(put(row)), 'LogFailedException', 'cannot sync', 'no space');
});

test.each([true, false])('a killed store opens and reads; reserve: %s', async (hasReserve) => {
  const machine = new Machine(6);
  const acknowledged = await machine.fill(50);
  if (!hasReserve) await machine.do(() => machine.env.fs.remove(RESERVE));
  for (let kills = 0; kills < 2; kills++) {
    machine.stop('kill');
    leave(machine, 0);
    if (!hasReserve) starve(machine);
    await machine.open();
    expect(await machine.content()).toEqual(acknowledged);
  }
  await machine.close();
  await machine.open();
  expect(await machine.content()).toEqual(acknowledged);
});

test.each([
  ['the WAL', isLog, put('unsynced')],
  ['the manifest', (path) => path.includes('/manifest/'), (s) => s.admin.addFamily('t', 'h')],
])('what a failed sync left of %s is rewritten before the next write', async (_, isHit, write) => {
  for (let seed = 0; seed < 10; seed++) {
    const machine = new Machine(seed);
    await machine.fill(0);
    machine.env.fs.failWhen = ({ kind, path }) => (kind === 'sync' && isHit(path) ? 'io' : null);
    expect(await machine.fault(write)).toBeDefined();
    machine.stop('kill');
    starve(machine);
    await machine.open();
    expectFault(await machine.fault(put('refused')), FULL);
    relieve(machine);
    await machine.do(put('after'));
    const state = async () => [
      await machine.content(),
      await machine.do((store) => store.admin.describeTable('t')),
    ];
    const before = await state();
    machine.stop('crash');
    await machine.open();
    expect(await state()).toEqual(before);
  }
});

test('an open that needs space spends the reserve, and fills it again', async () => {
  const machine = new Machine(7);
  const acknowledged = await machine.fill(5);
  await machine.close();
  const { fs } = machine.env;
  leave(machine, 0);
  // As on XFS, where a new file needs free blocks.
  fs.failWhen = ({ kind }) =>
    kind === 'lock' && fs.capacityBytes - fs.usedBytes < 200_000 ? 'full' : null;
  await machine.open();
  expect(await machine.content()).toEqual(acknowledged);
  expect(fs.peek(RESERVE).length).toBeGreaterThan(200_000);
});

test.each(seeds(30))('writers on a disk that fills and empties: seed %i', async (seed) => {
  const machine = new Machine(seed, { blockingSync: seed % 3 === 0 });
  await machine.fill(0);
  const { env } = machine;
  const { random } = env;
  const [acknowledged, synced, refused] = [[], [], []] as string[][];
  let isOver = false;
  const writers = Array.from({ length: 1 + random.int(20) }, async (_, writer) => {
    for (let i = 0; !isOver; i++) {
      const row = `w${writer}.${i}`;
      const durability = ['FSYNC_WAL', 'FSYNC_WAL', 'SYNC_WAL', 'ASYNC_WAL'][random.int(4)];
      const size = random.int(random.chance(0.02) ? 300_000 : 5000);
      const error = await faultOf(() => put(row, { durability }, size)(machine.store));
      if (error !== undefined) expectFault(error, FULL);
      (error === undefined ? acknowledged : refused)!.push(row);
      if (error === undefined && durability === 'FSYNC_WAL') synced!.push(row);
      await env.timers.sleep(random.int(20));
    }
  });
  for (let round = 0; round < 8; round++) {
    relieve(machine);
    if (random.chance(0.3)) starve(machine);
    else if (random.chance(0.7)) leave(machine, random.int(100_000));
    await env.timers.runFor(random.int(60));
    const kept = [...synced!];
    const after = new Machine(seed);
    after.env = env.crash({ keepUnsynced: random.float() });
    leave(after, 0);
    await after.open();
    const rows = new Set(await rowsOf(after));
    expect(kept.filter((row) => !rows.has(row))).toEqual([]);
    expect(refused!.filter((row) => rows.has(row))).toEqual([]);
  }
  relieve(machine);
  isOver = true;
  await env.drive(Promise.all(writers));
  await machine.close();
  await machine.open();
  expect((await rowsOf(machine)).sort()).toEqual(acknowledged!.sort());
});

test.each(['space', 'a close'])('work of every kind that waits ends with %s', async (end) => {
  const env = simEnv({ seed: 8 });
  const db = await env.drive(openOn(env, { backup: { to: '/backups' } }));
  await env.drive(createFilled(db));
  const table = db.table('t');
  const txn = db.transaction({ label: 'staged' });
  await env.drive(txn.begin());
  await env.drive(txn.load([{ table: 't', put: 'staged', values: { 'f:q': '1' } }]));
  await env.drive(txn.prepare());
  env.fs.failWhen = ({ kind, path }) => (kind === 'write' && isLog(path) ? 'full' : null);
  const outcomes = Object.entries({
    put: table.put('put', { 'f:q': '1' }),
    batch: table
      .batch([{ put: 'batch', values: { 'f:q': '1' } }], { throwOnError: false })
      .then(([one]) => {
        if (!one!.ok) throw one!.error;
      }),
    transact: db.transact((tx) => tx.table('t').put('transact', { 'f:q': '1' })),
    staged: txn.commit(),
    schema: db.admin.createTable({ name: 'schema', families: ['f'] }),
    export: db.backups.export(['t'], '/out'),
  }).map(async ([name, work]) => [name, await faultOf(() => work)] as const);
  await env.timers.runFor(5000);
  if (end === 'space') env.fs.failWhen = null;
  else await env.drive(faultOf(() => db.close()));
  const errors = new Map(await env.drive(Promise.all(outcomes)));
  if (end === 'space') await env.drive(db.close());
  env.fs.failWhen = null;
  const stored = await session(env, async (again) => [
    ...(await again.table('t').scan().toArray()).map(({ rowText }) => rowText),
    ...(await again.admin.listTables()),
  ]);
  errors.delete('export');
  for (const [name, error] of errors) {
    if (error === undefined) expect(stored).toContain(name);
    else if ((error as { code: string }).code === FULL) expect(stored).not.toContain(name);
    else expect(end, (error as Error).message).toBe('a close');
  }
});
