/** The names and values of a row in CSV and JSON lines, with and without `--typed`. */
import {
  ROW_LENGTH_SIZE,
  asText,
  escapeBytes,
  reversibleText,
  toStringBinary,
} from '../../base/cell/index.ts';
import {
  InPlaceReader,
  TYPED_KEY,
  canonicalName,
  columnName,
  fitsType,
  isoText,
} from '../../base/model/index.ts';
import type {
  FieldType,
  Result,
  ShownColumn,
  ShownValue,
  TypedText,
  ValueType,
} from '../../base/model/index.ts';
import { findRecord, type ExpiryRule } from '../../records/index.ts';
import { toJson } from '../runtime/output.ts';
import { jsonValue, type CellStyle } from './cell_output.ts';
import { Heading, type LineFormat } from './line_formats.ts';
import { RowCells } from './row_cells.ts';

export interface RowValues {
  /** Notes the names of a whole row, which then have their usual order in the header of a CSV. */
  noteNames(row: Result): void;
  /** Returns the header for the noted rows. A name may repeat. */
  names(): string[];
  /** Adds the key and the values of a whole row. Throws what `line` and `CellStyle#typed` throw. */
  addTo(line: LineFormat, row: Result): void;
}

export const untypedName = (family: string, qualifier: Uint8Array): string =>
  `${family}:${reversibleText(qualifier)}`;

/** Escapes the spaces for which `load` would take a name for a person's heading, or would trim it. */
const dumpedName = (name: string): string =>
  name.replaceAll(/(?<=^[^:]*:?)\s|\s$/g, (space) => escapeBytes(Buffer.from(space)));

interface UntypedColumn {
  readonly family: string;
  readonly qualifier: Uint8Array;
  readonly heading: Heading;
  /** `--as` names it. */
  readonly hasType: boolean;
  /** The table's type, if `load` would read words in it. */
  readonly sizedType: ValueType | undefined;
}

export class UntypedRows implements RowValues {
  readonly #style: CellStyle;
  readonly #named: readonly string[];
  readonly #key = new Heading('row');
  readonly #found = new Set<string>();
  readonly #cells: RowCells<UntypedColumn>;

  /** `named` are the columns that the read names. */
  constructor(style: CellStyle, named: readonly string[]) {
    this.#style = style;
    this.#named = named.map(dumpedName);
    this.#cells = new RowCells((family, qualifier) => ({
      family,
      qualifier,
      heading: new Heading(dumpedName(untypedName(family, qualifier))),
      sizedType: style.sizedType(family, qualifier),
      hasType: style.hasType(family, qualifier),
    }));
  }

  noteNames(row: Result): void {
    this.#cells.read(row);
    for (const { heading } of this.#cells.columns) this.#found.add(heading.name);
  }

  names(): string[] {
    return [this.#key.name, ...this.#named, ...[...this.#found].sort()];
  }

  addTo(line: LineFormat, row: Result): void {
    const cells = this.#cells;
    cells.read(row);
    const reader = new InPlaceReader(row);
    if (!addPlainKey(line, this.#key, reader)) line.add(this.#key, shownBytes(row.row));
    for (let i = 0; i < cells.columns.length; i++) {
      const { family, qualifier, heading, hasType, sizedType } = cells.columns[i]!;
      const length = cells.lengths[i]!;
      if (hasType) {
        const value = this.#style.typed({
          row: row.row,
          family,
          qualifier,
          type: 'Put',
          value: cells.value(i),
        });
        // Text gets the escape that keeps `load` from decoding its own `\x`.
        const isText = typeof value === 'string' && value === asText(cells.value(i));
        if (isText) line.add(heading, shownBytes(cells.value(i)));
        else line.add(heading, { text: String(value), json: toJson(jsonValue(value)) });
      } else if (sizedType !== undefined) {
        const bytes = cells.value(i);
        const mayBeWords = asText(bytes) !== null || !fitsType(bytes, sizedType);
        line.add(heading, shownText(mayBeWords ? escapeBytes(bytes) : toStringBinary(bytes)));
      } else if (!addPlainText(line, heading, reader, cells.starts[i]!, length)) {
        line.add(heading, shownBytes(cells.value(i)));
      }
    }
  }
}

const shownText = (text: string): ShownValue => ({ text, json: JSON.stringify(text) });
const shownBytes = (bytes: Uint8Array): ShownValue => shownText(reversibleText(bytes));

export class TypedRows implements RowValues {
  readonly #text: TypedText;
  readonly #expiry: ExpiryRule | null;
  readonly #selected: readonly string[] | null;
  readonly #key = new Heading(TYPED_KEY);
  readonly #found = new Set<string>();
  readonly #restHeadings = new Map<string, Heading>();
  readonly #cells: RowCells<ShownColumn & { readonly heading: Heading }>;

  /** `selected` is null for whole rows, and otherwise has the columns that the read names. */
  constructor(text: TypedText, expiry: ExpiryRule | null, selected: readonly string[] | null) {
    this.#text = text;
    this.#expiry = selected === null ? expiry : null;
    this.#selected = selected;
    this.#cells = new RowCells((family, qualifier) => {
      const column = text.column(columnName(family, qualifier));
      return Object.assign(column, { heading: new Heading(column.name) });
    });
  }

  noteNames(row: Result): void {
    this.#cells.read(row);
    for (const { kind, name } of this.#cells.columns) if (kind === 'value') this.#found.add(name);
    if (this.#text.hasRest) for (const [name] of this.#restOf(row)) this.#found.add(name);
  }

  names(): string[] {
    const selected = this.#text.namesOf(this.#selected?.map(canonicalName) ?? []);
    return [TYPED_KEY, ...selected, ...this.#found];
  }

  addTo(line: LineFormat, row: Result): void {
    const text = this.#text;
    const cells = this.#cells;
    cells.read(row);
    const reader = new InPlaceReader(row);
    if (!text.hasTextKey || !addPlainKey(line, this.#key, reader))
      line.add(this.#key, text.key(row.row));
    const { columns, starts, lengths } = cells;
    for (let i = 0; i < columns.length; i++) {
      const column = columns[i]!;
      const { kind, type, heading } = column;
      if (kind !== 'value') continue;
      if (type === 'text' && addPlainText(line, heading, reader, starts[i]!, lengths[i]!)) continue;
      if (type === 'date' && addPlainDate(line, heading, reader.long(starts[i]!, lengths[i]!)))
        continue;
      const bare = column.isField ? bareText(reader, type, starts[i]!, lengths[i]!) : null;
      if (bare === null) line.add(heading, text.show(column, cells.value(i)));
      else line.addBare(heading, bare);
    }
    if (!text.hasRest) return;
    for (const [name, value] of this.#restOf(row)) {
      if (!this.#restHeadings.has(name)) this.#restHeadings.set(name, new Heading(name));
      line.add(this.#restHeadings.get(name)!, value);
    }
  }

  #restOf(row: Result): [string, ShownValue][] {
    return this.#text.rest(this.#cells, this.#selected === null, () => {
      const record = this.#expiry && findRecord(this.#expiry, row.cells);
      return record?.cells.length ? record.deadlineMs : null;
    });
  }
}

/** Returns the text of a boolean, or of a number that both formats show as JavaScript does; else null. */
function bareText(
  reader: InPlaceReader,
  type: FieldType,
  at: number,
  length: number,
): string | null {
  let value: number | boolean | undefined;
  if (type === 'int') value = reader.int(at, length);
  else if (type === 'boolean') value = reader.boolean(at, length);
  else if (type === 'long') {
    value = Number(reader.long(at, length));
    if (!Number.isSafeInteger(value)) return null;
  } else if (type === 'double') {
    value = reader.double(at, length);
    if (!Number.isFinite(value) || Object.is(value, -0)) return null;
  }
  return value === undefined ? null : `${value}`;
}

const bytesOf = (pattern: RegExp): Uint8Array =>
  Uint8Array.from({ length: 256 }, (_, byte) => Number(pattern.test(String.fromCharCode(byte))));
/** The bytes that stand for themselves in both formats: within a text, and at its start. */
const PLAIN = bytesOf(/(?![",;\\])[ -~]/);
const PLAIN_FIRST = bytesOf(/[^ =+\-@]/);
const SPACE = 0x20;

/** Adds a text that needs no escape and no quotes of CSV. Returns false for any other. */
function addPlainText(
  line: LineFormat,
  heading: Heading,
  reader: InPlaceReader,
  at: number,
  length: number,
): boolean {
  const bytes = reader.result.valuesIn;
  const end = at + length;
  if (length === 0 || PLAIN_FIRST[bytes[at]!] === 0 || bytes[end - 1] === SPACE) return false;
  for (let i = at; i < end; i++) if (PLAIN[bytes[i]!] === 0) return false;
  const text = reader.text(at, length);
  if (text !== undefined) line.addPlain(heading, text);
  return text !== undefined;
}

/** Returns false for what is no date, and for a year with a sign, which CSV escapes. */
function addPlainDate(line: LineFormat, heading: Heading, ms: bigint | undefined): boolean {
  const text = isoText(Number(ms));
  if (text?.length !== 'YYYY-MM-DDThh:mm:ss.sssZ'.length) return false;
  line.addPlain(heading, text);
  return true;
}

function addPlainKey(line: LineFormat, heading: Heading, reader: InPlaceReader): boolean {
  const { valuesFrom: at, valuesWords } = reader.result;
  return addPlainText(line, heading, reader, at, valuesWords.getUint16(at - ROW_LENGTH_SIZE));
}
