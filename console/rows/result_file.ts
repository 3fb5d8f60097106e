/**
 * Rows as CSV or JSON lines, in the forms of `cellar scan --format`. No byte is lost: what is not
 * text, or does not fit its column's type, is written with `\xNN`.
 */
import { reversibleText, unescapedBytes } from '../../src/base/cell/string_binary.ts';
import {
  decodeValue,
  fitsType,
  jsonText,
  misfitText,
  sizeOfType,
  valueText,
} from '../../src/base/model/saved_types/values.ts';
import type { TypedValue } from '../../src/base/model/saved_types/values.ts';
import { EXPIRY_QUALIFIER, canonicalName } from '../../src/base/model/saved_types/attribute.ts';
import {
  TYPED_KEY,
  TypedText,
  typedJsonLine,
} from '../../src/base/model/saved_types/typed_text.ts';
import { readSavedTypes } from '../../src/base/model/saved_types/attribute.ts';
import type { ShownRow } from '../../src/base/model/saved_types/typed_text.ts';
import type { RowJson, TableJson } from '../../src/server/http/api/shapes.ts';
import { csvLine } from '../../src/base/text/csv_line.ts';
import { columnOf } from './values.ts';
import type { Format } from './values.ts';

/** A row's values by column, with its key under `row`. */
export type FileRow = ReadonlyMap<string, TypedValue>;

const fileText = (text: string): string => reversibleText(unescapedBytes(text));

/** Returns a row with its values in their columns' formats. `auto` guesses nothing here. */
export function fileRow({ row, cells }: RowJson, formatOf: (column: string) => Format): FileRow {
  const values = new Map<string, TypedValue>([['row', fileText(row)]]);
  for (const cell of cells) {
    const name = `${cell.family}:${fileText(cell.qualifier)}`;
    values.set(name, fileValue(unescapedBytes(cell.value), formatOf(columnOf(cell))));
  }
  return values;
}

function fileValue(bytes: Uint8Array, format: Format): TypedValue {
  if (format === 'auto' || (format !== 'hex' && sizeOfType(format) === null)) {
    return reversibleText(bytes);
  }
  if (fitsType(bytes, format)) return decodeValue(bytes, format);
  return misfitText(bytes, format, reversibleText(bytes));
}

/** Returns the lines of a CSV file. An absent cell is an empty field, and an empty value is `""`. */
export function csvLines(rows: readonly FileRow[]): string[] {
  const names = new Set<string>();
  for (const row of rows) for (const name of row.keys()) if (name !== 'row') names.add(name);
  const header = ['row', ...[...names].sort()];
  const field = (value: TypedValue | undefined): string =>
    value === undefined ? '' : csvLine([valueText(value)]) || '""';
  const lines = rows.map((row) => header.map((name) => field(row.get(name))).join(','));
  return [csvLine(header), ...lines].map((line) => `${line}\n`);
}

export function jsonLines(rows: readonly FileRow[]): string[] {
  const member = ([name, value]: [string, TypedValue]): string =>
    `${JSON.stringify(name)}:${jsonText(value)}`;
  return rows.map((row) => `{${[...row].map(member).join(',')}}\n`);
}

/** Returns rows that were read with `typed`, as `cellar scan --typed` writes them. */
export function toRecords(
  rows: readonly RowJson[],
  table: TableJson,
  isWhole: boolean,
): ShownRow[] {
  const saved = readSavedTypes(table);
  const unpacked = new WeakMap<Uint8Array, string | null | undefined>();
  for (const [name, bytes] of saved.defaults) unpacked.set(bytes, table.packed_defaults[name]);
  const text = new TypedText(saved, (bytes) => unpacked.get(bytes) ?? null);
  return rows.map(({ row, cells, deadline }) => {
    const values = new Map<string, Uint8Array>();
    for (const cell of cells) {
      const bytes = unescapedBytes(cell.value);
      unpacked.set(bytes, cell.json);
      values.set(canonicalName(columnOf(cell)), bytes);
    }
    if (isWhole && deadline !== undefined)
      values.set(`${saved.expiry!.family}:${EXPIRY_QUALIFIER}`, unescapedBytes(deadline));
    return text.row(unescapedBytes(row), values, isWhole);
  });
}

/** The header begins with `first`, whether a row has them or not. */
export function typedCsvLines(rows: readonly ShownRow[], first: readonly string[]): string[] {
  const names = new Set([TYPED_KEY, ...first]);
  for (const row of rows) for (const name of row.keys()) names.add(name);
  const lines = rows.map((row) => Array.from(names, (name) => row.get(name)?.text ?? ''));
  return [[...names], ...lines].map((line) => `${csvLine(line)}\n`);
}

export const typedJsonLines = (rows: readonly ShownRow[]): string[] =>
  rows.map((row) => `${typedJsonLine(row)}\n`);
