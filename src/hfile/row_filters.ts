/**
 * The ROW Bloom filters of several files asked together whether any of them can hold a row.
 *
 * The first keys of all their chunks, in order, cut the rows into segments; within a segment each file has one chunk that may
 * know the row, or none. So one search finds the chunks of all files, and the cache is not looked through:
 *
 *     #prefixes   a segment's first key, six bytes after those that all share (data_block.ts)
 *     #chunks     segment × file: index of the file's chunk, -1 before its first
 *     #handles    segment × file: that chunk in the block cache, null until it was found there, empty once it has left
 *
 * Measured on 1,000,000 rows in five files: a whole get of a missing row takes two thirds of the CPU time that it takes where
 * one file is asked after the other (3.0 and 2.0 microseconds on a busy machine).
 */
import type { BlockHandle, CacheFile } from './block_cache.ts';
import { HASH_MURMUR } from './hashes.ts';
import type { BloomMeta, KeyHash } from './bloom.ts';
import { compareShort, compareStart, prefixNumber, sharedLength } from './data_block.ts';
import type { HFileProperties } from './properties.ts';

/** What is needed of an open file. */
export interface FilteredFile {
  readonly properties: HFileProperties;
  readonly bloom: BloomMeta | null;
  readonly cached: CacheFile;
}

/** Segments times files; above it the table would not be small beside the filters. */
const PLACES_MAX = 65_536;
/** The cache is told of every so manieth use: it only has to know that chunks are hot. A power of two. */
const USES_TOLD = 16;

interface Boundary {
  readonly buf: Uint8Array;
  readonly at: number;
  readonly length: number;
}

export class RowFilters {
  readonly #blooms: readonly BloomMeta[];
  readonly #caches: readonly CacheFile[];
  readonly #boundaries: readonly Boundary[];
  readonly #skip: number;
  readonly #prefixes: Float64Array;
  readonly #chunks: Int32Array;
  readonly #handles: (BlockHandle | null)[];
  #uses = 0;

  private constructor(blooms: readonly BloomMeta[], caches: readonly CacheFile[]) {
    this.#blooms = blooms;
    this.#caches = caches;
    const boundaries = boundariesOf(blooms);
    const first = boundaries[0]!;
    const last = boundaries[boundaries.length - 1]!;
    const skip = sharedLength(first.buf, first.at, first.length, last.buf, last.at, last.length);
    this.#boundaries = boundaries;
    this.#skip = skip;
    this.#prefixes = Float64Array.from(boundaries, ({ buf, at, length }) =>
      prefixNumber(buf, at + skip, length - skip),
    );
    this.#chunks = chunksOf(boundaries, blooms);
    this.#handles = new Array<BlockHandle | null>(this.#chunks.length).fill(null);
  }

  /** Null if not every file has a filter of whole rows with HBase's usual hash, or if they have too many chunks. */
  static of(files: readonly FilteredFile[]): RowFilters | null {
    const blooms: BloomMeta[] = [];
    let chunks = 0;
    for (const { bloom, properties } of files) {
      if (bloom === null || bloom.hashType !== HASH_MURMUR) return null;
      if (properties.bloomType !== 'ROW') return null;
      blooms.push(bloom);
      chunks += bloom.chunks.count;
    }
    if (chunks === 0 || chunks * files.length > PLACES_MAX) return null;
    return new RowFilters(
      blooms,
      files.map(({ cached }) => cached),
    );
  }

  /** True: no file has the row. False says nothing; also where a filter is not in memory. `hash`: the row's. */
  excludes(row: Uint8Array, rowAt: number, rowLength: number, hash: KeyHash): boolean {
    const segment = this.#segmentOf(row, rowAt, rowLength);
    if (segment < 0) return true;
    const blooms = this.#blooms;
    const from = segment * blooms.length;
    if ((++this.#uses & (USES_TOLD - 1)) === 0) this.#tell(from);
    const first = hash.first;
    const second = hash.second();
    for (let file = 0; file < blooms.length; file++) {
      const place = from + file;
      if (this.#chunks[place]! < 0) continue;
      let block = this.#handles[place]?.block ?? null;
      if (block === null) {
        block = this.#find(place, file);
        if (block === null) return false;
      }
      if (block.kind !== 'bloom') return false;
      if (block.mightContain(blooms[file]!.hashCount, first, second)) return false;
    }
    return true;
  }

  #find(place: number, file: number): BlockHandle['block'] {
    const offset = this.#blooms[file]!.chunks.offsets[this.#chunks[place]!]!;
    const handle = this.#caches[file]!.handle(offset) ?? null;
    this.#handles[place] = handle;
    return handle === null ? null : handle.block;
  }

  #tell(from: number): void {
    for (let place = from; place < from + this.#blooms.length; place++) {
      this.#handles[place]?.touch();
    }
  }

  /** The segment that a row is in; -1 before the first. */
  #segmentOf(row: Uint8Array, rowAt: number, rowLength: number): number {
    const boundaries = this.#boundaries;
    const skip = this.#skip;
    const { buf, at } = boundaries[0]!;
    const start = compareStart(row, rowAt, rowLength, buf, at, skip);
    if (start !== 0) return start < 0 ? -1 : boundaries.length - 1;
    const wanted = prefixNumber(row, rowAt + skip, rowLength - skip);
    const prefixes = this.#prefixes;
    let low = 0;
    let high = prefixes.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      const prefix = prefixes[middle]!;
      const isAfter =
        prefix !== wanted
          ? prefix > wanted
          : compareTo(boundaries[middle]!, row, rowAt, rowLength) > 0;
      if (isAfter) high = middle;
      else low = middle + 1;
    }
    return low - 1;
  }
}

/** The first keys of all chunks in order, each once. */
function boundariesOf(blooms: readonly BloomMeta[]): Boundary[] {
  const all: Boundary[] = [];
  for (const { chunks } of blooms) {
    for (let i = 0; i < chunks.count; i++) {
      all.push({ buf: chunks.keys, at: chunks.keysAt[i]!, length: chunks.keyLengths[i]! });
    }
  }
  all.sort((a, b) => compareTo(a, b.buf, b.at, b.length));
  return all.filter((one, i) => {
    const before = all[i - 1];
    return before === undefined || compareTo(before, one.buf, one.at, one.length) !== 0;
  });
}

function chunksOf(boundaries: readonly Boundary[], blooms: readonly BloomMeta[]): Int32Array {
  const places = new Int32Array(boundaries.length * blooms.length);
  blooms.forEach(({ chunks }, file) => {
    let chunk = -1;
    boundaries.forEach((boundary, segment) => {
      const { buf, at, length } = boundary;
      while (
        chunk + 1 < chunks.count &&
        compareShort(
          chunks.keys,
          chunks.keysAt[chunk + 1]!,
          chunks.keyLengths[chunk + 1]!,
          buf,
          at,
          length,
        ) <= 0
      ) {
        chunk++;
      }
      places[segment * blooms.length + file] = chunk;
    });
  });
  return places;
}

const compareTo = (
  { buf, at, length }: Boundary,
  row: Uint8Array,
  rowAt: number,
  rowLength: number,
): number => compareShort(buf, at, length, row, rowAt, rowLength);
