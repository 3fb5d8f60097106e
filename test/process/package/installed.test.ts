/**
 * Installs the packed tarball as a user would and runs the application in `app/` under each test
 * runner and bundled. Needs a build and the npm registry.
 */
import { execFile } from 'node:child_process';
import {
  cpSync,
  globSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { goWholeWay } from './whole_way.ts';

const ROOT = path.resolve(import.meta.dirname, '../../..');
const TOOLS = {
  '@arethetypeswrong/cli': '0.18.6',
  esbuild: '0.28.2',
  jest: '30.5.2',
  'jest-environment-jsdom': '30.5.2',
  jsdom: '31.3.0',
  publint: '0.3.25',
  vitest: '5.1.2',
};
const TIMEOUT_MS = 280_000;

let folder = '';
let app = '';
let tarball = '';
let packed: string[] = [];
let installOutput = '';

/** Resolves to the standard output and error; rejects with both unless the status is 0. */
function run(command: string, args: string[], cwd = app): Promise<{ out: string; all: string }> {
  const inherited = Object.entries(process.env).filter(([name]) => !name.startsWith('VITEST'));
  // vitest.config.ts hides the certificates that npm may need for the registry.
  const certificates = command === 'npm' ? process.env['CELLAR_NPM_CA_CERTS'] : '';
  const env = {
    ...Object.fromEntries(inherited),
    NO_COLOR: '1',
    NODE_EXTRA_CA_CERTS: certificates,
  };
  return new Promise((resolve, reject) => {
    execFile(
      command,
      args,
      { cwd, env, maxBuffer: 2 ** 26, timeout: TIMEOUT_MS },
      (error, out, err) => {
        if (error === null) resolve({ out, all: out + err });
        else reject(new Error(`${command} ${args.join(' ')} failed:\n${out}${err}`));
      },
    );
  });
}

const node = (args: string[], cwd?: string) => run(process.execPath, args, cwd);
const tool = (name: string) => path.join(app, 'node_modules/.bin', name);

beforeAll(async () => {
  folder = mkdtempSync(path.join(tmpdir(), 'cellar-package-'));
  app = path.join(folder, 'app');
  cpSync(path.join(import.meta.dirname, 'app'), app, { recursive: true });
  // Without scripts: a build would empty dist under the other tests.
  const pack = ['pack', '--ignore-scripts', '--json', '--pack-destination', folder];
  const [{ filename, files }] = JSON.parse((await run('npm', pack, ROOT)).out);
  tarball = path.join(folder, filename);
  packed = files.map((file: { path: string }) => file.path);
  const dependencies = { ...TOOLS, cellardb: `file:${tarball}` };
  writeFileSync(path.join(app, 'package.json'), JSON.stringify({ private: true, dependencies }));
  installOutput = (await run('npm', ['install', '--prefer-offline', '--no-audit', '--no-fund']))
    .all;
}, TIMEOUT_MS);

afterAll(() => rmSync(folder, { recursive: true, force: true }), TIMEOUT_MS);

describe.concurrent('the installed package', { timeout: TIMEOUT_MS }, () => {
  test('has no install script and no benchmark results', () => {
    expect(installOutput).not.toContain('cellardb');
    expect(packed).toContain('dist/bundle/core.cjs');
    expect(packed.filter((file) => file.startsWith('bench/'))).toEqual([]);
  });

  test('has no native code, and none in its dependencies', async () => {
    const query = ['query', '#cellardb, #cellardb *'];
    const folders = JSON.parse((await run('npm', query)).out).map((one) => one.path);
    expect(folders).toContainEqual(expect.stringMatching(/fastify$/));
    expect(folders.flatMap((cwd) => globSync('**/{*.node,binding.gyp}', { cwd }))).toEqual([]);
  });

  test('has bundles instead of modules, and its command runs them under any flag', async () => {
    expect(packed.filter((file) => /\.map$|^dist\/core\//.test(file))).toEqual([]);
    const main = path.join(app, 'node_modules/cellardb/dist/cli/main.cjs');
    const script = ["create 't', 'f'", "put 't', 'r', 'f:q', 'v'", "flush 't'", "count 't'"];
    const command = [main, 'shell', 'store', ...script.flatMap((line) => ['-e', line])];
    const args = ['CELLAR_BUNDLE=off', process.execPath, '--enable-source-maps', ...command];
    expect((await run('env', args)).out).toContain('1 row(s)');
  });

  // Jest reports its own last timer as a leak if other runners starve it for a second.
  test.each([
    { kind: 'CommonJS', flags: [], match: 'cjs', env: 'node', count: 11 },
    {
      kind: 'ES modules',
      flags: ['--experimental-vm-modules'],
      match: 'mjs',
      env: 'node',
      count: 6,
    },
    { kind: 'CommonJS', flags: [], match: 'cjs', env: 'jsdom', count: 11 },
  ])(
    'works in Jest with $kind and the environment $env',
    { concurrent: false },
    async ({ flags, match, env, count }) => {
      const options = ['--runInBand', '--testTimeout=60000', `--cacheDirectory=${folder}/${match}`];
      const files = `--testMatch=**/jest*.case.${match}`;
      const { all } = await node([...flags, tool('jest'), ...options, `--env=${env}`, files]);
      expect(all).toContain(`${count} passed, ${count} total`);
      expect(all).not.toContain('did not exit');
    },
  );

  test('loads each part of the library at its first use', async () => {
    // With the code cache, the parts would not show in `require.cache`.
    const { out } = await run('env', ['CELLAR_BUNDLE=off', process.execPath, 'parts.cjs']);
    expect(out).toMatch(/^store:\nfilter:filters\nfixture:filters,memory\nserver:client,.*server/);
  });

  test.each(['node', 'jsdom'])('works in Vitest with the environment %s', async (env) => {
    const { out } = await node([tool('vitest'), 'run', `--environment=${env}`]);
    expect(out).toContain('10 passed (10)');
  });

  test('works in node:test, in a worker thread and after chdir', async () => {
    expect((await node(['--test-reporter=tap', 'node.case.mjs'])).out).toContain('# pass 9');
  });

  test.each(['node-tests', 'level'])('runs the examples of docs/%s.md', async (name) => {
    const page = readFileSync(path.join(app, `node_modules/cellardb/docs/${name}.md`), 'utf8');
    // A block that the reader saves under a name needs its runner (docs_examples.test.ts).
    const examples = [...page.matchAll(/(?<!\.mjs`:\n\n)```js\n([\s\S]*?)```/g)];
    expect(examples.length).toBeGreaterThan(0);
    for (const [index, [, code]] of examples.entries()) {
      writeFileSync(path.join(app, `${name}${index}.mjs`), code!);
      await node([`${name}${index}.mjs`]);
    }
  });

  const esbuild = (entry: string, outfile: string, ...flags: string[]) =>
    run(tool('esbuild'), [entry, '--bundle', '--platform=node', `--outfile=${outfile}`, ...flags]);

  test.each([
    { file: 'app.cjs', flags: ['--format=cjs'] },
    { file: 'app.mjs', flags: ['--format=esm', '--minify'] },
  ])('works bundled as $file, far from node_modules', async ({ file, flags }) => {
    const far = path.join(folder, `far-${file}`);
    mkdirSync(far);
    const { all } = await esbuild('bundled.mjs', path.join(far, file), ...flags);
    expect(all).not.toContain('WARNING');
    expect((await node([file], far)).all).toBe('2 true TableNotFoundException\n');
  });

  test('works bundled with its server, its codecs and Level', async () => {
    await esbuild('bundled_all.cjs', 'out/all.cjs');
    expect((await node(['out/all.cjs'])).all).toBe('v x x x 1 200\n');
  });

  test('is clean for publint', async () => {
    const { out } = await node([tool('publint'), 'run', tarball, '--strict', '--level=warning']);
    expect(out).toContain('All good!');
  });

  // The resolution `node10` does not read `exports`, so it finds only the main entry.
  test.each(['--profile=node16', '--entrypoints=.'])('has the right types for %s', async (flag) => {
    await node([tool('attw'), tarball, '--no-definitely-typed', flag]);
  });
});

test('one application goes the whole way', { timeout: TIMEOUT_MS }, () => goWholeWay(app));
