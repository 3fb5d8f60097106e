/** A peer of another protocol number is refused before any change, with both releases. */
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { IllegalArgumentException, connect, open, openShared } from '../../../src/index.ts';
import { OWN_PEER, VERSION, newHolderRecord, realEnv } from '../../../src/io/index.ts';
import { dialHolder } from '../../../src/client/index.ts';
import { ClientSession } from '../../../src/server/cellar/session.ts';
import { startServer } from '../../../src/server/index.ts';
import { openFromHolder } from '../../../src/multiprocess/hand_over.ts';
import { scratchFolder } from '../../support/processes.ts';
import { proxiedServer } from '../../support/proxy.ts';
import { cellar } from '../../support/security.ts';

const VALUES = { 'f:q': 'v' };
const LATER = { protocol: OWN_PEER.protocol + 1, release: '99.0.0' };
const hello = Reflect.get(ClientSession.prototype, 'hello');

const textOf = (release: string) =>
  new RegExp(`runs Cellar ${release} and .* runs ${VERSION}, .*restart the older one`);
const refusalOf = (release: string) => ({
  code: 'UnsupportedOperationException',
  message: expect.stringMatching(textOf(release)),
});

function changeRecord(file: string, peer: object) {
  const { protocol, release, ...record } = JSON.parse(readFileSync(file, 'utf8'));
  expect({ protocol, release }).toEqual(OWN_PEER);
  writeFileSync(file, JSON.stringify({ ...record, ...peer }));
}

describe.each([
  { peer: LATER, release: LATER.release },
  { peer: {}, release: '0.9.0 or earlier' },
])('release $release', ({ peer, release }) => {
  const answerAsPeer = () =>
    vi.spyOn(ClientSession.prototype, 'hello').mockImplementation(() => {
      if (peer === LATER) return LATER;
      throw new IllegalArgumentException("the method 'hello' is unknown");
    });

  test('is refused as a server, also after a restart, but not by an HBase client', async () => {
    await using proxy = await proxiedServer();
    await using db = await connect(proxy.url);
    await db.admin.createTable({ name: 'p', families: ['f'] });
    {
      using _ = answerAsPeer();
      await expect(connect(proxy.url)).rejects.toMatchObject(refusalOf(release));
      proxy.cut();
      await expect(db.table('p').get('r')).rejects.toMatchObject(refusalOf(release));
      await expect(db.table('p').put('r', VALUES)).rejects.toMatchObject(refusalOf(release));
      await using native = await connect(proxy.url, { native: true });
      expect(await native.table('p').count()).toBe(0);
    }
    await db.table('p').put('r', VALUES);
    expect(await proxy.store.table('p').count()).toBe(1);
  });

  test('leaves the outcome of a sent write unknown if it takes over', async () => {
    await using proxy = await proxiedServer();
    await using db = await connect(proxy.url, { retryWrites: true });
    await db.admin.createTable({ name: 'p', families: ['f'] });
    using _ = answerAsPeer();
    proxy.loseNextResponse();
    await expect(db.table('p').increment('r', { 'f:n': 1 })).rejects.toMatchObject({
      code: 'OutcomeUnknownException',
      cause: refusalOf(release),
    });
    expect((await proxy.store.table('p').get('r')).value('f:n').at(-1)).toBe(1);
  });

  test('is refused as a holder, by callers, commands and a server', async () => {
    const folder = scratchFolder();
    await using holder = await openShared(folder);
    changeRecord(`${folder}/tmp/holder.json`, peer);
    await expect(openShared(folder)).rejects.toMatchObject(refusalOf(release));
    expect((await cellar(`create t f --data ${folder}`)).text).toMatch(textOf(release));
    const { signal } = new AbortController();
    const serving = openFromHolder(folder, () => open(folder), realEnv(), signal, vi.fn());
    await expect(serving).rejects.toMatchObject(refusalOf(release));
    expect([holder.isHolder, await holder.admin.listTables()]).toEqual([true, []]);
  });

  test('is refused as a program that answers commands', async () => {
    const folder = scratchFolder();
    await using _ = await open(folder);
    expect((await cellar(`list --data ${folder}`)).status).toBe(0);
    changeRecord(`${folder}/tmp/program.json`, peer);
    expect((await cellar(`list --data ${folder}`)).text).toMatch(textOf(release));
  });

  test('is no obstacle once it is killed, although its record stays', async () => {
    const record = { ...newHolderRecord('id'), protocol: undefined, ...peer };
    expect(await dialHolder(record, 'rpc', new AbortController().signal)).toBeNull();
  });

  test('is refused at an HTTP address, after one request', async () => {
    const paths: unknown[] = [];
    const server = createServer((request, response) => {
      paths.push(request.url);
      response.end(JSON.stringify({ status: 'ok', readPoint: '1', ...peer }));
    }).listen(0, '127.0.0.1');
    onTestFinished(() => void server.close());
    await once(server, 'listening');
    const ran = await cellar(`create t f --server http://127.0.0.1:${server.address().port}`);
    expect([ran.text, paths]).toEqual([expect.stringMatching(textOf(release)), ['/health']]);
  });
});

describe('a server', () => {
  test('refuses a client of another number, or of none', async () => {
    await using proxy = await proxiedServer();
    using spy = vi.spyOn(ClientSession.prototype, 'hello');
    spy.mockImplementation(function (_, durability) {
      return hello.call(this, LATER, durability);
    });
    await expect(connect(proxy.url)).rejects.toMatchObject(refusalOf(LATER.release));
    spy.mockReturnValue(OWN_PEER);
    await expect(connect(proxy.url)).rejects.toMatchObject(refusalOf('0.9.0 or earlier'));
  });

  test('refuses the task of a command of another number, and runs one that names no client', async () => {
    await using server = await startServer({ port: 0 });
    await server.connection.admin.createTable({ name: 't', families: ['f'] });
    const run = async (client?: object) => {
      const body = JSON.stringify({ task: 'read', table: 't', count: {}, client });
      const url = `${server.addresses.http}/api/admin/tasks`;
      return (await fetch(url, { method: 'POST', body })).text();
    };
    expect(await run(LATER)).toMatch(textOf(LATER.release));
    for (const client of [undefined, OWN_PEER]) expect(await run(client)).toContain('{"result":');
  });
});
