/** The index of the watches' ranges, against a plain list. */
import { expect, test } from 'vitest';
import { NO_STOP, RangeIndex } from '../../../../src/base/cell/range_index.ts';
import { seeded } from '../../../../src/io/index.ts';

test.each([1, 2, 3])('it finds what a list finds, while ranges come and go: seed %i', (seed) => {
  const random = seeded(seed);
  const anyKey = () =>
    Array.from({ length: random.int(4) }, () => '\0ab\xFF'[random.int(4)]).join('');
  const index = new RangeIndex();
  const list = [];
  for (let step = 0; step < 1500; step++) {
    if (random.int(40) < list.length) index.delete(list.splice(random.int(list.length), 1)[0]);
    else {
      const start = anyKey();
      const stop =
        random.int(30) === 0 ? NO_STOP : [`${start}\0`, `${start}b`, anyKey()][random.int(3)];
      list.push({ start, stop, step });
      index.add(list.at(-1));
    }
    const keys = [anyKey(), anyKey()];
    const having = (some) =>
      list.filter(({ start, stop }) => some.some((key) => start <= key && key < stop));
    expect(index.find(keys).sort((a, b) => a.step - b.step)).toEqual(having(keys));
    const row = Buffer.from(`x${keys[0]}x`, 'latin1');
    expect(index.covers(row, 1, row.length - 2)).toBe(having([keys[0]]).length > 0);
  }
});

test('a change and the next search look at none of the other ranges', () => {
  let looks = 0;
  const rangeOf = (key) =>
    new Proxy({ start: key, stop: `${key}\0` }, { get: (own, name) => (looks++, own[name]) });
  const index = new RangeIndex();
  // In ascending order, which would overflow the stack of a tree that is not balanced.
  for (let i = 0; i < 30_000; i++) index.add(rangeOf(String(i).padStart(5, '0')));
  const guest = rangeOf('guest');
  looks = 0;
  index.add(guest);
  expect([index.covers(Buffer.from('other'), 0, 5), index.find(['00007']).length]).toEqual([
    false,
    1,
  ]);
  index.delete(guest);
  expect(looks).toBeLessThan(100);
});
