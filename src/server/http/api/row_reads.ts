/** The routes that read rows as JSON: a page of a scan, one row, and the explanation of either. */
import { isUtf8 } from 'node:buffer';
import type { FastifyRequest } from 'fastify';
import { UntypedIndex, findRecord, readExpiryRule, unpackToJson } from '../../../records/index.ts';
import { rowBytesOf } from '../../memory/index.ts';
import { isBytes } from '../../../io/index.ts';
import {
  columnName,
  deadlineText,
  fieldTypeIn,
  readSavedTypes,
  fromInstant,
} from '../../../base/model/index.ts';
import type { AsOf, Cell, Result, SavedTypes, TypesHolder } from '../../../base/model/index.ts';
import { byteTextOf, keyTextOf, rowOf } from './byte_text.ts';
import type { ByteText } from './byte_text.ts';
import type { ApiDependencies } from './dependencies.ts';
import { TEXT_STEP_BYTES, lazyList } from './lazy_json.ts';
import type { LazyJson, WithLazy } from './lazy_json.ts';
import { addJsonRead } from './read_responses.ts';
import type { JsonRead } from './read_responses.ts';
import { limitOf, readOptionsOf, scanOptionsOf } from './read_options.ts';
import { badRequest, flagOf, numberOf, tableNameOf, textOf } from './request.ts';
import type { Parameters } from './request.ts';
import type { Router } from '../router.ts';
import type { CellJson, RowJson, RowsJson } from './shapes.ts';
import { closeSignalOf } from '../../net/close_signal.ts';

/** A page ends with the row that reaches this many stored bytes. */
const PAGE_BYTES: number = 8 * 1024 * 1024;

export function addRowReadRoutes(router: Router, deps: ApiDependencies): void {
  const { connection, env } = deps;
  const readFormat = async (query: Parameters, request: FastifyRequest): Promise<RowFormat> =>
    formatOf(query, await connection.admin.describeTable(tableNameOf(request)));
  addJsonRead(router, deps, 'GET /api/tables/:table/rows', async (_, query, request) => {
    const read = (textOf(query, 'index') ?? '') === '' ? readPage : readIndexPage;
    return read(deps, query, request, await readFormat(query, request));
  });
  addJsonRead(router, deps, 'GET /api/tables/:table/row', async (_, query, request) => {
    const format = await readFormat(query, request);
    const row = rowOf(query, format.saved.key);
    const result = await connection
      .table(tableNameOf(request))
      .get(row, readOptionsOf(query, env.clock.nowMs(), format.saved));
    return { members: rowJson(row, result, format), rowBytes: rowBytesOf(result) };
  });
  router.addJson('GET /api/tables/:table/explain', async (query, request) => {
    const [{ saved }, nowMs] = [await readFormat(query, request), env.clock.nowMs()];
    const target =
      query['row'] === undefined
        ? { scan: { ...scanOptionsOf(query, nowMs, saved), signal: signalOf(request) } }
        : { get: rowOf(query, saved.key), options: readOptionsOf(query, nowMs, saved) };
    const explanation = await connection.table(tableNameOf(request)).explain(target);
    return { explanation: plainJson(explanation, byteTextOf(query)) };
  });
}

const signalOf = ({ socket }: FastifyRequest): AbortSignal =>
  closeSignalOf(socket, () => badRequest('the client has left'));

async function readPage(
  { connection, env }: ApiDependencies,
  query: Parameters,
  request: FastifyRequest,
  format: RowFormat,
): Promise<JsonRead<LazyPage>> {
  const options = scanOptionsOf(query, env.clock.nowMs(), format.saved);
  const startMs = env.clock.monotonicMs();
  // One more row shows whether a page follows. With a filter, finding it may take the whole table.
  const limit = options.limit + (options.filter === undefined ? 1 : 0);
  const scanner = connection
    .table(tableNameOf(request))
    .scan({ ...options, limit, signal: signalOf(request) });
  const results: Result[] = [];
  let bytes = 0;
  for await (const result of scanner) {
    results.push(result);
    bytes += result.packed.length;
    if (bytes >= PAGE_BYTES) break;
  }
  const rows = results.slice(0, options.limit);
  const mayGoOn = results.length === limit || bytes >= PAGE_BYTES;
  const members = {
    rows: listJson(rows, bytes, (result) => rowJson(result.row, result, format)),
    ...(mayGoOn ? { next_after: format.keys.write(rows.at(-1)!.row) } : {}),
    ...asOfJson(options.asOf),
    elapsed_ms: env.clock.monotonicMs() - startMs,
  };
  return { members, rowBytes: bytes };
}

/** Returns a page in the order of an index. The bounds are its values, and `after` is a cursor. */
async function readIndexPage(
  { connection, env }: ApiDependencies,
  query: Parameters,
  request: FastifyRequest,
  format: RowFormat,
): Promise<JsonRead<LazyPage>> {
  const [name, prefix, lower, upper, cursor] = ['index', 'prefix', 'start', 'stop', 'after'].map(
    (one) => textOf(query, one),
  );
  const { columns, families, ...read } = readOptionsOf(query, env.clock.nowMs(), format.saved);
  if (columns !== undefined || families !== undefined)
    throw badRequest('a read through an index returns whole rows, so it takes no column');
  const range = flagOf(query, 'reversed')
    ? { reversed: true, start: upper, startInclusive: false, stop: lower, stopInclusive: true }
    : { start: lower, stop: upper };
  const startMs = env.clock.monotonicMs();
  const index = await UntypedIndex.open(connection, tableNameOf(request), name!);
  const bounds = {
    ...range,
    ...(prefix !== undefined && { prefix }),
    cursor,
    limit: limitOf(query),
  };
  const options = { ...read, ...bounds, signal: signalOf(request) };
  const { records, next } = await index.page(options, PAGE_BYTES);
  const members = {
    rows: listJson(records, rowBytesOf(records), (result) => rowJson(result.row, result, format)),
    ...(next === null ? {} : { next_after: next }),
    ...asOfJson(read.asOf),
    elapsed_ms: env.clock.monotonicMs() - startMs,
  };
  return { members, rowBytes: rowBytesOf(records) };
}

function asOfJson(asOf: AsOf | undefined): { as_of?: string } {
  if (asOf === undefined || asOf === 'now') return {};
  return { as_of: typeof asOf === 'bigint' ? String(asOf) : fromInstant(asOf).toISOString() };
}

interface RowFormat {
  readonly text: ByteText;
  readonly keys: ByteText;
  readonly saved: SavedTypes;
  readonly isTyped: boolean;
  readonly table: TypesHolder;
  readonly cellsMax: number;
  readonly valueBytesMax: number;
}

function formatOf(query: Parameters, table: TypesHolder): RowFormat {
  const saved = readSavedTypes(table);
  return {
    text: byteTextOf(query),
    keys: keyTextOf(query, saved.key),
    saved,
    isTyped: flagOf(query, 'typed'),
    table,
    cellsMax: numberOf(query, 'max_cells') ?? Infinity,
    valueBytesMax: numberOf(query, 'max_value_bytes') ?? Infinity,
  };
}

/** Returns the converted items, lazily unless they are too short to have a lazy value. */
const listJson = <T, Json extends object>(
  items: readonly T[],
  storedBytes: number,
  convert: (item: T) => Json,
): Json[] | LazyJson =>
  storedBytes <= TEXT_STEP_BYTES ? items.map(convert) : lazyList(items, convert);

type LazyPage = WithLazy<Omit<RowsJson, 'rows'> & { rows: LazyRow[] }>;
type LazyRow = WithLazy<Omit<RowJson, 'cells'> & { cells: WithLazy<CellJson>[] }>;

function rowJson(row: Uint8Array, result: Result | null, format: RowFormat): LazyRow {
  const { keys, cellsMax } = format;
  const cells = result?.cells ?? [];
  const expiry = format.isTyped ? readExpiryRule(format.table) : null;
  const record = expiry && findRecord(expiry, cells);
  const shown = cells.slice(0, cellsMax);
  return {
    row: keys.write(row),
    cells: listJson(shown, rowBytesOf(result), (cell) => cellJson(cell, format)),
    ...(cells.length > cellsMax ? { more_cells: cells.length - cellsMax } : {}),
    ...(record?.cells.length ? { deadline: deadlineText(record.deadlineMs) } : {}),
  };
}

function cellJson(cell: Cell, format: RowFormat): WithLazy<CellJson> {
  const { family, qualifier, ts, tso, value } = cell;
  const { text, valueBytesMax, saved, isTyped } = format;
  const isCut = value.length > valueBytesMax;
  const isPacked = isTyped && fieldTypeIn(saved, columnName(family, qualifier)) === 'msgpack';
  const json = isPacked ? unpackToJson(value) : null;
  return {
    family,
    qualifier: text.write(qualifier),
    ts: String(ts),
    tso: String(tso),
    value: text.writeLazily(isCut ? cut(value, valueBytesMax) : value),
    ...(isCut ? { size: value.length } : {}),
    ...(json !== null && { json: isCut ? json.slice(0, valueBytesMax) : json }),
  };
}

/**
 * Returns at most `length` bytes. UTF-8 is cut between characters, so that it still shows as text.
 */
function cut(value: Uint8Array, length: number): Uint8Array {
  if (isUtf8(value)) while ((value[length]! & 0xc0) === 0x80) length--;
  return value.subarray(0, length);
}

/** Returns a library result with bigints as decimal text and bytes in the request's encoding. */
function plainJson(value: unknown, text: ByteText): unknown {
  if (typeof value === 'bigint') return String(value);
  if (isBytes(value)) return text.write(value);
  if (Array.isArray(value)) return value.map((item) => plainJson(item, text));
  if (typeof value !== 'object' || value === null) return value;
  return Object.fromEntries(Object.entries(value).map(([key, one]) => [key, plainJson(one, text)]));
}
