/** A store keeps writing when its package or its runtime lacks a piece. Needs a build. */
import { spawnSync } from 'node:child_process';
import { cpSync, rmSync } from 'node:fs';
import { expect, test } from 'vitest';
import { ROOT } from '../../support/pages.ts';
import { scratchFolder } from '../../support/processes.ts';

const ROWS = 30;

/** Returns a folder with a copy of the package. */
function deploy(): string {
  const folder = scratchFolder();
  for (const name of ['package.json', 'dist/bundle', 'dist/io']) {
    const filter = (file: string) => !/cellar\.[\w.-]+$|\.(map|ts)$/.test(file);
    cpSync(`${ROOT}/${name}`, `${folder}/${name}`, { recursive: true, filter });
  }
  return folder;
}

/** Runs `body` on the folder's store, and exits without a close. `fill` overflows the memstores. */
function run(folder: string, body: string, { before = '', from = folder } = {}) {
  const program = `${before};
    const fs = require('fs');
    const cellar = require(${JSON.stringify(`${from}/dist/bundle/library.cjs`)});
    cellar.open('store', { memstoreBytes: 1 << 20 }).then(async (db) => {
      const value = 'x'.repeat(100000);
      async function fill(name, prefix = 'r') {
        const families = [{ name: 'f', COMPRESSION: name }];
        await db.admin.createTable({ name, families }, { ifNotExists: true });
        for (let i = 0; i < ${ROWS}; i++) await db.table(name).put(prefix + i, { 'f:q': value });
      }
      const count = (name) => db.table(name).scan().toArray().then(
        (rows) => rows.filter((row) => row.text('f:q') === value).length,
        (error) => error.message);
      const result = await (async () => { ${body} })();
      console.log(JSON.stringify(result ?? null));
      process.exit();
    });`;
  const options = { cwd: folder, encoding: 'utf8', timeout: 50_000 } as const;
  const { status, stdout, stderr } = spawnSync(process.execPath, ['-e', program], options);
  expect(status, stderr).toBe(0);
  return { result: JSON.parse(stdout), warnings: stderr.match(/CellarWarning.*/g) ?? [] };
}

test.each([
  { name: 'the package was removed', after: `fs.rmSync('dist', { recursive: true })` },
  { name: 'the entry was not deployed', before: `require('fs').rmSync('dist/io/worker_main.js')` },
  {
    name: 'the runtime has no threads',
    before: `require('worker_threads').Worker = function () { throw new Error('no threads'); }`,
  },
  {
    name: 'another build was installed',
    after: `const file = 'dist/bundle/jobs.cjs';
      const code = fs.readFileSync(file, 'utf8');
      fs.writeFileSync(file, ' ' + code.replaceAll(/BUILD_ID = "(.+)"/.exec(code)[1], 'other'))`,
  },
])('flushes go on, with one warning, if $name', ({ before = '', after = '' }) => {
  expect(run(deploy(), `${after}; await fill('NONE'); return count('NONE')`, { before })).toEqual({
    result: ROWS,
    warnings: [expect.stringContaining('cannot start a worker thread')],
  });
});

test.each([
  { rows: 10, workers: 0 },
  { rows: 100, workers: 1 },
])('a close starts $workers workers to flush $rows rows of 100 kB', ({ rows, workers }) => {
  const body = `let workers = 0;
    process.on('worker', () => workers++);
    const other = await cellar.open('other');
    await other.admin.createTable({ name: 't', families: ['f'] });
    for (let i = 0; i < ${rows}; i++) await other.table('t').put('r' + i, { 'f:q': value });
    await other.close();
    const reopened = await cellar.open('other');
    const { length } = await reopened.files('t');
    return [workers, length, await reopened.table('t').count()]`;
  expect(run(scratchFolder(), body, { from: ROOT }).result).toEqual([workers, 1, rows]);
});

test('writes and two-phase loads need no shared memory', () => {
  const body = `await fill('NONE');
    const txn = db.transaction({ label: 'l' });
    await txn.begin();
    const rows = [...Array(200).keys()];
    await txn.load(rows.map((i) => ({ table: 'NONE', put: 'l' + i, values: { 'f:q': value } })));
    await txn.prepare();
    await txn.commit();
    return count('NONE')`;
  const before = 'delete globalThis.SharedArrayBuffer';
  expect(run(deploy(), body, { before }).result).toBe(ROWS + 200);
});

test('a folder is locked where links are refused, as on Android', () => {
  const before = `require('fs').linkSync = () => { throw Object.assign(Error(), { code: 'EACCES' }) }`;
  const body = `return cellar.open('store').catch((error) => error.holderPid === process.pid)`;
  expect(run(scratchFolder(), body, { before, from: ROOT }).result).toBe(true);
});

test.each(['SNAPPY', 'ZSTD'])('%s is read without WebAssembly', (codec) => {
  const before = 'delete globalThis.WebAssembly';
  const body = `await fill('${codec}'); await db.admin.flush('${codec}'); return count('${codec}')`;
  expect(run(deploy(), body, { before })).toEqual({ result: ROWS, warnings: [] });
});

test('without the LZ4 codec, its tables are still read and written', () => {
  const folder = deploy();
  expect(run(folder, `await fill('LZ4')`).warnings).toEqual([]);
  rmSync(`${folder}/dist/bundle/lz4.cjs`);
  expect(run(folder, `await fill('LZ4', 's'); return count('LZ4')`)).toEqual({
    result: 2 * ROWS,
    warnings: [expect.stringContaining('cannot load the LZ4 codec')],
  });
});

test('an older Node is refused when the package loads', () => {
  const program = `Object.defineProperty(process.versions, 'node', { value: '24.16.0' });
    require(${JSON.stringify(ROOT)})`;
  const { status, stderr } = spawnSync(process.execPath, ['-e', program], { encoding: 'utf8' });
  expect(status).toBe(1);
  expect(stderr).toContain('install Node 26 or newer');
});
