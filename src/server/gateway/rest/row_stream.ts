/**
 * Writes rows as a CellSet piece by piece, so that a response of any size holds one piece at a
 * time. A stateless scan in protobuf is instead a series of frames (HBase: ProtobufStreamingOutput):
 *
 *     size  field
 *        2  length, big-endian
 *        n  CellSet of at most 10 rows
 */
import type { Cell, Result } from '../../../base/model/index.ts';
import { XML, encode, isProtobuf } from './call.ts';
import { RestError } from './exchange.ts';
import type { RestResponse } from './exchange.ts';
import { writeJson } from './formats/json.ts';
import { CELL_SET, ROW } from './formats/messages.ts';
import type { RestCell, RestRow } from './formats/messages.ts';
import { bufferOf } from './formats/scalars.ts';
import { XML_DECLARATION, writeXml } from './formats/xml.ts';

/** Bytes of cells that a scan fetches in one step. */
export const FETCH_BYTES: number = 256 * 1024;
/** Rows that a scan fetches in one step. */
export const FETCH_ROWS = 256;
/** A response up to this size is complete before it is sent, so its errors have a status. */
const PIECE_BYTES = 64 * 1024;
/** A multiple of 3, so that only the last step of a value has padding. */
const BASE64_STEP_BYTES = 48 * 1024;
/** Takes the place of each value while the rest of a large row is written. */
const STAND_IN = Uint8Array.of(0);
/** Its base64 as a value of JSON or XML. Keys and columns are base64 too, so they cannot match. */
const STAND_IN_TEXT = /(?<="\$":"|>)AA==/;
const FRAME_ROWS_MAX = 10;
/** Java clients read the length as a signed number. Only a single cell makes a frame longer. */
const FRAME_BYTES = 0x7fff;
const FRAME_BYTES_MAX = 0xffff;

/** Returns `family:qualifier` of a cell. */
export const columnOf = ({ family, qualifier }: Cell): Buffer =>
  Buffer.concat([Buffer.from(`${family}:`, 'latin1'), qualifier]);

function toRestCell(cell: Cell): RestCell {
  const plain = { column: columnOf(cell), timestamp: cell.ts, $: cell.value };
  return cell.type === 'Put' ? plain : { ...plain, type: cell.type };
}

/** Returns the row of one or more cells. */
export function toRestRow(cells: readonly Cell[]): RestRow {
  return { key: cells[0]!.row, Cell: cells.map(toRestCell) };
}

/** Returns the cells of a result. Throws RestError if they have more than `bytesMax` bytes. */
export function cellsWithin(result: Result, bytesMax: number): Cell[] {
  if (result.packed.length <= bytesMax) return result.cells;
  throw new RestError(
    503,
    `a row has more than ${bytesMax} bytes: name its columns, or scan it with batchsize`,
  );
}

interface RowsOptions {
  /** One of `MESSAGE_TYPES`. */
  readonly type: string;
  readonly headers?: RestResponse['headers'];
  /** The response if there are no rows. Default: an empty CellSet. */
  readonly empty?: RestResponse;
  readonly isFramed?: boolean;
}

/** Reads the first piece of `rows` and returns the response. Throws what `rows` throws until then. */
export async function respondWithRows(
  rows: AsyncIterable<readonly RestRow[]>,
  options: RowsOptions,
): Promise<RestResponse> {
  const state = { rowCount: 0, heldBytes: 0, isComplete: false };
  const rest = pieces(rows, options, state);
  const body = (await rest.next()).value!;
  const response = { status: 200, headers: { ...options.headers, 'Content-Type': options.type } };
  if (!state.isComplete) return { ...response, body, rest, heldBytes: () => state.heldBytes };
  return state.rowCount === 0 && options.empty ? options.empty : { ...response, body };
}

async function* pieces(
  batches: AsyncIterable<readonly RestRow[]>,
  { type, isFramed = false }: RowsOptions,
  state: { rowCount: number; heldBytes: number; isComplete: boolean },
): AsyncGenerator<Uint8Array, void> {
  const [head, separator, tail] = envelopeOf(type);
  let parts: Uint8Array[] = [Buffer.from(head)];
  let size = 0;
  for await (const rows of batches) {
    if (rows.length === 0) continue;
    state.heldBytes = rows.reduce((sum, row) => sum + valueBytesOf(row), 0);
    const prefix = state.rowCount === 0 ? '' : separator;
    state.rowCount += rows.length;
    for (const part of isFramed && isProtobuf(type)
      ? [frames(type, rows)]
      : encodeInParts(type, rows, prefix)) {
      parts.push(part);
      size += part.length;
      if (size < PIECE_BYTES) continue;
      yield Buffer.concat(parts);
      [parts, size] = [[], 0];
    }
  }
  state.isComplete = true;
  yield Buffer.concat([...parts, Buffer.from(tail)]);
}

const valueBytesOf = ({ Cell: cells }: RestRow): number =>
  cells.reduce((sum, cell) => sum + (cell.$?.length ?? 0), 0);

/** Yields the encoded rows. As text they follow `prefix`, and no large row is in the heap as a whole. */
function* encodeInParts(
  type: string,
  rows: readonly RestRow[],
  prefix: string,
): Generator<Uint8Array> {
  if (isProtobuf(type)) {
    for (const row of rows) yield encodeRows(type, [row]);
    return;
  }
  const [, separator] = envelopeOf(type);
  let text = prefix;
  for (const [index, row] of rows.entries()) {
    if (index > 0) text += separator;
    for (const part of textsOf(type, row)) {
      text += part;
      if (text.length < PIECE_BYTES) continue;
      yield Buffer.from(text);
      text = '';
    }
  }
  yield Buffer.from(text);
}

/** Yields the JSON or XML of a row, and that of a large one in short parts. */
function* textsOf(type: string, row: RestRow): Generator<string, void, void> {
  const write = type === XML ? writeXml : writeJson;
  if (valueBytesOf(row) <= PIECE_BYTES) return yield write(ROW, { ...row });
  const values = row.Cell.flatMap(({ $: value }) => (value?.length ? [bufferOf(value)] : []));
  const Cell = row.Cell.map((cell) => (cell.$?.length ? { ...cell, $: STAND_IN } : cell));
  const around = write(ROW, { ...row, Cell }).split(STAND_IN_TEXT);
  for (const [index, value] of values.entries()) {
    yield around[index]!;
    for (let at = 0; at < value.length; at += BASE64_STEP_BYTES)
      yield value.toString('base64', at, at + BASE64_STEP_BYTES);
  }
  yield around.at(-1)!;
}

/** In protobuf, CellSets that follow each other are one. */
function envelopeOf(type: string): readonly [head: string, separator: string, tail: string] {
  if (isProtobuf(type)) return ['', '', ''];
  return type === XML ? [`${XML_DECLARATION}<CellSet>`, '', '</CellSet>'] : ['{"Row":[', ',', ']}'];
}

const encodeRows = (type: string, Row: readonly RestRow[]): Uint8Array =>
  encode(type, CELL_SET, { Row });

function frames(type: string, rows: readonly RestRow[]): Uint8Array {
  const out: Uint8Array[] = [];
  let frame = { header: Buffer.alloc(2), size: 0, rowCount: FRAME_ROWS_MAX };
  for (const part of rows.flatMap((row) => splitRow(type, row))) {
    if (frame.rowCount === FRAME_ROWS_MAX || frame.size + part.length > FRAME_BYTES) {
      frame = { header: Buffer.alloc(2), size: 0, rowCount: 0 };
      out.push(frame.header);
    }
    frame.rowCount++;
    frame.header.writeUInt16BE((frame.size += part.length));
    out.push(part);
  }
  return Buffer.concat(out);
}

/** Returns the encoded row in parts that each fit a frame. HBase lets the length overflow. */
function splitRow(type: string, row: RestRow): Uint8Array[] {
  const whole = encodeRows(type, [row]);
  const half = row.Cell.length >> 1;
  if (whole.length <= (half === 0 ? FRAME_BYTES_MAX : FRAME_BYTES)) return [whole];
  if (half === 0) {
    throw new RestError(
      406,
      `a cell of ${whole.length} bytes does not fit a frame of a protobuf scan: use a scanner, JSON or XML`,
    );
  }
  const halves = [row.Cell.slice(0, half), row.Cell.slice(half)];
  return halves.flatMap((Cell) => splitRow(type, { ...row, Cell }));
}
