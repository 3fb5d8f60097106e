/** The devices and their readings, which are the same in every process. */

export interface Reading {
  readonly tenant: string;
  readonly device: string;
  /** In Unix milliseconds. */
  readonly at: number;
  readonly temp: number;
  readonly humidity: number;
  readonly battery: number;
}

export const MINUTE_MS = 60_000;
export const HOUR_MS = 60 * MINUTE_MS;
export const DAY_MS = 24 * HOUR_MS;
export const RETENTION_MS = 7 * DAY_MS;
export const START_MS = Date.UTC(2027, 0, 1);
export const TENANTS = 10;
/** A device reports once in so many minutes. */
export const PERIOD_MINUTES = 10;
/** About one reading in a hundred is warmer. */
export const THRESHOLD = 29.2;

export const tenantOf = (number: number): string => `tenant-${number % TENANTS}`;
export const deviceOf = (number: number): string => `dev-${10_000 + number}`;

/** Returns a number below `count` that looks random, and depends only on the arguments. */
export function noise(a: number, b: number, count: number): number {
  let hash = Math.imul(a + 1, 0x9e3779b1) ^ Math.imul(b + 1, 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 16), 0x45d9f3b);
  hash = Math.imul(hash ^ (hash >>> 16), 0x45d9f3b);
  return ((hash ^ (hash >>> 16)) >>> 0) % count;
}

/** Returns the readings of a minute. `devices` is a multiple of PERIOD_MINUTES. */
export function readingsOf(minute: number, devices: number): Reading[] {
  const count = devices / PERIOD_MINUTES;
  return Array.from({ length: count }, (_, i) => {
    const number = (minute % PERIOD_MINUTES) * count + i;
    return {
      tenant: tenantOf(number),
      device: deviceOf(number),
      at: START_MS + minute * MINUTE_MS + noise(number, 3 * minute, MINUTE_MS),
      temp: (150 + noise(number, -1, 50) + noise(number, 3 * minute + 1, 104)) / 10,
      humidity: (400 + noise(number, 3 * minute + 2, 200)) / 10,
      battery: 100 - ((number + (minute >> 9)) % 100),
    };
  });
}
