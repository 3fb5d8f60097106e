import zlib from 'node:zlib';
import { expect, test, vi } from 'vitest';
import { crc32c, crc32cOfWords } from '../../../../src/base/cell/crc32c.ts';

const of = (bytes: Uint8Array): number => crc32c(bytes, 0, bytes.length);

/** The definition, a bit at a time. */
function slowCrc32c(bytes: Uint8Array): number {
  let crc = 0xffffffff;
  for (const byte of bytes) {
    crc ^= byte;
    for (let bit = 0; bit < 8; bit++) crc = crc & 1 ? (crc >>> 1) ^ 0x82f63b78 : crc >>> 1;
  }
  return ~crc >>> 0;
}

// RFC 3720 appendix B.4, and the check value of the CRC catalogue.
test.each([
  { name: 'nothing', bytes: Buffer.alloc(0), want: 0 },
  { name: '123456789', bytes: Buffer.from('123456789'), want: 0xe3069283 },
  { name: '32 zeros', bytes: Buffer.alloc(32), want: 0x8a9136aa },
  { name: '32 ones', bytes: Buffer.alloc(32, 0xff), want: 0x62a8ab43 },
  { name: '0 … 31', bytes: Buffer.from(Array.from({ length: 32 }, (_, i) => i)), want: 0x46dd794e },
])('$name', ({ bytes, want }) => {
  expect(of(bytes)).toBe(want);
});

test('every length and offset agrees with the definition, and so does every split', () => {
  const bytes = Uint8Array.from({ length: 100 }, (_, i) => (i * 151 + 13) & 0xff);
  for (let at = 0; at < 9; at++) {
    for (let length = 0; length <= 80; length++) {
      expect(crc32c(bytes, at, length)).toBe(slowCrc32c(bytes.subarray(at, at + length)));
    }
  }
  const whole = of(bytes);
  for (let cut = 0; cut <= bytes.length; cut++) {
    expect(crc32c(bytes, cut, bytes.length - cut, crc32c(bytes, 0, cut))).toBe(whole);
  }
});

test('by words it is the same, at any alignment and behind any bytes', () => {
  const bytes = Uint8Array.from({ length: 200 }, (_, i) => i * 151 + 7);
  for (let at = 0; at < 9; at++) {
    for (let length = 0; length < 190; length += 8) {
      const seed = slowCrc32c(bytes.subarray(0, at));
      expect(crc32cOfWords(new DataView(bytes.buffer), at, length, seed)).toBe(
        slowCrc32c(bytes.subarray(0, at + length)),
      );
    }
  }
});

test('long ranges agree with the definition, with `zlib.crc32c` and without it', async () => {
  expect(zlib).toHaveProperty('crc32c');
  // A copy of its own, because the test files of a worker share their modules.
  const hidden = vi.spyOn(zlib, 'crc32c', 'get').mockReturnValue(undefined);
  const plain = await import('../../../../src/base/cell/crc32c.ts?plain');
  expect(hidden).toHaveBeenCalledOnce();
  hidden.mockRestore();
  const bytes = Uint8Array.from({ length: 4 + 65536 }, (_, i) => i * 151 + (i >> 8));
  const words = new DataView(bytes.buffer, 1);
  const seed = slowCrc32c(bytes.subarray(0, 4));
  for (const way of [{ crc32c, crc32cOfWords }, plain]) {
    for (const length of [184, 192, 200, 4096, 65536]) {
      const whole = slowCrc32c(bytes.subarray(0, 4 + length));
      expect(way.crc32c(bytes, 4, length, seed)).toBe(whole);
      expect(way.crc32cOfWords(words, 3, length, seed)).toBe(whole);
      expect(way.crc32c(bytes, 4, length, -1)).toBe(way.crc32cOfWords(words, 3, length, ~0 >>> 0));
    }
  }
});
