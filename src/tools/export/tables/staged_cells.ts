/** Joins the cells of an export into rows, and stages them. It stops at a cell that `CellWriter` would change or refuse. */
import {
  KEY_AT,
  LATEST_HIGH,
  TAG_TTL,
  TIMESTAMP_SIZE,
  TYPE_DELETE,
  TYPE_DELETE_COLUMN,
  TYPE_DELETE_FAMILY,
  TYPE_DELETE_FAMILY_VERSION,
  TYPE_PUT,
  copyRange,
  sameBytes,
  u16,
  u32,
} from '../../../base/cell/index.ts';
import type { CellView } from '../../../base/cell/index.ts';
import { knownFamilyAt } from '../../../base/mutation/index.ts';
import type { StagedRows } from '../../../core/engine/index.ts';
import { MutationBuffer, PackedCell } from '../../../storage/region/index.ts';
import type { EditSink, LaterCell } from '../formats/result_edits.ts';

/** A u16 length, the type, and the milliseconds as a u64. */
const TTL_TAG_SIZE = 11;

export class StagedCells implements EditSink {
  /** The cells of all staged rows, the markers among them, and their size as KeyValues. */
  cells = 0;
  deletes = 0;
  bytes = 0;
  readonly #staged: StagedRows;
  readonly #cellBytesMax: number;
  readonly #cell = new PackedCell();
  /** The open row. */
  readonly #row = new MutationBuffer();
  #rowDeletes = 0;
  /** What qualifier and value may take in a later cell of the last edit; -1 if it can have none. */
  #laterBytesMax = -1;

  constructor(staged: StagedRows) {
    this.#staged = staged;
    this.#cellBytesMax = staged.table.settings.maxCellSizeBytes;
  }

  addCells(block: Uint8Array, end: number): boolean {
    for (let at = 0; at < end; at += 4 + u32(block, at))
      if (!this.#addCell(block, at + 4, u32(block, at))) return false;
    return true;
  }

  addLater({ buf, words, qualifierAt, qualifierLength, valueAt, valueLength }: LaterCell): boolean {
    if (qualifierLength + valueLength > this.#laterBytesMax) return false;
    const row = this.#row;
    const at = row.addLater(buf, qualifierAt, qualifierLength, valueLength);
    if (at >= 0) copyRange(buf, words, valueAt, row.buf, row.words, at, valueLength);
    return at >= 0;
  }

  /** Stages the open row. Returns false if it needs an ordinary write. */
  endRow(): boolean {
    const row = this.#row;
    const { cellCount, size } = row;
    if (cellCount > 0 && !this.#staged.add(row)) return false;
    this.cells += cellCount;
    this.deletes += this.#rowDeletes;
    this.bytes += size;
    this.#rowDeletes = 0;
    row.clear();
    return true;
  }

  #addCell(block: Uint8Array, at: number, length: number): boolean {
    const cell = this.#cell;
    const row = this.#row;
    cell.setKeyValue(block, at, length);
    const isSameRow =
      row.count > 0 &&
      u16(row.buf, KEY_AT) === cell.rowLength &&
      sameBytes(row.buf, KEY_AT + 2, block, cell.rowAt, cell.rowLength);
    if (!isSameRow && !this.endRow()) return false;
    const family = knownFamilyAt(this.#staged.table, block, at);
    if (family < 0 || length > this.#cellBytesMax || !isWrittenAsIs(cell)) return false;
    const isPut = block[cell.timestampAt + TIMESTAMP_SIZE] === TYPE_PUT;
    const isBarePut = isPut && cell.tagsLength === 0;
    if (!(isSameRow && isBarePut && row.addLaterKeyValue(family, block, at)))
      row.addKeyValue(family, block, at, length);
    if (!isPut) this.#rowDeletes++;
    const sharedBytes = length - cell.qualifierLength - cell.valueLength;
    this.#laterBytesMax = isBarePut ? this.#cellBytesMax - sharedBytes : -1;
    return this.#staged.fits(row);
  }
}

/** Returns whether a put or a delete of this cell would store the same bytes. */
function isWrittenAsIs(cell: CellView): boolean {
  const { block, timestampAt, qualifierLength, valueLength, tagsLength } = cell;
  if (u32(block, timestampAt) >= LATEST_HIGH) return false;
  switch (block[timestampAt + TIMESTAMP_SIZE]) {
    case TYPE_PUT:
      return tagsLength === 0 || hasOnlyTtl(cell);
    case TYPE_DELETE:
    case TYPE_DELETE_COLUMN:
      return valueLength + tagsLength === 0;
    case TYPE_DELETE_FAMILY:
    case TYPE_DELETE_FAMILY_VERSION:
      return qualifierLength + valueLength + tagsLength === 0;
    default:
      return false;
  }
}

function hasOnlyTtl({ block, tagsAt, tagsLength }: CellView): boolean {
  if (tagsLength !== TTL_TAG_SIZE || u16(block, tagsAt) !== TTL_TAG_SIZE - 2) return false;
  const ttlMs = u32(block, tagsAt + 3) * 2 ** 32 + u32(block, tagsAt + 7);
  return block[tagsAt + 2] === TAG_TTL && ttlMs > 0 && Number.isSafeInteger(ttlMs);
}
