/**
 * MultiRowMutationService.MutateRows: mutations of several rows of one region, all or nothing.
 *
 *     MutateRowsRequest   1 mutation_request · 2 nonce_group · 3 nonce · 4 region · 5 condition
 *     MutateRowsResponse  1 processed
 */
import { MUTATE_PUT } from '../../../base/mutation/index.ts';
import type { ByteCondition, ByteMutation } from '../../../base/mutation/index.ts';
import { CellBlock, readCondition, readMutation } from '../../../protocol/hbase/index.ts';
import type { ProtoReader } from '../../../protocol/hbase/index.ts';
import { RemoteException } from '../exceptions.ts';
import type { Mutates } from './mutate.ts';
import { checkRowInRegion } from './regions.ts';
import type { FoundRegion } from './regions.ts';

const NO_GROUP = { high: 0, low: 0 };

/** Runs the reader's MutateRowsRequest. Returns whether its conditions held. */
export async function mutateRowsOf(
  found: FoundRegion,
  { rows, classes }: Mutates,
  reader: ProtoReader,
): Promise<boolean> {
  const mutations: ByteMutation[] = [];
  const conditions: ByteCondition[] = [];
  const block = new CellBlock(null);
  const nonce = Buffer.alloc(16);
  while (reader.next()) {
    if (reader.field === 1) {
      mutations.push(readMutation(reader.message(), block, NO_GROUP));
    } else if (reader.field === 5) conditions.push(readCondition(reader.message(), classes));
    else if (reader.field === 2) nonce.writeBigUInt64BE(reader.bigUint64(), 0);
    else if (reader.field === 3) nonce.writeBigUInt64BE(reader.bigUint64(), 8);
    else reader.skip();
  }
  for (const [index, { row }] of mutations.entries()) {
    if (index === 0) checkRowInRegion(row, found, 'mutateRows');
    else if (!found.region.contains(row)) {
      throw new RemoteException(
        'DoNotRetryIOException',
        'Rows of one MutateRows are not in the same region',
      );
    }
  }
  // As in HBase, the nonce applies only if there is an increment or an append.
  const hasNonce =
    nonce.readBigUInt64BE(8) !== 0n && mutations.some(({ type }) => type < MUTATE_PUT);
  const { processed } = await rows.mutateRows(
    found.table.name,
    mutations,
    conditions,
    hasNonce ? nonce : null,
  );
  return processed;
}
