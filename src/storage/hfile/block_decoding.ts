/**
 * Encoded data blocks back to plain ones (HBase: DataBlockEncoding and its encoders).
 *
 * Every decoder gives cells as an unencoded block has them: KeyValue · [u16 tags length · tags] · [vlong write number].
 * PREFIX, DIFF and FAST_DIFF begin with a u32: the size of exactly that. `common` is the count of leading bytes of the
 * flat key that equal the previous cell's.
 *
 *     PREFIX     varint suffix length · varint value length · varint common · suffix · value
 *     DIFF       [u8 family length · family, once] · flags · [varint key length] · [varint value length] · varint common ·
 *                key part · timestamp, little-endian · [type] · value
 *     FAST_DIFF  flags · [varint key length] · [varint value length] · varint common · key part · timestamp tail · [type] · [value]
 *     then for each cell: [varint tags length · tags] · [vlong write number]
 *     ROW_INDEX_V1  plain cells · u32 row count n · n × u32 offset · u32 size of the cells
 */
import {
  KEY_AT,
  KEY_OVERHEAD,
  ROW_AT,
  ROW_LENGTH_MAX,
  TIMESTAMP_FROM_KEY_END,
  TIMESTAMP_SIZE,
  copyRange,
  putU16,
  putU32,
  u16,
  u32,
  wordsOf,
} from '../../base/cell/index.ts';
import { BLOCK_SIZE_MAX } from './block.ts';
import {
  ByteReader,
  FAST_SAME_KEY_LENGTH,
  FAST_SAME_TYPE,
  FAST_SAME_VALUE,
  FAST_SAME_VALUE_LENGTH,
  FAST_SHARED_TIMESTAMP,
  check,
  vlongSize,
} from '../../base/codec/index.ts';
import { TagDictionary } from './tag_dictionary.ts';

export type EncodingName = 'NONE' | 'PREFIX' | 'DIFF' | 'FAST_DIFF' | 'ROW_INDEX_V1';

/** On disk. */
export const ENCODING_IDS: Readonly<Record<EncodingName, number>> = {
  NONE: 0,
  PREFIX: 2,
  DIFF: 3,
  FAST_DIFF: 4,
  ROW_INDEX_V1: 7,
};

/** Flags of DIFF. On disk. */
export const DIFF_SAME_KEY_LENGTH = 1;
export const DIFF_SAME_VALUE_LENGTH = 2;
export const DIFF_SAME_TYPE = 4;
export const DIFF_TIMESTAMP_IS_DIFF = 8;
export const DIFF_TIMESTAMP_SHIFT = 4; // Three bits: bytes of the timestamp, less one.
export const DIFF_TIMESTAMP_SIGN = 0x80;

export interface CellsShape {
  /** Every cell is followed by a u16 tags length and tags. */
  readonly hasTags: boolean;
  /** Every cell ends with a vlong write number. */
  readonly hasWriteNumbers: boolean;
  /** In PREFIX, DIFF and FAST_DIFF blocks the tags are compressed (tag_dictionary.ts). */
  readonly hasCompressedTags?: boolean;
}

export interface PlainCells {
  readonly bytes: Uint8Array;
  /** Where the cells end in `bytes`. */
  readonly end: number;
}

export function encodingNamed(name: string): EncodingName | null {
  const upper = name.toUpperCase();
  return Object.hasOwn(ENCODING_IDS, upper) ? (upper as EncodingName) : null;
}

/** The cells of a block with the given encoding. The bytes may be `data` itself. Throws FormatFault. */
export function decodeCells(encodingId: number, data: Uint8Array, shape: CellsShape): PlainCells {
  switch (encodingId) {
    case ENCODING_IDS.NONE:
      return { bytes: data, end: data.length };
    case ENCODING_IDS.ROW_INDEX_V1: {
      check(data.length >= 8, 'a row index is cut off');
      const end = u32(data, data.length - 4);
      check(end <= data.length - 8, 'a row index reaches past its block');
      check(u32(data, end) * 4 === data.length - 8 - end, 'a row index has a wrong count');
      return { bytes: data, end };
    }
    case ENCODING_IDS.PREFIX:
    case ENCODING_IDS.DIFF:
    case ENCODING_IDS.FAST_DIFF: {
      const decoder = new DeltaDecoder(data, shape);
      const bytes = decoder.decode(encodingId);
      return { bytes, end: bytes.length };
    }
    default:
      check(false, 'a block has an unknown encoding');
      return { bytes: data, end: 0 };
  }
}

/** Room kept beyond the current cell, so that the fixed parts need no check of their own. */
const SLACK = 64;

/** Decodes one block. `#previousAt` is the cell before in the output, -1 before the first. */
class DeltaDecoder {
  readonly #in: ByteReader;
  readonly #shape: CellsShape;
  readonly #size: number;
  readonly #tags: TagDictionary | null;
  readonly #inWords: DataView;
  #out: Buffer;
  #outWords: DataView;
  #outAt = 0;
  #previousAt = -1;
  #family: Uint8Array = new Uint8Array(0);

  constructor(data: Uint8Array, shape: CellsShape) {
    this.#in = new ByteReader(data);
    this.#shape = shape;
    this.#tags = shape.hasCompressedTags === true ? new TagDictionary() : null;
    this.#size = this.#in.u32();
    check(this.#size <= BLOCK_SIZE_MAX, 'an encoded block is too large');
    // Grown as cells come, so that a damaged size allocates little.
    this.#out = Buffer.allocUnsafeSlow(Math.min(this.#size, 4 * data.length + 1024) + SLACK);
    this.#inWords = wordsOf(data);
    this.#outWords = wordsOf(this.#out);
  }

  decode(encodingId: number): Uint8Array {
    const input = this.#in;
    if (encodingId === ENCODING_IDS.DIFF && input.at < input.end) {
      this.#family = input.bytes(input.u8());
    }
    while (input.at < input.end) {
      const at = this.#outAt;
      if (encodingId === ENCODING_IDS.PREFIX) this.#prefixCell();
      else if (encodingId === ENCODING_IDS.DIFF) this.#diffCell();
      else this.#fastDiffCell();
      this.#tagsAndWriteNumber();
      this.#previousAt = at;
    }
    check(this.#outAt === this.#size, 'an encoded block has another size than it says');
    return this.#out.subarray(0, this.#outAt);
  }

  /** Begins a cell: its lengths, and the first `common` bytes of its key taken from the previous one. */
  #begin(keyLength: number, valueLength: number, common: number): void {
    const at = this.#outAt;
    const previousKeyLength = this.#previousAt < 0 ? 0 : u32(this.#out, this.#previousAt);
    check(keyLength > KEY_OVERHEAD, 'a key is too short');
    check(common <= keyLength && common <= previousKeyLength, 'a key shares too many bytes');
    this.#reserve(8 + keyLength + valueLength);
    const out = this.#out;
    const words = this.#outWords;
    words.setInt32(at, keyLength);
    words.setInt32(at + 4, valueLength);
    copyRange(out, words, this.#previousAt + KEY_AT, out, words, at + KEY_AT, common);
    this.#outAt = at + KEY_AT + common;
  }

  #reserve(size: number): void {
    const needed = this.#outAt + size;
    check(needed <= this.#size, 'an encoded block is longer than it says');
    if (needed + SLACK <= this.#out.length) return;
    const capacity = Math.min(Math.max(needed, 2 * this.#out.length), this.#size) + SLACK;
    const grown = Buffer.allocUnsafeSlow(capacity);
    this.#out.copy(grown, 0, 0, this.#outAt);
    this.#out = grown;
    this.#outWords = wordsOf(grown);
  }

  /** Copies `length` bytes of input to the output, for which room was reserved. */
  #copy(length: number): void {
    const from = this.#in.skip(length);
    copyRange(this.#in.buf, this.#inWords, from, this.#out, this.#outWords, this.#outAt, length);
    this.#outAt += length;
  }

  #prefixCell(): void {
    const input = this.#in;
    const suffixLength = input.varint();
    const valueLength = input.varint();
    const common = input.varint();
    this.#begin(common + suffixLength, valueLength, common);
    this.#copy(suffixLength);
    this.#copy(valueLength);
  }

  #diffCell(): void {
    const input = this.#in;
    const previousAt = this.#previousAt;
    const flags = input.u8();
    const isFirst = previousAt < 0;
    const same =
      DIFF_SAME_KEY_LENGTH | DIFF_SAME_VALUE_LENGTH | DIFF_SAME_TYPE | DIFF_TIMESTAMP_IS_DIFF;
    check(!isFirst || (flags & same) === 0, 'the first cell of a block refers to one before');
    const keyLength =
      (flags & DIFF_SAME_KEY_LENGTH) !== 0 ? u32(this.#out, previousAt) : input.varint();
    const valueLength =
      (flags & DIFF_SAME_VALUE_LENGTH) !== 0 ? u32(this.#out, previousAt + 4) : input.varint();
    const common = input.varint();
    this.#begin(keyLength, valueLength, common);
    this.#keyPart(keyLength, common);
    this.#diffTimestamp(flags);
    if ((flags & DIFF_SAME_TYPE) !== 0) {
      this.#out[this.#outAt++] = this.#out[previousAt + KEY_AT + u32(this.#out, previousAt) - 1]!;
    } else {
      this.#copy(1);
    }
    this.#copy(valueLength);
  }

  /** Decodes the key from the end of the shared prefix up to the timestamp. */
  #keyPart(keyLength: number, common: number): void {
    const at = this.#outAt - common; // Start of this cell's key.
    const previousAt = this.#previousAt;
    const end = at + keyLength - 9;
    if (previousAt >= 0 && common >= 2 + u16(this.#out, previousAt + KEY_AT)) {
      check(this.#outAt <= end, 'a key shares its timestamp');
      this.#copy(end - this.#outAt);
      return;
    }
    if (common < 2) this.#copy(2 - common);
    const rowLength = u16(this.#out, at);
    const family = this.#familyOf(previousAt);
    const qualifierAt = at + 2 + rowLength + 1 + family.length;
    check(rowLength <= ROW_LENGTH_MAX && qualifierAt <= end, 'a row is longer than its key');
    check(common <= 2 + rowLength, 'a key shares more than its row');
    this.#copy(at + 2 + rowLength - this.#outAt);
    this.#out[this.#outAt] = family.length;
    for (let i = 0; i < family.length; i++) this.#out[this.#outAt + 1 + i] = family[i]!;
    this.#outAt += 1 + family.length;
    this.#copy(end - this.#outAt);
  }

  /** One family in a block: DIFF states it at its start, FAST_DIFF has it in the first key. */
  #familyOf(previousAt: number): Uint8Array {
    if (previousAt >= 0 && this.#family.length === 0) {
      const lengthAt = previousAt + ROW_AT + u16(this.#out, previousAt + KEY_AT);
      this.#family = this.#out.subarray(lengthAt + 1, lengthAt + 1 + this.#out[lengthAt]!);
    }
    return this.#family;
  }

  #diffTimestamp(flags: number): void {
    const length = ((flags >> DIFF_TIMESTAMP_SHIFT) & 7) + 1;
    const from = this.#in.skip(length);
    const buf = this.#in.buf;
    let low = 0;
    let high = 0;
    for (let i = 0; i < length; i++) {
      if (i < 4) low |= buf[from + i]! << (8 * i);
      else high |= buf[from + i]! << (8 * (i - 4));
    }
    low >>>= 0;
    if ((flags & DIFF_TIMESTAMP_SIGN) !== 0) {
      high = low === 0 ? -high : ~high;
      low = -low >>> 0;
    }
    if ((flags & DIFF_TIMESTAMP_IS_DIFF) !== 0) {
      const previousAt =
        this.#previousAt + KEY_AT + u32(this.#out, this.#previousAt) - TIMESTAMP_FROM_KEY_END;
      const previousLow = u32(this.#out, previousAt + 4);
      high = u32(this.#out, previousAt) - high - (previousLow < low ? 1 : 0);
      low = (previousLow - low) >>> 0;
    }
    putU32(this.#out, this.#outAt, high);
    putU32(this.#out, this.#outAt + 4, low);
    this.#outAt += 8;
  }

  #fastDiffCell(): void {
    const input = this.#in;
    const previousAt = this.#previousAt;
    const flags = input.u8();
    check(previousAt >= 0 || flags === 0, 'the first cell of a block refers to one before');
    const keyLength =
      (flags & FAST_SAME_KEY_LENGTH) !== 0 ? u32(this.#out, previousAt) : input.varint();
    const valueLength =
      (flags & FAST_SAME_VALUE_LENGTH) !== 0 ? u32(this.#out, previousAt + 4) : input.varint();
    const common = input.varint();
    this.#begin(keyLength, valueLength, common);
    if (previousAt < 0) {
      this.#copy(keyLength);
      this.#copy(valueLength);
      const rowLength = u16(this.#out, 8);
      const familyLength = this.#out[10 + rowLength]!;
      check(KEY_OVERHEAD + rowLength + familyLength <= keyLength, 'a row is longer than its key');
      return;
    }
    this.#keyPart(keyLength, common);
    const sameBytes = flags & FAST_SHARED_TIMESTAMP;
    const previousTimestampAt =
      previousAt + KEY_AT + u32(this.#out, previousAt) - TIMESTAMP_FROM_KEY_END;
    for (let i = 0; i < sameBytes; i++) {
      this.#out[this.#outAt++] = this.#out[previousTimestampAt + i]!;
    }
    this.#copy(8 - sameBytes);
    if ((flags & FAST_SAME_TYPE) !== 0)
      this.#out[this.#outAt++] = this.#out[previousTimestampAt + TIMESTAMP_SIZE]!;
    else this.#copy(1);
    if ((flags & FAST_SAME_VALUE) === 0) {
      this.#copy(valueLength);
      return;
    }
    check(valueLength === u32(this.#out, previousAt + 4), 'an equal value has another length');
    const valueAt = previousTimestampAt + 9;
    this.#out.copyWithin(this.#outAt, valueAt, valueAt + valueLength);
    this.#outAt += valueLength;
  }

  #expandTags(dictionary: TagDictionary, end: number): void {
    while (this.#outAt < end) {
      const tag = dictionary.read(this.#in);
      check(this.#outAt + 2 + tag.length <= end, 'a tag reaches past the tags of its cell');
      putU16(this.#out, this.#outAt, tag.length);
      this.#out.set(tag, this.#outAt + 2);
      this.#outAt += 2 + tag.length;
    }
  }

  #tagsAndWriteNumber(): void {
    const input = this.#in;
    if (this.#shape.hasTags) {
      const length = input.varint();
      check(length <= 0xffff, 'the tags of a cell are too long');
      this.#reserve(2 + length);
      putU16(this.#out, this.#outAt, length);
      this.#outAt += 2;
      if (this.#tags === null) this.#copy(length);
      else this.#expandTags(this.#tags, this.#outAt + length);
    }
    if (this.#shape.hasWriteNumbers) {
      check(input.at < input.end, 'a write number is cut off');
      const size = vlongSize(input.buf[input.at]!);
      this.#reserve(size);
      this.#copy(size);
    }
  }
}
