import { expect, test } from 'vitest';
import { ConnectionException, TimeoutException } from '../../../src/client/index.ts';
import { parseSettings } from '../../../src/client/options.ts';
import { Operation, Session, errorFor } from '../../../src/client/rpc/session.ts';
import { realEnv } from '../../../src/io/index.ts';

test('each write of a failed call gets an error that names it, in the causes too', async () => {
  const session = new Session(parseSettings({}), realEnv({ workersMax: 0 }));
  const op = new Operation(session, 'put', { timeoutMs: 0, signal: undefined });
  // The cause has the call's name in its text, by chance.
  op.judge(new ConnectionException('output is closed'), true);
  const timeout: unknown = await op.sleep(0).catch((error: unknown) => error);
  const error = errorFor('delete', op.unknown(timeout)) as Error;
  const cause = 'delete timed out after 0 ms: output is closed';
  expect(error.message).toBe(
    `delete may or may not have been applied: ${cause}. Read before repeating it`,
  );
  expect(error.cause).toBeInstanceOf(TimeoutException);
  expect(error.cause).toHaveProperty('message', cause);
});
