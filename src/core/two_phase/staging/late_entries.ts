/**
 * Finds the index entries that a staged transaction can compute only at its commit. There are two
 * cases:
 *
 * 1. It deletes a later field of an index and leaves another alone. The entry then depends on the
 *    record as it is at the commit.
 * 2. An earlier process prepared it. If that was release 0.9.0 or earlier, it wrote no entries for
 *    absent values.
 */
import { MutationBuffer } from '../../../storage/region/index.ts';
import { PreparedEntries, addLateEntries, drive } from '../../engine/index.ts';
import type {
  CommitPart,
  LateRecord,
  LockedRow,
  TableState,
  TransactionHost,
} from '../../engine/index.ts';
import type { FileRecord } from '../../../storage/manifest/index.ts';
import { forEachRow } from './loaded_indexes.ts';

/** Bounds the locks and the cells of a commit. */
const RECORDS_MAX = 10_000;

export class LateEntries {
  readonly #engine: TransactionHost;
  readonly #records: LateRecord[] = [];
  /** The families of the indexes whose records were too many, by table. */
  readonly #leftOut = new Map<TableState, Set<string>>();

  private constructor(engine: TransactionHost) {
    this.#engine = engine;
  }

  /** Reads a transaction's files. `isOwn` says that this process has sealed them. */
  static async read(
    engine: TransactionHost,
    files: readonly FileRecord[],
    isOwn: boolean,
  ): Promise<LateEntries> {
    const late = new LateEntries(engine);
    for (const { tableId, familyId, path } of files) {
      const table = engine.catalog.byId(tableId);
      const familyIndex = table?.families.findIndex(({ id }) => id === familyId) ?? -1;
      const indexes = table?.current.indexes;
      if (!indexes?.on(familyIndex).some(({ columns }) => columns.length > 1)) continue;
      const entries = new PreparedEntries(engine, table!, indexes, familyIndex);
      await forEachRow(engine.env, engine.layout.resolve(path), entries, function* (key) {
        for (const record of yield* entries.endLateRow(key, isOwn)) late.#add(record);
      });
    }
    return late;
  }

  #add(record: LateRecord): void {
    const { table, family } = record;
    if (this.#records.length < RECORDS_MAX) this.#records.push(record);
    else this.#leftOut.getOrInsertComputed(table, () => new Set()).add(family);
  }

  /**
   * Runs the commit. The indexes that lack entries afterwards are marked incomplete first, and their
   * completion waits for its end.
   */
  async around(commit: () => Promise<unknown>): Promise<void> {
    const tables = [...this.#leftOut].sort(([a], [b]) => b.id - a.id);
    const run = tables.reduce(
      (inner, [table, families]) =>
        () =>
          table.buildSteps.run(async () => {
            for (const family of families) await this.#engine.schema.markIncomplete(table, family);
            return inner();
          }),
      commit,
    );
    await run();
  }

  /** Returns the rows that the commit must lock, in the current regions. */
  rows(): LockedRow[] {
    return this.#records.map(({ table, key }) => ({
      table,
      region: table.regionOf(key),
      row: key,
    }));
  }

  /** Returns the cells of the entries. Call it while `rows` are locked. */
  async parts(): Promise<CommitPart[]> {
    const parts: CommitPart[] = [];
    for (const record of this.#records) {
      const { table } = record;
      const bufferOf = (row: Uint8Array): MutationBuffer => {
        const region = table.regionOf(row);
        if (!parts.some((part) => part.region === region))
          parts.push({ table, region, mutation: new MutationBuffer() });
        return parts.find((part) => part.region === region)!.mutation;
      };
      await drive(addLateEntries(this.#engine, record, bufferOf));
    }
    return parts;
  }
}
