/**
 * Bounds what open scanners hold between their steps: flushed memstores, and a cursor with a block
 * for each file. The oldest scanners are suspended first, which their callers do not notice. A
 * scanner that stopped inside a row cannot be suspended, and is reset at a higher limit.
 */
import type { Memstore, RegionVersion } from '../../../storage/region/index.ts';

export interface ReleasableScan {
  /** The version whose memstores the cursors read; null without cursors. */
  readonly version: RegionVersion | null;
  /** Releases the cursors until the next step. Returns false inside a row or a step. */
  suspend(): boolean;
  /** Releases the cursors and makes the next step fail. Returns false inside a step. */
  reset(reason: string): boolean;
}

/** The share of `memstoreBytes` above which scanners are suspended. */
const SUSPEND_SHARE = 1 / 4;
/** The oldest scanner is suspended when this many hold cursors. */
export const SCANS_ACTIVE_MAX = 512;
/** The oldest scanner is reset, if it stopped inside a row, when this many hold cursors. */
export const SCANS_IN_ROW_MAX = 10_000;

export class OpenScans {
  readonly #memstoreBytes: number;
  /** The oldest first. */
  readonly #scans = new Set<ReleasableScan>();
  readonly #flushed = new WeakSet<Memstore>();

  /**
   * `memstoreBytes` limits the flushed memstores that scanners keep in memory. Above a quarter of
   * it, scanners are suspended. Above all of it, they are reset.
   */
  constructor(memstoreBytes: number) {
    this.#memstoreBytes = memstoreBytes;
  }

  /** Bytes of flushed memstores that open scanners keep in memory. */
  get heldBytes(): number {
    return sumBytes(this.#holders().keys());
  }

  add(scan: ReleasableScan): void {
    const scans = this.#scans;
    if (scans.has(scan)) return;
    if (scans.size >= SCANS_ACTIVE_MAX) this.#releaseOldest();
    scans.add(scan);
  }

  delete(scan: ReleasableScan): void {
    this.#scans.delete(scan);
  }

  /** Notes the memstores that `next` no longer has, and enforces the limits. */
  retire(old: RegionVersion, next: RegionVersion | null): void {
    const kept = next === null ? [] : memstoresOf(next);
    const gone = memstoresOf(old).filter((memstore) => !kept.includes(memstore));
    for (const memstore of gone) this.#flushed.add(memstore);
    if (gone.length === 0 || this.#scans.size === 0) return;
    this.#shrink(this.#memstoreBytes * SUSPEND_SHARE, (scan) => scan.suspend());
    const reason = `idle scanners held more than memstoreBytes = ${this.#memstoreBytes} bytes of flushed memstores`;
    // The last holder stays, so that a single scanner never fails.
    this.#shrink(this.#memstoreBytes, (scan, isLast) => !isLast && scan.reset(reason));
  }

  #releaseOldest(): void {
    const scans = this.#scans;
    const oldest = scans.values().next().value!;
    if (oldest.suspend()) return;
    const reason = `${SCANS_IN_ROW_MAX} other scanners are open inside a row`;
    if (scans.size >= SCANS_IN_ROW_MAX && oldest.reset(reason)) return;
    scans.delete(oldest);
    scans.add(oldest);
  }

  /** Releases scanners, the oldest first, until the others hold at most `bytesMax`. */
  #shrink(bytesMax: number, release: (scan: ReleasableScan, isLast: boolean) => boolean): void {
    const holders = this.#holders();
    let bytes = sumBytes(holders.keys());
    const holding = [...this.#scans].filter((scan) => this.#heldBy(scan).length > 0);
    for (const scan of holding) {
      if (bytes <= bytesMax) return;
      const held = this.#heldBy(scan);
      if (!release(scan, scan === holding.at(-1))) continue;
      for (const memstore of held) {
        const count = holders.get(memstore)! - 1;
        holders.set(memstore, count);
        if (count === 0) bytes -= memstore.heapBytes;
      }
    }
  }

  /** Returns the number of scanners that hold each flushed memstore. */
  #holders(): Map<Memstore, number> {
    const holders = new Map<Memstore, number>();
    for (const scan of this.#scans) {
      for (const held of this.#heldBy(scan)) holders.set(held, (holders.get(held) ?? 0) + 1);
    }
    return holders;
  }

  #heldBy({ version }: ReleasableScan): Memstore[] {
    return version === null ? [] : memstoresOf(version).filter((held) => this.#flushed.has(held));
  }
}

const memstoresOf = ({ stores }: RegionVersion): Memstore[] =>
  stores.flatMap(({ memstores }) => memstores);

function sumBytes(memstores: Iterable<Memstore>): number {
  let bytes = 0;
  for (const { heapBytes } of memstores) bytes += heapBytes;
  return bytes;
}
