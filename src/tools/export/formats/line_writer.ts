/** Writes cells as the lines that text_cells.ts describes, without a string or an object for each. */
import {
  TIMESTAMP_SIZE,
  TYPE_PUT,
  copyWords,
  joinHalves,
  toStringBinary,
  u32,
  wordsOf,
} from '../../../base/cell/index.ts';
import type { CellView } from '../../../base/cell/index.ts';
import { TYPE_NAMES } from '../../../base/model/result.ts';
import { csvLine } from '../../../base/text/index.ts';
import { CSV_HEADER } from './text_cells.ts';

/** `copyWords` copies at least so many bytes. */
const WORD_COPY_MIN = 16;
/** The most characters for one byte, which JSON needs, and those of a line with empty fields. */
const BYTE_LENGTH_MAX = 5;
const LINE_LENGTH_MAX = 160;

/** ASCII text, padded for `copyWords`. */
interface Literal {
  readonly words: DataView;
  readonly length: number;
}

const literal = (text: string): Literal => ({
  words: wordsOf(Buffer.from(text.padEnd(WORD_COPY_MIN), 'latin1')),
  length: text.length,
});

const SHOWN = Array.from({ length: 256 }, (_, byte) => toStringBinary(Uint8Array.of(byte)));

/** The text of each byte, and the text before each field and at the end of a line. */
function syntaxOf(bytes: readonly string[], punctuation: readonly string[]): Syntax {
  const [row, family, qualifier, value, tags, end] = punctuation.map(literal);
  return {
    lengths: Uint8Array.from(bytes, ({ length }) => length),
    characters: wordsOf(Buffer.from(bytes.map((text) => text.padEnd(8)).join(''), 'latin1')),
    ...({ row, family, qualifier, value, tags, end } as Record<Place, Literal>),
  };
}

type Place = 'row' | 'family' | 'qualifier' | 'value' | 'tags' | 'end';

interface Syntax extends Readonly<Record<Place, Literal>> {
  readonly lengths: Uint8Array;
  /** Eight bytes for each. */
  readonly characters: DataView;
}

const CSV: Syntax = syntaxOf(SHOWN, ['', ',', ',', ',', ',', '\n']);
const JSON_LINES: Syntax = syntaxOf(
  SHOWN.map((text) => JSON.stringify(text).slice(1, -1)),
  ['{"row":"', '","family":"', '","qualifier":"', '","value":"', '","tags":"', '"}\n'],
);

/** The bytes for which `csvLine` may change a field: wherever they are, or as its first. */
const ANYWHERE = 1;
const FIRST = 2;
const SPECIAL: Uint8Array = Uint8Array.from(SHOWN, (text) =>
  '",;'.includes(text) ? ANYWHERE : '=+-@ '.includes(text) ? FIRST : 0,
);

const ESCAPED_AT: number = Buffer.from('\\x40').readUInt32BE();
const ESCAPED_EQUALS: number = Buffer.from('\\x3D').readUInt32BE();

export class LineWriter {
  length = 0;
  readonly #isCsv: boolean;
  readonly #syntax: Syntax;
  #buf: Buffer = Buffer.alloc(0);
  #words: DataView = wordsOf(this.#buf);
  /** The text of the last timestamp and type, which the cells of a row often share. */
  #stamp = { high: 0, low: 0, type: -1, text: literal('') };

  constructor(format: 'csv' | 'jsonl') {
    this.#isCsv = format === 'csv';
    this.#syntax = this.#isCsv ? CSV : JSON_LINES;
    this.#grow(LINE_LENGTH_MAX);
    if (this.#isCsv) this.#put(literal(`${CSV_HEADER}\n`));
  }

  /** Returns the lines so far, which the caller may keep. */
  take(): Uint8Array {
    const lines = this.#buf.subarray(0, this.length);
    this.length = 0;
    this.#grow(this.#buf.length);
    return lines;
  }

  add(cell: CellView): void {
    const { block, rowAt, rowLength, qualifierAt, timestampAt, valueAt, tagsAt } = cell;
    const needed = this.length + BYTE_LENGTH_MAX * cell.length + LINE_LENGTH_MAX;
    if (needed > this.#buf.length) this.#grow(needed + this.length);
    const syntax = this.#syntax;
    const type = block[timestampAt + TIMESTAMP_SIZE]!;
    this.#field(syntax.row, block, rowAt, rowAt + rowLength);
    this.#field(syntax.family, block, rowAt + rowLength + 1, qualifierAt);
    this.#field(syntax.qualifier, block, qualifierAt, timestampAt);
    this.#put(this.#stampOf(u32(block, timestampAt), u32(block, timestampAt + 4), type));
    if (this.#isCsv || type === TYPE_PUT) {
      this.#field(syntax.value, block, valueAt, valueAt + cell.valueLength);
    }
    if (this.#isCsv || cell.tagsLength > 0) {
      this.#field(syntax.tags, block, tagsAt, tagsAt + cell.tagsLength);
    }
    this.#put(syntax.end);
  }

  #grow(size: number): void {
    const grown = Buffer.allocUnsafeSlow(size);
    this.#buf.copy(grown, 0, 0, this.length);
    this.#buf = grown;
    this.#words = wordsOf(grown);
  }

  #stampOf(high: number, low: number, type: number): Literal {
    const last = this.#stamp;
    if (last.low === low && last.high === high && last.type === type) return last.text;
    const [ts, name] = [joinHalves(high, low), TYPE_NAMES.get(type)];
    const text = literal(this.#isCsv ? `,${ts},${name}` : `","ts":${ts},"type":"${name}`);
    this.#stamp = { high, low, type, text };
    return text;
  }

  #put({ words, length }: Literal): void {
    if (length === 1) this.#buf[this.length] = words.getUint8(0);
    else if (length > 0)
      copyWords(words, 0, this.#words, this.length, Math.max(length, WORD_COPY_MIN));
    this.length += length;
  }

  #field(before: Literal, bytes: Uint8Array, from: number, to: number): void {
    this.#put(before);
    const { lengths, characters } = this.#syntax;
    const [buf, words, start] = [this.#buf, this.#words, this.length];
    let at = start;
    let special = 0;
    // No number begins with these, so `csvLine` would escape them. Most doubles begin with `@`.
    const escaped = this.#isCsv && (bytes[from] === 0x40 || bytes[from] === 0x3d) ? from : -1;
    for (let i = from; i < to; i++) {
      const byte = bytes[i]!;
      if (i === escaped) {
        words.setUint32(at, byte === 0x40 ? ESCAPED_AT : ESCAPED_EQUALS);
        at += 4;
        continue;
      }
      const length = lengths[byte]!;
      special |= SPECIAL[byte]!;
      if (length === 1) buf[at] = byte;
      else {
        words.setInt32(at, characters.getInt32(8 * byte));
        buf[at + 4] = characters.getUint8(8 * byte + 4);
      }
      at += length;
    }
    this.length = at;
    if (special === 0 || !this.#isCsv) return;
    if ((special & ANYWHERE) === 0 && SPECIAL[buf[start]!] === 0 && bytes[to - 1] !== 0x20) return;
    this.length = start + buf.write(csvLine([buf.toString('latin1', start, at)]), start, 'latin1');
  }
}
