/**
 * History cleanup. A pass deletes history files that no reader may use, merges small ones, and
 * removes dropped tables and families whose retention has passed. One pass runs at a time: every
 * minute, and soon after a store has collected many history files.
 *
 * A deletion first raises the GC horizon in memory, which refuses older reads at once. One install
 * then removes the records and makes the horizon durable. The files go with their last reader.
 */
import { isDamage } from '../../io/index.ts';
import type { Env, Timer } from '../../io/index.ts';
import { droppedIdKey, flushedKey, remove, put } from '../../manifest/index.ts';
import type { Edit, Manifest, TableRecord } from '../../manifest/index.ts';
import type { HistoryStatus, TableHistory } from '../../model/index.ts';
import { historyMergeJob, selectCompaction } from '../../region/index.ts';
import type {
  CompactionRules,
  HistoryFile,
  HistoryMergeOutput,
  Region,
  Store,
} from '../../region/index.ts';
import { STALE } from '../install/installer.ts';
import type { Installer } from '../install/installer.ts';
import type { Catalog } from '../state/catalog.ts';
import type { Logger } from '../logger.ts';
import { recordsOfTable } from '../state/past_tables.ts';
import type { DroppedTable, PastTables } from '../state/past_tables.ts';
import type { Pins } from '../state/pins.ts';
import { highOf, joinHalves, lowOf } from '../../cell/index.ts';
import { MERGED_FLAG } from '../state/store_files.ts';
import type { FilePlace, StoreFiles } from '../state/store_files.ts';
import type { TableState } from '../state/table_state.ts';

const PASS_EVERY_MS = 60_000;
/** With so many times as many files as a store may have, they are merged whatever their sizes. */
const FORCED_FACTOR = 2;
const MEBIBYTE = 1024 * 1024;
/** Sizes near each other are merged, so that a cell is rewritten a few times only; large files stay as they are. */
const MERGE_RULES: CompactionRules = {
  filesMin: 3,
  filesMax: 32,
  ratio: 1.2,
  sizeMin: MEBIBYTE,
  sizeMax: 64 * MEBIBYTE,
};
const HISTORY_BYTES_LEAST: number = 256 * MEBIBYTE;
const HISTORY_SHARE = 0.1;

export interface HistoryDependencies {
  readonly env: Env;
  readonly manifest: Manifest;
  readonly catalog: Catalog;
  readonly past: PastTables;
  readonly pins: Pins;
  readonly installer: Installer;
  readonly files: StoreFiles;
  readonly logger: Logger;
  readonly nowMs: () => number;
  /** Bytes of history a table may have; null: the default. */
  readonly bytesMax: number | null;
  /** History files a store may have before they are merged. */
  readonly filesMax: number;
  /** A backup will want the tables and descriptors that were there after this; null: none. */
  readonly neededAbove: () => bigint | null;
  /** Returns the oldest TSO as of which the change feed may read a table; null: none. */
  readonly feedNeedsFrom: (tableId: number) => bigint | null;
}

const dropOf = ({ dropHigh, dropLow }: HistoryFile): bigint => joinHalves(dropHigh, dropLow);

export class History {
  readonly #deps: HistoryDependencies;
  #timer: Timer | null = null;
  #pass: Promise<void> | null = null;
  #isStopped = false;
  merges = 0;
  failures = 0;

  constructor(deps: HistoryDependencies) {
    this.#deps = deps;
    this.#schedule();
  }

  #schedule(): void {
    if (this.#isStopped) return;
    this.#timer = this.#deps.env.timers.after(PASS_EVERY_MS, () => {
      this.request();
      this.#schedule();
    });
  }

  /** A store has new history: a pass now, if it has collected many files. */
  consider(region: Region): void {
    const { filesMax } = this.#deps;
    if (region.stores.some(({ history }) => history.length > filesMax)) this.request();
  }

  /** A pass in the background, unless one is running; a failure is logged, the next pass tries again. */
  request(): void {
    if (this.#isStopped || this.#pass !== null) return;
    void this.run().catch(this.#failed);
  }

  /**
   * Removes the dropped tables whose retention has passed. A close calls it, because a store that is
   * never open for a minute would keep them forever. A failure is logged, not thrown.
   */
  async removeExpiredTables(): Promise<void> {
    const { past } = this.#deps;
    if (past.dropped.length === 0) return;
    const work = (): Promise<void> => this.#dropTables(this.#forgettable(past.floors.disposable()));
    await this.#inTurn(work).catch(this.#failed);
  }

  readonly #failed = (error: unknown): void => {
    this.failures++;
    this.#deps.logger.error({ err: error }, 'history cleanup failed');
  };

  /** One pass, after the one that runs. */
  run(): Promise<void> {
    return this.#inTurn(() => this.#run());
  }

  /**
   * Deletes the tables' history up to `tso`, whatever the retention, and refuses older reads of
   * them. Stops at the oldest pin or running scan. Throws as `Installer#install` does.
   */
  giveUp(tables: readonly TableState[], tso: bigint): Promise<void> {
    return this.#inTurn(async () => {
      for (const table of tables) await this.#giveUp(table, tso);
    });
  }

  async #inTurn(work: () => Promise<void>): Promise<void> {
    while (this.#pass !== null) await this.#pass.catch(() => undefined); // Its own caller hears of it.
    const pass = work().finally(() => (this.#pass = null));
    this.#pass = pass;
    await pass;
  }

  async #run(): Promise<void> {
    const { catalog, past, manifest, pins } = this.#deps;
    const expired = pins.expired();
    if (expired.length > 0) await manifest.commit(expired);
    // The same for the whole pass: what one step leaves is what the next one counts on.
    const disposable = past.floors.disposable();
    const forgotten = this.#forgettable(disposable);
    await this.#dropTables(forgotten);
    const tables = [...catalog.tables(), ...past.dropped.map(({ table }) => table)];
    for (const table of tables) {
      await this.#deleteOld(table);
      await this.#dropFamilies(table, this.#spareFeed(table, disposable));
      await this.#dropDescriptors(table, this.#spareFeed(table, forgotten));
      await this.#mergeTable(table);
    }
  }

  async #giveUp(table: TableState, tso: bigint): Promise<void> {
    const { floors } = this.#deps.past;
    let horizon = 0n;
    await this.#install(
      table,
      () => (this.#isGone(table) ? [] : [table]),
      () => {
        const unpinned = this.#spareFeed(table, floors.disposableForSpace());
        horizon = unpinned < tso ? unpinned : tso;
        const old = historyOf(table).filter((entry) => dropOf(entry) <= horizon);
        const removals = old.map(({ file }) => remove('file', file.info.id));
        return [...removals, floors.raise(table.id, horizon)];
      },
    );
    await this.#dropFamilies(table, horizon);
    const forgotten = this.#forgettable(horizon);
    await this.#dropDescriptors(table, forgotten);
    const { droppedTso } = table.current;
    if (droppedTso !== null && droppedTso <= forgotten)
      await this.#dropTable({ table, droppedTso });
  }

  /** Returns the TSO up to which tables and descriptors may go: readers of the WAL need them too. */
  #forgettable(disposable: bigint): bigint {
    const needed = this.#deps.neededAbove();
    return needed !== null && needed < disposable ? needed : disposable;
  }

  /** Lowers the TSO up to which history may go, so that the feed keeps its old rows. */
  #spareFeed(table: TableState, disposable: bigint): bigint {
    const needed = this.#deps.feedNeedsFrom(table.id);
    return needed !== null && needed < disposable ? needed : disposable;
  }

  /**
   * Installs the edits for whatever `choose` finds. It is called first to spare an install when
   * there is nothing to do, and again in the plan, where its result counts.
   */
  async #install<T>(
    table: TableState,
    choose: () => readonly T[],
    buildEdits: (chosen: readonly T[]) => Edit[],
  ): Promise<void> {
    if (choose().length === 0) return;
    await this.#deps.installer.install({
      tables: [table],
      changes: 'files',
      freesSpace: true,
      plan: () => {
        const chosen = choose();
        return chosen.length === 0 ? STALE : { edits: buildEdits(chosen) };
      },
    });
  }

  async #dropTables(forgotten: bigint): Promise<void> {
    for (const dropped of this.#deps.past.dropped) {
      if (dropped.droppedTso <= forgotten) await this.#dropTable(dropped);
    }
  }

  /** Removes a dropped table whose retention has passed. */
  async #dropTable({ table, droppedTso }: DroppedTable): Promise<void> {
    const { past, manifest, installer } = this.#deps;
    await installer.install({
      tables: [table],
      changes: 'table',
      freesSpace: true,
      plan: () => ({
        edits: [past.floors.raise(null, droppedTso), ...recordsOfTable(manifest, table.id)],
      }),
    });
  }

  /** Deletes history files below the oldest readable TSO, and the oldest beyond the size limit. */
  #deleteOld(table: TableState): Promise<void> {
    const { past } = this.#deps;
    return this.#install(
      table,
      () => this.#chooseOld(table),
      (chosen) => {
        const newest = greatest(chosen.map(dropOf));
        const edits: Edit[] = chosen.map(({ file }) => remove('file', file.info.id));
        edits.push(past.floors.raise(table.id, newest));
        return edits;
      },
    );
  }

  #chooseOld(table: TableState): HistoryFile[] {
    if (this.#isGone(table)) return [];
    const { floors } = this.#deps.past;
    const placed = historyOf(table);
    const disposable = this.#spareFeed(table, floors.disposable());
    const disposableForSpace = this.#spareFeed(table, floors.disposableForSpace());
    let excess = placed.reduce((sum, { file }) => sum + file.info.sizeBytes, 0);
    excess -= this.#bytesMaxOf(table);
    placed.sort((a, b) => compare(dropOf(a), dropOf(b)));
    return placed.filter((entry) => {
      const drop = dropOf(entry);
      const goes = drop <= disposable || (excess > 0 && drop <= disposableForSpace);
      if (goes) excess -= entry.file.info.sizeBytes;
      return goes;
    });
  }

  #bytesMaxOf(table: TableState): number {
    if (this.#deps.bytesMax !== null) return this.#deps.bytesMax;
    let bytes = 0;
    for (const region of table.regions) {
      for (const store of region.stores) {
        for (const file of store.files) bytes += file.info.sizeBytes;
      }
    }
    return Math.max(HISTORY_BYTES_LEAST, bytes * HISTORY_SHARE);
  }

  /** Returns whether the table was dropped without its history since the pass began. */
  #isGone(table: TableState): boolean {
    return this.#deps.manifest.get('table', table.id) === undefined;
  }

  /** Removes the files of dropped families whose retention has passed. */
  #dropFamilies(table: TableState, disposable: bigint): Promise<void> {
    const { past, manifest } = this.#deps;
    const choose = (): { regionId: number; store: Store; droppedTso: bigint }[] =>
      (this.#isGone(table) ? [] : table.regions).flatMap((region) =>
        region.formerStores.flatMap((store) => {
          const tso = manifest.get('droppedId', droppedIdKey('family', store.familyId))?.tso;
          const isExpired = tso !== undefined && tso <= disposable;
          return isExpired ? [{ regionId: region.id, store, droppedTso: tso }] : [];
        }),
      );
    return this.#install(table, choose, (chosen) => [
      ...chosen.flatMap(({ regionId, store }) => [
        ...store.allFiles.map(({ info }) => remove('file', info.id)),
        remove('flushed', flushedKey(regionId, store.familyId)),
      ]),
      past.floors.raise(table.id, greatest(chosen.map(({ droppedTso }) => droppedTso))),
    ]);
  }

  /** Removes the descriptors that no reader may ask for. The families they name are gone by now. */
  #dropDescriptors(table: TableState, disposable: bigint): Promise<void> {
    const { manifest, past } = this.#deps;
    const choose = (): TableRecord[] => {
      const record = manifest.get('table', table.id);
      const from = record?.schemas.findLastIndex(({ tso }) => tso <= disposable) ?? 0;
      if (record === undefined || from <= 0) return [];
      return [{ ...record, schemas: record.schemas.slice(from) }];
    };
    return this.#install(table, choose, (records) =>
      records.flatMap((record) => [
        put('table', record),
        past.floors.raise(table.id, record.schemas[0]!.tso),
      ]),
    );
  }

  async #mergeTable(table: TableState): Promise<void> {
    const { files, filesMax } = this.#deps;
    const places = table.regions.flatMap((region) =>
      region.current.allStores.map(({ familyId: id, settings }) => ({
        table,
        region,
        family: { id, settings },
      })),
    );
    for (const place of places) {
      while (!this.#isStopped) {
        const history = this.#historyAt(place);
        const chosen = history.length > filesMax ? chooseMerge(history, filesMax) : null;
        if (chosen === null) break;
        try {
          await files.withPinned(place.region.current, () => this.#merge(place, chosen));
        } catch (error) {
          if (!isDamage(error)) throw error;
          // The other stores go on. The damaged file leaves with its retention.
          this.failures++;
          this.#deps.logger.error({ err: error }, 'failed to merge history files');
          break;
        }
      }
    }
  }

  /** Returns the current history files of a store; none if its region or table is gone. */
  #historyAt({ table, region, family }: FilePlace): readonly HistoryFile[] {
    if (this.#isGone(table) || table.regionOf(region.startKey) !== region) return [];
    return region.current.storeOf(family.id)?.history ?? [];
  }

  async #merge(place: FilePlace, chosen: readonly HistoryFile[]): Promise<void> {
    const { env, files, past, nowMs, installer } = this.#deps;
    const { path } = await files.place(place);
    const outputPath = `${path}.history`;
    const oldest = this.#spareFeed(place.table, past.floors.disposable());
    const output = await env.executor.run(
      historyMergeJob({
        settings: place.family.settings,
        files: chosen.map(({ file: { info }, dropHigh, dropLow, dropsByCell }) => ({
          path: info.path,
          stamp: info.stamp,
          fromRow: info.fromRow,
          toRow: info.toRow,
          dropHigh,
          dropLow,
          dropsByCell,
        })),
        outputPath,
        oldestHigh: highOf(oldest),
        oldestLow: lowOf(oldest),
        nowMs: nowMs(),
      }),
    );
    await files.syncFolderOf(outputPath);
    const isInstalled = await installer.install({
      tables: [place.table],
      changes: 'files',
      regions: [place.region],
      plan: () => {
        const history = this.#historyAt(place);
        if (!chosen.every((entry) => history.includes(entry))) return STALE;
        return { edits: this.#buildMergeEdits(place, chosen, output) };
      },
    });
    if (isInstalled) this.merges++;
    else if (output.file !== null) await files.discard([output.file.path]);
  }

  #buildMergeEdits(
    place: FilePlace,
    chosen: readonly HistoryFile[],
    output: HistoryMergeOutput,
  ): Edit[] {
    const { manifest, files, past } = this.#deps;
    const drop = greatest(chosen.map(dropOf));
    const added = chosen.map(({ file }) => manifest.get('file', file.info.id)?.addedTso ?? 0n);
    const record =
      output.file === null
        ? null
        : files.recordOf(output.file, place, {
            kind: 'history',
            maxFlushedTso: null,
            dropTso: drop,
            flags: [MERGED_FLAG],
            addedTso: greatest(added),
            level: 1 + Math.max(...chosen.map(({ file }) => file.info.level)),
          });
    const edits: Edit[] = chosen.map(({ file }) => remove('file', file.info.id));
    if (record !== null) edits.push(put('file', record));
    const gone = joinHalves(output.goneHigh, output.goneLow);
    if (gone > 0n) edits.push(past.floors.raise(place.table.id, gone));
    return edits;
  }

  /** Figures for status and metrics. */
  status(): HistoryStatus {
    const { catalog, past, pins } = this.#deps;
    const tables: TableHistory[] = [];
    let bytes = 0;
    let files = 0;
    for (const table of catalog.tables()) {
      const placed = historyOf(table);
      const size = placed.reduce((sum, { file }) => sum + file.info.sizeBytes, 0);
      bytes += size;
      files += placed.length;
      tables.push({
        table: table.name,
        bytes: size,
        files: placed.length,
        oldestReadableTso: past.floors.earliest(table.id),
      });
    }
    const droppedBytes = past.dropped
      .flatMap(({ table }) => table.regions.flatMap(({ current }) => current.files))
      .reduce((sum, { info }) => sum + info.sizeBytes, 0);
    const need = pins.oldest();
    return {
      bytes,
      files,
      merges: this.merges,
      droppedTables: past.dropped.length,
      droppedBytes,
      oldestReadableTso: past.floors.earliest(null),
      oldestReaderTso: need?.tso ?? null,
      oldestReader: need?.owner ?? null,
      tables,
    };
  }

  /** Starts no more; waits for the pass under way. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#timer?.cancel();
    await this.#pass?.catch(() => undefined); // Its own caller hears of it.
  }
}

function historyOf(table: TableState): HistoryFile[] {
  return table.regions.flatMap(({ current }) =>
    current.allStores.flatMap(({ history }) => history),
  );
}

const greatest = (values: readonly bigint[]): bigint => values.reduce((a, b) => (a > b ? a : b));

/** Returns files that are small in proportion to the newer ones, or null if there are none. */
function chooseMerge(history: readonly HistoryFile[], filesMax: number): HistoryFile[] | null {
  const oldestFirst = history.toSorted((a, b) => compare(dropOf(a), dropOf(b)));
  const sizes = oldestFirst.map(({ file }) => file.info);
  const isForced = oldestFirst.length > FORCED_FACTOR * filesMax;
  const chosen = selectCompaction(sizes, MERGE_RULES, isForced);
  return chosen === null ? null : oldestFirst.slice(chosen.from, chosen.to).toReversed();
}

const compare = (a: bigint, b: bigint): number => (a < b ? -1 : a > b ? 1 : 0);
