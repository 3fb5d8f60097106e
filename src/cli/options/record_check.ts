/** Keeps `put` and `load` from writing what the program of a typed table could not read. */
import { exactText } from '../../cell/index.ts';
import {
  IllegalArgumentException,
  codecs,
  columnName,
  decodeValue,
  fieldTypeIn,
  fitsType,
  shownTypeOf,
  sizeOfType,
  toValueBytes,
} from '../../model/index.ts';
import type { CellInput, FieldType, SavedTypes, ValueType } from '../../model/index.ts';

export interface RecordCheck {
  readonly saved: SavedTypes;
  /** Returns the type in which a column's value was encoded; undefined if it is plain input. */
  readonly encodedAs: (column: string) => ValueType | undefined;
  /** Ends each message. */
  readonly remedy: string;
}

const quoted = (bytes: Uint8Array): string => `'${exactText(bytes).slice(0, 40)}'`;

/** Throws IllegalArgumentException if a field, or the key of a row with one, is not of its type. */
export function checkRecord(
  row: Uint8Array,
  cells: readonly CellInput[],
  { saved, encodedAs, remedy }: RecordCheck,
): void {
  let hasField = false;
  for (const cell of cells) {
    const column = columnName(cell.family, toValueBytes(cell.qualifier));
    const type = fieldTypeIn(saved, column);
    if (type === undefined) continue;
    hasField = true;
    const [value, given] = [toValueBytes(cell.value), encodedAs(column)];
    if (canDecode(value, type) && !wouldMisread(value, shownTypeOf(type), given)) continue;
    const what =
      given === undefined || sizeOfType(given) === null
        ? quoted(value)
        : `a value of type ${given}`;
    throw new IllegalArgumentException(
      `column ${column}: the table's type ${type} cannot decode ${what}${remedy}`,
    );
  }
  if (hasField) checkKey(row, saved, remedy);
}

/** Returns the required fields that these cells lack; none if they have no field at all. */
export function missingFields(
  cells: readonly Pick<CellInput, 'family' | 'qualifier'>[],
  saved: SavedTypes,
): string[] {
  if (saved.required.size === 0) return [];
  const names = cells.map(({ family, qualifier }) => columnName(family, toValueBytes(qualifier)));
  if (names.every((name) => fieldTypeIn(saved, name) === undefined)) return [];
  return [...saved.required].filter((name) => !names.includes(name));
}

export const lacksField = (column: string): Error =>
  new IllegalArgumentException(
    `the required field ${column} is missing, so the table's program would not see the row`,
  );

/** Throws IllegalArgumentException if the table has a key of parts, and the row is not one. */
export function checkKey(row: Uint8Array, saved: SavedTypes, remedy: string): void {
  if (saved.key?.show(row) !== null) return;
  throw new IllegalArgumentException(`row ${quoted(row)} is not a key ${saved.key.name}${remedy}`);
}

function canDecode(value: Uint8Array, type: FieldType): boolean {
  try {
    if (type === 'json' || type === 'msgpack') codecs[type]().decode(value);
    else if (type === 'text') codecs.text.decode(value);
    else if (type !== 'custom' && sizeOfType(type) !== null) decodeValue(value, type);
    return true;
  } catch {
    return false;
  }
}

/** Returns whether a value only has the type's length, as the text '1234' has that of an int. */
export function wouldMisread(
  value: Uint8Array,
  type: ValueType,
  given: ValueType = 'text',
): boolean {
  if (sizeOfType(type) === null || given === 'binary' || given === 'hex') return false;
  if (sizeOfType(given) === null) return !fitsType(value, type);
  return given !== type && !(given === 'long' && type === 'date');
}
