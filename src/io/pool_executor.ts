/** The executor of one `Env`, on a pool of workers that others may use too. */
import type { Executor, Job } from './env.ts';
import type { PoolUser, WorkerPool } from './worker_pool.ts';

export class PoolExecutor implements Executor {
  readonly #pool: WorkerPool;
  readonly #user: PoolUser;
  readonly #unsettled = new Set<Promise<unknown>>();
  #hasJoined = false;

  constructor(pool: WorkerPool, jobsMax: number, fallback: Executor) {
    this.#pool = pool;
    this.#user = { jobsMax, fallback, runningCount: 0 };
  }

  /** The threads that the pool has now. */
  get workerCount(): number {
    return this.#pool.workerCount;
  }

  run<Input, Output>(job: Job<Input, Output>): Promise<Output> {
    if (!this.#hasJoined) this.#pool.join();
    this.#hasJoined = true;
    const result = this.#pool.run(job, this.#user).finally(() => this.#unsettled.delete(result));
    this.#unsettled.add(result);
    return result;
  }

  async close(): Promise<void> {
    while (this.#unsettled.size > 0) await Promise.allSettled(this.#unsettled);
    if (!this.#hasJoined) return;
    this.#hasJoined = false;
    await this.#pool.leave();
  }
}
