// As with a setup file that fakes the timers before the library loads.
import { expect, test, vi } from 'vitest';
import scenario from './scenario.cjs';

vi.useFakeTimers();

test('timers faked before the import', async () => {
  const cellar = await import('cellardb');
  expect(await scenario.inFolder((dir) => scenario.runStore(cellar, dir))).toEqual(['a=1', 'b=2']);
});
