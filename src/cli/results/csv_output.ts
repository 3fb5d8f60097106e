/** `--format csv`. The header needs the columns of all rows, so the lines wait for the last one. */
import { escapeBytes } from '../../base/cell/index.ts';
import type { Result } from '../../base/model/index.ts';
import type { Printer } from '../runtime/output.ts';
import { HEADER_ROWS, HELD_BYTES_MAX, HeldRows, type RowCodec, type TempEnv } from './held_rows.ts';
import { CsvLines } from './line_formats.ts';
import type { RowValues } from './row_values.ts';

const LINES: RowCodec<string> = {
  sizeOf: (line) => line.length + 32,
  encode: (line) => Buffer.from(line),
  decode: (bytes) => bytes.toString(),
};

export class CsvOutput {
  readonly #printer: Printer;
  readonly #values: RowValues;
  readonly #hasAllNames: boolean;
  /** The rows that give the columns their order. Later columns follow as they appear. */
  readonly #first: Result[] = [];
  #firstBytes = 0;
  #lines: CsvLines | null = null;
  readonly #held: HeldRows<string>;
  /** The number of fields, by the index of the first held line that has so many. */
  readonly #widths = new Map<number, number>();
  /** Null until it is printed. */
  #header: string | null = null;

  /** With `hasAllNames`, the read names each of its columns, and no line waits. Call `close`. */
  constructor(printer: Printer, values: RowValues, hasAllNames: boolean, env: TempEnv) {
    this.#printer = printer;
    this.#values = values;
    this.#hasAllNames = hasAllNames;
    this.#held = new HeldRows(env, LINES);
  }

  /** Takes the next whole rows. Returns as `Printer#flushIfFull`, and throws as `CsvLines` does. */
  async print(given: Result[], isLast: boolean): Promise<boolean> {
    const rows = this.#lines === null ? this.#noteNames(given, isLast) : given;
    if (rows === null) return true;
    const lines = (this.#lines ??= new CsvLines(this.#values.names()));
    for (const row of rows) {
      const { width } = lines;
      this.#values.addTo(lines, row);
      if (this.#header !== null) this.#printLine(lines.take());
      else {
        const { count } = this.#held;
        if (count === 0 || lines.width > width) this.#widths.set(count, lines.width);
        const writing = this.#held.add(lines.take());
        if (writing !== undefined) await writing;
        if ((this.#hasAllNames || this.#held.isFull) && !(await this.#release(lines))) return false;
      }
      // The text of many large rows might not fit the heap.
      if (this.#printer.isFull && !(await this.#printer.flush())) return false;
    }
    if (isLast && this.#header === null && !(await this.#release(lines))) return false;
    return this.#printer.flushIfFull();
  }

  close(): Promise<void> {
    return this.#held.close();
  }

  /** Returns all rows up to now, or null while the order of the columns needs more. */
  #noteNames(rows: Result[], isLast: boolean): Result[] | null {
    const hasEnough = (): boolean =>
      this.#first.length >= HEADER_ROWS || this.#firstBytes > HELD_BYTES_MAX;
    for (const row of rows) {
      if (!hasEnough()) this.#values.noteNames(row);
      this.#first.push(row);
      this.#firstBytes += row.byteLength;
    }
    return isLast || hasEnough() ? this.#first.splice(0) : null;
  }

  /** Prints the header and the held lines. Returns false if nobody reads the output any more. */
  async #release(lines: CsvLines): Promise<boolean> {
    const printer = this.#printer;
    printer.line(printer.text((this.#header = lines.closeHeader())));
    let [index, padding] = [0, ''];
    for await (const part of this.#held.take()) {
      for (const line of part) {
        const width = this.#widths.get(index++);
        if (width !== undefined) padding = ','.repeat(lines.width - width);
        this.#printLine(line + padding);
        if (printer.isFull && !(await printer.flush())) return false;
      }
    }
    await this.close();
    return true;
  }

  /** `load` skips a line that repeats the header, so such a row gets an escape. */
  #printLine(line: string): void {
    const own = line === this.#header ? escapeBytes(Buffer.from(line[0]!)) + line.slice(1) : line;
    this.#printer.line(this.#printer.text(own));
  }
}
