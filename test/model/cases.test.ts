/** Cases with Apache HBase's answers (test/model/diff/README.md), run on Cellar alone. */
import { readFileSync, readdirSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, test } from 'vitest';
import { replay } from './diff/case_file.ts';
import type { CaseFile } from './diff/case_file.ts';

const FOLDER = path.join(import.meta.dirname, 'cases');
const names = readdirSync(FOLDER).filter((name) => name.endsWith('.json'));

/**
 * On HBase, a WhileMatchFilter that ends at the border of a page ends the whole scan. A scan of the
 * API does not depend on its pages: with any batch size it gives HBase's answer without `caching`.
 */
function withDefaultCaching(file: CaseFile): CaseFile {
  const answers = new Map(file.steps.map(([step, answer]) => [JSON.stringify(step), answer]));
  const steps = file.steps.map(([step, answer]) => {
    const whole = JSON.stringify({ ...step, caching: undefined });
    const isPaged = 'caching' in step && whole.includes('WhileMatchFilter');
    return [step, (isPaged ? answers.get(whole) : undefined) ?? answer] as const;
  });
  return { ...file, steps };
}

describe('cases with the answers of Apache HBase', () => {
  test('there are some', () => {
    expect(names.length).toBeGreaterThan(0);
  });

  test.each(names)('%s', async (name) => {
    const file = JSON.parse(readFileSync(path.join(FOLDER, name), 'utf8')) as CaseFile;
    expect(await replay(withDefaultCaching(file))).toEqual([]);
  });
});
