/**
 * Apache HBase reads and clones what `cellar snapshot export` writes. A clone needs a schema that
 * HBase takes, so its checks of schemas are compared too. Needs Java and Maven.
 */
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdir, mkdtemp, readFile, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { createInterface } from 'node:readline';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { connect } from '../../../src/client/index.ts';
import { openEmbedded } from '../../../src/embedded/index.ts';
import { MIXED_OPTIONS, snapshotMixedTable } from '../../support/mixed_table.ts';
import { SCHEMA_CASES } from '../../support/schema_cases.ts';
import { cellsOf, contentOf } from '../../support/store.ts';

const run = promisify(execFile);
let work: string;
let wanted: string[];
let started: Promise<{ url: string; root: string }> | undefined;
let stopHBase: (() => Promise<unknown>) | undefined;

const exportTo = (root: string) =>
  run(process.execPath, ['dist/cli/main.cjs', 'snapshot', 'export', 'monday', root], {
    env: { ...process.env, CELLAR_DATA: `${work}/store` },
  });

beforeAll(async () => {
  work = await mkdtemp(path.join(tmpdir(), 'cellar-snapshot-export-'));
  await using store = await openEmbedded(`${work}/store`, MIXED_OPTIONS);
  // There a put after a delete is visible only by its write number.
  const ordered = { name: 'n', VERSIONS: 2, NEW_VERSION_BEHAVIOR: true };
  await snapshotMixedTable(store, `${work}/load`, [ordered]);
  wanted = await contentOf(store, 'shop:orders');
  expect(wanted).toContain('r04 n:q@6=after the delete');
  await store.table('shop:orders').put('r00', { 'f:q': 'after the snapshot' });
});

afterAll(async () => {
  await stopHBase?.();
  await rm(work, { recursive: true, force: true });
});

/** Starts HBase, and returns its URL and its root folder. */
async function startHBase(): Promise<{ url: string; root: string }> {
  const home = `${work}/hbase`;
  await mkdir(home);
  const server = spawn('test/interop/hbase-suite/serve-reference', {
    env: { ...process.env, TMPDIR: home, REFERENCE_LOG: 'error' },
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const ended = once(server, 'exit');
  stopHBase = () => {
    server.kill();
    return ended;
  };
  for await (const line of createInterface({ input: server.stdout })) {
    const [word, address] = line.split(' ');
    if (word !== 'zookeeper') continue;
    const files = await readdir(home, { recursive: true });
    const version = files.find((file) => path.basename(file) === 'hbase.version')!;
    return { url: `hbase+zk://${address}`, root: path.dirname(path.join(home, version)) };
  }
  throw new Error('HBase ended before it was ready');
}

test('TableSnapshotScanner reads the cells of the snapshot', async () => {
  await exportTo(`${work}/out`);
  await run('test/interop/snapshot-export/read', [`${work}/out`, 'monday', work]);
  expect((await readFile(`${work}/cells`, 'utf8')).trimEnd().split('\n')).toEqual(wanted);
});

test('HBase clones it, and later writes to the clone win', async () => {
  const { url, root } = await (started ??= startHBase());
  await exportTo(root);
  await using hbase = await connect(url);
  expect(await hbase.admin.listSnapshots()).toMatchObject([
    { name: 'monday', tables: ['shop:orders'] },
  ]);
  await hbase.admin.cloneSnapshot('monday', 'clone');
  const clone = hbase.table('clone');
  const content = async () => cellsOf(await clone.scan({ versions: 10 }).toArray());
  expect(await content()).toEqual(wanted);
  const { splits } = await hbase.admin.describeTable('clone');
  expect(splits.map((key) => Buffer.from(key).toString())).toEqual(['', 'r20', 'x']);

  await clone.put('r05', { 'f:q': 'on HBase' }, { ts: 4 });
  const changed = wanted.map((cell) => cell.replace('r05 f:q@4=loaded', 'r05 f:q@4=on HBase'));
  expect(await content()).toEqual(changed);
  await hbase.admin.flush('clone');
  expect(await content()).toEqual(changed);
});

test('HBase refuses the schemas that Cellar refuses', async () => {
  await using hbase = await connect((await (started ??= startHBase())).url);
  for (const [index, [spec, refusal]] of SCHEMA_CASES.entries()) {
    const created = hbase.admin.createTable({ families: ['f'], ...spec, name: `t${index}` });
    const outcome = await created.then(() => 'accepted', String);
    expect.soft(outcome, JSON.stringify(spec)).toMatch(refusal ?? /^accepted$/);
  }
});
