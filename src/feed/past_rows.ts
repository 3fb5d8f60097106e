/** Reads rows as of a commit from a table's history, for what the WAL does not say of them. */
import type { FeedHost, TableState } from '../engine/index.ts';
import { READ_DEFAULT, SnapshotTooOld } from '../model/index.ts';
import type { ChangeCell } from '../model/change.ts';
import { findTtl } from '../mutation/index.ts';

export class PastRows {
  readonly #server: FeedHost;
  readonly #table: TableState;
  readonly #tso: bigint;

  private constructor(server: FeedHost, table: TableState, tso: bigint) {
    this.#server = server;
    this.#table = table;
    this.#tso = tso;
  }

  /**
   * Returns the table, which may be disabled or dropped by now, as of a durable TSO; null if that
   * history was deleted. The retention is no limit: the feed may reach back further.
   */
  static open(server: FeedHost, tableId: number, tso: bigint): PastRows | null {
    const { catalog, past } = server;
    const table =
      catalog.byId(tableId) ?? past.dropped.find(({ table }) => table.id === tableId)?.table;
    if (table === undefined || tso < past.floors.of(tableId)) return null;
    return new PastRows(server, table, tso);
  }

  /** Returns the visible cells of a row. Throws SnapshotTooOld if history went since `open`. */
  async read(row: Uint8Array, versions: number): Promise<ChangeCell[]> {
    const { reads, past } = this.#server;
    const { id, name } = this.#table;
    const table = past.asOf(this.#table, this.#tso);
    const spec = { ...READ_DEFAULT, asOf: this.#tso, versions };
    const result = await reads.getIn(table, table.regionOf(row), row, spec);
    if (PastRows.open(this.#server, id, this.#tso) === null) {
      throw new SnapshotTooOld(`the history of table ${name} at ${this.#tso} was just deleted`);
    }
    return (result?.cells ?? []).map(({ family, qualifier, ts, value, tags }) => ({
      table: name,
      row,
      family,
      qualifier,
      type: 'Put',
      ts,
      value,
      ttl: findTtl(tags, 0, tags.length),
    }));
  }
}
