import { expect, test } from 'vitest';
import { cellarVersion } from '../../bench/harness/common/peers.ts';
import { describeSpeed, plotHeadlines } from '../../bench/harness/report/headlines.ts';
import { readResult } from '../../bench/harness/report/results.ts';
import { textOf } from '../support/pages.ts';

test("the README's figures are those of this version", () => {
  const sources = { resultOf: readResult, page: textOf('docs/bench.md') };
  const section = describeSpeed(sources);
  const remedy = 'measure again, as bench/README.md describes';
  expect(section, remedy).toContain(`These are the figures of Cellar ${cellarVersion()}.`);
  expect(plotHeadlines(sources), remedy).not.toContain('not measured');
  expect(textOf('README.md'), 'run `npm run bench -- --readme`').toContain(section);
});
