/** Writes that find no space in the WAL wait without locks, and end as they would have at once. */
import { afterEach, expect, test, vi } from 'vitest';
import { FastWrites } from '../../../../../src/core/engine/write/fast_writes.ts';
import { RUNNING_MAX } from '../../../../../src/core/engine/write/table_queue.ts';
import { codecs, declareTable, required } from '../../../../../src/index.ts';
import { simEnv } from '../../../../../src/io/index.ts';
import { openOn } from '../../../../support/transactions.ts';

const FIELDS = { name: required(codecs.text), n: codecs.int, data: codecs.bytes };
const times = <T>(count: number, make: (i: number) => T): T[] =>
  Array.from({ length: count }, (_, i) => make(i));
const outcomeOf = (write: Promise<unknown>): Promise<string> =>
  write.then(
    (tso) => typeof tso,
    ({ code, message }) => `${code}: ${message}`,
  );

afterEach(() => void vi.restoreAllMocks());

/** Opens a store whose WAL makes every write wait until `giveSpace`. */
async function openWithoutSpace(env = simEnv({ seed: 1 }), declared: object = {}) {
  const db = await openOn(env);
  const declaration = { name: 't', fields: FIELDS, ...declared };
  const table = await declareTable(db, declaration);
  await table.put('old', { name: 'old', n: 0 });
  const log = db.engine.log!;
  const space = Promise.withResolvers<void>();
  const spies = [
    vi.spyOn(log, 'roomFor').mockReturnValue(false),
    vi.spyOn(log, 'makeRoom').mockReturnValue(space.promise),
  ];
  const giveSpace = (): void => {
    for (const spy of spies) spy.mockRestore();
    space.resolve();
  };
  const { locks } = db.engine.catalog.get('t').regions[0]!;
  return { env, db, table, giveSpace, locking: vi.spyOn(locks, 'tryAcquire') };
}

type Rig = Awaited<ReturnType<typeof openWithoutSpace>>;

function simulate(work: (rig: Rig) => Promise<void>, declared?: object): Promise<void> {
  const env = simEnv({ seed: 1 });
  const run = async (): Promise<void> => {
    const rig = await openWithoutSpace(env, declared);
    await work(rig);
    await rig.db.close();
  };
  return env.drive(run(), 10_000_000);
}

test.each([{}, { indexes: { byName: { on: ['name'], unique: true } } }])(
  'writes of every kind keep their order and take no locks: %j',
  (declared) =>
    simulate(async ({ table, giveSpace, locking }) => {
      const writes = times(20, (i) => [
        table.put(`a${i}`, { name: `first ${i}`, n: 1 }),
        table.replace(`b${i}`, { name: `b${i}` }),
        table.update(`a${i}`, { n: 2 }),
        table.delete(`b${i}`),
        table.raw.mutateRows([
          { put: `a${i}`, values: { 'd:name': `last ${i}` } },
          { put: `c${i}`, values: { 'd:name': `c${i}` } },
        ]),
      ]).flat();
      giveSpace();
      const tsos = await Promise.all(writes);
      expect(tsos).toEqual(tsos.toSorted((a, b) => Number(a - b)));
      expect(locking).not.toHaveBeenCalled();
      expect(await table.getMany(['a7', 'b7', 'c7'])).toEqual([
        { name: 'last 7', n: 2 },
        null,
        { name: 'c7' },
      ]);
    }, declared),
);

test("a waiting record keeps none of its caller's bytes, and a close waits for it", async () => {
  const env = simEnv({ seed: 1 });
  const { db, table, giveSpace } = await env.drive(openWithoutSpace(env));
  const [key, data] = [Buffer.from('k'), Buffer.from('value')];
  const writes = [table.put(key, { name: 'k', data }), table.replace('old', { name: 'r', data })];
  key.fill(0);
  data.fill(0);
  const closed = db.close();
  giveSpace();
  await env.drive(Promise.all([...writes, closed]));
  const read = async () => {
    await using again = await openOn(env);
    const reopened = await declareTable(again, { name: 't', fields: FIELDS });
    return await reopened.getMany(['k', 'old']);
  };
  const texts = (await env.drive(read())).map((one) => Buffer.from(one!.data!).toString());
  expect(texts).toEqual(['value', 'value']);
});

test.each(['fast', 'slow'])('waiting records end as others do, on the %s path', (path) =>
  simulate(
    async ({ db, table, giveSpace }) => {
      if (path === 'slow') vi.spyOn(FastWrites.prototype, 'changeRecord').mockReturnValue(null);
      const writeAll = (): Promise<string[]> =>
        Promise.all(
          [
            table.put('old', { name: 'old', n: 1 }),
            table.raw.put('old', { 'd:undeclared': 'stays' }),
            table.update('absent', { n: 1 }),
            table.put('twin', { name: 'old' }),
            table.put('large', { name: 'large', data: Buffer.alloc(11 << 20) }),
            table.put('', { name: 'no key' }),
            table.replace('old', { name: 'old' }),
            table.update('old', { data: Buffer.from('d') }),
          ].map(outcomeOf),
        );
      const waiting = writeAll();
      giveSpace();
      const outcomes = await waiting;
      expect(outcomes.filter((one) => one === 'bigint')).toHaveLength(4);
      const { cells } = (await db.table('t').get('old', { columns: ['d'] }))!;
      expect(cells.map(({ qualifier }) => Buffer.from(qualifier).toString())).toEqual([
        'data',
        'name',
        'undeclared',
      ]);
      expect(outcomes).toEqual(await writeAll());
    },
    { indexes: { byName: { on: ['name'], unique: true } } },
  ),
);

test('each waiting put of a record is a version of its own', () =>
  simulate(
    async ({ table, giveSpace }) => {
      // The last ones lead the clock, and so take the slow path.
      const puts = times(80, (n) => table.put('k', { name: 'k', n }));
      giveSpace();
      await Promise.all(puts);
      const stored = await table.raw.get('k', { columns: ['d:n'], versions: 100 });
      expect(stored!.cells).toHaveLength(80);
    },
    { versions: 100 },
  ));

test('a full disk refuses waiting writes in groups, not one attempt at a time', () =>
  simulate(async ({ env, db, table, giveSpace }) => {
    giveSpace();
    env.fs.failWhen = ({ kind }) => (kind === 'write' ? 'full' : null);
    const waits = vi.spyOn(db.engine.log!, 'makeRoom');
    const data = Buffer.alloc(100_000);
    const puts = times(RUNNING_MAX, (i) => outcomeOf(table.put(`k${i}`, { name: 'k', data })));
    await puts[0];
    expect(waits.mock.calls.length).toBeGreaterThanOrEqual(RUNNING_MAX);
    for (const outcome of await Promise.all(puts)) expect(outcome).toMatch(/^DiskFullException/);
    env.fs.failWhen = null;
    await table.put('k', { name: 'k', data });
  }));
