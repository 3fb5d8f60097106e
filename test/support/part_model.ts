/** A table with a random key of named parts, and a model of what `where` and `firstOf` find in it. */
import { expect } from 'vitest';
import { codecs, declareTable, orderedKey, required } from '../../src/index.ts';

/** Each type's values in ascending order. Rows have only those at even positions. */
const VALUES = {
  text: ['', '\x01', 'a', 'aa', 'ab', 'abc', 'b', 'z', 'é', 'ÿ', '𝄞'],
  int: [-(2 ** 31), -257, -256, -2, -1, 0, 1, 254, 255, 256, 2 ** 31 - 1],
  long: [-(2n ** 63n), -(2n ** 53n), -1n, 0n, 1n, 255n, 256n, 2n ** 62n, 2n ** 63n - 1n],
  double: [-Infinity, -2.5, -1e-300, -1e-310, -0, 0, 0, 1, 2.5, 1e300, Infinity, NaN, NaN],
  date: [-8.64e15, -1e12, -256, -2, -1, 0, 1, 255, 256, 1e12, 8.64e15].map((ms) => new Date(ms)),
  bytes: [[], [0], [0, 0], [0, 1], [1], [254], [255], [255, 0], [255, 255]].map((one) =>
    Buffer.from(one),
  ),
};
const NAMES = ['a', 'b', 'c'];
const FIELDS = { n: required(codecs.int), doc: codecs.json() };

const compareValues = (type, x, y) => {
  if (type === 'text' || type === 'bytes') return Buffer.compare(Buffer.from(x), Buffer.from(y));
  return x < y ? -1 : x > y ? 1 : Number.isNaN(x) || Number.isNaN(y) ? NaN : 0;
};
const isEqual = (type, x, y) => Object.is(x, y) || compareValues(type, x, y) === 0;

const COMPARISONS = {
  eq: isEqual,
  ne: (type, x, y) => !isEqual(type, x, y),
  in: (type, x, all) => all.some((y) => isEqual(type, x, y)),
  gt: (type, x, y) => compareValues(type, x, y) > 0,
  gte: (type, x, y) => compareValues(type, x, y) >= 0,
  lt: (type, x, y) => compareValues(type, x, y) < 0,
  lte: (type, x, y) => compareValues(type, x, y) <= 0,
  prefix: (_, x, y) => Buffer.from(x).subarray(0, Buffer.byteLength(y)).equals(Buffer.from(y)),
  exists: (_type, _x, exists) => exists,
};

export async function partModel(db, random, declared = {}) {
  const pick = (all) => all[random.int(all.length)];
  const types = NAMES.map((_, i) => pick(Object.keys(VALUES).slice(0, i === 2 ? 6 : 5)));
  const parts = types.map((type) => (type !== 'bytes' && random.int(2) ? `${type} desc` : type));
  const key = orderedKey(Object.fromEntries(NAMES.map((name, i) => [name, parts[i]])));
  const table = await declareTable(db, { name: 'parts', key, fields: FIELDS, ...declared });
  const anyRow = () => types.map((type) => pick(VALUES[type].filter((_, i) => i % 2 === 0)));
  const idOf = (row) => Buffer.from(key.encode(row)).toString('hex');

  /** Writes to a table or a transaction, and to `rows`. */
  async function write(target, rows, count) {
    for (let i = 0; i < count; i++) {
      const [row, values] = [anyRow(), { n: random.int(10), doc: { x: random.int(2), y: 0 } }];
      if (random.int(4) > 0) rows.set(idOf(row), { row, values });
      else rows.delete(idOf(row));
      await (rows.has(idOf(row)) && rows.get(idOf(row)).values === values
        ? target.put(row, values)
        : target.delete(row));
    }
  }

  function anyCondition(type) {
    const names = Object.keys(COMPARISONS).filter(
      (name) => name !== 'prefix' || type === 'text' || type === 'bytes',
    );
    const operandOf = (name) => {
      if (name === 'exists') return random.int(4) > 0;
      if (name === 'in') return Array.from({ length: random.int(6) }, () => pick(VALUES[type]));
      return pick(VALUES[type]);
    };
    const chosen = Array.from({ length: 1 + Number(random.int(3) === 0) }, () => pick(names));
    return Object.fromEntries(chosen.map((name) => [name, operandOf(name)]));
  }

  function anyQuery() {
    const where = {};
    for (const [i, name] of NAMES.entries())
      if (random.int(5) < 2) where[name] = anyCondition(types[i]);
    if (random.int(3) === 0) where.n = { gte: random.int(10) };
    // Only the client compares such a document.
    if (random.int(8) === 0) where.doc = { eq: { y: 0, x: 1 } };
    return {
      where,
      ...(random.int(3) === 0 && { prefix: anyRow().slice(0, 1 + random.int(2)) }),
      ...(random.int(8) === 0 && { filter: "PrefixFilter('')" }),
    };
  }

  const passes = ({ row, values }, { where, prefix = [] }) =>
    prefix.every(
      (value, i) => Object.is(value, row[i]) || idOf(row.with(i, value)) === idOf(row),
    ) &&
    values.n >= (where.n?.gte ?? 0) &&
    (where.doc === undefined || values.doc.x === 1) &&
    NAMES.every((name, i) =>
      Object.entries(where[name] ?? {}).every(([comparison, operand]) =>
        COMPARISONS[comparison](types[i], row[i], operand),
      ),
    );

  /** Compares random reads of a table, a pin or a transaction with `rows`. */
  async function check(reader, rows, count) {
    const sorted = [...rows.keys()].sort().map((id) => rows.get(id));
    const shown = (found) => found.map(({ row, values }) => [idOf(row), values.n]);
    for (let i = 0; i < count; i++) {
      const query = anyQuery();
      const what = JSON.stringify([parts, query], (_, v) => (typeof v === 'bigint' ? `${v}` : v));
      const all = sorted.filter((record) => passes(record, query));
      expect(await reader.count(query), what).toBe(all.length);
      const totals = await reader.aggregate({
        where: query.where,
        prefix: query.prefix ?? [],
        sum: ['n'],
      });
      expect(totals.sum.n, what).toBe(all.reduce((sum, { values }) => sum + values.n, 0));
      const reversed = random.int(2) === 0;
      const ordered = reversed ? all.toReversed() : all;
      const first = await reader.page({ ...query, reversed, limit: 7 });
      const second = first.next && (await reader.page({ ...query, reversed, cursor: first.next }));
      expect(shown([...first.records, ...(second?.records ?? [])]), what).toEqual(
        shown(ordered.slice(0, 107)),
      );
      const depth = random.int(4);
      const groupOf = ({ row }) =>
        idOf(row.map((v, at) => (at <= depth ? v : VALUES[types[at]][0])));
      const firsts = [...Map.groupBy(ordered, groupOf).values()].map(([record]) => record);
      const limit = random.int(2) === 0 ? Infinity : random.int(12);
      const scan = reader.scan({ ...query, reversed, limit, firstOf: NAMES[depth] });
      expect(shown(await scan.toArray()), `${what} ${reversed} ${depth} ${limit}`).toEqual(
        shown(firsts.slice(0, limit)),
      );
    }
  }

  return { table, key, anyRow, write, check };
}
