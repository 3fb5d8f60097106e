/** Answers whether a transaction's row is a record, without a read if the attempt has just found it. */
import { mapKeyOf } from '../cell/index.ts';
import type { ReadSpec, Result } from '../model/index.ts';

/** The condition of a typed table's `update`. Each table has one object, so identity compares them. */
export interface RecordTest {
  /** Each of these reads must find the row. A transaction on Apache HBase takes no filter. */
  readonly reads: readonly ReadSpec[];
  /** The same as one read, whose result must pass `keeps`. */
  readonly spec: ReadSpec;
  /** Null if every result is a record. */
  readonly keeps: ((result: Result) => boolean) | null;
}

/**
 * The records that an attempt has found in one table. The snapshot does not change, so a record
 * stays until the attempt's next write that may remove cells (`OperationList#removals`).
 */
export class FoundRecords {
  readonly test: RecordTest;
  readonly removals: number;
  readonly #rows = new Set<string>();

  constructor(test: RecordTest, removals: number) {
    this.test = test;
    this.removals = removals;
  }

  add(row: Uint8Array): void {
    this.#rows.add(mapKeyOf(row));
  }

  has(row: Uint8Array): boolean {
    return this.#rows.has(mapKeyOf(row));
  }
}
