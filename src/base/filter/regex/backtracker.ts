/**
 * A backtracking matcher, for expressions with lookarounds, back references or atomic groups, which
 * no automaton matches in linear time. Its steps and its stack are bounded.
 */
import { casesOf } from './char_set.ts';
import {
  ATOMIC,
  BACK,
  BACK_ANY_CASE,
  BACK_UNICODE_CASE,
  JUMP,
  LOOK,
  LOOK_BEHIND,
  LOOK_NEGATIVE,
  PLACE,
  PROGRESS,
  SAVE,
  SET,
  SPLIT,
} from './compiler.ts';
import type { Program } from './compiler.ts';
import { REGEX_STACK_MAX, givenUp, stepsAllowed } from './limits.ts';
import { isAtPlace } from './places.ts';

/** Steps of one text at least, and for each of its characters. */
const STEPS_MAX = 500_000;
const STEPS_PER_CHARACTER_MAX = 64;

/** Numbers in a new stack, and in the largest one that is kept between searches. */
const STACK_MIN = 64;
const STACK_KEPT = 16_384;

const NO_MATCH = -1;
/** The end of a part may be anywhere. */
const ANYWHERE = -1;

export class Backtracker {
  /** Instructions run by the last `find`. */
  steps = 0;
  readonly #program: Program;
  readonly #pattern: string;
  readonly #slots: Int32Array;
  #stepsMax = 0;
  #points: Uint32Array = new Uint32Array(0);
  #length = 0;
  /** Two numbers an entry: instruction and position of a choice, or `~slot` and its old value. */
  #stack: Int32Array = new Int32Array(STACK_MIN);
  #depth = 0;

  constructor(program: Program, pattern: string) {
    this.#program = program;
    this.#pattern = pattern;
    this.#slots = new Int32Array(program.slotCount);
  }

  /** Returns whether the expression matches anywhere. Throws DoNotRetryIOException at a limit. */
  find(points: Uint32Array, length: number, spent: number = 0): boolean {
    this.#points = points;
    this.#length = length;
    this.steps = 0;
    const own = Math.max(STEPS_MAX, length * STEPS_PER_CHARACTER_MAX);
    this.#stepsMax = Math.min(own, stepsAllowed(length, spent));
    const last = this.#program.isAnchored ? 0 : length;
    const { firstSet } = this.#program;
    // An attempt that fails restores every slot, so one fill serves all starts.
    this.#slots.fill(-1);
    this.#depth = 0;
    try {
      for (let at = 0; at <= last; at++) {
        if (firstSet !== null && (at === length || !firstSet.has(points[at]!))) continue;
        if (this.#run(0, at, ANYWHERE) !== NO_MATCH) return true;
      }
      return false;
    } finally {
      if (this.#stack.length > STACK_KEPT) this.#stack = new Int32Array(STACK_MIN);
    }
  }

  /** Where the part of the program that begins at `from` ends its first match, at `end` if that is given. */
  #run(from: number, startAt: number, end: number): number {
    const { ops, xs, ys, sets } = this.#program;
    const points = this.#points;
    const length = this.#length;
    const slots = this.#slots;
    const base = this.#depth;
    let pc = from;
    let at = startAt;
    for (;;) {
      if (++this.steps > this.#stepsMax) throw givenUp(this.#pattern, `${this.#stepsMax} steps`);
      let holds = true;
      const x = xs[pc]!;
      switch (ops[pc]) {
        case SET:
          holds = at < length && sets[x]!.has(points[at]!);
          at++;
          pc++;
          break;
        case PLACE:
          holds = isAtPlace(x, ys[pc] === 1, points, length, at);
          pc++;
          break;
        case SPLIT:
          // A first choice that fails at its first character needs no entry on the stack.
          if (ops[x] === SET && !(at < length && sets[xs[x]!]!.has(points[at]!))) {
            pc = ys[pc]!;
            break;
          }
          this.#push(ys[pc]!, at);
          pc = x;
          break;
        case JUMP:
          pc = x;
          break;
        case SAVE:
          this.#push(~x, slots[x]!);
          slots[x] = at;
          pc++;
          break;
        case PROGRESS:
          holds = slots[x] !== at;
          pc++;
          break;
        case LOOK:
          holds = this.#looks(pc, at);
          pc = x;
          break;
        case ATOMIC:
          at = this.#run(pc + 1, at, ANYWHERE);
          holds = at !== NO_MATCH;
          pc = x;
          break;
        case BACK:
          at = this.#back(x, ys[pc]!, at);
          holds = at !== NO_MATCH;
          pc++;
          break;
        default: // DONE
          holds = end === ANYWHERE || at === end;
          if (!holds) break;
          this.#commit(base);
          return at;
      }
      if (holds) continue;
      if (!this.#backtrack(base)) return NO_MATCH;
      pc = this.#stack[this.#depth]!;
      at = this.#stack[this.#depth + 1]!;
    }
  }

  #push(tag: number, value: number): void {
    const depth = this.#depth;
    if (depth === this.#stack.length) this.#grow();
    const stack = this.#stack;
    stack[depth] = tag;
    stack[depth + 1] = value;
    this.#depth = depth + 2;
  }

  #grow(): void {
    if (this.#depth >= 2 * REGEX_STACK_MAX) {
      throw givenUp(this.#pattern, `${REGEX_STACK_MAX} open choices`);
    }
    const grown = new Int32Array(Math.min(4 * this.#depth, 2 * REGEX_STACK_MAX));
    grown.set(this.#stack);
    this.#stack = grown;
  }

  /**
   * Restores slots down to the last choice and pops that, so that it lies just above the stack.
   * Returns false if there is none above `base`.
   */
  #backtrack(base: number): boolean {
    const stack = this.#stack;
    while (this.#depth > base) {
      this.#depth -= 2;
      const tag = stack[this.#depth]!;
      if (tag >= 0) return true;
      this.#slots[~tag] = stack[this.#depth + 1]!;
    }
    return false;
  }

  /** Forgets the choices above `base`, not how to restore the slots. */
  #commit(base: number): void {
    const stack = this.#stack;
    let to = base;
    for (let i = base; i < this.#depth; i += 2) {
      if (stack[i]! >= 0) continue;
      stack[to++] = stack[i]!;
      stack[to++] = stack[i + 1]!;
    }
    this.steps += (this.#depth - base) >>> 4;
    this.#depth = to;
  }

  #looks(pc: number, at: number): boolean {
    const kind = this.#program.ys[pc]!;
    const base = this.#depth;
    const found = (kind & LOOK_BEHIND) === 0 ? this.#ahead(pc, at) : this.#behind(pc, at);
    const isNegative = (kind & LOOK_NEGATIVE) !== 0;
    // What a negative look has noted is undone.
    if (isNegative) while (this.#backtrack(base));
    return found !== isNegative;
  }

  #ahead(pc: number, at: number): boolean {
    return this.#run(pc + 1, at, ANYWHERE) !== NO_MATCH;
  }

  #behind(pc: number, at: number): boolean {
    const width = this.#program.lookWidths.get(pc) ?? Infinity;
    const first = Math.max(0, at - width);
    for (let from = at; from >= first; from--) {
      if (this.#run(pc + 1, from, at) !== NO_MATCH) return true;
    }
    return false;
  }

  /** Where the text of the group ends if it stands here too. A group that took nothing matches nowhere. */
  #back(group: number, kind: number, at: number): number {
    const from = this.#slots[group * 2] ?? -1;
    const to = this.#slots[group * 2 + 1] ?? -1;
    if (group * 2 + 1 >= this.#slots.length || from < 0 || to < from) return NO_MATCH;
    const count = to - from;
    this.steps += count;
    if (at + count > this.#length) return NO_MATCH;
    for (let i = 0; i < count; i++) {
      if (!isSame(this.#points[from + i]!, this.#points[at + i]!, kind)) return NO_MATCH;
    }
    return at + count;
  }
}

function isSame(a: number, b: number, kind: number): boolean {
  if (a === b) return true;
  if ((kind & BACK_ANY_CASE) === 0) return false;
  return casesOf(a, (kind & BACK_UNICODE_CASE) !== 0).includes(b);
}
