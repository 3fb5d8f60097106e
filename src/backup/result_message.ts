/**
 * HBase's `Result` message, as Export writes it into SequenceFiles: cells by their fields (Client.proto: Result, Cell.proto:
 * Cell; protocol/files.md section 2).
 *
 *     Result: 1 cell (repeated)  2 associated_cell_count  3 exists  4 stale  5 partial
 *     Cell:   1 row  2 family  3 qualifier  4 timestamp  5 cell_type  6 value  7 tags
 */
import { PACKED_CELL_HEADER } from '../model/index.ts';
import type { Result } from '../model/index.ts';
import {
  NO_WORDS,
  WORD_COPY_MAX,
  copyBytes,
  copyWords,
  keyValueSize,
  u16,
  u32,
  wordsOf,
  writeKeyValue,
} from '../cell/index.ts';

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
/** What `copyWords` needs. */
const WORD_COPY_MIN = 16;

/** Of an unsigned 32-bit number. */
function varintSize(value: number): number {
  return value < SEVEN_BITS ? 1 : ((38 - Math.clz32(value)) / 7) | 0;
}

function varint64Size(high: number, low: number): number {
  return high === 0 ? varintSize(low) : ((70 - Math.clz32(high)) / 7) | 0;
}

/** Gives the offset behind it, as the next does. */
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

/** Writes results into one buffer that grows. */
export class ResultWriter {
  #buf: Buffer = Buffer.allocUnsafeSlow(64 * 1024);
  #words: DataView = wordsOf(this.#buf);
  /** The memory of the last result, which those of a batch share; its words, and where the result lies in them. */
  #memory: ArrayBufferLike | null = null;
  #source: DataView = NO_WORDS;
  #sourceAt = 0;

  /** The message of a result with its length before it: a view, valid until the next call. */
  delimited(result: Result): Uint8Array {
    const { packed } = result;
    let size = 4;
    for (let at = 0; at < packed.length; at += PACKED_CELL_HEADER + u32(packed, at)) {
      const cell = cellSize(packed, at);
      size += 1 + varintSize(cell) + cell;
    }
    if (this.#buf.length < size + 10) {
      this.#buf = Buffer.allocUnsafeSlow(2 * size + 10);
      this.#words = wordsOf(this.#buf);
    }
    if (packed.buffer !== this.#memory) {
      this.#memory = packed.buffer;
      this.#source = new DataView(packed.buffer);
    }
    this.#sourceAt = packed.byteOffset;
    const buf = this.#buf;
    let to = putVarint(buf, 0, size);
    for (let at = 0; at < packed.length; at += PACKED_CELL_HEADER + u32(packed, at)) {
      to = this.#cell(to, packed, at);
    }
    buf[to++] = TAG_STALE;
    buf[to++] = 0;
    buf[to++] = TAG_PARTIAL;
    buf[to++] = result.partial ? 1 : 0;
    return buf.subarray(0, to);
  }

  /** Writes at `start`; gives the offset behind it, as `#field` does. */
  #cell(start: number, packed: Uint8Array, packedAt: number): number {
    const at = packedAt + PACKED_CELL_HEADER;
    const keyEnd = at + 8 + u32(packed, at);
    const rowLength = u16(packed, at + 8);
    const familyAt = at + 11 + rowLength;
    const familyLength = packed[familyAt - 1]!;
    const qualifierAt = familyAt + familyLength;
    const valueLength = u32(packed, at + 4);
    const tagsAt = keyEnd + valueLength + 2;
    const end = at + u32(packed, packedAt);
    const buf = this.#buf;
    buf[start] = TAG_CELL;
    let to = putVarint(buf, start + 1, cellSize(packed, packedAt));
    to = this.#field(to, CELL_ROW, packed, at + 10, rowLength);
    to = this.#field(to, CELL_FAMILY, packed, familyAt, familyLength);
    to = this.#field(to, CELL_QUALIFIER, packed, qualifierAt, keyEnd - 9 - qualifierAt);
    buf[to] = CELL_TIMESTAMP;
    to = putVarint64(buf, to + 1, u32(packed, keyEnd - 9), u32(packed, keyEnd - 5));
    buf[to++] = CELL_TYPE;
    buf[to++] = packed[keyEnd - 1]!;
    to = this.#field(to, CELL_VALUE, packed, keyEnd, valueLength);
    return end > tagsAt ? this.#field(to, CELL_TAGS, packed, tagsAt, end - tagsAt) : to;
  }

  #field(start: number, tag: number, packed: Uint8Array, at: number, length: number): number {
    const buf = this.#buf;
    buf[start] = tag;
    const to = putVarint(buf, start + 1, length);
    if (length < WORD_COPY_MIN || length >= WORD_COPY_MAX) copyBytes(packed, at, buf, to, length);
    else copyWords(this.#source, this.#sourceAt + at, this.#words, to, length);
    return to + length;
  }
}

/** Bytes of the Cell message of a packed cell. Types are below 128: one byte. */
function cellSize(packed: Uint8Array, packedAt: number): number {
  const at = packedAt + PACKED_CELL_HEADER;
  const keyLength = u32(packed, at);
  const keyEnd = at + 8 + keyLength;
  const rowLength = u16(packed, at + 8);
  const familyLength = packed[at + 10 + rowLength]!;
  const qualifierLength = keyLength - 12 - rowLength - familyLength;
  const valueLength = u32(packed, at + 4);
  const tagsLength = Math.max(0, at + u32(packed, packedAt) - keyEnd - valueLength - 2);
  return (
    7 +
    varintSize(rowLength) +
    rowLength +
    varintSize(familyLength) +
    familyLength +
    varintSize(qualifierLength) +
    qualifierLength +
    varint64Size(u32(packed, keyEnd - 9), u32(packed, keyEnd - 5)) +
    varintSize(valueLength) +
    valueLength +
    (tagsLength === 0 ? 0 : 1 + varintSize(tagsLength) + tagsLength)
  );
}

/** The message is no Result; who reads the file adds where it lies. */
export class MessageFault extends Error {
  override readonly name = 'MessageFault';
}

/** A message under a reader: every length is checked. */
class Message {
  readonly buf: Uint8Array;
  at: number;
  readonly end: number;

  constructor(buf: Uint8Array, at: number, end: number) {
    this.buf = buf;
    this.at = at;
    this.end = end;
  }

  get more(): boolean {
    return this.at < this.end;
  }

  /** A number below 2^53. */
  varint(): number {
    let value = 0;
    for (let scale = 1; ; scale *= SEVEN_BITS) {
      const byte = this.#byte();
      value += (byte & 0x7f) * scale;
      if (byte < SEVEN_BITS) return value;
      if (scale > 2 ** 46) throw new MessageFault('a number is too long');
    }
  }

  varint64(): bigint {
    let value = 0n;
    for (let shift = 0n; ; shift += 7n) {
      const byte = this.#byte();
      value |= BigInt(byte & 0x7f) << shift;
      if (byte < SEVEN_BITS) return BigInt.asUintN(64, value);
      if (shift > 63n) throw new MessageFault('a number is too long');
    }
  }

  bytes(): Uint8Array {
    const length = this.varint();
    if (length > this.end - this.at) throw new MessageFault('a field reaches past its message');
    this.at += length;
    return this.buf.subarray(this.at - length, this.at);
  }

  skip(wireType: number): void {
    if (wireType === 0) this.varint64();
    else if (wireType === 2) this.bytes();
    else if (wireType === 1) this.#move(8);
    else if (wireType === 5) this.#move(4);
    else throw new MessageFault(`wire type ${wireType} is unknown`);
  }

  #move(count: number): void {
    if (count > this.end - this.at) throw new MessageFault('a field reaches past its message');
    this.at += count;
  }

  #byte(): number {
    if (this.at >= this.end) throw new MessageFault('a message is cut off');
    return this.buf[this.at++]!;
  }
}

const NONE: Uint8Array = new Uint8Array(0);
const PUT = 4;

/** Gives each cell of a delimited Result as a KeyValue of its own. Throws MessageFault. */
export function readResult(buf: Uint8Array, take: (keyValue: Uint8Array) => void): void {
  const head = new Message(buf, 0, buf.length);
  const size = head.varint();
  if (size !== buf.length - head.at) throw new MessageFault('a Result has another length');
  const message = new Message(buf, head.at, buf.length);
  while (message.more) {
    const tag = message.varint();
    if (tag === TAG_CELL) take(readCell(message.bytes()));
    else message.skip(tag & 7);
  }
}

function readCell(bytes: Uint8Array): Uint8Array {
  const message = new Message(bytes, 0, bytes.length);
  const cell = { row: NONE, family: NONE, qualifier: NONE, value: NONE, tags: NONE };
  let timestamp = 0n;
  let type = PUT;
  while (message.more) {
    const tag = message.varint();
    if (tag === CELL_ROW) cell.row = message.bytes();
    else if (tag === CELL_FAMILY) cell.family = message.bytes();
    else if (tag === CELL_QUALIFIER) cell.qualifier = message.bytes();
    else if (tag === CELL_TIMESTAMP) timestamp = message.varint64();
    else if (tag === CELL_TYPE) type = message.varint();
    else if (tag === CELL_VALUE) cell.value = message.bytes();
    else if (tag === CELL_TAGS) cell.tags = message.bytes();
    else message.skip(tag & 7);
  }
  return keyValueOf({ ...cell, timestamp, type });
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
  const buf = Buffer.allocUnsafeSlow(size);
  writeKeyValue(buf, 0, {
    row,
    family,
    qualifier,
    value,
    tags,
    type,
    timestampHigh: Number(timestamp >> 32n),
    timestampLow: Number(timestamp & 0xffffffffn),
  });
  return buf;
}
