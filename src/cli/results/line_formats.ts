/** Lays named values out as lines of CSV or of JSON. */
import { DoNotRetryIOException, type ShownValue } from '../../base/model/index.ts';
import { csvField, csvLine } from '../../base/text/index.ts';
import { escapeJsonControls, toJson } from '../runtime/output.ts';

/** The name of a value. The format notes in it where that value goes, so reuse it for each row. */
export class Heading {
  readonly name: string;
  /** The index in a line of CSV. */
  place = -1;
  /** The text before the value in a line of JSON. */
  label = '';

  constructor(name: string) {
    this.name = name;
  }
}

/** Builds one line at a time. The row key comes first. */
export interface LineFormat {
  add(heading: Heading, value: ShownValue): void;
  /** Adds a string in which neither format would escape anything. */
  addPlain(heading: Heading, text: string): void;
  /** Adds a text as it is, such as a number. */
  addBare(heading: Heading, text: string): void;
  /** Returns the line without its end, and begins the next. */
  take(): string;
}

/** A new name gets the next column. Once `isClosed`, adding its value throws DoNotRetryIOException. */
export class CsvLines implements LineFormat {
  readonly #places = new Map<string, number>();
  readonly #fields: string[] = [];
  /** The header is printed. */
  isClosed = false;

  constructor(names: readonly string[]) {
    for (const name of names) this.#placeOf(name);
  }

  /** The number of columns up to now. */
  get width(): number {
    return this.#fields.length;
  }

  /** The header up to now, without its end. */
  get header(): string {
    return csvLine([...this.#places.keys()]);
  }

  /** An empty value has quotes, and an absent one has none. */
  add(heading: Heading, { text }: ShownValue): void {
    this.addBare(heading, csvField(text) || '""');
  }

  addPlain(heading: Heading, text: string): void {
    this.addBare(heading, text);
  }

  addBare(heading: Heading, text: string): void {
    if (heading.place < 0) heading.place = this.#placeOf(heading.name);
    this.#fields[heading.place] = text;
  }

  take(): string {
    const fields = this.#fields;
    const line = fields.join(',');
    for (let i = 0; i < fields.length; i++) fields[i] = '';
    return line;
  }

  #placeOf(name: string): number {
    const place = this.#places.get(name);
    if (place !== undefined) return place;
    if (this.isClosed) {
      throw new DoNotRetryIOException(
        `the CSV is incomplete: column ${name} appeared after the header, for which the temporary folder could not keep all rows. ` +
          'Set TMPDIR to a folder with more space, name every column with --columns, or use --format jsonl',
      );
    }
    this.#places.set(name, this.width);
    return this.#fields.push('') - 1;
  }
}

export class JsonLines implements LineFormat {
  #line = '';

  add(heading: Heading, { json }: ShownValue): void {
    this.addBare(heading, escapeJsonControls(json));
  }

  addPlain(heading: Heading, text: string): void {
    this.addBare(heading, `"${text}"`);
  }

  addBare(heading: Heading, text: string): void {
    heading.label ||= [this.#line === '' ? '{' : ',', toJson(heading.name), ':'].join('');
    this.#line += heading.label + text;
  }

  take(): string {
    const line = `${this.#line}}`;
    this.#line = '';
    return line;
  }
}
