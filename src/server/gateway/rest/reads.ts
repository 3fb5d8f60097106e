/** Gets, multigets and the scans that keep no state. HBase: RowResource, TableResource. */
import { LATEST, NO_BYTES } from '../../../base/cell/index.ts';
import type { Operation, Result, ScanOptions } from '../../../base/model/index.ts';
import { BINARY, MESSAGE_TYPES, percentDecode } from './call.ts';
import type { Call } from './call.ts';
import type { RestDependencies } from './dependencies.ts';
import { RestError, codeOf, textResponse } from './exchange.ts';
import type { RestResponse } from './exchange.ts';
import type { RestRow } from './formats/messages.ts';
import { parseBoolean, parseInteger, parseLong } from './formats/scalars.ts';
import {
  filterOption,
  historyOptions,
  parseRowSpec,
  readOptions,
  rowRange,
  selectColumns,
} from './row_spec.ts';
import { FETCH_BYTES, FETCH_ROWS, cellsWithin, respondWithRows, toRestRow } from './row_stream.ts';
import { ALL_OUTCOMES } from '../../../base/model/conveniences.ts';

/** Rows that a multiget reads in one step. */
export const MULTIGET_ROWS = 16;
const NOT_FOUND = textResponse(404, 'Not found\r\n');

/** `GET /table/row/columns/times`: one row, a range or a prefix. */
export async function getRows(deps: RestDependencies, call: Call): Promise<RestResponse> {
  const spec = parseRowSpec(call, call.tail);
  // As in HBase, a client without a preference gets one column's value raw.
  const type = call.accept([
    ...(spec.columns.length === 1 ? [BINARY] : []),
    ...MESSAGE_TYPES,
    BINARY,
  ]);
  const options = readOptions(call, spec);
  if (type === BINARY && spec.columns.length !== 1) {
    throw new RestError(400, `a raw value needs exactly 1 column; or accept ${MESSAGE_TYPES[1]}`);
  }
  const rows =
    spec.range === null
      ? getBatch(deps, () => deps.connection.table(call.name).get(spec.row, options))
      : scanBatches(deps, call, { ...options, ...spec.range });
  try {
    if (type !== BINARY) return await respondWithRows(rows, { type, empty: NOT_FOUND });
    for await (const [row] of rows) {
      const cell = row?.Cell[0];
      if (cell === undefined) break;
      const headers = { 'Content-Type': BINARY, 'X-Timestamp': String(cell.timestamp) };
      return { status: 200, headers, body: cell.$! };
    }
    return NOT_FOUND;
  } catch (error) {
    const code = codeOf(error);
    if (code === 'TableNotEnabledException') throw new RestError(404, 'the table is disabled');
    const isAbsent = code === 'TableNotFoundException' || code === 'NoSuchColumnFamilyException';
    if (isAbsent) return NOT_FOUND;
    throw error;
  }
}

/** `GET /table/multiget/columns?row=…&row=…`: the rows that exist, in the order asked. */
export function getMany(deps: RestDependencies, call: Call): Promise<RestResponse> {
  const type = call.accept(MESSAGE_TYPES);
  const filter = filterOption(call);
  const shared = call.tail.split(',').filter((column) => column !== '');
  const gets = call.parameters('row').map((text): Operation => {
    // As in HBase, the decoded parameter is a row specification, which is decoded again.
    const spec = parseRowSpec(call, text.toString('latin1'));
    const columns = [...spec.columns, ...shared.map((column) => percentDecode(column, true))];
    return { get: spec.row, options: { ...readOptions(call, { ...spec, columns }), ...filter } };
  });
  async function* batches(): AsyncGenerator<RestRow[]> {
    const table = deps.connection.table(call.name);
    for (let at = 0; at < gets.length; at += MULTIGET_ROWS) {
      const outcomes = await table.batch(gets.slice(at, at + MULTIGET_ROWS), ALL_OUTCOMES);
      const rows: RestRow[] = [];
      for (const outcome of outcomes) {
        if (!outcome.ok) throw outcome.error;
        if (outcome.result !== null) rows.push(toRow(deps, outcome.result));
      }
      yield rows;
    }
  }
  return respondWithRows(batches(), { type, empty: textResponse(404, 'No rows found.\r\n') });
}

/** `GET /table/prefix*?startrow=…`: a whole scan in one response. */
export function scanStateless(deps: RestDependencies, call: Call): Promise<RestResponse> {
  const type = call.accept(MESSAGE_TYPES);
  const prefix = percentDecode(call.tail.slice(0, -1), true);
  const row = (name: string): Uint8Array => call.parameters(name)[0] ?? NO_BYTES;
  const batch = call.parameter('batchsize', parseInteger) ?? 0;
  const trim = (column: Buffer): Buffer =>
    Buffer.from(column.toString('latin1').replace(/^ +|(?<! ) +$/g, ''), 'latin1');
  const reversed = call.parameter('reversed', parseBoolean) ?? false;
  // The prefix is the default start, so an end row that equals it is included, as in HBase.
  const start = row('startrow').length > 0 || reversed ? row('startrow') : prefix;
  const options: ScanOptions = {
    ...rowRange(start, row('endrow')),
    ...inclusiveOptions(
      call.parameter('includeStartRow', parseBoolean),
      call.parameter('includeStopRow', parseBoolean),
    ),
    ...(prefix.length > 0 && { prefix }),
    ...selectColumns(call.parameters('column').map(trim)),
    timeRange: {
      min: call.parameter('starttime', parseLong) ?? 0n,
      max: call.parameter('endtime', parseLong) ?? LATEST,
    },
    versions: call.parameter('maxversions', parseInteger) ?? 1,
    ...(batch > 0 && { batch }),
    reversed,
    cacheBlocks: call.parameter('cacheblocks', parseBoolean) ?? true,
    raw: call.parameter('raw', parseBoolean) ?? false,
    ...filterOption(call),
    ...historyOptions(call),
  };
  const rows = scanBatches(deps, call, options, call.parameter('limit', parseInteger));
  return respondWithRows(rows, { type, isFramed: true });
}

/** Returns the scan options for the flags that a request has set. */
export function inclusiveOptions(start?: boolean, stop?: boolean): ScanOptions {
  return {
    ...(start !== undefined && { startInclusive: start }),
    ...(stop !== undefined && { stopInclusive: stop }),
  };
}

const toRow = ({ limits }: RestDependencies, result: Result): RestRow =>
  toRestRow(cellsWithin(result, limits.responseBytesMax));

async function* getBatch(
  deps: RestDependencies,
  get: () => Promise<Result | null>,
): AsyncGenerator<RestRow[]> {
  const result = await get();
  if (result !== null) yield [toRow(deps, result)];
}

/** `limit` counts results, of which a row has several if the scan has a `batch`. */
async function* scanBatches(
  deps: RestDependencies,
  { name, request }: Call,
  options: ScanOptions,
  limit = Infinity,
): AsyncGenerator<RestRow[]> {
  await using scanner = deps.connection.table(name).scan({
    ...options,
    signal: request.signal,
    ...(limit > 0 && limit < Infinity && { limit }),
    maxResultSizeBytes: FETCH_BYTES,
  });
  for (let left = limit; left > 0;) {
    const results = await scanner.nextBatch(Math.min(left, FETCH_ROWS));
    if (results.length === 0) return;
    left -= results.length;
    yield results.map((result) => toRow(deps, result));
  }
}
