/**
 * Splits delimited text into records. Quotes follow RFC 4180. A record that breaks its rules is
 * reported as a fault, and reading continues at the line after its first. csv-parse cannot continue
 * there without a restart, which is too slow for a file with an inch mark in each line.
 */
import { countLineEnds, lineEnd } from './reader.ts';

export interface Dialect {
  readonly separator: string;
  /** False: a quote is an ordinary character. */
  readonly quotes: boolean;
  /** Removes spaces around fields, outside their quotes. Needs `utf8`. */
  readonly trim: boolean;
  /** False: a CR without LF is part of a field. */
  readonly crEndsLine: boolean;
  /** `latin1` gives a character for each byte, so that any bytes survive. */
  readonly charset: 'utf8' | 'latin1';
}

export interface TextRecord {
  /** The line on which the record begins, from 1. */
  readonly line: number;
  /** Empty if there is a fault. */
  readonly fields: readonly string[];
  readonly fault: string | null;
  /** The positions of the empty fields that have quotes, if the line has any quote. */
  readonly quotedEmpty?: readonly number[];
}

/** An open quote is given up after this many bytes. */
export const RECORD_LENGTH_MAX: number = 16 * 1024 * 1024;

export const NOT_CLOSED = 'quote is not closed';
export const TEXT_AFTER_QUOTE = 'text follows a closing quote';

/** Yields the records of blocks of whole lines. Empty lines have none. */
export async function* readRecords(
  blocks: AsyncIterable<Buffer> | Iterable<Buffer>,
  dialect: Dialect,
  recordLengthMax: number = RECORD_LENGTH_MAX,
): AsyncGenerator<TextRecord[]> {
  const parser = new RecordParser(dialect, recordLengthMax);
  let pending: Buffer[] = [];
  let openLength = 0;
  let length = 0;
  for await (const block of blocks) {
    pending.push(block);
    length += block.length;
    if (!dialect.crEndsLine && block.at(-1) !== 0x0a) continue;
    // An open record is parsed from its start each time, so wait until it has doubled.
    if (length < Math.min(2 * openLength, recordLengthMax)) continue;
    const { records, rest } = parser.parse(Buffer.concat(pending), false);
    pending = [rest];
    length = openLength = rest.length;
    yield records;
  }
  if (length > 0) yield parser.parse(Buffer.concat(pending), true).records;
}

/** Returns all records of a text. */
export function parseRecords(text: Buffer, dialect: Dialect): TextRecord[] {
  return new RecordParser(dialect, Infinity).parse(text, true).records;
}

class RecordParser {
  readonly #dialect: Dialect;
  readonly #lengthMax: number;
  readonly #lineEnds: RegExp;
  #line = 1;
  #text = '';
  #hasCr = false;
  /** Where the current line ends, and where the next one begins. */
  #end = 0;
  #next = 0;

  constructor(dialect: Dialect, lengthMax: number) {
    this.#dialect = dialect;
    this.#lengthMax = lengthMax;
    this.#lineEnds = lineEnd(dialect.crEndsLine);
  }

  /** Returns the complete records, and the bytes of a last one whose quote is still open. */
  parse(bytes: Buffer, isEnd: boolean): { records: TextRecord[]; rest: Buffer } {
    const { separator, quotes, trim, crEndsLine, charset } = this.#dialect;
    const text = (isEnd && bytes.at(-1) === 0x0d ? bytes.subarray(0, -1) : bytes).toString(charset);
    const records: TextRecord[] = [];
    const mark = charset === 'utf8' ? '\ufeff' : '\xef\xbb\xbf';
    this.#text = text;
    this.#hasCr = text.includes('\r');
    for (this.#next = 0; this.#next < text.length; this.#line++) {
      const start = this.#next;
      const line = this.#line;
      let first = this.#lineFrom(start);
      // Joined files have a byte order mark where each of them began.
      if (first.startsWith(mark)) first = first.slice(mark.length);
      if (first === '') continue;
      if (!quotes || !first.includes('"')) {
        records.push({ line, fields: splitLine(first, separator, trim), fault: null });
        continue;
      }
      const second = this.#next;
      const quotedEmpty: number[] = [];
      let found = this.#readQuoted(first, quotedEmpty);
      if (found === NOT_CLOSED && !isEnd) {
        const rest = Buffer.from(text.slice(start), charset);
        if (rest.length <= this.#lengthMax) return { records, rest };
        found = `record is longer than ${this.#lengthMax} bytes`;
      }
      if (typeof found === 'string') {
        records.push({ line, fields: [], fault: found });
        this.#next = second;
        continue;
      }
      if (found.length > 1 || found[0] !== '')
        records.push({ line, fields: found, fault: null, quotedEmpty });
      if (this.#next > second)
        this.#line += countLineEnds(text.slice(start, this.#end), crEndsLine);
    }
    return { records, rest: Buffer.alloc(0) };
  }

  /** Returns the text from `at` to the end of its line, which becomes the current one. */
  #lineFrom(at: number): string {
    if (!this.#hasCr) {
      const end = this.#text.indexOf('\n', at);
      this.#end = end < 0 ? this.#text.length : end;
      this.#next = end < 0 ? this.#end : end + 1;
      return this.#text.slice(at, this.#end);
    }
    this.#lineEnds.lastIndex = at;
    this.#end = this.#lineEnds.exec(this.#text)?.index ?? this.#text.length;
    this.#next = this.#lineEnds.lastIndex || this.#text.length;
    return this.#text.slice(at, this.#end);
  }

  /** Returns the fields of the record that begins with the current line, or its fault. */
  #readQuoted(line: string, quotedEmpty: number[]): string[] | string {
    const { separator, trim } = this.#dialect;
    const text = this.#text;
    const fields: string[] = [];
    // A quote inside a field, as in 5'11", is text. Unless fields are trimmed, so is a later pair
    // of quotes that text follows.
    let hasInchMark = false;
    for (let at = 0; ;) {
      let stop = line.indexOf(separator, at);
      let field = stop < 0 ? line.slice(at) : line.slice(at, stop);
      if (trim) field = field.trim();
      if (field.startsWith('"')) {
        const open = this.#end - line.length + line.indexOf('"', at) + 1;
        let close = text.indexOf('"', open);
        while (close >= 0 && text[close + 1] === '"') close = text.indexOf('"', close + 2);
        if (close < 0) return NOT_CLOSED;
        if (close > this.#end) line = this.#lineFrom(close);
        at = close + 1 - (this.#end - line.length);
        stop = line.indexOf(separator, at);
        const after = stop < 0 ? line.slice(at) : line.slice(at, stop);
        field = text.slice(open, close).replaceAll('""', '"');
        if (field === '') quotedEmpty.push(fields.length);
        if (!trim && hasInchMark && after !== '') field = `"${field}"${after}`;
        else if ((trim ? after.trim() : after) !== '') return TEXT_AFTER_QUOTE;
      } else hasInchMark ||= field.includes('"');
      fields.push(field);
      if (stop < 0) return fields;
      at = stop + 1;
    }
  }
}

/** `String#split` is a call into V8's runtime, which takes twice as long. */
function splitLine(line: string, separator: string, trim: boolean): string[] {
  const fields: string[] = [];
  for (let at = 0; ;) {
    const stop = line.indexOf(separator, at);
    const field = line.slice(at, stop < 0 ? line.length : stop);
    fields.push(trim ? field.trim() : field);
    if (stop < 0) return fields;
    at = stop + 1;
  }
}

/** Returns whether a record has only empty fields, as a spreadsheet saves an empty row. */
export const isBlank = ({ fields, fault }: TextRecord): boolean =>
  fault === null && fields.every((field) => /^[ \t]*$/.test(field));
