// The built library and command on Windows. run.sh runs this under Wine; on Windows, run it with
// `node`. It uses Node's test runner because vitest's native modules are those of the host.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { after, test } from 'node:test';
import { Worker } from 'node:worker_threads';
import { open } from '../../../dist/bundle/library.js';
import { cellar, cellarExits, createStore, filesBelow, firstRows } from './support.mjs';
import { lockFilesIn, putRows, rowsIn, startServer, startWriter, withStore } from './support.mjs';

assert.equal(process.platform, 'win32');
const LOCKED = { code: 'FolderLockedException' };
const root = fs.mkdtempSync(path.join(tmpdir(), 'cellar ü '));
after(() => fs.rmSync(root, { recursive: true, maxRetries: 5 }));

/** A test that gets the store of `createStore`, and `at` for paths beside it. */
function storeTest(name, body) {
  test(name, { timeout: 180_000 }, async (t) => {
    const top = fs.mkdtempSync(path.join(root, 't'));
    const at = (child) => path.join(top, child);
    await createStore(at('store'));
    await body({ t, at, dir: at('store') });
  });
}

async function startHolder(t, dir) {
  const holder = startWriter(t, dir);
  assert.equal(await holder.next(), 'open');
  return holder;
}

function flipByte(file, offset) {
  const bytes = fs.readFileSync(file);
  bytes[offset] ^= 0xff;
  fs.writeFileSync(file, bytes);
}

storeTest('lock: a stalled holder keeps the folder, even without LOCK', async ({ t, dir }) => {
  const holder = await startHolder(t, dir);
  for (const spelling of [dir, dir.toUpperCase(), dir.replaceAll('\\', '/'), `\\\\?\\${dir}`]) {
    await assert.rejects(open(spelling), { ...LOCKED, holderPid: holder.child.pid });
  }
  assert.match(cellarExits(1, 'check', '--data', dir), /is in use by process/);
  fs.rmSync(path.join(dir, 'LOCK'));
  await assert.rejects(open(dir), LOCKED);
  await holder.kill();
  assert.deepEqual(await rowsIn(dir), firstRows(40));
  assert.deepEqual(lockFilesIn(dir), []);
});

storeTest('lock: a process cannot open a folder twice', async ({ dir }) => {
  await withStore(dir, async (db) => {
    await assert.rejects(open(dir), { ...LOCKED, holderPid: process.pid });
    await putRows(db, 40, 41);
  });
  assert.deepEqual(await rowsIn(dir), firstRows(41));
});

storeTest('lock: it ends with its worker thread', async ({ t, dir }) => {
  const code = `const { parentPort, workerData: [library, dir] } = require('node:worker_threads');
    import(library).then(({ open }) => open(dir)).then(() => parentPort.postMessage(''));
    setInterval(() => {}, 1000);`;
  const library = import.meta.resolve('../../../dist/bundle/library.js');
  const worker = new Worker(code, { eval: true, workerData: [library, dir] });
  t.after(() => worker.terminate());
  await once(worker, 'message');
  await assert.rejects(open(dir), LOCKED);
  await worker.terminate();
  assert.deepEqual(await rowsIn(dir), firstRows(40));
});

storeTest('lock: one of four concurrent openers succeeds a killed one', async ({ t, dir }) => {
  await (await startHolder(t, dir)).kill();
  const openers = Array.from({ length: 4 }, () => startWriter(t, dir));
  const results = await Promise.all(openers.map(({ next }) => next()));
  assert.deepEqual(results.sort(), [LOCKED.code, LOCKED.code, LOCKED.code, 'open']);
});

storeTest('lock: an open folder can be copied, and the copy opens', async ({ at, dir }) => {
  await withStore(dir, async (db) => {
    await putRows(db, 40, 45);
    fs.cpSync(dir, at('copy'), { recursive: true });
    assert.deepEqual(await rowsIn(at('copy')), firstRows(45));
    assert.deepEqual(lockFilesIn(at('copy')), []);
    await putRows(db, 45, 50);
  });
  assert.deepEqual(await rowsIn(dir), firstRows(50));
});

storeTest('kill: every acknowledged put survives, and the lock is free', async ({ t, dir }) => {
  for (const puts of [1, 45, 130]) {
    const writer = await startHolder(t, dir);
    writer.child.stdin.write('x');
    let last;
    for (let count = 0; count < puts; count++) last = await writer.next();
    await writer.kill();
    for (let line; (line = await writer.next()) !== undefined;) last = line;
    // A process id may be reused. An opener that went by it would be refused.
    const lock = path.join(dir, 'LOCK');
    const record = JSON.parse(fs.readFileSync(lock, 'utf8'));
    fs.writeFileSync(lock, JSON.stringify({ ...record, pid: process.pid }));
    const rows = await rowsIn(dir);
    assert.ok([1, 2].includes(rows.length - Number(last)), `${rows.length} rows after ${last}`);
    assert.deepEqual(rows, firstRows(rows.length));
  }
  cellar('check', '--data', dir);
});

storeTest('backup: a chain restores to its end and to a point in time', async ({ at, dir }) => {
  cellar('backup', 'create', at('backups'), '--data', dir);
  const point = await withStore(dir, async (db) => {
    const tso = await putRows(db, 40, 50);
    await db.admin.flush();
    await putRows(db, 50, 60);
    await db.backups.create(at('backups'), { incremental: true });
    return tso;
  });
  cellar('backup', 'verify', at('backups'));
  cellar('restore', at('backups'), at('newest'));
  assert.deepEqual(await rowsIn(at('newest')), firstRows(60));
  fs.mkdirSync(at('empty'));
  cellar('restore', at('backups'), `${at('empty')}\\`, '--as-of', String(point));
  assert.deepEqual(await rowsIn(at('empty')), firstRows(50));
  // Windows forbids this table's name as that of a folder.
  cellar('restore', at('backups'), dir, '--tables', 't', '--rename', 't=con');
  assert.deepEqual(await rowsIn(dir, 'con'), firstRows(60));

  cellar('backup', 'create', at('backups'), '--link', '--data', dir);
  cellar('backup', 'prune', at('backups'), '--keep', '1', '--data', dir);
  assert.match(cellar('backup', 'list', at('backups')), /incremental/, 'the only unlinked chain');
  cellar('restore', at('backups'), at('linked'));
  assert.deepEqual(await rowsIn(at('linked'), 'con'), firstRows(60));

  cellar('backup', 'create', at('backups'), '--data', dir);
  cellar('backup', 'prune', at('backups'), '--keep', '1', '--data', dir);
  assert.doesNotMatch(cellar('backup', 'list', at('backups')), /incremental/);
  cellar('restore', at('backups'), at('pruned'));
  assert.deepEqual(await rowsIn(at('pruned'), 'con'), firstRows(60));
});

storeTest('backup: commands reach the server that holds a folder', async ({ t, at, dir }) => {
  const server = await startServer(t, dir);
  assert.match(cellar('get', 't', 'r000007', '--data', dir), /\\x1A7/);
  cellar('backup', 'create', at('backups'), '--data', dir);
  cellar('fork', at('fork'), '--data', dir);
  server.child.stdin.end();
  assert.deepEqual(await server.closed, [0, null]);
  assert.deepEqual(lockFilesIn(dir), []);
  cellar('restore', at('backups'), at('restored'));
  for (const name of ['restored', 'fork']) assert.deepEqual(await rowsIn(at(name)), firstRows(40));
});

storeTest('fork: each side compacts away the files that both have open', async ({ at, dir }) => {
  cellar('fork', dir, at('fork'));
  await withStore(at('fork'), (fork) =>
    withStore(dir, async (db) => {
      for (const [side, stop] of [
        [db, 45],
        [fork, 50],
      ]) {
        await putRows(side, 40, stop);
        await side.admin.flush();
        await side.admin.compact('t', { major: true });
      }
    }),
  );
  assert.deepEqual(await rowsIn(dir), firstRows(45));
  fs.rmSync(dir, { recursive: true });
  assert.deepEqual(await rowsIn(at('fork')), firstRows(50));
  cellar('check', '--data', at('fork'));
});

for (const [format, codec] of Object.entries({
  sequencefile: 'zstd',
  hfile: 'lz4',
  jsonl: 'gz',
  csv: 'none',
})) {
  storeTest(`export: ${format} is imported unchanged`, async ({ at, dir }) => {
    cellar('export', 't', at('out'), '--format', format, '--compress', codec, '--data', dir);
    assert.deepEqual(lockFilesIn(at('out')), []);
    cellar('import', at('out'), '--create', '--data', at('other'));
    assert.deepEqual(await rowsIn(at('other')), firstRows(40));
  });
}

storeTest('export: a folder of the store is refused in any spelling', async ({ dir }) => {
  for (const place of [path.join(dir, 'wal', 'out'), path.join(dir, 'DATA', 'out')]) {
    assert.match(cellarExits(2, 'export', 't', place, '--data', dir), /cannot export/);
    assert.equal(fs.existsSync(place), false);
  }
});

storeTest('repair: a damaged block loses only its rows', async ({ dir }) => {
  const [file] = filesBelow(path.join(dir, 'data'));
  flipByte(file, 100);
  const damaged = fs.readFileSync(file);
  assert.ok(cellarExits(1, 'check', '--data', dir).includes(path.basename(file)));
  cellar('check', '--repair', '--data', dir);
  cellar('check', '--data', dir);
  assert.deepEqual(await rowsIn(dir), firstRows(40).slice(30));
  const kept = filesBelow(path.join(dir, 'lost+found'));
  assert.ok(kept.some((name) => damaged.equals(fs.readFileSync(name))));
});

storeTest('repair: a damaged WAL record loses only its commit', async ({ dir }) => {
  const segment = filesBelow(path.join(dir, 'wal')).find((name) =>
    fs.readFileSync(name).includes('r000035'),
  );
  flipByte(segment, fs.readFileSync(segment).indexOf('r000035'));
  await assert.rejects(open(dir), { code: 'CorruptionException' });
  cellar('check', '--repair', '--data', dir);
  assert.deepEqual(await rowsIn(dir), firstRows(40).toSpliced(35, 1));
});

storeTest('repair: a lost manifest is rebuilt from its copy', async ({ dir }) => {
  fs.rmSync(path.join(dir, 'manifest'), { recursive: true });
  await assert.rejects(open(dir), { code: 'CorruptionException' });
  cellar('check', '--repair', '--data', dir);
  assert.deepEqual(await rowsIn(dir), firstRows(40));
});
