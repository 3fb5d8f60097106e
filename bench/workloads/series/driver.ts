/** Takes one store through the turns of the benchmark `series`, in simulated minutes. */
import { hash } from 'node:crypto';
import type { Eventually } from '../applications/store.ts';
import { DAY_MS, HOUR_MS, MINUTE_MS, START_MS, TENANTS } from './fleet.ts';
import { deviceOf, noise, readingsOf, tenantOf } from './fleet.ts';
import type { Reading } from './fleet.ts';
import type { Found, Interval, SeriesStore } from './stores.ts';

interface Read {
  readonly title: string;
  /** The calls of one turn. */
  readonly calls: number;
  /** Further calls repeat the first ones. By default there is one for each tenant. */
  readonly distinct?: number;
  /** `number` is that of a device. Consecutive calls ask for different tenants. */
  readonly call: (
    store: SeriesStore,
    number: number,
    nowMs: number,
  ) => Eventually<Found<Reading | Interval>>;
}

export const READS = {
  chart: {
    title: "a tenant's chart of the last day",
    calls: 10,
    call: (store, number, nowMs) => store.chart(tenantOf(number), nowMs - DAY_MS),
  },
  threshold: {
    title: 'its readings of that day over a threshold',
    calls: 10,
    call: (store, number, nowMs) => store.overThreshold(tenantOf(number), nowMs - DAY_MS),
  },
  latest: {
    title: 'its latest states',
    calls: 200,
    call: (store, number) => store.latestStates(tenantOf(number)),
  },
  hour: {
    title: "a device's last hour",
    calls: 2000,
    distinct: 2000,
    call: (store, number, nowMs) =>
      store.ofDevice(tenantOf(number), deviceOf(number), nowMs - HOUR_MS),
  },
  first: {
    title: "the newest reading of each of a tenant's devices, by `firstOf`",
    calls: 50,
    call: (store, number) => store.firstOfDevices(tenantOf(number)),
  },
} satisfies Record<string, Read>;

export type ReadName = keyof typeof READS;
export type Turn = { readonly minutes: number } | ReadName | 'tidy' | 'close';

export interface Outcome {
  /** The readings that were written, the reads that were made, or the readings that are left. */
  readonly count: number;
  readonly ms: number;
  /** The rows that the distinct reads have returned, and a hash of them. */
  readonly rows: number;
  readonly digest: string;
}

const NOTHING: Outcome = { count: 0, ms: 0, rows: 0, digest: '' };

export class SeriesDriver {
  readonly #store: SeriesStore;
  readonly #devices: number;
  readonly #elapsedMs: () => number;
  #minutes = 0;

  constructor(store: SeriesStore, devices: number, elapsedMs: () => number) {
    this.#store = store;
    this.#devices = devices;
    this.#elapsedMs = elapsedMs;
  }

  /** Returns an outcome that differs between two stores only in `ms`, if they have had the same turns. */
  async take(turn: Turn): Promise<Outcome> {
    if (typeof turn === 'object') return this.#ingest(turn.minutes);
    if (turn === 'tidy') return { ...NOTHING, count: await this.#store.tidy(this.#nowMs()) };
    if (turn !== 'close') return this.#read(READS[turn]);
    await this.#store.close();
    return NOTHING;
  }

  #nowMs(): number {
    return START_MS + this.#minutes * MINUTE_MS;
  }

  async #ingest(minutes: number): Promise<Outcome> {
    const startMs = this.#elapsedMs();
    let count = 0;
    for (let i = 0; i < minutes; i++) {
      const readings = readingsOf(this.#minutes++, this.#devices);
      await this.#store.ingest(readings, this.#nowMs());
      count += readings.length;
    }
    return { ...NOTHING, count, ms: this.#elapsedMs() - startMs };
  }

  /** A minute passes first, so the reads meet new readings and newly expired ones. */
  async #read({ calls, distinct = TENANTS, call }: Read): Promise<Outcome> {
    await this.#ingest(1);
    const [nowMs, first] = [this.#nowMs(), noise(this.#minutes, -3, this.#devices)];
    const results: Found<Reading | Interval>[] = [];
    const startMs = this.#elapsedMs();
    for (let i = 0; i < calls; i++)
      results[i % distinct] = await call(this.#store, (first + STRIDE * i) % this.#devices, nowMs);
    const ms = this.#elapsedMs() - startMs;
    const lines = results.map((found) => found().map(lineOf));
    const digest = hash('sha256', JSON.stringify(lines));
    return { count: calls, ms, rows: lines.flat().length, digest };
  }
}

/** A prime, by which the calls visit all devices in an order that is not that of their keys. */
const STRIDE = 7919;

const lineOf = (row: Reading | Interval): string =>
  Array.isArray(row)
    ? row.join()
    : [row.tenant, row.device, row.at, row.temp, row.humidity, row.battery].join();
