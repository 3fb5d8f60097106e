/**
 * The states and transitions of a deterministic automaton, built as one search meets them (as in
 * RE2). A known transition costs one lookup, however many threads its state has.
 */
import { TEXT_END, TEXT_END_LINE, TEXT_START } from './ast.ts';
import { BOUNDARY_WORD, LINE_END } from './char_set.ts';
import { PLACE } from './compiler.ts';
import type { Program } from './compiler.ts';

/** Transitions and the threads of their states. This bounds the cache's memory and its cost. */
const ENTRIES_MAX = 100_000;
/** The entries that a state counts for beside its threads. */
const STATE_ENTRIES = 16;

/** `$` can hold this many characters before the end, so transitions there are not cached. */
export const UNCACHED_END = 3;

export interface State {
  /** The SET instructions that wait for the next character, in ascending order. */
  readonly threads: Int32Array;
  /** By `TransitionCache#keyAt`. */
  readonly next: Map<number, State>;
}

export class TransitionCache {
  readonly #states = new Map<string, State>();
  /** The program tests for word or line boundaries, which depend on the following character. */
  readonly #looksAhead: boolean;
  #entriesLeft: number;

  /** `length`: the characters left to search. The cache never costs much more than they do. */
  constructor({ ops, xs }: Program, length: number) {
    const atEnds = [TEXT_START, TEXT_END, TEXT_END_LINE];
    this.#looksAhead = ops.some((op, pc) => op === PLACE && !atEnds.includes(xs[pc]!));
    this.#entriesLeft = Math.min(length, ENTRIES_MAX);
  }

  get isFull(): boolean {
    return this.#entriesLeft <= 0;
  }

  /** Returns a number for everything in the text that decides the transition over `points[at]`. */
  keyAt(points: Uint32Array, at: number): number {
    const key = points[at]! << 2;
    if (!this.#looksAhead) return key;
    const next = points[at + 1]!;
    if (next === 10) return key | 1;
    if (LINE_END.has(next)) return key | 2;
    return BOUNDARY_WORD.has(next) ? key | 3 : key;
  }

  /** Returns the state of the first `count` threads, and adds it if it is new. */
  intern(list: Int32Array, count: number): State {
    const threads = list.slice(0, count).sort();
    const name = threads.join();
    let state = this.#states.get(name);
    if (state === undefined) {
      state = { threads, next: new Map() };
      this.#states.set(name, state);
      this.#entriesLeft -= STATE_ENTRIES;
    }
    this.#entriesLeft -= 1 + count;
    return state;
  }
}
