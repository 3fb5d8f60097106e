/** Where a new store comes to lie, on the machine's own file system. */
import { mkdirSync, mkdtempSync, readdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { buildStore } from '../../src/backup/restore.ts';
import { realEnv } from '../../src/io/index.ts';

const env = realEnv({ workersMax: 0 });
let dir: string;
beforeEach(() => {
  dir = mkdtempSync(path.join(tmpdir(), 'cellar-place-')).replaceAll('\\', '/');
  mkdirSync(`${dir}/empty`);
  symlinkSync(`${dir}/empty`, `${dir}/link`, 'junction');
});
afterEach(() => rmSync(dir, { recursive: true, force: true }));

test.each([
  ['new/', 'new'],
  ['empty/', 'empty'],
  ['empty/.', 'empty'],
  ['link', 'empty'],
])('%s is the folder %s', async (given, want) => {
  await buildStore(env, `${dir}/${given}`, {}, () => Promise.resolve());
  expect(readdirSync(`${dir}/${want}`)).toContain('manifest');
});

test('what has come into the folder meanwhile stays', async () => {
  const fill = async (): Promise<void> => writeFileSync(`${dir}/empty/mine`, '');
  await expect(buildStore(env, `${dir}/empty`, {}, fill)).rejects.toThrow('no longer empty');
  expect(readdirSync(`${dir}/empty`)).toEqual(['mine']);
});
