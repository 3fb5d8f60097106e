/** TLS and client certificates on the listeners, and our own clients against them. */
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { connect as connectTcp } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { expect, onTestFinished, test, vi } from 'vitest';
import { connect } from '../../../../src/client/index.ts';
import { ApiClient } from '../../../../src/client/http/index.ts';
import { openEmbedded } from '../../../../src/embedded/index.ts';
import { ExactlyOnceWriter } from '../../../../src/index.ts';
import { realEnv } from '../../../../src/io/index.ts';
import { startServer, startTsoServer } from '../../../../src/server/index.ts';
import type { ServerOptions } from '../../../../src/server/index.ts';
import { capturedLog, cellar, makeCertificates, scratchFolder } from '../../../support/security.ts';
import { serverWithTable } from '../../../support/security.ts';

const dir = scratchFolder();
const pem = makeCertificates(dir);
const env = realEnv({ workersMax: 0 });
const TLS = { cert: pem('server.crt'), key: pem('server.key') };
const MUTUAL = { ...TLS, clientCa: pem('ca.crt') };
const TRUST = { ca: pem('ca.crt') };
const CLIENT = { ...TRUST, cert: pem('client.crt'), key: pem('client.key') };
const STRANGER = { ...TRUST, cert: pem('stranger.crt'), key: pem('stranger.key') };
const OWN_PORTS = { rpc: { port: 0 }, zookeeper: { port: 0 }, http: { port: 0 } };
const CERTIFICATE_FLAGS = `--tls-cert ${dir}/client.crt --tls-key ${dir}/client.key`;

const portOf = (address: string): number => Number(address.split(':').at(-1));

test.each<[string, ServerOptions]>([
  ['a shared port', { port: 0 }],
  ['a port for each protocol', OWN_PORTS],
])('a client with a certificate reaches every protocol on %s', async (_name, ports) => {
  const { addresses } = await serverWithTable({ ...ports, tls: MUTUAL });
  const value = Buffer.alloc(300_000, 7);
  await using rpc = await connect(`hbase+rpc://${addresses.rpc}`, { tls: CLIENT });
  await rpc.table('t').put('r', { 'f:q': value });
  const url = `hbase+zk://${addresses.zookeeper}`;
  await using native = await connect(url, { tls: CLIENT, native: true });
  expect(value.equals((await native.table('t').get('r')).cells[0]!.value)).toBe(true);
  expect(rpc.kind === 'cellar' && (await rpc.httpUrl())).toBe(addresses.http);
  const api = new ApiClient({ url: addresses.http!, tls: CLIENT, env });
  expect(await api.get('/health')).toMatchObject({ status: 'ok' });
});

test.each([
  ['no TLS', null, 'does not use TLS'],
  ['no certificate', TRUST, 'sent no certificate'],
  ['a certificate of another authority', STRANGER, 'is not trusted'],
])('a client with %s gets no byte from any listener', async (_name, tls, reason) => {
  const { logger, text } = capturedLog();
  const gateways = { thrift: { port: 0 }, thrift2: { port: 0 }, rest: { port: 0 } };
  const { addresses } = await serverWithTable({ ...OWN_PORTS, ...gateways, tls: MUTUAL, logger });
  const all = Object.values(addresses) as string[];
  for (const address of all) {
    const to = { host: '127.0.0.1', port: portOf(address) };
    const socket = tls === null ? connectTcp(to) : connectTls({ ...to, ...tls });
    let received = '';
    socket.on('data', (bytes: Buffer) => (received += bytes.toString('latin1')));
    socket.on('error', () => undefined).write('GET /health HTTP/1.0\r\n\r\n');
    await new Promise((resolve) => socket.once('close', resolve));
    // At most a TLS alert.
    expect(received.length).toBeLessThanOrEqual(tls === null ? 7 : 0);
  }
  await vi.waitFor(() => expect(text().split(reason)).toHaveLength(all.length + 1));
});

test('a server without TLS logs each client that wants TLS or SASL', async () => {
  const { logger, text } = capturedLog();
  const own = await serverWithTable({ ...OWN_PORTS, logger });
  const shared = await serverWithTable({ port: 0, logger });
  const all = [...(Object.values(own.addresses) as string[]), shared.addresses.rpc!];
  for (const address of all) {
    await once(connectTls({ host: '127.0.0.1', port: portOf(address), ...TRUST }), 'error');
  }
  expect(text().split('wants TLS')).toHaveLength(all.length + 1);
  const socket = connectTcp(portOf(own.addresses.rpc!), '127.0.0.1');
  socket.write(Buffer.from('HBas\x00\x51', 'latin1'));
  await once(socket, 'data');
  socket.destroy();
  expect(text()).toContain('wants SASL');
});

test('closing the server ends a handshake that never finishes', async () => {
  const server = await serverWithTable({ port: 0, tls: TLS });
  const silent = connectTcp(portOf(server.addresses.rpc!), '127.0.0.1');
  const closed = new Promise((resolve) => silent.on('error', resolve).on('close', resolve));
  await new ApiClient({ url: server.addresses.http!, tls: TRUST, env }).get('/health');
  await server.close();
  await closed;
  expect(silent.destroyed).toBe(true);
});

test.each([
  [{ ...TLS, key: pem('client.key') }, /key is unusable/],
  [{ ...TLS, key: 'a secret' }, /key is missing or not PEM \(text/],
  [{ ...TLS, clientCa: pem('ca.key') }, /client CA is unusable/],
  [{ ...TLS, clientCA: pem('ca.crt') }, /did you mean 'clientCa'/],
])('unusable TLS options keep the server from starting: %#', async (tls, message) => {
  await expect(startServer({ tls })).rejects.toThrow(message);
});

test('commands reach the server by its https and RPC URLs', async () => {
  const { addresses } = await serverWithTable({ ...OWN_PORTS, tls: MUTUAL });
  const flags = `--tls-ca ${dir}/ca.crt ${CERTIFICATE_FLAGS}`;
  for (const url of [addresses.http!, `hbase+rpc://${addresses.rpc}`]) {
    expect(await cellar(`put t r f:q v --server ${url} ${flags}`)).toMatchObject({ status: 0 });
    expect((await cellar(`scan t --server ${url} ${flags}`)).text).toContain('value=v');
    expect(await cellar(`config list --server ${url} ${flags}`)).toMatchObject({ status: 0 });
    expect(await cellar(`list --server ${url} ${CERTIFICATE_FLAGS}`)).toMatchObject({ status: 1 });
    expect(await cellar(`list --server ${url} --tls-ca ${dir}/ca.crt`)).toMatchObject({
      status: 1,
    });
  }
});

test.each<[string, ServerOptions, string]>([
  ['http', { ...OWN_PORTS, tls: TLS }, ''],
  ['rpc', { rpc: { port: 0 }, tls: TLS }, ''],
  ['misnamed', { port: 0, tls: { cert: CLIENT.cert, key: CLIENT.key } }, ''],
  ['mutual', { port: 0, tls: MUTUAL }, ` ${CERTIFICATE_FLAGS}`],
])(
  'commands follow a served folder and trust its certificate: %s',
  async (name, options, flags) => {
    const folder = `${dir}/${name}`;
    await using connection = await openEmbedded(folder, { env });
    await using server = await serverWithTable({ ...options, connection });
    expect(await cellar(`put t r f:q v --data ${folder}${flags}`)).toMatchObject({ status: 0 });
    expect((await cellar(`scan t --data ${folder}${flags}`)).text).toContain('value=v');
    await server.close();
    expect(existsSync(`${folder}/tmp/server.crt`)).toBe(false);
  },
);

test('the exactly-once writer commits through TLS', async () => {
  const { addresses, connection } = await serverWithTable({ port: 0, tls: MUTUAL });
  await using remote = await connect(`hbase+rpc://${addresses.rpc}`, { tls: CLIENT });
  if (remote.kind !== 'cellar') throw new Error('not a Cellar server');
  const writer = await ExactlyOnceWriter.open({
    servers: [addresses.rpc!],
    connect: () => Promise.resolve(remote.transactions),
    prefix: 'job',
    env,
  });
  await writer.write({ table: 't', put: 'r', values: { 'f:q': 'v' } });
  await writer.commit(await writer.prepareCommit(1));
  await writer.close();
  expect(await connection.table('t').count()).toBe(1);
});

test('a follower of the failover oracle forwards to its master through TLS', async () => {
  const { addresses } = await serverWithTable({ port: 0 });
  const connection = await connect(`hbase+rpc://${addresses.rpc}`);
  onTestFinished(() => connection.close());
  const options = { connection, env, table: 'tso', host: '127.0.0.1', port: 0, leaseMs: 60_000 };
  const master = await startTsoServer({ ...options, tls: MUTUAL });
  onTestFinished(() => master.close());
  const follower = await startTsoServer({ ...options, tls: MUTUAL });
  onTestFinished(() => follower.close());
  expect(follower.oracle.membership().masterUrl).toBe(master.url);
  const response = await new ApiClient({ url: follower.url, tls: CLIENT, env }).post(
    '/api/tso',
    {},
  );
  expect(response).toMatchObject({ code: 0, data: { first: expect.any(String) as string } });
});
