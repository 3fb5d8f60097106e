/** Commands that name a folder which a server has open, without --server: snapshots, `at`, `restore DEST DIR`, `wal replay --hfiles`. */
import { afterEach, beforeEach, expect, test } from 'vitest';
import { openEmbedded } from '../../../../src/embedded/index.ts';
import type { StoreConnection } from '../../../../src/embedded/index.ts';
import { startServer } from '../../../../src/server/index.ts';
import type { RunningServer } from '../../../../src/server/index.ts';
import { CliHarness, words } from '../../../support/cli.ts';

let cli: CliHarness;
let store: StoreConnection;
let server: RunningServer;

beforeEach(async () => {
  cli = new CliHarness();
  store = await openEmbedded('store', { env: cli.env, transactions: { txn_spill_bytes: 100 } });
  server = await startServer({ connection: store, http: { port: 0 }, allowedPaths: ['/'] });
  await store.admin.createTable({ name: 't', families: ['f'] });
  await store.table('t').put('r', { 'f:q': '1' }, { ts: 5 });
});

afterEach(async () => {
  await server.close();
  await store.close();
});

async function ok(command: string): Promise<string> {
  const ran = await cli.run(words(command));
  expect([command, ran.status, ran.stderr]).toEqual([command, 0, '']);
  return ran.stdout;
}

test('snapshots of tables', async () => {
  expect(await ok('snapshot create monday t')).toBe('Created snapshot monday of t\n');
  await store.table('t').put('s', { 'f:q': '2' });
  expect(await ok('snapshot list m.*')).toMatch(
    /^monday: t at \d+ \(.*\), 1 file\(s\), \d+ bytes\n$/,
  );
  expect(JSON.parse(await ok('snapshot list --json'))).toMatchObject({ name: 'monday' });
  await ok('snapshot clone monday copy');
  expect(await store.table('copy').count()).toBe(1);
  const enabled = await cli.run(words('snapshot restore monday'));
  expect(enabled).toMatchObject({ status: 1 });
  await store.admin.disableTable('t');
  await ok('snapshot restore monday');
  await store.admin.enableTable('t');
  expect(await store.table('t').count()).toBe(1);
  expect(await ok('snapshot delete monday')).toBe('Deleted snapshot monday\n');
  expect(await ok('snapshot list')).toBe('');
  const gone = await cli.run(words('snapshot delete monday'));
  expect(gone.stderr).toContain('monday');
});

test('what is asked of it as a task is checked', async () => {
  for (const action of [null, {}, { create: 'x', tables: 'y' }, { clone: 'x' }, { list: 7 }]) {
    const answer = await fetch(`${server.addresses.http!}/api/admin/tasks`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ task: 'snapshot', action }),
    });
    expect([action, answer.status]).toEqual([action, 400]);
  }
});

test('arguments that are refused there end with the status of those refused here', async () => {
  const { status, stderr } = await cli.run(words('export t out --start-time 9 --end-time 5'));
  expect([status, stderr]).toEqual([2, expect.stringContaining('its end is before its start')]);
});

test('at: what reads is asked for, nothing else', async () => {
  const before = await store.tso();
  await store.table('t').put('r', { 'f:q': '2' }, { ts: 6 });
  expect(await ok(`at store --as-of ${before} scan t`)).toContain('value=1');
  expect(await ok('at store get t r')).toContain('value=2');
  expect(await ok(`at store --as-of ${before} export t out --format jsonl`)).toContain(
    `as of ${before} `,
  );
  expect((await cli.run(words(`at store diff t --from ${before}`))).stdout).toContain('+ t r f:q');
  for (const command of ['put t x f:q 1', 'import out --rename t=u --create', 'wal verify']) {
    const { status, stderr } = await cli.run(words(`at store ${command}`));
    expect([command, status, stderr]).toEqual([command, 1, expect.stringContaining('in use')]);
  }
});

test('an export of backups in place says the moment that they show', async () => {
  const { toTso } = await store.backups.create('backups');
  await store.table('t').put('s', { 'f:q': '2' });
  await store.backups.create('backups', { incremental: true });
  expect(await ok(`at backups --as-of ${toTso} export t out --format jsonl`)).toContain(
    `as of ${toTso} `,
  );
});

test('restore DEST DIR, DIR being that of the server', async () => {
  await ok('backup create /backups');
  await store.table('t').put('s', { 'f:q': '2' });
  expect(await ok('restore /backups store --rename t=then')).toMatch(/^Restored then as of \d+ /);
  expect(await store.table('then').count()).toBe(1);
});

test('wal replay --hfiles of its log; what the log does not hold is told', async () => {
  const from = await store.table('t').put('s', { 'f:q': '2' }, { ts: 7 });
  const transaction = store.transaction({ label: 'large' });
  await transaction.begin();
  const operations = Array.from({ length: 20 }, (_, i) => ({
    put: `x${i}`,
    values: { 'f:q': 'v' },
  }));
  await transaction.load(operations, { table: 't' });
  await transaction.commit({ onePhase: true });
  const replay = `wal replay store --from ${from} --tables t --hfiles /out`;
  expect(await cli.run(words(replay))).toEqual({
    status: 1,
    stdout: 'Replayed 1 commit(s), 1 cell(s), of t\n',
    stderr: expect.stringMatching(/the replay lacks 1 commit.*cellar restore/),
  });
  await store.admin.createTable({ name: 'u', families: ['f'] });
  await store.admin.bulkLoad('u', '/out/default/t');
  expect((await store.table('u').get('s'))?.text('f:q')).toBe('2');
});
