/** The formats of `get` and `scan` that print a row, or a bare value, a line. */
import { exactText } from '../../base/cell/index.ts';
import { Result } from '../../base/model/index.ts';
import type { Cell } from '../../base/model/index.ts';
import type { CellPrinter, CellStyle } from './cell_output.ts';
import { HEADER_ROWS, HeldRows, type RowCodec, type TempEnv } from './held_rows.ts';
import { CsvLines, JsonLines } from './line_formats.ts';
import { TypedRows, UntypedRows, type RowValues } from './row_values.ts';
import { TablePrinter } from './table_output.ts';
import { WholeRows } from './whole_rows.ts';
import type { Printer } from '../runtime/output.ts';

/** Returns a printer of `format`. `columns` are those that the read names, as `family:qualifier`. */
export function rowPrinter(
  printer: Printer,
  format: 'table' | 'csv' | 'jsonl' | 'value',
  style: CellStyle,
  columns: readonly string[],
  env: TempEnv,
): CellPrinter {
  if (format === 'table') return new TablePrinter(printer, style, columns, env);
  if (format !== 'value') return linePrinter(printer, format, new UntypedRows(style, columns), env);
  const text = (cell: Cell): string =>
    String(style.typed(cell) ?? style.hinted(cell) ?? exactText(cell.value));
  return {
    begin: () => undefined,
    print(result) {
      for (const cell of result.cells) printer.line(printer.text(text(cell)));
    },
    end: () => undefined,
    drain: () => printer.flushIfFull(),
  };
}

/** Returns the printer of `--typed`. `columns` are those that a read of a part of each row names. */
export function typedPrinter(
  printer: Printer,
  format: 'csv' | 'jsonl',
  style: CellStyle,
  columns: readonly string[] | null,
  env: TempEnv,
): CellPrinter {
  return linePrinter(
    printer,
    format,
    style.typedText && new TypedRows(style.typedText, style.expiry, columns),
    env,
  );
}

/** `values` is null until the command has read the table's types. */
function linePrinter(
  printer: Printer,
  format: 'csv' | 'jsonl',
  values: RowValues | null,
  env: TempEnv,
): CellPrinter {
  const rows = new WholeRows();
  const held = new HeldRows(env, PACKED_ROWS);
  let lines: CsvLines | JsonLines | null = format === 'jsonl' ? new JsonLines() : null;
  const printAll = async (all: readonly Result[]): Promise<boolean> => {
    for (const row of all) {
      values!.addTo(lines!, row);
      printer.line(format === 'csv' ? printer.text(lines!.take()) : lines!.take());
      // The text of many large rows might not fit the heap.
      if (printer.isFull && !(await printer.flush())) return false;
    }
    return true;
  };
  return {
    begin: () => undefined,
    print: (result) => rows.add(result),
    end: () => rows.end(),
    async drain() {
      if (values === null) return true;
      if (lines === null) {
        for (const row of rows.ready.splice(0, HEADER_ROWS - held.count)) {
          values.noteNames(row);
          await held.add(row);
        }
        if (held.count < HEADER_ROWS && !rows.hasEnded) return true;
        lines = new CsvLines(values.names());
        printer.line(printer.text(lines.header));
        for await (const part of held.take()) if (!(await printAll(part))) return false;
        await held.close();
      }
      return (await printAll(rows.ready.splice(0))) && printer.flushIfFull();
    },
    close: () => held.close(),
  };
}

/** A whole row as its number of cells, a u32, and its packed cells. */
const PACKED_ROWS: RowCodec<Result> = {
  sizeOf: ({ byteLength }) => byteLength,
  encode({ size, packed }) {
    const bytes = Buffer.allocUnsafe(4 + packed.length);
    bytes.writeUInt32LE(size);
    bytes.set(packed, 4);
    return bytes;
  },
  decode: (bytes) => new Result(bytes, 4, bytes.length, bytes.readUInt32LE(), false),
};
