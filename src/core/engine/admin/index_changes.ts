/** Refuses the changes of a table descriptor that would make one of its indexes wrong. */
import {
  DoNotRetryIOException,
  familyOfName,
  familySettings,
  indexStateOf,
  isSameDefinition,
  readIndexes,
} from '../../../base/model/index.ts';
import type { FamilySettings, SavedIndex, TableSchema } from '../../../base/model/index.ts';

/**
 * Throws DoNotRetryIOException unless every index of `next` stays right. `old` is null for a new
 * table, whose indexes may be ready at once. Returns the indexes that begin to be built.
 */
export function checkIndexChange(old: TableSchema | null, next: TableSchema): SavedIndex[] {
  const [before, after] = [old === null ? [] : readIndexes(old), readIndexes(next)];
  const refuse = ({ name }: SavedIndex, reason: string): never => {
    throw new DoNotRetryIOException(
      `Cannot change table ${next.name}, which has index ${name}: ${reason}. Drop the index first, with cellar index --drop`,
    );
  };
  for (const index of before) {
    const family = next.families.find(({ name }) => name === index.family);
    if (family === undefined || index.state === 'unbuilt') continue;
    const kept = after.find(({ id }) => id === index.id);
    if (kept === undefined || !isSameDefinition(kept, index) || indexStateOf(family) === null)
      refuse(index, 'its definition would be lost');
  }
  // A reader would take such a family for an empty index, and the next build would delete it.
  for (const index of after) {
    if (next.families.some((one) => one.name === index.family && indexStateOf(one) === null))
      refuse(index, `the family name ${index.family} is reserved for its entries`);
  }
  const built = after.filter(({ state }) => state !== 'unbuilt');
  for (const index of built) {
    const reason = faultOf(index, before.find(({ id }) => id === index.id)?.state, old, next);
    if (reason !== null) refuse(index, reason);
  }
  return built.filter(({ family }) => settingsOf(old, family) === null);
}

function faultOf(
  index: SavedIndex,
  stateBefore: SavedIndex['state'] | undefined,
  old: TableSchema | null,
  next: TableSchema,
): string | null {
  const isNew = settingsOf(old, index.family) === null;
  if (old !== null && index.state !== (isNew ? 'building' : stateBefore))
    return 'only its build can change its state';
  for (const name of new Set(index.parts.map(({ column }) => familyOfName(column)))) {
    const family = settingsOf(next, name);
    if (family === null) return `it needs family ${name}`;
    if (family.minVersions > 0 || family.newVersionBehavior)
      return `family ${name} can have neither MIN_VERSIONS nor NEW_VERSION_BEHAVIOR`;
    if (family.ttlSeconds > settingsOf(next, index.family)!.ttlSeconds)
      return `values would outlive their entries, unless declareTable raises the ttl of family ${name}`;
  }
  return null;
}

function settingsOf(table: TableSchema | null, name: string): FamilySettings | null {
  const family = table?.families.find((one) => one.name === name);
  return family === undefined ? null : familySettings(family);
}
