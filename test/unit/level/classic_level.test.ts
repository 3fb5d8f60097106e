/** What programs that were written for `classic-level`, or for an earlier release, rely on. */
import { expect, test } from 'vitest';
import { CellarLevel } from '../../../src/level/index.ts';
import { TestMachine } from '../../../src/testing/index.ts';

const newStore = () => ({ env: new TestMachine().env, logSegmentBytes: 65_536 });
const create = (options = {}) =>
  new CellarLevel<unknown, unknown>('/data', { store: newStore(), ...options });

const CUSTOM = {
  name: 'json',
  format: 'buffer',
  encode: (bytes) => bytes,
  decode: (bytes) => bytes,
};

test.each(['buffer', 'view', CUSTOM])('bytes have their own memory in %o', async (encoding) => {
  const bytes = { keyEncoding: encoding, valueEncoding: encoding };
  await using db = create();
  const sublevel = db.sublevel('a').sublevel('b');
  for (const length of [0, 3, 100]) {
    const data = Buffer.alloc(length, 7);
    const found = [];
    for (const level of [db, sublevel]) {
      await level.put(data, data, bytes);
      const one = { ...bytes, gte: data, lte: data };
      found.push(await level.get(data, bytes), level.getSync(data, bytes));
      found.push(...(await level.getMany([data], bytes)), ...(await level.values(one).all()));
      const [[key, value]] = await level.iterator(one).all();
      found.push(value);
      // As in classic-level, a sublevel's key shares its memory with its prefix.
      if (level === db) found.push(key, ...(await db.keys(one).all()));
      else expect(key.buffer.byteLength).toBe('!a!!b!'.length + length);
    }
    expect(found.map(({ buffer }) => Buffer.from(buffer))).toEqual(Array(12).fill(data));
    expect(new Set(found.map(({ buffer }) => buffer)).size).toBe(12);
  }
});

test('the error of a second open names multithreading, if that was asked for', async () => {
  const store = newStore();
  await using db = create({ store, multithreading: true });
  await db.open();
  for (const multithreading of [true, false]) {
    const { cause } = await create({ store, multithreading })
      .open()
      .catch((error) => error);
    expect(cause.code).toBe('LEVEL_LOCKED');
    expect(cause.message.includes('multithreading')).toBe(multithreading);
  }
});

test('a signal aborts a read that has begun', async () => {
  await using db = create();
  await db.sublevel('a').put('k', 'v');
  for (const level of [db, db.sublevel('a')]) {
    await level.open();
    const controller = new AbortController();
    const all = level.keys({ signal: controller.signal }).all();
    controller.abort();
    await expect(all).rejects.toMatchObject({ name: 'AbortError', code: 'LEVEL_ABORTED' });
  }
});

test('highWaterMarkBytes limits what nextv returns', async () => {
  await using db = create();
  await db.batch([...'abcdef'].map((key) => ({ type: 'put', key, value: 'x'.repeat(1000) })));
  const lengths = [];
  for (const highWaterMarkBytes of [0, 1500, 100_000]) {
    lengths.push((await db.iterator({ highWaterMarkBytes }).nextv(10)).length);
  }
  expect(lengths).toEqual([1, 2, 6]);
});

test('the last write of a key in a batch wins', async () => {
  await using db = create();
  await db.open();
  await db.batch().put('a', '2').put('b', '1').put('a', '1').put('b', '2').write();
  await db.batch().del('c').put('c', '1').put('d', '1').del('d').write();
  expect((await db.iterator().all()).join(' ')).toBe('a,1 b,2 c,1');
});

test('a subclass gets bytes, and the encoding utf8 stores any bytes as they are', async () => {
  class Reversing extends CellarLevel {
    _put(key, value, options) {
      return super._put(key, value.toReversed(), options);
    }
  }
  await using db = new Reversing('/data', { store: newStore() });
  await db.put('text', 'abc');
  await db.put(Buffer.of(0xff), Buffer.of(0xfe, 1));
  const entries = await db.iterator({ keyEncoding: 'hex', valueEncoding: 'hex' }).all();
  expect(entries.join(' ')).toBe('74657874,636261 ff,01fe');
});
