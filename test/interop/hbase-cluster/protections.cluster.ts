/** `push` and `pull` with a cluster that encrypts tables, and enforces visibility labels and ACLs. */
import { execFileSync } from 'node:child_process';
import { expect, onTestFinished, test } from 'vitest';
import { connect, open } from '../../../src/index.ts';
import { CliHarness, words } from '../../support/cli.ts';
import { scratchFolder } from '../../support/processes.ts';
import { startCluster } from './cluster.ts';

const COPROCESSORS = ['access.AccessController', 'visibility.VisibilityController']
  .map((name) => `org.apache.hadoop.hbase.security.${name}`)
  .join();

test('a push keeps a table encrypted, and a pull names each protection that it loses', async () => {
  const keys = `${scratchFolder()}/keys`;
  const key = '-alias master -keyalg AES -keysize 128 -keypass example -storepass example';
  execFileSync('keytool', ['-genseckey', '-storetype', 'jceks', '-keystore', keys, ...words(key)]);
  const cluster = await startCluster(1, [
    `hbase.crypto.keyprovider.parameters=jceks://${keys}?password=example`,
    'hbase.crypto.master.key.name=master',
    'hbase.security.authorization=true',
    'hbase.superuser=cellar',
    `hbase.coprocessor.master.classes=${COPROCESSORS}`,
    `hbase.coprocessor.region.classes=${COPROCESSORS}`,
  ]);
  onTestFinished(() => cluster.close());
  const url = `hbase+rpc://${cluster.servers[0]}`;
  await using db = await connect(url);
  await expect.poll(() => db.table('hbase:labels').count(), { timeout: 120_000 }).toBe(1);
  await db.admin.createTable({ name: 't', families: [{ name: 'f', ENCRYPTION: 'AES' }] });
  await db.table('t').put('old', { 'f:q': 'v' });

  const cli = new CliHarness(open);
  const run = (line) => cli.run(words(line));
  await run('create t f');
  await run('put t new f:q v');
  expect(await run(`push ${url} --replace`)).toMatchObject({ status: 0 });
  expect((await db.table('t').scan().toArray()).map(({ rowText }) => rowText)).toEqual(['new']);
  expect((await db.admin.describeTable('t')).families[0].attributes.ENCRYPTION).toBe('AES');

  for (const flag of [' --dry-run', '']) {
    const { status, stderr } = await run(`pull ${url} --data copy${flag}`);
    expect(stderr).toMatch(/t is encrypted.* plain text\n.*labels are not kept.*\n.*ACLs are not/);
    expect(status).toBe(0);
  }
});
