/** Unsigned 64-bit numbers (TSOs, timestamps) as two 32-bit halves, which need no bigint. */

/** a < b for unsigned 64-bit numbers in halves. */
export function isLess(aHigh: number, aLow: number, bHigh: number, bLow: number): boolean {
  return aHigh < bHigh || (aHigh === bHigh && aLow < bLow);
}

export const joinHalves = (high: number, low: number): bigint =>
  (BigInt(high) << 32n) | BigInt(low);
export const highOf = (tso: bigint): number => Number(tso >> 32n);
export const lowOf = (tso: bigint): number => Number(tso & 0xffffffffn);

/** Returns the latest timestamp of a store file or a memstore. Above 2 ** 53 it is rounded. */
export const maxMsOf = (times: {
  readonly maxTimestampHigh: number;
  readonly maxTimestampLow: number;
}): number => times.maxTimestampHigh * 2 ** 32 + times.maxTimestampLow;

/** Each half of a read point that sees every applied cell. */
export const NEWEST = 0xffffffff;

/** `Math.min` and `Math.max` for TSOs and timestamps. */
export const lesser = (a: bigint, b: bigint): bigint => (a < b ? a : b);
export const greater = (a: bigint, b: bigint): bigint => (a > b ? a : b);
