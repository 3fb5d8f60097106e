/** How a cursor for single rows gets by with pieces of blocks that are not in the cache (block_outline.ts). */
import type { SeekKey } from '../../cell/index.ts';
import type { BlockRequest, CacheFile } from '../block_cache.ts';
import { cellsOffsetOf } from './block_outline.ts';
import type { BlockOutline, PieceRequest } from './block_outline.ts';
import type { DataBlock } from '../data_block.ts';

/** What is needed of a file for that. */
export interface PieceSource {
  readonly cached: Pick<CacheFile, 'outlineOf' | 'wantsWhole'>;
  /** Rejects with IoException or CorruptionException. */
  loadPiece(request: PieceRequest): Promise<DataBlock>;
  /** The same where it needs no wait, else null. */
  loadPieceNow?(request: PieceRequest): DataBlock | null;
  /** The same, blocking the thread. */
  loadPieceSync?(request: PieceRequest): DataBlock;
  /** Notes a block that was read for one row, for the row index and the sub-block index. */
  noteRowRead(block: DataBlock): void;
}

interface WantedPiece {
  readonly outline: BlockOutline;
  readonly index: number;
}

interface HeldPiece extends WantedPiece {
  readonly piece: DataBlock;
}

/**
 * One a cursor. Pieces do not go to the cache. A `key` names the piece that has its row; null, the
 * block's first.
 */
export class PieceFinder {
  readonly #source: PieceSource;
  #wanted: WantedPiece | null = null;
  /** One move needs two at most: the last of a block, and the first of the next. */
  #newer: HeldPiece | null = null;
  #older: HeldPiece | null = null;

  constructor(source: PieceSource) {
    this.#source = source;
  }

  /** The piece of the block at this offset, if it was loaded lately. */
  held(blockOffset: number, key: SeekKey | null): DataBlock | null {
    return pieceIn(this.#newer, blockOffset, key) ?? pieceIn(this.#older, blockOffset, key);
  }

  /** The cursor is going to wait for this block: decides whether a piece will do. */
  want(block: BlockRequest, key: SeekKey | null): void {
    const { cached } = this.#source;
    const outline = block.kind === 'data' ? cached.outlineOf(block.offset) : null;
    const willDo = outline !== null && !cached.wantsWhole(outline, block.sizeOnDisk);
    this.#wanted = willDo ? { outline, index: outline.indexOf(key) } : null;
  }

  /** Lets go of its pieces. */
  rest(): void {
    this.#newer = this.#older = null;
  }

  get wantsPiece(): boolean {
    return this.#wanted !== null;
  }

  /** Only if it `wantsPiece`. */
  async load(): Promise<void> {
    const wanted = this.#wanted!;
    this.#hold(wanted, await this.#source.loadPiece(wanted.outline.pieceAt(wanted.index)));
  }

  /** False: no piece is wanted, or it has to be waited for. */
  loadNow(mayBlock: boolean): boolean {
    const wanted = this.#wanted;
    if (wanted === null) return false;
    const request = wanted.outline.pieceAt(wanted.index);
    const source = this.#source;
    const piece = mayBlock ? source.loadPieceSync?.(request) : source.loadPieceNow?.(request);
    if (!piece) return false;
    this.#hold(wanted, piece);
    return true;
  }

  #hold({ outline, index }: WantedPiece, piece: DataBlock): void {
    this.#wanted = null;
    this.#older = this.#newer;
    this.#newer = { outline, index, piece };
  }
}

function pieceIn(
  held: HeldPiece | null,
  blockOffset: number,
  key: SeekKey | null,
): DataBlock | null {
  if (held === null || held.outline.offset !== cellsOffsetOf(blockOffset)) return null;
  return held.outline.isPieceOf(held.index, key) ? held.piece : null;
}
