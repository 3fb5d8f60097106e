/**
 * The simulated `Env`: disk, clock, randomness, timers and background jobs. The same seed gives the
 * same run, byte for byte.
 */
import type { OpenBucket } from '../bucket/bucket.ts';
import type { Env } from '../env.ts';
import { InlineExecutor } from '../inline_executor.ts';
import { SimClock, type SimClockOptions } from './clock.ts';
import type { FsFault, FsOp } from './faults.ts';
import { SimFs } from './fs.ts';
import { defaultPersonality, type PersonalityName } from './personality.ts';
import { SeededRandom } from './random.ts';
import { SimTimers } from './timers.ts';

export interface SimEnvOptions extends SimClockOptions {
  readonly seed: number;
  /** Default: the one that CELLAR_SIM_DISK names, else 'linux'. */
  readonly personality?: PersonalityName;
  readonly capacityBytes?: number;
  readonly failWhen?: (op: FsOp) => FsFault;
}

/** The simulated machine. Nothing of it runs but inside `drive` or `timers.run`. */
export class SimEnv implements Env {
  readonly fs: SimFs;
  readonly clock: SimClock;
  readonly random: SeededRandom;
  readonly timers: SimTimers;
  readonly executor: InlineExecutor;
  /** Outlasts a crash of the machine. */
  buckets: OpenBucket | undefined;
  readonly #chance: SeededRandom;

  constructor(parts: {
    fs: SimFs;
    clock: SimClock;
    random: SeededRandom;
    timers: SimTimers;
    chance: SeededRandom;
  }) {
    this.fs = parts.fs;
    this.clock = parts.clock;
    this.random = parts.random;
    this.timers = parts.timers;
    this.#chance = parts.chance;
    this.executor = new InlineExecutor(() => this);
  }

  /** Runs the machine until `promise` settles; see `SimTimers.drive`. */
  drive<T>(promise: Promise<T>, limitMs?: number): Promise<T> {
    return this.timers.drive(promise, limitMs);
  }

  /**
   * The machine after a power cut now: a new one with the disk as `SimFs.crash` leaves it, the same time of day and no
   * events. This one stands still as long as nobody drives it.
   */
  crash(options: { keepUnsynced: number }): SimEnv {
    return this.#next((outside) => this.fs.crash({ ...options, ...outside }));
  }

  /** The machine after this process was killed: as `crash`, but with everything written; see `SimFs.kill`. */
  kill(): SimEnv {
    return this.#next((outside) => this.fs.kill(outside));
  }

  #next(
    fork: (outside: { random: SeededRandom; timers: SimTimers; clock: SimClock }) => SimFs,
  ): SimEnv {
    const timers = new SimTimers(this.timers.virtualMs);
    const clock = this.clock.on(timers);
    const fs = fork({ random: this.#chance.fork(), timers, clock });
    const chance = this.#chance.fork();
    const next = new SimEnv({ fs, clock, timers, random: chance.fork(), chance });
    next.buckets = this.buckets;
    return next;
  }
}

/** A machine with an empty disk. */
export function simEnv(options: SimEnvOptions): SimEnv {
  const chance = new SeededRandom(options.seed);
  const timers = new SimTimers();
  const clock = new SimClock(timers, options);
  const { capacityBytes, failWhen } = options;
  const fs = new SimFs({
    random: chance.fork(),
    timers,
    clock,
    personality: options.personality ?? defaultPersonality(),
    ...(capacityBytes === undefined ? {} : { capacityBytes }),
    ...(failWhen === undefined ? {} : { failWhen }),
  });
  return new SimEnv({ fs, clock, timers, random: chance.fork(), chance });
}
