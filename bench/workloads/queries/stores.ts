/** Cellar and SQLite with the same records, required fields, indexes and durability. */
import { execFileSync } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import path from 'node:path';
import type * as Cellar from '../../../src/index.ts';
import type { Eventually, Person } from '../applications/store.ts';
import { importCellar } from '../embedded/stores/cellar.ts';
import { TUNED_PRAGMAS } from '../embedded/stores/index.ts';
import { groupWrites, openSqlite } from '../embedded/stores/sqlite.ts';

/** The methods named `sum…` read records, and return the sum of their `visits`. */
export interface People {
  put(key: string, person: Person): unknown;
  setAge(key: string, age: number): unknown;
  getAge(key: string): Eventually<number | undefined>;
  count(): Eventually<number>;
  countInCity(city: string): Eventually<number>;
  countScores(gte: number, lt: number): Eventually<number>;
  countEmails(emails: string[], stop: string): Eventually<number>;
  countByIndex(city: string): Eventually<number>;
  sumInCity(city: string): Eventually<number>;
  sumWatched(city: string): Eventually<number>;
  sumSelected(start: string, stop: string): Eventually<number>;
  sumIndexPage(city: string): Eventually<number>;
  /** With `stop`, it takes the cities before that one, through the index. */
  totalsByCity(stop?: string): Eventually<CityTotals[]>;
  dropIndexes(): unknown;
}

export type CityTotals = [city: string, count: number, visits: number, score: number];

export interface QueryStore {
  /** Creates the table and its indexes, unless they exist. */
  declare(name: string, isIndexed: boolean): Eventually<People>;
  close(): unknown;
}

export interface QueryProduct {
  /** Without a folder, the store is in memory. With `isShared`, other processes may open it too. */
  open(dir?: string, isShared?: boolean): Eventually<QueryStore>;
  /** Loads the file into a table of a closed store, with the product's command line. */
  load(dir: string, table: string, csv: string): unknown;
}

const INDEXES = {
  byEmail: { on: ['email'], unique: true },
  byCity: { on: ['city', 'visits'], unique: false },
} as const;
const PAGE_ROWS = 50;

// Node parses these certificates before it runs any program.
const run = (program: string, ...args: string[]): unknown =>
  execFileSync(program, args, {
    stdio: 'pipe',
    env: { ...process.env, NODE_EXTRA_CA_CERTS: undefined },
  });

type Visited = { readonly values: { readonly visits?: number } };

async function sumVisits(records: AsyncIterable<Visited> | Iterable<Visited>): Promise<number> {
  let sum = 0;
  for await (const { values } of records) sum += values.visits!;
  return sum;
}

async function cellar(dist: string): Promise<QueryProduct> {
  const { open, openShared, declareTable, required, codecs } =
    await importCellar<typeof Cellar>(dist);
  const { text, int, double, boolean } = codecs;
  const fields = {
    ...{ name: required(text), email: required(text), city: required(text) },
    ...{ note: text, age: int, visits: int, score: double, active: boolean },
  };
  async function declare(
    db: Cellar.PortableConnection,
    name: string,
    isIndexed: boolean,
  ): Promise<People> {
    const table = await declareTable(db, { name, fields, ...(isIndexed && { indexes: INDEXES }) });
    return {
      put: (key, person) => table.put(key, person),
      setAge: (key, age) => table.update(key, { age }),
      getAge: async (key) => (await table.get(key))?.age,
      count: () => table.count(),
      countInCity: (city) => table.count({ where: { city } }),
      countScores: (gte, lt) => table.count({ where: { score: { gte, lt } } }),
      countEmails: (emails, stop) => table.count({ stop, where: { email: { in: emails } } }),
      countByIndex: (city) => table.index('byCity').count({ prefix: [city] }),
      sumInCity: (city) => sumVisits(table.scan({ where: { city } })),
      async sumWatched(city) {
        let sum = 0;
        for await (const event of table.watch({ where: { city } })) {
          if (event.kind !== 'put') break;
          sum += event.values.visits!;
        }
        return sum;
      },
      sumSelected: (start, stop) =>
        sumVisits(table.scan({ start, stop, select: ['name', 'visits'] })),
      sumIndexPage: async (city) =>
        sumVisits((await table.index('byCity').page({ prefix: [city], limit: PAGE_ROWS })).records),
      async totalsByCity(stop) {
        const totals = { groupBy: ['city'], sum: ['visits', 'score'] } as const;
        const groups = await (stop === undefined
          ? table.aggregate(totals)
          : table.index('byCity').aggregate({ lt: [stop], ...totals }));
        return groups.map(({ group, count, sum }) => [group[0], count, sum.visits, sum.score]);
      },
      async dropIndexes() {
        for (const index of Object.keys(INDEXES)) await table.dropIndex(index);
      },
    };
  }
  const cli = path.join(dist, 'cli/main.cjs');
  return {
    async open(dir, isShared) {
      const db = await (dir === undefined ? open() : isShared ? openShared(dir) : open(dir));
      return { declare: (...args) => declare(db, ...args), close: () => db.close() };
    },
    load: (dir, table, csv) =>
      run(process.execPath, cli, 'load', table, csv, '--typed', '--data', dir),
  };
}

function openSqliteStore(dir?: string): QueryStore {
  if (dir !== undefined) mkdirSync(dir, { recursive: true });
  const db =
    dir === undefined
      ? openSqlite(':memory:', [])
      : openSqlite(path.join(dir, 'db'), TUNED_PRAGMAS);
  const write = dir === undefined ? (change: () => unknown) => change() : groupWrites(db);
  const prepared = new Map<string, ReturnType<typeof db.prepare<Person & { n: number }>>>();
  const sql = (text: string) =>
    prepared.get(text) ?? prepared.set(text, db.prepare(text)).get(text)!;
  const declare = (table: string, isIndexed: boolean): People => {
    db.exec(`CREATE TABLE IF NOT EXISTS ${table} (id TEXT PRIMARY KEY, name TEXT NOT NULL,
      email TEXT NOT NULL, city TEXT NOT NULL, note TEXT, age INT, visits INT, score REAL,
      active INT) WITHOUT ROWID`);
    for (const [index, { on, unique }] of isIndexed ? Object.entries(INDEXES) : []) {
      const kind = unique ? 'UNIQUE INDEX' : 'INDEX';
      db.exec(`CREATE ${kind} IF NOT EXISTS ${table}_${index} ON ${table} (${on.join()})`);
    }
    const count = (where: string, ...values: unknown[]): number =>
      sql(`SELECT count(*) n FROM ${table} ${where}`).get(...values)!.n;
    const sum = (fields: string, where: string, ...values: unknown[]): number =>
      sql(`SELECT ${fields} FROM ${table} WHERE ${where}`)
        .all(...values)
        .reduce((total, { visits }) => total + visits, 0);
    const insert = `INSERT INTO ${table} VALUES (?${', ?'.repeat(8)})`;
    const update = `UPDATE ${table} SET age = ? WHERE id = ?`;
    return {
      put: (key, { name, email, city, note, age, visits, score, active }) =>
        write(() => sql(insert).run(key, name, email, city, note, age, visits, score, +active)),
      setAge: (key, age) => write(() => sql(update).run(age, key)),
      getAge: (key) => sql(`SELECT * FROM ${table} WHERE id = ?`).get(key)?.age,
      count: () => count(''),
      countInCity: (city) => count('WHERE city = ?', city),
      countScores: (gte, lt) => count('WHERE score >= ? AND score < ?', gte, lt),
      countEmails: (emails, stop) =>
        count(`WHERE id < ? AND email IN (${emails.map(() => '?').join()})`, stop, emails),
      countByIndex: (city) => count('WHERE city = ?', city),
      sumInCity: (city) => sum('*', 'city = ?', city),
      sumWatched: (city) => sum('*', 'city = ?', city),
      sumSelected: (start, stop) => sum('id, name, visits', 'id >= ? AND id < ?', start, stop),
      sumIndexPage: (city) => sum('*', `city = ? ORDER BY visits LIMIT ${PAGE_ROWS}`, city),
      totalsByCity(stop) {
        const rows =
          stop === undefined ? 'NOT INDEXED' : `INDEXED BY ${table}_byCity WHERE city < ?`;
        const totals = 'city, count(*) n, sum(visits) visits, sum(score) score';
        return sql(`SELECT ${totals} FROM ${table} ${rows} GROUP BY city ORDER BY city`)
          .all(...(stop === undefined ? [] : [stop]))
          .map(({ city, n, visits, score }) => [city, n, visits, score]);
      },
      dropIndexes() {
        for (const index of Object.keys(INDEXES)) db.exec(`DROP INDEX ${table}_${index}`);
      },
    };
  };
  return { declare, close: () => db.close() };
}

const sqlite = (): QueryProduct => ({
  open: openSqliteStore,
  load: (dir, table, csv) =>
    run(
      'sqlite3',
      path.join(dir, 'db'),
      'PRAGMA synchronous = FULL',
      `.import --csv --skip 1 '${csv}' ${table}`,
    ),
});

export const QUERY_STORES: Readonly<Record<string, (dist: string) => Eventually<QueryProduct>>> = {
  cellar,
  sqlite,
};
