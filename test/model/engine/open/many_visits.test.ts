/** A store that is only ever open for a moment has no time for background work, and stays small. */
import { expect, test } from 'vitest';
import { simEnv } from '../../../../src/io/index.ts';
import { createFilled, session } from '../../../support/machine.ts';
import { scaled } from '../../../support/rounds.ts';

const MINUTE_MS = 60_000;

async function countFiles(fs, path: string): Promise<number> {
  if (!(await fs.stat(path)).isDirectory) return 1;
  let count = 0;
  for (const name of await fs.list(path)) count += await countFiles(fs, `${path}/${name}`);
  return count;
}

const putOf = (size: number) => (db, i) =>
  db.table('t').put(`r${i % 5}`, { 'f:q': Buffer.alloc(size) });

async function useScratchTable(db) {
  await createFilled(db, 'scratch');
  await db.admin.disableTable('scratch');
  await db.admin.dropTable('scratch');
}

// Every store has five files. A family adds up to eight store files, and its history files.
test.each([
  { name: 'write a small row', visits: 1000, filesMax: 5, work: putOf(20) },
  { name: 'overwrite a large row', visits: 300, filesMax: 30, work: putOf(70_000) },
  { name: 'drop a table', visits: 200, filesMax: 10, work: useScratchTable },
])('visits that $name leave at most $filesMax files', async ({ visits, filesMax, work }) => {
  const env = simEnv({ seed: 1 });
  const options = { logSegmentBytes: 1 << 20, historyRetentionMs: 3 * MINUTE_MS };
  await session(env, createFilled, options);
  for (let i = 0; i < scaled(visits); i++) {
    await session(env, (db) => work(db, i), options);
    await env.timers.runFor(MINUTE_MS);
    expect(await env.drive(countFiles(env.fs, '/db')), `visit ${i}`).toBeLessThanOrEqual(filesMax);
  }
});
