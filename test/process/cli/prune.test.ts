/** `backup prune` and `backup merge` on the real disk, where copies of a folder differ by inode. */
import { cpSync, mkdtempSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { openEmbedded } from '../../../src/embedded/index.ts';
import { cellar, scratchFolder, serverWithTable } from '../../support/security.ts';

const root = scratchFolder();

/** Makes a store `db` with two full backups in `b`. In a command, `~` is their parent folder. */
async function site() {
  const dir = mkdtempSync(`${root}/site`);
  const run = async (command: string, status = 0) => {
    const ran = await cellar(command.replaceAll('~', dir));
    expect(ran.status, ran.text).toBe(status);
    return ran.text.replaceAll(dir, '~');
  };
  const commands = ['create t f', 'put t r f:q v', 'backup create ~/b', 'backup create ~/b'];
  for (const command of commands) await run(`${command} --data ~/db`);
  const ids = () => readdirSync(`${dir}/b`).filter((name) => /^\d/.test(name));
  return { dir, run, ids };
}

const PRUNE = 'backup prune ~/b --keep 1 --data ~/db';

test('a served store prunes its own chains, and all with --all-stores', async () => {
  const { dir, run, ids } = await site();
  const connection = await openEmbedded(`${dir}/served`);
  onTestFinished(() => connection.close());
  await serverWithTable({ connection, port: 0 });
  for (let i = 0; i < 2; i++) await run('backup create ~/b --data ~/served');
  const [a, b, c, d] = ids();
  const prune = 'backup prune ~/b --keep 1 --data ~/served';
  const planned = await run(`${prune} --dry-run`);
  expect(planned).toMatch(new RegExp(`^Would delete ${c} of .*~/served.*replaced by ${d}\\s*$`));
  expect(await run(prune)).toBe(planned.replace('Would delete', 'Deleted'));
  expect(ids()).toEqual([a, b, d]);
  expect(await run(`${prune} --all-stores`)).toContain('(~/db)');
  expect(ids()).toEqual([b, d]);
});

test("a copy at its original's path leaves the original's chains", async () => {
  const { dir, run, ids } = await site();
  const original = ids();
  renameSync(`${dir}/db`, `${dir}/original`);
  cpSync(`${dir}/original`, `${dir}/db`, { recursive: true });
  for (let i = 0; i < 2; i++) await run('backup create ~/b --data ~/db');
  const newest = ids().at(-1);
  expect(await run(PRUNE)).toContain('another copy');
  expect(ids()).toEqual([...original, newest]);
  await run(`${PRUNE} --all-stores`);
  expect(ids()).toEqual([original[1], newest]);
});

test('a prune of the wrong folder or store says so', async () => {
  const { run, ids } = await site();
  expect(await run('backup prune ~/db --keep 1')).toContain('~/db holds no backups');
  await run('restore ~/b ~/restored');
  expect(await run('backup prune ~/b --keep 1 --data ~/restored')).toContain('--all-stores');
  expect(ids()).toHaveLength(2);
  await run(PRUNE);
  expect((await run(PRUNE)).trim()).toBe('Nothing to delete');
});

test('a prune by age prints its cut-off, and refuses m', async () => {
  const { run, ids } = await site();
  const weeks = await run('backup prune ~/b --keep 4w');
  const cutOffMs = Date.parse(/since (\S+)/.exec(weeks)![1]!);
  expect(Math.round((Date.now() - cutOffMs) / 3_600_000)).toBe(28 * 24);
  expect(weeks).not.toContain('warning');
  // A script gets a record only for a backup.
  expect(await run('backup prune ~/b --keep 4w --json')).toBe('');
  for (const age of ['6m', '1w6m'])
    expect(await run(`backup prune ~/b --keep ${age}`, 2)).toContain(
      'write 180d for months, or 360s',
    );
  expect(await run('backup prune ~/b --keep 6M', 2)).toContain('such as 30d');
  expect(ids()).toHaveLength(2);
});

test('a store that was renamed prunes its earlier chains', async () => {
  const { dir, run, ids } = await site();
  renameSync(`${dir}/db`, `${dir}/moved`);
  await run('backup create ~/b --data ~/moved');
  await run('backup prune ~/b --keep 1 --data ~/moved');
  expect(ids()).toHaveLength(1);
});

test('damage gives status 1, and a spared chain goes with the printed command', async () => {
  const { dir, run, ids } = await site();
  const [first, second] = ids();
  rmSync(`${dir}/b/${second}/files`, { recursive: true });
  for (const flag of [' --dry-run', ''])
    expect(await run(PRUNE + flag, 1)).toContain(`${second} is damaged`);
  await run(`backup delete ~/b ${second}`);
  for (const command of ['disable t', 'drop t', 'create u f', 'backup create ~/b'])
    await run(`${command} --data ~/db`);
  const [, command] = /last backup of table t;.* cellar (.*)/.exec(await run(PRUNE))!;
  expect(await run('restore ~/b ~/back --tables t', 1)).toContain('with --id or --as-of');
  await run(`restore ~/b ~/back --tables t --id ${first}`);
  expect(await run(command)).toContain(`Deleted ${first}`);
});

test('a dry run of a merge names the backup that the merge makes', async () => {
  const { run, ids } = await site();
  await run('backup create ~/b --incremental --data ~/db');
  const before = ids();
  const merge = `backup merge ~/b ${before.slice(1).join(' ')}`;
  const planned = await run(`${merge} --dry-run`);
  expect(ids()).toEqual(before);
  await run(merge);
  expect(planned).toContain(`Would merge ${before[1]} into ${ids()[1]}`);
});

test('no store is created among backups', async () => {
  const { dir, ids } = await site();
  const files = () => readdirSync(`${dir}/b`, { recursive: true });
  const before = files();
  for (const place of ['b', `b/${ids()[0]}`, `b/${ids()[0]}/sub`]) {
    expect((await cellar(`create t f --data ${dir}/${place}`)).text).toContain(
      'belongs to backups',
    );
  }
  expect(files()).toEqual(before);
});

test("a restored store's prune says why the chains of its source stay", async () => {
  const { dir, run } = await site();
  rmSync(`${dir}/db`, { recursive: true });
  await run('restore ~/b ~/db');
  await run('backup create ~/b --data ~/db');
  expect(await run(PRUNE)).toContain('a restore makes a new one');
});

test('the source of a restored store is not advised to delete its own chains', async () => {
  const { run } = await site();
  await run('restore ~/b ~/staging');
  await run('backup create ~/b --data ~/staging');
  await run(PRUNE);
  expect((await run(PRUNE)).trim()).toBe('Nothing to delete');
});
