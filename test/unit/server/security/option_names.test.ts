/** A misspelt option of `startServer` is refused; a program's own keys are ignored. */
import { expect, test } from 'vitest';
import { startServer } from '../../../../src/server/index.ts';
import { expectMistakes } from '../../../support/mistakes.ts';

test.each([
  ['tsl', 'tls'],
  ['TLS', 'tls'],
  ['ssl', 'tls'],
  ['auht', 'auth'],
  ['allowPaths', 'allowedPaths'],
  ['allowPath', 'allowedPaths'],
  ['allowed_paths', 'allowedPaths'],
])('%s is refused', async (key, meant) => {
  await expect(startServer({ [key]: {} })).rejects.toThrow(`did you mean '${meant}'?`);
});

test('other keys are ignored', async () => {
  expectMistakes('CELLAR_BAD_OPTION');
  const options = { port: 0, path: 'a', ttl: 1, root: 'b', test: true, name: 'c', tsl: undefined };
  await using server = await startServer(options);
  expect(server.addresses.rpc).toMatch(/^127/);
});
