/**
 * Decides how far back reads may go. History older than the retention is refused even if it is
 * still on disk, unless a pin or a hold keeps it. A floor is a GC horizon: history below it has
 * been deleted. Floors are manifest settings, written in the commit that removes the deleted files'
 * records. Each table has one, and a store-wide one covers dropped tables whose records are gone.
 *
 *     setting              value
 *     history.floor        TSO in decimal digits: of the whole store
 *     history.floor/<id>   of the table with this id
 */
import { floorSetting, put } from '../../../storage/manifest/index.ts';
import type { Edit, Manifest } from '../../../storage/manifest/index.ts';
import { DoNotRetryIOException, SnapshotTooOld } from '../../../base/model/index.ts';
import { tsoText } from './tso_text.ts';
import type { Pins } from './pins.ts';
import { joinHalves } from '../../../base/cell/index.ts';
import { physicalMsOf, tsoFrom } from '../../../storage/tso/index.ts';
import type { ReadPoint } from './read_point.ts';

const FLOOR = floorSetting(null);

export class HistoryFloor {
  readonly #manifest: Manifest;
  readonly #readPoint: ReadPoint;
  readonly #pins: Pins;
  readonly #nowMs: () => number;
  readonly #retentionMs: number;
  /** By setting name. A floor is raised here before it is committed to the manifest. */
  readonly #floors = new Map<string, bigint>();

  constructor(deps: {
    readonly manifest: Manifest;
    readonly readPoint: ReadPoint;
    readonly pins: Pins;
    /** The oracle's milliseconds. */
    readonly nowMs: () => number;
    readonly retentionMs: number;
  }) {
    this.#manifest = deps.manifest;
    this.#readPoint = deps.readPoint;
    this.#pins = deps.pins;
    this.#nowMs = deps.nowMs;
    this.#retentionMs = deps.retentionMs;
    for (const { name, value } of this.#manifest.all('setting')) {
      if (name === FLOOR || name.startsWith(`${FLOOR}/`)) this.#floors.set(name, BigInt(value));
    }
  }

  /**
   * Returns the oldest TSO in the retention, capped at the read point, which is always readable.
   */
  #retentionStart(nowMs: number = this.#nowMs()): bigint {
    const oldestMs = Math.max(0, nowMs - this.#retentionMs);
    const retentionStart = tsoFrom(oldestMs);
    const { high, low } = this.#readPoint;
    const readPoint = joinHalves(high, low);
    return retentionStart < readPoint ? retentionStart : readPoint;
  }

  /** Returns the TSO up to which history may be deleted, because no reader may ask for it. */
  disposable(confirmedMs?: number): bigint {
    // The store's time is never before its last commit, even if the clock was wrong then.
    const committedMs = physicalMsOf(this.#readPoint.appliedTso);
    const retentionStart = this.#retentionStart(
      confirmedMs === undefined ? undefined : Math.max(confirmedMs, committedMs),
    );
    const need = this.#pins.oldest(confirmedMs);
    return need !== null && need.tso < retentionStart ? need.tso : retentionStart;
  }

  /** As `disposable` when space is short: only pins and holds count, not the retention. */
  disposableForSpace(confirmedMs?: number): bigint {
    const { high, low } = this.#readPoint;
    const readPoint = joinHalves(high, low);
    const need = this.#pins.oldest(confirmedMs);
    return need !== null && need.tso < readPoint ? need.tso : readPoint;
  }

  /** Returns the table's floor, or for null the store's. It may not be committed yet. */
  of(tableId: number | null): bigint {
    return this.#floors.get(floorSetting(tableId)) ?? 0n;
  }

  /** The earliest TSO that the table (null: any table that was dropped) can be read at. */
  earliest(tableId: number | null): bigint {
    const disposable = this.disposable();
    const floor = this.of(tableId);
    return floor > disposable ? floor : disposable;
  }

  /** Throws SnapshotTooOld if a read as of `tso` would miss something. */
  check(tableId: number | null, tso: bigint, tableName: string): void {
    // The store's floor covers only tables whose records are gone. Other tables have their own.
    if (tso >= this.#retentionStart() && tso >= this.of(tableId)) return;
    const earliest = this.earliest(tableId);
    if (tso >= earliest) return;
    // A table that existed at a pinned TSO is never forgotten (`checkNotPinned`). If the store's
    // floor passed the pin, it was raised for a table that was created after it.
    if (tableId === null && this.#pins.isPinned(tso)) return;
    throw new SnapshotTooOld(
      `the history of table ${tableName} is kept from TSO ${tsoText(earliest)} on, ${tsoText(tso)} is older`,
    );
  }

  /**
   * Throws DoNotRetryIOException if a snapshot pins the table's history, which the caller is about
   * to delete. Call it synchronously with `raise`. `cause` is why the history cannot be kept.
   */
  checkNotPinned(table: { name: string; createdTso: bigint }, cause?: unknown): void {
    const pin = this.#pins.findPinFrom(table.createdTso);
    if (pin === null) return;
    const remedy = pin.name === undefined ? '' : '. Release the pin with cellar unpin';
    throw new DoNotRetryIOException(
      `Table ${table.name} stays as it is: its history would be lost, and ${pin.owner} pins it at TSO ${tsoText(pin.tso)}${remedy}`,
      cause === undefined ? {} : { cause },
    );
  }

  /** Returns whether a snapshot pins a TSO at which the table existed. */
  isPinned(table: { createdTso: bigint }): boolean {
    return this.#pins.findPinFrom(table.createdTso) !== null;
  }

  /** Returns the highest floor. All history at or above it is intact. */
  highest(): bigint {
    let highest = 0n;
    for (const floor of this.#floors.values()) if (floor > highest) highest = floor;
    return highest;
  }

  /** Refuses reads below `tso` from now on. Returns the edit that makes this durable. */
  raise(tableId: number | null, tso: bigint): Edit {
    const name = floorSetting(tableId);
    const floor = this.#floors.get(name) ?? 0n;
    const raised = tso > floor ? tso : floor;
    this.#floors.set(name, raised);
    return put('setting', { name, value: raised.toString() });
  }
}
