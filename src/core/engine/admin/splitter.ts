/**
 * Starts splits and merges. Manual ones are checked as in HBase. A region splits automatically when
 * it outgrows its table's policy. On request, the normalizer merges small neighbours and splits
 * large regions. Store-wide switches are in the manifest, and a table's in its descriptor.
 */
import type { Manifest } from '../../../storage/manifest/index.ts';
import {
  DoNotRetryIOException,
  SPLIT_POLICY_KEY,
  UnknownRegionException,
  shownPrefix,
} from '../../../base/model/index.ts';
import type { NormalizeResult, RegionSwitch, TableSchema } from '../../../base/model/index.ts';
import type { Region } from '../../../storage/region/index.ts';
import type { Background } from '../background/scheduler.ts';
import type { Catalog } from '../state/catalog.ts';
import { warnOwner } from '../logger.ts';
import type { Logger } from '../logger.ts';
import { normalizationOf } from './normalizer.ts';
import { checkSplitRow, staleRegionError } from './region_changes.ts';
import type { RegionChanges } from './region_changes.ts';
import { middleRow } from './split_point.ts';
import { isAllowed, splitPolicyOf } from '../../../base/model/descriptors/split_policy.ts';
import type { SplitPolicy } from '../../../base/model/descriptors/split_policy.ts';
import type { TableState } from '../state/table_state.ts';

interface SplitterDependencies {
  readonly catalog: Catalog;
  readonly manifest: Manifest;
  readonly logger: Logger;
  readonly background: Background;
  readonly regionChanges: RegionChanges;
}

const SWITCH_DEFAULTS: Readonly<Record<RegionSwitch, boolean>> = {
  split: true,
  merge: true,
  normalizer: true,
};

/** A region that could not be split is looked at again when it has grown by this factor. */
const GROWTH_BEFORE_RETRY = 2;

/** A load fills a region to this share of its limit, so that the next flush does not split it. */
const FILLED_SHARE = 0.75;

interface RegionGrowth {
  readonly spareBytes: number;
  readonly splitRow: (row: Uint8Array) => Uint8Array;
}

export class Splitter {
  readonly #deps: SplitterDependencies;
  /** Regions that could not be split, and their size then. */
  readonly #refused = new WeakMap<Region, number>();
  /** The descriptors whose policy in CONFIGURATION was reported as unusable. */
  readonly #warned = new WeakSet<TableSchema>();
  #running: Promise<void> | null = null;
  #isStopped = false;
  failures = 0;

  constructor(deps: SplitterDependencies) {
    this.#deps = deps;
    deps.background.onNewFiles = (table, region) => this.consider(table, region);
  }

  isOn(name: RegionSwitch): boolean {
    const value = this.#deps.manifest.get('setting', settingName(name))?.value;
    return value === undefined ? SWITCH_DEFAULTS[name] : value === 'true';
  }

  /** Sets a switch durably and returns its previous value. */
  async turn(name: RegionSwitch, on: boolean): Promise<boolean> {
    const was = this.isOn(name);
    await this.#deps.manifest.saveSetting(settingName(name), String(on));
    return was;
  }

  /** Returns the table's policy, and warns once if it ignores one. Throws as `splitPolicyOf` does. */
  #policyOf(table: TableState): SplitPolicy {
    return splitPolicyOf(table.current.configured, table.settings, (reason) => {
      if (this.#warned.has(table.schema)) return;
      this.#warned.add(table.schema);
      const message = `${SPLIT_POLICY_KEY} in CONFIGURATION is ignored: ${reason}`;
      warnOwner(this.#deps.logger, 'CellarSplitPolicyWarning', message, { table: table.name });
    });
  }

  /** Splits a region at `row`, or for null in the middle. Throws DoNotRetryIOException. */
  async split(
    table: TableState,
    region: Region,
    row: Uint8Array | null,
    isManual: boolean = true,
  ): Promise<void> {
    this.#checkAllowed('split', table);
    const policy = this.#policyOf(table);
    if (policy.isDisabled) {
      throw new DoNotRetryIOException(
        `${region.encodedName} NOT splittable: the SPLIT_POLICY of table ${table.name} is ${policy.name}`,
      );
    }
    await this.#rewriteReferences(table, region);
    if (row === null) await this.#deps.background.flusher.flush(table, region);
    if (!table.holdsRegion(region)) throw staleRegionError(table, region);
    const middle = row ?? (await middleRow(region));
    if (middle === null) throw noSplitPoint(region);
    // Only a SPLIT_POLICY may refuse a manual split; one in CONFIGURATION yields to it.
    const yields = isManual && table.current.configured.attributes['SPLIT_POLICY'] === undefined;
    const cut = policy.splitRow(middle);
    const at = yields && !isInside(region, cut) ? middle : cut;
    checkSplitRow(region, at);
    await this.#deps.regionChanges.split(table, region, at);
  }

  /** As `split` for the region that holds the row, or, without one, for every region that can be split. */
  async splitTable(table: TableState, row: Uint8Array | null): Promise<void> {
    if (row !== null) return this.split(table, table.regionOf(row), row);
    this.#checkAllowed('split', table);
    let refusal: unknown = null;
    let done = 0;
    for (const region of table.regions) {
      try {
        await this.split(table, region, null);
        done++;
      } catch (error) {
        if (!(error instanceof DoNotRetryIOException)) throw error;
        refusal = error;
      }
    }
    if (done === 0) throw refusal;
  }

  /** Throws DoNotRetryIOException, RegionTooBusyException. */
  async merge(table: TableState, one: Region, other: Region): Promise<void> {
    this.#checkAllowed('merge', table);
    await this.#deps.regionChanges.merge(table, one, other);
  }

  /** The region of this encoded or full name. Throws UnknownRegionException. */
  region(table: TableState, name: string): Region {
    const encoded = /(?:^|\.)([0-9a-f]{32})\.?$/.exec(name)?.[1];
    const region = table.regions.find(({ encodedName }) => encodedName === encoded);
    if (region === undefined) {
      throw new UnknownRegionException(`Table ${table.name} has no region ${name}`);
    }
    return region;
  }

  /** The table that has the region of this name now; null if none. */
  tableOfRegion(name: string): TableState | null {
    const encoded = /(?:^|\.)([0-9a-f]{32})\.?$/.exec(name)?.[1];
    if (encoded === undefined) return null;
    for (const table of this.#deps.catalog.tables()) {
      if (table.regions.some(({ encodedName }) => encodedName === encoded)) return table;
    }
    return null;
  }

  #checkAllowed(what: 'split' | 'merge', table: TableState): void {
    this.#deps.catalog.enabled(table.name);
    if (!this.isOn(what)) {
      throw new DoNotRetryIOException(`${what} switch is off for the whole store`);
    }
    if (!isAllowed(what, table.schema)) {
      const attribute = what === 'split' ? 'SPLIT_ENABLED' : 'MERGE_ENABLED';
      throw new DoNotRetryIOException(`${attribute} of table ${table.name} is false`);
    }
  }

  async #rewriteReferences(table: TableState, region: Region): Promise<void> {
    await this.#deps.background.compactor.compactReferences(table, region);
  }

  /** Splits the region in the background if it is too large. */
  consider(table: TableState, region: Region): void {
    if (this.#isStopped || this.#running !== null || !this.#isTooLarge(table, region)) return;
    this.#running = this.#splitLarge(table, region)
      .catch((error: unknown) => this.#noteFailure(table, region, error))
      .finally(() => {
        this.#running = null;
        this.#considerAll();
      });
  }

  #noteFailure(table: TableState, region: Region, error: unknown): void {
    this.failures++;
    this.#refused.set(region, sizeOf(region));
    const fields = { err: error, table: table.name, region: region.encodedName };
    this.#deps.logger.warn(fields, 'a region could not be split');
  }

  /** Checks all regions, because `consider` ignores calls while a split is running. */
  #considerAll(): void {
    for (const table of this.#deps.catalog.tables()) {
      for (const region of table.regions) {
        this.consider(table, region);
        if (this.#running !== null) return;
      }
    }
  }

  #isTooLarge(table: TableState, region: Region): boolean {
    if (!table.enabled || !this.isOn('split') || !isAllowed('split', table.schema)) return false;
    if (!table.holdsRegion(region) || hasReferences(region)) return false;
    const size = sizeOf(region);
    if (size < (this.#refused.get(region) ?? 0) * GROWTH_BEFORE_RETRY) return false;
    const { memstoreFlushSizeBytes, maxFileSizeBytes } = table.settings;
    // No policy splits below this size, so skip parsing the policy.
    if (size <= Math.min(2 * memstoreFlushSizeBytes, maxFileSizeBytes)) return false;
    try {
      const policy = this.#policyOf(table);
      return size > policy.sizeMax(table.regions.length);
    } catch (error) {
      // An unusable policy must not fail the flush, or another table's split, that led here.
      this.#noteFailure(table, region, error);
      return false;
    }
  }

  /**
   * For a writer of rows in key order: returns how many bytes of files it may add to the region before
   * it splits off the rest, and the policy's choice of keys. Returns null if the table is not to split.
   */
  planGrowth(table: TableState, region: Region): RegionGrowth | null {
    if (!this.isOn('split') || !isAllowed('split', table.schema)) return null;
    try {
      const policy = this.#policyOf(table);
      const count = table.regions.length;
      const sizeMax = Math.min(policy.sizeMax(count), FILLED_SHARE * policy.sizeMax(count + 1));
      return { spareBytes: sizeMax - sizeOf(region), splitRow: (row) => policy.splitRow(row) };
    } catch (error) {
      if (!(error instanceof DoNotRetryIOException)) throw error;
      return null;
    }
  }

  async #splitLarge(table: TableState, region: Region): Promise<void> {
    const middle = await middleRow(region);
    const row = middle === null ? null : this.#policyOf(table).splitRow(middle);
    if (row === null || !isInside(region, row)) {
      this.#refused.set(region, sizeOf(region));
      const group = row === null ? 'one row' : `the group ${shownPrefix(table, row)}`;
      const fields = { table: table.name, region: region.encodedName, sizeBytes: sizeOf(region) };
      this.#deps.logger.warn(
        fields,
        `a region of table ${table.name} is too large, but ${group} cannot be split`,
      );
      return;
    }
    await this.#deps.regionChanges.split(table, region, row);
  }

  /** Runs one pass of the normalizer over these tables. */
  async normalize(tables: readonly TableState[]): Promise<NormalizeResult> {
    const result = { splits: 0, merges: 0 };
    if (!this.isOn('normalizer')) return result;
    for (const table of tables) {
      if (!table.enabled) continue;
      const plan = normalizationOf(
        table.regions.map((region) => sizeOf(region)),
        {
          canSplit: this.isOn('split') && isAllowed('split', table.schema),
          canMerge: this.isOn('merge') && isAllowed('merge', table.schema),
          targetCount: numberOf(table, 'NORMALIZER_TARGET_REGION_COUNT'),
          targetSizeBytes: numberOf(table, 'NORMALIZER_TARGET_REGION_SIZE_MB') * 1024 * 1024,
        },
      );
      const { regions } = table;
      for (const [first, last] of plan.merges) {
        let merged = regions[first]!;
        for (let i = first + 1; i <= last; i++) {
          merged = await this.#deps.regionChanges.merge(table, merged, regions[i]!);
          result.merges++;
        }
      }
      for (const index of plan.splits)
        if (await this.splitIfCan(table, regions[index]!, null)) result.splits++;
    }
    return result;
  }

  /** As an automatic `split`, but returns false if it is refused. */
  async splitIfCan(table: TableState, region: Region, row: Uint8Array | null): Promise<boolean> {
    try {
      await this.split(table, region, row, false);
      return true;
    } catch (error) {
      if (!(error instanceof DoNotRetryIOException)) throw error;
      this.#deps.logger.info(
        { err: error, table: table.name, region: region.encodedName },
        'a region was left unsplit',
      );
      return false;
    }
  }

  /** Stops automatic splits and waits for the running one. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#deps.background.onNewFiles = null;
    await this.#running;
  }
}

const settingName = (name: RegionSwitch): string => `switch.${name}`;

const isInside = (region: Region, row: Uint8Array): boolean =>
  Buffer.compare(row, region.startKey) !== 0 && region.contains(row);

const numberOf = ({ schema }: TableState, attribute: string): number =>
  Number(schema.attributes[attribute] ?? 0);

/** Returns the size of the region's store files. */
export function sizeOf(region: Region): number {
  let bytes = 0;
  for (const store of region.stores) for (const { info } of store.files) bytes += info.sizeBytes;
  return bytes;
}

/** Returns whether the region still has references to a parent's files. */
function hasReferences(region: Region): boolean {
  return region.stores.some(({ files }) => files.some(({ info }) => info.isReference));
}

function noSplitPoint(region: Region): DoNotRetryIOException {
  return new DoNotRetryIOException(
    `Region ${region.encodedName} is not splittable because bestSplitPoint = null: its store files have fewer than two rows. Flush it, or give a split row.`,
  );
}
