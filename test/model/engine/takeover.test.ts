/**
 * A holder stalls between its check of the lock and an operation on a path of the WAL, and loses
 * the lock. The operation happens while its successor runs, and must do that one no harm.
 */
import { expect, test } from 'vitest';
import { open } from '../../../src/index.ts';
import { DISPLACED_NAME, IoException } from '../../../src/io/index.ts';
import { TestMachine } from '../../../src/testing/index.ts';

const DIR = '/store';
const VALUE = { 'f:q': 'x'.repeat(10_000) };

/** Puts rows that fill a sixth of a segment each, and records those that are acknowledged. */
async function fill(db, rows, count) {
  for (let i = 0; i < count; i++) {
    const row = `r${rows.length}`;
    await db.table('t').put(row, VALUE);
    rows.push(row);
  }
}

/** Runs a holder up to its operation number `at`. Returns that operation, or null if it has fewer. */
function runUntilStall(machine, options, rows, at) {
  return new Promise((resolve, reject) => {
    let count = 0;
    const fs = new Proxy(machine.env.fs, {
      get: (target, name) =>
        typeof target[name] !== 'function'
          ? target[name]
          : (...args) => {
              const changes = ['remove', 'rename', 'link'].includes(name) || args[1] === 'create';
              const counts = changes && rows.length > 0 && args[0].includes('/wal/');
              if (!counts || count++ !== at) return target[name](...args);
              resolve({ name, args });
              return new Promise(() => undefined);
            },
    });
    const run = async () => {
      const db = await open(DIR, { ...options, env: { ...machine.env, fs } });
      await db.admin.createTable({ name: 't', families: ['f'] });
      await fill(db, rows, 20);
      await db.admin.flush('t');
      await fill(db, rows, 9);
      await db.close();
    };
    run().then(() => resolve(null), reject);
  });
}

async function displace(machine) {
  await machine.kill();
  await (await machine.env.fs.open(`${DIR}/${DISPLACED_NAME}`, 'create')).close();
}

const rowsInTable = async (db) => (await db.table('t').scan().toArray()).map((row) => row.rowText);

/** Returns each row once, because the successor repeats a put that was not acknowledged. */
async function rowsInFeed(db) {
  const rows = new Set();
  for await (const { cells = [] } of db.changes({ from: 0n })) {
    for (const { row } of cells) rows.add(Buffer.from(row).toString());
  }
  return [...rows];
}

const BOTH = [false, true];
const CASES = BOTH.flatMap((feed) =>
  BOTH.flatMap((restarts) => BOTH.map((flushes) => ({ feed, restarts, flushes }))),
);

test.each(CASES)('a late operation does no harm: %o', async ({ feed, restarts, flushes }) => {
  const options = { logSegmentBytes: 65_536, oracle: { enable_feature_binlog: feed } };
  for (let at = 0; ; at++) {
    const machine = new TestMachine();
    const reopen = () => open(DIR, { ...options, env: machine.env });
    const rows = [];
    const late = await runUntilStall(machine, options, rows, at);
    if (late === null) return expect(at).toBeGreaterThan(10);
    const label = JSON.stringify(late);
    await displace(machine);

    if (restarts) await (await reopen()).close();
    const successor = await reopen();
    await fill(successor, rows, 8);
    await machine.env.fs[late.name](...late.args).catch((error) => {
      if (!(error instanceof IoException)) throw error;
    });
    await fill(successor, rows, 8);
    if (feed) expect(await rowsInFeed(successor), label).toEqual(rows);
    if (flushes) {
      await successor.admin.flush('t');
      await machine.elapse(1000);
      const segments = (await machine.env.fs.list(`${DIR}/wal`)).filter((n) => n.endsWith('.wal'));
      expect(segments.length, label).toBeLessThanOrEqual(2);
    }
    await machine.kill();

    await using db = await reopen();
    expect(await rowsInTable(db), label).toEqual(rows.toSorted());
    if (feed) expect(await rowsInFeed(db), label).toEqual(rows);
  }
});

test.each([0, 1, 2])(
  'a late removal of a checkpoint does no harm: %i restarts',
  async (restarts) => {
    const machine = new TestMachine();
    const rows = [];
    const holder = await machine.open(DIR);
    await holder.admin.createTable({ name: 't', families: ['f'] });
    await fill(holder, rows, 2);
    // The holder was about to discard its next checkpoint.
    const late = `${DIR}/manifest/MANIFEST-000002`;
    expect((await machine.env.fs.list(`${DIR}/manifest`)).toSorted()).toEqual([
      'CURRENT',
      'MANIFEST-000001',
    ]);
    await displace(machine);

    for (let i = 0; i < restarts; i++) await (await machine.open(DIR)).close();
    const successor = await machine.open(DIR);
    await successor.engine.manifest.checkpoint();
    await machine.env.fs.remove(late);
    await fill(successor, rows, 2);
    await machine.kill();

    await using db = await machine.open(DIR);
    expect(await rowsInTable(db)).toEqual(rows);
  },
);

const WITH_FEED = { logSegmentBytes: 65_536, oracle: { enable_feature_binlog: true } };

test('the feed of a store that was taken over while empty starts at its first commit', async () => {
  const machine = new TestMachine();
  await (await open(DIR, { env: machine.env })).close();
  await displace(machine);
  await using db = await open(DIR, { ...WITH_FEED, env: machine.env });
  await db.admin.createTable({ name: 't', families: ['f'] });
  await fill(db, [], 2);
  expect(await rowsInFeed(db)).toEqual(['r0', 'r1']);
});

test('a segment stays archived if the late removal falls into its release', async () => {
  for (let at = 0; ; at++) {
    const machine = new TestMachine();
    const rows = [];
    const late = await runUntilStall(machine, WITH_FEED, rows, at);
    if (late.name !== 'remove') continue;
    await displace(machine);
    const { fs } = machine.env;
    const link = fs.link.bind(fs);
    fs.link = (from, to) => fs.remove(late.args[0]).then(() => link(from, to));
    await using db = await open(DIR, { ...WITH_FEED, env: machine.env });
    await fill(db, rows, 8);
    await db.admin.flush('t');
    return expect(await rowsInFeed(db)).toEqual(rows);
  }
});

/** Opens the store, cuts the power at operation number `at`, and returns whether there was one. */
async function crashInOpen(machine, at) {
  let count = 0;
  let crash: Promise<void> | undefined;
  machine.disk.failWhen = () => {
    if (count++ === at) crash = machine.crash({ keepUnsynced: 0.5 });
    return null;
  };
  await machine.open(DIR, WITH_FEED).catch((error) => {
    if (crash === undefined) throw error;
  });
  await crash;
  return crash !== undefined;
}

test.each([1, 2])('a power cut in takeover %i loses no row and no change', async (takeovers) => {
  for (let at = 0; ; at++) {
    const machine = new TestMachine({ seed: at });
    const rows = [];
    for (let i = 0; i < takeovers; i++) {
      const holder = await machine.open(DIR, WITH_FEED);
      if (i === 0) await holder.admin.createTable({ name: 't', families: ['f'] });
      await fill(holder, rows, 8);
      await displace(machine);
    }
    const hasCrashed = await crashInOpen(machine, at);
    await machine.kill();

    await using db = await machine.open(DIR, WITH_FEED);
    await fill(db, rows, 8);
    expect(await rowsInTable(db), `operation ${at}`).toEqual(rows.toSorted());
    expect(await rowsInFeed(db), `operation ${at}`).toEqual(rows);
    if (!hasCrashed) return expect(at).toBeGreaterThan(20);
  }
});
