/**
 * Decides which store files a read can skip without opening them, from each file's key range, time
 * range and minimum write number in the manifest. HBase: StoreFileReader#passesTimerangeFilter,
 * passesKeyRangeFilter.
 *
 * A file with a column or family marker has the minimum timestamp 0, and a version marker has the
 * timestamp of the put that it hides. A read therefore never skips a marker that it needs. Cells
 * past the family's TTL count as absent, markers included, unless MIN_VERSIONS is set or the read
 * is raw.
 */
import { NO_BYTES, compareBytes, joinHalves } from '../../base/cell/index.ts';
import { ALL_TIME, TSO_LOGICAL_BITS } from '../../base/model/index.ts';
import type { FamilySettings, SourceRuledOut, TimeRangeSpec } from '../../base/model/index.ts';
import { oldestUnexpired } from './scan/time_checks.ts';
import type { StoreFileInfo } from './store_file_info.ts';

/** Reusable: set for each read, then asked for each file. */
export class FileWindow {
  #range: TimeRangeSpec = ALL_TIME;
  /** Files whose newest cell is older are expired; `high` -1: none are. */
  #oldestHigh = -1;
  #oldestLow = 0;
  #from: Uint8Array = NO_BYTES;
  #to: Uint8Array = NO_BYTES;
  /** For reads of one row: the columns asked for, in byte order; null for the whole family. */
  qualifiers: readonly Uint8Array[] | null = null;
  /** See `ExportScanOptions`. */
  changedFrom: bigint | undefined = undefined;
  #readHigh = 0xffffffff;
  #readLow = 0xffffffff;

  /** Sets the read's time range, and the TTL cutoff as of `nowMs`. */
  setTimes(settings: FamilySettings, timeRange: TimeRangeSpec, raw: boolean, nowMs: number): void {
    // With NEW_VERSION_BEHAVIOR, versions outside the time range count towards VERSIONS too.
    this.#range = settings.newVersionBehavior ? ALL_TIME : timeRange;
    this.#oldestHigh = -1;
    if (raw || settings.minVersions > 0) return;
    const oldest = oldestUnexpired(settings, nowMs);
    this.#oldestHigh = oldest.high;
    this.#oldestLow = oldest.low;
  }

  /** Rows [from, to) and the read point in halves, for scans. Empty bounds are open. */
  setRows(from: Uint8Array, to: Uint8Array, readHigh: number, readLow: number): void {
    this.#from = from;
    this.#to = to;
    this.#readHigh = readHigh;
    this.#readLow = readLow;
  }

  /** Returns whether the read's rows lie within the part of the file that belongs to the region. */
  liesWithin({ fromRow, toRow }: StoreFileInfo): boolean {
    if (compareBytes(this.#from, fromRow) < 0) return false;
    return toRow.length === 0 || (this.#to.length > 0 && compareBytes(this.#to, toRow) <= 0);
  }

  /** Returns why the file's timestamps rule it out, or null if they do not. */
  refusesTimes(file: StoreFileInfo): SourceRuledOut | null {
    const { maxTimestampHigh: maxHigh, maxTimestampLow: maxLow } = file;
    const isExpired =
      maxHigh < this.#oldestHigh || (maxHigh === this.#oldestHigh && maxLow < this.#oldestLow);
    if (isExpired) return 'TTL';
    const range = this.#range;
    if (range.isAllTime) return null;
    if (maxHigh < range.minHigh || (maxHigh === range.minHigh && maxLow < range.minLow)) {
      return 'time range';
    }
    const { minTimestampHigh: minHigh, minTimestampLow: minLow } = file;
    const isBefore =
      minHigh < range.maxHigh || (minHigh === range.maxHigh && minLow < range.maxLow);
    return isBefore ? null : 'time range';
  }

  /** Why the file has nothing for the read; null: it may have something. */
  refuses(file: StoreFileInfo): SourceRuledOut | null {
    const { firstRow, lastRow, minWriteHigh, minWriteLow } = file;
    if (firstRow === null || lastRow === null) return 'empty';
    const isLater =
      minWriteHigh > this.#readHigh ||
      (minWriteHigh === this.#readHigh && minWriteLow > this.#readLow);
    if (isLater || this.#isUnchanged(file)) return 'write number';
    if (compareBytes(lastRow, this.#from) < 0) return 'key range';
    if (this.#to.length > 0 && compareBytes(firstRow, this.#to) >= 0) return 'key range';
    return this.refusesTimes(file);
  }

  #isUnchanged(file: StoreFileInfo): boolean {
    const tso = this.changedFrom;
    if (tso === undefined || file.maxWriteHigh === undefined) return false;
    const timestamp = joinHalves(file.maxTimestampHigh, file.maxTimestampLow);
    return (
      joinHalves(file.maxWriteHigh, file.maxWriteLow ?? 0) < tso &&
      timestamp << TSO_LOGICAL_BITS < tso
    );
  }
}
