/** Invalidates dead ranges on the write path. */
import { KEY_AT, ROW_AT, u16 } from '../../../base/cell/index.ts';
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
      if (mutation.family[i] === family) cutEdit(ranges, mutation, i);
    }
  }
}

function cutEdit(ranges: DeadRanges, mutation: MutationBuffer, index: number): void {
  const { buf } = mutation;
  const at = mutation.at[index]!;
  const row = startOfRow(buf, at + ROW_AT, u16(buf, at + KEY_AT));
  if (!ranges.mayCoverRow(row)) return;
  mutation.someQualifier(index, (qualifierAt, length) => {
    ranges.cut(columnIn(row, buf, qualifierAt, length));
    return false;
  });
}
