/** The source of the theme `cron`: a declared table at its defaults, and each state that it has had. */
import { openEmbedded, type StoreConnection } from '../../../../src/embedded/index.ts';
import { codecs, declareTable, required } from '../../../../src/index.ts';
import type { Env } from '../../../../src/io/index.ts';
import type { Journal } from '../../sim/journal.ts';
import { OPTIONS, Site } from '../weeks/site.ts';
import { check } from '../world.ts';

const SESSIONS = { name: 'sessions', fields: { user: required(codecs.text), note: codecs.text } };
const KEY_COUNT = 8;
/** Only the first lies two levels below its mount point, as the manual advises. */
export const TARGETS = ['/mnt/backups/shop', '/mnt/shop', 's3://bucket/shop'];

type Sessions = ReadonlyMap<string, { user: string; note?: string }>;

const textOf = (sessions: Sessions) =>
  [...sessions]
    .map(([key, { user, note }]) => `${key}=${user}/${note ?? ''}`)
    .sort()
    .join(' ');

export class Shop {
  readonly site: Site;
  /** Whether automatic backups go to the same target as those of cron. */
  readonly isScheduled: boolean;
  #states: { tso: bigint; sessions: Sessions }[] = [{ tso: 0n, sessions: new Map() }];
  #table!: Awaited<ReturnType<typeof declare>>;
  #values = 0;

  constructor(seed: number, journal: Journal) {
    this.site = new Site(seed, journal);
    this.site.to = this.pick([TARGETS[0]!, ...TARGETS]);
    this.isScheduled = this.site.random.chance(0.3);
  }

  get db() {
    return this.site.production.db!;
  }

  pick<T>(items: readonly T[]) {
    return items[this.site.random.int(items.length)]!;
  }

  drive<T>(work: Promise<T>) {
    return this.site.machine.drive(work);
  }

  async open() {
    const db = await this.site.open(this.site.production, this.isScheduled);
    this.#table = await this.drive(declare(db));
  }

  /** Puts, replaces or deletes one record. */
  async write() {
    const { random, journal } = this.site;
    const sessions = new Map(this.#states.at(-1)!.sessions);
    const [key, user] = [`k${random.int(KEY_COUNT)}`, `u${++this.#values}`];
    const kind = this.pick(sessions.has(key) ? ['put', 'replace', 'delete', 'delete'] : ['put']);
    journal.note(() => `  ${kind} ${key} ${user}`);
    const record = kind === 'put' ? { user, note: user } : { user };
    if (kind === 'delete') sessions.delete(key);
    else sessions.set(key, record);
    const table = this.#table;
    const tso = await (kind === 'delete'
      ? table.delete(key)
      : table[kind as 'put' | 'replace'](key, record));
    this.#states.push({ tso, sessions });
  }

  async deleteAll() {
    for (const key of this.#states.at(-1)!.sessions.keys()) {
      const sessions = new Map(this.#states.at(-1)!.sessions);
      sessions.delete(key);
      this.#states.push({ tso: await this.#table.delete(key), sessions });
    }
  }

  /** Forgets the commits that a restore has not brought back. */
  rewind(tso: bigint) {
    this.#states = this.#states.filter((state) => state.tso <= tso);
  }

  /** Returns how the store in `dir` differs from the source as of `tso`, or null if it does not. */
  async compare(env: Env, dir: string, tso: bigint) {
    await using db = await openEmbedded(dir, { ...OPTIONS, env });
    const found = new Map();
    for await (const { row, values } of (await declare(db)).scan()) found.set(row, values);
    const wanted = textOf(this.#states.findLast((state) => state.tso <= tso)!.sessions);
    return textOf(found) === wanted ? null : `has ${textOf(found)}, not ${wanted}`;
  }

  async expectEqual(env: Env, dir: string, tso: bigint, what: string) {
    const difference = await this.compare(env, dir, tso);
    check(difference === null, `${what} ${difference}`);
  }
}

const declare = (db: StoreConnection) => declareTable(db, SESSIONS);
