import { expect, test } from 'vitest';
import { BinaryComparator, Comparison } from '../../../../src/base/filter/comparators.ts';
import { joinTests } from '../../../../src/base/filter/value_tests.ts';
import { seeded } from '../../../../src/io/index.ts';

/** The results of `Buffer.compare(value, operand)` for which each operator holds. */
const ORDERS = Object.entries({
  LESS: [-1],
  LESS_OR_EQUAL: [-1, 0],
  EQUAL: [0],
  NOT_EQUAL: [-1, 1],
  GREATER_OR_EQUAL: [0, 1],
  GREATER: [1],
});

const bytesUpTo = (length) => [
  Buffer.of(),
  ...(length === 0 ? [] : bytesUpTo(length - 1)).flatMap((rest) =>
    [0, 1, 0xff].map((first) => Buffer.of(first, ...rest)),
  ),
];
const OPERANDS = bytesUpTo(2);
/** They include the least value above each operand. */
const VALUES = bytesUpTo(3);

/** Returns a test, and the result that it should have for each of `VALUES`. */
function anyTest(random, depth) {
  if (depth === 0) {
    const [operator, orders] = ORDERS[random.int(ORDERS.length)];
    const operand = OPERANDS[random.int(OPERANDS.length)];
    const wanted = VALUES.map((value) => orders.includes(Buffer.compare(value, operand)));
    return { made: new Comparison(operator, new BinaryComparator(operand)), wanted };
  }
  const length = 1 + random.int(random.int(10) === 0 ? 20 : 3);
  const members = Array.from({ length }, () => anyTest(random, random.int(depth)));
  const needsOne = random.int(2) === 0;
  const wanted = VALUES.map((_, i) => members[needsOne ? 'some' : 'every']((one) => one.wanted[i]));
  const tests = members.map(({ made }) => made);
  return { made: joinTests(tests, needsOne), wanted };
}

test('joined comparisons hold for the same values as their members', () => {
  const blocks = VALUES.map((value) => Buffer.of(7, ...value, 7));
  for (let seed = 1; seed <= 1000; seed++) {
    const { made, wanted } = anyTest(seeded(seed), 3);
    const found = blocks.map((block) => made.holds(block, 1, block.length - 2));
    expect(found, `seed ${seed}`).toEqual(wanted);
  }
});
