/** Sends a list of writes of expiring records to the process of the store, which commits each. */
import type { OperationOutcome } from '../../../base/model/index.ts';
import type { RecordCommit } from '../../../base/records/index.ts';
import { toError } from '../../../io/index.ts';
import type { SentRecordCommit } from '../../wire/extension/index.ts';
import { WriteArguments, operationOf } from './arguments.ts';
import type { Invoker } from './invoker.ts';

/** A call takes no further write once it has this size. */
const CALL_BYTES = 2 * 1024 * 1024;

/** Implements `RecordCommitter#commitRecords`. If it throws, any of the writes may be committed. */
export async function commitRecordsRemotely(
  invoker: Invoker,
  table: string,
  list: readonly RecordCommit[],
): Promise<OperationOutcome[] | null> {
  const { repeatsWrites, session } = invoker;
  const writer = new WriteArguments();
  const sent: SentRecordCommit[] = [];
  let bytes = 0;
  for (const { rule, mutations, renews, isGuarded, presence } of list) {
    if (bytes >= CALL_BYTES) break;
    for (const { from, to } of mutations) bytes += to - from;
    sent.push({
      rule,
      operations: mutations.map((one) => operationOf(writer.mutation(one))),
      renews,
      isGuarded,
      presence: isGuarded && presence !== null ? [presence.required, presence.columns] : null,
      nonce: repeatsWrites ? session.takeNonce() : undefined,
    });
  }
  try {
    return await invoker.invoke({
      target: ['session'],
      method: 'commitRecords',
      args: [table, sent],
      isRepeatable: repeatsWrites && 'write',
      needsDefault: list.some(({ mutations }) => mutations[0]!.durability === 0),
    });
  } catch (error) {
    if (toError(error).message.startsWith("the method 'commitRecords' is unknown")) return null;
    throw error;
  }
}
