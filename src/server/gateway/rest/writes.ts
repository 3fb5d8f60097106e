/** Puts, deletes, conditional writes, increments and appends. HBase: RowResource. */
import { LATEST, NO_BYTES, equalBytes } from '../../../base/cell/index.ts';
import type { CellInput, Mutation, PortableTable } from '../../../base/model/index.ts';
import { BINARY, MESSAGE_TYPES, encode } from './call.ts';
import type { Call } from './call.ts';
import type { RestDependencies } from './dependencies.ts';
import { OK, RestError } from './exchange.ts';
import type { RestResponse } from './exchange.ts';
import { CELL_SET } from './formats/messages.ts';
import type { RestRow } from './formats/messages.ts';
import { bufferOf, mustBe, parseBoolean, parseLong } from './formats/scalars.ts';
import { parseColumn, parseRowSpec, selectColumns } from './row_spec.ts';
import type { RowSpec } from './row_spec.ts';
import { toRestRow } from './row_stream.ts';

const NOT_MODIFIED: RestResponse = { status: 304, headers: { 'Content-Type': 'text/plain' } };

/** A cell of a request, with the defaults filled in. */
interface GivenCell {
  readonly column: Uint8Array;
  readonly value: Uint8Array;
  readonly ts: bigint;
}

interface GivenRow {
  readonly row: Uint8Array;
  readonly cells: readonly GivenCell[];
}

const checkOf = (call: Call): string => call.parameter('check', String)?.toLowerCase() ?? '';

/** `PUT` or `POST /table/row`: a put or, by the parameter `check`, another write. */
export async function write({ connection }: RestDependencies, call: Call): Promise<RestResponse> {
  const table = connection.table(call.name);
  const spec = parseRowSpec(call, call.tail);
  const check = checkOf(call);
  if (check === '' && call.bodyType === BINARY) return putRaw(table, call, spec);
  if (!['', 'put', 'delete', 'append', 'increment'].includes(check)) {
    throw mustBe('the parameter check', 'put, delete, append or increment', check);
  }
  const { Row: rows } = await call.read(CELL_SET);
  if (check === '') return putRows(table, call, spec, rows);
  if (rows.length !== 1) throw mustBe(`the number of rows of check=${check}`, '1', rows.length);
  const row = withDefaults(rows[0]!, spec);
  if (check === 'put') return checkAndPut(table, row);
  if (check === 'delete') return checkAndDelete(table, row);
  return change(table, call, check === 'append', row);
}

/** `DELETE /table/row/columns/timestamp`: all versions up to and including the timestamp. */
export async function remove(deps: RestDependencies, call: Call): Promise<RestResponse> {
  // HBase ignores the condition, the end row and a time range, and deletes what was not meant.
  const check = checkOf(call);
  if (check === 'delete') return write(deps, call);
  if (check !== '') throw mustBe('the parameter check of a DELETE', 'delete', check);
  const { row, range, columns, min, max } = parseRowSpec(call, call.tail);
  if (range !== null) {
    throw new RestError(400, 'a delete takes one row: encode a comma as %2C, or the key as base64');
  }
  if (min !== 0n) throw new RestError(400, 'a delete takes one timestamp, not a time range');
  await deps.connection.table(call.name).delete(row, { ...selectColumns(columns), ...at(max) });
  return OK;
}

/** Clients send the largest timestamp for "none". */
const at = (ts: bigint): { ts?: bigint } => (ts === LATEST ? {} : { ts });

/** A row without a key is the path's; cells without a column take the path's in turn. */
function withDefaults({ key, Cell }: RestRow, spec: RowSpec): GivenRow {
  let next = 0;
  const cells = Cell.map(({ column = spec.columns[next++], timestamp = LATEST, $, type }) => {
    if (column === undefined) throw new RestError(400, 'a cell has no column, nor has the path');
    if (type !== undefined) throw new RestError(400, `a ${type} marker cannot be written`);
    return { column, value: $ ?? NO_BYTES, ts: timestamp };
  });
  if (cells.length === 0) throw new RestError(400, 'a row has no cells');
  return { row: key ?? spec.row, cells };
}

function columnOf({ column }: GivenCell): { family: string; qualifier: Uint8Array } {
  const { family, qualifier } = parseColumn(column);
  if (qualifier === null) throw mustBe('a column', 'family:qualifier', family);
  return { family, qualifier };
}

const toCellInput = (cell: GivenCell): CellInput => ({
  ...columnOf(cell),
  value: cell.value,
  ...at(cell.ts),
});

/** Headers override the path. */
async function putRaw(table: PortableTable, call: Call, spec: RowSpec): Promise<RestResponse> {
  const [row, column, ts] = ['x-row', 'x-column', 'x-timestamp'].map((name) => call.header(name));
  const cell = {
    ...(column !== undefined && { column: Buffer.from(column, 'latin1') }),
    timestamp: ts === undefined ? spec.max : parseLong(ts, 'X-Timestamp'),
    $: await call.request.readBody(),
  };
  const key = row === undefined ? spec.row : Buffer.from(row, 'latin1');
  return putRows(table, call, spec, [{ key, Cell: [cell] }]);
}

/** Each row is atomic. A malformed row stops all; after a refusal of the store, others may stay. */
async function putRows(
  table: PortableTable,
  call: Call,
  spec: RowSpec,
  rows: readonly RestRow[],
): Promise<RestResponse> {
  const puts: { put: Uint8Array; values: CellInput[] }[] = [];
  await call.inSlices(rows, (slice) => {
    for (const { row, cells } of slice.map((one) => withDefaults(one, spec))) {
      puts.push({ put: row, values: cells.map(toCellInput) });
    }
  });
  await call.inSlices(puts, async (slice) => {
    if (slice.length === 1) await table.put(slice[0]!.put, slice[0]!.values);
    else await table.batch(slice);
  });
  return OK;
}

/** The last cell is the condition. Its column must be among those that are put. */
function checkAndPut(table: PortableTable, { row, cells }: GivenRow): Promise<RestResponse> {
  const [puts, expected] = [cells.slice(0, -1), cells.at(-1)!];
  if (!puts.some(({ column }) => equalBytes(column, expected.column))) {
    throw new RestError(400, 'check=put needs the cells to put, then one of their columns again');
  }
  return checkAndMutate(table, row, expected, [{ put: row, values: puts.map(toCellInput) }]);
}

/**
 * The last cell is the condition. The others name the versions or families to delete; without
 * others, all versions of the condition's column are deleted.
 */
function checkAndDelete(table: PortableTable, { row, cells }: GivenRow): Promise<RestResponse> {
  const expected = cells.at(-1)!;
  if (cells.length === 1) {
    const spec = selectColumns([expected.column]);
    return checkAndMutate(table, row, expected, [{ delete: row, spec }]);
  }
  const byTimestamp = new Map<bigint, Uint8Array[]>();
  for (const { ts, column } of cells.slice(0, -1)) byTimestamp.getOrInsert(ts, []).push(column);
  const deletes = [...byTimestamp].map(([ts, names]): Mutation => {
    const { families = [], columns: versions = [] } = selectColumns(names);
    return { delete: row, spec: { families, versions, ...at(ts) } };
  });
  return checkAndMutate(table, row, expected, deletes);
}

/** An empty expected value asks for a column that is absent or empty. */
async function checkAndMutate(
  table: PortableTable,
  row: Uint8Array,
  expected: GivenCell,
  mutations: readonly Mutation[],
): Promise<RestResponse> {
  const { family, qualifier } = columnOf(expected);
  const value = expected.value.length === 0 ? null : expected.value;
  const condition = { column: [family, qualifier] as const, value };
  const { processed } = await table.checkAndMutate(row, condition, mutations);
  return processed ? OK : NOT_MODIFIED;
}

/** Appends or increments; an amount is decimal text. With `rr=true` the new cells are returned. */
async function change(
  table: PortableTable,
  call: Call,
  isAppend: boolean,
  { row, cells }: GivenRow,
): Promise<RestResponse> {
  const returnResults = call.parameter('rr', parseBoolean) ?? false;
  // A refusal must come before the write.
  const type = returnResults ? call.accept([call.bodyType, ...MESSAGE_TYPES]) : null;
  const amount = ({ value }: GivenCell): bigint =>
    parseLong(bufferOf(value).toString('latin1', 0, 100), 'an amount');
  const { result } = await (isAppend
    ? table.append(
        row,
        cells.map((cell) => ({ ...columnOf(cell), value: cell.value })),
        { returnResults },
      )
    : table.increment(
        row,
        cells.map((cell) => ({ ...columnOf(cell), amount: amount(cell) })),
        { returnResults },
      ));
  if (type === null) return OK;
  if (result === null) return NOT_MODIFIED;
  const body = encode(type, CELL_SET, { Row: [toRestRow(result.cells)] });
  return { status: 200, headers: { 'Content-Type': type }, body };
}
