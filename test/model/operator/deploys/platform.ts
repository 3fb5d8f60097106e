/** The platform of the theme `deploys`: containers with a disk each, one bucket, and their model. */
import { openEmbedded, type StoreConnection } from '../../../../src/embedded/index.ts';
import { InlineExecutor, MemoryBuckets, SeededRandom, SimFs } from '../../../../src/io/index.ts';
import { StoreException, overriding, simEnv, within } from '../../../../src/io/index.ts';
import type { Bucket, Env, SimEnv } from '../../../../src/io/index.ts';
import type { Journal } from '../../sim/journal.ts';
import { OPTIONS } from '../weeks/site.ts';
import { check } from '../world.ts';
import { Link } from './link.ts';

export const TO = 's3://bucket/line';
export const LEASE_MS = 30_000;
/** The time from a container's stop to its kill. */
const GRACE_MS = 10_000;
export const TABLES = ['b', 'a'];

/** Returns null if `work` fails as a store may. */
export const attempt = <T>(work: Promise<T>) =>
  work.catch((error: unknown) => {
    if (error instanceof StoreException) return null;
    throw error;
  });

/** Returns `row table family` for each cell, in the order of the writes. */
export async function rowsOf(db: StoreConnection) {
  const rows = [];
  for (const name of await db.admin.listTables()) {
    for (const row of await db.table(name).scan().toArray()) {
      rows.push(`${row.rowText} ${name} ${row.text('f:q') === null ? 'g' : 'f'}`);
    }
  }
  return rows.sort();
}

/** A process and its disk. All have their store at one path, as containers do. */
export class Container {
  readonly fs: SimFs;
  readonly inode: string;
  readonly env: Env;
  db: StoreConnection | null = null;
  /** What its store holds, including writes with an unknown outcome. */
  rows: string[] = [];
  /** The number of rollbacks before its start. */
  era = 0;
  isDiskless = true;
  /** The number of requests after which it is paused, or Infinity. */
  requestsLeft = Infinity;
  onPause: () => void = () => undefined;
  #gate: { readonly opened: Promise<void>; readonly open: () => void } | null = null;

  constructor(
    { machine, buckets, link, random }: Platform,
    fs?: SimFs,
    inode = `${random.int(1e9)}`,
  ) {
    const { timers, clock } = machine;
    this.fs = fs ?? new SimFs({ random: random.fork(), timers, clock });
    this.inode = inode;
    const skewMs = random.int(400);
    const held = (task: () => void) => () => void (this.#gate?.opened.then(task) ?? task());
    const gated = (bucket: Bucket) =>
      Object.fromEntries(
        Object.entries(bucket).map(([name, call]) => [
          name,
          name === 'upload' ? (key: string) => gate(bucket.upload(key)) : wrap(call),
        ]),
      ) as unknown as Bucket;
    const gate = (sink: ReturnType<Bucket['upload']>) => ({
      ...sink,
      finish: wrap(sink.finish.bind(sink)),
    });
    // A pause can delay a request, or its reply.
    const wrap =
      (call: (...given: never[]) => Promise<unknown>) =>
      async (...given: never[]) => {
        await this.#step();
        return call(...given).finally(() => this.#step());
      };
    this.env = {
      fs: overriding<Env['fs']>(this.fs, { inodeOf: () => Promise.resolve(inode) }),
      random: random.fork(),
      clock: { nowMs: () => clock.nowMs() + skewMs, monotonicMs: () => clock.monotonicMs() },
      timers: {
        after: (ms, task, keepsAlive) => timers.after(ms, held(task), keepsAlive),
        soon: (task) => timers.soon(task),
        sleep: (ms) => new Promise((resolve) => timers.after(ms, held(resolve))),
      },
      executor: new InlineExecutor(() => this.env),
      buckets: (url, signal) => gated(link.connect(this.env, buckets.open(url, signal), signal)),
    };
  }

  /** Stops its timers and requests. A container that is never resumed has been killed. */
  pause() {
    const { promise: opened, resolve: open } = Promise.withResolvers<void>();
    this.#gate ??= { opened, open };
    this.onPause();
  }

  resume() {
    this.requestsLeft = Infinity;
    this.#gate?.open();
    this.#gate = null;
  }

  /** Pauses it within so many requests and replies, and resolves then. */
  pauseWithin(count: number) {
    this.requestsLeft = count;
    return new Promise<void>((resolve) => (this.onPause = resolve));
  }

  async #step() {
    if (this.requestsLeft-- === 0) this.pause();
    await this.#gate?.opened;
  }
}

export class Platform {
  readonly random: SeededRandom;
  readonly journal: Journal;
  readonly machine: SimEnv;
  readonly buckets: MemoryBuckets;
  readonly link: Link;
  readonly keepMs: number;
  /** The container that serves, if any. */
  current: Container | null = null;
  /** The disks of earlier times. */
  readonly volumes: { readonly fs: SimFs }[] = [];
  /** The rows that were reported restorable since the last rollback. */
  promised = new Set<string>();
  era = 0;
  /** A store that is not the line may have backed up, so a restore by hand may ask. */
  mayAsk = false;
  /** The share of requests that fail. */
  failing = 0;
  readonly #all: Container[] = [];
  #rows = 0;

  constructor(seed: number, journal: Journal) {
    const random = (this.random = new SeededRandom(seed));
    this.journal = journal;
    this.machine = simEnv({ seed });
    this.keepMs = random.chance(0.5) ? 200_000 : 7 * 86_400_000;
    this.link = new Link(this.machine, random.fork());
    this.buckets = new MemoryBuckets(this.machine.clock);
    this.buckets.before = async () => {
      await this.machine.timers.sleep(random.int(20));
      if (!random.chance(this.failing)) return null;
      return random.chance(0.5) ? 'fail' : 'lose-reply';
    };
  }

  sleep(ms: number) {
    return this.machine.timers.sleep(ms);
  }

  /** Opens the container's store. One that began without a store must have the line's rows. */
  async start(one: Container, restoreIfMissing = true) {
    const backup = { to: TO, restoreIfMissing, every: 20_000, keep: `${this.keepMs}ms` };
    one.isDiskless = (await one.fs.stat('/data/manifest/CURRENT')) === null;
    const db = await openEmbedded('/data', { ...OPTIONS, env: one.env, backup });
    one.era = this.era;
    one.rows = await rowsOf(db);
    if (one.isDiskless) this.expectLine(one.rows, 'a start');
    this.#all.push(one);
    one.db = db;
    for (const name of TABLES) {
      await db.admin.createTable({ name, families: ['g', 'f'] }, { ifNotExists: true });
    }
    this.journal.count('started');
    return one;
  }

  /** The rows must be one store's history up to some point, and include all that was promised. */
  expectLine(rows: readonly string[], what: string) {
    const lost = [...this.promised].filter((row) => !rows.includes(row));
    check(lost.length === 0, `${what} lacks the reported rows ${lost.join()}`);
    const isHistory = ({ rows: own }: Container) => rows.every((row, i) => own[i] === row);
    check(
      rows.length === 0 || this.#all.some(isHistory),
      `${what} mixes histories: ${rows.join()}`,
    );
  }

  /** Returns false if the store refuses the write. */
  async write(one: Container, bytes = 1) {
    const [table, family] = [TABLES[this.random.int(2)]!, this.random.chance(0.5) ? 'f' : 'g'];
    const row = `${++this.#rows}`.padStart(4, '0');
    const tso = await attempt(
      one.db!.table(table).put(row, { [`${family}:q`]: 'v'.repeat(bytes) }),
    );
    if (tso !== null) one.rows.push(`${row} ${table} ${family}`);
    return tso !== null;
  }

  /** Promises the container's rows if `report` resolves, and returns whether it did. */
  async promise(one: Container, report: Promise<void>) {
    const rows = [...one.rows];
    if ((await attempt(report)) === null) return false;
    if (one.era === this.era) for (const row of rows) this.promised.add(row);
    return true;
  }

  sync(one: Container) {
    return this.promise(one, one.db!.backups.sync());
  }

  /**
   * Closes the store, and kills the container ten seconds later. Returns false unless the close has
   * succeeded by then. Only that of a run without a disk promises anything.
   */
  async stop(one: Container) {
    if (this.current === one) this.current = null;
    const closing = one.db!.close();
    const closed = one.isDiskless
      ? this.promise(one, closing)
      : attempt(closing).then((result) => result !== null);
    return within(this.machine.timers, GRACE_MS, closed, false).finally(() => one.pause());
  }

  kill(one: Container) {
    if (this.current === one) this.current = null;
    one.pause();
  }
}
