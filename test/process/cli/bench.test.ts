/** `cellar bench` on each target: its results, its refusals, and that it leaves nothing behind. */
import { HBaseAdmin } from '../../../src/client/hbase/admin.ts';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { readIndexes } from '../../../src/base/model/index.ts';
import { Driver } from '../../../src/cli/bench/driver.ts';
import { WORKLOADS } from '../../../src/cli/bench/workloads.ts';
import { openEmbedded } from '../../../src/embedded/index.ts';
import { connect } from '../../../src/client/index.ts';
import { startServer } from '../../../src/server/index.ts';
import { HBASE_URL } from '../../support/backends.ts';
import { CliHarness, words } from '../../support/cli.ts';
import type { RunOptions } from '../../support/cli.ts';
import { OWN_PORTS } from '../../support/cli_targets.ts';
import { PATIENT, kill, scratchFolder } from '../../support/processes.ts';

vi.setConfig({ testTimeout: PATIENT.timeout });

const INDEXED_NAMES = ['load', ...WORKLOADS.keys()];
const NAMES = INDEXED_NAMES.filter((name) => name !== 'lookups');
const SMALL = '--rows 300 --time 0.02 --callers 4 --dir /disk';

async function machine() {
  const cli = new CliHarness(openEmbedded);
  await cli.env.fs.ensureFolder('/disk');
  const bench = (flags: string, options?: RunOptions) =>
    cli.run(['bench', ...words(`${SMALL} ${flags}`)], options);
  const json = async (flags: string) => {
    const ran = await bench(`${flags} --json`);
    expect(ran).toMatchObject({ status: 0, stderr: '' });
    return JSON.parse(ran.stdout);
  };
  return { cli, fs: cli.env.fs, bench, json };
}

/** A server in memory, or Apache HBase, with a table of its user. */
async function served(isHBase = false, options = {}) {
  const own = await machine();
  const store = await openEmbedded('/served', {
    env: own.cli.env,
    logSegmentBytes: 65_536,
    ...options,
  });
  const server = await startServer({ ...OWN_PORTS, connection: store });
  const url = isHBase ? HBASE_URL! : `hbase+rpc://${server.addresses.rpc}`;
  const db = await connect(url);
  const name = 'beside_bench';
  await db.admin.createTable({ name, families: ['f'] });
  await db.table(name).put('user', { 'f:c0': 'mine' });
  onTestFinished(async () => {
    await db.admin.disableTable(name);
    await db.admin.dropTable(name);
    for (const one of [db, server, store]) await one.close();
  });
  const tables = async () => (await db.admin.listTables()).filter((one) => one.includes('bench'));
  const expectUnchanged = async () => {
    expect(await tables()).toEqual([name]);
    const rows = await db.table(name).scan().toArray();
    expect(rows.map((row) => [row.rowText, row.text('f:c0')])).toEqual([['user', 'mine']]);
    expect(await own.fs.list('/disk')).toEqual([]);
  };
  return { ...own, store, db, server, on: `--server ${url}`, tables, expectUnchanged };
}

/** Replaces a method in all objects of the owner's class until the test ends. */
function wrap(
  owner: object,
  method: string,
  wrapper: (call: () => Promise<unknown>, args) => unknown,
) {
  let prototype = owner;
  while (!Object.hasOwn(prototype, method)) prototype = Object.getPrototypeOf(prototype);
  const original = prototype[method];
  prototype[method] = function (...args) {
    return wrapper(() => original.apply(this, args), args);
  };
  const restore = () => void (prototype[method] = original);
  onTestFinished(restore);
  return restore;
}

/** Replaces the preparation of a workload until the test ends. */
function intercept(name: string, replace: (prepare, bench) => unknown) {
  const prepare = WORKLOADS.get(name);
  const workloads = WORKLOADS as Map<string, unknown>;
  workloads.set(name, (bench) => replace(prepare, bench));
  onTestFinished(() => void workloads.set(name, prepare));
}

/** Returns options that press Ctrl-C as soon as an operation of the workload has begun. */
function interruptIn(name: string): RunOptions {
  let press: () => void;
  intercept(name, (prepare, bench) => {
    const workload = prepare(bench);
    if (typeof workload === 'string') return [workload, press()][0];
    return { ...workload, operation: () => [workload.operation(), press()][0] };
  });
  return { onInterrupt: (handler) => (press ??= handler) };
}

const ran = ({ results }) => results.map(({ workload }) => workload);

describe('on a scratch store', () => {
  test('all workloads run, and the plot and the comparison follow', async () => {
    const { cli, fs, bench, json } = await machine();
    const report = await json(
      '--columns 3 --regions 4 --compression snappy --rows 3e2 --plot /run.svg',
    );
    expect(ran(report)).toEqual(NAMES);
    expect(report.settings).toMatchObject({ rows: 300, columns: 3, durability: 'FSYNC_WAL' });
    for (const { rate, medianMs, p99Ms, longestMs } of report.results) {
      expect(Math.min(rate, medianMs)).toBeGreaterThan(0);
      // The histogram has three significant digits.
      expect(medianMs <= p99Ms && p99Ms <= 1.01 * longestMs).toBe(true);
    }
    const plot = Buffer.from(await fs.readFile('/run.svg')).toString();
    expect(plot).toMatch(/a scratch store in \/disk[^]*--columns 3[^]*--compression SNAPPY/);
    expect(plot).not.toMatch(/NaN|Infinity/);
    for (const name of NAMES) expect(plot).toContain(`>${name}<`);

    const gets = { ...report.results[1], rate: 0.001, p99Ms: 1e9, variation: 1e20 };
    await cli.writeFile('/earlier.json', JSON.stringify({ ...report, results: [gets] }));
    const { stdout } = await bench('gets --compare /earlier.json');
    expect(stdout).toMatch(/^machine .*\ntarget .*\ndisk .*\nsettings .*\nearlier .* --columns 3 /);
    expect(stdout).toMatch(
      /^load +[\d,.]+ rows\/s +\S+( +[\d,.]+){3}\ngets .* \d{4,}\.\d\d +0\.00$/m,
    );
    expect(await fs.list('/disk')).toEqual([]);
  });

  test('memory has no backup, and says so', async () => {
    const { fs, json } = await machine();
    const report = await json('--memory --distribution latest --rate 500 --rows 1');
    expect(ran(report)).toEqual(NAMES.slice(0, -1));
    expect(report.leftOut).toEqual([{ workload: 'backup', reason: 'the store is in memory' }]);
    expect(await fs.list('/disk')).toEqual([]);
  });

  test.each([...WORKLOADS.keys()])('Ctrl-C in %s leaves nothing', async (name) => {
    const { fs, bench } = await machine();
    const { status, stdout } = await bench(`${name} --time 9999`, interruptIn(name));
    expect([status, stdout.trimEnd().split('\n').at(-1)!.split(' ')[0]]).toEqual([130, 'load']);
    expect(await fs.list('/disk')).toEqual([]);
  });

  test('after Ctrl-C, --json has the workloads that had ended', async () => {
    const { bench } = await machine();
    const { status, stdout } = await bench('gets export --json', interruptIn('export'));
    const report = JSON.parse(stdout);
    expect([status, ran(report), report.isComplete]).toEqual([130, ['load', 'gets'], false]);
  });

  test('a run ends before it has filled the disk', async () => {
    const { fs, bench } = await machine();
    let freeBytes = 100 * 2 ** 20;
    wrap(fs, 'freeBytes', async () => freeBytes);
    intercept('puts', (prepare, parts) => {
      freeBytes = 9 * 2 ** 20;
      return prepare(parts);
    });
    const { status, stdout, stderr } = await bench('puts --time 3 --rate 100 --json');
    expect([status, stderr]).toEqual([1, expect.stringContaining('only 9 MiB are free')]);
    expect(ran(JSON.parse(stdout))).toEqual(['load']);
    expect(await fs.list('/disk')).toEqual([]);
  });

  test.each([0, 1])('an output that closes after %i writes ends the run', async (writesTaken) => {
    const { fs, bench } = await machine();
    expect(await bench('--time 9999', { writesTaken })).toMatchObject({ status: 0, stderr: '' });
    expect(await fs.list('/disk')).toEqual([]);
  });

  test.each([0, 2])('--indexes %i runs all workloads on a declared table', async (count) => {
    const { json } = await machine();
    const report = await json(`--indexes ${count} --columns 2 --regions 2`);
    expect([ran(report), report.settings.indexes]).toEqual([count ? INDEXED_NAMES : NAMES, count]);
  });

  test('the folder of a killed run is named, and stays', async () => {
    const { fs, bench } = await machine();
    const names = ['cellar_bench_0123456789abcdef', 'cellar_bench_results'];
    for (const name of names) await fs.ensureFolder(`/disk/${name}`);
    const { status, stderr } = await bench('load');
    expect([status, stderr.match(/(?<=\/disk\/)\w+/g)]).toEqual([0, [names[0]]]);
    expect(await fs.list('/disk')).toEqual(names);
  });

  test('a folder that cannot be removed is named', async () => {
    const { fs, bench } = await machine();
    wrap(fs, 'remove', (call, [file]) =>
      /bench_\w+$/.test(file) ? Promise.reject(new Error('busy')) : call(),
    );
    const { status, stderr } = await bench('load');
    const [left] = await fs.list('/disk');
    expect([status, stderr]).toEqual([1, expect.stringContaining(`the folder /disk/${left} `)]);
  });

  test.each([
    ['get', /no workload is called 'get'/],
    ['--rows 0', /at least 1/],
    ['--rows 1.25e1', /'1.25e1' is not an integer/],
    ['--indexes 17', /--indexes is at most/],
    ['--callers 100000', /--callers is at most/],
    ['--time 0', /seconds/],
    ['--time 5s', /seconds/],
    ['--columns 100 --value-size 100000', /at most 8 MiB/],
    ['--compression LZO', /Allowed choices/],
    ['--memory --server http://127.0.0.1:1', /cannot be used with/],
    ['--rows 1000000', /need about \d+ MiB in \/disk, which has 100 MiB/],
    ['--memory --rows 1000000000 --value-size 1000000', /MiB in memory/],
    ['--data /mine', /opens no existing store/],
    ['--dir /mine', /\/mine holds a store/],
    ['--dir /mine/wal', /\/mine holds a store/],
    ['--dir /typo', /\/typo is no folder/],
    ['--plot /typo/run.svg', /--plot/],
    ['--plot /notes.txt', /writes SVG/],
    ['--compare /run.svg --plot /disk/../run.svg', /name the same file/],
    ['--compare /typo.json', /cannot compare/],
    ['--compare /notes.txt', /not the output of cellar bench/],
  ])('%s is refused before any write', async (flags, message) => {
    const { cli, fs, bench } = await machine();
    await cli.run(words('create t f --data /mine'));
    await cli.writeFile('/notes.txt', '{"results":[{"rate":"fast"}]}');
    wrap(fs, 'freeBytes', async () => 100 * 2 ** 20);
    wrap(fs, 'ensureFolder', () => expect.fail('a folder was made'));
    const { status, stdout, stderr } = await bench(flags);
    expect([status, stdout, stderr]).toEqual([2, '', expect.stringMatching(message)]);
    expect(await fs.list('/')).toEqual(['disk', 'mine', 'notes.txt']);
  });
});

describe.each(['a Cellar server', ...(HBASE_URL === undefined ? [] : ['Apache HBase'])])(
  'on %s',
  (target) => {
    const isHBase = target === 'Apache HBase';

    test('all workloads but the backup run, and other tables stay as they are', async () => {
      const { json, on, expectUnchanged } = await served(isHBase);
      const report = await json(`${on} --regions 3 --durability ASYNC_WAL --compression GZ`);
      expect(ran(report)).toEqual(NAMES.slice(0, -1));
      expect(report.leftOut).toMatchObject([{ workload: 'backup' }]);
      await expectUnchanged();
    });

    test.each([...WORKLOADS.keys()])('Ctrl-C in %s leaves nothing', async (name) => {
      const { bench, on, expectUnchanged } = await served(isHBase);
      expect((await bench(`${name} --time 9999 ${on}`, interruptIn(name))).status).toBe(130);
      await expectUnchanged();
    });

    test('--indexes declares that many, and a lookup fails if it finds no row', async () => {
      const { bench, json, on, db, tables, expectUnchanged } = await served(isHBase);
      expect(ran(await json(`${on} --indexes 2`))).toEqual(INDEXED_NAMES.slice(0, -1));
      let indexes;
      wrap(Driver.prototype, 'load', async (_, [from, to]) => {
        indexes = readIndexes(await db.admin.describeTable((await tables())[1]));
        return to - from;
      });
      const { status, stderr } = await bench(`lookups --indexes 3 ${on}`);
      expect([status, stderr, indexes.length]).toEqual([
        1,
        expect.stringContaining('a lookup at'),
        3,
      ]);
      await expectUnchanged();
    });

    test.each(['createTable', 'load'])('Ctrl-C during %s leaves nothing', async (method) => {
      const { bench, on, store, expectUnchanged } = await served(isHBase);
      const admin = isHBase ? HBaseAdmin.prototype : store.admin;
      let press: () => void;
      wrap(method === 'load' ? Driver.prototype : admin, method, (call) => [call(), press()][0]);
      const onInterrupt = (handler) => (press ??= handler);
      expect((await bench(`--rows 100000 --time 9999 ${on}`, { onInterrupt })).status).toBe(130);
      await expectUnchanged();
    });

    test.each([
      ['ycsb-f', 'put', /a get at user\w+ does not match/],
      ['counters', 'increment', /the counter is \w+, and should be \d+/],
      ['transactions', 'transact', /the balance of account\d+\/\d is \S+, and should be/],
    ])('%s fails if its %s is lost, and leaves nothing', async (name, method, message) => {
      const { bench, on, db, expectUnchanged } = await served(isHBase);
      let calls = 0;
      wrap(db, 'table', (getTable) => {
        const table = getTable();
        const call = table[method].bind(table);
        // The next put of a row would hide a single lost one.
        table[method] = async (...args) =>
          ++calls === 1 || method === 'put' ? null : call(...args);
        return table;
      });
      const { status, stderr } = await bench(`${name} --rows 2 --time 0.5 ${on}`);
      expect([status, stderr]).toEqual([1, expect.stringMatching(message)]);
      await expectUnchanged();
    });
  },
);

describe('on a Cellar server', () => {
  test('a table that cannot be dropped is named', async () => {
    const { bench, on, store, tables } = await served();
    const restore = wrap(store.admin, 'dropTable', () => Promise.reject(new Error('denied')));
    const { status, stderr } = await bench(`load ${on}`);
    restore();
    expect([status, stderr]).toEqual([
      1,
      expect.stringContaining(`the table ${(await tables())[1]} `),
    ]);
  });

  test('a table whose creation has an unknown outcome is named', async () => {
    const { bench, on, store } = await served();
    let answer: () => void;
    wrap(store.admin, 'createTable', () => new Promise<void>((resolve) => (answer = resolve)));
    const { stderr } = await bench(`${on} --timeout 3000`);
    answer();
    expect(stderr).toMatch(/the table cellar_bench_\w+ may be left/);
  });

  test.each(['scheduled', 'by hand'])('backups (%s) need --accept-backups', async (kind) => {
    const options = kind === 'scheduled' ? { backup: { to: '/backups' } } : {};
    const { bench, on, store, expectUnchanged } = await served(false, options);
    if (kind === 'by hand') await store.backups.create('/backups');
    const restore = wrap(store.admin, 'createTable', () => expect.fail('a table was created'));
    expect(await bench(on)).toMatchObject({
      status: 2,
      stderr: expect.stringContaining('--accept-backups'),
    });
    restore();
    expect((await bench(`load ${on} --accept-backups`)).status).toBe(0);
    await expectUnchanged();
  });
});

// npx forwards the terminal's SIGINT, so the command gets two.
test.skipIf(process.platform === 'win32').each([['SIGINT', 'SIGINT'], ['SIGTERM'], ['SIGHUP']])(
  'the program removes its folder after %s',
  async (...signals: NodeJS.Signals[]) => {
    const dir = scratchFolder();
    const program = path.resolve(import.meta.dirname, '../../../dist/cli/main.cjs');
    const child = spawn(process.execPath, [
      program,
      ...words('bench puts --rows 1000 --time 9999'),
      '--dir',
      dir,
    ]);
    onTestFinished(() => kill(child));
    const exited = once(child, 'exit');
    await once(child.stdout, 'data');
    expect(readdirSync(dir)).toHaveLength(1);
    child.kill(signals[0]);
    await once(child.stderr, 'data');
    if (signals.length > 1) child.kill(signals[1]);
    expect([await exited, readdirSync(dir)]).toEqual([[130, null], []]);
  },
);
