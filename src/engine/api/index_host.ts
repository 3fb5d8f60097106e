/** The engine's side of `IndexHost`. */
import { toScan, PagedScanner } from '../../front/index.ts';
import { NO_BYTES } from '../../cell/index.ts';
import { READ_DEFAULT, normalizeRead } from '../../model/index.ts';
import type { FillStep, ReadOptions, Result, ScanOptions, SteadyReads } from '../../model/index.ts';
import { ASYNC_WAL } from '../../mutation/index.ts';
import type { ReadMoment } from '../../region/index.ts';
import { NATIVE_TIMING } from '../commit/row_times.ts';
import { drive } from '../read/steps.ts';
import type { RegionServer } from '../region_server.ts';
import type { PastHold } from '../state/pins.ts';
import type { MaintainedIndex } from '../state/table_indexes.ts';
import type { TableState } from '../state/table_state.ts';
import { seeTable } from '../write/locked_commit.ts';
import type { WritePlan } from '../write/locked_commit.ts';
import { EmbeddedScanner } from './scanner.ts';

/** The rows that one commit of a build locks. Writers of those rows wait for some milliseconds. */
const FILL_ROWS = 125;
const FILL_BYTES = 256 * 1024;
const REST_MS_MAX = 50;

export class ReadPointReads implements SteadyReads {
  readonly #engine: RegionServer;
  readonly #table: TableState;
  readonly #moment: ReadMoment;
  readonly #hold: PastHold;

  /** Throws as `Catalog#enabled` does. */
  constructor(engine: RegionServer, name: string) {
    engine.checkOpen();
    const { catalog, readPoint, reads } = engine;
    this.#engine = engine;
    this.#table = catalog.enabled(name);
    this.#moment = { high: readPoint.high, low: readPoint.low, nowMs: reads.clock.followedMs() };
    this.#hold = reads.hold(this.#moment);
  }

  getMany(rows: readonly Uint8Array[], options: ReadOptions): ReturnType<SteadyReads['getMany']> {
    const { reads, past } = this.#engine;
    const [table, spec] = [this.#table, normalizeRead(options)];
    this.#engine.checkOpen();
    // Records are decoded where they lie. The methods that read an entry would first copy it.
    const form = table.holdsEntries(spec.families?.[0]?.family ?? '') ? 'encoded' : 'borrowed';
    const found = rows.map((row) => {
      const seen = past.seenAt(table, table.regionOf(row), this.#hold.tso);
      return reads.getIn(seen.table, seen.region, row, spec, this.#moment, form);
    });
    const isAtHand = !found.some((one) => one instanceof Promise);
    return isAtHand ? (found as (Result | null)[]) : Promise.all(found.map(async (one) => one));
  }

  /** Renews the hold. A long read has a scan before each `getMany`. */
  scan(options: ScanOptions): Promise<Result[]> {
    const request = toScan(options);
    this.#engine.reads.renewHold(this.#table, this.#hold);
    const pages = new EmbeddedScanner(this.#engine, this.#table.name, request);
    pages.withResults('encoded').beginAt(this.#moment, this.#table);
    return new PagedScanner(pages, request.spec).toArray();
  }

  release(): void {
    this.#hold.release();
  }
}

/** Implements `IndexHost#fillIndex`. Any number of callers may take turns, or overlap. */
export async function fillIndex(
  engine: RegionServer,
  name: string,
  family: string,
): Promise<FillStep | null> {
  const table = engine.catalog.find(name);
  const indexNow = (): MaintainedIndex | undefined =>
    table?.current.droppedTso === null
      ? table.current.indexes?.all.find(({ entries }) => entries.index.family === family)
      : undefined;
  const index = indexNow();
  if (table === undefined || index === undefined) return null;
  if (index.entries.index.state === 'ready') return { rows: 0, isDone: true };
  const { clock, timers } = engine.env;
  const [startMs, commitsBefore] = [clock.monotonicMs(), engine.queue.commits];
  const keys = await nextKeys(engine, table, index);
  if (keys.length === 0) {
    await engine.schema.markIndexReady(table, family);
    return { rows: 0, isDone: indexNow()?.entries.index.state === 'ready' };
  }
  const plan = (): WritePlan<void> => {
    const current = indexNow();
    engine.catalog.enabled(name);
    return {
      tables: [seeTable(table)],
      rows: keys.map((row) => ({ table, region: table.regionOf(row), row })),
      // No prepared transaction has cells of an indexed family.
      ownsIntents: true,
      fill: current && { table, index: current, keys },
      prepare: () => [],
      commit(parts) {
        const options = { durability: ASYNC_WAL, nonce: null, label: null, timing: NATIVE_TIMING };
        if (parts.length > 0) engine.queue.commitParts(parts, options);
      },
    };
  };
  await engine.rows.commitAfterQueued(plan);
  const restMs = Math.min(clock.monotonicMs() - startMs, REST_MS_MAX);
  await engine.readPoint.whenAllApplied();
  // While others write, the build leaves them half of the thread's time.
  await timers.sleep(0);
  if (engine.queue.commits > commitsBefore + 1) await timers.sleep(restMs);
  return { rows: keys.length, isDone: false };
}

/** Returns the keys after the saved position. A record that is written later gets its entry then. */
async function nextKeys(
  engine: RegionServer,
  table: TableState,
  { entries, spec }: MaintainedIndex,
): Promise<Uint8Array[]> {
  const { positionRow: row, columns } = entries;
  const saved = await drive(engine.reads.appliedRow(table, table.regionOf(row), row, spec));
  // The commits from before the index began must be visible.
  await engine.reads.moment({ ...READ_DEFAULT, asOf: table.describedTso }, undefined);
  const request = toScan({
    start: saved?.cells[0]!.value ?? NO_BYTES,
    startInclusive: false,
    columns: columns.map(({ name }) => name),
    maxResultSizeBytes: FILL_BYTES,
  });
  const scanner = new PagedScanner(new EmbeddedScanner(engine, table.name, request), request.spec);
  try {
    return (await scanner.nextBatch(FILL_ROWS)).map((result) => result.row);
  } finally {
    await scanner.close();
  }
}
