/**
 * Decides which indexes of a new descriptor are marked complete, whatever the client has sent. An
 * index of several fields is complete if it also has entries for records that lack some of them.
 */
import {
  TTL_FOREVER,
  completenessOf,
  familyOfName,
  familySettings,
  readIndexes,
  withCompleteness,
} from '../../../base/model/index.ts';
import type { SavedIndex, TableSchema } from '../../../base/model/index.ts';

/**
 * Returns `next` with the completeness of its indexes. `old` is null for a new table, and `set` has the
 * changes that the engine itself makes, by family.
 */
export function withKnownCompleteness(
  old: TableSchema | null,
  next: TableSchema,
  set: ReadonlyMap<string, boolean> | undefined,
): TableSchema {
  const indexes = readIndexes(next);
  return withCompleteness(next, ({ name }) => {
    const index = indexes.find(({ family }) => family === name);
    if (index === undefined || index.parts.length === 1) return undefined;
    const before = old?.families.find((one) => one.name === name);
    if (old === null || before === undefined) return true;
    // The values of a record may now expire one by one, and it has no spare entries for that.
    if (hasTtl(next, index) && !hasTtl(old, index)) return false;
    return set?.get(name) ?? completenessOf(before);
  });
}

const hasTtl = ({ families }: TableSchema, { parts }: SavedIndex): boolean =>
  families.some(
    (one) =>
      one.name === familyOfName(parts[0]!.column) && familySettings(one).ttlSeconds < TTL_FOREVER,
  );
