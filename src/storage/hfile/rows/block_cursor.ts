/**
 * Reads the cells of one block in place. It rebuilds the current cell as a KeyValue in a buffer of
 * its own, where a step within a row changes only the end of the key.
 *
 * A move decodes the key and the lengths. Value and tags may stay in the block until `fillValue`, so a
 * cell that is passed over, or copied straight from the block, never has them moved.
 */
import {
  CellFields,
  END,
  KEY_AT,
  NO_BYTES,
  NO_WORDS,
  READY,
  ROW_AT,
  ROW_LENGTH_SIZE,
  SAME_COLUMN,
  TAGS_LENGTH_SIZE,
  TIMESTAMP_FROM_KEY_END,
  TIMESTAMP_SIZE,
  TYPE_PUT,
  copyRange,
  wordsOf,
} from '../../../base/cell/index.ts';
import type { RowRun, SeekKey, SourceState } from '../../../base/cell/index.ts';
import {
  FAST_SAME_KEY_LENGTH,
  FAST_SAME_TYPE,
  FAST_SAME_VALUE_LENGTH,
  FAST_SHARED_TIMESTAMP,
  VLONG_OF_EIGHT,
  VLONG_OF_EIGHT_SIZE,
  varintAt,
  varintSize,
  vlongHigh,
  vlongLow,
  vlongSize,
} from '../../../base/codec/index.ts';
import type { WriteStamp } from '../../../base/codec/index.ts';
import { invariant } from '../../../io/index.ts';
import { compareShort, compareVersion } from '../data_block.ts';
import type { RowBlock } from './row_block.ts';

/** A seek is cheaper than stepping over more versions than these. */
const VERSIONS_MAX = 32;
const EAGER_VALUE_MAX = 128;
const BUFFER_BYTES_MIN = 256;
/** `rest` releases a buffer that is larger than this. */
const BUFFER_BYTES_KEPT = 4096;

export class BlockCursor implements RowRun {
  readonly cell: CellFields = new CellFields();
  block: RowBlock | null = null;
  entry = 0;
  /** Offsets in the block: of the current cell's value, of the next cell, and of the next entry. */
  valueAt = 0;
  nextAt = 0;
  entryEnd = 0;
  /** The last `step` began another column or row. */
  isNewColumn = true;
  /** The write number of the cells, if it is not the one that the block says. */
  stamp: WriteStamp | null = null;
  #bytes: Uint8Array = NO_BYTES;
  #words: DataView = NO_WORDS;
  /** The value is in `cell` already. */
  #hasValue = false;

  /** Stands on the first cell of an entry. */
  start(block: RowBlock, entry: number, stamp: WriteStamp | null): void {
    const { cell } = this;
    const { bytes, words, family } = block;
    // A released block has no entries.
    invariant(entry < block.entryCount, 'a cursor starts at an entry of its block');
    this.block = block;
    this.entry = entry;
    this.entryEnd = block.cellAt(entry + 1);
    this.stamp = stamp;
    cell.writeHigh = stamp === null ? 0 : stamp.writeHigh;
    cell.writeLow = stamp === null ? 0 : stamp.writeLow;
    const cellAt = block.cellAt(entry);
    const keyLength = varintAt(bytes, cellAt + 1);
    const valueLength = varintAt(bytes, cellAt + 1 + varintSize(keyLength));
    // Copy a short value together with the key, which is cheaper than a second copy.
    const eagerBytes = valueLength <= EAGER_VALUE_MAX ? valueLength : 0;
    const end = KEY_AT + keyLength + eagerBytes;
    if (end > this.#bytes.length) this.#grow(end, 0);
    const to = this.#bytes;
    let at = block.rowLengthAt(entry);
    const rowLength = words.getUint16(at);
    copyRange(bytes, words, at, to, this.#words, KEY_AT, ROW_LENGTH_SIZE + rowLength);
    for (let i = 0; i < family.length; i++) to[ROW_AT + rowLength + i] = family[i]!;
    at += ROW_LENGTH_SIZE + rowLength + (entry === 0 ? family.length : 0);
    const qualifierAt = ROW_AT + rowLength + family.length;
    copyRange(bytes, words, at, to, this.#words, qualifierAt, end - qualifierAt);
    this.#hasValue = eagerBytes === valueLength;
    cell.rowAt = ROW_AT;
    cell.rowLength = rowLength;
    cell.qualifierAt = qualifierAt;
    this.#finishCell(block, keyLength, valueLength, at + KEY_AT + keyLength - qualifierAt);
  }

  /** Whether `cell` has its value, without `fillValue`. */
  get hasValue(): boolean {
    return this.#hasValue;
  }

  /** Whether the block has no further cell of the row. */
  get endsRow(): boolean {
    return this.nextAt === this.entryEnd && !this.block!.continuesRow(this.entry + 1);
  }

  get endsBlock(): boolean {
    return this.nextAt === this.entryEnd && this.entry + 1 === this.block!.entryCount;
  }

  /** Moves to the next cell. Not if `endsBlock`. */
  step(): void {
    if (this.nextAt === this.entryEnd) this.#startNextEntry();
    else this.stepInEntry();
  }

  /** As `step`, if `nextAt` is before `entryEnd`. */
  stepInEntry(): void {
    const block = this.block!;
    const { bytes } = block;
    const lastKeyLength = this.cell.valueAt - KEY_AT;
    let keyLength = lastKeyLength;
    let { valueLength } = this.cell;
    let at = this.nextAt;
    invariant(at < bytes.length, 'a cursor does not step in a released block');
    const flags = bytes[at++]!;
    if ((flags & FAST_SAME_KEY_LENGTH) === 0) {
      keyLength = varintAt(bytes, at);
      at += varintSize(keyLength);
      if (KEY_AT + keyLength > this.#bytes.length)
        this.#grow(KEY_AT + keyLength, KEY_AT + lastKeyLength);
    }
    if ((flags & FAST_SAME_VALUE_LENGTH) === 0) {
      valueLength = varintAt(bytes, at);
      at += varintSize(valueLength);
    }
    const shared = varintAt(bytes, at);
    at += varintSize(shared);
    const to = this.#bytes;
    const timestampAt = KEY_AT + keyLength - TIMESTAMP_FROM_KEY_END;
    const typeAt = timestampAt + TIMESTAMP_SIZE;
    this.isNewColumn = KEY_AT + shared < timestampAt || keyLength !== lastKeyLength;
    if (keyLength !== lastKeyLength) this.#moveVersion(this.cell.timestampAt, timestampAt);
    for (let i = KEY_AT + shared; i < timestampAt; i++) to[i] = bytes[at++]!;
    for (let i = timestampAt + (flags & FAST_SHARED_TIMESTAMP); i < typeAt; i++)
      to[i] = bytes[at++]!;
    if ((flags & FAST_SAME_TYPE) === 0) to[typeAt] = bytes[at++]!;
    this.#hasValue = false;
    this.#finishCell(block, keyLength, valueLength, at);
  }

  /** Moves timestamp and type to the end of a key of another length, which shares most of them. */
  #moveVersion(from: number, to: number): void {
    const words = this.#words;
    const high = words.getInt32(from);
    const low = words.getInt32(from + 4);
    const type = words.getUint8(from + TIMESTAMP_SIZE);
    words.setInt32(to, high);
    words.setInt32(to + 4, low);
    words.setUint8(to + TIMESTAMP_SIZE, type);
  }

  #startNextEntry(): void {
    const block = this.block!;
    const entry = this.entry + 1;
    let isNewColumn = true;
    if (block.continuesRow(entry)) {
      const { qualifierAt, qualifierLength, rowLength, valueAt } = this.cell;
      const at = block.rowLengthAt(entry) + ROW_LENGTH_SIZE + rowLength;
      isNewColumn =
        varintAt(block.bytes, block.cellAt(entry) + 1) !== valueAt - KEY_AT ||
        compareShort(
          block.bytes,
          at,
          qualifierLength,
          this.#bytes,
          qualifierAt,
          qualifierLength,
        ) !== 0;
    }
    this.start(block, entry, this.stamp);
    this.isNewColumn = isNewColumn;
  }

  /** Sets the lengths, and reads what follows the value at `valueAt` of the block. */
  #finishCell(block: RowBlock, keyLength: number, valueLength: number, valueAt: number): void {
    const { cell } = this;
    const words = this.#words;
    const keyEnd = KEY_AT + keyLength;
    words.setInt32(0, keyLength);
    words.setInt32(4, valueLength);
    cell.timestampAt = keyEnd - TIMESTAMP_FROM_KEY_END;
    cell.qualifierLength = cell.timestampAt - cell.qualifierAt;
    cell.valueAt = keyEnd;
    cell.valueLength = valueLength;
    this.valueAt = valueAt;
    let at = valueAt + valueLength;
    let tagsLength = 0;
    if (block.hasTags) {
      tagsLength = varintAt(block.bytes, at);
      at += varintSize(tagsLength) + tagsLength;
    }
    // A `CellView` has a tags length only if it has tags.
    cell.tagsAt = keyEnd + valueLength + (tagsLength > 0 ? TAGS_LENGTH_SIZE : 0);
    cell.tagsLength = tagsLength;
    cell.length = cell.tagsAt + tagsLength;
    this.nextAt = block.hasWriteNumbers ? this.#readWriteNumber(block, at) : at;
  }

  #readWriteNumber({ bytes, words }: RowBlock, at: number): number {
    const isFull = bytes[at] === VLONG_OF_EIGHT;
    if (this.stamp === null) {
      this.cell.writeHigh = isFull ? words.getUint32(at + 1) : vlongHigh(bytes, at);
      this.cell.writeLow = isFull ? words.getUint32(at + 5) : vlongLow(bytes, at);
    }
    return at + (isFull ? VLONG_OF_EIGHT_SIZE : vlongSize(bytes[at]!));
  }

  /** Copies the value and the tags into `cell`. */
  fillValue(): void {
    const { length, valueAt, valueLength, tagsAt, tagsLength } = this.cell;
    const { bytes, words } = this.block!;
    if (length > this.#bytes.length)
      this.#grow(length, this.#hasValue ? valueAt + valueLength : valueAt);
    if (!this.#hasValue)
      copyRange(bytes, words, this.valueAt, this.#bytes, this.#words, valueAt, valueLength);
    this.#hasValue = true;
    if (tagsLength === 0) return;
    const from = this.valueAt + valueLength + varintSize(tagsLength);
    this.#words.setUint16(tagsAt - TAGS_LENGTH_SIZE, tagsLength);
    copyRange(bytes, words, from, this.#bytes, this.#words, tagsAt, tagsLength);
  }

  #grow(size: number, keptBytes: number): void {
    const bytes = Buffer.allocUnsafe(Math.max(BUFFER_BYTES_MIN, size + (size >> 1)));
    if (keptBytes > 0) bytes.set(this.#bytes.subarray(0, keptBytes));
    this.cell.block = this.#bytes = bytes;
    this.cell.words = this.#words = wordsOf(bytes);
  }

  /** Moves to the position of `other`. */
  follow(other: BlockCursor): void {
    const { cell } = this;
    const { valueAt, valueLength } = other.cell;
    if (valueAt > this.#bytes.length) this.#grow(valueAt, 0);
    copyRange(other.#bytes, other.#words, 0, this.#bytes, this.#words, 0, valueAt);
    this.block = other.block;
    this.entry = other.entry;
    this.entryEnd = other.entryEnd;
    this.stamp = other.stamp;
    this.#hasValue = false;
    cell.rowAt = ROW_AT;
    cell.rowLength = other.cell.rowLength;
    cell.qualifierAt = other.cell.qualifierAt;
    cell.writeHigh = other.cell.writeHigh;
    cell.writeLow = other.cell.writeLow;
    this.#finishCell(other.block!, valueAt - KEY_AT, valueLength, other.valueAt);
  }

  /** Moves to the block's first cell at or after `key`, from an entry on. Returns false if there is none. */
  seek(block: RowBlock, key: SeekKey, from: number, stamp: WriteStamp | null): boolean {
    let entry = block.search(key, from);
    if (entry === block.entryCount) return false;
    const isWithinRow = key.qualifier !== null && block.compareRow(entry, key) === 0;
    if (isWithinRow && block.continuesRow(entry + 1)) {
      // The last entry of the row that begins before the key, or else its first.
      for (let high = block.entryCount; entry + 1 < high;) {
        const middle = (entry + high) >>> 1;
        this.start(block, middle, stamp);
        if (block.compareRow(middle, key) === 0 && this.compareInRow(key) < 0) entry = middle;
        else high = middle;
      }
    }
    this.start(block, entry, stamp);
    return !isWithinRow || this.advanceInRow(key);
  }

  /** As `seek`, forward from the current cell, which has the key's row. */
  advanceInRow(key: SeekKey): boolean {
    while (this.compareInRow(key) < 0) {
      if (this.endsBlock) return false;
      const { endsRow } = this;
      this.step();
      if (endsRow) break;
    }
    return true;
  }

  /** Orders the current cell against a key of its row. */
  compareInRow(key: SeekKey): number {
    if (key.qualifier === null) return 1;
    const { qualifierAt, qualifierLength, timestampAt } = this.cell;
    const bytes = this.#bytes;
    return (
      compareShort(
        bytes,
        qualifierAt,
        qualifierLength,
        key.qualifier,
        key.qualifierAt,
        key.qualifierLength,
      ) || compareVersion(bytes, timestampAt, key)
    );
  }

  next(): SourceState {
    if (this.endsRow) return END;
    this.step();
    return READY;
  }

  reseek(key: SeekKey): SourceState {
    while (this.compareInRow(key) < 0) if (this.next() === END) return END;
    return READY;
  }

  nextColumn(): SourceState | typeof SAME_COLUMN {
    for (let passed = 0; passed < VERSIONS_MAX; passed++) {
      if (this.endsRow) return END;
      this.step();
      if (this.isNewColumn) return READY;
      if (this.#bytes[this.cell.valueAt - 1] !== TYPE_PUT) break;
    }
    return SAME_COLUMN;
  }

  /** Lets the block, and the buffer of a large cell, be collected. */
  rest(): void {
    this.block = null;
    if (this.#bytes.length <= BUFFER_BYTES_KEPT) return;
    this.cell.block = this.#bytes = NO_BYTES;
    this.cell.words = this.#words = NO_WORDS;
  }
}
