/** The packed library in Next, Vite, y-leveldb, express-session, Keyv and test runners. */
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { ROOT, textOf } from '../../support/pages.ts';
import { RUNNERS, serviceFiles } from './service.ts';

const FRAMEWORKS = {
  '@keyv/test-suite': '2.1.2',
  'async-mutex': '0.6.0',
  dataloader: '2.2.3',
  express: '5.3.0',
  'express-session': '1.19.0',
  jest: '30.5.2',
  keyv: '6.3.0',
  next: '16.5.3',
  'p-limit': '7.3.3',
  'p-queue': '10.0.0',
  react: '19.3.1',
  'react-dom': '19.3.1',
  vite: '8.4.6',
  vitest: '5.1.2',
  'y-leveldb': '0.2.0',
  yjs: '13.6.33',
};
const NEXT = 'node_modules/next/dist/bin/next';
const PATIENCE = { timeout: 150_000, interval: 250 };
/** Without the test runner's NODE_ENV, which the frameworks would follow. */
const env = {
  ...Object.fromEntries(
    Object.entries(process.env).filter(([name]) => !/^(?:VITEST|NODE_ENV$|TEST$)/.test(name)),
  ),
  NEXT_TELEMETRY_DISABLED: '1',
};

let app = '';

const run = (command: string, args: string[], cwd = app) =>
  promisify(execFile)(command, args, { cwd, env });

function write(name: string, text: string): void {
  mkdirSync(path.dirname(path.join(app, name)), { recursive: true });
  writeFileSync(path.join(app, name), text);
}

beforeAll(async () => {
  app = mkdtempSync(path.join(tmpdir(), 'cellar-frameworks-'));
  const pack = ['pack', '--ignore-scripts', '--json', '--pack-destination', app];
  const [{ filename }] = JSON.parse((await run('npm', pack, ROOT)).stdout);
  const dependencies = { ...FRAMEWORKS, cellardb: `file:${filename}` };
  // The latest release of Keyv's test suite still names Keyv 5 as its peer.
  const overrides = { keyv: '$keyv' };
  write('package.json', JSON.stringify({ private: true, dependencies, overrides }));
  await run('npm', ['install', '--ignore-scripts', '--prefer-offline', '--no-audit', '--no-fund']);
});

afterAll(() => rmSync(app, { recursive: true, force: true, maxRetries: 10 }));

/** A module that opens the store whenever it is evaluated and never closes it, as applications do. */
const counterModule = (folder: string, version: number | string) => `
  import { openShared } from 'cellardb';
  const db = await openShared('${folder}');
  const families = [{ name: 'f', COMPRESSION: 'LZ4' }, { name: 'g', COMPRESSION: 'ZSTD' }];
  await db.admin.createTable({ name: 't', families }, { ifNotExists: true });
  export async function hit() {
    const { result } = await db.table('t').increment('hits', { 'f:n': 1, 'g:n': 1 });
    await db.admin.flush('t');
    return { version: ${version}, hits: Number(result.int64('f:n')) };
  }`;

/** Each route is bundled apart, with a copy of the module. */
function writeNextRoutes(): void {
  rmSync(path.join(app, '.next'), { recursive: true, force: true });
  const route = `
    import { hit } from '../../counter.js';
    export const dynamic = 'force-dynamic';
    export const GET = async () => Response.json(await hit());`;
  for (const name of ['a', 'b']) write(`app/${name}/route.js`, route);
}

/** Starts a server, and returns its address and a function that returns its output. */
async function start(argsFor: (port: string) => string[]) {
  const probe = createServer().listen(0, '127.0.0.1');
  await once(probe, 'listening');
  const { port } = probe.address() as AddressInfo;
  await once(probe.close(), 'close');
  const child = spawn(process.execPath, argsFor(String(port)), {
    cwd: app,
    env: { ...env, HOSTNAME: '127.0.0.1', PORT: String(port) },
    detached: true,
  });
  const closed = once(child, 'close');
  onTestFinished(async () => {
    process.kill(-child.pid!, 'SIGKILL');
    await closed;
  });
  let log = '';
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (text) => (log += text));
  await vi.waitFor(() => expect(log).toMatch(/ready/i), PATIENCE);
  return { origin: `http://127.0.0.1:${port}`, logOf: () => log };
}

/** Starts a server and returns a function that counts a hit and checks that none was lost. */
async function serve(argsFor: (port: string) => string[]) {
  const { origin, logOf } = await start(argsFor);
  let hits = 0;
  return async (route: string): Promise<number> => {
    const response = await fetch(`${origin}/${route}`);
    expect(response.status, logOf()).toBe(200);
    const body = (await response.json()) as { version: number; hits: number };
    expect(body.hits).toBe(++hits);
    expect(logOf()).not.toContain('CellarWarning');
    return body.version;
  };
}

async function editAndReload(folder: string, hit: (route: string) => Promise<number>) {
  for (let version = 1; version <= 4; version++) {
    if (version > 1) write('counter.js', counterModule(folder, version));
    for (const route of ['a', 'b']) {
      await vi.waitUntil(async () => (await hit(route)) === version, PATIENCE);
    }
  }
  const cellar = ['node_modules/cellardb/dist/cli/main.cjs', 'count', 't', '--data', folder];
  expect((await run(process.execPath, [...cellar, '--json'])).stdout).toContain('"count":1');
}

test.each(['--turbopack', '--webpack'])('next build %s, then next start', async (bundler) => {
  writeNextRoutes();
  write('counter.js', counterModule(`built${bundler}`, 1));
  const { stdout, stderr } = await run(process.execPath, [NEXT, 'build', bundler]);
  expect(stdout + stderr).not.toMatch(/warning|module not found/i);
  const hit = await serve((port) => [NEXT, 'start', '-H', '127.0.0.1', '-p', port]);
  expect([await hit('a'), await hit('b')]).toEqual([1, 1]);
});

test.each(['--turbopack', '--webpack'])(
  'a page and a route of %s share one connection',
  async (bundler) => {
    rmSync(path.join(app, '.next'), { recursive: true, force: true });
    onTestFinished(() => rmSync(path.join(app, 'app'), { recursive: true }));
    write(
      'counter.js',
      `import { DuplicateValueException, codecs, declareTable, open } from 'cellardb';
    export async function hit() {
      const db = await (globalThis.db ??= open('shared${bundler}'));
      const indexes = { byNumber: { on: ['n'], unique: true } };
      const visits = await declareTable(db, { name: 'visits', fields: { n: codecs.int }, indexes });
      const n = (await visits.index('byNumber').count()) + 1;
      await db.transact(async (tx) => visits.within(tx).put('v' + n, { n }));
      const twice = await visits.put('twice', { n }).catch((error) => error);
      const beside = await db.transact(async (tx) => visits.within(tx).put('late', await visits.get('v1'))).catch((error) => error);
      return [n, twice instanceof DuplicateValueException, beside.mistake].join();
    }`,
    );
    const head = `import { hit } from '../../counter.js'; export const dynamic = 'force-dynamic';`;
    write(
      'app/layout.js',
      'export default ({ children }) => <html><body>{children}</body></html>;',
    );
    write('app/page/page.js', `${head} export default async () => <p>{await hit()}</p>;`);
    write(
      'app/route/route.js',
      `${head} export const GET = async () => new Response(await hit());`,
    );
    await run(process.execPath, [NEXT, 'build', bundler]);
    const { origin } = await start((port) => [NEXT, 'start', '-H', '127.0.0.1', '-p', port]);
    for (const [i, name] of ['page', 'route', 'page'].entries())
      expect(await (await fetch(`${origin}/${name}`)).text()).toContain(
        `${i + 1},true,CELLAR_READ_BESIDE_TX`,
      );
  },
);

test.each([
  ['--turbopack', 'bundled', true],
  ['--turbopack', 'external', true],
  // Next leaves out every file that only a shared chunk of webpack names.
  ['--webpack', 'bundled', false],
  ['--webpack', 'external', true],
])('standalone output of %s with Cellar %s (workers: %s)', async (bundler, kind, hasWorkers) => {
  const far = mkdtempSync(path.join(tmpdir(), 'cellar-standalone-'));
  onTestFinished(() => {
    for (const made of [far, `${app}/next.config.mjs`]) rmSync(made, { recursive: true });
  });
  const serverExternalPackages = kind === 'external' ? ['cellardb'] : [];
  const config = { output: 'standalone', serverExternalPackages };
  write('next.config.mjs', `export default ${JSON.stringify(config)};`);
  writeNextRoutes();
  const countWorkers = `let workers = 0; process.on('worker', () => workers++);`;
  write('counter.js', countWorkers + counterModule(`${far}/store`, 'workers'));
  const { stdout, stderr } = await run(process.execPath, [NEXT, 'build', bundler]);
  expect(stdout + stderr).not.toMatch(/warning|module not found/i);
  renameSync(`${app}/.next/standalone`, `${far}/app`);
  const hit = await serve(() => [`${far}/app/server.js`]);
  expect(Math.max(await hit('a'), await hit('b')) > 0).toBe(hasWorkers);
});

test('next dev reloads a module that has the store open', async () => {
  writeNextRoutes();
  write('counter.js', counterModule('next-dev', 1));
  const hit = await serve((port) => [NEXT, 'dev', '-H', '127.0.0.1', '-p', port]);
  await editAndReload('next-dev', hit);
});

test('vite reloads a module that has the store open', async () => {
  write('counter.js', counterModule('vite-dev', 1));
  write(
    'vite_server.mjs',
    `import http from 'node:http';
    import { createServer } from 'vite';
    const vite = await createServer({ appType: 'custom', server: { middlewareMode: true, ws: false } });
    http.createServer(async (request, response) => {
      const { hit } = await vite.ssrLoadModule('/counter.js');
      response.end(JSON.stringify(await hit()));
    }).listen(Number(process.argv[2]), '127.0.0.1', () => console.log('ready'));`,
  );
  await editAndReload('vite-dev', await serve((port) => ['vite_server.mjs', port]));
});

test("queues keep their callers' calls apart from a transaction, and DataLoader does once it is bound", async () => {
  write(
    'queues.mjs',
    `import { AsyncResource } from 'node:async_hooks';
    import { setTimeout as sleep } from 'node:timers/promises';
    import { Mutex } from 'async-mutex';
    import { codecs, declareTable, open } from 'cellardb';
    import DataLoader from 'dataloader';
    import pLimit from 'p-limit';
    import PQueue from 'p-queue';
    const db = await open();
    const users = await declareTable(db, { name: 'users', fields: { n: codecs.int } });
    const runAll = (jobs) => Promise.all(jobs.map((job) => job()));
    const [queue, mutex] = [new PQueue({ concurrency: 1 }), new Mutex()];
    const loaders = [runAll, AsyncResource.bind(runAll)].map((batch) => new DataLoader(batch));
    const ways = [(job) => queue.add(job), pLimit(1), (job) => mutex.runExclusive(job), ...loaders.map((one) => (job) => one.load(job))];
    for (const queued of ways) {
      const [begun, done] = [Promise.withResolvers(), Promise.withResolvers()];
      const other = begun.promise.then(() => queued(() => users.get('bo'))).finally(done.resolve);
      const own = db.transact(async (tx) => {
        users.within(tx).put('ada', { n: 1 });
        const rate = queued(() => sleep(5));
        begun.resolve();
        await Promise.all([rate, done.promise]);
      });
      console.log((await Promise.allSettled([own, other])).map(({ reason }) => reason?.mistake ?? 'done').join());
    }`,
  );
  const [right, wrong] = ['done,done', 'CELLAR_READ_BESIDE_TX,CELLAR_READ_BESIDE_TX'];
  const { stdout } = await run(process.execPath, ['queues.mjs']);
  expect(stdout.trim().split('\n')).toEqual([right, right, right, wrong, right]);
});

test('y-leveldb loads a document of 14 MiB that was written edit by edit', async () => {
  write(
    'document.mjs',
    `import { CellarLevel } from 'cellardb/level';
    import { LeveldbPersistence, getLevelUpdates } from 'y-leveldb';
    import * as Y from 'yjs';
    const persistence = new LeveldbPersistence('documents', { Level: CellarLevel });
    const parts = Array.from({ length: 896 }, (_, i) => String(i).padEnd(16 * 1024, '.'));
    if (process.argv[2] === 'write') {
      const doc = new Y.Doc();
      doc.on('update', (update) => persistence.storeUpdate('d', update));
      for (const part of parts) doc.getArray().push([part]);
    } else {
      const text = (await persistence.getYDoc('d')).getArray().toArray().join('');
      const updates = await persistence._transact((db) => getLevelUpdates(db, 'd'));
      console.log(text === parts.join(''), text.length, updates.length);
    }
    await persistence.destroy();`,
  );
  // y-leveldb reports a failed write only by a warning.
  expect(await run(process.execPath, ['document.mjs', 'write'])).toEqual({
    stdout: '',
    stderr: '',
  });
  // The first load merges the edits into one value, which the second reads.
  for (const load of ['first', 'second']) {
    expect(await run(process.execPath, ['document.mjs', load])).toEqual({
      stdout: `true ${14 * 1024 * 1024} 1\n`,
      stderr: '',
    });
  }
});

test('the example for express-session keeps, renews, ends and destroys sessions', async () => {
  write('session_store.mjs', textOf('examples/session_store.mjs'));
  write(
    'sessions.mjs',
    `import { once } from 'node:events';
    import { setTimeout as sleep } from 'node:timers/promises';
    import { open } from 'cellardb';
    import express from 'express';
    import session from 'express-session';
    import { openSessionStore } from './session_store.mjs';
    const db = await open('sessions', { strict: true });
    const store = await openSessionStore(db);
    const options = { secret: 's', resave: false, saveUninitialized: false, cookie: { maxAge: 4000 } };
    const server = express()
      .use(session({ store, ...options }))
      .get('/in', (request, response) => response.json((request.session.user = 'ada')))
      .get('/who', (request, response) => response.json(request.session.user ?? null))
      .get('/out', (request, response) => request.session.destroy(() => response.json('out')))
      .get('/slow', (request, response) => server.once('go', () => response.json('slow')).emit('slow'))
      .listen(0, '127.0.0.1');
    await once(server, 'listening');
    const get = (route, cookie = '') =>
      fetch('http://127.0.0.1:' + server.address().port + route, { headers: { cookie } });
    const signIn = async () => {
      const response = await get('/in');
      await response.json();
      return response.headers.get('set-cookie').split(';')[0];
    };
    const who = async (cookie) => (await get('/who', cookie)).json();
    const [active, idle, leaving] = [await signIn(), await signIn(), await signIn()];
    const seen = { stranger: await who(), signedIn: await who(leaving) };
    const slow = get('/slow', leaving).then((response) => response.json());
    await once(server, 'slow');
    await (await get('/out', leaving)).json();
    server.emit('go');
    await slow;
    seen.signedOut = await who(leaving);
    for (let i = 0; i < 10; i++) await sleep(500).then(() => who(active));
    Object.assign(seen, { active: await who(active), idle: await who(idle) });
    console.log(JSON.stringify({ ...seen, rows: await db.table('sessions').count() }));
    server.close();
    await db.close();`,
  );
  const { stdout, stderr } = await run(process.execPath, ['sessions.mjs']);
  expect([JSON.parse(stdout), stderr]).toEqual([
    { stranger: null, signedIn: 'ada', signedOut: null, active: 'ada', idle: null, rows: 1 },
    '',
  ]);
});

test("the example for Keyv passes Keyv's test suite", async () => {
  write('keyv_store.mjs', textOf('examples/keyv_store.mjs'));
  write(
    'keyv.test.mjs',
    `import keyvTestSuite, { keyvIteratorTests } from '@keyv/test-suite';
    import { open } from 'cellardb';
    import Keyv from 'keyv';
    import * as test from 'vitest';
    import { KeyvStore, declareKeyvTable } from './keyv_store.mjs';
    const db = await open('keyv', { strict: true });
    const table = await declareKeyvTable(db);
    test.afterAll(() => db.close());
    // The suite sets Keyv 5's opts, and expects one result of deleteMany, where Keyv 6 has one for each key.
    const store = () => Object.assign(new KeyvStore(table), { opts: {} });
    const outdated = '.deleteMany([keys]) with nonexistent keys resolves to false';
    const it = (name, body) => (name === outdated ? test.it.fails : test.it)(name, body);
    for (const suite of [keyvTestSuite, keyvIteratorTests]) suite({ ...test, it }, Keyv, store);
    test.it('deleteMany reports each key, and clear leaves a longer namespace', async () => {
      const [short, long] = ['n', 'n:m'].map((namespace) => new Keyv({ store: store(), namespace }));
      for (const keyv of [short, long]) await keyv.setMany([{ key: 'a', value: 1 }, { key: 'b', value: 2 }]);
      test.expect(await short.deleteMany(['a', 'c'])).toEqual([true, false]);
      await short.clear();
      test.expect([await short.hasMany(['b']), await long.get('b')]).toEqual([[false], 2]);
    });
    test.it('the table knows the deadline, and a store without a namespace clears it', async () => {
      const keyv = new Keyv({ store: new KeyvStore(table), namespace: 'n' });
      await keyv.set('a', 1, 60_000);
      test.expect(await table.deadline('n::a')).toBeCloseTo(Date.now() + 60_000, -4);
      await keyv.set('a', 1);
      test.expect(await table.deadline('n::a')).toBe(Infinity);
      await new KeyvStore(table).clear();
      test.expect(await table.count()).toBe(0);
    });`,
  );
  const vitest = ['node_modules/vitest/vitest.mjs', 'run', 'keyv.test.mjs', '--reporter=json'];
  await run(process.execPath, [...vitest, '--outputFile=keyv.json']);
  const report = JSON.parse(readFileSync(path.join(app, 'keyv.json'), 'utf8'));
  expect(report).toMatchObject({ success: true, numFailedTests: 0, numPendingTests: 0 });
  expect(report.numPassedTests).toBeGreaterThan(35);
});

describe.each(RUNNERS)('a service that imports its store, under $name', (runner) => {
  /** Returns all that the runner prints. Throws if a test fails. */
  async function runTests(files: string[], seed: number): Promise<string> {
    for (const [name, text] of Object.entries(serviceFiles(runner))) write(`service/${name}`, text);
    const options = {
      cwd: path.join(app, 'service'),
      env: { ...env, NODE_ENV: 'test', NO_COLOR: '1' },
    };
    const args = [...runner.args(seed), ...files.map((name) => `${name}.test.js`)];
    const { stdout, stderr } = await promisify(execFile)(process.execPath, args, options);
    return stdout + stderr;
  }

  test.each([1, 2, 3])('has its nested seeds in order %i, and no warning', async (seed) => {
    const output = await runTests(['users', 'sessions'], seed);
    expect(output).toMatch(runner.passed);
    expect(output).not.toContain('CELLAR_');
  });

  test.each(runner.mistakes)('reports %s', async (code) => {
    // After a test, a seed may be a clean-up, so it only warns.
    if (code === 'CELLAR_DROPPED_SEED') return expect(await runTests([code], 1)).toContain(code);
    const failure = await runTests([code], 1).catch((error) => error);
    expect([failure.code, failure.stdout + failure.stderr]).toEqual([
      1,
      expect.stringContaining(`(${code})`),
    ]);
  });
});
