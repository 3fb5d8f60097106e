/** Reads rows as of a commit from a table's history, for what the WAL does not say of them. */
import { highOf, lowOf } from '../../base/cell/index.ts';
import { readOneRow } from '../engine/index.ts';
import type { FeedHost, TableState } from '../engine/index.ts';
import { READ_DEFAULT, SnapshotTooOld, normalizeScan } from '../../base/model/index.ts';
import type { Result } from '../../base/model/index.ts';
import type { ChangeCell } from '../../base/model/change.ts';
import { findTtl } from '../../base/mutation/index.ts';
import { physicalMsOf } from '../../storage/tso/index.ts';

const ALL_VERSIONS = 0x7fffffff;

export class PastRows {
  readonly #engine: FeedHost;
  readonly #table: TableState;
  readonly #tso: bigint;

  private constructor(engine: FeedHost, table: TableState, tso: bigint) {
    this.#engine = engine;
    this.#table = table;
    this.#tso = tso;
  }

  /**
   * Returns the table, which may be disabled or dropped by now, as of a durable TSO; null if that
   * history was deleted. The retention is no limit: the feed may reach back further.
   */
  static open(engine: FeedHost, tableId: number, tso: bigint): PastRows | null {
    const { catalog, past } = engine;
    const table =
      catalog.byId(tableId) ?? past.dropped.find(({ table }) => table.id === tableId)?.table;
    if (table === undefined || tso < past.floors.of(tableId)) return null;
    return new PastRows(engine, table, tso);
  }

  /** Returns the visible cells of a row. Throws SnapshotTooOld if history went since `open`. */
  async read(row: Uint8Array, versions: number): Promise<ChangeCell[]> {
    const { reads, past } = this.#engine;
    const table = past.asOf(this.#table, this.#tso);
    const spec = { ...READ_DEFAULT, asOf: this.#tso, versions };
    return this.#cellsOf(row, await reads.getIn(table, table.regionOf(row), row, spec));
  }

  /** Returns a row's markers and puts from a timestamp on, hidden or not. Throws as `read` does. */
  async readRaw(row: Uint8Array, min: bigint): Promise<ChangeCell[]> {
    const { reads, past, env } = this.#engine;
    const asOf = this.#tso;
    const table = past.asOf(this.#table, asOf);
    const range = { start: row, stop: row, stopInclusive: true, timeRange: { min } };
    const spec = normalizeScan({ ...range, raw: true, versions: ALL_VERSIONS, asOf });
    const moment = { high: highOf(asOf), low: lowOf(asOf), nowMs: physicalMsOf(asOf) };
    const scanner = reads.openRegion(table, table.regionOf(row), spec, moment);
    return this.#cellsOf(row, scanner && (await readOneRow(scanner, (ms) => env.timers.sleep(ms))));
  }

  #cellsOf(row: Uint8Array, result: Result | null): ChangeCell[] {
    const { id, name } = this.#table;
    if (PastRows.open(this.#engine, id, this.#tso) === null) {
      throw new SnapshotTooOld(`the history of table ${name} at ${this.#tso} was just deleted`);
    }
    return (result?.cells ?? []).map(({ family, qualifier, type, ts, value, tags }) => ({
      table: name,
      row,
      family,
      qualifier,
      type,
      ts,
      value,
      ttl: findTtl(tags, 0, tags.length),
    }));
  }
}
