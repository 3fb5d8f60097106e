/**
 * Refuses writes once another store has taken the backup lease (lease.ts). They could not be backed
 * up, so the next restore would lose them. While the store is asking the target whether it still
 * has the lease, writes wait briefly for the response.
 */
import type { WriteFence } from '../../../core/engine/index.ts';
import { within } from '../../../io/index.ts';
import type { Timers } from '../../../io/index.ts';

/** The longest wait of a write for the target, so that its outage does not stop the store. */
const ANSWER_WAIT_MS = 3000;

export class Fence implements WriteFence {
  /** Whether any write has passed. */
  hasAdmitted = false;
  readonly #timers: Timers;
  readonly #refusal: () => Error;
  readonly #isOvertaken: () => boolean;
  /** The open question to the target, and the wait for it, which the first write begins. */
  #doubt: { readonly answered: Promise<void>; waited?: Promise<void> } | null = null;

  /** `isOvertaken` runs before each write. It may call `doubt`, which then holds that write too. */
  constructor(timers: Timers, isOvertaken: () => boolean, refusal: () => Error) {
    this.#timers = timers;
    this.#refusal = refusal;
    this.#isOvertaken = isOvertaken;
  }

  /** Makes writes wait for the target. Returns the function that ends this wait, and no later one. */
  doubt(): () => void {
    let answer!: () => void;
    const doubt = { answered: new Promise<void>((resolve) => (answer = resolve)) };
    this.#doubt = doubt;
    return () => {
      this.#end(doubt);
      answer();
    };
  }

  tryPass(): boolean {
    if (this.#isOvertaken() || this.#doubt !== null) return false;
    this.hasAdmitted = true;
    return true;
  }

  wait(): Promise<void> {
    const doubt = this.#doubt;
    if (doubt === null) return Promise.reject(this.#refusal());
    doubt.waited ??= within(this.#timers, ANSWER_WAIT_MS, doubt.answered, undefined).then(() =>
      this.#end(doubt),
    );
    return doubt.waited;
  }

  #end(doubt: object): void {
    if (this.#doubt === doubt) this.#doubt = null;
  }
}
