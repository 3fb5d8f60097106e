/** Turns the `compression` of a declaration into the setting of its column families. */
import { compressionNamed } from '../base/codec/index.ts';
import {
  IllegalArgumentException,
  familyOfName,
  mapsOfFamily,
  readIndexes,
  readSavedTypes,
  shown,
} from '../base/model/index.ts';
import type { TableSchema, TypesChange } from '../base/model/index.ts';

/** Returns the codec's name, or undefined if none is given. Throws IllegalArgumentException. */
export function checkCompression(table: string, given: unknown): string | undefined {
  if (given === undefined) return undefined;
  const name = typeof given === 'string' ? compressionNamed(given) : null;
  if (name !== null) return name;
  throw new IllegalArgumentException(
    `Cannot declare table ${table}: compression must be 'ZSTD', 'SNAPPY', 'LZ4', 'GZ' or 'NONE', not ${shown(given)}`,
  );
}

/** Returns the codec of a family, which is NONE if the table lacks the family. */
export const compressionOf = ({ families }: TableSchema, name: string): string =>
  families.find((one) => one.name === name)?.attributes['COMPRESSION']?.toUpperCase() ?? 'NONE';

type Declared = { family: string; maps: readonly string[]; compression: string | undefined };

/**
 * Returns a declaration's `change` with its codec for the fields, and for their maps and indexes,
 * even those that it omits. Without a codec, only new families change: they get that of the fields.
 */
export function withCompression<T extends TypesChange>(
  table: TableSchema,
  change: T,
  { family, maps, compression }: Declared,
): T {
  const specs = new Map(change.families?.map((spec) => [spec.name, spec]));
  const exists = (name: string): boolean => table.families.some((one) => one.name === name);
  const added = [...specs.keys()].filter((name) => !exists(name));
  const entries = readIndexes(table)
    .filter(({ parts }) => familyOfName(parts[0]!.column) === family)
    .map((index) => index.family);
  const own = [family, ...maps, ...mapsOfFamily(readSavedTypes(table), family), ...entries];
  const COMPRESSION = compression ?? compressionOf(table, family);
  for (const name of compression === undefined ? added : [...added, ...own.filter(exists)]) {
    const spec = specs.get(name);
    const planned = spec?.['COMPRESSION'] ?? compressionOf(table, name);
    if (planned !== COMPRESSION && spec?.['METHOD'] !== 'delete')
      specs.set(name, { ...spec, name, COMPRESSION });
  }
  return { ...change, families: [...specs.values()] };
}
