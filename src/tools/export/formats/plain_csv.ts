/**
 * The fast path for lines of CSV as an export writes them: puts without tags, in printable ASCII.
 * It reports no errors. Any other line is left to the parser of text_cells.ts.
 */
import { TIMESTAMP_SIZE, TYPE_PUT, putU32 } from '../../../base/cell/index.ts';
import { CELL_OVERHEAD } from './cell_block.ts';
import type { BlockBuilder } from './cell_block.ts';

const [NEWLINE, QUOTE, COMMA, BACKSLASH, X] = [0x0a, 0x22, 0x2c, 0x5c, 0x78];
const PUT = Buffer.from(',Put,', 'latin1');
/** A number with so many digits is exact as a double. */
const DIGITS_MAX = 15;
/** Negative for a byte that is no hex digit in upper case. */
const HEX: Int16Array = Int16Array.from({ length: 256 }, (_, byte) =>
  '0123456789ABCDEF'.indexOf(String.fromCharCode(byte)),
);

export class PlainCsvParser {
  /** The lines that were converted. */
  lineCount = 0;
  #text: Uint8Array = new Uint8Array(0);
  #at = 0;

  /** Adds the cells of the leading plain lines from `from` on. Returns the offset after them. */
  parse(text: Uint8Array, from: number, block: BlockBuilder): number {
    this.#text = text;
    // No cell is three times as long as its line.
    block.reserve(3 * text.length + CELL_OVERHEAD);
    for (let at = from; ; at = this.#at, this.lineCount++) {
      this.#at = at;
      if (!this.#line(block)) return at;
    }
  }

  #line(block: BlockBuilder): boolean {
    const { buf } = block;
    const rowEnd = this.#field(buf, block.rowAt);
    const familyEnd = rowEnd < 0 ? -1 : this.#field(buf, rowEnd + 1);
    const timestampAt = familyEnd < 0 ? -1 : this.#field(buf, familyEnd);
    if (timestampAt < 0 || !this.#stamp(buf, timestampAt)) return false;
    const keyEnd = timestampAt + TIMESTAMP_SIZE + 1;
    const end = this.#field(buf, keyEnd);
    if (end < 0 || this.#text[this.#at++] !== NEWLINE) return false;
    return block.addWritten(rowEnd, familyEnd, keyEnd, end);
  }

  /** Decodes a field and passes its comma. Returns the offset after its bytes in `buf`, or -1. */
  #field(buf: Uint8Array, start: number): number {
    const text = this.#text;
    let at = this.#at;
    let to = start;
    const last = text[at] === QUOTE ? QUOTE : COMMA;
    if (last === QUOTE) at++;
    while (at < text.length) {
      let byte = text[at++]!;
      if (byte === BACKSLASH) {
        if (text[at] !== X || at + 2 >= text.length) return -1;
        byte = (HEX[text[at + 1]!]! << 4) | HEX[text[at + 2]!]!;
        if (byte < 0) return -1;
        at += 3;
      } else if (byte === last) {
        // Within quotes, a quote is doubled or ends the field.
        if (last === QUOTE) byte = text[at++] ?? 0;
        this.#at = at;
        if (byte !== QUOTE) return byte === COMMA ? to : -1;
      } else if (byte < 0x20 || byte > 0x7e || byte === QUOTE) return -1;
      buf[to++] = byte;
    }
    return -1;
  }

  /** Writes the timestamp and the type. Returns false unless they are plain. */
  #stamp(buf: Uint8Array, to: number): boolean {
    const [text, from] = [this.#text, this.#at];
    let at = from;
    let ts = 0;
    for (let digit; at < text.length && (digit = text[at]! - 0x30) >= 0 && digit <= 9; at++) {
      ts = ts * 10 + digit;
    }
    if (at === from || at - from > DIGITS_MAX) return false;
    for (let i = 0; i < PUT.length; i++) if (text[at++] !== PUT[i]) return false;
    putU32(buf, to, Math.floor(ts / 2 ** 32));
    putU32(buf, to + 4, ts >>> 0);
    buf[to + TIMESTAMP_SIZE] = TYPE_PUT;
    this.#at = at;
    return true;
  }
}
