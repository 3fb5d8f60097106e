/**
 * Compactions. After each flush the ratio rules decide whether a store has files to merge; a major
 * compaction takes all of them. A few run at a time, the store with the most files first, so that
 * one hot region does not starve the others. A worker rewrites the files of a pinned version.
 */
import { NEWEST, highOf, isLess } from '../../cell/index.ts';
import { familyFileOptions } from '../../hfile/index.ts';
import { isDamage, within } from '../../io/index.ts';
import type { Env, Timer } from '../../io/index.ts';
import {
  COMPACTION_RULES,
  LOAD_RULES,
  OFF_PEAK_RATIO,
  RewriteControl,
  identityOf,
  isOffPeak,
  rewriteJob,
  selectCompaction,
} from '../../region/index.ts';
import type {
  CompactionRules,
  OffPeakHours,
  Region,
  RewriteInput,
  RewriteOutput,
  Store,
  StoreFile,
} from '../../region/index.ts';
import { tsoFrom } from '../../tso/index.ts';
import { compactionRulesOf } from './compaction_rules.ts';
import { switchFiles } from '../install/file_switch.ts';
import type { FileSwitchDependencies, HistoryWaiver } from '../install/file_switch.ts';
import type { Logger } from '../logger.ts';
import { DUE_FLAG, PLANNED_FLAG } from '../state/store_files.ts';
import type { FilePlace } from '../state/store_files.ts';
import type { TableState } from '../state/table_state.ts';

/**
 * A store with this many files is compacted even if no selection meets the size ratio (HBase:
 * blockingStoreFiles is 16).
 */
const FILES_FORCED = 12;
const FILES_FORCED_IN_LOAD = 24;
/**
 * Full memstores signal a heavy write load, which counts as over once they have not filled for this
 * long. The time must cover writers that compactions have slowed to a third of their speed.
 * Otherwise those would never get LOAD_RULES, and would stay slow.
 */
const LOAD_MS = 5000;
const POLL_MS = 100;

/** A compaction that maintenance has planned. */
export interface PlannedCompaction {
  /** False: the files of `chooseMerge`, up to `bytesMax`. */
  readonly isMajor: boolean;
  readonly bytesMax: number;
  /** Only cells that have expired by this time are dropped; null: by the store's time. */
  readonly confirmedMs: number | null;
  /** A major compaction keeps the delete markers that were written within this time. */
  readonly keepsMarkersMs: number;
  readonly onProgress: (bytes: number) => void;
  readonly isStopped: () => boolean;
}

export interface CompactorDependencies extends FileSwitchDependencies {
  readonly env: Env;
  readonly logger: Logger;
  readonly nowMs: () => number;
  /** If false, only requested compactions run. */
  readonly isAutomatic: boolean;
  readonly concurrencyMax: number;
  /** 0 means unlimited. */
  readonly bytesPerSecondMax: number;
  /** Called when a compaction has given a region new files, and perhaps new history. */
  readonly compacted?: (table: TableState, region: Region) => void;
  readonly rules?: CompactionRules;
  readonly offPeakHours: OffPeakHours | null;
}

/** Identifies a store across the versions of its region. */
const keyOf = ({ region, family }: FilePlace): string => `${region.id}/${family.id}`;

/** Returns the current version of the place's store, or null if the store is gone. */
const storeAt = ({ table, region, family }: FilePlace): Store | null =>
  table.liveStore(region, family.id);

const fileCountAt = (place: FilePlace): number => storeAt(place)?.files.length ?? 0;

const placesOf = (table: TableState, region: Region): FilePlace[] =>
  table.families.map((family) => ({ table, region, family }));

export class Compactor {
  readonly #deps: CompactorDependencies;
  readonly #rules: CompactionRules;
  /** Stores queued for compaction. */
  readonly #waiting = new Map<string, FilePlace>();
  readonly #running = new Map<string, Promise<void>>();
  /** Runs out LOAD_MS after memory was last full. */
  #loadTimer: Timer | null = null;
  /** Regions to check again under the normal rules when the write load ends. */
  readonly #deferred = new Map<Region, TableState>();
  /** Files that a compaction could not read. Minor compactions go around them. */
  readonly #damaged = new WeakSet<StoreFile>();
  /** The tables that a vacuum is working on while the disk is short of space. */
  readonly waivers: Map<TableState, HistoryWaiver> = new Map();
  /** Planned compactions may take hours, so they run beside those that writers need. */
  #plannedCount = 0;
  #isStopped = false;
  compactions = 0;
  failures = 0;

  constructor(deps: CompactorDependencies) {
    this.#deps = deps;
    this.#rules = deps.rules ?? COMPACTION_RULES;
  }

  get runningCount(): number {
    return this.#running.size;
  }

  get waitingCount(): number {
    return this.#waiting.size;
  }

  /** Starts or extends a period of write load. Call it when memory pressure triggers a flush. */
  memoryFilled(): void {
    this.#loadTimer?.cancel();
    this.#loadTimer = this.#deps.env.timers.after(LOAD_MS, () => {
      this.#loadTimer = null;
      for (const [region, table] of this.#deferred) this.consider(table, region);
      this.#deferred.clear();
    });
  }

  /** Queues the region's stores that need a compaction. */
  consider(table: TableState, region: Region): void {
    for (const place of placesOf(table, region)) {
      if (this.#chooseAutomatic(place) !== null) this.#waiting.set(keyOf(place), place);
    }
    this.#startWaiting();
  }

  #chooseAutomatic(place: FilePlace): readonly StoreFile[] | null {
    if (!place.table.settings.compactionEnabled) return null;
    const isLoading = this.#loadTimer !== null;
    if (isLoading) this.#deferred.set(place.region, place.table);
    const store = storeAt(place);
    return store === null
      ? null
      : this.#choose(place.table, store, isLoading ? LOAD_RULES : undefined);
  }

  /**
   * Returns the files that maintenance would merge, or null. It prefers a choice within `bytesMax`.
   * Only files of like size are merged, or each short program would rewrite the whole store.
   */
  chooseMerge(place: FilePlace, bytesMax: number): readonly StoreFile[] | null {
    const store = storeAt(place);
    if (store === null || store.files.length < 2) return null;
    const rules = { ...this.#rules, sizeMin: 0 };
    const chosen = this.#choose(place.table, store, rules);
    let bytes = 0;
    const newest = chosen?.filter(({ info }) => (bytes += info.sizeBytes) <= bytesMax) ?? [];
    if (bytes <= bytesMax || newest.length < 2) return chosen;
    return this.#chooseAmong(place.table, store, newest, rules) ?? chosen;
  }

  #choose(
    table: TableState,
    store: Store,
    rules: CompactionRules = this.#rulesNow(table),
  ): readonly StoreFile[] | null {
    // Only neighbours may be merged, so each run of files between damaged ones stands alone.
    const runs: StoreFile[][] = [[]];
    for (const file of store.files) {
      if (this.#damaged.has(file)) runs.push([]);
      else runs.at(-1)!.push(file);
    }
    const choices = runs.map((files) => this.#chooseAmong(table, store, files, rules));
    return choices.find((choice) => choice !== null) ?? null;
  }

  #chooseAmong(
    table: TableState,
    store: Store,
    files: readonly StoreFile[],
    defaults: CompactionRules,
  ): readonly StoreFile[] | null {
    // References left by a split take priority, and are rewritten with all the other files.
    if (files.some(({ info }) => info.isReference)) return files;
    const oldestFirst = files.toReversed();
    const sizes = oldestFirst.map((file) => file.info);
    const rules = compactionRulesOf(table.current.configured, store.settings.name, defaults);
    const forced = Math.max(
      defaults === LOAD_RULES ? FILES_FORCED_IN_LOAD : FILES_FORCED,
      rules.filesMin,
    );
    const chosen = selectCompaction(sizes, rules, oldestFirst.length >= forced);
    if (chosen !== null) return oldestFirst.slice(chosen.from, chosen.to).toReversed();
    // A file of HBase or of an earlier release makes each miss of the cache convert a large block.
    const costly = files.find(({ wantsRewrite }) => wantsRewrite);
    return costly !== undefined && familyFileOptions(store.settings).rowBlocks === true
      ? [costly]
      : null;
  }

  #rulesNow({ regions }: TableState): CompactionRules {
    const { offPeakHours, nowMs } = this.#deps;
    // Regions share the memstore budget, so more regions mean smaller flushed files.
    const rules = { ...this.#rules, sizeMin: this.#rules.sizeMin / regions.length };
    if (offPeakHours === null) return rules;
    const hour = new Date(nowMs()).getHours();
    return isOffPeak(offPeakHours, hour) ? { ...rules, ratio: OFF_PEAK_RATIO } : rules;
  }

  #startWaiting(): void {
    while (
      !this.#isStopped &&
      this.#running.size - this.#plannedCount < this.#deps.concurrencyMax &&
      this.#waiting.size > 0
    ) {
      const place = this.#next();
      if (place === null) return;
      this.#waiting.delete(keyOf(place));
      const files = this.#chooseAutomatic(place);
      if (files === null) continue;
      void this.#start(place, files, false).catch((error: unknown) => {
        this.failures++;
        const fields = { err: error, table: place.table.name, region: place.region.encodedName };
        this.#deps.logger.error(fields, 'a compaction failed');
      });
    }
  }

  /** The waiting store with the most files that is not being compacted. */
  #next(): FilePlace | null {
    let next: FilePlace | null = null;
    for (const place of this.#waiting.values()) {
      if (this.#running.has(keyOf(place))) continue;
      if (next === null || fileCountAt(place) > fileCountAt(next)) next = place;
    }
    return next;
  }

  /**
   * Compacts the region's stores now and waits. `isMajor`: all files of each store. As in HBase,
   * COMPACTION_ENABLED false stops requested compactions too.
   */
  compact(table: TableState, region: Region, isMajor: boolean): Promise<void> {
    if (!table.settings.compactionEnabled) return Promise.resolve();
    return this.#compactEach(placesOf(table, region), isMajor, (store) =>
      isMajor ? store.files : this.#choose(table, store),
    );
  }

  /** Rewrites the stores that share files with other regions, so that each has files of its own. */
  compactReferences(table: TableState, region: Region): Promise<void> {
    return this.#compactEach(placesOf(table, region), false, ({ files }) =>
      files.some(({ info }) => info.isReference) ? files : null,
    );
  }

  /**
   * Runs a compaction of maintenance, after the store's running one. Returns false if it was
   * stopped or found nothing to do. Throws what failed.
   */
  async compactPlanned(place: FilePlace, planned: PlannedCompaction): Promise<boolean> {
    const key = keyOf(place);
    while (this.#running.has(key)) await this.#running.get(key)?.catch(() => undefined);
    const { isMajor, bytesMax } = planned;
    const files = (isMajor ? storeAt(place)?.files : this.chooseMerge(place, bytesMax)) ?? [];
    if (files.length === 0 || !place.table.settings.compactionEnabled) return false;
    await this.#start(place, files, isMajor, planned);
    return storeAt(place)?.files.includes(files[0]!) === false;
  }

  async #compactEach(
    places: readonly FilePlace[],
    isMajor: boolean,
    choose: (store: Store) => readonly StoreFile[] | null,
  ): Promise<void> {
    const filesAt = (place: FilePlace): readonly StoreFile[] => {
      const store = storeAt(place);
      return (store === null ? null : choose(store)) ?? [];
    };
    for (const place of places) {
      const key = keyOf(place);
      // Checked after each wait: only one of several waiters may start the next compaction.
      // A failure is reported to the caller that started it.
      while (this.#running.has(key)) await this.#running.get(key)?.catch(() => undefined);
      const files = filesAt(place);
      if (files.length > 0) await this.#start(place, files, isMajor);
    }
  }

  #start(
    place: FilePlace,
    files: readonly StoreFile[],
    isMajor: boolean,
    planned?: PlannedCompaction,
  ): Promise<void> {
    if (planned !== undefined) this.#plannedCount++;
    const work = (): Promise<void> =>
      this.#compact(place, files, isMajor, planned, this.waivers.get(place.table));
    const compaction = this.#deps.files.withPinned(place.region.current, work).finally(() => {
      this.#running.delete(keyOf(place));
      if (planned !== undefined) this.#plannedCount--;
      this.#startWaiting();
    });
    this.#running.set(keyOf(place), compaction);
    return compaction;
  }

  /** Returns the job that merges the chosen files, or null if their store is gone. */
  #inputOf(
    place: FilePlace,
    chosen: readonly StoreFile[],
    { path, historyPath }: { readonly path: string; readonly historyPath: string | null },
  ): RewriteInput | null {
    const { files, nowMs, bytesPerSecondMax } = this.#deps;
    const store = storeAt(place);
    if (store === null) return null;
    const isAll = chosen.length === store.files.length;
    return {
      // Delete markers go whenever all files are merged (HBase: ScanType of a request of all
      // files), unless one from a loaded or staged file still has to hide older cells in memory.
      kind: isAll && !isMemoryOlder(store, chosen) ? 'major' : 'minor',
      settings: store.settings,
      memstores: [],
      files: chosen.map(({ info }) => ({
        path: info.path,
        stamp: info.stamp,
        identity: identityOf(info),
        fromRow: info.fromRow,
        toRow: info.toRow,
      })),
      outputPath: path,
      historyPath,
      readHigh: NEWEST,
      readLow: NEWEST,
      nowMs: nowMs(),
      purgeDeletesAfterMs: 0,
      hasTags: chosen.some(({ info }) => info.hasTags),
      isSynced: true,
      nativeChecksums: files.nativeChecksums,
      bytesPerSecondMax,
    };
  }

  async #compact(
    place: FilePlace,
    chosen: readonly StoreFile[],
    isMajor: boolean,
    planned?: PlannedCompaction,
    offered?: HistoryWaiver,
  ): Promise<void> {
    const { env, files } = this.#deps;
    const { table, region, family } = place;
    const paths = await files.place(place);
    if (offered !== undefined) await offered.settle();
    const waiver = offered?.holds() === true ? offered : undefined;
    const input = this.#inputOf(place, chosen, waiver ? { ...paths, historyPath: null } : paths);
    if (input === null) return;
    const flags = isMajor && chosen.length === fileCountAt(place) ? ['major'] : [];
    const rewriting =
      planned === undefined
        ? env.executor.run(rewriteJob(input))
        : this.#rewritePlanned(input, planned);
    const output = await rewriting.catch((error: unknown) => {
      this.#noteDamage(place, chosen, error);
      throw error;
    });
    if (output === null) return;
    if (planned?.isMajor === true) flags.push(DUE_FLAG + findDueMs(input, output, planned));
    const historyFlags = planned === undefined ? [] : [PLANNED_FLAG];
    await files.syncFolderOf(input.outputPath);
    const names = { table: table.name, region: region.encodedName, family: family.settings.name };
    const level = 1 + Math.max(0, ...chosen.map((file) => file.info.level));
    const change = { place, output, flush: null, inputs: chosen, isSynced: true, flags, level };
    if (waiver !== undefined) await waiver.settle();
    const control = { kind: 'compact', ...names } as const;
    if ((await switchFiles(this.#deps, control, [{ ...change, historyFlags, waiver }])) === 0) {
      // A reader that came meanwhile needs the history after all.
      if (waiver !== undefined) await this.#compact(place, chosen, isMajor, planned);
      return;
    }
    this.compactions++;
    // A write load may have left more files than one compaction takes.
    if (
      !isMajor &&
      planned === undefined &&
      this.#deps.isAutomatic &&
      chosen.length >= this.#rules.filesMax
    )
      this.consider(table, region);
    this.#deps.compacted?.(table, region);
  }

  /** Returns null if the rewrite was stopped. Its output is then removed. */
  async #rewritePlanned(
    input: RewriteInput,
    planned: PlannedCompaction,
  ): Promise<RewriteOutput | null> {
    const { env, files } = this.#deps;
    const { isMajor, confirmedMs, keepsMarkersMs } = planned;
    const control = new RewriteControl();
    const nowMs = Math.min(input.nowMs, confirmedMs ?? Infinity);
    const keptFromTso = tsoFrom(Math.max(0, nowMs - keepsMarkersMs));
    const job = rewriteJob({
      ...input,
      nowMs,
      keptMarkersHigh: isMajor ? highOf(keptFromTso) : Infinity,
      control: control.words,
    });
    const running = env.executor.run(job);
    const abandon = async (): Promise<null> => {
      control.cancel();
      const unused = await running.catch(() => null);
      await files.discard([unused?.file, unused?.history].flatMap((file) => file?.path ?? []));
      return null;
    };
    try {
      for (let output = null; !planned.isStopped(); planned.onProgress(control.bytes)) {
        if (output !== null) return output;
        output = await within(env.timers, POLL_MS, running, null);
      }
    } catch (error) {
      await abandon();
      throw error;
    }
    return abandon();
  }

  #noteDamage(place: FilePlace, chosen: readonly StoreFile[], error: unknown): void {
    if (!isDamage(error)) return;
    const file = chosen.find(({ info }) => info.path === error.path);
    if (file === undefined || this.#damaged.has(file)) return;
    this.#damaged.add(file);
    file.noteFailure(error);
    if (this.#deps.isAutomatic) this.consider(place.table, place.region);
  }

  /** Stops scheduling compactions and waits for the running ones. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#loadTimer?.cancel();
    this.#waiting.clear();
    await Promise.allSettled(this.#running.values());
  }
}

/** Returns when another compaction of the output would drop a marker, or a cell by its own TTL. */
function findDueMs(
  input: RewriteInput,
  { outlook }: RewriteOutput,
  planned: PlannedCompaction,
): number {
  if (outlook === undefined || input.kind !== 'major') return 0;
  const markersMs = outlook.hasMarkers ? input.nowMs + planned.keepsMarkersMs : Infinity;
  return Math.min(outlook.expiryMs + 1, markersMs);
}

/** Whether memory holds cells that were written before some cell of these files. */
function isMemoryOlder(store: Store, files: readonly StoreFile[]): boolean {
  return store.memstores.some(
    ({ cellCount, stats }) =>
      cellCount > 0 &&
      files.some(({ info }) =>
        isLess(
          stats.minWriteHigh,
          stats.minWriteLow,
          info.maxWriteHigh ?? 0,
          info.maxWriteLow ?? 0,
        ),
      ),
  );
}
