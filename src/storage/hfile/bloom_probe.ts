/**
 * Probes the Bloom filters of a file, synchronously. If a chunk is not in memory, a probe returns
 * PROBE_WAIT, and the caller awaits `load…` for the same key and retries. The retry uses the loaded
 * chunk even if the cache has not kept it.
 */
import type { BlockLookup, BlockRequest, CachedBlock } from './block_cache.ts';
import { KeyHash, columnKeySize, findColumnChunk, findRowChunk, putColumnKey } from './bloom.ts';
import type { BloomMeta } from './bloom.ts';
import type { HFileProperties } from './properties.ts';

/** The file certainly has no such cell. */
export const PROBE_ABSENT = 0;
/** It may have some; also when there is no filter that could tell. */
export const PROBE_MAYBE = 1;
/** The chunk is not in memory. */
export const PROBE_WAIT = 2;
export type ProbeAnswer = typeof PROBE_ABSENT | typeof PROBE_MAYBE | typeof PROBE_WAIT;

interface ProbeDependencies {
  readonly properties: HFileProperties;
  readonly bloom: BloomMeta | null;
  readonly cached: BlockLookup;
  readonly load: (request: BlockRequest) => Promise<CachedBlock>;
  readonly loadSync?: (request: BlockRequest) => CachedBlock;
  /** As `HFileReader#readNow`. */
  readonly readNow?: (request: BlockRequest) => CachedBlock | null;
}

export class BloomProbe {
  /** The general filter is ROWCOL, so it can rule out columns but not whole rows. */
  readonly knowsColumns: boolean;
  /** The file has markers of whole families, or may have. */
  readonly hasFamilyMarkers: boolean;
  readonly #deps: ProbeDependencies;
  /** The last loaded chunk, held for the retry in case the cache does not keep it. */
  #loaded: CachedBlock | null = null;
  /** The column key that is being asked for. */
  #columnKey: Uint8Array = new Uint8Array(256);
  readonly #hash: KeyHash = new KeyHash();

  constructor(deps: ProbeDependencies) {
    this.#deps = deps;
    this.knowsColumns = deps.bloom !== null && deps.properties.bloomType === 'ROWCOL';
    this.hasFamilyMarkers = deps.properties.deleteFamilyCount !== 0n;
  }

  /** Whether the file may hold a cell of the row. `hash`: the row's, if the caller has it. */
  mightContainRow(
    row: Uint8Array,
    rowAt: number,
    rowLength: number,
    hash: KeyHash | null = null,
  ): ProbeAnswer {
    const { bloom } = this.#deps;
    if (bloom === null) return PROBE_MAYBE;
    const length = this.#rowKeyLength(rowLength);
    if (length < 0) return PROBE_MAYBE;
    const chunk = findRowChunk(bloom.chunks, row, rowAt, length);
    return this.#probe(bloom, chunk, row, rowAt, length, hash);
  }

  async loadForRow(row: Uint8Array, rowAt: number, rowLength: number): Promise<void> {
    const { bloom } = this.#deps;
    const length = this.#rowKeyLength(rowLength);
    if (bloom === null || length < 0) return;
    await this.#load(bloom, findRowChunk(bloom.chunks, row, rowAt, length));
  }

  /** As `loadForRow` after PROBE_WAIT, blocking the thread. Returns false if the file cannot do that. */
  loadForRowSync(row: Uint8Array, rowAt: number, rowLength: number): boolean {
    const { bloom, loadSync } = this.#deps;
    if (bloom === null || loadSync === undefined) return false;
    const chunk = findRowChunk(bloom.chunks, row, rowAt, this.#rowKeyLength(rowLength));
    this.#loaded = loadSync(requestFor(bloom, chunk));
    return true;
  }

  /**
   * Returns whether the file may hold a cell of the column. Family markers need their own probe.
   */
  mightContainColumn(
    row: Uint8Array,
    rowAt: number,
    rowLength: number,
    qualifier: Uint8Array,
    qualifierAt: number,
    qualifierLength: number,
  ): ProbeAnswer {
    const { bloom, properties } = this.#deps;
    if (properties.bloomType !== 'ROWCOL') return this.mightContainRow(row, rowAt, rowLength);
    if (bloom === null) return PROBE_MAYBE;
    const length = this.#putKey(row, rowAt, rowLength, qualifier, qualifierAt, qualifierLength);
    const chunk = findColumnChunk(bloom.chunks, this.#columnKey, length);
    return this.#probe(bloom, chunk, this.#columnKey, 0, length);
  }

  async loadForColumn(
    row: Uint8Array,
    rowAt: number,
    rowLength: number,
    qualifier: Uint8Array,
    qualifierAt: number,
    qualifierLength: number,
  ): Promise<void> {
    const { bloom, properties } = this.#deps;
    if (properties.bloomType !== 'ROWCOL') return this.loadForRow(row, rowAt, rowLength);
    if (bloom === null) return;
    const length = this.#putKey(row, rowAt, rowLength, qualifier, qualifierAt, qualifierLength);
    await this.#load(bloom, findColumnChunk(bloom.chunks, this.#columnKey, length));
  }

  /** Length of the filter's key for a row; -1 if its keys are not rows. */
  #rowKeyLength(rowLength: number): number {
    const { bloomType, bloomPrefixLength } = this.#deps.properties;
    if (bloomType === 'ROW') return rowLength;
    if (bloomType !== 'ROWPREFIX_FIXED_LENGTH' || bloomPrefixLength <= 0) return -1;
    return Math.min(rowLength, bloomPrefixLength);
  }

  #putKey(
    row: Uint8Array,
    rowAt: number,
    rowLength: number,
    qualifier: Uint8Array,
    qualifierAt: number,
    qualifierLength: number,
  ): number {
    const size = columnKeySize(rowLength, qualifierLength);
    if (this.#columnKey.length < size) this.#columnKey = new Uint8Array(2 * size);
    return putColumnKey(
      this.#columnKey,
      row,
      rowAt,
      rowLength,
      qualifier,
      qualifierAt,
      qualifierLength,
    );
  }

  #probe(
    bloom: BloomMeta,
    chunk: number,
    key: Uint8Array,
    keyAt: number,
    keyLength: number,
    hash: KeyHash | null = null,
  ): ProbeAnswer {
    if (chunk < 0) return PROBE_ABSENT;
    const offset = bloom.chunks.offsets[chunk]!;
    const loaded = this.#loaded;
    const isLoaded = loaded !== null && loaded.offset === offset;
    // Release the chunk after one use, so that it does not stay in memory outside the cache.
    if (isLoaded) this.#loaded = null;
    const { cached, readNow } = this.#deps;
    const block = isLoaded ? loaded : (cached.get(offset) ?? readNow?.(requestFor(bloom, chunk)));
    if (block?.kind !== 'bloom') return PROBE_WAIT;
    const { hashType, hashCount } = bloom;
    let known = hash;
    if (known?.fits(hashType, keyLength) !== true) {
      known = this.#hash;
      known.set(key, keyAt, keyLength, hashType);
    }
    return block.mightContain(hashCount, known.first, known.second()) ? PROBE_MAYBE : PROBE_ABSENT;
  }

  async #load(bloom: BloomMeta, chunk: number): Promise<void> {
    if (chunk >= 0) this.#loaded = await this.#deps.load(requestFor(bloom, chunk));
  }
}

function requestFor({ chunks }: BloomMeta, chunk: number): BlockRequest {
  return { kind: 'bloom', offset: chunks.offsets[chunk]!, sizeOnDisk: chunks.sizes[chunk]! };
}
