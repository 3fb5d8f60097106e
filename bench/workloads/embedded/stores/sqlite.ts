/** better-sqlite3 with a real column for each value, prepared statements and `synchronous = FULL`. */
import path from 'node:path';
import { setImmediate as yieldToLoop } from 'node:timers/promises';
import { loadPeer } from '../../../harness/common/peers.ts';
import type { OpenStore } from '../store.ts';

interface Statement<Row> {
  raw(): this;
  pluck(): this;
  run(...parameters: unknown[]): unknown;
  get(...parameters: unknown[]): Row | undefined;
  all(...parameters: unknown[]): Row[];
}
interface Database {
  pragma(text: string): unknown;
  exec(text: string): unknown;
  prepare<Row = Uint8Array[]>(text: string): Statement<Row>;
  transaction(task: () => void): () => void;
  close(): void;
}

/** Returns the database, with these pragmas and synced commits. */
export function openSqlite(file: string, pragmas: readonly string[]): Database {
  const Sqlite = loadPeer<new (file: string) => Database>('better-sqlite3');
  const db = new Sqlite(file);
  for (const pragma of [...pragmas, 'synchronous = FULL']) db.pragma(pragma);
  return db;
}

/** Returns a writer whose changes of one turn of the event loop share a transaction, as in the other stores. */
export function groupWrites(db: Database): (change: () => unknown) => Promise<void> {
  let committed: Promise<void> | null = null;
  return (change) => {
    if (committed === null) db.exec('BEGIN');
    change();
    return (committed ??= yieldToLoop().then(() => {
      committed = null;
      db.exec('COMMIT');
    }));
  };
}

/** Returns an opener that sets these pragmas. */
export const sqlite =
  (pragmas: readonly string[]): OpenStore =>
  ({ dir, layout, create }) => {
    const db = openSqlite(path.join(dir, 'sqlite.db'), pragmas);
    const columns = Array.from({ length: layout.columns }, (_, i) => `c${i}`);
    const names = columns.join(', ');
    if (create) {
      db.exec(`CREATE TABLE t (k BLOB PRIMARY KEY, ${names}) WITHOUT ROWID`);
      db.exec('CREATE TABLE n (k BLOB PRIMARY KEY, v INTEGER) WITHOUT ROWID');
    }
    const insert = db.prepare(`REPLACE INTO t VALUES (?${', ?'.repeat(columns.length)})`);
    const select = db.prepare(`SELECT ${names} FROM t WHERE k = ?`).raw();
    const range = db.prepare(`SELECT k, ${names} FROM t WHERE k >= ? ORDER BY k LIMIT ?`).raw();
    const add = db.prepare('INSERT INTO n VALUES (?, 1) ON CONFLICT (k) DO UPDATE SET v = v + 1');
    const { valueLength } = layout;
    const put = (key: Uint8Array, record: Uint8Array): unknown =>
      insert.run(
        key,
        ...columns.map((_, i) => record.subarray(i * valueLength, (i + 1) * valueLength)),
      );
    return {
      put,
      putBatch: (keys, records) =>
        db.transaction(() => keys.forEach((key, i) => put(key, records[i]!)))(),
      read: (key, found) => found.push(...(select.get(key) ?? [])),
      scan(start, limit, found) {
        for (const row of range.all(start, limit)) found.push(...row);
      },
      increment: (key) => add.run(key),
      close: () => db.close(),
    };
  };
