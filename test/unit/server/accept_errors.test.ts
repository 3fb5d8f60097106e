/** A system that has no descriptors left fails to accept, again and again. */
import { Server } from 'node:net';
import { expect, test, vi } from 'vitest';
import { Listener } from '../../../src/server/net/listener.ts';

test('a listener outlives every failed accept', async () => {
  const listen = vi.spyOn(Server.prototype, 'listen');
  const listener = await Listener.start({ host: '127.0.0.1', port: 0, accept: () => undefined });
  const server = listen.mock.contexts[0] as Server;
  listen.mockRestore();
  try {
    for (let i = 0; i < 3; i++) expect(server.emit('error', new Error('accept EMFILE'))).toBe(true);
  } finally {
    await listener.close();
  }
});
