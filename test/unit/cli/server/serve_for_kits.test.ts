/** `serve` as the kits run it: its ports, warnings and clock, and the classes that it loads. */
import { createServer } from 'node:net';
import { expect, onTestFinished, test, vi } from 'vitest';
import { connect } from '../../../../src/client/index.ts';
import { processHost, serveCommand } from '../../../../src/cli/server/serve.ts';
import { openForServe } from '../../../../src/cli/server/store.ts';
import { memoryEnv } from '../../../../src/io/index.ts';
import { FrameClient } from '../../server/rpc/frame_client.ts';
import * as rpc from '../../server/rpc/messages.ts';

const HOUR_MS = 3_600_000;
const PYTHON = { CELLAR_KIT: 'python' };

async function serve(flags = '', variables: Record<string, string> = {}) {
  const env = memoryEnv();
  const lines: string[] = [];
  const log: string[] = [];
  const on: { stop?: () => void; line?: (line: string) => void } = {};
  const host = {
    ...processHost(env, openForServe(env)),
    variables,
    stdout: { write: (text: string) => lines.push(text) },
    stderr: { write: (text: string) => log.push(text) },
    onStop: (task: () => void) => ((on.stop = task), () => undefined),
    onInputLine: (task: (line: string) => void) => ((on.line = task), () => undefined),
    blockingExchange: () => () => expect.unreachable('the server called back'),
  };
  const words = `--json --port 0 ${flags}`.trim().split(' ');
  const ended = serveCommand(host, () => undefined).parseAsync(words, { from: 'user' });
  onTestFinished(async () => {
    on.stop!();
    await ended;
  });
  const next = async () => {
    await vi.waitUntil(() => lines.length > 0, { timeout: 20_000, interval: 2 });
    return JSON.parse(lines.shift()!);
  };
  const ready = await next();
  return {
    ready,
    warnings: () => log.filter((line) => /^\{"level":[456]0,(?!.*slow request)/.test(line)),
    command: async (line: string) => (on.line!(line), (await next()).error),
    post: async (call: string) => {
      const response = await fetch(`${ready.http}/api/admin/${call}`, { method: 'POST' });
      expect(await response.json()).toMatchObject({ status: 'OK' });
    },
    client: async (address = ready.rpc) => {
      const client = await connect(`hbase+rpc://${address}`);
      onTestFinished(() => client.close());
      return client;
    },
  };
}

/** Serves the table `ns:t`, whose cells live for an hour, with the row `old`. */
async function serveTable(flags = '--input-commands', variables: Record<string, string> = PYTHON) {
  const server = await serve(flags, variables);
  const db = await server.client();
  await db.admin.createNamespace('ns', { owner: 'ada' });
  await db.admin.createTable({ name: 'ns:t', families: [{ name: 'f', TTL: 3600 }] });
  const table = db.table('ns:t');
  await table.put('old', { 'f:q': 'v' });
  /** Writes a row, and returns by how many hours its timestamp is ahead. */
  const hoursAhead = async (row: string) => {
    await table.put(row, { 'f:q': 'v' });
    const { ts } = (await table.get(row))!.cells[0]!;
    return Math.abs(Math.round((Number(ts) - Date.now()) / HOUR_MS));
  };
  const rows = async () => {
    const keys = [];
    for await (const { row } of table.scan()) keys.push(Buffer.from(row).toString());
    return keys;
  };
  const region = (await db.regions('ns:t'))[0]!.name;
  return { ...server, db, hoursAhead, rows, region };
}

test('cells expire and are stamped by the advanced clock, and a reset undoes that', async () => {
  const { db, command, post, hoursAhead, rows, warnings } = await serveTable();
  await post('fixture?fixture=start');
  for (let round = 0; round < 2; round++) {
    expect(await command(`advance-clock ${HOUR_MS - 60_000}`)).toBeNull();
    expect(await rows()).toEqual(['old']);
    await command(`advance-clock ${365 * 24 * HOUR_MS}`);
    expect(await hoursAhead('new')).toBe(365 * 24 + 1);
    await db.admin.flush('ns:t');
    await db.admin.compact('ns:t', { major: true });
    expect(await rows()).toEqual(['new']);
    await post('reset?fixture=start');
    expect(await rows()).toEqual(['old']);
    expect(await hoursAhead('old')).toBe(0);
  }
  expect(await db.admin.describeNamespace('ns')).toEqual({ owner: 'ada' });
  expect(warnings()).toEqual([]);
});

test('each fixture has its own time, and a reset to nothing has the real one', async () => {
  const { db, ready, command, post, hoursAhead, rows } = await serveTable();
  await post('fixture?fixture=early');
  await command(`advance-clock ${5 * HOUR_MS}`);
  await hoursAhead('late');
  await post('fixture?fixture=late');
  for (const [fixture, row, hours] of [
    ['early', 'old', 0],
    ['late', 'late', 5],
    ['early', 'old', 0],
    ['late', 'late', 5],
  ] as const) {
    await post(`reset?fixture=${fixture}`);
    expect([await rows(), await hoursAhead('more')]).toEqual([[row], hours]);
  }
  const refused = await fetch(`${ready.http}/api/admin/reset?fixture=other`, { method: 'POST' });
  expect([refused.status, await hoursAhead('more')]).toEqual([400, 5]);
  await post('reset');
  await db.admin.createNamespace('ns');
  await db.admin.createTable({ name: 'ns:t', families: ['f'] });
  expect(await hoursAhead('r')).toBe(0);
});

test('a connection outlasts the reset after a move, and the clock outlasts an outage', async () => {
  const { db, ready, command, post, hoursAhead } = await serveTable();
  const held = await FrameClient.connect(ready.rpc);
  await post('fixture?fixture=start');
  await command(`advance-clock ${2 * HOUR_MS}`);
  await post('reset?fixture=start');
  const { name } = (await db.regions('ns:t'))[0]!;
  const { cells } = await held.call('Get', rpc.getRequest(name, { row: 'old' }));
  expect(rpc.cellTexts(cells)).toHaveLength(1);
  for (const line of ['stop', `advance-clock ${HOUR_MS}`, 'start']) {
    expect(await command(line)).toBeNull();
  }
  expect(await hoursAhead('r')).toBe(1);
});

test.each(['-1', '1.5', 'soon', String(101 * 366 * 24 * HOUR_MS)])(
  'the clock does not move by %s',
  async (step) => {
    const { command, hoursAhead } = await serveTable();
    expect(await command(`advance-clock ${step}`)).toContain('only forward');
    expect(await hoursAhead('r')).toBe(0);
  },
);

test.each([
  ['no kit started it', '--input-commands', {}],
  ['it has a folder', '--input-commands /store', PYTHON],
])('the clock does not move if %s', async (_, flags, variables) => {
  const { command, rows } = await serveTable(flags, variables);
  expect(await command(`advance-clock ${2 * HOUR_MS}`)).toContain('a test kit has started');
  expect(await rows()).toEqual(['old']);
});

test.each([
  ['alone', '', {}],
  ['with input commands', '--input-commands', {}],
  ["with only the kit's variable", '', { CELLAR_KIT: 'java' }],
  ['for Python', '--input-commands', PYTHON],
])('serve %s loads no class that a client names', async (_, flags, variables) => {
  const { ready, region } = await serveTable(flags, variables);
  const own = rpc.message((w) => {
    w.string(1, 'com.example.Own');
    w.bytes(2, Uint8Array.of(0xff));
  });
  const compares = rpc.message((w) =>
    rpc.nested(w, 1, (compare) => {
      compare.uint32(1, 2);
      compare.bytes(2, own);
    }),
  );
  const client = await FrameClient.connect(ready.rpc);
  const put = { type: rpc.PUT, row: 'old', values: { 'f:q': 'w' } };
  for (const filter of [own, rpc.filter('RowFilter', compares)]) {
    for (const [method, request] of [
      ['Get', rpc.getRequest(region, { row: 'old', filter })],
      ['Scan', rpc.openScan(region, { filter }, { rows: 1 })],
      ['Mutate', rpc.mutateRequest(region, put, { condition: { row: 'old', filter } })],
    ] as const) {
      await expect(client.call(method, request)).rejects.toMatchObject({
        doNotRetry: true,
        message: expect.stringContaining('java.lang.ClassNotFoundException: com.example.Own'),
      });
    }
  }
});

const portOf = (address: string) => address.slice(address.lastIndexOf(':') + 1);

async function freePort(): Promise<number> {
  const probe = createServer();
  await new Promise<void>((resolve) => probe.listen(0, '127.0.0.1', resolve));
  const { port } = probe.address() as { port: number };
  await new Promise((resolve) => probe.close(resolve));
  return port;
}

test('ports beside --port add listeners, and the shared port keeps every protocol', async () => {
  const { ready, client, command } = await serve(
    '--input-commands --rpc-port 0 --zookeeper-port 0 --http-port 0',
  );
  const shared = ready.thrift;
  expect(new Set([shared, ready.rpc, ready.zookeeper, ready.http].map(portOf)).size).toBe(4);
  // The ports also come back after an outage.
  expect([await command('stop'), await command('start')]).toEqual([null, null]);
  for (const address of [shared, ready.rpc]) {
    expect(await (await client(address)).admin.listTables()).toEqual([]);
  }
  for (const address of [shared, ready.zookeeper]) {
    const found = await connect(`hbase+zk://${address}/hbase`);
    expect(await found.admin.listTables()).toEqual([]);
    await found.close();
  }
  for (const url of [`http://${shared}`, ready.http]) {
    expect((await fetch(`${url}/health`)).status).toBe(200);
  }
});

test('the number of --port names the same listener', async () => {
  const port = String(await freePort());
  const { ready } = await serve(`--port ${port} --zookeeper-port ${port} --rpc-port ${port}`);
  expect([ready.rpc, ready.zookeeper, ready.http].map(portOf)).toEqual([port, port, port]);
});

test.each([
  ['--http-port off --allow-reset', ['--allow-reset has no effect, because HTTP is off']],
  ['--zookeeper-port off --znode-parent /a', ['--znode-parent has no effect, because ZooKeeper']],
  ['--rpc-port off --snapshot-dir /a', ['--snapshot-dir has no effect, because RPC is off']],
  ['--durability SKIP_WAL --salvage', ['--durability has no effect', '--salvage has no effect']],
  ['/store --durability SKIP_WAL --znode-parent /a --allow-reset', []],
])('%s starts, with the warnings %j', async (flags, wanted) => {
  const { warnings } = await serve(flags);
  expect(warnings()).toEqual(wanted.map((text) => expect.stringContaining(text)));
});
