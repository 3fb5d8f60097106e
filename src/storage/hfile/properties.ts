/** The file info that the engine acts on, decoded. */
import { TYPE_DELETE_COLUMN, TYPE_DELETE_FAMILY, u32, u64 } from '../../base/cell/index.ts';
import type { BloomType } from './bloom.ts';
import { decodeColumnSet } from './column_set.ts';
import { check, UnsupportedFault } from '../../base/codec/index.ts';
import type { FileInfo } from './metadata.ts';

/** Keys of the file info. On disk. */
export const INFO_LAST_KEY = 'hfile.LASTKEY';
export const INFO_AVG_KEY_LEN = 'hfile.AVG_KEY_LEN';
export const INFO_AVG_VALUE_LEN = 'hfile.AVG_VALUE_LEN';
export const INFO_CREATE_TIME_TS = 'hfile.CREATE_TIME_TS';
export const INFO_MAX_TAGS_LEN = 'hfile.MAX_TAGS_LEN';
export const INFO_TAGS_COMPRESSED = 'hfile.TAGS_COMPRESSED';
export const INFO_KEY_OF_BIGGEST_CELL = 'hfile.KEY_OF_BIGGEST_CELL';
export const INFO_LEN_OF_BIGGEST_CELL = 'hfile.LEN_OF_BIGGEST_CELL';
export const INFO_KEY_VALUE_VERSION = 'KEY_VALUE_VERSION';
export const INFO_MAX_MEMSTORE_TS = 'MAX_MEMSTORE_TS_KEY';
export const INFO_ENCODING = 'DATA_BLOCK_ENCODING';
export const INFO_BLOOM_TYPE = 'BLOOM_FILTER_TYPE';
export const INFO_BLOOM_PARAM = 'BLOOM_FILTER_PARAM';
export const INFO_LAST_BLOOM_KEY = 'LAST_BLOOM_KEY';
export const INFO_DELETE_FAMILY_COUNT = 'DELETE_FAMILY_COUNT';
export const INFO_TIMERANGE = 'TIMERANGE';
export const INFO_EARLIEST_PUT_TS = 'EARLIEST_PUT_TS';
export const INFO_MAX_SEQ_ID = 'MAX_SEQ_ID_KEY';
export const INFO_MAJOR_COMPACTION = 'MAJOR_COMPACTION_KEY';
export const INFO_COMPACTION_EVENT = 'COMPACTION_EVENT_KEY';
export const INFO_HISTORICAL = 'HISTORICAL';
export const INFO_BULKLOAD_TIMESTAMP = 'BULKLOAD_TIMESTAMP';
/** Our own, and optional (column_set.ts). HBase passes over keys that it does not know. */
export const INFO_QUALIFIERS = 'CELLAR_QUALIFIERS';
/** Our own, and optional too: the file has no delete marker of any type. */
export const INFO_ONLY_PUTS = 'CELLAR_ONLY_PUTS';

/** KEY_VALUE_VERSION of a file whose cells carry write numbers. */
export const KEY_VALUE_VERSION_WITH_WRITE_NUMBERS = 1;

export interface HFileProperties {
  /** Flat key of the last cell; null in an empty file. */
  readonly lastKey: Uint8Array | null;
  readonly createdMs: bigint | null;
  readonly hasTags: boolean;
  readonly hasCompressedTags: boolean;
  /** Cells carry a vlong after them. */
  readonly hasWriteNumbers: boolean;
  /** The greatest of them; 0 if the file has none. */
  readonly writeNumberMax: bigint;
  readonly encoding: string;
  readonly bloomType: BloomType;
  readonly bloomPrefixLength: number;
  /** Null: not stated. */
  readonly deleteFamilyCount: bigint | null;
  /**
   * First and last timestamp, both inclusive; null if not stated. A file with DeleteColumn or DeleteFamily markers begins at 0.
   */
  readonly timeRange: { readonly min: bigint; readonly max: bigint } | null;
  readonly earliestPutMs: bigint | null;
  readonly maxSequenceId: bigint | null;
  /** False: not stated. */
  readonly hasOnlyPuts: boolean;
  readonly isMajorCompacted: boolean;
  /** No put has another qualifier than these, which are in byte order. Null: not stated. */
  readonly qualifiers: readonly Uint8Array[] | null;
}

/** Whether a marker of this type reaches down to timestamp 0 (HBase: PrivateCellUtil#isDeleteColumnOrFamily). */
export function reachesToZero(type: number): boolean {
  return type === TYPE_DELETE_COLUMN || type === TYPE_DELETE_FAMILY;
}

/** Throws FormatFault for a value of a wrong length, and UnsupportedFault. */
export function readProperties(info: FileInfo): HFileProperties {
  const version = info.get(INFO_KEY_VALUE_VERSION);
  const hasWriteNumbers =
    version !== undefined && u32(sized(version, 4), 0) === KEY_VALUE_VERSION_WITH_WRITE_NUMBERS;
  const encoding = text(info, INFO_ENCODING) ?? 'NONE';
  if (encoding === 'PREFIX_TREE') throw new UnsupportedFault(`block encoding ${encoding}`);
  const qualifiers = info.get(INFO_QUALIFIERS);
  return {
    lastKey: info.get(INFO_LAST_KEY) ?? null,
    createdMs: long(info, INFO_CREATE_TIME_TS),
    hasTags: info.has(INFO_MAX_TAGS_LEN),
    hasWriteNumbers,
    writeNumberMax: (hasWriteNumbers ? long(info, INFO_MAX_MEMSTORE_TS) : null) ?? 0n,
    hasCompressedTags: isTrue(info.get(INFO_TAGS_COMPRESSED)),
    encoding,
    bloomType: bloomTypeOf(text(info, INFO_BLOOM_TYPE)),
    bloomPrefixLength: int(info, INFO_BLOOM_PARAM) ?? 0,
    deleteFamilyCount: long(info, INFO_DELETE_FAMILY_COUNT),
    timeRange: timeRangeOf(info.get(INFO_TIMERANGE)),
    hasOnlyPuts: isTrue(info.get(INFO_ONLY_PUTS)),
    earliestPutMs: long(info, INFO_EARLIEST_PUT_TS),
    maxSequenceId: long(info, INFO_MAX_SEQ_ID),
    isMajorCompacted: isTrue(info.get(INFO_MAJOR_COMPACTION)),
    qualifiers: qualifiers === undefined ? null : decodeColumnSet(qualifiers),
  };
}

function sized(value: Uint8Array, length: number): Uint8Array {
  check(value.length === length, 'a value of the file info has a wrong length');
  return value;
}

function long(info: FileInfo, key: string): bigint | null {
  const value = info.get(key);
  return value === undefined ? null : BigInt.asIntN(64, u64(sized(value, 8), 0));
}

function int(info: FileInfo, key: string): number | null {
  const value = info.get(key);
  return value === undefined ? null : u32(sized(value, 4), 0) | 0;
}

function text(info: FileInfo, key: string): string | null {
  const value = info.get(key);
  return value === undefined ? null : Buffer.from(value).toString('latin1');
}

function isTrue(value: Uint8Array | undefined): boolean {
  return value !== undefined && value.length === 1 && value[0] !== 0;
}

function bloomTypeOf(name: string | null): BloomType {
  switch (name) {
    case 'ROW':
    case 'ROWCOL':
    case 'ROWPREFIX_FIXED_LENGTH':
      return name;
    case null:
    case 'NONE':
      return 'NONE';
    default:
      check(false, 'the Bloom filter has an unknown type');
      return 'NONE';
  }
}

/** Returns null for a value that is not two longs, such as a TimeRangeTracker in protobuf. */
function timeRangeOf(value: Uint8Array | undefined): HFileProperties['timeRange'] {
  if (value === undefined || value.length !== 16) return null;
  return {
    min: BigInt.asIntN(64, u64(value, 0)),
    max: BigInt.asIntN(64, u64(value, 8)),
  };
}
