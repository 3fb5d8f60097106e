/**
 * The next expiry of each row in a watch's range. Expiry is no commit, so the rows are read for it.
 *
 * A row is read here before its key goes to the watch's reader. So every cell that the reader finds
 * was seen here too, or has a later write whose key is still to come.
 *
 * A reader with `WatchedRows#reminds` reports when the TTL of a family changes a row that it has.
 * Rows are then read here only where a cell may have a TTL of its own, whose end can uncover an
 * older value, and so make any row match.
 *
 * If the rows do not fit into memory, only those that expire before a *horizon* are kept, and the
 * whole range is read when half of them are gone.
 */
import {
  END,
  WAIT,
  compareBytes,
  mapKeyOf,
  tagsAtOf,
  timestampAt,
  u32,
} from '../../base/cell/index.ts';
import {
  PACKED_CELL_HEADER,
  TTL_FOREVER,
  justAfter,
  normalizeScan,
} from '../../base/model/index.ts';
import type { Result, ScanSpec } from '../../base/model/index.ts';
import { findTtl, knownFamilyAt } from '../../base/mutation/index.ts';
import type { WatchedRows } from '../../records/index.ts';
import { CellBatch } from '../../storage/region/index.ts';
import type { Region, Store } from '../../storage/region/index.ts';
import { COUNT_STEP, type FeedHost, type TableState, type Watch } from '../engine/index.ts';

/** The approximate heap overhead of one entry. */
const ENTRY_BYTES = 96;
/** A wide row is read in parts of this many cells. */
const SCAN: ScanSpec = normalizeScan({ batch: 1000 });
const RAW_SCAN: ScanSpec = normalizeScan({ batch: 1000, raw: true, versions: Infinity });

/** Its asynchronous methods throw what a scan throws, and must not overlap. */
export class RowExpiries {
  /** No row expires before this has passed. */
  nextMs: number = Infinity;
  readonly #engine: FeedHost;
  readonly #rows: WatchedRows;
  readonly #watch: Watch;
  readonly #batch = new CellBatch();
  /** The last millisecond of each row's first cell to expire, by `mapKeyOf`. */
  readonly #lastMs = new Map<string, number>();
  #horizonMs = Infinity;
  /** With fewer bytes, the rows beyond the horizon are read. */
  #refillBytes = 0;

  constructor(engine: FeedHost, rows: WatchedRows, watch: Watch) {
    this.#engine = engine;
    this.#rows = rows;
    this.#watch = watch;
    watch.shrinkExpiries = () => this.#forgetLaterHalf();
  }

  get needsRefill(): boolean {
    return this.#watch.expiryBytes < this.#refillBytes;
  }

  /** Reads the whole range. Returns false if a row beyond the horizon may have expired meanwhile. */
  async readRange(): Promise<boolean> {
    const { catalog, reads } = this.#engine;
    const { table: name, start, stop } = this.#rows;
    const horizonMs = this.#horizonMs;
    this.#horizonMs = Infinity;
    for (let from = start; ;) {
      const table = catalog.enabled(name);
      const region = table.regionOf(from);
      if (mayExpire(region, this.#rows.reminds === true && horizonMs === Infinity))
        await this.#read(table, region, { from, to: stop, cacheBlocks: false });
      from = region.endKey;
      if (from.length === 0 || (stop.length > 0 && compareBytes(from, stop) >= 0)) break;
    }
    this.#refillBytes = this.#horizonMs < Infinity ? this.#watch.expiryBytes / 2 : 0;
    return reads.clock.followedMs() <= horizonMs;
  }

  /** Reads rows that were written, or that `takeExpired` has returned. */
  async readRows(keys: readonly Uint8Array[]): Promise<void> {
    for (const key of keys) {
      if (this.#lastMs.size > 0) this.#forget(mapKeyOf(key));
      const table = this.#engine.catalog.enabled(this.#rows.table);
      const region = table.regionOf(key);
      if (mayExpire(region, this.#rows.reminds === true))
        await this.#read(table, region, { from: key, to: justAfter(key) });
    }
  }

  /** Returns the rows in which a cell has expired, or null if some of those are not known. */
  takeExpired(): Uint8Array[] | null {
    const nowMs = this.#engine.reads.clock.followedMs();
    if (this.#horizonMs < nowMs) return null;
    const keys: Uint8Array[] = [];
    this.nextMs = this.#horizonMs;
    for (const [key, ms] of this.#lastMs) {
      if (ms >= nowMs) this.nextMs = Math.min(this.nextMs, ms);
      else {
        this.#forget(key);
        keys.push(Buffer.from(key, 'latin1'));
      }
    }
    return keys;
  }

  #read(table: TableState, region: Region, rows: Partial<ScanSpec>): Promise<void> {
    const { reads, env } = this.#engine;
    const batch = this.#batch;
    return this.#engine.track(async () => {
      const spec = { ...(region.stores.some(hidesUntilExpiry) ? RAW_SCAN : SCAN), ...rows };
      const moment = reads.presentMoment(spec);
      const scanner = reads.openRegion(table, region, spec, moment);
      if (scanner === null) return;
      try {
        for (let state = null; state !== END && !this.#watch.hasEnded;) {
          this.#engine.checkOpen();
          batch.clear();
          state = scanner.next(batch, COUNT_STEP);
          for (let i = 0; i < batch.size; i++) {
            const result = batch.result(i);
            this.note(result.row, firstExpiryMs(result, table, moment.nowMs));
          }
          await (state === WAIT ? scanner.load() : env.timers.overdueYield?.());
        }
      } finally {
        scanner.close();
        batch.clear();
      }
    });
  }

  /** Notes that a cell of the row expires after `ms`. It may be called at any time. */
  note(row: Uint8Array, ms: number): void {
    if (!(ms < this.#horizonMs) || this.#watch.hasEnded) return;
    const key = mapKeyOf(row);
    const known = this.#lastMs.get(key);
    if (known !== undefined && known <= ms) return;
    this.#lastMs.set(key, ms);
    this.nextMs = Math.min(this.nextMs, ms);
    if (known === undefined) this.#watch.addExpiryBytes(key.length + ENTRY_BYTES);
  }

  #forget(key: string): void {
    if (this.#lastMs.delete(key)) this.#watch.addExpiryBytes(-key.length - ENTRY_BYTES);
  }

  #forgetLaterHalf(): void {
    const timesMs = Float64Array.from(this.#lastMs.values()).sort();
    this.#horizonMs = Math.min(this.#horizonMs, timesMs[timesMs.length >> 1]!);
    for (const [key, ms] of this.#lastMs) if (ms >= this.#horizonMs) this.#forget(key);
    this.#refillBytes = this.#watch.expiryBytes / 2;
  }
}

const mayExpire = ({ stores }: Region, byCellOnly: boolean): boolean =>
  stores.some(
    (store) => (!byCellOnly && store.settings.ttlSeconds < TTL_FOREVER) || hasTags(store),
  );

/** A merged history file always has tags, and the read point has passed its drops. */
const hasTags = ({ memstores, files, history }: Store): boolean =>
  memstores.some(({ stats }) => stats.tagCount > 0) ||
  files.some(({ info }) => info.hasTags) ||
  history.some(({ file, dropsByCell }) => file.info.hasTags && !dropsByCell);

/** With NEW_VERSION_BEHAVIOR, a deleted version hides older ones until its own TTL ends. */
const hidesUntilExpiry = (store: Store): boolean =>
  store.settings.newVersionBehavior && hasTags(store);

/** Returns the last millisecond of the cell that expires first; Infinity if none does. */
function firstExpiryMs(result: Result, table: TableState, nowMs: number): number {
  // `Result#cells` would decode far more.
  const { packedIn: buf, packedAt, heldTo } = result;
  let firstMs = Infinity;
  for (let end = packedAt; end < heldTo;) {
    const at = end + PACKED_CELL_HEADER;
    end = at + u32(buf, end);
    const [stampAt, tagsAt] = [timestampAt(buf, at), tagsAtOf(buf, at)];
    const ts = u32(buf, stampAt) * 2 ** 32 + u32(buf, stampAt + 4);
    const ttlSeconds =
      table.families[knownFamilyAt(table, buf, at)]?.settings.ttlSeconds ?? TTL_FOREVER;
    const familyMs = ts + ttlSeconds * 1000;
    // With MIN_VERSIONS, a cell outlives its family's TTL.
    if (ttlSeconds < TTL_FOREVER && familyMs >= nowMs) firstMs = Math.min(firstMs, familyMs);
    firstMs = Math.min(firstMs, ts + (findTtl(buf, tagsAt, end - tagsAt) ?? Infinity));
  }
  return firstMs;
}
