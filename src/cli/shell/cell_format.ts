/** How the shell shows cells: FORMATTER, MAXLENGTH and formatters such as `f:q:toInt`. */
import { IllegalArgumentException, type Cell } from '../../base/model/index.ts';
import { CellStyle } from '../results/cell_output.ts';
import { escapeControls, type Printer } from '../runtime/output.ts';
import { numberOf, type ShellRead } from './read_arguments.ts';
import { findFormatter, rubyString, textOf } from './ruby/index.ts';

const BYTES_CLASS = /^(?:org\.apache\.hadoop\.hbase\.util\.)?Bytes$/;

type Show = (bytes: Uint8Array) => string;

const keyOf = (family: string, qualifier: Uint8Array): string =>
  `${family}:${Buffer.from(qualifier).toString('latin1')}`;

export class ShellStyle extends CellStyle {
  readonly #all: Show | null;
  readonly #byColumn = new Map<string, Show>();
  readonly #lengthMax: number;

  /** Throws IllegalArgumentException for a formatter that is not a method of `Bytes`. */
  constructor(printer: Printer, { columns, hash }: ShellRead<unknown>) {
    super(printer);
    requireBytesClass(textOf(hash.get('FORMATTER_CLASS') ?? 'Bytes'));
    const method = hash.get('FORMATTER') ?? null;
    this.#all = method === null ? null : showWith(textOf(method));
    for (const { family, qualifier, formatter } of columns) {
      if (qualifier === null || formatter === null) continue;
      this.#byColumn.set(keyOf(family, qualifier), showWith(formatter));
    }
    const lengthMax = numberOf(hash, 'MAXLENGTH') ?? -1;
    this.#lengthMax = lengthMax < 0 ? Infinity : lengthMax;
  }

  override key(bytes: Uint8Array): string {
    return this.#all?.(bytes) ?? super.key(bytes);
  }

  override column(cell: Cell): string {
    if (this.#all === null) return super.column(cell);
    return `${this.key(Buffer.from(cell.family))}:${this.key(cell.qualifier)}`;
  }

  override value(cell: Cell): string {
    const own = this.#byColumn.size > 0 && this.#byColumn.get(keyOf(cell.family, cell.qualifier));
    return (own || this.#all)?.(cell.value) ?? super.value(cell);
  }

  override cell(cell: Cell): string {
    return super.cell(cell).slice(0, this.#lengthMax);
  }
}

function requireBytesClass(name: string): void {
  if (BYTES_CLASS.test(name)) return;
  throw new IllegalArgumentException(`formatter class ${name} is not supported: only Bytes is`);
}

function showWith(text: string): Show {
  const [, owner = 'Bytes', method = text] = /^c\((.+)\)\.(\w+)$/.exec(text) ?? [];
  requireBytesClass(owner);
  const formatter = findFormatter(method);
  if (formatter === undefined) {
    throw new IllegalArgumentException(
      `formatter ${method} is not supported: use toString, toStringBinary, toHex, toShort, ` +
        'toInt, toLong, toFloat, toDouble or toBoolean',
    );
  }
  return (bytes) => escapeControls(textOf(rubyString(formatter(bytes))));
}
