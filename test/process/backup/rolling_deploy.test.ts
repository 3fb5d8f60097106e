/** `serve` beside the store that holds its lease. */
import { once } from 'node:events';
import { expect, test, vi } from 'vitest';
import { connect, open, startServer } from '../../../src/index.ts';
import { freePort } from '../../interop/buckets/minio.ts';
import { PATIENT, scratchFolder, start } from '../../support/processes.ts';

async function startHolder() {
  const top = scratchFolder();
  const to = `${top}/backups`;
  const holder = await open(`${top}/old`, { backup: { to, restoreIfMissing: true } });
  await holder.admin.createTable({ name: 't', families: ['f'] });
  const port = await freePort();
  const flags = ['--port', `${port}`, '--json', '--backup', to, '--restore-if-missing'];
  const get = (path, init?) => fetch(`http://127.0.0.1:${port}${path}`, init);
  const untilLive = () =>
    vi.waitFor(async () => expect((await get('/live')).status).toBe(200), PATIENT);
  return { holder, port, get, untilLive, serve: () => start('serve', `${top}/new`, ...flags) };
}

test('a server passes its probe while it waits, and serves nothing else', async () => {
  const { holder, port, get, untilLive, serve } = await startHolder();
  const url = `hbase+rpc://127.0.0.1:${port}`;
  const old = await startServer({ connection: holder, port });
  await using client = await connect(url);
  await old.close();
  const server = serve();
  let isReady = false;
  const ready = server.json().then(() => (isReady = true));
  await untilLive();
  const counted = client.table('t').count();
  await expect(connect(url)).rejects.toMatchObject({ retryable: true });
  for (const reply of [await get('/health'), await get('/api/x', { method: 'PUT', body: '{' })]) {
    expect([reply.status, reply.headers.get('retry-after')]).toEqual([503, '1']);
    expect(await reply.json()).toMatchObject({ retryable: true });
  }
  await holder.table('t').put('last', { 'f:q': '1' });
  expect(isReady).toBe(false);
  await holder.close();
  await ready;
  expect([(await get('/live')).status, (await get('/health')).status]).toEqual([200, 200]);
  expect(await counted).toBe(1);
});

test('SIGTERM stops a server that answers probes', async () => {
  const { holder, untilLive, serve } = await startHolder();
  const { child } = serve();
  await untilLive();
  child.kill('SIGTERM');
  expect(await once(child, 'exit')).toEqual([0, null]);
  await holder.close();
});

test('a server waits for a holder that has its port', async () => {
  const { holder, port, serve } = await startHolder();
  const old = await startServer({ connection: holder, port });
  const server = serve();
  let log = '';
  server.child.stderr.on('data', (text) => (log += text));
  await vi.waitFor(() => expect(log).toContain('no probe is answered'), PATIENT);
  await old.close();
  await holder.close();
  expect(await server.json()).toMatchObject({ ready: true });
});
