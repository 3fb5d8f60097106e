/**
 * The page buffers of scans that have ended, for the next scans. V8 counts buffers against the
 * limit of its heap, and a server's heap is small: with a new buffer for each short scan, it ran a
 * full collection every few hundred scans.
 */
import { CellBatch } from '../../../storage/region/index.ts';
import type { CellLayout } from '../../../storage/region/index.ts';

/** A larger buffer is not kept, so all spares together take at most 8 MiB. */
const CHUNK_BYTES_MAX: number = 128 * 1024;
const SPARES_MAX = 64;

export class SpareBatches {
  readonly #spares: CellBatch[] = [];

  /** Returns an empty batch, with a spare buffer if there is one. */
  take(layout: CellLayout): CellBatch {
    const batch = new CellBatch(CHUNK_BYTES_MAX, layout);
    const spare = this.#spares.pop();
    if (spare !== undefined) batch.takeFreeSpaceOf(spare);
    return batch;
  }

  /** Takes the batch's buffer away from it. No response may refer to its bytes any more. */
  recycle(batch: CellBatch): void {
    if (this.#spares.length === SPARES_MAX) return;
    batch.reset();
    batch.rewind();
    const spare = new CellBatch(CHUNK_BYTES_MAX);
    spare.takeFreeSpaceOf(batch);
    this.#spares.push(spare);
  }
}
