/**
 * The rests of a task that a program runs for a command. The task's I/O would keep the program alive
 * after its own work, and so keep its next run from starting. All the task's parallel steps therefore
 * rest together twice a second. The program exits then, and the command begins again without it.
 */
import type { Env } from '../../io/index.ts';
import type { Rests } from '../../tools/work/index.ts';

const REST_MS = 15;
const REST_EVERY_MS = 500;

export class TaskRests implements Rests {
  readonly #env: Env;
  readonly #isAwaited: () => boolean;
  #rest: Promise<void> | null = null;
  #dueMs: number;

  /** The program stays while `isAwaited`: one of its calls, or its close, may wait for the task. */
  constructor(env: Env, isAwaited: () => boolean) {
    this.#env = env;
    this.#isAwaited = isAwaited;
    this.#dueMs = env.clock.monotonicMs() + REST_EVERY_MS;
    process.on('beforeExit', this.#stay);
  }

  /** Such a call may have begun during a rest. */
  readonly #stay = (): void => {
    if (this.#isAwaited()) void this.#env.timers.sleep(REST_MS);
  };

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => void this.#env.timers.after(ms, resolve, this.#isAwaited()));
  }

  due(): Promise<void> | null {
    if (this.#env.clock.monotonicMs() < this.#dueMs) return null;
    return (this.#rest ??= this.sleep(REST_MS).then(() => {
      this.#rest = null;
      this.#dueMs = this.#env.clock.monotonicMs() + REST_EVERY_MS;
    }));
  }

  close(): void {
    process.off('beforeExit', this.#stay);
  }
}
