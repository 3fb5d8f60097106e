/** A store works in a process that may neither generate code nor run WebAssembly. */
import { execFile } from 'node:child_process';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';

const LIBRARY = new URL('../../../dist/bundle/library.js', import.meta.url);
const ROWS = 600;
const PROGRAM = `
  import { codecs, open, orderedKey, typedTable } from ${JSON.stringify(LIBRARY.href)};
  const columns = { 'f:n': codecs.int, 'f:text': codecs.text };
  const view = (db) => typedTable(db.table('t'), columns, { key: orderedKey('text', 'int') });
  const numbers = Array.from({ length: ${ROWS} }, (_, n) => n);
  let db = await open(process.argv[1]);
  await db.admin.createTable({ name: 't', families: [{ name: 'f', COMPRESSION: 'SNAPPY' }] });
  await Promise.all(numbers.map((n) => view(db).put(['k', n], { 'f:n': n, 'f:text': 'text ' + n })));
  await db.admin.flush('t');
  await db.admin.compact('t', { major: true });
  await db.close();
  db = await open(process.argv[1]);
  const table = view(db);
  // The last reads come from pages.
  await table.saveTypes(db.admin);
  for (let i = 0; i < 12; i++) await table.count();
  const scanned = (await table.scan().toArray()).map(({ values }) => values);
  const got = await Promise.all(numbers.map((n) => table.get(['k', n])));
  await db.close();
  let refusal = null;
  try { new Function(''); } catch (error) { refusal = error.name; }
  console.log(JSON.stringify({ hasPages: db.engine.reads.pages.budget.hits > ${ROWS}, refusal, wasm: typeof WebAssembly, scanned, got }));
`;

test('typed records are written and read through Snappy', async () => {
  const dir = await mkdtemp(join(tmpdir(), 'cellar-restricted-'));
  onTestFinished(() => rm(dir, { recursive: true }));
  const flags = ['--jitless', '--disallow-code-generation-from-strings', '--input-type=module'];
  const { stdout } = await promisify(execFile)(process.execPath, [...flags, '-e', PROGRAM, dir]);
  const records = Array.from({ length: ROWS }, (_, n) => ({ 'f:n': n, 'f:text': `text ${n}` }));
  expect(JSON.parse(stdout)).toEqual({
    hasPages: true,
    refusal: 'EvalError',
    wasm: 'undefined',
    scanned: records,
    got: records,
  });
});
