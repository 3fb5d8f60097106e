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
