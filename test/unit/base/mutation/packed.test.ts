import { describe, expect, test } from 'vitest';
import {
  LATEST_HIGH,
  LATEST_LOW,
  NO_BYTES,
  TYPE_DELETE_COLUMN,
  TYPE_DELETE_FAMILY,
  TYPE_MAXIMUM,
  TYPE_PUT,
  putU32,
  writeKeyValue,
} from '../../../../src/base/cell/index.ts';
import type { KeyValueParts } from '../../../../src/base/cell/index.ts';
import { IllegalArgumentException } from '../../../../src/base/model/index.ts';
import type { HiddenPut } from '../../../../src/base/model/index.ts';
import {
  PackedReader,
  PackedWriter,
  erasingTtl,
  exactly,
  toByteMutation,
  toReplacement,
  ttlTags,
  typedPut,
} from '../../../../src/base/mutation/index.ts';
import type { CallerMutation } from '../../../../src/base/mutation/index.ts';

const nonce = { group: -3n, nonce: 2n ** 62n };
const values = { 'f:a': 'one', 'g:b': 2n };
const cells = [
  { family: 'f', qualifier: 'a', value: 'x', ts: 5, ttl: 1000 },
  { family: 'f', qualifier: 'é', value: '' },
];
const timeRange = { min: 3, max: 2n ** 60n };

const RIGHT: Record<string, CallerMutation> = {
  'a put': toByteMutation({ put: 'r', values }),
  'a put with options': toByteMutation({
    put: 'r',
    values,
    options: { ts: 7, ttl: 2 ** 40, durability: 'ASYNC_WAL', nonce },
  }),
  'an erasing put': toByteMutation({ put: 'r', values, options: typedPut({ ttl: erasingTtl(9) }) }),
  'a typed put': toByteMutation({ put: 'r', values, options: typedPut() }),
  'cells with their own times': toByteMutation({ put: 'r', values: cells }),
  'a delete of a row': toByteMutation({ delete: 'r' }),
  'a delete of a row up to a time': toByteMutation({ delete: 'r', spec: { ts: 9, nonce } }),
  'all markers': toByteMutation({
    delete: 'r',
    spec: { ts: 4, families: ['f'], familyVersions: ['g'], columns: ['h:a'], versions: ['h:b'] },
  }),
  'an increment': toByteMutation({
    increment: 'r',
    amounts: { 'f:n': -1 },
    options: exactly({ timeRange, returnResults: false }),
  }),
  'an append': toByteMutation({ append: 'r', values, options: { timeRange, ttl: 5 } }),
  'a replace': toReplacement('r', values, { ttl: 5, nonce }),
  'a replace of columns': toReplacement('r', values, { columns: ['g', 'f:a', 'f:'] }),
  'a replace with nothing': toReplacement('r', {}, { columns: ['f'] }),
};

function pack(...mutations: CallerMutation[]): Uint8Array {
  const out = new PackedWriter();
  for (const one of mutations) out.mutation(one);
  return out.take();
}

const plain = (one: CallerMutation): object => ({
  ...one,
  cells: one.cells.subarray(one.from, one.to),
  from: 0,
  to: 0,
});

const sameBytes = (a: unknown, b: unknown): boolean | undefined =>
  a instanceof Uint8Array && b instanceof Uint8Array ? Buffer.compare(a, b) === 0 : undefined;

function block(...list: Partial<KeyValueParts>[]): Partial<CallerMutation> {
  const buf = Buffer.alloc(1000);
  let to = 0;
  for (const parts of list) {
    const end = writeKeyValue(buf, to + 4, {
      row: Buffer.from('r'),
      family: Buffer.from('f'),
      qualifier: Buffer.from('a'),
      timestampHigh: LATEST_HIGH,
      timestampLow: LATEST_LOW,
      type: TYPE_PUT,
      value: NO_BYTES,
      tags: NO_BYTES,
      ...parts,
    });
    putU32(buf, to, end - to - 4);
    to = end;
  }
  return { cells: buf, from: 0, to };
}

describe('packed mutations', () => {
  test('every kind keeps every member', () => {
    expect.addEqualityTesters([sameBytes]);
    const input = new PackedReader(pack(...Object.values(RIGHT)));
    for (const [name, one] of Object.entries(RIGHT))
      expect(plain(input.mutation()), name).toEqual(plain(one));
    expect(input.hasMore).toBe(false);
  });

  test('a hidden put is reported with the index of its listener', () => {
    const listeners = [(): number => 0, (): number => 1];
    const out = new PackedWriter();
    for (const onHidden of listeners)
      out.mutation(toByteMutation({ put: 'r', values, options: { onHidden } }));
    const reported: number[] = [];
    const input = new PackedReader(out.take(), (listener) => reported.push(listener));
    input.mutation();
    input.mutation().onHidden!({} as HiddenPut);
    expect(reported.map((index) => out.listeners[index])).toEqual([listeners[1]]);
    expect(() => new PackedReader(out.take()).mutation()).toThrow('takes no onHidden');
  });

  test.each(Object.entries(RIGHT))('every prefix of %s is refused', (_, mutation) => {
    const bytes = pack(mutation);
    for (let length = 0; length < bytes.length; length++) {
      const input = new PackedReader(bytes.subarray(0, length));
      expect(() => input.mutation()).toThrow(IllegalArgumentException);
    }
  });

  const marker = { type: TYPE_DELETE_COLUMN };
  const one = Buffer.from('1');
  test.each<[string, string, object]>([
    ['type 4 is unknown', 'a put', { type: 4 }],
    ['durability 5', 'a put', { durability: 5 }],
    ['flags', 'a put', { isExact: true }],
    ['flags', 'a put', { timestampLow: 0 }],
    ['flags', 'a delete of a row', { ttlMs: 5 }],
    ['flags', 'a replace', { type: 1 }],
    ['no cells', 'a put', { to: 0 }],
    ['no cells', 'an increment', { to: 0 }],
    ['Row length is 0', 'a delete of a row', { row: NO_BYTES }],
    ['Row length 32768', 'a delete of a row', { row: Buffer.alloc(32768) }],
    ['timestamp is negative', 'a delete of a row', { timestampHigh: 2 ** 31 }],
    ['timestamp is negative', 'a put', block({ timestampHigh: 2 ** 31 })],
    ['cells and a timestamp', 'all markers', { timestampLow: 0 }],
    ['out of range', 'a put', { ttlMs: 2 ** 53 }],
    ['out of range', 'a put', block({ tags: ttlTags(0) })],
    [
      'maxStamp is smaller',
      'an append',
      { timeRange: { minHigh: 0, minLow: 2, maxHigh: 0, maxLow: 1 } },
    ],
    ['cut short', 'a put', { to: 2 }],
    ['cut short', 'a put', { to: 20 }],
    ['row is empty', 'a put', block({ row: NO_BYTES })],
    ['another row', 'a put', block({}, { row: one })],
    ['family is too long', 'a put', block({ family: Buffer.alloc(128, 'f') })],
    ['no put', 'a put', block(marker)],
    ['8 bytes', 'an increment', block({ value: one })],
    ['no marker', 'all markers', block({})],
    ['no marker', 'all markers', block({ type: TYPE_MAXIMUM })],
    ['has a value', 'all markers', block({ ...marker, value: one })],
    ['has a qualifier', 'all markers', block({ type: TYPE_DELETE_FAMILY })],
    ['differ in timestamp', 'all markers', block(marker, { ...marker, timestampLow: 0 })],
    ['tags', 'all markers', block({ ...marker, tags: ttlTags(5) })],
    ['tags', 'a put', block({ tags: Uint8Array.of(0, 1, 5) })],
    ['tags', 'a put', block({ tags: ttlTags(5).fill(5, 2, 3) })],
    ['tags', 'an erasing put', block({ tags: ttlTags(5) })],
    ['takes no ts', 'a replace', block({ timestampLow: 0 })],
    ['not among the columns', 'a replace of columns', block({ qualifier: one })],
  ])('refuses "%s" in %s', (message, name, change) => {
    const read = (): unknown => new PackedReader(pack({ ...RIGHT[name]!, ...change })).mutation();
    expect(read).toThrow(IllegalArgumentException);
    expect(read).toThrow(message);
  });
});
