/** A TCP proxy in front of a Cellar server, which can lose responses and cut connections. */
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import type { AddressInfo, Server, Socket } from 'node:net';
import { open, startServer } from '../../src/index.ts';
import { memoryEnv } from '../../src/io/index.ts';

export async function listen(server: Server): Promise<number> {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return (server.address() as AddressInfo).port;
}

/** The server advertises the proxy, so that every call goes through it. It has table `t`. */
export async function proxiedServer(
  create: (accept: (socket: Socket) => void) => Server = createServer,
) {
  // On a disk in memory, so that it has a log and a change feed.
  const store = await open('/data', { env: memoryEnv(), logSegmentBytes: 65_536 });
  const server = await startServer({ connection: store });
  await server.connection.admin.createTable({ name: 't', families: ['f'], SPLITS: ['m'] });
  const sockets = new Set<Socket>();
  const cut = () => sockets.forEach((socket) => socket.destroy());
  let onResponse: (() => void) | null = null;
  const front = create((client) => {
    const back = connect(Number(server.addresses.rpc!.split(':')[1]), '127.0.0.1');
    for (const socket of [client, back]) {
      sockets.add(socket.setNoDelay(true));
      socket
        .on('error', () => undefined)
        .on('close', () => [client, back].map((one) => one.destroy()));
    }
    client.pipe(back);
    back.on('data', (chunk) => {
      const act = onResponse;
      onResponse = null;
      if (act === null) client.write(chunk);
      else act();
    });
  });
  const port = await listen(front);
  server.advertise({ host: '127.0.0.1', port });
  return {
    url: `hbase+rpc://127.0.0.1:${port}`,
    store,
    cut,
    /** Drops the next response and calls `act` instead. */
    loseNextResponse: (act: () => void = cut) => void (onResponse = act),
    async [Symbol.asyncDispose]() {
      cut();
      front.close();
      await server.close();
      await store.close();
    },
  };
}
