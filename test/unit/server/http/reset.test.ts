/** Fixtures and resets over HTTP and from the command line: what they do, and who may ask for them. */
import { expect, test } from 'vitest';
import { openEmbedded } from '../../../../src/embedded/index.ts';
import { memoryEnv } from '../../../../src/io/index.ts';
import { startServer } from '../../../../src/server/index.ts';
import type { RunningServer, ServerOptions } from '../../../../src/server/index.ts';
import { CliHarness, words } from '../../../support/cli.ts';

/** With table `t` of one row. */
async function filled(options: ServerOptions = {}): Promise<RunningServer> {
  const server = await startServer({ http: { port: 0 }, ...options });
  await server.connection.admin.createTable({ name: 't', families: ['f'] });
  await server.connection.table('t').put('r', { 'f:q': 'v' });
  return server;
}

async function post(server: RunningServer, path: string, init: RequestInit = {}): Promise<number> {
  const url = `${server.addresses.http!}/api/admin/${path}`;
  const response = await fetch(url, { method: 'POST', ...init });
  await response.text();
  return response.status;
}

const tablesOf = (server: RunningServer): Promise<string[]> => server.connection.admin.listTables();

test('resets to a fixture, also concurrently, and to an empty store', async () => {
  await using server = await filled();
  expect(await post(server, 'fixture?fixture=start')).toBe(200);
  await server.connection.table('t').put('s', { 'f:q': 'v' });
  await server.connection.admin.createTable({ name: 'u', families: ['f'] });
  const resets = [1, 2, 3].map(() => post(server, 'reset', { body: '{"fixture":"start"}' }));
  expect(await Promise.all([...resets, server.reset('start')])).toEqual([200, 200, 200, undefined]);
  expect([await tablesOf(server), await server.connection.table('t').count()]).toEqual([['t'], 1]);
  expect(await post(server, 'reset')).toBe(200);
  expect(await tablesOf(server)).toEqual([]);
});

test('a misspelt parameter, an unknown fixture or a cross-origin request destroys nothing', async () => {
  await using server = await filled();
  for (const path of ['reset?name=start', 'reset?fixture=', 'reset?fixture=none', 'fixture']) {
    expect([path, await post(server, path)]).toEqual([path, 400]);
  }
  for (const body of ['fixture=start', '{"name":"start"}', '{"fixture":null}', '[]']) {
    expect([body, await post(server, 'reset', { body })]).toEqual([body, 400]);
  }
  expect(await post(server, 'reset', { method: 'GET' })).toBe(404);
  expect(await post(server, 'reset', { headers: { origin: 'http://evil.example' } })).toBe(403);
  expect(await tablesOf(server)).toEqual(['t']);
});

test('with users, only administrators may reset', async () => {
  const tokens = [
    { token: 'plain', name: 'ann' },
    { token: 'mighty', name: 'root', admin: true },
  ];
  await using server = await filled({ http: { port: 0, api: { auth: { tokens } } } });
  const as = (token: string): RequestInit => ({ headers: { authorization: `Bearer ${token}` } });
  for (const path of ['fixture?fixture=a', 'reset']) {
    expect([await post(server, path), await post(server, path, as('plain'))]).toEqual([401, 403]);
    expect(await tablesOf(server)).toEqual(['t']);
    expect(await post(server, path, as('mighty'))).toBe(200);
  }
});

test.each([
  { api: {}, status: 403, tables: ['t'] },
  { api: { allowReset: true }, status: 200, tables: [] },
])('a store in a folder, with $api: $status', async ({ api, status, tables }) => {
  await using connection = await openEmbedded('/data', {
    env: memoryEnv(),
    logSegmentBytes: 65_536,
  });
  await using server = await filled({ connection, http: { port: 0, api } });
  expect(await post(server, 'fixture?fixture=a')).toBe(status);
  expect(await post(server, 'reset')).toBe(status);
  expect(await tablesOf(server)).toEqual(tables);
});

test('by `cellar fixture` and `cellar reset`', async () => {
  await using server = await filled();
  const run = (command: string): Promise<object> =>
    new CliHarness().run(words(`${command} --server ${server.addresses.http!}`));
  expect(await run('fixture start')).toMatchObject({ status: 0, stdout: 'Kept fixture start\n' });
  await server.connection.table('t').delete('r');
  expect(await run('reset start')).toMatchObject({ status: 0 });
  expect(await run('reset --data elsewhere')).toMatchObject({ status: 2 });
  expect(await server.connection.table('t').count()).toBe(1);
  expect(await run('reset')).toMatchObject({ status: 0, stdout: 'The store is empty\n' });
  expect(await tablesOf(server)).toEqual([]);
});
