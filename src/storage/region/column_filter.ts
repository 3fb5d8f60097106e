/**
 * Checks a file's ROWCOL Bloom filter for the columns that a get names. The get can skip the file
 * if the row has none of these columns and no family marker there. In the filter, a column marker
 * has its column's key, and a family marker has the key of the empty qualifier.
 *
 * If a chunk of the filter is not in memory, `mayHold` returns PROBE_WAIT. `load` then reads the
 * chunks and saves the result, so the retry succeeds even if the cache has evicted them.
 */
import { NO_BYTES, compareRanges } from '../../base/cell/index.ts';
import { PROBE_ABSENT, PROBE_MAYBE, PROBE_WAIT } from '../hfile/index.ts';
import type { BloomProbe, ProbeAnswer } from '../hfile/index.ts';

/** A get of more columns skips the filter: each probe takes time, and one is likely to match. */
const COLUMNS_MAX = 8;

export class ColumnFilter {
  readonly #probe: BloomProbe;
  /** The row and columns that `load` has found the answer for. */
  #row: Uint8Array | null = null;
  #qualifiers: readonly Uint8Array[] | null = null;
  #savedResult: ProbeAnswer = PROBE_MAYBE;

  constructor(probe: BloomProbe) {
    this.#probe = probe;
  }

  /** `qualifiers`: those asked for; null for the whole family. */
  mayHold(
    row: Uint8Array,
    rowAt: number,
    rowLength: number,
    qualifiers: readonly Uint8Array[] | null,
  ): ProbeAnswer {
    if (qualifiers === null || qualifiers.length > COLUMNS_MAX) return PROBE_MAYBE;
    const known = this.#row;
    this.#row = null;
    if (
      known !== null &&
      this.#qualifiers === qualifiers &&
      compareRanges(known, 0, known.length, row, rowAt, rowLength) === 0
    ) {
      return this.#savedResult;
    }
    const probe = this.#probe;
    let answer: ProbeAnswer = probe.hasFamilyMarkers
      ? probe.mightContainColumn(row, rowAt, rowLength, NO_BYTES, 0, 0)
      : PROBE_ABSENT;
    for (let i = 0; answer === PROBE_ABSENT && i < qualifiers.length; i++) {
      const qualifier = qualifiers[i]!;
      answer = probe.mightContainColumn(row, rowAt, rowLength, qualifier, 0, qualifier.length);
    }
    return answer;
  }

  /** After PROBE_WAIT, with the same row and columns. */
  async load(
    row: Uint8Array,
    rowAt: number,
    rowLength: number,
    qualifiers: readonly Uint8Array[],
  ): Promise<void> {
    const kept = Uint8Array.prototype.slice.call(row, rowAt, rowAt + rowLength);
    this.#savedResult = await this.#probeWithLoads(kept, qualifiers);
    this.#row = kept;
    this.#qualifiers = qualifiers;
  }

  /** Replaces `load`: the retry of `mayHold` returns PROBE_MAYBE. */
  giveUp(
    row: Uint8Array,
    rowAt: number,
    rowLength: number,
    qualifiers: readonly Uint8Array[],
  ): void {
    this.#savedResult = PROBE_MAYBE;
    this.#row = Uint8Array.prototype.slice.call(row, rowAt, rowAt + rowLength);
    this.#qualifiers = qualifiers;
  }

  async #probeWithLoads(row: Uint8Array, qualifiers: readonly Uint8Array[]): Promise<ProbeAnswer> {
    const probe = this.#probe;
    const length = row.length;
    let answer: ProbeAnswer = PROBE_ABSENT;
    for (let i = probe.hasFamilyMarkers ? -1 : 0; answer === PROBE_ABSENT; i++) {
      if (i === qualifiers.length) break;
      const qualifier = i < 0 ? NO_BYTES : qualifiers[i]!;
      const ask = (): ProbeAnswer =>
        probe.mightContainColumn(row, 0, length, qualifier, 0, qualifier.length);
      for (answer = ask(); answer === PROBE_WAIT; answer = ask()) {
        await probe.loadForColumn(row, 0, length, qualifier, 0, qualifier.length);
      }
    }
    return answer;
  }
}
