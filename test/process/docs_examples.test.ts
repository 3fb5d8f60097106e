/** Runs the code of each page and of the docstrings. test/README.md has the conventions. */
import { test } from 'vitest';
import { readExamples, runExamples } from '../support/page_runner.ts';
import { ROOT } from '../support/pages.ts';

test.skipIf(process.platform === 'win32').each(readExamples(ROOT))(
  '$page',
  { timeout: 240_000 },
  ({ blocks }) => runExamples(blocks),
);
