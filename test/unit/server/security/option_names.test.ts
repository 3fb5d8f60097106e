/** An unknown option of `startServer` is refused, because it could leave a guard off. */
import { expect, test } from 'vitest';
import { startServer } from '../../../../src/server/index.ts';

test.each([
  ['tsl', 'tls'],
  ['TLS', 'tls'],
  ['auht', 'auth'],
  ['allowPaths', 'allowedPaths'],
  ['allowed_paths', 'allowedPaths'],
])('%s is refused with a hint', async (key, meant) => {
  await expect(startServer({ [key]: {} })).rejects.toThrow(`did you mean '${meant}'?`);
});

test.each(['ssl', 'allowPath', 'dir', 'HOME', 'PORT'])('%s is refused', async (key) => {
  await expect(startServer({ port: 0, [key]: 1 })).rejects.toThrow(`Unknown option '${key}'`);
});

test('a key that is undefined counts as absent', async () => {
  await using server = await startServer({ port: 0, tsl: undefined });
  expect(server.addresses.rpc).toMatch(/^127/);
});
