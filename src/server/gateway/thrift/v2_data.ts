/** The reads and writes of Thrift 2 (HBase: thrift2.ThriftHBaseServiceHandler). */
import { COMPARE_OPERATORS } from '../../../base/model/index.ts';
import type { CompareOperator, Mutation, Operation, Result } from '../../../base/model/index.ts';
import { UnknownScannerException } from '../scanner_leases.ts';
import { BINARY, BOOL, I32, TEXT, enumeration, field, list, optional, struct } from './codecs.ts';
import { ILLEGAL_ARGUMENT, command, query, variants } from './method.ts';
import type { CallContext, Methods } from './method.ts';
import { PAGE } from './open_scan.ts';
import { nextPage, readAll, runBatch, startScan } from './operations.ts';
import { Pace } from './pace.ts';
import { RESULT } from './results.ts';
import { APPEND, DELETE, GET, INCREMENT, PUT, ROW_MUTATIONS, SCAN } from './v2_requests.ts';
import type { Get, RowMutations } from './v2_requests.ts';

const RESULTS = list(RESULT);
const OPERATOR = enumeration('TCompareOp', COMPARE_OPERATORS);

const table = field(1, TEXT);
const id = field(1, I32);
const checked = {
  table,
  row: field(2, BINARY),
  family: field(3, TEXT),
  qualifier: field(4, BINARY),
};

interface Check {
  readonly table: string;
  readonly row: Buffer;
  readonly family: string;
  readonly qualifier: Buffer;
  readonly operator?: CompareOperator;
  /** Absent: the column must not exist. */
  readonly value: Buffer | undefined;
  readonly action: Mutation | RowMutations;
}

const checkAndMutate = variants(BOOL, async (args: Check, { connection }) => {
  const { row, family, qualifier, operator = 'EQUAL', value = null, action } = args;
  const condition = { column: [family, qualifier] as const, operator, value };
  const mutations = 'mutations' in action ? action.mutations : action;
  return (await connection.table(args.table).checkAndMutate(row, condition, mutations)).processed;
});

/** A single mutation takes a cheaper path than a list of them. */
const simplified = (deletion: RowMutations): Operation =>
  deletion.mutations.length === 1 ? deletion.mutations[0]! : deletion;

async function getAll(context: CallContext, name: string, gets: Get[]): Promise<(Result | null)[]> {
  const operations = gets.map(({ get, options }) => ({ get, options }));
  const results = await readAll(context, operations, (part) => runBatch(context, name, part));
  return results.map((result, index) => (gets[index]!.isExistenceOnly ? null : result));
}

/** Checks in flight at once, which a remote connection sends together. */
const EXISTS_MAX = 100;

async function existAll(context: CallContext, name: string, gets: Get[]): Promise<boolean[]> {
  const target = context.connection.table(name);
  const pace = new Pace(context.env);
  const found: boolean[] = [];
  for (; found.length < gets.length; await pace.pause()) {
    const part = gets.slice(found.length, found.length + EXISTS_MAX);
    found.push(...(await Promise.all(part.map(({ get, options }) => target.exists(get, options)))));
  }
  return found;
}

export const V2_DATA: Methods = {
  exists: query({ table, get: field(2, GET) }, BOOL, (args, { connection }) =>
    connection.table(args.table).exists(args.get.get, args.get.options),
  ),
  existsAll: query({ table, gets: field(2, list(GET)) }, list(BOOL), (args, context) =>
    existAll(context, args.table, args.gets),
  ),
  get: query(
    { table, get: field(2, GET) },
    RESULT,
    async ({ table: name, get }, { connection }) => {
      const result = await connection.table(name).get(get.get, get.options);
      return get.isExistenceOnly ? null : result;
    },
  ),
  getMultiple: query({ table, gets: field(2, list(GET)) }, RESULTS, (args, context) =>
    getAll(context, args.table, args.gets),
  ),

  put: command({ table, put: field(2, PUT) }, ({ table: name, put }, { connection }) =>
    connection.table(name).put(put.put, put.values, put.options),
  ),
  putMultiple: command({ table, puts: field(2, list(PUT)) }, (args, context) =>
    runBatch(context, args.table, args.puts),
  ),
  deleteSingle: command({ table, deletion: field(2, DELETE) }, (args, context) =>
    runBatch(context, args.table, [simplified(args.deletion)]),
  ),
  // The result would list the failed deletes, but HBase throws for them, too.
  deleteMultiple: query(
    { table, deletions: field(2, list(DELETE)) },
    list(struct('TDelete', {})),
    async (args, context) => {
      await runBatch(context, args.table, args.deletions.map(simplified));
      return [];
    },
  ),
  mutateRow: command(
    { table, all: field(2, ROW_MUTATIONS) },
    ({ table: name, all }, { connection }) =>
      connection.table(name).mutateRow(all.mutateRow, all.mutations),
  ),
  increment: query(
    { table, one: field(2, INCREMENT) },
    RESULT,
    async ({ table: name, one }, { connection }) =>
      (await connection.table(name).increment(one.increment, one.amounts, one.options)).result,
  ),
  append: query(
    { table, one: field(2, APPEND) },
    RESULT,
    async ({ table: name, one }, { connection }) =>
      (await connection.table(name).append(one.append, one.values, one.options)).result,
  ),
  checkAndPut: checkAndMutate({ ...checked, value: optional(5, BINARY), action: field(6, PUT) }),
  checkAndDelete: checkAndMutate({
    ...checked,
    value: optional(5, BINARY),
    action: field(6, DELETE),
  }),
  checkAndMutate: checkAndMutate({
    ...checked,
    operator: field(5, OPERATOR),
    value: optional(6, BINARY),
    action: field(7, ROW_MUTATIONS),
  }),

  openScanner: query({ table, scan: field(2, SCAN) }, I32, (args, context) =>
    context.scanners.add(
      startScan(context, args.table, args.scan, RESULTS),
      context.requestBytes(),
    ),
  ),
  getScannerRows: query(
    { id, count: field(2, I32, 1) },
    PAGE,
    (args, context) => nextPage(context, args.id, args.count),
    ILLEGAL_ARGUMENT,
  ),
  // Unlike in Thrift 1, closing an unknown scanner succeeds.
  closeScanner: command({ id }, (args, { scanners }) =>
    scanners.release(args.id).catch((error: unknown) => {
      if (!(error instanceof UnknownScannerException)) throw error;
    }),
  ),
  getScannerResults: query(
    { table, scan: field(2, SCAN), count: field(3, I32, 1) },
    PAGE,
    async (args, context) => {
      // The limit keeps a remote scanner from fetching rows that are never read.
      const limit = Math.min(args.scan.limit ?? Infinity, Math.max(args.count, 1));
      const scan = startScan(context, args.table, { ...args.scan, limit }, RESULTS);
      try {
        return await scan.next(args.count, context.responseBytesMax());
      } finally {
        await scan.close();
      }
    },
  ),
};
