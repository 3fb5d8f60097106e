/**
 * What the manifest holds: keyed collections of typed records. Times are Unix milliseconds, TSOs and write numbers
 * `bigint`. A record is never changed, only replaced; whoever gets one must not change it, nor its bytes.
 *
 * To add a collection: its record type here, one line in `Collections`, one in `COLLECTIONS` with a new code.
 * To add a field: at the end of its struct, with `added(field, value for older records)`.
 * An older program refuses records that it does not know with NewerVersionException.
 */
import {
  INDEX_VERSION_MAX,
  hasEntries,
  indexVersionOf,
  withCompleteness,
  withUnbuiltIndexes,
} from '../../base/model/index.ts';
import type { FamilySchema, TableSchema } from '../../base/model/index.ts';
import {
  added,
  bytes,
  count,
  dictionary,
  type Field,
  flag,
  list,
  nullable,
  oneOf,
  struct,
  text,
  u64,
  UnknownFields,
} from './field.ts';

export type Key = string | number | bigint;

/** The one key of a collection with a single record. */
export const ONLY = 'only';

/** The store itself. Written by the manifest alone. */
export interface StoreRecord {
  /** 32 hex digits; also in the header of each manifest file and log segment. */
  readonly storeId: string;
  /** Names this server to its clients: a transaction is pinned to it. */
  readonly serverId: string;
  readonly createdMs: number;
  /** The next ids that `Manifest#takeId` allocates. */
  readonly nextTableId: number;
  readonly nextFamilyId: number;
  readonly nextRegionId: number;
  readonly nextFileId: number;
}

export interface NamespaceRecord {
  readonly name: string;
  readonly configuration: Readonly<Record<string, string>>;
  readonly createdTso: bigint;
}

/** The descriptor that holds from `tso` on. */
export interface SchemaVersion {
  readonly tso: bigint;
  readonly schema: TableSchema;
  /** A family that was dropped and added again has another id. */
  readonly familyIds: Readonly<Record<string, number>>;
}

export interface TableRecord {
  readonly id: number;
  /** As users write it: without namespace `default`. */
  readonly name: string;
  readonly enabled: boolean;
  readonly createdTso: bigint;
  /** Null unless the table was dropped. Reads as of an earlier TSO still find it. */
  readonly droppedTso: bigint | null;
  /** In order of their TSO; the last one holds now. */
  readonly schemas: readonly SchemaVersion[];
}

export type RegionState = 'open' | 'splitting' | 'split' | 'merging' | 'merged' | 'offline';

/** A region's files are the file records with its id. */
export interface RegionRecord {
  readonly id: number;
  readonly tableId: number;
  /** 32 hex digits, also its folder's name (`encodedRegionName`). */
  readonly encodedName: string;
  /** The last part of the region's name. */
  readonly regionIdMs: number;
  /** Empty: from the first row. */
  readonly startKey: Uint8Array;
  /** Exclusive; empty: to the last row. */
  readonly endKey: Uint8Array;
  readonly createdTso: bigint;
  /** The region that was split, or those that were merged, into this one. */
  readonly parents: readonly number[];
  readonly state: RegionState;
  readonly removedTso: bigint | null;
}

type FileKind = 'store' | 'history' | 'staged' | 'reference';

/** Overrides a file's write numbers and LATEST timestamps (bulk load, staged transactions). */
export interface FileStamp {
  readonly writeNumber: bigint;
  /** For cells that asked for LATEST; null when all have explicit timestamps. */
  readonly timestamp: bigint | null;
}

/**
 * The row range of a physical file that a record covers. After a split, each daughter references
 * half of each parent file (HBase: Reference). After a merge of such regions, the range may lie in
 * the middle of the file.
 */
export interface FileReference {
  /** The file record that this one came from; it may be gone. */
  readonly fileId: number;
  readonly fromRow: Uint8Array;
  /** Exclusive; empty: no end. */
  readonly toRow: Uint8Array;
}

export interface FileRecord {
  readonly id: number;
  readonly tableId: number;
  /** Null for a staged file, which belongs to its table. */
  readonly regionId: number | null;
  readonly familyId: number;
  /**
   * Relative to the data folder. Records may share a file, which is deleted with the last of them.
   */
  readonly path: string;
  readonly kind: FileKind;
  readonly sizeBytes: number;
  readonly cellCount: number;
  /** Null when the file is empty. */
  readonly firstRow: Uint8Array | null;
  readonly lastRow: Uint8Array | null;
  readonly minTimestamp: bigint;
  readonly maxTimestamp: bigint;
  readonly minWriteNumber: bigint;
  readonly maxWriteNumber: bigint;
  /**
   * All of the store's flushed commits up to this TSO are in this file or older ones. Null for
   * loaded files.
   */
  readonly maxFlushedTso: bigint | null;
  /** For a history file, the TSO of the version edit that dropped its cells from the live files. */
  readonly dropTso: bigint | null;
  readonly stamp: FileStamp | null;
  /** Null: the whole file, or, with flag `part`, its rows within the region's borders. */
  readonly reference: FileReference | null;
  readonly level: number;
  /**
   * Any of `major`, `bulk`, `tags`, `unsynced` and `part`. With `part`, the record covers only the
   * rows within its region's key range; the file's other rows belong to other regions.
   */
  readonly flags: readonly string[];
  /** Reads at or above this TSO, and below `removedTso`, see the file. */
  readonly addedTso: bigint;
  /** Null while the file is live. */
  readonly removedTso: bigint | null;
}

/** Cells of this store at or below `tso` are in its files: replay skips them. */
interface FlushedRecord {
  readonly regionId: number;
  readonly familyId: number;
  readonly tso: bigint;
}

/** The durable state of the timestamp oracle. */
export interface OracleRecord {
  /** Version of the record: 1. */
  readonly v: number;
  /** TSOs for external use have physical times below this; 0 if no window was ever reserved. */
  readonly windowEndMs: number;
  readonly committedTso: bigint;
  /** TSOs may have left the process since the last calibration. */
  readonly external: boolean;
  /** The exact cursor of a clean close; null while open and after a crash. */
  readonly cleanCursor: bigint | null;
  /** A repair reset the cursor, so external TSOs issued before it may exceed those issued since. */
  readonly stampsMayBeLost: boolean;
}

/** A region of a table as a snapshot keeps it. Its files are the file records with its id. */
export interface SnapshotRegion {
  /** Private to the snapshot: no region record has this id. */
  readonly id: number;
  readonly startKey: Uint8Array;
  readonly endKey: Uint8Array;
}

/** What a snapshot keeps of one table beside its descriptor. */
export interface SnapshotTable {
  /** The table id in its file records, which is private to the snapshot. */
  readonly id: number;
  /** The ids of its families in its file records. */
  readonly familyIds: Readonly<Record<string, number>>;
  /** In order of their start keys. */
  readonly regions: readonly SnapshotRegion[];
}

export interface SnapshotRecord {
  readonly name: string;
  readonly tso: bigint;
  readonly createdMs: number;
  /** `pin`: a named read point; `table`: HBase's snapshot of one table. */
  readonly kind: 'pin' | 'table';
  readonly owner: string;
  /** End of its lease; null for none. */
  readonly expiresMs: number | null;
  readonly tableIds: readonly number[];
  /** The ids of a table snapshot's own file records. Tables may share the physical files. */
  readonly fileIds: readonly number[];
  /** The table descriptors at `tso`, in the order of `tableIds`. */
  readonly schemas: readonly TableSchema[];
  /** In the order of `tableIds`; empty for a pin. */
  readonly tables: readonly SnapshotTable[];
}

type TransactionState = 'OPEN' | 'PREPARED' | 'COMMITTED' | 'ABORTED';

/** The state of a transaction at a checkpoint. The decision record in the WAL is authoritative. */
export interface TransactionRecord {
  readonly id: bigint;
  readonly namespace: string;
  readonly label: string;
  readonly state: TransactionState;
  /** Why it was aborted. */
  readonly reason: string | null;
  readonly tso: bigint | null;
  readonly digest: string | null;
  readonly createdMs: number;
  readonly deadlineMs: number | null;
  readonly fileIds: readonly number[];
  /** Opaque to the manifest. */
  readonly detail: Uint8Array;
}

export interface BackupRecord {
  readonly id: string;
  readonly kind: 'full' | 'incremental';
  readonly parentId: string | null;
  readonly location: string;
  readonly fromTso: bigint;
  readonly toTso: bigint;
  readonly createdMs: number;
  readonly tableIds: readonly number[];
  readonly state: 'running' | 'complete' | 'failed';
  readonly detail: Uint8Array;
}

/** Keeps the history at and above a TSO readable, and the log from it on if `log`. */
interface HoldRecord {
  readonly id: string;
  readonly owner: string;
  readonly tso: bigint;
  readonly createdMs: number;
  readonly expiresMs: number | null;
  readonly log: boolean;
}

/** A table or family id whose log records replay and backup skip. */
interface DroppedIdRecord {
  readonly kind: 'table' | 'family';
  readonly id: number;
  readonly tso: bigint;
}

/**
 * The nonces of the commits after the previous record, up to `asOfTso`. They are needed for 30
 * minutes, which may outlast their WAL segments.
 */
export interface NoncesRecord {
  readonly asOfTso: bigint;
  readonly body: Uint8Array;
}

interface SettingRecord {
  readonly name: string;
  readonly value: string;
}

interface Entry<K extends Key, R> {
  readonly key: K;
  readonly record: R;
}

/** Key and record of each collection. */
interface Collections {
  readonly store: Entry<string, StoreRecord>;
  readonly namespace: Entry<string, NamespaceRecord>;
  readonly table: Entry<number, TableRecord>;
  readonly region: Entry<number, RegionRecord>;
  readonly file: Entry<number, FileRecord>;
  readonly flushed: Entry<string, FlushedRecord>;
  readonly oracle: Entry<string, OracleRecord>;
  readonly snapshot: Entry<string, SnapshotRecord>;
  readonly transaction: Entry<bigint, TransactionRecord>;
  readonly backup: Entry<string, BackupRecord>;
  readonly hold: Entry<string, HoldRecord>;
  readonly droppedId: Entry<string, DroppedIdRecord>;
  readonly nonces: Entry<bigint, NoncesRecord>;
  readonly setting: Entry<string, SettingRecord>;
}

export type CollectionName = keyof Collections;
export type KeyOf<C extends CollectionName> = Collections[C]['key'];
export type RecordOf<C extends CollectionName> = Collections[C]['record'];

/** The encoding and the keys of a collection. */
export interface CollectionType<K extends Key, R> {
  /** On disk: a code is never changed or reused. */
  readonly code: number;
  readonly field: Field<R>;
  readonly keyField: Field<K>;
  keyOf(record: R): K;
  /** Returns the record's secondary index key (`ManifestState#group`), or null for none. */
  groupOf?(record: R): number | null;
}

/** Key of `flushed`. */
export function flushedKey(regionId: number, familyId: number): string {
  return `${regionId}/${familyId}`;
}

/** Key of `droppedId`. */
export function droppedIdKey(kind: 'table' | 'family', id: number): string {
  return `${kind}/${id}`;
}

const texts = dictionary(text);

const familySchema = struct<FamilySchema>({
  name: text,
  attributes: texts,
  configuration: texts,
});

const schemaFields = {
  name: text,
  attributes: texts,
  configuration: texts,
  families: list(familySchema),
};
const plainSchema = struct<TableSchema>(schemaFields);
const indexedSchema = struct<TableSchema & { indexVersion: number }>({
  ...schemaFields,
  indexVersion: added(count, 0),
});

/**
 * A descriptor with entries has a further field, so releases up to 0.4.0, which would not maintain
 * them, refuse the store. If one of them has written it, as after a restore, its indexes are unbuilt.
 */
const tableSchema: Field<TableSchema> = {
  pack: (schema) =>
    hasEntries(schema)
      ? indexedSchema.pack({ ...schema, indexVersion: indexVersionOf(schema) })
      : plainSchema.pack(schema),
  unpack(raw) {
    const { indexVersion, ...stored } = indexedSchema.unpack(raw);
    if (indexVersion > INDEX_VERSION_MAX)
      throw new UnknownFields(`indexes of version ${indexVersion}`);
    // An earlier release that has restored a complete index has not kept it so.
    const schema = indexVersion < 3 ? withCompleteness(stored, () => undefined) : stored;
    return indexVersion === indexVersionOf(schema) ? schema : withUnbuiltIndexes(schema);
  },
};

const file = struct<FileRecord>({
  id: count,
  tableId: count,
  regionId: nullable(count),
  familyId: count,
  path: text,
  kind: oneOf('store', 'history', 'staged', 'reference'),
  sizeBytes: count,
  cellCount: count,
  firstRow: nullable(bytes),
  lastRow: nullable(bytes),
  minTimestamp: u64,
  maxTimestamp: u64,
  minWriteNumber: u64,
  maxWriteNumber: u64,
  maxFlushedTso: nullable(u64),
  dropTso: nullable(u64),
  stamp: nullable(struct<FileStamp>({ writeNumber: u64, timestamp: nullable(u64) })),
  reference: nullable(struct<FileReference>({ fileId: count, fromRow: bytes, toRow: bytes })),
  level: count,
  flags: list(text),
  addedTso: u64,
  removedTso: nullable(u64),
});

/** Every collection's format. */
export const COLLECTIONS: {
  readonly [C in CollectionName]: CollectionType<KeyOf<C>, RecordOf<C>>;
} = {
  store: {
    code: 1,
    keyField: text,
    keyOf: () => ONLY,
    field: struct<StoreRecord>({
      storeId: text,
      serverId: text,
      createdMs: count,
      nextTableId: count,
      nextFamilyId: count,
      nextRegionId: count,
      nextFileId: count,
    }),
  },
  namespace: {
    code: 2,
    keyField: text,
    keyOf: (record) => record.name,
    field: struct<NamespaceRecord>({ name: text, configuration: texts, createdTso: u64 }),
  },
  table: {
    code: 3,
    keyField: count,
    keyOf: (record) => record.id,
    field: struct<TableRecord>({
      id: count,
      name: text,
      enabled: flag,
      createdTso: u64,
      droppedTso: nullable(u64),
      schemas: list(
        struct<SchemaVersion>({ tso: u64, schema: tableSchema, familyIds: dictionary(count) }),
      ),
    }),
  },
  region: {
    code: 4,
    keyField: count,
    keyOf: (record) => record.id,
    groupOf: (record) => record.tableId,
    field: struct<RegionRecord>({
      id: count,
      tableId: count,
      encodedName: text,
      regionIdMs: count,
      startKey: bytes,
      endKey: bytes,
      createdTso: u64,
      parents: list(count),
      state: oneOf('open', 'splitting', 'split', 'merging', 'merged', 'offline'),
      removedTso: nullable(u64),
    }),
  },
  file: {
    code: 5,
    keyField: count,
    keyOf: (record) => record.id,
    groupOf: (record) => record.regionId,
    field: file,
  },
  flushed: {
    code: 6,
    keyField: text,
    keyOf: (record) => flushedKey(record.regionId, record.familyId),
    groupOf: (record) => record.regionId,
    field: struct<FlushedRecord>({ regionId: count, familyId: count, tso: u64 }),
  },
  oracle: {
    code: 7,
    keyField: text,
    keyOf: () => ONLY,
    field: struct<OracleRecord>({
      v: count,
      windowEndMs: count,
      committedTso: u64,
      external: flag,
      cleanCursor: nullable(u64),
      stampsMayBeLost: flag,
    }),
  },
  snapshot: {
    code: 8,
    keyField: text,
    keyOf: (record) => record.name,
    field: struct<SnapshotRecord>({
      name: text,
      tso: u64,
      createdMs: count,
      kind: oneOf('pin', 'table'),
      owner: text,
      expiresMs: nullable(count),
      tableIds: list(count),
      fileIds: list(count),
      schemas: list(tableSchema),
      tables: added(
        list(
          struct<SnapshotTable>({
            id: count,
            familyIds: dictionary(count),
            regions: list(struct<SnapshotRegion>({ id: count, startKey: bytes, endKey: bytes })),
          }),
        ),
        [],
      ),
    }),
  },
  transaction: {
    code: 9,
    keyField: u64,
    keyOf: (record) => record.id,
    field: struct<TransactionRecord>({
      id: u64,
      namespace: text,
      label: text,
      state: oneOf('OPEN', 'PREPARED', 'COMMITTED', 'ABORTED'),
      reason: nullable(text),
      tso: nullable(u64),
      digest: nullable(text),
      createdMs: count,
      deadlineMs: nullable(count),
      fileIds: list(count),
      detail: bytes,
    }),
  },
  backup: {
    code: 10,
    keyField: text,
    keyOf: (record) => record.id,
    field: struct<BackupRecord>({
      id: text,
      kind: oneOf('full', 'incremental'),
      parentId: nullable(text),
      location: text,
      fromTso: u64,
      toTso: u64,
      createdMs: count,
      tableIds: list(count),
      state: oneOf('running', 'complete', 'failed'),
      detail: bytes,
    }),
  },
  hold: {
    code: 11,
    keyField: text,
    keyOf: (record) => record.id,
    field: struct<HoldRecord>({
      id: text,
      owner: text,
      tso: u64,
      createdMs: count,
      expiresMs: nullable(count),
      log: flag,
    }),
  },
  droppedId: {
    code: 12,
    keyField: text,
    keyOf: (record) => droppedIdKey(record.kind, record.id),
    field: struct<DroppedIdRecord>({ kind: oneOf('table', 'family'), id: count, tso: u64 }),
  },
  nonces: {
    code: 13,
    keyField: u64,
    keyOf: (record) => record.asOfTso,
    field: struct<NoncesRecord>({ asOfTso: u64, body: bytes }),
  },
  setting: {
    code: 14,
    keyField: text,
    keyOf: (record) => record.name,
    field: struct<SettingRecord>({ name: text, value: text }),
  },
};
