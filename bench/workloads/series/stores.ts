/** The same service on Cellar and on SQLite. */
import type * as Cellar from '../../../src/index.ts';
import type { Eventually } from '../applications/store.ts';
import { HOUR_MS, MINUTE_MS, RETENTION_MS, START_MS, THRESHOLD, noise } from './fleet.ts';
import type { Reading } from './fleet.ts';

/** Converts a read's result to the form that both stores share. It is called outside the timing. */
export type Found<T> = () => T[];
export type Interval = [startMs: number, count: number, sumTenths: number, max: number];

export interface SeriesStore {
  /** Durably stores the readings and states of the minute that ends at `nowMs`. */
  ingest(readings: readonly Reading[], nowMs: number): Eventually<void>;
  chart(tenant: string, sinceMs: number): Eventually<Found<Interval>>;
  overThreshold(tenant: string, sinceMs: number): Eventually<Found<Reading>>;
  latestStates(tenant: string): Eventually<Found<Reading>>;
  ofDevice(tenant: string, device: string, sinceMs: number): Eventually<Found<Reading>>;
  firstOfDevices(tenant: string): Eventually<Found<Reading>>;
  /** Does the periodic work that is due, and returns the number of readings. */
  tidy(nowMs: number): Eventually<number>;
  close(): unknown;
}

const INTERVAL_MS = 5 * MINUTE_MS;
/** A minute's readings are written up to this long after its end. */
const DELAY_MS_MAX = 1000;

/** The stores round a sum differently, but every temperature is a whole number of tenths. */
const tenthsOf = (sum: number): number => Math.round(10 * sum);

type Numbers = Pick<Reading, 'temp' | 'humidity' | 'battery'>;
type Records = readonly { row: readonly unknown[]; values: Numbers }[];

const foundIn =
  (records: Records): Found<Reading> =>
  () =>
    records.map(({ row, values }) => {
      const [tenant, device, at] = row as [string, string, Date];
      return { tenant, device, at: +at, ...values };
    });

async function declareTables(library: typeof Cellar, db: Cellar.StoreConnection) {
  const { codecs, declareTable, orderedKey, required } = library;
  const [double, int] = [required(codecs.double), required(codecs.int)];
  const fields = { temp: double, humidity: double, battery: int };
  const readings = await declareTable(db, {
    name: 'readings',
    key: orderedKey({ tenant: 'text', device: 'text', at: 'date desc' }),
    fields,
    ttl: `${RETENTION_MS / HOUR_MS}h`,
    expiry: 'value',
    compression: 'ZSTD',
  });
  const latest = await declareTable(db, {
    name: 'latest',
    key: orderedKey({ tenant: 'text', device: 'text' }),
    fields: { at: required(codecs.date), ...fields },
  });
  return { readings, latest };
}

/** Returns the service on a store whose `clock` stands at START_MS. */
export async function seriesInCellar(
  library: typeof Cellar,
  db: Cellar.StoreConnection,
  clock: { nowMs(): number; advance(ms: number): void },
): Promise<SeriesStore> {
  const { readings, latest } = await declareTables(library, db);
  const advanceTo = (ms: number): void => clock.advance(ms - clock.nowMs());
  return {
    async ingest(all, nowMs) {
      // Timestamps on the minute would compress better than real ones.
      advanceTo(nowMs + noise((nowMs - START_MS) / MINUTE_MS, -2, DELAY_MS_MAX));
      await Promise.all(
        all.flatMap(({ tenant, device, at: atMs, temp, humidity, battery }) => {
          const at = new Date(atMs);
          return [
            readings.put([tenant, device, at], { temp, humidity, battery }),
            latest.put([tenant, device], { at, temp, humidity, battery }),
          ];
        }),
      );
      // The same minute of the week before has now expired, whatever its delay was.
      advanceTo(nowMs + 2 * DELAY_MS_MAX);
    },
    async chart(tenant, sinceMs) {
      const groups = await readings.aggregate({
        prefix: [tenant],
        where: { at: { gte: new Date(sinceMs) } },
        groupBy: [{ of: 'at', every: '5m' }],
        sum: ['temp'],
        max: ['temp'],
      });
      return () =>
        groups.map(({ group, count, sum, max }) => [
          +group[0],
          count,
          tenthsOf(sum.temp),
          max.temp,
        ]);
    },
    async overThreshold(tenant, sinceMs) {
      const where = { at: { gte: new Date(sinceMs) }, temp: { gt: THRESHOLD } };
      return foundIn(await readings.scan({ prefix: [tenant], where }).toArray());
    },
    async latestStates(tenant) {
      const states = await latest.scan({ prefix: [tenant] }).toArray();
      return () =>
        states.map(({ row, values }) => ({ tenant, device: row[1], ...values, at: +values.at }));
    },
    async ofDevice(tenant, device, sinceMs) {
      const where = { at: { gte: new Date(sinceMs) } };
      return foundIn(await readings.scan({ prefix: [tenant, device], where }).toArray());
    },
    firstOfDevices: async (tenant) =>
      foundIn(await readings.scan({ prefix: [tenant], firstOf: 'device' }).toArray()),
    async tidy() {
      // The store looks for its chores once in a real minute, which is days of this clock.
      await db.admin.maintain();
      return readings.count({ cacheBlocks: false });
    },
    close: () => db.close(),
  };
}

/** The part of better-sqlite3's database that `node:sqlite` has too. */
export interface SqlDatabase {
  exec(text: string): unknown;
  prepare(text: string): {
    run(...values: (string | number)[]): unknown;
    all(...values: (string | number)[]): unknown[];
  };
  close(): void;
}

const COLUMNS = `tenant TEXT NOT NULL, device TEXT NOT NULL, at INTEGER NOT NULL,
  temp REAL NOT NULL, humidity REAL NOT NULL, battery INTEGER NOT NULL`;
/** Seeks to each device's readings, so that SQLite needs no index on the time. */
const OF_TENANT = 'latest l CROSS JOIN readings r USING (tenant, device) WHERE l.tenant = ?';

/** Returns the service on an empty database. */
export function seriesInSqlite(db: SqlDatabase): SeriesStore {
  db.exec(`CREATE TABLE readings (${COLUMNS}, PRIMARY KEY (tenant, device, at DESC)) WITHOUT ROWID;
    CREATE TABLE latest (${COLUMNS}, PRIMARY KEY (tenant, device)) WITHOUT ROWID`);
  const writes = ['readings', 'latest'].map((table) =>
    db.prepare(`REPLACE INTO ${table} VALUES (?, ?, ?, ?, ?, ?)`),
  );
  const sweep = db.prepare(
    'DELETE FROM readings WHERE (tenant, device) IN (SELECT tenant, device FROM latest) AND at < ?',
  );
  const chart = db.prepare(`SELECT r.at / ${INTERVAL_MS} * ${INTERVAL_MS} start, count(*) count,
    sum(r.temp) sum, max(r.temp) max FROM ${OF_TENANT} AND r.at >= ? GROUP BY 1 ORDER BY 1`);
  const select = (text: string) => {
    const statement = db.prepare(text);
    return (...values: (string | number)[]): Found<Reading> => {
      const rows = statement.all(...values) as Reading[];
      return () => rows;
    };
  };
  return {
    ingest(all, nowMs) {
      db.exec('BEGIN');
      for (const { tenant, device, at, temp, humidity, battery } of all)
        for (const write of writes) write.run(tenant, device, at, temp, humidity, battery);
      if (nowMs % HOUR_MS === 0) sweep.run(nowMs - RETENTION_MS);
      db.exec('COMMIT');
    },
    chart(tenant, sinceMs) {
      const rows = chart.all(tenant, sinceMs) as Record<
        'start' | 'count' | 'sum' | 'max',
        number
      >[];
      return () => rows.map(({ start, count, sum, max }) => [start, count, tenthsOf(sum), max]);
    },
    overThreshold: select(`SELECT r.* FROM ${OF_TENANT} AND r.at >= ? AND r.temp > ${THRESHOLD}
      ORDER BY l.device, r.at DESC`),
    latestStates: select('SELECT * FROM latest WHERE tenant = ? ORDER BY device'),
    ofDevice: select(
      'SELECT * FROM readings WHERE tenant = ? AND device = ? AND at >= ? ORDER BY at DESC',
    ),
    firstOfDevices: select(`SELECT r.* FROM ${OF_TENANT} AND r.at =
      (SELECT max(at) FROM readings WHERE tenant = l.tenant AND device = l.device) ORDER BY l.device`),
    tidy(nowMs) {
      sweep.run(nowMs - RETENTION_MS);
      return (db.prepare('SELECT count(*) n FROM readings').all() as { n: number }[])[0]!.n;
    },
    close: () => db.close(),
  };
}
