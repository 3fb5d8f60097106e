/** Bulk load as clients do it: a staging folder, files, a call for each region, the folder's end. */
import { copyFileSync, existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { openEmbedded } from '../../../../src/embedded/index.ts';
import type { StoreConnection } from '../../../../src/embedded/index.ts';
import { startServer } from '../../../../src/server/index.ts';
import type { RunningServer } from '../../../../src/server/index.ts';
import { hold } from '../../../support/races.ts';
import { FrameClient } from './frame_client.ts';
import { cellTexts, fieldsOf, getRequest, message, nested, region } from './messages.ts';

const GOLDEN = path.resolve(import.meta.dirname, '../../../support/golden/hfile');

let dir: string;
let connection: StoreConnection;
let server: RunningServer;
let client: FrameClient;
let name: Uint8Array;

beforeEach(async () => {
  dir = mkdtempSync(path.join(tmpdir(), 'cellar-bulk-')).replaceAll('\\', '/');
  connection = await openEmbedded(`${dir}/store`);
  await connection.admin.createTable({ name: 't', families: ['f'] });
  name = (await connection.regions('t'))[0]!.name;
  server = await startServer({ connection, port: 0, allowedPaths: [dir, GOLDEN] });
  client = await FrameClient.connect(server.addresses.rpc!);
});

afterEach(async () => {
  client.close();
  await server.close();
  await connection.close();
  rmSync(dir, { recursive: true, force: true });
});

function loadRequest(at: Uint8Array, family: string, file: string, copies: boolean): Uint8Array {
  return message((w) => {
    region(w, at);
    nested(w, 2, (pair) => {
      pair.bytes(1, Buffer.from(family));
      pair.string(2, file);
    });
    w.bool(3, true);
    w.bool(6, copies);
  });
}

const textOf = (bytes: Uint8Array): string =>
  Buffer.from(fieldsOf(bytes).get(1)![0] as Uint8Array).toString();

test('a file that HBase takes, through the staging folder', async () => {
  const prepared = await client.call(
    'PrepareBulkLoad',
    message((w) => nested(w, 1, (t) => t.bytes(2, Buffer.from('t')))),
  );
  const token = textOf(prepared.message);
  expect(token).toMatch(/^file:\//);
  const folder = `${token.slice('file:'.length)}/f`;
  mkdirSync(folder, { recursive: true });
  copyFileSync(path.join(GOLDEN, 'minimal.hfile'), `${folder}/one`);
  const load = loadRequest(name, 'f', `file:${folder}/one`, false);
  const loaded = await client.call('BulkLoadHFile', load);
  expect(Buffer.from(loaded.message).toString('hex')).toBe('0801');
  const { cells } = await client.call('Get', getRequest(name, { row: 'py-007' }));
  expect(cellTexts(cells)).toEqual(['py-007/f:q@5007=val7']);
  expect(existsSync(`${folder}/one`)).toBe(false);
  await client.call(
    'CleanupBulkLoad',
    message((w) => w.string(1, token)),
  );
  expect(existsSync(path.dirname(folder))).toBe(false);
});

test('copies leave the file where it is; what does not fit is refused', async () => {
  const file = `${dir}/two`;
  copyFileSync(path.join(GOLDEN, 'minimal.hfile'), file);
  await client.call('BulkLoadHFile', loadRequest(name, 'f', `file://${file}`, true));
  expect(existsSync(file)).toBe(true);
  const unknown = client.call('BulkLoadHFile', loadRequest(name, 'no', file, true));
  await expect(unknown).rejects.toMatchObject({ className: 'NoSuchColumnFamilyException' });
  const elsewhere = client.call('BulkLoadHFile', loadRequest(name, 'f', 'hdfs://h/a', true));
  await expect(elsewhere).rejects.toMatchObject({ className: 'DoNotRetryIOException' });
  await connection.admin.createTable({ name: 'u', families: ['f'], SPLITS: ['py-010'] });
  const first = (await connection.regions('u'))[0]!.name;
  // Not loaded, and no exception: the client cuts the file and comes again. HBase: HRegion#bulkLoadHFiles.
  const across = await client.call('BulkLoadHFile', loadRequest(first, 'f', file, false));
  expect([...across.message]).toEqual([0x08, 0]);
  expect([existsSync(file), await connection.table('u').count()]).toEqual([true, 0]);
});

test('paths are as Hadoop writes them: nothing in them is escaped', async () => {
  const folder = `${dir}/at=10%3A30 #1`;
  mkdirSync(folder);
  copyFileSync(path.join(GOLDEN, 'minimal.hfile'), `${folder}/one`);
  const file = `file:${folder.startsWith('/') ? '' : '/'}${folder}/one`;
  await client.call('BulkLoadHFile', loadRequest(name, 'f', file, true));
  expect(await connection.table('t').exists('py-007')).toBe(true);
});

test.each(['f', 'f/.tmp'])('a file in %s of an unfinished export is refused', async (family) => {
  const folder = `${dir}/out/default/t/${family}`;
  mkdirSync(folder, { recursive: true });
  writeFileSync(`${dir}/out/_cellar.partial`, '');
  copyFileSync(path.join(GOLDEN, 'minimal.hfile'), `${folder}/one`);
  await expect(
    client.call('BulkLoadHFile', loadRequest(name, 'f', `${folder}/one`, true)),
  ).rejects.toThrow(/DoNotRetry[^]*not finished/);
  expect(await connection.table('t').count()).toBe(0);
});

test('a store in memory loads files of the machine', async () => {
  await using memory = await openEmbedded();
  await memory.admin.createTable({ name: 't', families: ['f'] });
  const at = (await memory.regions('t'))[0]!.name;
  await using own = await startServer({ connection: memory, port: 0, allowedPaths: [dir] });
  const loader = await FrameClient.connect(own.addresses.rpc!);
  const file = `${dir}/three`;
  copyFileSync(path.join(GOLDEN, 'minimal.hfile'), file);
  await loader.call('BulkLoadHFile', loadRequest(at, 'f', file, false));
  loader.close();
  expect([await memory.table('t').exists('py-007'), existsSync(file)]).toEqual([true, false]);
});

test('a store that is closed during a load waits for it', async () => {
  const file = `${dir}/four`;
  copyFileSync(path.join(GOLDEN, 'minimal.hfile'), file);
  const { reached, go } = hold(connection.engine.files, 'place');
  const loaded = client.call('BulkLoadHFile', loadRequest(name, 'f', file, true));
  await reached;
  const closed = connection.close();
  go();
  await Promise.all([loaded, closed]);
  connection = await openEmbedded(`${dir}/store`);
  expect(await connection.table('t').exists('py-007')).toBe(true);
});
