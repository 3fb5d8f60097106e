/** The disk space that a load leaves to other writers while it has a spill file. */
import { DiskFullException } from '../../../io/index.ts';
import { measureFreeBytes } from '../background/disk_space.ts';
import type { RegionServer } from '../region_server.ts';

const SPARE_SHARE = 0.1;

export class DiskMargin {
  readonly #engine: RegionServer;
  #spareBytes: number | null = null;

  constructor(engine: RegionServer) {
    this.#engine = engine;
  }

  /**
   * Throws DiskFullException unless so many further bytes leave a tenth of the space that the first
   * call found, and at least a WAL segment. A spill file of `spillBytes` that is no larger than the WAL
   * of batches may take that margin, because batches would take it too.
   */
  async require(bytes: number, spillBytes: number): Promise<void> {
    const { layout, settings } = this.#engine;
    const freeBytes = await measureFreeBytes(this.#engine);
    if (freeBytes === Infinity) return;
    this.#spareBytes ??= Math.max(SPARE_SHARE * freeBytes, settings.logSegmentBytes);
    const walBytes = settings.memstoreBytes + settings.logSegmentBytes;
    if (freeBytes - bytes < (spillBytes > walBytes ? this.#spareBytes : 0))
      throw new DiskFullException('stopped sorting rows before the disk was full', layout.dir);
  }
}
