/** SKIP_WAL writes when a real store changes hands or stops. */
import { once } from 'node:events';
import { rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { connect, open, openShared } from '../../../src/index.ts';
import { CellarLevel } from '../../../src/level/index.ts';
import { PATIENT, scratchFolder, start } from '../../support/processes.ts';

const TABLE = { name: 't', families: ['f'], DURABILITY: 'SKIP_WAL' };
const cellar = (...words: string[]) => once(start(...words).child, 'exit');
const newFolder = () => path.join(scratchFolder(), 'store');

async function countIn(folder: string) {
  await using db = await open(folder);
  return await db.table('t').count();
}

async function serve(folder: string) {
  const { child, json } = start('serve', folder, '--port', '0', '--json');
  const exit = new Promise((resolve) => child.once('exit', resolve));
  const { rpc } = await json();
  return { url: `hbase+rpc://${rpc}`, stop: () => (child.kill('SIGTERM'), exit) };
}

/** Makes every flush of a store without files fail. */
function blockFlushes(folder: string) {
  rmSync(`${folder}/data`, { recursive: true, force: true });
  writeFileSync(`${folder}/data`, '');
}

test('a holder that closes, one that gives way to a server, and that server keep them', async () => {
  const folder = newFolder();
  const first = await openShared(folder);
  await using second = await openShared(folder);
  await first.admin.createTable(TABLE);
  await second.table('t').put('a', { 'f:q': 'v' });
  await first.close();
  await second.table('t').put('b', { 'f:q': 'v' });
  const server = await serve(folder);
  await using client = await connect(server.url);
  await client.table('t').put('c', { 'f:q': 'v' });
  expect(await server.stop()).toBe(0);
  expect(await second.table('t').count()).toBe(3);
});

test('a holder that cannot flush them for a server warns, and its close throws', async () => {
  const folder = newFolder();
  const warnings: string[] = [];
  const listener = ({ message }) => warnings.push(message);
  process.on('warning', listener);
  onTestFinished(() => void process.off('warning', listener));
  const holder = await openShared(folder);
  await holder.admin.createTable(TABLE);
  await holder.table('t').put('a', { 'f:q': 'v' });
  blockFlushes(folder);
  start('serve', folder, '--port', '0', '--json');
  await vi.waitFor(() => expect(warnings.join()).toMatch(/SKIP_WAL writes to table t/), PATIENT);
  await expect(holder.close()).rejects.toThrow(/SKIP_WAL writes to table t/);
});

test('a server that cannot flush them ends with an error', async () => {
  const folder = newFolder();
  const server = await serve(folder);
  await using client = await connect(server.url);
  await client.admin.createTable(TABLE);
  await client.table('t').put('a', { 'f:q': 'v' });
  blockFlushes(folder);
  expect(await server.stop()).toBeGreaterThan(0);
});

test('a load and a put of the command line keep them', async () => {
  const folder = newFolder();
  writeFileSync(`${folder}.csv`, 'id,q\na,v\nb,v\n');
  await cellar('create', 't', 'f', 'DURABILITY=SKIP_WAL', '--data', folder);
  await cellar('load', 't', `${folder}.csv`, '--data', folder);
  await cellar('put', 't', 'c', 'f:q', 'v', '--data', folder);
  expect(await countIn(folder)).toBe(3);
});

test('a Level database keeps them', async () => {
  const folder = newFolder();
  const db = new CellarLevel(folder, { store: { durability: 'SKIP_WAL' } });
  await db.put('a', 'v');
  await db.close();
  await db.open();
  expect(await db.get('a').finally(() => db.close())).toBe('v');
});
