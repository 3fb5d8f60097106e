/**
 * Queues: long runs of rows, and of columns of one row, are written, deleted and left to expire, so
 * that reads seek past dead ranges and counts pass whole blocks. The ten rows of the other
 * operations are too few for that. The model judges each read from a raw scan of the same TSO.
 */
import { seeded, simEnv } from '../../../src/io/index.ts';
import type { Result } from '../../../src/base/model/index.ts';
import { openOn } from '../../support/transactions.ts';
import { PUT, fromAnswer, type ModelCell } from './cells.ts';
import { physicalMs, show } from './checker.ts';
import { SimFailure } from './history.ts';
import { writeLoad } from './load_files.ts';
import { visibleCells } from './model.ts';
import { rulesOf } from './schema.ts';

const JOBS = 90;
const ROUNDS = 14;
const FAMILIES = [
  {},
  {},
  { TTL: 100 },
  { TTL: 100, VERSIONS: 2, MIN_VERSIONS: 1 },
  { VERSIONS: 3, KEEP_DELETED_CELLS: 'TRUE' },
  { VERSIONS: 2, NEW_VERSION_BEHAVIOR: true },
];

/** The keys contain zero bytes, and some are prefixes of others. */
const keyOf = (job: number) => `${100 + Math.floor(job / 3)}${['', '\0', '\0\0'][job % 3]}`;
const WIDE_ROW = keyOf(40);
const textOf = ({ row, family, qualifier, value }: ModelCell) =>
  JSON.stringify([row, family, qualifier, value.trim()]);
const rowsOf = (results: readonly Result[]) => results.map(({ cells }) => cells.map(fromAnswer));

/** The table as of a TSO: all cells by row, and the rules of its families. */
interface State {
  readonly asOf: bigint;
  readonly rows: ModelCell[][];
  readonly families: ReturnType<typeof rulesOf>[];
}

/** Returns the rows that the model gives for a scan. */
function expectedRows({ asOf, rows, families }: State, options): ModelCell[][] {
  const { start, stop, reversed, columns, timeRange, versions = 1, limit } = options;
  const isBefore = (a: string, b: string) => (reversed ? a > b : a < b);
  const read = {
    qualifiers: columns ? new Set<string>(columns.map((column) => column.slice(2))) : null,
    range: [timeRange?.min ?? 0, timeRange?.max ?? Infinity] as const,
    versions,
    nowMs: physicalMs(asOf),
  };
  const visible = (cells: ModelCell[]) =>
    families.slice(0, columns ? 1 : 2).flatMap((rules) =>
      visibleCells(
        cells.filter(({ family }) => family === rules.name),
        rules,
        read,
      ),
    );
  return (reversed ? rows.toReversed() : rows)
    .filter(([{ row }]) => !(start && isBefore(row, start)) && (!stop || isBefore(row, stop)))
    .map(visible)
    .filter((cells) => cells.length > 0)
    .slice(0, limit);
}

class Queues {
  readonly #seed;
  readonly #env;
  readonly #db;
  readonly #table;
  readonly #random;
  readonly #states: State[] = [];
  #families;
  #serial = 0;

  constructor(seed, env, db) {
    this.#seed = seed;
    this.#env = env;
    this.#db = db;
    this.#table = db.table('t');
    this.#random = seeded(seed);
  }

  /** Most seeds run a short sequence that the random rounds hardly ever draw. */
  run() {
    if (this.#random.chance(0.25)) return this.#runRounds();
    return this.#pick([
      () => this.#writeDuringSurvey(),
      () => this.#readBeforeExpiry(),
      () => this.#readAroundLoad(),
      () => this.#countInFiles(),
    ])();
  }

  async #create(attributes: object[] = []) {
    const families = ['f', 'g'].map((name, i) => ({ name, BLOCKSIZE: 1024, ...attributes[i] }));
    this.#families = families.map((family) => rulesOf(family, null));
    await this.#db.admin.createTable({ name: 't', families });
  }

  /** Leaves a file of jobs, and their markers in memory. */
  async #finishAllJobs() {
    const rows = Array.from({ length: JOBS }, (_, job) => keyOf(job));
    await Promise.all(rows.map((row) => this.#table.put(row, { 'f:q': this.#value() }, { ts: 5 })));
    await this.#db.admin.flush('t');
    await Promise.all(rows.map((row) => this.#table.delete(row, { ts: 6 })));
  }

  /** Each read of the disk brings a put, nearer to the survey than the one before. */
  async #writeDuringSurvey() {
    await this.#create();
    await this.#finishAllJobs();
    await this.#db.admin.flush('t');
    const { fs } = this.#env;
    const reversed = this.#random.chance(0.5);
    const puts: Promise<unknown>[] = [];
    fs.quickReadChance = 0;
    fs.failWhen = ({ kind }) => {
      const fromFarEnd = (3 * puts.length) % JOBS;
      const row = keyOf(reversed ? fromFarEnd : JOBS - fromFarEnd);
      const put = () => this.#table.put(row, { 'f:q': this.#value() });
      if (kind === 'read') puts.push(Promise.resolve().then(put));
      return null;
    };
    await this.#table.scan({ reversed, cacheBlocks: false }).toArray();
    fs.failWhen = null;
    await Promise.all(puts);
    await this.#scan(await this.#capture(), { reversed });
    await this.#readBeforeDelete();
  }

  /** A reader from before the deletes of all jobs follows one that has found them dead. */
  async #readBeforeDelete() {
    const before = await this.#capture();
    await Promise.all(before.rows.map(([{ row }]) => this.#table.delete(row)));
    for (const state of [await this.#capture(), before]) await this.#scan(state, {});
  }

  /** A job among finished ones expires, and a flush then moves it to the history. */
  async #readBeforeExpiry() {
    await this.#create();
    await this.#finishAllJobs();
    await this.#table.put(WIDE_ROW, { 'f:q': this.#value() }, { ttl: 100_000 });
    await this.#table.put('0', { 'f:q': this.#value() }, { ttl: 100_000 });
    const before = await this.#capture();
    this.#env.clock.step(150_000);
    for (const state of [await this.#capture(), before]) await this.#scan(state, {});
    // Only after an expired row would a raw scan look for a range.
    const unexpired = before.rows.map((cells) => cells.filter(({ ts }) => ts <= 6));
    this.#compare({ raw: true }, (await this.#capture()).rows, unexpired);
    await this.#db.admin.flush('t');
    for (const state of [await this.#capture(), before]) await this.#scan(state, {});
  }

  /** A range is known before a load, and is surveyed again by a reader that cannot see the load. */
  async #readAroundLoad() {
    await this.#create([{ KEEP_DELETED_CELLS: 'TRUE' }]);
    await this.#finishAllJobs();
    await this.#table.delete('0');
    const before = await this.#capture();
    await this.#scan(before, {});
    await this.#scan(before, { timeRange: { min: 0, max: 6 } });
    await this.#load(WIDE_ROW, 'q');
    for (const state of [before, await this.#capture()]) await this.#scan(state, {});
  }

  /** One file has a row of several blocks. Another has expired rows beside a live one. */
  async #countInFiles() {
    await this.#create([{}, { TTL: 100 }]);
    const columns = this.#someJobs().map((key) => [`f:${key}`, this.#value().padEnd(500)]);
    await this.#table.put(WIDE_ROW, Object.fromEntries(columns));
    await this.#db.admin.flush('t');
    await this.#scan(await this.#capture(), {});

    const put = (row: string) => this.#table.put(row, { 'g:q': this.#value() });
    await Promise.all(this.#someJobs().map(put));
    this.#env.clock.step(60_000);
    await put('0');
    await this.#db.admin.flush('t');
    this.#env.clock.step(60_000);
    await this.#scan(await this.#capture(), {});
  }

  async #runRounds() {
    const random = this.#random;
    await this.#create([this.#pick(FAMILIES), this.#pick(FAMILIES)]);
    for (let round = 0; round < ROUNDS; round++) {
      if (round === 0 || random.chance(0.25)) await this.#fill();
      else if (random.chance(0.5)) await this.#drain();
      if (random.chance(0.5)) await this.#maintain();
      // These reads survey the store while it is written to.
      const before = await this.#capture();
      await Promise.all([
        this.#read(this.#pick([before, this.#states.at(-2) ?? before])),
        this.#straggle(),
      ]);
      const state = await this.#capture();
      for (const one of [state, state, this.#pick(this.#states.slice(-6))]) await this.#read(one);
      if (random.chance(0.3)) await this.#readOwnWrite(state);
    }
  }

  #pick<T>(list: readonly T[]): T {
    return list[this.#random.int(list.length)]!;
  }

  /** Returns the keys of most of the jobs. */
  #someJobs() {
    const [from, to] = [this.#pick([0, 0, 25]), JOBS - this.#random.int(20)];
    return Array.from({ length: to - from }, (_, i) => keyOf(from + i));
  }

  /** Returns a row and a qualifier in one of the two queues. */
  #anyPlace() {
    const key = keyOf(this.#random.int(JOBS));
    return this.#random.chance(0.3) ? [WIDE_ROW, key] : [key, this.#pick(['', 'q', 'r'])];
  }

  #value() {
    return `v${++this.#serial}`.padEnd(40);
  }

  async #fill() {
    const options = this.#pick([{}, {}, { ttl: 100_000 }, { ts: 5 }]);
    const columns = this.#pick([['f:q'], ['f:q', 'f:r'], ['f:', 'f:q'], ['f:q', 'g:q']]);
    const put = (row, names) =>
      this.#table.put(row, Object.fromEntries(names.map((name) => [name, this.#value()])), options);
    await Promise.all([
      ...this.#someJobs().map((row) => put(row, columns)),
      put(
        WIDE_ROW,
        this.#someJobs().map((key) => `f:${key}`),
      ),
    ]);
  }

  async #drain() {
    const columns = ['f:', 'f:q', 'f:r'];
    const spec = this.#pick([
      {},
      {},
      { families: ['f'] },
      { columns },
      { versions: columns, ts: 5 },
    ]);
    await Promise.all([
      ...this.#someJobs().map((row) => this.#table.delete(row, spec)),
      this.#table.delete(WIDE_ROW, { columns: this.#someJobs().map((key) => `f:${key}`) }),
    ]);
  }

  /** Writes into the drained parts. A put at an old timestamp shows when its marker is dropped. */
  async #straggle() {
    for (let left = this.#random.int(3); left > 0; left--) {
      await this.#env.timers.sleep(this.#random.float() * 3);
      const [row, qualifier] = this.#anyPlace();
      const values = { [`f:${qualifier}`]: this.#value() };
      if (row === WIDE_ROW) values[`f:${keyOf(this.#random.int(JOBS))}`] = this.#value();
      await this.#table.put(row, values, this.#pick([{}, {}, { ts: 7 }]));
    }
  }

  async #load(row: string, qualifier: string) {
    const value = this.#value();
    const cell = { row, family: 'f', qualifier, ts: null, type: PUT, value, ttlMs: 0 };
    await writeLoad(this.#env, `/load${this.#serial}`, [cell]);
    await this.#db.admin.bulkLoad('t', `/load${this.#serial}`);
  }

  async #maintain() {
    const { admin } = this.#db;
    const [row, qualifier] = this.#anyPlace();
    const value = this.#value();
    const flush = () => admin.flush('t');
    const expire = () => this.#env.clock.step(150_000);
    const compact = () => admin.compact('t', { major: true });
    const load = () => this.#load(row, qualifier);
    const commitInTwoPhases = async () => {
      const txn = this.#db.transaction({ label: value.trim() });
      await txn.begin();
      await txn.load([{ put: row, values: { [`f:${qualifier}`]: value } }], { table: 't' });
      await txn.prepare();
      await txn.commit();
    };
    const alter = async () => {
      const family = { name: 'f', TTL: this.#pick([100, 100_000]) };
      await admin.modifyFamily('t', family);
      this.#families = [rulesOf(family, this.#families[0]), this.#families[1]];
    };
    const split = () => admin.split('t', `${row}-${this.#serial}`);
    const rare = this.#pick([alter, split]);
    await this.#pick([
      flush,
      flush,
      flush,
      expire,
      expire,
      compact,
      load,
      commitInTwoPhases,
      rare,
    ])();
  }

  async #scanRaw(asOf: bigint) {
    return rowsOf(await this.#table.scan({ raw: true, versions: 1000, asOf }).toArray());
  }

  async #capture(): Promise<State> {
    const { tso: asOf } = await this.#db.snapshot({ name: `pin${++this.#serial}` });
    this.#states.push({ asOf, rows: await this.#scanRaw(asOf), families: this.#families });
    return this.#states.at(-1)!;
  }

  /** Checks a scan and its count. The filter passes everything. */
  async #scan(state: State, options: object, filter: object = {}) {
    const scan = { ...options, asOf: state.asOf };
    const expected = expectedRows(state, scan);
    this.#compare(scan, rowsOf(await this.#table.scan({ ...scan, ...filter }).toArray()), expected);
    const count = await this.#table.count(scan);
    if (count !== expected.length) this.#fail(scan, `counts ${count}, not ${expected.length}`);
  }

  async #read(state: State) {
    const random = this.#random;
    const maybe = (chance: number, options: object) => (random.chance(chance) ? options : {});
    const reversed = random.chance(0.4);
    const ends = [keyOf(random.int(30)), keyOf(JOBS - random.int(30))];
    const [start, stop] = reversed ? ends.toReversed() : ends;
    const max = physicalMs(this.#pick(this.#states).asOf);
    const get = {
      asOf: state.asOf,
      ...maybe(0.2, { columns: ['f:q'] }),
      ...maybe(0.2, { versions: 3 }),
      ...maybe(0.2, { timeRange: { min: 0, max } }),
    };
    const scan = { ...get, reversed, ...maybe(0.3, { start, stop }), ...maybe(0.3, { limit: 2 }) };
    await this.#scan(state, scan, maybe(0.2, { filter: "PrefixFilter('1')" }));
    const wide = await this.#table.get(WIDE_ROW, get);
    const row = { ...get, start: WIDE_ROW, stop: `${WIDE_ROW}\0` };
    this.#compare(row, rowsOf(wide ? [wide] : []), expectedRows(state, row));
    if (random.chance(0.1))
      this.#compare({ raw: true }, await this.#scanRaw(state.asOf), state.rows);
  }

  /** A transaction sees its own put, also in a range that is dead for everybody else. */
  async #readOwnWrite(state: State) {
    const [row, qualifier] = this.#anyPlace();
    const reversed = this.#random.chance(0.5);
    const value = this.#value();
    await this.#db.transact(async (tx) => {
      const table = tx.table('t');
      table.put(row, { [`f:${qualifier}`]: value });
      const cells = rowsOf(await table.scan({ reversed })).flat();
      if (!cells.some((cell) => cell.value === value)) this.#fail({ row }, 'lacks an own write');
      const others = (all: ModelCell[]) =>
        all.filter((cell) => cell.row !== row || cell.qualifier !== qualifier);
      const expected = expectedRows(state, { reversed }).flat();
      this.#compare({ row, reversed }, [others(cells)], [others(expected)]);
    });
  }

  #compare(options: object, rows: ModelCell[][], expectedCells: ModelCell[][]) {
    const [found, expected] = [rows, expectedCells].map((all) => [
      ...all.flat().map(textOf),
      'its end',
    ]);
    const at = found.findIndex((cell, i) => cell !== expected[i]);
    if (at >= 0) this.#fail(options, `has ${found[at]} in place of ${expected[at]}`);
  }

  #fail(options: object, what: string) {
    throw new SimFailure(0, `queues of seed ${this.#seed}: the read ${show(options)} ${what}`);
  }
}

/** Runs the queues of a seed on a machine of their own. Throws SimFailure. */
export async function runQueues(seed: number): Promise<void> {
  const env = simEnv({ seed });
  env.fs.quickReadChance = [0, 0.7, 1][seed % 3]!;
  const run = async () => {
    const db = await openOn(env, {
      autoCompact: false,
      ...(seed % 2 === 0 ? { blockCacheBytes: 0 } : {}),
      ...(seed % 5 < 3 ? { transactions: { txn_spill_bytes: 60 } } : {}),
    });
    await new Queues(seed, env, db).run();
    await db.close();
  };
  await env.drive(run());
}
