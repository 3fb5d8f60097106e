/** What users expect of an indexed table: a plain map, which is filtered and sorted for each read. */
import { isDeepStrictEqual } from 'node:util';

export const INDEXES = {
  byA: { on: ['a'] },
  byAB: { on: ['a', 'b desc'] },
  byN: { on: ['n desc', 'on'] },
  oneC: { on: ['c'], unique: true },
  oneBA: { on: ['b', 'a desc'], unique: true },
};
export const VALUES = {
  a: ['', 'a', 'a\0', 'a\x01', 'ab', 'é', '\uffff', '😀'],
  b: [-(2 ** 31), -1, 0, 1, 256, 2 ** 31 - 1],
  c: [-Infinity, -2.5, -0, 0, 5e-324, 1, 2, 3, 4, 5, 6, Infinity, NaN],
  n: [-(2n ** 40n), -1n, 0n, 1n, 2n],
  on: [false, true],
  note: ['x', 'y'],
};
export const fieldsOf = (name) => INDEXES[name].on.map((part) => part.split(' ')[0]);

function compare(x, y) {
  if (typeof x === 'string') return Buffer.compare(Buffer.from(x), Buffer.from(y));
  if (Number.isNaN(x) || Number.isNaN(y)) return Number(Number.isNaN(x)) - Number(Number.isNaN(y));
  return x < y ? -1 : x > y ? 1 : 0;
}

/** Compares a record with the first values of an index. */
function compareTo(name, record, values) {
  for (const [i, value] of values.entries()) {
    const [field, descends] = INDEXES[name].on[i].split(' ');
    const order = compare(record[field], value);
    if (order !== 0) return descends ? -order : order;
  }
  return 0;
}

const valuesIn = (name, record) => fieldsOf(name).map((field) => record[field]);

export class Model {
  /** By key and field: the value, and whether it ends at the next leap of the clock. */
  rows = new Map<string, Record<string, { value: unknown; expires: boolean }>>();

  copy() {
    return Object.assign(new Model(), { rows: structuredClone(this.rows) });
  }

  records() {
    return [...this.rows]
      .filter(([, cells]) => Object.keys(cells).length > 0)
      .map(([row, cells]) => ({
        row,
        values: Object.fromEntries(Object.entries(cells).map(([name, { value }]) => [name, value])),
      }))
      .sort((x, y) => compare(x.row, y.row));
  }

  /** Returns false, and changes nothing, for an update of an absent record. */
  apply({ kind, row, values = {}, remove = [], ttl }) {
    const cells = kind === 'replace' || kind === 'delete' ? {} : { ...this.rows.get(row) };
    if (kind === 'update' && Object.keys(cells).length === 0) return false;
    for (const name of remove) delete cells[name];
    for (const [name, value] of Object.entries<bigint>(values)) {
      const old = cells[name];
      cells[name] =
        kind === 'increment'
          ? { value: ((old?.value ?? 0n) as bigint) + value, expires: old?.expires ?? false }
          : { value, expires: ttl !== undefined };
    }
    this.rows.set(row, cells);
    return true;
  }

  expire() {
    for (const cells of this.rows.values())
      for (const name in cells) if (cells[name]!.expires) delete cells[name];
  }

  sorted(name) {
    return this.records()
      .filter(({ values }) => !valuesIn(name, values).includes(undefined))
      .sort((x, y) => compareTo(name, x.values, valuesIn(name, y.values)));
  }

  hasDuplicate(name) {
    const all = INDEXES[name].unique ? this.sorted(name) : [];
    return all.some(
      ({ values }, i) => i > 0 && compareTo(name, values, valuesIn(name, all[i - 1]!.values)) === 0,
    );
  }

  select(name, query) {
    const { prefix = [], start = [], stop = [], reversed, where = {}, limit, select } = query;
    const { startInclusive = true, stopInclusive = false } = query;
    const sideOf = (values, bound) => (reversed ? -1 : 1) * compareTo(name, values, bound);
    const all = this.sorted(name).filter(
      ({ values }) =>
        compareTo(name, values, prefix) === 0 &&
        (start.length === 0 || sideOf(values, start) >= (startInclusive ? 0 : 1)) &&
        (stop.length === 0 || sideOf(values, stop) <= (stopInclusive ? 0 : -1)) &&
        Object.entries(where).every(([field, value]) => isDeepStrictEqual(values[field], value)),
    );
    return (reversed ? all.reverse() : all).slice(0, limit).map(({ row, values }) => ({
      row,
      values: Object.fromEntries(
        Object.entries(values).filter(([field]) => select?.includes(field) ?? true),
      ),
    }));
  }
}
