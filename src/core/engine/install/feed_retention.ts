/**
 * Decides how far back the WAL is kept for the change feed: for `binlog_ttl_seconds`, and beyond
 * that for open readers and leased pins. `binlog_max_bytes` overrides all three.
 */
import { greater, joinHalves, lesser } from '../../../base/cell/index.ts';
import type { Manifest } from '../../../storage/manifest/index.ts';
import { tsoFrom } from '../../../storage/tso/index.ts';
import type { Oracle } from '../../../storage/tso/index.ts';
import { listLeasedPins } from '../state/pins.ts';

/** Health warns of a reader that needs more than this share of `binlog_max_bytes`. */
const WARNING_SHARE = 0.5;

export interface SizedSegment {
  readonly sizeBytes: number;
  readonly firstHigh: number;
  readonly firstLow: number;
}

export interface FeedHold {
  /** Moves the reader's position up. */
  advance(tso: bigint): void;
  /** Returns whether the size limit has evicted records that the reader has yet to read. */
  isLost(): boolean;
  /** Idempotent. */
  release(): void;
}

interface RetentionDependencies {
  readonly manifest: Manifest;
  readonly oracle: Oracle;
  readonly log: { readonly segments: readonly SizedSegment[] } | null;
}

export class FeedRetention {
  readonly #deps: RetentionDependencies;
  readonly #readers = new Set<{ tso: bigint }>();
  /** The archive at the last pass; empty without a size limit. */
  #archived: readonly SizedSegment[] = [];
  /** Below this TSO the archive did not fit into the limit at the last pass. */
  #fitsFrom = 0n;
  #lostBelow = 0n;

  constructor(deps: RetentionDependencies) {
    this.#deps = deps;
  }

  /** The size limit has evicted the feed below this TSO since the store was opened. */
  get lostBelow(): bigint {
    return this.#lostBelow;
  }

  /** Keeps the WAL from `tso` on for an open reader, as far as the size limit allows. */
  hold(tso: bigint): FeedHold {
    const reader = { tso };
    this.#readers.add(reader);
    return {
      advance: (to) => void (reader.tso = greater(reader.tso, to)),
      isLost: () => reader.tso < this.#lostBelow,
      release: () => void this.#readers.delete(reader),
    };
  }

  /** Returns the TSOs above which the retention, each pin and each reader need the WAL. */
  needs(nowMs: number): bigint[] {
    const kept = this.#pins(nowMs).map(({ tso }) => tso);
    if (this.#deps.oracle.knobs.enable_feature_binlog) kept.push(this.#oldestByAge(nowMs));
    // A reader that keeps up may be in the newest segment, even if that alone exceeds the limit.
    const readerFloor = lesser(this.#fitsFrom, firstTsoOf(this.#archived.at(-1)));
    const needs = [
      ...kept.map((tso) => greater(tso, this.#fitsFrom)),
      ...this.#positions().map((tso) => greater(tso, readerFloor)),
    ];
    return needs.map((tso) => greater(tso, this.#lostBelow));
  }

  /** Returns whether an open reader has yet to read the commit with this TSO. */
  hasReaderUpTo(tso: bigint): boolean {
    return this.#positions().some((position) => position < tso);
  }

  /** Applies the size limit to the archive's segments, before a pass. */
  measure(archived: readonly SizedSegment[]): void {
    const { oracle, log } = this.#deps;
    this.#archived = archived;
    this.#fitsFrom = firstWithin(archived, log?.segments[0], oracle.knobs.binlog_max_bytes);
  }

  /** Records that a pass is about to delete the WAL below `needed`; null: the whole archive. */
  giveUp(needed: bigint | null): void {
    this.#lostBelow = greater(this.#lostBelow, lesser(this.#fitsFrom, needed ?? this.#fitsFrom));
  }

  /** Returns a warning for the slowest reader, and for each pin, that is far behind. */
  warnings(): string[] {
    const { oracle, log } = this.#deps;
    const bytesMax = oracle.knobs.binlog_max_bytes;
    const positions = this.#positions();
    const slowest = positions.length === 0 ? [] : [positions.reduce(lesser)];
    const readers = slowest.map((tso) => ({ tso, name: 'a reader of the change feed' }));
    const holders = [...readers, ...this.#pins(oracle.nowMs())];
    if (bytesMax === 0) {
      const oldest = lesser(this.#oldestByAge(oracle.nowMs()), firstTsoOf(log?.segments[0]));
      const risk = 'keeps the WAL beyond binlog_ttl_seconds: end it, or set binlog_max_bytes';
      return holders.flatMap(({ tso, name }) =>
        tso < oldest ? `${name} at TSO ${tso} ${risk}` : [],
      );
    }
    // Full segments of the live WAL count too, because one flush may archive them all.
    const segments = [...this.#archived, ...(log?.segments ?? [])];
    const safeFrom = firstWithin(segments.slice(0, -1), segments.at(-1), bytesMax * WARNING_SHARE);
    const risk = `is behind by over half of binlog_max_bytes (${bytesMax}), and loses its changes at that limit`;
    return holders.flatMap(({ tso, name }) =>
      tso < safeFrom ? `${name} at TSO ${tso} ${risk}` : [],
    );
  }

  #positions(): bigint[] {
    return [...this.#readers].map(({ tso }) => tso).filter((tso) => tso >= this.#lostBelow);
  }

  #pins(nowMs: number): { tso: bigint; name: string }[] {
    const { manifest, oracle } = this.#deps;
    if (!oracle.knobs.enable_feature_binlog) return [];
    return listLeasedPins(manifest, nowMs)
      .filter(({ tso }) => tso >= this.#lostBelow)
      .map(({ tso, owner }) => ({ tso, name: `the pin of ${owner}` }));
  }

  #oldestByAge(nowMs: number): bigint {
    const { oracle } = this.#deps;
    return tsoFrom(Math.max(0, nowMs - oracle.knobs.binlog_ttl_seconds * 1000));
  }
}

/**
 * Returns the first TSO of the newest segments that fit into `bytesMax`, or 0 if all do. `next` is
 * the segment that follows them.
 */
export function firstWithin(
  segments: readonly SizedSegment[],
  next: SizedSegment | undefined,
  bytesMax: number,
): bigint {
  let bytes = 0;
  for (let i = segments.length - 1; i >= 0; i--) {
    bytes += segments[i]!.sizeBytes;
    if (bytes > bytesMax) return firstTsoOf(segments[i + 1] ?? next ?? segments[i]);
  }
  return 0n;
}

/** Returns the TSO of a segment's first record; 0 if there is none. */
export const firstTsoOf = (segment: SizedSegment | undefined): bigint =>
  segment === undefined ? 0n : joinHalves(segment.firstHigh, segment.firstLow);
