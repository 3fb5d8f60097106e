/** Carries out turns on one embedded store, and checks that reads find what was loaded. */
import { setTimeout as sleep } from 'node:timers/promises';
import { Random, Values, Zipf, ascendingKey, hashedKey } from '../../harness/common/rows.ts';
import type { Layout, Mix, Sample, Turn } from '../../harness/run/plan.ts';
import { settle } from '../../harness/run/settle.ts';
import { CALLERS } from '../../harness/run/workloads.ts';
import { anonymousMebibytes, cpuPercentOf, serve } from './guest.ts';
import type { GuestCosts } from './guest.ts';
import { Sink } from './store.ts';
import type { Store } from './store.ts';

const BATCH_ROWS = 1000;
const SCAN_ROWS_MAX = 100;
/** Rows from this number on are never written. */
const MISSING_FROM = 2 ** 30;
/** A prime above every row count: stepping by it visits each row once, and not in load order. */
const STRIDE = 100_000_007;
/** Rows that are overwritten before each close, so that the store has recent writes to deal with. */
const DIRTY_ROWS = 5000;
const OVERWRITE_ROWS = 100;
const GET_EVERY_MS = 2;

export class Driver {
  readonly #layout: Layout;
  readonly #reopen: () => Store | Promise<Store>;
  readonly #random = new Random(59);
  readonly #values: Values;
  readonly #sink = new Sink();
  #zipf: Zipf | null = null;
  #store: Store;
  #nextRow: number;
  #served: GuestCosts | null = null;
  /** Of the gets beside the last overwrites, from when each was due. */
  #waitsMs: number[] = [];

  constructor(store: Store, layout: Layout, reopen: () => Store | Promise<Store>) {
    this.#store = store;
    this.#layout = layout;
    this.#values = new Values(layout.isText);
    this.#reopen = reopen;
    this.#nextRow = layout.rows;
  }

  /** Returns the turn's sample. Throws if the store fails or a read returns the wrong rows. */
  async take(turn: Turn): Promise<Sample> {
    switch (turn.kind) {
      case 'load':
        return rate(() => this.#load(turn.from, turn.to));
      case 'read-once':
        return rate(() => this.#readOnce(turn.from, turn.to));
      case 'mix':
        if (turn.mix.keys === 'zipf') this.#zipf ??= new Zipf(this.#layout.rows);
        return rate(() => this.#mix(turn.mix, turn.ms)).finally(() => this.#store.check?.());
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
    for (let at = from; at < to; at += BATCH_ROWS) {
      const length = Math.min(BATCH_ROWS, to - at);
      const keys = Array.from({ length }, (_, i) => hashedKey(at + i));
      await this.#store.putBatch(
        keys,
        keys.map(() => this.#record()),
      );
    }
    return to - from;
  }

  async #readOnce(from: number, to: number): Promise<number> {
    let next = from;
    await together(CALLERS, async () => {
      while (next < to) {
        const key = hashedKey((next++ * STRIDE) % this.#layout.rows);
        if (!(await this.#store.read(key, this.#sink))) throw wrongRead(key);
      }
    });
    return to - from;
  }

  async #mix(mix: Mix, ms: number): Promise<number> {
    const { read = 0, update = 0, insert = 0, scan = 0 } = mix;
    const [store, sink, random] = [this.#store, this.#sink, this.#random];
    const exists = mix.keys !== 'missing';
    const newKey = mix.keys === 'ascending' ? ascendingKey : hashedKey;
    const end = performance.now() + ms;
    let count = 0;
    await together(mix.callers, async () => {
      do {
        const choice = random.fraction();
        if (choice < read) {
          const key = this.#pick(mix);
          if ((await store.read(key, sink)) !== exists) throw wrongRead(key);
        } else if (choice < read + update) {
          await store.put(this.#pick(mix), this.#record());
        } else if (choice < read + update + insert) {
          await store.put(newKey(this.#nextRow++), this.#record());
        } else if (choice < read + update + insert + scan) {
          const key = this.#pick(mix);
          const limit = mix.scanRows ?? 1 + random.int(SCAN_ROWS_MAX);
          if ((await store.scan(key, limit, sink)) === 0) throw wrongRead(key);
        } else {
          await store.increment(this.#pick(mix));
        }
        count++;
      } while (performance.now() < end);
    });
    return count;
  }

  /** Overwrites a random row and reads two. */
  async #request(): Promise<void> {
    const read = async (key: Uint8Array): Promise<void> => {
      if (!(await this.#store.read(key, this.#sink))) throw wrongRead(key);
    };
    await Promise.all([
      this.#store.put(this.#anyKey(), this.#record()),
      read(this.#anyKey()),
      read(this.#anyKey()),
    ]);
  }

  readonly #anyKey = (): Uint8Array => hashedKey(this.#random.int(this.#layout.rows));

  async #overwrite(rows: number): Promise<number> {
    const waitsMs: number[] = (this.#waitsMs = []);
    let isWriting = true;
    const write = async (): Promise<void> => {
      for (let at = 0; at < rows; at += OVERWRITE_ROWS) {
        const keys = Array.from({ length: Math.min(OVERWRITE_ROWS, rows - at) }, this.#anyKey);
        await this.#store.putBatch(
          keys,
          keys.map(() => this.#record()),
        );
      }
    };
    const read = async (): Promise<void> => {
      for (let due = performance.now(); isWriting; due += GET_EVERY_MS) {
        if (due > performance.now()) await sleep(due - performance.now());
        const key = this.#anyKey();
        if (!(await this.#store.read(key, this.#sink))) throw wrongRead(key);
        waitsMs.push(performance.now() - due);
      }
    };
    await Promise.all([write().finally(() => (isWriting = false)), read()]);
    return rows;
  }

  /** Returns the milliseconds of a close, and of the open and first read after it. */
  async #closeAndReopen(): Promise<{ close: number; reopen: number }> {
    await this.#load(0, Math.min(DIRTY_ROWS, this.#layout.rows));
    const key = hashedKey(this.#random.int(this.#layout.rows));
    const start = performance.now();
    await this.#store.close();
    const closed = performance.now();
    this.#store = await this.#reopen();
    if (!(await this.#store.read(key, this.#sink))) throw wrongRead(key);
    return { close: closed - start, reopen: performance.now() - closed };
  }

  #pick({ keys }: Mix): Uint8Array {
    if (keys === 'zipf') return hashedKey(this.#zipf!.row(this.#random.fraction()));
    if (keys === 'missing') return hashedKey(MISSING_FROM + this.#random.int(MISSING_FROM));
    return hashedKey(keys === 'one' ? 0 : this.#random.int(this.#layout.rows));
  }

  #record(): Uint8Array {
    return this.#values.next(this.#layout.columns * this.#layout.valueLength);
  }
}

/** Waits until this process is idle. */
export async function settleProcess(): Promise<Sample> {
  await settle(() => (process.cpuUsage().user + process.cpuUsage().system) / 1e6);
  return { value: 0, seconds: 0 };
}

/** Returns the most resident memory that the process has had, in MiB. */
export const peakMemory = (): Sample => ({
  value: process.resourceUsage().maxRSS / 1024,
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

const wrongRead = (key: Uint8Array): Error =>
  new Error(`read of ${Buffer.from(key).toString()} does not match the rows that were written`);
