import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { CorruptionException } from '../../../../src/io/index.ts';
import { decodeEdits } from '../../../../src/storage/manifest/index.ts';
import { Packer } from '../../../../src/storage/manifest/pack.ts';

const leaf = fc.oneof(
  fc.constant(null),
  fc.boolean(),
  fc.nat(),
  fc.maxSafeNat(),
  fc.constantFrom(0, 127, 128, 255, 256, 65_535, 65_536, 2 ** 32 - 1, 2 ** 32, -1, -32),
  fc.string({ unit: 'grapheme', maxLength: 300 }),
  fc.uint8Array({ maxLength: 300 }).map((bytes) => Buffer.from(bytes)),
);
const value = fc.letrec<{ node: unknown }>((tie) => ({
  node: fc.oneof({ maxDepth: 4 }, leaf, fc.array(tie('node'), { maxLength: 20 })),
})).node;

test('a value comes back, and shares no memory with its payload', async () => {
  const packer = new Packer();
  await fc.assert(
    fc.property(value, (given) => {
      const payload = packer.encode(given);
      const decoded = packer.decode(payload);
      payload.fill(0);
      expect(decoded).toEqual(given);
    }),
  );
});

test('long texts, bytes and lists', () => {
  const packer = new Packer();
  const given = ['x'.repeat(70_000), Buffer.alloc(70_000, 1), new Array<number>(70_000).fill(300)];
  expect(packer.decode(packer.encode(given))).toEqual(given);
});

test('every prefix, bytes behind, deep nesting and other types are corruption', () => {
  const packer = new Packer();
  const decode = (bytes: Uint8Array) => () => decodeEdits(packer, bytes, { path: 'm', at: 0 });
  const payload = packer.encode([[1, 'abc', Buffer.from('xyz'), 2 ** 40, null], 70_000, 300]);
  for (let size = 0; size < payload.length; size++)
    expect(() => packer.decode(payload.subarray(0, size))).toThrow('BUFFER_SHORTAGE');
  expect(decode(Buffer.of(0x90))()).toEqual([]);
  for (const hex of ['9000', '91'.repeat(200_000), 'ddffffffff', '9180', '91d40d00', '91c1', ''])
    expect(decode(Buffer.from(hex, 'hex'))).toThrow(CorruptionException);
});
