/** The shortcuts of regular expressions on long texts find what the plain backtracker finds. */
import { expect, test } from 'vitest';
import { Backtracker } from '../../../../src/base/filter/regex/backtracker.ts';
import { compileExpression } from '../../../../src/base/filter/regex/compiler.ts';
import { compileRegex } from '../../../../src/base/filter/regex/index.ts';
import { parseExpression } from '../../../../src/base/filter/regex/parser.ts';
import { PREFILTER_LENGTH_MIN } from '../../../../src/base/filter/regex/prefilter.ts';
import { seeded } from '../../../unit/storage/region/scan/support.ts';

const pointsOf = (text: string): Uint32Array => Uint32Array.from(text, (c) => c.codePointAt(0)!);

function search(pattern: string, text: string): { found: boolean; steps: number } {
  const regex = compileRegex(pattern, 0);
  const points = pointsOf(text);
  return { found: regex.find(points, points.length), steps: regex.steps };
}

const PIECES = String.raw`a b . \s \w \W é [^a] \b \B $ \Z \z (?m:^) (?m:$) (?md:$) (?:a|\n)? b{2}`;
const BACKTRACKING = String.raw`(?=a) (?!b) (?<=a) (?<!\s) (?>a|ab) b?+ (.)\1 (?:(?=b).)+`;

test.each([
  { name: 'cached transitions', pieces: PIECES },
  { name: 'the prefilter', pieces: `${PIECES} ${BACKTRACKING}` },
])('$name: random expressions', ({ pieces }) => {
  const random = seeded(5);
  const pick = (values: readonly string[]): string => values[Math.floor(random() * values.length)]!;
  const some = (count: number, values: readonly string[]): string =>
    Array.from({ length: count }, () => pick(values)).join('');
  const alphabet = [...'ab é\r\n\u2028'];
  const outcomes = new Set<boolean>();
  for (let round = 0; round < 150; round++) {
    // `x` keeps threads alive through the filler, so that the varied end is searched from the cache.
    const body = some(3 + (round % 3), pieces.split(' '));
    const pattern = `${pick(['x', '^x'])}(?s:.*)y(?s:.*)${body}`;
    const end = some(40, alphabet);
    const points = pointsOf(`x${'-'.repeat(PREFILTER_LENGTH_MIN)}y${end}`);
    const plain = new Backtracker(compileExpression(parseExpression(pattern, 0), pattern), pattern);
    const want = plain.find(points, points.length);
    const found = compileRegex(pattern, 0).find(points, points.length);
    expect(found, `${pattern} in ${JSON.stringify(end)}`).toBe(want);
    outcomes.add(want);
  }
  expect(outcomes.size).toBe(2);
});

test.each(['a.*z', '(?:a|b|ab|ba)+.{20}z', String.raw`(a|b)*\1z`, '(?<=a)b.*z'])(
  '%s takes about one step for each character of a long text without a match',
  (pattern) => {
    const { found, steps } = search(pattern, 'ab'.repeat(25_000));
    expect(found).toBe(false);
    expect(steps).toBeLessThan(60_000);
  },
);

test('a search goes on when its cache is full', () => {
  const random = seeded(6);
  const text = Array.from({ length: 5000 }, () => (random() < 0.5 ? 'a' : 'b')).join('');
  for (const pattern of ['a[ab]{16}c', '(?=a)a[ab]{16}c']) {
    expect(search(pattern, `${text}a${'b'.repeat(16)}c`).found).toBe(true);
    expect(search(pattern, `${text}b${'a'.repeat(16)}c`).found).toBe(false);
  }
});
