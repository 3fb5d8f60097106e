/** Sockets past Node's streams, and as streams where their handle is not known: the same bytes in the same order. */
import { once } from 'node:events';
import { Socket, connect } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { describe, expect, onTestFinished, test } from 'vitest';
import { Listener } from '../../../../src/server/net/listener.ts';
import { DirectSocket, READ_SIZE } from '../../../../src/server/rpc/direct_socket.ts';
import { FrameOutput } from '../../../../src/server/rpc/frame_output.ts';

class OtherSocket extends Socket {}

describe.each([true, false])('with a known handle: %s', (isKnown) => {
  /** The accepted socket has read the client's first word, as on a shared port. */
  async function pair(): Promise<{ client: Socket; direct: DirectSocket; heard: Buffer[] }> {
    const { promise: coming, resolve: accept } = Promise.withResolvers<Socket>();
    const listener = await Listener.start({ host: '127.0.0.1', port: 0, accept });
    onTestFinished(() => listener.close());
    const client = connect(listener.port, listener.host);
    onTestFinished(() => void client.destroy());
    client.write('early');
    const accepted = await coming;
    await once(accepted, 'readable');
    if (!isKnown) Object.setPrototypeOf(accepted, OtherSocket.prototype);
    const heard: Buffer[] = [];
    const direct = new DirectSocket(accepted, new Uint8Array(READ_SIZE), (bytes, length) => {
      heard.push(Buffer.from(bytes.subarray(0, length)));
    });
    expect(direct.socket !== accepted).toBe(isKnown && process.platform !== 'win32');
    direct.start();
    return { client, direct, heard };
  }

  test('what was read before comes first, and the end is seen', async () => {
    const { client, direct, heard } = await pair();
    const later = 'later'.repeat(100_000);
    client.end(later);
    await once(direct.socket, 'close');
    expect(Buffer.concat(heard).toString()).toBe(`early${later}`);
  });

  test('responses keep their order when the kernel takes part of a write, or none', async () => {
    const { client, direct } = await pair();
    const output = new FrameOutput(direct);
    const sent: Buffer[] = [];
    while (output.pendingBytes < 1 << 20) {
      sent.push(Buffer.alloc(sent.length % 100 === 99 ? 20_000 : 7001, `${sent.length} `));
      output.raw(sent.at(-1)!);
      output.flush();
    }
    direct.socket.end();
    expect((await buffer(client)).equals(Buffer.concat(sent))).toBe(true);
  });

  test('nothing is written to the descriptor of a socket that has ended', async () => {
    const { direct } = await pair();
    await once(direct.socket.destroy(), 'close');
    // It gets the number that has become free.
    await pair();
    expect(direct.writeNow(Buffer.from('lost'), 0, 4)).toBe(0);
  });
});
