import { expect, test } from 'vitest';
import { seeds } from '../../../support/rounds.ts';
import { runConditions } from './program.ts';

test.each(seeds(30))('conditions on rows agree with their filters, seed %i', async (seed) => {
  expect(await runConditions(seed)).toBeGreaterThan(0);
});
