/**
 * A transaction's uncommitted writes to one family, which its reads merge with the store's cells.
 *
 * Suppose that a transaction empties a queue: it reads the first row, deletes it, and repeats. Each
 * read would step over all rows that it has deleted so far. A store avoids that cost by remembering
 * the key ranges without a live cell, its *dead ranges* (dead/dead_ranges.ts). But all readers
 * share those, so they cannot include uncommitted deletes.
 *
 * A transaction that keeps reading after deletes therefore gets a private copy of the ranges. Its
 * reads add the ranges that they find deleted, and each of its writes takes its column out of them.
 */
import {
  CellFields,
  READY,
  TIMESTAMP_SIZE,
  TYPE_PUT,
  joinHalves,
  standOnKeyValue,
} from '../../../base/cell/index.ts';
import type { CellSource, CellView } from '../../../base/cell/index.ts';
import type { DeadRanges } from '../dead/dead_ranges.ts';
import { afterRow, positionOf } from '../dead/position.ts';
import { DEAD_STREAK_MIN } from '../dead/skipper.ts';
import type { Skippable } from '../dead/skipper.ts';
import type { Region } from '../region.ts';
import type { ReadMoment } from '../scan/selection.ts';
import type { SourceOptions, Store } from '../store.ts';
import { SortedCells } from './sorted_cells.ts';
import type { OwnCell, SortedCellsCursor } from './sorted_cells.ts';

/** A store with uncommitted cells over it. */
export type OverlaidStore = Skippable & Pick<Store, 'settings' | 'sources'>;

/** Returns the store under these cells, with its own dead ranges. */
export function overlay(store: Store, ownWrites: Skippable['ownWrites']): OverlaidStore {
  if (!ownWrites) return store;
  const sources = (options: SourceOptions): CellSource[] => [
    ownWrites.cursor(),
    ...store.sources(options),
  ];
  return { settings: store.settings, dead: store.dead, ownWrites, sources };
}

/** The uncommitted cells of one family. They must not be changed during a read. */
export class OwnFamily {
  readonly #moment: ReadMoment;
  readonly #cells = new SortedCells();
  readonly #view = new CellFields();
  #hasMarkers = false;
  /**
   * The private ranges (`own`), by the region's name. If the region's store is replaced, they no
   * longer apply. `shared`, the store's ranges, shows that without keeping its memstores alive.
   */
  readonly #regions = new Map<
    string,
    { shared: DeadRanges; reads: number; own: DeadRanges | null }
  >();

  constructor(moment: ReadMoment) {
    this.#moment = moment;
  }

  insert(own: OwnCell): void {
    const cell = standOnKeyValue(this.#view, own.block, own.at, own.length);
    this.#cells.insert(own);
    this.#hasMarkers ||= !isPut(cell);
    for (const region of this.#regions.values()) region.own?.cut(positionOf(cell));
  }

  remove(own: OwnCell): void {
    const cell = standOnKeyValue(this.#view, own.block, own.at, own.length);
    this.#cells.remove(own);
    const from = positionOf(cell);
    // Removing a family marker may revive any column of the row.
    const to = cell.qualifierLength === 0 && !isPut(cell) ? afterRow(from) : undefined;
    for (const region of this.#regions.values()) region.own?.cut(from, to);
  }

  cursor(): SortedCellsCursor {
    return this.#cells.cursor(this.#moment.high, this.#moment.low);
  }

  /** Returns the region's store of this family with these cells over it, for one read. */
  over({ encodedName }: Region, store: Store): OverlaidStore {
    const overlaid = overlay(store, this);
    if (!this.#hasMarkers) return overlaid;
    let region = this.#regions.get(encodedName);
    if (region?.shared !== store.dead.present) {
      this.#regions.set(
        encodedName,
        (region = { shared: store.dead.present, reads: 0, own: null }),
      );
    }
    // Most transactions read only a few times. They use the store's ranges, so that later
    // transactions gain from the dead rows that they find.
    if (++region.reads <= DEAD_STREAK_MIN) return overlaid;
    const ranges = (region.own ??= this.#copyRanges(store));
    const { settings, sources } = overlaid;
    const dead = {
      store: { memstores: store.memstores, sources, needsHistory: () => false },
      rangesAt: () => ranges,
      get isRetired(): boolean {
        return store.dead.isRetired;
      },
    };
    return { settings, sources, dead };
  }

  #copyRanges({ dead }: Store): DeadRanges {
    const { high, low, nowMs } = this.#moment;
    const ranges = dead.rangesAt(high, low).copyFor({ tso: joinHalves(high, low), nowMs });
    const cursor = this.cursor();
    for (
      let state = cursor.seekToFirst();
      state === READY && !ranges.isEmpty;
      state = cursor.next()
    ) {
      ranges.cut(positionOf(cursor.cell));
    }
    return ranges;
  }
}

const isPut = ({ block, timestampAt }: CellView): boolean =>
  block[timestampAt + TIMESTAMP_SIZE] === TYPE_PUT;
