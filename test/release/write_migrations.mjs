// Writes unfinished and finished pushes and pulls with this checkout's build, for
// test/process/migration/released_states.test.ts.
//
//   node test/release/write_migrations.mjs test/release/migrations-VERSION.json.gz
//
// The archive is gzipped JSON: each path maps to its bytes in base64, or to null for a folder.
import fs from 'node:fs';
import { once } from 'node:events';
import net from 'node:net';
import os from 'node:os';
import path from 'node:path';
import { gzipSync } from 'node:zlib';
import { open, realEnv, startServer } from '../../dist/index.js';
import { saveFollowing } from '../../dist/tools/migration/following.js';
import { pullTables, pushStore } from '../../dist/tools/migration/index.js';

const archive = process.argv[2];

// A fixed date lets the test open the data before its history expires.
const offsetMs = Date.UTC(2024, 0, 1) - Date.now();
const clock = { nowMs: () => Date.now() + offsetMs, monotonicMs: () => performance.now() };
const env = { ...realEnv({ workersMax: 0 }), clock };
const work = fs.mkdtempSync(path.join(os.tmpdir(), 'cellar-'));
const openAt = (name) => open(path.join(work, name), { env, logSegmentBytes: 65_536 });

// The states hold the URL, so it is fixed, and `dial` leads it to the server.
const url = 'hbase+rpc://cluster.invalid:16020';
const cluster = await openAt('cluster');
const server = await startServer({ connection: cluster, port: 0 });
const dial = async () => {
  const socket = net.connect(Number(server.addresses.rpc.split(':')[1]), '127.0.0.1');
  await once(socket, 'connect');
  return socket;
};
const connection = { dial };

async function create(db, name, rows) {
  await db.admin.createTable({ name, families: [{ name: 'f', COMPRESSION: 'GZ' }] });
  const puts = Array.from({ length: rows }, (_, i) => ({
    put: `r${i}`,
    values: { 'f:q': name },
    options: { ts: 1, durability: 'SKIP_WAL' },
  }));
  await db.table(name).batch(puts, { throwOnError: true });
  await db.admin.flush(name);
}

/** Stops the command after its first batch of 5,000 cells. */
async function interrupt(command, db, options) {
  let cells = 0;
  const stop = { onProgress: (figures) => (cells = figures.cells), isStopped: () => cells > 0 };
  await command(db, url, { connection, ...options, ...stop }).then(
    () => Promise.reject(new Error('the command was not interrupted')),
    (error) => (error.code === 'InterruptedIOException' ? null : Promise.reject(error)),
  );
}

const stores = {
  async copying(db) {
    await create(db, 'begun', 5010);
    await create(db, 'planned', 2);
    await interrupt(pushStore, db, {});
  },
  async 'caught-up'(db) {
    await create(db, 'fed', 2);
    await pushStore(db, url, { connection, cutover: false });
    await db.table('fed').put('later', { 'f:q': 'fed' }, { ts: 2 });
  },
  async 'cut-over'(db) {
    await create(db, 'moved', 2);
    await create(db, 'left', 2);
    await pushStore(db, url, { connection, tables: ['moved'] });
  },
  async pulling(db) {
    await create(cluster, 'pulled', 5010);
    await interrupt(pullTables, db, { tables: ['pulled'] });
  },
  // Only Apache HBase takes a peer, so the release's own function writes the record.
  async following(db) {
    await create(db, 'followed', 2);
    await saveFollowing(db.engine, { url, peer: 'cellar_1', tables: ['followed'] });
  },
};
for (const [name, write] of Object.entries(stores)) {
  const db = await openAt(name);
  await write(db);
  await db.close();
}
await server.close();
await cluster.admin.flush();
await cluster.close();

const files = {};
for (const name of fs.readdirSync(work, { recursive: true })) {
  // The disk reserve is random bytes, and an open makes it again.
  if (name.endsWith('cellar.reserve')) continue;
  const file = path.join(work, name);
  files[name] = fs.statSync(file).isDirectory() ? null : fs.readFileSync(file, 'base64');
}
fs.writeFileSync(archive, gzipSync(JSON.stringify(files), { level: 9 }));
fs.rmSync(work, { recursive: true });
