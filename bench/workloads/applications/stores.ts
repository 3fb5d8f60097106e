/** Each store as its manual suggests for an application: with text keys and its own typed values. */
import { mkdirSync } from 'node:fs';
import path from 'node:path';
import type * as Cellar from '../../../src/index.ts';
import { loadPeer } from '../../harness/common/peers.ts';
import type { RowKind } from '../../harness/run/plan.ts';
import { importCellar } from '../embedded/stores/cellar.ts';
import { TUNED_PRAGMAS } from '../embedded/stores/index.ts';
import { groupWrites, openSqlite } from '../embedded/stores/sqlite.ts';
import { declareProfiles, profilesInLmdb, profilesInSqlite } from './profiles.ts';
import type { ApplicationStore, Lmdb, MemberKey, OpenApplication, Person, Value } from './store.ts';

const cellar: OpenApplication = async ({ dir, dist, layout: { application } }) => {
  const library = await importCellar<typeof Cellar>(dist);
  const { open, declareTable, orderedKey, codecs } = library;
  const db = await open(dir);
  const { text, int, double, boolean, bytes } = codecs;
  const fields = {
    name: text,
    email: text,
    city: text,
    note: text,
    age: int,
    visits: int,
    score: double,
    active: boolean,
  };
  const value = (application === 'blobs' ? bytes : text) as Cellar.Codec<Value>;
  // Only the table of this dataset is declared, and no workload touches the others.
  const only = async <T>(kinds: readonly RowKind[], declare: () => Promise<T>): Promise<T> =>
    kinds.includes(application!) ? declare() : (undefined as T);
  const people =
    application === 'profiles'
      ? await declareProfiles(library, db, fields)
      : await only(['people'], () => declareTable(db, { name: 't', fields }));
  const members = await only(['members'], () =>
    declareTable(db, { name: 't', fields, key: orderedKey('text', 'int') }),
  );
  const accounts = await only(['accounts'], () =>
    declareTable(db, { name: 't', fields: { balance: int } }),
  );
  const values = await only(['texts', 'blobs'], () =>
    declareTable(db, { name: 't', fields: { value } }),
  );
  const sumOf = async (scan: AsyncIterable<{ values: { visits?: number } }>): Promise<number> => {
    let sum = 0;
    for await (const record of scan) sum += record.values.visits!;
    return sum;
  };
  return {
    members: {
      put: (key, person) => members.put(key, person),
      setVisits: (key, visits) => members.put(key, { visits }),
      delete: (key) => members.delete(key),
      getVisits: async (key) => (await members.get(key))?.visits,
      sumVisits: (start, limit) => sumOf(members.scan({ start, limit })),
    },
    putPerson: (key, person) => people.put(key, person),
    replacePerson: (key, person) => people.replace(key, person),
    getPerson: (key) => people.get(key),
    getVisits: async (key) => (await people.get(key))!.visits!,
    sumVisits: (start, limit) => sumOf(people.scan({ start, limit })),
    put: (key, value) => values.put(key, { value }),
    get: async (key) => (await values.get(key))?.value,
    delete: (key) => values.delete(key),
    firstKey: async () => (await values.scan({ limit: 1 }).toArray())[0]?.row,
    count: () => values.count(),
    setBalance: (key, balance) => accounts.put(key, { balance }),
    getBalance: async (key) => (await accounts.get(key))!.balance!,
    transfer: (from, to) =>
      db.transact(async (tx) => {
        const view = accounts.within(tx);
        const [source, target] = [await view.get(from), await view.get(to)];
        view.put(from, { balance: source!.balance! - 1 });
        view.put(to, { balance: target!.balance! + 1 });
      }),
    close: () => db.close(),
  };
};

const lmdb: OpenApplication = ({ dir, layout }) => {
  const db = loadPeer<{ open(options: object): Lmdb }>('lmdb').open({
    path: dir,
    overlappingSync: false,
    sharedStructuresKey: Symbol.for('structures'),
  });
  const sumVisits = (start: string | MemberKey, limit: number): number => {
    let sum = 0;
    for (const { value } of db.getRange({ start, limit })) sum += value.visits;
    return sum;
  };
  return {
    members: {
      put: (key, person) => db.put(key, person),
      setVisits: (key, visits) => db.put(key, { ...db.get<Person>(key), visits }),
      delete: (key) => db.remove(key),
      getVisits: (key) => db.get<Person | undefined>(key)?.visits,
      sumVisits,
    },
    putPerson: (key, person) => db.put(key, person),
    replacePerson: (key, person) => db.put(key, person),
    getPerson: (key) => db.get<Person>(key),
    getVisits: (key) => db.get<Person>(key).visits,
    sumVisits,
    ...(layout.application === 'profiles' && profilesInLmdb(db)),
    put: (key, value) => db.put(key, value),
    get: (key) => db.get<Value>(key),
    delete: (key) => db.remove(key),
    // The key of the shared structures sorts before all text.
    firstKey: () => [...db.getKeys({ start: '0', limit: 1 })][0],
    count: () => db.getKeysCount({ start: '0' }),
    setBalance: (key, balance) => db.put(key, balance),
    getBalance: (key) => db.get<number>(key),
    transfer: (from, to) =>
      db.transaction(() => {
        void db.put(from, db.get<number>(from) - 1);
        void db.put(to, db.get<number>(to) + 1);
      }),
    close: () => db.close(),
  };
};

const sqlite: OpenApplication = ({ dir, layout }) => {
  mkdirSync(dir, { recursive: true });
  const db = openSqlite(path.join(dir, 'sqlite.db'), TUNED_PRAGMAS);
  const fields = 'name, email, city, note, age, visits, score, active';
  db.exec('CREATE TABLE IF NOT EXISTS t (k TEXT PRIMARY KEY, v) WITHOUT ROWID');
  db.exec(`CREATE TABLE IF NOT EXISTS people (k TEXT PRIMARY KEY, ${fields}) WITHOUT ROWID`);
  db.exec(
    `CREATE TABLE IF NOT EXISTS members (team TEXT, n INTEGER, ${fields}, PRIMARY KEY (team, n)) WITHOUT ROWID`,
  );
  const putMember = db.prepare(`REPLACE INTO members VALUES (?, ?${', ?'.repeat(8)})`);
  const setVisits = db.prepare('UPDATE members SET visits = ? WHERE team = ? AND n = ?');
  const removeMember = db.prepare('DELETE FROM members WHERE team = ? AND n = ?');
  const getMember = db.prepare<Person>('SELECT * FROM members WHERE team = ? AND n = ?');
  const scanMembers = db.prepare<Person>(
    'SELECT * FROM members WHERE (team, n) >= (?, ?) ORDER BY team, n LIMIT ?',
  );
  const putPerson = db.prepare(`REPLACE INTO people VALUES (?${', ?'.repeat(8)})`);
  const getPerson = db.prepare<Person>('SELECT * FROM people WHERE k = ?');
  const scanPeople = db.prepare<Person>('SELECT * FROM people WHERE k >= ? ORDER BY k LIMIT ?');
  const put = db.prepare('REPLACE INTO t VALUES (?, ?)');
  const get = db.prepare<Value>('SELECT v FROM t WHERE k = ?').pluck();
  const remove = db.prepare('DELETE FROM t WHERE k = ?');
  const first = db.prepare<string>('SELECT k FROM t ORDER BY k LIMIT 1').pluck();
  const count = db.prepare<number>('SELECT count(*) FROM t').pluck();
  const getBalance = (key: string): number => Number(get.get(key));
  const write = groupWrites(db);
  const savePerson: ApplicationStore['putPerson'] = (
    key,
    { name, email, city, note, age, visits, score, active },
  ) => write(() => putPerson.run(key, name, email, city, note, age, visits, score, Number(active)));
  return {
    members: {
      put: (key, { name, email, city, note, age, visits, score, active }) =>
        write(() =>
          putMember.run(...key, name, email, city, note, age, visits, score, Number(active)),
        ),
      setVisits: (key, visits) => write(() => setVisits.run(visits, ...key)),
      delete: (key) => write(() => removeMember.run(...key)),
      getVisits: (key) => getMember.get(...key)?.visits,
      sumVisits: (start, limit) =>
        scanMembers.all(...start, limit).reduce((sum, { visits }) => sum + visits, 0),
    },
    putPerson: savePerson,
    replacePerson: savePerson,
    getPerson: (key) => getPerson.get(key),
    getVisits: (key) => getPerson.get(key)!.visits,
    sumVisits: (start, limit) =>
      scanPeople.all(start, limit).reduce((sum, { visits }) => sum + visits, 0),
    ...(layout.application === 'profiles' && profilesInSqlite(db, fields, write)),
    put: (key, value) => write(() => put.run(key, value)),
    get: (key) => get.get(key),
    delete: (key) => write(() => remove.run(key)),
    firstKey: () => first.get(),
    count: () => count.get()!,
    setBalance: (key, balance) => write(() => put.run(key, balance)),
    getBalance,
    transfer: (from, to) =>
      write(() => {
        put.run(from, getBalance(from) - 1);
        put.run(to, getBalance(to) + 1);
      }),
    close: () => db.close(),
  };
};

export const APPLICATION_STORES: Readonly<Record<string, OpenApplication>> = {
  cellar,
  lmdb,
  sqlite,
};
