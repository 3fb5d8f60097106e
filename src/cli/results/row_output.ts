/** The formats of `get` and `scan` that print a row, or a bare value, a line. */
import { exactText, reversibleText } from '../../cell/index.ts';
import type { Cell, Result } from '../../model/index.ts';
import { csvLine } from '../../text/index.ts';
import { jsonValue, type CellPrinter, type CellStyle } from './cell_output.ts';
import { UsageError } from '../runtime/context.ts';
import { escapeControls, toJson, type Printer } from '../runtime/output.ts';

/** Rows that are held back to find the columns and their widths. */
const PAGE_ROWS = 1000;

/** A row key, and the newest cell of each column. */
interface Row {
  readonly key: Uint8Array;
  readonly cells: Map<string, Cell>;
}

/** Returns a printer of `format`. `columns` are those that the read names, as `family:qualifier`. */
export function rowPrinter(
  printer: Printer,
  format: 'table' | 'csv' | 'jsonl' | 'value',
  style: CellStyle,
  columns: readonly string[],
): CellPrinter {
  const show = format === 'value' ? exactText : reversibleText;
  const text = (cell: Cell): string =>
    String(style.typed(cell) ?? style.hinted(cell) ?? show(cell.value));
  switch (format) {
    case 'value':
      return {
        begin: () => undefined,
        print(result) {
          for (const cell of result.cells) printer.line(printer.text(text(cell)));
        },
        end: () => undefined,
      };
    case 'jsonl':
      return pages(1, (rows) => {
        for (const { key, cells } of rows) {
          const values = [...cells].map(
            ([name, cell]) => [name, jsonValue(style.typed(cell)) ?? text(cell)] as const,
          );
          printer.line(toJson({ row: reversibleText(key), ...Object.fromEntries(values) }));
        }
      });
    case 'csv': {
      const field = (cell: Cell): string => {
        if (cell.value.length === 0) style.noteEmpty(cell);
        return text(cell);
      };
      return pages(PAGE_ROWS, csvPage(printer, field, columns));
    }
    case 'table': {
      const table = pages(PAGE_ROWS, (rows) => printTable(printer, style, rows, columns));
      return {
        ...table,
        end(rows) {
          table.end(rows);
          if (rows !== null) printer.line(`${rows} row(s)`);
        },
      };
    }
  }
}

/** Joins the parts of each row, and passes whole rows to `print`, `size` at a time. */
function pages(size: number, print: (rows: readonly Row[]) => void): CellPrinter {
  let rows: Row[] = [];
  let open: Row | null = null;
  return {
    begin: () => undefined,
    print(result: Result) {
      if (open === null || Buffer.compare(open.key, result.row) !== 0) {
        if (rows.length >= size) {
          print(rows);
          rows = [];
        }
        open = { key: result.row, cells: new Map() };
        rows.push(open);
      }
      for (const cell of result.cells) {
        const name = `${cell.family}:${reversibleText(cell.qualifier)}`;
        if (!open.cells.has(name)) open.cells.set(name, cell);
      }
    },
    end: () => print(rows),
  };
}

function columnsOf(rows: readonly Row[], named: readonly string[]): string[] {
  const found = rows.flatMap(({ cells }) => [...cells.keys()]).sort();
  return [...new Set([...named, ...found])];
}

function csvPage(
  printer: Printer,
  text: (cell: Cell) => string,
  named: readonly string[],
): (rows: readonly Row[]) => void {
  let header: string[] | null = null;
  const line = (fields: readonly string[]): void => printer.line(printer.text(csvLine(fields)));
  return (rows) => {
    const columns = columnsOf(rows, header ?? named);
    if (header === null) line(['row', ...columns]);
    header ??= columns;
    if (columns.length > header.length) {
      throw new UsageError(
        `column ${columns[header.length]} first appears after the CSV header was printed; ` +
          'name every column with --columns, or use --format jsonl',
      );
    }
    for (const { key, cells } of rows) {
      const values = header.map((name) => cells.get(name));
      line([reversibleText(key), ...values.map((cell) => (cell === undefined ? '' : text(cell)))]);
    }
  };
}

function printTable(
  printer: Printer,
  style: CellStyle,
  rows: readonly Row[],
  named: readonly string[],
): void {
  const columns = columnsOf(rows, named);
  const shown = (bytes: Uint8Array): string => printer.readable(bytes);
  const value = (cell: Cell | undefined): string => {
    if (cell === undefined) return '';
    const typed = style.typed(cell);
    return typed === null
      ? (style.hinted(cell) ?? shown(cell.value))
      : shown(Buffer.from(String(typed)));
  };
  const lines = [
    ['ROW', ...columns.map(escapeControls)],
    ...rows.map(({ key, cells }) => [
      style.row(key, shown(key)),
      ...columns.map((name) => value(cells.get(name))),
    ]),
  ];
  const widths = lines[0]!.map((_, i) => Math.max(...lines.map((line) => widthOf(line[i]!))));
  for (const line of lines) {
    const padded = line.map((field, i) => field + ' '.repeat(widths[i]! - widthOf(field)));
    printer.line(padded.join('  ').trimEnd());
  }
}

/** Returns the terminal columns of a text: none for combining marks, two for CJK and emoji. */
function widthOf(text: string): number {
  const wide = /[\p{sc=Han}\p{sc=Hiragana}\p{sc=Katakana}\p{sc=Hangul}\p{Emoji_Presentation}]/gu;
  return Array.from(text.replaceAll(/\p{M}/gu, '').replaceAll(wide, '..')).length;
}
