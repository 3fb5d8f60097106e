/** What backup_walk.mjs and backup_kill.mjs share: the process of backup_host.mjs, the command line as processes, and reading what these wrote. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, mkdtempSync, openSync, readFileSync, readSync, rmSync } from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { createInterface } from 'node:readline';
import { gunzipSync } from 'node:zlib';
import { fromStringBinary, open } from '../../../dist/index.js';
import { importTables } from '../../../dist/tools/export/index.js';
import { realEnv } from '../../../dist/index.js';
import { Model } from './backup_model.mjs';

const HOST = path.join(import.meta.dirname, 'backup_host.mjs');
const CLI = path.resolve(import.meta.dirname, '../../../dist/cli/main.cjs');

/** The life of a store over several processes, with the model of what they wrote. */
export class Host {
  model = new Model();
  url = '';
  #dir;
  #options;
  #child = null;
  #run = 0;
  #settles = new Map();
  #settleCount = 0;
  #readAt = 0;
  stderr = '';

  constructor(dir, options = {}) {
    this.#dir = dir;
    this.#options = options;
  }

  get dir() {
    return this.#dir;
  }

  get isUp() {
    return this.#child !== null;
  }

  async start() {
    const unresolved = [...this.model.unresolved.values()];
    const options = { ...this.#options, run: this.#run++, unresolved };
    if (this.#run > 1) delete options.prepare;
    const child = spawn(process.execPath, [HOST, this.#dir, JSON.stringify(options)], {
      stdio: 'pipe',
    });
    this.#child = child;
    child.stderr.on('data', (piece) => (this.stderr += piece.toString()));
    let ready;
    const isReady = new Promise((resolve) => (ready = resolve));
    createInterface({ input: child.stdout }).on('line', (text) => {
      const line = JSON.parse(text);
      if (line.e === 'ready') ready(line);
      else if (line.e === 'settled') this.#settles.get(line.n)?.(true);
    });
    this.ended = once(child, 'close').then(([status, signal]) => {
      if (this.#child === child) this.#child = null;
      this.catchUp();
      for (const resolve of this.#settles.values()) resolve(false);
      this.#settles.clear();
      return { status, signal };
    });
    const first = await Promise.race([isReady, this.ended]);
    if (first.e !== 'ready') throw new Error(`the host ended with ${first.status}: ${this.stderr}`);
    this.url = first.url;
    this.catchUp();
  }

  /** Takes what the journal says beyond what was taken. */
  catchUp() {
    const file = openSync(`${this.#dir}.journal`, 'r');
    try {
      const buf = Buffer.alloc(1 << 20);
      for (let n; (n = readSync(file, buf, 0, buf.length, this.#readAt)) > 0;) {
        const end = buf.lastIndexOf(10, n - 1) + 1;
        if (end === 0) break;
        this.#readAt += end;
        for (const text of buf.toString('utf8', 0, end).split('\n')) {
          // A kill may have cut one short.
          if (text.endsWith('}')) this.model.take(JSON.parse(text));
        }
      }
    } finally {
      closeSync(file);
    }
  }

  /** Everything that was committed before is in the model; false: the host was killed meanwhile. */
  async settle() {
    if (this.#child === null) return false;
    const n = this.#settleCount++;
    const isSettled = await new Promise((resolve) => {
      this.#settles.set(n, resolve);
      this.#child.stdin.write(`${JSON.stringify({ cmd: 'settle', n })}\n`);
    });
    this.catchUp();
    return isSettled;
  }

  async kill() {
    this.#child?.kill('SIGKILL');
    return this.ended;
  }

  async stop() {
    this.#child.stdin.write('{"cmd":"stop"}\n');
    const { status } = await this.ended;
    if (status !== 0) throw new Error(`the host ended with ${status}: ${this.stderr}`);
  }
}

/** A command line as a process. `signal`: sent as soon as `when` of its output so far holds, or after so many milliseconds. */
export function startCli(words, { signal = 'SIGINT', when, afterMs } = {}) {
  const child = spawn(process.execPath, [CLI, ...words.map(String)], {
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  const ran = { status: null, signal: null, out: '', err: '', words };
  let isSent = false;
  const watch = () => {
    // A second Ctrl-C would end it at once.
    if (isSent || when?.(ran) !== true) return;
    isSent = true;
    child.kill(signal);
  };
  child.stdout.on('data', (piece) => ((ran.out += piece), watch()));
  child.stderr.on('data', (piece) => ((ran.err += piece), watch()));
  if (afterMs !== undefined) setTimeout(() => child.kill(signal), afterMs).unref();
  const done = once(child, 'close').then(([status, gone]) =>
    Object.assign(ran, { status, signal: gone }),
  );
  return { child, done };
}

export const runCli = (words, options) => startCli(words, options).done;

export const linesOf = (text) =>
  text
    .split('\n')
    .filter((line) => line !== '')
    .map((line) => JSON.parse(line));

const textOf = (shown) => Buffer.from(fromStringBinary(shown)).toString('utf8');

/** A cell as `scan --json` and jsonl show it. */
export function cellOfJson({ row, family, qualifier, ts, type, value }) {
  const cell = { row: textOf(row), family, qualifier: textOf(qualifier), ts, type };
  return type === 'Put' ? { ...cell, value: textOf(value) } : cell;
}

/** The fields of a line of CSV (RFC 4180). */
function fieldsOf(line) {
  const fields = [];
  for (let at = 0; at <= line.length;) {
    if (line[at] === '"') {
      const match = /"((?:[^"]|"")*)"/y;
      match.lastIndex = at;
      fields.push(match.exec(line)[1].replaceAll('""', '"'));
      at = match.lastIndex + 1;
    } else {
      const end = line.indexOf(',', at);
      fields.push(line.slice(at, end < 0 ? undefined : end));
      at = (end < 0 ? line.length : end) + 1;
    }
  }
  return fields;
}

const cellOfCsv = (line) => {
  const [row, family, qualifier, ts, type, value] = fieldsOf(line);
  return cellOfJson({ row, family, qualifier, ts: Number(ts), type, value });
};

export const manifestOf = (out) => JSON.parse(readFileSync(path.join(out, '_cellar.json'), 'utf8'));

/** The cells of an export, by table: of text as it is written there, of the others by an import into a store in memory. */
export async function cellsOfExport(out) {
  const manifest = manifestOf(out);
  const { exportFormat: format, tables } = manifest;
  const found = new Map();
  if (format !== 'jsonl' && format !== 'csv') {
    const env = realEnv();
    const dir = mkdtempSync(path.join(os.tmpdir(), 'cellar-import-'));
    const store = await open(dir, { durability: 'ASYNC_WAL', blockingSync: false });
    try {
      if (tables.some(({ name }) => name.startsWith('ns:')))
        await store.admin.createNamespace('ns');
      await importTables(store, env, out, { create: true });
      for (const { name } of tables)
        found.set(
          name,
          await cellsOfStore(store, name, { raw: manifest.options.raw === true, versions: 1000 }),
        );
    } finally {
      await store.close();
      await env.executor.close();
      rmSync(dir, { recursive: true });
    }
    return { manifest, found };
  }
  for (const { name, files } of tables) {
    const cells = [];
    for (const { path: file } of files) {
      const bytes = readFileSync(path.join(out, file));
      const text = (file.endsWith('.gz') ? gunzipSync(bytes) : bytes).toString('utf8');
      const lines = text.split(/\r?\n/).filter((line) => line !== '');
      cells.push(
        ...(format === 'csv'
          ? lines.slice(1).map(cellOfCsv)
          : lines.map((line) => cellOfJson(JSON.parse(line)))),
      );
    }
    found.set(name, cells);
  }
  return { manifest, found };
}

export async function cellsOfStore(store, table, options = {}) {
  const cells = [];
  for await (const result of store.table(table).scan(options)) {
    for (const { row, family, qualifier, ts, type, value } of result.cells) {
      const text = (bytes) => Buffer.from(bytes).toString('utf8');
      const cell = { row: text(row), family, qualifier: text(qualifier), ts: Number(ts), type };
      cells.push(type === 'Put' ? { ...cell, value: text(value) } : cell);
    }
  }
  return cells;
}
