/** The column types that a load records in its table. */
import { ROW_KEY_NAME, fieldTypeIn, sizeOfType, typeOfColumn } from '../../base/model/index.ts';
import type { SavedTypes, ValueType } from '../../base/model/index.ts';

/** The columns that a file fills, and the row key, with their types from --types, if any. */
export type LoadedTypes = ReadonlyMap<string, ValueType | undefined>;

interface TypesPlan {
  readonly changes: ReadonlyMap<string, ValueType>;
  readonly warnings: readonly string[];
}

/** Returns the changes to a table's types after a load, and the conflicts to report. */
export function planTypes(saved: SavedTypes, loaded: LoadedTypes, hadRows: boolean): TypesPlan {
  const changes = new Map<string, ValueType>();
  const warnings: string[] = [];
  for (const [name, type] of loaded) {
    // Each line has been checked against these.
    if (name === ROW_KEY_NAME ? saved.key !== null : fieldTypeIn(saved, name) !== undefined)
      continue;
    const old = typeOfColumn(saved.columns, name);
    if (type === old) continue;
    if (type === undefined) {
      if (sizeOfType(old!) === null) continue;
      warnings.push(`${name} has type ${old}, but was loaded as text; --types stores it as ${old}`);
    } else if (old === undefined || !hadRows) {
      changes.set(name, type);
    } else if (sizeOfType(type) === null && sizeOfType(old) === null) {
      if (old !== 'binary') changes.set(name, type);
    } else if (mayMisread(name, old, type)) {
      changes.set(name, 'binary');
      warnings.push(
        `${name} had type ${old} and was loaded as ${type}, so it is shown as bytes; ` +
          `if all of it is ${type} now, set that with cellar types`,
      );
    } else {
      changes.set(name, type);
      warnings.push(`${name} had type ${old} and has ${type} now; older cells are shown as bytes`);
    }
  }
  return { changes, warnings };
}

/** Old cells of another length show as bytes, but Flink reads all row keys with one type. */
const mayMisread = (name: string, old: ValueType, type: ValueType): boolean =>
  name === ROW_KEY_NAME || old === 'binary' || sizeOfType(old) === sizeOfType(type);
