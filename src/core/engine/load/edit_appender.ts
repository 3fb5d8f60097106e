/**
 * Appends the edits that packed rows have in one family to its store files. It drops surplus versions
 * and deleted cells as a flush does, or they could return once the cells above them expire.
 */
import {
  LATER_HEADER_SIZE,
  NEWEST,
  SortedEdit,
  TIMESTAMP_SIZE,
  TYPE_PUT,
  compareKeyValues,
  compareRanges,
  copyRange,
  expandCell,
  expandedLength,
  laterCellEnd,
  laterCellsAt,
  qualifierAtOf,
  timestampAt,
  wordsOf,
} from '../../../base/cell/index.ts';
import type { FamilySettings } from '../../../base/model/index.ts';
import type { HFileWriter } from '../../../storage/hfile/index.ts';
import { CompactionMatcher, PackedCell } from '../../../storage/region/index.ts';
import { EDIT_HEADER_SIZE, editCells, editEnd } from './packed_row.ts';
import type { PackedRow } from './packed_row.ts';

export class EditAppender {
  readonly #matcher: CompactionMatcher;
  readonly #cell = new PackedCell();
  readonly #edit = new SortedEdit();
  /** The slow path's cells, as KeyValues that each follow their u32 length. */
  #cells: Uint8Array = Buffer.allocUnsafeSlow(4096);
  #cellWords: DataView = wordsOf(this.#cells);
  #cellsEnd = 0;

  /** `nowMs` is the time at which TTLs are evaluated. */
  constructor(settings: FamilySettings, nowMs: number) {
    this.#matcher = new CompactionMatcher({
      kind: 'flush',
      settings,
      nowMs,
      readHigh: NEWEST,
      readLow: NEWEST,
      earliestPutHigh: 0,
      earliestPutLow: 0,
    });
  }

  /** Appends the edits whose headers lie in `[from, to)`. Returns true if the writer's `drain` is due. */
  append(writer: HFileWriter, row: PackedRow, from: number, to: number): boolean {
    const { buf, words } = row;
    if (editEnd(words, from) === to) {
      const cell = this.#cell;
      const at = from + EDIT_HEADER_SIZE;
      const isOneCell = editCells(words, from) === 1;
      cell.setKeyValue(buf, at, (isOneCell ? to : laterCellsAt(buf, at)) - at);
      cell.words = words;
      if (isOneCell) return writer.append(cell);
      if (this.#listInOrder(row, to) && writer.takesEdit(cell, this.#edit))
        return writer.appendEdit(cell, this.#edit);
    }
    return this.#appendCells(writer, this.#expand(row, from, to));
  }

  /** Lists the edit that `#cell` begins in `#edit`. Returns false if its qualifiers are out of order. */
  #listInOrder({ buf, words }: PackedRow, end: number): boolean {
    const first = this.#cell;
    const edit = this.#edit;
    const { qualifierAt, qualifierLength, valueAt, valueLength } = edit;
    edit.block = buf;
    edit.words = words;
    qualifierAt[0] = first.qualifierAt;
    qualifierLength[0] = first.qualifierLength;
    valueAt[0] = first.valueAt;
    valueLength[0] = first.valueLength;
    let i = 1;
    for (let at = first.at + first.length; at < end; i++) {
      const nameAt = (qualifierAt[i] = at + LATER_HEADER_SIZE);
      const length = (qualifierLength[i] = buf[at]!);
      if (
        compareRanges(buf, qualifierAt[i - 1]!, qualifierLength[i - 1]!, buf, nameAt, length) >= 0
      )
        return false;
      valueAt[i] = nameAt + length;
      valueLength[i] = words.getUint16(at + 1);
      at = nameAt + length + valueLength[i]!;
    }
    edit.count = i;
    return true;
  }

  /** Copies the edits' cells to `#cells`, and returns their offsets there. */
  #expand({ buf, words }: PackedRow, from: number, to: number): number[] {
    const offsets: number[] = [];
    this.#cellsEnd = 0;
    for (let header = from; header < to; header = editEnd(words, header)) {
      const at = header + EDIT_HEADER_SIZE;
      const end = editEnd(words, header);
      let laterAt = editCells(words, header) === 1 ? end : laterCellsAt(buf, at);
      const firstAt = this.#addCell(offsets, laterAt - at);
      copyRange(buf, words, at, this.#cells, this.#cellWords, firstAt, laterAt - at);
      for (; laterAt < end; laterAt = laterCellEnd(buf, laterAt)) {
        const cellAt = this.#addCell(offsets, expandedLength(buf, at, laterAt));
        expandCell(buf, words, at, laterAt, this.#cells, this.#cellWords, cellAt);
      }
    }
    return offsets;
  }

  /** Makes room for a KeyValue in `#cells`, which may move. Lists its offset, and returns it. */
  #addCell(offsets: number[], length: number): number {
    const at = this.#cellsEnd + 4;
    if (at + length > this.#cells.length) {
      const grown = Buffer.allocUnsafeSlow(2 * (at + length));
      grown.set(this.#cells.subarray(0, this.#cellsEnd));
      this.#cells = grown;
      this.#cellWords = wordsOf(grown);
    }
    this.#cellWords.setInt32(at - 4, length);
    this.#cellsEnd = at + length;
    offsets.push(at);
    return at;
  }

  #appendCells(writer: HFileWriter, offsets: number[]): boolean {
    const cell = this.#cell;
    const cells = this.#cells;
    const isPlain = hasOrderedPuts(cells, offsets);
    // Of equal keys the matcher keeps the first, which must be the one that was given last.
    if (!isPlain) offsets.sort((a, b) => compareKeyValues(cells, a, cells, b) || b - a);
    let isDue = false;
    for (const at of offsets) {
      cell.setKeyValue(cells, at, this.#cellWords.getInt32(at - 4));
      cell.words = this.#cellWords;
      if (isPlain || this.#matcher.keeps(cell)) isDue = writer.append(cell);
    }
    return isDue;
  }
}

/** Returns whether the KeyValues of one row and family are puts with ascending qualifiers. */
function hasOrderedPuts(cells: Uint8Array, offsets: readonly number[]): boolean {
  const qualifierFrom = qualifierAtOf(cells, offsets[0]!) - offsets[0]!;
  for (let i = 0, lastAt = 0, lastLength = 0; i < offsets.length; i++) {
    const at = offsets[i]! + qualifierFrom;
    const length = timestampAt(cells, offsets[i]!) - at;
    if (cells[at + length + TIMESTAMP_SIZE] !== TYPE_PUT) return false;
    if (i > 0 && compareRanges(cells, lastAt, lastLength, cells, at, length) >= 0) return false;
    lastAt = at;
    lastLength = length;
  }
  return true;
}
