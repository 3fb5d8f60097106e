/**
 * When costly invariants are on (`CHECKED` in io/errors.ts, for tests), every row that a fast path
 * copies is also read by `StoreMatcher`, and the two must agree byte for byte. A row is left out if
 * the matcher would have to wait for the disk.
 */
import { equalBytes } from '../../../base/cell/index.ts';
import { invariant } from '../../../io/index.ts';
import { CellBatch } from './cell_batch.ts';

/** Returns a batch without limits, in which the matcher's cells lie as they would in `batch`. */
export const newBatchLike = (batch: CellBatch): CellBatch => new CellBatch(0, batch.layout);

/** Throws InvariantError unless the open row of `fast`, from byte `from` on, has the `matched` cells. */
export function checkFastRead(fast: CellBatch, from: number, matched: Uint8Array): void {
  const result = fast.openShape === null ? null : fast.openResult();
  const values = fast.openShape?.qualifiers.map((one) =>
    result!.value([fast.openShape!.family, one]),
  );
  const cells = result?.packed ?? fast.openRowView().subarray(from);
  invariant(
    equalBytes(cells, matched),
    'a fast read gives the bytes that the matcher gives',
    cells.length,
    matched.length,
  );
  invariant(
    result?.cells.every(({ value }, i) => equalBytes(value, values![i]!)) ?? true,
    'an encoded result has the values of its cells',
  );
}
