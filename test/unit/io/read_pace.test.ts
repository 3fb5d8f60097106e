import { expect, test } from 'vitest';
import { ReadPace } from '../../../src/io/real/read_pace.ts';

/** `t` for each read made in the thread, `p` for one through the pool. */
function reads(pace: ReadPace, count: number, elapsedMs: number, bytes = 65_536): string {
  return Array.from({ length: count }, () => {
    const isQuick = pace.isQuick(bytes);
    if (isQuick) pace.note(elapsedMs);
    else pace.rest(bytes);
    return isQuick ? 't' : 'p';
  }).join('');
}

test('fast reads are made in the thread, but the event loop runs after 256 or 2 ms', () => {
  expect(reads(new ReadPace(), 33 * 10, 1 / 16)).toMatch(/^(t{32}p){10}$/);
  expect(reads(new ReadPace(), 257 * 10, 0.001)).toMatch(/^(t{256}p){10}$/);
});

test('a slow disk holds up the thread ever more seldom, and is trusted again when it is fast', () => {
  const pace = new ReadPace();
  expect(reads(pace, 20_000, 5)).toMatch(/^tptp{8}tp{32}tp{128}tp{512}tp{2048}(tp{8192})+tp*$/);
  expect(reads(pace, 9000, 1 / 16)).toMatch(/^p+(t{32}p)+t*$/);
});

test('one slow read among many fast ones does not hand the reads to the pool', () => {
  const pace = new ReadPace();
  expect(reads(pace, 100, 0.001) + reads(pace, 1, 5) + reads(pace, 9, 0.001)).toMatch(
    /^t{101}pt{8}$/,
  );
});

test('a thread that loses its processor now and then keeps its reads', () => {
  const pace = new ReadPace();
  const period = () => reads(pace, 600, 0.005) + reads(pace, 1, 50);
  expect(Array.from({ length: 20 }, period).join('')).not.toContain('pp');
});

test('a disk on which one read in twenty waits reaches the pool', () => {
  const pace = new ReadPace();
  const all = Array.from({ length: 1000 }, () => reads(pace, 19, 0.005) + reads(pace, 1, 5));
  expect(all.join('').replaceAll('p', '').length).toBeLessThan(1000);
});

test('large reads always go through the pool', () => {
  expect(reads(new ReadPace(), 100, 0, 1 << 20)).toBe('p'.repeat(100));
});
