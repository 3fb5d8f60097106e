/**
 * HBase's `Result` message, as Export writes it into SequenceFiles: cells by their fields (Client.proto: Result, Cell.proto:
 * Cell).
 *
 *     Result: 1 cell (repeated)  2 associated_cell_count  3 exists  4 stale  5 partial
 *     Cell:   1 row  2 family  3 qualifier  4 timestamp  5 cell_type  6 value  7 tags
 */
import { PACKED_CELL_HEADER } from '../../model/index.ts';
import type { Result } from '../../model/index.ts';
import {
  NO_BYTES,
  NO_WORDS,
  WORD_COPY_MAX,
  copyBytes,
  copyWords,
  highOf,
  joinHalves,
  keyValueSize,
  lowOf,
  wordsOf,
  writeKeyValue,
} from '../../cell/index.ts';
import { MalformedMessageException, ProtoReader, readCell } from '../../wire/index.ts';

const FIELD_CELL = 1;
const TAG_CELL = 0x0a;
const TAG_STALE = 0x20;
const TAG_PARTIAL = 0x28;
const CELL_ROW = 0x0a;
const CELL_FAMILY = 0x12;
const CELL_QUALIFIER = 0x1a;
const CELL_TIMESTAMP = 0x20;
const CELL_TYPE = 0x28;
const CELL_VALUE = 0x32;
const CELL_TAGS = 0x3a;
const SEVEN_BITS = 128;
/** The least length that `copyWords` takes. */
const WORD_COPY_MIN = 16;

/** Of an unsigned 32-bit number. */
function varintSize(value: number): number {
  return value < SEVEN_BITS ? 1 : ((38 - Math.clz32(value)) / 7) | 0;
}

function varint64Size(high: number, low: number): number {
  return high === 0 ? varintSize(low >>> 0) : ((70 - Math.clz32(high)) / 7) | 0;
}

/** Writes a varint and returns the offset after it, as `putVarint64` does. */
function putVarint(buf: Uint8Array, from: number, value: number): number {
  let at = from;
  let rest = value;
  for (; rest >= SEVEN_BITS; rest >>>= 7) buf[at++] = rest | 0x80;
  buf[at] = rest;
  return at + 1;
}

function putVarint64(buf: Uint8Array, from: number, high: number, low: number): number {
  let at = from;
  let lower = low;
  for (let upper = high; upper !== 0; upper >>>= 7) {
    buf[at++] = lower | 0x80;
    lower = (lower >>> 7) | (upper << 25);
  }
  return putVarint(buf, at, lower >>> 0);
}

/** Room before a message for its length. */
const LENGTH_ROOM = 5;
/** The most that a Cell message exceeds its packed cell, and the most written after the last. */
const CELL_GROWTH_MAX = 8;
const RESULT_END_SIZE: number = 4 + WORD_COPY_MIN;

/** Writes results into one buffer that grows, in one pass over their cells. */
export class ResultWriter {
  #buf: Uint8Array = new Uint8Array(64 * 1024);
  #words: DataView = wordsOf(this.#buf);
  /** The buffer of the last result, which a batch's results share, and two views of it. */
  #memory: ArrayBufferLike | null = null;
  #source: Uint8Array = NO_BYTES;
  #sourceWords: DataView = NO_WORDS;

  /** The message of a result with its length before it: a view, valid until the next call. */
  delimited(result: Result): Uint8Array {
    const { buffer, byteOffset, length } = result.packed;
    const sizeMax = LENGTH_ROOM + length + CELL_GROWTH_MAX * result.size + RESULT_END_SIZE;
    if (this.#buf.length < sizeMax) {
      this.#buf = new Uint8Array(2 * sizeMax);
      this.#words = wordsOf(this.#buf);
    }
    if (buffer !== this.#memory) {
      this.#memory = buffer;
      this.#source = new Uint8Array(buffer);
      this.#sourceWords = new DataView(buffer);
    }
    const buf = this.#buf;
    let to = LENGTH_ROOM;
    for (let at = byteOffset | 0, left = result.size; left > 0; left--) {
      const end = at + PACKED_CELL_HEADER + this.#sourceWords.getInt32(at);
      to = this.#cell(to, at + PACKED_CELL_HEADER, end);
      at = end;
    }
    buf[to++] = TAG_STALE;
    buf[to++] = 0;
    buf[to++] = TAG_PARTIAL;
    buf[to++] = result.partial ? 1 : 0;
    const from = LENGTH_ROOM - varintSize(to - LENGTH_ROOM);
    putVarint(buf, from, to - LENGTH_ROOM);
    return buf.subarray(from, to);
  }

  /**
   * Writes the source's KeyValue [at, end) at `start`. Returns the next offset, as `#field` does.
   */
  #cell(start: number, at: number, end: number): number {
    const words = this.#sourceWords;
    const keyEnd = at + 8 + words.getInt32(at);
    const valueLength = words.getInt32(at + 4);
    const rowLength = words.getUint16(at + 8);
    const familyAt = at + 11 + rowLength;
    const familyLength = words.getUint8(familyAt - 1);
    const qualifierLength = keyEnd - 9 - familyAt - familyLength;
    const high = words.getInt32(keyEnd - 9);
    const low = words.getInt32(keyEnd - 5);
    const tagsLength = end - keyEnd - valueLength - 2;
    // Types are below 128: with its tag and that of the timestamp, three bytes.
    const size =
      fieldSize(rowLength) +
      fieldSize(familyLength) +
      fieldSize(qualifierLength) +
      varint64Size(high, low) +
      3 +
      fieldSize(valueLength) +
      (tagsLength > 0 ? fieldSize(tagsLength) : 0);
    const buf = this.#buf;
    buf[start] = TAG_CELL;
    let to = putVarint(buf, start + 1, size);
    to = this.#field(to, CELL_ROW, at + 10, rowLength);
    to = this.#field(to, CELL_FAMILY, familyAt, familyLength);
    to = this.#field(to, CELL_QUALIFIER, familyAt + familyLength, qualifierLength);
    buf[to] = CELL_TIMESTAMP;
    to = putVarint64(buf, to + 1, high, low);
    buf[to++] = CELL_TYPE;
    buf[to++] = words.getUint8(keyEnd - 1);
    to = this.#field(to, CELL_VALUE, keyEnd, valueLength);
    return tagsLength > 0 ? this.#field(to, CELL_TAGS, end - tagsLength, tagsLength) : to;
  }

  #field(start: number, tag: number, at: number, length: number): number {
    const buf = this.#buf;
    buf[start] = tag;
    const to = putVarint(buf, start + 1, length);
    // A short field is copied with extra bytes, which the next field overwrites.
    const taken = length < WORD_COPY_MIN ? WORD_COPY_MIN : length;
    if (length < WORD_COPY_MAX && at + taken <= this.#source.length) {
      copyWords(this.#sourceWords, at, this.#words, to, taken);
    } else copyBytes(this.#source, at, buf, to, length);
    return to + length;
  }
}

const fieldSize = (length: number): number => 1 + varintSize(length) + length;

/** The message is not a valid Result. The file's reader adds the path and offset. */
export class MessageFault extends Error {
  override readonly name = 'MessageFault';
}

/** Passes each cell of a delimited Result to `take`, as a KeyValue. Throws MessageFault. */
export function readResult(buf: Uint8Array, take: (keyValue: Uint8Array) => void): void {
  try {
    const result = new ProtoReader(buf);
    result.uint64Bare();
    if (result.high !== 0 || result.low !== buf.length - result.at) {
      throw new MessageFault('a Result has another length');
    }
    while (result.next()) {
      if (result.field !== FIELD_CELL) result.skip();
      else {
        const cell = readCell(result.message());
        take(keyValueOf({ ...cell, timestamp: joinHalves(cell.timestampHigh, cell.timestampLow) }));
      }
    }
  } catch (error) {
    if (!(error instanceof MalformedMessageException)) throw error;
    throw new MessageFault(error.message, { cause: error });
  }
}

/** The parts of a cell as a KeyValue; lengths that no cell can have throw MessageFault. */
export function keyValueOf(cell: {
  readonly row: Uint8Array;
  readonly family: Uint8Array;
  readonly qualifier: Uint8Array;
  readonly timestamp: bigint;
  readonly type: number;
  readonly value: Uint8Array;
  readonly tags: Uint8Array;
}): Uint8Array {
  const { row, family, qualifier, value, tags, timestamp, type } = cell;
  if (row.length === 0 || row.length > 0x7fff)
    throw new MessageFault(`a row of ${row.length} bytes`);
  if (family.length > 127) throw new MessageFault(`a family of ${family.length} bytes`);
  if (tags.length > 0xffff) throw new MessageFault(`tags of ${tags.length} bytes`);
  if (timestamp >> 63n !== 0n) throw new MessageFault(`timestamp ${timestamp} is out of range`);
  if (type < 0 || type > 255) throw new MessageFault(`cell type ${type}`);
  const size = keyValueSize(row.length, family.length, qualifier.length, value.length, tags.length);
  const buf = Buffer.allocUnsafe(size);
  writeKeyValue(buf, 0, {
    row,
    family,
    qualifier,
    value,
    tags,
    type,
    timestampHigh: highOf(timestamp),
    timestampLow: lowOf(timestamp),
  });
  return buf;
}
