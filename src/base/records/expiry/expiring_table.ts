/** The writes of a table whose records expire as a whole. Each is a transaction on its row. */
import { LATEST, NO_BYTES } from '../../cell/index.ts';
import { overriding, toError, withCallers } from '../../../io/index.ts';
import { copyArgument } from '../../model/argument_copy.ts';
import { batchWith } from '../../model/conveniences.ts';
import type { Column, Operation, PortableTable, Table } from '../../model/index.ts';
import {
  MUTATE_PUT,
  cellKeysOf,
  isDelta,
  rowDeleteTs,
  toByteMutation,
} from '../../mutation/index.ts';
import type { CallerMutation } from '../../mutation/index.ts';
import { toRequest, writesThrough, type Done } from '../../front/batch.ts';
import { transactIndexed, type RowWork } from '../indexes/hbase_indexes.ts';
import type { KnownIndexes } from '../indexes/known_indexes.ts';
import { partsOf } from '../../front/transaction_table.ts';
import type { ExpiryRule, IsRecord } from './expiry_rule.ts';
import { needsRewrite, rewrite, toChange, type RecordChange } from './rewrite.ts';
import { RETRIES, queueBatch, queueWrite, type RecordWrite } from './write_groups.ts';

export interface ExpiringWriter {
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
      return { row: NO_BYTES, send: () => Promise.reject(toError(error)), shared: null };
    }
  };
  const batch: PortableTable['batch'] = (all, options = {}) =>
    batchWith(options, () => queueBatch(writer.indexes, Array.from(all, inBatch)));
  return overriding<PortableTable>(table, { ...writesThrough(run), batch }) as T;
}

/** Checks and copies an operation. Throws IllegalArgumentException. */
function prepare(table: PortableTable, writer: ExpiringWriter, operation: Operation): RecordWrite {
  const { rule, isRecord, renews, creates = true } = writer;
  const { row, mutations } = parse(operation);
  // A commit has only one nonce.
  const share = (work: RowWork): RecordWrite['shared'] =>
    mutations[0]!.nonce === null ? { work, durability: mutations[0]!.durability } : null;
  if (!mutations.some((one) => needsRewrite(rule, one))) {
    const own = copyArgument(operation);
    const send = async (): Promise<Done> =>
      (await table.batch([own], { throwOnError: true }))[0] as Done;
    if (!('delete' in own) || rowDeleteTs(mutations[0]!) !== LATEST)
      return { row, send, shared: null };
    const done: Done = { ok: true, tso: null, result: null };
    return {
      row,
      send,
      shared: share(async (tx) => (tx.delete(row, own.spec), { done, mutations })),
    };
  }
  const isGuarded = !creates || 'checkAndMutate' in operation;
  const isPut =
    !isGuarded && mutations[0]!.type === MUTATE_PUT && renews?.(mutations[0]!) !== false;
  const change = toChange(rule, mutations, isPut, isGuarded ? isRecord : null);
  const columns = mutations
    .filter(isDelta)
    .flatMap(cellKeysOf)
    .map(({ family, qualifier }): Column => [family, qualifier]);
  const work = rewriting(rule, change, columns);
  const send = async (): Promise<Done> => {
    const { indexes } = writer;
    if (indexes.maintained.length > 0) return transactIndexed(indexes, row, work, RETRIES);
    const { tso, value } = await table.transact(row, work, RETRIES);
    if (mutations[0]!.nonce === null || tso === null || columns.length === 0)
      return { ...value.done, tso };
    // A repeated increment has committed nothing, and gets the sums of the first.
    return { ...value.done, tso, result: await (table as Table).get(row, { columns, asOf: tso }) };
  };
  return { row, send, shared: share(work) };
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

/** Returns the work of a change, whose result has these columns. */
function rewriting(rule: ExpiryRule, change: RecordChange, columns: Column[]): RowWork {
  const { row, mutations } = change;
  return async (tx) => {
    const { list, backend } = partsOf(tx);
    for (const mutation of mutations) backend.checkWrite(mutation);
    const written = await list.add(true, () => () => rewrite(backend, rule, change));
    const result = written !== null && columns.length > 0 ? await tx.get(row, { columns }) : null;
    return {
      done: { ok: true, tso: null, result, processed: written !== null },
      mutations: written?.mutations ?? [],
    };
  };
}
