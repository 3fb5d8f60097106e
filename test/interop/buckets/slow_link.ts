/** A TCP proxy on loopback with a round trip, and a bandwidth that its connections share. */
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { onTestFinished } from 'vitest';

/** Returns the port of a proxy that runs until the end of the test. */
export async function startSlowLink(upstream: number, { roundTripMs, bytesPerSecond }) {
  const newDirection = () => {
    let freeAtMs = 0;
    return async (from, to) => {
      const later = (task: () => void) => setTimeout(task, roundTripMs / 2);
      for await (const chunk of from.iterator({ destroyOnReturn: false })) {
        freeAtMs = Math.max(freeAtMs, performance.now()) + (1000 * chunk.length) / bytesPerSecond;
        // Shorter sleeps are inexact, and would lower the bandwidth.
        if (freeAtMs - performance.now() > 10) await sleep(freeAtMs - performance.now() - 5);
        later(() => to.write(chunk));
      }
      later(() => to.end());
    };
  };
  const [up, down] = [newDirection(), newDirection()];
  const options = { allowHalfOpen: true, noDelay: true };
  const proxy = createServer(options, (client) => {
    const server = connect({ ...options, port: upstream, host: '127.0.0.1' });
    const cut = () => [client, server].forEach((socket) => socket.destroy());
    for (const socket of [client, server]) socket.on('error', cut);
    Promise.all([up(client, server), down(server, client)]).catch(cut);
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void proxy.close());
  return proxy.address().port;
}
