/** Every call takes its keys and values as they are at the call. */
import { describe, expect, test } from 'vitest';
import { CellarLevel } from '../../../src/level/index.ts';
import { TestMachine } from '../../../src/testing/index.ts';

const BINARY = { keyEncoding: 'buffer', valueEncoding: 'buffer' };
const TEXT = { keyEncoding: 'utf8', valueEncoding: 'utf8' };
const create = () =>
  new CellarLevel<unknown, unknown>('/data', {
    ...BINARY,
    store: { env: new TestMachine().env, logSegmentBytes: 65_536 },
  });
const contentOf = async (db) => (await db.iterator(TEXT).all()).join(' ');

/** Calls `use` with buffers, and overwrites them as soon as it returns. */
function lending(use) {
  const lent: Buffer[] = [];
  const result = use((text: string) => lent[lent.push(Buffer.from(text)) - 1]);
  for (const buffer of lent) buffer.fill('?');
  return result;
}

describe.each([
  ['a database', (db) => db],
  ['a nested sublevel', (db) => db.sublevel('x').sublevel('y', BINARY)],
])('%s', (_, select) => {
  test.each(['open', 'opening'])('that is %s copies at the call', async (status) => {
    await using root = create();
    await select(root).batch([...'abcdef'].map((key) => ({ type: 'put', key, value: '1' })));
    await root.close();
    const opened = root.open();
    const db = select(root);
    if (status === 'open') await opened.then(() => db.open());
    expect(db.status).toBe(status);
    const results = lending((bytes) => {
      const sought = db.keys({ lt: bytes('c') });
      sought.seek(bytes('b'));
      const object = { list: [1] };
      const calls = [
        db.get(bytes('a')),
        db.getMany([bytes('a')]),
        db.has(bytes('a')),
        db.hasMany([bytes('a')]),
        db.iterator({ gt: bytes('a'), lte: bytes('b') }).all(),
        db.values({ lte: bytes('b') }).all(),
        sought.all(),
        db.put(bytes('g'), bytes('2')),
        db.put('i', object, { valueEncoding: 'json' }),
        db.del(bytes('c')),
        db.batch([{ type: 'put', key: bytes('h'), value: bytes('3') }]),
        db.clear({ gte: bytes('d'), lt: bytes('f') }),
      ];
      object.list.push(2);
      return Promise.all(calls);
    });
    expect((await results).slice(0, 7).join(' ')).toBe('1 1 true true b,1 1,1 b');
    expect(await contentOf(db)).toBe('a,1 b,1 f,1 g,2 h,3 i,{"list":[1]}');
  });

  test.each([false, true])('copies into a chained batch; with a hook: %s', async (hasHook) => {
    await using root = create();
    const db = select(root);
    await db.put('a', '1');
    if (hasHook) {
      db.hooks.prewrite.add(({ type, key, value }, batch) => {
        if (type === 'put') batch.add({ type, key: value, value: key });
      });
    }
    await lending((bytes) => db.batch().put(bytes('b'), bytes('2')).del(bytes('a'))).write();
    expect(await contentOf(db)).toBe(hasHook ? '2,b b,2' : 'b,2');
  });
});
