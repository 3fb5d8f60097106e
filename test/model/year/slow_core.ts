/**
 * Makes the compactions of kilobytes take seconds of simulated time, as those of a real store do.
 * That time passes only while the rest of the store is idle, so it counts as a compaction's delay.
 */
import { setImmediate as yieldToLoop } from 'node:timers/promises';
import type { Env, Job } from '../../../src/io/index.ts';
import { RewriteControl } from '../../../src/storage/region/index.ts';
import type { RewriteInput } from '../../../src/storage/region/index.ts';

const STEP_MS = 250;

export class SlowCore {
  readonly env: Env;
  /** The simulated time that compactions have taken. */
  busyMs = 0;
  /** The number of disk operations, which the caller counts. */
  operations = 0;
  #running = 0;
  #isKilled = false;
  readonly #timers = new Set<{ atMs: number; task: () => void }>();

  constructor(env: Env, bytesPerSecond: number) {
    const run = async <I, O>(job: Job<I, O>): Promise<O> => {
      if (job.name !== 'rewrite') return env.executor.run(job);
      const { files, control } = job.input as RewriteInput;
      let bytes = 0;
      for (const { path, fromRow, toRow } of files) {
        const share = fromRow.length + toRow.length === 0 ? 1 : 0.5;
        bytes += share * (await env.fs.stat(path))!.sizeBytes;
      }
      await this.#work((1000 * bytes) / bytesPerSecond, new RewriteControl(control));
      return env.executor.run(job);
    };
    const after = (ms: number, task: () => void) => {
      const timer = { atMs: this.busyMs + ms, task };
      this.#timers.add(timer);
      return { cancel: () => void this.#timers.delete(timer) };
    };
    const real = env.timers;
    this.env = {
      ...env,
      executor: { run, close: () => env.executor.close() },
      clock: {
        nowMs: () => env.clock.nowMs(),
        monotonicMs: () => env.clock.monotonicMs() + this.busyMs,
      },
      timers: {
        after: (ms, task, keepsAlive) =>
          ms < STEP_MS ? real.after(ms, task, keepsAlive) : after(ms, task),
        soon: (task) => real.soon(task),
        sleep: () => yieldToLoop(),
      },
    };
  }

  /** Lets the compactions go on until they end, or for `ms`. */
  async runFor(ms: number) {
    const untilMs = this.busyMs + ms;
    do await this.#whenIdle();
    while (this.#running > 0 && this.busyMs < untilMs);
  }

  kill() {
    this.#isKilled = true;
  }

  async #work(ms: number, control: RewriteControl) {
    const untilMs = this.busyMs + ms;
    this.#running++;
    try {
      while (this.busyMs < untilMs) {
        await this.#whenIdle();
        if (this.#isKilled) throw new Error('killed');
        control.report(0, 0);
        this.busyMs += STEP_MS;
        for (const timer of this.#timers) {
          if (timer.atMs <= this.busyMs && this.#timers.delete(timer)) timer.task();
        }
      }
    } finally {
      this.#running--;
      this.operations++;
    }
  }

  async #whenIdle() {
    for (let before = -1; before !== this.operations;) {
      before = this.operations;
      for (let turn = 0; turn < 3; turn++) await yieldToLoop();
    }
  }
}
