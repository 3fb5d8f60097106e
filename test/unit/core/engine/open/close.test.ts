/** A close that fails still releases the folder. */
import { expect, test, vi } from 'vitest';
import { simEnv } from '../../../../../src/io/index.ts';
import { createFilled, on, openOn, rowsOf, session } from '../../../../support/machine.ts';

test.each([
  ['splitter', 'stop'],
  ['files', 'close'],
  ['manifest', 'close'],
] as const)('the lock is released if %s.%s throws', async (part, method) => {
  const env = simEnv({ seed: 1 });
  await on(env, async () => {
    const db = await openOn(env);
    await createFilled(db);
    vi.spyOn(
      db.engine[part] as unknown as Record<typeof method, () => Promise<void>>,
      method,
    ).mockRejectedValue(new Error('broken'));
    await expect(db.close()).rejects.toThrow('broken');
  });
  expect(await session(env, rowsOf)).toEqual(['r=t']);
});
