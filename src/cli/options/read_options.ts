/** The flags that get, scan and count share, and their conversion to the options of a read. */
import { Option, type Command } from 'commander';
import { fromStringBinary } from '../../base/cell/index.ts';
import type {
  AsOf,
  BoundSides,
  Column,
  KeyRole,
  ReadOptions,
  ScanOptions,
  TimeRange,
} from '../../base/model/index.ts';
import {
  parseAsOf,
  parseColumn,
  parseCount,
  parseInteger,
  parseTimeRange,
  parseVersions,
} from './arguments.ts';
import type { GlobalOptions } from '../runtime/context.ts';

export interface ReadFlags extends GlobalOptions {
  readonly columns?: string[];
  readonly versions?: number;
  readonly ts?: bigint;
  readonly timeRange?: TimeRange;
  readonly asOf?: AsOf;
  readonly filter?: string;
}

export interface ScanFlags extends ReadFlags {
  readonly start?: string;
  readonly startExclusive?: boolean;
  readonly stop?: string;
  readonly stopInclusive?: boolean;
  readonly prefix?: string;
  readonly reversed?: boolean;
  readonly limit?: number;
  readonly raw?: boolean;
}

/** Adds the options of every read. */
export function addReadOptions(command: Command): Command {
  return command
    .option('--versions <N>', 'maximum versions of each column, or ALL', parseVersions)
    .option('--ts <MS>', 'only cells of this timestamp', parseInteger)
    .option('--time-range <MIN,MAX>', 'only timestamps from MIN to before MAX', parseTimeRange)
    .option('--as-of <TIME>', 'as of a TSO or a time: ISO 8601, milliseconds, or -5m', parseAsOf)
    .option('--filter <TEXT>', "a filter in HBase's filter language: PrefixFilter('r1') AND …");
}

/** Adds the options of scan and count. */
export function addScanOptions(command: Command): Command {
  return addReadOptions(command)
    .addOption(
      new Option(
        '--columns <COLUMN,...>',
        'families (fam), columns (fam:qual) or fields',
      ).argParser((text: string, earlier: string[] = []) => [...earlier, ...text.split(',')]),
    )
    .option('--start <ROW>', 'first row')
    .option('--start-exclusive', 'exclude the row of --start')
    .option('--stop <ROW>', 'row to stop before')
    .option('--stop-inclusive', 'include the row of --stop')
    .option('--prefix <BYTES>', 'rows that begin with these bytes, or with these parts of a key')
    .option('--reversed', 'from the last row to the first')
    .option('--limit <N>', 'maximum number of rows', (text: string) => parseCount(text))
    .option('--raw', 'include delete markers and hidden cells');
}

/** Flags as options of a read of these columns. */
export function readOptionsOf(flags: ReadFlags, columns: readonly string[]): ReadOptions {
  const parsed: readonly Column[] = columns.map((column) => parseColumn(column));
  return {
    ...(parsed.length === 0 ? {} : { columns: parsed }),
    ...(flags.versions === undefined ? {} : { versions: flags.versions }),
    ...(flags.ts === undefined ? {} : { ts: flags.ts }),
    ...(flags.timeRange === undefined ? {} : { timeRange: flags.timeRange }),
    ...(flags.asOf === undefined ? {} : { asOf: flags.asOf }),
    ...(flags.filter === undefined ? {} : { filter: fromStringBinary(flags.filter) }),
  };
}

/** Converts the words for the rows and the columns of one table. */
interface TableWords {
  readonly row: (text: string, role: KeyRole, sides: BoundSides) => Uint8Array;
  readonly column: (word: string) => string;
}

/** Returns the flags as options of a scan. */
export function scanOptionsOf(
  flags: ScanFlags,
  { row: parseRow, column }: TableWords,
): ScanOptions {
  const sides = {
    ...(flags.startExclusive === true ? { startInclusive: false } : {}),
    ...(flags.stopInclusive === true ? { stopInclusive: true } : {}),
    ...(flags.reversed === true ? { reversed: true } : {}),
  };
  return {
    ...readOptionsOf(flags, (flags.columns ?? []).map(column)),
    ...sides,
    ...(flags.start === undefined ? {} : { start: parseRow(flags.start, 'start', sides) }),
    ...(flags.stop === undefined ? {} : { stop: parseRow(flags.stop, 'stop', sides) }),
    ...(flags.prefix === undefined ? {} : { prefix: parseRow(flags.prefix, 'prefix', sides) }),
    ...(flags.limit === undefined ? {} : { limit: flags.limit }),
    ...(flags.raw === true ? { raw: true } : {}),
  };
}
