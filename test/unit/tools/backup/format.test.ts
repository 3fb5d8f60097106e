/** JSON of manifests: nothing is taken for something else. */
import { expect, test } from 'vitest';
import { plainOf, richOf } from '../../../../src/base/codec/index.ts';
import { decodeSealed, encodeSealed } from '../../../../src/tools/common/sealed_json.ts';

test.each([
  [5n],
  [-5n],
  [{ a: 2n ** 63n, b: Uint8Array.of(0, 255), c: [null, 'x', true, 1.5] }],
  [{ n: '123', x: 'ff', t: 5 }],
  [{ $n: '123' }],
  [{ $o: [] }],
  [{ $x: 'ff', other: { $t: 5n } }],
  [new Date(5)],
])('%s there and back', (value) => {
  expect(richOf(JSON.parse(JSON.stringify(plainOf(value))))).toEqual(value);
});

test('every flipped bit of a manifest is found', () => {
  const seal = { format: 'f', version: 1 };
  const body = { ...seal, tso: '123', list: ['a', { b: 1 }] };
  const whole = encodeSealed(body);
  expect(decodeSealed(whole, 'm.json', seal)).toEqual(body);
  for (let bit = 0; bit < whole.length * 8; bit++) {
    const bytes = Uint8Array.from(whole);
    bytes[bit >> 3] = bytes[bit >> 3]! ^ (1 << (bit & 7));
    const isBlank = (byte: number): boolean => [0x09, 0x0a, 0x0d, 0x20].includes(byte);
    if (isBlank(whole[bit >> 3]!) && isBlank(bytes[bit >> 3]!)) continue;
    expect(() => decodeSealed(bytes, 'm.json', seal), String(bit)).toThrow(
      expect.objectContaining({ code: 'CorruptionException' }),
    );
  }
});
