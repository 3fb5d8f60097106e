/**
 * Validates a file for a bulk load, on a worker. Every block is read and checked. Every cell must
 * belong to the family, have a known type and be in order. The result divides the file by region.
 */
import {
  LATEST_HIGH,
  LATEST_LOW,
  READY,
  TIMESTAMP_SIZE,
  TYPE_DELETE_COLUMN,
  TYPE_DELETE_FAMILY,
  TYPE_PUT,
  WAIT,
  compareBytes,
  compareRanges,
  isStoredType,
  joinHalves,
  toStringBinary,
  u32,
} from '../../../base/cell/index.ts';
import type { CellSource, CellView } from '../../../base/cell/index.ts';
import { UnsupportedFormatException } from '../../../base/codec/index.ts';
import { BlockCache, HFileReader } from '../../../storage/hfile/index.ts';
import type { Env, Job } from '../../../io/index.ts';
import { hasMobReference, ownTagsFault } from '../../../base/mutation/index.ts';

/** Survives structured cloning. */
interface InspectInput {
  readonly path: string;
  /** Where the file came from, for messages. */
  readonly sourcePath: string;
  /** The family has NEW_VERSION_BEHAVIOR. */
  readonly isOrderedByWrites: boolean;
  readonly family: Uint8Array;
  /** The start keys of the table's regions, in order. The first is empty. */
  readonly startKeys: readonly Uint8Array[];
  /** The halves of the time in milliseconds. LATEST_TIMESTAMP cells get at least this time. */
  readonly nowHigh: number;
  readonly nowLow: number;
}

/** The rows of the file that lie in one region. */
interface FilePart {
  readonly regionIndex: number;
  readonly cellCount: number;
  readonly firstRow: Uint8Array;
  readonly lastRow: Uint8Array;
}

export interface Inspection {
  /** Why the file cannot be loaded; null if it can. */
  readonly fault: string | null;
  readonly sizeBytes: number;
  readonly cellCount: number;
  /**
   * The range of explicit timestamps, or null if there are none. A column or family delete marker
   * extends it down to 0.
   */
  readonly minTimestamp: bigint | null;
  readonly maxTimestamp: bigint | null;
  /** Some cells have LATEST_TIMESTAMP. */
  readonly hasLatest: boolean;
  readonly hasTags: boolean;
  readonly parts: readonly FilePart[];
}

/** Returns the inspection as an executor job, which throws CorruptionException and I/O errors. */
export function inspectJob(input: InspectInput): Job<InspectInput, Inspection> {
  return {
    module: import.meta.url,
    name: 'inspect',
    run: inspect,
    input,
    errors: { UnsupportedFormatException },
  };
}

/** The job's entry point on the worker. */
export async function inspect(input: InspectInput, env: Env): Promise<Inspection> {
  await using reader = await HFileReader.open(env.fs, input.path, new BlockCache(1 << 20));
  const source = reader.cursor({ cacheBlocks: false, sequential: true });
  const inspector = new Inspector(input);
  const fault = await walk(source, inspector);
  const { hasTags } = reader.properties;
  return { fault, sizeBytes: reader.sizeBytes, hasTags, ...inspector.findings() };
}

async function walk(source: CellSource, inspector: Inspector): Promise<string | null> {
  let state = source.seekToFirst();
  for (; state === WAIT; state = source.seekToFirst()) await source.load();
  while (state === READY) {
    const fault = inspector.add(source.cell);
    if (fault !== null) return fault;
    state = source.next();
    for (; state === WAIT; state = source.next()) await source.load();
  }
  return null;
}

/** A `FilePart` whose last row is not known yet. */
interface OpenPart {
  readonly regionIndex: number;
  readonly firstRow: Uint8Array;
  cellCount: number;
}

class Inspector {
  readonly #input: InspectInput;
  /** The previous cell's row, qualifier, timestamp and type, concatenated. */
  #last: Buffer = Buffer.alloc(1024);
  #lastRowLength = 0;
  #lastQualifierLength = 0;
  /** The current column began with a LATEST_TIMESTAMP cell. */
  #isAfterLatest = false;
  #cellCount = 0;
  #explicitTimestampCount = 0;
  #hasRangeMarker = false;
  #hasLatest = false;
  #minHigh = 0xffffffff;
  #minLow = 0xffffffff;
  #maxHigh = 0;
  #maxLow = 0;
  #part: OpenPart | null = null;
  readonly #parts: FilePart[] = [];

  constructor(input: InspectInput) {
    this.#input = input;
  }

  /** Checks and counts the cell. Returns why it is invalid, or null. */
  add(cell: CellView): string | null {
    const { block, timestampAt } = cell;
    if (!this.#isOfFamily(cell))
      return this.#describeError(cell, `is of family ${familyText(cell)}`);
    const type = block[timestampAt + TIMESTAMP_SIZE]!;
    if (!isStoredType(type)) return this.#describeError(cell, `has type ${type}`);
    const tagsError = ownTagsFault(block, cell.tagsAt, cell.tagsLength);
    if (tagsError !== null) return this.#describeError(cell, `is malformed: ${tagsError}`);
    this.#refuseUnsupported(cell, type);
    const high = u32(block, timestampAt);
    const low = u32(block, timestampAt + 4);
    if (high > LATEST_HIGH) return this.#describeError(cell, 'has a negative timestamp');
    const isLatest = high === LATEST_HIGH && low === LATEST_LOW;
    const fault = this.#checkOrder(cell, isLatest, high, low);
    if (fault !== null) return this.#describeError(cell, fault);
    this.#cellCount++;
    this.#part!.cellCount++;
    if (type === TYPE_DELETE_COLUMN || type === TYPE_DELETE_FAMILY) this.#hasRangeMarker = true;
    if (isLatest) this.#hasLatest = true;
    else this.#trackTimestamp(high, low);
    this.#saveKey(cell);
    return null;
  }

  #refuseUnsupported(cell: CellView, type: number): void {
    const { sourcePath, isOrderedByWrites } = this.#input;
    if (hasMobReference(cell.block, cell.tagsAt, cell.tagsLength)) {
      throw new UnsupportedFormatException('a MOB reference', sourcePath);
    }
    // A load gives all cells one write number, which would change what such a marker hides.
    if (isOrderedByWrites && type !== TYPE_PUT && cell.writeHigh + cell.writeLow > 0) {
      const feature = 'a delete marker of a store file with NEW_VERSION_BEHAVIOR';
      throw new UnsupportedFormatException(feature, sourcePath);
    }
  }

  #describeError(cell: CellView, what: string): string {
    const { block, rowAt, rowLength, qualifierAt, qualifierLength } = cell;
    const row = toStringBinary(block.subarray(rowAt, rowAt + rowLength));
    const qualifier = toStringBinary(block.subarray(qualifierAt, qualifierAt + qualifierLength));
    return `cell ${this.#cellCount} (row ${row}, qualifier ${qualifier}) ${what}`;
  }

  #isOfFamily(cell: CellView): boolean {
    const { family } = this.#input;
    const at = cell.rowAt + cell.rowLength;
    if (cell.block[at] !== family.length) return false;
    return compareRanges(cell.block, at + 1, family.length, family, 0, family.length) === 0;
  }

  /** Returns why the cell is out of order, or null. Starts a part at each region's first cell. */
  #checkOrder(cell: CellView, isLatest: boolean, high: number, low: number): string | null {
    const { block, rowAt, rowLength, qualifierAt, qualifierLength, timestampAt } = cell;
    const last = this.#last;
    const lastRow = this.#lastRowLength;
    const lastQualifier = this.#lastQualifierLength;
    const isFirst = this.#cellCount === 0;
    let order = isFirst ? 1 : compareRanges(block, rowAt, rowLength, last, 0, lastRow);
    if (order < 0) return 'is before the one before it';
    if (order > 0) {
      this.#startRow(block, rowAt, rowLength);
    } else {
      order = compareRanges(block, qualifierAt, qualifierLength, last, lastRow, lastQualifier);
      if (order < 0) return 'is before the one before it';
    }
    if (order > 0) {
      this.#isAfterLatest = isLatest;
      return null;
    }
    // Timestamp and type both sort descending, so their 9 bytes are compared at once.
    order = compareRanges(block, timestampAt, 9, last, lastRow + lastQualifier, 9);
    if (order > 0) return 'is before the one before it';
    const { nowHigh, nowLow } = this.#input;
    const isBeforeNow = high < nowHigh || (high === nowHigh && low < nowLow);
    if (this.#isAfterLatest && !isLatest && !isBeforeNow) {
      return 'has a future timestamp after a LATEST_TIMESTAMP cell of the same column';
    }
    return null;
  }

  #startRow(block: Uint8Array, rowAt: number, rowLength: number): void {
    const { startKeys } = this.#input;
    let regionIndex = this.#part?.regionIndex ?? 0;
    for (let next = startKeys[regionIndex + 1]; next !== undefined;) {
      if (compareRanges(block, rowAt, rowLength, next, 0, next.length) < 0) break;
      regionIndex++;
      next = startKeys[regionIndex + 1];
    }
    if (this.#part !== null && this.#part.regionIndex === regionIndex) return;
    this.#closePart();
    const firstRow = Uint8Array.prototype.slice.call(block, rowAt, rowAt + rowLength);
    this.#part = { regionIndex, firstRow, cellCount: 0 };
  }

  #closePart(): void {
    if (this.#part === null) return;
    const lastRow = Uint8Array.prototype.slice.call(this.#last, 0, this.#lastRowLength);
    this.#parts.push({ ...this.#part, lastRow });
    this.#part = null;
  }

  #trackTimestamp(high: number, low: number): void {
    this.#explicitTimestampCount++;
    if (high < this.#minHigh || (high === this.#minHigh && low < this.#minLow)) {
      this.#minHigh = high;
      this.#minLow = low;
    }
    if (high > this.#maxHigh || (high === this.#maxHigh && low > this.#maxLow)) {
      this.#maxHigh = high;
      this.#maxLow = low;
    }
  }

  #saveKey(cell: CellView): void {
    const { block, rowAt, rowLength, qualifierAt, qualifierLength, timestampAt } = cell;
    const length = rowLength + qualifierLength + 9;
    if (length > this.#last.length) this.#last = Buffer.alloc(2 * length);
    this.#last.set(block.subarray(rowAt, rowAt + rowLength), 0);
    this.#last.set(block.subarray(qualifierAt, qualifierAt + qualifierLength), rowLength);
    this.#last.set(block.subarray(timestampAt, timestampAt + 9), rowLength + qualifierLength);
    this.#lastRowLength = rowLength;
    this.#lastQualifierLength = qualifierLength;
  }

  findings(): Omit<Inspection, 'fault' | 'sizeBytes' | 'hasTags'> {
    this.#closePart();
    const has = this.#explicitTimestampCount > 0;
    const min = this.#hasRangeMarker ? 0n : joinHalves(this.#minHigh, this.#minLow);
    return {
      cellCount: this.#cellCount,
      minTimestamp: has || this.#hasRangeMarker ? min : null,
      maxTimestamp: has ? joinHalves(this.#maxHigh, this.#maxLow) : null,
      hasLatest: this.#hasLatest,
      parts: this.#parts,
    };
  }
}

function familyText(cell: CellView): string {
  const at = cell.rowAt + cell.rowLength;
  return toStringBinary(cell.block.subarray(at + 1, at + 1 + cell.block[at]!));
}

/** The index of the region that holds `row`, by the regions' start keys. */
export function regionAt(startKeys: readonly Uint8Array[], row: Uint8Array): number {
  let index = 0;
  while (index + 1 < startKeys.length && compareBytes(startKeys[index + 1]!, row) <= 0) index++;
  return index;
}
