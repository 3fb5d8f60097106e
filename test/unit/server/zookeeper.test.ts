/** The ZooKeeper server, byte by byte. */
import type { Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { setImmediate } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { RequestMemory } from '../../../src/server/memory/index.ts';
import { SILENT } from '../../../src/core/engine/logger.ts';
import { realEnv } from '../../../src/io/index.ts';
import { startServer } from '../../../src/server/index.ts';
import type { RunningServer } from '../../../src/server/index.ts';
import type { Cluster } from '../../../src/server/meta/index.ts';
import {
  INPUT_BYTES_MAX,
  ZooKeeperServer,
} from '../../../src/server/zookeeper/zookeeper_server.ts';
import { PACKET_BYTES_MAX } from '../../../src/server/zookeeper/zookeeper_session.ts';
import { Fields, JuteWriter, decodeServerName } from '../../../src/protocol/hbase/index.ts';
import { FrameClient } from './rpc/frame_client.ts';

let server: RunningServer;

beforeAll(async () => {
  server = await startServer({ port: 0 });
});

afterAll(() => server.close());

function connectPacket(readOnly: boolean): Uint8Array {
  const writer = new JuteWriter().int(0).long(0n).int(90_000).long(0n).buffer(Buffer.alloc(16));
  return (readOnly ? writer.bool(false) : writer).packet();
}

const request = (xid: number, type: number, path: string): Uint8Array =>
  new JuteWriter().int(xid).int(type).text(path).bool(false).packet();

async function session(readOnly = true): Promise<FrameClient> {
  const client = await FrameClient.open(server.addresses.zookeeper!);
  client.socket.write(connectPacket(readOnly));
  await client.frame();
  return client;
}

/** Message behind 0xff, id and PBUF. */
function messageOf(data: Buffer): Fields {
  expect(data[0]).toBe(0xff);
  const at = 5 + data.readInt32BE(1);
  expect(data.subarray(at, at + 4).toString()).toBe('PBUF');
  return new Fields(data.subarray(at + 4));
}

describe('sessions', () => {
  test.each([
    { readOnly: true, length: 37 },
    { readOnly: false, length: 36 },
  ])('a connect with the last byte: $readOnly', async ({ readOnly, length }) => {
    const client = await FrameClient.open(server.addresses.zookeeper!);
    client.socket.write(connectPacket(readOnly));
    const answer = await client.frame();
    expect(answer).toHaveLength(length);
    expect(answer.readInt32BE(0)).toBe(0);
    expect(answer.readInt32BE(4)).toBe(90_000);
    expect(answer.readBigInt64BE(8)).not.toBe(0n);
    expect(answer.readInt32BE(16)).toBe(16);
    client.close();
  });

  test('ping, close', async () => {
    const client = await session();
    client.socket.write(new JuteWriter().int(-2).int(11).packet());
    expect((await client.frame()).subarray(0, 4).readInt32BE()).toBe(-2);
    client.socket.write(new JuteWriter().int(3).int(-11).packet());
    expect(await client.frame()).toHaveLength(16);
    expect(await client.receive(1)).toHaveLength(0);
  });

  test('packets cut at every byte', async () => {
    const client = await FrameClient.open(server.addresses.zookeeper!);
    const bytes = Buffer.concat([connectPacket(true), request(1, 8, '/hbase/rs')]);
    for (const byte of bytes) client.socket.write(Uint8Array.of(byte));
    await client.frame();
    expect((await client.frame()).readInt32BE(0)).toBe(1);
    client.close();
  });

  test('a client that takes no answers is not read until it does', async () => {
    let answers = 0;
    const socket = new Duplex({
      read: () => undefined,
      write: (_chunk, _encoding, done) => {
        answers++;
        done();
      },
    });
    socket.cork();
    const protocol = new ZooKeeperServer({} as Cluster, realEnv(), SILENT, new RequestMemory());
    protocol.accept(Object.assign(socket, { setNoDelay: () => socket }) as unknown as Socket);
    socket.push(connectPacket(true));
    const ping = new JuteWriter().int(-2).int(11).packet();
    for (let i = 0; i < 10_000; i++) socket.push(ping);
    await setImmediate();
    expect(socket.writableLength).toBeLessThan(socket.writableHighWaterMark + 100);
    socket.uncork();
    await expect.poll(() => answers, { timeout: 30_000 }).toBe(10_001);
    await protocol.close();
  });

  test('a client inside a large packet is dropped while partial packets fill the budget', async () => {
    const protocol = new ZooKeeperServer({} as Cluster, realEnv(), SILENT, new RequestMemory());
    const large = Buffer.alloc(PACKET_BYTES_MAX);
    large.writeInt32BE(PACKET_BYTES_MAX);
    const send = async (bytes: Uint8Array): Promise<Duplex> => {
      const socket = new Duplex({ read: () => undefined });
      protocol.accept(Object.assign(socket, { setNoDelay: () => socket }) as unknown as Socket);
      socket.push(bytes);
      await setImmediate();
      return socket;
    };
    const holders = [];
    while (holders.length < INPUT_BYTES_MAX / large.length) holders.push(await send(large));
    expect((await send(large)).destroyed).toBe(true);
    expect((await send(connectPacket(true).subarray(0, 20))).destroyed).toBe(false);
    expect(holders.filter(({ destroyed }) => destroyed)).toEqual([]);
    holders[0]!.destroy();
    await setImmediate();
    expect((await send(large.subarray(0, -20))).destroyed).toBe(false);
    await protocol.close();
  });

  test('four-letter commands', async () => {
    const client = await FrameClient.open(server.addresses.zookeeper!);
    client.socket.write(Buffer.from('ruok'));
    expect((await client.receive(100)).toString()).toBe('imok');
  });

  test('a packet that is too long, or cut short within, ends the connection', async () => {
    const client = await session();
    client.socket.write(new JuteWriter().int(1).int(4).int(1000).packet());
    expect(await client.receive(1)).toHaveLength(0);
    const other = await FrameClient.open(server.addresses.zookeeper!);
    other.socket.write(Buffer.from('00ffffff00000000', 'hex'));
    expect(await other.receive(1)).toHaveLength(0);
  });
});

describe('znodes', () => {
  async function getData(path: string): Promise<Buffer> {
    const client = await session();
    client.socket.write(request(1, 4, path));
    const reply = await client.frame();
    client.close();
    expect(reply.readInt32BE(12)).toBe(0);
    const length = reply.readInt32BE(16);
    expect(reply).toHaveLength(20 + length + 68);
    return reply.subarray(20, 20 + length);
  }

  test('master and meta-region-server name this server', async () => {
    const active = decodeServerName(messageOf(await getData('/hbase/master')).message(1)!);
    expect(`${active.host}:${active.port}`).toBe(server.addresses.rpc);
    const meta = messageOf(await getData('/hbase/meta-region-server'));
    const { startCode, ...address } = decodeServerName(meta.message(1)!);
    expect(active).toMatchObject(address);
    expect(active.startCode).not.toBe(startCode);
    expect(meta.int(3, 0)).toBe(3);
  });

  test('hbaseid', async () => {
    expect(messageOf(await getData('/hbase/hbaseid')).text(1)).toMatch(/^[0-9a-f-]{36}$/);
  });

  test('children in both forms, exists, and what is not there', async () => {
    await server.connection.admin.createTable({ name: 't', families: ['f'] });
    const client = await session();
    client.socket.write(request(1, 8, '/hbase'));
    const plain = await client.frame();
    expect(plain.toString('latin1')).toContain('meta-region-server');
    client.socket.write(request(2, 12, '/hbase'));
    expect(await client.frame()).toHaveLength(plain.length + 68);
    client.socket.write(request(3, 3, '/hbase/table/t'));
    expect(await client.frame()).toHaveLength(16 + 68);
    client.socket.write(request(4, 4, '/hbase/table/missing'));
    expect((await client.frame()).readInt32BE(12)).toBe(-101);
    client.socket.write(request(5, 1, '/hbase/new'));
    expect((await client.frame()).readInt32BE(12)).toBe(-119);
    client.close();
  });

  test("a session's refused writes give one warning that names Cellar", async () => {
    const warnings = [];
    const logger = { ...SILENT, warn: (_, text) => warnings.push(text) };
    await using own = await startServer({ port: 0, logger });
    const client = await FrameClient.open(own.addresses.zookeeper!);
    client.socket.write(connectPacket(false));
    await client.frame();
    for (const xid of [1, 2]) {
      client.socket.write(request(xid, 1, '/locks'));
      await client.frame();
    }
    client.close();
    expect(warnings).toEqual([expect.stringMatching(/is Cellar's.*needs a real ZooKeeper/)]);
  });
});

describe('response bodies, as ZooKeeper 3.8 sends them', () => {
  const start = (type: number): JuteWriter => new JuteWriter().int(1).int(type);
  const body = (): JuteWriter => new JuteWriter();
  test.each([
    ['addWatch', start(106).text('/hbase').int(0), body().int(0)],
    ['removeWatches', start(18).text('/hbase').int(3), body()],
    ['sasl', start(102).buffer(new Uint8Array(0)), body().buffer(null)],
    ['getEphemerals', start(103).text('/'), body().int(0)],
    ['getAllChildrenNumber', start(104).text('/hbase/rs'), body().int(1)],
    [
      'multiRead',
      start(22).int(4).bool(false).int(-1).text('/none').bool(false).int(-1).bool(true).int(-1),
      body().int(-1).bool(false).int(-101).int(-101).int(-1).bool(true).int(-1),
    ],
  ])('%s', async (_name, asked, expected) => {
    const client = await session();
    client.socket.write(asked.packet());
    const reply = await client.frame();
    client.close();
    expect(reply.readInt32BE(12)).toBe(0);
    expect(reply.subarray(16)).toEqual(expected.finish());
  });

  test('getACL', async () => {
    const client = await session();
    client.socket.write(start(6).text('/hbase/master').packet());
    const reply = await client.frame();
    client.close();
    expect(reply.subarray(16, -68)).toEqual(
      body().int(1).int(31).text('world').text('anyone').finish(),
    );
  });
});

describe('a chosen znode parent', () => {
  test('has the znodes, and can be reached from the root', async () => {
    await using own = await startServer({ port: 0, znodeParent: '/apps/secure' });
    const client = await FrameClient.open(own.addresses.zookeeper!);
    client.socket.write(connectPacket(true));
    await client.frame();
    const children = async (path: string): Promise<string[] | number> => {
      client.socket.write(request(1, 8, path));
      const reply = await client.frame();
      return reply.readInt32BE(12) || (reply.toString('latin1', 16).match(/[a-z-]+/g) ?? []);
    };
    expect(await children('/')).toEqual(['apps', 'zookeeper']);
    expect(await children('/apps')).toEqual(['secure']);
    expect(await children('/apps/secure/namespace')).toEqual(['default', 'hbase']);
    for (const path of ['/hbase', '/app', '/apps/secure2']) expect(await children(path)).toBe(-101);
    client.close();
  });

  test.each(['', '/', 'hbase', '/hbase/', '/a//b', '/a/..'])(
    '%j is refused',
    async (znodeParent) => {
      await expect(startServer({ port: 0, znodeParent })).rejects.toThrow('znode parent');
    },
  );
});
