/** A reader's output, into which a source writes the KeyValues of a row. */
export interface RowRoom {
  /** The memory that the last `addCell` has reserved bytes in. */
  readonly chunkBytes: Uint8Array;
  readonly chunkWords: DataView;
  /** Returns where to write a KeyValue of `length` bytes; -1 if the row may not grow further. */
  addCell(length: number, writeHigh: number, writeLow: number): number;
}
