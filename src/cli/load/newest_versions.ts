/** The values of some columns as they would be after the lines of a file up to now. */
import { mapKeyOf } from '../../base/cell/index.ts';
import type { IndexedColumn, SteadyReads } from '../../base/model/index.ts';
import { isOf, type LinePut } from './line_put.ts';
import { KEYS_MAX } from './named_fields.ts';

export interface Version {
  /** In the form of `mapKeyOf`, as are the keys of records. */
  readonly value: string;
  readonly ts: bigint;
  /** A later line has deleted this version and all older ones, and has left no visible value. */
  readonly isErased?: boolean;
}

/** The newest cell of each column. */
export type Versions = readonly (Version | null)[];

export class NewestVersions {
  readonly readOptions: { columns: string[] };
  readonly #columns: readonly IndexedColumn[];
  readonly #reads: SteadyReads;
  readonly #written = new Map<string, Versions>();
  /** The table's records, for the lines that were last read ahead. */
  readonly #stored = new Map<string, Versions>();

  constructor(columns: readonly IndexedColumn[], reads: SteadyReads) {
    this.readOptions = { columns: columns.map(({ name }) => name) };
    this.#columns = columns;
    this.#reads = reads;
  }

  get isFull(): boolean {
    return this.#written.size >= KEYS_MAX;
  }

  /** Reads the records of the next puts. */
  async readAhead(puts: readonly LinePut[]): Promise<void> {
    const keys = puts.map(({ row }) => row);
    this.#stored.clear();
    for (const record of await this.#reads.getMany(keys, this.readOptions)) {
      if (record === null) continue;
      const { cells } = record;
      const versions = this.#columns.map((column) => {
        const cell = cells.find(({ family, qualifier }) => isOf(column, family, qualifier));
        return cell === undefined ? null : { value: mapKeyOf(cell.value), ts: cell.ts };
      });
      this.#stored.set(mapKeyOf(record.row), versions);
    }
  }

  /** Returns the versions of a record that was read ahead, or null if it is new. */
  get(key: string): Versions | null {
    return this.#written.get(key) ?? this.#stored.get(key) ?? null;
  }

  set(key: string, versions: Versions): void {
    this.#written.set(key, versions);
  }
}
