/** HTTP clients that stall or vanish hold neither a connection nor the server's end. */
import { mkdtempSync, rmSync } from 'node:fs';
import { Socket } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, expect, onTestFinished, test, vi } from 'vitest';
import { RequestMemory } from '../../../../src/server/memory/index.ts';
import { openEmbedded } from '../../../../src/embedded/index.ts';
import { realEnv } from '../../../../src/io/index.ts';
import { HTTP_LIMITS, startServer } from '../../../../src/server/index.ts';
import type { HttpLimits, RunningServer, ServerOptions } from '../../../../src/server/index.ts';
import { HttpServer } from '../../../../src/server/http/app.ts';
import { LazyHttpServer } from '../../../../src/server/http/lazy.ts';
import { FakeConnection } from '../fake_connection.ts';
import { FrameClient } from '../rpc/frame_client.ts';

const BODY = '{"label":"a"}';
const HEAD =
  'POST /api/transaction/begin HTTP/1.1\r\nhost: localhost\r\nexpect: 100-continue\r\n' +
  `content-type: application/json\r\ncontent-length: ${BODY.length}\r\n\r\n`;
const FOLLOW = 'GET /api/changes?follow=true&heartbeat=10 HTTP/1.1\r\nhost: localhost\r\n\r\n';
const CONTINUE = 'HTTP/1.1 100 Continue\r\n\r\n';
/** Longer than a test may take. */
const NEVER_MS = 600_000;

let server: RunningServer | undefined;
afterEach(() => server?.close());

async function sent(
  text: string,
  limits: Partial<HttpLimits>,
  options: ServerOptions = {},
): Promise<FrameClient> {
  server = await startServer({ ...options, http: { port: 0, limits } });
  const client = await FrameClient.open(new URL(server.addresses.http!).host);
  client.socket.write(Buffer.from(text));
  return client;
}

/** All that comes until the connection ends. */
const rest = async (client: FrameClient): Promise<string> =>
  (await client.receive(Infinity)).toString();

test.each([
  { name: 'nothing', text: '' },
  { name: 'half of the headers', text: 'GET /health HTTP/1.1\r\n' },
  { name: 'half of the body', text: `${HEAD}{` },
])('a client that sends $name is dropped', async ({ text }) => {
  const client = await sent(text, { headersTimeoutMs: 50, requestTimeoutMs: 100 });
  expect(await rest(client)).toContain('HTTP/1.1 408');
});

test('closing lets a running request finish', async () => {
  const client = await sent(HEAD, { closeTimeoutMs: NEVER_MS });
  await client.receive(CONTINUE.length);
  const closed = server!.close();
  await expect(fetch(`${server!.addresses.http}/health`)).rejects.toThrow('fetch failed');
  client.socket.write(Buffer.from(BODY));
  expect(await rest(client)).toContain('"state":"OPEN"');
  await closed;
});

test('closing ends a request that does not finish in time', async () => {
  const client = await sent(HEAD, { closeTimeoutMs: 20 });
  await client.receive(CONTINUE.length);
  await server!.close();
  expect(await rest(client)).toBe('');
});

test('closing does not wait for a followed feed', async () => {
  const dir = mkdtempSync(path.join(tmpdir(), 'cellar-follow-'));
  const connection = await openEmbedded(dir);
  onTestFinished(async () => {
    await connection.close();
    rmSync(dir, { recursive: true });
  });
  const client = await sent(FOLLOW, { closeTimeoutMs: NEVER_MS }, { connection });
  expect((await client.receive(12)).toString()).toBe('HTTP/1.1 200');
  await server!.close();
  await rest(client);
});

test('a server whose framework is gone drops its callers, and still closes', async () => {
  using _ = vi.spyOn(HttpServer, 'start').mockRejectedValue(new Error('Cannot find module'));
  const protocol = new LazyHttpServer({
    connection: new FakeConnection(),
    env: realEnv(),
    limits: HTTP_LIMITS,
    memory: new RequestMemory(),
  });
  const socket = new Socket();
  protocol.accept(socket);
  await protocol.close();
  expect(socket.destroyed).toBe(true);
});

test('a connection that breaks while Fastify loads does not crash the server', async () => {
  const protocol = new LazyHttpServer({
    connection: new FakeConnection(),
    env: realEnv(),
    limits: HTTP_LIMITS,
    memory: new RequestMemory(),
  });
  const socket = new Socket();
  protocol.accept(socket);
  expect(() => socket.emit('error', new Error('read ECONNRESET'))).not.toThrow();
  await protocol.close();
});
