/** What the suite needs of an embedded store, beyond the operations of `cellar bench`. */
import type { Store as Operations } from '../../../src/cli/bench/driver.ts';
import type { Layout } from '../../harness/run/plan.ts';

export const MEBIBYTE: number = 1024 * 1024;

/** A write is on the disk when its call returns or its promise resolves. */
export interface Store extends Operations {
  /** Moves all rows to files. A store may `loadAgain` first, to have older versions there. */
  flush?(loadAgain: () => Promise<unknown>): Promise<void>;
  /** Throws if background work that belongs to the measurement is not being done. */
  check?(): void;
  close(): unknown;
}

/** Appends each column of a packed record as a view, which is what a store with columns returns. */
export function pushColumns(
  found: Uint8Array[],
  record: Uint8Array | undefined,
  { columns, valueLength }: Layout,
): void {
  if (record === undefined) return;
  if (columns === 1) return void found.push(record);
  for (let at = 0; at < record.length; at += valueLength) {
    found.push(record.subarray(at, at + valueLength));
  }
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
