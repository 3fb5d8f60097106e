/** Fuzz targets for the decoders of values: those of `connect()` calls, and those of typed tables. */
import assert from 'node:assert/strict';
import { wordsOf } from '../../../src/cell/index.ts';
import { Result, codecs, orderedKey } from '../../../src/model/index.ts';
import { InPlaceReader } from '../../../src/model/records/in_place.ts';
import { TestMachine } from '../../../src/testing/index.ts';
import { decodeValues, encodeCall, encodeValues } from '../../../src/wire/extension/values.ts';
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
    const held = { heldIn: input, heldWords: wordsOf(input), rowAt: 0, heldTo: input.length };
    const reader = new InPlaceReader(held as never);
    for (const form of ['text', 'int', 'long', 'double', 'boolean'] as const) {
      const value = reader.read(form, 0, input.length);
      if (value !== undefined) assert.equal(value, codecs[form].decode(input));
    }
  },
};
