/** Only `sim-mutants` tries the mutants, so the gate finds those that a change has made stale. */
import { expect, test } from 'vitest';
import { mutated, readSource } from '../../support/mutate.mjs';
import { MUTANTS } from './all_mutants.mjs';

test.each(MUTANTS)('the mutant $name changes its source file', (mutant) => {
  expect(mutated(mutant) === readSource(mutant.file)).toBe(false);
});
