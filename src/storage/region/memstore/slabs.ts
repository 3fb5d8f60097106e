/**
 * Where a memstore keeps its cells: append-only slabs in shared memory, addressed by 32-bit refs.
 *
 * A row edit in a slab, at a multiple of 8 (in memory only, big-endian):
 *
 *     offset  size  field
 *          0     8  links to other cells of the row (rows.ts)
 *          8     4  upper half of the write number (at most 2^31-1); its top bit is set when the cell has tags
 *         12     4  lower half of the write number
 *         16     n  the edit (cell/row_edit.ts), which begins with a KeyValue
 *
 * A ref is an int32: the slab's number in the upper 13 bits, offset / 4 in the lower 19. A slab larger than 2 MiB takes
 * one number for each 2 MiB begun, so that every offset in it can be named; `blocks[number]` is a view from there to the
 * slab's end, so a cell is always whole within its block. Cells never move, and only their links change.
 *
 * Limit: 8,192 numbers, that is 16 GiB in cells below 512 KiB and never less than 4 GiB.
 */
import { wordsOf } from '../../../base/cell/index.ts';
import { COLLECTED_BYTES_MIN, allocateShared, invariant } from '../../../io/index.ts';

export const REF_OFFSET_BITS = 19;
export const REF_OFFSET_MASK: number = (1 << REF_OFFSET_BITS) - 1;
export const REF_ALIGNMENT_BITS = 2;
/** Bytes before the KeyValue of a cell: its links and its write number. */
export const CELL_HEADER_SIZE = 16;
/** The write number stands directly before the KeyValue. */
export const WRITE_NUMBER_SIZE = 8;
/** In the upper half of the write number: tags follow the value. */
export const TAGS_FLAG = 0x80000000;
/** No cell has this ref, because the first bytes of the first slab stay unused. */
export const NO_REF = 0;
/** The bytes that one slab number addresses, and the size to which regular slabs grow. */
export const SLAB_SIZE = 2097152;
const SLAB_COUNT_MAX = 8192;

const SLAB_SIZE_MIN = 8192;
/** A cell of this size gets a slab of just its size, so that no slab wastes more than a quarter. */
const LARGE_SIZE = 524288;
const ALIGNMENT = 4;
const EMPTY = new Uint8Array(0);

/** Bytes that a KeyValue of `length` bytes takes in a slab. */
export function slabSizeOf(length: number): number {
  return (CELL_HEADER_SIZE + length + ALIGNMENT - 1) & -ALIGNMENT;
}

/**
 * The bytes of slabs, of all memstores, that no ballast stands for yet. With a small heap, V8 makes a
 * full collection for each few MiB of ballast, but only one for a large buffer.
 */
let uncountedBytes = 0;

/**
 * Returns a ballast buffer that makes V8's garbage collector account for this many bytes of slabs.
 * V8 does not count shared memory, so without ballast, writing 1 GB can leave 900 MB of flushed
 * memstores uncollected. A resizable buffer counts in full, but takes no physical memory until it
 * is written. Keep the ballast for as long as the slabs are referenced.
 */
export function allocateBallast(byteLength: number): ArrayBuffer {
  return new ArrayBuffer(byteLength, { maxByteLength: byteLength });
}

/** Appends the views of a slab, one for each slab number. Add slabs in the order of allocation. */
export function addBlocks(blocks: Uint8Array[], words: DataView[], slab: ArrayBufferLike): void {
  for (let at = 0; at < slab.byteLength; at += SLAB_SIZE) {
    const block = new Uint8Array(slab, at);
    blocks.push(block);
    words.push(wordsOf(block));
  }
}

/** A slab that still has room. */
interface OpenSlab {
  number: number;
  used: number;
  size: number;
}

/** Append-only storage. Two slabs are open at a time, so that a large cell does not close a slab with much room. */
export class Slabs {
  /** By slab number. The array grows in place: holders of it see new slabs. */
  readonly blocks: Uint8Array[] = [];
  readonly words: DataView[] = [];
  readonly buffers: ArrayBufferLike[] = [];
  readonly #ballast: ArrayBuffer[] = [];
  /** Bytes of all slabs. */
  bytes = 0;
  #older: OpenSlab = { number: 0, used: 0, size: 0 };
  #newer: OpenSlab = { number: 0, used: 0, size: 0 };
  #nextSize = SLAB_SIZE_MIN;

  /** Gives the ref of `size` fresh bytes (from `slabSizeOf`). Allocates a slab if none has room. */
  place(size: number): number {
    let slab = this.#older;
    if (freeBytesOf(slab) < size) {
      slab = this.#newer;
      if (freeBytesOf(slab) < size) slab = this.#open(size);
    }
    const at = slab.used;
    slab.used = at + size;
    const number = slab.number + Math.floor(at / SLAB_SIZE);
    return (number << REF_OFFSET_BITS) | ((at % SLAB_SIZE) >>> REF_ALIGNMENT_BITS);
  }

  /** Opens a slab with `size` free bytes, which replaces the fuller of the two open ones. */
  #open(size: number): OpenSlab {
    const used = this.blocks.length === 0 ? ALIGNMENT : 0; // Keeps NO_REF free.
    let slabSize = size + used;
    let nextSize = this.#nextSize;
    if (slabSize < LARGE_SIZE) {
      while (nextSize < slabSize) nextSize *= 2;
      slabSize = nextSize;
      // Grow slowly, because unused slab space counts against the memstore limit. If every slab
      // doubled, a flush could start with a third of the memory unused.
      if (this.bytes >= 4 * nextSize) nextSize = Math.min(nextSize * 2, SLAB_SIZE);
    }
    const number = this.blocks.length;
    const count = Math.ceil(slabSize / SLAB_SIZE);
    invariant(number + count <= SLAB_COUNT_MAX, 'memstore has no slab numbers left', number, count);
    const buffer = allocateShared(slabSize);
    uncountedBytes += slabSize;
    if (uncountedBytes >= COLLECTED_BYTES_MIN) {
      this.#ballast.push(allocateBallast(uncountedBytes));
      uncountedBytes = 0;
    }
    addBlocks(this.blocks, this.words, buffer);
    this.buffers.push(buffer);
    this.bytes += slabSize;
    this.#nextSize = nextSize;
    if (freeBytesOf(this.#newer) > freeBytesOf(this.#older)) this.#older = this.#newer;
    this.#newer = { number, used, size: slabSize };
    return this.#newer;
  }
}

/** The number of cells prefetched at a time; a power of two. */
export const TOUCH_COUNT = 16;
/** 1 KiB, in refs. The hardware prefetcher covers cells that are closer together. */
const TOUCH_DISTANCE_MIN = 256;
/** Bytes of a line of the processor's cache. */
const LINE_SIZE = 64;

/**
 * Prefetches up to TOUCH_COUNT cells, starting at `refs[from]`, so that their CPU cache misses
 * overlap. This saves a third of the time of a scan over randomly inserted cells. It does nothing
 * if the first two are close in memory. The caller must store the result, or the reads would be
 * optimized away.
 */
export function touchCells(
  blocks: readonly Uint8Array[],
  refs: Int32Array,
  from: number,
  count: number,
): number {
  const end = Math.min(from + TOUCH_COUNT, count);
  if (end - from < 2 || Math.abs(refs[from + 1]! - refs[from]!) < TOUCH_DISTANCE_MIN) return 0;
  let sum = 0;
  for (let i = from; i < end; i++) {
    const ref = refs[i]!;
    const block = blockOf(blocks, ref);
    const at = keyValueAt(ref);
    // Touch the key and the start of the value. The second read may lie past the slab's end.
    sum += block[at]! + (block[at + LINE_SIZE] ?? 0);
  }
  return sum & 0xff;
}

function freeBytesOf(slab: OpenSlab): number {
  return slab.size - slab.used;
}

/** The block of a ref. */
export function blockOf(blocks: readonly Uint8Array[], ref: number): Uint8Array {
  return blocks[ref >>> REF_OFFSET_BITS] ?? EMPTY;
}

/** Offset of the KeyValue of a ref in its block. */
export function keyValueAt(ref: number): number {
  return ((ref & REF_OFFSET_MASK) << REF_ALIGNMENT_BITS) + CELL_HEADER_SIZE;
}
