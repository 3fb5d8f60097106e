/** The versions of the declaration that a program deploys, and the values that it writes. */

/** The clock stands still between its leaps, and every ttl ends halfway through one. */
export const LEAP_MS = 20_000;
export const TTLS = [0.5, 1.5, 2.5].map((leaps) => leaps * LEAP_MS);

export const INDEXES = {
  byA: { on: ['a'] },
  byAB: { on: ['a', 'b desc'] },
  byN: { on: ['n desc', 'on'] },
  byThree: { on: ['n', 'on desc', 'note'] },
  oneC: { on: ['c'], unique: true },
  oneBA: { on: ['b', 'a desc'], unique: true },
};
/** By column: a field, or a key of a map. */
export const VALUES = {
  a: ['', 'a', 'a\0', 'a\x01', 'ab', 'é', '\uffff', '😀'],
  b: [-(2 ** 31), -1, 0, 1, 256, 2 ** 31 - 1],
  c: [-Infinity, -2.5, -0, 0, 5e-324, 1, 2, 3, 4, 5, 6, Infinity, NaN],
  n: [-(2n ** 40n), -1n, 0n, 1n, 2n],
  on: [false, true],
  note: ['x', 'y'],
  role: ['admin', 'guest'],
  'tags:x': [1n, 2n],
  'tags:y': [3n],
  zip: ['1', '2'],
  'links:x': [4n, 5n],
};
export const fieldsOf = (name) => INDEXES[name].on.map((part) => part.split(' ')[0]);

export const DEFAULTS = { role: 'guest' };
export const COUNTERS = ['n', 'tags:x'];

export interface Shape {
  readonly columns: string[];
  readonly required: string[];
  /** The required fields that make a row a record. A read of any other throws if it is missing. */
  marks: string[];
  /** Set if it leaves out `zip`, and so creates no record. A row without these fields is none. */
  needs?: string[];
}

/** Version 2 adds the field `zip` and the map `links`, and version 3 requires `zip`. */
export function shapeOf(version: number, required: string[], hasMaps: boolean): Shape {
  const columns = Object.keys(VALUES)
    .filter((column) => version > 1 || !/^(zip|links)/.test(column))
    .filter((column) => hasMaps || !column.includes(':'));
  const all = version === 3 ? [...required, 'zip'] : required;
  return { columns, required: all, marks: all };
}

/** Returns the option `fields`. */
export function declaredFields({ codecs, required, withDefault, mapOf }, shape: Shape) {
  const { text, int, double, long, boolean } = codecs;
  const others = {
    b: int,
    c: double,
    n: long,
    on: boolean,
    role: withDefault(text, DEFAULTS.role),
  };
  return Object.fromEntries(
    shape.columns.map((column) => {
      const [name, key] = column.split(':');
      const field = key === undefined ? (others[name] ?? text) : mapOf(long);
      return [name, shape.required.includes(name) ? required(field) : field];
    }),
  );
}

/** Adds values by column to a record, in which a map is an object. */
export function nested(values: object, record = {}) {
  for (const [column, value] of Object.entries(values)) {
    const [name, key] = column.split(':');
    record[name] = key === undefined ? value : { ...record[name], [key]: value };
  }
  return record;
}
