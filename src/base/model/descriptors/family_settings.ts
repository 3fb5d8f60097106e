/** Parses a descriptor's attributes into the engine's settings, with HBase's defaults filled in. */
import { completenessOf, horizonOf, indexStateOf } from '../saved_types/indexes/definition.ts';
import { FAMILY_ATTRIBUTES, TABLE_ATTRIBUTES, findAttribute } from './attributes.ts';
import { BLOCK_SIZE_MAX, PREFIX_LENGTH } from './sanity.ts';
import {
  TTL_FOREVER,
  type FamilySchema,
  type FamilySettings,
  type KeepDeletedCells,
  type TableSchema,
  type TableSettings,
} from './schema.ts';

/** Settings of a family whose descriptor went through `checkTable`. */
export function familySettings(schema: FamilySchema): FamilySettings {
  const text = (name: string): string =>
    schema.attributes[name] ?? findAttribute(FAMILY_ATTRIBUTES, name)?.default ?? '';
  const word = (name: string): string => text(name).toUpperCase();
  const isTrue = (name: string): boolean => word(name) === 'TRUE';
  const prefixLength = schema.configuration[PREFIX_LENGTH] ?? schema.attributes[PREFIX_LENGTH];
  return {
    name: schema.name,
    nameBytes: Buffer.from(schema.name, 'latin1'),
    // A raw "0" passes HBase's server; it cannot mean that nothing is kept.
    versions: Math.max(1, Number(text('VERSIONS'))),
    minVersions: Number(text('MIN_VERSIONS')),
    ttlSeconds: Math.min(TTL_FOREVER, Number(text('TTL'))),
    expiredBeforeMs: horizonOf(schema),
    keepDeletedCells: word('KEEP_DELETED_CELLS') as KeepDeletedCells,
    newVersionBehavior: isTrue('NEW_VERSION_BEHAVIOR'),
    index: indexStateOf(schema) ?? undefined,
    isCompleteIndex: completenessOf(schema),
    blockSizeBytes: blockSize(Number(text('BLOCKSIZE'))),
    compression: word('COMPRESSION'),
    dataBlockEncoding: word('DATA_BLOCK_ENCODING'),
    hasHBaseLayout: word('FILE_LAYOUT') === 'HBASE',
    bloomFilter: word('BLOOMFILTER') as FamilySettings['bloomFilter'],
    bloomPrefixLength: prefixLength === undefined ? 0 : Number(prefixLength),
    inMemory: isTrue('IN_MEMORY'),
    blockCache: isTrue('BLOCKCACHE'),
    durability: word('DURABILITY'),
    storeFileSync: text('STORE_FILE_SYNC') === '' ? null : isTrue('STORE_FILE_SYNC'),
  };
}

/** Without sanity checks anything may be asked for; files have to be written and read all the same. */
const blockSize = (asked: number): number =>
  Number.isSafeInteger(asked) ? Math.min(Math.max(asked, 1), BLOCK_SIZE_MAX) : BLOCK_SIZE_MAX;

/** Settings of a table whose descriptor went through `checkTable`. */
export function tableSettings(schema: TableSchema): TableSettings {
  const text = (name: string): string =>
    schema.attributes[name] ?? findAttribute(TABLE_ATTRIBUTES, name)?.default ?? '';
  return {
    name: schema.name,
    durability: text('DURABILITY').toUpperCase(),
    storeFileSync: text('STORE_FILE_SYNC').toUpperCase() === 'TRUE',
    readOnly: text('READONLY').toUpperCase() === 'TRUE',
    changeBefore: text('CHANGE_BEFORE').toUpperCase() === 'TRUE',
    compactionEnabled: text('COMPACTION_ENABLED').toUpperCase() === 'TRUE',
    maxFileSizeBytes: Number(text('MAX_FILESIZE')),
    maxCellSizeBytes: maxCellSize(schema),
    maxRowSizeBytes: maxRowSize(schema),
    memstoreFlushSizeBytes: Number(text('MEMSTORE_FLUSHSIZE')),
  };
}

/** HBase: HRegion.HBASE_MAX_CELL_SIZE_KEY. */
const MAX_CELL_SIZE = 'hbase.server.keyvalue.maxsize';
const MAX_CELL_SIZE_DEFAULT = 10_485_760;
/** With a full block before it, it stays below the 256 MiB that readers of store files take. */
const CELL_SIZE_LARGEST: number = 192 * 1024 * 1024;

function maxCellSize({ attributes, configuration }: TableSchema): number {
  const text = attributes[MAX_CELL_SIZE] ?? configuration[MAX_CELL_SIZE];
  const size = text === undefined ? MAX_CELL_SIZE_DEFAULT : Number(text);
  if (!Number.isInteger(size)) return MAX_CELL_SIZE_DEFAULT;
  return size <= 0 ? CELL_SIZE_LARGEST : Math.min(size, CELL_SIZE_LARGEST);
}

/** HBase: HConstants.TABLE_MAX_ROWSIZE_KEY. */
const MAX_ROW_SIZE = 'hbase.table.max.rowsize';

function maxRowSize({ attributes, configuration }: TableSchema): number {
  const size = Number(attributes[MAX_ROW_SIZE] ?? configuration[MAX_ROW_SIZE]);
  return Number.isSafeInteger(size) && size > 0 ? size : Infinity;
}
