/**
 * Writes a plain row (codec/plain_row.ts) straight from its block, with the bytes that `CellWriter`
 * gives for its KeyValues. Fields that cells share are encoded once.
 *
 * Short fields are copied in whole words, and the next field overwrites the surplus. The fields
 * must therefore be written in their order.
 */
import { NO_BYTES, NO_WORDS, TYPE_PUT, copyRange, wordsOf } from '../../base/cell/index.ts';
import { putVarint, spanAt, spanLength } from '../../base/codec/index.ts';
import type { PlainRow } from '../../base/codec/index.ts';
import type { RowShape } from '../../base/model/index.ts';
import {
  CELL_FAMILY,
  CELL_QUALIFIER,
  CELL_ROW,
  CELL_TIMESTAMP,
  CELL_TYPE,
  CELL_VALUE,
  GROWTH_MAX,
  RESULT_CELL,
  SEVEN_BITS,
  fieldSize,
  putVarint64,
  varintSize,
} from './cell_writer.ts';
import type { ProtoWriter } from './proto_writer.ts';

const WORD_SIZE = 4;
/** A timestamp of ten bytes, a type and three tags, in whole words. */
const TIME_FIELDS_SIZE = 16;

/** The fields `family` and `qualifier` of each column of a shape. */
interface ColumnFields {
  readonly words: DataView;
  /** The offset after each column's fields. */
  readonly ends: Int32Array;
}

const COLUMN_FIELDS = new WeakMap<RowShape, ColumnFields>();

function encodeColumns({ familyKey, qualifiers }: RowShape): ColumnFields {
  const family = familyKey.subarray(1);
  const sizes = qualifiers.map(({ length }) => fieldSize(family.length) + fieldSize(length));
  const bytes = new Uint8Array(sizes.reduce((sum, size) => sum + size, WORD_SIZE));
  const putField = (at: number, tag: number, field: Uint8Array): number => {
    bytes[at] = tag;
    bytes.set(field, putVarint(bytes, at + 1, field.length));
    return at + fieldSize(field.length);
  };
  let end = 0;
  const ends = Int32Array.from(qualifiers, (qualifier) => {
    end = putField(putField(end, CELL_FAMILY, family), CELL_QUALIFIER, qualifier);
    return end;
  });
  return { words: wordsOf(bytes), ends };
}

/** Copies `length` bytes and up to three more. Returns the offset after `length` bytes. */
function putWords(
  from: DataView,
  fromAt: number,
  to: DataView,
  at: number,
  length: number,
): number {
  for (let i = 0; i < length; i += WORD_SIZE)
    to.setInt32((at + i) | 0, from.getInt32((fromAt + i) | 0, true), true);
  return (at + length) | 0;
}

/** Writes a cell's tag and size, and the tag and length of its row. Returns the next offset. */
function putHead(buf: Uint8Array, from: number, size: number, rowLength: number): number {
  buf[from] = RESULT_CELL;
  const at = putVarint(buf, from + 1, size);
  buf[at] = CELL_ROW;
  return putVarint(buf, at + 1, rowLength);
}

export class PlainCellWriter {
  readonly #writer: ProtoWriter;
  #buf: Uint8Array = NO_BYTES;
  #words: DataView = NO_WORDS;
  /** The fields `timestamp` and `cell_type` of the last cell, and the tag of its value. */
  readonly #time: Uint8Array = new Uint8Array(TIME_FIELDS_SIZE);
  readonly #timeWords: DataView = wordsOf(this.#time);

  constructor(writer: ProtoWriter) {
    this.#writer = writer;
  }

  /** Writes the row that was read last as the field `cell` of a Result. */
  write(row: PlainRow, shape: RowShape): void {
    const writer = this.#writer;
    const { cells, bytes: block, words: blockWords, entryAt, spans } = row;
    writer.reserve(row.keyValueBytes + cells * GROWTH_MAX + TIME_FIELDS_SIZE);
    if (writer.buf !== this.#buf) this.#words = wordsOf((this.#buf = writer.buf));
    const buf = this.#buf;
    const words = this.#words;
    const { words: columnWords, ends } = this.#columnsOf(shape);
    const times = row.timestamps();
    const rowAt = entryAt + spanAt(spans[0]!);
    const rowLength = spanLength(spans[0]!);
    const rowSize = fieldSize(rowLength);
    // For a short cell, `putHead` would write this word, with the size in its second byte.
    const shortHead = RESULT_CELL | (CELL_ROW << 16) | (rowLength << 24);
    const time = this.#timeWords;
    let { at } = writer;
    // The cells of a row mostly share their timestamp, whose fields then stay in these words.
    let timeSize = 0;
    let time0 = 0;
    let time1 = 0;
    let time2 = 0;
    for (let i = 0, columnAt = 0; i < cells; columnAt = ends[i++]!) {
      const high = times[2 * i]!;
      const low = times[2 * i + 1]!;
      if (i === 0 || low !== times[2 * i - 1] || high !== times[2 * i - 2]) {
        timeSize = this.#encodeTime(high, low);
        time0 = time.getInt32(0, true);
        time1 = time.getInt32(4, true);
        time2 = time.getInt32(8, true);
      }
      const span = spans[1 + i]!;
      const length = spanLength(span);
      const columnSize = ends[i]! - columnAt;
      const size = rowSize + columnSize + timeSize + varintSize(length) + length;
      if (size < SEVEN_BITS) {
        words.setInt32(at, shortHead | (size << 8), true);
        at += WORD_SIZE;
      } else at = putHead(buf, at, size, rowLength);
      // In the block, a timestamp follows the row key, so the last word can be read.
      at = putWords(blockWords, rowAt, words, at, rowLength);
      at = putWords(columnWords, columnAt, words, at, columnSize);
      words.setInt32(at, time0, true);
      words.setInt32(at + 4, time1, true);
      words.setInt32(at + 8, time2, true);
      if (timeSize > 12) words.setInt32(at + 12, time.getInt32(12, true), true);
      at = putVarint(buf, at + timeSize, length);
      copyRange(block, blockWords, entryAt + spanAt(span), buf, words, at, length);
      at += length;
    }
    writer.at = at;
  }

  #columnsOf(shape: RowShape): ColumnFields {
    let columns = COLUMN_FIELDS.get(shape);
    if (columns === undefined) COLUMN_FIELDS.set(shape, (columns = encodeColumns(shape)));
    return columns;
  }

  /** Fills `#time`, and returns the size of its fields. */
  #encodeTime(high: number, low: number): number {
    const time = this.#time;
    time[0] = CELL_TIMESTAMP;
    const at = putVarint64(time, 1, high, low);
    time[at] = CELL_TYPE;
    time[at + 1] = TYPE_PUT;
    time[at + 2] = CELL_VALUE;
    return at + 3;
  }
}
