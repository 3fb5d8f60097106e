/**
 * The operations of typed tables in a transaction. Each call is one operation of the attempt.
 *
 * An update needs its record. The attempt's snapshot does not change, so a record that it has read
 * stays one until the attempt calls a write that may remove cells. Until then no further read is needed.
 */
import { andThen } from '../../io/index.ts';
import type { Bytes, Mutation, ReadSpec, Result } from '../model/index.ts';
import type { RankedRecord } from '../model/saved_types/record_encoder.ts';
import { ONLY_TYPED, ownRow } from '../mutation/index.ts';
import { RowKeys } from './row_keys.ts';
import { TableOperations, toSum } from './table_operations.ts';
import { allOf, findsRecord } from './transaction_backend.ts';
import type { RecordTest } from './transaction_backend.ts';

/** The part of a typed table that these operations need. */
export interface RecordKind {
  readonly test: RecordTest;
  /** Reads a whole record. */
  readonly spec: ReadSpec;
  /** Returns null unless the result passes `test`. */
  readonly decode: (result: Result | null) => unknown;
  /** As `ownRow`. A key that the table has encoded needs no copy. */
  readonly ownRow: (row: Bytes) => Uint8Array;
  /** Returns the error for a row that is no record. */
  readonly refusal: (row: Bytes) => Error;
}

/** Puts and deletes, or an increment, that need an existing record. */
export interface GuardedWrite {
  readonly row: Bytes;
  readonly kind: RecordKind;
  readonly mutations: readonly Mutation[];
  /** Returns the result of an increment. */
  readonly decodeSums: ((sums: bigint[]) => unknown) | undefined;
}

export class RecordOperations extends TableOperations {
  #found: { test: RecordTest; removals: number; rows: RowKeys } | null = null;

  getRecord(given: Bytes, kind: RecordKind): Promise<unknown> {
    return this.list.add(false, () => {
      const row = kind.ownRow(given);
      const found = this.#foundNow(kind);
      return () => this.#read(row, kind, found);
    });
  }

  /** All gets reach the backend in one tick. */
  getRecords(given: readonly Bytes[], kind: RecordKind): Promise<unknown[]> {
    return this.list.add(false, () => {
      const rows = given.map(kind.ownRow);
      const found = this.#foundNow(kind);
      return () => allOf(rows, (row) => this.#read(row, kind, found));
    });
  }

  #read(row: Uint8Array, { spec, decode }: RecordKind, found: RowKeys): unknown {
    return andThen(this.backend.get(row, spec, true), (result) => {
      const record = decode(result);
      if (record !== null) found.add(row);
      return record;
    });
  }

  /** Adds a put without options. */
  putRecord(given: Bytes, kind: RecordKind, record: RankedRecord): void {
    this.list.checkRunning();
    this.addBlind(this.#preparePut(kind.ownRow(given), record));
  }

  /** Adds an update without options. */
  updateRecord(given: Bytes, kind: RecordKind, record: RankedRecord): Promise<void> {
    return this.list.add(true, () => {
      const row = kind.ownRow(given);
      return this.#ifFound(given, row, kind, this.#foundNow(kind), this.#preparePut(row, record));
    });
  }

  /** Adds any other update, or an increment. */
  writeIfFound({ row, kind, mutations, decodeSums }: GuardedWrite): Promise<unknown> {
    const { list, backend } = this;
    return list.add(true, () => {
      const own = ownRow(row);
      const found = this.#foundNow(kind);
      const writes = mutations.map((one) => this.checkedWrite(one));
      return this.#ifFound<unknown>(row, own, kind, found, () => {
        if (decodeSums !== undefined)
          return andThen(backend.change(writes[0]!), (all) => decodeSums(all.map(toSum)));
        for (const write of writes) backend.write(write);
        return undefined;
      });
    });
  }

  #preparePut(row: Uint8Array, record: RankedRecord): () => void {
    const write = this.backend.prepareRecord?.(row, record) ?? null;
    if (write !== null) return write;
    const mutation = this.checkedWrite({
      put: row,
      values: record.toValues(),
      options: ONLY_TYPED,
    });
    return () => this.backend.write(mutation);
  }

  #ifFound<T>(
    given: Bytes,
    row: Uint8Array,
    { test, refusal }: RecordKind,
    found: RowKeys,
    write: () => T | Promise<T>,
  ): () => T | Promise<T> {
    return () => {
      if (found.hasRow(row)) return write();
      return andThen(findsRecord(this.backend, row, test), (isRecord) => {
        if (!isRecord) throw refusal(typeof given === 'string' ? given : row);
        return write();
      });
    };
  }

  /** Returns the rows that are known to be records. Operations take effect in the order of these calls. */
  #foundNow({ test }: RecordKind): RowKeys {
    const { removals } = this.list;
    if (this.#found?.test !== test || this.#found.removals !== removals)
      this.#found = { test, removals, rows: new RowKeys() };
    return this.#found.rows;
  }
}
