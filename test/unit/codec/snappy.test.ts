/** Our Snappy encoder, judged by another implementation's decoder. */
import snappy from 'snappyjs';
import { expect, test } from 'vitest';
import { decodeSnappy } from '../../../src/codec/chunk_decoders.ts';
import { encodeSnappy } from '../../../src/codec/snappy_encoder.ts';
import { seeded } from '../../../src/io/index.ts';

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

test('both decoders give back what was encoded', () => {
  const random = seeded(7);
  const sizes = [...Array(80).keys(), 255, 256, 257, 4096, 65_535, 65_536, 65_537, 196_608];
  for (const size of sizes) {
    const noise = Buffer.from(Array.from({ length: size }, () => random.int(256)));
    for (const input of [noise, Buffer.alloc(size), sample(random, size), sample(random, size)]) {
      const chunk = encodeSnappy(input);
      expect(input.equals(snappy.uncompress(Buffer.from(chunk))), `size ${size}`).toBe(true);
      expect(input.equals(decodeSnappy(chunk, size)), `size ${size}`).toBe(true);
    }
  }
});

test('text shrinks about as much as with the other implementation', () => {
  const random = seeded(8);
  const words = Array.from({ length: 2000 }, () => `word${random.int(40) ** 3}`);
  const text = Buffer.from(words.join(' '));
  expect(encodeSnappy(text).length).toBeLessThan(1.05 * snappy.compress(text).length);
});
