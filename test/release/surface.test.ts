/** Programs keep working: everything that a release offered is still offered. */
import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';

const here = import.meta.dirname;

test('every export, member, command, flag, setting and route of 0.1.0 is still there', async () => {
  const released = readFileSync(path.join(here, 'surface-0.1.0.txt'), 'utf8').trim().split('\n');
  const script = [path.join(here, 'surface.mjs'), path.join(here, '../..')];
  const { stdout } = await promisify(execFile)(process.execPath, script, { maxBuffer: 1 << 24 });
  const today = new Set(stdout.split('\n'));
  expect(released.length).toBeGreaterThan(2000);
  expect(released.filter((item) => !today.has(item))).toEqual([]);
});
