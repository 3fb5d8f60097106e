/**
 * Spares a long text the backtracker where it can. An automaton first searches for a looser
 * expression, without lookarounds, back references and atomic groups. It matches wherever the
 * original does, so a text in which it finds nothing has no match.
 */
import { IllegalArgumentException } from '../../model/index.ts';
import type { Expression, Node } from './ast.ts';
import { Automaton } from './automaton.ts';
import type { Backtracker } from './backtracker.ts';
import { EVERYTHING } from './char_set.ts';
import { compileExpression } from './compiler.ts';

/** A shorter text goes straight to the backtracker. */
export const PREFILTER_LENGTH_MIN = 4096;
/** The automaton gives up after so many steps for each character, and the backtracker decides. */
const STEPS_PER_CHARACTER = 2;

const ANY_TEXT: Node = {
  kind: 'repeat',
  item: { kind: 'set', set: EVERYTHING },
  min: 0,
  max: Infinity,
  mode: 'greedy',
};

export class Prefiltered {
  /** Steps of both matchers in the last `find`. */
  steps = 0;
  readonly #exact: Backtracker;
  readonly #expression: Expression;
  /** Undefined until a long text comes; null if the looser expression is too large. */
  #loose: Automaton | null | undefined = undefined;

  constructor(exact: Backtracker, expression: Expression) {
    this.#exact = exact;
    this.#expression = expression;
  }

  /** Returns and throws as `Backtracker#find`. */
  find(points: Uint32Array, length: number, spent: number = 0): boolean {
    this.steps = 0;
    if (length >= PREFILTER_LENGTH_MIN && this.#rulesOut(points, length)) return false;
    const found = this.#exact.find(points, length, spent);
    this.steps += this.#exact.steps;
    return found;
  }

  #rulesOut(points: Uint32Array, length: number): boolean {
    if (this.#loose === undefined) this.#loose = compileLoose(this.#expression);
    if (this.#loose === null) return false;
    const found = this.#loose.search(points, length, STEPS_PER_CHARACTER * length);
    this.steps = this.#loose.steps;
    return found === false;
  }
}

function compileLoose({ root, groupCount }: Expression): Automaton | null {
  const loose = { root: loosen(root), groupCount, needsBacktracking: false };
  try {
    return new Automaton(compileExpression(loose, ''), '');
  } catch (error) {
    if (error instanceof IllegalArgumentException) return null;
    throw error;
  }
}

function loosen(node: Node): Node {
  switch (node.kind) {
    case 'all':
    case 'one':
      return { ...node, items: node.items.map(loosen) };
    case 'repeat':
      return { ...node, item: loosen(node.item), mode: 'greedy' };
    case 'group':
    case 'atomic':
      return loosen(node.item);
    case 'look':
      return { kind: 'empty' };
    case 'back':
      return ANY_TEXT;
    default:
      return node;
  }
}
