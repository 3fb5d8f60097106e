/** `allowedPaths` on the real disk, and each way in which a request names a path. */
import { cpSync, existsSync, mkdirSync, readdirSync, symlinkSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { connect } from '../../../../src/client/index.ts';
import { openEmbedded } from '../../../../src/embedded/index.ts';
import { OWN_PEER, realEnv } from '../../../../src/io/index.ts';
import { AllowedPaths } from '../../../../src/server/access/allowed_paths.ts';
import { startServer, startServerWith } from '../../../../src/server/index.ts';
import type { RunningServer } from '../../../../src/server/index.ts';
import { MessageWriter } from '../../../../src/protocol/hbase/index.ts';
import { FrameClient } from '../rpc/frame_client.ts';
import { scratchFolder, serverWithTable } from '../../../support/security.ts';

const dir = scratchFolder();
const env = realEnv({ workersMax: 0 });
const [root, outside] = [`${dir}/root`, `${dir}/root-outside`];
for (const folder of ['a/b', 'leaky/deep', 'cycle']) {
  mkdirSync(`${root}/${folder}`, { recursive: true });
}
mkdirSync(`${outside}/sub`, { recursive: true });
symlinkSync(`${outside}/sub`, `${root}/out`);
symlinkSync(`${root}/a/b`, `${root}/in`);
symlinkSync(`${outside}/absent`, `${root}/dangling`);
symlinkSync(`${root}/loop`, `${root}/loop`);
symlinkSync(outside, `${root}/leaky/deep/link`);
symlinkSync(`${root}/cycle`, `${root}/cycle/self`);
symlinkSync(root, `${dir}/alias`);

describe('a path', () => {
  const confined = AllowedPaths.confined(env.fs, [`${dir}/alias`]);

  test.each(['a', 'a/', 'new/deeper', 'a/b/../new', 'in/new', 'cycle', '../alias/a'])(
    '%s is inside',
    async (path) => {
      await expect((await confined).check(`${root}/${path}`)).resolves.toBeUndefined();
    },
  );

  test.each([
    ...['..', '../root-outside', 'new/../../x', 'out', 'out/new', 'out/../new', 'in/../../x'],
    ...['dangling', 'dangling/new', 'loop', 'leaky'],
  ])('%s is refused', async (path) => {
    await expect((await confined).check(`${root}/${path}`)).rejects.toThrow(/--allow-path/);
  });

  test('that is no folder cannot be a root', async () => {
    await expect(startServer({ allowedPaths: [`${dir}/absent`] })).rejects.toThrow(/cannot allow/);
  });
});

test('tasks are refused outside the roots, before anything is written', async () => {
  const { addresses } = await serverWithTable({ port: 0, allowedPaths: [root] });
  const run = async (task: object): Promise<[number, string]> => {
    const request = { method: 'POST', body: JSON.stringify(task) };
    const response = await fetch(`${addresses.http}/api/admin/tasks`, request);
    return [response.status, await response.text()];
  };
  const path = `${root}/out/new`;
  for (const task of [
    { task: 'export', out: path },
    { task: 'export', out: `${root}/a/next`, options: { since: path } },
    { task: 'import', dir: path },
    { task: 'import', dir: [`${root}/a`, path] },
    { task: 'fork', dir: path },
    { task: 'fork', dir: root },
    { task: 'replay', src: path },
    { task: 'replay', src: `${root}/a`, hfiles: path },
    ...['backup', 'restore', 'reconcile', 'backup-owner'].map((name) => ({
      task: name,
      dest: path,
    })),
  ]) {
    expect(await run(task)).toEqual([403, expect.stringContaining('AccessDeniedException')]);
  }
  await using remote = await connect(`hbase+rpc://${addresses.rpc}`);
  if (remote.kind !== 'cellar') throw new Error('not a Cellar server');
  await expect(remote.backups.export(['t'], path)).rejects.toThrow(/--allow-path/);
  expect(readdirSync(`${outside}/sub`)).toEqual([]);
  const allowed = await run({ task: 'export', out: `${root}/export` });
  expect(allowed).toEqual([200, expect.stringContaining('"result"')]);
});

test('without roots a task may name only the folder of the automatic backups', async () => {
  const backup = { to: `${dir}/automatic` };
  await using connection = await openEmbedded(`${dir}/backed-up`, { env, backup });
  await using server = await serverWithTable({ connection, port: 0 });
  await connection.table('t').put('r', { 'f:q': 'v' });
  await connection.backups.sync();
  const statusOf = async (task: object): Promise<number> => {
    const request = { method: 'POST', body: JSON.stringify(task) };
    const response = await fetch(`${server.addresses.http}/api/admin/tasks`, request);
    await response.text();
    return response.status;
  };
  const client = { ...OWN_PEER, folderSecret: 'a guess' };
  expect(await statusOf({ task: 'export', out: `${dir}/unoffered`, client })).toBe(403);
  expect(await statusOf({ task: 'backup', dest: `${backup.to}/../unoffered` })).toBe(403);
  expect(await statusOf({ task: 'backup', dest: 's3://acme/shop' })).toBe(403);
  expect(existsSync(`${dir}/unoffered`)).toBe(false);
  const options = { tables: ['t'], rename: { t: 'u' } };
  expect(await statusOf({ task: 'restore', dest: backup.to, options })).toBe(200);
  expect(await connection.table('u').count()).toBe(1);
});

describe('a bulk load', () => {
  const exported = (async (): Promise<string> => {
    await using db = await openEmbedded();
    await db.admin.createTable({ name: 't', families: ['f'] });
    await db.table('t').put('r', { 'f:q': 'v' });
    await db.backups.export(['t'], `${dir}/hfiles`, { format: 'hfile' });
    return `${dir}/hfiles/default/t`;
  })();

  /** Returns the path of an HFile in a new folder to load. */
  async function hfileIn(folder: string): Promise<string> {
    cpSync(await exported, folder, { recursive: true });
    return `${folder}/f/${readdirSync(`${folder}/f`)[0]}`;
  }

  async function overRpc(server: RunningServer, method: string, path = ''): Promise<string> {
    const [region] = await server.connection.regions('t');
    const request = new MessageWriter()
      .bytes(1, new MessageWriter().int(1, 2).text(2, region!.encodedName).finish())
      .bytes(2, new MessageWriter().text(1, 'f').text(2, `file:${path}`).finish());
    const client = await FrameClient.connect(server.addresses.rpc!, { service: 'ClientService' });
    const response = await client.fields(method, request.finish()).finally(() => client.close());
    return method === 'PrepareBulkLoad' ? response.text(1)!.replace('file:', '') : '';
  }

  test("on a kit's server removes files only from the staging folder", async () => {
    await using connection = await openEmbedded(`${dir}/store`, { env });
    await using server = await startServerWith({ connection, port: 0 }, { isForTests: true });
    await connection.admin.createTable({ name: 't', families: ['f'] });
    const foreign = await hfileIn(`${outside}/kept`);
    await overRpc(server, 'BulkLoadHFile', foreign);
    expect([existsSync(foreign), await connection.table('t').count()]).toEqual([true, 1]);
    const staging = await overRpc(server, 'PrepareBulkLoad');
    symlinkSync(`${outside}/kept`, `${staging}/link`);
    await overRpc(server, 'BulkLoadHFile', foreign.replace(`${outside}/kept`, `${staging}/link`));
    const staged = await hfileIn(`${staging}/t`);
    await overRpc(server, 'BulkLoadHFile', staged);
    await using remote = await connect(`hbase+rpc://${server.addresses.rpc}`);
    if (remote.kind !== 'cellar') throw new Error('not a Cellar server');
    const moving = remote.admin.bulkLoad('t', `${outside}/kept`, { move: true });
    await expect(moving).rejects.toThrow(/without move/);
    expect([existsSync(foreign), existsSync(staged)]).toEqual([true, false]);
  });

  test('without roots reads only from the staging folder', async () => {
    await using connection = await openEmbedded(`${dir}/bare`, { env });
    await using server = await serverWithTable({ connection, port: 0 });
    const foreign = await hfileIn(`${outside}/private`);
    await expect(overRpc(server, 'BulkLoadHFile', foreign)).rejects.toThrow(/--allow-path/);
    expect(await connection.table('t').count()).toBe(0);
    const staging = await overRpc(server, 'PrepareBulkLoad');
    await overRpc(server, 'BulkLoadHFile', await hfileIn(`${staging}/t`));
    expect(await connection.table('t').count()).toBe(1);
  });

  test('with roots reads and moves only inside them', async () => {
    const server = await serverWithTable({ port: 0, allowedPaths: [root] });
    await using remote = await connect(`hbase+rpc://${server.addresses.rpc}`);
    if (remote.kind !== 'cellar') throw new Error('not a Cellar server');
    const foreign = await hfileIn(`${outside}/secret`);
    await expect(overRpc(server, 'BulkLoadHFile', foreign)).rejects.toThrow(/AccessDenied/);
    await expect(remote.admin.bulkLoad('t', `${outside}/secret`)).rejects.toMatchObject({
      code: 'AccessDeniedException',
    });
    expect(await server.connection.table('t').count()).toBe(0);
    const files = [await hfileIn(`${root}/first`), await hfileIn(`${root}/second`)];
    await overRpc(server, 'BulkLoadHFile', files[0]);
    await remote.admin.bulkLoad('t', `${root}/second`, { move: true });
    expect(files.filter(existsSync)).toEqual([]);
    expect(await server.connection.table('t').count()).toBe(1);
  });
});
