/** A loop of awaited calls must let the event loop run, although no call waits for I/O. */
import { afterEach, expect, test, vi } from 'vitest';
import { open } from '../../../../src/index.ts';
import { reach } from '../../../support/ways.ts';

const { setImmediate } = globalThis;
const CALLS_MAX = 300_000;
const VALUES = { 'f:q': 'v' };

const READS = {
  get: (t) => t.get('r'),
  'get with a filter': (t) => t.get('r', { filter: 'KeyOnlyFilter()' }),
  exists: (t) => t.exists('none'),
  scan: (t) => t.scan({ limit: 1 }),
  increment: (t) => t.increment('n', { 'f:n': 1 }),
};
const CALLS = {
  ...READS,
  'failing get': (t) => t.get('r', { families: ['none'] }).catch(() => null),
  getMany: (t) => t.getMany(['r']),
  scan: (t) => t.scan({ limit: 1 }).toArray(),
  count: (t) => t.count(),
  explain: (t) => t.explain({ get: 'r' }),
  batch: (t) => t.batch([{ get: 'r' }]),
  put: (t) => t.put('r', VALUES),
  'put with SKIP_WAL': (t) => t.put('r', VALUES, { durability: 'SKIP_WAL' }),
  'put with ASYNC_WAL': (t) => t.put('r', VALUES, { durability: 'ASYNC_WAL' }),
  replace: (t) => t.replace('s', VALUES),
  transact: (_, db) => db.transact((tx) => tx.table('t').get('r')),
  tso: (_, db) => db.tso(),
  sync: (_, db) => db.sync(),
  tableExists: (_, db) => db.admin.tableExists('t'),
  regions: (_, db) => db.regions(),
};

/** Returns the names of the calls during whose loops the event loop did not run twice. */
async function findStarving(calls, ...args) {
  const starving = [];
  for (const [name, call] of Object.entries(calls)) {
    let hasRun = false;
    setImmediate(() => setImmediate(() => (hasRun = true)));
    for (let i = 0; i < CALLS_MAX && !hasRun; i++) await call(...args);
    if (!hasRun) starving.push(name);
  }
  return starving;
}

afterEach(() => vi.useRealTimers());

test.each(['memory', 'holder', 'fake timers'])('no loop starves it: %s', async (way) => {
  await using db = await (way === 'holder' ? reach(way) : open());
  await db.admin.createTable({ name: 't', families: ['f', 'g'] }, { ifNotExists: true });
  await db.table('t').put('r', VALUES);
  if (way === 'fake timers') vi.useFakeTimers();
  expect(await findStarving(CALLS, db.table('t'), db)).toEqual([]);
  expect((await db.transact((tx) => findStarving(READS, tx.table('t')))).value).toEqual([]);
});
