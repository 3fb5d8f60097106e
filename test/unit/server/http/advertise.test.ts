/** What clients are told can be set while the server runs, over HTTP. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { ApiClient } from '../../../../src/client/http/index.ts';
import { realEnv } from '../../../../src/io/index.ts';
import { advertiseAt, parseHostPort, startServer } from '../../../../src/server/index.ts';
import type { RunningServer } from '../../../../src/server/index.ts';
import { decodeServerName } from '../../../../src/protocol/hbase/index.ts';
import { FrameClient } from '../rpc/frame_client.ts';

let server: RunningServer;
beforeAll(async () => {
  server = await startServer({ port: 0, advertise: { host: 'first.example', port: 1 } });
});
afterAll(() => server.close());

const clientOf = ({ addresses }: RunningServer, credentials = {}): ApiClient =>
  new ApiClient({ url: addresses.http!, credentials, env: realEnv() });

async function told(): Promise<string> {
  const registry = await FrameClient.connect(server.addresses.rpc!, {
    service: 'ClientMetaService',
  });
  const { host, port } = decodeServerName((await registry.fields('GetActiveMaster')).message(1)!);
  registry.close();
  return `${host}:${port}`;
}

test('the advertised address can be set at the start, changed and removed', async () => {
  const http = server.addresses.http!;
  expect(await told()).toBe('first.example:1');
  await advertiseAt(clientOf(server), 'localhost:32768');
  expect(await told()).toBe('localhost:32768');
  expect(await (await fetch(`${http}/advertise`)).json()).toEqual({ address: 'localhost:32768' });
  await advertiseAt(clientOf(server), null);
  expect(await told()).toBe(server.addresses.rpc);
});

test('a malformed address is refused by the client and by the server', async () => {
  await expect(advertiseAt(clientOf(server), 'localhost')).rejects.toThrow(/host:port/);
  const response = await fetch(`${server.addresses.http}/advertise`, {
    method: 'PUT',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ address: 'no port' }),
  });
  expect(response.status).toBe(400);
});

test('where users are configured, administrators alone set it', async () => {
  const tokens = [
    { token: 'plain', name: 'ann' },
    { token: 'mighty', name: 'root', admin: true },
  ];
  await using guarded = await startServer({ port: 0, http: { api: { auth: { tokens } } } });
  const set = (credentials: object): Promise<void> =>
    advertiseAt(clientOf(guarded, credentials), 'a:1');
  await expect(set({})).rejects.toMatchObject({ status: 401 });
  await expect(set({ token: 'plain' })).rejects.toMatchObject({ status: 403 });
  expect(await clientOf(guarded).get('/advertise')).toEqual({ address: null });
  await set({ token: 'mighty' });
  expect(await clientOf(guarded).get('/advertise')).toEqual({ address: 'a:1' });
});

test.each([
  { text: 'localhost:1', want: { host: 'localhost', port: 1 } },
  { text: '[::1]:16020', want: { host: '::1', port: 16020 } },
  { text: 'a.b-c:65535', want: { host: 'a.b-c', port: 65535 } },
  { text: 'a:65536', want: null },
  { text: `${'a'.repeat(254)}:1`, want: null },
  { text: 'a:0', want: null },
  { text: ':1', want: null },
  { text: 'a', want: null },
  { text: 'a b:1', want: null },
])('$text', ({ text, want }) => {
  expect(parseHostPort(text)).toEqual(want);
});

test('an unreachable server is reported', async () => {
  const gone = await startServer({ port: 0 });
  const client = clientOf(gone);
  await gone.close();
  await expect(client.post('/api/admin/reset', {})).rejects.toThrow(/no server listens there/);
});
