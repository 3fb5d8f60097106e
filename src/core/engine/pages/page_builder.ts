/** Turns the rows that the scanner or the point reader finds into the rows of a page. */
import { copyRange, sameBytes, u32, wordsOf } from '../../../base/cell/index.ts';
import { spanAt, spanLength, type PlainRow } from '../../../base/codec/index.ts';
import { PACKED_CELL_HEADER, TTL_FOREVER } from '../../../base/model/index.ts';
import type { Result, RowShape } from '../../../base/model/index.ts';
import {
  ABSENT,
  NOT_ASCII,
  bitOf,
  copyOut,
  keyLengthOf,
  type PageLayout,
} from '../../../base/model/page_row.ts';
import { isAscii } from '../../../base/model/saved_types/in_place.ts';
import { PackedCell, cellExpiryMs, type Store } from '../../../storage/region/index.ts';
import { COLUMNS_MAX, PAGE_BYTES, PAGE_ROWS, ROW_BYTES_MAX } from './limits.ts';

/** A `RowSink`. One builder serves all pages, one after another. */
export class PageBuilder {
  readonly bytes: Buffer = Buffer.allocUnsafeSlow(PAGE_BYTES + ROW_BYTES_MAX);
  readonly words: DataView = wordsOf(this.bytes);
  readonly starts: Uint16Array = new Uint16Array(PAGE_ROWS);
  layout!: PageLayout;
  rows = 0;
  usedBytes = 0;
  /** As in `Page`. */
  fromMs = 0;
  untilMs: number = Infinity;
  lacks = 0;
  misfits = 0;
  /** The first row that it has not taken, and whether no page could. */
  refused: Uint8Array | null = null;
  isUnfit = false;
  #ttlMs: number = Infinity;
  /** The offset, or -1, and the length of each column's value. */
  readonly #places = new Int32Array(2 * COLUMNS_MAX);
  readonly #cell = new PackedCell();
  /** For each shape, the cell of each column, or -1. */
  #cellsByShape = new WeakMap<RowShape, number[]>();
  #shape: RowShape | null = null;
  #cells: number[] = [];

  /** Begins a page, or one row, that is read at this time. */
  begin(layout: PageLayout, { settings }: Store, nowMs: number): void {
    if (layout !== this.layout) [this.#cellsByShape, this.#shape] = [new WeakMap(), null];
    this.layout = layout;
    this.rows = this.usedBytes = this.lacks = this.misfits = 0;
    this.refused = null;
    this.isUnfit = false;
    this.fromMs = nowMs;
    this.untilMs = Infinity;
    this.#ttlMs = settings.ttlSeconds < TTL_FOREVER ? settings.ttlSeconds * 1000 : Infinity;
  }

  /** Whether it needs timestamps, which only the packed form shows. */
  get needsCells(): boolean {
    return this.#ttlMs < Infinity;
  }

  /** Returns the key of the row that it has taken last, or null. */
  lastKey(): Uint8Array | null {
    const at = this.starts[this.rows - 1];
    return at === undefined ? null : copyOut(this.bytes, at, keyLengthOf(this.words, at));
  }

  addPlain({ bytes, words, entryAt, spans, cells: count }: PlainRow, shape: RowShape): void {
    if (shape !== this.#shape) {
      const { family, qualifiers } = this.layout;
      this.#shape = shape;
      this.#cells = this.#cellsByShape.getOrInsertComputed(
        shape,
        () => qualifiers?.map((one) => shape.indexOf(family, one)) ?? [0],
      );
    }
    const cells = this.#cells;
    for (let i = 0; i < cells.length; i++) {
      const span = spans[cells[i]! + 1]!;
      this.#places[2 * i] = cells[i]! < 0 ? -1 : entryAt + spanAt(span);
      this.#places[2 * i + 1] = spanLength(span);
    }
    this.#add(bytes, words, entryAt + spanAt(spans[0]!), spanLength(spans[0]!), count, Infinity);
  }

  /** The result has one version of each column, and only those of the layout. */
  addResult(result: Result): void {
    const { packedIn: bytes, packedWords: words, packedAt, heldTo } = result;
    const { qualifiers, sizes } = this.layout;
    const [cell, places] = [this.#cell, this.#places];
    for (let i = 0; i < sizes.length; i++) places[2 * i] = -1;
    let untilMs = Infinity;
    for (let at = packedAt, column = 0; at < heldTo; at += PACKED_CELL_HEADER + cell.length) {
      cell.set(bytes, at);
      while (qualifiers !== null && !hasQualifier(cell, qualifiers[column]!)) column++;
      places[2 * column] = cell.valueAt;
      places[2 * column + 1] = cell.valueLength;
      const [high, low] = [u32(bytes, cell.timestampAt), u32(bytes, cell.timestampAt + 4)];
      if (cell.tagsLength > 0) untilMs = Math.min(untilMs, cellExpiryMs(cell, high, low));
      untilMs = Math.min(untilMs, high * 2 ** 32 + low + this.#ttlMs);
    }
    this.#add(bytes, words, cell.rowAt, cell.rowLength, result.size, untilMs);
  }

  #add(
    from: Uint8Array,
    fromWords: DataView,
    keyAt: number,
    keyLength: number,
    cells: number,
    untilMs: number,
  ): void {
    if (this.refused !== null) return;
    const { bytes, words, layout } = this;
    const { sizes, headerBytes } = layout;
    const places = this.#places;
    let size = headerBytes + keyLength;
    let present = 0;
    for (let i = 0; i < sizes.length; i++) {
      if (places[2 * i]! < 0) continue;
      size += places[2 * i + 1]!;
      present++;
    }
    if (present === 0) return;
    this.isUnfit = size > ROW_BYTES_MAX || (layout.qualifiers === null && cells > 1);
    if (this.isUnfit || this.rows === PAGE_ROWS || this.usedBytes >= PAGE_BYTES) {
      this.refused = new Uint8Array(from.subarray(keyAt, keyAt + keyLength));
      return;
    }
    const at = (this.starts[this.rows++] = this.usedBytes + headerBytes);
    this.usedBytes += size;
    this.untilMs = Math.min(this.untilMs, untilMs);
    words.setUint16(at - 2, keyLength);
    copyRange(from, fromWords, keyAt, bytes, words, at, keyLength);
    for (let i = 0, end = keyLength; i < sizes.length; i++) {
      let flags = ABSENT;
      if (places[2 * i]! < 0) this.lacks |= bitOf(i);
      else {
        const length = places[2 * i + 1]!;
        copyRange(from, fromWords, places[2 * i]!, bytes, words, at + end, length);
        if (length !== (sizes[i] ?? length)) this.misfits |= bitOf(i);
        flags = sizes[i] === null && isAscii(words, at + end, at + end + length) ? 0 : NOT_ASCII;
        end += length;
      }
      words.setUint16(at - 4 - 2 * i, end | flags);
    }
  }
}

const hasQualifier = (cell: PackedCell, qualifier: Uint8Array): boolean =>
  cell.qualifierLength === qualifier.length &&
  sameBytes(cell.block, cell.qualifierAt, qualifier, 0, qualifier.length);
