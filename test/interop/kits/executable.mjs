// Tests of build/cellar, without node on the PATH: `node --test test/interop/kits/executable.mjs`.
import assert from 'node:assert/strict';
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { createInterface } from 'node:readline';
import { after, test } from 'node:test';
import { promisify } from 'node:util';

const root = path.resolve(import.meta.dirname, '../../..');
const { version } = JSON.parse(fs.readFileSync(path.join(root, 'package.json'), 'utf8'));
const NOBODY = 65534;
const isRoot = process.getuid() === 0;

// A copy far from the checkout, where nothing is found by accident and every user can run it.
const work = fs.mkdtempSync(path.join(tmpdir(), 'cellar-executable-'));
const program = path.join(work, 'cellar');
fs.chmodSync(work, 0o755);
fs.copyFileSync(path.join(root, 'build/cellar'), program);
after(() => fs.rmSync(work, { recursive: true }));

/** Returns a home and a temporary folder, and a function that runs the program with them. */
function newMachine() {
  const base = fs.mkdtempSync(path.join(work, 'machine-'));
  const [home, tmp] = ['home', 'tmp'].map((name) => path.join(base, name));
  for (const folder of [home, tmp]) fs.mkdirSync(folder, 0o755);
  fs.chmodSync(base, 0o755);
  fs.chmodSync(tmp, 0o1777);
  const options = { cwd: base, env: { HOME: home, TMPDIR: tmp, PATH: '' } };
  const run = async (args, more = {}) =>
    (await promisify(execFile)(program, args, { ...options, ...more })).stdout;
  return { base, home, tmp, options, run };
}

function filesIn(folder, pattern) {
  const names = fs.readdirSync(folder, { recursive: true }).filter((name) => pattern.test(name));
  return names.map((name) => path.join(folder, name));
}

test('the licences are beside it', () => {
  const read = (name) => fs.readFileSync(path.join(root, 'build', name), 'utf8');
  assert.match(read('LICENSE'), /Apache License/);
  assert.match(read('LICENSE-node.txt'), /^Node\.js is licensed/);
  for (const name of ['fastify', 'commander', 'preact', 'lz4-wasm-nodejs']) {
    assert.match(read('LICENSE-packages.txt'), new RegExp(`^${name} \\d`, 'm'));
  }
});

test('worker threads write every codec, and CSV in another encoding loads', async () => {
  const { base, home, run } = newMachine();
  const rows = Array.from({ length: 20_000 }, (_, i) => `r${i},Tromsø ${'x'.repeat(100)}`);
  fs.writeFileSync(path.join(base, 'in.csv'), `key,city\n${rows.join('\n')}\n`, 'latin1');
  for (const codec of ['GZ', 'SNAPPY', 'LZ4', 'ZSTD']) {
    const inStore = (...args) => run([...args, '--data', codec]);
    await inStore('create', 'other', 'f');
    await inStore('shell', '-e', `create 't', {NAME => 'f', COMPRESSION => '${codec}'}`);
    await inStore('load', 't', 'in.csv', '--encoding', 'windows-1252');
    await inStore('flush');
    assert.match(await inStore('get', 't', 'r19999'), /Troms(ø|\\xC3\\xB8) x{100}/);
    await inStore('check');
  }
  // Only a worker that has finished a job writes this file; the pool's fallback does not.
  assert.equal(filesIn(home, /jobs\.cjs\..*\.code$/).length, 1);
});

test('the server has the console, the demo, metrics and REST', async (t) => {
  const args = [
    'serve',
    '--demo',
    '--json',
    '--port',
    '0',
    '--rest-port',
    '0',
    '--stop-with-input',
  ];
  const { options, run } = newMachine();
  const server = spawn(program, args, { ...options, stdio: ['pipe', 'pipe', 'ignore'] });
  t.after(() => server.kill());
  const { value } = await createInterface(server.stdout)[Symbol.asyncIterator]().next();
  const { http, rest, rpc } = JSON.parse(value);
  const text = async (url, request) => {
    const response = await fetch(url, request);
    assert.ok(response.ok, `${url}: ${response.status}`);
    return response.text();
  };
  assert.match(await text(http), /console\.js/);
  const script = fs.readFileSync(path.join(root, 'dist/console/console.js'), 'utf8');
  assert.equal(await text(`${http}/console/console.js`), script);
  assert.match(await text(`${http}/metrics`), /^# TYPE /m);
  await text(`${rest}/made/schema`, {
    method: 'PUT',
    headers: { 'content-type': 'text/xml' },
    body: '<TableSchema name="made"><ColumnSchema name="f"/></TableSchema>',
  });
  assert.match(
    await run(['list', '--server', `hbase+rpc://${rpc}`]),
    /made[^]*quakes|quakes[^]*made/,
  );
  server.stdin.end();
  assert.deepEqual(await once(server, 'exit'), [0, null]);
});

test('parallel first starts share one folder, and damage to it is repaired', async () => {
  const { home, run } = newMachine();
  const starts = await Promise.all(Array.from({ length: 6 }, () => run(['--version'])));
  assert.deepEqual(new Set(starts), new Set([`${version}\n`]));
  assert.equal(fs.readdirSync(path.join(home, '.cache/cellar')).length, 1);
  const [bundle] = filesIn(home, /bundle.cellar\.cjs$/);
  fs.writeFileSync(bundle, Buffer.alloc(fs.statSync(bundle).size));
  fs.rmSync(filesIn(home, /cli.main\.cjs$/)[0]);
  assert.equal(await run(['--version']), `${version}\n`);
});

test('folders that others can write are not used, and nothing is left behind', async () => {
  const { home, tmp, run } = newMachine();
  const open = [path.join(home, '.cache'), path.join(tmp, `cellar-${process.getuid()}`)];
  for (const folder of open) {
    fs.mkdirSync(folder);
    fs.chmodSync(folder, 0o777);
  }
  assert.equal(await run(['--version']), `${version}\n`);
  assert.deepEqual([...filesIn(home, /\.cjs$/), ...filesIn(tmp, /\.cjs$/)], []);
});

test('an optional package is not taken from a folder above', async () => {
  const { home, run } = newMachine();
  const stray = path.join(home, 'node_modules/kerberos');
  fs.mkdirSync(stray, { recursive: true });
  fs.writeFileSync(path.join(stray, 'index.js'), 'process.exit(42);');
  await run(['--version']);
  const [bundle] = filesIn(home, /bundle.cellar\.cjs$/);
  assert.throws(() => createRequire(bundle)('kerberos'), /use the npm package/);
});

test('two users with a read-only home have a folder each', { skip: !isRoot }, async () => {
  const { home, tmp, run } = newMachine();
  for (const uid of [NOBODY, NOBODY - 1]) {
    assert.equal(await run(['--version'], { uid }), `${version}\n`);
    const stats = fs.statSync(path.join(tmp, `cellar-${uid}`));
    assert.deepEqual([stats.uid, stats.mode & 0o777], [uid, 0o700]);
  }
  assert.deepEqual(fs.readdirSync(home), []);
});

test("another user's folder is not used", { skip: !isRoot }, async () => {
  const { home, run } = newMachine();
  fs.chownSync(home, NOBODY, NOBODY);
  assert.equal(await run(['--version']), `${version}\n`);
  // Not even a folder is made there, which would keep its owner from using that cache.
  assert.deepEqual(fs.readdirSync(home), []);
});

test('without any writable folder it says what to set', async () => {
  const env = { HOME: program, TMPDIR: program };
  await assert.rejects(newMachine().run(['--version'], { env }), /set XDG_CACHE_HOME/);
});
