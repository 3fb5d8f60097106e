/**
 * The renewal of a session with `expiry: 'record'`, beside a `replace` with a ttl in a table with
 * `expiry: 'value'`, and beside SQLite's `UPDATE` of a row with an indexed deadline. They take turns, and a cost is the median of the turns' ratios.
 *
 *     npm run bench -- sessions [--renewals 100000] [--sessions 1] [--way open|connect] [--durability WORD] [--dir FOLDER]
 */
import assert from 'node:assert/strict';
import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { parseArgs } from 'node:util';
import type { Durability, PortableConnection } from '../../../src/index.ts';
import { hasPeer } from '../../harness/common/peers.ts';
import { spreadOf } from '../../harness/common/stats.ts';
import { openSqlite } from '../embedded/stores/sqlite.ts';
import { product } from '../txn/product.ts';

const { codecs, connect, declareTable, open, required, startServer } = await product();
const { values: flags } = parseArgs({
  options: {
    renewals: { type: 'string', default: '100000' },
    sessions: { type: 'string', default: '1' },
    way: { type: 'string', default: 'open' },
    durability: { type: 'string', default: 'FSYNC_WAL' },
    dir: { type: 'string', default: tmpdir() },
  },
});
const [RENEWALS, SESSIONS] = [Number(flags.renewals), Number(flags.sessions)];
/** The calls of a turn, and the turns at each end of the run that are measured. */
const [CALLS, TURNS] = [100, 30];
const [WRITERS, INCREMENTS] = [64, 20];
const HOUR = { ttl: 3_600_000 };

const { boolean, date, long, text } = codecs;
const fields = { user: required(text), agent: text, readOnly: boolean, seen: date, hits: long };
const session = { user: 'ada', agent: 'a'.repeat(100), readOnly: true, seen: new Date(), hits: 0n };
const declaration = { name: 'whole', fields, expiry: 'record', ttl: '1h' } as const;

/** Returns the microseconds of one call. */
async function time(turn: number, write: (key: string) => Promise<unknown>): Promise<number> {
  const startMs = performance.now();
  for (let i = 0; i < CALLS; i++) await write(`s${(turn * CALLS + i) % SESSIONS}`);
  return (1000 * (performance.now() - startMs)) / CALLS;
}

/** Returns the renewal in SQLite, where a sweep needs the index. It syncs if Cellar does. */
function prepareSqlite(file: string): (key: string) => Promise<unknown> {
  const db = openSqlite(file, ['journal_mode = WAL']);
  if (flags.durability !== 'FSYNC_WAL') db.pragma('synchronous = OFF');
  db.exec(`CREATE TABLE sessions (id TEXT PRIMARY KEY, user, agent, readOnly, seen, hits, expires);
    CREATE INDEX byDeadline ON sessions (expires)`);
  const insert = db.prepare('INSERT INTO sessions VALUES (?, ?, ?, 1, 0, 0, ?)');
  db.transaction(() => {
    for (let i = 0; i < SESSIONS; i++)
      insert.run(`s${i}`, session.user, session.agent, Date.now() + HOUR.ttl);
  })();
  const renew = db.prepare(
    'UPDATE sessions SET seen = ?, expires = ? WHERE id = ? AND expires > ?',
  );
  return async (key) => {
    const nowMs = Date.now();
    assert.equal(
      (renew.run(nowMs, nowMs + HOUR.ttl, key, nowMs) as { changes: number }).changes,
      1,
    );
  };
}

async function compareRenewals(db: PortableConnection): Promise<void> {
  const inSqlite = hasPeer('better-sqlite3') ? prepareSqlite(`${folder}/sqlite`) : null;
  const whole = await declareTable(db, declaration);
  const plain = await declareTable(db, { name: 'plain', fields, expiry: 'value' });
  for (let i = 0; i < SESSIONS; i++)
    await Promise.all([whole, plain].map((table) => table.put(`s${i}`, session, HOUR)));
  const turns = Math.ceil(RENEWALS / CALLS);
  const pairs: [renewal: number, replace: number, sqlite: number][] = [];
  for (let turn = 0; turn < turns; turn++) {
    const renewal = await time(turn, (key) => whole.update(key, { seen: new Date() }, HOUR));
    if (turn >= TURNS && turn < turns - TURNS) continue;
    const replace = await time(turn, (key) => plain.replace(key, session, HOUR));
    pairs.push([renewal, replace, inSqlite === null ? NaN : await time(turn, inSqlite)]);
  }
  console.log(
    '| renewals | renewal, µs | replace, µs | SQLite, µs | to replace | to SQLite |\n|---|---|---|---|---|---|',
  );
  const ends = { first: pairs.slice(0, TURNS), last: pairs.slice(-TURNS) };
  for (const [end, part] of Object.entries(ends)) {
    const times = [0, 1, 2].map((at) => spreadOf(part.map((pair) => pair[at]!)).median.toFixed(0));
    const costs = [1, 2].map((at) =>
      spreadOf(part.map((pair) => pair[0] / pair[at]!)).median.toFixed(2),
    );
    console.log(
      `| the ${end} ${part.length * CALLS} | ${times.join(' | ')} | ${costs.join(' | ')} |`,
    );
  }
}

/** Each writer has a connection of its own, because the writes of one connection never conflict. */
async function contend(db: PortableConnection, url: string): Promise<void> {
  const table = await declareTable(db, declaration);
  await table.put('hot', session);
  const write = async (): Promise<void> => {
    const own: PortableConnection = await connect(url);
    for (let i = 0; i < INCREMENTS; i++) await table.within(own).increment('hot', { hits: 1 });
    await own.close();
  };
  const startMs = performance.now();
  await Promise.all(Array.from({ length: WRITERS }, write));
  const rate = (1000 * WRITERS * INCREMENTS) / (performance.now() - startMs);
  assert.deepEqual(await table.get('hot'), { ...session, hits: BigInt(WRITERS * INCREMENTS) });
  console.log(`\n${WRITERS} writers of one record all succeeded, with ${rate.toFixed(0)} writes/s`);
}

using scratch = mkdtempDisposableSync(`${flags.dir}/cellar-bench-sessions-`);
const folder = scratch.path;
await using store = await open(`${folder}/cellar`, {
  durability: flags.durability as Exclude<Durability, 'USE_DEFAULT'>,
});
await using server = await startServer({ connection: store });
const url = `hbase+rpc://${server.addresses.rpc}`;
await using client = await connect(url);
await compareRenewals(flags.way === 'connect' ? client : store);
await contend(store, url);
