/**
 * Reads `Result` messages (result_message.ts) for a caller that joins cells into row edits. A cell
 * that differs from the one before only in qualifier and value is passed on where it lies.
 */
import { NO_BYTES, NO_WORDS, sameWords, wordsOf } from '../../../base/cell/index.ts';
import { ProtoReader } from '../../../protocol/hbase/index.ts';
import { ResultReader } from './result_message.ts';

/** The tag of a Result's cells. */
const CELL = 0x0a;
const ONE_BYTE_MAX = 0x7f;

/** The parts in which a cell differs from the one before, as ranges of `buf`. */
export class LaterCell {
  buf: Uint8Array = NO_BYTES;
  words: DataView = NO_WORDS;
  qualifierAt = 0;
  qualifierLength = 0;
  valueAt = 0;
  valueLength = 0;
}

export interface EditSink {
  /** Takes the cells of a cell block up to `end`. Returns false to stop the reader. */
  addCells(block: Uint8Array, end: number): boolean;
  /** Takes a cell without tags. Returns false to get it through `addCells` instead. */
  addLater(cell: LaterCell): boolean;
}

export class ResultEditReader {
  readonly #sink: EditSink;
  readonly #whole = new ResultReader();
  readonly #message = new ProtoReader();
  readonly #later = new LaterCell();
  #memory: ArrayBufferLike | null = null;
  /** The last whole cell's bytes before its qualifier's length. The size is 0 if it is no model. */
  #headAt = 0;
  #headSize = 0;
  /** Its bytes between the qualifier and the value's length. */
  #timeAt = 0;
  #timeSize = 0;

  constructor(sink: EditSink) {
    this.#sink = sink;
  }

  /**
   * Passes on the cells of a delimited Result. Returns false if the sink has stopped, or the message
   * is unusual. Throws MessageFault and MalformedMessageException.
   */
  read(result: Uint8Array): boolean {
    const later = this.#later;
    const message = this.#message;
    if (this.#memory !== result.buffer) {
      this.#memory = result.buffer;
      later.buf = Buffer.from(result.buffer);
      later.words = wordsOf(later.buf);
    }
    const { buf } = later;
    const resultEnd = result.byteOffset + result.length;
    message.begin(buf, result.byteOffset, resultEnd);
    message.uint64Bare();
    if (message.high !== 0 || message.low !== resultEnd - message.at) return false;
    this.#headSize = 0;
    while (message.at < resultEnd && buf[message.at] === CELL) {
      const lengthAt = ++message.at;
      const length = message.uint32Bare();
      const from = message.at;
      // A longer varint may have bits beyond the 32 that were read.
      if (length > resultEnd - from || from - lengthAt > 4) return false;
      const isTaken = this.#readLater(from, from + length) && this.#sink.addLater(later);
      if (!isTaken && !this.#passWhole(from, from + length)) return false;
      message.at = from + length;
    }
    for (; message.next(); message.skip()) if (message.field === CELL >> 3) return false;
    return true;
  }

  /** Points `#later` at a cell. Returns false unless it has the model's other fields, and no more. */
  #readLater(from: number, end: number): boolean {
    const later = this.#later;
    const { buf, words } = later;
    const qualifierAt = from + this.#headSize + 1;
    if (this.#headSize === 0 || qualifierAt >= end) return false;
    const qualifierLength = buf[qualifierAt - 1]!;
    const timeAt = qualifierAt + qualifierLength;
    if (qualifierLength > ONE_BYTE_MAX || timeAt + this.#timeSize >= end) return false;
    if (!sameWords(words, from, words, this.#headAt, this.#headSize)) return false;
    if (!sameWords(words, timeAt, words, this.#timeAt, this.#timeSize)) return false;
    const message = this.#message;
    message.at = timeAt + this.#timeSize;
    later.valueLength = message.uint32Bare();
    later.valueAt = message.at;
    later.qualifierAt = qualifierAt;
    later.qualifierLength = qualifierLength;
    return later.valueAt + later.valueLength === end;
  }

  #passWhole(from: number, end: number): boolean {
    const { block } = this.#whole;
    block.at = 0;
    this.#headSize = 0;
    if (this.#whole.addCell(this.#later.buf, end, from)) this.#takeAsModel(from);
    return this.#sink.addCells(block.buf, block.at);
  }

  /** The cell has just the fields 1 to 6, in their order. */
  #takeAsModel(from: number): void {
    const message = this.#message;
    message.at = from;
    this.#skipBytes();
    this.#skipBytes();
    this.#headAt = from;
    this.#headSize = message.at + 1 - from;
    this.#skipBytes();
    this.#timeAt = message.at;
    this.#skipVarint();
    this.#skipVarint();
    this.#timeSize = message.at + 1 - this.#timeAt;
  }

  /** These two skip a field with its tag. */
  #skipBytes(): void {
    const message = this.#message;
    message.at++;
    const length = message.uint32Bare();
    message.at += length;
  }

  #skipVarint(): void {
    const message = this.#message;
    for (message.at++; message.buf[message.at++]! > ONE_BYTE_MAX;);
  }
}
