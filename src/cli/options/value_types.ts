/** Types of cell values as arguments of the command line. */
import { IllegalArgumentException, VALUE_TYPES, toValueType } from '../../base/model/index.ts';
import type { ValueType } from '../../base/model/index.ts';

/** Splits `NAME=TYPE` at its last `=`. Throws IllegalArgumentException. */
export function splitType(item: string): [name: string, type: string] {
  const at = item.lastIndexOf('=');
  if (at > 0) return [item.slice(0, at).trim(), item.slice(at + 1).trim()];
  throw new IllegalArgumentException(
    `'${item}' is not COLUMN=TYPE; the types are ${VALUE_TYPES.join(', ')}`,
  );
}

/** Parses `NAME=TYPE,…` into `types`, and returns that map. Throws IllegalArgumentException. */
export function parseTypes(
  text: string,
  types: Map<string, ValueType> = new Map(),
): Map<string, ValueType> {
  for (const [name, type] of text.split(',').map(splitType)) types.set(name, toValueType(type));
  return types;
}
