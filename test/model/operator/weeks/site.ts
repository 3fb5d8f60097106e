/** The machine of the theme `weeks`: copies of one store that share a target, and their model. */
import { openEmbedded, type StoreConnection } from '../../../../src/embedded/index.ts';
import { MemoryBuckets, SeededRandom, simEnv } from '../../../../src/io/index.ts';
import type { Env, SimEnv } from '../../../../src/io/index.ts';
import type { Journal } from '../../sim/journal.ts';

export const MINUTE = 60_000;
export const DAY = 1440 * MINUTE;
export const KEEP_MS = 7 * DAY;

const quiet = () => undefined;
export const OPTIONS = {
  blockingSync: false,
  logSegmentBytes: 65_536,
  logger: { debug: quiet, info: quiet, warn: quiet, error: quiet },
};

/** The put of a new row, and when it was acknowledged. */
export interface Commit {
  readonly row: string;
  readonly tso: bigint;
  readonly ms: number;
}

export interface Copy {
  readonly dir: string;
  commits: Commit[];
  db: StoreConnection | null;
}

export interface Volume {
  readonly files: Map<string, Uint8Array>;
  readonly commits: readonly Commit[];
}

export class Site {
  readonly random: SeededRandom;
  readonly journal: Journal;
  readonly buckets = new MemoryBuckets({ nowMs: () => this.nowMs });
  readonly production: Copy = { dir: '/production', commits: [], db: null };
  staging: Copy | null = null;
  volume: Volume | null = null;
  to: string;
  /** A second history may have reached the target, so a restore may ask. */
  mayAsk = false;
  isHarmed = false;
  byHand: string[] = [];
  /** The times of the full backups that production has taken into `to`, by their ids. */
  readonly fullMs = new Map<string, number>();
  machine: SimEnv;
  #skippedMs = 0;
  #rows = 0;

  constructor(seed: number, journal: Journal) {
    this.random = new SeededRandom(seed);
    this.journal = journal;
    this.machine = simEnv({ seed });
    this.to = this.random.chance(0.5) ? '/backups' : 's3://bucket/backups';
  }

  get nowMs(): number {
    return this.machine.clock.nowMs() + this.#skippedMs;
  }

  get copies() {
    return [this.production, ...(this.staging === null ? [] : [this.staging])];
  }

  get running() {
    return this.copies.filter(({ db }) => db !== null);
  }

  /** Days are skipped on both clocks, because their timers would take too long to run. */
  envOf(machine = this.machine): Env {
    const { fs, clock, random, timers, executor } = machine;
    const nowMs = () => clock.nowMs() + this.#skippedMs;
    const monotonicMs = () => clock.monotonicMs() + this.#skippedMs;
    const buckets = this.buckets.open;
    return { fs, random, timers, executor, buckets, clock: { nowMs, monotonicMs } };
  }

  /** Runs `look` on a copy of the machine, so that the stores stand still meanwhile. */
  inspect<T>(look: (env: Env) => Promise<T>) {
    const machine = this.machine.crash({ keepUnsynced: 1 });
    return machine.drive(look(this.envOf(machine)));
  }

  /** Calls `fails` before each operation on the target. */
  onTargetIo(fails: (() => boolean) | null) {
    const { machine, random } = this;
    machine.fs.failWhen =
      fails && (({ path }) => (path.startsWith(this.to) && fails() ? 'io' : null));
    // The latency lets two stores overlap, and ends the requests of a crashed machine.
    this.buckets.before =
      fails &&
      (async () => {
        await machine.timers.sleep(random.int(3));
        return fails() ? (random.chance(0.5) ? 'fail' : 'lose-reply') : null;
      });
  }

  async open(copy: Copy, backsUp = true) {
    const keep = `${copy === this.production ? KEEP_MS : DAY / 4}ms`;
    const backup = backsUp ? { to: this.to, keep } : undefined;
    copy.db ??= await this.machine.drive(
      openEmbedded(copy.dir, { ...OPTIONS, env: this.envOf(), backup }),
    );
    return copy.db;
  }

  async write(copy: Copy) {
    const row = `${++this.#rows}`.padStart(4, '0');
    const tso = await this.machine.drive(copy.db!.table('t').put(row, { 'f:q': copy.dir }));
    copy.commits.push({ row, tso, ms: this.nowMs });
  }

  /** Returns the last status of its backups. */
  async close(copy: Copy) {
    const { db } = copy;
    copy.db = null;
    if (db !== null) await this.machine.drive(db.close());
    return db?.status().backup;
  }

  /** Lets time pass. The open stores then do what is due, all at once, or until `stop`. */
  async pass(ms: number, stop = new Promise<void>(quiet)) {
    this.#skippedMs += ms;
    const done = Promise.all(this.running.map(async ({ db }) => db!.backupSchedule?.runDue()));
    await this.machine.drive(Promise.race([done, stop]));
  }

  crash() {
    this.machine = this.machine.crash({ keepUnsynced: this.random.int(3) / 2 });
    this.onTargetIo(null);
    for (const copy of this.copies) copy.db = null;
  }

  /** Takes a snapshot of the folder's volume, whether or not its store is open. */
  snapshot({ dir, commits }: Copy): Volume {
    const { fs } = this.machine;
    const paths = fs
      .paths()
      .map((path) => `/${path}`)
      .filter((path) => path.startsWith(`${dir}/`) && !path.includes('LOCK'));
    const files = new Map(
      paths.map((path) => [path.slice(dir.length), Buffer.from(fs.peek(path))]),
    );
    return { files, commits: [...commits] };
  }

  async mount({ files, commits }: Volume, copy: Copy) {
    await this.remove(copy.dir);
    for (const [path, bytes] of files) this.machine.fs.plant(copy.dir + path, Buffer.from(bytes));
    copy.commits = [...commits];
  }

  async remove(path: string) {
    if (!path.startsWith('/')) return void this.buckets.objects.delete(path);
    const { fs } = this.machine;
    const parent = path.slice(0, path.lastIndexOf('/')) || '/';
    await this.machine.drive(fs.remove(path).then(() => fs.syncFolder(parent)));
  }
}
