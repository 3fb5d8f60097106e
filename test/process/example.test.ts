/** examples/exactly_once_file.mjs as a user runs it. */
import { execFile } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { startServer } from '../../src/server/index.ts';
import { scratchFolder } from '../support/processes.ts';

const EXAMPLE = path.resolve(import.meta.dirname, '../../examples/exactly_once_file.mjs');

test('it ends when the whole file is committed, a line longer than one read too', async () => {
  const dir = scratchFolder();
  await using server = await startServer({ port: 0 });
  await server.connection.admin.createTable({ name: 'lines', families: ['l'] });
  writeFileSync(path.join(dir, 'input'), `first\n${'x'.repeat(1_100_000)}\nlast\n`);
  const args = [EXAMPLE, 'input', 'state', server.addresses.http!, '0'];
  const { stderr } = await promisify(execFile)(process.execPath, args, {
    cwd: dir,
    timeout: 50_000,
  });
  expect(stderr).not.toContain('CellarWarning');
  expect(await server.connection.table('lines').count()).toBe(3);
});
