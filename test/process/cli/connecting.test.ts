/** How a command finds its target, and what it says when it cannot. */
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { createServer } from 'node:net';
import type { AddressInfo, Socket } from 'node:net';
import { createServer as createTlsServer } from 'node:tls';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { connectOptionsOf } from '../../../src/cli/targets/connect_options.ts';
import type { CliIo } from '../../../src/cli/runtime/context.ts';
import { openEmbedded } from '../../../src/embedded/index.ts';
import { proxiedServer } from '../../support/proxy.ts';
import { CliHarness, words } from '../../support/cli.ts';
import { OWN_PORTS, onServer } from '../../support/cli_targets.ts';

const SCHEMES = ['http', 'hbase+rpc', 'hbase+zk'];
const COMMANDS = ['list', 'scan t', 'tso', 'changes'];

/** A listener that accepts connections and never responds. */
async function silentListener() {
  const sockets: Socket[] = [];
  const listener = createServer((socket) => sockets.push(socket.on('error', () => undefined)));
  await once(listener.listen(0, '127.0.0.1'), 'listening');
  const close = async (): Promise<void> => {
    for (const socket of sockets) socket.destroy();
    await once(listener.close(), 'close');
  };
  const address = `127.0.0.1:${(listener.address() as AddressInfo).port}`;
  return { address, [Symbol.asyncDispose]: close };
}

test.each([
  ['list --server 127.0.0.1:1', 'is not a URL such as http://host:16030, hbase+rpc://'],
  ['list --server http://', 'is not a URL'],
  ['list --server hbase+thrift://127.0.0.1:1', 'the scheme is unknown'],
  ['list --server hbase+rpc://127.0.0.1:99999', 'port 99999'],
  ['create t f --data hbase+zk://127.0.0.1:1', 'is a URL, not a data folder'],
  ['shell dir --server hbase+zk://127.0.0.1:1', 'give one'],
  ['list --server http://127.0.0.1:1 --tls', 'need an https, hbase+rpc or hbase+zk URL'],
  ['list --server hbase+rpc://127.0.0.1:1 --tls-cert c.pem', 'both --tls-cert and --tls-key'],
])('%s is a usage error', async (command, cause) => {
  const ran = await new CliHarness().run(words(command));
  expect(ran).toEqual({ status: 2, stdout: '', stderr: expect.stringContaining(cause) });
});

test.each(SCHEMES)('%s: a closed port is named', async (scheme) => {
  const listener = await silentListener();
  await listener[Symbol.asyncDispose]();
  for (const command of COMMANDS) {
    const ran = await new CliHarness().run(
      words(`${command} --server ${scheme}://${listener.address}`),
    );
    const stderr = expect.stringMatching(`${listener.address}.*connection refused`);
    expect([command, ran]).toEqual([command, { status: 1, stdout: '', stderr }]);
  }
});

test.each(SCHEMES)('%s: a silent listener ends with the time limit', async (scheme) => {
  await using listener = await silentListener();
  const command = `scan t --server ${scheme}://${listener.address} --timeout 30`;
  const ran = await new CliHarness().run(words(command));
  expect(ran).toMatchObject({ status: 1, stderr: expect.stringContaining('30 ms') });
});

test('TLS, Kerberos and credentials become options of connect', async () => {
  const cli = new CliHarness();
  const io = { env: cli.env, variables: { CELLAR_TLS_PASSPHRASE: 'words' } } as unknown as CliIo;
  const pem = (name: string): Buffer => Buffer.from(`-----BEGIN ${name}`);
  for (const name of ['ca', 'cert', 'key']) await cli.writeFile(name, pem(name));
  const flags = {
    tlsCa: 'ca',
    tlsCert: 'cert',
    tlsKey: 'key',
    kerberosService: 'hb',
    user: 'a:b:c',
  };
  expect(await connectOptionsOf(flags, io)).toEqual({
    isCommand: true,
    tls: { ca: pem('ca'), cert: pem('cert'), key: pem('key'), passphrase: 'words' },
    kerberos: { service: 'hb' },
    user: 'a',
    credentials: { user: 'a', password: 'b:c' },
  });
  expect(await connectOptionsOf({ tls: true, kerberos: true }, io)).toMatchObject({
    tls: true,
    kerberos: true,
  });
  await cli.writeFile('store.jks', Buffer.from('feedfeed', 'hex'));
  await expect(connectOptionsOf({ tlsCa: 'store.jks' }, io)).rejects.toThrow('is not PEM');
});

test('TLS with a client certificate', async () => {
  const request =
    'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout - -subj /CN=test -addext subjectAltName=IP:127.0.0.1';
  // The key and the certificate, in one file.
  const { stdout: pem } = await promisify(execFile)('openssl', request.split(' '));
  await using proxy = await proxiedServer((accept) =>
    createTlsServer({ key: pem, cert: pem, ca: pem, requestCert: true }, accept),
  );
  const cli = new CliHarness();
  await cli.writeFile('pem', pem);
  const list = (flags: string) => cli.run(words(`list --server ${proxy.url} ${flags}`));
  expect(await list('--tls-ca pem --tls-cert pem --tls-key pem')).toMatchObject({ stdout: 't\n' });
  for (const [flags, cause] of [
    ['', /requires TLS/],
    ['--tls', /self.signed/],
    ['--tls-ca pem', /certificate/],
  ] as const) {
    expect(await list(flags)).toMatchObject({ status: 1, stderr: expect.stringMatching(cause) });
  }
});

test("over HTTP, a server's users guard the commands", async () => {
  const users = [
    { name: 'root', password: 'a', admin: true },
    { name: 'job', password: 'b' },
  ];
  await using target = await onServer({
    http: { port: 0, rpcTunnel: true, api: { auth: { users } } },
  });
  for (const caller of ['', '--user root:wrong', '--user job:b']) {
    const { status, stderr } = await target.run(`create t f ${caller}`);
    expect([status, stderr]).toEqual([1, expect.stringMatching(/^Authentication.*administrator/)]);
  }
  expect(await target.ok('create t f --user root:a')).toBe('Created table t\n');
  expect(await target.ok('txn list --user job:b')).toBe('0 transactions\n');
  await target.store.table('t').put('r', { 'f:q': 'v' });
  expect(await target.ok('changes --user job:b')).toContain('"row":"r"');
});

test('a served folder is followed whatever address its server advertises', async () => {
  await using elsewhere = await silentListener();
  await using target = await onServer(OWN_PORTS);
  await target.ok(`advertise ${elsewhere.address}`);
  expect(await target.ok('create t f')).toBe('Created table t\n');
  expect(await target.ok('at store list')).toBe('t\n');
});

test.each(['http', 'rpc'] as const)(
  'a lock whose %s address serves another store',
  async (kind) => {
    await using other = await onServer(OWN_PORTS);
    const cli = new CliHarness();
    await using store = await openEmbedded('store', { env: cli.env });
    await store.setAddress(other.server.addresses[kind]);
    const { status, stderr } = await cli.run(words('create t f'));
    expect([status, stderr]).toEqual([1, expect.stringContaining('serves another store')]);
    expect(await other.store.admin.listTables()).toEqual([]);
  },
);

test('fixture and reset reach a server by its RPC address', async () => {
  const options = { ...OWN_PORTS, http: { port: 0, api: { allowReset: true } } };
  await using target = await onServer(options, ({ rpc }) => `hbase+rpc://${rpc}`);
  await target.ok('fixture empty');
  await target.ok('create t f');
  await target.ok('reset empty');
  expect(await target.ok('list')).toBe('');
});

test('Ctrl-C ends an export over the network, and leaves neither files nor a pin', async () => {
  await using target = await onServer(OWN_PORTS);
  await target.ok('create t f');
  const argv = words(`export t /out --server hbase+rpc://${target.server.addresses.rpc}`);
  const ran = await target.cli.run(argv, { onInterrupt: (stop) => stop() });
  expect(ran).toEqual({ status: 130, stdout: '', stderr: 'Interrupted\n' });
  expect(await target.cli.env.fs.stat('/out/_cellar.json')).toBeNull();
  expect(target.store.status().history.oldestReader).toBeNull();
});

test('where the tunnel is off, plain requests still serve their commands', async () => {
  await using target = await onServer({ http: { port: 0 } }, ({ http }) => http!);
  await target.store.admin.createTable({ name: 't', families: ['f'] });
  await target.store.table('t').put('r', { 'f:q': 'v' });
  expect((await target.run('put t r f:q w')).stderr).toContain('needs RPC, which is off');
  expect(await target.ok('scan t --format value')).toBe('v\n');
  expect(await target.ok('changes --table t')).toContain('"row":"r"');
  expect(await target.ok('backup create /backups')).toMatch(/^Created /);
  expect(await target.ok('config list')).toContain('binlog_ttl_seconds');
});
