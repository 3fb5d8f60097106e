/** A server takes the logger of `open`, which has four methods. */
import { expect, test, vi } from 'vitest';
import { startServer } from '../../../src/index.ts';

test('HTTP works, and its failures reach the logger as fields and a message', async () => {
  const logger = { debug: vi.fn(), info: vi.fn(), warn: vi.fn(), error: vi.fn() };
  await using server = await startServer({ port: 0, logger });
  expect((await fetch(`${server.addresses.http}/health`)).status).toBe(200);
  const err = new Error('broken');
  vi.spyOn(server.connection.admin, 'listTables').mockRejectedValueOnce(err);
  expect((await fetch(`${server.addresses.http}/api/tables`)).status).toBe(500);
  expect(logger.error.mock.calls).toEqual([[{ err }, 'request failed']]);
});
