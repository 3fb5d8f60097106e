/** The status reports a damaged store file, whichever of its blocks a read finds damaged. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { open } from '../../../../src/index.ts';
import { filesIn, flip } from '../../../support/check.ts';
import { scratchFolder } from '../../../support/processes.ts';

/** Returns the folder of a store whose only file has a flipped bit in the block with this magic. */
async function damagedStore(BLOOMFILTER, magic) {
  const folder = scratchFolder();
  const db = await open(folder);
  await db.admin.createTable({ name: 't', families: [{ name: 'f', BLOOMFILTER }] });
  await db.table('t').put('r', { 'f:q': 'v' });
  await db.admin.flush('t');
  await db.close();
  const [file] = filesIn(folder)
    .map((name) => join(folder, name))
    .filter((path) => readFileSync(path).includes(magic));
  const headerBytes = 33;
  flip(file, readFileSync(file).indexOf(magic) + headerBytes);
  return folder;
}

const options = { columns: ['f:q'] };
const READS = {
  get: (table) => table.get('r', options),
  getSync: async (table) => table.getSync('r', options),
  explain: (table) => table.explain({ get: 'r', options }),
};

test.each([
  ...Object.keys(READS).flatMap((read) => [
    [read, 'DATABLK', 'ROW'],
    [read, 'BLMFBLK2', 'ROW'],
  ]),
  ['explain', 'BLMFBLK2', 'ROWCOL'],
])('%s reports a damaged %s, with a %s Bloom filter', async (read, magic, bloom) => {
  const folder = await damagedStore(bloom, magic);
  await using db = await open(folder, { blockingReads: read === 'getSync' });
  await expect(READS[read](db.table('t'))).rejects.toThrow(/checksum/i);
  expect(db.status().damagedFiles).toHaveLength(1);
});
