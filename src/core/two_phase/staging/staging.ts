/**
 * The cells that a transaction has loaded and not yet prepared, in the order of (seq, line). Each
 * request has one buffer in shared memory, so a worker reads it without a copy.
 */
import { types } from 'node:util';
import { allocateShared } from '../../../io/index.ts';
import type { MutationBuffer } from '../../../storage/region/index.ts';

/** Identifies the family of a file or a group of cells. */
export interface LoadStore {
  readonly tableId: number;
  readonly familyId: number;
}

/** The cells of one request, in its order. Entry i of the arrays is cell i, in `buf`. */
export interface LoadBatch {
  readonly seq: number;
  /** Cells of the same request that are in earlier batches. */
  readonly firstIndex: number;
  /** Milliseconds, for `timestamps: "load"`. */
  readonly loadedMs: number;
  readonly buf: Uint8Array;
  readonly at: Uint32Array;
  readonly length: Uint32Array;
  /** The families that have a cell in the batch. */
  readonly stores: readonly LoadStore[];
  /** Index in `stores`. */
  readonly store: Uint32Array;
}

/** Cells from `from` on are of this table. */
interface Stretch {
  readonly from: number;
  readonly tableId: number;
  readonly familyIds: readonly number[];
}

/** Collects the cells of a request. The transaction gets none of them before `build`. */
export class BatchBuilder {
  /** The cells so far; to be added to. */
  readonly mutation: MutationBuffer;
  readonly #stretches: Stretch[] = [];
  operations = 0;
  /** The request is KeyValues, each of which counts as an operation. */
  isBinary = false;

  /** The builder owns `mutation` until `build`; the next request may then reuse it. */
  constructor(mutation: MutationBuffer) {
    mutation.clear();
    this.mutation = mutation;
  }

  get sizeBytes(): number {
    return this.mutation.size;
  }

  get cellCount(): number {
    return this.mutation.count;
  }

  /** The cells that follow are of this table. */
  enter(tableId: number, familyIds: readonly number[]): void {
    this.#stretches.push({ from: this.mutation.count, tableId, familyIds });
  }

  /** Returns the cells so far, copied into memory from the pool. */
  build(seq: number, loadedMs: number, pool: SharedMemory, firstIndex: number = 0): LoadBatch {
    const { buf, size, count, at, length } = this.mutation;
    const words = Math.ceil(size / 4) * 4;
    const memory = pool.take(words + 12 * count);
    const bytes = new Uint8Array(memory, 0, size);
    bytes.set(buf.subarray(0, size));
    const numbers = (n: number): Uint32Array =>
      new Uint32Array(memory, words + 4 * n * count, count);
    const batch = {
      seq,
      firstIndex,
      loadedMs,
      buf: bytes,
      at: numbers(0),
      length: numbers(1),
      store: numbers(2),
    };
    for (let i = 0; i < count; i++) {
      batch.at[i] = at[i]!;
      batch.length[i] = length[i]!;
    }
    const stores: LoadStore[] = [];
    for (const [i, stretch] of this.#stretches.entries()) {
      this.#place(stretch, this.#stretches[i + 1]?.from ?? count, stores, batch.store);
    }
    return { ...batch, stores };
  }

  #place(stretch: Stretch, end: number, stores: LoadStore[], store: Uint32Array): void {
    const { tableId, familyIds } = stretch;
    const places = familyIds.map((familyId) =>
      stores.findIndex((one) => one.tableId === tableId && one.familyId === familyId),
    );
    const { family } = this.mutation;
    for (let i = stretch.from; i < end; i++) {
      const index = family[i]!;
      if (places[index]! < 0) {
        places[index] = stores.length;
        stores.push({ tableId, familyId: familyIds[index]! });
      }
      store[i] = places[index]!;
    }
  }
}

/** The most memory that the pool keeps for later requests. */
const KEPT_BYTES_MAX: number = 16 * 1024 * 1024;

/**
 * A pool of shared memory for requests. Buffers are reused because a worker holds each one that it
 * has seen until its own heap is collected, which may be much later.
 */
export class SharedMemory {
  #free: SharedArrayBuffer[] = [];
  #freeBytes = 0;

  /** At least so many bytes, of any content. */
  take(bytes: number): ArrayBufferLike {
    const fits = ({ byteLength }: SharedArrayBuffer): boolean =>
      byteLength >= bytes && byteLength <= 2 * bytes + 4096;
    const found = this.#free.find(fits);
    if (found === undefined) return allocateShared(bytes);
    this.#free = this.#free.filter((one) => one !== found);
    this.#freeBytes -= found.byteLength;
    return found;
  }

  /** Recycles the memory of batches that are no longer read. */
  give(batches: readonly LoadBatch[]): void {
    for (const { buf } of batches) {
      const { buffer } = buf;
      if (!types.isSharedArrayBuffer(buffer)) continue;
      if (this.#freeBytes + buffer.byteLength > KEPT_BYTES_MAX) continue;
      this.#free.push(buffer);
      this.#freeBytes += buffer.byteLength;
    }
  }
}

/** The summary of a load by which a repeat is recognized. */
export interface LoadedRequest {
  readonly loadedMs: number;
  readonly crc: number;
  readonly rows: number;
  readonly cells: number;
  readonly bytes: number;
}
