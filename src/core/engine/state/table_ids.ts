/** Allocates the ids of a table and its families before the table is created. */
import type { Manifest } from '../../../storage/manifest/index.ts';
import type { TableSchema } from '../../../base/model/index.ts';

export interface TableIds {
  readonly tableId: number;
  /** By name. */
  readonly familyIds: Readonly<Record<string, number>>;
}

/** Allocates ids for a table and its families. The next manifest commit makes that durable. */
export function takeTableIds(manifest: Manifest, schema: TableSchema): TableIds {
  return {
    tableId: manifest.takeId('table'),
    // `fromEntries` is safe for a family that is named like a member of `Object.prototype`.
    familyIds: Object.fromEntries(
      schema.families.map(({ name }) => [name, manifest.takeId('family')]),
    ),
  };
}
