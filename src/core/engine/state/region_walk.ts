/**
 * Iterates over the regions of a key range, in either direction. Each region is looked up by key
 * when it is needed, so a concurrent split or merge neither skips nor repeats rows.
 */
import { compareBytes, lesserEnd, endsBy } from '../../../base/cell/index.ts';
import type { ScanSpec } from '../../../base/model/index.ts';
import { regionIndexOf } from '../../../storage/region/index.ts';
import type { ReadableRegion } from './past_tables.ts';

/** The next region and the remaining key range, which is not yet clipped to the region. */
interface WalkStep<R = ReadableRegion> {
  readonly region: R;
  readonly from: Uint8Array;
  readonly to: Uint8Array;
}

export class RegionWalk<R extends ReadableRegion = ReadableRegion> {
  readonly #table: { readonly regions: readonly R[] };
  readonly #reversed: boolean;
  readonly #from: Uint8Array;
  readonly #to: Uint8Array;
  /**
   * The boundary of the rows visited: those below it or, if reversed, those from it on. Empty means
   * that none were visited.
   */
  #at: Uint8Array;
  #isDone = false;

  constructor(
    table: { readonly regions: readonly R[] },
    spec: Pick<ScanSpec, 'from' | 'to' | 'reversed'>,
  ) {
    this.#table = table;
    this.#reversed = spec.reversed;
    this.#from = spec.from;
    this.#to = spec.to;
    this.#at = spec.reversed ? spec.to : spec.from;
  }

  get isDone(): boolean {
    return this.#isDone;
  }

  /** Null at the end. */
  next(): WalkStep<R> | null {
    if (this.#isDone) return null;
    return this.#reversed ? this.#nextBackward() : this.#nextForward();
  }

  #nextForward(): WalkStep<R> {
    const { regions } = this.#table;
    const region = regions[regionIndexOf(regions, this.#at)]!;
    const step = { region, from: this.#at, to: this.#to };
    this.#at = region.endKey;
    this.#isDone = endsBy(this.#to, region.endKey);
    return step;
  }

  #nextBackward(): WalkStep<R> {
    const { regions } = this.#table;
    const region = regions[lastBefore(regions, this.#at)]!;
    const step = { region, from: this.#from, to: this.#at };
    this.#at = region.startKey;
    this.#isDone = compareBytes(region.startKey, this.#from) <= 0;
    return step;
  }
}

/** Returns the scan limited to the rows of the region, or null if it has none there. */
export function cutToRegion(
  spec: ScanSpec,
  region: Pick<ReadableRegion, 'startKey' | 'endKey'>,
): ScanSpec | null {
  const from = compareBytes(spec.from, region.startKey) > 0 ? spec.from : region.startKey;
  const to = lesserEnd(spec.to, region.endKey);
  if (to.length > 0 && compareBytes(from, to) >= 0) return null;
  return isSameKey(from, spec.from) && isSameKey(to, spec.to) ? spec : { ...spec, from, to };
}

/** A quick test for keys that are mostly the same object. Equal keys may give false. */
const isSameKey = (a: Uint8Array, b: Uint8Array): boolean => a === b || a.length + b.length === 0;

/** Index of the last region with rows before `end`. */
function lastBefore(regions: readonly ReadableRegion[], end: Uint8Array): number {
  if (end.length === 0) return regions.length - 1;
  const index = regionIndexOf(regions, end);
  return index > 0 && compareBytes(regions[index]!.startKey, end) === 0 ? index - 1 : index;
}
