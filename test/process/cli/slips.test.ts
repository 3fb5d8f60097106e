/** A script's slips with the flags and arguments of every command that deletes, overwrites or copies. */
import { isDeepStrictEqual } from 'node:util';
import type { Command, Option } from 'commander';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { SELECTING_FLAGS, takesList } from '../../../src/cli/options/flag_rules.ts';
import { programOf } from '../../../src/cli/run.ts';
import { CliContext, type CliIo } from '../../../src/cli/runtime/context.ts';
import { processHost } from '../../../src/cli/server/serve.ts';
import { openEmbedded } from '../../../src/embedded/index.ts';
import { codecs, declareTable, orderedKey } from '../../../src/index.ts';
import type { Connection } from '../../../src/base/model/index.ts';
import { memoryEnv } from '../../../src/io/index.ts';
import { startServer } from '../../../src/server/index.ts';
import { CliHarness, words, type Ran } from '../../support/cli.ts';
import { TIMEOUT } from '../../support/migration.ts';

const list = (text: string): string[] => text.trim().split(/\s*,\s*/);

/** The commands that delete, overwrite and copy nothing. */
const HARMLESS = list(`create, list, describe, exists, disable, enable, namespace create,
  namespace list, get, scan, count, explain, verify, stats, bench, wal dump, wal verify, backup list,
  backup describe, backup verify, at, diff, snapshot list, changes, flush, hfile dump, split, merge,
  normalize, tso, txn list, txn show, config list, advertise, hash-password, completion, unlock`);

/** These run until they are stopped, so they get only the slips that are refused at once. */
const SERVERS = { serve: '', gateway: 'URL', 'tso serve': 'URL' };

/** The arguments and flags with which each other command does its work in a `World`. */
const CHANGING: Readonly<Record<string, string>> = {
  put: 'a r1 f:q new',
  incr: 'a r1 f:n 2',
  append: 'a r1 f:q more',
  delete: 'a r1 f:q',
  alter: 'a --delete g',
  types: 'a f:q=text',
  drop: 'a --force',
  truncate: 'a',
  index: 'records byN --drop',
  'namespace drop': 'spare',
  shell: `-e "deleteall 'a', 'r1'"`,
  load: 'b /rows.csv',
  export: 'a /out',
  import: '/export',
  bulkload: 'a /hfiles/default/a --move',
  push: 'URL --replace --no-cutover',
  pull: 'URL --replace',
  check: '',
  compact: 'a --major',
  maintain: '',
  vacuum: 'a',
  unpin: 'friday',
  'wal archive': '--off',
  'wal replay': '/backups',
  'backup create': '/backups',
  'backup merge': '/backups FULL INCREMENT',
  'backup delete': '/backups INCREMENT',
  'backup prune': '/backups --keep 1',
  restore: '/backups --overwrite',
  fork: '/fork',
  'snapshot create': 'second a',
  'snapshot delete': 'first',
  'snapshot clone': 'first clone',
  'snapshot restore': 'first',
  'snapshot export': 'first /out',
  'txn commit': 'label',
  'txn rollback': 'label',
  'config set': 'label_keep_max_second 9000',
  fixture: 'second',
  reset: 'first',
};
const NEEDS_SERVER = list('fixture, reset, config set');

/** The commands that succeed when this word is empty, because it widens no change. */
const MAY_BE_EMPTY = list('put new, append more, shell, txn rollback --namespace');

/** The flags with a value that say how a command works, and not on what. The last one wins. */
const TUNING =
  list(`--user, --token, --timeout, --tls-ca, --tls-cert, --tls-key, --kerberos-service,
  --kerberos-host, --cluster-user, --durability, --bandwidth, --parallel, --batch, --format,
  --compress, --header-line, --separator, --encoding, --row-separator, --max-errors, --tso-floor`);

function allCommands(): Map<string, Command> {
  const serveHost = processHost(memoryEnv(), () => Promise.reject(new Error('nothing is served')));
  const output = {
    writeOut: () => undefined,
    writeErr: () => undefined,
    outputError: () => undefined,
  };
  const found = new Map<string, Command>();
  const visit = (parent: Command, prefix: string): void => {
    for (const command of parent.commands) {
      const name = prefix + command.name();
      if (command.commands.length === 0 || command.options.length > 0) found.set(name, command);
      visit(command, `${name} `);
    }
  };
  visit(programOf(new CliContext({ serveHost } as CliIo), [], output), '');
  return found;
}

const COMMANDS = allCommands();
const valued = (name: string): Option[] =>
  COMMANDS.get(name)!.options.filter((one) => one.required);
const selecting = (name: string): string[] =>
  valued(name)
    .filter((option) => SELECTING_FLAGS.has(option.long!) || takesList(option))
    .map(({ long }) => long!);

test('every command is classed, and every flag of one that changes data has a rule', () => {
  const classed = [...HARMLESS, ...Object.keys(SERVERS), ...Object.keys(CHANGING)];
  expect([...COMMANDS.keys()].sort()).toEqual(classed.sort());
  const hasRule = (option: Option): boolean =>
    !option.required ||
    option.variadic ||
    takesList(option) ||
    [...SELECTING_FLAGS, ...TUNING].includes(option.long!);
  const withoutRule = Object.keys(CHANGING).flatMap((name) =>
    COMMANDS.get(name)!
      .options.filter((one) => !hasRule(one))
      .map(({ flags }) => `${name} ${flags}`),
  );
  expect(withoutRule, 'class each in flag_rules.ts or in this file').toEqual([]);
});

async function fill(db: Connection, value: string): Promise<void> {
  for (const name of ['a', 'b']) {
    if (!(await db.admin.tableExists(name)))
      await db.admin.createTable({ name, families: ['f', 'g'] });
    for (const row of ['r1', 'r2']) await db.table(name).put(row, { 'f:q': value, 'g:q': value });
  }
}

async function contentOf(db: Connection): Promise<unknown[]> {
  const content: unknown[] = [await db.admin.listNamespaces(), await db.admin.listSnapshots()];
  content.push((await db.listPins()).map(({ name }) => name));
  for (const name of await db.admin.listTables()) {
    const table = await db.admin.describeTable(name);
    const rows = table.enabled ? await db.table(name).scan().toArray() : [];
    content.push(
      table,
      rows.map(({ cells }) => cells.map(({ row, value }) => `${row.join()} ${value.join()}`)),
    );
  }
  return content;
}

interface World extends AsyncDisposable {
  run(argv: readonly string[]): Promise<Ran>;
  /** Returns what the store, the cluster and the folders hold. */
  content(): Promise<unknown[]>;
}

/** Builds a store with what the command needs: backups, an export, a cluster, and so on. */
async function worldFor(name: string, isServed: boolean): Promise<World> {
  const cli = new CliHarness(openEmbedded);
  const needs = (word: string): boolean => CHANGING[name]!.includes(word);
  const openStore = (): ReturnType<typeof openEmbedded> =>
    openEmbedded('/store', { env: cli.env, logSegmentBytes: 65_536 });
  const withStore = async <T>(
    work: (db: Awaited<ReturnType<typeof openEmbedded>>) => Promise<T>,
  ): Promise<T> => {
    if (served !== null) return work(served);
    await using db = await openStore();
    return await work(db);
  };
  const served = isServed ? await openStore() : null;
  const server =
    served &&
    (await startServer({
      connection: served,
      allowedPaths: ['/'],
      http: { port: 0, rpcTunnel: true, api: { allowReset: true } },
    }));
  const cluster = needs('URL') ? await startServer() : null;
  const known = new Map([['URL', `hbase+rpc://${cluster?.addresses.rpc}`]]);
  const target =
    server === null || name === 'backup merge' ? [] : ['--server', server.addresses.http!];
  const run = (argv: readonly string[]): Promise<Ran> => {
    const at = name.split(' ').length;
    const given = argv.map((word) => known.get(word) ?? word);
    return cli.run([...given.slice(0, at), ...target, ...given.slice(at)], {
      variables: { CELLAR_DATA: '/store' },
    });
  };
  const prepare = async (command: string): Promise<string> => {
    const flags = server === null ? ['--data', '/store'] : ['--server', server.addresses.http!];
    const { status, stdout, stderr } = await cli.run([...words(command), ...flags]);
    expect(status, `${command}: ${stderr}`).toBe(0);
    return stdout;
  };
  const backUp = async (flag: string): Promise<string> =>
    (JSON.parse(await prepare(`backup create /backups --json ${flag}`)) as { id: string }).id;

  await withStore(async (db) => {
    await fill(db, 'old');
    await db.admin.createNamespace('spare');
    if (name === 'unpin') await db.snapshot({ name: 'friday' });
    if (name === 'index')
      await declareTable(db, {
        name: 'records',
        fields: { n: codecs.int },
        indexes: { byN: { on: ['n'] } },
      });
    if (!name.startsWith('txn')) return;
    const transaction = db.transaction({ label: 'label' });
    await transaction.begin();
    await transaction.load([{ table: 'a', put: 'r1', values: { 'f:q': 'staged' } }]);
    await transaction.prepare();
  });
  if (cluster !== null) await fill(cluster.connection, 'of the cluster');
  await cli.writeFile('/rows.csv', 'id,f:q\nr1,loaded\n');
  if (needs('/backups') || name === 'wal archive') {
    known.set('FULL', await backUp(''));
    await prepare('put a r3 f:q logged');
    known.set('INCREMENT', await backUp('--incremental'));
  }
  if (needs('/export')) await prepare('export --all /export');
  if (needs('/hfiles')) await prepare('export a /hfiles --format hfile');
  if (needs('first')) await prepare(name === 'reset' ? 'fixture first' : 'snapshot create first a');
  await prepare('delete a r2');
  if (name === 'snapshot restore') await prepare('disable a');

  const folders = ['/out', '/fork', '/backups', '/hfiles/default/a/f'];
  return {
    run,
    content: async () => [
      await withStore(async (db) => [
        await contentOf(db),
        (await db.transactions.list()).map(({ state }) => state),
      ]),
      cluster && (await contentOf(cluster.connection)),
      await Promise.all(folders.map((path) => cli.env.fs.list(path).catch(() => []))),
    ],
    async [Symbol.asyncDispose]() {
      await server?.close();
      await served?.close();
      await cluster?.close();
    },
  };
}

describe.for(['a folder', 'a connection'])('on %s', (target) => {
  const isServed = target === 'a connection';
  const names = Object.keys(CHANGING).filter((name) => isServed || !NEEDS_SERVER.includes(name));

  test.for(names)('%s', TIMEOUT, async (name) => {
    const command = name.split(' ');
    const usual = words(CHANGING[name]!);
    await using first = await worldFor(name, isServed);
    const before = await first.content();

    for (const flag of ['--data', ...valued(name).map(({ long }) => long!)]) {
      const { status } = await first.run([...command, ...usual, flag, '--dry-run']);
      expect(status, `${flag} --dry-run`).toBe(2);
    }
    for (const { long } of valued(name).filter((one) => SELECTING_FLAGS.has(one.long!))) {
      const unit = long === '--ttl' ? 'd' : '';
      const twice = [long!, `1${unit}`, long!, `2${unit}`];
      const { status, stderr } = await first.run([...command, ...usual, ...twice]);
      expect.soft([status, stderr]).toEqual([2, expect.stringContaining(`${long} is given`)]);
    }
    expect(await first.content()).toEqual(before);

    const { status, stderr } = await first.run([...command, ...usual]);
    expect([status, stderr.includes('CELLAR_')], stderr).toEqual([0, false]);

    const emptied = new Map([
      ...selecting(name).map((flag) => [flag, [...usual, flag, '']] as const),
      ...usual.flatMap((word, i) =>
        word.startsWith('-') ? [] : [[word, usual.with(i, '')] as const],
      ),
      ['one more argument', [...usual, '']],
    ]);
    let world = await worldFor(name, isServed);
    try {
      for (const [what, slip] of emptied) {
        if (MAY_BE_EMPTY.includes(name) || MAY_BE_EMPTY.includes(`${name} ${what}`)) continue;
        const old = await world.content();
        const ran = await world.run([...command, ...slip]);
        const isUnchanged = isDeepStrictEqual(await world.content(), old);
        const isRefused = ran.status !== 0 && isUnchanged && !ran.stderr.includes('TypeError');
        expect.soft(isRefused, `${what} is empty: ${ran.stdout}${ran.stderr}`).toBe(true);
        if (isUnchanged) continue;
        await world[Symbol.asyncDispose]();
        world = await worldFor(name, isServed);
      }
    } finally {
      await world[Symbol.asyncDispose]();
    }
  });
});

async function withTables(): Promise<(command: string) => Promise<Ran>> {
  const cli = new CliHarness(openEmbedded);
  {
    await using db = await openEmbedded('store', { env: cli.env, logSegmentBytes: 65_536 });
    await fill(db, 'old');
    await db.admin.createTable({ name: 'c', families: ['f'] });
  }
  return (command) => cli.run(words(command));
}

test.for(Object.entries(SERVERS))('%s refuses an empty --config', async ([name, url]) => {
  await using cluster = await startServer();
  const given = url === '' ? [] : [`hbase+rpc://${cluster.addresses.rpc}`];
  const ports = name === 'gateway' ? ['--rest-port', '0'] : ['--port', '0'];
  const argv = [...name.split(' '), ...given, ...ports, '--config', ''];
  // `serve` writes to the process's own stream.
  const write = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
  onTestFinished(() => write.mockRestore());
  const ran = await new CliHarness(openEmbedded).run(argv, { onInterrupt: (stop) => stop() });
  expect(ran.status).not.toBe(0);
  expect(ran.stderr + write.mock.calls.join()).toContain('--config is empty');
});

test('lists add up', async () => {
  const run = await withTables();
  const twice = '--tables a --tables b,a --json';
  for (const command of ['backup create /backups', 'restore /backups /new', 'fork /fork']) {
    const { stdout, stderr } = await run(`${command} ${twice}`);
    expect([JSON.parse(stdout).tables, stderr], command).toEqual([['a', 'b'], '']);
  }
  const columns = '--columns f:q --columns g:q,f:q';
  expect((await run(`scan a ${columns} --format csv`)).stdout).toMatch(/^row,f:q,g:q\n/);
  expect((await run(`export a b /out ${columns}`)).status).toBe(0);
  expect((await run(`import /out --create --data copy ${twice}`)).status).toBe(0);
  expect((await run('scan b --format value --data copy')).stdout).toBe('old\n'.repeat(4));
  const changes = (await run('changes --table a --table b')).stdout;
  expect(changes).toBe((await run('changes --table a,b')).stdout);
});

test.for([
  ['count a --data other --data store', '--data is given 2 times'],
  ['count a --data store --server hbase+rpc://127.0.0.1:1', 'give only one of them'],
  ["count a --prefix ''", '--prefix is empty'],
  ["scan a --stop=''", '--stop is empty'],
  ['scan a --time-range ,', 'not a time range'],
  ["backup list ''", 'BACKUPS is empty'],
  ["load a ''", 'FILE is empty'],
  ["advertise ''", 'HOST:PORT is empty'],
  ['put a r f:q v --ttl 3600', 'its unit'],
])('%s is refused', async ([command, message]) => {
  const run = await withTables();
  const stderr = expect.stringContaining(message!);
  expect(await run(command!)).toEqual({ status: 2, stdout: '', stderr });
});

test('a flag may repeat its value, and the last of one that tunes wins', async () => {
  const run = await withTables();
  for (const flags of ['--prefix r1 --prefix r1', '--prefix r1 --timeout 8000 --timeout 9000'])
    expect(await run(`count a ${flags}`)).toEqual({ status: 0, stdout: '1 row(s)\n', stderr: '' });
});

test('a bare word is the first part of a key of parts, or is refused', async () => {
  const cli = new CliHarness(openEmbedded);
  {
    await using db = await openEmbedded('store', { env: cli.env });
    const key = orderedKey('text', 'int');
    const table = await declareTable(db, { name: 't', key, fields: { n: codecs.int } });
    for (const shop of ['acme', '4135', '44135']) await table.put([shop, 1], { n: shop.length });
    await db.table('t').put('notes', { 'd:raw': 'v' });
  }
  const run = (command: string): Promise<Ran> => cli.run(words(command));
  const stderr = expect.stringContaining('in brackets, [text, int]');
  for (const command of [
    ...['delete t acme', 'delete t 4', 'get t acme', 'delete t notes'],
    ...[
      'count t --start acme',
      'count t --start 4',
      'count t --stop 44135',
      'count t --prefix a,1',
    ],
  ])
    expect(await run(command), command).toEqual({ status: 2, stdout: '', stderr });
  for (const [prefix, found] of Object.entries({ 44135: '5\n', 4135: '4\n', 4: '', notes: '' }))
    expect((await run(`scan t --prefix ${prefix} --format value --typed`)).stdout).toBe(found);
  await run('split t 44135');
  expect((await run('explain t')).stdout).toContain('[444135, )');
  // A dump has the keys as bytes, with or without an escape.
  await cli.writeFile('/t.csv', (await run('scan t --format csv')).stdout);
  expect(await run('load t /t.csv')).toMatchObject({ status: 0 });
  const [, bytes] = /write '(.*)'/.exec((await run('delete t notes')).stderr)!;
  expect(await cli.run(['delete', 't', bytes!, '--data', 'store'])).toMatchObject({ status: 0 });
  expect((await run('count t')).stdout).toBe('3 row(s)\n');
});

test('a suggested command quotes its path', async () => {
  const cli = new CliHarness(openEmbedded);
  await cli.run(words("create t f --data '/my store'"));
  for (const name of await cli.env.fs.list('/my store/manifest'))
    await cli.writeFile(`/my store/manifest/${name}`, 'damaged');
  const { stderr } = await cli.run(words("list --data '/my store'"));
  expect(stderr).toContain("--dry-run --data '/my store'");
});

test('a flag does not swallow another', async () => {
  const run = await withTables();
  for (const command of [
    'truncate a --token --json --dry-run',
    'delete a r1 f:q --token --one-version',
    'delete a r1 --token --ts=5',
    'restore /backups --token --tables a --overwrite',
  ]) {
    expect(await run(command)).toMatchObject({
      status: 2,
      stderr: expect.stringContaining('--token has no value'),
    });
  }
  expect(await run('export a /out --prefix --incremental-or-full')).toMatchObject({
    status: 2,
    stderr: expect.stringContaining('write --prefix=--incremental-or-full'),
  });
  expect((await run('put a -- --dry-run f:q v')).status).toBe(0);
  expect((await run('count a --prefix=--dry-run')).stdout).toBe('1 row(s)\n');
  expect((await run('flush --token=--dry-run')).status).toBe(0);
  expect((await run('count a')).stdout).toBe('3 row(s)\n');
});

test.for([
  ["deleteall 'a', {ROWPREFIXFILTER => ''}", 4, true],
  ["deleteall 'a', 'r1', ''", 4, true],
  ["deleteall 'a', 'r1', []", 4, true],
  ["deleteall 'a', 'r1', nil", 4, true],
  ["deleteall 'a', 'r1', 'f:q', nil", 4, true],
  ["delete 'a', 'r1', ''", 4, true],
  ["deleteall 'a', 'r1', '', 5", 4, false],
  ["deleteall 'a', 'r1'", 2, false],
  ["deleteall 'a', {ROWPREFIXFILTER => 'r1'}, 'f'", 3, false],
] as const)('in the shell, %s leaves %i cells', async ([line, cells, isRefused]) => {
  const run = await withTables();
  const { status, stderr } = await run(`shell -e "${line}"`);
  expect([status, stderr.includes('deleted nothing')]).toEqual([isRefused ? 1 : 0, isRefused]);
  expect((await run('scan a --format value')).stdout).toBe('old\n'.repeat(cells));
});
