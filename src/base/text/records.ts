/**
 * Splits delimited text into records. Quotes follow RFC 4180, and are parsed by csv-parse. A record
 * that breaks its rules is reported as a fault, and reading continues at the line after its first.
 */
import type { Options } from 'csv-parse/sync';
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
}

/** An open quote is given up after this many bytes. */
export const RECORD_LENGTH_MAX: number = 16 * 1024 * 1024;

const QUOTE = 0x22;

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
    const { records, rest } = await parser.parse(Buffer.concat(pending), false);
    pending = [rest];
    length = openLength = rest.length;
    yield records;
  }
  if (length > 0) yield (await parser.parse(Buffer.concat(pending), true)).records;
}

/** Returns all records of a text. */
export async function parseRecords(text: Buffer, dialect: Dialect): Promise<TextRecord[]> {
  return (await new RecordParser(dialect, Infinity).parse(text, true)).records;
}

class RecordParser {
  readonly #dialect: Dialect;
  readonly #lengthMax: number;
  #line = 1;
  #records: TextRecord[] = [];
  #rest: Buffer = Buffer.alloc(0);

  constructor(dialect: Dialect, lengthMax: number) {
    this.#dialect = dialect;
    this.#lengthMax = lengthMax;
  }

  /** Returns the complete records, and the bytes of a last one whose quote is still open. */
  async parse(text: Buffer, isEnd: boolean): Promise<{ records: TextRecord[]; rest: Buffer }> {
    this.#records = [];
    this.#rest = isEnd && text.at(-1) === 0x0d ? text.subarray(0, -1) : text;
    // Locating each record halves csv-parse's speed, so that is done only after a failure.
    let isLocated = false;
    while (this.#rest.length > 0) {
      if (!this.#dialect.quotes || !this.#rest.includes(QUOTE)) {
        this.#split();
        break;
      }
      let code = await this.#parseQuoted({}, isLocated);
      if (!isLocated) {
        isLocated = true;
        continue;
      }
      // A quote inside a field that does not begin with one, as in 5'11", is plain text.
      if (code === 'INVALID_OPENING_QUOTE') {
        code = await this.#parseQuoted({ relax_quotes: true, to: 1 }, true);
      }
      if (code === null) continue;
      if (code !== 'CSV_QUOTE_NOT_CLOSED') this.#fault('text follows a closing quote');
      else if (isEnd) this.#fault('quote is not closed');
      else if (this.#rest.length <= this.#lengthMax) break;
      else this.#fault(`record is longer than ${this.#lengthMax} bytes`);
    }
    return { records: this.#records, rest: this.#rest };
  }

  /** Fast path for text without quotes. */
  #split(): void {
    const { separator, trim, crEndsLine, charset } = this.#dialect;
    const lines = this.#rest.toString(charset).split(lineEnd(crEndsLine));
    for (const [index, text] of lines.entries()) {
      if (text === '') continue;
      const fields = trim ? text.split(separator).map((one) => one.trim()) : text.split(separator);
      this.#records.push({ line: this.#line + index, fields, fault: null });
    }
    this.#line += lines.length - 1;
    this.#rest = Buffer.alloc(0);
  }

  /** Consumes records up to the first that is malformed. Returns csv-parse's code for it, or null. */
  async #parseQuoted(options: Options, isLocated: boolean): Promise<string | null> {
    const { CsvError, parse } = await import('csv-parse/sync');
    const { separator, trim, crEndsLine, charset } = this.#dialect;
    const text = this.#rest;
    let at = 0;
    const locate: Options['on_record'] = (fields: string[], { bytes }) => {
      this.#add(fields);
      at = bytes;
      return null;
    };
    try {
      const records = parse(text, {
        ...options,
        delimiter: Buffer.from(separator, charset),
        record_delimiter: crEndsLine ? ['\r\n', '\n', '\r'] : ['\r\n', '\n'],
        encoding: charset,
        trim,
        relax_column_count: true,
        ...(isLocated ? { on_record: locate } : {}),
      });
      for (const fields of records) this.#add(fields);
      if (options.to === undefined || at === 0) at = text.length;
      return null;
    } catch (error) {
      if (!(error instanceof CsvError)) throw error;
      return error.code;
    } finally {
      this.#rest = text.subarray(at);
    }
  }

  #add(fields: string[]): void {
    if (fields.length > 1 || fields[0] !== '') {
      this.#records.push({ line: this.#line, fields, fault: null });
    }
    this.#line += 1;
    for (const field of fields) this.#line += countLineEnds(field, this.#dialect.crEndsLine);
  }

  #fault(fault: string): void {
    this.#records.push({ line: this.#line++, fields: [], fault });
    const rest = this.#rest;
    const lf = rest.indexOf(0x0a);
    const cr = this.#dialect.crEndsLine
      ? rest.subarray(0, lf < 0 ? undefined : lf).indexOf(0x0d)
      : -1;
    const end = cr >= 0 && cr + 1 !== lf ? cr : lf;
    this.#rest = rest.subarray(end < 0 ? rest.length : end + 1);
  }
}

/** Returns whether a record has only empty fields, as a spreadsheet saves an empty row. */
export const isBlank = ({ fields, fault }: TextRecord): boolean =>
  fault === null && fields.every((field) => /^[ \t]*$/.test(field));
