/**
 * Applies drop rules to the rows that are read, so that a view of a backup need not rewrite its
 * files. A rule judges a cell by the row's family markers and by the earlier cells of its column.
 * Every move therefore enters a row at its first cell, and skips only whole columns.
 */
import { NO_BYTES, READY, SeekTarget, rowStart } from '../../base/cell/index.ts';
import type { CellSource, CellView, SeekKey, SourceState } from '../../base/cell/index.ts';
import { type DropRule, RuleMatcher } from './drop_rule.ts';
import { CellCopy } from './drop_tag.ts';
import { FilteredSource, type Step } from './filtered_source.ts';
import { compareCellToKey, sameRowAs } from './scan/keys.ts';
import { MergeSource } from './scan/merge_source.ts';

export class RuledSource extends FilteredSource {
  readonly cell: CellCopy = new CellCopy();
  readonly #merge: MergeSource;
  readonly #matcher: RuleMatcher;
  /** The key that the current move seeks, and the start of its column. */
  #key: SeekKey | null = null;
  readonly #column = new SeekTarget();

  /** `files` must yield every cell of a row. */
  constructor(files: readonly CellSource[], rules: readonly DropRule[], singleRows: boolean) {
    // A reversed merge also moves forward from a `seek`.
    const merge = new MergeSource(files, true);
    super(merge, singleRows);
    this.#merge = merge;
    this.#matcher = new RuleMatcher(rules);
  }

  override seek(key: SeekKey): SourceState {
    this.#restart(key);
    return super.seek(rowStart(key.row, key.rowAt, key.rowLength));
  }

  override seekToFirst(): SourceState {
    return this.seek(rowStart(NO_BYTES));
  }

  override reseek(key: SeekKey): SourceState {
    if (compareCellToKey(this.cell, key) > 0) return READY;
    if (!sameRowAs(this.cell, key.row, key.rowAt, key.rowLength)) return this.seek(key);
    this.#key = key;
    return this.next();
  }

  override seekBeforeRow(row: Uint8Array, rowAt: number, rowLength: number): SourceState {
    this.#restart(null);
    return super.seekBeforeRow(row, rowAt, rowLength);
  }

  override seekToLastRow(): SourceState {
    this.#restart(null);
    return super.seekToLastRow();
  }

  #restart(key: SeekKey | null): void {
    this.#key = key;
    if (!this.isPaused) this.#matcher.restart();
  }

  protected take(cell: CellView): boolean | Step {
    const key = this.#key;
    if (key !== null && cell.qualifierLength > 0) {
      const column = this.#column.toRow(key.row, key.rowAt, key.rowLength);
      column.toColumnAt(key.qualifier, key.qualifierAt, key.qualifierLength);
      if (compareCellToKey(cell, column) < 0) return () => this.#merge.reseek(column);
    }
    if (!this.#matcher.keeps(cell) || (key !== null && compareCellToKey(cell, key) < 0))
      return false;
    this.#key = null;
    this.cell.set(cell, cell.tagsLength);
    return true;
  }
}
