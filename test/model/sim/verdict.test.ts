import { expect, test } from 'vitest';
import { failedCheck } from './verdict.mjs';

const failed = (seed, error) => `FAILED seed ${seed} step 3 (of 9 so far)\n${error}\n    at run\n`;

test('a mutant is caught only by a failed check of the simulator', () => {
  const crashes = [
    'SyntaxError: Unexpected token\n',
    failed(1, 'ReferenceError: x is not defined'),
    failed(2, 'SimFailure: failed without a fault: TypeError: x is not iterable'),
    failed(3, 'OperatorFailure: /a cannot be read: x is not defined'),
    failed(4, 'InvariantError: a block is released once'),
    'hangs\n',
  ].join('');
  expect(failedCheck(crashes)).toBeNull();
  for (const check of ['SimFailure: lost, though promised', 'OperatorFailure: a row is gone']) {
    expect(failedCheck(crashes + failed(5, check))).toBe(`seed 5 after 9 operations: ${check}`);
  }
});
