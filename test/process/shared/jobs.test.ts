/** Exports, backups and checks take turns with programs and with each other. */
import { spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import { describe, expect, test, vi } from 'vitest';
import { open, openShared } from '../../../src/index.ts';
import { isMarked, setMark } from '../../../src/io/index.ts';
import { runCommand, startCommand, startProgram, whenHeldBy } from '../../support/beside.ts';
import { ROOT } from '../../support/pages.ts';
import { PATIENT, kill, scratchFolder, serve } from '../../support/processes.ts';

const ROWS = 300;
/** At this rate a job takes about three seconds. */
const SLOW = '--bandwidth 1M --data db';
/** At this rate a job does not end within a test, unless it is stopped. */
const ENDLESS = '--bandwidth 1K --data db';
const DONE = { status: 0, stderr: '' };

async function stoppedStore(): Promise<string> {
  const cwd = scratchFolder();
  await using db = await open(`${cwd}/db`);
  await db.admin.createTable({ name: 't', families: ['f'] });
  const rowOf = (_, i) => ({ put: `r${i}`, values: { 'f:a': randomBytes(10_000) } });
  await db.table('t').batch(Array.from({ length: ROWS }, rowOf));
  await db.admin.flush('t');
  return cwd;
}

const whenBegun = (cwd: string) => vi.waitUntil(() => existsSync(`${cwd}/out`), PATIENT);
const whenLocked = (cwd: string) =>
  vi.waitUntil(() => spawnSync('flock', ['-n', `${cwd}/db`, 'true']).status === 1, PATIENT);

const JOBS = {
  backup: { line: 'backup create out', back: 'restore out copy' },
  export: { line: 'export t out', back: 'import out --create --data copy' },
};

async function countCopy(cwd: string, job: string): Promise<number> {
  expect(await runCommand(cwd, JOBS[job].back)).toMatchObject(DONE);
  await using copy = await open(`${cwd}/copy`);
  return await copy.table('t').count();
}

describe('a job gives way', () => {
  test.each([
    ['backup', open],
    ['export', open],
    ['export', openShared],
  ])('the %s begins again through the program (%#)', async (name, how) => {
    const cwd = await stoppedStore();
    const job = startCommand(cwd, `${JOBS[name].line} ${SLOW}`);
    await whenBegun(cwd);
    await using db = await how(`${cwd}/db`);
    await db.table('t').put('late', { 'f:a': '' });
    expect(await job.ended).toMatchObject(DONE);
    expect(await countCopy(cwd, name)).toBeGreaterThanOrEqual(ROWS);
  });

  test('to a server', async () => {
    const cwd = await stoppedStore();
    const job = startCommand(cwd, `backup create out ${ENDLESS}`);
    await whenBegun(cwd);
    await serve(`${cwd}/db`);
    expect(job.child.exitCode).toBe(null);
  });

  test.runIf(process.platform === 'linux')(
    'also a check, which leaves the name of a killed program in the lock',
    async () => {
      const cwd = await stoppedStore();
      await kill((await startProgram(cwd)).child);
      const job = startCommand(cwd, `check ${SLOW}`);
      await whenLocked(cwd);
      await using _ = await open(`${cwd}/db`);
      expect(job.child.exitCode).toBe(null);
      expect(await job.ended).toMatchObject(DONE);
    },
  );

  test('and fails with the remedy if it never gets the time', async () => {
    const cwd = await stoppedStore();
    const job = startCommand(cwd, `backup create out ${ENDLESS}`);
    while (job.child.exitCode === null) {
      await Promise.race([whenHeldBy(`${cwd}/db`, job.child.pid), job.ended]);
      await (await open(`${cwd}/db`)).close();
    }
    const { status, stderr } = await job.ended;
    expect([status, stderr]).toEqual([
      1,
      expect.stringMatching(/changed hands .* stays running or stays stopped/),
    ]);
    expect((await runCommand(cwd, 'backup list out --json')).stdout).toBe('');
  });
});

test.each([
  ['backup', 'closes'],
  ['backup', 'is killed'],
  ['backup', 'ends without a close'],
  ['export', 'closes'],
  ['export', 'is killed'],
])('the %s begins again if its program %s', async (name, how) => {
  const cwd = await stoppedStore();
  const program = await startProgram(cwd);
  const job = startCommand(cwd, `${JOBS[name].line} ${SLOW}`);
  await whenBegun(cwd);
  await program.ask(`db.table('t').put('late', { 'f:a': '' }).then(String)`);
  if (how === 'is killed') await kill(program.child);
  else {
    if (how === 'closes') await program.ask('db.close()');
    expect(await program.end()).toMatchObject(DONE);
  }
  expect(await job.ended).toMatchObject(DONE);
  expect(await countCopy(cwd, name)).toBe(ROWS + 1);
});

test("a program stays while its own call waits for a command's backup", async () => {
  const cwd = await stoppedStore();
  const program = await startProgram(cwd);
  startCommand(cwd, `backup create out --incremental-or-full ${SLOW}`);
  await whenBegun(cwd);
  const own = program.ask(
    `db.backups.create('out', { incremental: true }).then(({ kind }) => kind)`,
  );
  expect([(await program.end()).status, await own]).toEqual([0, 'incremental']);
});

test('two jobs do not keep a program from exiting', async () => {
  const cwd = await stoppedStore();
  const program = await startProgram(cwd);
  for (const out of ['out', 'other']) startCommand(cwd, `backup create ${out} ${ENDLESS}`);
  await vi.waitUntil(() => existsSync(`${cwd}/out`) && existsSync(`${cwd}/other`), PATIENT);
  expect(await program.end()).toMatchObject(DONE);
});

test('a program that has faked its clock keeps its mark fresh for a job', async () => {
  const cwd = scratchFolder();
  vi.useFakeTimers({ toFake: ['Date'], now: 0 });
  try {
    for (let i = 0; i < 2; i++) await setMark(cwd, 'program');
  } finally {
    vi.useRealTimers();
  }
  expect(await isMarked(cwd, 'program')).toBe(true);
});

describe.skipIf(process.platform === 'win32')('a job waits', () => {
  test.runIf(process.platform === 'linux')('for a check, which has no name', async () => {
    const cwd = await stoppedStore();
    const check = startCommand(cwd, 'check --bandwidth 500K --data db');
    await whenLocked(cwd);
    expect(await runCommand(cwd, 'count t --data db --timeout 2000')).toMatchObject(DONE);
    expect(await check.ended).toMatchObject(DONE);
  });

  test('for another job, as long as that makes progress', async () => {
    const cwd = await stoppedStore();
    const first = startCommand(cwd, `backup create out --bandwidth 500K --data db`);
    await whenBegun(cwd);
    expect(await runCommand(cwd, 'export t exported --data db --timeout 3000')).toMatchObject(DONE);
    expect(await first.ended).toMatchObject(DONE);
  });

  test('only briefly for a program that is blocked by it', async () => {
    const cwd = await stoppedStore();
    const program = await startProgram(cwd);
    const words = JSON.stringify([`${ROOT}/dist/cli/main.cjs`, 'count', 't', '--data', 'db']);
    const running = `require('child_process').spawnSync(process.execPath, ${words})`;
    // A job's usual patience exceeds the time limit of this test.
    expect(await program.ask(`String(${running}.stderr)`)).toContain('does not respond');
  });

  test('but not for one that has stalled, and other commands do not wait', async () => {
    const cwd = await stoppedStore();
    const { child } = startCommand(cwd, `backup create out ${ENDLESS}`);
    await whenBegun(cwd);
    child.kill('SIGSTOP');
    const holder = `in use by process ${child.pid} since \\S+, a cellar command`;
    expect((await runCommand(cwd, 'count t --data db --timeout 500')).stderr).toMatch(
      RegExp(`${holder}, which has stopped making progress`),
    );
    for (const line of ['list', 'put t a f:a 1'])
      expect((await runCommand(cwd, `${line} --data db`)).stderr).toMatch(RegExp(holder));
    await expect(openShared(`${cwd}/db`, { timeoutMs: 300 })).rejects.toThrow(
      `process ${child.pid}`,
    );
  });
});

test('a scan cannot begin again, so a program waits briefly and then names it', async () => {
  const cwd = await stoppedStore();
  const { child, ended } = startCommand(cwd, 'scan t --data db');
  child.stdout.pause();
  await whenHeldBy(`${cwd}/db`, child.pid);
  await expect(open(`${cwd}/db`)).rejects.toThrow(
    RegExp(`process ${child.pid} .* a cellar command`),
  );
  child.stdout.resume();
  expect((await ended).stdout).toContain(`${ROWS} row`);
});
