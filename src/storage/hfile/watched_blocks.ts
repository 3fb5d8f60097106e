/** Reports each block that a file's cursors and Bloom probes use, for explained reads. */
import type { BlockRequest, CachedBlock } from './block_cache.ts';
import { BloomProbe } from './bloom_probe.ts';
import { HFileCursor } from './cursor.ts';
import type { BlockSource, CursorOptions } from './rows/block_walk.ts';
import type { IndexChunk } from './index_chunk.ts';
import type { FileStamp } from './data_block.ts';
import type { HFileReader } from './reader.ts';

/** Receives the block accesses. A move that is retried after WAIT reports its blocks again. */
export interface BlockWatch {
  fromCache(block: CachedBlock): void;
  fromDisk(block: CachedBlock, sizeOnDisk: number): void;
}

/** Wraps a reader and reports its block accesses. Cursors and probes return the same results. */
export class WatchedFile implements BlockSource {
  readonly path: string;
  readonly root: IndexChunk;
  readonly indexLevels: number;
  readonly stamp: FileStamp | null;
  readonly cached: BlockSource['cached'];
  readonly probe: BloomProbe;
  readonly #reader: HFileReader;
  readonly #watch: BlockWatch;

  constructor(reader: HFileReader, watch: BlockWatch) {
    this.path = reader.path;
    this.root = reader.root;
    this.indexLevels = reader.indexLevels;
    this.stamp = reader.stamp;
    this.#reader = reader;
    this.#watch = watch;
    const { cached } = reader;
    const watched = (block: CachedBlock | undefined): CachedBlock | undefined => {
      if (block !== undefined) watch.fromCache(block);
      return block;
    };
    this.cached = { get: (offset) => watched(cached.get(offset)) };
    const { properties, bloom } = reader;
    this.probe = new BloomProbe({
      properties,
      bloom,
      cached: this.cached,
      load: (request) => this.load(request, true),
    });
  }

  cursor(options: CursorOptions): HFileCursor {
    return new HFileCursor(this, options);
  }

  async load(request: BlockRequest, isKept: boolean): Promise<CachedBlock> {
    const block = await this.#reader.load(request, isKept);
    this.#watch.fromDisk(block, request.sizeOnDisk);
    return block;
  }
}
