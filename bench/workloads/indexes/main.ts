/**
 * Declared indexes beside SQLite with the same indexes and durability. The stores take turns in each
 * round, and a ratio is the median of the rounds' ratios.
 *
 *     npm run bench -- indexes [--records 100000] [--rounds 5] [--dir FOLDER]
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { parseArgs } from 'node:util';
import type { Durability, StoreConnection } from '../../../src/index.ts';
import { loadPeer } from '../../harness/common/peers.ts';
import { spreadOf } from '../../harness/common/stats.ts';
import { product } from '../txn/product.ts';

interface Statement {
  run(...values: unknown[]): unknown;
  get(...values: unknown[]): unknown;
  all(...values: unknown[]): unknown[];
}
interface Sqlite {
  exec(sql: string): void;
  prepare(sql: string): Statement;
  close(): void;
}
/** Runs the operation of this number. */
type Operation = (i: number) => unknown;

const { codecs, declareTable, open, required } = await product();
const { values: flags } = parseArgs({
  options: {
    records: { type: 'string', default: '100000' },
    rounds: { type: 'string', default: '5' },
    dir: { type: 'string', default: tmpdir() },
  },
});
const [RECORDS, ROUNDS] = [Number(flags.records), Number(flags.rounds)];
const TURN_MS = 400;
/** The first turn fills the caches and lets the JIT compile. */
const WARM_UP_MS = 4000;
const PAGE = 50;
const DELETED = 100_000;
const OWNERS = Math.ceil(RECORDS / 200);
const folder = mkdtempSync(`${flags.dir}/cellar-bench-indexes-`);

const text = required(codecs.text);
const fields = { serial: text, owner: text, name: text, temp: codecs.double, note: codecs.text };
const indexes = {
  bySerial: { on: ['serial'], unique: true },
  byOwner: { on: ['owner', 'name'] },
} as const;

/** A permutation of 32-bit numbers, so that neither keys nor values arrive in order. */
const mixed = (i: number, salt: number): number => Math.imul(i + salt, 0x9e3779b1) >>> 0;
const keyOf = (i: number): string => `device-${mixed(i, 1)}`;
const serialOf = (i: number): string => `SN-${mixed(i, 2e9)}`;
const ownerOf = (i: number): string => `owner-${mixed(i, 3) % OWNERS}`;
const anyRecord = (i: number): number => mixed(i, 5) % RECORDS;
const recordOf = (
  i: number,
  version = 0,
): Record<'serial' | 'owner' | 'name' | 'note', string> & { temp: number } => ({
  serial: serialOf(i),
  owner: ownerOf(i + version),
  name: `name-${mixed(i, 4)}`,
  temp: i % 40,
  note: 'n'.repeat(100),
});

async function load(
  db: StoreConnection,
  name: string,
  count: number,
  declared = {},
): Promise<void> {
  const table = await declareTable(db, { name, fields, indexes: declared });
  for (let from = 0; from < count; from += 1000) {
    const puts = Array.from({ length: 1000 }, (_, i) => ({
      put: keyOf(from + i),
      values: recordOf(from + i),
    }));
    await table.batch(puts, { throwOnError: true });
  }
}

/** Returns the rates of two operations and their ratio, after one round of warming up. */
async function compare(title: string, ...operations: [Operation, Operation]): Promise<void> {
  const rates: [number[], number[]] = [[], []];
  const counts = [0, 0];
  for (let round = 0; round <= ROUNDS; round++) {
    for (const [at, operation] of operations.entries()) {
      const [from, startMs] = [counts[at]!, performance.now()];
      while (performance.now() - startMs < (round === 0 ? WARM_UP_MS : TURN_MS)) {
        for (let i = 0; i < 10; i++) {
          const result = operation(counts[at]!++);
          if (result instanceof Promise) await result;
        }
      }
      if (round > 0) rates[at]!.push((1000 * (counts[at]! - from)) / (performance.now() - startMs));
    }
  }
  const { median, min, max } = spreadOf(rates[0].map((rate, i) => rate / rates[1][i]!));
  const shown = rates.map((all) => Math.round(spreadOf(all).median).toLocaleString('en'));
  console.log(
    `| ${title} | ${shown.join(' | ')} | ${median.toFixed(2)} (${min.toFixed(2)}–${max.toFixed(2)}) |`,
  );
}

function openSqlite(): [Sqlite, (i: number, version?: number) => unknown] {
  const sqlite = new (loadPeer<new (path: string) => Sqlite>('better-sqlite3'))(`${folder}/sqlite`);
  sqlite.exec(`PRAGMA journal_mode = WAL; PRAGMA synchronous = NORMAL; PRAGMA cache_size = -65536;
    CREATE TABLE t (key TEXT PRIMARY KEY, serial TEXT, owner TEXT, name TEXT, temp REAL, note TEXT) WITHOUT ROWID;
    CREATE UNIQUE INDEX by_serial ON t (serial); CREATE INDEX by_owner ON t (owner, name)`);
  const upsert =
    sqlite.prepare(`INSERT INTO t VALUES (@key, @serial, @owner, @name, @temp, @note) ON CONFLICT (key)
    DO UPDATE SET serial = @serial, owner = @owner, name = @name, temp = @temp, note = @note`);
  const put = (i: number, version?: number): unknown =>
    upsert.run({ key: keyOf(i), ...recordOf(i, version) });
  sqlite.exec('BEGIN');
  for (let i = 0; i < RECORDS; i++) put(i);
  sqlite.exec('COMMIT; PRAGMA wal_checkpoint(TRUNCATE)');
  return [sqlite, put];
}

async function besideSqlite(db: StoreConnection): Promise<void> {
  const [sqlite, put] = openSqlite();
  await load(db, 'indexed', RECORDS, indexes);
  await db.admin.flush();
  const table = await declareTable(db, { name: 'indexed', fields, indexes });
  const [bySerial, byOwner] = [table.index('bySerial'), table.index('byOwner')];
  const lookup = sqlite.prepare('SELECT * FROM t WHERE serial = ?');
  const page = sqlite.prepare(`SELECT * FROM t WHERE owner = ? ORDER BY name LIMIT ${PAGE + 1}`);
  console.log('| operation | Cellar, a second | SQLite, a second | ratio |\n|---|---|---|---|');
  await compare(
    'lookup by a unique index',
    (i) => bySerial.get([serialOf(anyRecord(i))]),
    (i) => lookup.get(serialOf(anyRecord(i))),
  );
  await compare(
    `page of ${PAGE}`,
    (i) => byOwner.page({ prefix: [ownerOf(i)], limit: PAGE }),
    (i) => page.all(ownerOf(i)),
  );
  const levels: [Durability, string][] = [
    ['SYNC_WAL', 'NORMAL'],
    ['FSYNC_WAL', 'FULL'],
  ];
  for (const [level, [DURABILITY, synchronous]] of levels.entries()) {
    await db.admin.alterTable({ name: 'indexed', DURABILITY });
    sqlite.exec(`PRAGMA synchronous = ${synchronous}`);
    const fresh = (i: number): number => RECORDS + level * 1e8 + i;
    await compare(
      `put of a new record, ${DURABILITY}`,
      (i) => table.put(keyOf(fresh(i)), recordOf(fresh(i))),
      (i) => put(fresh(i)),
    );
    await compare(
      `put that moves an entry, ${DURABILITY}`,
      (i) => table.put(keyOf(anyRecord(i)), recordOf(anyRecord(i), fresh(i))),
      (i) => put(anyRecord(i), fresh(i)),
    );
  }
  await db.admin.alterTable({ name: 'indexed', DURABILITY: 'SYNC_WAL' });
  sqlite.close();
}

async function besideItself(db: StoreConnection): Promise<void> {
  console.log('\n| operation | first, a second | second, a second | ratio |\n|---|---|---|---|');
  // Both tables are new: the puts beside SQLite have left more records and files in the first one.
  await load(db, 'withIndexes', RECORDS, indexes);
  await load(db, 'plain', RECORDS);
  await db.admin.flush();
  const update = async (name: string): Promise<Operation> => {
    const table = await declareTable(db, { name, fields });
    return (i) => table.update(keyOf(anyRecord(i)), { temp: i });
  };
  await compare(
    'update of an unindexed field, with and without indexes',
    await update('withIndexes'),
    await update('plain'),
  );
  const queue = async (name: string, deleted: number): Promise<Operation> => {
    const declaration = {
      name,
      fields: { due: required(codecs.int) },
      indexes: { byDue: { on: ['due'] } },
    } as const;
    const jobs = await declareTable(db, declaration);
    const all = Array.from({ length: deleted + 1000 }, (_, due) => due);
    await jobs.batch(all.map((due) => ({ put: keyOf(due), values: { due } })));
    await db.admin.flush(name);
    await jobs.batch(all.slice(0, deleted).map((due) => ({ delete: keyOf(due) })));
    return () => jobs.index('byDue').page({ limit: PAGE });
  };
  await compare(
    `first page, after ${DELETED.toLocaleString('en')} deletes and fresh`,
    await queue('worn', DELETED),
    await queue('fresh', 0),
  );
}

async function builds(db: StoreConnection): Promise<void> {
  console.log('\n| records | build of both indexes, s | µs a record |\n|---|---|---|');
  for (const count of [RECORDS / 2, 5 * RECORDS]) {
    const name = `built${count}`;
    await load(db, name, count);
    await db.admin.flush();
    const startMs = performance.now();
    await declareTable(db, { name, fields, indexes });
    const ms = performance.now() - startMs;
    console.log(
      `| ${count.toLocaleString('en')} | ${(ms / 1000).toFixed(1)} | ${((1000 * ms) / count).toFixed(0)} |`,
    );
  }
}

const db = await open(`${folder}/cellar`, {
  durability: 'SYNC_WAL',
  blockCacheBytes: 64 * 2 ** 20,
});
try {
  await besideSqlite(db);
  await besideItself(db);
  await builds(db);
} finally {
  await db.close();
  rmSync(folder, { recursive: true });
}
