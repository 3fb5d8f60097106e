/** Carries out the turns of the part `queries` on one store, and checks every result. */
import { deepEqual, equal } from 'node:assert/strict';
import { fork, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { monitorEventLoopDelay } from 'node:perf_hooks';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Person } from '../applications/store.ts';
import { Random } from '../../../src/cli/bench/rows.ts';
import { peakMemory, settleProcess } from '../embedded/turns.ts';
import type { StoreOptions } from '../embedded/store.ts';
import type { FirstQuery, Query, Sample, Totals, Turn } from '../../harness/run/plan.ts';
import type { CityTotals, People, QueryProduct, QueryStore } from './stores.ts';

const TABLE = 'people';
const CITIES = 100;
const WRITES_AT_ONCE = 500;
const LISTED_EMAILS = 200;
const TEST_RECORDS = 50;

const keyOf = (row: number): string => `u${String(row).padStart(8, '0')}`;
const range = (length: number): number[] => Array.from({ length }, (_, i) => i);

const personOf = (row: number): Person => ({
  name: `Person ${row}`,
  email: `p${Math.imul(row, 0x9e3779b1) >>> 0}@example.org`,
  city: `City ${row % CITIES}`,
  note: `${'note '.repeat(8)}${row}`,
  age: row % 90,
  visits: row,
  score: (row % 1000) / 4,
  active: row % 2 === 0,
});

/** What the driver sends to second.ts, which responds with the result of `timeTotals`. */
export interface SecondRequest {
  readonly kind: string;
  readonly dist: string;
  readonly dir: string;
  readonly rows: number;
  readonly query: Totals;
  readonly ms: number;
}

/** Returns the mean time of the totals of a store that has `rows` records. Throws if they are wrong. */
export async function timeTotals(
  store: QueryStore,
  { rows, query, ms }: Pick<SecondRequest, 'rows' | 'query' | 'ms'>,
): Promise<number> {
  const people = await store.declare(TABLE, true);
  const byCity = Map.groupBy(range(rows).map(personOf), ({ city }) => city);
  const cities = [...byCity.keys()].sort();
  const stop = query === 'sum-index' ? cities.splice(CITIES / 2)[0] : undefined;
  const expected = cities.map((city): CityTotals => {
    const all = byCity.get(city)!;
    const sum = (name: 'visits' | 'score'): number => all.reduce((n, one) => n + one[name], 0);
    return [city, all.length, sum('visits'), sum('score')];
  });
  byCity.clear();
  let found: CityTotals[] = [];
  const mean = await meanMs(async () => (found = await people.totalsByCity(stop)), ms);
  deepEqual(found, expected);
  return mean;
}

export class QueryDriver {
  readonly #kind: string;
  readonly #dist: string;
  readonly #product: QueryProduct;
  readonly #dir: string;
  readonly #rows: number;
  readonly #random = new Random(59);
  /** Filled by the first turn that needs it, so that each workload can run alone. */
  #store: QueryStore | null = null;
  #isEdited = false;
  /** It ends with the store, or with this process. */
  #second: ChildProcess | null = null;

  constructor(kind: string, product: QueryProduct, { dir, dist, layout }: StoreOptions) {
    this.#kind = kind;
    this.#dist = dist;
    this.#product = product;
    this.#dir = dir;
    this.#rows = layout.rows;
  }

  /** Returns the turn's sample. Throws if the store fails or returns a wrong result. */
  async take(turn: Turn): Promise<Sample> {
    if (turn.kind === 'memory') return peakMemory();
    if (turn.kind === 'first-query')
      return { value: await this.#timeFirst(turn.query), seconds: 0 };
    if (turn.kind !== 'query') throw new Error(`queries have no turn of kind ${turn.kind}`);
    return { value: await this.#measure(turn.query, turn.ms), seconds: 0 };
  }

  async close(): Promise<void> {
    // It would take the folder over, and might still hold it after a restart.
    if (this.#second?.kill()) await once(this.#second, 'exit');
    await this.#store?.close();
  }

  async #measure(query: Query, ms: number): Promise<number> {
    if (query === 'test') return meanMs(() => this.#runTest(), ms);
    if (query === 'load-csv') return this.#timeLoad();
    if (query === 'sum-groups' || query === 'sum-index') {
      const store = (this.#store ??= await this.#fill(true));
      return timeTotals(store, { rows: this.#rows, query, ms });
    }
    if (query === 'second-sum-groups') return this.#timeSecond('sum-groups', ms);
    if (query === 'second-sum-index') return this.#timeSecond('sum-index', ms);
    const store = (this.#store ??= await this.#fill(false));
    if (query === 'index-build') return this.#timeBuild(store);
    const people = await store.declare(TABLE, query === 'index-count');
    if (query === 'where-edited' && !this.#isEdited) {
      await writeAll(this.#rows / 10, (i) =>
        people.setAge(keyOf(10 * i + this.#random.int(10)), 1),
      );
      this.#isEdited = true;
    }
    const ask = (): Promise<void> => this.#ask(people, query);
    return query === 'stall' ? longestDelayMs(ask) : meanMs(ask, ms);
  }

  /** Needs a folder that an earlier process has filled. It does not wait for the store to be idle. */
  async #timeFirst(query: FirstQuery): Promise<number> {
    const isShared = query === 'sum-groups' || query === 'sum-index';
    this.#store = await this.#product.open(path.join(this.#dir, 'store'), isShared);
    return this.#measure(query, 0);
  }

  async #timeSecond(query: Totals, ms: number): Promise<number> {
    this.#store ??= await this.#fill(true);
    const second = (this.#second ??= fork(path.join(import.meta.dirname, 'second.ts')));
    const [kind, dist, dir] = [this.#kind, this.#dist, path.join(this.#dir, 'store')];
    second.send({ kind, dist, dir, rows: this.#rows, query, ms } satisfies SecondRequest);
    const [answer] = (await once(second, 'message')) as [number | string];
    if (typeof answer === 'string') throw new Error(answer);
    return answer;
  }

  /** A shared store gets its indexes before its records. */
  async #fill(isShared: boolean): Promise<QueryStore> {
    const dir = path.join(this.#dir, 'store');
    const write = (people: People): Promise<void> =>
      writeAll(this.#rows, (row) => people.put(keyOf(row), personOf(row)));
    await this.#visit(dir, write, isShared);
    const store = await this.#product.open(dir, isShared);
    await settleProcess();
    return store;
  }

  async #visit(dir: string, work: (people: People) => unknown, isIndexed = false): Promise<void> {
    const store = await this.#product.open(dir);
    await work(await store.declare(TABLE, isIndexed));
    await store.close();
  }

  async #ask(
    people: People,
    query: Exclude<Query, 'test' | 'load-csv' | 'index-build' | `${string}${Totals}`>,
  ): Promise<void> {
    const rows = this.#rows;
    const hits = rows / CITIES;
    const first = this.#random.int(CITIES);
    const { city } = personOf(first);
    const visits = hits * (first + (CITIES * (hits - 1)) / 2);
    switch (query) {
      case 'count':
        return equal(await people.count(), rows);
      case 'count-equal':
        return equal(await people.countInCity(city), hits);
      case 'count-between':
        return equal(await people.countScores(first, first + 2.5), hits);
      case 'count-in': {
        const listed = range(LISTED_EMAILS).map((i) => first + CITIES * i);
        const [emails, stop] = [listed.map((row) => personOf(row).email), rows / 25];
        return equal(
          await people.countEmails(emails, keyOf(stop)),
          listed.filter((row) => row < stop).length,
        );
      }
      case 'index-count':
        return equal(await people.countByIndex(city), hits);
      case 'where':
      case 'where-edited':
      case 'stall':
        return equal(await people.sumInCity(city), visits);
      case 'watch':
        return equal(await people.sumWatched(city), visits);
      case 'select': {
        const count = rows / 50;
        const from = this.#random.int(rows - count);
        return equal(
          await people.sumSelected(keyOf(from), keyOf(from + count)),
          count * (from + (count - 1) / 2),
        );
      }
      case 'update': {
        const keys = range(WRITES_AT_ONCE).map(() => keyOf(this.#random.int(rows)));
        await Promise.all(keys.map((key) => people.setAge(key, 100 + first)));
        return equal(await people.getAge(keys[0]!), 100 + first);
      }
    }
  }

  async #timeBuild(store: QueryStore): Promise<number> {
    const ms = await meanMs(() => store.declare(TABLE, true), 0);
    const people = await store.declare(TABLE, true);
    await this.#ask(people, 'index-count');
    await people.dropIndexes();
    return ms;
  }

  async #timeLoad(): Promise<number> {
    const [dir, csv] = [path.join(this.#dir, 'loaded'), path.join(this.#dir, 'people.csv')];
    const lines = range(this.#rows).map(
      (row) => `${keyOf(row)},${Object.values(personOf(row)).join()}\n`,
    );
    writeFileSync(csv, `id,${Object.keys(personOf(0)).join()}\n${lines.join('')}`, { flush: true });
    await this.#visit(dir, () => undefined);
    const ms = await meanMs(() => this.#product.load(dir, TABLE, csv), 0);
    await this.#visit(dir, async (people) => {
      await this.#ask(people, 'count');
      await this.#ask(people, 'count-between');
    });
    rmSync(dir, { recursive: true });
    return ms;
  }

  /** Does what a unit test of an application does, on a store in memory. */
  async #runTest(): Promise<void> {
    const store = await this.#product.open();
    const tables: People[] = [];
    for (const name of ['users', 'staff', 'guests']) tables.push(await store.declare(name, true));
    for (const row of range(TEST_RECORDS)) await tables[row % 3]!.put(keyOf(row), personOf(row));
    const users = tables[0]!;
    await users.setAge(keyOf(3), 77);
    equal(await users.getAge(keyOf(3)), 77);
    equal(await users.sumIndexPage('City 6'), 6);
    equal(await users.countScores(0, 1), 2);
    await store.close();
  }
}

async function writeAll(count: number, write: (index: number) => unknown): Promise<void> {
  for (let from = 0; from < count; from += WRITES_AT_ONCE)
    await Promise.all(range(Math.min(WRITES_AT_ONCE, count - from)).map((i) => write(from + i)));
}

/** Repeats the step for `ms`, at least once, and returns its mean time. */
async function meanMs(step: () => unknown, ms: number): Promise<number> {
  const start = performance.now();
  for (let steps = 1; ; steps++) {
    await step();
    const spent = performance.now() - start;
    if (spent >= ms) return spent / steps;
  }
}

async function longestDelayMs(work: () => Promise<void>): Promise<number> {
  const delay = monitorEventLoopDelay({ resolution: 1 });
  delay.enable();
  // The monitor needs a tick on each side of a delay.
  await sleep(3);
  await work();
  await sleep(3);
  delay.disable();
  return delay.max / 1e6;
}
