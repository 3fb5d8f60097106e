/**
 * A declaration may leave out a field that every record of its table needs. A row created through
 * it would lack that field, and so be no record. Its writes may therefore change existing records,
 * but not create one.
 */
import { NO_BYTES } from '../base/cell/index.ts';
import { ifValid, overriding } from '../io/index.ts';
import { doneOf, toRequest, writesThrough, type Done } from '../base/calls/batch.ts';
import { findsRecord, operationsOf } from '../base/calls/index.ts';
import { copyArgument } from '../base/model/argument_copy.ts';
import { ALL_OUTCOMES, batchWith, failed } from '../base/model/conveniences.ts';
import type {
  Bytes,
  Mutation,
  Operation,
  OperationOutcome,
  PortableTable,
} from '../base/model/index.ts';
import { toReplacement } from '../base/mutation/index.ts';
import { queueBatch, type RecordWrite } from './expiry/write_groups.ts';
import { RETRIES, transactIndexed, type RowWork } from './indexes/hbase_indexes.ts';
import type { Records } from './records.ts';

/** Returns the row of a write that could create a record; null for any other operation. */
function createdRow(operation: Operation): Bytes | null {
  if ('put' in operation) return operation.put;
  if ('replace' in operation) return operation.replace;
  return 'increment' in operation ? operation.increment : null;
}

/** Returns a view of `table` whose writes throw RecordNotFoundException in place of creating a record. */
export function withoutCreation<T extends PortableTable>(table: T, records: Records): T {
  const refusing = (row: Bytes | null, outcome: OperationOutcome): OperationOutcome =>
    row !== null && outcome.ok && outcome.processed === false
      ? failed(records.notFound(row)())
      : outcome;
  const runAll = async (given: readonly Operation[]): Promise<OperationOutcome[]> => {
    const all = copyArgument(given);
    // The writes of records that expire as a whole keep their order and look for their record themselves.
    const outcomes = await (records.expiry === null
      ? queueBatch(
          records.indexes!,
          all.map((one) => toWrite(table, records, one)),
        )
      : table.batch(all, ALL_OUTCOMES));
    return outcomes.map((outcome, i) => refusing(createdRow(all[i]!), outcome));
  };
  const batch: PortableTable['batch'] = (all, options) =>
    batchWith(options, () => runAll([...all]));
  const run = async (operation: Operation): Promise<Done> => doneOf(await runAll([operation]));
  return overriding<PortableTable>(table, { ...writesThrough(run), batch }) as T;
}

/** Returns an operation that waits for the earlier ones of its row, since a replace takes several calls. */
function toWrite(table: PortableTable, records: Records, operation: Operation): RecordWrite {
  const row = createdRow(operation);
  const { condition } = records.presence;
  const guarded: Operation =
    row === null ? operation : { checkAndMutate: row, condition, action: operation as Mutation };
  return {
    row: ifValid(() => toRequest(operation).row) ?? NO_BYTES,
    send: async () =>
      'replace' in operation
        ? replaceFound(table, records, operation)
        : doneOf(await table.batch([guarded], ALL_OUTCOMES)),
    commit: null,
  };
}

/** A replace takes no condition, so it runs as a transaction on its row. */
async function replaceFound(
  table: PortableTable,
  { presence, indexes }: Records,
  operation: Extract<Operation, { replace: unknown }>,
): Promise<Done> {
  const replacement = toReplacement(operation.replace, operation.values, operation.options);
  const { row } = replacement;
  const work: RowWork = async (tx) => {
    const { list, backend } = operationsOf(tx)!;
    backend.checkWrite(replacement);
    const processed = await list.add(true, () => async () => {
      if (!(await findsRecord(backend, row, presence.test))) return false;
      await backend.replace(replacement);
      return true;
    });
    const done: Done = { ok: true, tso: null, result: null, processed };
    return { done, mutations: processed ? [replacement] : [] };
  };
  if (indexes!.maintained.length > 0) return transactIndexed(indexes!, row, work, RETRIES);
  const { tso, value } = await table.transact(row, work, RETRIES);
  return { ...value.done, tso };
}
