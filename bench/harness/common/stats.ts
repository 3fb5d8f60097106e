/** The median and range of samples, and the text of a ratio. */

export interface Spread {
  readonly median: number;
  readonly min: number;
  readonly max: number;
}

/** Returns the median and the extremes of at least one value. */
export function spreadOf(values: readonly number[]): Spread {
  const sorted = [...values].sort((a, b) => a - b);
  const half = sorted.length >> 1;
  const median = sorted.length % 2 === 1 ? sorted[half]! : (sorted[half - 1]! + sorted[half]!) / 2;
  return { median, min: sorted[0]!, max: sorted.at(-1)! };
}

/** Formats a ratio with two significant digits. */
export const formatRatio = (ratio: number | null): string =>
  ratio?.toLocaleString('en', { minimumSignificantDigits: 2, maximumSignificantDigits: 2 }) ?? '–';
