/** Maps the WAL's ids of tables and families to their names, also for dropped ones. */
import type { Manifest, SchemaVersion } from '../../storage/manifest/index.ts';
import { indexStateOf, recordFamiliesOf, tableSettings } from '../../base/model/index.ts';
import { LEDGER_TABLE } from '../two_phase/index.ts';

interface NamedTable {
  readonly name: string;
  /** A table of the store's own: not for the feed. */
  readonly isHidden: boolean;
  readonly families: ReadonlyMap<number, string>;
  /** The families that hold the entries of indexes, which are not for the feed either. */
  readonly entries: ReadonlySet<number>;
}

export class FeedNames {
  readonly #manifest: Manifest;
  readonly #known = new Map<number, NamedTable>();

  constructor(manifest: Manifest) {
    this.#manifest = manifest;
  }

  /** The families that a table had at a commit; none if it is forgotten. */
  familiesAt(id: number, tso: bigint): string[] {
    const schema = this.#schemaAt(id, tso)?.schema ?? { families: [] };
    return recordFamiliesOf(schema).map(({ name }) => name);
  }

  /** Returns whether a table had CHANGE_BEFORE at a commit. */
  logsOldRowsAt(id: number, tso: bigint): boolean {
    const version = this.#schemaAt(id, tso);
    return version !== undefined && tableSettings(version.schema).changeBefore;
  }

  #schemaAt(id: number, tso: bigint): SchemaVersion | undefined {
    const schemas = this.#manifest.get('table', id)?.schemas ?? [];
    return schemas.findLast((version) => version.tso <= tso) ?? schemas[0];
  }

  table(id: number, familyId: number): NamedTable {
    const known = this.#known.get(id);
    // A family may have been added since.
    if (known?.families.has(familyId) === true) return known;
    const record = this.#manifest.get('table', id);
    const families = new Map<number, string>();
    const entries = new Set<number>();
    for (const { schema, familyIds } of record?.schemas ?? []) {
      for (const family of schema.families)
        if (indexStateOf(family) !== null) entries.add(familyIds[family.name]!);
      for (const [name, familyIdOfName] of Object.entries(familyIds)) {
        families.set(familyIdOfName, name);
      }
    }
    const name = record?.name ?? known?.name ?? `#${id}`;
    const named = { name, isHidden: name === LEDGER_TABLE, families, entries };
    this.#known.set(id, named);
    return named;
  }
}
