/** `replace` under a clock that stands still, across restarts and in the change feed. */
import * as fc from 'fast-check';
import { expect, test, vi } from 'vitest';
import { rowEventsOf } from '../../../src/core/feed/row_events.ts';
import { deleteRange } from '../../../src/base/calls/index.ts';
import {
  RegionTooBusyException,
  codecs,
  open,
  orderedKey,
  typedTable,
} from '../../../src/index.ts';
import { memoryEnv, simEnv } from '../../../src/io/index.ts';
import { openOn, session } from '../../support/machine.ts';
import { scaled } from '../../support/rounds.ts';

const [A, B] = [{ 'f:a': 'a' }, { 'f:b': 'b' }];
const stoppedAt = (time) =>
  memoryEnv({ nowMs: () => time.ms, monotonicMs: () => performance.now() });

async function tableIn(db, family = {}, attributes = {}) {
  await db.admin.createTable({ name: 't', families: [{ name: 'f', ...family }], ...attributes });
  return db.table('t');
}

test.each([
  {},
  { VERSIONS: 3 },
  { NEW_VERSION_BEHAVIOR: true },
  { VERSIONS: 3, NEW_VERSION_BEHAVIOR: true },
  { KEEP_DELETED_CELLS: 'TRUE' },
])('writes of one millisecond take effect in order: %j', async (family) => {
  const kinds = fc.constantFrom(
    'put',
    'replace',
    'transact',
    'delete',
    'flush',
    'compact',
    'reopen',
  );
  const steps = fc.array(fc.tuple(kinds, fc.subarray(['f:a', 'f:b'], { minLength: 1 })), {
    minLength: 12,
  });
  const property = fc.property(steps, async (list) => {
    const env = stoppedAt({ ms: Date.now() });
    let db = await openOn(env);
    let table = await tableIn(db, family);
    let want = {};
    for (const [i, [kind, columns]] of list.entries()) {
      const values = Object.fromEntries(columns.map((column) => [column, `${i}`]));
      if (kind === 'reopen') table = (db = await db.close().then(() => openOn(env))).table('t');
      else if (kind === 'transact')
        await table.transact('r', async (tx) => tx.replace('r', values));
      else if (kind === 'delete') await table.delete('r');
      else await (kind in table ? table[kind]('r', values) : db.admin[kind]('t'));
      want =
        { put: { ...want, ...values }, replace: values, transact: values, delete: {} }[kind] ??
        want;
      const result = await table.get('r', { versions: 3 });
      expect(result?.toObject() ?? {}).toEqual(want);
      if (want === values) expect(result.size).toBe(columns.length);
    }
    await db.close();
  });
  await fc.assert(property, { numRuns: scaled(30) });
});

test('replaces of a hot row stay with the clock, and survive a crash', async () => {
  const env = simEnv({ seed: 1 });
  const crashed = await session(env, async (db) => {
    const table = await tableIn(db, { VERSIONS: 3 });
    const calls = Array.from({ length: 50 }, () => table.increment('r', { 'f:n': 1 }));
    for (let i = 0; i < 100; i++) calls.push(table.replace('r', i % 2 ? B : A));
    await Promise.all(calls);
    expect((await table.get('r')).cells[0].ts).toBeLessThanOrEqual(env.clock.nowMs());
    return env.crash({ keepUnsynced: 0 });
  });
  expect((await session(crashed, (db) => db.table('t').get('r'))).toObject()).toEqual(B);
});

test('an old value does not return when the new one expires, and a nonce is applied once', async () => {
  const time = { ms: Date.now() };
  await using db = await openOn(stoppedAt(time));
  const table = await tableIn(db);
  await table.put('r', A, { ts: 1 });
  const options = { ttl: 100, nonce: { group: 1n, nonce: 1n } };
  const tso = await table.replace('r', A, options);
  await table.put('r', B);
  expect(await table.replace('r', A, options)).toBe(tso);
  time.ms += 200;
  expect((await table.get('r')).toObject()).toEqual(B);
});

test.each([
  [true, ['u f:b=b', 'u f:b=c', 'd ']],
  [false, ['c f=null,f:b=b', 'c f:b=c', 'd ']],
])('the feed shows a replace as one change, CHANGE_BEFORE: %s', async (CHANGE_BEFORE, want) => {
  await using db = await openOn(memoryEnv());
  const table = await tableIn(db, {}, { CHANGE_BEFORE });
  const before = await table.put('r', A);
  for (const values of [B, { 'f:b': 'c' }, {}]) await table.replace('r', values);
  const events = [];
  for await (const change of db.changes({ from: before + 1n })) {
    if (change.kind === 'commit') events.push(...rowEventsOf(change));
  }
  const show = ([column, value]) => `${column}=${value && Buffer.from(value)}`;
  expect(events.map(({ op, after }) => `${op} ${[...(after ?? [])].map(show).join()}`)).toEqual(
    want,
  );
  expect((await table.get('r', { asOf: before })).toObject()).toEqual(A);
});

test.each(['mutateRow', 'mutateRows'])(
  '%s refuses a put that its delete would hide',
  async (way) => {
    await using db = await open();
    const table = await tableIn(db);
    const write = (...list) =>
      way === 'mutateRows' ? table.mutateRows(list) : table.mutateRow('r', list);
    const put = { put: 'r', values: A };
    await write(put, { delete: 'r' });
    for (const spec of [{ ts: 1 }, { columns: ['f:b'] }]) await write({ delete: 'r', spec }, put);
    for (const spec of [{ columns: ['f:a'] }, {}])
      await expect(write({ delete: 'r', spec }, put)).rejects.toThrow('replace(');
    await expect(table.mutateRow('r', [{ replace: 'r', values: A }])).rejects.toThrow(
      'use transact',
    );
  },
);

test('a failed deleteRange says how far it came, and a repeat does the rest', async () => {
  await using db = await open();
  const table = await tableIn(db);
  await table.batch(Array.from({ length: 1100 }, (_, i) => ({ put: `r${i}`, values: A })));
  const busy = new RegionTooBusyException('busy');
  const mutateRows = vi
    .fn()
    .mockImplementationOnce((list) => table.mutateRows(list))
    .mockRejectedValue(busy);
  const failing = deleteRange(
    {
      table: { scan: (options) => table.scan(options), mutateRows },
      regions: () => db.regions('t'),
    },
    { prefix: 'r' },
  );
  await expect(failing).rejects.toThrow(RegionTooBusyException);
  await expect(failing).rejects.toMatchObject({
    retryable: true,
    message: expect.stringContaining('1000 row(s)'),
  });
  expect([busy.message, await table.deleteRange({ prefix: 'r' })]).toEqual(['busy', 100]);
});

test("the manual's split policy keeps the rows of a key's first part in one region", async () => {
  await using db = await open();
  const table = await tableIn(
    db,
    {},
    {
      SPLIT_POLICY: 'org.apache.hadoop.hbase.regionserver.DelimitedKeyPrefixRegionSplitPolicy',
      METADATA: { 'DelimitedKeyPrefixRegionSplitPolicy.delimiter': '\0' },
    },
  );
  const key = orderedKey('text', 'int');
  const typed = typedTable(table, { 'f:a': codecs.text }, { key });
  const tenants = ['a', 'ab', 'b'];
  const values = { 'f:a': 'x'.repeat(3000) };
  await typed.batch(Array.from({ length: 90 }, (_, i) => ({ put: [tenants[i % 3], i], values })));
  await db.admin.flush('t');
  await db.admin.split('t');
  expect(await db.regions('t')).toHaveLength(2);
  for (const one of tenants) {
    expect((await typed.transact([one], (tx) => tx.count({ prefix: [one] }))).value).toBe(30);
  }
  await db.admin.createTable({ name: 'u', families: ['f'], SPLITS: [key.encode(['b', 40])] });
  const torn = typedTable(db.table('u'), { 'f:a': codecs.text }, { key });
  await expect(torn.transact(['b'], (tx) => tx.count({ prefix: ['b'] }))).rejects.toMatchObject({
    code: 'WrongRegionException',
  });
});
