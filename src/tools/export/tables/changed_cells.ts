/**
 * Selects the cells of an incremental export by their commits as well as by their timestamps. A
 * replace, the delete of one version and a write with its own timestamp fall into a time range that
 * was exported earlier, so a copy would never get them.
 */
import {
  TIMESTAMP_SIZE,
  TYPE_PUT,
  highOf,
  isLess,
  lowOf,
  timestampAt,
  u32,
} from '../../../base/cell/index.ts';
import { PACKED_CELL_HEADER, Result } from '../../../base/model/index.ts';

/** A cell is taken if its timestamp or its commit is in its range. */
export interface ChangeBounds {
  readonly fromTimestamp: bigint;
  readonly fromTso: bigint;
  /** Exclusive. */
  readonly toTso: bigint;
  /** If false, only markers are taken for their commits. */
  readonly takesOlderPuts: boolean;
}

/** Returns a test of whether the 64-bit number at an offset is below `bound`. */
function below(bound: bigint): (bytes: Uint8Array, at: number) => boolean {
  const [high, low] = [highOf(bound), lowOf(bound)];
  return (bytes, at) => isLess(u32(bytes, at), u32(bytes, at + 4), high, low);
}

export class ChangedCells {
  readonly #isWanted: (packed: Uint8Array, at: number) => boolean;
  /** The last cells kept of an unfinished row. Whether they end it is not yet known. */
  #held: Uint8Array[] = [];

  constructor({ fromTimestamp, fromTso, toTso, takesOlderPuts }: ChangeBounds) {
    const [isOld, isBefore, isBeforeEnd] = [below(fromTimestamp), below(fromTso), below(toTso)];
    this.#isWanted = (packed, at) => {
      const tsAt = timestampAt(packed, at + PACKED_CELL_HEADER);
      if (!isOld(packed, tsAt)) return true;
      if (!takesOlderPuts && packed[tsAt + TIMESTAMP_SIZE] === TYPE_PUT) return false;
      return !isBefore(packed, at + 4) && isBeforeEnd(packed, at + 4);
    };
  }

  /** Returns what to export of the scan's next results, which are none at its end. */
  select(results: readonly Result[]): Result[] {
    const selected: Result[] = [];
    const release = (isPartial: boolean): void => {
      if (this.#held.length === 0) return;
      const cells = this.#held.splice(0);
      const packed = Buffer.concat(cells);
      selected.push(new Result(packed, 0, packed.length, cells.length, isPartial));
    };
    for (const { packed, partial } of results) {
      const cells = this.#wantedIn(packed);
      if (cells.length > 0) {
        release(true);
        this.#held = cells;
      }
      if (!partial) release(false);
    }
    if (results.length === 0) release(false);
    return selected;
  }

  #wantedIn(packed: Uint8Array): Uint8Array[] {
    const cells: Uint8Array[] = [];
    for (let at = 0, end; at < packed.length; at = end) {
      end = at + PACKED_CELL_HEADER + u32(packed, at);
      if (this.#isWanted(packed, at)) cells.push(packed.subarray(at, end));
    }
    return cells;
  }
}
