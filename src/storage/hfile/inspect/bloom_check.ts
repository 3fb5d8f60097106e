/** Checks that the Bloom filters of a file hold every key of its cells. A miss would hide a row. */
import {
  type CellView,
  KEY_AT,
  ROW_AT,
  TYPE_DELETE_FAMILY,
  TYPE_DELETE_FAMILY_VERSION,
  u16,
  u32,
} from '../../../base/cell/index.ts';
import { CorruptionException } from '../../../io/index.ts';
import {
  BloomChunk,
  type BloomMeta,
  columnKeySize,
  findColumnChunk,
  findRowChunk,
  putColumnKey,
} from '../bloom.ts';
import { hashBytes } from '../hashes.ts';
import type { HFileReader } from '../reader.ts';
import type { BlockCells } from './block_cells.ts';

/** A Bloom filter and its currently loaded chunk. */
class Filter {
  readonly meta: BloomMeta;
  readonly #reader: HFileReader;
  #index = -1;
  #chunk: BloomChunk | null = null;

  constructor(reader: HFileReader, meta: BloomMeta) {
    this.#reader = reader;
    this.meta = meta;
  }

  /** Loads a chunk; -1 is the absent chunk before the first. Throws CorruptionException. */
  async moveTo(index: number): Promise<void> {
    if (index === this.#index) return;
    const { offsets, sizes } = this.meta.chunks;
    const request = { kind: 'bloom', offset: offsets[index]!, sizeOnDisk: sizes[index]! } as const;
    const block = index < 0 ? null : await this.#reader.load(request, false);
    this.#chunk = block instanceof BloomChunk ? block : null;
    this.#index = index;
  }

  isAt(index: number): boolean {
    return index === this.#index;
  }

  /** Throws CorruptionException unless the current chunk has the key. */
  require(key: Uint8Array, at: number, length: number): void {
    const { hashType, hashCount, chunks } = this.meta;
    const first = hashBytes(hashType, key, at, length, 0);
    const second = hashBytes(hashType, key, at, length, first);
    if (this.#chunk?.mightContain(hashCount, first, second) === true) return;
    const offset = chunks.offsets[Math.max(0, this.#index)]!;
    throw new CorruptionException(
      'a Bloom filter lacks a key of the file',
      this.#reader.path,
      offset,
    );
  }
}

export class BloomCheck {
  readonly #general: Filter | null;
  readonly #familyMarkers: Filter | null;
  readonly #isByColumn: boolean;
  readonly #keyLengthMax: number;
  #columnKey: Uint8Array = new Uint8Array(256);

  constructor(reader: HFileReader) {
    const { bloom, deleteFamilyBloom, properties } = reader;
    const { bloomType, bloomPrefixLength } = properties;
    this.#general = bloom === null || bloomType === 'NONE' ? null : new Filter(reader, bloom);
    this.#familyMarkers = deleteFamilyBloom === null ? null : new Filter(reader, deleteFamilyBloom);
    this.#isByColumn = bloomType === 'ROWCOL';
    this.#keyLengthMax = bloomType === 'ROWPREFIX_FIXED_LENGTH' ? bloomPrefixLength : 0x7fff;
  }

  /**
   * Checks the keys of one block. Pass the blocks in order. Returns null if it finished
   * synchronously, without loading a chunk. Throws, or rejects with, CorruptionException.
   */
  check(block: BlockCells): Promise<void> | null {
    const general = this.#general;
    if (this.#isByColumn || this.#familyMarkers !== null) return this.#checkLoading(block);
    if (general === null) return null;
    const { bytes, rows } = block;
    const isCovered =
      general.isAt(this.#chunkOfRow(general, block, 0)) &&
      general.isAt(this.#chunkOfRow(general, block, rows.count - 1));
    if (!isCovered) return this.#checkLoading(block);
    requireRows(general, bytes, rows.items.subarray(0, rows.count), this.#keyLengthMax);
    return null;
  }

  #chunkOfRow(filter: Filter, { bytes, rows }: BlockCells, index: number): number {
    const at = rows.items[index]!;
    const length = Math.min(u16(bytes, at + KEY_AT), this.#keyLengthMax);
    return findRowChunk(filter.meta.chunks, bytes, at + ROW_AT, length);
  }

  async #checkLoading(block: BlockCells): Promise<void> {
    const general = this.#general;
    if (general !== null) {
      await (this.#isByColumn ? this.#columns(general, block) : this.#rows(general, block));
    }
    if (this.#familyMarkers !== null) await this.#markers(this.#familyMarkers, block);
  }

  async #rows(filter: Filter, block: BlockCells): Promise<void> {
    const { bytes, rows } = block;
    const chunkOf = (i: number): number => this.#chunkOfRow(filter, block, i);
    const last = chunkOf(rows.count - 1);
    for (let from = 0; from < rows.count;) {
      const chunk = chunkOf(from);
      let to = chunk === last ? rows.count : from + 1;
      while (to < rows.count && chunkOf(to) === chunk) to++;
      await filter.moveTo(chunk);
      requireRows(filter, bytes, rows.items.subarray(from, to), this.#keyLengthMax);
      from = to;
    }
  }

  async #columns(filter: Filter, block: BlockCells): Promise<void> {
    for (let i = 0; i < block.cells.count; i++) {
      const length = this.#putColumnKey(block.cell(i));
      const chunk = findColumnChunk(filter.meta.chunks, this.#columnKey, length);
      if (!filter.isAt(chunk)) await filter.moveTo(chunk);
      filter.require(this.#columnKey, 0, length);
    }
  }

  #putColumnKey({ block, rowAt, rowLength, qualifierAt, qualifierLength }: CellView): number {
    const size = columnKeySize(rowLength, qualifierLength);
    if (this.#columnKey.length < size) this.#columnKey = new Uint8Array(2 * size);
    const key = this.#columnKey;
    return putColumnKey(key, block, rowAt, rowLength, block, qualifierAt, qualifierLength);
  }

  async #markers(filter: Filter, { bytes, cells }: BlockCells): Promise<void> {
    for (let i = 0; i < cells.count; i++) {
      const at = cells.items[i]!;
      const type = bytes[at + 7 + u32(bytes, at)];
      if (type !== TYPE_DELETE_FAMILY && type !== TYPE_DELETE_FAMILY_VERSION) continue;
      const length = u16(bytes, at + KEY_AT);
      const chunk = findRowChunk(filter.meta.chunks, bytes, at + ROW_AT, length);
      if (!filter.isAt(chunk)) await filter.moveTo(chunk);
      filter.require(bytes, at + ROW_AT, length);
    }
  }
}

/** The hot loop, kept out of async code. */
function requireRows(
  filter: Filter,
  bytes: Uint8Array,
  rows: Uint32Array,
  lengthMax: number,
): void {
  for (let i = 0; i < rows.length; i++) {
    const at = rows[i]!;
    filter.require(bytes, at + ROW_AT, Math.min(u16(bytes, at + KEY_AT), lengthMax));
  }
}
