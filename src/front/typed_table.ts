/** Tables whose rows are objects: each property has a column and a codec, and its type is inferred. */
import { toError } from '../io/index.ts';
import type { GroupTransaction, OperationOutcome, Table, TransactTarget } from '../model/api.ts';
import { saveColumnTypes } from '../model/column_types/save.ts';
import { batchWith, failed, sendBatch } from '../model/conveniences.ts';
import { IllegalArgumentException } from '../model/errors.ts';
import { canonicalTableName } from '../model/names.ts';
import type { Bytes, ScanOptions } from '../model/requests.ts';
import type { Result } from '../model/result.ts';
import type { TransactTable, WideTransaction } from '../model/transactions.ts';
import { checkOptionNames, requireObject } from '../model/values.ts';
import { RECORD_READERS } from '../model/records/in_place.ts';
import type { OrderedKey } from '../model/records/ordered_key.ts';
import { RECORD_WRITERS } from '../model/records/record_encoder.ts';
import { readPage } from './pages.ts';
import { RecordSchema } from './record_schema.ts';
import type {
  ColumnCodecs,
  TypedOutcome,
  TypedSource,
  TypedTable,
  TypedTransaction,
  TypedView,
} from '../model/records/typed_api.ts';
import { DecodingScan, asScan } from '../model/records/typed_scan.ts';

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
  const schema = new RecordSchema(columns, options.key);
  return viewOf(table, schema) as TypedView<C, K, T>;
}

function viewOf(table: TypedSource, schema: RecordSchema): unknown {
  requireObject(table, 'The table of typedTable');
  return 'check' in table
    ? transactionView(table as GroupTransaction, schema)
    : tableView(table as Table, schema);
}

/** Returns a typed table. `put` and `get` are not async, which would cost further promises. */
export function tableView(table: Table, schema: RecordSchema): TypedTable<ColumnCodecs, unknown> {
  const { encoder, toValues, toRow } = schema;
  const writeRecord = RECORD_WRITERS.get(table);
  const reader = RECORD_READERS.get(table);
  const scan = (options: ScanOptions): AsyncIterable<Result> =>
    reader?.scan(options) ?? table.scan(options);
  const writable = (): Table => {
    if (table.put !== undefined) return table;
    throw new IllegalArgumentException(`Cannot write to table ${table.name} through a pin`);
  };
  return {
    raw: table,
    get(row, options) {
      try {
        const key = schema.row(row);
        const found = options === undefined ? reader?.get(key, schema.codec.names, toValues) : null;
        return found ?? table.get(key, schema.withColumns(options)).then(toValues);
      } catch (error) {
        return Promise.reject(toError(error));
      }
    },
    getMany: async (rows, options) =>
      (await table.getMany(schema.rows(rows), schema.withColumns(options))).map(toValues),
    exists: async (row, options) => table.exists(schema.row(row), schema.withColumns(options)),
    scan: (options) => new DecodingScan(() => scan(schema.scanOptions(options)), toRow),
    page: async (options) =>
      readPage((range) => table.scan(range).toArray(), schema.scanOptions(options), toRow),
    count: async (options) => table.count(schema.scanOptions(options)),
    put(row, values, options) {
      try {
        const target = writable();
        const key = schema.row(row);
        const record = encoder.rank(values);
        const commit = options === undefined ? writeRecord?.(key, record) : null;
        return commit ?? target.put(key, record.toValues(), options);
      } catch (error) {
        return Promise.reject(toError(error));
      }
    },
    replace: async (row, values, options) =>
      writable().replace(schema.row(row), schema.replacing(values), schema.replaceOptions(options)),
    deleteRange: async (range, ...rest: []) =>
      writable().deleteRange(schema.withBounds(range)!, ...rest),
    delete: async (row, spec) => writable().delete(schema.row(row), schema.deleteSpec(spec)),
    async increment(row, amounts, options) {
      const sums = await writable().increment(schema.row(row), schema.amounts(amounts), options);
      return toValues(sums.result) as never;
    },
    batch: (operations, options = {}) =>
      batchWith(options, () =>
        sendBatch(operations, schema.toOperation, async (accepted) =>
          (await writable().batch(accepted)).map((outcome) => decodeOutcome(outcome, schema)),
        ),
      ),
    async transact(given, work, options) {
      const isRegion = typeof given === 'object' && given !== null && 'region' in given;
      const target = isRegion ? (given as TransactTarget) : schema.bound(given, 'start');
      // The table refuses work that is no function.
      if (typeof work !== 'function') return writable().transact(target, work, options);
      return writable().transact(target, (tx) => work(transactionView(tx, schema)), options);
    },
    within: (scope: object) => viewOf(tableIn(scope, table.name), schema) as never,
    saveTypes: async (admin) => saveColumnTypes(admin, table.name, new Map(), schema.types()),
  };
}

/**
 * A wrong argument throws at the call, and results derive from the transaction's own promises. So
 * an error fails the transaction even if its work does not await the call.
 */
function transactionView(
  tx: GroupTransaction,
  schema: RecordSchema,
): TypedTransaction<ColumnCodecs, unknown> {
  const { encoder, toValues, toRow } = schema;
  const scan = (options: object | undefined): Promise<Result[]> =>
    tx.scan(schema.scanOptions(options));
  return {
    raw: tx,
    get: (row, options) => tx.get(schema.row(row), schema.withColumns(options)).then(toValues),
    getMany(rows, options) {
      const read = schema.withColumns(options);
      return Promise.all(schema.rows(rows).map((row) => tx.get(row, read).then(toValues)));
    },
    exists: (row, options) => tx.exists(schema.row(row), schema.withColumns(options)),
    scan: (options) => asScan(scan(options).then((all) => all.map(toRow))),
    page: (options) => readPage((range) => tx.scan(range), schema.scanOptions(options), toRow),
    count: (options) => scan(options).then((all) => all.length),
    put(row, values, options): unknown {
      tx.put(schema.row(row), encoder.encode(values), options);
      // Released programs may chain on the result.
      return Promise.resolve();
    },
    replace: (row, values, options) =>
      tx.replace(schema.row(row), schema.replacing(values), schema.replaceOptions(options)),
    delete: (row, spec) => tx.delete(schema.row(row), schema.deleteSpec(spec)),
    increment: (row, amounts, options) =>
      tx.increment(schema.row(row), schema.amounts(amounts), options).then(schema.toSums),
  };
}

function decodeOutcome(
  outcome: OperationOutcome,
  schema: RecordSchema,
): TypedOutcome<ColumnCodecs> {
  if (!outcome.ok) return outcome;
  try {
    return { ok: true, tso: outcome.tso, values: schema.toValues(outcome.result) };
  } catch (error) {
    return failed(error);
  }
}

function tableIn(scope: object, name: string): TypedSource {
  requireObject(scope, 'The argument of within');
  if ('table' in scope) return (scope as WideTransaction).table(name);
  const table = scope as TransactTable;
  if ('name' in scope && canonicalTableName(table.name) === canonicalTableName(name)) return table;
  throw new IllegalArgumentException(`within takes a transaction or a pin that has table ${name}`);
}
