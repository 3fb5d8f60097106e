/** Damage in the last WAL segment looks like the WAL's end. Dumps and replays must report it. */
import { expect, test } from 'vitest';
import { listBackups } from '../../../src/tools/backup/index.ts';
import { openEngine } from '../../../src/core/engine/index.ts';
import { CliHarness, words } from '../../support/cli.ts';

const COMMITS = 40;
const SEGMENT = 'store/wal/0000000001.wal';

async function ok(cli: CliHarness, command: string): Promise<string> {
  const ran = await cli.run(words(command));
  expect(ran, command).toMatchObject({ status: 0, stderr: '' });
  return ran.stdout;
}

/** Returns a closed store of 40 commits, a backup before them, and an empty target. */
async function filled(): Promise<CliHarness> {
  const cli = new CliHarness((dir, options) =>
    openEngine(dir, { ...options, logSegmentBytes: 1 << 20 }),
  );
  await ok(cli, 'create t f');
  await ok(cli, 'create t f --data target');
  await ok(cli, 'backup create backups');
  await using db = await openEngine('store', { env: cli.env, logSegmentBytes: 1 << 20 });
  for (let i = 0; i < COMMITS; i++) {
    // So much that the close flushes, and the next open does not read these records.
    await db.table('t').put(`r${i}`, { 'f:q': `${'x'.repeat(9000)}<${i}>` });
  }
  return cli;
}

/** Changes the value of a commit, or cuts the file there. */
async function damage(cli: CliHarness, path: string, commit: number, kind: string): Promise<void> {
  const { fs } = cli.env;
  const valueAt = Buffer.from(await fs.readFile(path)).indexOf(`<${commit}>`);
  const handle = await fs.open(path, 'write');
  if (kind === 'cut') await handle.truncate(valueAt);
  else await handle.write(Buffer.from('?'), valueAt);
  await handle.close();
}

async function expectRefused(cli: CliHarness, source: string, message: string): Promise<void> {
  for (const into of ['--data target', '--hfiles out']) {
    const ran = await cli.run(words(`wal replay ${source} ${into}`));
    expect(ran.status).toBe(1);
    expect(ran.stderr).toContain(message);
  }
  expect(await ok(cli, 'scan t --data target')).not.toContain('f:q');
  expect(await cli.env.fs.stat('out')).toBe(null);
}

test.each([
  { commit: 20, kind: 'changed' },
  { commit: COMMITS - 1, kind: 'changed' },
  { commit: 20, kind: 'cut' },
])('dump and replay of a store fail at commit $commit, $kind', async ({ commit, kind }) => {
  const cli = await filled();
  await damage(cli, SEGMENT, commit, kind);
  const dumped = await cli.run(words('wal dump'));
  expect(dumped.status).toBe(1);
  expect(dumped.stderr).toContain(`damaged log record in ${SEGMENT}`);
  expect(dumped.stdout.match(/ commit /g)).toHaveLength(commit);
  await expectRefused(cli, 'store', `damaged log record in ${SEGMENT}`);
});

test.each(['changed', 'cut', 'removed'])('verify fails if the last commit is %s', async (kind) => {
  const cli = await filled();
  expect(await ok(cli, 'wal verify')).toContain('The log is intact');
  if (kind === 'removed') await cli.env.fs.remove(SEGMENT);
  else await damage(cli, SEGMENT, COMMITS - 1, kind);
  const ran = await cli.run(words('wal verify'));
  expect(ran).toMatchObject({ status: 1, stdout: expect.stringContaining('1 fault(s)') });
});

test('the commits before the damage can be replayed', async () => {
  const cli = await filled();
  await damage(cli, SEGMENT, 20, 'changed');
  const { stdout } = await cli.run(words('wal dump'));
  const to = [...stdout.matchAll(/ tso=(\d+)/g)].at(-1)![1]!;
  expect(await ok(cli, `wal replay store --to ${to} --data target`)).toContain('20 commit(s)');
});

test.each([
  { kind: 'changed', message: 'damaged log record' },
  { kind: 'cut', message: 'damaged log record' },
  { kind: 'removed', message: 'log segment is missing' },
])('a replay of backups fails if their segment is $kind', async ({ kind, message }) => {
  const cli = await filled();
  await ok(cli, 'backup create backups --incremental');
  const { backups } = await listBackups(cli.env, 'backups');
  const { id, parts } = backups.at(-1)!;
  const path = `backups/${id}/${parts[0]!.log.at(-1)!.path}`;
  if (kind === 'removed') await cli.env.fs.remove(path);
  else await damage(cli, path, COMMITS - 1, kind);
  await expectRefused(cli, 'backups', message);
});
