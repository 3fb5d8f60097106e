/**
 * With CHECKED, every row that a fast path copies is also read by `StoreMatcher`, and the two must
 * agree byte for byte. A row is left out if the matcher would have to wait for the disk.
 */
import { compareBytes } from '../../cell/index.ts';
import { invariant } from '../../io/index.ts';
import { CellBatch } from './cell_batch.ts';

/** Returns a batch without limits, in which the matcher's cells lie as they would in `batch`. */
export const newBatchLike = (batch: CellBatch): CellBatch => new CellBatch(0, batch.layout);

/** Throws InvariantError unless the open row of `fast`, from byte `from` on, is that of `matched`. */
export function checkFastRead(fast: CellBatch, from: number, matched: CellBatch): void {
  const cells = fast.openRowView().subarray(from);
  invariant(
    compareBytes(cells, matched.openRowView()) === 0,
    'a fast read gives the bytes that the matcher gives',
    cells.length,
    matched.openBytes,
  );
}
