/** Vacuum on the real disk: by the command, through `connect()`, and with access control. */
import { readFileSync, readdirSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { connect } from '../../../src/client/index.ts';
import type { ServerConnection } from '../../../src/client/index.ts';
import { openEmbedded } from '../../../src/embedded/index.ts';
import { cellar, scratchFolder, serverWithTable } from '../../support/security.ts';

const root = scratchFolder();

const filesWithSecret = (dir: string): string[] =>
  readdirSync(dir, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map(({ parentPath, name }) => `${parentPath}/${name}`)
    .filter((path) => readFileSync(path).includes('SECRET'));

async function expectErasedByCommand(dir: string): Promise<void> {
  for (const command of ['put t SECRET-key f:q SECRET-value', 'flush t', 'delete t SECRET-key']) {
    expect(await cellar(`${command} --data ${dir}`)).toMatchObject({ status: 0 });
  }
  expect((await cellar(`vacuum t --dry-run --data ${dir}`)).text).toMatch(
    /store files: \d, replaced/,
  );
  expect(filesWithSecret(dir)).not.toEqual([]);
  const { text } = await cellar(`vacuum t --data ${dir}`);
  expect(text).toMatch(/^Vacuumed table t: \d+ bytes of files before, 0 now\n.*\nNo other copy/);
  expect(filesWithSecret(dir)).toEqual([]);
  const again = await cellar(`vacuum t --json --data ${dir}`);
  expect(JSON.parse(again.text)).toMatchObject({ table: 't', bytesBefore: 0, holders: [] });
  expect(await cellar(`check --data ${dir}`)).toMatchObject({ status: 0 });
}

test('the command on a folder', async () => {
  await cellar(`create t f --data ${root}/closed`);
  await expectErasedByCommand(`${root}/closed`);
});

test.each([
  ['snapshot', 'snapshot delete'],
  ['pin', 'unpin'],
])('the status is 1 while a %s keeps the data, but not for a backup', async (kind, command) => {
  const remedy = `${command} friday --data ${root}/${kind}`;
  await using db = await openEmbedded(`${root}/${kind}`);
  await serverWithTable({ connection: db, port: 0 });
  await db.table('t').put('r', { 'f:q': 'SECRET' });
  await db.backups.create(`${root}/${kind}-backups`);
  await (kind === 'pin' ? db.snapshot({ name: 'friday' }) : db.admin.snapshot('friday', 't'));
  await db.table('t').delete('r');
  const vacuum = (flags = '') => cellar(`vacuum t --data ${root}/${kind}${flags}`);
  expect(await vacuum()).toMatchObject({ status: 1, text: expect.stringContaining(remedy) });
  expect(await vacuum(' --dry-run')).toMatchObject({ status: 0 });
  expect(await cellar(remedy)).toMatchObject({ status: 0 });
  expect(await cellar(remedy)).toMatchObject({ status: 1 });
  await using _unnamed = await db.snapshot();
  await db.table('t').delete('r');
  expect(await vacuum()).toMatchObject({ status: 0, text: expect.stringContaining('backup (') });
});

test("the command follows a folder's server", async () => {
  const connection = await openEmbedded(`${root}/served`);
  onTestFinished(() => connection.close());
  await serverWithTable({ connection, port: 0 });
  await expectErasedByCommand(`${root}/served`);
});

test("connect() needs an administrator, and HBase's protocol has no vacuum", async () => {
  const users = [
    { name: 'root', password: 'one', admin: true },
    { name: 'job', password: 'two' },
  ];
  const server = await serverWithTable({ port: 0, auth: { users } });
  const url = `hbase+rpc://${server.addresses.rpc}`;
  const vacuum = async (options: Parameters<typeof connect>[1]) => {
    await using db = await connect(url, options);
    return await (db as ServerConnection).admin.vacuum('t');
  };
  const refusal = 'needs an administrator';
  await expect(vacuum({})).rejects.toThrow('needs a user');
  await expect(vacuum({ credentials: { user: 'job', password: 'two' } })).rejects.toThrow(refusal);
  await expect(vacuum({ credentials: { user: 'root', password: 'one' } })).resolves.toMatchObject({
    table: 't',
    oldestReadableTso: expect.any(BigInt),
  });
  await expect(vacuum({ native: true })).rejects.toMatchObject({
    name: 'UnsupportedOperationException',
  });
});
