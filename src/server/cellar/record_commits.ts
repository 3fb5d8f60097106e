/** Commits a client's list of writes of expiring records, each at most once. */
import { writeQueueOf } from '../../base/calls/index.ts';
import { requireArray, requireObject } from '../../base/model/index.ts';
import type { OperationOutcome, PortableTable } from '../../base/model/index.ts';
import { RecordPresence, commitInOrder, readOutcomes } from '../../records/index.ts';
import type { RecordCommit } from '../../records/index.ts';
import type { StoreConnection } from '../../embedded/index.ts';
import { unpackMutations } from '../../protocol/cellar/index.ts';
import type { SentRecordCommit } from '../../protocol/cellar/index.ts';

/**
 * Returns the outcomes of the writes before the first that is refused. The client runs that one
 * alone. Throws IllegalArgumentException, before any commit, for a malformed list.
 */
export function commitRecords(
  connection: StoreConnection,
  table: PortableTable,
  sent: readonly SentRecordCommit[],
): Promise<OperationOutcome[]> {
  requireArray(sent, 'The writes of records');
  const list = sent.map(toCommit);
  const nonce = list[0]?.nonce;
  if (nonce === undefined) return commitInOrder(table, list, true);
  // The first call of a repeated list may still be running, for a socket that its client has lost.
  return writeQueueOf(connection).run(`${nonce.group}/${nonce.nonce}`, async () => {
    const tsos = await Promise.all(list.map((one) => connection.commitOf(one.nonce!)));
    const earlier = await readOutcomes(table, list, tsos);
    return [...earlier, ...(await commitInOrder(table, list.slice(earlier.length), true))];
  });
}

function toCommit(sent: SentRecordCommit): RecordCommit {
  requireObject(sent, 'The write of a record');
  const { rule, renews, isGuarded, presence, nonce } = sent;
  requireObject(rule, 'The expiry of a record');
  requireArray(rule.maps, 'The maps of a record');
  if (presence) requireArray(presence, 'The test of a record');
  const mutations = unpackMutations(sent.mutations);
  const test = presence ? new RecordPresence(...presence) : null;
  return { rule, mutations, renews, isGuarded, presence: test, nonce };
}
