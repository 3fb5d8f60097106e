/**
 * The rows of an import that a unique index has refused so far. Rows arrive in key order, so a value
 * may still belong to the record that it is leaving. Their cells have timestamps, so they can be
 * written last with the same result. The index stays ready and enforced throughout.
 */
import { deserialize, serialize } from 'node:v8';
import { equalBytes, mapKeyOf } from '../../../base/cell/index.ts';
import {
  DuplicateValueException,
  hasHorizon,
  readIndexes,
  toRow,
  withRemedy,
} from '../../../base/model/index.ts';
import type { Mutation, PortableConnection, TransactTable } from '../../../base/model/index.ts';
import { rowOf } from '../../../base/mutation/index.ts';
import type { Work } from '../../common/index.ts';

const MEMORY_BYTES_MAX = 512 * 1024 * 1024;
/** About the heap that a row takes beside its bytes. */
const ROW_OVERHEAD_BYTES = 256;
/** A transaction that has reached this size takes only the rest of a cycle. */
const COMMIT_BYTES = 256 * 1024;

/** An operation of a batch. */
export interface RowChange {
  readonly mutateRow: Uint8Array;
  readonly mutations: Mutation[];
}

interface Transactor {
  transact(work: (tx: { table(name: string): TransactTable }) => Promise<void>): Promise<unknown>;
}

interface DeferredRow {
  readonly key: string;
  /** The record that had its value. */
  readonly holder: string;
  /** Serialized lists of mutations, which keep no block of the export in memory. */
  readonly changes: Buffer[];
}

/** Joins the adjacent mutations of each row, so that they are refused together. */
export function byRow(mutations: readonly Mutation[]): RowChange[] {
  const rows: RowChange[] = [];
  for (const mutation of mutations) {
    const [row, last] = [toRow(rowOf(mutation)), rows.at(-1)];
    if (last !== undefined && equalBytes(last.mutateRow, row)) last.mutations.push(mutation);
    else rows.push({ mutateRow: row, mutations: [mutation] });
  }
  return rows;
}

export class DeferredRows {
  readonly #store: Transactor;
  readonly #table: string;
  readonly #rows = new Map<string, DeferredRow>();
  #bytes = 0;

  /**
   * Returns null unless the rows must be written whole: for a unique index, or for an expiry horizon,
   * whose compaction would drop a row's delete markers before the old puts beneath them arrive.
   */
  static async of(store: PortableConnection, table: string): Promise<DeferredRows | null> {
    if (!('transact' in store)) return null;
    const described = await store.admin.describeTable(table);
    const indexes = readIndexes(described);
    const isUnique = indexes.some((index) => index.isUnique && index.state !== 'unbuilt');
    return isUnique || hasHorizon(described) ? new DeferredRows(store as Transactor, table) : null;
  }

  private constructor(store: Transactor, table: string) {
    this.#store = store;
    this.#table = table;
  }

  get isEmpty(): boolean {
    return this.#rows.size === 0;
  }

  /** Keeps a row that was refused as a duplicate. Throws any other error, and if memory is full. */
  add({ mutateRow, mutations }: RowChange, error: Error): void {
    if (!(error instanceof DuplicateValueException)) throw error;
    const [key, change] = [mapKeyOf(mutateRow), serialize(mutations)];
    this.#bytes += change.length + ROW_OVERHEAD_BYTES;
    if (this.#bytes > MEMORY_BYTES_MAX) throw tooMany(error);
    const changes = [...(this.#rows.get(key)?.changes ?? []), change];
    this.#rows.set(key, { key, holder: mapKeyOf(error.key), changes });
  }

  /** Writes the rows. Throws DuplicateValueException if the table would not be unique with them. */
  async commit(work: Work): Promise<void> {
    // With several unique indexes, a row may wait for more records than the one that is known.
    const entangled: DeferredRow[][] = [];
    try {
      for (const rows of this.#inOrder()) {
        work.check();
        await this.#write(rows).catch((error: unknown) => {
          const mayMove =
            error instanceof DuplicateValueException && this.#rows.has(mapKeyOf(error.key));
          if (!mayMove) throw error;
          entangled.push(rows);
        });
      }
      if (entangled.length > 0) await this.#write(entangled.flat());
    } catch (error) {
      if (!(error instanceof DuplicateValueException)) throw error;
      throw withRemedy(
        error,
        'The import is incomplete: correct or delete one of the records, and import again',
      );
    }
  }

  /** Yields the rows of each transaction. A row follows its holder, or in a cycle joins it. */
  *#inOrder(): Generator<DeferredRow[]> {
    const left = new Map(this.#rows);
    let [rows, bytes]: [DeferredRow[], number] = [[], 0];
    for (const first of left.values()) {
      const chain: DeferredRow[] = [];
      for (let row: DeferredRow | undefined = first; row; row = left.get(row.holder)) {
        left.delete(row.key);
        chain.push(row);
      }
      const { holder } = chain.at(-1)!;
      const cycleAt = chain.findIndex(({ key }) => key === holder);
      for (let at = chain.length - 1; at >= 0; at--) {
        rows.push(chain[at]!);
        for (const { length } of chain[at]!.changes) bytes += length;
        if (bytes < COMMIT_BYTES || (cycleAt >= 0 && at > cycleAt)) continue;
        yield rows;
        [rows, bytes] = [[], 0];
      }
    }
    if (rows.length > 0) yield rows;
  }

  /** A transaction is checked at its commit, so its rows may exchange their values. */
  async #write(rows: readonly DeferredRow[]): Promise<void> {
    await this.#store.transact(async (tx) => {
      const table = tx.table(this.#table);
      for (const change of rows.flatMap(({ changes }) => changes)) {
        for (const one of deserialize(change) as Mutation[]) {
          if ('put' in one) table.put(one.put, one.values, one.options);
          else if ('delete' in one) table.delete(one.delete, one.spec);
        }
      }
    });
    for (const { key } of rows) this.#rows.delete(key);
  }
}

const tooMany = (error: DuplicateValueException): Error =>
  withRemedy(
    error,
    'The import is incomplete, because too many records wait for their values: drop the index, import again, and then declare the index',
  );
