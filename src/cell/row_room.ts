/** Free room in a reader's output, into which a source writes a whole row in one pass. */
import { NO_BYTES } from './bytes.ts';
import { NO_WORDS } from './words.ts';

const LENGTH_SIZE = 4;

export class RowRoom {
  bytes: Uint8Array = NO_BYTES;
  words: DataView = NO_WORDS;
  /** `bytes[at, end)` is free. */
  at = 0;
  end = 0;
  /** Bytes before each KeyValue: its u32 length and, if there are more, its u64 write number. */
  header: number = LENGTH_SIZE;
  cells = 0;
  /** The reader sees write numbers up to this one. */
  readHigh = 0;
  readLow = 0;

  /** Returns where to write a KeyValue of `length` bytes; -1 if it does not fit, or the reader may not see it. */
  add(length: number, writeHigh: number, writeLow: number): number {
    const { at, words, header, readHigh } = this;
    if (at + header + length > this.end) return -1;
    if (writeHigh > readHigh || (writeHigh === readHigh && writeLow > this.readLow)) return -1;
    words.setUint32(at, length);
    if (header > LENGTH_SIZE) {
      words.setUint32(at + 4, writeHigh);
      words.setUint32(at + 8, writeLow);
    }
    this.at = at + header + length;
    this.cells++;
    return at + header;
  }
}
