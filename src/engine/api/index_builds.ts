/** The steps that build an index, or rebuild it in place. Any number of callers may overlap. */
import { toScan, PagedScanner } from '../../front/index.ts';
import { NO_BYTES } from '../../cell/index.ts';
import { READ_DEFAULT } from '../../model/index.ts';
import type { Duplicate, FillStep, RefreshPosition, RefreshStep } from '../../model/index.ts';
import type { IndexEntries, Result } from '../../model/index.ts';
import { ASYNC_WAL } from '../../mutation/index.ts';
import { NATIVE_TIMING } from '../commit/row_times.ts';
import { drive } from '../read/steps.ts';
import type { RegionServer } from '../region_server.ts';
import type { MaintainedIndex } from '../state/table_indexes.ts';
import type { TableState } from '../state/table_state.ts';
import type { Fill } from '../write/index_writer.ts';
import { seeTable } from '../write/locked_commit.ts';
import type { WritePlan } from '../write/locked_commit.ts';
import { EmbeddedScanner } from './scanner.ts';

/** The rows that one commit of a build locks. Writers of those rows wait for some milliseconds. */
const FILL_ROWS = 125;
const FILL_BYTES = 256 * 1024;
const REST_MS_MAX = 50;

/** Implements `IndexHost#fillIndex`. A record that is written meanwhile gets its entry then. */
export async function fillIndex(
  engine: RegionServer,
  name: string,
  family: string,
): Promise<FillStep | null> {
  const table = engine.catalog.find(name);
  const index = table && findIndex(table, family);
  if (table === undefined || index === undefined) return null;
  const { entries, spec } = index;
  if (entries.index.state === 'ready') return { rows: 0, isDone: true };
  const [step, row] = [new BuildStep(engine, table, entries), entries.positionRow];
  const saved = await drive(engine.reads.appliedRow(table, table.regionOf(row), row, spec));
  const records = await step.read({ among: 'records', after: saved?.cells[0]!.value ?? NO_BYTES });
  if (records.length === 0) {
    await engine.schema.markIndexReady(table, family);
    return { rows: 0, isDone: findIndex(table, family)?.entries.index.state === 'ready' };
  }
  await step.commit({ keys: records.map((record) => record.row) });
  return { rows: records.length, isDone: false };
}

/** Implements `IndexHost#refreshIndex`. */
export async function refreshIndex(
  engine: RegionServer,
  name: string,
  family: string,
  from: RefreshPosition | null,
): Promise<RefreshStep | null> {
  const table = engine.catalog.find(name);
  const entries = table && findIndex(table, family)?.entries;
  if (table === undefined || entries === undefined) return null;
  const step = new BuildStep(engine, table, entries);
  const { among = 'records', after = NO_BYTES } = from ?? {};
  const found = await step.read({ among, after });
  const duplicates: Duplicate[] = [];
  if (found.length === 0) {
    await engine.sync();
    return {
      rows: 0,
      duplicates,
      next: among === 'records' ? { among: 'entries', after: NO_BYTES } : null,
    };
  }
  if (among === 'records') await step.commit({ keys: found.map(({ row }) => row), duplicates });
  else {
    const cells = found.flatMap((entry) => entry.cells);
    await step.commit({
      keys: cells.map(({ value }) => value),
      entryRows: cells.map(({ row }) => row),
    });
  }
  const rows = among === 'records' ? found.length : 0;
  return { rows, duplicates, next: { among, after: found.at(-1)!.row } };
}

const findIndex = ({ current }: TableState, family: string): MaintainedIndex | undefined =>
  current.droppedTso === null
    ? current.indexes?.all.find(({ entries }) => entries.index.family === family)
    : undefined;

class BuildStep {
  readonly #engine: RegionServer;
  readonly #table: TableState;
  readonly #entries: IndexEntries;
  readonly #startMs: number;
  readonly #commitsBefore: number;

  constructor(engine: RegionServer, table: TableState, entries: IndexEntries) {
    this.#engine = engine;
    this.#table = table;
    this.#entries = entries;
    this.#startMs = engine.env.clock.monotonicMs();
    this.#commitsBefore = engine.queue.commits;
  }

  /** Returns the next rows, or none at the end. */
  async read({ among, after }: RefreshPosition): Promise<Result[]> {
    const [engine, table, entries] = [this.#engine, this.#table, this.#entries];
    // The commits from before the index began must be visible.
    await engine.reads.moment({ ...READ_DEFAULT, asOf: table.describedTso }, undefined);
    // Only the entries of a ready index can be scanned.
    if (among === 'entries' && entries.index.state !== 'ready') return [];
    const request = toScan({
      ...(among === 'records'
        ? { columns: entries.columns.map(({ name }) => name) }
        : { ...entries.read, prefix: entries.startOf([]) }),
      start: after,
      startInclusive: false,
      maxResultSizeBytes: FILL_BYTES,
    });
    const scanner = new PagedScanner(
      new EmbeddedScanner(engine, table.name, request),
      request.spec,
    );
    try {
      return await scanner.nextBatch(FILL_ROWS);
    } finally {
      await scanner.close();
    }
  }

  async commit(work: Omit<Fill, 'table' | 'index'>): Promise<void> {
    const [engine, table] = [this.#engine, this.#table];
    const plan = (): WritePlan<void> => {
      const index = findIndex(table, this.#entries.index.family);
      engine.catalog.enabled(table.name);
      return {
        tables: [seeTable(table)],
        rows: work.keys.map((row) => ({ table, region: table.regionOf(row), row })),
        // No prepared transaction has cells of an indexed family.
        ownsIntents: true,
        fill: index && { ...work, table, index },
        prepare: () => [],
        commit(parts) {
          const options = {
            durability: ASYNC_WAL,
            nonce: null,
            label: null,
            timing: NATIVE_TIMING,
          };
          if (parts.length > 0) engine.queue.commitParts(parts, options);
        },
      };
    };
    await engine.rows.commitAfterQueued(plan);
    const { clock, timers } = engine.env;
    const restMs = Math.min(clock.monotonicMs() - this.#startMs, REST_MS_MAX);
    await engine.readPoint.whenAllApplied();
    // While others write, the build leaves them half of the thread's time.
    await timers.sleep(0);
    if (engine.queue.commits > this.#commitsBefore + 1) await timers.sleep(restMs);
  }
}
