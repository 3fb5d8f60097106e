/** The lines of `cellar diff`. */
import { EXPIRY_QUALIFIER, TYPED_DEADLINE, columnName, hasCodecs } from '../../base/model/index.ts';
import type { Cell, SavedTypes, ShownValue, TypedText } from '../../base/model/index.ts';
import type { Difference, TableDifference } from '../../tools/export/index.ts';
import { cellJson, escapeControls, escapeJsonControls, toJson } from '../runtime/output.ts';
import type { Printer } from '../runtime/output.ts';
import { typedTextOf } from '../../records/index.ts';
import { CellStyle } from './cell_output.ts';

interface Types {
  readonly saved: SavedTypes;
  readonly text: TypedText;
}

/** The types of the earlier and of the later cells; null to show them as bytes. */
export type Sides = readonly [before: Types | null, after: Types | null];

/** Returns one of `Sides`: null if the table has saved no types. */
export const sideOf = (saved: SavedTypes): Types | null =>
  hasCodecs(saved) || saved.columns.size > 0 ? { saved, text: typedTextOf(saved) } : null;

const SIGNS = { added: '+', removed: '-', changed: '~' } as const;

/** Returns a difference as text, or as JSON with --json. */
export function differenceLine(
  difference: Difference | TableDifference,
  [earlier, later]: Sides,
  printer: Printer,
): string {
  const { kind, table } = difference;
  if (!('before' in difference))
    return printer.json ? toJson({ kind, table }) : `${SIGNS[kind]} table ${table}`;
  const { before, after } = difference;
  if (printer.json) {
    const members = [
      `"kind":"${kind}"`,
      `"table":${JSON.stringify(table)}`,
      ...(before === null ? [] : [`"before":${jsonOf(before, earlier)}`]),
      ...(after === null ? [] : [`"after":${jsonOf(after, later)}`]),
    ];
    return `{${members.join(',')}}`;
  }
  const style = new CellStyle(printer);
  const content = (cell: Cell, types: Types | null): string =>
    types === null || cell.type !== 'Put'
      ? style.cell(cell)
      : style.cell(cell, escapeControls(valueOf(cell, types).text));
  const [cell, types] = after === null ? [before!, earlier] : [after, later];
  const row = types === null ? style.key(cell.row) : escapeControls(types.text.key(cell.row).text);
  const column = fieldOf(cell, types) ?? style.column(cell);
  const was = kind === 'changed' ? ` was ${content(before!, earlier)}` : '';
  return `${SIGNS[kind]} ${table} ${row} ${column} ${content(cell, types)}${was}`;
}

const nameOf = ({ family, qualifier }: Cell): string => columnName(family, qualifier);

const isDeadline = (cell: Cell, { saved }: Types): boolean =>
  saved.expiry !== null && nameOf(cell) === `${saved.expiry.family}:${EXPIRY_QUALIFIER}`;

/** Returns a cell's value, and a deadline as the time that `scan --typed` shows. */
function valueOf(cell: Cell, types: Types): ShownValue {
  const { text } = types;
  const row = isDeadline(cell, types)
    ? text.row(cell.row, new Map([[nameOf(cell), cell.value]]), false)
    : null;
  return row?.get(TYPED_DEADLINE) ?? text.value(nameOf(cell), cell.value);
}

/** Returns the name of the cell's field or deadline; undefined for any other column. */
const fieldOf = (cell: Cell, types: Types | null): string | undefined =>
  types !== null && (types.saved.fields.has(nameOf(cell)) || isDeadline(cell, types))
    ? escapeControls(types.text.namesOf([nameOf(cell)])[0]!)
    : undefined;

/** The members are those of `cellJson`. Typed values are JSON already, and may have 64 bits. */
function jsonOf(cell: Cell, types: Types | null): string {
  if (types === null) return cellJson(cell);
  const { family, qualifier, ts, type } = cell;
  const value = type === 'Put' ? valueOf(cell, types).json : 'null';
  const column = toJson({ family, qualifier }).slice(1, -1);
  return escapeJsonControls(
    `{"row":${types.text.key(cell.row).json},${column},"ts":${ts},"type":"${type}","value":${value}}`,
  );
}
