/** Sends a list of writes of expiring records to the process of the store, which commits each. */
import type { OperationOutcome, PortableTable } from '../../base/model/index.ts';
import { PackedWriter } from '../../base/mutation/index.ts';
import { sizeOfWrites, type RecordCommit } from '../../records/index.ts';
import type { SentRecordCommit } from '../../protocol/cellar/index.ts';
import type { Invoker } from './invoker.ts';

/** Only a call of one write is larger, so that a write too large for the server fails alone. */
const CALL_BYTES = 2 * 1024 * 1024;

/** Implements `RecordCommitter#commitRecords`. If it throws, any of the writes may be committed. */
export async function commitRecordsRemotely(
  invoker: Invoker,
  table: PortableTable,
  list: readonly RecordCommit[],
): Promise<OperationOutcome[]> {
  const { repeatsWrites, session } = invoker;
  const sent: SentRecordCommit[] = [];
  let bytes = 0;
  for (const { rule, mutations, renews, isGuarded, presence } of list) {
    bytes += sizeOfWrites(mutations);
    if (bytes > CALL_BYTES && sent.length > 0) break;
    const out = new PackedWriter();
    for (const one of mutations) out.mutation(one);
    sent.push({
      rule,
      mutations: out.take(),
      renews,
      isGuarded,
      presence: isGuarded && presence !== null ? [presence.required, presence.columns] : null,
      nonce: repeatsWrites ? session.takeNonce() : undefined,
    });
  }
  return invoker.invoke({
    target: ['session'],
    method: 'commitRecords',
    args: [table.name, sent],
    written: { table: table.name, list },
    isRepeatable: repeatsWrites && 'write',
  });
}
