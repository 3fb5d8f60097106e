/** Decides which history may be deleted at a given time, and what holds the rest. Read-only. */
import { joinHalves, lesser } from '../../../base/cell/index.ts';
import { type Manifest, droppedIdKey } from '../../../storage/manifest/index.ts';
import type { HistoryFile, Store } from '../../../storage/region/index.ts';
import { physicalMsOf } from '../../../storage/tso/index.ts';
import { FEED_OWNER } from '../install/log_archive.ts';
import type { LogArchive, LogNeed } from '../install/log_archive.ts';
import type { Settings } from '../options.ts';
import type { Catalog } from '../state/catalog.ts';
import type { PastTables } from '../state/past_tables.ts';
import type { Pins } from '../state/pins.ts';
import { PLANNED_FLAG } from '../state/store_files.ts';
import type { TableState } from '../state/table_state.ts';

const HISTORY_BYTES_LEAST: number = 256 * 1024 * 1024;
const HISTORY_SHARE = 0.1;

export interface RetentionDependencies {
  readonly manifest: Manifest;
  readonly catalog: Catalog;
  readonly past: PastTables;
  readonly pins: Pins;
  readonly archive: LogArchive;
  readonly settings: Settings;
}

/** The history of a table, or with an empty `target` the leased pins. */
export interface KeptHistory {
  readonly target: string;
  readonly bytes: number;
  /** The end of the retention of its oldest part. */
  readonly untilMs: number;
  readonly heldBy: string | null;
}

export class HistoryRetention {
  readonly #deps: RetentionDependencies;
  readonly #nowMs: number;

  constructor(deps: RetentionDependencies, nowMs: number) {
    this.#deps = deps;
    this.#nowMs = nowMs;
  }

  /** Returns the TSO up to which the table's history has expired, and nobody needs it. */
  disposable(table: TableState): bigint {
    return this.capForTable(table, this.#deps.past.floors.disposable(this.#nowMs));
  }

  /** Lowers `tso` to what the feed, and backups of SKIP_WAL commits, need of the table. */
  capForTable(table: TableState, tso: bigint): bigint {
    return lowest(this.#tableNeeds(table), tso);
  }

  /** As `capForTable`, for the feed alone, which the size limit does not override. */
  capForFeed(table: TableState, tso: bigint): bigint {
    return lowest(this.#feedNeeds(table), tso);
  }

  /** Lowers `tso` for the readers of the WAL, which need dropped tables and old descriptors. */
  capForLog(tso: bigint): bigint {
    return lowest(this.#deps.archive.needs(this.#nowMs), tso);
  }

  #feedNeeds(table: TableState): LogNeed[] {
    const tso = this.#deps.archive.historyNeededFrom(table.id, this.#nowMs);
    return tso === null ? [] : [{ tso, owner: FEED_OWNER }];
  }

  #tableNeeds(table: TableState): LogNeed[] {
    return [...this.#feedNeeds(table), ...this.#deps.archive.chainsBehindSkipped()];
  }

  /** Returns the history files that have expired, and the oldest beyond `bytesMax`. */
  chooseOld(table: TableState, bytesMax?: number): HistoryFile[] {
    const { past, manifest } = this.#deps;
    const historyFiles = historyOf(table).sort((a, b) => compare(dropOf(a), dropOf(b)));
    if (historyFiles.length === 0) return [];
    const expired = past.floors.disposable(this.#nowMs);
    const disposable = this.capForTable(table, expired);
    const disposableForSpace = this.capForFeed(table, past.floors.disposableForSpace(this.#nowMs));
    // Exempt the history of maintenance, or one of its compactions would evict all earlier history.
    const counts = (entry: HistoryFile): boolean =>
      bytesMax !== undefined || dropOf(entry) <= expired || !isPlanned(manifest, entry);
    let excess = sizeOf(historyFiles.filter(counts)) - (bytesMax ?? this.#bytesMaxOf(table));
    return historyFiles.filter((entry) => {
      const drop = dropOf(entry);
      const isEvicted = drop <= disposable || (excess > 0 && drop <= disposableForSpace);
      if (isEvicted && counts(entry)) excess -= entry.file.info.sizeBytes;
      return isEvicted;
    });
  }

  #bytesMaxOf(table: TableState): number {
    const bytes = bytesOf(table.regions.flatMap(({ stores }) => stores));
    return (
      this.#deps.settings.historyBytesMax ?? Math.max(HISTORY_BYTES_LEAST, bytes * HISTORY_SHARE)
    );
  }

  /** Returns all that a pass of `History` would remove, now or later. */
  survey(isMergeable: (store: Store) => boolean): KeptHistory[] {
    const { catalog, past, manifest } = this.#deps;
    const tables = [...catalog.tables(), ...past.dropped.map(({ table }) => table)];
    const kept = tables.flatMap((table) => [
      ...this.#surveyFiles(table, isMergeable),
      ...this.#surveyDropped(table),
    ]);
    for (const { kind, expiresMs } of manifest.all('snapshot')) {
      if (kind !== 'pin' || expiresMs === null) continue;
      // A commit under a wrong clock ends no lease, so only the confirmed time counts.
      const heldBy = expiresMs < this.#nowMs ? null : 'the lease of a pin';
      kept.push({ target: '', bytes: 0, untilMs: expiresMs + 1, heldBy });
    }
    return kept;
  }

  #surveyFiles(table: TableState, isMergeable: (store: Store) => boolean): KeptHistory[] {
    const history = historyOf(table);
    if (history.length === 0) return [];
    const oldest = history.map(dropOf).reduce(lesser);
    const kept = this.#describe(table, sizeOf(history), oldest, this.#tableNeeds(table));
    const old = this.chooseOld(table);
    const isDue = old.length > 0 || table.regions.some(({ stores }) => stores.some(isMergeable));
    if (!isDue) return [kept];
    return [
      { ...kept, bytes: sizeOf(old), untilMs: Math.min(kept.untilMs, this.#nowMs), heldBy: null },
    ];
  }

  /** Describes the table if it was dropped, else its dropped families and its oldest descriptor. */
  #surveyDropped(table: TableState): KeptHistory[] {
    const { manifest, archive } = this.#deps;
    const { droppedTso } = table.current;
    if (droppedTso !== null) {
      const bytes = bytesOf(table.regions.flatMap(({ current }) => current.allStores));
      return [this.#describe(table, bytes, droppedTso, archive.needs(this.#nowMs))];
    }
    const replacedTso = manifest.get('table', table.id)?.schemas[1]?.tso;
    if (replacedTso === undefined) return [];
    const needs = this.#tableNeeds(table);
    const kept = [this.#describe(table, 0, replacedTso, [...needs, ...archive.needs(this.#nowMs)])];
    const former = table.regions.flatMap(({ formerStores }) => formerStores);
    for (const id of new Set(former.map(({ familyId }) => familyId))) {
      const tso = manifest.get('droppedId', droppedIdKey('family', id))?.tso;
      const bytes = bytesOf(former.filter(({ familyId }) => familyId === id));
      if (tso !== undefined && bytes > 0) kept.push(this.#describe(table, bytes, tso, needs));
    }
    return kept;
  }

  #describe(
    { name }: TableState,
    bytes: number,
    tso: bigint,
    needs: readonly LogNeed[],
  ): KeptHistory {
    const { pins, settings } = this.#deps;
    const holder = [pins.oldest(this.#nowMs), ...needs].find(
      (need) => need !== null && need.tso < tso,
    );
    const untilMs = physicalMsOf(tso) + 1 + settings.historyRetentionMs;
    return { target: name, bytes, untilMs, heldBy: holder?.owner ?? null };
  }
}

const bytesOf = (stores: readonly Store[]): number =>
  stores.flatMap(({ files }) => files).reduce((sum, { info }) => sum + info.sizeBytes, 0);

const lowest = (needs: readonly LogNeed[], limit: bigint): bigint =>
  needs.reduce((least, { tso }) => lesser(tso, least), limit);

export const dropOf = ({ dropHigh, dropLow }: HistoryFile): bigint => joinHalves(dropHigh, dropLow);

export const sizeOf = (history: readonly HistoryFile[]): number =>
  history.reduce((sum, { file }) => sum + file.info.sizeBytes, 0);

export const historyOf = (table: TableState): HistoryFile[] =>
  table.regions.flatMap(({ current }) => current.allStores.flatMap(({ history }) => history));

export const isPlanned = (manifest: Manifest, { file }: HistoryFile): boolean =>
  manifest.get('file', file.info.id)?.flags.includes(PLANNED_FLAG) === true;

export const compare = (a: bigint, b: bigint): number => (a < b ? -1 : a > b ? 1 : 0);
