/** The column types by which a load stores values, and those that it records in its table. */
import { ROW_KEY_NAME, fieldTypeIn, sizeOfType, typeOfColumn } from '../../base/model/index.ts';
import type { SavedTypes, ValueType } from '../../base/model/index.ts';
import { UnreadableFileException } from '../../base/text/index.ts';
import { shellWord } from '../../io/index.ts';

/** The columns that a file fills, and the row key, with their types from --types, if any. */
export type LoadedTypes = ReadonlyMap<string, ValueType | undefined>;

/** Returns the recorded type of a column or of the row key; null if a declaration checks it. */
function plainTypeOf(saved: SavedTypes, name: string): ValueType | undefined | null {
  if (name === ROW_KEY_NAME ? saved.key !== null : fieldTypeIn(saved, name) !== undefined)
    return null;
  return typeOfColumn(saved.columns, name);
}

const isSized = (type: ValueType): boolean => sizeOfType(type) !== null;

/** Throws UnreadableFileException if values of `type` would be misread beside the column's others. */
export function requireSameType(saved: SavedTypes, name: string, type: ValueType): void {
  const old = plainTypeOf(saved, name) ?? type;
  const both = [old, type];
  if (old === type || !both.some(isSized) || both.includes('binary') || type === 'hex') return;
  if (both.includes('long') && both.includes('date')) return;
  throw new UnreadableFileException(
    `nothing was loaded: the table has ${name} as ${old}, but this load would store it as ${type}. ` +
      `Correct --types or --key, or first record the new type: cellar types TABLE ${shellWord(`${name}=${type}`)}`,
  );
}

/** Returns the changes to a table's types after a load. */
export function planTypes(
  saved: SavedTypes,
  loaded: LoadedTypes,
  hadRows: boolean,
): Map<string, ValueType> {
  const changes = new Map<string, ValueType>();
  for (const [name, type] of loaded) {
    const old = plainTypeOf(saved, name);
    if (type === undefined || old === null || type === old) continue;
    if (old === undefined || !hadRows || (old !== 'binary' && !isSized(old) && !isSized(type)))
      changes.set(name, type);
  }
  return changes;
}
