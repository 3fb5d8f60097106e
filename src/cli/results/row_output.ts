/** The formats of `get` and `scan` that print a row, or a bare value, a line. */
import { exactText, reversibleText } from '../../base/cell/index.ts';
import { TYPED_KEY, canonicalName, typedJsonLine } from '../../base/model/index.ts';
import type { Cell, Result, ShownRow } from '../../base/model/index.ts';
import { findRecord } from '../../base/records/index.ts';
import { csvLine } from '../../base/text/index.ts';
import { jsonValue, type CellPrinter, type CellStyle } from './cell_output.ts';
import { UsageError } from '../runtime/context.ts';
import { escapeControls, escapeJsonControls, toJson, type Printer } from '../runtime/output.ts';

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

/** Returns the printer of `--typed`. `columns` are those that a read of a part of each row names. */
export function typedPrinter(
  printer: Printer,
  format: 'csv' | 'jsonl',
  style: CellStyle,
  columns: readonly string[] | null,
): CellPrinter {
  const show = ({ key, cells }: Row): ShownRow => {
    const values = Array.from(cells, ([name, { value }]) => [canonicalName(name), value] as const);
    const isWhole = columns === null;
    const record = isWhole && style.expiry ? findRecord(style.expiry, [...cells.values()]) : null;
    const deadlineMs = record?.cells.length ? record.deadlineMs : null;
    return style.typedText!.row(key, new Map(values), isWhole, deadlineMs);
  };
  if (format === 'jsonl') {
    return pages(1, (rows) => {
      for (const row of rows) printer.line(escapeJsonControls(typedJsonLine(show(row))));
    });
  }
  const print = csvLines(printer);
  return pages(PAGE_ROWS, (rows) => {
    const text = style.typedText;
    if (text === null) return;
    const shown = rows.map(show);
    const names = [TYPED_KEY, ...text.namesOf(columns?.map(canonicalName) ?? [])];
    const found = shown.flatMap((row) => [...row.keys()]);
    print([...names, ...found], shown, (row, name) => row.get(name)?.text ?? '');
  });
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
  const print = csvLines(printer);
  return (rows) =>
    print(['row', ...columnsOf(rows, named)], rows, ({ key, cells }, name) => {
      const cell = cells.get(name);
      return name === 'row' ? reversibleText(key) : cell === undefined ? '' : text(cell);
    });
}

type PrintCsv = <R>(
  names: string[],
  rows: readonly R[],
  field: (row: R, name: string) => string,
) => void;

/** Returns a printer of pages, whose first one makes the header. It throws UsageError for a later name. */
function csvLines(printer: Printer): PrintCsv {
  let header: ReadonlySet<string> | null = null;
  const line = (fields: readonly string[]): void => printer.line(printer.text(csvLine(fields)));
  return (names, rows, field) => {
    if (header === null) line([...(header = new Set(names))]);
    const late = names.find((name) => !header!.has(name));
    if (late !== undefined) {
      throw new UsageError(
        `column ${late} first appears after the CSV header was printed; ` +
          'name every column with --columns, or use --format jsonl',
      );
    }
    for (const row of rows) line(Array.from(header, (name) => field(row, name)));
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
