/** The writes of a table whose records expire as a whole. Each is a transaction on its row. */
import { mapKeyOf } from '../../cell/index.ts';
import { overriding, withCallers } from '../../../io/index.ts';
import { copyArgument } from '../../model/argument_copy.ts';
import { batchWith, failed } from '../../model/conveniences.ts';
import { canonicalTableName, isOnHBase, readIndexes } from '../../model/index.ts';
import type {
  Column,
  Operation,
  OperationOutcome,
  PortableTable,
  Table,
} from '../../model/index.ts';
import { MUTATE_PUT, cellKeysOf, isDelta, toByteMutation } from '../../mutation/index.ts';
import type { CallerMutation } from '../../mutation/index.ts';
import { toRequest, writesThrough, type Done } from '../../front/batch.ts';
import { transactIndexed, type RowWork } from '../indexes/hbase_indexes.ts';
import type { KnownIndexes } from '../indexes/known_indexes.ts';
import { partsOf } from '../../front/transaction_table.ts';
import { writeQueueOf } from '../../front/write_queue.ts';
import type { ExpiryRule, IsRecord } from './expiry_rule.ts';
import { needsRewrite, rewrite, toChange, type RecordChange } from './rewrite.ts';

/** The transactions of one batch that run at once, and so share a sync. */
const BATCH_LANES = 64;
/**
 * Apache HBase does not queue conflicting writers, so one may lose many times while others succeed.
 */
const RETRIES = { attemptsMax: 1000 };

export interface RecordWriter {
  readonly rule: ExpiryRule;
  readonly indexes: KnownIndexes;
  /** Evaluated in place of the condition of every `checkAndMutate`. */
  readonly isRecord: IsRecord;
  /** Returns whether a put without a `ttl` renews the deadline. If omitted, every put does. */
  readonly renews?: (put: CallerMutation) => boolean;
  /** If false, every write needs an existing record, as a `checkAndMutate` does. */
  readonly creates?: boolean;
}

/**
 * Returns a view of `table` whose writes rewrite the whole record. Operations that need no rewrite,
 * such as the delete of a row, go to `table`, which must maintain its indexes.
 */
export function withRecordExpiry<T extends PortableTable>(table: T, writer: RecordWriter): T {
  const queue = writeQueueOf(writer.indexes.db);
  const run = async (operation: Operation, after?: Promise<unknown>): Promise<Done> => {
    const { row, send } = prepare(table, writer, operation);
    const key = `${canonicalTableName(table.name)} ${mapKeyOf(row)}`;
    try {
      return await queue.run(key, after === undefined ? send : () => after.then(send));
    } catch (error) {
      throw withCallers(error);
    }
  };
  const runAll = (operations: readonly Operation[]): Promise<OperationOutcome[]> => {
    let lanes: Promise<number> | undefined;
    const outcomes: Promise<OperationOutcome>[] = [];
    for (const operation of operations) {
      const at = outcomes.length;
      if (at === 1) lanes = lanesOf(writer.indexes);
      const before = lanes?.then((count) => outcomes[at - count]);
      outcomes.push(
        run(operation, before)
          .catch(failed)
          .finally(() => before),
      );
    }
    return Promise.all(outcomes);
  };
  const batch: PortableTable['batch'] = (all, options = {}) =>
    batchWith(options, () => runAll(all));
  return overriding<PortableTable>(table, { ...writesThrough(run), batch }) as T;
}

/**
 * Returns how many operations of a batch may run at once. With a unique index that is 1, because
 * operations must claim values in their order. Reads the descriptor, since another process may have
 * added such an index. Never rejects.
 */
async function lanesOf({ db, table }: KnownIndexes): Promise<number> {
  if (isOnHBase(db)) return BATCH_LANES;
  try {
    const indexes = readIndexes(await db.admin.describeTable(table));
    return indexes.some(({ isUnique }) => isUnique) ? 1 : BATCH_LANES;
  } catch {
    // The operations meet the error themselves, if it lasts.
    return 1;
  }
}

/** Checks and copies an operation. Throws IllegalArgumentException. */
function prepare(
  table: PortableTable,
  writer: RecordWriter,
  operation: Operation,
): { row: Uint8Array; send: () => Promise<Done> } {
  const { rule, isRecord, renews, creates = true } = writer;
  const { row, mutations } = parse(operation);
  if (!mutations.some((one) => needsRewrite(rule, one))) {
    const own = copyArgument(operation);
    return { row, send: async () => (await table.batch([own], { throwOnError: true }))[0] as Done };
  }
  const isGuarded = !creates || 'checkAndMutate' in operation;
  const isPut =
    !isGuarded && mutations[0]!.type === MUTATE_PUT && renews?.(mutations[0]!) !== false;
  const change = toChange(rule, mutations, isPut, isGuarded ? isRecord : null);
  return { row, send: () => commit(table, writer, change) };
}

function parse(operation: Operation): { row: Uint8Array; mutations: readonly CallerMutation[] } {
  if (!('checkAndMutate' in operation)) {
    const request = toRequest(operation);
    return request.kind === 'get' ? { row: request.row, mutations: [] } : request;
  }
  // Skip the condition: `isRecord` replaces it, and copying it costs more than the mutations.
  const { action } = operation;
  const mutations = (Array.isArray(action) ? action : [action]).map(toByteMutation);
  return { row: mutations[0]!.row, mutations };
}

async function commit(
  table: PortableTable,
  { rule, indexes }: RecordWriter,
  change: RecordChange,
): Promise<Done> {
  const { row, mutations } = change;
  const columns = mutations
    .filter(isDelta)
    .flatMap(cellKeysOf)
    .map(({ family, qualifier }): Column => [family, qualifier]);
  const work: RowWork = async (tx) => {
    const { list, backend } = partsOf(tx);
    for (const mutation of mutations) backend.checkWrite(mutation);
    const written = await list.add(true, () => () => rewrite(backend, rule, change));
    const result = written !== null && columns.length > 0 ? await tx.get(row, { columns }) : null;
    return {
      done: { ok: true, tso: null, result, processed: written !== null },
      mutations: written?.mutations ?? [],
    };
  };
  if (indexes.maintained.length > 0) return transactIndexed(indexes, row, work, RETRIES);
  const { tso, value } = await table.transact(row, work, RETRIES);
  if (mutations[0]!.nonce === null || tso === null || columns.length === 0)
    return { ...value.done, tso };
  // A repeated increment has committed nothing, and gets the sums of the first.
  return { ...value.done, tso, result: await (table as Table).get(row, { columns, asOf: tso }) };
}
