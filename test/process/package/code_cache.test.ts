/** The library's code cache changes nothing but speed. Needs a build. */
import { execFile } from 'node:child_process';
import path from 'node:path';
import { promisify } from 'node:util';
import fs from 'fs-extra';
import { expect, test } from 'vitest';
import { startServer } from '../../../src/index.ts';
import { ROOT } from '../../support/pages.ts';
import { scratchFolder } from '../../support/processes.ts';

/** Prints a value that it has stored, the line of an error, and whether `require` loaded the bundle. */
const PROGRAM = `
const [, bundle, ...entries] = process.argv;
const { open } = require(bundle + '/library.cjs');
for (const entry of entries) require(bundle + '/' + entry);
open().then(async (db) => {
  await db.admin.createTable({ name: 't', families: ['f'] });
  await db.table('t').put('r', { 'f:q': 'stored' });
  const { message, stack } = await db.table('none').get('r').catch((error) => error);
  const value = (await db.table('t').get('r')).text('f:q');
  const isRequired = bundle + '/core.cjs' in require.cache;
  console.log(JSON.stringify({ value, message, line: /core.cjs:\\d+:\\d+/.exec(stack)[0], isRequired }));
  await db.close();
});`;

/** Returns a copy of the bundle without a cache, and a function that runs the program on it. */
function install() {
  const home = fs.realpathSync(scratchFolder());
  const bundle = path.join(home, 'dist/bundle');
  fs.chmodSync(home, 0o755);
  const filter = (file) => /(bundle|\/(core|loader|library|testing)[.\w]*\.cjs)$/.test(file);
  fs.copySync(path.join(ROOT, 'dist/bundle'), bundle, { filter });
  const run = async ({ entries = [], flags = [], ...options } = {}) => {
    const args = [...flags, '-e', PROGRAM, bundle, ...entries];
    const { stdout } = await promisify(execFile)(process.execPath, args, { cwd: home, ...options });
    return JSON.parse(stdout);
  };
  const runTest = (options = {}) => run({ entries: ['testing.cjs'], ...options });
  const cache = () => fs.readdirSync(bundle).filter((name) => name.includes('.code'));
  const mainCode = () =>
    path.join(
      bundle,
      cache().find((name) => name.startsWith('core.cjs.')),
    );
  return { bundle, run, runTest, cache, mainCode };
}

test('twenty processes that close at once write it whole, and the first four in turn add to it', async () => {
  const { run, runTest, cache, mainCode } = install();
  const plain = await run({ env: { ...process.env, CELLAR_BUNDLE: 'off' } });
  expect([plain, cache()]).toMatchObject([{ value: 'stored', isRequired: true }, []]);
  const results = await Promise.all(Array.from({ length: 20 }, () => run()));
  expect(results).toEqual(Array(20).fill({ ...plain, isRequired: false }));
  expect(cache().filter((name) => !/^core.*\.code$/.test(name))).toEqual([]);

  fs.rmSync(mainCode());
  const writes = [];
  for (let count = 0; count < 6; count++) {
    await run();
    writes.push(fs.statSync(mainCode()).mtimeMs > 0);
    fs.utimesSync(mainCode(), 0, 0);
  }
  expect(writes).toEqual([true, true, true, true, false, false]);

  const env = { ...process.env, NODE_V8_COVERAGE: scratchFolder() };
  for (const tool of [
    { env },
    { flags: ['--inspect-port=0'] },
    { flags: ['--inspect=127.0.0.1:0'] },
    { flags: ['--enable-source-maps'] },
  ]) {
    expect(await runTest(tool)).toEqual(plain);
  }
  expect((await run({ flags: ['--inspect-port=127.0.0.1:9229'] })).isRequired).toBe(false);
});

test('it serves a process with other V8 flags, and stays for those without', async () => {
  const { run, runTest } = install();
  const spy = path.join(scratchFolder(), 'spy.cjs');
  fs.writeFileSync(
    spy,
    `const vm = require('vm');
    vm.Script = class extends vm.Script {
      constructor(text, options) {
        super(text, options);
        if (options?.filename && this.cachedDataRejected !== false) throw new Error('compiled');
      }
    };`,
  );
  const variants = [[], ['--no-opt', '--max_old_space_size=999', '--no-warnings', '--expose-gc']];
  for (const flags of variants) await runTest({ flags });
  for (const flags of variants)
    expect((await run({ flags: [...flags, '-r', spy] })).isRequired).toBe(false);
});

test("a client's close writes it too", async () => {
  const { bundle, mainCode } = install();
  await using server = await startServer({ port: 0 });
  const program = `require(process.argv[1]).connect(process.argv[2]).then((db) => db.close())`;
  const args = ['-e', program, `${bundle}/library.cjs`, `hbase+rpc://${server.addresses.rpc}`];
  await promisify(execFile)(process.execPath, args);
  expect(fs.statSync(mainCode()).size).toBeGreaterThan(0);
});

test('a damaged or stale cache is not used, and is written again', async () => {
  const { bundle, run, runTest, mainCode } = install();
  const { message } = await runTest();
  const damaged = fs.readFileSync(mainCode()).fill(0xff, 100_000, 200_000);
  fs.writeFileSync(mainCode(), damaged);
  expect((await runTest()).message).toBe(message);
  expect(fs.readFileSync(mainCode()).equals(damaged)).toBe(false);

  // V8 itself compares only the length of the source.
  const core = path.join(bundle, 'core.cjs');
  fs.writeFileSync(
    core,
    fs.readFileSync(core, 'utf8').replaceAll('was not found', 'was not FOUND'),
  );
  expect((await run()).message).toBe("Table 'none' was not FOUND");
});

test('a package that cannot be written works without a cache', async () => {
  const { bundle, runTest, cache } = install();
  fs.chmodSync(bundle, 0o555);
  const result = await runTest(process.getuid() === 0 ? { uid: 65_534 } : {}).finally(() =>
    fs.chmodSync(bundle, 0o755),
  );
  expect([result.value, cache()]).toEqual(['stored', []]);
  const flags = ['--permission', '--allow-fs-read=*', '--allow-worker', '--no-warnings'];
  expect([(await runTest({ flags })).value, cache()]).toEqual(['stored', []]);
});
