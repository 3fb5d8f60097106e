/** `cellar verify` of a folder that holds an export and backups. */
import { expect, test } from 'vitest';
import { readExportManifest } from '../../../src/tools/transfer/index.ts';
import { openEngine } from '../../../src/core/engine/index.ts';
import { CliHarness, words } from '../../support/cli.ts';

test('a backup in the folder of an export does not hide damage to the export', async () => {
  const cli = new CliHarness(openEngine);
  const commands = ['create t f', 'put t r f:q v', 'export t out', 'backup create out'];
  for (const command of commands) {
    expect(await cli.run(words(command)), command).toMatchObject({ status: 0 });
  }
  expect(await cli.run(words('verify out'))).toMatchObject({ status: 0 });
  const { tables } = (await readExportManifest(cli.env, 'out'))!;
  const path = `out/${tables[0]!.files[0]!.path}`;
  const handle = await cli.env.fs.open(path, 'write');
  await handle.write(Buffer.from('?'), 0);
  await handle.close();
  const ran = await cli.run(words('verify out'));
  expect(ran.status).toBe(1);
  expect(ran.stdout).toContain(path);
});
