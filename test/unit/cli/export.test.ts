/** What `export` and `import` print where, and how they read their words. */
import { expect, test } from 'vitest';
import { codecs, declareTable, open, orderedKey } from '../../../src/index.ts';
import { parseTimeout } from '../../../src/cli/options/arguments.ts';
import { CliContext } from '../../../src/cli/runtime/context.ts';
import type { CliIo } from '../../../src/cli/runtime/context.ts';
import { workProgress } from '../../../src/cli/runtime/work_progress.ts';
import { simEnv } from '../../../src/io/index.ts';
import { CliHarness, words } from '../../support/cli.ts';

/** Returns a runner of commands on a store with a typed table `orders` and a plain table `notes`. */
async function shop() {
  const cli = new CliHarness(open);
  await using db = await open('store', { env: cli.env });
  const key = orderedKey('text', 'int');
  const orders = await declareTable(db, { name: 'orders', key, fields: { item: codecs.text } });
  await orders.put(['acme', 1], { item: 'tea' });
  await orders.put(['acme', 2], { item: 'tea' });
  await orders.put(['zeta', 1], { item: 'tea' });
  await db.admin.createTable({ name: 'notes', families: ['f'] });
  return (line: string) => cli.run(words(line));
}

test('a nightly export says why it is full, and only what is wrong goes to standard error', async () => {
  const run = await shop();
  const night = () => run('export --all out --incremental-or-full');
  const load = () => run('import out --create --replace --data copy');
  const why = expect.stringMatching(/to out\/0001-000001-.*begins a chain: out has no export/s);
  expect(await night()).toEqual({ status: 0, stdout: why, stderr: '' });
  expect(await load()).toMatchObject({ status: 0, stderr: '' });
  await run('disable notes');
  expect(await night()).toEqual({
    status: 1,
    stdout: expect.stringMatching(/Exported 1 table.* to out\/0001-000002-/),
    stderr: expect.stringMatching(/^warning: table notes is disabled[^\n]*\n$/),
  });
  expect(await load()).toEqual({
    status: 0,
    stdout: expect.not.stringContaining('warning'),
    stderr: expect.stringMatching(/^warning: \S+ table notes is disabled[^\n]*\n$/),
  });
  expect((await run('export --all out --incremental-or-full --since out')).status).toBe(2);
});

test('the export of an empty store into a series fails, and its import warns', async () => {
  const run = await shop();
  await run('export --all out --incremental-or-full');
  await run('create spare f --data typo');
  await run('disable spare --data typo');
  await run('drop spare --data typo');
  expect(await run('export --all out --incremental-or-full --data typo')).toEqual({
    status: 1,
    stdout: '',
    stderr: expect.stringMatching(
      /^BackupException: out\/0002-.* was exported, but this store began empty/,
    ),
  });
  expect(await run('import out --create --data copy')).toEqual({
    status: 0,
    stdout: expect.stringMatching(/^note: another store.* import out\/0001-\*\n$/),
    stderr: expect.stringMatching(/^warning: nothing was imported.* out has no tables\n$/),
  });
  await run('export --all out --incremental-or-full');
  expect(await run('import out --create --data copy')).toMatchObject({ status: 0, stderr: '' });
  expect((await run('scan orders --data copy')).stdout).toContain('3 row(s)');
});

test('import and verify name the other stores of a folder, and only those', async () => {
  const run = await shop();
  const { stdout } = await run('export --all out --incremental-or-full --json');
  await run('truncate notes');
  await run('export --all out --incremental-or-full');
  expect((await run('verify out')).stdout).not.toContain('note');
  await run('create notes f --data anew');
  const { stderr } = await run('export --all out --incremental-or-full --data anew');
  const note = /^note: another store, \w{8}, has chain\(s\) 0001, 0002; .* import out\/0002-\*\n/;
  const named = { status: 0, stdout: expect.stringMatching(note), stderr: '' };
  expect(await run('verify out')).toEqual(named);
  expect(await run(`verify ${/out\/0003\S+/.exec(stderr)![0]}`)).toEqual(named);
  expect(await run('import out --create --data copy')).toEqual(named);
  expect((await run('import out --tables orders --data copy')).stdout).toMatch(note);
  expect((await run(`verify ${JSON.parse(stdout).out}`)).stdout).toContain('has chain(s) 0003;');
  for (const line of ['verify out --json', 'import out --data copy --json']) {
    expect(JSON.parse((await run(line)).stdout).otherStores).toMatchObject([
      { chains: ['0001', '0002'], exports: 'out/0002-*' },
    ]);
  }
});

/** Runs the commands with which a message ends. */
async function paste(run, stderr: string) {
  for (const line of / (cellar \w+ .*)\n$/.exec(stderr)![1]!.split(' && '))
    expect(await run(line.replace('cellar ', ''))).toMatchObject({ status: 0 });
}

test('after a drop, --replace imports the rest, and ends with 1 until its remedy is run', async () => {
  const run = await shop();
  const night = () => run('export --all out --incremental-or-full');
  const load = (flags = '') => run(`import out --create --data copy --replace${flags}`);
  await night();
  await load();
  for (const line of ['drop notes --force', 'put orders [zeta,2] item tea']) await run(line);
  await night();
  const stderr = expect.stringMatching(/notes is no longer exported.*--tables/);
  for (let nights = 0; nights < 2; nights++)
    expect(await load()).toMatchObject({ status: 1, stderr });
  expect((await run('count orders --data copy')).stdout).toBe('4 row(s)\n');
  expect(await load(' --tables orders')).toMatchObject({ status: 0, stderr: '' });
  expect((await run('import out --data copy')).status).toBe(0);
  await paste(run, (await load()).stderr);
  expect(await load()).toMatchObject({ status: 0, stderr: '' });
});

test('the remedy of a refusal works for all its tables', async () => {
  const run = await shop();
  await run('export --all may --incremental-or-full');
  await run('import may --create --replace --data copy');
  for (const line of ['put notes a f:q own', 'delete orders [zeta,1]'])
    await run(`${line} --data copy`);
  await run('export --all june --incremental-or-full');
  const refused = await run('import june --replace --data copy');
  expect(refused.status).toBe(1);
  await paste(run, refused.stderr);
  expect(await run('import june --replace --data copy')).toMatchObject({ status: 0, stderr: '' });
});

test('only --replace gives a table the TTL of a single full export', async () => {
  const run = await shop();
  await run('export notes out');
  await run('create notes f TTL=3600 --data copy');
  expect(await run('import out --data copy')).toMatchObject({ status: 0, stderr: '' });
  expect(await run('import out --replace --data copy')).toEqual({
    status: 0,
    stdout: expect.stringContaining('altered (TTL of family f)'),
    stderr: '',
  });
});

test('a raw export of a range ends with 1 if it lacks deletes', async () => {
  const run = await shop();
  for (const line of ['put notes a f:q x', 'delete notes a']) await run(line);
  expect((await run('export notes whole --raw --start-time 1')).status).toBe(0);
  await run('vacuum notes');
  expect(await run('export notes part --raw --start-time 1')).toMatchObject({
    status: 1,
    stderr: expect.stringContaining('may lack deletes'),
  });
});

test('a new chain is refused with status 1, and --replace takes it', async () => {
  const run = await shop();
  for (const month of ['may', 'june']) await run(`export --all ${month} --incremental-or-full`);
  await run('import may --create --data copy');
  expect((await run('import june --data copy')).status).toBe(1);
  expect(await run('import june --replace --tables orders --data copy')).toMatchObject({
    status: 0,
    stdout: expect.stringMatching(/^orders: emptied, then 3 put/),
  });
  const json = async () => (await run('import june --replace --json --data copy')).stdout;
  expect((await json()).match(/"emptied": ?true/g)).toHaveLength(1);
  expect(await json()).not.toContain('emptied');
  await run('export orders plain');
  expect(
    (await run('import plain/default/orders --table orders --replace --data copy')).status,
  ).toBe(2);
});

test.each([
  ['--rename orders=a --rename orders=b', 'orders is given twice'],
  ['--rename orders=a default:orders=b', 'two new names'],
  ['--rename orders=a --table b', 'two new names'],
  ['--rename-family d=a d=b', 'd is given twice'],
  ['--rename-family nope=x', 'the export has no family nope; it has d'],
])('import refuses %s', async (flags, message) => {
  const run = await shop();
  await run('export orders out');
  expect(await run(`import out --create ${flags}`)).toMatchObject({
    status: 2,
    stderr: expect.stringContaining(message),
  });
});

test('--timeout takes milliseconds, or a time with a unit', async () => {
  expect(['20000', '20s', '1m30s'].map(parseTimeout)).toEqual([20_000, 20_000, 90_000]);
  const run = await shop();
  expect((await run('export --all out --timeout 20s')).status).toBe(0);
  for (const time of ['0', '0s', '20x', '1.5']) {
    expect(await run(`list --timeout ${time}`)).toMatchObject({
      status: 2,
      stderr: expect.stringContaining('is not a time limit'),
    });
  }
});

test('a bound is read as a typed key', async () => {
  const run = await shop();
  const bounds = ['--prefix [acme]', '--stop [zeta]', '--start [acme,2]'];
  for (const [i, flags] of bounds.entries()) {
    expect((await run(`export orders out${i} ${flags}`)).stdout).toContain('orders: 2 row(s)');
  }
  expect(await run('export --all out --prefix [acme]')).toMatchObject({
    status: 2,
    stderr: expect.stringContaining('export them separately'),
  });
});

test('--columns takes the name of a field', async () => {
  const run = await shop();
  expect((await run('export orders out --columns item')).stdout).toContain('3 row(s), 3 cell(s)');
  expect((await run('export --all all --columns item')).stderr).toContain('export them separately');
});

test('a table in the place of OUT is refused', async () => {
  const run = await shop();
  expect(await run('export orders notes')).toEqual({
    status: 2,
    stdout: '',
    stderr: expect.stringContaining('write ./notes'),
  });
  expect((await run('export orders orders')).stderr).toBe('');
  expect((await run('export orders ./notes')).stderr).toBe('');
});

test.each([
  [false, /^$/],
  [true, /^exporting t: /],
])('progress without a terminal, with --json %s', async (isJson, wanted) => {
  const env = simEnv({ seed: 1 });
  let text = '';
  const stderr = { write: async (more: string) => Boolean((text += more)) };
  const io = { env, stderr, progressStream: null, onInterrupt: () => () => undefined };
  const context = Object.assign(new CliContext(io as unknown as CliIo), { isJson });
  const progress = workProgress(context, 'exporting');
  await env.drive(env.timers.sleep(6000));
  progress.options.onProgress({ what: 't', bytes: 1, bytesTotal: 2, rows: 1, cells: 1 });
  await progress.stop();
  expect(text).toMatch(wanted);
});
