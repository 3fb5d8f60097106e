/** The Dockerfile, which no test can build: what it copies is there, its ports agree, and its commands do what they should. */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import { createServer } from 'node:net';
import type { AddressInfo } from 'node:net';
import path from 'node:path';
import { createInterface } from 'node:readline';
import { describe, expect, onTestFinished, test } from 'vitest';
import { makeCertificates, scratchFolder } from '../support/security.ts';

const ROOT = path.resolve(import.meta.dirname, '../..');
const text = (file: string): string => readFileSync(path.join(ROOT, file), 'utf8');

interface Instruction {
  readonly name: string;
  readonly rest: string;
}

/** The instructions of each stage; lines that end in a backslash go on. */
function stagesOf(dockerfile: string): Instruction[][] {
  const stages: Instruction[][] = [];
  for (const line of dockerfile.replace(/\\\n\s*/g, ' ').split('\n')) {
    if (line.trim() === '' || line.startsWith('#')) continue;
    const [, name = '', rest = ''] = /^([A-Z]+) (.*)$/.exec(line) ?? [];
    expect(name, line).not.toBe('');
    if (name === 'FROM') stages.push([]);
    stages.at(-1)!.push({ name, rest });
  }
  return stages;
}

const [build = [], image = []] = stagesOf(text('Dockerfile'));
const all = (stage: readonly Instruction[], name: string): string[] =>
  stage.filter((instruction) => instruction.name === name).map(({ rest }) => rest);
const one = (name: string): string => {
  const found = all(image, name);
  expect(found, name).toHaveLength(1);
  return found[0]!;
};
const entry = JSON.parse(one('ENTRYPOINT')) as string[];
const port = one('EXPOSE');
const check = one('HEALTHCHECK');
const HEALTH_CHECK = 'scripts/health_check.mjs';

test('both stages have a Node that the package takes, and the image has what the build left', () => {
  const { engines, scripts } = JSON.parse(text('package.json')) as {
    engines: { node: string };
    scripts: Record<string, string>;
  };
  const least = Number(/^>=(\d+)/.exec(engines.node)![1]);
  for (const from of [...all(build, 'FROM'), ...all(image, 'FROM')]) {
    expect(Number(/^node:(\d+)/.exec(from)![1])).toBeGreaterThanOrEqual(least);
  }
  const ignored = text('.dockerignore').split('\n');
  for (const copy of all(build, 'COPY')) {
    for (const source of copy.split(' ').slice(0, -1)) {
      expect(existsSync(path.join(ROOT, source)), source).toBe(true);
      expect(ignored).not.toContain(source);
    }
  }
  for (const [, script] of all(build, 'RUN')
    .join(' ')
    .matchAll(/npm run (\S+)/g)) {
    expect(scripts).toHaveProperty(script!);
  }
  // What stands in the repository, and what `npm ci` and `npm run build` make.
  const made = ['node_modules', 'dist'];
  const copied = all(image, 'COPY').map(
    (copy) => /^--from=build \/build\/(\S+) \S+$/.exec(copy)![1]!,
  );
  for (const source of copied) {
    expect(made.includes(source) || existsSync(path.join(ROOT, source)), source).toBe(true);
  }
  const { files, bin } = JSON.parse(text('package.json')) as {
    files: string[];
    bin: { cellar: string };
  };
  expect(copied).toEqual(
    expect.arrayContaining(['package.json', 'node_modules', 'dist', 'data', HEALTH_CHECK]),
  );
  const shipped = files.filter((name) => !name.startsWith('!')).map((name) => name.split('/')[0]!);
  const notCopied = new Set(shipped.filter((name) => !copied.includes(name)));
  expect([...notCopied]).toEqual(['docs', 'examples', 'README.md', 'CHANGELOG.md']);
  expect(entry.slice(0, 2)).toEqual(['node', bin.cellar]);
});

test('it runs without rights, over a folder that is its own, and one port is named everywhere', () => {
  const user = one('USER');
  expect(user).toBe('1000');
  const volume = one('VOLUME');
  expect(all(image, 'RUN').join('\n')).toContain(
    `mkdir -m 750 ${volume} && chown ${user}:${user} ${volume}`,
  );
  const names = image.map(({ name }) => name);
  expect(names.indexOf('USER')).toBeGreaterThan(names.lastIndexOf('RUN'));
  expect(entry[entry.indexOf('serve') + 1]).toBe(volume);
  expect(entry[entry.indexOf('--port') + 1]).toBe(port);
  expect(entry[entry.indexOf('--host') + 1]).toBe('0.0.0.0');
  expect(check).toContain(`CMD node ${HEALTH_CHECK} ${port} 1`);
});

test('stores that were made under data/ stay out of the image', () => {
  const rules = text('.dockerignore')
    .split('\n')
    .filter((rule) => rule.includes('data/'));
  expect(rules).toEqual(['data/*', '!data/earthquakes.json.gz', '!data/README.md']);
});

async function freePort(): Promise<number> {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const free = (server.address() as AddressInfo).port;
  server.close();
  await once(server, 'close');
  return free;
}

/** Returns the exit status of the health check. In the image, the server is process 1. */
async function health(at: number, pid: number, variables = {}): Promise<number> {
  const args = [HEALTH_CHECK, String(at), String(pid)];
  const child = spawn(process.execPath, args, { cwd: ROOT, env: { ...process.env, ...variables } });
  const [status] = (await once(child, 'exit')) as [number];
  return status;
}

// The health check reads /proc.
describe.runIf(process.platform === 'linux')('the command of the image', () => {
  const folder = scratchFolder();

  async function serve(...flags: string[]) {
    const at = await freePort();
    const values = new Map([
      [port, String(at)],
      [one('VOLUME'), path.join(folder, `data-${at}`)],
    ]);
    const args = [...entry.slice(1).map((word) => values.get(word) ?? word), '--json', ...flags];
    const server = spawn(process.execPath, args, {
      cwd: ROOT,
      stdio: ['ignore', 'pipe', 'ignore'],
    });
    const exited = once(server, 'exit');
    onTestFinished(async () => {
      server.kill('SIGKILL');
      await exited;
    });
    const [line] = (await once(createInterface({ input: server.stdout }), 'line')) as [string];
    expect(JSON.parse(line)).toMatchObject({ ready: true, rpc: `0.0.0.0:${at}` });
    return { at, server, exited };
  }

  test('refuses to start without a guard, and names the choices', () => {
    const data = path.join(folder, 'unguarded');
    const args = entry.slice(1).map((word) => (word === one('VOLUME') ? data : word));
    const { status, stderr } = spawnSync(process.execPath, args, { cwd: ROOT, timeout: 30_000 });
    expect(String(stderr)).toMatch(/--config.*--tls-client-ca.*--trust-network/);
    expect([status, existsSync(data)]).toEqual([2, false]);
  });

  test('serves, is reported healthy, and ends on SIGTERM', async () => {
    const { at, server, exited } = await serve('--trust-network');
    expect(await health(at, server.pid!)).toBe(0);
    server.kill('SIGTERM');
    expect(await exited).toEqual([0, null]);
    expect(await health(at, process.pid)).toBe(1);
  });

  test('is reported healthy with TLS, to a check whose certificate it trusts', async () => {
    makeCertificates(folder);
    const { at, server } = await serve(
      ...['--tls-cert', `${folder}/server.crt`, `--tls-key=${folder}/server.key`],
      ...['--tls-client-ca', `${folder}/ca.crt`],
    );
    const as = (name: string) => ({
      HEALTHCHECK_CERT: `${folder}/${name}.crt`,
      HEALTHCHECK_KEY: `${folder}/${name}.key`,
    });
    const checks = [{}, as('client'), as('stranger')].map((one) => health(at, server.pid!, one));
    expect(await Promise.all(checks)).toEqual([0, 0, 1]);
  });
});
