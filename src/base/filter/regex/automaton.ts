/**
 * Finds matches in time linear in the text. All paths through the program are followed at once, and
 * each instruction is visited at most once a character (Thompson's construction, Pike's lists).
 * A long search caches its transitions, and then takes one step for most characters.
 */
import { DONE, JUMP, PLACE, SET, SPLIT } from './compiler.ts';
import type { Program } from './compiler.ts';
import { givenUp, stepsAllowed } from './limits.ts';
import { isAtPlace } from './places.ts';
import { TransitionCache, UNCACHED_END } from './transition_cache.ts';

/** A cache pays after so many threads have been advanced, if so many characters are left. */
const CACHE_AFTER_THREADS = 512;
const CACHE_CHARACTERS_MIN = 1024;
const MATCHED = -1;

export class Automaton {
  /** Instructions visited by the last `find`. */
  steps = 0;
  readonly #program: Program;
  readonly #pattern: string;
  /** SET instructions that wait for the next character. */
  #threads: Int32Array;
  #count = 0;
  #nextThreads: Int32Array;
  readonly #stack: Int32Array;
  /** The character before which the instruction was last visited. */
  readonly #seenAt: Int32Array;

  constructor(program: Program, pattern: string) {
    this.#pattern = pattern;
    this.#program = program;
    const { length } = program.ops;
    this.#threads = new Int32Array(length);
    this.#nextThreads = new Int32Array(length);
    this.#stack = new Int32Array(length + 1);
    this.#seenAt = new Int32Array(length);
  }

  /** Returns whether the expression matches anywhere. Throws DoNotRetryIOException at the limit. */
  find(points: Uint32Array, length: number, spent: number = 0): boolean {
    const stepsMax = stepsAllowed(length, spent);
    const found = this.search(points, length, stepsMax);
    if (found === null) throw givenUp(this.#pattern, `${stepsMax} steps`);
    return found;
  }

  /** Returns whether the expression matches anywhere, or null after more than `stepsMax` steps. */
  search(points: Uint32Array, length: number, stepsMax: number): boolean | null {
    const { isAnchored, firstSet } = this.#program;
    let threadsUntilCache = CACHE_AFTER_THREADS;
    this.#seenAt.fill(-1);
    this.#count = 0;
    this.steps = this.#seenAt.length >>> 4;
    for (let at = 0; at <= length; at++) {
      if (this.#count === 0) {
        if (isAnchored && at > 0) return false;
        if (firstSet !== null) {
          const from = at;
          while (at < length && !firstSet.has(points[at]!)) at++;
          this.steps += at - from;
          if (at === length) return false;
        }
      }
      if (!(isAnchored && at > 0) && this.#follow(0, points, length, at)) return true;
      if (at === length) return false;
      threadsUntilCache -= this.#count;
      if (threadsUntilCache < 0 && length - at >= CACHE_CHARACTERS_MIN) {
        threadsUntilCache = 2 ** 30 - 1;
        at = this.#runCached(points, length, at);
        if (at === MATCHED) return true;
      }
      if (this.#advance(points, length, at)) return true;
      if (this.steps > stepsMax) return null;
    }
    return false;
  }

  /** Moves all threads over the character at `at`. Returns true if one of them matches. */
  #advance(points: Uint32Array, length: number, at: number): boolean {
    const { xs, sets } = this.#program;
    const threads = this.#threads;
    const count = this.#count;
    this.#threads = this.#nextThreads;
    this.#nextThreads = threads;
    this.#count = 0;
    const point = points[at]!;
    for (let i = 0; i < count; i++) {
      const pc = threads[i]!;
      if (!sets[xs[pc]!]!.has(point)) continue;
      if (this.#follow(pc + 1, points, length, at + 1)) return true;
    }
    this.steps += count;
    return false;
  }

  /**
   * Continues the search from `from` until the cache is full or the text nearly ends. Returns
   * MATCHED, or the position that it reached, whose threads are then the current ones.
   */
  #runCached(points: Uint32Array, length: number, from: number): number {
    const { isAnchored } = this.#program;
    const cache = new TransitionCache(this.#program, length - from);
    let state = cache.intern(this.#threads, this.#count);
    let at = from;
    for (; at < length - UNCACHED_END; at++) {
      const key = cache.keyAt(points, at);
      const known = state.next.get(key);
      if (known !== undefined) {
        state = known;
        this.steps++;
        continue;
      }
      if (cache.isFull || (isAnchored && state.threads.length === 0)) break;
      this.#setThreads(state.threads);
      if (this.#advance(points, length, at)) return MATCHED;
      if (!isAnchored && this.#follow(0, points, length, at + 1)) return MATCHED;
      const next = cache.intern(this.#threads, this.#count);
      state.next.set(key, next);
      state = next;
    }
    this.#setThreads(state.threads);
    return at;
  }

  #setThreads(threads: Int32Array): void {
    this.#threads.set(threads);
    this.#count = threads.length;
  }

  /** Goes on from `pc` as far as no character is taken; true when the end of the program is reached. */
  #follow(from: number, points: Uint32Array, length: number, at: number): boolean {
    const { ops, xs, ys } = this.#program;
    const seenAt = this.#seenAt;
    const stack = this.#stack;
    let depth = 0;
    if (seenAt[from] === at) return false;
    seenAt[from] = at;
    stack[depth++] = from;
    while (depth > 0) {
      const pc = stack[--depth]!;
      this.steps++;
      let next = pc + 1;
      switch (ops[pc]) {
        case SET:
          this.#threads[this.#count++] = pc;
          continue;
        case DONE:
          return true;
        case PLACE:
          if (!isAtPlace(xs[pc]!, ys[pc] === 1, points, length, at)) continue;
          break;
        case JUMP:
          next = xs[pc]!;
          break;
        case SPLIT: {
          const other = ys[pc]!;
          if (seenAt[other] !== at) {
            seenAt[other] = at;
            stack[depth++] = other;
          }
          next = xs[pc]!;
          break;
        }
        default: // SAVE and PROGRESS: nobody asks for groups, and no instruction is visited twice.
          break;
      }
      if (seenAt[next] !== at) {
        seenAt[next] = at;
        stack[depth++] = next;
      }
    }
    return false;
  }
}
