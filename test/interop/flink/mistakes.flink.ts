/** An operator's mistakes with SQL jobs: each is refused or harmless, and no row is lost. */
import { execFile, execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { ROOT } from '../../support/pages.ts';
import { scratchFolder } from '../../support/processes.ts';
import { FLINK_LINE, buildConnector, until, useCluster } from './cluster.ts';
import type { Job } from './cluster.ts';
import { numbers, serveFolder, serveTables } from './tables.ts';

const cluster = useCluster();

const COLUMNS = 'k STRING, d ROW<v STRING>';
const KEYED = `${COLUMNS}, PRIMARY KEY (k) NOT ENFORCED`;
/** Each write has a row of its own, so that a duplicate shows. */
const INSERT = "INSERT INTO t SELECT CAST(n AS STRING) || '/' || UUID(), ROW('x') FROM numbers";
const PREFIX = { 'sink.label-prefix': 'p' };
const ON_REQUEST = {
  'execution.checkpointing.interval': '30 min',
  'execution.checkpointing.min-pause': '30 min',
};

type Options = Record<string, string>;
const from = (savepoint: string): Options => ({ 'execution.state-recovery.path': savepoint });
const at = (parallelism: number): Options => ({ 'parallelism.default': String(parallelism) });

/** Starts a server with the tables t and u, and returns what the tests do with it. */
async function setUp() {
  const cellar = await serveTables(...['t', 'u'].map((name) => ({ name, families: ['d', 'e'] })));
  const labels = async (state: string): Promise<string[]> => {
    const response = await fetch(`http://${cellar.address}/api/transaction/list?state=${state}`);
    const { transactions } = JSON.parse(await response.text());
    return transactions.map(({ label }: { label: string }) => label);
  };
  const submit = (options: Options, settings: Options = {}, insert = INSERT) =>
    cluster.submit([numbers(100_000), cellar.declare('t', COLUMNS, options), insert], {
      ...ON_REQUEST,
      ...settings,
    });
  /** Waits until the job runs and so many transactions are open. */
  const writing = async (job: Job, open = 1) => {
    await job.running();
    await until('open transactions', async () => (await labels('OPEN')).length >= open);
    return job;
  };
  const commit = async (job: Job, open = 1) => {
    await (await writing(job, open)).checkpoint();
    await until('the commit', async () => (await labels('PREPARED')).length === 0);
  };
  const records = async (table = 't') =>
    (await cellar.rows(table)).map((row) => parseInt(row.rowText)).sort((a, b) => a - b);
  const expectEachOnce = async () => {
    const found = await records();
    expect(found).not.toEqual([]);
    expect(found).toEqual(found.map((_, i) => i + 1));
    expect(await labels('PREPARED')).toEqual([]);
  };
  return { cellar, labels, submit, writing, commit, records, expectEachOnce };
}

async function expectFailure(job: Job, reason: string) {
  expect(await job.ended()).toBe('FAILED');
  expect(await job.failures()).toContain(reason);
}

test('a refused start leaves the latest savepoint whole, and txn list describes it', async () => {
  const { cellar, labels, submit, writing, commit, records } = await setUp();
  const old = await (await writing(await submit(PREFIX))).stop();
  const second = await submit(PREFIX, { ...from(old), ...at(2) });
  await commit(second, 2);
  const latest = await (await writing(second, 2)).savepoint();
  await second.cancel();
  const held = await labels('PREPARED');
  const before = await records();
  for (const mistake of [{}, from(old)]) {
    await expectFailure(await submit(PREFIX, { ...mistake, ...at(3) }), 'written twice');
  }
  expect([await labels('PREPARED'), await records()]).toEqual([held, before]);
  const words = ['txn', 'list', '--state', 'PREPARED', '--data', cellar.data];
  const listed = execFileSync(process.execPath, [`${ROOT}/dist/cli/main.cjs`, ...words]);
  expect(String(listed)).toMatch(/ rows=\d+ .* tables=t job="insert-into_.*\.t"/);
  await (await writing(await submit(PREFIX, { ...from(latest), ...at(2) }))).stop();
  expect(await labels('COMMITTED')).toEqual(expect.arrayContaining(held));
  expect(new Set(await records()).size).toBe((await records()).length);
});

test.each([{}, PREFIX])(
  'a copy into another table leaves the original alone: %o',
  async (prefix) => {
    const { submit, writing, commit, records, expectEachOnce } = await setUp();
    const original = await submit(prefix);
    await commit(original);
    const savepoint = await (await writing(original)).savepoint();
    const before = await records();
    const copy = await submit({ ...prefix, 'table-name': 'u' }, from(savepoint));
    await (await writing(copy, 2)).stop();
    expect(await records('u')).not.toEqual([]);
    expect(await records()).toEqual(before);
    await cluster.killTaskManager();
    await cluster.startTaskManager();
    await commit(original);
    await original.stop();
    await expectEachOnce();
  },
);

test('a savepoint is restored once, also without a prefix', async () => {
  const { submit, writing, expectEachOnce } = await setUp();
  const savepoint = await (await writing(await submit({}))).stop();
  await (await writing(await submit({}, from(savepoint)))).stop();
  await expectFailure(await submit({}, from(savepoint)), 'written twice');
  await expectEachOnce();
});

test('an idle subtask does not refuse the latest savepoint after an allowed replay', async () => {
  const { submit, writing, commit } = await setUp();
  const odd = `${INSERT} WHERE MOD(n, 2) = 1`;
  const first = await submit(PREFIX, at(2), odd);
  for (let i = 0; i < 3; i++) await commit(first);
  await first.stop();
  const replay = await submit({ ...PREFIX, 'sink.allow-replay': 'true' }, at(2), odd);
  const savepoint = await (await writing(replay)).stop();
  const resumed = await submit(PREFIX, { ...at(2), ...from(savepoint) }, odd);
  await commit(resumed);
  expect(await resumed.failures()).toBe('');
});

test('two inserts into a table with a prefix both arrive', async () => {
  const { cellar, records, expectEachOnce } = await setUp();
  const both = `EXECUTE STATEMENT SET BEGIN ${INSERT}; ${INSERT.replace('(n AS', '(n + 200 AS')}; END`;
  const job = await cluster.submit([numbers(200), cellar.declare('t', COLUMNS, PREFIX), both], {
    'execution.checkpointing.interval': '300 ms',
  });
  expect([await job.ended(), await job.failures()]).toEqual(['FINISHED', '']);
  expect(await records()).toHaveLength(400);
  await expectEachOnce();
});

test('a job without checkpoints ends with its rows, or fails at the time-out', async () => {
  const { cellar, records } = await setUp();
  const endless = cellar.declare('t', COLUMNS, { 'sink.transaction-timeout': '3 s' });
  const failing = await cluster.submit([numbers(100_000), endless, INSERT]);
  await expectFailure(failing, 'within sink.transaction-timeout');
  const job = await cluster.submit([numbers(50), cellar.declare('t', COLUMNS), INSERT]);
  expect(await job.ended()).toBe('FINISHED');
  expect(await records()).toHaveLength(50);
});

test('checkpoints without a final one are refused at submission', async () => {
  const { submit } = await setUp();
  const setting = 'execution.checkpointing.checkpoints-after-tasks-finish';
  await expect(submit({}, { [setting]: 'false' })).rejects.toThrow(`${setting} = true`);
});

test('an updating query needs the primary key', async () => {
  const { cellar } = await setUp();
  const query = `INSERT INTO t SELECT CAST(SUM(n) AS STRING), ROW('x') FROM numbers GROUP BY MOD(n, 2)`;
  const run = (columns: string) =>
    cluster.submit([numbers(10), cellar.declare('t', columns), query]);
  await expect(run(COLUMNS)).rejects.toThrow('PRIMARY KEY (k) NOT ENFORCED');
  expect(await (await run(KEYED)).ended()).toBe('FINISHED');
  expect((await cellar.rows('t')).map((row) => row.rowText)).toEqual(['25', '30']);
});

test('a column list leaves the other families alone', async () => {
  const { cellar } = await setUp();
  const table = cellar.declare('t', `${COLUMNS}, e ROW<v STRING>`);
  for (const rest of ["VALUES ('r', ROW('1'), ROW('2'))", "(k, e) VALUES ('r', ROW('3'))"]) {
    await (await cluster.submit([table, `INSERT INTO t ${rest}`])).ended();
  }
  const [row] = await cellar.rows('t');
  expect([row!.text('d:v'), row!.text('e:v')]).toEqual(['1', '3']);
});

test('an oversized cell is named by its row', async () => {
  const { cellar } = await setUp();
  const insert =
    "INSERT INTO t SELECT 'huge', ROW(REPEAT('x', 11000000 + CAST(n AS INT))) FROM numbers";
  const job = await cluster.submit([numbers(1), cellar.declare('t', COLUMNS), insert]);
  await expectFailure(job, 'd:v of row huge');
});

test('a forgotten ssl=true is named', async () => {
  const keys = scratchFolder();
  execFileSync('sh', [`${ROOT}/test/support/certificates.sh`, keys]);
  const tls = ['--tls-cert', `${keys}/server.crt`, '--tls-key', `${keys}/server.key`];
  const cellar = await serveFolder(scratchFolder(), ...tls);
  const job = await cluster.submit([numbers(1), cellar.declare('t', COLUMNS), INSERT], ON_REQUEST);
  await expectFailure(job, 'Add ssl=true');
});

test('the jar of the other line has its own version, and says that it does not fit', async () => {
  const other = FLINK_LINE === '2' ? '1.20' : '2';
  const jar = await buildConnector(other);
  const pom = readFileSync(path.join(jar, '../.flattened-pom.xml'), 'utf8');
  expect(/<version>\d+\.\d+\.\d+-(.*)</.exec(pom)?.[1]).toBe(other);
  const program = path.join(scratchFolder(), 'Main.java');
  const main = 'public static void main(String[] a) { io.cellardb.flink.CellarSink.builder(); }';
  writeFileSync(program, `class Main { ${main} }`);
  const java = promisify(execFile)('java', ['-cp', `${cluster.classPath()}:${jar}`, program]);
  await expect(java).rejects.toThrow(`Use flink-connector-cellar-${FLINK_LINE}.jar`);
});
