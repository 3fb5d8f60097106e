/** Exports, backups and checks take turns with programs and with each other. */
import { spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { setTimeout } from 'node:timers/promises';
import { describe, expect, test, vi } from 'vitest';
import { open, openShared } from '../../../src/index.ts';
import { isMarked, setMark } from '../../../src/io/index.ts';
import { HEARTBEAT_MS } from '../../../src/io/lock/record.ts';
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

/** Returns the options of a process that runs `code` before its own. */
function preloading(cwd: string, code: string) {
  writeFileSync(`${cwd}/preload.cjs`, code);
  return { env: { ...process.env, NODE_OPTIONS: '--require ./preload.cjs' } };
}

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

  test('to any number of commands that write', async () => {
    const cwd = await stoppedStore();
    expect(await runCommand(cwd, 'backup create old --data db')).toMatchObject(DONE);
    const job = startCommand(cwd, `backup create out ${ENDLESS}`);
    const forms = ['create u f', 'types t f:n=text', 'tso --allocate 1', 'wal archive --on'];
    const puts = Array.from({ length: 5 }, (_, i) => `put u r${i} f:a 1`);
    for (const line of [...forms, ...puts, 'check --repair', 'restore old db --rename t=v']) {
      await whenHeldBy(`${cwd}/db`, job.child.pid);
      expect(await runCommand(cwd, `${line} --data db`), line).toMatchObject(DONE);
    }
    await whenHeldBy(`${cwd}/db`, job.child.pid);
  });

  const lines = ['backup create out', ...(process.platform === 'linux' ? ['check'] : [])];
  test.each(lines)('and %s then waits for that command', async (line) => {
    const cwd = await stoppedStore();
    const job = startCommand(cwd, `${line} ${SLOW}`);
    await (line === 'check' ? whenLocked : whenBegun)(cwd);
    const shell = startCommand(cwd, 'shell --data db');
    await whenHeldBy(`${cwd}/db`, shell.child.pid);
    shell.child.stdin.write(`put 't', 'late', 'f:a', '1'\n`);
    await once(shell.child.stdout, 'data');
    await setTimeout(500);
    expect(job.child.exitCode).toBe(null);
    shell.child.stdin.end();
    expect([await shell.ended, await job.ended]).toMatchObject([DONE, DONE]);
    if (line !== 'check') expect(await countCopy(cwd, 'backup')).toBe(ROWS + 1);
  });

  test('and a job that waits for it waits for that command too', async () => {
    const cwd = await stoppedStore();
    const first = startCommand(cwd, `backup create out ${ENDLESS}`);
    await whenBegun(cwd);
    const second = startCommand(cwd, 'count t --data db');
    await vi.waitUntil(() => isMarked(`${cwd}/db`, 'command'), PATIENT);
    const shell = startCommand(cwd, 'shell --data db');
    await whenHeldBy(`${cwd}/db`, shell.child.pid);
    await kill(first.child);
    await setTimeout(500);
    shell.child.stdin.end();
    expect(await second.ended).toMatchObject(DONE);
  });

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
      expect.stringMatching(
        /10 attempts.* a program starts or ends more often .* stays running or/,
      ),
    ]);
    expect((await runCommand(cwd, 'backup list out --json')).stdout).toBe('');
  });
});

describe('a form of a reading command that writes', () => {
  const TYPES = 'types t f:n=text --data db';

  test('works beside a program if it changes nothing', async () => {
    const cwd = await stoppedStore();
    expect(await runCommand(cwd, TYPES)).toMatchObject(DONE);
    await startProgram(cwd);
    expect(await runCommand(cwd, TYPES)).toMatchObject(DONE);
    const stderr = expect.stringContaining('is the only writer');
    expect(await runCommand(cwd, 'types t --clear --data db')).toMatchObject({ status: 1, stderr });
  });

  test.skipIf(process.platform === 'win32').each([
    ['a program', async (cwd: string) => (await open(`${cwd}/db`)).close()],
    [
      'a job',
      async (cwd: string) => expect(await runCommand(cwd, 'count t --data db')).toMatchObject(DONE),
    ],
  ])('lets %s wait for it', async (_, use) => {
    const cwd = await stoppedStore();
    const hook = `const fs = require('fs'), { linkSync } = fs;
      fs.linkSync = (from, to) => (linkSync(from, to), to.endsWith('LOCK') && process.kill(process.pid, 'SIGSTOP'));`;
    const { child, ended } = startCommand(cwd, TYPES, preloading(cwd, hook));
    await whenHeldBy(`${cwd}/db`, child.pid);
    await Promise.all([use(cwd), setTimeout(1000).then(() => child.kill('SIGCONT'))]);
    expect(await ended).toMatchObject(DONE);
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

test.each([1, 2, 3, 4])(
  'a job begins again at once if its program closes at connection %i',
  async (last) => {
    const cwd = await stoppedStore();
    const program = await startProgram(cwd);
    const sockets = `require('diagnostics_channel').channel('net.server.socket')`;
    await program.ask(`seen = 0, ${sockets}.subscribe(() => ++seen === ${last} && db.close())`);
    // A wait of this length would exceed the time limit of the test.
    expect(await runCommand(cwd, 'backup create out --timeout 90000 --data db')).toMatchObject(
      DONE,
    );
  },
);

test.each(['open', 'openShared'])(
  'a store that began empty fails each night, although its program (%s) exits before it responds',
  async (how) => {
    const cwd = await stoppedStore();
    const line = 'backup create out --incremental-or-full --data db';
    expect(await runCommand(cwd, line)).toMatchObject(DONE);
    rmSync(`${cwd}/db`, { recursive: true });
    const hook = `const { promises } = require('fs'), { rename } = promises;
      promises.rename = (from, to) => rename(from, to).then(() => /partial-[^/\\\\]*$/.test(from) && process.exit());`;
    const night = async () => {
      const { child } = await startProgram(cwd, `${how}('db')`, preloading(cwd, hook));
      const result = await runCommand(cwd, line);
      expect(child.exitCode).toBe(0);
      return result;
    };
    const stderr = expect.stringMatching(/^BackupException: .*this store began empty.*\n$/);
    for (let i = 0; i < 2; i++) expect(await night()).toMatchObject({ status: 1, stderr });
  },
);

describe('a follower that holds the folder ends', () => {
  const put = async (folder: string) => {
    expect(await runCommand('.', `put t a f:a 1 --data ${folder}`)).toMatchObject(DONE);
  };
  test.each([
    ['open', async (folder: string) => (await open(folder)).close()],
    ['openShared', async (folder: string) => (await openShared(folder)).close()],
    ['a command', put],
  ])('for %s, although nobody reads its output', async (_, write) => {
    const cwd = await stoppedStore();
    const { child, ended } = startCommand(cwd, 'changes --follow --data db');
    await once(child.stdout, 'data');
    child.stdout.pause();
    await write(`${cwd}/db`);
    child.stdout.resume();
    const stderr = expect.stringMatching(/was cut short, because a (program|command) .*needed/);
    expect(await ended).toMatchObject({ status: 1, stderr });
  });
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

/** The disk of `out` dies as a backup gets its name. Calls that would block the thread are noted. */
const DYING_DISK = `const fs = require('fs');
  disk = { isDead: false, blocking: [], hung: [] };
  const isOnDisk = (path) => /[/\\\\]out([/\\\\]|$)/.test(path);
  for (const owner of [fs, fs.promises]) {
    for (const [name, call] of Object.entries(owner)) {
      if (typeof call !== 'function' || /^[A-Z]/.test(name)) continue;
      owner[name] = Object.assign((...args) => {
        if (disk.hung && name === 'rename' && /partial-[^/]*$/.test(args[0])) disk.isDead = true;
        if (!disk.isDead || !isOnDisk(args[0])) return call(...args);
        if (!name.endsWith('Sync')) return new Promise((go) => disk.hung.push(go)).then(() => call(...args));
        disk.blocking.push(name);
        return call(...args);
      }, call);
    }
  }`;

test('a disk that dies under the lock of a backup does not block the program', async () => {
  const cwd = await stoppedStore();
  const program = await startProgram(cwd, `open('db')`, preloading(cwd, DYING_DISK));
  const job = startCommand(cwd, 'backup create out --data db');
  await vi.waitUntil(() => program.ask('disk.isDead'), PATIENT);
  expect(existsSync(`${cwd}/out/LOCK`)).toBe(true);
  await kill(job.child);
  // The close waits until the backup is given up, which releases the lock.
  await Promise.all([program.ask('db.close()'), setTimeout(HEARTBEAT_MS)]);
  expect(await program.ask('disk.blocking')).toEqual([]);
  await program.ask('disk.isDead = false, disk.hung.forEach((go) => go()), disk.hung = null');
  await vi.waitUntil(() => !existsSync(`${cwd}/out/LOCK`), PATIENT);
  expect(await runCommand(cwd, 'backup create out --incremental-or-full --data db')).toMatchObject(
    DONE,
  );
  expect(await countCopy(cwd, 'backup')).toBe(ROWS);
});

/** Makes a command suspend itself once, when it has asked for its first rows. */
const SUSPEND = `let isAsked = false;
  for (const [owner, name] of [[require('net').Socket.prototype, 'write'], [require('fs'), 'writeSync']]) {
    const write = owner[name];
    owner[name] = function (...args) {
      const text = args.slice(0, 2).map((one) => one instanceof Uint8Array ? Buffer.from(one) : one).join();
      if (!isAsked && (isAsked = /scanOpen|"read"/.test(text)))
        setImmediate(() => process.kill(process.pid, 'SIGSTOP'));
      return write.apply(this, args);
    };
  }`;

describe.runIf(process.platform === 'linux').each(['open', 'openShared'])('beside %s', (how) => {
  async function suspend(line: string) {
    const cwd = await stoppedStore();
    const program = await startProgram(cwd, `${how}('db')`);
    const command = startCommand(cwd, `${line} --data db`, preloading(cwd, SUSPEND));
    const stat = `/proc/${command.child.pid}/stat`;
    await vi.waitUntil(() => readFileSync(stat, 'utf8').includes(') T '), PATIENT);
    // The program fills the socket meanwhile.
    await setTimeout(300);
    return { cwd, program, command };
  }

  test('a suspended export lets the program exit, and begins again', async () => {
    const { cwd, program, command } = await suspend('export t out');
    expect(await program.end()).toMatchObject(DONE);
    command.child.kill('SIGCONT');
    expect(await command.ended).toMatchObject(DONE);
    expect(await countCopy(cwd, 'export')).toBe(ROWS);
  });

  test('a suspended scan lets the program exit', async () => {
    expect(await (await suspend('scan t')).program.end()).toMatchObject(DONE);
  });

  test('a suspended scan goes on while the program stays', async () => {
    const { command } = await suspend('scan t');
    command.child.kill('SIGCONT');
    expect(await command.ended).toMatchObject({
      ...DONE,
      stdout: expect.stringContaining(`${ROWS} row`),
    });
  });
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

  test('but not for one that has stalled, and readers do not wait', async () => {
    const cwd = await stoppedStore();
    const { child } = startCommand(cwd, `backup create out ${ENDLESS}`);
    await whenBegun(cwd);
    child.kill('SIGSTOP');
    const holder = `in use by process ${child.pid} since \\S+, a cellar command`;
    expect((await runCommand(cwd, 'count t --data db --timeout 500')).stderr).toMatch(
      RegExp(`${holder}, which has stopped making progress`),
    );
    expect((await runCommand(cwd, 'list --data db')).stderr).toMatch(RegExp(holder));
    await expect(openShared(`${cwd}/db`, { timeoutMs: 300 })).rejects.toThrow(
      `process ${child.pid}`,
    );
  });
});

describe('a read that holds the folder, and whose output nobody takes,', () => {
  async function block(line: string) {
    const cwd = await stoppedStore();
    const command = startCommand(cwd, `${line} --data db`);
    await once(command.child.stdout, 'data');
    command.child.stdout.pause();
    return { cwd, ...command };
  }

  test.each([
    ['scan t', open],
    ['scan t --format jsonl', openShared],
  ])('gives way to a program, and says so: %s', async (line, start) => {
    const { cwd, child, ended } = await block(line);
    await using db = await start(`${cwd}/db`);
    expect(await db.table('t').count()).toBe(ROWS);
    child.stdout.resume();
    const { status, stdout, stderr } = await ended;
    expect([status, stdout.includes('row(s)')]).toEqual([1, false]);
    expect(stderr).toMatch(
      /^ConnectionException: the output was cut short, because a program.*\n$/,
    );
  });

  test('is whole if it ends soon after a program has asked', async () => {
    const { cwd, child, ended } = await block('scan t --limit 30');
    const opening = open(`${cwd}/db`);
    await vi.waitUntil(() => isMarked(`${cwd}/db`, 'program'), PATIENT);
    child.stdout.resume();
    await (await opening).close();
    expect(await ended).toMatchObject(DONE);
  });

  test('does not give way to a command, which it may be feeding', async () => {
    const { cwd, child, ended } = await block('scan t');
    const { stderr } = await runCommand(cwd, 'put t a f:a 1 --data db');
    expect(stderr).toMatch(RegExp(`process ${child.pid} .* a cellar command`));
    child.stdout.resume();
    expect((await ended).stdout).toContain(`${ROWS} row`);
  });
});
