/** CellarLevel passes the test suite of abstract-level. Needs a build. */
import { spawnSync } from 'node:child_process';
import path from 'node:path';
import { expect, test } from 'vitest';

test("abstract-level's own suite", { timeout: 300_000 }, () => {
  const script = path.join(import.meta.dirname, 'abstract_suite.mjs');
  const { status, stdout, stderr } = spawnSync(process.execPath, [script], {
    encoding: 'utf8',
    maxBuffer: 2 ** 26,
    timeout: 280_000,
  });
  expect(stdout.match(/^not ok .*/gm) ?? [], stderr).toEqual([]);
  expect(status, stderr).toBe(0);
  expect(Number(/^# pass +(\d+)/m.exec(stdout)?.[1])).toBeGreaterThan(4600);
});
