/** A watcher's copy equals its part of the table, under concurrent writers, expiry, restarts and gaps. */
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test, vi } from 'vitest';
import { connect, open, openShared, startServer } from '../../../src/index.ts';
import { memoryEnv, seeded } from '../../../src/io/index.ts';
import { PATIENT, scratchFolder } from '../../support/processes.ts';
import { seeds } from '../../support/rounds.ts';
import { copyOf, watchOf } from '../../support/watch.ts';

const ROWS = 2500;
const TTL_MS_MAX = 600;
const options = { logSegmentBytes: 65_536 };
const closing = (resource) => (onTestFinished(() => resource.close()), resource);
const nameOf = (row: number) => `r${String(row).padStart(4, '0')}`;

/** Each returns the watcher's connection, the writers' current one, and a restart of the store. */
const WAYS = {
  async memory() {
    const db = closing(await open());
    return { db, writer: () => db, restart: () => undefined };
  },
  async disk() {
    const db = closing(await open('/data', { ...options, env: memoryEnv() }));
    return { db, writer: () => db, restart: () => undefined };
  },
  async connect() {
    const folder = scratchFolder();
    let store = await open(folder, options);
    let server = await startServer({ connection: store });
    const { rpc } = server.addresses;
    const stop = () => server.close().then(() => store.close());
    onTestFinished(stop);
    const restart = async () => {
      await stop();
      store = await open(folder, options);
      server = await startServer({ connection: store, port: Number(rpc.split(':').at(-1)) });
    };
    return { db: closing(await connect(`hbase+rpc://${rpc}`)), writer: () => store, restart };
  },
  async shared() {
    const folder = scratchFolder();
    let other = await openShared(folder, options);
    onTestFinished(() => other.close());
    const restart = async () => {
      await other.close();
      other = await openShared(folder, options);
    };
    return { db: closing(await openShared(folder, options)), writer: () => other, restart };
  },
};

function write(db, random) {
  const table = db.table('t');
  // Half of the writes go to a few hot rows.
  const row = () => nameOf(random.int(2) === 0 ? 1000 + random.int(4) : random.int(ROWS));
  const values = () => ({ 'f:q': `${'abc'[random.int(3)]}${random.int(1000)}` });
  const writes = [
    () => table.put(row(), values()),
    () => table.put(row(), values(), { durability: 'ASYNC_WAL' }),
    () => table.put(row(), values(), { ttl: 1 + random.int(TTL_MS_MAX) }),
    () => table.put(row(), { 'g:other': 'x' }),
    () => table.delete(row()),
    () => table.batch(Array.from({ length: 20 }, () => ({ put: row(), values: values() }))),
    () => db.transact(async (tx) => void tx.table('t').put(row(), values())),
  ];
  return writes[random.int(writes.length)]!();
}

function disturb(db, random, round: number) {
  const table = db.table('t');
  const changes = [
    () => table.put(nameOf(1000), { 'f:q': `a${round}` }, { durability: 'SKIP_WAL' }),
    () => db.admin.flush('t'),
    () => table.deleteRange({ start: nameOf(900), stop: nameOf(1100) }),
    async () => {
      const transaction = db.transaction({ label: `round${round}` });
      await transaction.begin();
      await transaction.load([{ table: 't', put: nameOf(1001), values: { 'f:q': `a${round}` } }]);
      await transaction.prepare();
      await transaction.commit();
    },
  ];
  return changes[random.int(changes.length)]!();
}

const cases = Object.keys(WAYS).flatMap((way) => seeds(2).map((seed) => [way, seed] as const));

test.each(cases)("a watch's copy equals its table: %s, seed %i", async (way, seed) => {
  const random = seeded(seed);
  const { db, writer, restart } = await WAYS[way]();
  await db.admin.createTable({ name: 't', families: ['f', 'g'] });
  const all = Array.from({ length: ROWS }, (_, row) => nameOf(row));
  await db.table('t').batch(all.map((put) => ({ put, values: { 'f:q': 'a' } })));
  await watchOf(db);
  await db.admin.snapshot('full', 't');
  const pause = () => (random.int(400) === 0 ? sleep(2) : undefined);
  const watchers = [
    { more: {}, has: () => true },
    { more: { where: { q: { lt: 'b' } } }, has: (_, value) => value < 'b' },
    { more: { where: { q: { prefix: 'b' } } }, has: (_, value) => value[0] === 'b' },
    { more: { where: { q: { gte: 'a5' } } }, has: (_, value) => value >= 'a5' },
    { more: { start: 'r0900', stop: 'r2100' }, has: (key) => key >= 'r0900' && key < 'r2100' },
    { more: { row: 'r1001' }, has: (key) => key === 'r1001' },
  ].map(({ more, has }) => ({ has, copy: copyOf(db, more, pause) }));
  const whileDisabled = async (change) => {
    await writer().admin.disableTable('t');
    await change(writer().admin);
    if (!(await writer().admin.isEnabled('t'))) await writer().admin.enableTable('t');
  };
  const breaks = [
    restart,
    () => whileDisabled((admin) => admin.truncateTable('t')),
    () => whileDisabled((admin) => admin.restoreSnapshot('full')),
    restart,
  ];
  for (let round = 0; round <= breaks.length; round++) {
    const writers = Array.from({ length: 4 }, async () => {
      for (let i = 0; i < 15; i++) await write(writer(), random);
    });
    await Promise.all([...writers, disturb(writer(), random, round)]);
    // This one is large enough to be staged as a file, and no later write hides a miss.
    const staged = writer().transaction({ label: `staged${round}` });
    const values = { 'f:q': `a${round}`, 'g:other': Buffer.alloc(300_000) };
    await staged.begin();
    await staged.load([{ table: 't', put: nameOf(1500 + round), values }]);
    await staged.prepare();
    await staged.commit();
    // No write follows the expiry of these, nor of the writers' last values.
    const brief = (put: string) => ({ put, values: { 'f:q': 'b' }, options: { ttl: TTL_MS_MAX } });
    await writer()
      .table('t')
      .batch([nameOf(1001), `r2000-${round}`].map(brief));
    await sleep(TTL_MS_MAX + 50);
    const rows = await db
      .table('t')
      .scan({ columns: ['f:q'] })
      .toArray();
    const table = rows.map((row) => [row.rowText, row.text('f:q')]);
    await vi.waitFor(
      () => {
        for (const { has, copy } of watchers) {
          const expected = table.filter(([key, value]) => has(key, value));
          expect(copy).toMatchObject({ isReady: true, error: null, strays: [] });
          expect(copy.records.size).toBe(expected.length);
          expect(expected.filter(([key, value]) => copy.records.get(key) !== value)).toEqual([]);
        }
      },
      { ...PATIENT, timeout: 45_000 },
    ); // Below the time-out of the test, which shows no difference.
    await breaks[round]?.();
  }
});
