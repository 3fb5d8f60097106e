/**
 * A year of a store that nobody looks after, and four quiet weeks. A seed picks the workload and the
 * life of the process. `CELLAR_YEARS=N` runs N fresh seeds, or those from `CELLAR_SEED` on.
 *
 * The data is small, so the WAL segments, the regions, the speed of compactions and the disk are
 * scaled down with it. The owner runs `maintain` after a warning, at most once a week.
 */
import { randomInt } from 'node:crypto';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect, test } from 'vitest';
import { openEmbedded } from '../../../src/embedded/index.ts';
import type { StoreConnection } from '../../../src/embedded/index.ts';
import { SILENT } from '../../../src/core/engine/index.ts';
import { SeededRandom } from '../../../src/io/index.ts';
import type { FileSystem } from '../../../src/io/index.ts';
import { TestMachine } from '../../../src/testing/index.ts';
import { limitFolder } from './small_disk.ts';
import { SlowCore } from './slow_core.ts';
import { DAY, VALUE_BYTES, WORKLOADS, liveBytesOf } from './workloads.ts';
import type { Model } from './workloads.ts';
import { hasSeedLeft } from '../programs/seed_budget.ts';

const LIVES = ['one process', 'short runs', 'kills'];
const SEGMENT_BYTES = 64 * 1024;
/** One segment, and the manifest with its copy, which are rewritten after 64 KiB of edits. */
const ALLOWANCE_BYTES = SEGMENT_BYTES + 2 * 72 * 1024;
/** The store expects this speed of compactions. The machine has between half and twice of it. */
const BYTES_PER_SECOND = 32 * 1024;
const OPEN_MS_MAX = 500;
const CLOSE_MS_MAX = 5000;
/** A run is killed when its compactions have had this long. */
const KILLED_AFTER_MS = 1500;
const HEAP_GROWTH_MAX = 2 * 2 ** 20;

setFlagsFromString('--expose-gc');
const collectGarbage = runInNewContext('gc') as () => void;

class Year {
  readonly machine: TestMachine;
  readonly model: Model = new Map();
  readonly random: SeededRandom;
  readonly problems: string[] = [];
  readonly deleted = new Map<string, number>();
  /** The rows of `t` as its daily raw exports give them, by the newest cell. */
  readonly exported = new Map<string, { ts: bigint; isDeleted: boolean }>();
  readonly life: string;
  readonly liveBytes: number;
  readonly speed: number;
  db!: StoreConnection;
  core!: SlowCore;
  /** Stands for the time of the last open. */
  openOperations = 0;
  exportedMs = 0;
  maintainedMs = 0;
  isWarned = false;

  constructor(seed: number, workload: string, life: string) {
    this.machine = new TestMachine({ seed, now: Date.UTC(2030, 0, 1) });
    this.random = new SeededRandom(seed);
    this.life = life;
    this.liveBytes = liveBytesOf(workload);
    this.speed = BYTES_PER_SECOND * 2 ** (2 * this.random.float() - 1);
  }

  async open() {
    const { env, disk } = this.machine;
    const core = (this.core = new SlowCore(env, this.speed));
    const note = ({ err }: { err?: Error }, text: string) => {
      if (text.includes("run 'cellar maintain'")) this.isWarned = true;
      if (env === this.machine.env && err !== undefined)
        this.problems.push(`${text}: ${err.stack}`);
    };
    limitFolder(disk, '/data/data/', 3 * this.liveBytes);
    disk.failWhen = () => (core.operations++, null);
    this.db = await openEmbedded('/data', {
      env: { ...core.env, random: this.random.fork() },
      logSegmentBytes: SEGMENT_BYTES,
      compactionBytesPerSecond: BYTES_PER_SECOND,
      tableDefaults: { 'hbase.regionserver.optionalcacheflushinterval': `${2 * DAY}` },
      logger: { ...SILENT, warn: note, error: note },
    });
    this.openOperations = core.operations;
    if (core.busyMs > OPEN_MS_MAX) this.problems.push(`an open took ${core.busyMs} ms`);
  }

  async close() {
    const before = this.core.busyMs;
    await this.db.close();
    const tookMs = this.core.busyMs - before;
    if (tookMs > CLOSE_MS_MAX) this.problems.push(`a close took ${tookMs} ms`);
  }

  /** A flush by the program may cause a compaction, which purges markers as in HBase. */
  async flush() {
    await this.exportRaw();
    this.deleted.clear();
    await this.db.admin.flush();
  }

  /** Reads the cells since the last export, with their markers, as a raw export does. */
  async exportRaw() {
    if (this.deleted.size + this.exported.size === 0) return;
    const timeRange = { min: this.exportedMs };
    this.exportedMs = this.machine.clock.nowMs();
    for await (const { row, cells } of this.db.table('t').scan({ raw: true, timeRange })) {
      const key = Buffer.from(row).toString();
      for (const { ts, type } of cells) {
        if (BigInt(ts) <= (this.exported.get(key)?.ts ?? 0n)) continue;
        this.exported.set(key, { ts: BigInt(ts), isDeleted: type !== 'Put' });
      }
    }
    const rows = this.model.get('t')!;
    const stale: string[] = [];
    for (const [key, { ts, isDeleted }] of this.exported) {
      if (!isDeleted && !rows.has(key)) stale.push(key);
      if (isDeleted && ts < this.exportedMs - 8 * DAY) this.exported.delete(key);
    }
    if (stale.length > 0) this.problems.push(`the raw exports lack the deletes of ${stale.join()}`);
  }

  async nextDay() {
    await this.passNight();
    const nowMs = this.machine.clock.nowMs();
    if (this.isWarned && nowMs >= this.maintainedMs + 7 * DAY) {
      await this.db.admin.maintain();
      this.maintainedMs = nowMs;
      this.isWarned = false;
    }
    await this.exportRaw();
    const short = this.db.status().chores.filter(({ waitsFor }) => waitsFor?.includes('space'));
    if (short.length > 0) this.problems.push(`${short[0]!.kind} waits for disk space`);
  }

  async passNight() {
    const { machine, life, core } = this;
    if (life === 'one process') {
      for (let part = 0; part < 4; part++) {
        await core.runFor(Infinity);
        machine.clock.advance(DAY / 4);
        await machine.elapse(0);
      }
      return core.runFor(Infinity);
    }
    if (life === 'kills' && this.random.int(8) > 0) {
      await core.runFor(KILLED_AFTER_MS);
      core.kill();
      await (this.random.int(4) === 0 ? machine.crash({ keepUnsynced: 0.5 }) : machine.kill());
      await this.db.close().catch(() => undefined); // It only stops the dead store's timers.
    } else await this.close();
    machine.clock.advance(DAY);
    await this.open();
  }

  async checkRows() {
    expect(this.problems).toEqual([]);
    for (const [table, rows] of this.model) {
      for (const [row, { untilMs }] of rows)
        if (untilMs < this.machine.clock.nowMs()) rows.delete(row);
      const found = [];
      for await (const row of this.db.table(table).scan()) {
        found.push([Buffer.from(row.row).toString(), row.text('f:q')]);
      }
      expect(found).toEqual([...rows.keys()].sort().map((row) => [row, rows.get(row)!.value]));
    }
  }

  async measure() {
    const { manifest, recovery } = this.db.engine;
    const kinds = [
      'table',
      'region',
      'file',
      'flushed',
      'droppedId',
      'setting',
      'transaction',
      'nonces',
    ] as const;
    return {
      bytes: this.machine.disk.usedBytes,
      entries: (await measureFolder(this.machine.env.fs, '/data')).entries,
      records: kinds.reduce((sum, kind) => sum + manifest.size(kind), 0),
      labels: (await this.db.transactions.list()).length,
      replayed: recovery.commits,
      openOperations: this.openOperations,
    };
  }
}

const countRows = (model: Model) => [...model.values()].reduce((sum, rows) => sum + rows.size, 0);

async function measureFolder(fs: FileSystem, path: string) {
  const stat = await fs.stat(path);
  if (stat?.isDirectory !== true) return { entries: 1, bytes: stat?.sizeBytes ?? 0 };
  const sum = { entries: 1, bytes: 0 };
  for (const name of await fs.list(path)) {
    const { entries, bytes } = await measureFolder(fs, `${path}/${name}`);
    sum.entries += entries;
    sum.bytes += bytes;
  }
  return sum;
}

/** Returns the size of a new store's folder with the model's rows. */
async function measureFreshCopy(model: Model): Promise<number> {
  const machine = new TestMachine();
  const db = await machine.open();
  for (const [name, rows] of model) {
    await db.admin.createTable({ name, families: ['f'] });
    for (const [row, { value }] of rows)
      await db.table(name).put(row, { 'f:q': value }, { durability: 'SKIP_WAL' });
  }
  await db.admin.flush();
  await db.close();
  return machine.disk.usedBytes;
}

async function measureHeap({ env }: TestMachine): Promise<number> {
  // The simulated disk is on the heap too, and keeps a deleted file until its folder is synced.
  await env.fs.syncFolder('/data/tmp');
  collectGarbage();
  return process.memoryUsage().heapUsed;
}

const { CELLAR_YEARS: years, CELLAR_SEED: given } = process.env;
const names = Object.keys(WORKLOADS);
const first = Number(given ?? (years === undefined ? 0 : randomInt(2 ** 30)));
const cases = Array.from({ length: Number(years ?? names.length) }, (_, i) => first + i).map(
  (seed) => [seed, names[seed % names.length]!, LIVES[seed % LIVES.length]!] as const,
);

test.for(cases)('seed %i: a year of %s, with %s', async ([seed, workload, life], { skip }) => {
  skip(!hasSeedLeft(seed - first, cases.length), 'the budget of time is spent');
  const year = new Year(seed, workload, life);
  const { machine, model, random } = year;
  const samples: Record<string, number>[] = [];
  let heapBytes = 0;
  let liveBytesMax = 0;
  await year.open();
  for (let day = 0, n = 0; day < 365; day++) {
    if (random.int(7) > 0) {
      await WORKLOADS[workload]!({
        db: year.db,
        model,
        deleted: year.deleted,
        random,
        n: n++,
        nowMs: machine.clock.nowMs(),
      });
      liveBytesMax = Math.max(liveBytesMax, VALUE_BYTES * countRows(model));
      if (workload !== 'silence' && random.int(10) === 0) await year.flush();
    }
    await year.nextDay();
    await year.checkRows();
    if (day % 3 === 0) samples.push(await year.measure());
    if (day === 180 && life === 'one process') heapBytes = await measureHeap(machine);
  }
  // Otherwise the disk was larger than it claims to be.
  expect(liveBytesMax).toBeGreaterThanOrEqual(0.8 * year.liveBytes);
  if (life === 'one process')
    expect(await measureHeap(machine)).toBeLessThan(heapBytes + HEAP_GROWTH_MAX);
  // Whatever grows steadily is at three times its early peak by the end of the year.
  for (const name of Object.keys(samples[0]!)) {
    const values = samples.map((sample) => sample[name]!);
    const lateMean = values.slice(-20).reduce((a, b) => a + b) / 20;
    expect(lateMean, name).toBeLessThanOrEqual(1.25 * Math.max(...values.slice(0, 40)));
  }
  for (let day = 0; day < 28; day++) {
    await year.nextDay();
    await year.checkRows();
  }
  const bytesMax = 1.5 * (await measureFreshCopy(model)) + ALLOWANCE_BYTES;
  expect(machine.disk.usedBytes).toBeLessThan(bytesMax);
  const cells = (await year.db.files()).reduce((sum, file) => sum + file.cells, 0);
  expect(cells).toBe(countRows(model));
  await year.db.close();
});
