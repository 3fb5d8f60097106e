/** Seeded choices. */
import { seeded } from '../../../src/io/index.ts';

export class Choices {
  readonly #random;

  constructor(seed: number) {
    this.#random = seeded(seed);
  }

  int = (below: number) => this.#random.int(below);
  oneIn = (count: number) => this.int(count) === 0;
  pick = <const T>(...choices: T[]) => choices[this.int(choices.length)]!;
  list = <T>(max: number, make: () => T) => Array.from({ length: 1 + this.int(max) }, make);
  /** Keeps each member with a chance of one in `count`. */
  some = <const T extends object>(count: number, members: T) =>
    Object.fromEntries(Object.entries(members).filter(() => this.oneIn(count))) as Partial<T>;
}
