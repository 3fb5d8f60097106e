/** A merge joins small parts, and every point in time and every id keeps its meaning. */
import { expect, test } from 'vitest';
import { listBackups, mergeBackups, verifyBackups } from '../../../../src/tools/backup/index.ts';
import { overriding } from '../../../../src/io/index.ts';
import { Site, TO } from '../../../support/scheduled.ts';

test('parts are joined across WAL segments and reopens, but not across a schema change', async () => {
  const site = new Site();
  const { env } = site.machine;
  await site.open(null);
  await site.db.admin.createTable({ name: 't', families: ['f'] });
  await site.db.backups.create(TO);
  const taken = [];
  for (let i = 0; i < 6; i++) {
    if (i === 2) await site.db.close().then(() => site.open(null));
    if (i === 4) await site.db.admin.createTable({ name: 'u', families: ['f'] });
    await site.put('r', Buffer.alloc(40_000));
    const tso = await site.put('r', `within ${i}`);
    await site.put('r', `end ${i}`);
    taken.push({ tso, id: (await site.db.backups.create(TO, { incremental: true })).id });
  }
  const ids = taken.map(({ id }) => id);
  const inner = await mergeBackups(env, TO, ids.slice(1, 3));
  const merged = await mergeBackups(env, TO, ids.toSpliced(1, 2, inner.id));
  expect(merged.parts.map(({ log }) => log.length)).toEqual([1, 1]);
  expect(await verifyBackups(env, TO, null)).toMatchObject({ cells: 18, faults: [] });
  for (const [i, { id, tso }] of taken.entries()) {
    expect(await site.restored({ asOf: tso })).toEqual({ r: `within ${i}` });
    expect(await site.restored({ id })).toEqual({ r: `end ${i}` });
  }
  expect(await site.restored({ id: inner.id })).toEqual({ r: 'end 2' });
});

test('a listing that a merge overtakes has the merged backup', async () => {
  const site = await Site.start();
  await site.db.close();
  const { env } = site.machine;
  const ids = (await site.backups()).map(({ id }) => id);
  let merged;
  const list = async (path: string) => {
    const names = await env.fs.list(path);
    merged ??= await mergeBackups(env, TO, ids);
    return names;
  };
  const { backups } = await listBackups({ ...env, fs: overriding(env.fs, { list }) }, TO);
  expect(backups).toEqual([merged]);
});
