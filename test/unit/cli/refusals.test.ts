/** A command of several steps that is refused leaves what it found. */
import { expect, test } from 'vitest';
import { openEmbedded } from '../../../src/embedded/index.ts';
import { CliHarness, words } from '../../support/cli.ts';

/** Table t has a row and a prepared transaction, which refuses a drop or truncation. */
async function withPrepared(isEnabled: boolean) {
  const cli = new CliHarness(openEmbedded);
  await using db = await openEmbedded('store', { env: cli.env, logSegmentBytes: 65_536 });
  await db.admin.createTable({ name: 't', families: ['f'] });
  const txn = db.transaction({ label: 'left' });
  await txn.begin();
  await txn.load([{ table: 't', put: 'r', values: { 'f:q': 'v' } }]);
  await txn.prepare();
  if (!isEnabled) await db.admin.disableTable('t');
  return cli;
}

test.each([
  { command: 'truncate t', stdin: '', isEnabled: true },
  { command: 'truncate t', stdin: '', isEnabled: false },
  { command: 'drop t --force', stdin: '', isEnabled: true },
  { command: 'shell', stdin: "truncate 't'", isEnabled: true },
  { command: 'shell', stdin: "truncate_preserve 't'", isEnabled: true },
])('$command $stdin leaves enabled = $isEnabled', async ({ command, stdin, isEnabled }) => {
  const cli = await withPrepared(isEnabled);
  const { stdout, stderr } = await cli.run(words(command), { stdin });
  expect(stdout + stderr).toContain('TableHasPreparedTransactions');
  expect(JSON.parse((await cli.run(words('describe t --json'))).stdout).enabled).toBe(isEnabled);
});

test.each(['create nowhere:t f', 'namespace create hbase', 'import absent --create'])(
  '%s leaves no new store',
  async (command) => {
    const cli = new CliHarness(openEmbedded);
    expect((await cli.run(words(command))).status).toBe(1);
    expect(await cli.env.fs.stat('store')).toBeNull();
  },
);

test('load --create leaves no table if no line can be loaded', async () => {
  const cli = await withPrepared(true);
  await cli.writeFile('in.csv', 'one field\n');
  const ran = await cli.run(words('load new in.csv --create --columns HBASE_ROW_KEY,f:a,f:b'));
  expect(ran).toMatchObject({ status: 1, stderr: expect.stringContaining('no line could be') });
  expect((await cli.run(words('list'))).stdout).toBe('t\n');
});

test('deleteall by prefix says how far it got before a locked row', async () => {
  const transactions = { txn_intent_wait_ms: 0 };
  const cli = new CliHarness((dir, options) => openEmbedded(dir, { ...options, transactions }));
  {
    await using db = await openEmbedded('store', { env: cli.env, logSegmentBytes: 65_536 });
    await db.admin.createTable({ name: 't', families: ['f'] });
    for (const row of ['r1', 'r2', 'r3']) await db.table('t').put(row, { 'f:q': 'v' });
    const txn = db.transaction({ label: 'left', isolation: 'snapshot' });
    await txn.begin();
    await txn.load([{ table: 't', put: 'r2', values: { 'f:q': 'w' } }]);
    await txn.prepare();
  }
  const ran = await cli.run(['shell'], { stdin: "deleteall 't', {ROWPREFIXFILTER => 'r'}" });
  expect(ran.status).toBe(1);
  expect(ran.stdout + ran.stderr).toMatch(/RowLockedByTransaction.*deleted from 2 row/);
  expect((await cli.run(words('scan t'))).stdout.match(/r\d/g)).toEqual(['r2']);
});
