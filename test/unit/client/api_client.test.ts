import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { ApiClient, NoAnswerException } from '../../../src/client/http/api_client.ts';
import { memoryEnv } from '../../../src/io/index.ts';

test('a stream whose server dies ends with NoAnswerException', async () => {
  const server = createServer((_request, response) => void response.write('first\n'));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const lines = new ApiClient({ url, env: memoryEnv() }).lines(
    '/',
    {},
    new AbortController().signal,
  );
  expect((await lines.next()).value).toBe('first');
  server.closeAllConnections();
  await expect(lines.next()).rejects.toThrow(NoAnswerException);
});
