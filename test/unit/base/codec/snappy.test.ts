/** Our Snappy encoder and decoders, judged by another implementation. */
import { readFileSync, writeFileSync } from 'node:fs';
import snappy from 'snappyjs';
import { expect, test } from 'vitest';
import loadWabt from 'wabt';
import { decodeSnappy } from '../../../../src/base/codec/chunk_decoders.ts';
import { encodeSnappy } from '../../../../src/base/codec/snappy_encoder.ts';
import { SNAPPY_WASM } from '../../../../src/base/codec/snappy_wasm.ts';
import { seeded } from '../../../../src/io/index.ts';
import { decodeInBothWays } from '../../../support/snappy.ts';

/** Random bytes and repeats of earlier ones, near and far, short and long. */
function sample(random, size) {
  const bytes = Buffer.alloc(size + 3).subarray(3);
  const span = () => 1 + random.int(2 ** random.int(18));
  for (let at = 0; at < size;) {
    const offset = at > 0 && random.int(2) === 0 ? Math.min(span(), at) : 0;
    for (const end = Math.min(size, at + (span() >> random.int(12)) + 1); at < end; at++) {
      bytes[at] = offset === 0 ? random.int(256) : bytes[at - offset];
    }
  }
  return bytes;
}

test('all decoders give back what was encoded', () => {
  const random = seeded(7);
  const sizes = [...Array(80).keys(), 255, 256, 257, 4096, 65_535, 65_536, 65_537, 196_608];
  for (const size of sizes) {
    const noise = Buffer.from(Array.from({ length: size }, () => random.int(256)));
    for (const input of [noise, Buffer.alloc(size), sample(random, size), sample(random, size)]) {
      const chunk = encodeSnappy(input);
      expect(input.equals(snappy.uncompress(Buffer.from(chunk))), `size ${size}`).toBe(true);
      expect(input.equals(decodeSnappy(chunk, size)), `size ${size}`).toBe(true);
      const { inWasm, inScript } = decodeInBothWays(chunk);
      expect([input.equals(inWasm), input.equals(inScript)], `size ${size}`).toEqual([true, true]);
    }
  }
});

test('text shrinks about as much as with the other implementation', () => {
  const random = seeded(8);
  const words = Array.from({ length: 2000 }, () => `word${random.int(40) ** 3}`);
  const text = Buffer.from(words.join(' '));
  expect(encodeSnappy(text).length).toBeLessThan(1.05 * snappy.compress(text).length);
});

test('a chunk that is too large for the memory of WebAssembly is decoded too', () => {
  const input = sample(seeded(9), 400_000);
  expect(input.equals(decodeSnappy(snappy.compress(input), input.length))).toBe(true);
});

test.each([
  {
    name: 'a copy with an offset of four bytes',
    chunk: [5, 4, 7, 8, 11, 2, 0, 0, 0],
    want: [7, 8, 7, 8, 7],
  },
  { name: 'a literal with a length of four bytes', chunk: [1, 252, 0, 0, 0, 0, 9], want: [9] },
  { name: 'a literal of 2^32 bytes', chunk: [0, 252, 255, 255, 255, 255], want: null },
  { name: 'a copy from before the start', chunk: [5, 0, 7, 1, 2], want: null },
  { name: 'a copy with an offset of 0', chunk: [5, 0, 7, 1, 0], want: null },
  { name: 'a copy that is cut off', chunk: [5, 0, 7, 14, 1], want: null },
  { name: 'too little output', chunk: [2, 0, 7], want: null },
  { name: 'too much output', chunk: [1, 4, 7, 8], want: null },
])('both decoders judge $name as the format says', ({ chunk, want }) => {
  const bytes = want && Buffer.from(want);
  expect(decodeInBothWays(Buffer.from(chunk))).toEqual({ inWasm: bytes, inScript: bytes });
});

test('the binary is that of its source', async () => {
  const source = readFileSync('src/base/codec/snappy.wat', 'utf8');
  const { buffer } = (await loadWabt()).parseWat('snappy.wat', source).toBinary({});
  const binary = Buffer.from(buffer).toString('base64');
  if (process.env['REWRITE'] === '1') {
    const file = 'src/base/codec/snappy_wasm.ts';
    writeFileSync(file, readFileSync(file, 'utf8').replace(`'${SNAPPY_WASM}'`, `'${binary}'`));
  } else expect(SNAPPY_WASM).toBe(binary);
});
