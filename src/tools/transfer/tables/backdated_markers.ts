/**
 * A replace dates its delete at the cells that it removes, so that marker falls into a time range that
 * was exported earlier. A copy would keep the removed fields, and their unique values. An incremental
 * raw export of a declared table therefore also has the markers that were committed within its range.
 */
import { TIMESTAMP_SIZE, TYPE_PUT, timestampAt, u32, u64 } from '../../../base/cell/index.ts';
import { EmbeddedConnection } from '../../../core/engine/index.ts';
import {
  PACKED_CELL_HEADER,
  Result,
  isOnHBase,
  readSavedTypes,
} from '../../../base/model/index.ts';
import type { PortableConnection, ScanOptions, TableSchema } from '../../../base/model/index.ts';
import { composeTso, physicalMsOf } from '../../../storage/tso/index.ts';
import type { ExportMoment, TimeBounds } from './export_moment.ts';

export class BackdatedMarkers {
  /** The wider range to scan. */
  readonly timeRange: TimeBounds;
  readonly #wanted: TimeBounds;
  /** The last cells kept of an unfinished row. Whether they end it is not yet known. */
  #held: Uint8Array[] = [];

  /** Returns null if the scan needs no such markers, or cannot have them. */
  static of(
    store: PortableConnection,
    table: TableSchema,
    { raw, filter }: ScanOptions,
    moment: ExportMoment,
  ): BackdatedMarkers | null {
    const wanted = moment.scan.timeRange;
    // A filter would see the older cells too, and Apache HBase does not say when a cell was written.
    if (wanted === undefined || raw !== true || filter !== undefined || isOnHBase(store))
      return null;
    if (wanted.min >= wanted.max || !readSavedTypes(table).isDeclared) return null;
    const live =
      store instanceof EmbeddedConnection ? store.engine.catalog.find(table.name) : undefined;
    const isKnown = live !== undefined && live.describedTso <= moment.tso;
    const min = isKnown ? live.oldestTimestampSince(composeTso(Number(wanted.min), 0)) : 0n;
    return min < wanted.min ? new BackdatedMarkers(wanted, min) : null;
  }

  private constructor(wanted: TimeBounds, min: bigint) {
    this.#wanted = wanted;
    this.timeRange = { min, max: wanted.max };
  }

  /** Returns what to export of the scan's next results, which are none at its end. */
  select(results: readonly Result[]): Result[] {
    const selected: Result[] = [];
    const release = (isPartial: boolean): void => {
      const cells = this.#held.splice(0);
      if (cells.length === 0) return;
      const packed = Buffer.concat(cells);
      selected.push(new Result(packed, 0, packed.length, cells.length, isPartial));
    };
    for (const { packed, partial } of results) {
      const cells = this.#wantedIn(packed);
      if (cells.length > 0) {
        release(true);
        this.#held = cells;
      }
      if (!partial) release(false);
    }
    if (results.length === 0) release(false);
    return selected;
  }

  #wantedIn(packed: Uint8Array): Uint8Array[] {
    const { min, max } = this.#wanted;
    const cells: Uint8Array[] = [];
    for (let at = 0, end; at < packed.length; at = end) {
      end = at + PACKED_CELL_HEADER + u32(packed, at);
      const tsAt = timestampAt(packed, at + PACKED_CELL_HEADER);
      if (u64(packed, tsAt) < min) {
        if (packed[tsAt + TIMESTAMP_SIZE] === TYPE_PUT) continue;
        const commitMs = physicalMsOf(u64(packed, at + 4));
        if (commitMs < min || commitMs >= max) continue;
      }
      cells.push(packed.subarray(at, end));
    }
    return cells;
  }
}
