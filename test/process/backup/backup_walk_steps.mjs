/** What the parts of backup_walk.mjs share: the steps of a walk, and how what they leave is compared with the model. */
import { mkdtempSync } from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { open, realEnv } from '../../../dist/index.js';
import { runCli as run } from '../../../dist/cli/run.js';
import { cliLogger, openFolder } from '../../../dist/cli/server/store.js';
import { cellOfJson, cellsOfExport, cellsOfStore, linesOf, runCli } from './backup_driver.mjs';
import { SUM, TABLES, sameCells, sumOf } from './backup_model.mjs';

export const isInProcesses = process.argv.includes('--processes');
export const ALL = [...TABLES, 'd'];
export const LOGICAL_MAX = (1n << 18n) - 1n;
/** Of a millisecond: everything committed up to and including it. */
export const endOf = (ms) => (BigInt(ms) << 18n) | LOGICAL_MAX;
export const msOf = (tso) => Number(tso >> 18n);
export const isoOf = (ms) => new Date(ms).toISOString();

export const top = mkdtempSync(path.join(os.tmpdir(), 'cellar-walk-'));
export const env = realEnv();
export const count = { ok: 0, failed: 0 };

export function need(holds, what) {
  if (!holds) throw new Error(what);
}
export const same = (found, wanted, what) => {
  const [a, b] = [JSON.stringify(found), JSON.stringify(wanted)];
  if (a !== b) throw new Error(`${what}: ${a} for ${b}`);
};

/** A command line in this process, or as one of its own. */
export async function cellar(words) {
  if (isInProcesses) return runCli(words);
  const ran = { status: null, out: '', err: '', words };
  const output = (name) => ({ write: async (text) => ((ran[name] += text), true) });
  ran.status = await run(words.map(String), {
    env,
    stdout: output('out'),
    stderr: output('err'),
    stdin: (async function* () {})(),
    terminal: null,
    progressStream: null,
    variables: {},
    openStore: (dir, access) =>
      openFolder(
        env,
        dir,
        access,
        cliLogger({}, () => undefined),
      ),
    serveHost: null,
    onInterrupt: () => () => undefined,
  });
  return ran;
}

export class Walk {
  constructor(place, host, dir) {
    this.place = place;
    this.host = host;
    this.dir = dir;
    this.outs = path.join(top, `${place}-outs`);
    this.backups = path.join(top, `${place}-backups`);
    this.#number = 0;
  }
  #number;

  get model() {
    return this.host.model;
  }

  /** A new place for something. */
  place1(name) {
    return path.join(top, `${this.place}-${name}-${this.#number++}`);
  }

  /** Runs a command on the store and judges what came of it; `status` is what it should end with. */
  async step(title, words, check = () => undefined, { status = 0, isOfStore = true } = {}) {
    const all = [...words, ...(isOfStore ? ['--data', this.dir] : [])];
    const beganMs = performance.now();
    try {
      const ran = await cellar(all);
      if (ran.status !== (ran.err.includes('the replay lacks') ? 1 : status)) {
        throw new Error(`status ${ran.status}: ${(ran.err + ran.out).trim().slice(0, 400)}`);
      }
      await this.host.settle();
      await check(ran);
      count.ok++;
      console.log(
        `ok      ${this.place.padEnd(7)} ${title} (${Math.round(performance.now() - beganMs)} ms)`,
      );
      return ran;
    } catch (error) {
      count.failed++;
      console.log(
        `failed  ${this.place.padEnd(7)} ${title}\n        cellar ${all.join(' ')}\n        ${String(error.stack).split('\n').slice(0, 3).join('\n        ')}`,
      );
      return null;
    }
  }

  // ---- What is compared ---------------------------------------------------------------------------------------------------

  /** An export's cells are the model's at its TSO; answers it. */
  async judgeExport(out, { tables = ALL, tso, ...options } = {}) {
    const { manifest, found } = await cellsOfExport(out);
    const at = BigInt(manifest.tso);
    if (tso !== undefined) same(String(at), String(tso), 'the TSO of the export');
    need(manifest.tables.length >= tables.length, 'a table is missing');
    for (const name of tables) {
      const cells = found.get(name);
      const wanted = this.model.cells(name, at, options);
      if (options.raw === true) this.judgeRaw(cells, name, at);
      else sameCells(cells, wanted, `${name} as of ${at}`);
      const entry = manifest.tables.find((table) => table.name === name);
      same(entry.cells, cells.length, `the count of cells of ${name}`);
      if (options.raw !== true)
        same(entry.rows, new Set(cells.map(({ row }) => row)).size, `rows of ${name}`);
    }
    return { manifest, at, found };
  }

  /**
   * Nothing is there that was never written, and all that is visible and the markers are: but what a marker covers, puts or
   * markers, may have been left out by a flush, as in HBase.
   */
  judgeRaw(cells, table, tso) {
    const key = (cell) => JSON.stringify(cell);
    const written = new Set(this.model.cells(table, tso, { raw: true }).map(key));
    const stranger = cells.find((cell) => !written.has(key(cell)));
    need(stranger === undefined, `${table}: ${stranger && key(stranger)} was never written`);
    const found = new Set(cells.map(key));
    const wanted = [
      ...this.model.cells(table, tso, { versions: Infinity }),
      ...this.model.markers(table, tso),
    ];
    const lost = wanted.find((cell) => !found.has(key(cell)));
    need(lost === undefined, `${table}: ${lost && key(lost)} is missing`);
  }

  /** A store in a folder has the model's tables as of the TSO; `names`: under what names. */
  async judgeStore(dir, tso, { tables = ALL, names = {}, prepared, versions = 1 } = {}) {
    const store = await open(dir, { mustExist: true });
    try {
      let sum = 0;
      for (const table of tables) {
        const cells = await cellsOfStore(store, names[table] ?? table, { versions });
        sameCells(
          cells,
          this.model.cells(table, tso, { versions }),
          `${table} of ${dir} as of ${tso}`,
        );
        if (table !== 'd') sum += sumOf(cells);
      }
      if (TABLES.every((table) => tables.includes(table)) && versions === 1)
        same(sum, SUM, 'the sum');
      const labels = (await store.transactions.list({ state: 'PREPARED', limit: 1000 })).map(
        ({ label }) => label,
      );
      if (prepared === 'none') same(labels, [], 'prepared transactions');
      else if (prepared !== undefined) {
        this.model.checkPrepared(tso, labels);
        same(
          labels.filter((label) => label.startsWith('keep')),
          prepared,
          'transactions that stay prepared',
        );
        for (const label of labels) await store.transactions.rollback({ label });
      }
    } finally {
      await store.close();
    }
  }

  /** What a read of the command line printed are the model's cells. */
  judgeRead({ out }, table, tso, options = {}) {
    sameCells(
      linesOf(out).map(cellOfJson),
      this.model.cells(table, tso, options),
      `${table} as of ${tso}`,
    );
  }

  /** Reads a table of the store at work, through the command line. */
  async read(table, words = []) {
    const { status, out, err } = await cellar([
      'scan',
      table,
      '--json',
      ...(words.includes('--versions') ? [] : ['--versions', 'ALL']),
      ...words,
      '--data',
      this.dir,
    ]);
    need(status === 0, `scan of ${table}: ${err}`);
    return linesOf(out).map(cellOfJson);
  }

  /** Some commit of the writers, not the first. */
  somewhere(part = 0.5) {
    const { commits } = this.model;
    return commits[Math.floor(1 + part * (commits.length - 2))].tso;
  }
}

export const bound = (walk) => ({ step: walk.step.bind(walk), model: walk.model });
