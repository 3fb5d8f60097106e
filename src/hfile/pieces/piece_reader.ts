/** Reads the pieces of a file's data blocks, and makes the outlines that say where they are (block_outline.ts). */
import { CorruptionException } from '../../io/index.ts';
import type { FileHandle } from '../../io/index.ts';
import type { BlockContext } from '../block.ts';
import type { BlockRequest, CacheFile, CachedBlock } from '../block_cache.ts';
import type { CellsShape } from '../block_decoding.ts';
import { DataBlock, OffsetList } from '../data_block.ts';
import { fillSync, readFully } from '../open_file.ts';
import { BlockOutline } from './block_outline.ts';
import type { PieceRequest } from './block_outline.ts';
import type { PieceSource } from './piece_finder.ts';

/** A smaller block is hardly larger than its pieces. */
const OUTLINED_BYTES_MIN = 12 * 1024;
const OUTLINED_BYTES_MAX = 160 * 1024;
/** Used within one synchronous call, so all readers of a thread share it. */
let outlineBuffer: Buffer | null = null;
const scratch = new OffsetList();

/** The part of `HFileReader` that is used here. */
interface OpenFile {
  readonly context: BlockContext;
  readonly shape: CellsShape;
  readonly cached: CacheFile;
  readonly rows: { learn(block: DataBlock): void };
}

interface WholeBlocks {
  /** False if cells are not on the disk as they are in memory, or the family is IN_MEMORY. */
  readonly hasOutlines: boolean;
  /** Checks and decodes a block. Throws CorruptionException. */
  parse(request: BlockRequest, bytes: Uint8Array): CachedBlock;
}

/** One for each open file. */
export class PieceReader implements PieceSource {
  readonly cached: CacheFile;
  readonly #file: OpenFile;
  readonly #handle: FileHandle;
  readonly #blocks: WholeBlocks;

  constructor(file: OpenFile, handle: FileHandle, blocks: WholeBlocks) {
    this.cached = file.cached;
    this.#file = file;
    this.#handle = handle;
    this.#blocks = blocks;
  }

  async loadPiece(request: PieceRequest): Promise<DataBlock> {
    const bytes = await readFully(this.#handle, request.offset, request.size);
    this.#checkPiece(request, bytes);
    return this.#pieceOf(request, bytes);
  }

  loadPieceSync(request: PieceRequest): DataBlock {
    const bytes = fillSync(this.#handle, Buffer.allocUnsafe(request.size), request.offset);
    this.#checkPiece(request, bytes);
    return this.#pieceOf(request, bytes);
  }

  loadPieceNow(request: PieceRequest): DataBlock | null {
    // Of Node's pool: pieces are soon garbage.
    const bytes = Buffer.allocUnsafe(request.size);
    return this.readPieceNow(request, bytes) ? this.#pieceOf(request, bytes) : null;
  }

  /**
   * Reads and checks a sub-block into `bytes`, which has its size. Returns false if that might
   * wait for the disk. Throws IoException and CorruptionException.
   */
  readPieceNow(request: PieceRequest, bytes: Uint8Array): boolean {
    if (this.#handle.readIfQuick?.(bytes, request.offset) !== request.size) return false;
    this.#checkPiece(request, bytes);
    return true;
  }

  #checkPiece({ offset, size, crc }: PieceRequest, bytes: Uint8Array): void {
    if (this.#file.context.checksums.crc32c(bytes, 0, size) !== crc) {
      throw new CorruptionException(
        'a block has changed since it was checked',
        this.#handle.path,
        offset,
      );
    }
  }

  #pieceOf({ offset, size, isCut }: PieceRequest, bytes: Uint8Array): DataBlock {
    const cells = { bytes, end: size };
    return new DataBlock(offset, cells, this.#file.shape, null, scratch, isCut ? 'cut' : 'last');
  }

  noteRowRead(block: DataBlock): void {
    this.#file.rows.learn(block);
    if (block.form === 'plain' && this.#wantsOutline(block.end)) this.#outline(block);
  }

  /**
   * Reads a data block that the cache has no room for into a reused buffer, and keeps only its
   * outline. Returns null if the block has none, or if the read might wait for the disk. Throws
   * IoException and CorruptionException.
   */
  outlineNow(request: BlockRequest): BlockOutline | null {
    const { offset, sizeOnDisk } = request;
    const isWorthIt = sizeOnDisk >= OUTLINED_BYTES_MIN && sizeOnDisk <= OUTLINED_BYTES_MAX;
    if (!isWorthIt || !this.#wantsOutline(sizeOnDisk)) return null;
    const buf = (outlineBuffer ??= Buffer.allocUnsafeSlow(OUTLINED_BYTES_MAX));
    const bytes = buf.subarray(0, sizeOnDisk);
    if (this.#handle.readIfQuick?.(bytes, offset) !== sizeOnDisk) return null;
    const block = this.#blocks.parse(request, bytes);
    if (block.kind !== 'data' || block.form !== 'plain') return null;
    this.#file.rows.learn(block);
    return this.#outline(block);
  }

  #wantsOutline(blockBytes: number): boolean {
    return this.#blocks.hasOutlines && this.cached.lacksRoom(blockBytes);
  }

  #outline(block: DataBlock): BlockOutline | null {
    const outline =
      this.cached.outlineOf(block.offset) ?? BlockOutline.of(block, this.#file.context.checksums);
    if (outline !== null) this.cached.add(outline, 'outline');
    return outline;
  }
}
