/** Programs keep working: everything that a release offered is still offered. */
import { execFile } from 'node:child_process';
import path from 'node:path';
import { promisify } from 'node:util';
import { beforeAll, expect, test } from 'vitest';
import { RELEASES, surfaceOf } from './fixture.ts';

const here = import.meta.dirname;

let today: Set<string>;
beforeAll(async () => {
  const script = [path.join(here, 'surface.mjs'), path.join(here, '../..')];
  const { stdout } = await promisify(execFile)(process.execPath, script, { maxBuffer: 1 << 24 });
  today = new Set(stdout.split('\n'));
}, 120_000);

test.each(RELEASES)('every export, command, flag, setting and route of %s is there', (release) => {
  const released = surfaceOf(release);
  expect(released.length).toBeGreaterThan(2000);
  expect(released.filter((item) => !today.has(item))).toEqual([]);
});
