/** Who can use a shared folder's socket. */
import { spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { chmodSync, existsSync, mkdirSync, readFileSync, statSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import path from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { dialHolder } from '../../../src/client/index.ts';
import { open, openShared } from '../../../src/index.ts';
import { newHolderRecord, readHolderRecord, writeHolderRecord } from '../../../src/io/index.ts';
import { socketPathsOf } from '../../../src/io/index.ts';
import { LocalServer } from '../../../src/server/index.ts';
import { scratchFolder } from '../../support/processes.ts';

const NEVER = new AbortController().signal;
const LIBRARY = path.resolve(import.meta.dirname, '../../../dist/bundle/library.cjs');

test.each(
  [
    [0o700, 0o600],
    [0o755, 0o600],
    [0o775, 0o640],
    [0o777, 0o644],
    [0o1757, 0o600],
  ].map((modes) => modes.map((mode) => mode.toString(8))),
)('in a folder of mode %s the secret has %s', async (folderMode, fileMode) => {
  const folder = scratchFolder();
  chmodSync(folder, folderMode);
  await using db = await openShared(folder);
  expect((statSync(`${folder}/tmp/holder.json`).mode & 0o777).toString(8)).toBe(fileMode);
  await db.close();
  expect(existsSync(`${folder}/tmp/holder.json`)).toBe(false);
});

test('the holder drops a caller with a wrong proof, and goes on serving', async () => {
  const folder = scratchFolder();
  await using _holder = await openShared(folder);
  const socket = connect({ path: (await readHolderRecord(folder))!.socket });
  let received = 0;
  socket.on('error', () => undefined).on('data', (bytes) => (received += bytes.length));
  socket.write(Buffer.concat([randomBytes(16 + 32), Uint8Array.of(0)]));
  await new Promise((resolve) => socket.once('close', resolve));
  // The holder's challenge and proof, and no byte that grants.
  expect(received).toBeLessThanOrEqual(16 + 32);
  await using second = await openShared(folder);
  expect(await second.admin.listTables()).toEqual([]);
});

test('a caller gives no proof to a listener without the secret', async () => {
  const record = newHolderRecord('id');
  let received = 0;
  const mock = createServer((socket) => {
    socket.on('data', (bytes) => (received += bytes.length)).write(Buffer.alloc(16 + 32 + 1, 1));
  });
  await once(mock.listen({ path: record.socket }), 'listening');
  expect(await dialHolder(record, 'rpc', NEVER)).toBeNull();
  await once(mock.close(), 'close');
  expect(received).toBe(16);
});

test.runIf(process.getuid?.() === 0).each(['700', '755'])(
  'another user cannot open a shared folder of mode %s',
  async (mode) => {
    const top = scratchFolder();
    chmodSync(top, 0o755);
    mkdirSync(`${top}/store`, { mode });
    await using holder = await openShared(`${top}/store`);
    const program = `const { openShared } = require(process.argv[1]);
      process.setgroups([]); process.setgid(65534); process.setuid(65534);
      openShared(process.argv[2]).then(() => console.log('opened'), (error) => console.log(error.message));`;
    const ran = spawnSync(process.execPath, ['-e', program, LIBRARY, `${top}/store`]);
    expect(String(ran.stdout)).toContain('permission denied');
    expect(holder.isHolder).toBe(true);
  },
);

test("where sockets are files, the holder removes its own and a dead holder's", async () => {
  const folder = scratchFolder();
  await using store = await open(folder);
  const dead = newHolderRecord('id', 'darwin');
  const listen = `require('net').createServer().listen(process.argv[1], () => process.kill(process.pid, 9))`;
  spawnSync(process.execPath, ['-e', listen, dead.socket]);
  await writeHolderRecord(folder, dead);
  expect(existsSync(dead.socket)).toBe(true);
  const server = await LocalServer.start(store, { platform: 'darwin' });
  onTestFinished(() => server.close());
  const { socket } = (await readHolderRecord(folder))!;
  await using second = await openShared(folder);
  expect(await second.admin.listTables()).toEqual([]);
  expect([existsSync(dead.socket), statSync(socket).isSocket()]).toEqual([false, true]);
  await second.close();
  await server.close();
  expect(existsSync(socket)).toBe(false);
});

test('a holder of many folders that exits without a close leaves no socket file', () => {
  const folders = Array.from({ length: 11 }, () => scratchFolder());
  const program = `const { openShared } = require(process.argv[1]);
    const share = (folder) => openShared(folder, { logSegmentBytes: 65536 });
    Promise.all(process.argv.slice(2).map(share)).then(() => process.exit());`;
  const ran = spawnSync(process.execPath, ['-e', program, LIBRARY, ...folders]);
  expect([ran.status, String(ran.stderr)]).toEqual([0, '']);
  const sockets = folders.flatMap((folder) =>
    socketPathsOf(JSON.parse(readFileSync(`${folder}/tmp/holder.json`, 'utf8'))),
  );
  expect(sockets.filter(existsSync)).toEqual([]);
});

test('a caller stops waiting at a socket that has outlived its holder', async () => {
  const folder = scratchFolder();
  const store = await open(folder);
  const record = newHolderRecord(store.transactions.serverId);
  const silent = createServer((socket) => socket.resume());
  onTestFinished(() => void silent.close());
  await once(silent.listen({ path: record.socket }), 'listening');
  await writeHolderRecord(folder, record);
  const opening = openShared(folder);
  await once(silent, 'connection');
  await store.close();
  await using db = await opening;
  expect(db.isHolder).toBe(true);
});
