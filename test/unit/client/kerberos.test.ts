/** The SASL framing of Kerberos, against a scripted server and a stand-in for the GSS library. */
import { createServer } from 'node:net';
import type { Socket } from 'node:net';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { connect } from '../../../src/client/index.ts';
import { addressOf } from '../../../src/client/options.ts';
import { readExactly, withLength } from '../../../src/client/rpc/stream.ts';
import { startServer } from '../../../src/index.ts';
import { listen, proxiedServer } from '../../support/proxy.ts';

const base64 = (text: string) => Buffer.from(text).toString('base64');

beforeAll(() => {
  const initializeClient = async (service: string) => ({
    contextComplete: false,
    async step(challenge: string) {
      this.contextComplete = challenge === base64('accepted');
      return this.contextComplete ? null : base64(`ticket for ${service}`);
    },
    unwrap: async (token: string) => token,
    wrap: async (token: string) => token,
  });
  vi.doMock('kerberos', () => ({ default: { initializeClient } }));
});
afterAll(() => vi.doUnmock('kerberos'));

/** Returns a server that negotiates SASL, offering `layers`, and then passes the socket on. */
function saslServer(layers: number, seen: string[]) {
  const negotiate = async (socket: Socket) => {
    const read = (length: number) => readExactly(socket, length, addressOf('client', 0));
    const token = async () => seen.push((await read((await read(4)).readInt32BE())).toString());
    const send = (bytes: Uint8Array) =>
      socket.write(Buffer.concat([Buffer.alloc(4), withLength(bytes)]));
    seen.push((await read(6)).toString());
    await token();
    send(Buffer.from('accepted'));
    await token();
    send(Uint8Array.of(layers, 1, 0, 0));
    await token();
    socket.unshift(Buffer.from('HBas\0P'));
  };
  return (accept: (socket: Socket) => void) =>
    createServer(
      (socket) =>
        void negotiate(socket).then(
          () => accept(socket),
          () => socket.destroy(),
        ),
    );
}

test('two GSS steps and the choice of no security layer precede the calls', async () => {
  const seen: string[] = [];
  await using proxy = await proxiedServer(saslServer(7, seen));
  await using db = await connect(proxy.url, { kerberos: { service: 'hb' }, native: true });
  expect(seen).toEqual(['HBas\0Q', 'ticket for hb@127.0.0.1', '', '\x01\0\0\0']);
  expect(await db.table('t').exists('a')).toBe(false);
});

test('a server that requires privacy, or has no Kerberos, is named as such', async () => {
  const strict = saslServer(4, [])(() => undefined);
  const url = `hbase+rpc://127.0.0.1:${await listen(strict)}`;
  await expect(connect(url, { kerberos: true })).rejects.toThrow(/hbase.rpc.protection/);
  strict.close();
  await using plain = await startServer();
  await expect(connect(`hbase+rpc://${plain.addresses.rpc}`, { kerberos: true })).rejects.toThrow(
    /has no Kerberos/,
  );
});
