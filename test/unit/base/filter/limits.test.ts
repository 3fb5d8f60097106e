/** The limits of regular expressions, and of the messages that quote them. */
import { expect, test } from 'vitest';
import { openEmbedded } from '../../../../src/embedded/index.ts';
import { compileRegex } from '../../../../src/base/filter/regex/index.ts';
import { MESSAGE_LENGTH_MAX } from '../../../../src/io/index.ts';
import { REGEX_STEPS_MAX } from '../../../../src/base/filter/regex/limits.ts';

function find(pattern: string, text: string, spent = 0): boolean {
  return compileRegex(pattern, 0).find(Uint32Array.from(Buffer.from(text)), text.length, spent);
}

test('a backtracking search is refused when its stack is full', () => {
  expect(() => find('((((((((.))))))))*\\1(?=z)', 'ab'.repeat(150_000))).toThrow(/open choices/);
});

test('a linear search is refused when the steps of its cell are used up', () => {
  const text = 'a'.repeat(1000);
  expect(find('a{50}b', text)).toBe(false);
  expect(() => find('a{50}b', text, REGEX_STEPS_MAX)).toThrow(/given up after \d+ steps/);
});

test.each(['needle', '.*needle', 'a.*needle', '^.*?needle$', '(?<=a)needle'])(
  '%s needs no steps beyond those for each character',
  (pattern) => expect(find(pattern, `${'a'.repeat(20_000)}needle`, REGEX_STEPS_MAX)).toBe(true),
);

test('an error keeps the start and the end of a long message', async () => {
  await using store = await openEmbedded();
  await store.admin.createTable({ name: 't', families: ['f'] });
  const filter = `ValueFilter(=,'regexstring:${'a'.repeat(50_000)}')`;
  const error = (await store
    .table('t')
    .get('r', { filter })
    .catch((thrown: unknown) => thrown)) as Error;
  expect(error.message.length).toBeLessThanOrEqual(MESSAGE_LENGTH_MAX);
  expect(error.message).toMatch(/Regular expression 'a+ … \(\d+ characters omitted\) … a+' is too/);
});
