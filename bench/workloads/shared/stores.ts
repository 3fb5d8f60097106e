/** The stores of the benchmark `shared`, each with the same calls. Every write is synced. */
import { mkdirSync } from 'node:fs';
import path from 'node:path';
import { open, openShared } from '../../../src/index.ts';
import type { SharedConnection } from '../../../src/index.ts';
import { loadPeer } from '../../harness/common/peers.ts';
import { groupWrites, openSqlite } from '../embedded/stores/sqlite.ts';

export interface Store {
  /** Returns the value. */
  get(key: Uint8Array): unknown;
  scan(start: Uint8Array, limit: number): unknown;
  put(key: Uint8Array): Promise<unknown>;
  putAll(keys: readonly Uint8Array[]): Promise<unknown>;
  /** Adds to the one counter. */
  increment(): Promise<unknown>;
  /** Gets one row and puts another, in a transaction. */
  transact(read: Uint8Array, written: Uint8Array): Promise<unknown>;
  /** Moves what was loaded out of the log. */
  settle(): unknown;
}

let writes = 0;

/** Each value is new, because SQLite neither writes nor syncs one that a row has already. */
function newValue(): Buffer {
  const value = Buffer.allocUnsafe(100).fill(1);
  value.writeDoubleBE(process.pid + ++writes / 2 ** 30);
  return value;
}

const COUNTER = Buffer.from('n');

async function cellar(db: Pick<SharedConnection, 'table' | 'transact' | 'admin'>): Promise<Store> {
  await db.admin.createTable({ name: 't', families: ['f'] }, { ifNotExists: true });
  const table = db.table('t');
  return {
    get: async (key) => (await table.get(key))?.value('f:v'),
    scan: (start, limit) => table.scan({ start, limit }).toArray(),
    put: (key) => table.put(key, { 'f:v': newValue() }),
    putAll: (keys) =>
      table.batch(
        keys.map((put) => ({ put, values: { 'f:v': newValue() } })),
        { throwOnError: true },
      ),
    increment: () => table.increment(COUNTER, { 'f:n': 1 }),
    transact: (read, written) =>
      db.transact(async (tx) => {
        await tx.table('t').get(read);
        tx.table('t').put(written, { 'f:v': newValue() });
      }),
    settle: () => db.admin.flush('t'),
  };
}

function sqlite(folder: string): Store {
  mkdirSync(folder, { recursive: true });
  const pragmas = ['journal_mode = WAL', 'cache_size = -262144'];
  const db = openSqlite(path.join(folder, 'sqlite.db'), pragmas);
  db.exec('CREATE TABLE IF NOT EXISTS t (k BLOB PRIMARY KEY, v) WITHOUT ROWID');
  const select = db.prepare('SELECT v FROM t WHERE k = ?').pluck();
  const range = db.prepare('SELECT k, v FROM t WHERE k >= ? ORDER BY k LIMIT ?').raw();
  const insert = db.prepare('REPLACE INTO t VALUES (?, ?)');
  const add = db.prepare('INSERT INTO t VALUES (?, 1) ON CONFLICT (k) DO UPDATE SET v = v + 1');
  const write = groupWrites(db);
  return {
    get: (key) => select.get(key),
    scan: (start, limit) => range.all(start, limit),
    put: (key) => write(() => insert.run(key, newValue())),
    putAll: (keys) => write(() => keys.forEach((key) => insert.run(key, newValue()))),
    increment: () => write(() => add.run(COUNTER)),
    transact: (read, written) => write(() => (select.get(read), insert.run(written, newValue()))),
    settle: () => db.pragma('wal_checkpoint(TRUNCATE)'),
  };
}

interface Lmdb {
  get(key: Uint8Array): Buffer | undefined;
  put(key: Uint8Array, value: Uint8Array): Promise<unknown>;
  getRange(range: object): { readonly asArray: unknown };
  transaction(task: () => void): Promise<unknown>;
}

function lmdb(folder: string): Store {
  const options = { keyEncoding: 'binary', encoding: 'binary', overlappingSync: false };
  const db = loadPeer<{ open(options: object): Lmdb }>('lmdb').open({ path: folder, ...options });
  const add = (): void => {
    const sum = Buffer.alloc(8);
    sum.writeBigInt64BE((db.get(COUNTER)?.readBigInt64BE() ?? 0n) + 1n);
    void db.put(COUNTER, sum);
  };
  return {
    get: (key) => db.get(key),
    scan: (start, limit) => db.getRange({ start, limit }).asArray,
    put: (key) => db.put(key, newValue()),
    putAll: (keys) => keys.map((key) => db.put(key, newValue())).at(-1)!,
    increment: () => db.transaction(add),
    transact: (read, written) =>
      db.transaction(() => (db.get(read), void db.put(written, newValue()))),
    settle: () => undefined,
  };
}

export const STORES: Readonly<Record<string, (folder: string) => Store | Promise<Store>>> = {
  open: async (folder) => cellar(await open(folder)),
  openShared: async (folder) => cellar(await openShared(folder)),
  sqlite,
  lmdb,
};
