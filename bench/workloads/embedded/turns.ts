/** Carries out turns on one embedded store, with the driver of `cellar bench`. */
import { setTimeout as sleep } from 'node:timers/promises';
import { peakRssMiB } from '../../harness/common/machine.ts';
import { Driver } from '../../../src/cli/bench/driver.ts';
import { repeat } from '../../../src/cli/bench/repeat.ts';
import type { Layout, Mix, Sample, Turn } from '../../harness/run/plan.ts';
import { settle } from '../../harness/run/settle.ts';
import { CALLERS } from '../../harness/run/workloads.ts';
import { anonymousMebibytes, cpuPercentOf, serve } from './guest.ts';
import type { GuestCosts } from './guest.ts';
import type { Store } from './store.ts';

const SEED = 1;
const CLOCK = { monotonicMs: () => performance.now() };
/** A prime above every row count: stepping by it visits each row once, and not in load order. */
const STRIDE = 100_000_007;
/** Rows that are overwritten before each close, so that the store has recent writes to deal with. */
const DIRTY_ROWS = 5000;
const OVERWRITE_ROWS = 100;
const GET_EVERY_MS = 2;

/** A new driver expects the rows as they were loaded, so no update may precede a reopen or a restart. */
export class StoreTurns {
  readonly #layout: Layout;
  readonly #reopen: () => Store | Promise<Store>;
  #store: Store;
  #driver: Driver;
  #served: GuestCosts | null = null;
  /** Of the gets beside the last overwrites, from when each was due. */
  #waitsMs: number[] = [];

  constructor(store: Store, layout: Layout, reopen: () => Store | Promise<Store>) {
    this.#store = store;
    this.#layout = layout;
    this.#driver = new Driver(store, layout, SEED);
    this.#reopen = reopen;
  }

  /** Returns the turn's sample. Throws if the store fails or a read returns the wrong rows. */
  async take(turn: Turn): Promise<Sample> {
    switch (turn.kind) {
      case 'load':
        return rate(() => this.#load(turn.from, turn.to));
      case 'read-once':
        return rate(() => this.#readOnce(turn.from, turn.to));
      case 'mix':
        return this.#mix(turn.mix, turn.ms).finally(() => this.#store.check?.());
      case 'overwrite':
        return rate(() => this.#overwrite(turn.rows));
      case 'get-wait': {
        const waits = this.#waitsMs.toSorted((a, b) => a - b);
        if (waits.length === 0) throw new Error('gets are timed beside overwrites: select both');
        return { value: waits[Math.floor(0.99 * waits.length)]!, seconds: 0 };
      }
      case 'serve':
        this.#served = await serve(turn.ms, () => this.#request());
        return { value: this.#served.longestDelayMs, seconds: 0 };
      case 'served':
        if (this.#served === null) throw new Error('it is measured with guest/delay: select both');
        return { value: this.#served[turn.cost], seconds: 0 };
      case 'idle-memory':
        await sleep(turn.ms);
        return { value: anonymousMebibytes(), seconds: 0 };
      case 'idle-cpu':
        // The timers that became due while the process was stopped run first.
        await settleProcess();
        return { value: await cpuPercentOf(() => sleep(turn.ms)), seconds: 0 };
      case 'drain':
        return rate(async () => (await this.take({ kind: 'flush' })).value);
      case 'flush':
        await this.#store.flush?.(() => this.#load(0, this.#layout.rows));
        return { value: 0, seconds: 0 };
      case 'reopen':
      case 'close':
        return { value: (await this.#closeAndReopen())[turn.kind], seconds: 0 };
      case 'memory':
        return peakMemory();
      case 'settle':
        return settleProcess();
      default:
        throw new Error(`an embedded store cannot take a turn of kind ${turn.kind}`);
    }
  }

  async close(): Promise<void> {
    await this.#store.close();
  }

  async #load(from: number, to: number): Promise<number> {
    const driver = this.#driver;
    for (let at = from; at < to; at += driver.batchRows) {
      await driver.load(at, Math.min(to, at + driver.batchRows));
    }
    return to - from;
  }

  async #readOnce(from: number, to: number): Promise<number> {
    let next = from;
    await together(CALLERS, async () => {
      while (next < to) await this.#driver.read((next++ * STRIDE) % this.#layout.rows);
    });
    return to - from;
  }

  #mix({ callers, keys, ...shares }: Mix, ms: number): Promise<Sample> {
    const operation = this.#driver.operation({
      ...shares,
      keys: keys === 'one' ? 'uniform' : keys,
    });
    return rate(() => repeat(CLOCK, { callers, ms }, operation));
  }

  /** Overwrites a random row and reads two. */
  async #request(): Promise<void> {
    const [driver, any] = [this.#driver, this.#anyRow];
    await Promise.all([driver.update([any()]), driver.read(any()), driver.read(any())]);
  }

  readonly #anyRow = (): number => this.#driver.random.int(this.#layout.rows);

  async #overwrite(rows: number): Promise<number> {
    const waitsMs: number[] = (this.#waitsMs = []);
    let isWriting = true;
    const write = async (): Promise<void> => {
      for (let at = 0; at < rows; at += OVERWRITE_ROWS) {
        const length = Math.min(OVERWRITE_ROWS, rows - at);
        await this.#driver.update(Array.from({ length }, this.#anyRow));
      }
    };
    const read = async (): Promise<void> => {
      for (let due = performance.now(); isWriting; due += GET_EVERY_MS) {
        const earlyMs = due - performance.now();
        if (earlyMs > 0) await sleep(earlyMs);
        await this.#driver.read(this.#anyRow());
        waitsMs.push(performance.now() - due);
      }
    };
    await Promise.all([write().finally(() => (isWriting = false)), read()]);
    return rows;
  }

  /** Returns the milliseconds of a close, and of the open and first read after it. */
  async #closeAndReopen(): Promise<{ close: number; reopen: number }> {
    await this.#load(0, Math.min(DIRTY_ROWS, this.#layout.rows));
    const start = performance.now();
    await this.#store.close();
    const closed = performance.now();
    this.#store = await this.#reopen();
    const opened = performance.now();
    // Filling its pool of values is no work of the store.
    this.#driver = new Driver(this.#store, this.#layout, SEED + this.#anyRow());
    const reading = performance.now();
    await this.#driver.read(this.#anyRow());
    return { close: closed - start, reopen: opened - closed + performance.now() - reading };
  }
}

/** Waits until this process is idle. */
export async function settleProcess(): Promise<Sample> {
  await settle(() => (process.cpuUsage().user + process.cpuUsage().system) / 1e6);
  return { value: 0, seconds: 0 };
}

/** Returns the most resident memory that the process has had, in MiB. */
export const peakMemory = (): Sample => ({
  value: peakRssMiB(),
  seconds: 0,
});

/** Returns the rate of the operations whose number `work` returns. */
export async function rate(work: () => Promise<number>): Promise<Sample> {
  const start = performance.now();
  const count = await work();
  const seconds = (performance.now() - start) / 1000;
  return { value: count / seconds, seconds };
}

/** Runs the callers to their end before it throws, so that none runs on into the next turn. */
export async function together(callers: number, loop: () => Promise<void>): Promise<void> {
  for (const outcome of await Promise.allSettled(Array.from({ length: callers }, loop))) {
    if (outcome.status === 'rejected') throw outcome.reason;
  }
}
