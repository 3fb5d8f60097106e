// Builds the store of the damage sweep, saves its commits in DIR.json, and closes it or is killed.
//
//     node sweep_writer.mjs DIR OLDER_COPY close|kill
import { cpSync, writeFileSync } from 'node:fs';
import { open } from '../../../dist/index.js';

const [dir, older, ending] = process.argv.slice(2);
const db = await open(dir, { autoCompact: false, logSegmentBytes: 65536 });
const commits = [];
const key = (i) => `r${String(i).padStart(3, '0')}`;

async function put(table, from, to, length, options = {}) {
  for (let i = from; i < to; i++) {
    const value = `${commits.length}`.padEnd(length, '.');
    const tso = await db.table(table).put(key(i), { 'f:q': value }, options);
    commits.push({ table, row: key(i), value, tso: String(tso) });
  }
}

async function remove(table, i) {
  const tso = await db.table(table).delete(key(i));
  commits.push({ table, row: key(i), value: null, tso: String(tso) });
}

await db.admin.createTable({ name: 'a', families: [{ name: 'f', BLOCKSIZE: 1024 }] });
await put('a', 0, 12, 300);
await db.admin.flush();
cpSync(dir, older, { recursive: true });
await remove('a', 3);
await put('a', 8, 16, 300);
await db.admin.flush();
await db.admin.compact('a', { major: true });
await db.admin.split('a', key(6));
const family = { name: 'f', BLOCKSIZE: 1024, COMPRESSION: 'GZ', DATA_BLOCK_ENCODING: 'FAST_DIFF' };
await db.admin.createTable({ name: 'b', families: [family] });
await put('b', 0, 8, 400);
await remove('a', 5);
// These rows are in no log: only the last flush in the manifest leads to them.
await put('b', 8, 12, 400, { durability: 'SKIP_WAL' });
await db.admin.flush();
// Three segments of commits that are in no store file.
await put('a', 14, 24, 15000);
await remove('b', 1);
await put('b', 20, 22, 100);
writeFileSync(`${dir}.json`, JSON.stringify(commits));
if (ending === 'kill') process.kill(process.pid, 'SIGKILL');
await db.close();
