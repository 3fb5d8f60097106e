/** The key, the fields and the indexes of a typed table, for `describe` and `index`. */
import {
  TYPES_ATTRIBUTE,
  describeLines,
  formatDuration,
  hasCodecs,
  partNamesOf,
  readIndexes,
  readSavedTypes,
  recordFamiliesOf,
} from '../../base/model/index.ts';
import type { SavedIndex, TableDescription } from '../../base/model/index.ts';
import { typedTextOf } from '../../records/index.ts';

interface ShownIndex {
  readonly name: string;
  readonly on: readonly string[];
  readonly unique: boolean;
  readonly state: string;
}

export const showIndex = (index: SavedIndex): ShownIndex => ({
  name: index.name,
  on: partNamesOf(index),
  unique: index.isUnique,
  state: index.state === 'ready' && !index.isComplete ? 'incomplete' : index.state,
});

export const indexLine = ({ name, on, unique, state }: ShownIndex): string =>
  `${name} on ${on.join(', ')}${unique ? ', unique' : ''}: ${state}`;

/**
 * Returns the members that `--typed` adds to the JSON of a table, and its lines, which show the
 * records in place of the attribute and the families that store them. Null for an untyped table.
 */
export function describeRecords(
  table: TableDescription,
): { members: Record<string, unknown>; lines: string[] } | null {
  const saved = readSavedTypes(table);
  if (!hasCodecs(saved)) return null;
  const text = typedTextOf(saved);
  const fields = [...saved.fields, ...saved.maps].map(([column, type]) => {
    const fallback = saved.defaults.get(column);
    return {
      name: text.namesOf([column])[0] ?? column,
      column,
      type: saved.maps.has(column) ? `map of ${type}` : type,
      required: saved.required.has(column),
      default: fallback && text.value(column, fallback).text,
    };
  });
  const indexes = readIndexes(table).map(showIndex);
  const { key, expiry } = saved;
  const ttlMs = expiry === null || expiry.ttlMs === Infinity ? null : expiry.ttlMs;
  const { [TYPES_ATTRIBUTE]: _, ...attributes } = table.attributes;
  const lines = [
    ...describeLines({ ...table, attributes, families: recordFamiliesOf(table) }),
    ...(key === null ? [] : [`KEY ${key.name}`]),
    'FIELDS',
    ...fields.map(({ name, column, type, required, default: fallback }) => {
      const rule = required ? ', required' : fallback === undefined ? '' : `, default ${fallback}`;
      return `  ${name}: ${type}${rule} (${column})`;
    }),
    ...(indexes.length === 0 ? [] : ['INDEXES', ...indexes.map((one) => `  ${indexLine(one)}`)]),
    ...(expiry === null
      ? []
      : [`EXPIRY of whole records${ttlMs ? `, after ${formatDuration(ttlMs)}` : ''}`]),
  ];
  return {
    members: { key: key?.parts ?? null, fields, indexes, expiry: expiry && { ttlMs } },
    lines,
  };
}
