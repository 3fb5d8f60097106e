/** lmdb and SQLite. Their transactions are synchronous, and make every check before their first write. */
import { mkdirSync } from 'node:fs';
import path from 'node:path';
import { loadPeer } from '../../harness/common/peers.ts';
import { TUNED_PRAGMAS } from '../embedded/stores/index.ts';
import { groupWrites, openSqlite } from '../embedded/stores/sqlite.ts';
import { HOT_ACCOUNT, LEDGER, TPCC } from './books.ts';
import type { Fields, Key, TableName, TableShape } from './books.ts';
import { headKeys, orderWrites, paymentWrites } from './store.ts';
import type { BooksStore, Heads, OpenBooks, Writes } from './store.ts';

interface Tables {
  transact(work: () => boolean): Promise<boolean>;
  get(table: TableName, key: Key): Fields | undefined;
  /** Returns the last part of each key that the table's index has for the value, in order. */
  find(table: TableName, value: string): number[];
  insert(table: TableName, key: Key, fields: Fields): void;
  update(table: TableName, key: Key, changes: Fields, old: Fields): void;
  all(table: TableName): Fields[];
  close(): unknown;
}

const SHAPES: Readonly<Record<TableName, TableShape>> = { ...LEDGER, ...TPCC };

function booksIn(tables: Tables): BooksStore {
  const readHeads = (customer: Key): Heads =>
    headKeys(customer).map(([table, key]) => tables.get(table, key)!) as [Fields, Fields, Fields];
  const write = ({ inserts, updates }: Writes): true => {
    for (const update of updates) tables.update(...update);
    for (const insert of inserts) tables.insert(...insert);
    return true;
  };
  const add = (id: number, amount: number): void => {
    const old = tables.get('accounts', [id])!;
    tables.update('accounts', [id], { balance: (old['balance'] as number) + amount }, old);
  };
  return {
    load: (row) => tables.transact(() => write({ inserts: [row], updates: [] })),
    readAll: (table) => tables.all(table),
    enter: ({ id, reference, payer, amount }) =>
      tables.transact(() => {
        if (tables.find('entries', reference).length > 0) return false;
        add(payer, -amount);
        add(HOT_ACCOUNT, amount);
        tables.insert('entries', [id], { reference, payer, amount });
        return true;
      }),
    order: (order) =>
      tables.transact(() => {
        const { customer, lines } = order;
        const items = lines.map(({ item }) => tables.get('items', [item]));
        if (!items.every((item) => item !== undefined)) return false;
        const stock = lines.map(({ item }) => tables.get('stock', [customer[0]!, item])!);
        return write(orderWrites(order, readHeads(customer), items, stock));
      }),
    pay: ({ customer, last, amount }) =>
      tables.transact(() => {
        const key = last === null ? customer : customer.with(2, tables.find('customers', last)[1]!);
        return write(paymentWrites(key, amount, readHeads(key)));
      }),
    close: () => tables.close(),
  };
}

interface LmdbTable<Value> {
  get(key: Key): Value | undefined;
  put(key: Key | string, value: Value): unknown;
  getValues(key: string): Iterable<Value>;
  getRange(range: object): Iterable<{ value: Value }>;
}

interface Lmdb {
  openDB<Value>(name: string, options: object): LmdbTable<Value>;
  transaction(work: () => boolean): Promise<boolean>;
  close(): Promise<void>;
}

/** The program keeps the index itself. No transaction changes an indexed field. */
export const lmdb: OpenBooks = (_, { dir }) => {
  const options = { path: dir, overlappingSync: false, maxDbs: 16 };
  const db = loadPeer<{ open(options: object): Lmdb }>('lmdb').open(options);
  const sharedStructuresKey = Symbol.for('structures');
  const tables = Object.fromEntries(
    Object.keys(SHAPES).map((name) => [name, db.openDB<Fields>(name, { sharedStructuresKey })]),
  );
  const index = db.openDB<number>('index', { dupSort: true, encoding: 'ordered-binary' });
  return booksIn({
    transact: (work) => db.transaction(work),
    get: (table, key) => tables[table]!.get(key),
    find: (_table, value) => [...index.getValues(value)],
    insert(table, key, fields) {
      tables[table]!.put(key, fields);
      const indexed = SHAPES[table].index?.on;
      if (indexed !== undefined) index.put(fields[indexed] as string, key.at(-1)!);
    },
    update: (table, key, changes, old) => void tables[table]!.put(key, { ...old, ...changes }),
    // The key of the shared structures sorts before all numbers.
    all: (table) => Array.from(tables[table]!.getRange({ start: [-1] }), ({ value }) => value),
    close: () => db.close(),
  });
};

export const sqlite: OpenBooks = (_, { dir }) => {
  mkdirSync(dir, { recursive: true });
  const db = openSqlite(path.join(dir, 'sqlite.db'), TUNED_PRAGMAS);
  const prepare = (name: string, { keyParts, fields, index }: TableShape) => {
    const key = Array.from({ length: keyParts }, (_unused, i) => `k${i}`);
    const columns = [
      ...key.map((part) => `${part} INTEGER`),
      ...Object.keys(fields).map((field) => `${field} NOT NULL`),
    ];
    db.exec(`CREATE TABLE ${name} (${columns.join()}, PRIMARY KEY (${key.join()})) WITHOUT ROWID`);
    if (index !== undefined)
      db.exec(`CREATE ${index.unique ? 'UNIQUE' : ''} INDEX ${name}_by ON ${name} (${index.on})`);
    const where = `WHERE ${key.map((part) => `${part} = ?`).join(' AND ')}`;
    const select = `SELECT ${Object.keys(fields).join()} FROM ${name}`;
    const updates = new Map<string, ReturnType<typeof db.prepare>>();
    return {
      get: db.prepare<Fields>(`${select} ${where}`),
      all: db.prepare<Fields>(`${select} ORDER BY ${key.join()}`),
      find:
        index &&
        db
          .prepare<number>(
            `SELECT ${key.at(-1)!} FROM ${name} WHERE ${index.on} = ? ORDER BY ${key.join()}`,
          )
          .pluck(),
      insert: db.prepare(`INSERT INTO ${name} VALUES (${columns.map(() => '?').join()})`),
      updateOf(changed: string[]) {
        const id = changed.join(' = ?, ');
        if (!updates.has(id)) updates.set(id, db.prepare(`UPDATE ${name} SET ${id} = ? ${where}`));
        return updates.get(id)!;
      },
    };
  };
  const tables = Object.fromEntries(
    Object.entries(SHAPES).map(([name, shape]) => [name, prepare(name, shape)]),
  );
  const write = groupWrites(db);
  return booksIn({
    async transact(work) {
      let hasWritten = false;
      await write(() => (hasWritten = work()));
      return hasWritten;
    },
    get: (table, key) => tables[table]!.get.get(...key),
    find: (table, value) => tables[table]!.find!.all(value),
    // The fields of a new record are in the order of its table's.
    insert: (table, key, fields) =>
      void tables[table]!.insert.run(...key, ...Object.values(fields)),
    update: (table, key, changes) =>
      void tables[table]!.updateOf(Object.keys(changes)).run(...Object.values(changes), ...key),
    all: (table) => tables[table]!.all.all(),
    close: () => db.close(),
  });
};
