/** Who a server admits: every route and RPC method without credentials, and the guards of a start. */
import { existsSync, mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { describe, expect, onTestFinished, test } from 'vitest';
import { openEmbedded } from '../../../../src/embedded/index.ts';
import type { StoreConnection } from '../../../../src/embedded/index.ts';
import { OWN_PEER } from '../../../../src/io/index.ts';
import { RequestMemory } from '../../../../src/server/memory/index.ts';
import { connect, connectOverHttp } from '../../../../src/client/index.ts';
import { decodeValues, encodeCall } from '../../../../src/protocol/cellar/index.ts';
import { AllowedPaths } from '../../../../src/server/access/allowed_paths.ts';
import { METHODS } from '../../../../src/server/cellar/methods.ts';
import { ROUTES } from '../../../../src/server/http/routes.ts';
import { RPC_LIMITS, startServer } from '../../../../src/server/index.ts';
import type { ServerOptions } from '../../../../src/server/index.ts';
import { RequestLog } from '../../../../src/server/metrics/request_log.ts';
import { ServerPlace } from '../../../../src/server/net/place.ts';
import { serve as startServices } from '../../../../src/server/start/services.ts';
import { saveFollowing } from '../../../../src/tools/migration/following.ts';
import { runCommand } from '../../../support/beside.ts';
import { serve } from '../../../support/processes.ts';
import { cellar, makeCertificates, scratchFolder } from '../../../support/security.ts';
import { ThriftClient } from '../../../unit/server/gateway/thrift/client.ts';
import { FrameClient } from '../../../unit/server/rpc/frame_client.ts';
import { getRequest } from '../../../unit/server/rpc/messages.ts';

const dir = scratchFolder();
const USERS = {
  users: [
    { name: 'root', password: 'right', admin: true },
    { name: 'ann', password: 'hers' },
  ],
};
const TOKENS = { tokens: [{ name: 'job', token: 'right', admin: true }] };
/** The names and the value that no stranger may see. */
const PRIVATE = /payroll|finance|salary/;
const OBSERVER = { coprocessor$1: '|com.example.Observer|1|' };

const basic = (login: string): string => `Basic ${Buffer.from(login).toString('base64')}`;
const latin1 = (bytes: Uint8Array): string => Buffer.from(bytes).toString('latin1');

async function served(options: ServerOptions) {
  const server = await startServer({ port: 0, ...options });
  onTestFinished(() => server.close());
  const store = server.connection as StoreConnection;
  await store.admin.createNamespace('finance');
  await store.admin.createTable({ name: 'payroll', families: ['f'] });
  await store.table('payroll').put('r', { 'f:q': 'salary' });
  return { server, store, url: `hbase+rpc://${server.addresses.rpc}` };
}

/** Returns the methods of each service that a server has, so that a new one is called too. */
async function listServices(): Promise<[string, string[]][]> {
  await using connection = await openEmbedded();
  const { service: engine } = connection;
  const { env, logger } = engine;
  const all = await startServices({
    ...{ connection, engine, env, logger, limits: RPC_LIMITS, memory: new RequestMemory() },
    place: new ServerPlace({ startCode: 1, clusterId: '', advertised: null }),
    paths: AllowedPaths.trusted(env.fs),
    requests: new RequestLog(env.clock, {}),
  });
  await all.close();
  return all.services.map(({ name, methods }) => [name, [...methods.keys()]]);
}

async function stateOf(store: StoreConnection) {
  const { admin } = store;
  return {
    readPoint: store.status().readPoint,
    tables: await Promise.all((await admin.listTables()).map((name) => admin.describeTable(name))),
    namespaces: await admin.listNamespaces(),
    snapshots: await admin.listSnapshots(),
    files: await store.files(),
    pins: await store.listPins(),
    knobs: store.knobs(),
    transactions: await store.transactions.list(),
    value: (await store.table('payroll').get('r')).text('f:q'),
  };
}

/** Returns ZooKeeper's responses to reads of every node that names a table or a namespace. */
async function readZnodes(address: string): Promise<string> {
  const client = await FrameClient.open(address);
  const int = (value: number): Buffer =>
    Buffer.from(new DataView(new ArrayBuffer(4)).buffer).fill(value, 3);
  const exchange = async (...parts: Buffer[]): Promise<string> => {
    const body = Buffer.concat(parts);
    client.socket.write(Buffer.concat([int(body.length), body]));
    const response = await client.frame();
    // A read without an error has 0 after its id and its zxid.
    return response.readInt32BE(12) === 0 ? latin1(response) : '';
  };
  await exchange(Buffer.alloc(24), int(16), Buffer.alloc(17));
  let text = '';
  for (const path of ['table', 'table/payroll', 'namespace', 'namespace/finance']) {
    const name = Buffer.from(`/hbase/${path}`);
    for (const operation of [4, 8]) {
      const found = await exchange(int(1), int(operation), int(name.length), name, Buffer.of(0));
      if (found !== '') text += path + found;
    }
  }
  client.close();
  return text;
}

describe.each([
  {
    guard: 'users',
    auth: USERS,
    wrong: basic('root:wrong'),
    credentials: { user: 'root', password: 'right' },
  },
  { guard: 'a token', auth: TOKENS, wrong: 'Bearer wrong', credentials: { token: 'right' } },
])('a server with $guard', ({ auth, wrong, credentials }) => {
  test('without credentials, no route and no RPC method shows or changes data', async () => {
    const { server, store } = await served({ auth, rest: { port: 0 } });
    const { http, rpc, rest } = server.addresses;
    const before = await stateOf(store);
    const open: string[] = [];

    for (const authorization of [undefined, wrong]) {
      const headers = authorization === undefined ? {} : { authorization };
      const request = async (method: string, url: string): Promise<number> => {
        const body = method === 'GET' ? {} : { body: '{}' };
        const json = { ...headers, 'content-type': 'application/json' };
        const response = await fetch(url, { method, headers: json, ...body });
        expect(await response.text(), url).not.toMatch(PRIVATE);
        return response.status;
      };
      for (const [name, { hasPut }] of Object.entries(ROUTES)) {
        const [method, path] = name.replace(':table', 'payroll').split(' ');
        for (const each of hasPut ? [method, 'PUT'] : [method])
          if ((await request(each, http + path)) !== 401) open.push(name);
      }
      for (const path of [
        '',
        'namespaces',
        'status/cluster',
        'payroll/schema',
        'payroll/r',
        'payroll/*',
        'payroll/scanner',
      ])
        for (const method of ['GET', 'PUT', 'POST', 'DELETE'])
          expect(await request(method, `${rest}/${path}`), `${method} ${path}`).toBe(401);

      const extension = await FrameClient.connect(rpc!, { service: 'CellarService' });
      // A greeting with the right credentials must not admit the later calls of its socket.
      const right = 'token' in credentials ? 'Bearer right' : basic('root:right');
      await extension.call('Invoke', encodeCall(right, ['session'], 'hello', [OWN_PEER], [], 0));
      for (const kind of 'connection admin session transactions xa table writes'.split(' ')) {
        for (const method of METHODS as Set<string>) {
          const call = encodeCall(authorization, [kind, 'payroll'], method, ['payroll'], [], 0);
          const { message } = await extension.call('Invoke', call);
          expect(decodeValues(message, (error) => error)[0], method).toBe(false);
          expect(latin1(message), method).toContain('AuthenticationException');
        }
      }
      extension.close();
    }

    const get = getRequest((await store.regions('payroll'))[0].name, { row: 'r' });
    for (const [service, methods] of await listServices()) {
      if (service === 'CellarService') continue;
      const client = await FrameClient.connect(rpc!, { service });
      for (const method of methods) {
        const outcome = await client
          .call(method, service === 'ClientService' ? get : Buffer.of())
          .then(
            ({ message, cells }) => ({ message: latin1(message) + latin1(cells), className: null }),
            (error) => error,
          );
        expect(outcome.message, method).not.toMatch(PRIVATE);
        if (outcome.className !== 'AccessDeniedException') open.push(service);
      }
      client.close();
    }

    await expect(connectOverHttp(http!, {})).rejects.toThrow(/needs an administrator/);
    await expect(new ThriftClient(rpc!).call('getTableNames')).rejects.toThrow(/closed/);
    expect(await readZnodes(rpc!)).not.toMatch(PRIVATE);
    expect([...new Set(open)].filter((name) => !name.startsWith('GET /console/'))).toEqual([
      ...['GET /', 'GET /live', 'GET /health', 'GET /metrics', 'GET /advertise'],
      ...['GET /api/openapi.json', 'ClientMetaService'],
    ]);
    expect(await stateOf(store)).toEqual(before);
  });

  test.each(['hbase+rpc', 'hbase+zk'])(
    'serves connect over %s only with credentials',
    async (scheme) => {
      const { server } = await served({ auth });
      const url = `${scheme}://${server.addresses.rpc}`;
      await expect(connect(url)).rejects.toThrow(/are missing: pass the option credentials/);
      await using stranger = await connect(url, { native: true });
      await expect(stranger.table('payroll').get('r')).rejects.toThrow(/--trust-network/);
      await using db = await connect(url, { credentials });
      for (const one of [db, db.native])
        expect((await one.table('payroll').get('r')).text('f:q')).toBe('salary');
    },
  );

  test("admits HBase's clients on a trusted network, and still guards HTTP", async () => {
    const { server, url } = await served({ auth, trustNetwork: true });
    await using db = await connect(url, { native: true });
    expect((await db.table('payroll').get('r')).text('f:q')).toBe('salary');
    expect(await readZnodes(server.addresses.rpc!)).toMatch(/payroll.*finance/s);
    const thrift = new ThriftClient(server.addresses.thrift!);
    expect(String(await thrift.call('getTableNames'))).toContain('payroll');
    expect((await fetch(`${server.addresses.http}/api/tables`)).status).toBe(401);
  });
});

test("a user who is no administrator keeps a user's rights, and calls keep their order", async () => {
  const { url } = await served({ auth: USERS });
  await using db = await connect(url, { credentials: { user: 'ann', password: 'hers' } });
  const table = db.table('payroll');
  const [, , row] = await Promise.all([
    table.put('a', { 'f:q': '1' }),
    table.put('a', { 'f:q': '2' }),
    table.get('a'),
  ]);
  expect(row.text('f:q')).toBe('2');
  await expect(db.tso()).rejects.toThrow(/needs an administrator/);
  const scan = await cellar(`scan payroll --server ${url} --user ann:hers`);
  expect(scan).toEqual({ status: 0, text: expect.stringContaining('salary') });
});

test("a client certificate admits HBase's clients beside users", async () => {
  const pem = makeCertificates(dir);
  const tls = { cert: pem('server.crt'), key: pem('server.key'), clientCa: pem('ca.crt') };
  const { url } = await served({ auth: USERS, tls, thrift2: { port: 0 } });
  const own = { ca: pem('ca.crt'), cert: pem('client.crt'), key: pem('client.key') };
  await using db = await connect(url, { native: true, tls: own });
  expect(await db.admin.listTables()).toEqual(['payroll']);
});

describe('a start is refused', () => {
  test.each<[ServerOptions, RegExp]>([
    [{ host: '0.0.0.0' }, /without a guard.*--trust-network/],
    [{ host: '::', port: 0, auth: { users: [] } }, /without a guard/],
    [{ rpc: { port: 0 }, rest: { host: '0.0.0.0', port: 0 } }, /without a guard/],
    [{ host: '', trustNetwork: true }, /the host is empty/],
    [{ http: { host: null as never, port: 0 } }, /The host/],
    [{ host: '0.0.0.0', trustNetwork: 'false' as never }, /true or false/],
    [{ auth: TOKENS, thrift: {} }, /Thrift.*--trust-network/],
    [{ auth: TOKENS, port: 0, thrift: { port: 0 } }, /Thrift/],
    [{ auth: TOKENS, port: 0, thrift2: { port: 0 } }, /Thrift/],
  ])('for %j', async (options, message) => {
    await expect(startServer(options)).rejects.toThrow(message);
  });

  const config = `${dir}/users.json`;
  writeFileSync(config, JSON.stringify({ http: USERS }));

  test.each([
    ['serve new --port 0 --host 0.0.0.0', {}, /without a guard.*--tls-client-ca.*--trust-network/],
    ['serve new --port 0 --host=', {}, /empty/],
    [`serve new --port 0 --thrift-port 0 --config ${config}`, {}, /Thrift/],
    ['serve new --data other --port 0', {}, /two folders/],
    ['serve  --port 0', {}, /empty/],
    ['serve new --port 0', { CELLAR_CONFIG: '' }, /CELLAR_CONFIG is empty/],
    ['serve --port 0', { CELLAR_DATA: 'new' }, /cellar serve "\$CELLAR_DATA"/],
    ['gateway URL --rest-port 0 --host 0.0.0.0', {}, /--listen-tls-client-ca/],
    [`gateway URL --thrift-port 0 --config ${config}`, {}, /Thrift/],
    ['tso serve URL --port 0 --host 0.0.0.0', {}, /without a guard/],
  ])('for %s with %j, before any change', async (command, variables, message) => {
    const { store, url } = await served({});
    const { status, stderr } = await runCommand(dir, command.replace('URL', url), {
      env: { ...process.env, ...variables },
    });
    expect([status, stderr]).toEqual([2, expect.stringMatching(message)]);
    expect([existsSync(`${dir}/new`), await store.admin.listTables()]).toEqual([
      false,
      ['payroll'],
    ]);
  });

  test('but not for a name of the loopback', async () => {
    expect((await served({ host: 'localhost' })).server.exposed).toEqual([]);
  });
});

test('a server with users does not shut out a cluster that its store follows', async () => {
  const source = await served({});
  await using connection = await openEmbedded(`${dir}/copy`);
  {
    await using server = await startServer({ connection, auth: TOKENS });
    const pull = await cellar(
      `pull ${source.url} --follow ${server.addresses.rpc} --data ${dir}/copy --token right`,
    );
    expect(pull.text).toMatch(/cannot follow.*--trust-network/);
    expect([pull.status > 0, await connection.admin.listTables()]).toEqual([true, []]);
  }
  await saveFollowing(connection.engine, { url: source.url, peer: 'p', tables: ['payroll'] });
  await expect(startServer({ connection, auth: TOKENS })).rejects.toThrow(/--unfollow/);
  for (const options of [
    {},
    { auth: TOKENS, trustNetwork: true },
    { auth: TOKENS, http: { port: 0 } },
  ])
    await (await startServer({ connection, ...options })).close();
});

test.each([[[]], [['--allow-path', `${dir}/exchange`]]])(
  'beside serve %j, commands name any path with --data, and none with --server',
  async (flags) => {
    const home = `${dir}/home-${flags.length}`;
    for (const folder of [home, `${dir}/exchange`]) mkdirSync(folder, { recursive: true });
    const { address } = await serve(`${home}/db`, ...flags);
    const run = async (line: string) => (await runCommand(home, line)).status;
    await run('create t f --data db');
    await run('put t r f:q v --data db');
    for (const line of [
      'export t hfiles --format hfile',
      'backup create backups',
      'restore backups --rename t=u',
      'bulkload u hfiles/default/t',
      'import hfiles',
      'fork forked',
    ]) {
      const refused = await runCommand(home, `${line} --server http://${address}`);
      expect(refused.stderr, line).toMatch(/--allow-path.*--data.*the server's release/);
      expect(await run(`${line} --data db`), line).toBe(0);
    }
    const secret = `${home}/db/tmp/server.json`;
    expect(statSync(secret).mode & 0o077).toBe(0);
    const shown = await (await fetch(`http://${address}/health`)).text();
    expect(shown).not.toContain(JSON.parse(readFileSync(secret, 'utf8')).secret);
  },
);

describe('a coprocessor', () => {
  const table = (name: string) => ({ name, families: ['f'], METADATA: OBSERVER });

  test('is refused while the store is served, and a stored table keeps it', async () => {
    await using connection = await openEmbedded();
    await connection.admin.createTable(table('old'));
    await connection.admin.createTable({ name: 'plain', families: ['f'] });
    const server = await startServer({ connection });
    await using db = await connect(`hbase+rpc://${server.addresses.rpc}`);
    for (const { admin } of [db, db.native]) {
      await expect(admin.createTable(table('new'))).rejects.toThrow(/--accept-coprocessors/);
      await expect(admin.alterTable(table('plain'))).rejects.toThrow(/--accept-coprocessors/);
    }
    await db.admin.addFamily('old', 'g');
    await db.admin.truncateTable('old');
    expect((await db.admin.describeTable('old')).attributes).toMatchObject(OBSERVER);
    await server.close();
    await connection.admin.createTable(table('new'));
  });

  test.each([
    [[], /Cellar cannot run/],
    [['--no-accept-coprocessors'], /Cellar cannot run/],
    [['--accept-coprocessors'], /created/],
  ])('on serve %j', async (flags, outcome) => {
    await using db = await connect((await serve(`${dir}/with${flags.join('')}`, ...flags)).url);
    expect(await db.admin.createTable(table('t')).then(() => 'created', String)).toMatch(outcome);
  });
});
