/** Prints the results of gets and scans in each of the command line's formats. */
import { exactText, toStringBinary } from '../../base/cell/index.ts';
import {
  asKeyBytes,
  columnName,
  decodeValue,
  fitsType,
  hasCodecs,
  misfitText,
  sizedTypeIn,
  typeOfColumn,
  valueText,
} from '../../base/model/index.ts';
import type {
  Cell,
  ColumnTypes,
  KeyText,
  Result,
  SavedTypes,
  TypedText,
  TypedValue,
  ValueType,
} from '../../base/model/index.ts';
import { typedTextOf, type ExpiryRule } from '../../records/index.ts';
import { JsonInteger, cellJson, twoColumns, type Printer } from '../runtime/output.ts';

export const FORMATS = ['cells', 'table', 'csv', 'jsonl', 'value'] as const;
export type Format = (typeof FORMATS)[number];

/** The text of each part of a cell. */
export class CellStyle {
  /** The table's own types, for output that a person reads. The constructor's types win. */
  hints: ColumnTypes = new Map();
  /** Set for --typed, once the types are read. */
  typedText: TypedText | null = null;
  /** Set once the types are read, if the table's records expire as a whole. */
  expiry: ExpiryRule | null = null;
  #saved: SavedTypes | null = null;
  #key: KeyText | null = null;
  readonly #printer: Printer;
  readonly #types: ReadonlyMap<string, ValueType>;
  readonly #unused: Set<string>;

  /** `types` is keyed by `family:qualifier`, or by a family for all its columns. */
  constructor(printer: Printer, types: ReadonlyMap<string, ValueType> = new Map()) {
    this.#printer = printer;
    this.#types = types;
    this.#unused = new Set(types.keys());
  }

  /** Uses a table's types on a terminal. Scripts read a pipe, so there only --typed and a typed table's `table` do. */
  useTypes(saved: SavedTypes, format: Format = 'cells', isTyped: boolean = false): void {
    const { columns, key } = saved;
    this.#saved = saved;
    if (isTyped) this.typedText = typedTextOf(saved);
    if (format === 'csv' || format === 'jsonl') return;
    if (!isTyped && !this.#printer.isForPerson && !(format === 'table' && hasCodecs(saved))) return;
    this.hints = columns;
    this.#key = key;
  }

  /** Returns the table's type for a column, if that is a number, a boolean or a date. */
  sizedType(family: string, qualifier: Uint8Array): ValueType | undefined {
    return this.#saved === null
      ? undefined
      : sizedTypeIn(this.#saved, columnName(family, qualifier));
  }

  /** Returns the text of a row key: its parts, or else `plain`, which is the text of its bytes. */
  row(bytes: Uint8Array, plain: string = this.key(bytes)): string {
    return this.#key === null ? plain : (this.#key.show(bytes) ?? asKeyBytes(plain));
  }

  /** Returns the names in `types` that no cell has had so far. */
  unusedNames(): string[] {
    return [...this.#unused];
  }

  /** Returns the text of a row key or a qualifier. */
  key(bytes: Uint8Array): string {
    return this.#printer.bytes(bytes);
  }

  column(cell: Cell): string {
    return `${cell.family}:${this.key(cell.qualifier)}`;
  }

  /** Returns whether `typed` has a type for this column. */
  hasType(family: string, qualifier: Uint8Array): boolean {
    return this.#types.has(family) || this.#types.has(`${family}:${exactText(qualifier)}`);
  }

  /** Returns the value in its column's type; null if the column has none. Throws if it is not of that type. */
  typed(cell: Omit<Cell, 'ts' | 'tags' | 'tso'>): TypedValue | null {
    if (this.#types.size === 0 || cell.type !== 'Put') return null;
    const name = `${cell.family}:${exactText(cell.qualifier)}`;
    const type = this.#types.get(name) ?? this.#types.get(cell.family);
    if (type === undefined) return null;
    this.#unused.delete(name);
    this.#unused.delete(cell.family);
    return decodeValue(cell.value, type, `${name} of row ${toStringBinary(cell.row)}`);
  }

  /** Returns the text of a value by `hints`; null if it is shown like any other. Never throws. */
  hinted({ family, qualifier, value }: Cell): string | null {
    if (this.hints.size === 0) return null;
    const type = typeOfColumn(this.hints, columnName(family, qualifier));
    if (type === undefined || type === 'text' || type === 'json') return null;
    if (fitsType(value, type)) return valueText(decodeValue(value, type));
    return misfitText(value, type, this.#printer.readable(value));
  }

  value(cell: Cell): string {
    const typed = this.typed(cell);
    if (typed !== null) return this.#printer.text(String(typed));
    return this.hinted(cell) ?? this.#printer.bytes(cell.value);
  }

  /** Returns `timestamp=5, value=v`, or `timestamp=5, type=DeleteColumn` for a marker. */
  cell(cell: Cell, value?: string): string {
    const content =
      cell.type === 'Put' ? `value=${value ?? this.value(cell)}` : `type=${cell.type}`;
    return `timestamp=${this.#printer.time(cell.ts)}, ${content}`;
  }
}

export interface CellPrinter {
  begin(): void;
  print(result: Result): void;
  /** Called with the number of rows, or with null if the read was interrupted. */
  end(rows: number | null): void;
  /** Prints the rows that are ready. Call it after `print` and `end`. Returns as `Printer#flushIfFull`. */
  drain(): Promise<boolean>;
  /** Releases the printer's temporary file. Call it however the read ends. */
  close?(): Promise<void>;
}

/** Returns a printer of one cell a line: HBase's shell format, or JSON with --json. */
export function cellPrinter(printer: Printer, read: 'get' | 'scan', style: CellStyle): CellPrinter {
  const line = (cell: Cell): string => {
    if (printer.json) return cellJson(cell, jsonValue(style.typed(cell)));
    if (read === 'get') return twoColumns(` ${style.column(cell)}`, style.cell(cell));
    const text = `column=${style.column(cell)}, ${style.cell(cell)}`;
    return twoColumns(` ${style.row(cell.row)}`, text);
  };
  return {
    begin() {
      if (printer.json) return;
      printer.line(
        read === 'get' ? twoColumns('COLUMN', 'CELL') : twoColumns('ROW', 'COLUMN+CELL'),
      );
    },
    print(result) {
      for (const cell of result.cells) printer.line(line(cell));
    },
    end(rows) {
      if (rows !== null && !printer.json) printer.line(`${rows} row(s)`);
    },
    drain: () => printer.flushIfFull(),
  };
}

/** Returns a typed value for `toJson`. JSON has no NaN or Infinity, so these are strings. */
export function jsonValue(value: TypedValue | null): unknown {
  if (typeof value === 'bigint') {
    return Number.isSafeInteger(Number(value)) ? new JsonInteger(value) : value;
  }
  return typeof value === 'number' && !Number.isFinite(value) ? String(value) : value;
}
