import type { PlainRow } from '../../../base/codec/index.ts';
import type { Result, RowShape } from '../../../base/model/index.ts';
import type { PageBytes } from '../../../base/model/page_row.ts';

/**
 * Receives the rows of a scan in order, where they lie. Arguments are valid only during the call.
 * A sink must not read from a store, because all instances of `PlainRow` share their state.
 */
export interface RowSink {
  /** If set, a scan may leave out the rows whose keys it rules out, and so need not parse them. */
  readonly keys?: { mayHave(words: DataView, at: number, length: number): boolean } | null;
  /** If set, a scan may pass it just the value of a row of one put, even of one that the read hides. */
  readonly values?: { addValue(words: DataView, at: number, length: number): void };
  /** Adds a whole row that is still in its block. */
  addPlain(row: PlainRow, shape: RowShape): void;
  /** Adds the rows of a page at the first `count` offsets. Only a scan with `onlyValues` needs it. */
  addPaged?(page: PageBytes, offsets: Uint16Array, count: number): void;
  /** Adds any other row, or a part of one. */
  addResult(result: Result): void;
}
