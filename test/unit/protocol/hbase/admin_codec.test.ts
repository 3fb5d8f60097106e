/** The codec of administrative messages against protobufjs, on generated messages of every method. */
import * as fc from 'fast-check';
import protobuf from 'protobufjs';
import { expect, test } from 'vitest';
import * as codec from '../../../../src/protocol/hbase/admin/codec.ts';
import { MESSAGES, METHODS } from '../../../../src/protocol/hbase/admin/schema.ts';

const declarations = Object.entries(MESSAGES).map(([name, fields]) => {
  const lines = Object.entries(fields).map(([key, [number, type]]) => {
    const label = type.endsWith('[]') ? 'repeated' : 'optional';
    return `${label} ${type.replace('[]', '')} ${key} = ${number};`;
  });
  return `message ${name} { ${lines.join(' ')} }`;
});
const { root } = protobuf.parse(`syntax = "proto2"; ${declarations.join('\n')}`);

const SCALARS = {
  bool: fc.boolean(),
  int32: fc.integer(),
  uint32: fc.integer({ min: 0, max: 2 ** 32 - 1 }),
  int64: fc.oneof(fc.bigInt(-(2n ** 63n), 2n ** 63n - 1n).map(String), fc.maxSafeInteger()),
  uint64: fc.oneof(fc.bigInt(0n, 2n ** 64n - 1n).map(String), fc.maxSafeNat()),
  string: fc.string({ unit: 'binary' }),
  bytes: fc.uint8Array({ maxLength: 200 }).map((bytes) => Buffer.from(bytes)),
};

function arbitraryOf(type) {
  if (type.endsWith('[]')) return fc.array(arbitraryOf(type.slice(0, -2)), { maxLength: 3 });
  if (type in SCALARS) return SCALARS[type];
  const fields = Object.entries(MESSAGES[type]);
  return fc.record(
    Object.fromEntries(fields.map(([key, [, one]]) => [key, fc.option(arbitraryOf(one))])),
  );
}

/** For each message, its encoder and decoder by way of one method that has it. */
const CODECS = new Map(
  Object.entries(METHODS).flatMap(([method, [request, response]]) => [
    [request, [codec.encodeRequest.bind(null, method), codec.decodeRequest.bind(null, method)]],
    [response, [codec.encodeResponse.bind(null, method), codec.decodeResponse.bind(null, method)]],
  ]),
);

function outcomeOf(decode) {
  try {
    return decode();
  } catch {
    return 'malformed';
  }
}

/** Fields that a message may not expect: a varint, fixed and packed numbers, a group, a long tag. */
const STRAYS = [
  '0805',
  '1005',
  '0d01020304',
  '110102030405060708',
  '0a020102',
  '1a0101',
  '0b10010c',
  '888080801001',
];
const STRAY = fc.constantFrom('', ...STRAYS).map((hex) => Buffer.from(hex, 'hex'));

// protobufjs refuses a group in a message without fields.
test.each([...CODECS].filter(([name]) => name !== 'Empty'))(
  '%s is written and read as by protobufjs',
  async (name, [encode, decode]) => {
    const type = root.lookupType(name);
    const expected = (bytes) => type.toObject(type.decode(bytes), { longs: String, arrays: true });
    const message = arbitraryOf(name);
    const property = fc.property(message, message, STRAY, fc.nat(), (first, second, stray, cut) => {
      const bytes = Buffer.from(encode(first));
      expect(bytes).toEqual(Buffer.from(type.encode(type.fromObject(first)).finish()));
      expect(decode(bytes)).toEqual(expected(bytes));
      const joined = Buffer.concat([bytes, stray, encode(second)]);
      for (const input of [joined, joined.subarray(0, cut % (joined.length + 1))]) {
        expect(outcomeOf(() => decode(input))).toEqual(outcomeOf(() => expected(input)));
      }
    });
    await fc.assert(property, { numRuns: 20 });
  },
);
