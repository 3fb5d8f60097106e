/** Whom the files of a store and of its backups belong to, and who may write them. */
import { execFileSync, spawnSync } from 'node:child_process';
import * as fs from 'node:fs';
import path from 'node:path';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { open, openReadOnly, openShared, restoreBackup } from '../../src/index.ts';
import { keepStoreOwner, readHolderRecord, realEnv, socketPathsOf } from '../../src/io/index.ts';
import { giveFile, giveFolder } from '../../src/io/real/owners.ts';
import { dialHolder } from '../../src/client/index.ts';
import { PATIENT, scratchFolder } from '../support/processes.ts';

const SERVICE = 61_001;
const LIBRARY = path.resolve(import.meta.dirname, '../../dist/bundle/library.cjs');
const CLI = path.resolve(import.meta.dirname, '../../dist/cli/main.cjs');
const env = realEnv({ workersMax: 0 });
const OPTIONS = { env, logSegmentBytes: 65_536 };

const treeOf = (dir: string): string[] => [
  dir,
  ...fs.readdirSync(dir, { recursive: true, encoding: 'utf8' }).map((name) => `${dir}/${name}`),
];
const notOwnedBy = (uid: number, dir: string): string[] =>
  treeOf(dir).filter((entry) => fs.lstatSync(entry).uid !== uid);
const cellar = (...words: string[]): unknown => execFileSync(process.execPath, [CLI, ...words]);

function folderOf(uid: number, dir: string, mode = 0o755): string {
  fs.mkdirSync(dir);
  fs.chownSync(dir, uid, uid);
  fs.chmodSync(dir, mode);
  return dir;
}

function useUmask(mask: number): void {
  const before = process.umask(mask);
  onTestFinished(() => void process.umask(before));
}

async function filled(dir: string) {
  const db = await open(dir, OPTIONS);
  await db.admin.createTable({ name: 't', families: ['f'] }, { ifNotExists: true });
  await db.table('t').put('r', { 'f:q': 'v' });
  await db.admin.flush('t');
  return db;
}

describe.runIf(process.geteuid?.() === 0)('root', () => {
  test("leaves nothing of its own in a service's store and backups, also from workers", () => {
    const root = scratchFolder();
    const [store, backups] = [folderOf(SERVICE, `${root}/store`), `${root}/disk/backups`];
    useUmask(0o077);
    // It does not close, so that LOCK stays.
    const program = `(async () => {
      const db = await require(${JSON.stringify(LIBRARY)}).open(${JSON.stringify(store)});
      await db.admin.createTable({ name: 't', families: ['f'] });
      for (let i = 0; i < 40; i++) await db.table('t').put('r' + i, { 'f:q': require('crypto').randomBytes(300000) });
      await db.admin.flush('t');
      await db.admin.compact('t', { major: true });
      process.exit();
    })()`;
    execFileSync(process.execPath, ['-e', program]);
    expect(fs.readdirSync(store)).toEqual(expect.arrayContaining(['LOCK', 'data', 'wal']));
    expect(notOwnedBy(SERVICE, store)).toEqual([]);
    for (let night = 0; night < 2; night++)
      cellar('backup', 'create', backups, '--incremental-or-full', '--data', store);
    cellar(
      'backup',
      'merge',
      backups,
      ...fs.readdirSync(backups).filter((name) => /^\d/.test(name)),
    );
    expect([store, `${root}/disk`].flatMap((dir) => notOwnedBy(SERVICE, dir))).toEqual([]);
  });

  test.runIf(spawnSync('setpriv', ['--version']).status === 0).each([
    ['+chown', 0o777, 0],
    ['+chown,+dac_override', 0o1777, 0],
    ['+chown,+dac_override', 0o755, SERVICE],
  ])('with only %s, in a volume of mode %o, leaves files that it can use', (caps, mode, owner) => {
    const store = folderOf(SERVICE, `${scratchFolder()}/store`, mode);
    const limited = ['--bounding-set', `-all,${caps}`, '--inh-caps', '-all', process.execPath, CLI];
    const run = (line: string) =>
      execFileSync('setpriv', [...limited, ...line.split(' '), '--data', store], {
        encoding: 'utf8',
      });
    for (const line of ['create t f', 'put t r f:q stored', 'flush t']) run(line);
    expect(run('get t r f:q --format value').trim()).toBe('stored');
    expect(notOwnedBy(owner, store).filter((entry) => entry !== store)).toEqual([]);
  });

  test('gives away every folder of a thousand concurrent calls', async () => {
    const store = folderOf(SERVICE, `${scratchFolder()}/store`);
    keepStoreOwner(env.fs, store);
    const folders = Array.from(
      { length: 1000 },
      (_, i) => `${store}/${i >> 2}${'/a'.repeat(i % 4)}`,
    );
    await Promise.all(folders.map((folder) => env.fs.ensureFolder(folder)));
    expect(notOwnedBy(SERVICE, store)).toEqual([]);
  });

  test("gives away another thread's new folder before it puts an entry there", async () => {
    const store = folderOf(SERVICE, `${scratchFolder()}/store`);
    keepStoreOwner(env.fs, store);
    await env.fs.ensureFolder(`${folderOf(0, `${store}/data`)}/default/t`);
    await (await env.fs.open(`${folderOf(0, `${store}/wal`)}/file`, 'create')).close();
    expect(notOwnedBy(SERVICE, store)).toEqual([]);
  });

  test
    .runIf(process.platform === 'linux')
    .each(['/data$', '/data/default$', '/f/.', '/files$', '/LOCK.tmp'])(
    'does not stop the service if it is killed before it gives away %s',
    (pattern) => {
      const root = scratchFolder();
      fs.chmodSync(root, 0o755);
      const [store, backups] = [folderOf(SERVICE, `${root}/s`), folderOf(SERVICE, `${root}/b`)];
      const serve = (then: string): unknown =>
        execFileSync(process.execPath, [
          '-e',
          `const { open } = require(${JSON.stringify(LIBRARY)});
          process.setgid(${SERVICE});
          process.setuid(${SERVICE});
          open(${JSON.stringify(store)}).then(async (db) => {
            await db.admin.createTable({ name: 't', families: ['f'] }, { ifNotExists: true });
            await db.table('t').increment('r', { 'f:q': 1 });
            ${then}
            process.exit();
          })`,
        ]);
      serve('');
      folderOf(0, `${store}/lost+found`);
      fs.utimesSync(`${store}/lost+found`, 0, 0);
      fs.writeFileSync(
        `${root}/kill.cjs`,
        `const fs = require('fs'), { fchownSync } = fs;
        fs.fchownSync = (fd, ...owner) => {
          const entry = fs.readlinkSync('/proc/self/fd/' + fd);
          if (RegExp(${JSON.stringify(pattern)}).test(entry)) process.kill(process.pid, 'SIGKILL');
          fchownSync(fd, ...owner);
        };`,
      );
      useUmask(0o077);
      const job = ['-r', `${root}/kill.cjs`, CLI, 'backup', 'create', backups, '--data', store];
      expect(spawnSync(process.execPath, job).signal).toBe('SIGKILL');
      serve(`await db.admin.flush('t'); await db.backups.create(${JSON.stringify(backups)});`);
      const roots = [store, backups].flatMap((dir) => notOwnedBy(SERVICE, dir));
      // A recent record of a lock stays for an hour, and harms no holder.
      expect(roots.filter((one) => !one.includes('/LOCK.tmp.'))).toEqual([`${store}/lost+found`]);
    },
  );

  test("keeps its exports, and its own store's backups, also in another user's folder", async () => {
    const home = folderOf(SERVICE, `${scratchFolder()}/home`);
    await using theirs = await filled(folderOf(SERVICE, `${home}/theirs`));
    await using own = await filled(`${home}/own`);
    await theirs.backups.export(null, `${home}/export`);
    await own.backups.create(`${home}/backups`);
    expect(['export', 'own', 'backups'].flatMap((one) => notOwnedBy(0, `${home}/${one}`))).toEqual(
      [],
    );
  });

  test('keeps the backups in a folder that only it may write', async () => {
    const root = scratchFolder();
    await using db = await filled(folderOf(SERVICE, `${root}/store`));
    await db.backups.create(folderOf(0, `${root}/vault`));
    expect(notOwnedBy(0, `${root}/vault`)).toEqual([]);
  });

  test("gives away the files of a shared folder's holder", async () => {
    const store = folderOf(SERVICE, `${scratchFolder()}/store`);
    await using _ = await openShared(store);
    expect(treeOf(store)).toContain(`${store}/tmp/holder.json`);
    expect(notOwnedBy(SERVICE, store)).toEqual([]);
  });

  test('follows the manifest in a folder of its own that a group may write', async () => {
    const store = folderOf(SERVICE, `${scratchFolder()}/store`, 0o775);
    await (await open(store, OPTIONS)).close();
    fs.chownSync(store, 0, SERVICE);
    await using _ = await filled(store);
    expect(notOwnedBy(SERVICE, store)).toEqual([store]);
  });

  test.each(['restore', 'fork'])("gives a %s to the prepared folder's owner", async (kind) => {
    const root = scratchFolder();
    await using db = await filled(`${root}/store`);
    await db.backups.create(`${root}/backups`);
    const prepared = folderOf(SERVICE, `${root}/prepared`, 0o700);
    await (kind === 'fork'
      ? db.backups.fork(prepared)
      : restoreBackup(`${root}/backups`, prepared));
    expect([...notOwnedBy(SERVICE, prepared), ...notOwnedBy(0, `${root}/store`)]).toEqual([]);
    await using copy = await open(prepared, OPTIONS);
    expect(await copy.table('t').count()).toBe(1);
  });

  test('gives nothing away behind a link, unless the folder there has the same owner', async () => {
    const root = scratchFolder();
    const store = folderOf(SERVICE, `${root}/store`);
    const [system, fast] = [
      folderOf(0, `${root}/system`, 0o775),
      folderOf(SERVICE, `${root}/fast`),
    ];
    fs.symlinkSync(system, `${store}/data`);
    fs.symlinkSync(fast, `${store}/wal`);
    fs.symlinkSync(system, `${store}-backups`);
    fs.lchownSync(`${store}-backups`, SERVICE, SERVICE);
    await using db = await filled(store);
    await db.backups.create(`${store}-backups/shop`);
    expect(fs.readdirSync(system)).toEqual(expect.arrayContaining(['default', 'shop']));
    expect([...notOwnedBy(0, system), ...notOwnedBy(SERVICE, fast)]).toEqual([]);
  });

  test("leaves nothing of its own in a service's store and backups behind a deploy's link", async () => {
    const root = scratchFolder();
    const release = folderOf(SERVICE, `${root}/1`);
    for (const name of ['store', 'backups']) folderOf(SERVICE, `${release}/${name}`);
    fs.symlinkSync('1', `${root}/current`);
    fs.lchownSync(`${root}/current`, SERVICE, SERVICE);
    await using db = await filled(`${root}/current/store`);
    await db.backups.create(`${root}/current/backups`);
    expect(notOwnedBy(SERVICE, release)).toEqual([]);
  });

  test.each([
    { linkUid: 0, lockUid: SERVICE },
    { linkUid: SERVICE, lockUid: 0 },
  ])("follows only its own link to a store in root's folder: %o", async ({ linkUid, lockUid }) => {
    const root = scratchFolder();
    const volume = folderOf(0, `${root}/volume`, 0o775);
    await (await filled(volume)).close();
    for (const entry of treeOf(volume).slice(1)) fs.chownSync(entry, SERVICE, SERVICE);
    fs.symlinkSync(volume, `${root}/store`);
    fs.lchownSync(`${root}/store`, linkUid, linkUid);
    await using _db = await filled(`${root}/store`);
    expect(fs.statSync(`${volume}/LOCK`).uid).toBe(lockUid);
    expect(notOwnedBy(SERVICE, `${volume}/data`)).toEqual([]);
  });

  test("gives away no file or folder that has taken a new entry's name", async () => {
    const root = scratchFolder();
    const [store, secret] = [folderOf(SERVICE, `${root}/store`), `${root}/secret`];
    fs.writeFileSync(secret, 'kept');
    fs.linkSync(secret, `${store}/hard`);
    fs.symlinkSync(secret, `${store}/soft`);
    fs.writeFileSync(`${folderOf(0, `${store}/full`)}/file`, '');
    keepStoreOwner(env.fs, store);
    await (await env.fs.open(`${store}/hard`, 'write')).close();
    await expect(env.fs.open(`${store}/soft`, 'write')).rejects.toThrow('ELOOP');
    for (const name of ['hard', 'soft']) giveFile(`${store}/${name}`);
    giveFolder(`${store}/full`, true);
    expect(notOwnedBy(0, root)).toEqual([store]);
  });
});

describe.skipIf(process.platform === 'win32')('every user', () => {
  test.each([
    ['002', '775', '664'],
    ['000', '777', '664'],
    ['022', '775', '644'],
    ['002', '755', '644'],
    ['077', '775', '600'],
  ])('with umask %s, a file in a folder of mode %s has %s', async (mask, folderMode, want) => {
    const store = scratchFolder();
    fs.mkdirSync(`${store}/wal`);
    for (const dir of [store, `${store}/wal`]) fs.chmodSync(dir, folderMode);
    useUmask(parseInt(mask, 8));
    await using _ = await filled(store);
    const files = [`${store}/LOCK`, ...treeOf(`${store}/wal`).slice(1)];
    const modes = files.map((file) => (fs.statSync(file).mode & 0o777).toString(8));
    expect(new Set(modes)).toEqual(new Set([want]));
  });

  test('a restore never replaces a prepared folder, and ignores .DS_Store in it', async () => {
    const root = scratchFolder();
    await using db = await filled(`${root}/store`);
    await db.backups.create(`${root}/backups`);
    const prepared = `${root}/prepared`;
    fs.mkdirSync(prepared, { mode: 0o700 });
    const identity = (): number[] => [fs.statSync(prepared).ino, fs.statSync(prepared).mode];
    const before = identity();
    const restore = (isStopped: () => boolean) =>
      restoreBackup(`${root}/backups`, prepared, { isStopped });
    await expect(restore(() => fs.readdirSync(prepared).length > 0)).rejects.toThrow('interrupted');
    fs.writeFileSync(`${prepared}/.DS_Store`, '');
    expect((await restore(() => false)).tables).toEqual(['t']);
    expect(identity()).toEqual(before);
  });

  test("a backup's error names its writer once, and keeps its class", async () => {
    const root = scratchFolder();
    await using db = await filled(`${root}/store`);
    fs.writeFileSync(`${root}/file`, '');
    await expect(db.backups.create(`${root}/file`)).rejects.toMatchObject({
      code: 'IoException',
      message: expect.stringMatching(
        `is a file \\(the writer was process ${process.pid} of user [^ ]+\\)$`,
      ),
    });
  });

  test("a backup into another store's folder warns, and does not hide that store's rows", async () => {
    const root = scratchFolder();
    await (await open(`${root}/other`, OPTIONS)).close();
    await using db = await filled(`${root}/store`);
    const warn = vi.spyOn(process, 'emitWarning').mockReturnValue();
    onTestFinished(() => warn.mockRestore());
    await db.backups.create(`${root}/backups`);
    await db.backups.create(`${root}/other`);
    await using view = await openReadOnly(`${root}/other`);
    expect(await view.admin.listTables()).toEqual([]);
    expect(warn.mock.calls).toEqual([
      [expect.stringContaining('of another store'), 'CellarBackupWarning'],
    ]);
  });

  test('a holder listens again when its socket file has been cleaned away', async (context) => {
    const store = scratchFolder();
    await using db = await openShared(store);
    const record = (await readHolderRecord(store))!;
    const socket = socketPathsOf(record).find((one) => one.startsWith('/'));
    if (socket === undefined) return context.skip();
    fs.rmSync(socket);
    await vi.waitUntil(() => fs.existsSync(socket), PATIENT);
    const dialed = await dialHolder(
      { ...record, socket, secondSocket: undefined },
      'rpc',
      new AbortController().signal,
    );
    expect(dialed).not.toBeNull();
    dialed!.destroy();
    await db.close();
    expect(fs.existsSync(socket)).toBe(false);
  });
});
