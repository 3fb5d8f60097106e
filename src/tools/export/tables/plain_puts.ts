/**
 * The fast path of an import into a store in this process. Rows of puts without tags are committed
 * in byte form, many in one commit, as a region server commits the puts of one request.
 */
import { TIMESTAMP_SIZE, TYPE_PUT, timestampAt, u32 } from '../../../base/cell/index.ts';
import type { Durability } from '../../../base/model/index.ts';
import { limitedSizeAt, mutationOfBlock, toDurability } from '../../../base/mutation/index.ts';
import { NATIVE_TIMING } from '../../../core/engine/index.ts';
import type { EmbeddedConnection } from '../../../core/engine/index.ts';
import { isSameRow, rowAt } from '../formats/cell_block.ts';

/**
 * Commits the leading rows of a cell block, up to one that is not plain or would have to wait.
 * Returns their length once they are acknowledged. Throws what a put throws.
 */
export async function commitPlainPuts(
  { engine, service }: EmbeddedConnection,
  tableName: string,
  block: Uint8Array,
  durability: Durability | undefined,
): Promise<number> {
  const table = engine.catalog.writable(tableName);
  const requested = toDurability(durability);
  let committed = 0;
  const commitGroup = (): boolean => {
    const from = committed;
    const region = table.regionOf(rowAt(block, from));
    const group = service.mutations.putGroup(tableName, region, NATIVE_TIMING);
    try {
      let at = from;
      for (let end; (end = findPlainRowEnd(block, at)) > at; at = end) {
        const put = mutationOfBlock(rowAt(block, at), block.subarray(at, end), requested);
        if (!group.mayTake(put) || !group.add(put)) break;
      }
      if (at > from && group.commit()) committed = at;
      return committed > from;
    } finally {
      group.end();
    }
  };
  while (committed < block.length && commitGroup());
  if (committed === 0) return 0;
  await engine.rows.acknowledged(engine.readPoint.appliedTso);
  return committed;
}

/** Returns the end of the row that begins at `from`; `from` if it has a marker or a tag. */
function findPlainRowEnd(block: Uint8Array, from: number): number {
  let at = from;
  for (; at < block.length; at += 4 + u32(block, at)) {
    if (at > from && !isSameRow(block, from, block, at)) break;
    const isPut = block[timestampAt(block, at + 4) + TIMESTAMP_SIZE] === TYPE_PUT;
    if (!isPut || u32(block, at) !== limitedSizeAt(block, at + 4)) return from;
  }
  return at;
}
