/** Fuzz targets for the decoders of values: those of `connect()` calls, and those of typed tables. */
import assert from 'node:assert/strict';
import { wordsOf } from '../../../src/base/cell/index.ts';
import {
  encodePart,
  partFormOf,
  splitKeyInPlace,
} from '../../../src/base/model/saved_types/key_parts.ts';
import { parseDeadline } from '../../../src/base/model/saved_types/deadline_cell.ts';
import {
  Result,
  formatDuration,
  lapsedTypesText,
  parseDuration,
  readSavedTypes,
  withCurrentTypes,
  codecs,
} from '../../../src/base/model/index.ts';
import { orderedKey } from '../../../src/records/types/index.ts';
import { InPlaceReader } from '../../../src/base/model/saved_types/in_place.ts';
import { joinUsual, splitUsual } from '../../../src/records/types/usual_keys.ts';
import { parseMembers } from '../../../src/cli/load/json_members.ts';
import { TestMachine } from '../../../src/testing/index.ts';
import { decodeValues, encodeCall, encodeValues } from '../../../src/protocol/cellar/values.ts';
import { NOW_MS, createTable, unlessRefused, type FuzzTarget } from './target.ts';

class Options {
  readonly versions = 2;
  get limit(): number {
    return this.versions + 1;
  }
}

export const values: FuzzTarget = {
  async seeds() {
    await using store = await new TestMachine({ now: NOW_MS }).open();
    await createTable(store);
    const scalars = [undefined, null, true, 1.5, 7n, -7n, 'é', '\ud800', Buffer.of(1), new Date(5)];
    return [
      encodeValues(scalars),
      encodeValues([{ a: [{ ['__proto__']: 1 }] }, new Map([['k', 1]]), new RangeError('why')]),
      encodeValues([await store.table('fx').get('a')]),
      encodeCall('token', ['table', 'fx'], 'scan', [new Options()], ['scope'], 3),
    ];
  },
  async run(input) {
    const found = await unlessRefused(() => decodeValues(input, () => new Error('revived')));
    for (const value of found ?? []) {
      if (value instanceof Result) assert.equal(value.cells.length, value.size);
    }
  },
};

export const durations: FuzzTarget = {
  seeds: async () => ['30d', '1.5h', '1w2d3h4m5s6ms', '7 d'].map((text) => Buffer.from(text)),
  async run(input) {
    const ms = parseDuration(input.toString('latin1'));
    if (ms === null) return;
    assert.ok(ms >= 0);
    if (Number.isSafeInteger(ms)) assert.equal(parseDuration(formatDuration(ms)), ms);
  },
};

export const savedTypes: FuzzTarget = {
  seeds: async () =>
    [
      '{"version":4,"columns":{},"required":{"d:a":true},"lapsed":{"d:b":false},"omitted":{"d:b":true},"always":{"d:a":true,"d:b":false},"owners":{"m":"d"},"expiry":{"d":1000}}',
      '1798761600000/m',
    ].map((text) => Buffer.from(text)),
  async run(input) {
    const text = input.toString();
    assert.ok((parseDeadline(text).deadlineMs ?? 0) >= 0);
    const families = [{ name: 'd' }, { name: 'm' }];
    const table = { attributes: { CELLAR_TYPES: text }, families };
    const { expiry, required, always } = readSavedTypes(table);
    assert.ok(expiry === null || expiry.ttlMs > 0);
    const attributes = { CELLAR_TYPES: lapsedTypesText(table, [...required].slice(0, 2))! };
    const after = readSavedTypes({
      attributes: withCurrentTypes({ attributes, families }),
      families,
    });
    assert.deepEqual([after.expiry?.family, after.required], [expiry?.family, required]);
    assert.deepEqual(after.always, always);
    assert.ok([...required].slice(0, 2).every((name) => after.lapsed.has(name)));
  },
};

const KEYS = [
  [orderedKey('text', 'date desc', 'int'), ['acme', new Date(5), -1]],
  [orderedKey('long', 'text desc', 'bytes'), [-1n, 'é', Buffer.of(0, 255)]],
  [orderedKey('double', 'double desc'), [-0.5, Infinity]],
  [orderedKey('int desc', 'long desc', 'date'), [1, 2n, new Date(-5)]],
] as const;

function unlessUndecodable<T>(decode: () => T): T | undefined {
  try {
    return decode();
  } catch (error) {
    if (error instanceof RangeError) return undefined;
    throw error;
  }
}

const USUAL_PARTS = ['text', 'int', 'long', 'date', 'double'].flatMap((type) => [
  partFormOf(type)!,
  partFormOf(`${type} desc`)!,
]);

/**
 * The first byte is the number of parts, the next ones are their types, and the rest is a row key.
 * Whatever the shortcuts for usual keys return, the general rules must return too.
 */
export const usualKeys: FuzzTarget = {
  seeds: async () => [
    Buffer.from([1, 0, 2, ...orderedKey('text', 'int').encode(['a longer text than most', -1])]),
    Buffer.from([
      2,
      5,
      7,
      1,
      ...orderedKey('long desc', 'date desc', 'text desc').encode([5n, new Date(-5), 'a']),
    ]),
    Buffer.from([
      2,
      6,
      3,
      4,
      ...orderedKey('date', 'int desc', 'long').encode([new Date(8.64e15), 0, -1n]),
    ]),
  ],
  async run(input) {
    const keyAt = 2 + ((input[0] ?? 0) % 4);
    const parts = Array.from(input.subarray(1, keyAt), (n) => USUAL_PARTS[n % USUAL_PARTS.length]!);
    const key = input.subarray(keyAt);
    const decoded = unlessUndecodable(() =>
      splitKeyInPlace(parts, Buffer.from(key)).map((one, i) => codecs[parts[i]!.type].decode(one)),
    );
    const split = splitUsual(parts, key);
    if (split !== null) assert.deepEqual(split, decoded);
    const anyValues = [key.toString('latin1'), key.length / 2, 1n << BigInt(key.length % 70)];
    for (const given of [decoded ?? [], ...anyValues.map((one) => parts.map(() => one))]) {
      const joined = joinUsual(parts, given);
      if (joined === null) continue;
      const encoded = given.map((value, i) =>
        encodePart(parts[i]!, codecs[parts[i]!.type].encode(value as never)),
      );
      assert.deepEqual(joined, Buffer.concat(encoded));
    }
  },
};

/** An input is a row key, and also the value of a cell. */
export const records: FuzzTarget = {
  seeds: async () => [
    ...KEYS.map(([key, parts]) => key.encode(parts as never)),
    ...['1', 'four', 'eight é'].map((text) => Buffer.from(text)),
  ],
  async run(input) {
    for (const [key] of KEYS) {
      const parts = unlessUndecodable(() => key.decode(input));
      // Every NaN is written as the same one.
      if (parts === undefined || parts.some(Number.isNaN)) continue;
      assert(input.equals(key.encode(parts as never)), 'the parts name another row');
    }
    const held = {
      valuesIn: input,
      valuesWords: wordsOf(input),
      valuesFrom: 0,
      valuesTo: input.length,
    };
    const reader = new InPlaceReader(held as never);
    for (const form of ['text', 'int', 'long', 'double', 'boolean'] as const) {
      const value = reader.read(form, 0, input.length);
      if (value !== undefined) assert.equal(value, codecs[form].decode(input));
    }
  },
};

export const jsonMembers: FuzzTarget = {
  seeds: async () =>
    ['{}', String.raw`{"a\\":"\"}\\", "b" : [1,{"c":"],"}] ,"d":null,"\u00e9":-1.5e3}`].map(
      (text) => Buffer.from(text),
    ),
  async run(input) {
    const members = await unlessRefused(() => parseMembers(input.toString()));
    if (members === null) return;
    const { names, texts, literals } = members;
    const entries = names.map((name, at) => [
      name,
      literals.has(name) ? JSON.parse(texts[at] ?? 'null') : texts[at],
    ]);
    assert.deepEqual(Object.fromEntries(entries), JSON.parse(input.toString()));
  },
};
