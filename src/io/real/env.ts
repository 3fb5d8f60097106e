/** The machine itself: the `Env` of a store in production. */
import { randomBytes, randomInt } from 'node:crypto';
import { mkdtemp } from 'node:fs/promises';
import { tmpdir, totalmem } from 'node:os';
import type { OpenBucket, S3Options } from '../bucket/bucket.ts';
import { s3Buckets } from '../bucket/s3_bucket.ts';
import type { Clock, Env, Executor, Random, Timer, Timers } from '../env.ts';
import { InlineExecutor } from '../inline_executor.ts';
import { toIoException } from './errors.ts';
import { nextTurn } from '../next_turn.ts';
import { RealFs } from './fs.ts';
import { TimeSlice } from './time_slice.ts';
import { pause, systemTimers } from './timers.ts';
import { WorkerPool, expectsWorkers } from '../worker_pool.ts';

class RealClock implements Clock {
  nowMs(): number {
    return Date.now();
  }
  monotonicMs(): number {
    return performance.now();
  }
}

class RealRandom implements Random {
  int(below: number): number {
    return randomInt(below);
  }
  bytes(length: number): Uint8Array {
    return randomBytes(length);
  }
}

/** The longest that `setTimeout` can wait; beyond it fires at once. */
const TIMEOUT_MAX_MS = 0x7fff_ffff;

class RealTimer implements Timer {
  readonly #keepsAlive: boolean;
  #timeout: NodeJS.Timeout;

  constructor(ms: number, task: () => void, keepsAlive: boolean) {
    this.#keepsAlive = keepsAlive;
    this.#timeout = this.#wait(ms, task);
  }

  cancel(): void {
    systemTimers.clearTimeout(this.#timeout);
  }

  #wait(ms: number, task: () => void): NodeJS.Timeout {
    const step = Math.min(ms, TIMEOUT_MAX_MS);
    const timeout = systemTimers.setTimeout(() => {
      if (step === ms) task();
      else this.#timeout = this.#wait(ms - step, task);
    }, step);
    return this.#keepsAlive ? timeout : timeout.unref();
  }
}

class RealTimers implements Timers {
  // Fake timers freeze `performance.now` and `process.hrtime`, but not the uptime.
  readonly #slice = new TimeSlice(
    () => process.uptime() * 1000,
    () => nextTurn(this),
  );
  readonly overdueTurn = (): Promise<void> | null => this.#slice.overdueTurn();

  after(ms: number, task: () => void, keepsAlive: boolean = false): Timer {
    return new RealTimer(ms, task, keepsAlive);
  }
  soon(task: () => void): void {
    systemTimers.setImmediate(task);
  }
  sleep(ms: number): Promise<void> {
    return pause(ms);
  }
}

/** Only this user can read it. */
const makeTempFolder = (): Promise<string> =>
  mkdtemp(`${tmpdir()}/cellar-`).catch((error: unknown) => {
    throw toIoException(error, 'create a temporary folder in', tmpdir());
  });

/** The options of {@link realEnv}. */
export interface RealEnvOptions {
  /** AWS's SDK for buckets, as in the option `backup`. Default: the installed package. */
  readonly s3?: S3Options | undefined;
  /** Threads for background jobs, started at the first job; 0 runs jobs on the calling thread. By default 2. */
  readonly workersMax?: number;
}

/**
 * Returns a new environment with the real file system, clock and timers. Every function defaults to
 * one, so you need it only to replace a part or to set the number of worker threads.
 * `env.executor.close()` stops its workers. Where no worker can start, jobs run on the calling
 * thread.
 */
export function realEnv(options: RealEnvOptions = {}): Env {
  const workersMax = options.workersMax ?? 2;
  const inline = new InlineExecutor(() => env);
  const executor: Executor =
    workersMax === 0 || !expectsWorkers() ? inline : new WorkerPool(workersMax, undefined, inline);
  let buckets: OpenBucket | undefined;
  const env: Env = {
    fs: new RealFs(),
    clock: new RealClock(),
    random: new RealRandom(),
    timers: new RealTimers(),
    executor,
    buckets: (url, signal) => (buckets ??= s3Buckets(env, options.s3))(url, signal),
    newTempFolder: async () => env.fs.absolute!(await makeTempFolder()),
    // Without a limit, Node reports 0, undefined or a huge number, depending on its version.
    memoryBytes: Math.min(totalmem(), process.constrainedMemory() || Infinity),
    loadsNativeCode: true,
  };
  return env;
}
