/** What users expect of a declared table: a plain map, which is filtered and sorted for each read. */
import assert from 'node:assert/strict';
import { isDeepStrictEqual } from 'node:util';
import { DEFAULTS, INDEXES, fieldsOf, nested, shapeOf, type Shape } from './declarations.ts';

/** Sees every row, also one that is no record. Such a row still holds its unique values. */
export const ALL_ROWS = shapeOf(2, [], true);

function compare(x, y) {
  if (typeof x === 'string') return Buffer.compare(Buffer.from(x), Buffer.from(y));
  if (Number.isNaN(x) || Number.isNaN(y)) return Number(Number.isNaN(x)) - Number(Number.isNaN(y));
  return x < y ? -1 : x > y ? 1 : 0;
}

/** Compares a record with the first values of an index, in its order. Absent values come last. */
function compareTo(name, record, values, { byValue = false } = {}) {
  for (const [i, value] of values.entries()) {
    const [field, descends] = INDEXES[name].on[i].split(' ');
    const absence = Number(record[field] === undefined) - Number(value === undefined);
    if (absence !== 0) return absence;
    const order = value === undefined ? 0 : compare(record[field], value);
    if (order !== 0) return descends && !byValue ? -order : order;
  }
  return 0;
}

const valuesIn = (name, record) => fieldsOf(name).map((field) => record[field]);

/** Returns whether a read begins beyond its end. A bound of fewer values spans the longer ones. */
export function isCrossed(name, { start, stop, startInclusive = true, stopInclusive, reversed }) {
  if (start === undefined || stop === undefined) return false;
  const first = Object.fromEntries(start.map((value, i) => [fieldsOf(name)[i], value]));
  const order = compareTo(name, first, stop.slice(0, start.length)) * (reversed ? -1 : 1);
  if (order !== 0 || start.length === stop.length) return order > 0;
  return start.length < stop.length ? !startInclusive : !stopInclusive;
}

interface Written {
  value: unknown;
  atMs: number;
  ttl: number;
  isUncovered?: true;
}

interface Row {
  values: Record<string, Written>;
  /** By column: the values that were overwritten or have expired, and were not deleted. */
  earlier: Record<string, Written[]>;
  /**
   * The age of `zip` at its last write; Infinity if it had none. If that is beyond the table's present
   * ttl, history shows a write without `zip`, and so no leftover of an expired record.
   */
  zipAgeMs?: number;
}

export class Model {
  rows = new Map<string, Row>();
  nowMs = 0;
  /** The table's. */
  ttl = Infinity;
  /** The table has `expiry: 'record'`. */
  isWhole = false;
  versions = 1;

  copy(): Model {
    return Object.assign(new Model(), structuredClone({ ...(this as object) }));
  }

  isRecord(row: string, { columns, marks }: Shape) {
    const has = (column) => this.rows.get(row)?.values[column] !== undefined;
    return marks.every(has) && columns.some(has);
  }

  records(shape: Shape) {
    const maps = shape.columns.filter((one) => one.includes(':')).map((one) => one.split(':')[0]);
    const empty = { ...DEFAULTS, ...Object.fromEntries(maps.map((name) => [name, {}])) };
    return [...this.rows]
      .filter(([row]) => this.isRecord(row, shape))
      .map(([row, { values }]) => {
        const own = shape.columns
          .filter((one) => one in values)
          .map((one) => [one, values[one].value]);
        return { row, values: nested(Object.fromEntries(own), { ...empty }) };
      })
      .sort((x, y) => compare(x.row, y.row));
  }

  /** Returns false, and changes nothing, if the operation needs a record and there is none. */
  apply({ kind, row, shape, values = {}, remove = [], ttl }) {
    const isPut = kind === 'put' || kind === 'replace';
    const needsRecord = kind === 'update' || (kind === 'increment' && shape.required.length > 0);
    if (shape.needs !== undefined) {
      const lacks = !this.isRecord(row, {
        ...shape,
        columns: ['zip', ...shape.columns],
        marks: shape.needs,
      });
      if (lacks && kind !== 'delete' && kind !== 'remove') return false;
    } else if (needsRecord && !this.isRecord(row, shape)) return false;
    const stored: Row = (kind !== 'delete' && this.rows.get(row)) || { values: {}, earlier: {} };
    const [before] = Object.values(stored.values);
    for (const column of kind === 'replace' ? shape.columns : remove) {
      // In a table of one version, a replace without a ttl overwrites a value as a put does.
      if (column in values && this.versions === 1 && ttl === undefined) continue;
      // A replace erases the versions of the values that it finds.
      if (kind !== 'replace' || column in stored.values) delete stored.earlier[column];
      delete stored.values[column];
    }
    for (const [column, given] of Object.entries<bigint>(values)) {
      const old = stored.values[column];
      if (old !== undefined) (stored.earlier[column] ??= []).push(old);
      const addend = kind === 'increment' ? old : undefined;
      const value = addend === undefined ? given : (addend.value as bigint) + given;
      stored.values[column] = { value, atMs: this.nowMs, ttl: ttl ?? addend?.ttl ?? Infinity };
    }
    if (this.isWhole) {
      const keeps = !isPut && ttl === undefined && before !== undefined;
      const deadline = keeps
        ? { atMs: before.atMs, ttl: before.ttl }
        : { atMs: this.nowMs, ttl: ttl ?? this.ttl };
      for (const written of Object.values(stored.values)) Object.assign(written, deadline);
    }
    stored.zipAgeMs = this.nowMs - (stored.values['zip']?.atMs ?? -Infinity);
    this.rows.set(row, stored);
    return true;
  }

  #isLive({ atMs, ttl }: Written) {
    return this.nowMs < atMs + (this.isWhole ? ttl : Math.min(ttl, this.ttl));
  }

  /** Removes what has expired. In a table without indexes, a longer ttl may bring it back. */
  expire(indexes: string[]) {
    const indexed = indexes.flatMap(fieldsOf);
    for (const stored of this.rows.values()) {
      for (const [column, written] of Object.entries(stored.values)) {
        if (this.#isLive(written)) continue;
        delete stored.values[column];
        const since = stored.earlier[column] ?? [];
        const earlier = since.filter((one) => !indexed.includes(column) || !this.#isLive(one));
        stored.earlier[column] = [...earlier, written];
      }
      if (this.isWhole) stored.earlier = {};
    }
  }

  setTtl(ttl: number, indexes: string[]) {
    for (const { earlier } of ttl > this.ttl && indexes.length > 0 ? this.rows.values() : [])
      for (const column in earlier)
        earlier[column] = earlier[column].filter((one) => this.#isLive(one));
    this.ttl = ttl;
    this.expire(indexes);
  }

  /**
   * Takes a value that the store shows where the model has none. As in HBase, a value that expires
   * alone may uncover an earlier one, unless a flush has dropped that. Throws for any other value.
   */
  uncover(row: string, column: string, shown: Written) {
    const stored = this.rows.get(row);
    const same = (stored?.earlier[column] ?? []).filter((one) => isDeepStrictEqual(one, shown));
    assert.ok(same.length > 0 && this.#isLive(shown), `${column} of ${row} should be gone`);
    stored.values[column] = { ...shown, isUncovered: true };
  }

  get hasUncovered() {
    const all = [...this.rows.values()].flatMap(({ values }) => Object.values(values));
    return all.some(({ isUncovered }) => isUncovered);
  }

  /** Forgets the uncovered values, which depend on the table's flushes and compactions. */
  coverAgain() {
    for (const { values } of this.rows.values())
      for (const column in values) if (values[column].isUncovered) delete values[column];
  }

  sorted(name, shape: Shape) {
    return this.records(shape)
      .filter(({ values }) => valuesIn(name, values)[0] !== undefined)
      .sort((x, y) => compareTo(name, x.values, valuesIn(name, y.values)));
  }

  hasDuplicate(name) {
    const all = (INDEXES[name].unique ? this.sorted(name, ALL_ROWS) : []).filter(
      ({ values }) => !valuesIn(name, values).includes(undefined),
    );
    return all.some(
      ({ values }, i) => i > 0 && compareTo(name, values, valuesIn(name, all[i - 1]!.values)) === 0,
    );
  }

  select(name, query, shape: Shape) {
    const { prefix = [], start = [], stop = [], reversed, where = {}, limit, select } = query;
    const { startInclusive = true, stopInclusive = false } = query;
    const { gt, gte, lt, lte } = query;
    const bounded = Math.max(
      ...[prefix, start, stop, gt, gte, lt, lte].map((one) => one?.length ?? 0),
    );
    const against = (values, bound) => compareTo(name, values, bound, { byValue: true });
    const sideOf = (values, bound) => (reversed ? -1 : 1) * compareTo(name, values, bound);
    const all = this.sorted(name, shape).filter(
      ({ values }) =>
        !valuesIn(name, values).slice(0, bounded).includes(undefined) &&
        compareTo(name, values, prefix) === 0 &&
        (gt === undefined || against(values, gt) > 0) &&
        (gte === undefined || against(values, gte) >= 0) &&
        (lt === undefined || against(values, lt) < 0) &&
        (lte === undefined || against(values, lte) <= 0) &&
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
