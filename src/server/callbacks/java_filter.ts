/** A filter whose methods run in the kit's JVM, called as HBase's RegionScannerImpl calls them. */
import {
  ROW_LENGTH_MAX,
  SeekTarget,
  compareBytes,
  equalBytes,
  isStoredType,
  keyValueFault,
  u32,
} from '../../base/cell/index.ts';
import type { CellView, SeekKey } from '../../base/cell/index.ts';
import { FILTER_SEEK_NEXT_USING_HINT, FILTER_SKIP, isIncluded } from '../../base/filter/index.ts';
import type { CellFilter, FilterCode, RowCells } from '../../base/filter/index.ts';
import { PackedCell, compareCellToKey } from '../../storage/region/index.ts';
import {
  FILTER_CELL,
  FILTER_ROW,
  FILTER_ROW_CELLS,
  FILTER_ROW_KEY,
  IS_ESSENTIAL,
  NEXT_CELL_HINT,
  OPEN_FILTER,
  RESET,
  TRANSFORM_CELL,
  badReply,
  u32Bytes,
} from './jvm.ts';
import type { Jvm } from './jvm.ts';

/** A call to the JVM costs about as much as examining this many cells. */
const CELLS_PER_CALL = 200;
/** HBase: KeyValue.Type.Minimum. With an empty column, it marks the key after a row's last cell. */
const TYPE_MINIMUM = 0;

export class JavaFilter implements CellFilter {
  readonly #jvm: Jvm;
  readonly #id: number;
  readonly #reversed: boolean;
  readonly #hasFilterRow: boolean;
  #isDone = false;
  #calls = 0;
  #row: 'none' | 'passed' | 'dropped' = 'none';
  /** The last hint of a reversed scan. The scanner goes to the start of its row, not its column. */
  #landing: CellView | null = null;

  constructor(jvm: Jvm, message: Uint8Array, read: { reversed: boolean; isScan: boolean }) {
    this.#jvm = jvm;
    this.#id = jvm.newId(this);
    this.#reversed = read.reversed;
    const flags = Uint8Array.of(Number(read.reversed), Number(read.isScan));
    this.#hasFilterRow = this.#call(OPEN_FILTER, flags, message)[0] === 1;
  }

  /** HBase resets a filter after each row, and not before the first. */
  reset(): void {
    if (this.#row !== 'none') this.#call(RESET);
    this.#row = 'none';
  }

  filterAllRemaining(): boolean {
    return this.#isDone;
  }

  /**
   * HBase still shows a filter the cells of a row that it dropped by its key, and follows its hints
   * there (RegionScannerImpl#nextRow). So the scanner reads on, and `filterCell` drops the cells.
   */
  filterRowKey(firstCell: CellView): boolean {
    const isDropped = this.#call(FILTER_ROW_KEY, bytesOf(firstCell))[0] === 1;
    this.#row = isDropped ? 'dropped' : 'passed';
    return isDropped && this.#isDone;
  }

  filterCell(cell: CellView): FilterCode {
    if (this.#landing !== null && isBeforeInFamily(cell, this.#landing)) return FILTER_SKIP;
    const code = this.#call(FILTER_CELL, bytesOf(cell))[0] as FilterCode;
    if (!(code <= FILTER_SEEK_NEXT_USING_HINT)) throw badReply(`no return code is ${code}`);
    // The codes that drop a cell are in the order of those that include it.
    return this.#row === 'dropped' && isIncluded(code)
      ? ((code + FILTER_SKIP) as FilterCode)
      : code;
  }

  transformCell(cell: CellView): CellView {
    const transformed = this.#call(TRANSFORM_CELL, bytesOf(cell));
    return transformed.length === 0 ? cell : resultOf(transformed, cell);
  }

  nextCellHint(cell: CellView): SeekKey | null {
    const bytes = this.#call(NEXT_CELL_HINT, bytesOf(cell));
    if (bytes.length === 0) return null;
    const hint = viewOf(bytes, cell);
    const row = rowOf(hint);
    // A reversed scan follows only hints to earlier rows (HBase: StoreScanner#next).
    if (this.#reversed && compareBytes(row, rowOf(cell)) >= 0) return null;
    // Each family is read separately, and a hint into another lies before or after all its cells.
    const order = isLastOnRow(hint) ? 1 : compareBytes(familyOf(hint), familyOf(cell));
    if (order < 0) return new SeekTarget().toRow(row);
    if (order > 0) return new SeekTarget().toRow(this.#reversed ? rowBefore(row) : rowAfter(row));
    if (this.#reversed) this.#landing = hint;
    return keyOf(hint);
  }

  hasFilterRow(): boolean {
    return this.#hasFilterRow;
  }

  filterRowCells(row: RowCells): void {
    if (this.#row === 'dropped') return;
    const parts: Uint8Array[] = [];
    for (let i = 0; i < row.count; i++) {
      const cell = row.cellAt(i);
      parts.push(u32Bytes(cell.length), bytesOf(cell));
    }
    const kept = this.#call(FILTER_ROW_CELLS, Buffer.concat(parts));
    const cells: CellView[] = [];
    for (let at = 0; at < kept.length; at += 4 + u32(kept, at)) {
      cells.push(resultOf(kept.subarray(at + 4, at + 4 + u32(kept, at)), null));
    }
    row.replace!(cells);
  }

  filterRow(): boolean {
    return this.#call(FILTER_ROW)[0] === 1;
  }

  isFamilyEssential(family: Uint8Array): boolean {
    return this.#call(IS_ESSENTIAL, family)[0] === 1;
  }

  takeWork(): number {
    const cells = this.#calls * CELLS_PER_CALL;
    this.#calls = 0;
    return cells;
  }

  #call(operation: number, ...parts: readonly Uint8Array[]): Buffer {
    this.#calls++;
    const result = this.#jvm.call(operation, this.#id, ...parts);
    this.#isDone = result.at(-1) === 1;
    return result.subarray(0, -1);
  }
}

const bytesOf = ({ block, at, length }: CellView): Uint8Array => block.subarray(at, at + length);

const rowOf = ({ block, rowAt, rowLength }: CellView): Uint8Array =>
  block.subarray(rowAt, rowAt + rowLength);

const familyOf = ({ block, rowAt, rowLength, qualifierAt }: CellView): Uint8Array =>
  block.subarray(rowAt + rowLength + 1, qualifierAt);

const typeOf = ({ block, valueAt }: CellView): number => block[valueAt - 1]!;

const isLastOnRow = (key: CellView): boolean =>
  typeOf(key) === TYPE_MINIMUM && key.qualifierLength === 0 && familyOf(key).length === 0;

const isBeforeInFamily = (cell: CellView, key: CellView): boolean =>
  equalBytes(rowOf(cell), rowOf(key)) &&
  equalBytes(familyOf(cell), familyOf(key)) &&
  compareCellToKey(cell, keyOf(key)) < 0;

/** Returns a view of a KeyValue, with the write number of the cell that it replaces. */
function viewOf(keyValue: Uint8Array, replaced: CellView | null): CellView {
  const fault = keyValueFault(keyValue, 0, keyValue.length);
  if (fault !== null) throw badReply(fault);
  const view = new PackedCell();
  view.setKeyValue(keyValue, 0, keyValue.length);
  view.writeHigh = replaced?.writeHigh ?? 0;
  view.writeLow = replaced?.writeLow ?? 0;
  return view;
}

/** As `viewOf`, for a cell that goes to the client. */
function resultOf(keyValue: Uint8Array, replaced: CellView | null): CellView {
  const view = viewOf(keyValue, replaced);
  if (isStoredType(typeOf(view))) return view;
  throw badReply(`no cell has the type ${typeOf(view)}`);
}

function keyOf(cell: CellView): SeekKey {
  const { block, qualifierAt, qualifierLength, timestampAt } = cell;
  const key = new SeekTarget().toRowOf(cell);
  key.toColumn(block.subarray(qualifierAt, timestampAt), qualifierLength);
  key.toVersion(u32(block, timestampAt), u32(block, timestampAt + 4), typeOf(cell));
  return key;
}

const rowAfter = (row: Uint8Array): Uint8Array => Buffer.concat([row, Uint8Array.of(0)]);

/** Returns the greatest possible row below this one. */
function rowBefore(row: Uint8Array): Uint8Array {
  const last = row.at(-1) ?? 0;
  if (last === 0) return row.subarray(0, -1);
  const before = new Uint8Array(ROW_LENGTH_MAX).fill(0xff);
  before.set(row);
  before[row.length - 1] = last - 1;
  return before;
}
