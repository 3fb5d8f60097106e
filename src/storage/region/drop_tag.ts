/**
 * The drop TSO of a cell in a merged history file. The cells that one flush or compaction drops
 * share one drop TSO, which the manifest records for their history file. When history files are
 * merged, each cell gets its drop TSO as its last tag:
 *
 *     offset  size  field
 *          0     2  length  9
 *          2     1  type    TAG_DROP_TSO
 *          3     8  the drop TSO, big-endian
 *
 * The tag is ours, in the range that HBase leaves to its users, and never leaves the history: readers do not see it.
 *
 * Reads of the past are rare, so a copy that strips the tag is cheaper than a check in every
 * reader.
 */
import { KEY_AT, putU16, putU32, u32, CellFields } from '../../base/cell/index.ts';
import type { CellSource, CellView } from '../../base/cell/index.ts';
import { DROP_TAG_SIZE } from '../../base/mutation/index.ts';
import { FilteredSource } from './filtered_source.ts';

/** Tag type of a cell's drop TSO. On disk: never changes. */
export const TAG_DROP_TSO = 200;
const TAGS_LENGTH_SIZE = 2;

/** A cell in a buffer of its own, with the drop tag added or taken away. */
export class CellCopy extends CellFields {
  override block: Uint8Array = Buffer.allocUnsafeSlow(256);

  /** Copies a cell and appends a drop tag to its tags. */
  setWithDrop(cell: CellView, dropHigh: number, dropLow: number): void {
    const tagsLength = cell.tagsLength + DROP_TAG_SIZE;
    this.set(cell, tagsLength);
    const at = this.tagsAt + cell.tagsLength;
    putU16(this.block, at, DROP_TAG_SIZE - 2);
    this.block[at + 2] = TAG_DROP_TSO;
    putU32(this.block, at + 3, dropHigh);
    putU32(this.block, at + 7, dropLow);
  }

  /** Copies a cell without its last tag, which is the drop tag. */
  setWithoutDrop(cell: CellView): void {
    this.set(cell, cell.tagsLength - DROP_TAG_SIZE);
  }

  /** Copies the cell with its tags resized to `tagsLength`. The caller fills any added bytes. */
  set(cell: CellView, tagsLength: number): void {
    const bare = KEY_AT + u32(cell.block, cell.at) + cell.valueLength;
    const length = bare + (tagsLength === 0 ? 0 : TAGS_LENGTH_SIZE + tagsLength);
    if (length > this.block.length) this.block = Buffer.allocUnsafeSlow(2 * length);
    const { block } = this;
    block.set(cell.block.subarray(cell.at, cell.at + bare), 0);
    const tagsAt = bare + TAGS_LENGTH_SIZE;
    if (tagsLength > 0) {
      putU16(block, bare, tagsLength);
      const kept = Math.min(tagsLength, cell.tagsLength);
      block.set(cell.block.subarray(cell.tagsAt, cell.tagsAt + kept), tagsAt);
    }
    this.length = length;
    this.rowAt = cell.rowAt - cell.at;
    this.rowLength = cell.rowLength;
    this.qualifierAt = cell.qualifierAt - cell.at;
    this.qualifierLength = cell.qualifierLength;
    this.timestampAt = cell.timestampAt - cell.at;
    this.valueAt = cell.valueAt - cell.at;
    this.valueLength = cell.valueLength;
    this.tagsAt = tagsLength > 0 ? tagsAt : bare;
    this.tagsLength = tagsLength;
    this.writeHigh = cell.writeHigh;
    this.writeLow = cell.writeLow;
  }
}

/** Whether the cell, of a merged history file, left the live files after this TSO (in halves). */
export function isDroppedAfter(cell: CellView, high: number, low: number): boolean {
  const at = cell.tagsAt + cell.tagsLength - DROP_TAG_SIZE + 3;
  const dropHigh = u32(cell.block, at);
  return dropHigh > high || (dropHigh === high && u32(cell.block, at + 4) > low);
}

/** The high half of the drop TSO of a cell of a merged history file. */
export const dropHighOf = (cell: CellView): number =>
  u32(cell.block, cell.tagsAt + cell.tagsLength - 8);

/** The low half. */
export const dropLowOf = (cell: CellView): number =>
  u32(cell.block, cell.tagsAt + cell.tagsLength - 4);

/**
 * The cells of a merged history file that a reader at this TSO must see, without their drop tags.
 * Every cell is copied so that its length and tags stay consistent. Time-travel reads are rare
 * enough for that cost.
 */
export class DroppedAfter extends FilteredSource {
  readonly cell: CellCopy = new CellCopy();
  readonly #high: number;
  readonly #low: number;

  constructor(source: CellSource, high: number, low: number, singleRows: boolean = false) {
    super(source, singleRows);
    this.#high = high;
    this.#low = low;
  }

  protected take(cell: CellView): boolean {
    if (!isDroppedAfter(cell, this.#high, this.#low)) return false;
    this.cell.setWithoutDrop(cell);
    return true;
  }
}
