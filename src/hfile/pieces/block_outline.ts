/**
 * What is remembered of a data block that the cache has no room for, so that a get reads a *piece* of it: some 4 KiB of whole rows
 * in place of 64. The file's checksums cover 16 KiB each and say nothing of where rows begin; an outline is made from a block that
 * has passed them, and has a checksum of its own for each piece. So no byte is used unchecked, and files stay as HBase has them.
 *
 * In memory only, big-endian, about a hundredth of the block:
 *
 *     offset  size  field
 *          0   12n  for each of n pieces: u32 end among the block's cells · u32 CRC-32C · u32 end of its separator
 *        12n        separators: for each piece but the first, the shortest start of its first row that is above the row before
 */
import { copyBytes, putU32, u16, u32 } from '../../cell/index.ts';
import type { SeekKey } from '../../cell/index.ts';
import { BLOCK_HEADER_SIZE } from '../block.ts';
import type { Checksums } from '../checksums.ts';
import { compareShort, sharedLength } from '../data_block.ts';
import type { DataBlock } from '../data_block.ts';

const ENTRY_SIZE = 12;
const CRC_AT = 4;
const SEPARATOR_END_AT = 8;

/** A piece ends before the first row that begins behind so many bytes. Smaller ones are hardly quicker: the call costs most. */
const PIECE_SIZE = 3584;
/** Objects and the entry in the cache, roughly. */
const OBJECT_BYTES = 400;
/** So many pieces cost what the whole block does. */
const READS_MAX = 6;

/** A range of the file, and what its bytes must sum to. */
export interface PieceRequest {
  readonly offset: number;
  readonly size: number;
  readonly crc: number;
  /** Other rows of the block come behind it. */
  readonly isCut: boolean;
}

/** Where the cells of a plain block begin in the file: the name of its outline in the cache. */
export const cellsOffsetOf = (blockOffset: number): number => blockOffset + BLOCK_HEADER_SIZE;

export class BlockOutline {
  readonly kind = 'outline';
  /** Offset in the file of the block's first cell. */
  readonly offset: number;
  readonly #bytes: Uint8Array;
  readonly #count: number;
  /** Reads of pieces since the cache's count of misses was `#countedFrom`. */
  #reads = 0;
  #countedFrom = 0;

  private constructor(offset: number, bytes: Uint8Array, count: number) {
    this.offset = offset;
    this.#bytes = bytes;
    this.#count = count;
  }

  /** Of a block whose cells are in the file as they are in memory. Null if it would be one piece. */
  static of(block: DataBlock, checksums: Checksums): BlockOutline | null {
    const cuts = cutsOf(block);
    if (cuts.length === 1) return null;
    const cells = block.bytes;
    let separatorAt = cuts.length * ENTRY_SIZE;
    const bytes = new Uint8Array(cuts.reduce((sum, cut) => sum + cut.separatorLength, separatorAt));
    cuts.forEach(({ at, separatorLength }, i) => {
      const end = cuts[i + 1]?.at ?? block.end;
      copyBytes(cells, at + 10, bytes, separatorAt, separatorLength);
      separatorAt += separatorLength;
      putU32(bytes, i * ENTRY_SIZE, end);
      putU32(bytes, i * ENTRY_SIZE + CRC_AT, checksums.crc32c(cells, at, end - at));
      putU32(bytes, i * ENTRY_SIZE + SEPARATOR_END_AT, separatorAt);
    });
    return new BlockOutline(cellsOffsetOf(block.offset), bytes, cuts.length);
  }

  get sizeBytes(): number {
    return OBJECT_BYTES + this.#bytes.length;
  }

  /** The piece with all that the block has of the key's row; without a key, the first. */
  indexOf(key: SeekKey | null): number {
    return key === null ? 0 : this.#search(key);
  }

  /** Whether `indexOf(key)` is `index`, by the two separators around that piece. */
  isPieceOf(index: number, key: SeekKey | null): boolean {
    if (key === null) return index === 0;
    if (index > 0 && this.#beginsAbove(index, key)) return false;
    return index === this.#count - 1 || this.#beginsAbove(index + 1, key);
  }

  /** Where the piece at `index` is. */
  pieceAt(index: number): PieceRequest {
    const bytes = this.#bytes;
    const at = index * ENTRY_SIZE;
    const from = index === 0 ? 0 : u32(bytes, at - ENTRY_SIZE);
    return {
      offset: this.offset + from,
      size: u32(bytes, at) - from,
      crc: u32(bytes, at + CRC_AT),
      isCut: index < this.#count - 1,
    };
  }

  /**
   * Counts a read. True: they come so often that the block would stay in the cache, and is better read whole. `misses` is the
   * cache's count of them; a block stays for about `stay` of those.
   */
  isOftenRead(misses: number, stay: number): boolean {
    if (misses - this.#countedFrom > Math.max(stay, READS_MAX)) {
      this.#countedFrom = misses;
      this.#reads = 0;
    }
    return ++this.#reads >= READS_MAX;
  }

  /** The last piece whose separator is not above the row. */
  #search(key: SeekKey): number {
    let low = 1;
    let high = this.#count;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#beginsAbove(middle, key)) high = middle;
      else low = middle + 1;
    }
    return low - 1;
  }

  /** Whether the separator of a piece, not the first, is above the row. */
  #beginsAbove(index: number, { row, rowAt, rowLength }: SeekKey): boolean {
    const bytes = this.#bytes;
    const endAt = index * ENTRY_SIZE + SEPARATOR_END_AT;
    const from = u32(bytes, endAt - ENTRY_SIZE);
    return compareShort(bytes, from, u32(bytes, endAt) - from, row, rowAt, rowLength) > 0;
  }
}

/** The first cell of a piece, and how much of its row tells it from the row before. */
interface Cut {
  readonly at: number;
  readonly separatorLength: number;
}

function cutsOf(block: DataBlock): Cut[] {
  const { bytes, end } = block;
  const cuts: Cut[] = [{ at: 0, separatorLength: 0 }];
  let before = block.before(Math.min(PIECE_SIZE, end));
  for (let at = block.after(before); at < end; at = block.after(before)) {
    const length = u16(bytes, at + 8);
    const shared = sharedLength(bytes, before + 10, u16(bytes, before + 8), bytes, at + 10, length);
    if (shared === length) before = at;
    else {
      cuts.push({ at, separatorLength: shared + 1 });
      before = block.before(Math.min(at + PIECE_SIZE, end));
    }
  }
  return cuts;
}
