/** A table on a Cellar server. Each method is the embedded table's, run there. */
import {
  SENT_AFTER,
  checkAndMutateAll,
  checkExplainTarget,
  deleteRange,
  mutateRows,
  refuseLostWrites,
  sendBatch,
  toCheckedWrite,
  toRead,
  toRegionTransact,
  toReplace,
  toRequest,
  toRowWrite,
  toRows,
  toScan,
  toWrite,
  withSummary,
  wrapTable,
} from '../../base/calls/index.ts';
import { steadyReadsOf } from '../../records/index.ts';
import type { BatchRequest, WriteRequest } from '../../base/calls/index.ts';
import { andThen, toError } from '../../io/index.ts';
import { forExistence, mistakesOf, reportingTo } from '../../base/model/index.ts';
import type { IndexHost } from '../../base/model/index.ts';
import type {
  MutateRowsOptions,
  MutateRowsResult,
  Mutation,
  Operation,
  OperationOutcome,
  ReadOptions,
  ReadSpec,
  Result,
  Table,
} from '../../base/model/index.ts';
import type { ScanOptions } from '../../base/model/index.ts';
import { ALL_OUTCOMES, batchWith } from '../../base/model/conveniences.ts';
import type { FoldingTable } from '../../records/types/fold.ts';
import { NOW_MS, type KnowingTime } from '../../base/model/times.ts';
import { ownRow } from '../../base/mutation/index.ts';
import { readOptions, scanOptions } from './arguments.ts';
import { foldRemotely } from './fold.ts';
import type { Invoker } from './invoker.ts';
import { isPlainRead } from './local_reads.ts';
import type { LocalTable } from './local_reads.ts';
import { scanRemotely } from './scan.ts';
import { SentWrite } from './sent_write.ts';
import type { RemoteTransactor } from './transact.ts';
import { sendOperations } from './write_batch.ts';
import { sendWrite } from './write_group.ts';

/**
 * A table of a Cellar server or a shared store. It has every method of {@link Table} but `getSync`.
 */
export type ServerTable = Omit<Table, 'getSync'>;
/** A read-only table of a {@link ServerSnapshot}, whose reads default to the pin's TSO. */
export type ServerSnapshotTable = Pick<
  ServerTable,
  'name' | 'get' | 'getMany' | 'exists' | 'scan' | 'count' | 'explain'
>;

/** Returns the reads of a table; `adapt` can add to their options or refuse them. */
export function serverReads(
  invoker: Invoker,
  name: string,
  adapt: <T extends ReadOptions>(options: T | undefined) => T | undefined = (options) => options,
): ServerSnapshotTable {
  const target = ['table', name] as const;
  const ofRead = (options?: ReadOptions): unknown => readOptions(toRead(adapt(options)));
  const ofScan = (options?: ReadOptions): unknown => scanOptions(toScan(adapt(options)));
  const read = <T>(method: string, args: () => unknown[], scan?: ScanOptions): Promise<T> =>
    whileOpen(invoker, () => {
      const call = { target, method, args: args(), isRepeatable: true };
      return invoker.withSignal(scan?.signal).invoke(call);
    });
  const readRows = <T>(
    method: 'get' | 'getMany' | 'exists',
    rows: Uint8Array[],
    options: ReadOptions | undefined,
    readLocal: RowsRead<T>,
  ): Promise<T> => {
    const request = toRead(adapt(options));
    const ask = (by: Invoker): Promise<T> =>
      by.read(target, method, method === 'getMany' ? rows : rows[0], readOptions(request));
    if (!isPlainRead(request.spec)) return ask(invoker);
    return invoker.readLocally(name, rows, (table) => readLocal(table, rows, request.spec), ask);
  };
  const reads: ServerSnapshotTable & FoldingTable = {
    name,
    get: (row, options) =>
      invoker.isDirect
        ? read('get', () => [row, ofRead(options)])
        : whileOpen(invoker, () => readRows('get', [ownRow(row)], options, getLocally)),
    getMany: (rows, options) =>
      whileOpen(invoker, () => readRows('getMany', toRows(rows), options, getManyLocally)),
    exists: (row, options) =>
      invoker.isDirect
        ? read('exists', () => [row, ofRead(options)])
        : whileOpen(invoker, () => readRows('exists', [ownRow(row)], options, existsLocally)),
    count: (options) => read('count', () => [ofScan(options)], options),
    scan: (options) => scanRemotely(invoker, name, toScan(adapt(options))),
    fold: (options, spec) =>
      whileOpen(invoker, () => foldRemotely(invoker, name, toScan(adapt(options)), spec)),
    explain: (given) =>
      read(
        'explain',
        () => {
          const wanted = checkExplainTarget(given);
          if ('scan' in wanted) return [{ scan: ofScan(wanted.scan) }];
          return [{ get: ownRow(wanted.get), options: ofRead(wanted.options) }];
        },
        (given as { scan?: ScanOptions } | undefined)?.scan,
      ),
  };
  return withSummary(reads, 'Table', () => ({ name }));
}

interface Held {
  [SENT_AFTER]?: Promise<void> | undefined;
}

type RowsRead<T> = (table: LocalTable, rows: Uint8Array[], spec: ReadSpec) => T | Promise<T>;

const getLocally: RowsRead<Result | null> = (table, rows, spec) => table.get(rows[0]!, spec);
const getManyLocally: RowsRead<(Result | null)[]> = (table, rows, spec) =>
  table.getMany(rows, spec);
const existsLocally: RowsRead<boolean> = (table, rows, spec) =>
  andThen(table.get(rows[0]!, forExistence(spec)), (found) => found !== null);

export function serverTable(
  invoker: Invoker,
  transactor: RemoteTransactor,
  name: string,
): ServerTable {
  const target = ['table', name] as const;
  const send = <T>(request: () => WriteRequest): Promise<T> =>
    whileOpen(invoker, () => sendWrite(invoker, name, checked(table, request())));
  // In a folder's holder, the embedded table makes the request itself.
  const write = <T>(method: string, args: unknown[], request: () => WriteRequest): Promise<T> =>
    invoker.isDirect ? invoker.write(target, method, ...args) : send(request);
  const batch = (operations: readonly Operation[]): Promise<OperationOutcome[]> =>
    whileOpen(invoker, () => runBatch(invoker, table, operations));
  const reads = serverReads(invoker, name);
  const table: ServerTable & IndexHost = {
    ...reads,
    noteUniqueIndex: () => void invoker.conditions.uniqueTables.add(name),
    fillIndex: (family) => invoker.read(target, 'fillIndex', family),
    completeIndex: (family) => invoker.read(target, 'completeIndex', family),
    refreshIndex: (family, from) => invoker.read(target, 'refreshIndex', family, from),
    readLocally: (read, ask) =>
      invoker.readLocally(name, null, (local) => local.withSteadyReads(read), ask),
    async atReadPoint() {
      const { id, tso } = await invoker.read<{ id: string; tso: bigint }>(['session'], 'pin');
      return steadyReadsOf(reads, tso, () => void invoker.release(id));
    },
    put: (row, values, options) =>
      write('put', [row, values, options], () => toWrite({ put: row, values, options })),
    replace: (row, values, options) =>
      write('replace', [row, values, options], () => toReplace(row, values, options)),
    deleteRange: (...args) =>
      deleteRange({ table, regions: () => invoker.read(['connection'], 'regions', name) }, ...args),
    delete: (row, spec) => write('delete', [row, spec], () => toWrite({ delete: row, spec })),
    increment: (row, amounts, options) =>
      write('increment', [row, amounts, options], () =>
        toWrite({ increment: row, amounts, options }),
      ),
    append: (row, values, options) =>
      write('append', [row, values, options], () => toWrite({ append: row, values, options })),
    mutateRow: (row, list) =>
      invoker.isDirect && !mayHidePut(list) && !hasDelta(list)
        ? invoker.write(target, 'mutateRow', row, list)
        : send(() => toRowWrite(row, list)),
    mutateRows: ((list: readonly Mutation[], options?: MutateRowsOptions) =>
      invoker.isDirect && options === undefined && !mayHidePut(list)
        ? invoker.write(target, 'mutateRows', list)
        : sendRows(invoker, table, list, options)) as Table['mutateRows'],
    checkAndMutate: (row, condition, action) => send(() => toCheckedWrite(row, condition, action)),
    batch: (operations, options) => batchWith(options, () => batch(operations)),
    checkAndMutateAll: (checks, options) => checkAndMutateAll(checks, options, batch),
    transact: async (region, work, options) =>
      transactor.run(
        invoker,
        toRegionTransact(name, region, work, options, mistakesOf(table)),
        work,
      ),
  };
  (table as Held)[SENT_AFTER] = undefined;
  (table as KnowingTime)[NOW_MS] = () => invoker.session.env.clock.nowMs();
  wrapTable(reportingTo(invoker.session.settings.mistakes, table));
  return table;
}

function sendRows(
  invoker: Invoker,
  table: ServerTable,
  list: readonly Mutation[],
  options: (MutateRowsOptions & Held) | undefined,
): Promise<unknown> {
  const send = (request: WriteRequest): Promise<MutateRowsResult> =>
    sendWrite(invoker, table.name, checked(table, request), options?.[SENT_AFTER]);
  return whileOpen(invoker, () => mutateRows(list, options, send));
}

/** Returns the request, or throws as `refuseLostWrites` does. */
function checked<R extends BatchRequest>(table: ServerTable, request: R): R {
  if (request.kind !== 'get') refuseLostWrites(mistakesOf(table), table.name, request);
  return request;
}

function runBatch(
  invoker: Invoker,
  table: ServerTable,
  operations: readonly Operation[],
): Promise<OperationOutcome[]> {
  if (invoker.isDirect && Array.isArray(operations) && operations.every(isSimple)) {
    return invoker.write(['table', table.name], 'batch', operations, ALL_OUTCOMES);
  }
  const accept = (one: Operation): SentWrite =>
    new SentWrite(invoker, table.name, checked(table, toRequest(one)));
  return sendBatch(operations, accept, (accepted) => sendOperations(invoker, table.name, accepted));
}

/** Returns what `call` returns, and rejects if it throws or the connection is closed. */
function whileOpen<T>(invoker: Invoker, call: () => Promise<T>): Promise<T> {
  try {
    invoker.session.checkOpen();
    return call();
  } catch (error) {
    return Promise.reject(toError(error));
  }
}

/** Whether a list has a delete before another write. Only its request shows if that is hidden. */
function mayHidePut(list: readonly Mutation[]): boolean {
  if (!Array.isArray(list)) return false;
  const isDelete = (one: unknown): boolean => 'delete' in Object(one);
  const first = list.findIndex(isDelete);
  return first >= 0 && first < list.findLastIndex((one) => !isDelete(one));
}

const hasDelta = (list: readonly Mutation[]): boolean =>
  Array.isArray(list) && list.some((one) => 'increment' in Object(one) || 'append' in Object(one));

/**
 * Whether an operation has no filter and hides no put. A holder refuses filters that are code too,
 * because its role may change at any time.
 */
const isSimple = (one: unknown): boolean =>
  typeof one === 'object' &&
  one !== null &&
  !('get' in one || 'checkAndMutate' in one || 'mutateRow' in one);
