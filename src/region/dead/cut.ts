/** The write path's part in keeping dead ranges true. */
import { KEY_AT, ROW_AT, timestampAt, u16 } from '../../cell/index.ts';
import type { MutationBuffer } from '../mutation_buffer.ts';
import type { Region } from '../region.ts';

/** Takes the written columns out of the region's dead ranges. Call it in the commit's step. */
export function cutDeadRanges({ stores }: Region, mutation: MutationBuffer): void {
  for (let family = 0; family < stores.length; family++) {
    const ranges = stores[family]!.dead.present;
    if (!ranges.needsWrites) continue;
    const { buf, count } = mutation;
    for (let i = 0; i < count; i++) {
      if (mutation.family[i] !== family) continue;
      const at = mutation.at[i]!;
      const rowLength = u16(buf, at + KEY_AT);
      const familyAt = at + ROW_AT + rowLength + 1;
      const qualifierAt = familyAt + buf[familyAt - 1]!;
      ranges.cut(buf, at + ROW_AT, rowLength, qualifierAt, timestampAt(buf, at) - qualifierAt);
    }
  }
}
