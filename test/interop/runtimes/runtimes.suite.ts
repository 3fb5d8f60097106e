/**
 * The packed library on each runtime: installed, bundled and traced, and with two runtimes on one
 * folder. Needs a build, the npm registry and micromamba.
 */
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { createInterface } from 'node:readline';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { ROOT } from '../../support/pages.ts';

const TOOLS = { bun: '1.5.0', deno: '2.9.11', esbuild: '0.28.2', '@vercel/nft': '1.11.36' };

const top = mkdtempSync(path.join(tmpdir(), 'cellar-runtimes-'));
const app = `${top}/installed`;
const tools = `${top}/tools/node_modules`;
const env = { ...process.env, DENO_NO_UPDATE_CHECK: '1', DO_NOT_TRACK: '1' };
const RUNTIMES: Record<string, string[]> = {
  Node: [process.execPath],
  Bun: [`${tools}/.bin/bun`, '--no-install'],
  // Not the launcher in .bin, whose child would survive a kill.
  Deno: [`${tools}/deno/deno`, 'run', '-A'],
};
const NAMES = Object.keys(RUNTIMES);
const CELLAR = `${app}/node_modules/cellardb/dist/cli/main.cjs`;
/** Bundled as an ES module, the dependencies of the server need `require`. */
const BANNER = `const require = process.getBuiltinModule('module').createRequire(import.meta.url);`;

const newFolder = () => mkdtempSync(`${top}/work-`);
const run = ([command, ...args]: string[], cwd = app) =>
  promisify(execFile)(command!, args, { cwd, env, timeout: 100_000 });

async function install(folder: string, dependencies: Record<string, string>) {
  mkdirSync(folder);
  writeFileSync(`${folder}/package.json`, JSON.stringify({ private: true, dependencies }));
  await run(['npm', 'install', '--prefer-offline', '--no-audit', '--no-fund'], folder);
}

const certificates = newFolder();

beforeAll(async () => {
  await run(['sh', 'test/support/certificates.sh', certificates], ROOT);
  const pack = ['npm', 'pack', '--ignore-scripts', '--json', '--pack-destination', top];
  const [{ filename }] = JSON.parse((await run(pack, ROOT)).stdout);
  await install(app, { cellardb: `file:../${filename}` });
  await install(path.dirname(tools), TOOLS);
  for (const name of ['./program.mjs', './peer.mjs', './failures.mjs']) {
    cpSync(path.join(import.meta.dirname, name), path.join(app, name));
  }
  const bundle = [
    `${tools}/.bin/esbuild`,
    'program.mjs',
    '--bundle',
    '--platform=node',
    '--minify',
  ];
  await run([...bundle, `--outfile=${top}/bundled/app.cjs`]);
  await run([...bundle, '--format=esm', `--banner:js=${BANNER}`, '--outfile=bundled/app.mjs']);
  await run([
    ...bundle.with(1, 'peer.mjs'),
    '--format=esm',
    `--banner:js=${BANNER}`,
    `--outfile=${top}/bundled/peer.mjs`,
  ]);
  const trace = `require('${tools}/@vercel/nft').nodeFileTrace(['program.mjs'])
    .then(({ fileList }) => console.log(JSON.stringify([...fileList])))`;
  for (const file of JSON.parse((await run([process.execPath, '-e', trace])).stdout)) {
    cpSync(`${app}/${file}`, `${top}/traced/${file}`);
  }
  // Deno looks into node_modules only beside a package.json.
  cpSync(`${app}/package.json`, `${top}/traced/package.json`);
});

afterAll(() => rmSync(top, { recursive: true, force: true, maxRetries: 10 }));

/** Starts a program that is killed at the end of the test. */
function start(runtime: string, ...args: string[]) {
  const [command, ...flags] = RUNTIMES[runtime]!;
  const child = spawn(command!, [...flags, ...args], { cwd: app, env });
  const exited = once(child, 'exit');
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  let errors = '';
  child.stderr.on('data', (text) => (errors += text));
  const kill = (signal: NodeJS.Signals = 'SIGKILL') => (child.kill(signal), exited);
  onTestFinished(async () => void (await kill()));
  const readLine = async (): Promise<string> => (await lines.next()).value ?? errors;
  async function ask(...commands: string[]) {
    const results: string[] = [];
    for (const line of commands) {
      child.stdin.write(`${line}\n`);
      results.push(await readLine());
    }
    return results.join();
  }
  async function leaveChild() {
    const pid = Number(await ask('spawn'));
    expect(pid).toBeGreaterThan(1);
    onTestFinished(() => void process.kill(pid));
  }
  const end = () => (child.stdin.end(), exited);
  return { ask, kill, end, readLine, leaveChild };
}

test('Deno with the fewest permissions opens a folder that was not closed', async () => {
  const program = `import { open } from 'cellardb'; await open(Deno.args[0]); console.log('open');`;
  writeFileSync(`${app}/unclosed.mjs`, program);
  const allowed = ['read', 'write', 'env', 'sys'].map((name) => `--allow-${name}`);
  const command = [`${tools}/deno/deno`, 'run', ...allowed, 'unclosed.mjs', newFolder()];
  await run(command);
  expect((await run(command)).stdout).toBe('open\n');
});

describe.each(NAMES)('%s', (runtime) => {
  test.each([
    ['installed', 'installed/program.mjs', true],
    ['traced', 'traced/program.mjs', true],
    ['bundled beside the package', 'installed/bundled/app.mjs', true],
    ['bundled alone', 'bundled/app.cjs', false],
  ])('runs the program %s', async (_, file, hasFiles) => {
    expect(await run([...RUNTIMES[runtime]!, `${top}/${file}`, certificates], newFolder())).toEqual(
      {
        stdout: `${JSON.stringify({ hasWorkers: hasFiles, hasConsole: hasFiles })}\n`,
        stderr: '',
      },
    );
  });

  test('leaves a failed operation out of a transaction only if work handles it', async () => {
    const { stdout, stderr } = await run([...RUNTIMES[runtime]!, 'failures.mjs', newFolder()]);
    expect(stderr).toBe('');
    expect(JSON.parse(stdout)).toEqual({
      committed: ['awaitedInTry', 'allInTry', 'allSettled', 'caught', 'caughtByBoundFunction'],
      aborted: [
        'awaited',
        'ignored',
        'chainedWithoutCatch',
        'awaitedByForgottenHelper',
        'inForgottenAll',
        'chainedToSuccess',
      ],
    });
  });

  test('runs commands on a shared folder, and serves it until SIGTERM', async () => {
    const folder = newFolder();
    const peer = start(runtime, 'peer.mjs', folder);
    expect(await peer.ask('share', 'add')).toBe('holder,1');
    const count = async (...target: string[]) =>
      (await run([...RUNTIMES[runtime]!, CELLAR, 'count', 't', '--json', ...target])).stdout;
    expect(await count('--data', folder)).toContain('"count":1');
    const server = start(runtime, CELLAR, 'serve', folder, '--port', '0', '--json');
    const { http } = JSON.parse(await server.readLine());
    expect(await count('--server', http)).toContain('"count":1');
    expect(await peer.ask('add', 'flush')).toBe('2,done');
    expect(await server.kill('SIGTERM')).toEqual([0, null]);
    expect(await peer.ask('add', 'close')).toBe('3,done');
  });

  test.each(['installed', 'bundled'])('answers commands beside open, %s', async (form) => {
    const [folder, copies] = [newFolder(), newFolder()];
    const peer = start(runtime, `${top}/${form}/peer.mjs`, folder);
    expect(await peer.ask('open', 'add')).toBe('done,1');
    // The commands of Node and of this runtime take turns.
    const lines = ['count t', 'export t out', 'backup create b', 'at b count t', 'tso'];
    for (const [i, line] of lines.entries()) {
      const command = i % 2 === 0 ? [process.execPath] : RUNTIMES[runtime]!;
      const { stdout, stderr } = await run(
        [...command, CELLAR, ...line.split(' '), '--data', folder],
        copies,
      );
      expect([stdout, stderr]).toEqual([expect.stringMatching(/1 row|Created|current_tso/), '']);
    }
    expect(await peer.ask('add')).toBe('2');
    expect(await peer.end()).toEqual([0, null]);
  });

  test.each(NAMES)('locks and shares a folder with %s, while its children live', async (other) => {
    const folder = newFolder();
    const [first, second] = [start(runtime, 'peer.mjs', folder), start(other, 'peer.mjs', folder)];
    expect(await first.ask('open', 'add', 'flush')).toBe('done,1,done');
    await first.leaveChild();
    expect(await second.ask('open')).toBe('FolderLockedException');
    expect(await first.ask('close')).toBe('done');
    expect(await second.ask('open', 'add', 'close')).toBe('done,2,done');

    expect(await first.ask('share', 'add')).toBe('holder,3');
    expect(await second.ask('share', 'add')).toBe('guest,4');
    await first.leaveChild();
    await first.kill();
    expect(await second.ask('read', 'add', 'close')).toBe('4,5,done');
  });
});
