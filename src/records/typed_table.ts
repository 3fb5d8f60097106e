/** Tables whose rows are objects: each property has a column and a codec, and its type is inferred. */
import { behindProxy, shortLived } from '../io/index.ts';
import type {
  CheckAndMutateResult,
  GroupTransaction,
  OperationOutcome,
  Table,
  TransactTarget,
} from '../base/model/table_api.ts';
import type { PortableConnection } from '../base/model/connection_api.ts';
import { saveColumnTypes } from '../base/model/saved_types/save.ts';
import { ALL_OUTCOMES, batchWith } from '../base/model/conveniences.ts';
import { IllegalArgumentException } from '../base/model/errors.ts';
import { canonicalTableName } from '../base/model/names.ts';
import { refuseOptions } from '../base/model/option_rules.ts';
import { normalizeRead } from '../base/model/read_spec.ts';
import type {
  Bytes,
  DeleteSpec,
  Mutation,
  MutationOptions,
  Operation,
} from '../base/model/requests.ts';
import type { TransactTable, WideTransaction } from '../base/model/transactions.ts';
import { checkOptionNames, requireObject, toArgumentBytes } from '../base/model/values.ts';
import type { OrderedKey } from './types/ordered_key.ts';
import type { RecordChange } from '../base/model/saved_types/record_encoder.ts';
import type { TypedSource, TypedTable, TypedView } from './types/typed_api.ts';
import type { ColumnCodecs } from './types/typed_requests.ts';
import type { TypedTransaction } from './types/typed_transaction.ts';
import { exactly, isErasingTtl } from '../base/mutation/index.ts';
import { withRecordExpiry, type ExpiringWriter } from './expiry/expiring_table.ts';
import { expiringTransaction } from './expiry/expiring_transaction.ts';
import { withoutCreation } from './existing_records.ts';
import { withMaintainedWrites, withoutIndexedWrites } from './indexes/hbase_indexes.ts';
import { refuseUnsetBounds } from './key_range.ts';
import { withLaterMapsEmpty } from './past_maps.ts';
import { mutateRecords, runBatch } from './record_batch.ts';
import { tableReader, transactionReader } from './record_reader.ts';
import { RecordSchema } from './record_schema.ts';
import { recordsOf, type Records } from './records.ts';
import { checkTypedTs, type KnowingTime } from './typed_times.ts';
import { naming, namingAsync, namingTable } from '../base/model/table_errors.ts';
import {
  BackendTable,
  checkDelete,
  checkSelectorsIn,
  isBareTarget,
  operationsOf,
  requireOperations,
  withSummary,
  writeQueueOf,
} from '../base/calls/index.ts';
import type { GuardedWrite, OwnTable } from '../base/calls/index.ts';
import { namingOperation } from '../base/calls/named_rejection.ts';
import { besideOf, requireBackend, toOwnTable } from './own_table.ts';

const OPTION_NAMES: ReadonlySet<string> = new Set(['key']);
const FINDING = 'check that a record exists';

/**
 * Returns a view of a table that encodes and decodes these columns, and reads no others. The table
 * may be that of a connection, a transaction or a pin. With `key`, rows are named by their parts.
 * Throws IllegalArgumentException for a name without a colon, or a value that is no codec.
 */
export function typedTable<C extends ColumnCodecs, K = Bytes, T extends TypedSource = Table>(
  table: T,
  columns: C,
  options: { readonly key?: OrderedKey<K> } = {},
): TypedView<C, K, T> {
  checkOptionNames(options, OPTION_NAMES, 'typedTable');
  // `viewOf` refuses a table that is no object. A program's wrapper may lack the name.
  const name = (table as Partial<Table> | null)?.name ?? 'without a name';
  const records = recordsOf(new RecordSchema(name, columns, options.key));
  return viewOf(table, records) as TypedView<C, K, T>;
}

function viewOf(table: TypedSource, records: Records): unknown {
  requireObject(table, 'The table of typedTable');
  return 'check' in table
    ? transactionView(table as GroupTransaction, records)
    : tableView(table as Table, records);
}

type Transaction = TypedTransaction<ColumnCodecs, unknown>;
type WriteName = 'put' | 'update' | 'replace' | 'delete' | 'increment';
/** The methods `Names` of a view. The types of their results depend on the caller's fields. */
type Methods<View, Names extends keyof View> = {
  [N in Names]: View[N] extends (...args: infer A) => unknown ? (...args: A) => unknown : never;
};
type TableMethods = Methods<
  TypedTable<ColumnCodecs, unknown>,
  WriteName | 'deleteRange' | 'batch' | 'mutateRows' | 'transact' | 'within' | 'saveTypes'
>;

/** Returns a typed table. */
export function tableView(raw: Table, records: Records): TableMethods {
  const { schema, indexes } = records;
  const table = toOwnTable(indexes === null ? raw : behindProxy(raw));
  if (indexes !== null) requireBackend(table, 'A declared table');
  const writable = (): OwnTable => writableTable(table, records);
  table.backend.noteKey?.(schema.table);
  const named = <T>(call: () => Promise<T>): Promise<T> => namingAsync(schema.table, call);
  const view: TableMethods = {
    ...tableReader(raw, table, records),
    ...rowWriter(table, records),
    deleteRange: (range, ...rest: []) =>
      named(() => {
        refuseUnsetBounds(range);
        const rows = schema.toRange(range)!;
        besideOf(table)?.deleteRange(rows);
        return writable().deleteRange(rows, ...rest);
      }),
    batch: (operations, options) =>
      named(() =>
        batchWith(options, () =>
          runBatch(table, records, operations, (all) => sendBatch(table, records, all)),
        ),
      ),
    mutateRows: (operations, options) =>
      named(() => mutateRecords(writable(), records, operations, options)),
    transact: (target, work, options) => transactOn(table, records, target, work, options),
    within(scope: object, surplus?: unknown) {
      refuseOptions('within', surplus);
      const source = tableIn(scope, table.name);
      const own = 'admin' in scope ? indexes?.on(scope as PortableConnection) : undefined;
      return viewOf(source, own === undefined ? records : { ...records, indexes: own });
    },
    async saveTypes(admin, surplus?: unknown) {
      refuseOptions('saveTypes', surplus);
      return saveColumnTypes(admin, table.name, new Map(), schema.types());
    },
  };
  withSummary(view, 'TypedTable', () => ({ name: table.name, fields: [...schema.fields.keys()] }));
  return view;
}

/** Returns the writes of one record. Those with a fast path are not async, which would cost further promises. */
function rowWriter(table: OwnTable, records: Records): Pick<TableMethods, WriteName> {
  const { schema, reads, writes } = records;
  const tryRecord = tryRecordOf(table, records);
  const changes = tryRecord && changesOf(records);
  const rowOf = rowToWrite.bind(null, table, schema);
  const writable = writableFor.bind(null, table, records);
  // A closure in a method would make its fast path allocate the variables that this captures.
  const whenNamed = <T>(result: Promise<T>): Promise<T> => namingAsync(schema.table, () => result);
  return {
    put(row, values, options) {
      try {
        const key = rowOf('put', row);
        if (options !== undefined) checkTypedTs(table, options, records.lifeMs);
        const isPlain = changes !== null && options === undefined;
        const record = writes.ranked(values, isPlain);
        const commit = record && isPlain ? tryRecord!(key, record, changes.put) : null;
        if (commit) return commit;
        const cells = record?.toValues() ?? writes.putting(values);
        return whenNamed(writable(options).put(key, cells, writes.putOptions(options)));
      } catch (error) {
        return Promise.reject(namingTable(schema.table, error));
      }
    },
    update(given, values, options) {
      try {
        const row = rowOf('update', given);
        const record = changes && options === undefined ? writes.rankedUpdate(values) : null;
        const commit = record && tryRecord!(row, record, changes!.update);
        if (commit) return commit;
        // The encoded values are passed on, so that a program's codec runs once.
        const action = record
          ? [{ put: row, values: record.toValues(), options: writes.options({}) }]
          : writes.updating(row, values, options);
        return whenNamed(changeRecord(writable(options), records, row, action).then(tsoOf));
      } catch (error) {
        return Promise.reject(namingTable(schema.table, error));
      }
    },
    replace(given, values, options) {
      try {
        const row = rowOf('replace', given);
        const record =
          changes?.replace && options === undefined ? writes.rankedReplace(values) : null;
        const commit = record && tryRecord!(row, record, changes!.replace);
        if (commit) return commit;
        const cells = record?.toValues() ?? writes.replacing(values);
        return whenNamed(writable().replace(row, cells, writes.replaceOptions(options)));
      } catch (error) {
        return Promise.reject(namingTable(schema.table, error));
      }
    },
    delete(given, ...rest) {
      try {
        const row = rowOf('delete', given);
        const commit = rest.length === 0 && tryRecord?.(row, null);
        return commit || whenNamed(writable().delete(row, deleteSpecOf(table, records, rest)));
      } catch (error) {
        return Promise.reject(namingTable(schema.table, error));
      }
    },
    increment: (given, record, givenOptions) =>
      namingAsync(schema.table, async () => {
        checkTypedTs(table, givenOptions, records.lifeMs);
        const options = writes.options(exactly(givenOptions));
        const [row, amounts] = [rowOf('increment', given), writes.amounts(record, options)];
        const { result } = await (records.guardsIncrement
          ? changeRecord(writable(options), records, row, [{ increment: row, amounts, options }])
          : writable(options).increment(row, amounts, options));
        return reads.toStored(result);
      }),
  };
}

const writableFor = (table: OwnTable, records: Records, options?: MutationOptions): Table =>
  writableTable(table, records, options?.ttl !== undefined);

/** Returns the row of a key, and notes its write. Throws IllegalArgumentException on a pin. */
function rowToWrite(table: OwnTable, schema: RecordSchema, method: WriteName, key: unknown): Bytes {
  checkWritable(table);
  const row = schema.row(key);
  besideOf(table)?.write(method, row);
  return row;
}

/** Throws RecordNotFoundException if the row is no record. */
async function changeRecord(
  table: Table,
  records: Records,
  row: Bytes,
  action: readonly Mutation[],
): Promise<CheckAndMutateResult> {
  const refusal = records.notFound(row);
  const outcome = await table.checkAndMutate(row, records.presence.condition, action);
  if (outcome.processed) return outcome;
  throw refusal();
}

const tsoOf = ({ tso }: CheckAndMutateResult): bigint => tso!;

/** Returns the backend's `tryRecord`; null if it has none, or if the records expire as a whole. */
function tryRecordOf(
  { backend }: OwnTable,
  { expiry, omitted, indexes }: Records,
): NonNullable<OwnTable['backend']['tryRecord']> | null {
  if (expiry !== null || backend.tryRecord === undefined) return null;
  if (omitted === null) return backend.tryRecord.bind(backend);
  // The slow writes of `withoutCreation` wait in this queue, and a fast one must not pass them.
  const queue = writeQueueOf(indexes!.db);
  return (...write) => (queue.size === 0 ? backend.tryRecord!(...write) : null);
}

/** Returns the third argument of `tryRecord` for each write. A replace that lacks one is slow. */
function changesOf({
  writeKind: kind,
  omitted,
  presence,
}: Records): Partial<Record<WriteName, RecordChange>> | null {
  if (kind === null) return null;
  const { spec, keeps } = kind.test;
  const update: RecordChange = { method: 'update', spec, keeps, presence, refusal: kind.refusal };
  if (omitted !== null) return { put: update, update };
  return { update, replace: { method: 'replace', scope: kind.spec } };
}

function sendBatch(
  table: OwnTable,
  records: Records,
  operations: readonly Operation[],
): Promise<OperationOutcome[]> {
  besideOf(table)?.operations('batch', operations);
  // The views for indexes and deadlines would report each operation only when it runs.
  checkSelectorsIn({ mistakes: table.mistakes, operation: 'batch', table: table.name }, operations);
  const hasTtl = records.isOnHBase && operations.some(givesTtl);
  const target = withLaterMapsEmpty(writableTable(table, records, hasTtl), records.schema);
  return target.batch(operations, ALL_OUTCOMES);
}

const givesTtl = (one: Operation): boolean =>
  'checkAndMutate' in one
    ? [one.action].flat().some(givesTtl)
    : isErasingTtl((one as { options?: MutationOptions }).options?.ttl);

function transactOn(
  table: OwnTable,
  records: Records,
  ...[given, work, options]: Parameters<TableMethods['transact']>
): Promise<unknown> {
  try {
    const [target, isWholeKey] = targetOf(records.schema, given);
    checkWritable(table);
    // The table refuses work that is no function.
    if (typeof work !== 'function') return table.transact(target, work, options);
    const typed = (tx: GroupTransaction): Promise<unknown> =>
      work(transactionView(tx, records) as Transaction);
    return BackendTable.transactTyped(table, target, typed, options, isWholeKey);
  } catch (error) {
    return Promise.reject(namingTable(records.schema.table, error));
  }
}

/** Returns the target with its key encoded. The table checks its members. */
function targetOf(schema: RecordSchema, given: unknown): [TransactTarget, isWholeKey: boolean] {
  const { key } = schema;
  if (isBareTarget(given)) return [schema.bound(given, 'start'), false];
  const { prefix, region } = given as { prefix?: readonly unknown[]; region?: string };
  if (key === undefined || prefix === undefined || region !== undefined)
    return [given as TransactTarget, false];
  return [{ ...(given as object), prefix: key.prefix(prefix) }, prefix.length >= key.parts.length];
}

/** Returns the checked spec of a delete. The views for indexes and deadlines may not pass it on. */
function deleteSpecOf(
  table: Pick<OwnTable, 'mistakes'> & KnowingTime,
  { schema, writes }: Records,
  [given, surplus]: readonly [spec?: DeleteSpec | undefined, ...unknown[]],
): DeleteSpec | undefined {
  const spec = writes.deleteSpec(given);
  checkDelete(
    { mistakes: table.mistakes, operation: 'delete', table: schema.table.name },
    spec,
    surplus,
  );
  checkTypedTs(table, spec);
  return spec;
}

function checkWritable(table: Table): void {
  if (table.put === undefined)
    throw new IllegalArgumentException(`Cannot write to table ${table.name} through a pin`, {
      table: table.name,
    });
}

/** Returns the table whose writes keep indexes and deadlines. Throws IllegalArgumentException on a pin. */
function writableTable(table: OwnTable, records: Records, hasTtl: boolean = false): OwnTable {
  checkWritable(table);
  const { presence, indexes } = records;
  // Apache HBase erases no overwritten value by itself.
  const erases = hasTtl && records.isOnHBase && records.expiry === null;
  const maintained =
    indexes !== null && (erases || indexes.maintained.length > 0)
      ? withMaintainedWrites(table, indexes, () => presence.needs)
      : table;
  const writer = writerOf(records);
  const whole = writer === null ? maintained : withRecordExpiry(maintained, writer);
  return records.omitted === null ? whole : withoutCreation(whole, records);
}

/** Reports errors as `transactionReader` does. */
function transactionView(raw: GroupTransaction, records: Records): Methods<Transaction, WriteName> {
  const { schema, writes, indexes, writeKind: kind } = records;
  const { table } = schema;
  const operations = operationsOf(raw) ?? (indexes && operationsOf(behindProxy(raw)));
  const own = operations ?? toOwnTable(raw);
  const writer = writerOf(records);
  const whole = writer === null ? own : expiringTransaction(own, writer);
  const tx = indexes?.maintained.length ? withoutIndexedWrites(whole, indexes) : whole;
  const fast = tx === own ? operations : null;
  const rowOf = (key: unknown): Bytes => {
    const row = schema.row(key);
    operations?.uses?.write('transact', row);
    return row;
  };
  // V8 adds properties one by one several times as fast as it copies them.
  const view = transactionReader(raw, own, records) as Methods<Transaction, WriteName>;
  view.put = shortLived((given, values, options) =>
    naming(table, () => {
      if (options !== undefined) checkTypedTs(own, options, records.lifeMs);
      const row = requireRecord(own, records, rowOf(given));
      const record = kind && fast && options === undefined ? writes.ranked(values) : null;
      if (record === null) tx.put(row, writes.putting(values), writes.putOptions(options));
      else fast!.putRecord(row, kind!, record);
    }),
  );
  view.update = shortLived((given, values, options) =>
    namingOperation(table, () => {
      const row = rowOf(given);
      const record = kind && fast && options === undefined ? writes.rankedUpdate(values) : null;
      if (record !== null) return fast!.updateRecord(row, kind!, record);
      return writeIfFound(tx, records, row, writes.updating(row, values, options));
    }),
  );
  view.replace = shortLived((row, values, options) =>
    naming(table, () =>
      tx.replace(
        requireRecord(own, records, rowOf(row)),
        writes.replacing(values),
        writes.replaceOptions(options),
      ),
    ),
  );
  view.delete = shortLived((row, ...rest) =>
    naming(table, () => tx.delete(rowOf(row), deleteSpecOf(own, records, rest))),
  );
  view.increment = shortLived((given, record, givenOptions) =>
    namingOperation(table, () => {
      checkTypedTs(own, givenOptions, records.lifeMs);
      const options = writes.options(exactly(givenOptions));
      const [row, amounts] = [rowOf(given), writes.amounts(record, options)];
      const key = typeof row === 'string' ? row : Buffer.from(toArgumentBytes(row, 'Row'));
      const decodeSums = (sums: bigint[]): unknown => writes.toSums(key, amounts, sums);
      if (!records.guardsIncrement)
        return tx
          .increment(row, amounts, options)
          .then((named) => decodeSums(Object.values(named)));
      const mutations = [{ increment: row, amounts, options }];
      return writeIfFound(tx, records, row, mutations, decodeSums);
    }),
  );
  return view;
}

/** Returns the row of a put or replace. If that must not create its record, the transaction fails without one. */
function requireRecord(tx: GroupTransaction, records: Records, row: Bytes): Bytes {
  if (records.omitted !== null)
    requireOperations(tx, FINDING).list.require(writeIfFound(tx, records, row, []));
  return row;
}

function writeIfFound(
  tx: GroupTransaction,
  { schema, writeKind: kind }: Records,
  row: Bytes,
  mutations: readonly Mutation[],
  decodeSums?: GuardedWrite['decodeSums'],
): Promise<unknown> {
  // This throws for the invalid name.
  if (kind === null) normalizeRead({ columns: schema.columns });
  return requireOperations(tx, FINDING).writeIfFound({ row, kind: kind!, mutations, decodeSums });
}

const writerOf = ({ presence, indexes, expiry, omitted }: Records): ExpiringWriter | null =>
  expiry && { rule: expiry, indexes: indexes!, presence, creates: omitted === null };

function tableIn(scope: object, name: string): TypedSource {
  requireObject(scope, 'The argument of within');
  if ('table' in scope) return (scope as WideTransaction).table(name);
  const table = scope as TransactTable;
  if ('name' in scope && canonicalTableName(table.name) === canonicalTableName(name)) return table;
  throw new IllegalArgumentException(`within takes a transaction or a pin that has table ${name}`);
}
