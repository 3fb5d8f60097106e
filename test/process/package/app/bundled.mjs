// An application for esbuild that needs nothing but the library.
import { mkdtempSync } from 'node:fs';
import { open } from 'cellardb';

async function main() {
  const dir = mkdtempSync('store-');
  let db = await open(dir);
  await db.admin.createTable({ name: 't', families: [{ name: 'f', COMPRESSION: 'SNAPPY' }] });
  for (const row of ['a', 'b']) {
    await db.table('t').put(row, { 'f:q': row });
    await db.admin.flush();
  }
  await db.admin.compact('t', { major: true });
  await db.close();
  db = await open(dir);
  const failure = await db
    .table('none')
    .get('a')
    .catch((error) => error.name);
  console.log(await db.table('t').count(), (await db.files('t')).length > 0, failure);
  await db.close();
}

void main();
