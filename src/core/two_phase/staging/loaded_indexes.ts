/** Reads the sealed files of a transaction for the index entries that its commit needs. */
import { NO_BYTES, compareRanges, forEachCell } from '../../../base/cell/index.ts';
import type { CellView } from '../../../base/cell/index.ts';
import type { Env } from '../../../io/index.ts';
import { MutationBuffer } from '../../../storage/region/index.ts';
import { PreparedEntries, drive } from '../../engine/index.ts';
import type { Steps, TransactionHost } from '../../engine/index.ts';
import { readSpills } from './spills.ts';
import type { SealedFile } from './stage_job.ts';
import { BatchBuilder } from './staging.ts';
import type { LoadStore } from './staging.ts';

const BATCH_BYTES: number = 1024 * 1024;

/** Thrown in the commit step if the entries were sealed for other indexes than a table now has. */
export class IndexesChanged extends Error {}

/** The indexes on the families that a transaction writes, as they were when its seal began. */
export class LoadedIndexes {
  /** `readEntries` has met a record whose entry the commit must add. */
  hasLateRecords = false;
  readonly #engine: TransactionHost;
  readonly #families = new Map<string, ReturnType<typeof seeFamily>>();

  constructor(engine: TransactionHost, stores: readonly LoadStore[]) {
    this.#engine = engine;
    for (const store of stores) this.#families.set(keyOf(store), seeFamily(engine, store));
  }

  get isEmpty(): boolean {
    return [...this.#families.values()].every(({ indexIds }) => indexIds === '');
  }

  /** False if one of those indexes was dropped, or another was added. */
  get areCurrent(): boolean {
    return [...this.#families.values()].every(
      ({ store, indexIds }) => seeFamily(this.#engine, store).indexIds === indexIds,
    );
  }

  /** Passes a file's entries to `take` in batches. Throws as `PreparedEntries` does. */
  async readEntries(file: SealedFile, take: (batch: BatchBuilder) => Promise<void>): Promise<void> {
    const { table, version, familyIndex, indexIds } = this.#families.get(keyOf(file))!;
    if (indexIds === '') return;
    const entries = new PreparedEntries(this.#engine, table!, version!.indexes!, familyIndex);
    const familyIds = version!.families.map(({ id }) => id);
    let batch = new BatchBuilder(new MutationBuffer());
    batch.enter(file.tableId, familyIds);
    await forEachRow(this.#engine.env, file.summary.path, entries, function* (key) {
      yield* entries.endRow(key, batch.mutation);
      if (batch.sizeBytes < BATCH_BYTES) return;
      yield take(batch);
      batch = new BatchBuilder(batch.mutation);
      batch.enter(file.tableId, familyIds);
    });
    if (batch.cellCount > 0) await take(batch);
    this.hasLateRecords ||= entries.hasLateRecords;
  }
}

/** Has `entries` note the cells of a sealed file, and runs `endRow` after those of each row. */
export async function forEachRow(
  env: Env,
  path: string,
  entries: PreparedEntries,
  endRow: (key: Uint8Array) => Steps<void>,
): Promise<void> {
  let key: Uint8Array = NO_BYTES;

  function* startRow(cell: CellView): Steps<void> {
    yield* endRow(key);
    const pause = env.timers.overdueYield?.() ?? null;
    if (pause !== null) yield pause;
    key = Buffer.from(cell.block.subarray(cell.rowAt, cell.rowAt + cell.rowLength));
    entries.note(cell, key);
  }

  await readSpills(env, [path], (source) =>
    forEachCell(source, (cell) => {
      if (compareRanges(cell.block, cell.rowAt, cell.rowLength, key, 0, key.length) === 0) {
        entries.note(cell, key);
        return null;
      }
      const steps = startRow(cell);
      const { done, value } = steps.next();
      return done === true ? null : drive(steps, value);
    }),
  );
  await drive(endRow(key));
}

const keyOf = ({ tableId, familyId }: LoadStore): string => `${tableId}/${familyId}`;

/** `indexIds` is empty if the family has no index, or is gone. No index has the id of another. */
function seeFamily({ catalog }: TransactionHost, store: LoadStore) {
  const table = catalog.byId(store.tableId);
  const version = table?.current;
  const familyIndex = version?.families.findIndex(({ id }) => id === store.familyId) ?? -1;
  const indexIds = (version?.indexes?.on(familyIndex) ?? []).map(({ entries }) => entries.index.id);
  return { store, table, version, familyIndex, indexIds: indexIds.join() };
}

/** Returns the files that hold no index entries. Only their rows are watched, and can conflict. */
export const withoutEntries = <T extends LoadStore>(
  { catalog }: Pick<TransactionHost, 'catalog'>,
  files: readonly T[] = [],
): T[] =>
  files.filter(({ tableId, familyId }) => {
    const family = catalog.byId(tableId)?.families.find(({ id }) => id === familyId);
    return family?.settings.index === undefined;
  });
