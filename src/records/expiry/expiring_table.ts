/** The writes of a table whose records expire as a whole. Each is a transaction on its row. */
import { LATEST, NO_BYTES } from '../../base/cell/index.ts';
import { overriding, toError, withCallers } from '../../io/index.ts';
import { copyArgument } from '../../base/model/argument_copy.ts';
import { ALL_OUTCOMES, batchWith } from '../../base/model/conveniences.ts';
import type { Operation, PortableTable } from '../../base/model/index.ts';
import { MUTATE_PUT, rowDeleteTs, toByteMutation } from '../../base/mutation/index.ts';
import type { CallerMutation } from '../../base/mutation/index.ts';
import { doneOf, toRequest, writesThrough, type Done } from '../../base/calls/batch.ts';
import { RETRIES, transactIndexed } from '../indexes/hbase_indexes.ts';
import type { KnownIndexes } from '../indexes/known_indexes.ts';
import type { RecordPresence } from '../record_presence.ts';
import type { ExpiryRule } from './expiry_rule.ts';
import { readOutcome, toWork, type RecordCommit } from './record_commits.ts';
import { needsRewrite } from './rewrite.ts';
import { queueBatch, queueWrite, type RecordWrite } from './write_groups.ts';

export interface ExpiringWriter {
  readonly rule: ExpiryRule;
  readonly indexes: KnownIndexes;
  /** Evaluated in place of the condition of every `checkAndMutate`. Null if any value is a record. */
  readonly presence: RecordPresence | null;
  /** Returns whether a put without a `ttl` renews the deadline. If omitted, every put does. */
  readonly renews?: (put: CallerMutation) => boolean;
  /** If false, every write but a delete needs an existing record, as a `checkAndMutate` does. */
  readonly creates?: boolean;
}

/**
 * Returns a view of `table` whose writes rewrite the whole record. Operations that need no rewrite,
 * such as the delete of a row, go to `table`, which must maintain its indexes.
 */
export function withRecordExpiry<T extends PortableTable>(table: T, writer: ExpiringWriter): T {
  const run = async (operation: Operation): Promise<Done> => {
    const outcome = await queueWrite(writer.indexes, prepare(table, writer, operation));
    if (outcome.ok) return outcome;
    throw withCallers(outcome.error);
  };
  const inBatch = (operation: Operation): RecordWrite => {
    try {
      return prepare(table, writer, operation);
    } catch (error) {
      return { row: NO_BYTES, send: () => Promise.reject(toError(error)), commit: null };
    }
  };
  const batch: PortableTable['batch'] = (all, options) =>
    batchWith(options, () => queueBatch(writer.indexes, Array.from(all, inBatch)));
  return overriding<PortableTable>(table, { ...writesThrough(run), batch }) as T;
}

/** Checks and copies an operation. Throws IllegalArgumentException. */
function prepare(table: PortableTable, writer: ExpiringWriter, operation: Operation): RecordWrite {
  const { rule, presence, indexes, creates = true } = writer;
  const { row, mutations } = parse(operation);
  const [first] = mutations;
  const isUpdate = 'checkAndMutate' in operation;
  const isGuarded = isUpdate || (!creates && !('delete' in operation));
  const renews = !isUpdate && first?.type === MUTATE_PUT && writer.renews?.(first) !== false;
  const commit: RecordCommit = { rule, mutations, renews, isGuarded, presence };
  // A list has nonces of its own, and no way to call a listener.
  const isPlain = mutations.every(({ nonce, onHidden }) => nonce === null && !onHidden);
  if (!mutations.some((one) => needsRewrite(rule, one))) {
    const own = copyArgument(operation);
    const send = async (): Promise<Done> => doneOf(await table.batch([own], ALL_OUTCOMES));
    const deletesRow = 'delete' in own && rowDeleteTs(first!) === LATEST;
    return { row, send, commit: deletesRow && isPlain ? commit : null };
  }
  const work = toWork(commit);
  const send = async (): Promise<Done> => {
    if (indexes.maintained.length > 0) return transactIndexed(indexes, row, work, RETRIES);
    const { tso, value } = await table.transact(row, work, RETRIES);
    if (first!.nonce === null || tso === null) return { ...value.done, tso };
    // A repeated increment has committed nothing, and gets the sums of the first.
    return { ...value.done, tso, result: (await readOutcome(table, commit, tso)).result };
  };
  return { row, send, commit: isPlain ? commit : null };
}

function parse(operation: Operation): { row: Uint8Array; mutations: readonly CallerMutation[] } {
  if (!('checkAndMutate' in operation)) {
    const request = toRequest(operation);
    return request.kind === 'get' ? { row: request.row, mutations: [] } : request;
  }
  // Skip the condition: `presence` replaces it, and copying it costs more than the mutations.
  const { action } = operation;
  const mutations = (Array.isArray(action) ? action : [action]).map(toByteMutation);
  return { row: mutations[0]!.row, mutations };
}
