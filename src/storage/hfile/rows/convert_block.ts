/** Brings a data block of any encoding into the layout of row_block.ts, the only one that is searched. */
import { CellFields, KEY_AT, KeptKey, ROW_AT, wordsOf } from '../../../base/cell/index.ts';
import { check } from '../../../base/codec/index.ts';
import type { PlainBlock } from '../block.ts';
import { decodeCells } from '../block_decoding.ts';
import type { CellsShape } from '../block_decoding.ts';
import { OffsetList, checkCells, compareShort, placeCell, stampTimestamp } from '../data_block.ts';
import type { FileStamp } from '../data_block.ts';
import type { RowBlock } from './row_block.ts';
import { ROW_BLOCK_HEAD, RowBlockBuilder } from './row_block_builder.ts';

/**
 * Fills `into` with the cells of `block`, whose LATEST becomes the stamp's timestamp. It may change
 * the bytes of `block`. Throws FormatFault.
 */
export function convertBlock(
  block: PlainBlock,
  shape: CellsShape,
  stamp: FileStamp | null,
  into: RowBlock,
): void {
  const cells = decodeCells(block.encodingId, block.data, shape);
  const { bytes } = cells;
  const words = wordsOf(bytes);
  const offsets = new OffsetList();
  const count = checkCells(cells, words, shape, offsets);
  check(count > 0, 'a data block is empty');
  const builder = new RowBlockBuilder(shape, cells.end + 1024);
  const last = new KeptKey();
  const cell = new CellFields();
  cell.block = bytes;
  cell.words = words;
  const familyAt = ROW_AT + words.getUint16(KEY_AT);
  const familyBytes = 1 + bytes[familyAt]!;
  for (let i = 0; i < count; i++) {
    placeCell(cell, words, offsets.items[i]!, shape);
    if (stamp !== null) stampTimestamp(bytes, cell.timestampAt, stamp);
    const isSameRow = last.hasRowOf(cell);
    if (!isSameRow) {
      const at = cell.rowAt + cell.rowLength;
      const order = compareShort(bytes, at, cell.qualifierAt - at, bytes, familyAt, familyBytes);
      check(order === 0, 'a block has cells of several families');
    }
    builder.append(cell, isSameRow ? last : null);
    last.set(cell);
  }
  check(into.fill(builder, ROW_BLOCK_HEAD, builder.length, shape), 'a block is too large');
}
