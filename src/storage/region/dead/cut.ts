/** Invalidates dead ranges on the write path. */
import { KEY_AT, ROW_AT, u16 } from '../../../base/cell/index.ts';
import { someQualifierOf } from '../mutation_buffer.ts';
import type { MutationBuffer } from '../mutation_buffer.ts';
import type { Region } from '../region.ts';
import type { DeadRanges } from './dead_ranges.ts';
import { columnIn, startOfRow } from './position.ts';

/** Takes the written columns out of the region's dead ranges. Call it in the commit's step. */
export function cutDeadRanges({ stores }: Region, mutation: MutationBuffer): void {
  for (let family = 0; family < stores.length; family++) {
    const ranges = stores[family]!.dead.present;
    if (!ranges.needsWrites) continue;
    for (let i = 0; i < mutation.count; i++) {
      if (mutation.family[i] === family)
        cutDeadEdit(ranges, mutation.buf, mutation.at[i]!, mutation.cells[i]!);
    }
  }
}

/** Takes the columns of the row edit at `at`, which has so many cells, out of the ranges. */
export function cutDeadEdit(ranges: DeadRanges, buf: Uint8Array, at: number, cells: number): void {
  const row = startOfRow(buf, at + ROW_AT, u16(buf, at + KEY_AT));
  if (!ranges.mayCoverRow(row)) return;
  someQualifierOf(buf, at, cells, (qualifierAt, length) => {
    ranges.cut(columnIn(row, buf, qualifierAt, length));
    return false;
  });
}
