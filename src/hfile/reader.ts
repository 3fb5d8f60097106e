/**
 * An open HFile: its metadata, its blocks through the cache, its Bloom filters, and cursors over its cells.
 *
 * Every block is checked when it is read and never again. Damage rejects with CorruptionException naming file and offset;
 * no input makes it hang, crash, or allocate far beyond the size of the block it claims to be.
 * A reader may be used by any number of cursors at once. Closing it while cursors move is the caller's mistake.
 */
import { CorruptionException, isUnreadable } from '../io/index.ts';
import type { FileHandle, FileSystem } from '../io/index.ts';
import type {
  BlockRequest,
  CacheFile,
  CachedBlock,
  CachePriority,
  CacheSource,
} from './block_cache.ts';
import {
  MAGIC_BLOOM_CHUNK,
  MAGIC_BLOOM_META,
  MAGIC_DATA,
  MAGIC_DELETE_FAMILY_BLOOM_META,
  MAGIC_ENCODED_DATA,
  MAGIC_INTERMEDIATE_INDEX,
  MAGIC_LEAF_INDEX,
  expectMagic,
  openBlock,
} from './block.ts';
import type { BlockContext, PlainBlock } from './block.ts';
import { decodeCells } from './block_decoding.ts';
import type { CellsShape } from './block_decoding.ts';
import { PieceReader } from './pieces/piece_reader.ts';
import { BloomChunk, decodeBloomMeta } from './bloom.ts';
import type { BloomMeta } from './bloom.ts';
import { BloomProbe } from './bloom_probe.ts';
import { hasIdentity, type HFileIdentity } from './identity.ts';
import { check, locate } from '../codec/index.ts';
import type { CompressionName } from '../codec/index.ts';
import { HFileCursor } from './cursor.ts';
import type { BlockSource, CursorOptions } from './cursor.ts';
import { DataBlock, OffsetList } from './data_block.ts';
import type { FileStamp } from './data_block.ts';
import { IndexChunk, readNonRootEntries } from './index_chunk.ts';
import type { IndexEntries } from './index_chunk.ts';
import { readProperties } from './properties.ts';
import type { HFileProperties } from './properties.ts';
import { ReadAround } from './read_around.ts';
import { RowFinder } from './rows/row_finder.ts';
import {
  fill,
  fillSync,
  readApart,
  readFully,
  readFullySync,
  readParts,
  readPartsSync,
} from './open_file.ts';
import type { HFileReaderOptions, Parts } from './open_file.ts';
import type { FileInfo, Trailer } from './metadata.ts';

export class HFileReader implements BlockSource {
  readonly path: string;
  readonly sizeBytes: number;
  readonly trailer: Trailer;
  readonly compression: CompressionName;
  /** Raw file info. The values are the reader's: do not change them. */
  readonly info: FileInfo;
  readonly properties: HFileProperties;
  readonly stamp: FileStamp | null;
  readonly root: IndexChunk;
  readonly metaIndex: IndexEntries;
  /** General Bloom filter and that of the delete-family rows; null where the file has none. */
  readonly bloom: BloomMeta | null;
  readonly deleteFamilyBloom: BloomMeta | null;
  readonly probe: BloomProbe;
  readonly cached: CacheFile;
  readonly rows: RowFinder;
  readonly pieces: PieceReader;
  readonly #handle: FileHandle;
  readonly context: BlockContext;
  readonly shape: CellsShape;
  readonly #isInMemory: boolean;
  readonly #loading: Map<number, Promise<CachedBlock>> = new Map();
  readonly #scratch: OffsetList = new OffsetList();
  readonly #around: ReadAround;
  #isClosed = false;

  private constructor(parts: Parts, cache: CacheSource, isInMemory: boolean) {
    this.path = parts.handle.path;
    this.sizeBytes = parts.sizeBytes;
    this.trailer = parts.trailer;
    this.compression = parts.compression;
    this.info = parts.info;
    this.properties = readProperties(parts.info);
    this.stamp = parts.stamp;
    this.root = parts.root;
    this.metaIndex = parts.metaIndex;
    this.bloom = bloomOf(parts, MAGIC_BLOOM_META);
    this.deleteFamilyBloom = bloomOf(parts, MAGIC_DELETE_FAMILY_BLOOM_META);
    this.cached = cache.file();
    this.#handle = parts.handle;
    this.context = parts.context;
    this.shape = {
      hasTags: this.properties.hasTags,
      hasWriteNumbers: this.properties.hasWriteNumbers,
      hasCompressedTags: this.properties.hasCompressedTags,
    };
    this.#isInMemory = isInMemory;
    this.#around = new ReadAround(parts.sizeBytes);
    this.rows = new RowFinder(this);
    const isPlain = this.properties.encoding === 'NONE' && this.#isPlain(MAGIC_DATA);
    this.pieces = new PieceReader(this, parts.handle, {
      hasOutlines: isPlain && !isInMemory,
      parse: (request, bytes) => this.#parse(request, bytes),
    });
    this.probe = new BloomProbe({
      properties: this.properties,
      bloom: this.bloom,
      deleteFamilyBloom: this.deleteFamilyBloom,
      cached: this.cached,
      load: (request) => this.load(request),
      loadSync: (request) => this.loadSync(request),
    });
  }

  /**
   * Opens a file. Throws FileNotFoundException, IoException, CorruptionException and
   * UnsupportedFormatException.
   */
  static async open(
    fs: FileSystem,
    path: string,
    cache: CacheSource,
    options: HFileReaderOptions = {},
  ): Promise<HFileReader> {
    const handle = await fs.open(path, 'read');
    try {
      return HFileReader.#of(await readParts(handle, options), cache, options);
    } catch (error) {
      await handle.close();
      throw error;
    }
  }

  /** As `open`, blocking the thread. Returns null if the file system or the file's codec cannot do that. */
  static openSync(
    fs: FileSystem,
    path: string,
    cache: CacheSource,
    options: HFileReaderOptions = {},
  ): HFileReader | null {
    const file = fs.openToReadSync?.(path);
    if (file === undefined) return null;
    let reader: HFileReader | null = null;
    try {
      const parts = readPartsSync(file, options);
      if (parts !== null) reader = HFileReader.#of(parts, cache, options);
      return reader;
    } finally {
      // Nothing was written, so a failure to close loses nothing.
      if (reader === null) file.handle.close().catch(() => undefined);
    }
  }

  static #of(parts: Parts, cache: CacheSource, options: HFileReaderOptions): HFileReader {
    let reader: HFileReader | null = null;
    try {
      reader = new HFileReader(parts, cache, options.inMemory ?? false);
      if (options.identity !== undefined) checkIdentity(reader, options.identity);
      return reader;
    } catch (error) {
      reader?.cached.close();
      throw locate(error, parts.handle.path, parts.trailer.fileInfoOffset);
    }
  }

  /** Levels of the data index; 1: the root names data blocks. */
  get indexLevels(): number {
    return this.trailer.dataIndexLevels;
  }

  /** A cursor of its own place. Close it, or drop it: it holds only references to blocks. */
  cursor(options: CursorOptions = {}): HFileCursor {
    return new HFileCursor(this, options);
  }

  /** Takes this file's blocks out of the cache and closes the file. Idempotent. */
  async close(): Promise<void> {
    this.rows.close();
    if (!this.#isClosed) this.cached.close();
    this.#isClosed = true;
    await this.#handle.close();
  }

  /**
   * Reads one block and, unless `isKept` is false, adds it to the cache. Callers that want the same block at the same time
   * share one read.
   */
  async load(request: BlockRequest, isKept: boolean = true): Promise<CachedBlock> {
    const under = this.#loading.get(request.offset);
    const loading = under ?? this.#read(request);
    if (under === undefined) this.#loading.set(request.offset, loading);
    try {
      const block = await loading;
      if (isKept) this.cached.add(block, this.#priority(block));
      return block;
    } finally {
      if (under === undefined) this.#loading.delete(request.offset);
    }
  }

  /** As `load`, blocking the thread. */
  loadSync(request: BlockRequest, isKept: boolean = true): CachedBlock {
    const buf = readFullySync(this.#handle, request.offset, request.sizeOnDisk);
    const block = this.#parse(request, buf);
    if (isKept) this.keep(block);
    return block;
  }

  /** Reads data blocks that stand side by side, in one read. They do not go to the cache by themselves; `isKept`: they will. */
  async loadRun(requests: readonly BlockRequest[], isKept: boolean): Promise<CachedBlock[]> {
    let buffers: Buffer[];
    try {
      buffers = await this.#readRun(requests, isKept);
    } catch (error) {
      // The bad sector may lie in a block that the caller never reaches.
      if (!isUnreadable(error) || requests.length === 1) throw error;
      return [await this.#read(requests[0]!)];
    }
    const blocks: CachedBlock[] = [];
    for (const [i, request] of requests.entries()) {
      try {
        blocks.push(this.#parse(request, buffers[i]!));
      } catch (error) {
        // Damage further on is met again, and told, by whoever gets there.
        if (blocks.length === 0) throw error;
        return blocks;
      }
    }
    return blocks;
  }

  /**
   * Notes that the data block of this index entry is about to be loaded, and may begin to read it
   * together with its neighbours (read_around.ts). A neighbour's error is left to whoever needs it.
   */
  readAround(entries: IndexEntries, index: number): void {
    const isAbsent = (offset: number): boolean =>
      !this.cached.has(offset) && !this.#loading.has(offset);
    if (!isAbsent(entries.offsets[index]!)) return;
    const run = this.#around.runAt(entries, index, isAbsent, this.cached.freeBytes);
    if (run === null) return;
    const reading = this.#readRun(run, true);
    for (const [i, request] of run.entries()) {
      const loading = reading.then(
        (buffers) => this.#admit(this.#parse(request, buffers[i]!)),
        () => this.#read(request),
      );
      this.#loading.set(request.offset, loading);
      const settle = (): boolean => this.#loading.delete(request.offset);
      loading.then(settle, settle);
    }
  }

  /** Caches a block, and indexes its rows while they are in the processor's cache. */
  #admit(block: CachedBlock): CachedBlock {
    this.keep(block);
    if (block.kind === 'data') this.rows.learn(block);
    return block;
  }

  async #readRun(requests: readonly BlockRequest[], isKept: boolean): Promise<Buffer[]> {
    const { offset } = requests[0]!;
    const sizes = requests.map(({ sizeOnDisk }) => sizeOnDisk);
    if (isKept) return readApart(this.#handle, offset, sizes);
    const size = sizes.reduce((sum, one) => sum + one, 0);
    const whole = await readFully(this.#handle, offset, size);
    return requests.map((one) => whole.subarray(one.offset - offset).subarray(0, one.sizeOnDisk));
  }

  /** Adds a block that `loadRun` gave to the cache. */
  keep(block: CachedBlock): void {
    this.cached.add(block, this.#priority(block));
  }

  /** Reads and checks one whole block and gives its plain data, whatever its kind, past the cache: for tools. */
  async readPlain(offset: number, sizeOnDisk: number): Promise<PlainBlock> {
    const buf = await readFully(this.#handle, offset, sizeOnDisk);
    return openBlock(this.context, buf, 0, buf.length, offset);
  }

  /** Fills `buf` with the bytes at `offset` and returns it. Throws CorruptionException at the end of the file. */
  readInto(buf: Uint8Array, offset: number): Promise<Uint8Array> {
    return fill(this.#handle, buf, offset);
  }

  /** As `readInto`, blocking the thread. */
  readIntoSync(buf: Uint8Array, offset: number): void {
    fillSync(this.#handle, buf, offset);
  }

  #priority(block: CachedBlock): CachePriority {
    if (block.kind !== 'data') return 'index';
    return this.#isInMemory ? 'inMemory' : 'normal';
  }

  async #read(request: BlockRequest): Promise<CachedBlock> {
    const buf = await readFully(this.#handle, request.offset, request.sizeOnDisk);
    return this.#parse(request, buf);
  }

  #isPlain(magic: string): boolean {
    const isStamped = this.stamp !== null && this.stamp.timestamp !== null;
    return magic === MAGIC_DATA && this.context.codec === null && !isStamped;
  }

  #parse(request: BlockRequest, buf: Uint8Array): CachedBlock {
    const context = this.context;
    const { offset } = request;
    const block = openBlock(context, buf, 0, buf.length, offset);
    if (block.sizeOnDisk !== request.sizeOnDisk) {
      throw new CorruptionException(
        'a block has another size than its index says',
        this.path,
        offset,
      );
    }
    try {
      switch (request.kind) {
        case 'data':
          expectMagic(context, block, MAGIC_DATA, MAGIC_ENCODED_DATA);
          return new DataBlock(
            offset,
            decodeCells(block.encodingId, block.data, this.shape),
            this.shape,
            this.stamp,
            this.#scratch,
            this.#isPlain(block.magic) ? 'plain' : 'decoded',
          );
        case 'index':
          expectMagic(context, block, MAGIC_LEAF_INDEX, MAGIC_INTERMEDIATE_INDEX);
          return new IndexChunk(offset, readNonRootEntries(block.data, this.sizeBytes), this.stamp);
        case 'bloom':
          expectMagic(context, block, MAGIC_BLOOM_CHUNK);
          return new BloomChunk(offset, block.data);
      }
    } catch (error) {
      throw locate(error, this.path, offset);
    }
  }
}

function checkIdentity(reader: HFileReader, identity: HFileIdentity): void {
  check(
    hasIdentity(reader, identity),
    "the file is not the one that the manifest describes (see 'cellar check')",
  );
}

function bloomOf(parts: Parts, magic: string): BloomMeta | null {
  const block = parts.blooms.find((candidate) => candidate.magic === magic);
  if (block === undefined) return null;
  try {
    return decodeBloomMeta(block.data, parts.sizeBytes);
  } catch (error) {
    throw locate(error, parts.handle.path, block.offset);
  }
}
