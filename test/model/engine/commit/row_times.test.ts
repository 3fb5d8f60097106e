/** The later write wins wherever a row's cells go, and the store's time stays with the clock. */
import { describe, expect, test, vi } from 'vitest';
import { SILENT } from '../../../../src/core/engine/index.ts';
import { restoreBackup } from '../../../../src/index.ts';
import { memoryEnv, simEnv } from '../../../../src/io/index.ts';
import { TestClock, TestMachine } from '../../../../src/testing/index.ts';
import { openOn } from '../../../support/machine.ts';

const SPEC = { name: 't', families: ['f', { name: 'v', VERSIONS: 3 }] };
const OLD = { 'f:q': 'old' };
const NEW = { 'f:q': 'new' };
const times = (count, call) => Promise.all(Array.from({ length: count }, (_, i) => call(i)));
const rewrite = (table, row = 'r', options = {}) =>
  Promise.all([table.delete(row), table.put(row, OLD, options)]);
const leadOf = async (db, { clock }) => Number((await db.tso()) >> 18n) - clock.nowMs();

async function load(db, label, mutations, options = {}) {
  const transaction = db.transaction({ label, ...options });
  await transaction.begin();
  await transaction.load(mutations, { table: 't' });
  await transaction.prepare();
  await transaction.commit();
}

/** Returns a machine that is infinitely fast: its clock moves only while the store sleeps. */
function fastMachine() {
  const clock = new TestClock();
  const env = memoryEnv(clock);
  const sleep = async (ms) => {
    const untilMs = clock.nowMs() + Math.ceil(ms);
    await env.timers.sleep(0);
    clock.advance(Math.max(0, untilMs - clock.nowMs()));
  };
  const { timers } = env;
  return {
    ...env,
    timers: { after: timers.after.bind(timers), soon: timers.soon.bind(timers), sleep },
  };
}

const REWRITE = [{ delete: 'r' }, { put: 'r', values: OLD }];
const WORKLOADS = {
  'a hot row': (db) => rewrite(db.table('t')),
  batches: (db) => db.table('t').batch(REWRITE),
  transactions: (db) =>
    db.table('t').transact('r', async (tx) => (tx.delete('r'), tx.put('r', OLD))),
  replaces: (db) => db.table('t').replace('r', { 'v:q': 'old' }),
  'a counter of several versions': (db) =>
    times(2, () => db.table('t').increment('r', { 'v:q': 1 })),
  'two-phase commits beside a hot row': (db, i) =>
    Promise.all([load(db, `l${i}`, REWRITE), times(5, () => rewrite(db.table('t')))]),
  'runs of TSOs': (db) => db.engine.oracle.allocate(200_000),
  "reads as of a cell's timestamp": async (db) => {
    await rewrite(db.table('t'));
    const asOf = new Date(Number((await db.table('t').get('r')).cells[0].ts));
    expect(await db.table('t').exists('r', { asOf })).toBe(true);
  },
};

test.each(Object.entries(WORKLOADS))('the store stays with the clock under %s', async (_, work) => {
  const env = fastMachine();
  await using db = await openOn(env);
  await db.admin.createTable(SPEC);
  for (let i = 0; i < 160; i++) await work(db, i);
  expect(await leadOf(db, env)).toBeLessThanOrEqual(100);
  const values = { ...NEW, 'v:q': 'new' };
  await db.table('t').put('r', values);
  expect((await db.table('t').get('r')).toObject()).toEqual(values);
});

test('the store stays with the clock in a loop of short programs', async () => {
  const env = fastMachine();
  for (let i = 0; i < 8; i++) {
    await using db = await openOn(env);
    await db.admin.createTable(SPEC, { ifNotExists: true });
    expect(await leadOf(db, env)).toBeLessThanOrEqual(100);
    await times(50, () => rewrite(db.table('t')));
  }
});

test.each(['replace', 'append'])(
  "a put at the clock's time wins over awaited calls of %s",
  async (kind) => {
    const env = fastMachine();
    await using db = await openOn(env);
    await db.admin.createTable(SPEC);
    for (let i = 0; i < 5; i++) await db.table('t')[kind]('r', { 'v:q': 'old' });
    await db.table('t').put('r', { 'v:q': 'new' }, { ts: env.clock.nowMs() });
    expect((await db.table('t').get('r')).text('v:q')).toBe('new');
  },
);

test("a close does not wait out the oracle's lead after a crash", async () => {
  const env = fastMachine();
  const db = await openOn(env);
  await db.admin.createTable(SPEC);
  const startMs = env.clock.nowMs();
  db.engine.oracle.closeMillisecond(startMs + 1000);
  await rewrite(db.table('t'));
  await db.close();
  expect(env.clock.nowMs() - startMs).toBeLessThan(10);
});

test('distinct rows, and distinct columns of one row, do not wait for the clock', async () => {
  const env = fastMachine();
  await using db = await openOn(env);
  await db.admin.createTable(SPEC);
  const table = db.table('t');
  const startMs = env.clock.nowMs();
  await times(5000, (i) => rewrite(table, `r${i}`));
  for (let i = 1; i <= 200; i++) {
    await table.delete('queue', { columns: [`f:${i - 1}`] });
    await table.put('queue', { [`f:${i}`]: 'x' });
  }
  expect([env.clock.nowMs(), await leadOf(db, env)]).toEqual([startMs, 0]);
  await table.put('r0', NEW);
  expect((await table.get('r0')).toObject()).toEqual(NEW);
  expect(await table.count()).toBe(5001);
});

test('a store that is far ahead warns, takes writes, and lets the clock catch up', async () => {
  const env = simEnv({ seed: 1 });
  const warn = vi.fn();
  const program = async () => {
    const before = await openOn(env);
    await before.admin.createTable(SPEC);
    await before.close();
    env.clock.step(-600_000);
    await using db = await openOn(env, { logger: { ...SILENT, warn } });
    const leadMs = await leadOf(db, env);
    await times(300, () => rewrite(db.table('t')));
    expect(await db.table('t').exists('r')).toBe(true);
    return leadMs - (await leadOf(db, env));
  };
  const caughtUpMs = await env.drive(program());
  expect(caughtUpMs).toBeGreaterThan(0);
  expect(caughtUpMs).toBeLessThan(1000);
  expect(warn.mock.calls[0][1]).toMatch(/ahead of the clock.* caught up at 20/);
});

describe.each([30, 120])('after %i rewrites on a clock that stands still', (count) => {
  async function rewritten(options = {}) {
    const machine = new TestMachine();
    const db = await machine.open();
    await db.admin.createTable(SPEC);
    await times(count, () => rewrite(db.table('t'), 'r', options));
    return { machine, db };
  }

  test.each(
    Object.entries({
      'a reopen': (db, machine) => db.close().then(() => machine.open()),
      'a crash': (db, machine) => machine.crash().then(() => machine.open()),
      'a flush and two crashes': async (db, machine) => {
        await db.admin.flush('t');
        await machine.crash().then(() => machine.open());
        return machine.crash().then(() => machine.open());
      },
      'a clone': async (db) => {
        await db.admin.snapshot('s', 't');
        await db.admin.disableTable('t');
        await db.admin.dropTable('t');
        await db.admin.cloneSnapshot('s', 't');
        return db;
      },
      'a fork': (db, machine) => db.backups.fork('/copy').then(() => machine.open('/copy')),
      'a restore': async (db, machine) => {
        await db.backups.create('/backups');
        await restoreBackup(machine.env, '/backups', '/copy');
        return machine.open('/copy');
      },
    }),
  )('a put wins after %s', async (_, move) => {
    const { machine, db } = await rewritten();
    await db.table('t').delete('r');
    const table = (await move(db, machine)).table('t');
    await table.put('r', NEW);
    expect((await table.get('r'))?.toObject()).toEqual(NEW);
    await machine.kill();
  });

  test.each(['commit', 'load'])(
    'a two-phase load with timestamps of the %s wins',
    async (timestamps) => {
      await using db = (await rewritten()).db;
      await load(db, 'l', [{ put: 'r', values: NEW }], { timestamps });
      expect((await db.table('t').get('r')).toObject()).toEqual(NEW);
    },
  );

  test('a put wins after a delete with the timestamp of its load', async () => {
    await using db = (await rewritten()).db;
    for (const mutations of [[{ delete: 'r' }], REWRITE]) {
      await load(db, `l${mutations.length}`, mutations, { timestamps: 'load' });
      await db.table('t').put('r', NEW);
      expect((await db.table('t').get('r'))?.toObject()).toEqual(NEW);
    }
  });

  test('a put wins after an export and an import', async () => {
    await using db = (await rewritten()).db;
    await db.backups.export(['t'], '/export');
    await db.backups.import('/export', { rename: { t: 'u' }, create: true });
    await db.table('u').put('r', NEW);
    expect((await db.table('u').get('r')).toObject()).toEqual(NEW);
  });

  test("a TTL is not used up by the store's own lead", async () => {
    await using db = (await rewritten()).db;
    const table = db.table('t');
    await rewrite(table, 'session', { ttl: 60 });
    await times(5, () => rewrite(table));
    expect(await table.exists('session')).toBe(true);
  });

  test('a transaction on another row reads what it will commit', async () => {
    await using db = (await rewritten()).db;
    const ts = ((await db.tso()) >> 18n) + 10n;
    const { value } = await db.table('t').transact('other', (tx) => {
      tx.delete('other');
      tx.put('other', NEW, { ts });
      return tx.exists('other');
    });
    expect([value, await db.table('t').exists('other')]).toEqual([true, true]);
  });

  test('a TTL ends on time, and increments do not wear it down', async () => {
    const { machine, db } = await rewritten({ ttl: 60_000 });
    const table = db.table('t');
    await table.increment('r', { 'f:n': 1 }, { ttl: 60_000 });
    await times(20, () => table.increment('r', { 'f:n': 1 }));
    machine.clock.advance(60_000);
    expect((await table.get('r')).size).toBe(2);
    machine.clock.advance(1);
    expect(await table.exists('r')).toBe(false);
    await db.close();
  });
});
