/** Sends a list of writes of expiring records to the process of the store, which commits each. */
import type { OperationOutcome, PortableTable } from '../../../base/model/index.ts';
import { readOutcomes, sizeOfWrites, type RecordCommit } from '../../../base/records/index.ts';
import type { SentRecordCommit, TransactStep } from '../../wire/extension/index.ts';
import { OutcomeUnknownException } from '../errors.ts';
import { lacksMethod } from '../older_servers.ts';
import { WriteArguments, operationOf } from './arguments.ts';
import type { Invoker } from './invoker.ts';

/** Only a call of one write is larger, so that a write too large for the server fails alone. */
const CALL_BYTES = 2 * 1024 * 1024;

/** Implements `RecordCommitter#commitRecords`. If it throws, any of the writes may be committed. */
export async function commitRecordsRemotely(
  invoker: Invoker,
  table: PortableTable,
  list: readonly RecordCommit[],
): Promise<OperationOutcome[] | null> {
  if (invoker.lacks('commitRecords')) return null;
  const { repeatsWrites, session } = invoker;
  const writer = new WriteArguments();
  const sent: SentRecordCommit[] = [];
  let bytes = 0;
  for (const { rule, mutations, renews, isGuarded, presence } of list) {
    bytes += sizeOfWrites(mutations);
    if (bytes > CALL_BYTES && sent.length > 0) break;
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
      args: [table.name, sent],
      written: { table: table.name, list },
      isRepeatable: repeatsWrites && 'write',
      needsDefault: list.some(({ mutations }) => mutations[0]!.durability === 0),
    });
  } catch (error) {
    if (lacksMethod(error, 'commitRecords')) return null;
    const isInDoubt = error instanceof OutcomeUnknownException;
    if (!isInDoubt || !lacksMethod(error.cause, 'commitRecords')) throw error;
  }
  // A process of an earlier release has taken over from one that may have committed some writes.
  const tsos = await Promise.all(sent.map((one) => findCommit(invoker, one)));
  const outcomes = await readOutcomes(table, list, tsos);
  return outcomes.length > 0 ? outcomes : null;
}

/** Returns the TSO of a write's commit, or null. It asks as for a transaction that lost its socket. */
async function findCommit(invoker: Invoker, { nonce }: SentRecordCommit): Promise<bigint | null> {
  const step = await invoker.read<TransactStep>(['session'], 'transactEnd', '', null, [nonce]);
  return step.state === 'committed' ? step.tso : null;
}
