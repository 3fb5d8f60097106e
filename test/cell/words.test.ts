import { expect, test } from 'vitest';
import { WORD_COPY_MAX, copyBytes, copyWords, wordsOf } from '../../src/cell/index.ts';

const byWords: typeof copyBytes = (from, fromAt, to, toAt, length) => {
  copyWords(wordsOf(from), fromAt, wordsOf(to), toAt, length);
};

test.each([
  { name: 'words', copy: byWords, shortest: 16 },
  { name: 'bytes', copy: copyBytes, shortest: 0 },
])(
  '$name: every length at every alignment is copied, and nothing beside it',
  ({ copy, shortest }) => {
    // A block that does not begin with its buffer.
    const from = new Uint8Array(WORD_COPY_MAX + 32).map((_, i) => (i * 37) & 0xff).subarray(5);
    for (let length = shortest; length <= WORD_COPY_MAX; length++) {
      const fromAt = length % 7;
      const toAt = length % 5;
      const to = new Uint8Array(WORD_COPY_MAX + 16).fill(0xaa);
      const want = Uint8Array.from(to);
      want.set(from.subarray(fromAt, fromAt + length), toAt);
      copy(from, fromAt, to, toAt, length);
      expect(Buffer.compare(to, want), `${length}`).toBe(0);
    }
  },
);
