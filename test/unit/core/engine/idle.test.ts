import { expect, test, vi } from 'vitest';
import { open } from '../../../../src/index.ts';
import { TestMachine } from '../../../../src/testing/index.ts';

test("the oracle's timer stops in an idle store, and starts again with each use", async () => {
  const { env } = new TestMachine();
  const ticks = [];
  vi.spyOn(env.timers, 'after').mockImplementation((ms, task) => {
    if (ms === 50) ticks.push(task);
    return { cancel: () => undefined };
  });
  await using db = await open('/data', { env });
  await db.admin.createTable({ name: 't', families: ['f'] });
  for (const use of [
    () => db.tso(),
    () => db.table('t').put('r', { 'f:q': 'v' }),
    () => db.tso(),
  ]) {
    await use();
    expect(ticks).toHaveLength(1);
    for (let i = 0; i < 3; i++) ticks.shift()?.();
    expect(ticks).toEqual([]);
  }
});
