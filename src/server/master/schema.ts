/** Converts the descriptor of a CreateTable request to the spec that the engine takes. */
import { familySpecOf, omittedEntryFamilies } from '../../base/model/descriptors/changes.ts';
import type { TableSchema, TableSpec } from '../../base/model/index.ts';
import { FILE_TRACKER } from './file_tracker.ts';

/** Returns the spec that creates this table. Attributes are taken as they are, known or not. */
export function specOf(
  schema: TableSchema,
  splitKeys: readonly Uint8Array[],
  isFromCellar: boolean = false,
): TableSpec {
  // A push leaves the indexes unbuilt until its cut-over.
  const ofIndexes = isFromCellar ? [] : omittedEntryFamilies(schema);
  return {
    name: schema.name,
    families: [...schema.families.map(familySpecOf), ...ofIndexes],
    METADATA: { [FILE_TRACKER]: 'DEFAULT', ...schema.attributes },
    CONFIGURATION: schema.configuration,
    ...(splitKeys.length === 0 ? {} : { SPLITS: splitKeys }),
  };
}
