// Writes indexes that lack the records without a later field, for incomplete_indexes.test.ts. It needs
// a built release up to 0.9.0.
//
//   node test/release/write_indexes.mjs CHECKOUT test/release/indexes-0.9.0.json.gz
//
// The archive has the form that write_data.mjs describes.
import fs from 'node:fs';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { gzipSync } from 'node:zlib';

const [checkout, archive] = process.argv.slice(2).map((given) => path.resolve(given));
const library = pathToFileURL(path.join(checkout, 'dist/bundle/library.js'));
const { codecs, declareTable, open, realEnv } = await import(library.href);

const offsetMs = Date.UTC(2024, 0, 1) - Date.now();
const clock = { nowMs: () => Date.now() + offsetMs, monotonicMs: () => performance.now() };
const work = fs.mkdtempSync('/tmp/cellar-');
const at = (name) => path.join(work, name);
const env = { ...realEnv({ workersMax: 0 }), clock };
const db = await open(at('store'), { env, logSegmentBytes: 65_536 });

const fields = { owner: codecs.text, n: codecs.int };
const byOwner = { on: ['owner', 'n desc'] };
const one = { on: ['owner', 'n'], unique: true };
const tools = await declareTable(db, { name: 'tools', fields, indexes: { byOwner, one } });
await tools.put('saw', { owner: 'ada', n: 1 });
await tools.put('axe', { owner: 'ada' });
await db.backups.create(at('backups'));
await tools.put('awl', { owner: 'ada' });
await tools.put('file', { owner: 'ada' });
await tools.put('file', { n: 2 }, { ttl: '1h' });
await tools.put('vice', { n: 3 });
await db.admin.snapshot('before', 'tools');
await db.backups.create(at('backups'), { incremental: true });
await db.backups.export(['tools'], at('export'));

const many = await declareTable(db, { name: 'many', fields, indexes: { byOwner } });
const rows = Array.from({ length: 3000 }, (_, i) => `r${String(i).padStart(4, '0')}`);
await many.batch(rows.map((put, n) => ({ put, values: { owner: 'bo', ...(n % 2 && { n }) } })));

const large = await declareTable(db, { name: 'large', fields, indexes: { byOwner } });
await large.put('first', { owner: 'a', n: 1 });
for (const row of ['big1', 'big2']) await large.put(row, { owner: 'm'.repeat(40_000) });
await large.put('last', { owner: 'z', n: 1 });

const loans = await declareTable(db, { name: 'loans', fields, indexes: { byOwner } });
for (const [n, row] of ['kept', 'cleared', 'moved'].entries())
  await loans.put(row, { owner: 'cy', n });
const transaction = db.transaction({ label: 'prepared' });
await transaction.begin();
await transaction.load([
  { table: 'loans', delete: 'cleared', spec: { columns: ['d:n'] } },
  { table: 'loans', delete: 'moved', spec: { columns: ['d:n'] } },
  { table: 'loans', put: 'moved', values: { 'd:owner': 'di' } },
]);
await transaction.prepare();
await db.admin.flush();
await db.close();

const files = {};
for (const name of fs.readdirSync(work, { recursive: true }).sort()) {
  // The store makes its reserve of disk space again.
  if (/reserve/i.test(name)) continue;
  files[name] = fs.statSync(at(name)).isFile() ? fs.readFileSync(at(name), 'base64') : null;
}
fs.writeFileSync(archive, gzipSync(JSON.stringify({ files }), { level: 9 }));
fs.rmSync(work, { recursive: true });
