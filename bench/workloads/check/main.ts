/**
 * `cellar check` against a plain read of the same folder, at two store sizes, from the disk and from
 * the page cache. Each measurement runs in a process of its own, which reports its peak memory.
 *
 *     npm run bench -- check [--mib 1024] [--value-bytes 1000] [--rounds 3] [--dir FOLDER]
 */
import { execFileSync, spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { parseArgs } from 'node:util';
import { Work } from '../../../src/tools/work/index.ts';
import { checkFolder } from '../../../src/storage/check/index.ts';
import { open } from '../../../src/embedded/index.ts';
import { realEnv } from '../../../src/io/index.ts';

const MIB = 1 << 20;
const BATCH_ROWS = 1000;

interface Measured {
  readonly ms: number;
  readonly peakMib: number;
}

const { values } = parseArgs({
  options: {
    mib: { type: 'string', default: '1024' },
    'value-bytes': { type: 'string', default: '1000' },
    rounds: { type: 'string', default: '3' },
    dir: { type: 'string', default: tmpdir() },
    measure: { type: 'string' },
    help: { type: 'boolean' },
  },
});

const filesIn = (dir: string): string[] =>
  fs
    .readdirSync(dir, { recursive: true, encoding: 'utf8' })
    .map((name) => `${dir}/${name}`)
    .filter((path) => fs.statSync(path).isFile());

function readAll(dir: string): void {
  const buf = Buffer.allocUnsafe(MIB);
  for (const path of filesIn(dir)) {
    const fd = fs.openSync(path, 'r');
    while (fs.readSync(fd, buf) > 0);
    fs.closeSync(fd);
  }
}

async function checkAll(dir: string): Promise<void> {
  const env = realEnv();
  const { findings } = await checkFolder({ work: new Work(env, {}), nativeChecksums: true }, dir);
  await env.executor.close();
  if (findings.length > 0) throw new Error(findings[0]!.problem);
}

/** Adds rows [from, to) and flushes them. */
async function fill(dir: string, from: number, to: number, valueBytes: number): Promise<void> {
  const db = await open(dir, { autoCompact: false, durability: 'SKIP_WAL' });
  if (from === 0) await db.admin.createTable({ name: 't', families: ['f'] });
  const value = randomBytes(valueBytes);
  for (let at = from; at < to; at += BATCH_ROWS) {
    const rows = Array.from({ length: BATCH_ROWS }, (_, i) => String(at + i).padStart(12, '0'));
    await db.table('t').batch(rows.map((row) => ({ put: `user${row}`, values: { 'f:q': value } })));
  }
  await db.admin.flush();
  await db.close();
}

/** Drops the files from the page cache with GNU dd. Returns false where that is not possible. */
function evict(dir: string): boolean {
  return filesIn(dir).every(
    (path) => spawnSync('dd', [`if=${path}`, 'iflag=nocache', 'count=0']).status === 0,
  );
}

function measure(what: 'read' | 'check', dir: string): Measured {
  const args = [process.argv[1]!, '--measure', what, '--dir', dir];
  return JSON.parse(execFileSync(process.execPath, args, { encoding: 'utf8' })) as Measured;
}

const median = (all: readonly number[]): number => all.toSorted((a, b) => a - b)[all.length >> 1]!;

function report(dir: string, cache: 'cold' | 'warm'): void {
  const mib = filesIn(dir).reduce((sum, path) => sum + fs.statSync(path).size, 0) / MIB;
  const runs = { read: [] as Measured[], check: [] as Measured[] };
  for (let round = 0; round < Number(values.rounds); round++) {
    for (const what of ['read', 'check'] as const) {
      if (cache === 'cold' && !evict(dir)) return console.log('| cold: skipped, needs GNU dd |');
      runs[what].push(measure(what, dir));
    }
  }
  const rateOf = (all: Measured[]): number => (1000 * mib) / median(all.map(({ ms }) => ms));
  const [read, check] = [rateOf(runs.read), rateOf(runs.check)];
  const peak = Math.max(...runs.check.map(({ peakMib }) => peakMib));
  const cells = [
    mib.toFixed(0),
    cache,
    read.toFixed(0),
    check.toFixed(0),
    (check / read).toFixed(2),
  ];
  console.log(`| ${cells.join(' | ')} | ${peak.toFixed(0)} |`);
}

async function main(): Promise<void> {
  const dir = fs.mkdtempSync(`${values.dir}/cellar-bench-check-`);
  const valueBytes = Number(values['value-bytes']);
  const batches = Math.ceil((Number(values.mib) * MIB) / (valueBytes + 50) / BATCH_ROWS);
  console.log('| store MiB | page cache | read MiB/s | check MiB/s | ratio | check peak RSS MiB |');
  console.log('|---|---|---|---|---|---|');
  try {
    let from = 0;
    for (const to of [Math.ceil(batches / 4) * BATCH_ROWS, batches * BATCH_ROWS]) {
      await fill(dir, from, to, valueBytes);
      from = to;
      report(dir, 'cold');
      report(dir, 'warm');
    }
  } finally {
    fs.rmSync(dir, { recursive: true });
  }
}

if (values.help === true) {
  console.log(
    'npm run bench -- check [--mib 1024] [--value-bytes 1000] [--rounds 3] [--dir FOLDER]',
  );
} else if (values.measure === undefined) await main();
else {
  const startMs = performance.now();
  if (values.measure === 'read') readAll(values.dir);
  else await checkAll(values.dir);
  const ms = performance.now() - startMs;
  // Linux carries the parent's maxRSS across exec; VmHWM is this program's own.
  const status = fs.existsSync('/proc/self/status')
    ? fs.readFileSync('/proc/self/status', 'utf8')
    : '';
  const peakKib = Number(/VmHWM:\s*(\d+)/.exec(status)?.[1] ?? process.resourceUsage().maxRSS);
  console.log(JSON.stringify({ ms, peakMib: peakKib / 1024 }));
}
