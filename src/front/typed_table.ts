/** Tables whose rows are objects: each property has a column and a codec, and its type is inferred. */
import { toError } from '../io/index.ts';
import type { CheckAndMutateResult, GroupTransaction, Scanner } from '../model/api.ts';
import type { PortableConnection, Table, TransactTarget } from '../model/api.ts';
import { saveColumnTypes } from '../model/column_types/save.ts';
import { batchWith } from '../model/conveniences.ts';
import { IllegalArgumentException } from '../model/errors.ts';
import { canonicalTableName } from '../model/names.ts';
import type { Bytes, Mutation, ScanOptions } from '../model/requests.ts';
import type { Result } from '../model/result.ts';
import type { TransactTable, WideTransaction } from '../model/transactions.ts';
import { checkOptionNames, requireObject } from '../model/values.ts';
import { RECORD_READERS } from '../model/records/in_place.ts';
import type { OrderedKey } from '../model/records/ordered_key.ts';
import type { HistoryOptions } from '../model/records/query_types.ts';
import { RECORD_WRITERS } from '../model/records/record_encoder.ts';
import type {
  ColumnCodecs,
  TypedReader,
  TypedSource,
  TypedTable,
  TypedTransaction,
  TypedView,
} from '../model/records/typed_api.ts';
import { DecodingScan, asScan } from '../model/records/typed_scan.ts';
import { withMaintainedWrites, withoutIndexedWrites } from './indexes/hbase_indexes.ts';
import { IndexView } from './indexes/index_view.ts';
import { countKept, readKept, scanKept } from './kept_results.ts';
import { readPage } from './pages.ts';
import { runBatch } from './records/record_batch.ts';
import type { FilterUse, ReadPlan } from './records/record_reads.ts';
import { RecordSchema } from './records/record_schema.ts';
import { notFound } from './records/record_writes.ts';
import { recordsOf, type Records } from './records/records.ts';
import { WRITE_IF_FOUND, type GuardedWrite, type GuardingTable } from './transaction_table.ts';

const OPTION_NAMES: ReadonlySet<string> = new Set(['key']);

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
  const records = recordsOf(new RecordSchema(columns, options.key));
  return viewOf(table, records) as TypedView<C, K, T>;
}

function viewOf(table: TypedSource, records: Records): unknown {
  requireObject(table, 'The table of typedTable');
  return 'check' in table
    ? transactionView(table as GroupTransaction, records)
    : tableView(table as Table, records);
}

/** Returns the method `index` of a declared table's view. */
function indexMethod(source: Table | GroupTransaction, { indexes, reads }: Records): object {
  if (indexes === null) return {};
  return { index: (name: string) => new IndexView(source, indexes, name, reads) };
}

/** Returns the reads of a typed table. `get` is not async, which would cost further promises. */
function readerView(table: Table, records: Records): TypedReader<ColumnCodecs, unknown, Table> {
  const { schema, reads } = records;
  const reader = RECORD_READERS.get(table);
  const lean = { scan: (options: ScanOptions) => reader?.scan(options) ?? table.scan(options) };
  return {
    ...indexMethod(table, records),
    raw: table,
    get(row, given) {
      try {
        const { options, decoder } = reads.plan(given);
        const key = schema.row(row);
        const found =
          given === undefined ? reader?.get(key, schema.columns, decoder.toValues) : null;
        return (found ?? table.get(key, options).then(decoder.toValues)) as never;
      } catch (error) {
        return Promise.reject(toError(error));
      }
    },
    async getMany(rows, given) {
      const { options, decoder } = reads.plan(given);
      return (await table.getMany(schema.rows(rows), options)).map(decoder.toValues) as never;
    },
    exists: async (row, given) => exists(table, schema.row(row), reads.planToFind(given, 'needed')),
    history: async (row, name, options) => history(table, records, row, name, options),
    scan(given) {
      let plan: ReadPlan;
      const open = (): Scanner => {
        plan = reads.plan(schema.withBounds(given));
        return scanKept(lean, plan.options, plan.decoder.keeps);
      };
      return new DecodingScan(open, (result) => plan.decoder.toRow(result));
    },
    async page(given) {
      const { options, decoder } = reads.plan(schema.withBounds(given));
      const scan = (range: ScanOptions): Promise<Result[]> =>
        scanKept(lean, range, decoder.keeps).toArray();
      return readPage(scan, options, decoder.toRow) as never;
    },
    async count(given) {
      const { options, decoder } = reads.planToFind(schema.withBounds(given), 'exact');
      return countKept(table, options, decoder.keeps);
    },
  };
}

/** Returns a typed table. `put` is not async, for the same reason. */
export function tableView(table: Table, records: Records): TypedTable<ColumnCodecs, unknown> {
  const { schema, reads, writes, indexes } = records;
  const writeRecord = RECORD_WRITERS.get(table);
  const writable = (): Table => {
    if (indexes !== null && indexes.maintained.length > 0)
      return withMaintainedWrites(table, indexes, (row) => writes.guarded(row, []).needs);
    if (table.put !== undefined) return table;
    throw new IllegalArgumentException(`Cannot write to table ${table.name} through a pin`);
  };
  const changeRecord = async (
    row: Bytes,
    action: readonly Mutation[],
  ): Promise<CheckAndMutateResult> => {
    const refusal = notFound(row);
    const outcome = await writable().checkAndMutate(row, writes.isRecord, action);
    if (outcome.processed) return outcome;
    throw refusal();
  };
  return {
    ...readerView(table, records),
    put(row, values, options) {
      try {
        const target = writable();
        const key = schema.row(row);
        const record = writes.ranked(values);
        if (record === null) return target.put(key, writes.putting(values), options);
        const commit = options === undefined ? writeRecord?.(key, record) : null;
        return commit ?? target.put(key, record.toValues(), options);
      } catch (error) {
        return Promise.reject(toError(error));
      }
    },
    async update(given, values, options) {
      const row = schema.row(given);
      return (await changeRecord(row, writes.updating(row, values, options as never))).tso!;
    },
    replace: async (row, values, options) =>
      writable().replace(schema.row(row), writes.replacing(values), writes.replaceOptions(options)),
    deleteRange: async (range, ...rest: []) =>
      writable().deleteRange(schema.withBounds(range)!, ...rest),
    delete: async (row, spec) => writable().delete(schema.row(row), writes.deleteSpec(spec)),
    async increment(given, record, options) {
      const [row, amounts] = [schema.row(given), writes.amounts(record, options)];
      const { result } = await (schema.required.length === 0
        ? writable().increment(row, amounts, options)
        : changeRecord(row, [{ increment: row, amounts, options }]));
      return reads.toStored(result) as never;
    },
    batch: (operations, options = {}) =>
      batchWith(options, () => runBatch(records, operations, (all) => writable().batch(all))),
    async transact(given, work, options) {
      const isRegion = typeof given === 'object' && given !== null && 'region' in given;
      const target = isRegion ? (given as TransactTarget) : schema.bound(given, 'start');
      // The table refuses work that is no function.
      if (typeof work !== 'function') return writable().transact(target, work, options);
      return writable().transact(target, (tx) => work(transactionView(tx, records)), options);
    },
    within(scope: object) {
      const source = tableIn(scope, table.name);
      const own = 'admin' in scope ? indexes?.on(scope as PortableConnection) : undefined;
      return viewOf(source, own === undefined ? records : { ...records, indexes: own }) as never;
    },
    saveTypes: async (admin) => saveColumnTypes(admin, table.name, new Map(), schema.types()),
  };
}

/**
 * A wrong argument throws at the call, and results derive from the transaction's own promises. So
 * an error fails the transaction even if its work does not await the call.
 */
function transactionView(
  raw: GroupTransaction,
  records: Records,
): TypedTransaction<ColumnCodecs, unknown> {
  const { schema, reads, writes, indexes } = records;
  const tx = indexes?.maintained.length ? withoutIndexedWrites(raw, indexes) : raw;
  const use: FilterUse = records.isOnHBase ? 'none' : 'needed';
  const changeRecord = (write: GuardedWrite): Promise<bigint[]> => {
    if (WRITE_IF_FOUND in tx) return (tx as GuardingTable)[WRITE_IF_FOUND](write);
    throw new IllegalArgumentException(
      "Cannot check that a record exists through a wrapper: use the transaction's own table",
    );
  };
  return {
    ...indexMethod(raw, records),
    raw,
    get(row, given) {
      const { options, decoder } = reads.plan(given, use);
      return tx.get(schema.row(row), options).then(decoder.toValues) as never;
    },
    getMany(rows, given) {
      const { options, decoder } = reads.plan(given, use);
      const gets = schema.rows(rows).map((row) => tx.get(row, options).then(decoder.toValues));
      return Promise.all(gets) as never;
    },
    exists: (row, given) => exists(tx, schema.row(row), reads.planToFind(given, use)),
    history: (row, name, options) => history(tx, records, row, name, options),
    scan(given) {
      const { options, decoder } = reads.plan(schema.withBounds(given), 'exact');
      const results = readKept(tx, options, decoder.keeps);
      return asScan(results.then((all) => all.map(decoder.toRow))) as never;
    },
    page(given) {
      const { options, decoder } = reads.plan(schema.withBounds(given), 'exact');
      const scan = (range: ScanOptions): Promise<Result[]> => readKept(tx, range, decoder.keeps);
      return readPage(scan, options, decoder.toRow) as never;
    },
    count(given) {
      const { options, decoder } = reads.planToFind(schema.withBounds(given), 'exact');
      return readKept(tx, options, decoder.keeps).then((all) => all.length);
    },
    put(row, values, options): unknown {
      tx.put(schema.row(row), writes.putting(values), options);
      // Released programs may chain on the result.
      return Promise.resolve();
    },
    update(given, values, options) {
      const row = schema.row(given);
      const write = writes.guarded(row, writes.updating(row, values, options as never));
      return changeRecord(write).then(() => undefined);
    },
    replace: (row, values, options) =>
      tx.replace(schema.row(row), writes.replacing(values), writes.replaceOptions(options)),
    delete: (row, spec) => tx.delete(schema.row(row), writes.deleteSpec(spec)),
    increment(given, record, options) {
      const [row, amounts] = [schema.row(given), writes.amounts(record, options)];
      const sums =
        schema.required.length === 0
          ? tx.increment(row, amounts, options).then((named) => Object.values(named))
          : changeRecord(writes.guarded(row, [{ increment: row, amounts, options }]));
      return sums.then((all) => writes.toSums(amounts, all)) as never;
    },
  };
}

type Source = Pick<GroupTransaction, 'get' | 'exists'>;

function exists(source: Source, row: Bytes, { options, decoder }: ReadPlan): Promise<boolean> {
  const { keeps } = decoder;
  if (keeps === null) return source.exists(row, options);
  return source.get(row, options).then((result) => result !== null && keeps(result));
}

function history(
  source: Source,
  { schema, reads }: Records,
  row: unknown,
  name: string,
  given: HistoryOptions | undefined,
): Promise<never[]> {
  const [options, decode] = reads.history(name, given);
  return source.get(schema.row(row), options).then(decode) as never;
}

function tableIn(scope: object, name: string): TypedSource {
  requireObject(scope, 'The argument of within');
  if ('table' in scope) return (scope as WideTransaction).table(name);
  const table = scope as TransactTable;
  if ('name' in scope && canonicalTableName(table.name) === canonicalTableName(name)) return table;
  throw new IllegalArgumentException(`within takes a transaction or a pin that has table ${name}`);
}
