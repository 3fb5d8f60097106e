/**
 * The options of `open` under the names that flags, config files and the environment use:
 * `memstoreBytes` is `memstore_bytes`, `--memstore-bytes` and `CELLAR_MEMSTORE_BYTES`.
 */
import { settingsOf } from '../core/engine/index.ts';
import type { OpenOptions, Settings } from '../core/engine/index.ts';
import { IllegalArgumentException, shown, UNIT_MS, parseDuration } from '../base/model/index.ts';

/** `oracle` holds knobs, a server sets `address` itself, and the other two are objects. */
type NamedOption = Exclude<
  keyof OpenOptions,
  'oracle' | 'address' | 'logger' | 'slowRequestMs' | 'env'
>;

export interface OptionDescription {
  readonly name: string;
  readonly option: NamedOption;
  readonly type: 'bool' | 'int' | 'text';
  /** Empty: a plain number, truth value or text. */
  readonly unit: string;
  /** Null: none, or one that depends on the data or the machine. */
  readonly default: boolean | number | string | null;
  /** Always false: an option is fixed while the store is open. */
  readonly changeable: false;
  /** The store remembers the value for later opens. */
  readonly kept: boolean;
  readonly what: string;
}

export interface OptionValue extends OptionDescription {
  readonly value: OptionDescription['default'];
}

type Row = readonly [type: OptionDescription['type'], unit: string, what: string];

const ROWS: Readonly<Record<NamedOption, Row>> = {
  durability: ['text', '', 'durability of commits that set none'],
  memstoreBytes: ['int', 'bytes', 'memory of all memstores'],
  regionMemstoreBytes: ['int', 'bytes', "memory of one region's memstores"],
  oversizedCommits: ['bool', '', 'admit a commit larger than the memstores, up to 768 MiB'],
  blockCacheBytes: ['int', 'bytes', 'block cache; by default an eighth of the memory, up to 1 GiB'],
  logBytesMax: ['int', 'bytes', 'log size above which the oldest region is flushed'],
  logSegmentBytes: ['int', 'bytes', 'size of a log segment'],
  compactionBytesPerSecond: ['int', 'bytes', 'write rate of compactions; 0: no limit'],
  offPeakHours: ['text', '', 'START-END: local hours in which larger files are compacted'],
  autoCompact: ['bool', '', 'run compactions automatically'],
  closeCompactionMs: ['int', 'ms', 'how long a close waits for compactions'],
  tableDefaults: ['text', '', 'NAME=VALUE,…: settings of hbase-site.xml for all tables'],
  acceptCoprocessors: [
    'bool',
    '',
    'let a table name a coprocessor, which does not run; by default not on a server',
  ],
  historyRetentionMs: ['int', 'ms', 'how long overwritten and deleted cells stay readable'],
  historyBytesMax: [
    'int',
    'bytes',
    'maximum history of a table; by default a tenth of the table, at least 256 MiB',
  ],
  historyFilesMax: ['int', '', 'history files of a family above which small ones are merged'],
  busyTimeoutMs: ['int', 'ms', 'how long a write waits for memory'],
  asyncSyncMs: ['int', 'ms', 'longest time for which a logged commit stays unsynced'],
  blockingSync: ['bool', '', 'let open, close and a single writer block the thread'],
  blockingReads: [
    'bool',
    '',
    'let getSync read the disk; by default if the block cache has its default size',
  ],
  salvage: ['bool', '', 'skip damaged parts of the log instead of refusing to open'],
  tsoFloor: ['text', '', "repair the oracle's state; new TSOs start above this one"],
  mustExist: ['bool', '', 'fail if the folder holds no store'],
};
/** Their defaults depend on the machine or on other options. */
const DERIVED: ReadonlySet<NamedOption> = new Set(['blockCacheBytes', 'blockingReads']);
const KEPT: ReadonlySet<NamedOption> = new Set(['historyRetentionMs', 'historyBytesMax']);

const FACTORS: Readonly<Record<string, Readonly<Record<string, number>>>> = {
  bytes: { k: 2 ** 10, m: 2 ** 20, g: 2 ** 30, t: 2 ** 40 },
  ms: UNIT_MS,
};

/** Every option of `open` that can be written as text. */
export const OPEN_OPTIONS: readonly OptionDescription[] = describeOptions();

function describeOptions(): OptionDescription[] {
  const defaults = settingsOf({});
  return (Object.keys(ROWS) as NamedOption[]).map((option) => {
    const [type, unit, what] = ROWS[option];
    const name = option.replaceAll(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`);
    const kept = KEPT.has(option);
    return {
      name,
      option,
      type,
      unit,
      default: DERIVED.has(option) ? null : plain(defaults[option]),
      changeable: false,
      kept,
      what,
    };
  });
}

function plain(value: Settings[NamedOption]): OptionDescription['default'] {
  if (typeof value === 'bigint') return String(value);
  if (typeof value !== 'object' || value === null) return value;
  if ('start' in value) return `${value.start}-${value.end}`;
  const pairs = Object.entries(value).map((pair) => pair.join('='));
  return pairs.length === 0 ? null : pairs.join(',');
}

/** Returns the options with the values that an open store uses. */
export function optionValues(settings: Settings): OptionValue[] {
  return OPEN_OPTIONS.map((one) => ({ ...one, value: plain(settings[one.option]) }));
}

/** Returns the option with this name, in either spelling. */
export function findOption(name: string): OptionDescription | undefined {
  return OPEN_OPTIONS.find((one) => one.name === name || one.option === name);
}

/**
 * Converts named values, as text or JSON, to options of `open`. Of two spellings the later wins,
 * and other names are ignored. Throws IllegalArgumentException naming the option.
 */
export function parseOptions(values: Iterable<readonly [string, unknown]>): OpenOptions {
  const options: Record<string, unknown> = {};
  for (const [name, given] of values) {
    const found = findOption(name);
    if (found !== undefined) options[found.option] = parseValue(found, given);
  }
  settingsOf(options);
  return options;
}

/** A value that is no text is left for `settingsOf` to check. */
function parseValue({ name, option, type, unit }: OptionDescription, given: unknown): unknown {
  if (typeof given !== 'string') return given;
  const refusal = (wanted: string): IllegalArgumentException =>
    new IllegalArgumentException(`${name} must be ${wanted}, not ${shown(given)}`);
  if (type === 'bool') {
    if (!/^(?:true|false|1|0)$/i.test(given)) throw refusal('true or false');
    return given.toLowerCase() === 'true' || given === '1';
  }
  if (type === 'int') return parseAmount(name, unit, given);
  if (option === 'tsoFloor') {
    if (!/^\d+$/.test(given)) throw refusal('a TSO');
    return BigInt(given);
  }
  if (option === 'tableDefaults') {
    const pairs = given.split(',').map((pair) => pair.split('=').map((part) => part.trim()));
    if (pairs.some((pair) => pair.length !== 2)) throw refusal('NAME=VALUE pairs between commas');
    return Object.fromEntries(pairs);
  }
  if (option !== 'offPeakHours') return given;
  const hours = /^(\d+)-(\d+)$/.exec(given);
  if (hours === null) throw refusal('two hours such as 22-6');
  return { start: Number(hours[1]), end: Number(hours[2]) };
}

/** Parses a whole number, with a suffix if its unit is `bytes` or `ms`. Throws IllegalArgumentException. */
export function parseAmount(name: string, unit: string, text: string): number {
  const ms = unit === 'ms' ? parseDuration(text) : null;
  if (ms !== null) return ms;
  const factors = FACTORS[unit] ?? {};
  const [, digits, suffix] = /^(\d{1,16}) ?(?:(ms|[a-z])(?:i?b)?)?$/.exec(text.toLowerCase()) ?? [];
  const factor = suffix === undefined ? 1 : factors[suffix];
  if (digits !== undefined && factor !== undefined) return Number(digits) * factor;
  const suffixes = Object.keys(factors).join(', ');
  const wanted = suffixes === '' ? 'a whole number' : `a whole number, plain or with ${suffixes}`;
  throw new IllegalArgumentException(`${name} must be ${wanted}, not ${shown(text)}`);
}
