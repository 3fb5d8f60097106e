/** The folder lock under stalls, containers, worker threads, copies and the loss of its file. */
import { spawn, spawnSync, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import {
  closeSync,
  openSync,
  cpSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { createInterface } from 'node:readline';
import { Worker } from 'node:worker_threads';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { openEmbedded } from '../../../src/embedded/index.ts';
import { lockRealFolder } from '../../../src/io/lock/take.ts';

const LIBRARY = new URL('../../../dist/bundle/library.js', import.meta.url).href;
const WRITER = path.join(import.meta.dirname, 'fixtures/stalled_writer.mjs');
const CONTAINER = ['unshare', '-Urpfn', '--mount-proc', '--kill-child'];
const hasContainers = spawnSync('unshare', [...CONTAINER.slice(1), 'true']).status === 0;
const LOCKED = { code: 'FolderLockedException' };

let top: string;
let dir: string;
const children: ChildProcess[] = [];

beforeEach(async () => {
  top = mkdtempSync(path.join(tmpdir(), 'cellar-lock-'));
  // Longer than the address of a Unix socket can be.
  dir = path.join(top, 'd'.repeat(120));
  await using db = await openEmbedded(dir);
  await db.admin.createTable({ name: 't', families: ['f'] });
});

afterEach(async () => {
  for (const child of children.splice(0)) await kill(child);
  rmSync(top, { recursive: true, force: true });
});

async function kill(child: ChildProcess): Promise<void> {
  if (child.exitCode !== null || child.signalCode !== null) return;
  const closed = once(child, 'close');
  child.kill('SIGKILL');
  await closed;
}

function startWriter(name: string, prefix: string[] = []) {
  const [program, ...args] = [...prefix, process.execPath, WRITER, LIBRARY, dir, name];
  const child = spawn(program, args, { stdio: ['pipe', 'pipe', 'inherit'] });
  children.push(child);
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  const next = async () => String((await lines.next()).value);
  const resume = () => {
    child.stdin.end('x');
    return next();
  };
  return { child, next, resume };
}

async function rowsIn(folder: string): Promise<string[]> {
  await using db = await openEmbedded(folder);
  return (await db.table('t').scan().nextBatch(10)).map((row) => row.rowText);
}

test('a stalled holder keeps the folder, even without its LOCK file', async () => {
  const writer = startWriter('a');
  expect(await writer.next()).toBe('written');
  await expect(openEmbedded(dir)).rejects.toMatchObject({ ...LOCKED, holderPid: writer.child.pid });
  rmSync(path.join(dir, 'LOCK'));
  await expect(openEmbedded(dir)).rejects.toMatchObject(LOCKED);
  expect(await writer.resume()).toMatch(/^(LockLost|LogFailed)Exception$/);
  await kill(writer.child);
  expect(await rowsIn(dir)).toEqual(['a-1']);
});

test.runIf(hasContainers)('a stalled container keeps the folder, a dead one does not', async () => {
  const first = startWriter('a', CONTAINER);
  expect(await first.next()).toBe('written');
  expect(await startWriter('b', CONTAINER).next()).toBe('FolderLockedException');
  await expect(lockRealFolder(dir, { address: null }, 1)).rejects.toMatchObject(LOCKED);
  await kill(first.child);
  // A taker that had to watch the heartbeat would time out.
  await (await lockRealFolder(dir, { address: null }, 3_600_000)).release();
  expect(await rowsIn(dir)).toEqual(['a-1']);
});

test('a holder whose LOCK was replaced changes no byte of the folder', async () => {
  const writer = startWriter('a');
  expect(await writer.next()).toBe('written');
  const lock = path.join(dir, 'LOCK');
  writeFileSync(lock, JSON.stringify({ token: 'abc', pid: 1, sinceMs: 1 }));
  const content = () =>
    readdirSync(dir, { recursive: true, withFileTypes: true })
      .filter((entry) => entry.isFile())
      .map((entry) => readFileSync(path.join(entry.parentPath, entry.name)).toString('base64'));
  const before = content();
  expect(await writer.resume()).toMatch(/^(LockLost|LogFailed)Exception$/);
  expect(content()).toEqual(before);
});

test("a displaced holder's late writes do not reach its successor's files", async () => {
  const writer = startWriter('a');
  expect(await writer.next()).toBe('written');
  await kill(writer.child);
  // The descriptors and the record of a holder on another machine, stalled just before a write.
  const files = readdirSync(dir, { recursive: true, encoding: 'utf8' });
  const held = files.filter((name) => /\.wal$|MANIFEST|\.copy$/.test(name));
  expect(held.length).toBeGreaterThanOrEqual(3);
  const descriptors = held.map((name) => openSync(path.join(dir, name), 'r+'));
  const lock = path.join(dir, 'LOCK');
  const record = JSON.parse(readFileSync(lock, 'utf8'));
  writeFileSync(lock, JSON.stringify({ ...record, boot: 'other', disk: 'network' }));
  // As `cellar unlock` does, the taker leaves the writing to the next opener.
  await (await lockRealFolder(dir, { address: null }, 1)).release();
  const successor = startWriter('b');
  expect(await successor.next()).toBe('written');
  for (const descriptor of descriptors) {
    writeFileSync(descriptor, Buffer.alloc(4096, 1));
    closeSync(descriptor);
  }
  await kill(successor.child);
  expect(await rowsIn(dir)).toEqual(['a-1', 'b-1']);
  expect(readdirSync(dir).filter((name) => name.startsWith('LOCK'))).toEqual([]);
});

test('a store whose folder was removed closes without an error', async () => {
  const db = await openEmbedded(dir);
  await db.table('t').put('r', { 'f:q': '' });
  rmSync(dir, { recursive: true });
  await expect(db.close()).resolves.toBeUndefined();
});

test('the lock ends with its worker thread', async () => {
  const code = `import(${JSON.stringify(LIBRARY)})
    .then(({ open }) => open(${JSON.stringify(dir)}))
    .then(() => require('node:worker_threads').parentPort.postMessage(''));
    setInterval(() => {}, 1000);`;
  const worker = new Worker(code, { eval: true });
  await once(worker, 'message');
  await expect(openEmbedded(dir)).rejects.toMatchObject(LOCKED);
  await worker.terminate();
  expect(await rowsIn(dir)).toEqual([]);
});

test('an open folder can be copied, and the copy opens', async () => {
  await using db = await openEmbedded(dir);
  await db.table('t').put('r', { 'f:q': '' });
  cpSync(dir, path.join(top, 'copy'), { recursive: true });
  expect(await rowsIn(path.join(top, 'copy'))).toEqual(['r']);
  await db.table('t').put('s', { 'f:q': '' });
});

test("another host's lock on a network disk is taken only on request", async () => {
  const record = { token: 'abc', pid: 1, sinceMs: 1, boot: 'b', host: 'db7', disk: 'network' };
  writeFileSync(path.join(dir, 'LOCK'), JSON.stringify(record));
  await expect(openEmbedded(dir)).rejects.toThrow(/host db7.*cellar unlock/);
  await (await lockRealFolder(dir, { address: null, displacesRemote: true }, 20)).release();
  expect(await rowsIn(dir)).toEqual([]);
});

test("other programs' files named like the lock's are kept", async () => {
  writeFileSync(path.join(dir, 'LOCK.txt'), 'notes');
  writeFileSync(path.join(dir, 'LOCK'), 'combination 1234');
  await rowsIn(dir);
  const kept = readdirSync(dir).filter((name) => name.startsWith('LOCK'));
  const texts = kept.map((name) => readFileSync(path.join(dir, name), 'utf8'));
  expect(texts.sort()).toEqual(['combination 1234', 'notes']);
});

test('a relative folder stays where it was when the working directory changes', async () => {
  const code = `const { open } = await import(${JSON.stringify(LIBRARY)});
    const db = await open(${JSON.stringify(path.basename(dir))});
    process.chdir('..');
    await db.table('t').put('r', { 'f:q': '' });
    await db.admin.flush();
    await db.close();`;
  const ran = spawnSync(process.execPath, ['--input-type=module', '-e', code], { cwd: top });
  expect([ran.status, ran.stderr.toString()]).toEqual([0, '']);
  expect(await rowsIn(dir)).toEqual(['r']);
});
