/** The messages of a job name the real cause, and the manual's clean-up spares a lost store. */
import { spawnSync } from 'node:child_process';
import { appendFileSync, mkdirSync, readdirSync, rmSync } from 'node:fs';
import { describe, expect, onTestFinished, test } from 'vitest';
import { open } from '../../../src/index.ts';
import { runCommand, startProgram } from '../../support/beside.ts';
import { ROOT, blocksOf } from '../../support/pages.ts';
import { scratchFolder } from '../../support/processes.ts';

async function createStore(dir: string) {
  await using db = await open(dir, { logSegmentBytes: 65_536 });
  await db.admin.createTable({ name: 't', families: ['f'] });
  await db.table('t').put('r', { 'f:q': 'v' });
  await db.admin.flush('t');
}

test.each(['data', 'data/shop', 'tmp'])('the parent of a store in %s names it', async (below) => {
  const cwd = scratchFolder();
  await createStore(`${cwd}/app/${below}`);
  await runCommand(cwd, `backup create backups --data app/${below}`);
  const text = `app/${below} does: name that folder`;
  await expect(open(`${cwd}/app`)).rejects.toThrow(text);
  const backup = { to: `${cwd}/backups`, restoreIfMissing: true };
  await expect(open(`${cwd}/app`, { backup })).rejects.toThrow(text);
  for (const line of below === 'data' ? ['list', 'check', 'check --repair'] : [])
    expect((await runCommand(cwd, `${line} --data app`)).stderr, line).toContain(text);
  expect(readdirSync(`${cwd}/app`)).toHaveLength(1);
});

test("the store's log is text, unless JSON is asked for", async () => {
  const cwd = scratchFolder();
  for (const name of ['db', 'other']) await createStore(`${cwd}/${name}`);
  const mail = async (flags = '', variables = {}) => {
    const env = { ...process.env, ...variables };
    return (await runCommand(cwd, `backup create other --data db${flags}`, { env })).stderr;
  };
  expect(await mail()).toMatch(/^warning: other is the data folder of another store[^\n]*\n$/);
  const json = /^\{"level":40,.*another store/m;
  expect(await mail(' --json')).toMatch(json);
  expect(await mail('', { CELLAR_LOG_LEVEL: 'warn' })).toMatch(json);
  expect(await mail('', { CELLAR_LOG_LEVEL: 'silent' })).toBe('');
});

test.skipIf(process.platform === 'win32')(
  "the manual's clean-up keeps a lost store's chain",
  async () => {
    const cwd = scratchFolder();
    const { code } = blocksOf('docs/export.md').find((one) => one.code.includes('rm -r nightly'))!;
    const cellar = `cellar() { '${process.execPath}' '${ROOT}/dist/cli/main.cjs' "$@"; }`;
    const cleanUp = `${cellar}\n${code.slice(code.indexOf('cellar verify'))}`;
    const chainsAfter = async (event: () => Promise<unknown>) => {
      rmSync(`${cwd}/nightly`, { recursive: true, force: true });
      await runCommand(cwd, 'export --all nightly --incremental-or-full --data db');
      await event();
      await runCommand(cwd, 'export --all nightly --incremental-or-full --data db');
      spawnSync('sh', ['-c', cleanUp], { cwd });
      return readdirSync(`${cwd}/nightly`).map((name) => name.slice(0, 4));
    };
    await createStore(`${cwd}/db`);
    expect(await chainsAfter(() => runCommand(cwd, 'truncate t --data db'))).toEqual(['0002']);
    const lose = () => (rmSync(`${cwd}/db`, { recursive: true }), createStore(`${cwd}/db`));
    expect(await chainsAfter(lose)).toEqual(['0001', '0002']);
  },
);

describe.runIf(process.platform === 'linux' && process.getuid?.() === 0)('a full disk', () => {
  /** Returns a function that fills the new disk `cwd/disk`, or null if nothing may be mounted. */
  function mountDisk(cwd: string) {
    const disk = `${cwd}/disk`;
    mkdirSync(disk);
    if (spawnSync('mount', ['-t', 'tmpfs', '-o', 'size=6m', 'tmpfs', disk]).status !== 0)
      return null;
    onTestFinished(() => void spawnSync('umount', ['--lazy', disk]));
    return () =>
      expect(() => appendFileSync(`${disk}/ballast`, Buffer.alloc(8 << 20))).toThrow('ENOSPC');
  }

  test('of backups and exports is no reason to drop a table', async ({ skip }) => {
    const cwd = scratchFolder();
    await createStore(`${cwd}/db`);
    (mountDisk(cwd) ?? skip)();
    for (const line of ['backup create disk/b', 'export t disk/e', 'fork db disk/f']) {
      const { status, stderr } = await runCommand(cwd, `${line} --data db`);
      expect([status, stderr]).toEqual([
        1,
        expect.stringMatching(/the disk of \S*disk\S* is full/),
      ]);
    }
  });

  test('of a running program lets commands in, or is named', async ({ skip }) => {
    const cwd = scratchFolder();
    const fill = mountDisk(cwd) ?? skip();
    await createStore(`${cwd}/disk/db`);
    const opening = `open('disk/db', { logSegmentBytes: 65536 })`;
    const program = await startProgram(cwd, opening);
    fill();
    for (const line of ['stats', 'export t out --timeout 5s'])
      expect(await runCommand(cwd, `${line} --data disk/db`)).toMatchObject({
        status: 0,
        stderr: '',
      });
    const put = `db.table('t').put('big', { 'f:q': require('crypto').randomBytes(1 << 20) })`;
    expect(await program.ask(`${put}.catch(String)`)).toMatch(
      /the store's disk is full.*drop a table/,
    );
    await program.ask('db.close()');

    rmSync(`${cwd}/disk/ballast`);
    await startProgram(cwd, opening);
    rmSync(`${cwd}/disk/db/tmp/cellar.reserve`);
    fill();
    const { stderr } = await runCommand(cwd, 'stats --timeout 1s --data disk/db');
    expect(stderr).toContain('does not respond: its disk is full');
  });
});
