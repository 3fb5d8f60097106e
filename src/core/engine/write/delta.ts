/**
 * Increment and append: how a column's new cell follows from its old one (HBase:
 * HRegion#reckonDelta). Every path that increments or appends, the fast paths and transactions
 * too, calls `Delta#apply`. Both classes are reusable and allocate nothing per call.
 */
import {
  BEFORE_LOW,
  LATEST_HIGH,
  LATEST_LOW,
  TIMESTAMP_SIZE,
  TYPE_PUT,
  copyBytes,
  putU32,
  timestampAt,
  toStringBinary,
  u32,
} from '../../../base/cell/index.ts';
import type { CellView } from '../../../base/cell/index.ts';
import { DoNotRetryIOException } from '../../../base/model/index.ts';
import { shownRecord } from '../../../base/model/shown_keys.ts';
import { MUTATE_INCREMENT, ttlOfTags } from '../../../base/mutation/index.ts';
import type { ByteMutation } from '../../../base/mutation/index.ts';
import type { MutationBuffer } from '../../../storage/region/index.ts';
import type { RowTimes } from '../commit/row_times.ts';
import type { ResolvedColumn, TableState } from '../state/table_state.ts';
import { checkCellSize, newCellFields } from './encode_cells.ts';

export const COUNTER_SIZE = 8;
const TWO_32 = 0x100000000;
const EMPTY: Uint8Array = new Uint8Array(0);

/** The newest visible cell of a column, as far as an increment or append needs it. */
export class OldCell {
  /** The value is `block[valueAt, valueAt + valueLength)`. It is not copied. */
  block: Uint8Array = EMPTY;
  valueAt = 0;
  valueLength = 0;
  /** The cell's own TTL; 0 for none. */
  ttlMs = 0;
  /** The minimum timestamp of the new cell. */
  floorHigh = 0;
  floorLow = 0;

  /** Takes value and TTL from a cell, whose bytes must stay valid until `Delta#apply`. */
  setView({ block, valueAt, valueLength, tagsAt, tagsLength }: CellView): this {
    this.block = block;
    this.valueAt = valueAt;
    this.valueLength = valueLength;
    this.ttlMs = ttlOfTags(block, tagsAt, tagsLength);
    return this;
  }

  setValue(value: Uint8Array, ttlMs: number): this {
    this.block = value;
    this.valueAt = 0;
    this.valueLength = value.length;
    this.ttlMs = ttlMs;
    return this;
  }

  /**
   * Makes the new cell sort before one of this timestamp, even if that is ahead of the clock. HBase
   * always takes a later timestamp (HRegion#reckonDelta). Where one version is kept, the row's time
   * will do, because the write number decides.
   */
  setTimestamp(
    rowTimes: RowTimes,
    table: TableState,
    row: Uint8Array,
    column: ResolvedColumn,
    high: number,
    low: number,
  ): this {
    const { versions } = table.families[column.familyIndex]!.settings;
    const mayShare = versions === 1 && !rowTimes.isAhead(table.id, row, high * TWO_32 + low);
    // Do not overflow into LATEST or a negative timestamp, which the WAL reader treats as
    // corruption.
    const isLast = high === LATEST_HIGH && low >= BEFORE_LOW;
    const floorLow = low + (mayShare || isLast ? 0 : 1);
    this.floorHigh = high + (floorLow > 0xffffffff ? 1 : 0);
    this.floorLow = floorLow >>> 0;
    return this;
  }
}

/** The amount to add to one column, or the bytes to append to it. */
export class Delta {
  readonly #cell = newCellFields();
  #isIncrement = true;
  #isExact = false;
  #block: Uint8Array = EMPTY;
  #valueAt = 0;
  #valueLength = 0;
  #timestampHigh: number = LATEST_HIGH;
  #timestampLow: number = LATEST_LOW;
  #type: number = TYPE_PUT;
  #ttlMs = 0;
  #erases = false;

  /** Sets the delta from the KeyValue at `at` among the cells of an increment or append. */
  setKeyValue(mutation: ByteMutation, at: number): this {
    const { cells } = mutation;
    const stampAt = timestampAt(cells, at);
    this.#isIncrement = mutation.type === MUTATE_INCREMENT;
    this.#isExact = mutation.isExact === true;
    this.#block = cells;
    this.#valueAt = stampAt + 9;
    this.#valueLength = u32(cells, at + 4);
    this.#timestampHigh = u32(cells, stampAt);
    this.#timestampLow = u32(cells, stampAt + 4);
    this.#type = cells[stampAt + TIMESTAMP_SIZE]!;
    const tagsAt = this.#valueAt + this.#valueLength + 2;
    this.#ttlMs = mutation.ttlMs || ttlOfTags(cells, tagsAt, at + u32(cells, at - 4) - tagsAt);
    this.#erases = mutation.erases === true;
    return this;
  }

  /** Sets the delta to an increment by a safe integer, encoded into the 8 bytes of `scratch`. */
  setAmount(amount: number, scratch: Uint8Array, isExact: boolean): this {
    putU32(scratch, 0, Math.floor(amount / TWO_32) >>> 0);
    putU32(scratch, 4, amount >>> 0);
    this.#isIncrement = true;
    this.#isExact = isExact;
    this.#block = scratch;
    this.#valueAt = 0;
    this.#valueLength = COUNTER_SIZE;
    this.#timestampHigh = LATEST_HIGH;
    this.#timestampLow = LATEST_LOW;
    this.#type = TYPE_PUT;
    this.#ttlMs = 0;
    this.#erases = false;
    return this;
  }

  /**
   * Adds the column's new cell to the buffer and returns the offset of its value.
   *
   * Without an old cell the delta is stored as it is. With one, the new cell is a put at the
   * commit's time or at the old cell's minimum timestamp, whichever is later: the delta's own
   * timestamp could sort it after the old cell. It keeps the old cell's TTL unless the delta has
   * one. Throws DoNotRetryIOException for a counter that is not 8 bytes, an exact sum that does not
   * fit them, or a cell over the limit.
   */
  apply(
    buffer: MutationBuffer,
    table: TableState,
    row: Uint8Array,
    column: ResolvedColumn,
    old: OldCell | null,
  ): number {
    if (this.#isIncrement) {
      checkCounter(this.#valueLength);
      if (old !== null) checkCounter(old.valueLength);
    }
    const kept = old === null || this.#isIncrement ? 0 : old.valueLength;
    const cell = this.#cell;
    cell.familyIndex = column.familyIndex;
    cell.row = row;
    cell.family = column.familyBytes;
    cell.qualifier = column.qualifier;
    cell.valueLength = kept + this.#valueLength;
    cell.timestampHigh = old === null ? this.#timestampHigh : LATEST_HIGH;
    cell.timestampLow = old === null ? this.#timestampLow : LATEST_LOW;
    cell.type = old === null ? this.#type : TYPE_PUT;
    cell.ttlMs = this.#ttlMs || (old === null ? 0 : old.ttlMs);
    cell.floorHigh = old === null ? 0 : old.floorHigh;
    cell.floorLow = old === null ? 0 : old.floorLow;
    checkCellSize(table, cell);
    if (cell.ttlMs !== this.#ttlMs) (buffer.inheritedTtls ??= new Set()).add(buffer.count);
    if (this.#erases) (buffer.erasing ??= []).push(buffer.count);
    const at = buffer.add(cell);
    if (this.#isExact && !buffer.isLatest(buffer.count - 1))
      (buffer.dated ??= []).push(buffer.count - 1);
    copyBytes(this.#block, this.#valueAt, buffer.buf, at + kept, this.#valueLength);
    if (old === null) return at;
    if (!this.#isIncrement) copyBytes(old.block, old.valueAt, buffer.buf, at, kept);
    else if (!addCounter(buffer.buf, at, old.block, old.valueAt) && this.#isExact)
      throw overflow(table, row, column);
    return at;
  }
}

function checkCounter(length: number): void {
  if (length === COUNTER_SIZE) return;
  throw new DoNotRetryIOException(`Field is not a long, it's ${length} bytes wide`);
}

const overflow = (table: TableState, row: Uint8Array, { qualifier }: ResolvedColumn): Error =>
  new DoNotRetryIOException(
    `Cannot increment ${toStringBinary(qualifier)} of record ${shownRecord(table, row)}: the sum does not fit a signed 64-bit number. Count in a larger unit`,
    { table: table.name },
  );

/**
 * Adds the 64-bit number at `otherAt` of `other` to the one at `at`. Returns false if the sum has
 * wrapped around, as it does in Java.
 */
export function addCounter(
  buf: Uint8Array,
  at: number,
  other: Uint8Array,
  otherAt: number,
): boolean {
  const low = u32(buf, at + 4) + u32(other, otherAt + 4);
  const high = (u32(buf, at) | 0) + (u32(other, otherAt) | 0) + (low > 0xffffffff ? 1 : 0);
  putU32(buf, at, high >>> 0);
  putU32(buf, at + 4, low >>> 0);
  return high === (high | 0);
}
