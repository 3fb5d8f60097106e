/** The cells of one data block, decoded and checked for form and order. */
import {
  CellFields,
  type CellView,
  KEY_AT,
  ROW_AT,
  TIMESTAMP_SIZE,
  isStoredType,
  u16,
  u32,
  wordsOf,
} from '../../../base/cell/index.ts';
import { check } from '../../../base/codec/index.ts';
import { MAGIC_DATA, MAGIC_ENCODED_DATA, type PlainBlock } from '../block.ts';
import { type CellsShape, decodeCells } from '../block_decoding.ts';
import { checkCells, compareShort, OffsetList, placeCell } from '../data_block.ts';

/** Orders two flat keys as HBase's CellComparator does. A shortened index key is a valid operand. */
export function compareFlatKeys(a: Uint8Array, b: Uint8Array): number {
  const aRow = u16(a, 0);
  const bRow = u16(b, 0);
  return (
    compareShort(a, 2, aRow, b, 2, bRow) ||
    compareShort(a, 3 + aRow, a[2 + aRow]!, b, 3 + bRow, b[2 + bRow]!) ||
    compareInRow(a, 3 + aRow + a[2 + aRow]!, a.length - 9, b, 3 + bRow + b[2 + bRow]!, b.length - 9)
  );
}

/** Orders by qualifier, then in descending order of the nine bytes of timestamp and type. */
function compareInRow(
  a: Uint8Array,
  aQualifierAt: number,
  aTimestampAt: number,
  b: Uint8Array,
  bQualifierAt: number,
  bTimestampAt: number,
): number {
  const aLength = aTimestampAt - aQualifierAt;
  return (
    compareShort(a, aQualifierAt, aLength, b, bQualifierAt, bTimestampAt - bQualifierAt) ||
    compareShort(b, bTimestampAt, 9, a, aTimestampAt, 9)
  );
}

/** Returns the length of two ranges' common prefix, rounded down to whole 32-bit words. */
function equalWordBytes(words: DataView, aAt: number, bAt: number, length: number): number {
  let i = 0;
  while (i + 4 <= length && words.getInt32(aAt + i, true) === words.getInt32(bAt + i, true)) i += 4;
  return i;
}

/** Holds one block at a time; offsets and views are valid until the next `load`. */
export class BlockCells {
  bytes: Uint8Array = new Uint8Array(0);
  /** Offsets of all cells. */
  readonly cells: OffsetList = new OffsetList();
  /** Offsets of the first cell of each row. */
  readonly rows: OffsetList = new OffsetList();
  readonly shape: CellsShape;
  readonly #view = new CellFields();

  constructor(shape: CellsShape) {
    this.shape = shape;
  }

  /** Takes a block. Throws FormatFault unless it has well-formed cells of one family, in order. */
  load(block: PlainBlock): void {
    const { magic, encodingId, data } = block;
    check(magic === MAGIC_DATA || magic === MAGIC_ENCODED_DATA, 'a data block has another type');
    const cells = decodeCells(encodingId, data, this.shape);
    const words = wordsOf(cells.bytes);
    const count = checkCells(cells, words, this.shape, this.cells);
    check(count > 0, 'a data block is empty');
    this.bytes = this.#view.block = cells.bytes;
    this.#view.words = words;
    this.#checkOrder(words);
  }

  #checkOrder(words: DataView): void {
    const { bytes, rows } = this;
    const { items, count } = this.cells;
    const familyAt = 10 + u16(bytes, 8);
    const familySize = 1 + bytes[familyAt]!;
    rows.count = 0;
    let lastAt = 0;
    let lastRowLength = 0;
    let lastTimestampAt = 0;
    for (let i = 0; i < count; i++) {
      const at = items[i]!;
      const rowLength = u16(bytes, at + KEY_AT);
      const timestampAt = at + words.getUint32(at) - 1;
      check(isStoredType(bytes[timestampAt + TIMESTAMP_SIZE]!), 'a cell has an unknown type');
      const family = compareShort(
        bytes,
        at + ROW_AT + rowLength,
        familySize,
        bytes,
        familyAt,
        familySize,
      );
      check(family === 0, 'a block has cells of several families');
      const same = equalWordBytes(
        words,
        at + ROW_AT,
        lastAt + ROW_AT,
        Math.min(rowLength, lastRowLength),
      );
      const from = 10 + same;
      let order = compareShort(
        bytes,
        at + from,
        rowLength - same,
        bytes,
        lastAt + from,
        lastRowLength - same,
      );
      if (order > 0) rows.push(at);
      if (order === 0) {
        const skip = 10 + rowLength + familySize;
        order = compareInRow(bytes, at + skip, timestampAt, bytes, lastAt + skip, lastTimestampAt);
      }
      check(order >= 0, 'the cells of a block are out of order');
      lastAt = at;
      lastRowLength = rowLength;
      lastTimestampAt = timestampAt;
    }
  }

  /** Views of the flat keys of the first and the last cell. */
  get firstKey(): Uint8Array {
    return this.#keyAt(0);
  }

  get lastKey(): Uint8Array {
    return this.#keyAt(this.cells.items[this.cells.count - 1]!);
  }

  #keyAt(at: number): Uint8Array {
    return this.bytes.subarray(at + KEY_AT, at + KEY_AT + u32(this.bytes, at));
  }

  /** Returns the cell with this index, valid until the next call. */
  cell(index: number): CellView {
    placeCell(this.#view, this.#view.words!, this.cells.items[index]!, this.shape);
    return this.#view;
  }
}
