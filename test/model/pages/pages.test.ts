/**
 * A typed read gives what the scanner does, whatever has happened to its pages. The scanner's answer is
 * that of the same read with `cacheBlocks: false`, called in the same tick. The tables are read often
 * enough to have pages of the real size, and under CELLAR_CHECKED they have tiny ones.
 */
import { expect, test } from 'vitest';
import { codecs, declareTable, orderedKey, required, withDefault } from '../../../src/index.ts';
import { CHECKED, seeded, type SeededRandom } from '../../../src/io/index.ts';
import { TestMachine } from '../../../src/testing/test_machine.ts';
import { pageHits } from '../../support/page_hits.ts';
import { seeds } from '../../support/rounds.ts';

const ROWS = CHECKED ? 60 : 1200;
const STEPS = 120;
const SCANNER = { cacheBlocks: false };
const CITIES = ['Oslo', 'Zürich', 'São Paulo', '', 'Llanfairpwll East', 'Llanfairpwll West'];
const KEY = orderedKey('text', 'int');
const FIELDS = {
  name: required(codecs.text),
  city: codecs.text,
  n: codecs.int,
  score: codecs.double,
  seen: codecs.date,
  role: withDefault(codecs.text, 'user'),
  raw: codecs.bytes,
};
const INDEXES = { byCity: { on: ['city', 'n'] } };
const CASES = [
  { title: 'plain', declared: {} },
  { title: 'optional fields', declared: { fields: { ...FIELDS, name: codecs.text } } },
  { title: 'versions', declared: { versions: 3 } },
  { title: 'values expire', declared: { ttl: '1h', expiry: 'value' } },
  { title: 'records expire', declared: { ttl: '1h', expiry: 'record', indexes: INDEXES } },
  { title: 'indexed', declared: { indexes: INDEXES } },
  {
    title: 'a small cache',
    declared: { indexes: INDEXES },
    blockCacheBytes: CHECKED ? 70_000 : 300_000,
  },
];

const pick = <T>(random: SeededRandom, list: readonly T[]): T => list[random.int(list.length)]!;
const outcomeOf = (read: Promise<unknown>) =>
  read.catch(({ name, message }) => ({ name, message }));

class Program {
  readonly random: SeededRandom;
  readonly machine = new TestMachine({ now: 1_700_000_000_000 });
  readonly declaration;
  db;
  table;
  /** Scans that have begun, each with its first records and the scanner's answer. */
  readonly open: { rest; seen: unknown[]; expected: Promise<unknown> }[] = [];

  constructor(seed: number, declared: object) {
    this.random = seeded(seed);
    this.declaration = { name: 't', key: KEY, fields: FIELDS, ...declared };
  }

  keyOf(i = this.random.int(ROWS)) {
    return [['a', 'bé', 'c'.repeat(20)][i % 3]!, Math.floor(i / 3) - 5];
  }

  values() {
    const { random } = this;
    const all = {
      city: pick(random, CITIES),
      n: random.int(20) - 5,
      score: pick(random, [-0, 0.5, -7, NaN, 1e300, random.int(100) / 7]),
      seen: new Date(random.int(1000) - 500),
      role: 'admin',
      raw: Buffer.alloc(random.chance(0.002) ? 3000 : random.int(9), random.int(256)),
    };
    const some = Object.entries(all).filter(() => random.chance(0.9));
    return { name: `n${random.int(1000)}`, ...Object.fromEntries(some) };
  }

  /** Begins a write, which the table may refuse. */
  write(): Promise<unknown> {
    const { random, table, machine } = this;
    const key = this.keyOf();
    const column = `d:${pick(random, Object.keys(FIELDS))}`;
    const pastMs = machine.clock.nowMs() - random.int(5000);
    const write = pick(random, [
      () => table.put(key, this.values()),
      () => table.put(key, this.values(), { durability: 'ASYNC_WAL' }),
      () => table.replace(key, this.values()),
      () => table.update(key, { n: random.int(20) }),
      () => table.delete(key),
      () => table.put(key, this.values(), { ttl: 1000 * (1 + random.int(900)) }),
      () => table.put(key, this.values(), { ts: pastMs }),
      () => table.raw.delete(KEY.encode(key), { columns: [column] }),
      () => table.raw.delete(KEY.encode(key), { versions: [column] }),
      () => table.raw.put(KEY.encode(key), { 'd:other': 'x' }),
      () => this.db.transact((tx) => table.within(tx).put(key, this.values())),
    ]);
    return outcomeOf(write());
  }

  range() {
    const { random } = this;
    const key = this.keyOf();
    return {
      ...pick(random, [
        {},
        {},
        { prefix: [key[0]] },
        { start: key },
        { stop: key, stopInclusive: true },
      ]),
      ...(random.chance(0.3) && { reversed: true }),
      ...(random.chance(0.5) && { limit: pick(random, [1, 3, 50, 300]) }),
      ...(random.chance(0.5) && { where: this.where() }),
    };
  }

  where() {
    const { random } = this;
    const n = random.int(20) - 5;
    return pick<object>(random, [
      { city: pick(random, CITIES) },
      { city: { in: [pick(random, CITIES), pick(random, CITIES)] }, n: { ne: n } },
      { city: { prefix: 'Llanfairpwll E' } },
      { n: { gte: n, lt: n + 4 } },
      { score: { gt: -1 }, seen: { lte: new Date(n) } },
      { role: 'user' },
      { raw: { exists: false } },
    ]);
  }

  /** Begins a read and the scanner's, and returns the check of their answers. */
  read(): Promise<void> {
    const { random, table } = this;
    const select = random.chance(0.3) && { select: [pick(random, ['city', 'n', 'role']), 'raw'] };
    const [key, keys, range] = [this.keyOf(), [this.keyOf(), this.keyOf()], this.range()];
    const read = pick(random, [
      (own) => table.get(key, own),
      (own) => table.get(key, { ...select, ...own }),
      (own) => table.getMany(keys, own),
      (own) => table.scan({ ...range, ...select, ...own }).toArray(),
      (own) => table.page({ ...range, ...own }),
      (own) => table.count({ ...range, ...own }),
    ]);
    return this.compare(read(undefined), read(SCANNER), { key, range, select });
  }

  async compare(found: Promise<unknown>, expected: Promise<unknown>, what: object) {
    const [own, other] = await Promise.all([outcomeOf(found), outcomeOf(expected)]);
    expect(own, JSON.stringify(what)).toEqual(other);
  }

  /** Compares totals, and reads through the index, with a loop over the scanner's records. */
  async readDerived() {
    const { random, table } = this;
    const [where, city] = [this.where(), pick(random, CITIES)];
    const records = (more?: object) => table.scan({ ...more, ...SCANNER }).toArray();
    const sum = (all) => all.reduce((total, { values }) => total + (values.n ?? 0), 0);
    const checks = [
      this.compare(
        table.aggregate({ where, sum: ['n'] }),
        records({ where }).then((all) => ({
          count: all.length,
          sum: { n: sum(all) },
          min: {},
          max: {},
        })),
        where,
      ),
    ];
    if (this.declaration.indexes) {
      const [index, prefix] = [table.index('byCity'), [city]];
      const inCity = records({ where: { city } });
      const byN = (a, b) => (a.values.n ?? 99) - (b.values.n ?? 99);
      checks.push(
        this.compare(
          index.count({ prefix }),
          inCity.then(({ length }) => length),
          prefix,
        ),
        this.compare(
          index.page({ prefix, limit: 30 }).then((page) => page.records),
          inCity.then((all) => all.toSorted(byN).slice(0, 30)),
          prefix,
        ),
      );
    }
    await Promise.all(checks);
  }

  /** Reads every record so often that the stores fill their pages. */
  async warm() {
    for (let i = 0; i < (CHECKED ? 1 : 8); i++) {
      await this.table.count();
      if (this.declaration.indexes) await this.table.index('byCity').count();
    }
  }

  async beginScan() {
    const range = { ...this.range(), limit: undefined };
    const rest = this.table.scan(range)[Symbol.asyncIterator]();
    const first = rest.next();
    const expected = this.table.scan({ ...range, ...SCANNER }).toArray();
    const [{ done, value }] = await Promise.all([first, expected]);
    this.open.push({ rest, seen: done ? [] : [value], expected });
  }

  async endScans() {
    for (const { rest, seen, expected } of this.open.splice(0)) {
      for await (const record of rest) seen.push(record);
      expect(seen).toEqual(await expected);
    }
  }

  async event() {
    const { random, db, machine } = this;
    const event = pick(random, [
      () => db.admin.flush('t'),
      () => db.admin.flush('t'),
      () => db.admin.compact('t', { major: true }),
      () => machine.clock.advance(pick(random, [1, 1000, 100_000, 600_000])),
      () => machine.clock.advance(1000 * random.int(60)),
      () => outcomeOf(db.admin.split('t', KEY.encode(this.keyOf()))),
      () => this.beginScan(),
      () => this.endScans(),
      () => random.chance(0.3) && this.rareEvent(),
    ]);
    await event();
  }

  async rareEvent() {
    const { random, db, declaration } = this;
    await this.endScans();
    const event = pick(random, ['truncate', 'field', 'vacuum']);
    if (event === 'vacuum') await db.admin.vacuum('t');
    else if (event === 'truncate') await db.admin.truncateTable('t').then(() => this.load());
    else {
      declaration.fields = { ...declaration.fields, other: codecs.text };
      this.table = await declareTable(db, declaration);
    }
    await this.warm();
  }

  async load() {
    const rows = Array.from({ length: ROWS }, (_, i) => i).filter(() => this.random.chance(0.8));
    await Promise.all(rows.map((i) => this.table.put(this.keyOf(i), this.values())));
  }

  /** Reads also while the writes are applied and not yet visible. */
  async step() {
    const { random } = this;
    const count = pick(random, [0, 1, 1, 3, 10, random.chance(0.2) ? ROWS / 3 : 0]);
    const writes = Promise.all(Array.from({ length: count }, () => this.write()));
    const event = random.chance(0.35) && writes.then(() => this.event());
    await Promise.all([this.read(), this.read(), writes]);
    await event;
    await Promise.all([
      this.read(),
      this.read(),
      this.read(),
      random.chance(0.5) && this.readDerived(),
    ]);
    if (random.chance(0.1)) await this.warm();
  }
}

test.each(seeds(10).flatMap((seed) => CASES.map((one) => ({ seed, ...one }))))(
  'pages give what the scanner does: $title, seed $seed',
  async ({ seed, declared, blockCacheBytes }) => {
    const program = new Program(seed, declared);
    const options = { autoCompact: false, blockCacheBytes, blockingReads: true };
    await using db = (program.db = await program.machine.open('/db', options));
    program.table = await declareTable(db, program.declaration);
    await program.load();
    await program.warm();
    const hits = pageHits();
    for (let i = 0; i < STEPS; i++) await program.step();
    await program.endScans();
    expect(pageHits() - hits).toBeGreaterThan(STEPS);
  },
  120_000,
);
