import { expect, test } from 'vitest';
import {
  WORD_COPY_MAX,
  copyBytes,
  copyWords,
  sameWords,
  wordsOf,
} from '../../../../src/base/cell/index.ts';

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

test.each([
  ['a signalling NaN', 0x7ff0_0000_0000_0001n],
  ['a NaN with a sign and a payload', 0xfff8_1234_5678_9abcn],
  ['the NaN that V8 keeps for holes', 0xfff7_ffff_fff7_ffffn],
  ['minus zero', 0x8000_0000_0000_0000n],
  ['the least double', 1n],
  ['minus infinity', 0xfff0_0000_0000_0000n],
])('bytes that are %s keep their bits, also once the copy is compiled', (_, bits) => {
  const [from, to] = [wordsOf(new Uint8Array(32)), wordsOf(new Uint8Array(32))];
  let changed = 0;
  for (let i = 0; i < 100_000; i++) {
    const at = 8 * (i % 4);
    from.setBigUint64(at, bits, true);
    copyWords(from, 0, to, 0, 32);
    if (to.getBigUint64(at, true) !== bits) changed++;
    from.setBigUint64(at, 0n, true);
  }
  expect(changed).toBe(0);
});

test('ranges are the same unless a byte within them differs', () => {
  const bytes = Uint8Array.from({ length: 24 }, (_, i) => i * 11);
  for (let length = 4; length <= 20; length++) {
    for (let changed = 0; changed < bytes.length; changed++) {
      const other = Uint8Array.from([0, ...bytes.with(changed, 0xff)]);
      const isWithin = changed >= 2 && changed < 2 + length;
      expect(sameWords(wordsOf(bytes), 2, wordsOf(other), 3, length)).toBe(!isWithin);
    }
  }
});
