/** Manages the log's segment files: lists and creates them, and releases those no longer needed. */
import type { Env, FileSystem } from '../../io/index.ts';
import { Mutex, StoreException, invariant, linkOrCopy, parentOf } from '../../io/index.ts';
import { compareHalves } from './format.ts';
import { copySegmentInfo, createSegment, type OpenSegment, type SegmentInfo } from './segment.ts';

/** Keeps segments from being released. `release` is idempotent. */
export interface LogHold {
  release(): void;
}

interface HeldFrom extends LogHold {
  readonly high: number;
  readonly low: number;
}

interface Spare {
  /** The segment that the file last held. */
  readonly number: number;
  readonly path: string;
  readonly sizeBytes: number;
  readonly generation: number;
}

const SPARES_MAX = 2;

interface SegmentStoreOptions {
  readonly dir: string;
  /** The folder for released segments that are kept; null if there is none. */
  readonly archiveDir: string | null;
  readonly recordStart: ((segment: number) => Promise<void>) | null;
  /** Usual size of a segment, bytes. */
  readonly segmentBytes: number;
  /** 16 bytes. */
  readonly storeId: Uint8Array;
}

export class SegmentStore {
  /** In the order of the log; the last one takes records. */
  readonly live: SegmentInfo[];
  readonly #env: Env;
  readonly #options: SegmentStoreOptions;
  readonly #holds: Set<HeldFrom> = new Set();
  readonly #spares: Spare[] = [];
  #nextNumber: number;
  /** The files of segments below this number are not recycled. */
  #recycledFrom = 0;
  #isParentSynced = false;
  readonly #releasing = new Mutex();

  constructor(
    env: Env,
    options: SegmentStoreOptions,
    live: readonly SegmentInfo[],
    nextNumber: number,
  ) {
    this.#env = env;
    this.#options = options;
    this.live = live.map(copySegmentInfo);
    this.#nextNumber = nextNumber;
  }

  /** Creates the segment after `previous`, in a recycled file if one is large enough. */
  async create(sizeBytes: number, previous: number): Promise<OpenSegment> {
    const { dir, storeId } = this.#options;
    if (!this.#isParentSynced) {
      await this.#env.fs.ensureFolder(dir);
      await this.#env.fs.syncFolder(parentOf(dir));
      this.#isParentSynced = true;
    }
    const at = this.#spares.findIndex(
      (spare) => spare.sizeBytes >= sizeBytes && spare.number >= this.#recycledFrom,
    );
    const spare = at < 0 ? null : this.#spares.splice(at, 1)[0]!;
    const number = this.#nextNumber;
    const generation = spare === null ? 0 : spare.generation + 1;
    const header = { number, previous, generation, storeId };
    const size = spare === null ? sizeBytes : spare.sizeBytes;
    const path = spare === null ? null : spare.path;
    const segment = await createSegment(this.#env, dir, header, size, path);
    this.#nextNumber = number + 1;
    return segment;
  }

  /** Records where the log starts, before `first` takes this writer's first record. */
  async announce(first: SegmentInfo): Promise<void> {
    try {
      await this.#options.recordStart?.((this.live[0] ?? first).number);
    } catch (error) {
      // The log is valid without it, and a full disk must not stop the drop that frees space.
      if (!(error instanceof StoreException)) throw error;
    }
  }

  /** Removes a segment that holds no record. Its file is gone from the disk when this resolves. */
  async discard(segment: OpenSegment): Promise<void> {
    await segment.handle.close();
    await this.#env.fs.remove(segment.path);
    await this.#env.fs.syncFolder(this.#options.dir);
  }

  /**
   * Excludes all existing segments from recycling, and returns the next segment number. Segments
   * from that number on contain none of their bytes. Must not be called while `create` runs.
   */
  endRecycling(): number {
    return (this.#recycledFrom = this.#nextNumber);
  }

  /** Removes the files kept for reuse, durably. */
  async removeSpares(): Promise<void> {
    await this.#removeSpares();
    await this.#env.fs.syncFolder(this.#options.dir);
  }

  /** Bytes of the files kept for reuse. */
  get spareBytes(): number {
    return this.#spares.reduce((sum, spare) => sum + spare.sizeBytes, 0);
  }

  /** Bytes of all live segments. */
  get bytes(): number {
    return this.live.reduce((sum, info) => sum + info.sizeBytes, 0);
  }

  hold(high: number, low: number): LogHold {
    const held: HeldFrom = { high, low, release: () => void this.#holds.delete(held) };
    this.#holds.add(held);
    return held;
  }

  /**
   * Releases the oldest segments whose records are all below the TSO and below every hold, up to
   * but excluding `busyFrom`. Each removal is durable before the next begins, so a crash leaves no
   * gap.
   */
  releaseBelow(high: number, low: number, busyFrom: number, archive: boolean): Promise<number> {
    const run = async (): Promise<number> => {
      const isReleasable = (info: SegmentInfo): boolean =>
        this.#isReleasable(info, high, low, busyFrom);
      const kept = this.live.find((info) => !isReleasable(info));
      if (kept === undefined || kept === this.live[0]) return 0;
      await this.#options.recordStart?.(kept.number);
      let count = 0;
      // A hold may have been taken during a wait.
      while (this.live[0]!.number < kept.number && isReleasable(this.live[0]!)) {
        await this.#release(this.live[0]!, archive);
        this.live.shift();
        count++;
      }
      return count;
    };
    return this.#releasing.run(run);
  }

  #isReleasable(info: SegmentInfo, high: number, low: number, busyFrom: number): boolean {
    if (info.number >= busyFrom) return false;
    const { lastHigh, lastLow } = info;
    if (compareHalves(lastHigh, lastLow, high, low) >= 0) return false;
    for (const held of this.#holds) {
      if (compareHalves(lastHigh, lastLow, held.high, held.low) >= 0) return false;
    }
    return true;
  }

  async #release(info: SegmentInfo, archive: boolean): Promise<void> {
    const { dir, archiveDir, segmentBytes } = this.#options;
    const { fs } = this.#env;
    // A displaced holder may have finished its own release of this segment.
    if ((await fs.stat(info.path)) === null) return fs.syncFolder(dir);
    if (archive) {
      invariant(archiveDir !== null, 'the log has no archive folder', dir);
      await fs.ensureFolder(archiveDir);
      // Its parent may be new too.
      await fs.syncFolder(parentOf(archiveDir));
      await fs.syncFolder(parentOf(parentOf(archiveDir)));
      await linkIntoArchive(fs, info.path, `${archiveDir}/${nameOf(info.path)}`);
      await fs.syncFolder(archiveDir);
      await fs.remove(info.path);
    } else if (
      info.sizeBytes === segmentBytes &&
      info.number >= this.#recycledFrom &&
      this.#spares.length < SPARES_MAX
    ) {
      const path = info.path.replace(/wal$/, 'free');
      await fs.rename(info.path, path);
      // The old name must be gone before a new header goes into the file.
      await fs.syncFolder(dir);
      const { number, sizeBytes, generation } = info;
      this.#spares.push({ number, path, sizeBytes, generation });
      return;
    } else {
      await fs.remove(info.path);
    }
    await fs.syncFolder(dir);
  }

  /** Removes the files kept for reuse. */
  close(): Promise<void> {
    return this.#removeSpares();
  }

  async #removeSpares(): Promise<void> {
    await this.#releasing.settled();
    for (let spare; (spare = this.#spares.pop()) !== undefined;) {
      try {
        await this.#env.fs.remove(spare.path);
      } catch (error) {
        this.#spares.push(spare);
        throw error;
      }
    }
  }
}

/**
 * Keeps an equal file that an earlier attempt left. A displaced holder that made it may remove
 * `path` at any time, so the segment must never be without its archived name.
 */
async function linkIntoArchive(fs: FileSystem, path: string, archived: string): Promise<void> {
  if ((await fs.stat(archived)) !== null) {
    if (Buffer.compare(await fs.readFile(path), await fs.readFile(archived)) === 0) return;
    await fs.remove(archived);
  }
  await linkOrCopy(fs, path, archived);
}

function nameOf(path: string): string {
  return path.slice(path.lastIndexOf('/') + 1);
}
