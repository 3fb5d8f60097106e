/** A position between the rows of one memstore or file. A move decodes no cell. */
import { NO_BYTES, NO_WORDS, compareRanges } from '../../../../base/cell/index.ts';
import type { RowCount, RowRun, SeekKey, SourceState } from '../../../../base/cell/index.ts';
import type { CellBatch } from '../cell_batch.ts';
import type { PlainRows } from '../plain_rows.ts';
import type { RowJudge } from './row_judge.ts';

/** After WAIT, call `load` and repeat the move. The other methods may be called after READY. */
export abstract class RowCursor {
  /** The current row's key, where it lies. At least three bytes follow it. */
  block: Uint8Array = NO_BYTES;
  words: DataView = NO_WORDS;
  rowAt = 0;
  rowLength = 0;
  /** For the merge: newer sources have smaller ages, and whether the next cursor has this row. */
  age = 0;
  isTied = false;

  /** Moves to the first row at or after the key's. */
  abstract seek(key: SeekKey): SourceState;
  /** Moves to the last row before the key's. An empty row stands for the end of the table. */
  abstract seekBefore(key: SeekKey): SourceState;
  abstract next(): SourceState;
  abstract previous(): SourceState;
  /** As `PlainRows#copyEntry`. */
  abstract copyPlain(plain: PlainRows, batch: CellBatch): boolean;
  /** Returns the row's cells, valid until the next call; null if they may lie in several blocks. */
  abstract openRun(): RowRun | null;
  /**
   * Counts and passes rows before `end`, for as long as it is certain that the read shows a put of
   * each. It may stop early, or count none. No other source of the store may have these rows.
   */
  abstract countRows(count: RowCount, end: SeekKey | null): SourceState;
  /** As `CellSource#hidesNothingOlder`. */
  abstract hidesNothingOlder(): boolean;
  /** Fetches what the last WAIT wanted. Rejects with IoException or CorruptionException. */
  abstract load(): Promise<void>;
  /** Releases the blocks and the file. The next move is a seek. */
  abstract rest(): void;

  /** Returns whether the row may go on in another block, where a move would meet it again. */
  maySpanBlocks(): boolean {
    return false;
  }

  /** Shows the row to the judge. Returns false if the row has to be read. */
  showTo(judge: RowJudge): boolean {
    return judge.addRun(this.openRun());
  }

  /** Orders the current row against another key. */
  compareTo(row: Uint8Array, rowAt: number, rowLength: number): number {
    return compareRanges(this.block, this.rowAt, this.rowLength, row, rowAt, rowLength);
  }
}

/** Orders the rows of two cursors, four bytes at a time. */
export function compareCursors(a: RowCursor, b: RowCursor): number {
  const { words, rowAt } = a;
  const common = Math.min(a.rowLength, b.rowLength);
  for (let i = 0; i < common; i += 4) {
    const x = words.getInt32(rowAt + i);
    const y = b.words.getInt32(b.rowAt + i);
    if (x === y) continue;
    // The first difference may lie after the end of a row.
    if (i + (Math.clz32(x ^ y) >> 3) >= common) break;
    return x >>> 0 < y >>> 0 ? -1 : 1;
  }
  return a.rowLength - b.rowLength;
}
