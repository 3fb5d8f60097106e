/**
 * The time of a whole test suite with `storeFixture`, beside SQLite in memory, under each runner with
 * its default settings. The stores take turns, and a ratio is the median of the turns' ratios.
 *
 *     npm run bench -- tests [--files 20] [--turns 3] [--save]
 */
import { execFileSync } from 'node:child_process';
import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { parseArgs } from 'node:util';
import fs from 'fs-extra';
import { ROOT, peerVersion, readVersion } from '../../harness/common/peers.ts';
import { formatRatio, spreadOf } from '../../harness/common/stats.ts';
import { beginRun, record } from '../../harness/report/record.ts';
import { markdown } from '../../harness/report/tables.ts';

const { values: flags } = parseArgs({
  options: {
    files: { type: 'string', default: '20' },
    turns: { type: 'string', default: '3' },
    save: { type: 'boolean', default: false },
  },
});
const [FILES, TURNS] = [Number(flags.files), Number(flags.turns)];
const PEERS = path.join(ROOT, 'bench/peers/node_modules');

interface Runner {
  readonly args: readonly string[];
  readonly extension: string;
  /** Defines `require` and `runner` in a test file. */
  readonly head: string;
}

const RUNNERS: Readonly<Record<string, Runner>> = {
  Vitest: {
    args: [path.join(ROOT, 'node_modules/vitest/vitest.mjs'), 'run', '--globals'],
    extension: 'mjs',
    head: `import { createRequire } from 'node:module';
const [require, runner] = [createRequire(import.meta.url), globalThis];`,
  },
  Jest: {
    args: [path.join(PEERS, 'jest/bin/jest.js'), '--cacheDirectory=../jest-cache'],
    extension: 'js',
    head: 'const runner = globalThis;',
  },
  '`node:test`': {
    args: ['--test'],
    extension: 'js',
    head: `const { after, before, beforeEach, test } = require('node:test');
const runner = { afterAll: after, beforeAll: before, beforeEach, test };`,
  },
};

/** Installs the two stores in `home`, and Cellar without a code cache, as npm does. */
function install(home: string): void {
  const modules = path.join(home, 'node_modules');
  const filter = (file: string): boolean => !file.endsWith('.code');
  for (const name of ['package.json', 'dist/bundle'])
    fs.copySync(path.join(ROOT, name), path.join(modules, 'cellardb', name), { filter });
  fs.symlinkSync(path.join(PEERS, 'better-sqlite3'), path.join(modules, 'better-sqlite3'));
  fs.copySync(path.join(ROOT, 'bench/workloads/tests/shop.cjs'), path.join(home, 'shop.cjs'));
}

/** Writes a suite, and returns a function that runs it and returns its seconds. That throws if a test fails. */
function writeSuite(home: string, runner: Runner, store: string): () => number {
  const cwd = fs.mkdtempSync(path.join(home, 'suite-'));
  fs.writeJsonSync(path.join(cwd, 'package.json'), { private: true });
  const text = `${runner.head}\nrequire('../shop.cjs').declareTests('${store}', runner);\n`;
  for (let i = 0; i < FILES; i++)
    fs.writeFileSync(path.join(cwd, `${i}.test.${runner.extension}`), text);
  // Node would parse these certificates in each process.
  const env = { ...process.env, NODE_EXTRA_CA_CERTS: '' };
  return () => {
    const startMs = performance.now();
    execFileSync(process.execPath, runner.args, { cwd, env, stdio: 'pipe', encoding: 'utf8' });
    return (performance.now() - startMs) / 1000;
  };
}

const run = beginRun({
  ...Object.fromEntries(['better-sqlite3', 'jest'].map((name) => [name, peerVersion(name)])),
  vitest: readVersion(path.join(ROOT, 'node_modules/vitest')),
});
const rows: string[][] = [];
for (const [name, runner] of Object.entries(RUNNERS)) {
  using scratch = mkdtempDisposableSync(path.join(tmpdir(), 'cellar-suite-'));
  const home = scratch.path;
  install(home);
  const [cellar, sqlite] = ['cellar', 'sqlite'].map((store) => writeSuite(home, runner, store));
  const [first, ...turns] = Array.from({ length: 1 + TURNS }, () => ({
    peer: sqlite!(),
    own: cellar!(),
  }));
  const median = (of: (turn: (typeof turns)[number]) => number): number =>
    spreadOf(turns.map(of)).median;
  const times = [median(({ own }) => own), median(({ peer }) => peer)].map((s) => s.toFixed(1));
  const ratio = formatRatio(median(({ own, peer }) => peer / own));
  const cold = [first!.own.toFixed(1), formatRatio(first!.peer / first!.own)];
  rows.push([name, ...times, ratio, ...cold]);
}
const head = ['runner', 'Cellar (s)', 'SQLite (s)', 'ratio', 'first run (s)', 'ratio'];
record('tests', run, markdown(head, rows), flags.save);
