/**
 * Lets a program exit while it runs a task, such as a backup, for a command.
 *
 * The task's I/O would keep the event loop alive after the program's own work, and the program's
 * next run could not open the folder. So the parallel steps of all tasks pause together twice a
 * second. A program with nothing else to do exits in such a rest, and the commands restart without
 * it.
 */
import type { RegionService } from '../../core/engine/index.ts';
import type { Env } from '../../io/index.ts';
import type { Rests } from '../../tools/common/index.ts';

const REST_MS = 15;
const REST_EVERY_MS = 500;

const OF_STORES = new WeakMap<RegionService, TaskRests>();

export class TaskRests implements Rests {
  readonly #service: RegionService;
  readonly #env: Env;
  /** The `isStopped` of each running task. */
  readonly #tasks = new Set<() => boolean>();
  #rest: Promise<void> | null = null;
  #dueMs: number;

  private constructor(service: RegionService) {
    this.#service = service;
    this.#env = service.env;
    this.#dueMs = this.#env.clock.monotonicMs() + REST_EVERY_MS;
    process.on('beforeExit', this.#stay);
  }

  /** Returns the store's rests, for a task that calls `leave` when it has ended. */
  static join(service: RegionService, isStopped: () => boolean): TaskRests {
    const rests = OF_STORES.getOrInsertComputed(service, () => new TaskRests(service));
    rests.#tasks.add(isStopped);
    return rests;
  }

  /** The program stays while one of its calls, or its close, may wait for a task. */
  #isAwaited(): boolean {
    const tasks = [...this.#tasks];
    return this.#service.countRunning() > tasks.length || tasks.some((isStopped) => isStopped());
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

  leave(isStopped: () => boolean): void {
    this.#tasks.delete(isStopped);
    if (this.#tasks.size > 0) return;
    OF_STORES.delete(this.#service);
    process.off('beforeExit', this.#stay);
  }
}
