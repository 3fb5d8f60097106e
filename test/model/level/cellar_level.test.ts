/** What abstract-level's suite does not reach: store files, crashes, locks and binary keys. */
import { expect, test } from 'vitest';
import { seeded } from '../../../src/io/index.ts';
import { CellarLevel } from '../../../src/level/index.ts';
import { TestMachine } from '../../../src/testing/index.ts';
import { seeds } from '../../support/rounds.ts';

const storeOn = (machine: TestMachine) => ({
  env: machine.env,
  logSegmentBytes: 256 * 1024,
  asyncSyncMs: 60_000,
  historyRetentionMs: 0,
});

/** Keys in hex, which sorts as their bytes do. */
const KEYS = ['', '00', '0000', '0001', '01', '61', '6100', '62', 'ff', 'ffff'];

test.each(seeds(3))('agrees with a sorted map across flushes, seed %i', async (seed) => {
  const random = seeded(seed);
  const machine = new TestMachine();
  const db = new CellarLevel('/data', { keyEncoding: 'hex', store: storeOn(machine) });
  const pick = () => KEYS[random.int(KEYS.length)]!;
  const model = new Map<string, string>();
  await db.open();
  let kept = { snapshot: db.snapshot(), model: new Map(model) };
  for (let step = 0; step < 150; step++) {
    const writes = Array.from({ length: 1 + random.int(4) }, (_, i) =>
      random.int(3) === 0
        ? { type: 'del' as const, key: pick() }
        : { type: 'put' as const, key: pick(), value: i === 2 ? '' : `${step}.${i}` },
    );
    await db.batch(writes);
    for (const write of writes) {
      if (write.type === 'put') model.set(write.key, write.value);
      else model.delete(write.key);
    }
    if (step % 10 === 9) await db.connection.admin.flush();
    if (step % 15 === 0) machine.clock.advance(3 * 3_600_000);
    if (step % 30 === 29) await db.connection.admin.compact('level', { major: true });
    if (step % 50 === 20) {
      await kept.snapshot.close();
      kept = { snapshot: db.snapshot(), model: new Map(model) };
    }
    const [low, high, reverse] = [pick(), pick(), random.int(2) === 0];
    const [hasLow, hasHigh] = [random.int(2) === 0, random.int(2) === 0];
    const range = { [hasLow ? 'gte' : 'gt']: low, [hasHigh ? 'lte' : 'lt']: high, reverse };
    const select = (entries: Map<string, string>) =>
      [...entries]
        .filter(
          ([key]) => (hasLow ? key >= low : key > low) && (hasHigh ? key <= high : key < high),
        )
        .sort(([a], [b]) => (a < b !== reverse ? -1 : 1));
    expect(await db.iterator(range).all()).toEqual(select(model));
    const { snapshot } = kept;
    expect(await db.iterator({ ...range, snapshot }).all()).toEqual(select(kept.model));
    expect(await db.getMany(KEYS)).toEqual(KEYS.map((key) => model.get(key)));
    expect(await db.get(low, { snapshot })).toBe(kept.model.get(low));
  }
  await db.close();
});

test('a write survives a kill, and with sync a power cut', async () => {
  const machine = new TestMachine();
  const after = async (write: (db: CellarLevel) => Promise<void>, end: () => Promise<void>) => {
    const db = new CellarLevel('/data', { store: storeOn(machine) });
    await db.open();
    await write(db);
    await end();
    await db.close().catch(() => undefined);
    const again = new CellarLevel('/data', { store: storeOn(machine) });
    return again
      .keys()
      .all()
      .finally(() => again.close());
  };
  const [kill, crash] = [() => machine.kill(), () => machine.crash()];
  expect(await after((db) => db.put('a', ''), kill)).toEqual(['a']);
  expect(await after((db) => db.put('b', ''), crash)).toEqual(['a']);
  expect(await after((db) => db.put('c', '', { sync: true }), crash)).toEqual(['a', 'c']);
  expect(await after((db) => db.batch().del('a').write({ sync: true }), crash)).toEqual(['c']);
});

test('close waits for a clear of several commits', async () => {
  const db = new CellarLevel('/data', { store: storeOn(new TestMachine()) });
  await db.batch(Array.from({ length: 2500 }, (_, i) => ({ type: 'put', key: `${i}`, value: '' })));
  await Promise.all([db.clear({ limit: 2499 }), db.close()]);
  await db.open();
  expect(await db.keys().all()).toEqual(['999']);
  await db.close();
});

test('a locked folder and a failing disk have the codes of Level', async () => {
  const machine = new TestMachine();
  const db = new CellarLevel('/data', { store: storeOn(machine) });
  await db.open();
  const second = new CellarLevel('/data', { store: storeOn(machine) });
  await expect(second.open()).rejects.toMatchObject({ cause: { code: 'LEVEL_LOCKED' } });
  machine.disk.failWhen = () => 'io';
  await expect(db.put('a', '1')).rejects.toMatchObject({ code: 'LEVEL_IO_ERROR' });
  await db.close().catch(() => undefined);
});

test("LevelDB's folder is refused and left as it is, unless it has a store already", async () => {
  const machine = new TestMachine();
  const { fs } = machine.env;
  const names = ['000003.log', 'CURRENT', 'LOG', 'MANIFEST-000002'];
  const addLevelDb = async (folder: string) => {
    await fs.ensureFolder(folder);
    for (const name of names) await (await fs.open(`${folder}/${name}`, 'create')).close();
  };
  await addLevelDb('/old');
  for (const createIfMissing of [true, false]) {
    const db = new CellarLevel('/old', { createIfMissing, store: storeOn(machine) });
    await expect(db.open()).rejects.toMatchObject({
      cause: { message: expect.stringContaining('holds a LevelDB database') },
    });
  }
  expect(await fs.list('/old')).toEqual(names);

  const both = new CellarLevel('/both', { store: storeOn(machine) });
  await both.put('a', '1');
  await both.close();
  await addLevelDb('/both');
  await both.open();
  expect(await both.get('a')).toBe('1');
  await both.close();
});

test('puts after deletes gain no lead over the clock', async () => {
  const machine = new TestMachine();
  // Only a wait of the adapter lets time pass.
  const timers = Object.assign(Object.create(machine.env.timers), {
    sleep: async (ms: number) => machine.clock.advance(ms),
  });
  const store = { ...storeOn(machine), env: { ...machine.env, timers } };
  const db = new CellarLevel('/data', { store });
  await db.batch(Array.from({ length: 100 }, (_, i) => ({ type: 'put', key: `${i}`, value: '' })));
  machine.clock.advance(10_000);
  const leadMs = () => Number(db.connection.status().readPoint >> 18n) - machine.clock.nowMs();
  const startMs = machine.clock.nowMs();
  for (let i = 0; i < 100; i++) {
    await (i % 2 === 0 ? db.del(`${i}`) : db.batch([{ type: 'del', key: `${i}` }]));
    expect(db.getSync(`${i}`)).toBeUndefined();
    await db.put(`${i}`, 'new');
  }
  expect(new Set(await db.values().all())).toEqual(new Set(['new']));
  expect([leadMs(), machine.clock.nowMs() - startMs]).toEqual([0, 0]);
  for (let i = 0; i < 100; i++) {
    await db.del('hot');
    expect(db.getSync('hot')).toBeUndefined();
    await db.put('hot', `${i}`);
    expect([db.getSync('hot'), leadMs()]).toEqual([`${i}`, 0]);
  }
  await Promise.all(Array.from({ length: 50 }, () => [db.del('hot'), db.put('hot', 'x')]).flat());
  expect([await db.get('hot'), leadMs()]).toEqual(['x', 0]);
  await db.close();
});

test('a delete hides a put through the connection, and one that waits for memory', async () => {
  const store = { ...storeOn(new TestMachine()), memstoreBytes: 2 ** 20 };
  const db = new CellarLevel('/data', { store });
  await db.open();
  await db.connection.table('level').put('a', { 'v:': '1' });
  await db.del('a');
  await db.put('filler', 'x'.repeat(300_000));
  await Promise.all([db.put('b', 'x'.repeat(2 ** 21)), db.del('b')]);
  expect(await db.keys().all()).toEqual(['filler']);
  await db.close();
});

test('getSync reads files, and a snapshot of commits that wait for their sync', async () => {
  const db = new CellarLevel('/data', { store: storeOn(new TestMachine()) });
  await db.put('a', '1');
  await db.connection.admin.flush();
  await db.close();
  await db.open();
  expect([db.getSync('a', { fillCache: false }), db.getSync('b')]).toEqual(['1', undefined]);
  await db.put('b', 'makes room in the WAL');
  const written = db.put('a', '2', { sync: true });
  const snapshot = db.snapshot();
  const seen = db.getSync('a', { snapshot });
  await Promise.all([written, db.put('a', '3')]);
  expect([seen, await db.get('a', { snapshot })]).toEqual(['2', '2']);
  await db.close();
});

const randomEntries = (count: number, size: number) => {
  const random = seeded(1);
  return Array.from({ length: count }, (_, i) => ({
    type: 'put' as const,
    key: String(i).padStart(4, '0'),
    value: Buffer.from(random.bytes(size)),
  }));
};

test.each([65_536, 1024])('approximateSize follows the range, blocks of %i', async (BLOCKSIZE) => {
  const options = { valueEncoding: 'buffer', store: storeOn(new TestMachine()) };
  const db = new CellarLevel<string, Buffer>('/data', options);
  expect(await db.approximateSize('', '~')).toBe(0);
  // Small blocks give the file an index of two levels.
  await db.connection.admin.modifyFamily('level', { name: 'v', BLOCKSIZE });
  await db.batch(randomEntries(5000, 1100));
  for (const [start, end, count] of [
    ['', '~', 5000],
    ['1000', '1500', 500],
    ['4000', '5', 1000],
  ] as const) {
    expect((await db.approximateSize(start, end)) / (count * 1100)).toSatisfy(
      (ratio: number) => ratio > 0.85 && ratio < 1.3,
    );
  }
  expect(await db.approximateSize('3', '1')).toBe(0);
  expect(await db.approximateSize('61', '62', { keyEncoding: 'hex' })).toBe(0);
  await expect(db.approximateSize('a', undefined!)).rejects.toThrow(TypeError);
  await db.close();
  const notOpen = { code: 'LEVEL_DATABASE_NOT_OPEN' };
  await expect(db.approximateSize('a', 'b')).rejects.toMatchObject(notOpen);
  await expect(db.compactRange('a', 'b')).rejects.toMatchObject(notOpen);
});

const bytesOfFiles = async ({ connection }: CellarLevel<string, never>) =>
  (await connection.files('level')).reduce((sum, file) => sum + file.sizeBytes, 0);

test('compactRange frees what no snapshot or iterator reads', async () => {
  const store = { env: new TestMachine().env, logSegmentBytes: 256 * 1024 };
  const db = new CellarLevel<string, Buffer>('/data', { valueEncoding: 'buffer', store });
  const entries = randomEntries(200, 1000);
  await db.batch(entries);
  const [snapshot, iterator] = [db.snapshot(), db.values()];
  const first = await iterator.next();
  await db.clear();
  await db.compactRange('', '~');
  expect(await db.keys().all()).toEqual([]);
  expect(db.getSync('0199', { snapshot })!.equals(entries[199]!.value)).toBe(true);
  const values = Buffer.concat([first!, ...(await iterator.all())]);
  expect(values.equals(Buffer.concat(entries.map(({ value }) => value)))).toBe(true);
  expect(await bytesOfFiles(db)).toBeGreaterThan(200_000);
  await snapshot.close();
  await db.compactRange('', '~');
  expect(await bytesOfFiles(db)).toBeLessThan(5000);
  await db.close();
});

test('compression is on at first, and stays as it was last given', async () => {
  const db = new CellarLevel('/data', { store: storeOn(new TestMachine()) });
  await db.put('a', 'x'.repeat(500_000));
  const isSmall = [];
  for (const options of [{}, { compression: false }, {}, { compression: true }]) {
    await db.close();
    await db.open(options);
    await db.compactRange('a', 'b');
    isSmall.push((await bytesOfFiles(db)) < 100_000);
  }
  expect(isSmall).toEqual([true, false, false, true]);
  await db.close();
});
