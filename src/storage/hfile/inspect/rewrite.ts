/** Writes the cells of whole blocks into a new HFile as they are: nothing is merged or dropped. */
import { compareRanges, type CellView } from '../../../base/cell/index.ts';
import type { FileSystem } from '../../../io/index.ts';
import { type HFileSummary, HFileWriter, type HFileWriterOptions } from '../writer.ts';
import type { BlockCells } from './block_cells.ts';

/** Rows [fromRow, toRow); an empty bound is open. */
export interface RowRange {
  readonly fromRow: Uint8Array;
  readonly toRow: Uint8Array;
}

/** Whether the row of the cell lies in the range. */
export function isInRange(cell: CellView, { fromRow, toRow }: RowRange): boolean {
  const { block, rowAt, rowLength } = cell;
  if (compareRanges(block, rowAt, rowLength, fromRow, 0, fromRow.length) < 0) return false;
  return toRow.length === 0 || compareRanges(block, rowAt, rowLength, toRow, 0, toRow.length) < 0;
}

/**
 * Creates `path` with the cells of the blocks that `read` hands over, with `rows` only those in
 * that range. Returns null, and leaves no file, if there are none. Throws what `read` throws.
 */
export async function writeBlocks(
  fs: FileSystem,
  path: string,
  options: HFileWriterOptions & { readonly rows?: RowRange },
  read: (onBlock: (cells: BlockCells) => Promise<void>) => Promise<unknown>,
): Promise<HFileSummary | null> {
  const { rows } = options;
  const writer = await HFileWriter.create(fs, path, options);
  try {
    await read(async (block) => {
      for (let i = 0; i < block.cells.count; i++) {
        const cell = block.cell(i);
        if (rows !== undefined && !isInRange(cell, rows)) continue;
        if (writer.append(cell)) await writer.drain();
      }
    });
    return writer.cellCount === 0 ? null : await writer.finish();
  } finally {
    await writer.abort();
  }
}
