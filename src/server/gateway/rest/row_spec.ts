/**
 * The rows, columns and timestamps that a path or a query names. HBase: RowSpec.
 *
 *     row | start,end | prefix*  [ /column,… [ /timestamp | /min,max ] ]
 */
import { LATEST, equalBytes } from '../../../base/cell/index.ts';
import { parseFilter } from '../../../base/filter/index.ts';
import { TIME_FORMS, parseTime } from '../../../base/model/index.ts';
import type {
  AsOf,
  FilterSpec,
  ReadOptions,
  ScanOptions,
  TimeRange,
} from '../../../base/model/index.ts';
import { percentDecode } from './call.ts';
import type { Call } from './call.ts';
import { bufferOf, mustBe, parseBase64, parseInteger, parseLong } from './formats/scalars.ts';

export interface RowSpec {
  /** The row, or the start or prefix of `range`. */
  readonly row: Uint8Array;
  /** Null for a single row. */
  readonly range: ScanOptions | null;
  /** `family` or `family:qualifier`, distinct and in byte order. */
  readonly columns: readonly Uint8Array[];
  /** `max` is exclusive in a read, and inclusive in a delete. */
  readonly min: bigint;
  readonly max: bigint;
}

const COLON = 0x3a;
const STAR = 0x2a;
const KEY_ENCODINGS = /^b(?:ase)?64(?:url|basic)?$/;

/** Parses a percent-encoded row specification. Throws IllegalArgumentException, RestError. */
export function parseRowSpec(call: Call, path: string): RowSpec {
  const encoding = call.header('encoding') ?? call.parameter('e', String);
  if (encoding !== undefined && !KEY_ENCODINGS.test(encoding)) {
    throw mustBe('the key encoding', 'b64 or b64basic', encoding);
  }
  const decode = (text: string): Buffer => percentDecode(text, encoding !== undefined);
  const key = (bytes: Buffer): Uint8Array =>
    encoding === undefined ? bytes : parseBase64(bytes.toString(), 'an encoded key');

  const [rows = '', columns = '', times = ''] = path.replace(/^\/+/, '').split('/');
  const [first, ...others] = rows.split(',');
  const start = decode(first!);
  const isGlob = start.at(-1) === STAR;
  if (isGlob && others.length > 0) throw mustBe('a start row', 'without a final *', rows);
  const row = key(isGlob ? start.subarray(0, -1) : start);
  const range = others.length > 0 ? rowRange(row, key(decode(others.join()))) : null;
  const named = columns.split(',').filter((column) => column !== '');
  const stamps = times === '' ? [] : decode(times).toString().split(',');
  if (stamps.length > 2) throw mustBe('a time range', 'min,max', times);
  const [max = LATEST, min = 0n] = stamps.map((ts) => parseLong(ts, 'a timestamp')).reverse();
  return {
    row,
    range: isGlob ? { prefix: row } : range,
    columns: named
      .map((column) => key(decode(column)))
      .sort((a, b) => Buffer.compare(a, b))
      .filter((column, i, all) => i === 0 || !equalBytes(column, all[i - 1]!)),
    min,
    max,
  };
}

/** Returns scan bounds. Equal bounds name that one row. HBase: Scan#setStopRow. */
export function rowRange(start: Uint8Array, stop: Uint8Array): ScanOptions {
  return { start, stop, stopInclusive: start.length > 0 && equalBytes(start, stop) };
}

/** Splits a column at its first colon; without one the qualifier is null. */
export function parseColumn(column: Uint8Array): { family: string; qualifier: Uint8Array | null } {
  const colon = column.indexOf(COLON);
  const family = bufferOf(column).toString('latin1', 0, colon < 0 ? column.length : colon);
  return { family, qualifier: colon < 0 ? null : column.subarray(colon + 1) };
}

export interface Selection {
  readonly families?: readonly string[];
  readonly columns?: readonly (readonly [string, Uint8Array])[];
}

/** Returns the whole families and the single columns among `names`. */
export function selectColumns(names: readonly Uint8Array[]): Selection {
  const families: string[] = [];
  const columns: [string, Uint8Array][] = [];
  for (const { family, qualifier } of names.map(parseColumn)) {
    if (qualifier === null) families.push(family);
    else columns.push([family, qualifier]);
  }
  return { ...(families.length > 0 && { families }), ...(columns.length > 0 && { columns }) };
}

/** Returns the options of a read of `spec`. Throws IllegalArgumentException, RestError. */
export function readOptions(call: Call, spec: RowSpec): ReadOptions {
  return {
    ...selectColumns(spec.columns),
    timeRange: { min: spec.min, max: spec.max },
    versions: call.parameter('v', parseInteger) ?? 1,
    cacheBlocks: call.parameters('nocache').length === 0,
    ...historyOptions(call),
  };
}

/** Returns the options of the parameters `asof` and `familytime`, which HBase's gateway lacks. */
export function historyOptions(call: Call): ReadOptions {
  const asOf = call.parameter('asof', (text, what) => parseAsOf(text, what, call.startMs));
  const ranges = call.parameters('familytime').map((value) => parseFamilyTime(value.toString()));
  return {
    ...(asOf !== undefined && { asOf }),
    ...(ranges.length > 0 && { familyTimeRanges: Object.fromEntries(ranges) }),
  };
}

function parseAsOf(text: string, what: string, nowMs: number): AsOf {
  const time = parseTime(text, nowMs, 'utc');
  if (time === null) throw mustBe(what, TIME_FORMS, text);
  return time;
}

function parseFamilyTime(text: string): [string, TimeRange] {
  const what = 'the parameter familytime';
  const [, family, min, max] = /^([^:]+):(\d+),(\d+)$/.exec(text) ?? [];
  if (family === undefined) throw mustBe(what, 'family:min,max', text);
  return [family, { min: parseLong(min, what), max: parseLong(max, what) }];
}

/** Returns the filter of `filter_b64` or `filter`, which are in HBase's filter language. */
export function filterOption(call: Call): { filter?: FilterSpec } {
  const text = call.parameter('filter_b64', parseBase64) ?? call.parameters('filter')[0];
  return text === undefined || text.length === 0 ? {} : { filter: parseFilter(text) };
}
