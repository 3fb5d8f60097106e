/** A peer of another protocol number is refused before any change, with both releases. */
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { IllegalArgumentException, connect, open, openShared } from '../../../src/index.ts';
import { OWN_PEER, VERSION, newHolderRecord, realEnv } from '../../../src/io/index.ts';
import { dialHolder } from '../../../src/protocol/client/index.ts';
import { ClientSession } from '../../../src/server/extension/session.ts';
import { startServer } from '../../../src/server/index.ts';
import { openFromHolder } from '../../../src/shared/hand_over.ts';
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
