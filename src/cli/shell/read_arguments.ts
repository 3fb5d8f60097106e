/** Turns the arguments of `get`, `scan` and `count` into options, as HBase's `table.rb` does. */
import { compareBytes } from '../../base/cell/index.ts';
import { IllegalArgumentException } from '../../base/model/index.ts';
import type { Column, ReadOptions, ScanOptions, TimeRange } from '../../base/model/index.ts';
import { FilterPart, isHash, isList, rubyString, textOf } from './ruby/index.ts';
import type { ShellHash, ShellValue } from './ruby/index.ts';
import { integerArgument, requireOptionNames, type ShellArguments } from './session.ts';

type Writable<T> = { -readonly [K in keyof T]: T[K] };

/** Options that only tune how HBase fetches. They are checked and change no result here. */
const HINTS: Readonly<Record<string, readonly string[]>> = {
  CONSISTENCY: ['STRONG', 'TIMELINE'],
  READ_TYPE: ['DEFAULT', 'STREAM', 'PREAD'],
};
const GET_NAMES = [
  'COLUMN',
  'COLUMNS',
  'TIMESTAMP',
  'TIMERANGE',
  'VERSIONS',
  'CACHE_BLOCKS',
  'ISOLATION_LEVEL',
  'FILTER',
  'FORMATTER',
  'FORMATTER_CLASS',
  'MAXLENGTH',
  'ATTRIBUTES',
  'CONSISTENCY',
];

/** Every option of `scan`, which includes those of `get`. */
export const SCAN_NAMES: readonly string[] = [
  ...GET_NAMES,
  'STARTROW',
  'STOPROW',
  'ENDROW',
  'ROWPREFIXFILTER',
  'LIMIT',
  'REVERSED',
  'RAW',
  'BATCH',
  'MAX_RESULT_SIZE',
  'READ_TYPE',
  'CACHE',
  'INTERVAL',
];

/** A column as the shell names it: `f`, `f:q`, or `f:q:toInt`. */
interface ShellColumn {
  readonly family: string;
  /** Null for the whole family. */
  readonly qualifier: Uint8Array | null;
  /** The formatter after the qualifier, such as `toInt` or `c(Class).toInt`. */
  readonly formatter: string | null;
}

/**
 * Parses a column. HBase takes everything after a second colon for a formatter, and so cannot
 * name a qualifier with a colon. Here only a suffix that looks like a formatter is one.
 */
export function parseShellColumn(value: ShellValue): ShellColumn {
  if (value === null || isHash(value) || isList(value)) {
    throw new IllegalArgumentException("a column must be a string such as 'f:q'");
  }
  const text = Buffer.from(rubyString(value)).toString('latin1');
  const [, family = '', qualifier, formatter = null] =
    /^([^:]*)(?::(.*?)(?::(to[A-Z]\w*|c\(.+\)\.\w+))?)?$/s.exec(text) ?? [];
  return {
    family,
    qualifier: qualifier === undefined ? null : Buffer.from(qualifier, 'latin1'),
    formatter,
  };
}

/** Parses one column or a list of them; nil is none. */
export function parseShellColumns(value: ShellValue | undefined): ShellColumn[] {
  if (value === undefined || value === null) return [];
  return isList(value) ? value.flatMap(parseShellColumns) : [parseShellColumn(value)];
}

/** What a read fetches, and the options that say how it is shown. */
export interface ShellRead<T> {
  readonly options: T;
  readonly columns: readonly ShellColumn[];
  readonly hash: ShellHash;
}

/** Parses the arguments of `get` after the row: columns, a hash, or both. */
export function parseGet(args: ShellArguments): ShellRead<ReadOptions> {
  const hash = new Map(args.filter(isHash).flatMap((one) => [...one]));
  requireOptionNames(hash, GET_NAMES, 'get');
  const named = args.filter((one) => !isHash(one));
  const columns = parseShellColumns(
    named.length > 0 ? named : (hash.get('COLUMN') ?? hash.get('COLUMNS')),
  );
  const versions = versionsOf(hash);
  const options = readOptions(hash, columns);
  return { options: versions === undefined ? options : { ...options, versions }, columns, hash };
}

/** Parses the hash of `scan` or `count`. A limit that is 0 or negative means no limit. */
export function parseScan(hash: ShellHash, command: string): ShellRead<ScanOptions> {
  requireOptionNames(hash, SCAN_NAMES, command);
  const columns = parseShellColumns(hash.get('COLUMNS') ?? hash.get('COLUMN'));
  const options: Writable<ScanOptions> = { ...readOptions(hash, columns), ...rowRange(hash) };
  const limits = [
    ['versions', versionsOf(hash)],
    ['limit', numberOf(hash, 'LIMIT')],
    ['batch', numberOf(hash, 'BATCH')],
    ['maxResultSizeBytes', numberOf(hash, 'MAX_RESULT_SIZE')],
  ] as const;
  for (const [name, limit] of limits) if (limit !== undefined && limit > 0) options[name] = limit;
  if (flagOf(hash, 'REVERSED') === true) options.reversed = true;
  if (flagOf(hash, 'RAW') === true) options.raw = true;
  return { options, columns, hash };
}

function rowRange(hash: ShellHash): ScanOptions {
  const rowOf = (name: string): Uint8Array | null => {
    const value = hash.get(name) ?? null;
    return value === null ? null : Buffer.from(rubyString(value));
  };
  // As Scan#setRowPrefixFilter, a prefix replaces both bounds.
  const prefix = rowOf('ROWPREFIXFILTER');
  if (prefix !== null) return prefix.length === 0 ? {} : { prefix };
  const start = rowOf('STARTROW') ?? new Uint8Array(0);
  const stop = rowOf('STOPROW') ?? rowOf('ENDROW') ?? new Uint8Array(0);
  // As Scan(startRow, stopRow), equal bounds read that one row.
  return { start, stop, stopInclusive: start.length > 0 && compareBytes(start, stop) === 0 };
}

function readOptions(hash: ShellHash, columns: readonly ShellColumn[]): ReadOptions {
  for (const [name, choices] of Object.entries(HINTS)) {
    const choice = hash.get(name) ?? null;
    if (choice === null || choices.includes(textOf(choice))) continue;
    throw new IllegalArgumentException(`${name} must be one of ${choices.join(', ')}`);
  }
  const options: Writable<ReadOptions> = {};
  if (columns.length > 0) options.columns = selectColumns(columns);
  const range = hash.get('TIMERANGE') ?? null;
  const ts = integerArgument(hash.get('TIMESTAMP'), 'TIMESTAMP');
  if (range !== null) options.timeRange = timeRangeOf(range);
  else if (ts !== undefined) options.ts = ts;
  const cacheBlocks = flagOf(hash, 'CACHE_BLOCKS');
  if (cacheBlocks !== undefined) options.cacheBlocks = cacheBlocks;
  const isolation = hash.get('ISOLATION_LEVEL') ?? null;
  if (isolation !== null) {
    options.isolation = textOf(isolation) as NonNullable<ReadOptions['isolation']>;
  }
  const filter = hash.get('FILTER') ?? null;
  if (filter !== null) {
    options.filter = filter instanceof FilterPart ? filter.text : rubyString(filter);
  }
  return options;
}

/** As Get#addFamily and Get#addColumn: of a family and its columns, the later one counts. */
function selectColumns(columns: readonly ShellColumn[]): Column[] {
  const families = new Map<string, Uint8Array[]>();
  for (const { family, qualifier } of columns) {
    families.set(family, qualifier === null ? [] : [...(families.get(family) ?? []), qualifier]);
  }
  return [...families].flatMap(([family, qualifiers]): Column[] =>
    qualifiers.length === 0 ? [family] : qualifiers.map((qualifier) => [family, qualifier]),
  );
}

function timeRangeOf(value: ShellValue): TimeRange {
  const [min, max] = isList(value) ? value.map((one) => integerArgument(one, 'TIMERANGE')) : [];
  if (min === undefined || max === undefined) {
    throw new IllegalArgumentException('TIMERANGE must be a list of two integers [MIN, MAX]');
  }
  return { min, max };
}

const versionsOf = (hash: ShellHash): number | undefined =>
  hash.get('VERSIONS') === 'ALL' ? Infinity : numberOf(hash, 'VERSIONS');

/** Returns an integer option; undefined if it is absent. Throws IllegalArgumentException. */
export function numberOf(hash: ShellHash, name: string): number | undefined {
  const number = integerArgument(hash.get(name), name);
  return number === undefined ? undefined : Number(number);
}

function flagOf(hash: ShellHash, name: string): boolean | undefined {
  const value = hash.get(name) ?? undefined;
  if (value === undefined || typeof value === 'boolean') return value;
  if (value === 'true' || value === 'false') return value === 'true';
  throw new IllegalArgumentException(`${name} must be true or false`);
}
