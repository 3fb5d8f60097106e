/** The shell's commands that read data: get, scan, count and get_counter. */
import { recordedTypes } from '../../base/model/index.ts';
import type { Cell, Result, ScanOptions } from '../../base/model/index.ts';
import { cellPrinter, type CellStyle } from '../results/cell_output.ts';
import { ShellStyle } from './cell_format.ts';
import { META_TABLE, scanMeta } from './meta_table.ts';
import { numberOf, parseGet, parseScan, type ShellRead } from './read_arguments.ts';
import { isInteger } from './ruby/index.ts';
import {
  bytesArgument,
  hashArgument,
  requireArgumentCount,
  textArgument,
  type ShellCommand,
  type ShellSession,
} from './session.ts';
import { rowArgument, typedRange } from './typed_rows.ts';

const DATA = 'data';
const SCAN_BATCH = 500;

/** Shows `info:regioninfo`, which is already escaped text, without escaping it again. */
class MetaStyle extends ShellStyle {
  override value(cell: Cell): string {
    const isRegionInfo = Buffer.from(cell.qualifier).toString() === 'regioninfo';
    return isRegionInfo ? Buffer.from(cell.value).toString() : super.value(cell);
  }
}

async function styleOf(
  { printer, store }: ShellSession,
  table: string,
  read: ShellRead<unknown>,
): Promise<CellStyle> {
  if (table === META_TABLE) return new MetaStyle(printer, read);
  const style = new ShellStyle(printer, read);
  if (printer.isForPerson) style.hints = await recordedTypes(store.admin, table);
  return style;
}

/** Yields the results of a scan in batches, until its end or Ctrl-C. */
async function* scanBatches(
  session: ShellSession,
  table: string,
  options: ScanOptions,
): AsyncGenerator<Result[]> {
  if (table === META_TABLE) {
    yield await scanMeta(session.store, options);
    return;
  }
  await using scanner = session.store.table(table).scan(await typedRange(session, table, options));
  while (!session.isStopped) {
    const results = await scanner.nextBatch(SCAN_BATCH);
    if (results.length === 0) return;
    yield results;
  }
}

const get: ShellCommand = {
  name: 'get',
  group: DATA,
  usage:
    "get 't', 'r'\nget 't', 'r', 'f:q', 'g'\nget 't', 'r', 'f:n:toLong'\nget 't', 'r', {COLUMN => ['f:q'], VERSIONS => 3, TIMERANGE => [0, 5]}",
  async run(session, args) {
    const { store, printer } = session;
    requireArgumentCount(args, 2, 100);
    const table = textArgument(args, 0, 'table');
    const row = await rowArgument(session, args);
    const read = parseGet(args.slice(2));
    const cells = cellPrinter(printer, 'get', await styleOf(session, table, read));
    const [result = null] =
      table === META_TABLE
        ? await scanMeta(store, { ...read.options, start: row, stop: row, stopInclusive: true })
        : [await store.table(table).get(row, read.options)];
    cells.begin();
    if (result !== null) cells.print(result);
    cells.end(result === null ? 0 : 1);
  },
};

const scan: ShellCommand = {
  name: 'scan',
  group: DATA,
  usage:
    "scan 't'\nscan 't', {COLUMNS => ['f:q', 'g'], LIMIT => 10, STARTROW => 'a', STOPROW => 'm'}\nscan 't', {COLUMNS => 'f:n:toInt', FORMATTER => 'toString'}\nscan 't', {RAW => true, VERSIONS => 10}\nscan 't', {ROWPREFIXFILTER => 'ab', REVERSED => true, TIMERANGE => [0, 5]}\nscan 't', {FILTER => \"PrefixFilter('ab') AND KeyOnlyFilter()\"}\nscan 'hbase:meta'",
  async run(session, args) {
    const { printer } = session;
    requireArgumentCount(args, 1, 2);
    const table = textArgument(args, 0, 'table');
    const read = parseScan(hashArgument(args, 1), 'scan');
    const cells = cellPrinter(printer, 'scan', await styleOf(session, table, read));
    let rows = 0;
    let hasBegun = false;
    for await (const results of scanBatches(session, table, read.options)) {
      // The heading waits for the first batch, so that a refused scan prints only its error.
      if (!hasBegun) cells.begin();
      hasBegun = true;
      for (const result of results) cells.print(result);
      // HBase counts each part of a row that BATCH has cut.
      rows += results.length;
      if (!(await printer.flushIfFull())) break;
    }
    if (!hasBegun) cells.begin();
    if (!printer.json) printer.line(`${rows} row(s)${session.isStopped ? ' (interrupted)' : ''}`);
  },
};

const count: ShellCommand = {
  name: 'count',
  group: DATA,
  usage: "count 't'\ncount 't', {COLUMNS => 'f', STARTROW => 'a', STOPROW => 'm'}",
  async run(session, args) {
    const { store, printer } = session;
    requireArgumentCount(args, 1, 2);
    const table = textArgument(args, 0, 'table');
    const hash = isInteger(args[1]) ? new Map([['INTERVAL', args[1]]]) : hashArgument(args, 1);
    const { options } = parseScan(hash, 'count');
    const interval = numberOf(hash, 'INTERVAL') ?? Infinity;
    let rows = 0;
    if (interval === Infinity && table !== META_TABLE) {
      rows = await store.table(table).count(await typedRange(session, table, options));
    } else {
      for await (const results of scanBatches(session, table, options)) {
        for (const { row, partial } of results) {
          if (partial || ++rows % interval !== 0 || printer.json) continue;
          printer.line(`Current count: ${rows}, row: ${printer.bytes(row)}`);
        }
        await printer.flush();
      }
    }
    const note = session.isStopped && interval !== Infinity ? ' (interrupted)' : '';
    printer.either({ count: rows, table }, [`${rows} row(s)${note}`, `=> ${rows}`]);
    return rows;
  },
};

const getCounter: ShellCommand = {
  name: 'get_counter',
  group: DATA,
  usage: "get_counter 't', 'r', 'f:q'",
  async run(session, args) {
    const { store, printer } = session;
    requireArgumentCount(args, 3, 3);
    const { options } = parseGet([bytesArgument(args, 2, 'column')]);
    const result = await store
      .table(textArgument(args, 0, 'table'))
      .get(await rowArgument(session, args), options);
    const value = result?.int64(options.columns![0]!) ?? null;
    printer.either(
      { value },
      value === null ? 'No counter found at specified coordinates' : `COUNTER VALUE = ${value}`,
    );
  },
};

/** Every command, in the order of `help`. */
export const READ_COMMANDS: readonly ShellCommand[] = [get, scan, count, getCounter];
