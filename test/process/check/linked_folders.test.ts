/** Data folders that share `wal/` or `data/` through a symbolic link have one writer. */
import childProcess from 'node:child_process';
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import { afterAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { openEmbedded } from '../../../src/embedded/index.ts';
import { check, env, repair, rowsIn } from '../../support/check.ts';

const root = fs.realpathSync(fs.mkdtempSync(`${tmpdir()}/cellar-links-`));
afterAll(() => fs.rmSync(root, { recursive: true, force: true }));

const options = { env, logSegmentBytes: 65_536 };
const copy = (from: string, to: string) =>
  fs.cpSync(from, to, { recursive: true, verbatimSymlinks: true });

/** Store a has one row and its folder `name` behind a link. It is closed. */
async function linkedStore(name: string) {
  const top = fs.mkdtempSync(`${root}/`);
  const [a, b, disk] = [`${top}/a`, `${top}/b`, `${top}/disk`];
  {
    await using db = await openEmbedded(a, options);
    await db.admin.createTable({ name: 't', families: ['f'] });
    await db.table('t').put('r', { 'f:q': 'v' });
    await db.admin.flush();
  }
  fs.renameSync(`${a}/${name}`, disk);
  fs.symlinkSync(disk, `${a}/${name}`, 'junction');
  return { a, b, disk };
}

const expectWhole = async (dir: string) => expect([...(await rowsIn(dir))]).toEqual([['t r', 'v']]);

describe.each(['wal', 'data', 'manifest'])('a linked %s/', (name) => {
  test('a copy is refused before, during and after an open of the original', async () => {
    const { a, b } = await linkedStore(name);
    copy(a, b);
    await expect(openEmbedded(b, options)).rejects.toThrow(
      `the store in ${a} uses it. Make a copy`,
    );
    {
      await using _ = await openEmbedded(a, options);
      await expect(openEmbedded(b, options)).rejects.toThrow('symbolic link');
    }
    await expect(openEmbedded(b, options)).rejects.toThrow('symbolic link');
    await expect(repair(b)).rejects.toThrow('symbolic link');
    await expect(repair(b, true)).rejects.toThrow('symbolic link');
    expect((await check(b)).findings).toMatchObject([
      { problem: expect.stringContaining(`the store in ${a} uses it`) },
    ]);
    expect((await check(a)).findings).toEqual([]);
    await expectWhole(a);
  });

  test('a single store may move, and a copy that follows links is its own', async () => {
    const { a, b } = await linkedStore(name);
    await expectWhole(a);
    fs.renameSync(a, b);
    await expectWhole(b);
    fs.cpSync(b, a, { recursive: true, dereference: true });
    await expectWhole(a);
    await expectWhole(b);
    expect((await check(b)).findings).toEqual([]);
  });
});

test('an outdated copy is refused after the original has moved, until the claim is deleted', async () => {
  const { a, b, disk } = await linkedStore('data');
  copy(a, b);
  await expectWhole(a);
  fs.renameSync(a, `${a}2`);
  await expect(openEmbedded(b, options)).rejects.toThrow(`delete ${disk}/.cellar-owner/claim`);
  await expectWhole(`${a}2`);
  fs.rmSync(`${a}2`, { recursive: true });
  fs.rmSync(`${disk}/.cellar-owner/claim`);
  await expectWhole(b);
});

test('a new store takes links that were made for it, and is repaired through them', async () => {
  const top = fs.mkdtempSync(`${root}/`);
  for (const name of ['a', 'disk']) fs.mkdirSync(`${top}/${name}`);
  fs.symlinkSync(`${top}/disk`, `${top}/a/wal`, 'junction');
  {
    await using db = await openEmbedded(`${top}/a`, options);
    await db.admin.createTable({ name: 't', families: ['f'] });
    await db.table('t').put('r', { 'f:q': 'v' });
    await db.admin.flush();
  }
  fs.rmSync(`${top}/a/manifest`, { recursive: true });
  fs.rmSync(`${top}/a/cellar-manifest.copy`);
  await repair(`${top}/a`);
  expect((await rowsIn(`${top}/a`, { tsoFloor: 0n })).size).toBe(1);
});

test.runIf(process.platform === 'linux').each([true, false])(
  'an open says if it has no flock (%s)',
  async (hasFlock) => {
    const warn = vi.fn();
    const logger = { debug: vi.fn(), info: vi.fn(), warn, error: vi.fn() };
    // Test files share their modules, so `vi.mock` may come too late.
    const spawnSync = vi.spyOn(childProcess, 'spawnSync');
    if (!hasFlock) spawnSync.mockReturnValue({ status: null } as never);
    syncBuiltinESMExports();
    onTestFinished(() => {
      spawnSync.mockRestore();
      syncBuiltinESMExports();
    });
    await using _ = await openEmbedded(fs.mkdtempSync(`${root}/`), { ...options, logger });
    const said = warn.mock.calls.map(([, text]) => text);
    expect(said).toEqual(hasFlock ? [] : [expect.stringContaining('could not take flock')]);
  },
);

test("a reader's lock keeps writers out and leaves the folder as it is", async () => {
  const { a, b } = await linkedStore('data');
  {
    await using _ = await openEmbedded(a, options);
    expect(await env.fs.lockFolderToRead!(a)).toBeNull();
    copy(a, b);
  }
  const state = () => [fs.statSync(b).mtimeMs, fs.readFileSync(`${b}/LOCK`, 'utf8')];
  const before = state();
  const lock = await env.fs.lockFolderToRead!(b);
  await expect(openEmbedded(b, options)).rejects.toThrow('is in use');
  await lock!.release();
  expect(state()).toEqual(before);
});
