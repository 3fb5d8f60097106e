/** Random records and queries, and their totals by a plain fold that knows nothing of bytes in cells. */
import { codecs, mapOf, orderedKey, required, withDefault } from '../../../src/index.ts';
import type { SeededRandom } from '../../../src/io/index.ts';

/** A wrapped codec that decodes as a text does. */
const level = {
  ...codecs.text,
  encode: (value: string) => codecs.text.encode(value.toLowerCase()),
};

const PARTS = {
  org: 'text',
  shard: 'int desc',
  weight: 'double',
  kind: 'text desc',
  time: 'date desc',
} as const;

export const DECLARATION = {
  key: orderedKey(PARTS),
  fields: {
    tenant: required(codecs.text),
    seen: required(codecs.boolean),
    user: codecs.int,
    rank: codecs.int,
    at: codecs.date,
    units: codecs.long,
    cents: withDefault(codecs.int, 7),
    ratio: codecs.double,
    level,
    tag: codecs.bytes,
    doc: codecs.json(),
    extra: mapOf(codecs.long),
  },
  indexes: {
    byTime: { on: ['tenant', 'at desc'] },
    byUser: { on: ['user'] },
    byRank: { on: ['tenant', 'rank', 'units'] },
  },
} as const;

// oxlint-disable-next-line typescript/no-explicit-any
export type Any = any;
export type Values = Record<string, Any>;
export interface Row {
  readonly key: unknown[];
  readonly values: Values;
}
export interface Query {
  readonly index?: string | undefined;
  readonly options: Values;
  /** The names of the key's parts, if the table is not that of DECLARATION. */
  readonly parts?: readonly string[];
}

const TENANTS = ['acme', 'acme', 'acme', 'acme', 'bö', 'c\x01', '\u{1F600}', '\uFFEE'];
const INTS = [-(2 ** 31), -1, 0, 1, 65_536, 2 ** 31 - 1, 2 ** 31 - 1];
const LONGS = [-(2n ** 63n), -1n, 0n, 2n ** 32n, 2n ** 53n + 1n, 2n ** 63n - 1n, 2n ** 63n - 1n];
const DOUBLES = [-Infinity, -0, Infinity, NaN];
const TAGS = [[], [0], [0, 0], [1], [1, 1], [1, 2], [2], [255, 255]];
const DOCUMENTS = [{ a: 1, b: 2 }, { b: 2, a: 1 }, { a: 2 }];
const ORDERED = [
  'tenant',
  'user',
  'at',
  'units',
  'cents',
  'ratio',
  'level',
  'tag',
  'extra:a',
  ...Object.keys(PARTS),
];
/** The last two do not divide the earliest date, and the last is longer than all time since then. */
export const INTERVALS: Readonly<Record<string, number>> = {
  '1ms': 1,
  '5m': 300_000,
  '1h30m': 5_400_000,
  '1d': 86_400_000,
  '1w': 604_800_000,
  '100000001d': 8_640_000_086_400_000,
};

export const pick = <T>(random: SeededRandom, list: readonly T[]): T =>
  list[random.int(list.length)]!;

const randomDate = (random: SeededRandom): Date =>
  new Date(random.chance(0.02) ? pick(random, [-8.64e15, 8.64e15]) : (random.int(900) - 99) * 1e7);

export const randomKey = (random: SeededRandom, id: number): unknown[] => [
  pick(random, TENANTS),
  pick(random, INTS),
  pick(random, [-2.5, 0, 3, Infinity]),
  pick(random, ['', 'é']),
  new Date((id - 700) * 1_350_000),
];

/** The doubles are quarters, whose sums do not depend on their order. */
export function randomValues(random: SeededRandom, key: unknown[]): Values {
  const optional = {
    user: random.int(random.chance(0.3) ? 2 : 60),
    rank: pick(random, INTS),
    at: randomDate(random),
    units: random.chance(0.5) ? pick(random, LONGS) : BigInt(random.int(1000)),
    cents: random.chance(0.1) ? pick(random, INTS) : random.int(500),
    ratio: random.chance(0.002) ? pick(random, DOUBLES) : random.int(41) / 4 - 5,
    level: pick(random, ['', 'low', 'lower', 'a\0b', 'höch']),
    tag: Buffer.from(pick(random, TAGS)),
    doc: pick(random, DOCUMENTS),
  };
  return {
    tenant: random.chance(0.97) ? key[0] : pick(random, TENANTS),
    seen: random.chance(0.5),
    ...Object.fromEntries(Object.entries(optional).filter(() => random.chance(0.85))),
    ...(random.chance(0.05) && { extra: { a: pick(random, LONGS), b: 1n } }),
  };
}

export function randomQuery(random: SeededRandom): Query {
  const some = (names: readonly unknown[]): unknown[] =>
    Array.from({ length: random.int(3) }, () => pick(random, names));
  const tenant = pick(random, TENANTS);
  const [from, to] = [randomDate(random), randomDate(random)].sort((a, b) => +a - +b);
  const [index, range] = pick<[string | undefined, Values]>(random, [
    [undefined, {}],
    [undefined, { prefix: [tenant] }],
    [undefined, { gt: [tenant, -1], lte: [tenant, 2 ** 31 - 1] }],
    ['byTime', {}],
    ['byTime', { prefix: [tenant] }],
    ['byTime', { gte: [tenant, from], lt: [tenant, to] }],
    ['byUser', { prefix: [random.int(3)] }],
    ['byUser', { gt: [random.int(30)] }],
    ['byRank', { prefix: [tenant] }],
    ['byRank', { prefix: [tenant, 2 ** 31 - 1] }],
    ['byRank', { gte: [tenant, 0, 0n], lte: [tenant, 2 ** 31 - 1, 2n ** 63n - 1n] }],
  ]);
  const since = { gte: new Date((random.int(1500) - 700) * 1_350_000) };
  const where = pick<Values>(random, [
    ...[{ seen: true }, { cents: 7 }, { doc: { eq: DOCUMENTS[0] } }],
    ...(index === undefined
      ? [{ time: since }, { kind: 'é', time: since, seen: true }, { shard: -1 }]
      : []),
  ]);
  const intervals = ['at', 'time', 'time', 4].map((of) => ({
    of,
    every: pick(random, Object.keys(INTERVALS)),
  }));
  const groups = random.chance(0.5)
    ? [...ORDERED, 'seen', 0, 1, 2, 3]
    : [...intervals, 'org', 'kind', 'seen'];
  const options = {
    ...range,
    ...(random.chance(0.4) && { where }),
    ...(random.chance(0.7) && { groupBy: some(groups) }),
    sum: some(['rank', 'units', 'cents', 'ratio', 'extra:a']),
    min: some(ORDERED),
    max: some(ORDERED),
  };
  return { index, options };
}

type Named = string | number | { readonly of: string | number; readonly every: string };

/** The first interval begins with the earliest date. */
function startOfInterval(date: Date, every: string): Date {
  const [ms, length] = [BigInt(+date), BigInt(INTERVALS[every]!)];
  return new Date(Math.max(Number(ms - (((ms % length) + length) % length)), -8.64e15));
}

function valueOf(row: Row, name: Named, parts: readonly string[] = Object.keys(PARTS)): Any {
  const { key, values } = row;
  if (typeof name === 'object') {
    const date = valueOf(row, name.of, parts);
    return date && startOfInterval(date, name.every);
  }
  if (typeof name === 'number') return key[name] === 0 ? 0 : key[name];
  if (parts.includes(name)) return valueOf(row, parts.indexOf(name));
  if (name === 'extra:a') return values['extra']?.a ?? null;
  const value = values[name] ?? (name === 'cents' ? 7 : null);
  return value === 0 ? 0 : value;
}

/** Text sorts by its UTF-8. NaN follows the numbers, and a missing value follows all. */
function compare(a: Any, b: Any): number {
  if (a === null || b === null) return Number(a === null) - Number(b === null);
  if (typeof a === 'string' || a instanceof Uint8Array)
    return Buffer.compare(Buffer.from(a), Buffer.from(b));
  return a < b ? -1 : a > b ? 1 : Number(Number.isNaN(a)) - Number(Number.isNaN(b));
}

const compareLists = (a: unknown[], b: unknown[]): number =>
  b.reduce<number>((order, value, i) => order || compare(a[i], value), 0);

function isSelected(row: Row, { index, options }: Query, indexes: Values): boolean {
  const { prefix = [], gt, gte, lt, lte, where = {} } = options;
  const names: string[] | undefined = index && indexes[index].on;
  const parts = names?.map((name) => valueOf(row, name.replace(' desc', ''))) ?? row.key;
  const bounded = Math.max(1, ...[prefix, gt, gte, lt, lte].map((one) => one?.length ?? 0));
  if (parts.slice(0, bounded).includes(null) || compareLists(parts, prefix) !== 0) return false;
  if ((gt && compareLists(parts, gt) <= 0) || (gte && compareLists(parts, gte) < 0)) return false;
  if ((lt && compareLists(parts, lt) >= 0) || (lte && compareLists(parts, lte) > 0)) return false;
  return Object.entries<Any>(where).every(([name, wanted]) => {
    if (name === 'doc') return row.values['doc']?.b === 2;
    return name === 'time' ? valueOf(row, name) >= wanted.gte : valueOf(row, name) === wanted;
  });
}

function totalsOf(rows: readonly Row[], { options, parts }: Query): Values {
  const { sum = [], min = [], max = [] } = options;
  const by = (names: string[], total: (values: Any[], name: string) => unknown): Values => {
    const valuesOf = (name: string): unknown[] =>
      rows.map((row) => valueOf(row, name, parts)).filter((value) => value !== null);
    return Object.fromEntries(names.map((name) => [name, total(valuesOf(name), name)]));
  };
  const zeroOf = (name: string): unknown => (name === 'units' || name === 'extra:a' ? 0n : 0);
  return {
    count: rows.length,
    sum: by(sum, (values, name) => values.reduce((a, b) => a + b, zeroOf(name))),
    min: by(min, (values) => values.sort(compare)[0] ?? null),
    max: by(max, (values) => values.sort(compare).at(-1) ?? null),
  };
}

/** Returns what `aggregate` must return. */
export function expectedOf(all: Iterable<Row>, query: Query, indexes: Values): Any {
  const rows = [...all].filter((row) => isSelected(row, query, indexes));
  const groupBy: Named[] | undefined = query.options['groupBy'];
  if (groupBy === undefined) return totalsOf(rows, query);
  const named = rows.map((row) => ({
    row,
    group: groupBy.map((by) => valueOf(row, by, query.parts)),
  }));
  const groups: { group: unknown[]; rows: Row[] }[] = [];
  for (const { row, group } of named.sort((a, b) => compareLists(a.group, b.group))) {
    const last = groups.at(-1);
    if (last !== undefined && compareLists(last.group, group) === 0) last.rows.push(row);
    else groups.push({ group, rows: [row] });
  }
  return groups.map((one) => ({ group: one.group, ...totalsOf(one.rows, query) }));
}
