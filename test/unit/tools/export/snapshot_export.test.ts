/** Snapshots in HBase's layout, read back by our reader of it. HBase reads them in test/interop. */
import { readFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { describe, expect, test } from 'vitest';
import { exportSnapshot } from '../../../../src/tools/export/index.ts';
import { openEmbedded } from '../../../../src/embedded/index.ts';
import { readHBaseTable } from '../../../../src/storage/rootdir/index.ts';
import { memoryEnv, simEnv } from '../../../../src/io/index.ts';
import type { Env, SimEnv } from '../../../../src/io/index.ts';
import { codecs, declareTable } from '../../../../src/index.ts';
import { TestMachine } from '../../../../src/testing/index.ts';
import { CliHarness } from '../../../support/cli.ts';
import { MIXED_OPTIONS, snapshotMixedTable } from '../../../support/mixed_table.ts';
import { contentOf, crashesOf, start } from '../../../support/store.ts';

/** Returns the paths below a folder, sorted. */
async function treeOf(env: Env, dir: string): Promise<string[]> {
  if ((await env.fs.stat(dir))?.isDirectory !== true) return [];
  const paths: string[] = [];
  for (const name of await env.fs.list(dir)) {
    paths.push(`${dir}/${name}`, ...(await treeOf(env, `${dir}/${name}`)));
  }
  return paths;
}

async function storeWithSnapshot(env: Env) {
  const store = await start(env as SimEnv);
  await store.admin.createTable({ name: 't', families: ['f'], SPLITS: ['m'] });
  for (const row of ['a', 'z']) await store.table('t').put(row, { 'f:q': row });
  await store.admin.snapshot('s', 't');
  return store;
}

test('halves, loaded and staged files give the cells of the snapshot, and no later ones', async () => {
  const env = memoryEnv();
  await using store = await openEmbedded('/data', { env, ...MIXED_OPTIONS });
  await snapshotMixedTable(store, '/scratch');
  const wanted = await contentOf(store, 'shop:orders');
  expect(wanted).toContain('r05 f:q@4=loaded');
  expect(wanted).toContain('r25 f:q@4=after the load');
  await store.table('shop:orders').put('r00', { 'f:q': 'later' });
  await store.admin.compact('shop:orders', { major: true });

  expect(await exportSnapshot(store.engine, env, 'monday', '/out')).toMatchObject([
    { name: 'monday', table: 'shop:orders', regions: 3, files: 6 },
  ]);
  expect(await env.fs.list('/out')).toEqual(['.hbase-snapshot', 'archive']);
  await using copy = await openEmbedded('/copy', { env, logSegmentBytes: 65_536 });
  await copy.backups.import('/out', { create: true });
  expect(await contentOf(copy, 'shop:orders')).toEqual(wanted);
});

test('an indexed table arrives without what had expired before a longer ttl', async () => {
  const machine = new TestMachine();
  await using store = await machine.open();
  const declaration = { name: 't', fields: { a: codecs.text }, indexes: { byA: { on: ['a'] } } };
  const table = await declareTable(store, { ...declaration, ttl: '10s', expiry: 'value' });
  await table.put('expired', { a: 'x' });
  machine.clock.advance(6000);
  await table.put('live', { a: 'y' });
  await store.admin.flush('t');
  machine.clock.advance(6000);
  await declareTable(store, { ...declaration, ttl: Infinity });
  await store.admin.snapshot('s', 't');
  const env = { ...memoryEnv(), clock: machine.clock };
  await exportSnapshot(store.engine, env, 's', '/out');
  await using copy = await openEmbedded('/copy', { env, logSegmentBytes: 65_536 });
  const tables = await copy.backups.import('/out', { create: true });
  expect(tables[0].builtIndexes).toEqual(['byA']);
  expect((await copy.table('t').scan().toArray()).map(({ rowText }) => rowText)).toEqual(['live']);
});

test('a snapshot of several tables becomes one for each', async () => {
  const env = memoryEnv();
  await using store = await storeWithSnapshot(env);
  await store.admin.createTable({ name: 'empty', families: ['f'] });
  await store.admin.snapshot('both', ['t', 'empty']);
  await exportSnapshot(store.engine, env, 'both', '/out');
  const read = (name: string) => readHBaseTable(env.fs, `/out/.hbase-snapshot/${name}`);
  expect((await read('both-default-t'))?.files).toHaveLength(2);
  expect(await read('both-default-empty')).toMatchObject({ name: 'empty', files: [] });
});

test('the entries of an index, which HBase would scan as rows, are left out', async () => {
  const env = memoryEnv();
  await using store = await start(env as SimEnv);
  const declaration = { name: 't', fields: { a: codecs.text }, indexes: { byA: { on: ['a'] } } };
  await (await declareTable(store, declaration)).put('r', { a: 'x' });
  await store.admin.snapshot('s', 't');
  await exportSnapshot(store.engine, env, 's', '/out');
  expect((await treeOf(env, '/out')).join()).not.toContain('/_x');
  await using copy = await openEmbedded('/copy', { env, logSegmentBytes: 65_536 });
  await copy.backups.import('/out', { create: true });
  expect(await (await declareTable(copy, declaration)).index('byA').count()).toBe(1);
});

test('an export of 0.5.0, which has the entries of an index, imports without them', async () => {
  // The files that `cellar snapshot export` wrote for the table of the test above, in base64.
  const archive = new URL('../../../release/indexed-snapshot-0.5.0.json.gz', import.meta.url);
  const files = JSON.parse(gunzipSync(readFileSync(archive)).toString());
  expect(Object.keys(files).join()).toContain('/_x');
  const cli = new CliHarness();
  for (const path of Object.keys(files)) {
    await cli.env.fs.ensureFolder(dirname(`/out/${path}`));
    await cli.writeFile(`/out/${path}`, Buffer.from(files[path], 'base64'));
  }
  await using copy = await openEmbedded('/copy', { env: cli.env, logSegmentBytes: 65_536 });
  const [{ builtIndexes }] = await copy.backups.import('/out', { create: true });
  expect(builtIndexes).toEqual(['byA']);
  expect((await copy.table('t').scan().toArray()).map(({ rowText }) => rowText)).toEqual(['r']);
});

test('a repeat restores a lost file; another snapshot of the name is refused', async () => {
  const env = memoryEnv();
  await using store = await storeWithSnapshot(env);
  await exportSnapshot(store.engine, env, 's', '/out');
  const tree = await treeOf(env, '/out');
  await env.fs.remove(tree.at(-1)!);
  await exportSnapshot(store.engine, env, 's', '/out');
  expect(await treeOf(env, '/out')).toEqual(tree);

  await store.admin.deleteSnapshot('s');
  await store.admin.snapshot('s', 't');
  await expect(exportSnapshot(store.engine, env, 's', '/out')).rejects.toThrow(
    /is another snapshot of that name/,
  );
  expect(await treeOf(env, '/out')).toEqual(tree);
});

test.each([
  ['nothing', '/out', /Snapshot 'nothing' does not exist/],
  ['s', '/data', /managed by the store/],
  ['s', '/data/manifest/CURRENT', /is a file/],
])('snapshot %s is not exported to %s', async (name, out, message) => {
  const env = memoryEnv();
  await using store = await storeWithSnapshot(env);
  await expect(exportSnapshot(store.engine, env, name, out)).rejects.toThrow(message);
  expect(await env.fs.stat('/out')).toBeNull();
});

test('the snapshot and its table may be deleted during the export', async () => {
  const env = memoryEnv();
  await using store = await storeWithSnapshot(env);
  await store.admin.compact('t', { major: true });
  const exported = exportSnapshot(store.engine, env, 's', '/out');
  await store.admin.deleteSnapshot('s');
  expect(await exported).toMatchObject([{ files: 2 }]);
});

describe('an export that does not end', () => {
  test('leaves nothing when it is stopped', async () => {
    const env = memoryEnv();
    await using store = await storeWithSnapshot(env);
    const stopped = exportSnapshot(store.engine, env, 's', '/new/out', { isStopped: () => true });
    await expect(stopped).rejects.toThrow('interrupted');
    expect(await env.fs.stat('/new')).toBeNull();
  });

  test('leaves the target as it was, whichever write fails', async () => {
    const env = simEnv({ seed: 1 });
    const run = async (): Promise<void> => {
      await using store = await storeWithSnapshot(env);
      await store.admin.snapshot('other', 't');
      await exportSnapshot(store.engine, env, 'other', '/out');
      const before = await treeOf(env, '/out');
      const kinds = new Set(['open', 'write', 'sync', 'ensureFolder', 'rename', 'syncFolder']);
      for (let failing = 0; ; failing++) {
        let count = 0;
        env.fs.failWhen = ({ kind, path }) =>
          path.startsWith('/out') && kinds.has(kind) && count++ === failing ? 'full' : null;
        const failure = await exportSnapshot(store.engine, env, 's', '/out').then(
          () => null,
          (error: Error) => error.name,
        );
        env.fs.failWhen = null;
        if (failure === null) return expect(failing).toBeGreaterThan(20);
        expect([failure, await treeOf(env, '/out')]).toEqual(['DiskFullException', before]);
      }
    };
    await env.drive(run());
  });

  test('shows no snapshot or a whole one after a crash, and a repeat completes it', async () => {
    const env = simEnv({ seed: 2 });
    const run = async () => {
      await using store = await storeWithSnapshot(env);
      const work = async () => void (await exportSnapshot(store.engine, env, 's', '/out'));
      return { machines: await crashesOf(env, work), tree: await treeOf(env, '/out') };
    };
    const { machines, tree } = await env.drive(run());
    for (const machine of machines) {
      const repeat = async (): Promise<void> => {
        const folder = '/out/.hbase-snapshot/s';
        if (machine === machines.at(-1) || (await machine.fs.stat(folder)) !== null) {
          expect((await readHBaseTable(machine.fs, folder))?.files).toHaveLength(2);
        }
        await using store = await start(machine);
        await exportSnapshot(store.engine, machine, 's', '/out');
        expect(await treeOf(machine, '/out')).toEqual(tree);
      };
      await machine.drive(repeat());
    }
  });
});
