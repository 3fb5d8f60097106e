/** The interface through which the workloads drive an embedded store. */
import type { Layout } from '../../harness/run/plan.ts';

export const MEBIBYTE: number = 1024 * 1024;

/** Reads every byte that a store returns, so that no store can skip work. */
export class Sink {
  sum = 0;
  length = 0;

  add(bytes: Uint8Array): void {
    let sum = 0;
    for (let i = 0; i < bytes.length; i++) sum += bytes[i]!;
    this.sum = (this.sum + sum) & 0xfffffff;
    this.length += bytes.length;
  }

  /** Adds each column of a packed record as a view, which is what a store with columns returns. */
  addColumns(record: Uint8Array, { columns, valueLength }: Layout): void {
    if (columns === 1) return this.add(record);
    for (let at = 0; at < record.length; at += valueLength) {
      this.add(record.subarray(at, at + valueLength));
    }
  }
}

/**
 * A write is on the disk when its call returns or its promise resolves. A `record` holds the values
 * of all columns back to back; a store with real columns cuts it up.
 */
export interface Store {
  put(key: Uint8Array, record: Uint8Array): unknown;
  putBatch(keys: readonly Uint8Array[], records: readonly Uint8Array[]): unknown;
  /** Passes every value of the row to the sink. Returns whether the row exists. */
  read(key: Uint8Array, sink: Sink): boolean | Promise<boolean>;
  /** Passes the keys and values of up to `limit` rows to the sink. Returns the number of rows. */
  scan(start: Uint8Array, limit: number, sink: Sink): number | Promise<number>;
  /** Adds 1 to a 64-bit counter, atomically. */
  increment(key: Uint8Array): unknown;
  /** Moves all rows to files. A store may `loadAgain` first, to have older versions there. */
  flush?(loadAgain: () => Promise<unknown>): Promise<void>;
  /** Throws if background work that belongs to the measurement is not being done. */
  check?(): void;
  close(): unknown;
}

export interface StoreOptions {
  readonly dir: string;
  readonly layout: Layout;
  /** False if the folder holds the store already. */
  readonly create: boolean;
  /** The folder of Cellar's build. */
  readonly dist: string;
}

export type OpenStore = (options: StoreOptions) => Store | Promise<Store>;

/** Returns a counter's next value, for stores that hold only bytes. */
export function incremented(old: Uint8Array | undefined): Uint8Array {
  const next = Buffer.alloc(8);
  next.writeBigInt64BE(old === undefined ? 1n : Buffer.from(old).readBigInt64BE(0) + 1n);
  return next;
}
