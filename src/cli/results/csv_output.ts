/** `--format csv`. The header needs the columns of all rows, so the lines wait for the last one. */
import { escapeBytes } from '../../base/cell/index.ts';
import type { Result } from '../../base/model/index.ts';
import type { Printer } from '../runtime/output.ts';
import { HEADER_ROWS, HELD_BYTES_MAX, HeldRows, type RowCodec, type TempEnv } from './held_rows.ts';
import { CsvLines } from './line_formats.ts';
import type { RowValues } from './row_values.ts';

/** Lines wait in blocks, because one conversion of many lines is several times as fast. */
const BLOCK_LENGTH = 16 * 1024;

const BLOCKS: RowCodec<string> = {
  sizeOf: ({ length }) => length,
  encode: (block) => Buffer.from(block),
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
  /** The start of the header. */
  #keyField = '';
  readonly #block: string[] = [];
  #blockLength = 0;
  readonly #held: HeldRows<string>;
  /** The number of fields in the lines of each held block. */
  readonly #widths: number[] = [];

  /** With `hasAllNames`, the read names each of its columns, and no line waits. Call `close`. */
  constructor(printer: Printer, values: RowValues, hasAllNames: boolean, env: TempEnv) {
    this.#printer = printer;
    this.#values = values;
    this.#hasAllNames = hasAllNames;
    this.#held = new HeldRows(env, BLOCKS);
  }

  /** Takes the next whole rows. Returns as `Printer#flushIfFull`, and throws as `CsvLines` does. */
  async print(given: Result[], isLast: boolean): Promise<boolean> {
    const rows = this.#lines === null ? this.#noteNames(given, isLast) : given;
    if (rows === null) return true;
    const printer = this.#printer;
    const lines = (this.#lines ??= new CsvLines(this.#values.names()));
    this.#keyField ||= `${this.#values.names()[0]},`;
    if (this.#hasAllNames && !lines.isClosed) await this.#release(lines);
    for (const row of rows) {
      const { width } = lines;
      const line = this.#format(lines, row);
      if (!lines.isClosed && (lines.width > width || this.#blockLength > BLOCK_LENGTH)) {
        await this.#holdBlock(width);
        if (this.#held.isFull && !(await this.#release(lines))) return false;
      }
      if (lines.isClosed) printer.line(line);
      else {
        this.#block.push(line);
        this.#blockLength += line.length;
      }
      // The text of many large rows might not fit the heap.
      if (printer.isFull && !(await printer.flush())) return false;
    }
    if (isLast && !lines.isClosed && !(await this.#release(lines))) return false;
    return printer.flushIfFull();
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

  /** Returns the line of a row. `load` skips one that repeats the header, so that gets an escape. */
  #format(lines: CsvLines, row: Result): string {
    this.#values.addTo(lines, row);
    const line = lines.take();
    const isHeader = line.startsWith(this.#keyField) && line === lines.header;
    return this.#printer.text(isHeader ? escapeBytes(Buffer.from(line[0]!)) + line.slice(1) : line);
  }

  async #holdBlock(width: number): Promise<void> {
    if (this.#block.length === 0) return;
    this.#widths.push(width);
    this.#blockLength = 0;
    await this.#held.add(this.#block.splice(0).join('\n'));
  }

  /** Prints the header and the held lines. Returns false if nobody reads the output any more. */
  async #release(lines: CsvLines): Promise<boolean> {
    const printer = this.#printer;
    await this.#holdBlock(lines.width);
    lines.isClosed = true;
    printer.line(printer.text(lines.header));
    let index = 0;
    for await (const blocks of this.#held.take()) {
      for (const block of blocks) {
        printer.line(padLines(block, lines.width - this.#widths[index++]!));
        if (printer.isFull && !(await printer.flush())) return false;
      }
    }
    await this.close();
    return true;
  }
}

/** Returns the lines with `count` more empty fields each. A line end in quotes ends no line. */
function padLines(block: string, count: number): string {
  if (count === 0) return block;
  const padding = ','.repeat(count);
  return block.replaceAll(/"[^"]*"|\n|$/g, (found) => (found[0] === '"' ? found : padding + found));
}
