/** Random records and queries, and their totals by a plain fold that knows nothing of bytes in cells. */
import { codecs, mapOf, orderedKey, required, withDefault } from '../../../src/index.ts';
import type { SeededRandom } from '../../../src/io/index.ts';

/** A wrapped codec that decodes as a text does. */
const level = {
  ...codecs.text,
  encode: (value: string) => codecs.text.encode(value.toLowerCase()),
};

export const DECLARATION = {
  key: orderedKey('text', 'int desc', 'double', 'text desc'),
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
}

const TENANTS = ['acme', 'acme', 'acme', 'acme', 'bö', 'c\x01', '\u{1F600}', '\uFFEE'];
const INTS = [-(2 ** 31), -1, 0, 1, 65_536, 2 ** 31 - 1, 2 ** 31 - 1];
const LONGS = [-(2n ** 63n), -1n, 0n, 2n ** 32n, 2n ** 53n + 1n, 2n ** 63n - 1n, 2n ** 63n - 1n];
const DOUBLES = [-Infinity, -0, Infinity, NaN];
const TAGS = [[], [0], [0, 0], [1], [1, 1], [1, 2], [2], [255, 255]];
const DOCUMENTS = [{ a: 1, b: 2 }, { b: 2, a: 1 }, { a: 2 }];
const ORDERED = ['tenant', 'user', 'at', 'units', 'cents', 'ratio', 'level', 'tag', 'extra:a'];

export const pick = <T>(random: SeededRandom, list: readonly T[]): T =>
  list[random.int(list.length)]!;

const randomDate = (random: SeededRandom): Date =>
  new Date(random.chance(0.02) ? pick(random, [-8.64e15, 8.64e15]) : (random.int(900) - 99) * 1e7);

export const randomKey = (random: SeededRandom, id: number): unknown[] => [
  pick(random, TENANTS),
  pick(random, INTS),
  pick(random, [-2.5, 0, 3, Infinity]),
  `${pick(random, ['', 'é'])}${id}`,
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
  const where = pick(random, [{ seen: true }, { cents: 7 }, { doc: { eq: DOCUMENTS[0] } }]);
  const options = {
    ...range,
    ...(random.chance(0.3) && { where }),
    ...(random.chance(0.7) && { groupBy: some([...ORDERED, 'seen', 0, 1, 2, 3]) }),
    sum: some(['rank', 'units', 'cents', 'ratio', 'extra:a']),
    min: some(ORDERED),
    max: some(ORDERED),
  };
  return { index, options };
}

function valueOf({ key, values }: Row, name: string | number): Any {
  if (typeof name === 'number') return key[name];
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
  return Object.entries(where).every(([name, wanted]) =>
    name === 'doc' ? row.values['doc']?.b === 2 : valueOf(row, name) === wanted,
  );
}

function totalsOf(rows: readonly Row[], { sum = [], min = [], max = [] }: Values): Values {
  const by = (names: string[], total: (values: Any[], name: string) => unknown): Values => {
    const valuesOf = (name: string): unknown[] =>
      rows.map((row) => valueOf(row, name)).filter((value) => value !== null);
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
  const groupBy: (string | number)[] | undefined = query.options['groupBy'];
  if (groupBy === undefined) return totalsOf(rows, query.options);
  const named = rows.map((row) => ({ row, group: groupBy.map((by) => valueOf(row, by)) }));
  const groups: { group: unknown[]; rows: Row[] }[] = [];
  for (const { row, group } of named.sort((a, b) => compareLists(a.group, b.group))) {
    const last = groups.at(-1);
    if (last !== undefined && compareLists(last.group, group) === 0) last.rows.push(row);
    else groups.push({ group, rows: [row] });
  }
  return groups.map((one) => ({ group: one.group, ...totalsOf(one.rows, query.options) }));
}
