/** One input of a fold, and where its value in the current row lies. */
import { isUtf8 } from 'node:buffer';
import { NO_BYTES, NO_WORDS, wordsOf } from '../../base/cell/index.ts';
import type { PartForm } from '../../base/model/saved_types/key_parts.ts';
import { sizeOfType } from '../../base/model/saved_types/values.ts';
import { DATE_MS_MAX } from '../../base/model/times.ts';
import type { FoldInput, FoldType } from '../../base/model/fold_spec.ts';
import { isAscii } from '../../base/model/saved_types/in_place.ts';

const SIGN = 1 << 31;

export class FoldValue {
  /** Its name in an error. */
  readonly column: string;
  readonly type: FoldType;
  readonly size: number | null;
  readonly isDescending = false;
  /** The offset of its column, or of its part of the key, in a list of offsets and lengths. */
  readonly place: number;
  /** Null unless it is a part of the key. */
  readonly part: PartForm | null;
  /** As in `FoldInput`, or 0. */
  readonly everyMs: number;
  bytes: Uint8Array = NO_BYTES;
  words: DataView = NO_WORDS;
  /** -1 if there is no value. */
  at = -1;
  length = 0;
  readonly #isRequired: boolean;
  /** The default or, for a part of the key, room for its value as a cell has it. */
  #own: Uint8Array | null;
  #ownWords: DataView;

  constructor(input: FoldInput, place: number, part: PartForm | null) {
    const { column, ifAbsent } =
      'column' in input
        ? input
        : { column: `part ${input.position + 1} of the key`, ifAbsent: null };
    this.column = column;
    this.type = input.type;
    this.size = sizeOfType(input.type);
    this.place = place;
    this.part = part;
    this.everyMs = input.everyMs ?? 0;
    this.#isRequired = ifAbsent === 'refuse';
    this.#own = ifAbsent === 'refuse' ? null : ifAbsent;
    this.#ownWords = this.#own === null ? NO_WORDS : wordsOf(this.#own);
  }

  /** Whether a row that lacks the column simply has no value. */
  get isOptional(): boolean {
    return !this.#isRequired && this.#own === null;
  }

  /** Finds a column's value. Returns false if it has the wrong length, or must not be missing. */
  find(places: Int32Array, bytes: Uint8Array, words: DataView): boolean {
    const at = (this.at = places[this.place]!);
    if (at >= 0) this.#set(bytes, words, at, places[this.place + 1]!);
    else if (this.#own !== null) this.#set(this.#own, this.#ownWords, 0, this.#own.length);
    else return !this.#isRequired;
    return this.size === null || this.length === this.size;
  }

  /** Finds the value of a part of the key, whose form `key_parts.ts` describes. */
  findPart(places: Int32Array, bytes: Uint8Array, words: DataView): void {
    const { mask, size, type } = this.part!;
    const at = places[this.place]!;
    const length = places[this.place + 1]!;
    if (mask === 0 && size === 0) return this.#set(bytes, words, at, length);
    if (this.#own === null || this.#own.length < length)
      this.#ownWords = wordsOf((this.#own = Buffer.allocUnsafe(2 * length)));
    const own = this.#own;
    const ownWords = this.#ownWords;
    if (size === 0) for (let i = 0; i < length; i++) own[i] = bytes[at + i]! ^ mask;
    else {
      const flip = mask === 0 ? 0 : -1;
      const high = words.getInt32(at) ^ flip;
      const isInverted = type === 'double' && high >= 0;
      ownWords.setInt32(0, isInverted ? ~high : high ^ SIGN);
      if (size === 8) ownWords.setInt32(4, words.getInt32(at + 4) ^ (isInverted ? ~flip : flip));
    }
    this.#set(own, ownWords, 0, length);
  }

  /**
   * Returns a number, perhaps rounded, that sorts as the value at `at` does; NaN if there is none, or
   * if the bytes are no date. A part of the key is read as the key has it.
   */
  numberAt(words: DataView, at: number): number {
    const { type, part } = this;
    if (type === 'double') return part === null ? words.getFloat64(at) : NaN;
    if (type !== 'date' && type !== 'long' && type !== 'int') return NaN;
    const flip = part === null || part.mask === 0 ? 0 : -1;
    const high = words.getInt32(at) ^ flip ^ (part === null ? 0 : SIGN);
    if (type === 'int') return high;
    const number = high * 2 ** 32 + ((words.getInt32(at + 4) ^ flip) >>> 0);
    return type === 'long' || Math.abs(number) <= DATE_MS_MAX ? number : NaN;
  }

  /** As `numberAt`, but returns the date's interval, counted from the epoch. */
  intervalAt(words: DataView, at: number): number {
    // Below 2^53, a quotient never rounds to a whole number.
    return Math.floor(this.numberAt(words, at) / this.everyMs);
  }

  /** Returns whether the built-in codec would decode the value, whose length is right. */
  decodes(): boolean {
    const { type, words, at, length } = this;
    if (at < 0) return true;
    if (type === 'date')
      return Math.abs(words.getInt32(at) * 2 ** 32 + words.getUint32(at + 4)) <= DATE_MS_MAX;
    if (type !== 'text' || isAscii(words, at, at + length)) return true;
    return isUtf8(this.bytes.subarray(at, at + length));
  }

  #set(bytes: Uint8Array, words: DataView, at: number, length: number): void {
    // Most rows lie in the block of the row before, and storing a reference costs more than this test.
    if (bytes !== this.bytes) {
      this.bytes = bytes;
      this.words = words;
    }
    this.at = at;
    this.length = length;
  }
}
