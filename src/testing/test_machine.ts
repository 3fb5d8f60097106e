/**
 * A machine with a simulated disk and a stepped clock, which a test can crash. Unlike the
 * simulator's, it runs on the real event loop, so the code under test needs no driver.
 */
import { openEmbedded } from '../embedded/index.ts';
import type { StoreConnection, StoreOptions } from '../embedded/index.ts';
import { InlineExecutor, SeededRandom, SimFs, realEnv } from '../io/index.ts';
import type { Env, FsFault, FsOp } from '../io/index.ts';
import { IllegalArgumentException, checkOptionNames, shown } from '../base/model/index.ts';
import {
  type TemporalInstant,
  fromDuration,
  type TemporalDuration,
} from '../base/model/temporal.ts';
import { TestClock, checkMs } from './test_clock.ts';

/** The options of a {@link TestMachine}. */
export interface TestMachineOptions {
  /** Where the clock starts. Default: the present. */
  readonly now?: Date | TemporalInstant | number;
  /** Decides which unsynced sectors survive a crash. Default 0. */
  readonly seed?: number;
}

/** The faults of the simulated disk. Both settings may be changed at any time. */
export interface TestDisk {
  /** Called before each operation; returns how it fails, or null. A restart removes it. */
  failWhen: ((op: FsOp) => FsFault) | null;
  /** Writes beyond this sum of file sizes fail with DiskFullException. */
  capacityBytes: number;
  /** The sum of the files' sizes. */
  readonly usedBytes: number;
}

const OPTION_NAMES: ReadonlySet<string> = new Set(['now', 'seed']);
const CRASH_NAMES: ReadonlySet<string> = new Set(['keepUnsynced']);
/** The default of 16 MiB would be allocated at each open and copied at each crash. */
const LOG_SEGMENT_BYTES: number = 1024 * 1024;
const STEP_MS = 3_600_000;

/**
 * A simulated disk and clock, on which a test opens stores, injects disk errors and cuts the power.
 */
export class TestMachine {
  /** The clock of all stores on this machine. It stands still until a test advances it. */
  readonly clock: TestClock;
  #fs: SimFs;
  #env: Env;
  #connections = new Set<StoreConnection>();

  constructor(options: TestMachineOptions = {}) {
    checkOptionNames(options, OPTION_NAMES, 'a test machine');
    this.clock = new TestClock(options.now);
    this.#fs = new SimFs({ random: new SeededRandom(options.seed ?? 0), clock: this.clock });
    this.#env = this.#boot();
  }

  /** The `env` option of `open` and `startServer`. After a crash or a kill it is a new one. */
  get env(): Env {
    return this.#env;
  }

  /** The disk. After a crash or a kill it is a new object. */
  get disk(): TestDisk {
    return this.#fs;
  }

  /** Opens the store in a folder of the simulated disk. Throws as `open` does. */
  async open(dir: string = '/data', options: StoreOptions = {}): Promise<StoreConnection> {
    const connections = this.#connections;
    const env = this.#env;
    const connection = await openEmbedded(dir, {
      logSegmentBytes: LOG_SEGMENT_BYTES,
      ...options,
      env,
    });
    for (const other of connections) if (other.engine.isClosed) connections.delete(other);
    connections.add(connection);
    return connection;
  }

  /**
   * Lets `ms` pass an hour at a time. After each hour it waits for the work that has become due in
   * the machine's open stores: maintenance, time-outs of transactions and automatic backups.
   * Throws IllegalArgumentException unless `ms` is a whole number of at least 0.
   */
  async elapse(ms: number | TemporalDuration): Promise<void> {
    let leftMs = checkMs(fromDuration(ms), 'The step');
    do {
      this.clock.advance(Math.min(leftMs, STEP_MS));
      for (const runDue of this.#env.dueWork ?? []) await runDue();
      leftMs -= STEP_MS;
    } while (leftMs > 0);
  }

  /**
   * Cuts the power at the moment of the call, and restarts. Synced data survives; each unsynced
   * sector and folder entry does with the probability `keepUnsynced`, by default 0.
   */
  async crash(options: { readonly keepUnsynced?: number } = {}): Promise<void> {
    checkOptionNames(options, CRASH_NAMES, 'a crash');
    const { keepUnsynced = 0 } = options;
    if (!(keepUnsynced >= 0 && keepUnsynced <= 1)) {
      throw new IllegalArgumentException(
        `keepUnsynced must be a probability from 0 to 1, not ${shown(keepUnsynced)}`,
      );
    }
    await this.#restart(this.#fs.crash({ keepUnsynced }));
  }

  /** Kills the process at the moment of the call: all that it wrote survives, synced or not. */
  async kill(): Promise<void> {
    await this.#restart(this.#fs.kill());
  }

  async #restart(fs: SimFs): Promise<void> {
    // The old stores still run. They must not acknowledge a write that the new disk lacks.
    this.#fs.failWhen = () => 'io';
    const stopped = [...this.#connections];
    this.#connections = new Set();
    this.#fs = fs;
    this.#env = this.#boot();
    // Closing stops their timers. It is expected to fail, since their disk is gone.
    await Promise.allSettled(stopped.map((connection) => connection.close()));
  }

  #boot(): Env {
    const { random, timers } = realEnv({ workersMax: 0 });
    const executor = new InlineExecutor(() => env);
    const env: Env = {
      fs: this.#fs,
      clock: this.clock,
      random,
      timers,
      executor,
      dueWork: new Set(),
    };
    return env;
  }
}
