/**
 * The descriptor, enabled flag and region list of a table at one time. A version never changes.
 * A write that has waited may commit only if the version it was prepared for is still current.
 * Bulk loads and staged commits therefore install a new version too: they add cells that such a
 * write has not seen. Flushes and compactions replace only a `RegionVersion`.
 */
import {
  NoSuchColumnFamilyException,
  listFamilies,
  splitColumn,
  keyedTableOf,
  type KeyedTable,
} from '../../../base/model/index.ts';
import type {
  Column,
  FamilySettings,
  TableSchema,
  TableSettings,
} from '../../../base/model/index.ts';
import { splitGroupsOf } from '../../../base/model/descriptors/split_policy.ts';
import type { SplitGroups } from '../../../base/model/descriptors/split_policy.ts';
import { durabilityNumber } from '../../../base/mutation/index.ts';
import { regionIndexOf } from '../../../storage/region/index.ts';
import type { Region } from '../../../storage/region/index.ts';
import { TableIndexes } from './table_indexes.ts';

export interface FamilyState {
  /** Unique in the store and never reused: a family that is dropped and added again has another. */
  readonly id: number;
  readonly settings: FamilySettings;
}

/** A column as the engine uses it. */
export interface ResolvedColumn {
  readonly familyIndex: number;
  readonly familyBytes: Uint8Array;
  readonly qualifier: Uint8Array;
}

/** Columns are cached by their text, so that a hot write does not encode its names again. */
const COLUMN_CACHE_MAX = 1024;

/** The content of a `TableVersion`. */
export type TableVersionFields = Pick<
  TableVersion,
  | 'describedTso'
  | 'schema'
  | 'configured'
  | 'settings'
  | 'families'
  | 'enabled'
  | 'droppedTso'
  | 'regions'
>;

export class TableVersion {
  /** The commit that set this descriptor. Reads as of an earlier TSO use an older one. */
  readonly describedTso: bigint;
  readonly schema: TableSchema;
  /** The descriptor with the store's `tableDefaults`. It is neither stored nor shown. */
  readonly configured: TableSchema;
  readonly settings: TableSettings;
  /** In byte order of their names. The index is a mutation's family index and a store's index. */
  readonly families: readonly FamilyState[];
  readonly enabled: boolean;
  /** The commit that dropped or truncated the table; null while the table is in the catalog. */
  readonly droppedTso: bigint | null;
  /** In order of their start keys. Together they cover the key space. */
  readonly regions: readonly Region[];
  /** Each family's durability number, its own or the table's; 0 for the server's default. */
  readonly familyDurability: readonly number[];
  /** Null if its writes maintain none. */
  readonly indexes: TableIndexes | null;
  readonly #indexByName: ReadonlyMap<string, number>;
  readonly #columns = new Map<string, ResolvedColumn>();
  #splitGroups: SplitGroups | null = null;
  #keyParts: KeyedTable['keyParts'];

  constructor(fields: TableVersionFields) {
    this.describedTso = fields.describedTso;
    this.schema = fields.schema;
    this.configured = fields.configured;
    this.settings = fields.settings;
    this.families = fields.families;
    this.enabled = fields.enabled;
    this.droppedTso = fields.droppedTso;
    this.regions = fields.regions;
    const hasEntries = this.families.some(({ settings }) => settings.index !== undefined);
    this.indexes = hasEntries ? TableIndexes.of(this.schema) : null;
    this.#indexByName = new Map(this.families.map((family, i) => [family.settings.name, i]));
    this.familyDurability = this.families.map(({ settings }) => {
      const own = durabilityNumber(settings.durability);
      return own === 0 ? durabilityNumber(this.settings.durability) : own;
    });
  }

  get keyParts(): KeyedTable['keyParts'] {
    return (this.#keyParts ??= keyedTableOf(this.schema).keyParts ?? []);
  }

  get splitGroups(): SplitGroups {
    return (this.#splitGroups ??= splitGroupsOf(this.configured));
  }

  /** Returns a version that differs in these fields. */
  with(changes: Partial<TableVersionFields>): TableVersion {
    const { describedTso, schema, settings, families, enabled, droppedTso, regions } = this;
    const fields = { describedTso, schema, settings, families, enabled, droppedTso, regions };
    return new TableVersion({ ...fields, configured: this.configured, ...changes });
  }

  /** Returns the family's index, or -1 if the table has no such family. */
  knownFamilyIndex(name: string): number {
    return this.#indexByName.get(name) ?? -1;
  }

  /** Returns the family's index. Throws NoSuchColumnFamilyException. */
  familyIndex(name: string): number {
    const index = this.#indexByName.get(name);
    if (index !== undefined) return index;
    const names = listFamilies(this.families.map((family) => family.settings.name));
    throw new NoSuchColumnFamilyException(
      `Column family ${name} does not exist in table ${this.schema.name}; it has ${names}`,
    );
  }

  /** Resolves a column's text or pair. Throws NoSuchColumnFamilyException. */
  column(column: Column): ResolvedColumn {
    if (typeof column !== 'string') return this.#resolve(column);
    const known = this.#columns.get(column);
    if (known !== undefined) return known;
    const resolved = this.#resolve(column);
    if (this.#columns.size >= COLUMN_CACHE_MAX) this.#columns.clear();
    this.#columns.set(column, resolved);
    return resolved;
  }

  #resolve(column: Column): ResolvedColumn {
    const { family, qualifier } = splitColumn(column);
    const familyIndex = this.familyIndex(family);
    const familyBytes = this.families[familyIndex]!.settings.nameBytes;
    return { familyIndex, familyBytes, qualifier };
  }

  regionOf(row: Uint8Array): Region {
    const regions = this.regions;
    return regions.length === 1 ? regions[0]! : regions[regionIndexOf(regions, row)]!;
  }
}
