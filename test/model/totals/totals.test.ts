/**
 * Compares random aggregates with the model of model.ts, on every connection. With CELLAR_HBASE, Apache
 * HBase takes part, without concurrent writers.
 */
import { isDeepStrictEqual } from 'node:util';
import * as fc from 'fast-check';
import { afterEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import {
  ConnectionException,
  codecs,
  declareTable,
  open as openStore,
  openReadOnly,
  orderedKey,
} from '../../../src/index.ts';
import { Fold } from '../../../src/records/types/fold.ts';
import { EmbeddedScanner } from '../../../src/core/engine/api/scanner.ts';
import { KeyProbe, KeySpan } from '../../../src/core/engine/read/key_span.ts';
import { seeded, type SeededRandom } from '../../../src/io/index.ts';
import { FoldPages } from '../../../src/server/cellar/fold_pages.ts';
import { BACKENDS, dropAll, uniqueName } from '../../support/backends.ts';
import { valuesOf } from '../../support/key_parts.ts';
import { unpackIndexes } from '../../support/old_indexes.ts';
import { expectPagesIfChecked } from '../../support/page_hits.ts';
import { seeds } from '../../support/rounds.ts';
import {
  DECLARATION,
  INTERVALS,
  expectedOf,
  pick,
  randomKey,
  randomQuery,
  randomValues,
} from './model.ts';
import type { Any, Query, Row } from './model.ts';

const RECORDS = 1500;
const QUERIES = 16;
/** `mixed` begins to scan the records, and soon leaves the rest to the lookups. */
const PLANS = ['chosen', 'scan', 'lookups', 'mixed'] as const;

afterEach(() => void vi.restoreAllMocks());
expectPagesIfChecked();

/** Lets the test choose an index's plan, makes the pages short, and loses some of a server's steps. */
function steer(random: SeededRandom) {
  const state = { plan: 'chosen' as (typeof PLANS)[number], resumed: 0 };
  const outweighs = Reflect.get(KeyProbe.prototype, 'outweighs');
  vi.spyOn(KeyProbe.prototype, 'outweighs').mockImplementation(function (this: KeyProbe, cost) {
    return state.plan === 'chosen' ? outweighs.call(this, cost) : state.plan !== 'lookups';
  });
  // The scan of the records ends after eight rows for each entry.
  const least = Object.getOwnPropertyDescriptor(KeySpan.prototype, 'least')!;
  vi.spyOn(KeySpan.prototype, 'least', 'get').mockImplementation(function (this: KeySpan) {
    if (state.plan !== 'chosen') this.count = state.plan === 'mixed' ? 20 : 1e6;
    return least.get!.call(this);
  });
  const into = Reflect.get(EmbeddedScanner.prototype, 'into');
  vi.spyOn(EmbeddedScanner.prototype, 'into').mockImplementation(function (this: Any, sink) {
    const fetch = this.fetch.bind(this);
    this.fetch = () => fetch(1 + random.int(120));
    return into.call(this, sink);
  });
  const begun = new WeakSet();
  const fetch = Reflect.get(FoldPages.prototype, 'fetch');
  vi.spyOn(FoldPages.prototype, 'fetch').mockImplementation(async function (this: FoldPages) {
    const isLost = begun.has(this) && random.chance(0.3);
    const step = await fetch.call(begun.add(this) && this);
    state.resumed += Number(isLost);
    if (isLost) throw new ConnectionException('the scan ended when its connection was lost');
    return step;
  });
  return Object.assign(state, { scans: vi.spyOn(Fold.prototype, 'admitOnly') });
}

const run = (table: Any, { index, options }: Query, more: object = {}): Promise<Any> =>
  (index === undefined ? table : table.index(index)).aggregate({ ...options, ...more });

function expectSame(found: unknown, expected: unknown, query: Query, what: string): void {
  if (isDeepStrictEqual(found, expected)) return;
  const text = JSON.stringify(query, (_, one) => (typeof one === 'bigint' ? `${one}n` : one));
  expect(found, `${what}: ${text}`).toEqual(expected);
}

/** A table and its model. */
class Events {
  readonly rows = new Map<number, Row>();
  readonly table: Any;
  readonly #random: SeededRandom;
  #nextId = 0;

  constructor(table: unknown, random: SeededRandom) {
    this.table = table;
    this.#random = random;
  }

  expected(query: Query, rows: Iterable<Row> = this.rows.values()): Any {
    return expectedOf(rows, query, DECLARATION.indexes);
  }

  /** Adds records, of which some have a long TTL. */
  add(count: number): Promise<unknown> {
    const random = this.#random;
    const operations = Array.from({ length: count }, () => {
      const key = randomKey(random, this.#nextId);
      const values = randomValues(random, key);
      this.rows.set(this.#nextId++, { key, values });
      return { put: key, values, ...(random.chance(0.02) && { options: { ttl: '1h' } }) };
    });
    return this.table.batch(operations);
  }

  /** Replaces and deletes records, through `table`, which may be a transaction's. */
  change(count: number, table = this.table, rows = this.rows): Promise<unknown> {
    const writes = this.#someOf(count, rows).map(([id, { key }]) => {
      if (this.#random.chance(0.3)) return rows.delete(id) && table.delete(key);
      rows.set(id, { key, values: randomValues(this.#random, key) });
      return table.replace(key, rows.get(id)!.values);
    });
    return Promise.all(writes);
  }

  /** Leaves stale entries: a required field is deleted or expires, or an indexed one expires. */
  async spoil(count: number): Promise<void> {
    for (const [id, { key, values }] of this.#someOf(count, this.rows)) {
      const name = pick(this.#random, ['deleted', 'seen', 'tenant', 'at', 'user', 'rank']);
      if (name === 'deleted')
        await this.table.raw.delete(DECLARATION.key.encode(key as never), { columns: ['d:seen'] });
      else if (name in values) {
        const again = name === 'seen' || name === 'tenant' ? values : { [name]: values[name] };
        await this.table[again === values ? 'put' : 'update'](key, again, { ttl: 1 });
        const isGone = async () => expect((await this.table.get(key))?.[name]).toBeUndefined();
        await vi.waitFor(isGone, { interval: 1, timeout: 20_000 });
      }
      const { [name]: _, ...rest } = values;
      if (['deleted', 'seen', 'tenant'].includes(name)) this.rows.delete(id);
      else this.rows.set(id, { key, values: rest });
    }
  }

  #someOf(count: number, rows: Map<number, Row>): [number, Row][] {
    const all = [...rows];
    return [...new Set(Array.from({ length: count }, () => pick(this.#random, all)))];
  }
}

describe.each(BACKENDS)('$name', ({ name: backend, open, isNative }) => {
  test.each(seeds(2))('aggregates are those of the model, seed %i', async (seed) => {
    const { db, close }: { db: Any; close: () => Promise<void> } = await open();
    const name = uniqueName();
    onTestFinished(() => dropAll(db, name).finally(close));
    const random = seeded(seed);
    const steering = steer(random.fork());
    // HBase's protocol gives a table on Cellar no index.
    const hasIndexes = backend !== 'Cellar server, native';
    const declaration = {
      name,
      ...DECLARATION,
      expiry: 'value',
      ...(!hasIndexes && { indexes: {} }),
    };
    const events = new Events(await declareTable(db, declaration), random);
    const { table } = events;
    const compare = async (state: string): Promise<void> => {
      for (let i = 0; i < QUERIES; i++) {
        const query = randomQuery(random);
        if (query.index !== undefined && !hasIndexes) continue;
        const expected = events.expected(query);
        for (const plan of query.index === undefined || isNative ? ['chosen' as const] : PLANS) {
          steering.plan = plan;
          expectSame(await run(table, query), expected, query, `${state}, ${plan}`);
        }
        const { groupBy: _, sum: __, min: ___, max: ____, ...range } = query.options;
        steering.plan = pick(random, PLANS);
        const count = await (query.index ? table.index(query.index) : table).count(range);
        expectSame(count, events.expected({ ...query, options: range }).count, query, 'count');
      }
    };
    await events.add(RECORDS);
    await compare('fresh');
    await db.admin.flush(name);
    await compare('flushed');
    await events.change(RECORDS / 10);
    await events.spoil(30);
    await compare('updated');
    await db.admin.split(name, DECLARATION.key.prefix(['acme', 0]));
    await vi.waitFor(async () => expect(await db.regions(name)).toHaveLength(2), 30_000);
    await events.add(100);
    await compare('split');
    if (isNative) return expect(steering.scans).not.toHaveBeenCalled();
    expect(steering.scans).toHaveBeenCalled();
    if (!/embedded|holder/.test(backend)) expect(steering.resumed).toBeGreaterThan(0);
    for (let i = 0; i < QUERIES; i++) {
      steering.plan = pick(random, PLANS);
      await compareBesideWriters(db, events, randomQuery(random), i % 4 === 0);
    }
  });
});

/** A call sees no later write, a pin keeps its state, and a transaction sees its own writes. */
async function compareBesideWriters(db: Any, events: Events, query: Query, flushes: boolean) {
  const { table } = events;
  const expected = events.expected(query);
  await using pin = await db.snapshot();
  const running = run(table, query);
  await Promise.all([events.change(20), events.add(5), flushes && db.admin.flush(table.raw.name)]);
  expectSame(await running, expected, query, 'beside writers');
  expectSame(await run(table.within(pin), query), expected, query, 'pinned');
  expectSame(await run(table, query, { asOf: pin.tso }), expected, query, 'asOf');
  const rollback = new Error('rolled back');
  const work = async (tx: object): Promise<never> => {
    const rows = new Map(events.rows);
    await events.change(20, table.within(tx), rows);
    const found = await run(table.within(tx), query);
    expectSame(found, events.expected(query, rows.values()), query, 'in a transaction');
    throw rollback;
  };
  await expect(db.transact(work)).rejects.toBe(rollback);
}

const KEYS = [
  ['date'],
  ['text', 'date'],
  ['text desc', 'text', 'date desc'],
  ['date desc', 'int'],
  ['long desc', 'date', 'text'],
  ['double desc', 'date', 'long'],
  ['int', 'date desc', 'bytes'],
  ['date', 'double'],
];

test.each(KEYS.map((types) => [types]))(
  'the parts %j have the totals of the model, in rows and in pages',
  async (types) => {
    await using db = await openStore();
    const random = seeded(seeds(1)[0]!);
    const parts = types.map((_, i) => `p${i}`);
    const key: Any = orderedKey(Object.fromEntries(types.map((type, i) => [parts[i], type])));
    const table: Any = await declareTable(db, {
      name: 't',
      key,
      fields: { at: codecs.date, rank: codecs.int },
    });
    const dates = fc.oneof(
      valuesOf('date'),
      fc.integer({ min: -9, max: 9 }).map((n) => new Date(n * 1e5)),
    );
    const sample = (type: string, numRuns: number) =>
      fc.sample(type.startsWith('date') ? dates : valuesOf(type), {
        numRuns,
        seed: random.int(1e9),
      });
    const choices = await Promise.all(
      types.map((type, i) => sample(type, i === types.length - 1 ? 200 : 5)),
    );
    const byKey = new Map<string, Row>();
    for (const at of await sample('date', 500)) {
      const row = choices.map((values) => pick(random, values));
      const values = { rank: random.int(9), ...(random.chance(0.8) && { at }) };
      byKey.set(String(Array.from(key.encode(row))), { key: row, values });
    }
    await table.batch([...byKey.values()].map((row) => ({ put: row.key, values: row.values })));
    const paged = vi.spyOn(Fold.prototype, 'addPaged');
    const time = parts[types.findIndex((type) => type.startsWith('date'))];
    for (let i = 0; i < 120; i++) {
      const intervals = [time, time, 'at'].map((of) => ({
        of,
        every: pick(random, Object.keys(INTERVALS)),
      }));
      const some = (all: unknown[]) =>
        Array.from({ length: random.int(3) }, () => pick(random, all));
      const groupBy = some([...parts, ...intervals, 'rank']);
      const options = { groupBy, sum: ['rank'], min: some([...parts, 'at']), max: some(parts) };
      const query = { options, parts };
      expectSame(
        await run(table, query),
        expectedOf(byKey.values(), query, {}),
        query,
        `query ${i}`,
      );
    }
    expect(paged).toHaveBeenCalled();
  },
);

test.each(PLANS)('an index that 0.9.0 built has the totals of the model: %s', async (plan) => {
  const machine = await unpackIndexes();
  const steering = Object.assign(steer(seeded(1)), { plan });
  const indexes = { byOwner: { on: ['owner', 'n desc'] } } as const;
  const declaration = { name: 'many', fields: { owner: codecs.text, n: codecs.int }, indexes };
  // As write_indexes.mjs wrote them. The index has no entries for the even ones.
  const rows = Array.from({ length: 3000 }, (_, n) => ({
    key: [],
    values: { owner: 'bo', ...(n % 2 === 1 && { n }) },
  }));
  const compare = async (table: unknown, more?: object): Promise<void> => {
    for (const range of [{}, { prefix: ['bo'] }, { gt: ['bo', 99], lt: ['bo', 2500] }]) {
      const query = { index: 'byOwner', options: { ...range, sum: ['n'], min: ['n'] } };
      expectSame(await run(table, query, more), expectedOf(rows, query, indexes), query, plan);
    }
  };
  {
    await using db = await openReadOnly(machine.env, '/store');
    await compare(await declareTable(db, declaration));
    expect(steering.scans.mock.calls.map(([, { isComplete }]) => isComplete)).toContain(false);
    const large = await declareTable(db, { ...declaration, name: 'large' });
    expect(await large.index('byOwner').count()).toBe(4);
  }
  await using db = await machine.open('/store');
  const asOf = await db.tso();
  const completed = await declareTable(db, declaration);
  await compare(completed);
  await compare(completed, { asOf });
});
