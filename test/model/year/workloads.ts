/** Applications whose live data stays the same size, each with a model of its rows. */
import { createHash } from 'node:crypto';
import type { StoreConnection } from '../../../src/embedded/index.ts';
import type { SeededRandom } from '../../../src/io/index.ts';

export const DAY = 86_400_000;
const ROWS = 8;
export const VALUE_BYTES = 2000;
/** The larger workloads have several regions. */
const REGION_BYTES = 96 * 1024;
/** No TTL ends near a daily check, because the store's time may lead the clock after a kill. */
const lasting = (days: number) => days * DAY + DAY / 2;

/** By table and row. */
export type Model = Map<string, Map<string, { value: string; untilMs: number }>>;

export interface Day {
  readonly db: StoreConnection;
  readonly model: Model;
  /** The rows of `t` that were deleted, with the times, since the last compaction that writes caused. */
  readonly deleted: Map<string, number>;
  readonly random: SeededRandom;
  /** Counts the days with work. */
  readonly n: number;
  readonly nowMs: number;
}

/** Keys are spread evenly, because regions that have become empty are not merged. */
const keys = (prefix: unknown) =>
  Array.from({ length: ROWS }, (_, i) =>
    createHash('md5')
      .update(`${String(prefix)}-${i}`)
      .digest('hex'),
  );

async function create({ db, model }: Day, name: string, family: object = {}) {
  if (model.has(name)) return;
  const configuration = { 'hbase.table.sanity.checks': 'false' };
  const families = [{ name: 'f', ...family }];
  await db.admin.createTable({ name, families, MAX_FILESIZE: REGION_BYTES, configuration });
  model.set(name, new Map());
}

function newValues({ model, random, nowMs }: Day, table: string, row: string, ttl = Infinity) {
  const value = String(random.int(2 ** 30)).padEnd(VALUE_BYTES, '.');
  model.get(table)!.set(row, { value, untilMs: nowMs + ttl });
  return { 'f:q': value };
}

const putAll = (day: Day, table: string, rows: string[], ttl?: number, options = {}) =>
  Promise.all(
    rows.map((row) => day.db.table(table).put(row, newValues(day, table, row, ttl), options)),
  );

async function deleteAll(day: Day, rows: string[]) {
  const done = rows.filter((row) => day.model.get('t')!.delete(row));
  await Promise.all(done.map((row) => day.db.table('t').delete(row)));
  for (const row of done) day.deleted.set(row, day.nowMs);
  // A retry delivers a put again, days after its row's delete.
  for (const [row, deletedMs] of day.deleted) {
    if (day.nowMs - deletedMs >= 7 * DAY) day.deleted.delete(row);
    else if (day.random.int(20) === 0)
      await day.db.table('t').put(row, { 'f:q': 'late' }, { ts: deletedMs - DAY });
  }
}

/** The most days of rows that each workload has alive. */
const LIVE_DAYS: Record<string, number> = {
  sessions: 5,
  queue: 11,
  series: 10,
  rewrites: 3,
  rotation: 7,
  labels: 8,
  silence: 5,
};
export const liveBytesOf = (workload: string) => LIVE_DAYS[workload]! * ROWS * VALUE_BYTES;

export const WORKLOADS: Record<string, (day: Day) => Promise<unknown>> = {
  async sessions(day) {
    await create(day, 't');
    const ttl = lasting(day.random.int(5));
    await putAll(day, 't', keys(day.n), ttl, { ttl });
  },
  async queue(day) {
    await create(day, 't');
    await putAll(day, 't', keys(day.n));
    await deleteAll(day, keys(day.n - 10));
  },
  async series(day) {
    await create(day, 't', { ttl: lasting(9) / 1000 });
    await putAll(day, 't', keys(day.nowMs), lasting(9));
  },
  async rewrites(day) {
    await create(day, 't');
    // Its files are of like size, so a merge takes them all, and could purge the markers.
    await putAll(day, 't', [...keys(day.random.int(3)).slice(1), `job${day.n}`]);
    await deleteAll(day, [`job${day.n - 3}`]);
  },
  async rotation(day) {
    const number = Math.floor(day.n / 2);
    await create(day, `t${number}`);
    await putAll(day, `t${number}`, keys(day.n));
    if (!day.model.delete(`t${number - 3}`)) return;
    await day.db.admin.disableTable(`t${number - 3}`);
    await day.db.admin.dropTable(`t${number - 3}`);
  },
  async labels(day) {
    await create(day, 't');
    const txn = day.db.transaction({ label: `load-${day.n}` });
    await txn.begin();
    const rows = keys(day.n % 8);
    await txn.load(rows.map((put) => ({ table: 't', put, values: newValues(day, 't', put) })));
    await txn.prepare();
    await txn.commit();
  },
  async silence(day) {
    await create(day, 't');
    if (day.n < 5) await putAll(day, 't', keys(day.n));
  },
};
