/**
 * The writes of a declaration that leaves out a field which every record needs. A row that it created
 * would be no record for the program, so each write needs an existing record.
 */
import { overriding } from '../../io/index.ts';
import { writesThrough, type Done } from '../front/batch.ts';
import { findsRecord, partsOf } from '../front/index.ts';
import { copyArgument } from '../model/argument_copy.ts';
import { batchWith, failed } from '../model/conveniences.ts';
import type {
  Bytes,
  Mutation,
  Operation,
  OperationOutcome,
  PortableTable,
} from '../model/index.ts';
import { toReplacement } from '../mutation/index.ts';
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
  // The writes of records that expire as a whole look for their record themselves.
  const guards = records.expiry === null;
  const guarded = (operation: Operation): Operation => {
    const row = guards ? createdRow(operation) : null;
    if (row === null) return operation;
    const { condition } = records.presence;
    return { checkAndMutate: row, condition, action: operation as Mutation };
  };
  const send = async (all: readonly Operation[]): Promise<OperationOutcome[]> => {
    if (!guards || !all.some((one) => 'replace' in one))
      return table.batch(all.map(guarded), { throwOnError: false });
    const outcomes: OperationOutcome[] = [];
    for (const one of copyArgument(all)) {
      if ('replace' in one) outcomes.push(await replaceFound(table, records, one).catch(failed));
      else outcomes.push(...(await send([one])));
    }
    return outcomes;
  };
  const runAll = async (all: readonly Operation[]): Promise<OperationOutcome[]> => {
    const rows = copyArgument(all.map(createdRow));
    return (await send(all)).map((outcome, i) =>
      outcome.ok && outcome.processed === false && rows[i] !== null
        ? failed(records.notFound(rows[i]!)())
        : outcome,
    );
  };
  const batch: PortableTable['batch'] = (all, options = {}) =>
    batchWith(options, () => runAll(all));
  const run = async (operation: Operation): Promise<Done> => {
    const [outcome] = await runAll([operation]);
    if (outcome!.ok) return outcome!;
    throw outcome!.error;
  };
  const { put, replace, increment } = writesThrough(run);
  return overriding<PortableTable>(table, { put, replace, increment, batch } as object) as T;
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
    const { list, backend } = partsOf(tx);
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
