/**
 * Table and family descriptors. Attributes keep HBase's names and text values, so that a descriptor
 * is returned as it was given.
 */
import type { IndexState } from '../saved_types/indexes/definition.ts';

/** The stored description of a column family. Attributes have HBase's names and text values. */
export interface FamilySchema {
  /** 1 … 127 bytes of printable ASCII without ':'. */
  readonly name: string;
  /** HBase's column-family attributes by upper-case name, e.g. VERSIONS: "3". Only those that were set. */
  readonly attributes: Readonly<Record<string, string>>;
  /** CONFIGURATION entries, e.g. hbase.hstore.blockingStoreFiles. */
  readonly configuration: Readonly<Record<string, string>>;
}

/** The stored description of a table and its families. */
export interface TableSchema {
  /** `namespace:qualifier`, or the qualifier alone in namespace `default`. */
  readonly name: string;
  /** HBase's table attributes by name, such as `DURABILITY`. */
  readonly attributes: Readonly<Record<string, string>>;
  /** The table's CONFIGURATION entries. */
  readonly configuration: Readonly<Record<string, string>>;
  /** In byte order of their names. */
  readonly families: readonly FamilySchema[];
}

/** A family to create or change: `{ name: 'info', VERSIONS: 3, TTL: 86400, CONFIGURATION: {…} }`. */
export interface FamilySpec {
  /** The family's name, which is printable ASCII without a colon. */
  readonly name: string;
  /**
   * An attribute of the family under its name in HBase's shell, such as `VERSIONS` or `TTL`, which
   * is in seconds.
   */
  readonly [attribute: string]: unknown;
}

/** A table to create or change. Attributes as in HBase's shell: SPLITS, NUMREGIONS, SPLITALGO, DURABILITY, … */
export interface TableSpec {
  /**
   * The table's name, as `namespace:qualifier`, or the qualifier alone in the namespace `default`.
   */
  readonly name: string;
  /**
   * The column families to create or change. A bare name creates a family with the default
   * attributes.
   */
  readonly families?: readonly (FamilySpec | string)[];
  /**
   * An attribute of the table under its name in HBase's shell, such as `SPLITS` or `DURABILITY`.
   */
  readonly [attribute: string]: unknown;
}

/** A table's schema and state, as {@link Admin.describeTable} returns them. */
export interface TableDescription extends TableSchema {
  readonly enabled: boolean;
  /** Start keys of the regions, in order; the first is empty. */
  readonly splits: readonly Uint8Array[];
}

/** The values of a family's attribute KEEP_DELETED_CELLS, as in HBase. */
export type KeepDeletedCells = 'FALSE' | 'TRUE' | 'TTL';

/** TTL of a family that never expires (HBase: HConstants.FOREVER), in seconds. */
export const TTL_FOREVER = 0x7fffffff;

/** A family's attributes as the engine acts on them, with HBase's defaults filled in. */
export interface FamilySettings {
  readonly name: string;
  readonly nameBytes: Uint8Array;
  readonly versions: number;
  readonly minVersions: number;
  /** Seconds; TTL_FOREVER for none. */
  readonly ttlSeconds: number;
  /** Cells with an earlier timestamp have expired under a shorter TTL. Only in indexed tables. */
  readonly expiredBeforeMs?: number | undefined;
  readonly keepDeletedCells: KeepDeletedCells;
  /** Only a major compaction may drop a delete marker that hides anything. Set in declared tables. */
  readonly keepsMarkers?: boolean;
  readonly newVersionBehavior: boolean;
  /** The state of the index whose entries it holds. */
  readonly index?: IndexState | undefined;
  /** That index has several fields, and is complete. */
  readonly isCompleteIndex?: boolean | undefined;
  readonly blockSizeBytes: number;
  readonly compression: string;
  readonly dataBlockEncoding: string;
  /** Files have exactly the encoding and block size that are set (FILE_LAYOUT). */
  readonly hasHBaseLayout: boolean;
  readonly bloomFilter: 'NONE' | 'ROW' | 'ROWCOL' | 'ROWPREFIX_FIXED_LENGTH';
  readonly bloomPrefixLength: number;
  readonly inMemory: boolean;
  readonly blockCache: boolean;
  /** A family may override its table's durability (Cellar's own attribute DURABILITY on a family). */
  readonly durability: string;
  /** Whether flushes sync their files before these count; null: as the table says. */
  readonly storeFileSync: boolean | null;
}

export interface TableSettings {
  readonly name: string;
  readonly durability: string;
  readonly storeFileSync: boolean;
  readonly readOnly: boolean;
  /** The log keeps old values (Cellar's own attribute CHANGE_BEFORE). */
  readonly changeBefore: boolean;
  readonly compactionEnabled: boolean;
  readonly maxFileSizeBytes: number;
  /** Of one cell; Infinity for no limit. */
  readonly maxCellSizeBytes: number;
  /** Of a result of a get or scan, counted as HBase counts cells; Infinity: only the limit of all tables holds. */
  readonly maxRowSizeBytes: number;
  readonly memstoreFlushSizeBytes: number;
}
