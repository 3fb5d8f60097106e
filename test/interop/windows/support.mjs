// Stores with known rows, and child processes, for smoke.mjs.
import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync } from 'node:fs';
import path from 'node:path';
import { createInterface } from 'node:readline';
import { open } from '../../../dist/bundle/library.js';

const CELLAR = path.join(import.meta.dirname, '../../../dist/cli/main.cjs');
const PRELOAD = ['--require', path.join(import.meta.dirname, 'wine_fetch.cjs')];
const WRITER = path.join(import.meta.dirname, 'writer.mjs');

/** Returns the key and value of a row. Text mode would change the value's line ends and Ctrl-Z. */
export const rowOf = (index) => [`r${String(index).padStart(6, '0')}`, `é\r\n\n\x1a${index}`];

export const firstRows = (count) => Array.from({ length: count }, (_, index) => rowOf(index));

/** Puts the rows from `start` to before `stop`, and returns the last TSO. */
export async function putRows(db, start, stop) {
  let tso;
  for (const [key, value] of firstRows(stop).slice(start)) {
    tso = await db.table('t').put(key, { 'f:q': value });
  }
  return tso;
}

/** Opens `dir` for `work`, closes it, and returns the result. */
export async function withStore(dir, work) {
  const db = await open(dir);
  try {
    return await work(db);
  } finally {
    await db.close();
  }
}

/** Creates a store with 40 rows: 30 in a store file, and 10 in the WAL. */
export function createStore(dir) {
  return withStore(dir, async (db) => {
    await db.admin.createTable({ name: 't', families: ['f'] });
    await putRows(db, 0, 30);
    await db.admin.flush();
    await putRows(db, 30, 40);
  });
}

export function rowsIn(dir, table = 't') {
  return withStore(dir, async (db) => {
    const rows = await db.table(table).scan().nextBatch(100_000);
    return rows.map((row) => [row.rowText, row.text('f:q')]);
  });
}

export const lockFilesIn = (dir) => readdirSync(dir).filter((name) => name.startsWith('LOCK'));

export const filesBelow = (dir) =>
  readdirSync(dir, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => path.join(entry.parentPath, entry.name));

/** Runs the command, asserts its exit status, and returns all its output. */
export function cellarExits(status, ...args) {
  // On a busy machine, a first request under Wine can take longer than the default of 10 seconds.
  const env = { ...process.env, CELLAR_TIMEOUT: '60000' };
  const ran = spawnSync(process.execPath, [...PRELOAD, CELLAR, ...args], { encoding: 'utf8', env });
  const output = ran.stdout + ran.stderr;
  assert.equal(ran.status, status, `cellar ${args.join(' ')}: ${ran.error ?? output}`);
  return output;
}

export const cellar = (...args) => cellarExits(0, ...args);

/** Starts Node, which ends with the test `t`. `next` returns a line of `stream`, or undefined. */
function start(t, stream, args) {
  const child = spawn(process.execPath, args);
  if (stream === 'stdout') child.stderr.pipe(process.stderr);
  const closed = once(child, 'close');
  const lines = createInterface({ input: child[stream] })[Symbol.asyncIterator]();
  const kill = async () => {
    child.kill('SIGKILL');
    await closed;
  };
  t.after(kill);
  return { child, closed, kill, next: async () => (await lines.next()).value };
}

export const startWriter = (t, dir) => start(t, 'stdout', [WRITER, dir]);

/** Starts a server, and returns it once it listens. */
export async function startServer(t, dir) {
  const server = start(t, 'stderr', [CELLAR, 'serve', dir, '--port', '0', '--stop-with-input']);
  const lines = [];
  for (let line; (line = await server.next()) !== undefined; lines.push(line)) {
    if (line.includes('listening')) return server;
  }
  assert.fail(`the server ended: ${lines.join('\n')}`);
}
