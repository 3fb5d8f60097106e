/** Joins several comparisons of one value into one test. */
import { NO_BYTES, compareBytes, compareRanges } from '../cell/index.ts';
import { Comparison } from './comparators.ts';

/** Finding the edges takes quadratic time. */
const EDGES_MAX = 32;

export type ValueTest = Pick<Comparison, 'holds'>;

/** Returns a test that holds if all of these do or, with `needsOne`, if any does. */
export function joinTests(tests: readonly ValueTest[], needsOne: boolean): ValueTest {
  if (tests.length === 1) return tests[0]!;
  const list = new TestList(tests, needsOne);
  const edges: Uint8Array[] = [];
  for (const test of tests) {
    const operand = test instanceof Comparison ? test.binaryOperand : null;
    if (test instanceof RangeTest) edges.push(...test.edges);
    // `justAfter` would take an empty operand for an open end.
    else if (operand !== null)
      edges.push(operand, new Uint8Array(Buffer.concat([operand], operand.length + 1)));
    else return list;
    if (edges.length > EDGES_MAX) return list;
  }
  return new RangeTest(list, edges);
}

/** Returns the only values for which the test holds; null if it is no test of equality. */
export const valuesOf = (test: ValueTest): readonly Uint8Array[] | null =>
  test instanceof Comparison ? test.values : null;

/** Returns `RangeTest#edges`; null unless the test compares bytes with a few operands. */
export function edgesOf(test: ValueTest): readonly Uint8Array[] | null {
  const ranges = test instanceof RangeTest ? test : joinTests([test, test], false);
  return ranges instanceof RangeTest ? ranges.edges : null;
}

/** Ranges of bytes. Two bounds on a signed number take up to six comparisons, but have fewer edges. */
class RangeTest implements ValueTest {
  /** In byte order: the values whose result differs from that of the values just below them. */
  readonly edges: Uint8Array[] = [];
  readonly #holdsIfEmpty: boolean;

  /** The result of `test` may change only at the `candidates`. */
  constructor(test: ValueTest, candidates: Uint8Array[]) {
    let holds = (this.#holdsIfEmpty = test.holds(NO_BYTES, 0, 0));
    for (const edge of candidates.sort(compareBytes)) {
      if (test.holds(edge, 0, edge.length) === holds) continue;
      holds = !holds;
      this.edges.push(edge);
    }
  }

  holds(buf: Uint8Array, at: number, length: number): boolean {
    const { edges } = this;
    let holds = this.#holdsIfEmpty;
    for (let i = 0; i < edges.length; i++) {
      const edge = edges[i]!;
      if (compareRanges(edge, 0, edge.length, buf, at, length) > 0) break;
      holds = !holds;
    }
    return holds;
  }
}

class TestList implements ValueTest {
  readonly #tests: readonly ValueTest[];
  readonly #needsOne: boolean;

  constructor(tests: readonly ValueTest[], needsOne: boolean) {
    this.#tests = tests;
    this.#needsOne = needsOne;
  }

  holds(buf: Uint8Array, at: number, length: number): boolean {
    const tests = this.#tests;
    const needsOne = this.#needsOne;
    for (let i = 0; i < tests.length; i++)
      if (tests[i]!.holds(buf, at, length) === needsOne) return needsOne;
    return !needsOne;
  }
}
