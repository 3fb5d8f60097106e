/**
 * The gets and scans of Thrift 1 (HBase: thrift.ThriftHBaseServiceHandler). The timestamp of a read
 * is an exclusive upper bound.
 */
import { parseFilter } from '../../../base/filter/index.ts';
import type { ReadOptions, ScanOptions } from '../../../base/model/index.ts';
import { BINARY, BOOL, I32, I64, field, list, optional, struct } from './codecs.ts';
import { ILLEGAL_ARGUMENT, command, query, variants } from './method.ts';
import type { CallContext, Methods } from './method.ts';
import { PAGE } from './open_scan.ts';
import {
  finished,
  nextPage,
  positive,
  readAll,
  selectColumns,
  selectRows,
  startScan,
} from './operations.ts';
import type { Attributes, ColumnName, Draft } from './operations.ts';
import { CELL_LIST, ROW_LIST, SORTED_ROW_LIST } from './results.ts';
import { COLUMN, attributesAt, row, table } from './v1_columns.ts';

const COLUMNS = list(COLUMN);

interface ReadArguments {
  readonly table: string;
  readonly attributes: Attributes;
  readonly columns?: readonly ColumnName[] | undefined;
  readonly timestamp?: bigint | undefined;
}

function readOptions({ attributes, columns = [], timestamp }: ReadArguments): Draft<ScanOptions> {
  const options: Draft<ScanOptions> = {};
  selectColumns(options, columns);
  if (timestamp !== undefined) options.timeRange = { max: timestamp };
  if (attributes.isolation !== undefined) options.isolation = attributes.isolation;
  return options;
}

const getCells = variants(
  CELL_LIST,
  (args: ReadArguments & { row: Buffer; column: ColumnName; versions?: number }, context) => {
    const options = readOptions({ ...args, columns: [args.column] });
    options.versions = args.versions;
    return context.connection.table(args.table).get(args.row, finished<ReadOptions>(options));
  },
);

const getRow = variants(ROW_LIST, async (args: ReadArguments & { row: Buffer }, context) => {
  const options = finished<ReadOptions>(readOptions(args));
  const result = await context.connection.table(args.table).get(args.row, options);
  return result === null ? [] : [result];
});

const getRows = variants(ROW_LIST, async (args: ReadArguments & { rows: Buffer[] }, context) => {
  const options = finished<ReadOptions>(readOptions(args));
  const target = context.connection.table(args.table);
  const results = await readAll(context, args.rows, (rows) => target.getMany(rows, options));
  return results.filter((result) => result !== null);
});

interface ScanArguments extends ReadArguments {
  readonly start?: Buffer | undefined;
  readonly stop?: Buffer | undefined;
  readonly prefix?: Buffer | undefined;
  readonly filter?: Buffer | undefined;
  readonly batch?: number | undefined;
  readonly sortsColumns?: boolean | undefined;
  readonly reversed?: boolean | undefined;
  readonly cacheBlocks?: boolean | undefined;
}

function openScanner(args: ScanArguments, context: CallContext): number {
  const options = readOptions(args);
  selectRows(options, args.start, args.stop);
  if (args.prefix !== undefined) options.prefix = args.prefix;
  options.batch = positive(args.batch);
  options.reversed = args.reversed;
  options.cacheBlocks = args.cacheBlocks;
  options.raw = args.attributes.raw;
  if (args.filter !== undefined) options.filter = parseFilter(args.filter);
  const codec = args.sortsColumns === true ? SORTED_ROW_LIST : ROW_LIST;
  const scan = startScan(context, args.table, finished(options), codec);
  return context.scanners.add(scan, context.requestBytes());
}

const scan = variants(I32, openScanner);

const SCAN = struct('TScan', {
  start: optional(1, BINARY),
  stop: optional(2, BINARY),
  timestamp: optional(3, I64),
  columns: optional(4, COLUMNS),
  filter: optional(6, BINARY),
  batch: optional(7, I32),
  sortsColumns: optional(8, BOOL),
  reversed: optional(9, BOOL),
  cacheBlocks: optional(10, BOOL),
});

const column = field(3, COLUMN);
const rows = field(2, list(BINARY));
const start = optional(2, BINARY);
const stop = optional(3, BINARY);
const id = field(1, I32);
const columnsAt = (at: number) => optional(at, COLUMNS);
const timestampAt = (at: number) => field(at, I64);

// prettier-ignore
export const V1_READS: Methods = {
  get: getCells({ table, row, column, attributes: attributesAt(4) }),
  getVer: getCells({ table, row, column, versions: field(4, I32), attributes: attributesAt(5) }),
  getVerTs: getCells({ table, row, column, timestamp: timestampAt(4), versions: field(5, I32), attributes: attributesAt(6) }),

  getRow: getRow({ table, row, attributes: attributesAt(3) }),
  getRowTs: getRow({ table, row, timestamp: timestampAt(3), attributes: attributesAt(4) }),
  getRowWithColumns: getRow({ table, row, columns: columnsAt(3), attributes: attributesAt(4) }),
  getRowWithColumnsTs: getRow({ table, row, columns: columnsAt(3), timestamp: timestampAt(4), attributes: attributesAt(5) }),

  getRows: getRows({ table, rows, attributes: attributesAt(3) }),
  getRowsTs: getRows({ table, rows, timestamp: timestampAt(3), attributes: attributesAt(4) }),
  getRowsWithColumns: getRows({ table, rows, columns: columnsAt(3), attributes: attributesAt(4) }),
  getRowsWithColumnsTs: getRows({ table, rows, columns: columnsAt(3), timestamp: timestampAt(4), attributes: attributesAt(5) }),

  scannerOpen: scan({ table, start, columns: columnsAt(3), attributes: attributesAt(4) }),
  scannerOpenTs: scan({ table, start, columns: columnsAt(3), timestamp: timestampAt(4), attributes: attributesAt(5) }),
  scannerOpenWithStop: scan({ table, start, stop, columns: columnsAt(4), attributes: attributesAt(5) }),
  scannerOpenWithStopTs: scan({ table, start, stop, columns: columnsAt(4), timestamp: timestampAt(5), attributes: attributesAt(6) }),
  scannerOpenWithPrefix: scan({ table, prefix: optional(2, BINARY), columns: columnsAt(3), attributes: attributesAt(4) }),
  scannerOpenWithScan: query({ table, scan: field(2, SCAN), attributes: attributesAt(3) }, I32,
    (args, context) => openScanner({ ...args, ...args.scan }, context)),

  scannerGet: query({ id }, PAGE, (args, context) => nextPage(context, args.id, 1), ILLEGAL_ARGUMENT),
  scannerGetList: query({ id, count: field(2, I32) }, PAGE,
    (args, context) => nextPage(context, args.id, args.count), ILLEGAL_ARGUMENT),
  scannerClose: command({ id }, (args, { scanners }) => scanners.release(args.id), ILLEGAL_ARGUMENT),
};
