/** The refusals, limits and steps of `aggregate`. test/model/totals compares its results with a model. */
import { AsyncLocalStorage } from 'node:async_hooks';
import { afterEach, describe, expect, onTestFinished, test, vi, type MockInstance } from 'vitest';
import { codecs, connect, declareTable, mapOf, open, openShared } from '../../../src/index.ts';
import { orderedKey, required, startServer, typedTable, withDefault } from '../../../src/index.ts';
import { Fold } from '../../../src/records/types/fold.ts';
import { countSpecOf } from '../../../src/base/model/fold_spec.ts';
import { Groups } from '../../../src/records/types/groups.ts';
import { planTotals } from '../../../src/records/totals.ts';
import { RecordSchema } from '../../../src/records/record_schema.ts';
import { EmbeddedScanner } from '../../../src/core/engine/api/scanner.ts';
import { Caller } from '../../../src/core/engine/index.ts';
import { KeySpan } from '../../../src/core/engine/read/key_span.ts';
import { RequestMemory } from '../../../src/server/memory/index.ts';
import { FoldPages } from '../../../src/server/cellar/fold_pages.ts';
import { scratchFolder } from '../../support/processes.ts';
import { WAYS, reach } from '../../support/ways.ts';

// oxlint-disable-next-line typescript/no-explicit-any
type Any = any;

const { text, int, long, double, date } = codecs;
const key = orderedKey({ tenant: 'text', id: 'int' });
const fields = { meter: required(text), cents: int, at: date, note: text, ratio: double };
const EVENTS = { name: 'events', key, fields, indexes: { byMeter: { on: ['meter'] } } } as const;

afterEach(() => void vi.restoreAllMocks());

/** Each record has a group of its own, and its number as `cents`. */
async function filled(db: Any, count: number, more: object = {}): Promise<Any> {
  const events = await declareTable(db, { ...EVENTS, ...more });
  const operationOf = (i: number) => ({ put: ['acme', i], values: { meter: `m${i}`, cents: i } });
  for (let at = 0; at < count; at += 2000) {
    const length = Math.min(2000, count - at);
    await events.batch(Array.from({ length }, (_, i) => operationOf(at + i)));
  }
  return events;
}

const sumBelow = (count: number): number => (count * (count - 1)) / 2;

function shortenPages(rows: number): void {
  const fetch = Reflect.get(EmbeddedScanner.prototype, 'fetch');
  vi.spyOn(EmbeddedScanner.prototype, 'fetch').mockImplementation(function (this: EmbeddedScanner) {
    return fetch.call(this, rows);
  });
}

/** Runs `before` ahead of each step of a fold on a server, with the number of that step. */
function beforeSteps(before: (step: number) => unknown): MockInstance {
  const fetch = Reflect.get(FoldPages.prototype, 'fetch');
  let steps = 0;
  return vi.spyOn(FoldPages.prototype, 'fetch').mockImplementation(async function (
    this: FoldPages,
  ) {
    await before(++steps);
    return fetch.call(this);
  });
}

test.each([
  [{ sum: ['meter'] }, 'Cannot use sum on meter: sum takes the codecs int, long, double'],
  [{ min: ['cent'] }, "no such field (did you mean 'cents'?)"],
  [{ sum: ['extra'] }, 'Name one key, as extra:KEY'],
  [{ groupBy: ['doc'] }, 'groupBy takes the codecs text, bytes'],
  [{ groupBy: [2] }, '[text, int] has the positions 0 to 1'],
  [{ sum: ['id'] }, 'Cannot use sum on id: it is a part of the key'],
  [{ max: ['tenat'] }, "did you mean 'tenant'?"],
  [{ max: [0] }, 'no such field'],
  [{ max: [{ of: 'at', every: '5m' }] }, 'no such field'],
  [{ groupBy: [{ of: 'cents', every: '5m' }] }, 'it is no date'],
  [{ groupBy: [{ of: 'id', every: '5m' }] }, 'it is no date'],
  [{ groupBy: [{ every: '5m' }] }, 'name a date'],
  [{ groupBy: [{ of: 'at', every: '5m', zone: 'UTC' }] }, "Unknown option 'zone' of groupBy"],
  ...[undefined, null, 300, '300', '0s', '0.1ms', '-5m', '1y', '1mo', `${2 ** 53}ms`].map(
    (every) => [{ groupBy: [{ of: 'at', every }] }, 'every must be a duration'],
  ),
  [{ sum: 'cents' }, 'sum must be an array'],
  [{ sum: Array(257).fill('cents') }, 'at most 256 names'],
  [{ limit: 1 }, "Unknown option 'limit' of aggregate"],
  [{ prefix: undefined }, 'which would read all rows'],
  ...['sum', 'groupBy', 'min', 'max'].map((list) => [{ [list]: ['euros'] }, 'has its own decode']),
] as [object, string][])('%j is refused', async (options, message) => {
  await using db = await open();
  const euros = { ...int, decode: (bytes: Uint8Array) => int.decode(bytes) / 100 };
  const more = { euros, doc: codecs.json(), extra: mapOf(long) };
  const events = await filled(db, 1, { fields: { ...fields, ...more } });
  await expect(events.aggregate(options)).rejects.toMatchObject({
    code: 'IllegalArgumentException',
    message: expect.stringContaining(message),
  });
});

test('a key with a decode of its own has no parts to group by', async () => {
  await using db = await open();
  await filled(db, 2);
  const own = { ...key, decode: (row: Uint8Array) => ['other', key.decode(row)[1]] as const };
  const table = typedTable(db.table('events'), { 'd:cents': int }, { key: own });
  await expect(table.aggregate({ groupBy: [0] })).rejects.toThrow('no key of orderedKey');
  expect((await table.aggregate({ sum: ['d:cents'] })).sum).toEqual({ 'd:cents': 1 });
});

describe.each([...WAYS, 'native'] as const)('on %s', (way) => {
  test.each([
    ['an int of three bytes', 'cents', Buffer.alloc(3), { sum: ['cents'] }],
    ['a text that is no UTF-8', 'note', Buffer.of(0xff), { min: ['note'] }],
    ['such a group', 'note', Buffer.of(0xff), { groupBy: ['note'] }],
    ['a time that is no Date', 'at', 2n ** 62n, { min: ['at'] }],
    ['its interval', 'at', 8_640_000_000_000_001n, { groupBy: [{ of: 'at', every: '1w' }] }],
    ['a key of another form', null, 'x', { sum: ['cents'] }],
  ])('%s throws RangeError, as in a scan', async (_, name, value, options) => {
    const db: Any = await reach(way);
    const events = await filled(db, 0, { indexes: {} });
    await events.put(['acme', 1], { meter: 'api', note: 'a', at: new Date(0) });
    const row = name === null ? 'stray' : key.encode(['acme', 2]);
    await db.table('events').put(row, { 'd:meter': 'api', [`d:${name ?? 'note'}`]: value });
    await expect(events.scan().toArray()).rejects.toThrow(RangeError);
    const error = await events.aggregate(options).catch((thrown: unknown) => thrown);
    expect(error).toBeInstanceOf(RangeError);
    expect(error.message).toContain(
      `row ${name === null ? "'stray'" : '[acme, 2]'} of table events`,
    );
  });

  test('a signal stops it, and no record gives zeros and nulls', async () => {
    const events = await filled(await reach(way), 3, { indexes: {} });
    const signal = AbortSignal.abort(new Error('stopped'));
    await expect(events.aggregate({ signal })).rejects.toThrow('stopped');
    const options = { prefix: ['none'], sum: ['cents'], max: ['at'] };
    expect((await events.aggregate({ ...options, sum: ['ratio'] })).sum).toEqual({ ratio: 0 });
    const none = { count: 0, sum: { cents: 0 }, min: {}, max: { at: null } };
    expect(await events.aggregate(options)).toEqual(none);
    expect(await events.aggregate({ ...options, groupBy: ['meter'] })).toEqual([]);
  });
});

test.each(WAYS)('on %s, a read of the past finds a later map empty', async (way) => {
  const db: Any = await reach(way);
  await filled(db, 3);
  const asOf = await db.tso();
  const events = await filled(db, 0, { fields: { ...fields, extra: mapOf(long) } });
  for (const source of [events, events.index('byMeter')]) {
    const { count, sum } = await source.aggregate({ asOf, sum: ['cents', 'extra:a'] });
    expect([count, sum]).toEqual([3, { cents: 3, 'extra:a': 0n }]);
  }
});

test('a field that was required later throws for a record that lacks it', async () => {
  await using db = await open();
  const early = await filled(db, 0);
  const late = await filled(db, 0, { fields: { ...fields, cents: required(int) } });
  await early.put(['acme', 1], { meter: 'api' });
  await expect(late.scan({ select: ['cents'] }).toArray()).rejects.toThrow(RangeError);
  await expect(late.aggregate({ sum: ['cents'] })).rejects.toThrow('lacks this required field');
  expect((await late.aggregate({ sum: ['ratio'] })).count).toBe(1);
});

test.each([
  ['another header', (row: Buffer) => row.fill(0x31, row.length - 9, row.length - 8)],
  ['a time that is no Date', (row: Buffer) => row.fill(0xff, row.length - 8)],
])('a page refuses a key with %s after a good one', async (_, spoil) => {
  await using db = await open();
  const timed = orderedKey({ device: 'text', time: 'date' });
  const table = await declareTable(db, { name: 't', key: timed, fields: { n: int } });
  const put = (i: number) => ({ put: ['a', new Date(i)] as const, values: { n: i } });
  // The bad key must begin neither a page nor a step of the scan.
  await table.batch(Array.from({ length: 1990 }, (_, i) => put(i)));
  await db
    .table('t')
    .put(spoil(Buffer.from(timed.encode(['a', new Date(0)]))), { 'd:n': int.encode(1) });
  for (let i = 0; i < 20; i++) await table.count({ where: { n: { gte: 0 } } });
  const [paged, plain] = [
    vi.spyOn(Fold.prototype, 'addPaged'),
    vi.spyOn(Fold.prototype, 'addPlain'),
  ];
  await expect(table.aggregate({ groupBy: [{ of: 'time', every: '1d' }] })).rejects.toThrow(
    RangeError,
  );
  await expect(table.aggregate({ min: ['time'] })).rejects.toThrow(RangeError);
  expect([paged.mock.calls.length > 0, plain.mock.calls.length]).toEqual([true, 0]);
});

test('a default has an interval, and intervals count from the epoch', async () => {
  await using db = await open();
  const at = withDefault(date, new Date(-1));
  const events = await filled(db, 2, { fields: { ...fields, at } });
  await events.put(['acme', 2], { meter: 'api', at: new Date('1970-01-08') });
  const groups = await events.aggregate({ groupBy: [{ of: 'at', every: '1w' }], max: ['id'] });
  expect(groups.map(({ group, count, max }: Any) => [...group, count, max.id])).toEqual([
    [new Date('1969-12-25'), 2, 1],
    [new Date('1970-01-08'), 1, 2],
  ]);
});

test('doubles are summed with compensation', async () => {
  await using db = await open();
  const events = await filled(db, 0);
  for (const [i, ratio] of [1, 1e100, 1, -1e100].entries())
    await events.put(['acme', i], { meter: 'api', ratio });
  expect((await events.aggregate({ sum: ['ratio'] })).sum.ratio).toBe(2);
});

test('a sum of int is exact up to 2^53, and throws beyond', () => {
  const schema = new RecordSchema('t', { cents: int }, undefined, 'd');
  const { spec, decode } = planTotals(schema, { sum: ['cents'] });
  const totalsOf = (count: number): Any => {
    const groups = new Groups(spec);
    // The limbs of `count` times the greatest int.
    groups.merge({
      names: [''],
      numbers: [count, 0, 0, count * 0x7fff, count * 0xffff],
      extremes: [],
    });
    return decode(groups);
  };
  expect(BigInt(totalsOf(2 ** 22).sum.cents)).toBe(2n ** 22n * (2n ** 31n - 1n));
  expect(() => totalsOf(2 ** 22 + 1)).toThrow(RangeError);
});

test('a transaction conflicts with a write to its range, and a prefix one reads no index', async () => {
  await using db = await open();
  const events = await filled(db, 3);
  const counts: number[] = [];
  await db.transact(async (tx) => {
    counts.push((await events.within(tx).aggregate({ prefix: ['acme'] })).count);
    const beside = { 'd:meter': 'api' };
    if (counts.length === 1)
      await other(() => db.table('events').put(key.encode(['acme', 9]), beside));
    events.within(tx).put(['total', 0], { meter: 'all' });
  });
  expect(counts).toEqual([3, 4]);
  const refusalOf = (method: string): Promise<string> =>
    events
      .transact({ prefix: ['acme'] }, (tx: Any) => tx.index('byMeter')[method]())
      .catch(({ message }: Error) => message);
  expect(await refusalOf('aggregate')).toBe(await refusalOf('scan'));
});

/** Runs a call outside the transaction that is running. */
const other = AsyncLocalStorage.snapshot();

test.each(['open', 'connect'] as const)(
  'on %s, 50,000 groups fit and leave the event loop turns, and too many are refused',
  async (way) => {
    const events = await filled(await reach(way), 50_000, {
      indexes: {},
    });
    let [turns, turnsOfFold] = [0, 0];
    const tick = (): void => void (turns++, (timer = setImmediate(tick)));
    let timer = setImmediate(tick);
    onTestFinished(() => clearImmediate(timer));
    const find = Reflect.get(Groups.prototype, 'find');
    Groups.prototype.find = function (name) {
      turnsOfFold = turns;
      return find.call(this, name);
    };
    onTestFinished(() => void (Groups.prototype.find = find));
    const totals = { sum: ['cents', 'ratio'], min: ['at', 'cents'], max: ['at', 'cents'] };
    const groups = await events.aggregate({ groupBy: [0, 'meter'], ...totals });
    expect(turns - turnsOfFold).toBeGreaterThan(5);
    const meters = Array.from({ length: 50_000 }, (_, i) => `m${i}`).sort();
    expect(groups.map(({ group, sum }) => `${group[1]}=m${sum.cents}`).join()).toBe(
      meters.map((meter) => `${meter}=${meter}`).join(),
    );
    await expect(events.aggregate({ groupBy: Array(20).fill('meter') })).rejects.toThrow(
      'take over 32 MiB. Narrow the range',
    );
  },
);

test('timeoutMs limits each step, and not the whole fold', async () => {
  await using server = await startServer();
  await using db = await connect(`hbase+rpc://${server.addresses.rpc}`);
  const events = (await filled(db, 400)).within(db.withOptions({ timeoutMs: 1500 }));
  shortenPages(2);
  const steps = beforeSteps(() => new Promise((resolve) => setTimeout(resolve, 70)));
  expect((await events.aggregate({ sum: ['cents'] })).sum.cents).toBe(sumBelow(400));
  expect(steps).toHaveBeenCalledTimes(26);
});

test.each([
  ['a table', 2, (events: Any) => events],
  ['an index', 2, (events: Any) => events.index('byMeter')],
  ['a table', 3, (events: Any) => events],
])('a fold of %s keeps its read point in a hand-over among %i', async (_, callers, sourceOf) => {
  const folder = scratchFolder();
  const holder = await openShared(folder);
  await using third = callers === 3 ? await openShared(folder) : null;
  await using db = await openShared(folder);
  const events = await filled(db, 4000);
  shortenPages(10);
  let closed: Promise<unknown> = Promise.resolve();
  const steps = beforeSteps(async (step) => {
    // The later steps are slow, so that the holder closes before their end.
    if (step > 2 && holder.isHolder) await new Promise((resolve) => setTimeout(resolve, 200));
    if (step !== 2) return;
    await events.within(third ?? holder).put(['acme', 3999], { meter: 'late', cents: 0 });
    closed = holder.close();
  });
  const { count, sum } = await sourceOf(events).aggregate({ sum: ['cents'] });
  await closed;
  expect([count, sum.cents]).toEqual([4000, sumBelow(4000)]);
  expect(new Set(steps.mock.contexts).size).toBeGreaterThan(1);
});

test('an index scans the records that lie together, and looks scattered ones up', async () => {
  await using db = await open();
  const events = await filled(db, 0, { indexes: { byCents: { on: ['cents'] } } });
  const centsOf = (i: number): number => (i % 20 === 0 ? 1 : 2);
  const put = (i: number) => ({ put: ['acme', i], values: { meter: 'api', cents: centsOf(i) } });
  await events.batch(Array.from({ length: 8000 }, (_, i) => put(i)));
  const scans = vi.spyOn(Fold.prototype, 'admitOnly');
  expect(await events.index('byCents').count({ prefix: [1] })).toBe(400);
  expect(scans).not.toHaveBeenCalled();
  expect(await events.index('byCents').count({ prefix: [2] })).toBe(7600);
  expect(scans).toHaveBeenCalledOnce();
});

test.each([
  ['from its first record on', 0, {}],
  ['after a dense part', 300, {}],
  ['after a dense part, with a where', 300, { where: { cents: { gte: 0 } } }],
])('an index does not scan the large records among its own, %s', async (_, dense, more) => {
  await using db = await open();
  const events = await filled(db, 0);
  const note = 'x'.repeat(40_000);
  const valuesOf = (i: number) =>
    i < dense || i % 3 === 0 ? { meter: 'small', cents: 1 } : { meter: 'large', note };
  const put = (i: number) => ({ put: ['acme', i], values: valuesOf(i) });
  for (let at = 0; at < dense + 900; at += 100)
    await events.batch(Array.from({ length: 100 }, (_, i) => put(at + i)));
  await db.admin.flush('events');
  const rowsOf = new Map<unknown, number>();
  const fetch = Reflect.get(EmbeddedScanner.prototype, 'fetch');
  vi.spyOn(EmbeddedScanner.prototype, 'fetch').mockImplementation(function (this: Any, rows) {
    return fetch.call(this, rows).finally(() => rowsOf.set(this, this.rowsScanned));
  });
  const sinks = vi.spyOn(EmbeddedScanner.prototype, 'into');
  expect(await events.index('byMeter').count({ prefix: ['small'], ...more })).toBe(dense + 300);
  // The first sink gets the entries, and the last one the sample or the records.
  expect(sinks).toHaveBeenCalledTimes(dense === 0 ? 2 : 3);
  expect(rowsOf.get(sinks.mock.contexts.at(-1))).toBeLessThan(dense + 200);
});

test('a fold takes each record whole where rows span blocks or sources', async () => {
  await using db = await open();
  const indexes = { byCents: { on: ['cents'], unique: true } };
  const events = await filled(db, 3000, { indexes });
  // A block is cut at 16 KiB, so the cells up to the note end one block, and look like a whole row.
  for (let i = 1500; i < 3000; i += 100)
    await events.update(['acme', i], { note: 'x'.repeat(15_500), ratio: 1 });
  await db.admin.flush('events');
  await events.update(['acme', 700], { ratio: 1 });
  const expected = { count: 3000, sum: { cents: sumBelow(3000), ratio: 16 } };
  for (const source of [events, events.index('byCents')])
    expect(await source.aggregate({ sum: ['cents', 'ratio'] })).toMatchObject(expected);
});

test('a sink of values gets each one, also of rows with several cells', async () => {
  await using db = await open();
  const events = await filled(db, 0, { indexes: {} });
  const valuesOf = (i: number) => ({ meter: `m${i}`, ...(i % 50 === 7 && { note: `n${i}` }) });
  const all = Array.from({ length: 1000 }, (_, i) => valuesOf(i));
  await events.batch(all.map((values, i) => ({ put: ['acme', i], values })));
  await db.admin.flush('events');
  const keys = new KeySpan();
  const into = Reflect.get(EmbeddedScanner.prototype, 'into');
  vi.spyOn(EmbeddedScanner.prototype, 'into').mockImplementation(function (this: EmbeddedScanner) {
    return into.call(this, keys);
  });
  await events.aggregate({ max: ['note'] });
  const ends = [keys.least, keys.greatest].map((one) => text.decode(one));
  expect([keys.count, ...ends]).toEqual([1020, 'm0', 'n957']);
});

test('an index also scans records whose keys alternate among its values', async () => {
  await using db = await open();
  const events = await filled(db, 0, { indexes: { byCents: { on: ['cents'] } } });
  const put = (i: number) => ({ put: ['acme', i], values: { meter: 'api', cents: i % 100 } });
  await events.batch(Array.from({ length: 6400 }, (_, i) => put(i)));
  const scans = vi.spyOn(Fold.prototype, 'admitOnly');
  expect(await events.index('byCents').count({ lt: [50] })).toBe(3200);
  expect(scans).toHaveBeenCalledOnce();
});

test('the slow log names a fold through an index as it names other such reads', async () => {
  const logger = { debug: vi.fn(), info: vi.fn(), warn: vi.fn(), error: vi.fn() };
  await using db = await open(undefined, {
    inMemory: true,
    logger,
    slowRequestMs: Number.MIN_VALUE,
  });
  const events = await filled(db, 0);
  logger.warn.mockClear();
  await events.index('byMeter').count();
  expect(logger.warn.mock.calls.map(([{ operation }]) => operation)).toContain('index');
});

describe('a server', () => {
  const input = { column: 'd:meter', type: 'text', ifAbsent: null };
  const spec = { ...countSpecOf([]), groupBy: [input] };
  const index = { id: 'absent', from: Buffer.from('k'), to: Buffer.from('l'), bounded: 1 };

  test.each([
    [{}, null],
    [{}, { ...spec, sum: [input] }],
    [{}, { ...spec, groupBy: [0] }],
    [{}, { ...spec, groupBy: [{ position: 0, type: 'int' }] }],
    [{}, { ...spec, keyParts: ['int'], min: [{ position: 0, type: 'date' }] }],
    [{}, { ...spec, keyParts: ['int'], sum: [{ position: 0, type: 'int' }] }],
    [{}, { ...spec, groupBy: [{ ...input, everyMs: 1 }] }],
    [{}, { ...spec, min: [{ ...input, type: 'date', everyMs: 1 }] }],
    ...[0, -1, 0.5, '1', NaN].map((everyMs) => [
      {},
      { ...spec, groupBy: [{ ...input, type: 'date', everyMs }] },
    ]),
    [{}, { ...spec, keyParts: ['word'] }],
    [{}, { ...spec, required: [7] }],
    [{}, { ...spec, min: [{ ...input, ifAbsent: 'zero' }] }],
    [{}, { ...spec, index: { ...index, bounded: 0 } }],
    [{}, { ...spec, index: { ...index, to: 'l' } }],
    [{ reversed: true }, spec],
    [{ limit: 1 }, spec],
  ])('refuses the scan %j with the fold %j', async (options, sent) => {
    await using db = await open();
    const begin = () => new FoldPages(new RequestMemory(), new Caller(db, 0), 't', options, sent);
    expect(begin).toThrow(expect.objectContaining({ code: 'IllegalArgumentException' }));
  });

  test('counts the groups of a step, which ends early when the request memory is used up', async () => {
    await using db = await open();
    await filled(db, 6000, { indexes: {} });
    const memory = new RequestMemory(2 ** 20);
    const add = vi.spyOn(memory.pool('scanners'), 'add');
    const pages = new FoldPages(memory, new Caller(db, 0), 'events', {}, spec);
    const [{ names }] = await pages.fetch();
    await pages.close();
    expect(names.length).toBeLessThan(6000);
    expect(-add.mock.lastCall![0]).toBeGreaterThan(200 * names.length);
    expect(memory.bytes).toBe(0);
  });
});
