/** `cellar load` of pipes. */
import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { open } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { words } from '../../support/cli.ts';
import { scratchFolder } from '../../support/processes.ts';

const CLI = new URL('../../../dist/cli/main.cjs', import.meta.url).pathname;
const dir = scratchFolder(afterAll);

test.each([
  ['checked', '', "printf 'id,a\\nr,1\\nq,2\\n'"],
  ['packed', '', "printf 'id,a\\nr,1\\nq,2\\n' | gzip"],
  ['streamed', '--columns HBASE_ROW_KEY,f:a', "printf 'r\\t1\\nq\\t2\\n'"],
])('a pipe is %s', (table, flags, producer) => {
  const script = `"$0" "$1" load ${table} <(${producer}) --create --data "$2" ${flags}`;
  const ran = spawnSync('bash', ['-c', script, process.execPath, CLI, dir], { encoding: 'utf8' });
  expect([ran.stderr, ran.status]).toEqual(['', 0]);
  expect(ran.stdout).toContain('Loaded 2 lines');
});

test('a refusal does not wait for the end of a pipe', async () => {
  const fifo = join(dir, 'fifo');
  execFileSync('mkfifo', [fifo]);
  const flags = words('--create --max-errors 0 --batch 1 --columns HBASE_ROW_KEY,f:a --data');
  const child = spawn(process.execPath, [CLI, 'load', 't', fifo, ...flags, join(dir, 'other')]);
  const writer = await open(fifo, 'w');
  await writer.write('one\tfield\ttoo many\n'.repeat(3));
  expect((await once(child, 'exit'))[0]).toBe(1);
  await writer.close();
});
