/** Exports, backups, restores, forks and the log on the command line. */
import { expect, test } from 'vitest';
import { CliHarness, words } from '../../support/cli.ts';

async function ok(cli: CliHarness, command: string): Promise<string> {
  const ran = await cli.run(words(command));
  expect(ran.stderr, command).toBe('');
  expect(ran.status, command).toBe(0);
  return ran.stdout;
}

async function filled(): Promise<CliHarness> {
  const cli = new CliHarness();
  await ok(cli, 'create people info');
  await ok(cli, 'create orders f');
  await ok(cli, 'put people alice info:name Alice --ts 5');
  await ok(cli, 'put orders 1 f:total 12 --ts 6');
  await ok(cli, 'delete orders 2 --ts 3');
  return cli;
}

test('export, verify, import', async () => {
  const cli = await filled();
  const text = await ok(cli, 'export people orders out --format jsonl');
  expect(text).toMatch(/^people: 1 row\(s\), 1 cell\(s\), 0 marker\(s\), 1 file\(s\), \d+ bytes$/m);
  expect(text).toContain('note: delete markers are not exported (raw exports have them)');
  expect(await ok(cli, 'verify out')).toMatch(
    /^out is intact: 2 file\(s\), \d+ bytes, 2 cell\(s\)$/m,
  );
  const lines = Buffer.from(await cli.env.fs.readFile('out/default/people/part-00000.jsonl'));
  expect(lines.toString()).toBe(
    '{"row":"alice","family":"info","qualifier":"name","ts":5,"type":"Put","value":"Alice"}\n',
  );
  expect(await ok(cli, 'import out --create --data other')).toBe(
    'people: 1 put(s), 0 marker(s)\norders: 1 put(s), 0 marker(s)\n',
  );
  expect(await ok(cli, 'get people alice --data other')).toContain('value=Alice');
  expect((await cli.run(words('export out'))).status).toBe(2);
  const refused = await cli.run(words('export --all out'));
  expect(refused).toMatchObject({
    status: 1,
    stderr: 'IoException: out holds an export already\n',
  });
  await cli.writeFile('out/default/people/part-00000.jsonl', 'x');
  const damaged = await cli.run(words('verify out --json'));
  expect(damaged.status).toBe(1);
  expect(JSON.parse(damaged.stdout)).toMatchObject({ ok: false });
});

test('one line for cron takes the first backup and says why, and then continues it', async () => {
  const cli = await filled();
  const line = 'backup create b --incremental-or-full';
  expect(await ok(cli, line)).toMatch(/: full, .*\nIt is a full backup: b has no backup of this/);
  expect(await ok(cli, line)).toMatch(/^Created \S+: incremental, .*\n$/);
  expect(await cli.run(words(`${line} --standalone`))).toMatchObject({ status: 2 });
});

test('backups there and back', async () => {
  const cli = await filled();
  const created = JSON.parse(await ok(cli, 'backup create backups --json')) as {
    id: string;
    toTso: string;
  };
  await ok(cli, 'put people bob info:name Bob');
  expect(await ok(cli, 'backup create backups --incremental')).toMatch(
    /^Created \S+: incremental, /,
  );
  const list = (await ok(cli, 'backup list backups --json'))
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line) as { id: string; kind: string });
  expect(list.map(({ kind }) => kind)).toEqual(['full', 'incremental']);
  expect(await ok(cli, `backup describe backups ${list[1]!.id}`)).toContain(
    `hangs on    ${created.id}`,
  );
  expect(await ok(cli, 'backup verify backups')).toMatch(/^backups is intact/);
  expect(await ok(cli, 'verify backups')).toMatch(/^backups is intact/);
  expect(await ok(cli, 'restore backups restored')).toMatch(
    /^Restored orders, people as of \d+ \(.*\) into restored: \d file\(s\) of 2 backup\(s\), 1 commit\(s\) of the log\n/,
  );
  expect(await ok(cli, 'count people --data restored')).toBe('2 row(s)\n');
  await ok(
    cli,
    `restore backups restored --as-of ${created.toTso} --tables people --rename people=then`,
  );
  expect(await ok(cli, 'count then --data restored')).toBe('1 row(s)\n');
  const exists = await cli.run(words('restore backups restored'));
  expect(exists.stderr).toMatch(/^TableExistsException: Table (orders|people) exists already/);
  expect(await ok(cli, `at backups --as-of ${created.toTso} count people`)).toBe('1 row(s)\n');
  expect(await ok(cli, 'at backups scan people --limit 1')).toContain('value=Alice');
  expect(await ok(cli, 'diff backups store')).toBe('0 difference(s)\n');
  const stuck = await cli.run(words(`backup delete backups ${created.id}`));
  expect(stuck).toMatchObject({ status: 1 });
  expect(stuck.stderr).toMatch(/^BackupException: /);
  expect(await ok(cli, `backup merge backups ${list[0]!.id} ${list[1]!.id}`)).toMatch(
    /^Merged into /,
  );
  expect(await ok(cli, 'backup prune backups --keep 1')).toBe('Nothing to delete\n');
});

test('time travel, forks and the log', async () => {
  const cli = await filled();
  const { tso } = JSON.parse(await ok(cli, 'put people alice info:name Alicia --ts 8 --json')) as {
    tso: string;
  };
  await ok(cli, 'put people carol info:name Carol --ts 9');
  const changed = await cli.run(words(`diff people --from ${tso}`));
  expect(changed).toMatchObject({
    status: 1,
    stdout: '+ people carol info:name timestamp=9, value=Carol\n1 difference(s)\n',
  });
  expect(await ok(cli, `at store --as-of ${tso} count people`)).toBe('1 row(s)\n');
  const write = await cli.run(words('at store put people x info:name X'));
  expect(write.stderr).toBe('DoNotRetryIOException: store is opened read only\n');
  expect(await ok(cli, 'fork copy')).toMatch(
    /^Forked 2 table\(s\) as of \d+ into copy: 3 file\(s\)\n/,
  );
  await ok(cli, 'put people dave info:name Dave --data copy');
  await ok(cli, 'fork copy second');
  expect(await ok(cli, 'count people --data second')).toBe('3 row(s)\n');
  expect(await ok(cli, 'count people')).toBe('2 row(s)\n');
  expect(await ok(cli, 'wal verify')).toContain('The log is intact\n');
  expect(await ok(cli, 'wal archive --on')).toMatch(/needed {4}above \d+ by wal archive/);
  expect(await ok(cli, 'wal archive --off')).toContain('needed    by nothing');
  await ok(cli, 'create again info');
  expect(await ok(cli, 'wal replay store --tables people --rename people=again')).toMatch(
    /^Replayed 3 commit\(s\), 3 cell\(s\), of again\n/,
  );
  expect(await ok(cli, 'count again')).toBe('2 row(s)\n');
  expect(await ok(cli, 'wal replay store --tables people --hfiles out --data copy')).toMatch(
    /^Replayed 3 commit/,
  );
  expect((await ok(cli, 'wal dump --limit 2')).split('\n')).toHaveLength(3);
});

async function refusal(cli: CliHarness, command: string): Promise<string> {
  const { status, stderr } = await cli.run(words(command));
  return `${status} ${stderr}`;
}

test('a folder without backups is not whole', async () => {
  const cli = new CliHarness();
  await cli.env.fs.ensureFolder('empty');
  expect(await refusal(cli, 'backup verify empty')).toBe(
    '1 BackupException: empty holds no backup\n',
  );
});

test('a replay does not mix its files with others, nor take now for the beginning', async () => {
  const cli = await filled();
  await ok(cli, 'wal replay store --hfiles out');
  expect(await refusal(cli, 'wal replay store --hfiles out')).toBe(
    '1 IoException: out is not empty\n',
  );
  expect(await refusal(cli, 'wal replay store --from now')).toMatch(/^2 .*nothing after now/);
});

test('a replay from before what a store has kept is refused', async () => {
  const cli = new CliHarness();
  await ok(cli, 'create t f');
  for (let i = 0; i < 4; i++) await ok(cli, `put t r f:q ${'x'.repeat(40_000)}`);
  await ok(cli, 'flush t');
  expect(await refusal(cli, 'wal replay store --from 1')).toMatch(
    /^1 .*reaches back to \d+, not to 262144/,
  );
});

test('a replay of backups does not pass over what only a full one holds', async () => {
  const cli = await filled();
  for (const [i, kind] of ['', '--incremental', '', '--incremental'].entries()) {
    await ok(cli, `put people r${i} info:name N`);
    await ok(cli, `backup create b ${kind}`);
  }
  expect(await refusal(cli, 'wal replay b --from 1')).toMatch(/^1 .*reaches back/);
  const [, to, from] = /^1 .*up to (\d+), or from (\d+)/.exec(await refusal(cli, 'wal replay b'))!;
  expect(await ok(cli, `wal replay b --to ${to}`)).toMatch(/^Replayed 1 commit/);
  expect(await ok(cli, `wal replay b --from ${from}`)).toMatch(/^Replayed 1 commit/);
});

test('two stores share a folder of backups', async () => {
  const cli = await filled();
  const { storeId } = JSON.parse(await ok(cli, 'backup create backups --json')) as {
    storeId: string;
  };
  const store = storeId.slice(0, 8);
  await ok(cli, 'backup create backups');
  await ok(cli, 'create people info --data other');
  await ok(cli, 'backup create backups --data other');
  const list = await ok(cli, 'backup list backups');
  expect(list).toContain(`all tables (orders, people) of store ${store} (`);
  for (const command of ['restore backups new', 'at backups count people']) {
    expect((await cli.run(words(command))).stderr).toContain('choose with --store or --id');
  }
  expect(await ok(cli, `at backups --store ${store} scan people`)).toContain('Alice');
  expect(await ok(cli, `restore backups new --store ${store}`)).toContain('orders, people');
  expect((await cli.run(words('backup prune backups --keep 1 --data none'))).status).toBe(1);
  expect(await ok(cli, 'backup list backups')).toBe(list);
});
