/**
 * Runs the gets of a remote batch, a limited number at a time and only while their rows fit in memory.
 * A get that has to wait keeps its read point. So the batch's writes and the client's later calls go
 * on meanwhile, and the get returns the row that it would have returned at once.
 */
import { BYTES_AT_ONCE, GETS_AT_FIRST, GETS_AT_ONCE_MAX } from '../../../base/calls/index.ts';
import type { GetRequest, ReadMeter } from '../../../base/calls/index.ts';
import type { Result } from '../../../base/model/index.ts';
import { toError } from '../../../io/index.ts';
import type { RegionServer } from '../region_server.ts';
import { pinGets } from './pinned_gets.ts';

/** After a large row, the expected size of a row falls by this factor with each smaller one. */
const SIZE_DECAY = 7 / 8;

export class MeteredGets {
  readonly #engine: RegionServer;
  readonly #meter: ReadMeter;
  /** The function that begins each waiting get. Those before `#nextAt` have been called. */
  #waiting: (() => void)[] = [];
  #nextAt = 0;
  #runningCount = 0;
  #endedCount = 0;
  #rowBytes = 0;
  #waitsForMemory = false;

  constructor(engine: RegionServer, meter: ReadMeter) {
    this.#engine = engine;
    this.#meter = meter;
  }

  /** Returns and rejects as `Table#get` does. */
  get(name: string, request: GetRequest): Promise<Result | null> {
    const { reads } = this.#engine;
    const { row, spec } = request;
    if (spec.readUncommitted) return this.count(reads.get(name, row, request));
    if (spec.asOf !== null || !this.#mayBegin()) return this.#getQueued(name, request);
    try {
      const table = reads.table(name, spec);
      const found = reads.getIn(table, table.regionOf(row), row, spec);
      if (!(found instanceof Promise)) return Promise.resolve(this.#note(found));
      this.#runningCount++;
      return this.count(found).finally(this.#endGet);
    } catch (error) {
      return Promise.reject(toError(error));
    }
  }

  /** Counts the row of a get that cannot wait, because it has no read point. */
  count(found: Promise<Result | null>): Promise<Result | null> {
    return found.then(this.#note);
  }

  async #getQueued(name: string, request: GetRequest): Promise<Result | null> {
    const pinned = await pinGets(this.#engine, name, request);
    await new Promise<void>((begin) => {
      this.#waiting.push(begin);
      this.#advance();
    });
    try {
      return this.#note(await pinned.get(request.row));
    } finally {
      pinned.release();
      this.#endGet();
    }
  }

  readonly #note = (result: Result | null): Result | null => {
    const bytes = result?.byteLength ?? 0;
    this.#meter.add(bytes);
    this.#rowBytes = Math.max(bytes, SIZE_DECAY * this.#rowBytes);
    this.#endedCount++;
    return result;
  };

  readonly #endGet = (): void => {
    this.#runningCount--;
    this.#advance();
  };

  #advance(): void {
    while (this.#nextAt < this.#waiting.length && this.#mayBegin()) {
      this.#runningCount++;
      this.#waiting[this.#nextAt++]!();
    }
    if (this.#nextAt === this.#waiting.length) [this.#waiting, this.#nextAt] = [[], 0];
  }

  /** If this returns false, `#advance` runs again at the end of a get or of the wait for memory. */
  #mayBegin(): boolean {
    const runningMax = Math.min(GETS_AT_FIRST + this.#endedCount, GETS_AT_ONCE_MAX);
    const isBusy = this.#runningCount * this.#rowBytes >= BYTES_AT_ONCE;
    if (this.#waitsForMemory || isBusy || this.#runningCount >= runningMax) return false;
    const wait = this.#meter.whenFits();
    if (wait === null) return true;
    this.#waitsForMemory = true;
    void wait.then(() => {
      this.#waitsForMemory = false;
      this.#advance();
    });
    return false;
  }
}
