// The mutants that the simulators must catch.
import { INDEX_MUTANTS } from '../indexes/mutants.mjs';
import { OPERATOR_MUTANTS } from '../operator/mutants.mjs';
import { CONDITION_MUTANTS } from '../region/conditions/mutants.mjs';
import { TXN_MUTANTS } from '../two_phase/mutants.mjs';
import { MUTANTS as ENGINE_MUTANTS } from './mutants.mjs';

export const MUTANTS = [
  ...ENGINE_MUTANTS,
  ...OPERATOR_MUTANTS,
  ...INDEX_MUTANTS,
  ...CONDITION_MUTANTS,
  ...TXN_MUTANTS,
];
