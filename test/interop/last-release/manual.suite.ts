/**
 * Runs the examples of the last release's manual on this tree. One that fails needs an entry in
 * breaks.ts. Its page must then pass with the step that the changelog gives.
 */
import { expect, test } from 'vitest';
import { readExamples, runExamples } from '../../support/page_runner.ts';
import { textOf } from '../../support/pages.ts';
import { BREAKS, type Break } from './breaks.ts';
import { LAST, RELEASE } from './checkout.ts';

const PAGES = readExamples(LAST);
const [coming] = textOf('CHANGELOG.md').split(`\n## ${RELEASE} `);
const UPGRADING = /^### Upgrading\n([^]*?)(?=^#|(?![^]))/m.exec(coming!)?.[1] ?? '';

test.each(PAGES)('$page', async ({ page, blocks }) => {
  const breaks = BREAKS.filter((one) => one.page === page);
  const upgraded = (steps: readonly Break[]) =>
    blocks.map((block) => ({
      ...block,
      code: steps.reduce((code, { was, now }) => code.replaceAll(was, () => now), block.code),
    }));
  await runExamples(upgraded(breaks));
  for (const one of breaks) {
    expect(UPGRADING.replaceAll(/\s+/g, ' ')).toContain(one.entry);
    const withoutStep = upgraded(breaks.filter((other) => other !== one));
    await expect(runExamples(withoutStep), `${one.was} still works`).rejects.toThrow();
    console.log(`${page} of ${RELEASE} fails at ${one.was}\n  Upgrading: ${one.entry}`);
  }
});

test('every break names a page', () => {
  expect(BREAKS.filter((one) => !PAGES.some(({ page }) => page === one.page))).toEqual([]);
});
