/** The fields of a declared table: their types, their defaults, and the deadline of a record. */
import { reversibleText, unescapedBytes } from '../../src/base/cell/string_binary.ts';
import { EXPIRY_QUALIFIER, canonicalName } from '../../src/base/model/saved_types/attribute.ts';
import { fieldTypeIn, fixedTypeOf } from '../../src/base/model/saved_types/attribute.ts';
import type { FieldType, SavedTypes } from '../../src/base/model/saved_types/attribute.ts';
import type { CellJson, RowJson } from '../../src/server/http/api/shapes.ts';
import { columnOf } from './values.ts';
import type { View } from './view.ts';

export type DeclaredType = Exclude<FieldType, 'custom'>;

/** Stands for the timestamp of a default, which no cell holds. */
export const DEFAULT_TS = 'default';

/** Returns a row's cells and, if it is a record, after them the defaults of the fields that it lacks. */
export function withDefaults({ saved, schema }: View, { cells }: RowJson): readonly CellJson[] {
  const names = saved.defaults.size === 0 ? [] : cells.map((cell) => canonicalName(columnOf(cell)));
  if (!names.some((name) => fieldTypeIn(saved, name))) return cells;
  const absent = [...saved.defaults].filter(([name]) => !names.includes(name));
  const defaults = absent.map(([name, bytes]) => {
    const [family, json] = [name.split(':')[0]!, schema!.packed_defaults[name]];
    const qualifier = reversibleText(unescapedBytes(name.slice(family.length + 1)));
    const value = reversibleText(bytes);
    return { family, qualifier, ts: DEFAULT_TS, tso: '0', value, ...(json && { json }) };
  });
  return [...cells, ...defaults];
}

/** Returns whether a column holds the deadline of a record, which only the record's writes change. */
export const isDeadline = ({ expiry }: SavedTypes, column: string): boolean =>
  expiry !== null && column === `${expiry.family}:${EXPIRY_QUALIFIER}`;

/** Returns the one type in which a declared field is entered, unless it holds bytes. */
export function declaredTypeOf(saved: SavedTypes, column: string): DeclaredType | undefined {
  const name = canonicalName(column);
  const isPacked = saved.isDeclared && fieldTypeIn(saved, name) === 'msgpack';
  return isPacked ? 'msgpack' : fixedTypeOf(saved, name);
}
