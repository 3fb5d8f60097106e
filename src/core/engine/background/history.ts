/**
 * History cleanup. A pass deletes history files that no reader may use, merges small ones, and
 * removes dropped tables and families whose retention has passed. One pass runs at a time: when
 * maintenance finds it due, and soon after a store has collected many history files.
 *
 * A deletion first raises the GC horizon in memory, which refuses older reads at once. One install
 * then removes the records and makes the horizon durable. The files go with their last reader.
 */
import { isDamage } from '../../../io/index.ts';
import type { Env } from '../../../io/index.ts';
import { droppedIdKey, flushedKey, remove, put } from '../../../storage/manifest/index.ts';
import type { Edit, TableRecord } from '../../../storage/manifest/index.ts';
import type { HistoryStatus, TableHistory } from '../../../base/model/index.ts';
import {
  RewriteControl,
  historyMergeJob,
  selectCompaction,
} from '../../../storage/region/index.ts';
import type {
  CompactionRules,
  HistoryFile,
  HistoryMergeOutput,
  Region,
  Store,
} from '../../../storage/region/index.ts';
import { STALE } from '../install/installer.ts';
import type { Installer } from '../install/installer.ts';
import type { Reads } from '../read/reads.ts';
import type { ConfirmedClock } from '../state/confirmed_clock.ts';
import type { Logger } from '../logger.ts';
import { buildTableRemovals } from '../state/past_tables.ts';
import type { DroppedTable } from '../state/past_tables.ts';
import { greater, highOf, joinHalves, lowOf } from '../../../base/cell/index.ts';
import { MERGED_FLAG, PLANNED_FLAG } from '../state/store_files.ts';
import type { FilePlace, StoreFiles } from '../state/store_files.ts';
import type { TableState } from '../state/table_state.ts';
import { estimateWorkMs, measureWork } from './compaction_work.ts';
import {
  HistoryRetention,
  compare,
  dropOf,
  historyOf,
  isPlanned,
  sizeOf,
} from './history_retention.ts';
import type { KeptHistory, RetentionDependencies } from './history_retention.ts';

/** Above this multiple of `historyFilesMax`, files are merged regardless of the size ratio. */
const FORCED_FACTOR = 2;
const MEBIBYTE = 1024 * 1024;
/** Merges files of similar size, to bound write amplification. Large files are left alone. */
const MERGE_RULES: CompactionRules = {
  filesMin: 3,
  filesMax: 32,
  ratio: 1.2,
  sizeMin: MEBIBYTE,
  sizeMax: 64 * MEBIBYTE,
};

interface HistoryDependencies extends RetentionDependencies {
  readonly env: Env;
  readonly installer: Installer;
  readonly files: StoreFiles;
  readonly logger: Logger;
  readonly reads: Pick<Reads, 'clock'>;
  readonly confirmedClock: ConfirmedClock;
  readonly log: object | null;
}

export class History {
  readonly #deps: HistoryDependencies;
  #pass: Promise<void> | null = null;
  #isStopped = false;
  readonly #control = new RewriteControl();
  merges = 0;
  failures = 0;

  constructor(deps: HistoryDependencies) {
    this.#deps = deps;
  }

  /** Starts a pass if one of the region's stores has too many history files. */
  consider(region: Region): void {
    const { settings, confirmedClock, logger } = this.#deps;
    if (this.#isStopped || this.#pass !== null) return;
    if (region.stores.every(({ history }) => history.length <= settings.historyFilesMax)) return;
    this.run(confirmedClock.confirmedMs()).catch((error: unknown) => {
      this.failures++;
      logger.error({ err: error }, 'history cleanup failed');
    });
  }

  /** Returns what a pass would remove, now or later. */
  survey(nowMs: number): KeptHistory[] {
    const { historyFilesMax } = this.#deps.settings;
    const isMergeable = ({ history }: Store): boolean =>
      history.length > historyFilesMax && chooseMerge(history, historyFilesMax) !== null;
    return new HistoryRetention(this.#deps, nowMs).survey(isMergeable);
  }

  /**
   * Runs one pass, after the one under way. It judges retentions and leases as of `nowMs`, and
   * merges files for about `mergeMsMax` at most. Throws as `Installer#install` does.
   */
  run(
    nowMs: number = this.#deps.reads.clock.followedMs(),
    mergeMsMax: number = Infinity,
  ): Promise<void> {
    return this.#runExclusive(() => this.#run(nowMs, { ms: mergeMsMax }));
  }

  /**
   * Deletes the tables' history up to `tso`, whatever the retention, and refuses older reads of
   * them. Stops at the oldest pin or running scan. Throws as `Installer#install` does.
   */
  giveUp(tables: readonly TableState[], tso: bigint): Promise<void> {
    return this.#runExclusive(async () => {
      for (const table of tables) await this.#giveUp(table, tso);
    });
  }

  /** Deletes the table's history files that nobody needs, whatever the retention. Throws as `run`. */
  giveUpFiles(table: TableState): Promise<void> {
    const retention = new HistoryRetention(this.#deps, this.#deps.confirmedClock.confirmedMs());
    return this.#runExclusive(async () => {
      await this.#deleteOld(table, retention, 0);
      await this.#deps.files.removalsSettled();
    });
  }

  /**
   * Removes the folders of a table that was dropped without its history, and the ids of earlier
   * ones, for which no pass becomes due. Throws IoException.
   */
  async forget(table: TableState): Promise<void> {
    await this.#deps.files.removeFolders(table);
    await this.#runExclusive(() => this.#forgetDroppedIds());
  }

  async #runExclusive(work: () => Promise<void>): Promise<void> {
    while (this.#pass !== null) await this.#pass.catch(() => undefined); // Its caller gets it.
    const pass = work().finally(() => (this.#pass = null));
    this.#pass = pass;
    await pass;
  }

  async #run(nowMs: number, budget: { ms: number }): Promise<void> {
    const { catalog, past, manifest, pins, files } = this.#deps;
    const retention = new HistoryRetention(this.#deps, nowMs);
    const expired = pins.expired(nowMs);
    if (expired.length > 0) await manifest.commit(expired);
    // One horizon serves the whole pass, because each step relies on the deletions before it.
    const disposable = past.floors.disposable(nowMs);
    const schemaHorizon = retention.capForLog(disposable);
    for (const dropped of past.dropped) {
      if (dropped.droppedTso <= schemaHorizon) await this.#dropTable(dropped);
    }
    const tables = [...catalog.tables(), ...past.dropped.map(({ table }) => table)];
    for (const table of tables) {
      await this.#deleteOld(table, retention);
      await this.#dropFamilies(table, retention.capForTable(table, disposable));
      await this.#dropDescriptors(table, retention.capForTable(table, schemaHorizon));
      await this.#mergeTable(table, retention, budget);
    }
    await this.#forgetDroppedIds();
    await files.removalsSettled();
  }

  /** Removes the ids of dropped tables and families that no WAL record, file or descriptor has. */
  async #forgetDroppedIds(): Promise<void> {
    const { manifest, archive, log } = this.#deps;
    if (manifest.size('droppedId') === 0) return;
    const firstTso = log === null ? null : await archive.firstTso();
    const used = { table: new Set<number>(), family: new Set<number>() };
    for (const { tableId, familyId } of manifest.all('file')) {
      used.table.add(tableId);
      used.family.add(familyId);
    }
    for (const { id, schemas } of manifest.all('table')) {
      used.table.add(id);
      for (const one of schemas.flatMap(({ familyIds }) => Object.values(familyIds)))
        used.family.add(one);
    }
    // A repair records ids with the TSO 1, which says nothing about their last WAL record.
    const gone = [...manifest.all('droppedId')].filter(
      ({ kind, id, tso }) =>
        tso > 1n && (firstTso === null || tso < firstTso) && !used[kind].has(id),
    );
    await manifest.commit(gone.map(({ kind, id }) => remove('droppedId', droppedIdKey(kind, id))));
  }

  async #giveUp(table: TableState, tso: bigint): Promise<void> {
    const { floors } = this.#deps.past;
    const retention = new HistoryRetention(this.#deps, this.#deps.reads.clock.followedMs());
    let horizon = 0n;
    await this.#install(
      table,
      () => (this.#isGone(table) ? [] : [table]),
      () => {
        const unpinned = retention.capForFeed(table, floors.disposableForSpace());
        horizon = unpinned < tso ? unpinned : tso;
        const old = historyOf(table).filter((entry) => dropOf(entry) <= horizon);
        const removals = old.map(({ file }) => remove('file', file.info.id));
        return [...removals, floors.raise(table.id, horizon)];
      },
    );
    await this.#dropFamilies(table, horizon);
    const schemaHorizon = retention.capForLog(horizon);
    await this.#dropDescriptors(table, schemaHorizon);
    const { droppedTso } = table.current;
    if (droppedTso !== null && droppedTso <= schemaHorizon)
      await this.#dropTable({ table, droppedTso });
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

  /** Removes a dropped table whose retention has passed. */
  async #dropTable({ table, droppedTso }: DroppedTable): Promise<void> {
    const { past, manifest, installer } = this.#deps;
    await installer.install({
      tables: [table],
      changes: 'table',
      freesSpace: true,
      plan: () => ({
        edits: [past.floors.raise(null, droppedTso), ...buildTableRemovals(manifest, table.id)],
      }),
    });
    await this.#deps.files.removeFolders(table);
  }

  /** Deletes history files below the oldest readable TSO, and the oldest beyond the size limit. */
  #deleteOld(table: TableState, retention: HistoryRetention, bytesMax?: number): Promise<void> {
    const { past } = this.#deps;
    return this.#install(
      table,
      () => (this.#isGone(table) ? [] : retention.chooseOld(table, bytesMax)),
      (chosen) => {
        const newest = greatest(chosen.map(dropOf));
        const edits: Edit[] = chosen.map(({ file }) => remove('file', file.info.id));
        edits.push(past.floors.raise(table.id, newest));
        return edits;
      },
    );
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

  async #mergeTable(
    table: TableState,
    retention: HistoryRetention,
    budget: { ms: number },
  ): Promise<void> {
    const { files } = this.#deps;
    const filesMax = this.#deps.settings.historyFilesMax;
    const places = table.regions.flatMap((region) =>
      region.current.allStores.map(({ familyId: id, settings }) => ({
        table,
        region,
        family: { id, settings },
      })),
    );
    for (const place of places) {
      while (!this.#isStopped && !this.#control.isCancelled) {
        const history = this.#historyAt(place);
        const chosen = history.length > filesMax ? chooseMerge(history, filesMax) : null;
        if (chosen === null) break;
        const inputs = chosen.map(({ file }) => file);
        if (budget.ms < Infinity) await measureWork(inputs, place.family.settings);
        const workMs = estimateWorkMs(inputs, place.family.settings);
        if (workMs > budget.ms) break;
        if (this.#historyAt(place) !== history && budget.ms < Infinity) continue;
        budget.ms -= workMs;
        try {
          await files.withInputs(inputs, () => this.#merge(place, chosen, retention));
        } catch (error) {
          if (this.#control.isCancelled) return;
          if (!isDamage(error)) throw error;
          // Continue with the other stores. The damaged file is deleted when it expires.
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

  async #merge(
    place: FilePlace,
    chosen: readonly HistoryFile[],
    retention: HistoryRetention,
  ): Promise<void> {
    const { env, files, reads, installer } = this.#deps;
    const { path } = await files.place(place);
    const outputPath = `${path}.history`;
    const oldest = retention.disposable(place.table);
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
        nowMs: reads.clock.followedMs(),
        control: this.#control.words,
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
    const planned = chosen.filter((entry) => isPlanned(manifest, entry));
    const record =
      output.file === null
        ? null
        : files.recordOf(output.file, place, {
            kind: 'history',
            maxFlushedTso: null,
            dropTso: drop,
            flags:
              2 * sizeOf(planned) > sizeOf(chosen) ? [MERGED_FLAG, PLANNED_FLAG] : [MERGED_FLAG],
            addedTso: greatest(added),
            level: 1 + Math.max(...chosen.map(({ file }) => file.info.level)),
          });
    const edits: Edit[] = chosen.map(({ file }) => remove('file', file.info.id));
    if (record !== null) edits.push(put('file', record));
    const gone = joinHalves(output.goneHigh, output.goneLow);
    if (gone > 0n) edits.push(past.floors.raise(place.table.id, gone));
    return edits;
  }

  /** Returns the history's statistics, for status and metrics. */
  status(): HistoryStatus {
    const { catalog, past, pins } = this.#deps;
    const tables: TableHistory[] = [];
    let bytes = 0;
    let files = 0;
    for (const table of catalog.tables()) {
      const historyFiles = historyOf(table);
      const size = sizeOf(historyFiles);
      bytes += size;
      files += historyFiles.length;
      tables.push({
        table: table.name,
        bytes: size,
        files: historyFiles.length,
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

  /** Cancels the running merge, and starts no other. */
  endMerges(): void {
    this.#control.cancel();
  }

  /** Stops automatic passes and waits for the running one. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#pass?.catch(() => undefined); // Its caller gets the error.
  }
}

const greatest = (values: readonly bigint[]): bigint => values.reduce(greater);

/** Returns files that are small in proportion to the newer ones, or null if there are none. */
function chooseMerge(history: readonly HistoryFile[], filesMax: number): HistoryFile[] | null {
  const oldestFirst = history.toSorted((a, b) => compare(dropOf(a), dropOf(b)));
  const sizes = oldestFirst.map(({ file }) => file.info);
  const isForced = oldestFirst.length > FORCED_FACTOR * filesMax;
  const chosen = selectCompaction(sizes, MERGE_RULES, isForced);
  return chosen === null ? null : oldestFirst.slice(chosen.from, chosen.to).toReversed();
}
