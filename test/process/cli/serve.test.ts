/** `serve` in process: the host around it is a fake, the store and the sockets are real. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { SOURCE_ROW } from '../../../src/cli/demo/data.ts';
import { programName } from '../../../src/cli/runtime/program_name.ts';
import { shellWord } from '../../../src/io/shell_word.ts';
import { runServe } from '../../../src/cli/server/serve.ts';
import type { ServeHost, ServeOptions } from '../../../src/cli/server/serve.ts';
import { openEmbedded, openStore } from '../../../src/embedded/index.ts';
import { FolderLockedException, realEnv } from '../../../src/io/index.ts';
import { BindException } from '../../../src/server/index.ts';

let dir: string;
beforeEach(() => {
  dir = mkdtempSync(path.join(tmpdir(), 'cellar-serve-')).replaceAll('\\', '/');
});
afterEach(() => rmSync(dir, { recursive: true, force: true }));

const OPTIONS: ServeOptions = {
  demo: false,
  httpPort: 0,
  host: '127.0.0.1',
  json: true,
  logLevel: 'silent',
};

interface Ready {
  readonly ready: boolean;
  readonly http: string;
  readonly data: string | null;
  readonly durability: string;
  readonly reallySyncs: boolean | null;
}

/** A running command: its texts, and how to stop it. */
class Run {
  out = '';
  err = '';
  exited: number | null = null;
  /** Null: nobody watches it. */
  endInput: (() => void) | null = null;
  readonly status: Promise<number>;
  readonly #ready: Promise<Ready>;
  #stop: () => void = () => undefined;

  constructor(options: Partial<ServeOptions>) {
    let ready: (line: Ready) => void;
    this.#ready = new Promise((resolve) => (ready = resolve));
    const host: ServeHost = {
      env: realEnv({ workersMax: 0 }),
      open: (folder, given = {}) => openStore(folder, given, 'server'),
      stdout: {
        write: (text) => {
          this.out += text;
          ready(JSON.parse(text) as Ready);
        },
      },
      stderr: { write: (text) => (this.err += text) },
      terminal: null,
      onStop: (task) => {
        this.#stop = task;
        return () => (this.#stop = () => undefined);
      },
      onInputEnd: (task) => {
        this.endInput = task;
        return () => (this.endInput = null);
      },
      exit: (status) => (this.exited = status),
      program: 'cellar',
    };
    this.status = runServe({ ...OPTIONS, ...options }, host);
  }

  stop(): void {
    this.#stop();
  }

  /** Settles when the ready line is there; throws what kept it from coming. */
  ready(): Promise<Ready> {
    return Promise.race([
      this.#ready,
      this.status.then((): Ready => {
        throw new Error(`ended before it was ready: ${this.err}`);
      }),
    ]);
  }
}

test.each([false, true])('a damaged block only degrades it; with the demo: %s', async (demo) => {
  {
    await using db = await openEmbedded(dir);
    for (const name of ['quakes', 'whole']) {
      await db.admin.createTable({ name, families: ['event'] });
      await db.table(name).put(SOURCE_ROW, { 'event:quakes': '1' });
    }
    await db.admin.flush();
    const file = path.join(dir, (await db.files('quakes'))[0]!.path);
    writeFileSync(file, readFileSync(file).fill('X', 40, 48));
  }
  const run = new Run({ dir, demo });
  const { http } = await run.ready();
  expect(run.err).toMatch(/quakes: rows not counted \(.*data.*\n +whole: 1 row/);
  expect(await (await fetch(`${http}/health`)).text()).toContain('degraded');
  run.stop();
  expect(await run.status).toBe(0);
});

test('one line when ready, a banner beside it, a clean end', async () => {
  const run = new Run({ dir, demo: true, rpcPort: 0 });
  const ready = await run.ready();
  expect(run.out.split('\n')).toHaveLength(2);
  expect(ready).toMatchObject({ ready: true, advertised: null, durability: 'FSYNC_WAL' });
  expect(ready.data).toContain(path.basename(dir));
  expect(typeof ready.reallySyncs).toBe('boolean');
  expect((await fetch(`${ready.http}/health`)).status).toBe(200);
  run.stop();
  expect(await run.status).toBe(0);
  expect(run.exited).toBeNull();
  await expect(fetch(`${ready.http}/health`)).rejects.toThrow('fetch failed');
  expect(run.err).toContain('FSYNC_WAL: a commit is on the disk before it is acknowledged');
  expect(run.err).toMatch(/disk +a write with its sync takes \d+\.\d{3} ms/);
  expect(run.err).toMatch(/tables +quakes: 2,367 rows/);
  expect(run.err).toMatch(/console +http:\/\/127.0.0.1:\d+\/\n/);
  expect(run.err).toContain(`cellar count quakes --data ${dir}`);
  expect(run.err).toMatch(
    /try it.*:\n.* count .*\n.* get .*\n.* scan .*\n.* describe .*\n.* shell /,
  );
  expect(run.err).not.toContain('has stopped');
  expect(run.err).toContain(ready.http);
  expect(run.err).toMatch(/^stopped/m);

  const again = new Run({ dir, demo: true });
  await again.ready();
  again.stop();
  expect(await again.status).toBe(0);
  expect(again.err).not.toContain('loading earthquakes');
  // Without RPC the commands cannot reach the server.
  expect(again.err).toContain('try it, when this server has stopped');
  expect(again.err).toMatch(/tables +quakes: 2,367 rows/);
});

test.each([
  { options: {}, status: 403 },
  { options: { allowReset: true }, status: 200 },
])('the reset of a folder served with $options: $status', async ({ options, status }) => {
  const run = new Run({ dir, ...options });
  const { http } = await run.ready();
  expect((await fetch(`${http}/api/admin/reset`, { method: 'POST' })).status).toBe(status);
  run.stop();
  await run.status;
});

test('what is advertised stands in the banner and in the line', async () => {
  const run = new Run({ advertise: { host: 'cellar.test', port: 32768 } });
  expect(await run.ready()).toMatchObject({ advertised: 'cellar.test:32768' });
  run.stop();
  await run.status;
  expect(run.err).toMatch(/advertised +cellar\.test:32768/);
});

test('the end of standard input stops it where that is asked for', async () => {
  const run = new Run({ stopWithInput: true });
  await run.ready();
  run.endInput!();
  expect(await run.status).toBe(0);
  expect(run.err).toMatch(/^stopped/m);
  expect(run.endInput).toBeNull();
  const other = new Run({});
  await other.ready();
  expect(other.endInput).toBeNull();
  other.stop();
  expect(await other.status).toBe(0);
});

test('without a folder the store is in memory, and it says what that means', async () => {
  const run = new Run({});
  const ready = await run.ready();
  expect(ready.data).toBeNull();
  expect(ready.reallySyncs).toBeNull();
  run.stop();
  expect(await run.status).toBe(0);
  expect(run.err).toContain('gone when the process ends');
});

test('a second request to stop ends the process at once', async () => {
  const run = new Run({ dir });
  await run.ready();
  run.stop();
  run.stop();
  expect(run.exited).toBe(130);
  await run.status;
});

test('a stop while the demo is loading closes the store', async () => {
  const run = new Run({ dir, demo: true });
  run.stop();
  expect(await run.status).toBe(0);
  expect(run.out).toBe('');
  await (await openEmbedded(dir)).close();
});

test('a port in use: named, and the folder is free again', async () => {
  const first = new Run({});
  const { http } = await first.ready();
  const httpPort = Number(new URL(http).port);
  const second = new Run({ dir, httpPort });
  await expect(second.status).rejects.toThrow(BindException);
  await expect(second.status).rejects.toThrow(`port ${httpPort} on 127.0.0.1 is in use`);
  await (await openEmbedded(dir)).close();
  first.stop();
  await first.status;
});

test('a folder in use: the error names the holder and its address', async () => {
  const first = new Run({ dir });
  const { http } = await first.ready();
  const second = new Run({ dir });
  await expect(second.status).rejects.toThrow(FolderLockedException);
  await expect(second.status).rejects.toMatchObject({
    holderPid: process.pid,
    holderAddress: http,
  });
  first.stop();
  await first.status;
});

test('with every port off none is opened', async () => {
  const run = new Run({ rpcPort: 'off', zookeeperPort: 'off', httpPort: 'off' });
  await expect(run.ready()).rejects.toThrow('every port is off');
});

test('the banner names the program so that it can be typed', () => {
  const script = path.join('dist', 'cli', 'main.cjs');
  expect(programName(path.resolve(script))).toBe(`node ${script}`);
  expect(programName('/usr/local/bin/cellar')).toBe('cellar');
  expect(programName('/home/u/.npm/_npx/1f/node_modules/.bin/cellar')).toBe('npx cellardb');
  expect(shellWord('my data')).toMatch(/^(['"])my data\1$/);
});

/** Returns all that the server sends in response to `request`. */
async function exchange(url: string, request: string): Promise<string> {
  const socket = connect(Number(new URL(url).port), '127.0.0.1').end(request, 'latin1');
  let response = '';
  socket.on('data', (chunk) => (response += String(chunk))).on('error', () => undefined);
  await new Promise((resolve) => socket.on('close', resolve));
  return response;
}

test('a protocol that is off is off on the shared port', async () => {
  const run = new Run({ port: 0, rpcPort: 'off', zookeeperPort: 'off', httpPort: undefined });
  const ready = await run.ready();
  expect(ready).toMatchObject({ rpc: null, zookeeper: null });
  expect(ready).not.toHaveProperty('thrift');
  expect((await fetch(`${ready.http}/health`)).status).toBe(200);
  // RPC responds to a wrong version with an exception.
  for (const request of [
    'HBas\x09\x50',
    'ruok',
    '\x80\x01\0\x01\0\0\0\x0dgetTableNames\0\0\0\0\0',
  ]) {
    expect(await exchange(ready.http, request)).toBe('');
  }
  const tunnel = 'CONNECT cellar-rpc:0 HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n';
  expect(await exchange(ready.http, tunnel)).toMatch(/^HTTP\/1.1 501/);
  run.stop();
  await run.status;
});

test('the shared port without HTTP keeps the others, and on a trusted network users do not guard them', async () => {
  const config = `${dir}/cellar.json`;
  writeFileSync(config, JSON.stringify({ http: { users: [{ name: 'a', password: 'b' }] } }));
  const run = new Run({ port: 0, httpPort: 'off', config, trustNetwork: true });
  const { http, rpc } = (await run.ready()) as Ready & { rpc: string };
  expect(http).toBeNull();
  await expect(fetch(`http://${rpc}/health`)).rejects.toThrow('fetch failed');
  expect(await exchange(`http://${rpc}`, 'ruok')).toBe('imok');
  run.stop();
  await run.status;
  expect(run.err).toMatch(/users +.*no password is asked by RPC, ZooKeeper, Thrift\n/);
});
