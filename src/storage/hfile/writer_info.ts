/** The statistics that a writer collects, and the file info built from them (properties.ts). */
import {
  KEY_AT,
  TIMESTAMP_SIZE,
  TYPE_PUT,
  joinHalves,
  putU32,
  putU64,
  u32,
} from '../../base/cell/index.ts';
import type { CellView, SortedEdit } from '../../base/cell/index.ts';
import type { BloomType } from './bloom.ts';
import type { EncodingName } from './block_decoding.ts';
import { ColumnSet } from './column_set.ts';
import {
  INFO_AVG_KEY_LEN,
  INFO_AVG_VALUE_LEN,
  INFO_BLOOM_PARAM,
  INFO_BLOOM_TYPE,
  INFO_COMPACTION_EVENT,
  INFO_CREATE_TIME_TS,
  INFO_DELETE_FAMILY_COUNT,
  INFO_EARLIEST_PUT_TS,
  INFO_ENCODING,
  INFO_HISTORICAL,
  INFO_KEY_OF_BIGGEST_CELL,
  INFO_KEY_VALUE_VERSION,
  INFO_LAST_BLOOM_KEY,
  INFO_LAST_KEY,
  INFO_LEN_OF_BIGGEST_CELL,
  INFO_MAJOR_COMPACTION,
  INFO_MAX_MEMSTORE_TS,
  INFO_MAX_SEQ_ID,
  INFO_MAX_TAGS_LEN,
  INFO_ONLY_PUTS,
  INFO_QUALIFIERS,
  INFO_TAGS_COMPRESSED,
  INFO_TIMERANGE,
  KEY_VALUE_VERSION_WITH_WRITE_NUMBERS,
  reachesToZero,
} from './properties.ts';

/** HBase counts the biggest cell with the length that precedes it on the wire. */
const BIGGEST_CELL_PREFIX = 4;

export interface CellSummary {
  readonly cellCount: number;
  /** Bytes of all KeyValues, tags included. */
  readonly cellBytes: number;
  readonly rowCount: number;
  /** The range of the cells' actual timestamps; 0 in a file without cells. */
  readonly timestampMin: bigint;
  readonly timestampMax: bigint;
  /** The start of TIMERANGE: `timestampMin`, or 0 if there is a column or family marker. */
  readonly timeRangeMin: bigint;
  readonly writeMin: bigint;
  readonly writeMax: bigint;
  readonly putCount: number;
  /** Markers of all types. */
  readonly deleteCount: number;
  /** DeleteFamily and DeleteFamilyVersion among them. */
  readonly deleteFamilyCount: number;
}

/** Unsigned 64-bit extremes are kept as two halves: this runs once a cell. */
export class CellStatistics {
  cellCount = 0;
  rowCount = 0;
  cellBytes = 0;
  keyBytes = 0;
  valueBytes = 0;
  putCount = 0;
  deleteFamilyCount = 0;
  tagsLengthMax = 0;
  biggestKey: Uint8Array = new Uint8Array(0);
  biggestLength = 0;
  readonly columns: ColumnSet = new ColumnSet();
  #reachesToZero = false;
  #timestampMinHigh = 0xffffffff;
  #timestampMinLow = 0xffffffff;
  #timestampMaxHigh = 0;
  #timestampMaxLow = 0;
  #putMinHigh = 0x7fffffff;
  #putMinLow = 0xffffffff;
  #writeMinHigh = 0xffffffff;
  #writeMinLow = 0xffffffff;
  #writeMaxHigh = 0;
  #writeMaxLow = 0;

  add(cell: CellView, keyLength: number, startsRow: boolean): void {
    const { block, timestampAt, writeHigh, writeLow } = cell;
    this.cellCount++;
    if (startsRow) this.rowCount++;
    this.keyBytes += keyLength;
    this.valueBytes += cell.valueLength;
    this.cellBytes += cell.length;
    if (cell.tagsLength > this.tagsLengthMax) this.tagsLengthMax = cell.tagsLength;
    if (cell.length > this.biggestLength) {
      this.biggestLength = cell.length;
      this.biggestKey = Uint8Array.from(
        block.subarray(cell.at + KEY_AT, cell.at + KEY_AT + keyLength),
      );
    }
    const high = u32(block, timestampAt);
    const low = u32(block, timestampAt + 4);
    const type = block[timestampAt + TIMESTAMP_SIZE]!;
    if (
      high < this.#timestampMinHigh ||
      (high === this.#timestampMinHigh && low < this.#timestampMinLow)
    ) {
      this.#timestampMinHigh = high;
      this.#timestampMinLow = low;
    }
    if (
      high > this.#timestampMaxHigh ||
      (high === this.#timestampMaxHigh && low > this.#timestampMaxLow)
    ) {
      this.#timestampMaxHigh = high;
      this.#timestampMaxLow = low;
    }
    if (type === TYPE_PUT) {
      this.putCount++;
      this.columns.add(block, cell.qualifierAt, cell.qualifierLength);
      if (high < this.#putMinHigh || (high === this.#putMinHigh && low < this.#putMinLow)) {
        this.#putMinHigh = high;
        this.#putMinLow = low;
      }
    } else if (reachesToZero(type)) this.#reachesToZero = true;
    if (
      writeHigh < this.#writeMinHigh ||
      (writeHigh === this.#writeMinHigh && writeLow < this.#writeMinLow)
    ) {
      this.#writeMinHigh = writeHigh;
      this.#writeMinLow = writeLow;
    }
    if (
      writeHigh > this.#writeMaxHigh ||
      (writeHigh === this.#writeMaxHigh && writeLow > this.#writeMaxLow)
    ) {
      this.#writeMaxHigh = writeHigh;
      this.#writeMaxLow = writeLow;
    }
  }

  /** Counts the rest of an edit whose first cell was added last. None of it is the biggest cell. */
  addRest(first: CellView, edit: SortedEdit): void {
    const { block, count, qualifierAt, qualifierLength, valueLength } = edit;
    const cells = count - 1;
    let keyBytes = cells * (first.valueAt - first.at - KEY_AT - first.qualifierLength);
    let valueBytes = 0;
    for (let i = 1; i < count; i++) {
      keyBytes += qualifierLength[i]!;
      valueBytes += valueLength[i]!;
      this.columns.add(block, qualifierAt[i]!, qualifierLength[i]!);
    }
    this.cellCount += cells;
    this.putCount += cells;
    this.keyBytes += keyBytes;
    this.valueBytes += valueBytes;
    this.cellBytes += cells * KEY_AT + keyBytes + valueBytes;
  }

  get earliestPut(): bigint {
    return joinHalves(this.#putMinHigh, this.#putMinLow);
  }

  get writeMax(): bigint {
    return joinHalves(this.#writeMaxHigh, this.#writeMaxLow);
  }

  summary(): CellSummary {
    const isEmpty = this.cellCount === 0;
    const timestampMin = isEmpty ? 0n : joinHalves(this.#timestampMinHigh, this.#timestampMinLow);
    return {
      cellCount: this.cellCount,
      rowCount: this.rowCount,
      cellBytes: this.cellBytes,
      putCount: this.putCount,
      deleteCount: this.cellCount - this.putCount,
      deleteFamilyCount: this.deleteFamilyCount,
      timestampMin,
      timestampMax: joinHalves(this.#timestampMaxHigh, this.#timestampMaxLow),
      timeRangeMin: this.#reachesToZero ? 0n : timestampMin,
      writeMin: isEmpty ? 0n : joinHalves(this.#writeMinHigh, this.#writeMinLow),
      writeMax: this.writeMax,
    };
  }
}

function int(value: number): Uint8Array {
  const buf = new Uint8Array(4);
  putU32(buf, 0, value);
  return buf;
}

function long(value: bigint): Uint8Array {
  const buf = new Uint8Array(8);
  putU64(buf, 0, BigInt.asUintN(64, value));
  return buf;
}

function flag(value: boolean): Uint8Array {
  return Uint8Array.of(value ? 0xff : 0);
}

/** The options of a writer that its file info states. */
export interface InfoOptions {
  /** Unix milliseconds, for hfile.CREATE_TIME_TS. */
  readonly createdMs: number;
  readonly encoding?: EncodingName;
  /**
   * Writes FAST_DIFF blocks in which every row starts afresh (rows/row_block.ts). A block is then
   * closed between two rows, and within a row only at ROW_CUT_FACTOR (writer.ts) times its size.
   */
  readonly rowBlocks?: boolean;
  readonly bloomType?: BloomType;
  /** Of ROWPREFIX_FIXED_LENGTH. */
  readonly bloomPrefixLength?: number;
  /** Whether cells may have tags. If not, appending a cell with tags throws InvariantError. */
  readonly hasTags?: boolean;
  /** Write numbers are kept. Default true. */
  readonly hasWriteNumbers?: boolean;
  /** MAX_SEQ_ID_KEY, for HBase's tools. */
  readonly maxSequenceId?: bigint;
  /** MAJOR_COMPACTION_KEY. */
  readonly isMajorCompaction?: boolean;
  /** Further file info. Keys are ASCII and do not begin with `hfile.`. */
  readonly extraInfo?: ReadonlyMap<string, Uint8Array>;
}

interface InfoKeys {
  readonly lastKey: Uint8Array;
  readonly lastBloomKey: Uint8Array;
  readonly hasBloom: boolean;
}

/** Returns the file info that HBase's writer gives, and for a file of row blocks its qualifiers. */
export function fileInfoOf(
  statistics: CellStatistics,
  options: InfoOptions,
  keys: InfoKeys,
): Map<string, Uint8Array> {
  const info = new Map<string, Uint8Array>(options.extraInfo ?? []);
  const { cellCount } = statistics;
  const average = (total: number): Uint8Array =>
    int(cellCount === 0 ? 0 : Math.trunc(total / cellCount));
  info.set(INFO_AVG_KEY_LEN, average(statistics.keyBytes));
  info.set(INFO_AVG_VALUE_LEN, average(statistics.valueBytes));
  info.set(INFO_CREATE_TIME_TS, long(BigInt(options.createdMs)));
  if (cellCount > 0) {
    const { timeRangeMin, timestampMax } = statistics.summary();
    info.set(INFO_LAST_KEY, keys.lastKey);
    info.set(INFO_KEY_OF_BIGGEST_CELL, statistics.biggestKey);
    info.set(
      INFO_LEN_OF_BIGGEST_CELL,
      long(BigInt(statistics.biggestLength + BIGGEST_CELL_PREFIX)),
    );
    info.set(INFO_TIMERANGE, Buffer.concat([long(timeRangeMin), long(timestampMax)]));
  }
  info.set(INFO_EARLIEST_PUT_TS, long(statistics.earliestPut));
  info.set(INFO_DELETE_FAMILY_COUNT, long(BigInt(statistics.deleteFamilyCount)));
  info.set(INFO_MAJOR_COMPACTION, flag(options.isMajorCompaction ?? false));
  info.set(INFO_HISTORICAL, flag(false));
  if (!info.has(INFO_COMPACTION_EVENT)) info.set(INFO_COMPACTION_EVENT, Buffer.from('PBUF'));
  if (options.maxSequenceId !== undefined) info.set(INFO_MAX_SEQ_ID, long(options.maxSequenceId));
  if (options.hasTags === true) {
    info.set(INFO_MAX_TAGS_LEN, int(statistics.tagsLengthMax));
    info.set(INFO_TAGS_COMPRESSED, flag(false));
  }
  if (options.hasWriteNumbers ?? true) {
    info.set(INFO_KEY_VALUE_VERSION, int(KEY_VALUE_VERSION_WITH_WRITE_NUMBERS));
    info.set(INFO_MAX_MEMSTORE_TS, long(statistics.writeMax));
  }
  if (options.encoding !== undefined && options.encoding !== 'NONE') {
    info.set(INFO_ENCODING, Buffer.from(options.encoding));
  }
  const qualifiers = options.rowBlocks === true ? statistics.columns.encode() : null;
  if (qualifiers !== null) info.set(INFO_QUALIFIERS, qualifiers);
  if (options.rowBlocks === true) info.set(INFO_ONLY_PUTS, flag(statistics.putCount === cellCount));
  if (keys.hasBloom) {
    info.set(INFO_BLOOM_TYPE, Buffer.from(options.bloomType ?? 'NONE'));
    info.set(INFO_LAST_BLOOM_KEY, keys.lastBloomKey);
    if (options.bloomType === 'ROWPREFIX_FIXED_LENGTH') {
      info.set(INFO_BLOOM_PARAM, int(options.bloomPrefixLength ?? 0));
    }
  }
  return info;
}
