/**
 * One block of an index in memory (HBase: HFileBlockIndex). Integers big-endian.
 *
 *     root      entries { u64 offset · u32 size on disk · vint key length · key }, their count known from elsewhere
 *     non-root  u32 count n · (n+1) × u32 relative offset · entries { u64 offset · u32 size on disk · key }
 *
 * A data index holds flat keys that lie after the last key of the block before and not after the first of the block;
 * HBase shortens them to keys that no cell has, with LATEST and type 255 and perhaps without family or qualifier.
 */
import {
  KEY_OVERHEAD,
  LATEST_HIGH,
  LATEST_LOW,
  TIMESTAMP_FROM_KEY_END,
  TIMESTAMP_SIZE,
  TYPE_MAXIMUM,
  putU16,
  u16,
  u32,
} from '../../base/cell/index.ts';
import type { SeekKey } from '../../base/cell/index.ts';
import { BLOCK_HEADER_SIZE, BLOCK_SIZE_MAX } from './block.ts';
import {
  compareShort,
  compareStart,
  compareVersion,
  putFirstVersion,
  sharedLength,
  stampTimestamp,
} from './data_block.ts';
import type { FileStamp } from './data_block.ts';
import { check, ByteReader } from '../../base/codec/index.ts';

/** Where the blocks of an index lie. */
interface BlockExtents {
  readonly count: number;
  /** Offsets in the file; exact, below 2^53. */
  readonly offsets: Float64Array | Uint32Array;
  readonly sizes: Uint32Array;
}

/** Entries of any index: where blocks are and the keys that lead to them. */
export interface IndexEntries extends BlockExtents {
  /** All keys; key i is keys[keysAt[i] … keysAt[i] + keyLengths[i]). */
  readonly keys: Uint8Array;
  readonly keysAt: Uint32Array;
  readonly keyLengths: Uint32Array;
}

/** Smallest entry: offset, size, key length. */
const ROOT_ENTRY_MIN = 13;

/** Reads `count` root-style entries. The keys are a view of the reader's bytes. Throws FormatFault. */
export function readRootEntries(reader: ByteReader, count: number, fileSize: number): IndexEntries {
  check(
    count >= 0 && count <= (reader.end - reader.at) / ROOT_ENTRY_MIN,
    'an index has too many entries',
  );
  const entries = emptyEntries(count, reader.buf);
  for (let i = 0; i < count; i++) {
    entries.offsets[i] = reader.int64();
    entries.sizes[i] = reader.u32();
    const length = reader.vint();
    entries.keyLengths[i] = length;
    entries.keysAt[i] = reader.skip(length);
    checkEntry(entries, i, fileSize);
  }
  return entries;
}

/** Reads a leaf or intermediate index block. The keys are a view of `data`. Throws FormatFault. */
export function readNonRootEntries(data: Uint8Array, fileSize: number): IndexEntries {
  const reader = new ByteReader(data);
  const count = reader.u32();
  check(
    count > 0 && count <= data.length / ROOT_ENTRY_MIN,
    'an index has a wrong count of entries',
  );
  const table = reader.skip(4 * (count + 1));
  const base = reader.at;
  const entries = emptyEntries(count, data);
  for (let i = 0; i < count; i++) {
    const at = u32(data, table + 4 * i);
    const end = u32(data, table + 4 * (i + 1));
    check(end >= at + 12 && base + end <= data.length, 'an index entry reaches past its block');
    reader.at = base + at;
    entries.offsets[i] = reader.int64();
    entries.sizes[i] = reader.u32();
    entries.keysAt[i] = reader.at;
    entries.keyLengths[i] = end - at - 12;
    checkEntry(entries, i, fileSize);
  }
  return entries;
}

function emptyEntries(count: number, keys: Uint8Array): IndexEntries {
  const buffer = new ArrayBuffer(20 * count);
  return {
    count,
    offsets: new Float64Array(buffer, 0, count),
    sizes: new Uint32Array(buffer, 8 * count, count),
    keys,
    keysAt: new Uint32Array(buffer, 12 * count, count),
    keyLengths: new Uint32Array(buffer, 16 * count, count),
  };
}

function checkEntry(entries: IndexEntries, i: number, fileSize: number): void {
  const offset = entries.offsets[i]!;
  const size = entries.sizes[i]!;
  check(
    offset >= 0 && size >= BLOCK_HEADER_SIZE && size <= BLOCK_SIZE_MAX && offset + size <= fileSize,
    'an index entry points outside of the file',
  );
}

const OBJECT_BYTES = 700;
/** The bytes of a truncated key besides its row: the row length and a family length of 0. */
const CUT_KEY_OVERHEAD = 3;

/**
 * A block of the data index. Every get needs one, so it is packed to about a third of the size of
 * its entries: the start that all rows share is kept once, and a key that only separates two rows
 * is cut before its constant timestamp and type.
 */
export class IndexChunk {
  readonly kind = 'index';
  /** Offset in the file. */
  readonly offset: number;
  readonly entries: BlockExtents;
  readonly sizeBytes: number;
  /** The `#skip` shared bytes, then the flat keys without them. Key i ends where key i + 1 begins. */
  readonly #keys: Uint8Array;
  readonly #keysAt: Uint32Array;
  /** Four bytes of each key's row after the shared ones, which decide most comparisons. */
  readonly #prefixes: Int32Array;
  readonly #skip: number;

  /**
   * Copies the entries. Checks that the keys are well formed and replaces LATEST in them by the stamp's timestamp,
   * as the cells have it; throws FormatFault.
   */
  constructor(offset: number, entries: IndexEntries, stamp: FileStamp | null) {
    const { keys, keysAt, keyLengths, count } = entries;
    checkExtents(entries, offset);
    let skip = count === 0 ? 0 : u16(keys, keysAt[0]!);
    let keyBytes = 0;
    for (let i = 0; i < count; i++) {
      const at = keysAt[i]!;
      checkKey(keys, at, keyLengths[i]!);
      const typeAt = at + keyLengths[i]! - 1;
      // A shortened key has to stay before its block's first cell, which may be of a later time than the stamp.
      if (stamp !== null && stamp.timestamp !== null && keys[typeAt] !== TYPE_MAXIMUM) {
        stampTimestamp(keys, typeAt - 8, stamp);
      }
      skip = sharedLength(keys, keysAt[0]! + 2, skip, keys, at + 2, u16(keys, at));
      keyBytes += cutLength(keys, at, keyLengths[i]!);
    }
    const Offsets = offset < 2 ** 32 ? Uint32Array : Float64Array;
    const sizesAt = Offsets.BYTES_PER_ELEMENT * count;
    const keysFrom = sizesAt + 12 * count + 4;
    const buffer = new ArrayBuffer(keysFrom + keyBytes - (count - 1) * skip);
    const sizes = new Uint32Array(buffer, sizesAt, count);
    this.offset = offset;
    this.entries = { count, offsets: new Offsets(buffer, 0, count), sizes };
    this.sizeBytes = OBJECT_BYTES + buffer.byteLength;
    this.#prefixes = new Int32Array(buffer, sizesAt + 4 * count, count);
    this.#keysAt = new Uint32Array(buffer, sizesAt + 8 * count, count + 1);
    this.#keys = new Uint8Array(buffer, keysFrom);
    this.#skip = skip;
    this.#pack(entries);
  }

  #pack({ keys, keysAt, keyLengths, count, offsets, sizes }: IndexEntries): void {
    const packed = this.#keys;
    const skip = this.#skip;
    this.entries.offsets.set(offsets);
    this.entries.sizes.set(sizes);
    let to = 0;
    for (; to < skip; to++) packed[to] = keys[keysAt[0]! + 2 + to]!;
    for (let i = 0; i < count; i++) {
      const at = keysAt[i]!;
      const end = at + cutLength(keys, at, keyLengths[i]!);
      const rowLength = u16(keys, at) - skip;
      this.#keysAt[i] = to;
      this.#prefixes[i] = prefixOf(keys, at + 2 + skip, rowLength);
      putU16(packed, to, rowLength);
      to += 2;
      for (let from = at + 2 + skip; from < end; from++) packed[to++] = keys[from]!;
    }
    this.#keysAt[count] = to;
  }

  /** Returns a copy of an entry's flat key. */
  keyOf(index: number): Uint8Array {
    const skip = this.#skip;
    const packed = this.#keys.subarray(this.#keysAt[index], this.#keysAt[index + 1]);
    const isCut = packed.length === u16(packed, 0) + CUT_KEY_OVERHEAD;
    const key = new Uint8Array(skip + packed.length + (isCut ? TIMESTAMP_FROM_KEY_END : 0));
    key.set(packed, skip);
    key.set(this.#keys.subarray(0, skip), 2);
    putU16(key, 0, skip + u16(packed, 0));
    if (isCut) putFirstVersion(key, skip + packed.length);
    return key;
  }

  /** Returns whether there is such an entry, and its key separates two rows: it has no family. */
  separatesRows(index: number): boolean {
    if (index >= this.entries.count) return false;
    const at = this.#keysAt[index]!;
    return this.#keys[at + 2 + u16(this.#keys, at)] === 0;
  }

  /** Orders the row of an entry's key against another row. */
  compareRow(index: number, row: Uint8Array, rowAt: number, rowLength: number): number {
    const keys = this.#keys;
    const skip = this.#skip;
    const at = this.#keysAt[index]!;
    const start = compareStart(row, rowAt, rowLength, keys, 0, skip);
    if (start !== 0) return -start;
    return compareShort(keys, at + 2, u16(keys, at), row, rowAt + skip, rowLength - skip);
  }

  /** Index of the last entry whose key is not after `key`: the block that may hold the first cell at or after it. -1: before all. */
  search(key: SeekKey): number {
    const { count } = this.entries;
    const keys = this.#keys;
    const keysAt = this.#keysAt;
    const skip = this.#skip;
    const start = compareStart(key.row, key.rowAt, key.rowLength, keys, 0, skip);
    if (start !== 0) return start < 0 ? -1 : count - 1;
    const wanted = prefixOf(key.row, key.rowAt + skip, key.rowLength - skip);
    const prefixes = this.#prefixes;
    let low = 0;
    let high = count;
    while (low < high) {
      const middle = (low + high) >>> 1;
      const prefix = prefixes[middle]!;
      const isAfter =
        prefix !== wanted
          ? prefix > wanted
          : compareIndexKey(
              keys,
              keysAt[middle]!,
              keysAt[middle + 1]! - keysAt[middle]!,
              key,
              skip,
            ) > 0;
      if (isAfter) high = middle;
      else low = middle + 1;
    }
    return low - 1;
  }
}

/** Returns the first four bytes, padded with zeros, as a signed number that sorts as they do. */
function prefixOf(buf: Uint8Array, at: number, length: number): number {
  let prefix = 0;
  for (let i = 0; i < 4; i++) prefix = (prefix << 8) | (i < length ? buf[at + i]! : 0);
  return prefix ^ (1 << 31);
}

/** Returns how much of a well-formed key must be kept. */
function cutLength(keys: Uint8Array, at: number, length: number): number {
  const stampAt = at + length - TIMESTAMP_FROM_KEY_END;
  const isFirstOnRow =
    length === u16(keys, at) + KEY_OVERHEAD &&
    u32(keys, stampAt) === LATEST_HIGH &&
    u32(keys, stampAt + 4) === LATEST_LOW &&
    keys[stampAt + TIMESTAMP_SIZE] === TYPE_MAXIMUM;
  return isFirstOnRow ? stampAt - at : length;
}

/**
 * Checks that the blocks are in file order and precede their index block, which rules out cycles.
 */
function checkExtents(entries: IndexEntries, indexOffset: number): void {
  let end = 0;
  for (let i = 0; i < entries.count; i++) {
    check(entries.offsets[i]! >= end, 'the entries of an index are out of order');
    end = entries.offsets[i]! + entries.sizes[i]!;
  }
  check(end <= indexOffset, 'an index names a block behind itself');
}

function checkKey(keys: Uint8Array, at: number, length: number): void {
  check(length >= KEY_OVERHEAD, 'an index key is too short');
  const rowLength = u16(keys, at);
  check(rowLength < 0x8000 && rowLength + KEY_OVERHEAD <= length, 'an index key has no whole row');
  const familyLength = keys[at + 2 + rowLength]!;
  check(rowLength + familyLength + KEY_OVERHEAD <= length, 'an index key has no whole family');
}

/**
 * Compares a flat key with a seek key. A key without a family sorts before every cell of its row.
 * The flat key omits the first `skip` bytes of its row, which must equal those of the seek key.
 */
function compareIndexKey(
  keys: Uint8Array,
  at: number,
  length: number,
  key: SeekKey,
  skip: number = 0,
): number {
  const rowLength = u16(keys, at);
  const order = compareShort(
    keys,
    at + 2,
    rowLength,
    key.row,
    key.rowAt + skip,
    key.rowLength - skip,
  );
  if (order !== 0) return order;
  const familyLength = keys[at + 2 + rowLength]!;
  if (familyLength === 0) return key.qualifier === null ? 0 : -1;
  if (key.qualifier === null) return 1;
  const qualifierAt = at + 3 + rowLength + familyLength;
  const timestampAt = at + length - 9;
  const qualifierOrder = compareShort(
    keys,
    qualifierAt,
    timestampAt - qualifierAt,
    key.qualifier,
    key.qualifierAt,
    key.qualifierLength,
  );
  return qualifierOrder !== 0 ? qualifierOrder : compareVersion(keys, timestampAt, key);
}
