/** A relative path names another folder in each working directory. */
import { mkdirSync, rmSync } from 'node:fs';
import path from 'node:path';
import { expect, test } from 'vitest';
import { openEmbedded } from '../../../../src/embedded/index.ts';
import { realEnv } from '../../../../src/io/index.ts';
import { scratchFolder } from '../../../support/processes.ts';

test('a chain is recorded under its absolute path, by which it can be released', async () => {
  const dir = scratchFolder();
  const dest = path.join(dir, 'backups');
  mkdirSync(dest);
  await using db = await openEmbedded(path.join(dir, 'db'), { env: realEnv({ workersMax: 0 }) });
  await db.admin.createTable({ name: 't', families: ['f'] });
  const owners = () => db.engine.archive.needs().map(({ owner }) => owner);
  const { id } = await db.backups.create(path.relative('.', dest));
  expect(owners()).toEqual([`backup ${id} in ${dest}`]);
  rmSync(dest, { recursive: true });
  await db.backups.create(dest, { standalone: true });
  expect(owners()).toEqual([]);
});
