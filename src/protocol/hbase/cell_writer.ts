/** Writes KeyValues as Cell messages (cell_message.ts has the fields), in one pass over each. */
import {
  KEY_AT,
  NO_BYTES,
  NO_WORDS,
  ROW_AT,
  TAGS_LENGTH_SIZE,
  WORD_COPY_MAX,
  copyBytes,
  copyWords,
  wordsOf,
} from '../../base/cell/index.ts';
import { putVarint } from '../../base/codec/index.ts';
import { PACKED_CELL_HEADER } from '../../base/model/index.ts';
import type { ProtoWriter } from './proto_writer.ts';

export const RESULT_CELL = 0x0a;
export const CELL_ROW = 0x0a;
export const CELL_FAMILY = 0x12;
export const CELL_QUALIFIER = 0x1a;
export const CELL_TIMESTAMP = 0x20;
export const CELL_TYPE = 0x28;
export const CELL_VALUE = 0x32;
const CELL_TAGS = 0x3a;
export const SEVEN_BITS = 128;
/** The least length that `copyWords` takes. */
const WORD_COPY_MIN = 16;

/** Returns the size of an unsigned 32-bit number as a varint. */
export function varintSize(value: number): number {
  return value < SEVEN_BITS ? 1 : ((38 - Math.clz32(value)) / 7) | 0;
}

function varint64Size(high: number, low: number): number {
  return high === 0 ? varintSize(low >>> 0) : ((70 - Math.clz32(high)) / 7) | 0;
}

/** As `putVarint`, for a 64-bit number. */
export function putVarint64(buf: Uint8Array, from: number, high: number, low: number): number {
  let at = from;
  let lower = low;
  for (let upper = high; upper !== 0; upper >>>= 7) {
    buf[at++] = lower | 0x80;
    lower = (lower >>> 7) | (upper << 25);
  }
  return putVarint(buf, at, lower >>> 0);
}

/** The most by which a delimited Cell message exceeds its KeyValue. */
export const GROWTH_MAX = 20;

export class CellWriter {
  readonly #writer: ProtoWriter;
  readonly #withTags: boolean;
  #buf: Uint8Array = NO_BYTES;
  #words: DataView = NO_WORDS;
  /** Views of the whole memory of the last cells, which a batch's results share. */
  #source: Uint8Array = NO_BYTES;
  #sourceWords: DataView = NO_WORDS;

  constructor(writer: ProtoWriter, withTags: boolean) {
    this.#writer = writer;
    this.#withTags = withTags;
  }

  /** Writes packed cells as the field `cell` of a Result. */
  writePacked(packed: Uint8Array): void {
    this.#write(packed, PACKED_CELL_HEADER, true);
  }

  /** Writes the KeyValues of a cell block as delimited messages. */
  writeBlock(block: Uint8Array): void {
    this.#write(block, 4, false);
  }

  /** Each cell has a header that begins with its length. */
  #write(cells: Uint8Array, headerSize: number, areFields: boolean): void {
    const writer = this.#writer;
    const { buffer, byteOffset } = cells;
    if (buffer !== this.#source.buffer) {
      this.#source = new Uint8Array(buffer);
      this.#sourceWords = new DataView(buffer);
    }
    for (let at = byteOffset | 0, end = at + cells.length; at < end;) {
      const length = this.#sourceWords.getInt32(at);
      writer.reserve(length + GROWTH_MAX + WORD_COPY_MIN);
      if (writer.buf !== this.#buf) this.#words = wordsOf((this.#buf = writer.buf));
      if (areFields) this.#buf[writer.at++] = RESULT_CELL;
      at += headerSize + length;
      writer.at = this.#cell(writer.at, at - length, at);
    }
  }

  /** Writes the source's KeyValue [at, end) at `start`. Returns the offset after the message. */
  #cell(start: number, at: number, end: number): number {
    const words = this.#sourceWords;
    const keyEnd = at + KEY_AT + words.getInt32(at);
    const valueLength = words.getInt32(at + 4);
    const rowLength = words.getUint16(at + KEY_AT);
    const familyAt = at + (ROW_AT + 1) + rowLength;
    const familyLength = words.getUint8(familyAt - 1);
    const qualifierLength = keyEnd - 9 - familyAt - familyLength;
    const high = words.getInt32(keyEnd - 9);
    const low = words.getInt32(keyEnd - 5);
    const tagsLength = this.#withTags ? end - keyEnd - valueLength - TAGS_LENGTH_SIZE : 0;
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
    let to = putVarint(buf, start, size);
    to = this.#field(to, CELL_ROW, at + ROW_AT, rowLength);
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

export const fieldSize = (length: number): number => 1 + varintSize(length) + length;
