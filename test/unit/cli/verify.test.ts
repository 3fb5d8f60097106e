/** `cellar verify` of a series of exports, and of a folder that holds an export and backups. */
import { expect, test } from 'vitest';
import { MemoryBuckets } from '../../../src/io/index.ts';
import { readExportManifest } from '../../../src/tools/export/index.ts';
import { openEngine } from '../../../src/core/engine/index.ts';
import { CliHarness, words } from '../../support/cli.ts';

test.each([
  ['an export', ''],
  ['a series', ' --incremental-or-full'],
])('a backup in the folder of %s does not hide damage to it', async (_, flag) => {
  const cli = new CliHarness(openEngine);
  const commands = ['create t f', 'put t r f:q v', `export t out${flag}`, 'backup create out'];
  for (const command of commands) {
    expect(await cli.run(words(command)), command).toMatchObject({ status: 0 });
  }
  expect(await cli.run(words('verify out'))).toMatchObject({ status: 0 });
  const entry = (await cli.env.fs.list('out')).find((name) => name.startsWith('0001-'));
  const dir = entry === undefined ? 'out' : `out/${entry}`;
  const { tables } = (await readExportManifest(cli.env, dir))!;
  const path = `${dir}/${tables[0]!.files[0]!.path}`;
  const handle = await cli.env.fs.open(path, 'write');
  await handle.write(Buffer.from('?'), 0);
  await handle.close();
  const ran = await cli.run(words('verify out'));
  expect(ran.status).toBe(1);
  expect(ran.stdout).toContain(path);
});

test('a backup beside a series whose only export was killed does not make it intact', async () => {
  const cli = new CliHarness(openEngine);
  await cli.env.fs.ensureFolder('out/0001-000001-20270103T020000Z');
  for (const line of ['create t f', 'put t r f:q v', 'backup create out'])
    expect(await cli.run(words(line)), line).toMatchObject({ status: 0 });
  expect(await cli.run(words('verify out'))).toMatchObject({
    status: 1,
    stderr: expect.stringMatching(/0001-.* holds an export that was not finished/),
  });
});

test('a series is named by its chain, and fails while an older chain is still needed', async () => {
  const cli = new CliHarness(openEngine);
  const run = (line: string) => cli.run(words(line));
  const night = 'export --all out --incremental-or-full';
  for (const line of ['create t f', 'create u f', night]) await run(line);
  const ended = (status: number, text: RegExp) => ({ status, stdout: expect.stringMatching(text) });
  expect(await run('verify out')).toMatchObject(ended(0, /^chain 0001 of out is intact/));
  await cli.env.fs.ensureFolder('out/0002-000001-20270103T020000Z');
  expect(await run('verify out')).toMatchObject(ended(1, /0002-.*was killed.*chain 0001 of/s));
  for (const line of ['disable t', 'truncate u', night]) await run(line);
  expect(await run('verify out')).toMatchObject(ended(1, /t is disabled.*chain 0002 of/s));
  const full = (await cli.env.fs.list('out')).find((name) => name.startsWith('0002'))!;
  expect(await run(`verify out/${full}`)).toMatchObject(ended(1, /t is disabled/));
  // No older export is deleted on the strength of a single one.
  await run('export --all single');
  expect(await run('verify single')).toMatchObject(ended(0, /^single is intact/));
});

test('the backups in a bucket are verified, although it is no folder', async () => {
  const cli = new CliHarness(openEngine);
  Object.assign(cli.env, { buckets: new MemoryBuckets(cli.env.clock).open });
  for (const line of ['create t f', 'put t r f:q v', 'backup create s3://b/shop'])
    expect(await cli.run(words(line)), line).toMatchObject({ status: 0 });
  expect(await cli.run(words('verify s3://b/shop'))).toMatchObject({
    status: 0,
    stdout: expect.stringContaining('is intact'),
  });
});
