/** Where a new store comes to lie, on the machine's own file system. */
import { mkdirSync, mkdtempSync, readdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { buildAside } from '../../../../src/tools/common/store_place.ts';
import { restoreBackup } from '../../../../src/tools/backup/restore/restore.ts';
import { openEmbedded } from '../../../../src/embedded/index.ts';
import { IoException, realEnv } from '../../../../src/io/index.ts';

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
  await buildAside(env, `${dir}/${given}`, async (at) => (await openEmbedded(at, { env })).close());
  expect(readdirSync(`${dir}/${want}`)).toContain('manifest');
});

test('what has come into the folder meanwhile stays', async () => {
  const fill = async (): Promise<void> => writeFileSync(`${dir}/empty/mine`, '');
  await expect(buildAside(env, `${dir}/empty`, fill)).rejects.toThrow('no longer empty');
  expect(readdirSync(`${dir}/empty`)).toEqual(['mine']);
});

test.each([[[]], [['lost+found']], [['.restoring']]])(
  'a mount point that holds %j',
  async (names) => {
    const mount = await env.fs.realPath(`${dir}/empty`);
    for (const name of names) mkdirSync(`${mount}/${name}`);
    const options = { env, logSegmentBytes: 65_536 };
    await using source = await openEmbedded(`${dir}/source`, options);
    await source.admin.createTable({ name: 't', families: ['f'] });
    await source.table('t').put('r', { 'f:q': 'v' });
    await source.backups.create(`${dir}/b`);
    const mounted = realEnv({ workersMax: 0 });
    vi.spyOn(mounted.fs, 'rename').mockImplementation((from, to) =>
      from.startsWith(`${mount}/`) === to.startsWith(`${mount}/`) && to !== mount
        ? env.fs.rename(from, to)
        : Promise.reject(new IoException('EXDEV', from)),
    );
    await restoreBackup(mounted, `${dir}/b`, mount);
    expect(readdirSync(mount)).not.toContain('.restoring');
    expect(readdirSync(mount).includes('lost+found')).toBe(names[0] === 'lost+found');
    await using restored = await openEmbedded(mount, options);
    expect((await restored.table('t').get('r'))?.text('f:q')).toBe('v');
  },
);

test.each(['fork', 'export'])(
  '%s takes a fresh volume once, and keeps lost+found',
  async (kind) => {
    const volume = `${dir}/empty`;
    mkdirSync(`${volume}/lost+found`);
    await using db = await openEmbedded(`${dir}/source`, { env, logSegmentBytes: 65_536 });
    await db.admin.createTable({ name: 't', families: ['f'] });
    await db.table('t').put('r', { 'f:q': 'v' });
    const write = () =>
      kind === 'fork' ? db.backups.fork(volume) : db.backups.export(null, volume);
    await write();
    await expect(write()).rejects.toThrow(IoException);
    expect(readdirSync(volume)).toContain('lost+found');
    await using copy = await openEmbedded(kind === 'fork' ? volume : `${dir}/copy`, { env });
    if (kind === 'export') await copy.backups.import(volume, { create: true });
    expect((await copy.table('t').get('r'))?.text('f:q')).toBe('v');
  },
);
