/** A store in memory and the folders that its user names: they are the machine's. */
import { existsSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { openEmbedded } from '../../../../src/embedded/index.ts';
import type { StoreConnection } from '../../../../src/embedded/index.ts';

let dir: string;
let store: StoreConnection;

beforeEach(async () => {
  dir = mkdtempSync(path.join(tmpdir(), 'cellar-memory-')).replaceAll('\\', '/');
  store = await openEmbedded();
  await store.admin.createTable({ name: 't', families: ['f'] });
  await store.table('t').put('r', { 'f:q': 'v' });
});

afterEach(async () => {
  await store.close();
  rmSync(dir, { recursive: true, force: true });
});

test.each([{}, { format: 'hfile' }] as const)('an export %o outlives it', async (options) => {
  await store.backups.export(null, `${dir}/out`, options);
  expect(existsSync(`${dir}/out`)).toBe(true);
  await using other = await openEmbedded();
  await other.backups.import(`${dir}/out`, { create: true });
  expect((await other.table('t').get('r'))?.text('f:q')).toBe('v');
});

test.each(['create', 'fork', 'restore'] as const)('%s is refused', async (verb) => {
  await expect(store.backups[verb](`${dir}/to`)).rejects.toThrow(/a store in memory .* export/);
  expect(readdirSync(dir)).toEqual([]);
});
