/**
 * A row of a *page* (core/engine/pages): its key and the newest value of each declared column,
 * without timestamps. A row is known by the offset `at` of its key, and its bytes never change.
 *
 *     at - 2 - 2 * (c + 1)   u16   the end of column c, counted from `at`, with the flags below
 *     at - 2                 u16   the length of the key, at which column 0 begins
 *     at                           the key, and then the values in the order of the layout
 */
import { equalBytes } from '../cell/index.ts';
import { sharedBytes } from '../../io/index.ts';
import type { Column } from './requests.ts';
import { BufferView, splitColumn, type Lender, type Result } from './result.ts';
import { asciiText, isAscii } from './saved_types/in_place.ts';

export const ABSENT = 0x8000;
export const NOT_ASCII = 0x4000;
export const END_MASK = 0x3fff;

/** The columns of one family's pages. */
export class PageLayout {
  readonly family: string;
  /** In byte order. Null for the entries of an index, whose only cell is column 0. */
  readonly qualifiers: readonly Uint8Array[] | null;
  /** The length that its type gives each value of a column, or null. */
  readonly sizes: readonly (number | null)[];
  /** The bytes of a row before its key. */
  readonly headerBytes: number;
  readonly #indexes = new Map<string, number>();

  constructor(family: string, qualifiers: PageLayout['qualifiers'], sizes: PageLayout['sizes']) {
    this.family = family;
    this.qualifiers = qualifiers;
    this.sizes = sizes;
    this.headerBytes = 2 + 2 * sizes.length;
  }

  /** Returns the index of a column, or -1. */
  indexOf(family: string, qualifier: Uint8Array): number {
    const qualifiers = family === this.family ? this.qualifiers : null;
    return qualifiers?.findIndex((one) => equalBytes(one, qualifier)) ?? -1;
  }

  /** As `indexOf`. */
  find(column: Column): number {
    const known = typeof column === 'string' ? this.#indexes.get(column) : undefined;
    if (known !== undefined) return known;
    const { family, qualifier } = splitColumn(column);
    const index = this.indexOf(family, qualifier);
    if (index >= 0 && typeof column === 'string') this.#indexes.set(column, index);
    return index;
  }
}

/** The rows of a page. Later rows may be appended. */
export interface PageBytes extends Lender {
  readonly bytes: Buffer;
  readonly layout: PageLayout;
  /** The bits of the columns that some row may lack, and in which one may not have its type's length. */
  lacks: number;
  misfits: number;
}

/** Columns from 31 on share a bit. */
export const bitOf = (column: number): number => 1 << Math.min(column, 31);

export const keyLengthOf = (words: DataView, at: number): number => words.getUint16(at - 2);

/** Returns the offset of a column's value from `at`. */
export const startOf = (words: DataView, at: number, column: number): number =>
  words.getUint16(at - 2 - 2 * column) & END_MASK;

/** Returns the end of a column's value from `at`, with its flags. */
export const endOf = (words: DataView, at: number, column: number): number =>
  words.getUint16(at - 4 - 2 * column);

/** Sets the offset, or -1, and the length of the value of each of these columns, which may be -1. */
export function locateInPage(
  words: DataView,
  at: number,
  columns: Int32Array,
  places: Int32Array,
): void {
  for (let i = 0; i < columns.length; i++) {
    const column = columns[i]!;
    const end = column < 0 ? ABSENT : endOf(words, at, column);
    const start = column < 0 ? 0 : startOf(words, at, column);
    places[2 * i] = end >= ABSENT ? -1 : at + start;
    places[2 * i + 1] = (end & END_MASK) - start;
  }
}

const CHUNK_BYTES = 8192;
let chunk = new ArrayBuffer(0);
let chunkBytes = new Uint8Array(chunk);
let chunkAt = 0;

/** Returns a copy of a key or a value of a page. It takes half the time of `Buffer.from`. */
export function copyOut(bytes: Uint8Array, at: number, length: number): Uint8Array {
  if (chunkAt + length > chunkBytes.length) {
    chunkBytes = sharedBytes(new Uint8Array((chunk = new ArrayBuffer(CHUNK_BYTES))));
    chunkAt = 0;
  }
  const [to, from] = [chunkBytes, chunkAt];
  for (let i = 0; i < length; i++) to[from + i] = bytes[at + i]!;
  chunkAt = from + length;
  return new BufferView(chunk, from, length);
}

/** The members of a `Result` that need no timestamps. */
type Values = Pick<
  Result,
  | ('row' | 'rowText' | 'value' | 'has' | 'firstValue' | 'size' | 'partial' | 'byteLength')
  | ('shape' | 'isBorrowed' | 'valuesIn' | 'valuesWords' | 'valuesFrom' | 'valuesTo')
>;

/**
 * Stands in for a borrowed `Result` in a read with `onlyValues`, whose caller uses no other members. It
 * may have columns that the read does not select.
 */
export class PageRow implements Values {
  readonly page: PageBytes;
  readonly valuesFrom: number;
  /** The row with one character for each byte, once a decoder has made that. */
  sharedText: string | null = null;

  private constructor(page: PageBytes, at: number) {
    this.page = page;
    this.valuesFrom = at;
  }

  /** Returns the row at this offset. */
  static of(page: PageBytes, at: number): Result {
    return new PageRow(page, at) as Values as Result;
  }

  get row(): Uint8Array {
    const { page, valuesFrom: at } = this;
    return copyOut(page.bytes, at, keyLengthOf(page.words, at));
  }

  get rowText(): string {
    const { page, valuesFrom: at } = this;
    const length = keyLengthOf(page.words, at);
    if (!isAscii(page.words, at, at + length))
      return page.bytes.toString(undefined, at, at + length);
    return this.sharedText?.substring(0, length) ?? asciiText(page.bytes, at, at + length);
  }

  value(column: Column): Uint8Array | null {
    return this.#valueOf(this.page.layout.find(column));
  }

  has(column: Column): boolean {
    const index = this.page.layout.find(column);
    return index >= 0 && endOf(this.page.words, this.valuesFrom, index) < ABSENT;
  }

  get firstValue(): Uint8Array {
    return this.#valueOf(0)!;
  }

  get size(): number {
    return this.page.layout.sizes.length;
  }

  get byteLength(): number {
    return startOf(this.page.words, this.valuesFrom, this.size);
  }

  get partial(): boolean {
    return false;
  }

  get shape(): null {
    return null;
  }

  get isBorrowed(): boolean {
    return true;
  }

  get valuesIn(): Uint8Array {
    return this.page.bytes;
  }

  get valuesWords(): DataView {
    return this.page.words;
  }

  get valuesTo(): number {
    return this.valuesFrom + this.byteLength;
  }

  #valueOf(index: number): Uint8Array | null {
    const { page, valuesFrom: at } = this;
    const end = index < 0 ? ABSENT : endOf(page.words, at, index);
    if (end >= ABSENT) return null;
    const start = startOf(page.words, at, index);
    return copyOut(page.bytes, at + start, (end & END_MASK) - start);
  }
}
