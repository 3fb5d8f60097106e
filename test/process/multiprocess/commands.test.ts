/** Commands beside a program that uses `open`, and what they share with those beside `openShared`. */
import { once } from 'node:events';
import { chmodSync, chownSync, cpSync, existsSync, mkdirSync, readdirSync } from 'node:fs';
import { readFileSync, rmSync, statSync, symlinkSync } from 'node:fs';
import { pino } from 'pino';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { open, openShared } from '../../../src/index.ts';
import { realEnv, setMark } from '../../../src/io/index.ts';
import { followHolder } from '../../../src/multiprocess/index.ts';
import { runCommand, startCommand, startProgram } from '../../support/beside.ts';
import { ROOT } from '../../support/pages.ts';
import { PATIENT, scratchFolder } from '../../support/processes.ts';

const NOBODY = { uid: 65_534, gid: 65_534 };
const canSwitchUsers = process.geteuid?.() === 0 && process.platform === 'linux';

/** Opens a store of 300 rows in this process. `before` is a TSO at which it had none. */
async function openShop(options = {}) {
  const cwd = scratchFolder();
  const db = await open(`${cwd}/db`, options);
  onTestFinished(() => db.close());
  await db.admin.createTable({ name: 't', families: ['f'], SPLITS: ['r2'] });
  const before = await db.tso();
  const rows = Array.from({ length: 300 }, (_, i) => ({ put: `r${i}`, values: { 'f:a': `${i}` } }));
  await db.table('t').batch(rows);
  return { cwd, db, before, cellar: (line) => runCommand(cwd, `${line} --data db`) };
}

test('the commands that read print what they print for the stopped program', async () => {
  const { db, before, cellar } = await openShop();
  const lines = [
    ...'list,describe t,exists t,get t r7,scan t,txn list,snapshot list'.split(','),
    `diff t --from ${before} --json`,
    'at db get t r8',
  ];
  const runAll = async () => {
    const results = [];
    for (const line of lines) results.push({ line, ...(await cellar(line)) });
    return results;
  };
  const beside = await runAll();
  for (const [line, text] of Object.entries({
    'count t': '300 row',
    stats: 'memstore cells       300',
    check: 'oracle         ok',
    tso: 'current_tso',
    'config list': 'label_keep_max_second',
    'changes --table t': '"r299"',
    'maintain --dry-run': '',
  }))
    expect(await cellar(line), line).toEqual({
      status: 0,
      stdout: expect.stringContaining(text),
      stderr: '',
    });
  await db.close();
  expect(beside).toEqual(await runAll());
  expect(beside.filter(({ stderr }) => stderr !== '')).toEqual([]);
});

test('backups, exports and forks have the rows of their start', async () => {
  const { cwd, db, cellar } = await openShop();
  const succeed = async (running) => expect(await running).toMatchObject({ status: 0, stderr: '' });
  await succeed(
    Promise.all([cellar('backup create b'), cellar('export t one')]).then(([one]) => one),
  );
  await db.table('t').delete('r1');
  for (const line of [
    'backup create b',
    'backup prune b --keep 1',
    'export t two --since one',
    'fork forked',
  ])
    await succeed(cellar(line));
  await succeed(runCommand(cwd, 'import one two --create --data imported'));
  await succeed(runCommand(cwd, 'restore b restored'));
  for (const copy of ['imported', 'restored', 'forked']) {
    await using store = await open(`${cwd}/${copy}`);
    expect([await store.table('t').count(), await store.table('t').get('r1')]).toEqual([299, null]);
  }
});

test.each([
  ['a program', open],
  ['a holder', openShared],
  ['no program', null],
])("a backup's warning reaches the command once beside %s", async (_, how) => {
  const cwd = scratchFolder();
  for (const name of ['db', 'other']) await (await open(`${cwd}/${name}`)).close();
  await using _db = await how?.(`${cwd}/db`, { logger: pino({ enabled: false }) });
  const { status, stderr } = await runCommand(cwd, 'backup create other --data db');
  expect([status, stderr.match(/is the data folder of another store/g)?.length]).toEqual([0, 1]);
});

describe.runIf(process.platform === 'linux')('a holder with other mounts', () => {
  /** This path leads each process to its own working directory. */
  const OWN = '/proc/self/cwd';
  const unseen = 'but not where this process sees that path';

  test.each(['open', 'openShared'])('is noticed beside %s', async (how) => {
    const cwd = scratchFolder();
    mkdirSync(`${cwd}/private`);
    const program = await startProgram(`${cwd}/private`, `${how}('../db')`);
    await program.ask(`db.admin.createTable({ name: 't', families: ['f'] }).then(() => 0)`);
    await program.ask(`db.admin.snapshot('s', ['t']).then(() => 0)`);
    const cellar = (line: string) => runCommand(cwd, `${line} --data db`);
    const [status, stderr] = [1, expect.stringMatching(`^IoException: .*${unseen}`)];
    for (const [i, line] of ['backup create', 'snapshot export s', 'fork'].entries()) {
      expect(await cellar(`${line} ${OWN}/out${i}`), line).toMatchObject({ status, stderr });
      expect(await cellar(`${line} seen${i}`), line).toMatchObject({ status: 0, stderr: '' });
    }
    // The command sees an earlier fork there.
    expect(await cellar(`fork ${OWN}/seen2`)).toMatchObject({ status, stderr });
  });

  test("is noticed by the library's calls", async () => {
    const cwd = scratchFolder();
    mkdirSync(`${cwd}/private`);
    await startProgram(`${cwd}/private`, `openShared('../db')`);
    await using db = await openShared(`${cwd}/db`);
    await expect(db.backups.create(`${OWN}/unseen0`)).rejects.toThrow(unseen);
    await expect(db.backups.export(null, `${OWN}/unseen1`)).rejects.toThrow(unseen);
    await expect(db.backups.fork(`${OWN}/unseen2`)).rejects.toThrow(unseen);
    await db.backups.export(null, `${cwd}/seen`, { incremental: 'or-full' });
  });
});

test('the program stays the only writer', async () => {
  const { cwd, db, cellar } = await openShop();
  expect((await cellar('export t out')).status).toBe(0);
  for (const line of [
    'put t x f:a 1',
    'create u f',
    'truncate t',
    'import out',
    'check --repair',
    'vacuum t',
  ])
    expect(await cellar(line), line).toMatchObject({
      status: 1,
      stderr: expect.stringMatching(`^FolderLockedException: .* in use by process ${process.pid}`),
    });
  for (const line of ['types t f:a=text', 'tso --allocate 1', 'wal archive --on', 'push --status'])
    expect(await cellar(line), line).toMatchObject({
      status: 1,
      stderr: expect.stringContaining('only writer'),
    });
  const locked = { code: 'FolderLockedException', message: expect.stringContaining('in use by') };
  await expect(open(`${cwd}/db`)).rejects.toMatchObject(locked);
  await expect(openShared(`${cwd}/db`, { timeoutMs: 400 })).rejects.toMatchObject(locked);

  // A client that has the program's secret is refused too, also by HBase's own calls.
  const env = realEnv({ workersMax: 0 });
  await using client = await followHolder(
    `${cwd}/db`,
    { env, timeoutMs: 2000 },
    new AbortController().signal,
    'program',
  );
  await expect(client.table('t').put('x', { 'f:a': '1' })).rejects.toThrow('only writer');
  await expect(client.native.table('t').put('x', { 'f:a': '1' })).rejects.toThrow();
  expect([await db.admin.listTables(), await db.table('t').count()]).toEqual([['t'], 300]);
});

test.each([open, openShared])(
  'a command neither disturbs automatic backups nor counts as their successor (%#)',
  async (opening) => {
    const cwd = scratchFolder();
    const options = {
      backup: { to: `${cwd}/automatic`, restoreIfMissing: true },
      logger: pino({ enabled: false }),
    };
    const db = await opening(`${cwd}/db`, options);
    await db.admin.createTable({ name: 't', families: ['f'] });
    await db.table('t').put('a', { 'f:a': '1' });
    for (const line of ['backup create manual', 'export t out'])
      expect(await runCommand(cwd, `${line} --data db`)).toMatchObject({ status: 0, stderr: '' });
    const follower = startCommand(cwd, 'changes --follow --data db');
    await once(follower.child.stdout, 'data');
    await db.table('t').put('b', { 'f:a': '2' });
    await db.close();
    expect((await follower.ended).status).toBe(1);

    rmSync(`${cwd}/db`, { recursive: true });
    await using _ = await open(`${cwd}/db`, options);
    expect((await runCommand(cwd, 'count t --data db')).stdout).toContain('2 row');
  },
);

test('answerCommands: false refuses the commands', async () => {
  const { cwd, cellar } = await openShop({ answerCommands: false });
  expect((await cellar('count t')).stderr).toMatch(/^FolderLockedException: .* in use by process/);
  await expect(open(`${cwd}/other`, { answerCommands: 'no' })).rejects.toThrow('true or false');
});

test('a program loads and listens to nothing until it is asked, and then still exits', async () => {
  const cwd = scratchFolder();
  // A part that runs from the code cache does not show in `require.cache`.
  const env = { ...process.env, CELLAR_BUNDLE: 'off' };
  const program = await startProgram(cwd, undefined, { env });
  const hasServer = `Object.keys(require.cache).some((file) => file.endsWith('core.server.cjs'))`;
  await program.ask('new Promise((wake) => setTimeout(wake, 2500))');
  expect([await program.ask(hasServer), existsSync(`${cwd}/db/tmp/program.json`)]).toEqual([
    false,
    false,
  ]);
  expect((await runCommand(cwd, 'tso --data db')).status).toBe(0);
  expect(await program.ask(hasServer)).toBe(true);

  // A cleaner of temporary files does not cut the commands off.
  rmSync(`${cwd}/db/tmp/program.json`);
  expect((await runCommand(cwd, 'list --data db')).status).toBe(0);
  expect(await program.end()).toMatchObject({ status: 0, stderr: '' });
  expect(readdirSync(`${cwd}/db`).filter((name) => name.startsWith('LOCK.'))).toEqual([]);
});

test.each(['open', 'openShared'])('no command loads an HTTP server beside %s', async (how) => {
  const cwd = scratchFolder();
  const program = await startProgram(cwd, `${how}('db')`);
  await program.ask(`db.admin.createTable({ name: 't', families: ['f'] }).then(() => null)`);
  for (const line of ['count t', 'tso', 'config list', 'txn list', 'check', 'changes'])
    expect(await runCommand(cwd, `${line} --data db`), line).toMatchObject({ status: 0 });
  expect(
    await program.ask(`Object.keys(require.cache).some((file) => file.includes('fastify'))`),
  ).toBe(false);
  expect(await runCommand(cwd, 'reset --data db')).toMatchObject({
    status: 2,
    stderr: expect.stringContaining('works on a running server'),
  });
});

test("a shared folder's holder takes settings and decisions, and logs them", async () => {
  const cwd = scratchFolder();
  const logged = [];
  const logger = pino({}, { write: (line) => void logged.push(JSON.parse(line)) });
  await using db = await openShared(`${cwd}/db`, { logger });
  await db.admin.createTable({ name: 't', families: ['f'] });
  for (const label of ['kept', 'dropped']) {
    await db.transactions.begin({ label });
    await db.transactions.load({ label }, 1, [{ table: 't', put: label, values: { 'f:a': '1' } }]);
    await db.transactions.prepare({ label });
  }
  const cellar = async (line) => {
    const { status, stdout, stderr } = await runCommand(cwd, `${line} --data db --json`);
    expect(status, stderr).toBe(0);
    return JSON.parse(stdout);
  };
  expect(await cellar('txn show kept')).toMatchObject({ label: 'kept', state: 'PREPARED' });
  await cellar('txn commit kept');
  await cellar('txn rollback dropped');
  expect(await cellar('txn rollback unknown')).toEqual({ not_found: true });
  await cellar('config set label_keep_max_second 77');
  const { first, last } = await cellar('tso --allocate 5');
  expect(await runCommand(cwd, 'tso --allocate 10001 --data db')).toMatchObject({
    status: 2,
    stderr: expect.stringContaining('count is from 1 to 10000'),
  });

  expect((await db.table('t').scan().toArray()).map(({ row }) => String(Buffer.from(row)))).toEqual(
    ['kept'],
  );
  expect(await db.knobs()).toContainEqual(
    expect.objectContaining({ name: 'label_keep_max_second', value: 77 }),
  );
  expect([BigInt(last) - BigInt(first), (await db.tso()) >= BigInt(last)]).toEqual([4n, true]);
  expect(logged.filter(({ who }) => who !== undefined)).toMatchObject([
    { audit: 'commit', label: 'kept' },
    { audit: 'rollback', label: 'dropped' },
    { audit: 'rollback', label: 'unknown', txn_id: null },
    { knob: 'label_keep_max_second', value: '77' },
  ]);
});

test.each(['open', 'openShared'])(
  'a follower of its changes does not keep a program from exiting: %s',
  async (how) => {
    const cwd = scratchFolder();
    const program = await startProgram(cwd, `${how}('db')`);
    await program.ask(`db.admin.createTable({ name: 't', families: ['f'] }).then(() => null)`);
    await program.ask(`db.table('t').put('a', { 'f:a': '1' }).then(String)`);
    const follower = startCommand(cwd, 'changes --follow --data db');
    await once(follower.child.stdout, 'data');
    expect(await program.end()).toMatchObject({ status: 0, stderr: '' });
    expect((await follower.ended).status).toBe(1);
  },
);

/** Returns a copy of the build, which every user can read. */
function copyPackage(cwd: string): string {
  chmodSync(cwd, 0o777);
  for (const name of ['dist/bundle', 'dist/cli/main.cjs', 'dist/io', 'package.json'])
    cpSync(`${ROOT}/${name}`, `${cwd}/package/${name}`, { recursive: true });
  symlinkSync(`${ROOT}/node_modules`, `${cwd}/package/node_modules`);
  return `${cwd}/package`;
}

test('a job beside a holder whose package was removed says to restart that holder', async () => {
  const cwd = scratchFolder();
  const root = copyPackage(cwd);
  await startProgram(cwd, `openShared('db')`, {}, root);
  rmSync(root, { recursive: true });
  expect(await runCommand(cwd, 'backup create b --data db')).toMatchObject({
    status: 1,
    stderr: expect.stringMatching(/replaced its package, restart it/),
  });
});

test.skipIf(process.platform === 'win32')(
  'a job does not begin again beside a holder that hangs under it and stays',
  async () => {
    const cwd = scratchFolder();
    const program = await startProgram(cwd, `openShared('db')`);
    await program.ask(`db.admin.createTable({ name: 't', families: ['f'] }).then(() => null)`);
    const value = `require('crypto').randomBytes(1 << 20)`;
    await program.ask(`db.table('t').put('a', { 'f:a': ${value} }).then(String)`);
    const job = startCommand(cwd, 'backup create b --bandwidth 1K --timeout 5s --data db');
    await vi.waitUntil(() => existsSync(`${cwd}/b`) || job.child.exitCode !== null, PATIENT);
    program.child.kill('SIGSTOP');
    // A second attempt would end with another message, as it waits for the holder.
    expect(await job.ended).toMatchObject({
      status: 1,
      stderr: expect.stringContaining('That process still holds the folder'),
    });
  },
);

test('a program whose package was removed goes on, and the command says to restart it', async () => {
  const cwd = scratchFolder();
  const root = copyPackage(cwd);
  const program = await startProgram(cwd, undefined, {}, root);
  rmSync(root, { recursive: true });
  const { status, stderr } = await runCommand(cwd, 'list --data db');
  expect([status, stderr]).toEqual([
    1,
    expect.stringMatching(/cannot answer commands .*: restart it/),
  ]);
  await program.ask(`db.admin.createTable({ name: 't', families: ['f'] }).then(() => db.close())`);
  expect(await program.end()).toMatchObject({
    status: 0,
    stderr: expect.stringContaining('cannot answer commands'),
  });
});

describe.skipIf(process.platform === 'win32')('the files of an export', () => {
  test.each(['open', 'openShared'])("have the command's umask beside %s", async (how) => {
    const cwd = scratchFolder();
    const usual = process.umask(0o022);
    onTestFinished(() => void process.umask(usual));
    const program = await startProgram(cwd, `${how}('db')`);
    await program.ask(`db.admin.createTable({ name: 't', families: ['f'] }).then(() => 0)`);
    const tso = await program.ask(`db.table('t').put('a', { 'f:a': '1' }).then(String)`);
    await program.ask(`db.admin.createTable({ name: 'later', families: ['f'] }).then(() => 0)`);
    process.umask(0o077);
    for (const [out, flags, tables] of [
      ['plain', '', ['later', 't']],
      ['past', ` --as-of ${tso}`, ['t']],
      ['whole', ' --skip-damaged', ['later', 't']],
    ] as const) {
      expect(await runCommand(cwd, `export --all ${out}${flags} --data db`)).toMatchObject({
        status: 0,
        stderr: '',
      });
      const manifest = `${cwd}/${out}/_cellar.json`;
      expect(statSync(manifest).mode & 0o777).toBe(0o600);
      expect(
        JSON.parse(readFileSync(manifest, 'utf8'))
          .tables.map(({ name }) => name)
          .sort(),
      ).toEqual(tables);
    }
  });
});

// The other user must be able to read this checkout.
describe.runIf(canSwitchUsers && !ROOT.startsWith('/root/'))('other users', () => {
  test("root can ask another user's program, and a member of its group cannot", async () => {
    const cwd = scratchFolder();
    chmodSync(cwd, 0o777);
    mkdirSync(`${cwd}/db`);
    chownSync(`${cwd}/db`, NOBODY.uid, NOBODY.gid);
    chmodSync(`${cwd}/db`, 0o775);
    await startProgram(cwd, undefined, NOBODY);
    const member = await runCommand(cwd, 'list --data db', { ...NOBODY, uid: 65_533 });
    expect(member.stderr).toContain(
      'of user 65534, which answers only the commands of that user and of root',
    );
    // A mark of that member makes the program listen, but the secret stays its own.
    await setMark(`${cwd}/db`, 'command');
    await expect
      .poll(() => statSync(`${cwd}/db/tmp/program.json`), PATIENT)
      .toMatchObject({ mode: 0o100600, uid: NOBODY.uid });
    for (const user of [{}, NOBODY])
      expect((await runCommand(cwd, 'list --data db', user)).status).toBe(0);
  });

  test('a holder that shares its folder writes the export that only it may write', async () => {
    const cwd = scratchFolder();
    chmodSync(cwd, 0o755);
    mkdirSync(`${cwd}/private`, 0o700);
    mkdirSync(`${cwd}/db`);
    chownSync(`${cwd}/db`, NOBODY.uid, NOBODY.gid);
    await using db = await openShared(`${cwd}/db`);
    await db.admin.createTable({ name: 't', families: ['f'] });
    for (const line of ['private/one', 'private/two --since private/one'])
      expect(await runCommand(cwd, `export t ${line} --data db`, NOBODY)).toMatchObject({
        status: 0,
        stderr: '',
      });
    expect(statSync(`${cwd}/private/two/_cellar.json`).uid).toBe(0);
  });
});
