/** Pure functions that compute the oracle's starting point at open. */
import type { OracleRecord } from '../manifest/index.ts';
import { TsoNotCalibrated, TsoStateLost } from '../../base/model/index.ts';
import { PHYSICAL_LIMIT_MS, physicalMsOf } from './layout.ts';

/** The durable state of a store that has none yet. */
export const FRESH_ORACLE: OracleRecord = {
  v: 1,
  windowEndMs: 0,
  committedTso: 0n,
  external: false,
  cleanCursor: null,
  stampsMayBeLost: false,
};

/**
 * Returns the saved state, or a fresh one for an empty store. Throws TsoStateLost if the record is
 * invalid, or missing although data exists.
 */
export function checkRecord(record: OracleRecord | null, dataExists: boolean): OracleRecord {
  if (record === null) {
    if (dataExists) throw stateLost('there is data, but no saved state');
    return FRESH_ORACLE;
  }
  if (record.v !== 1) throw stateLost(`the saved state has version ${record.v}, not 1`);
  const times = [record.windowEndMs, physicalMsOf(record.committedTso)];
  if (record.cleanCursor !== null) times.push(physicalMsOf(record.cleanCursor));
  if (times.some((ms) => ms < 0 || ms >= PHYSICAL_LIMIT_MS)) {
    throw stateLost('the saved state holds a time out of range');
  }
  return record;
}

/** The error for a saved state that cannot be used. */
export function stateLost(why: string, cause?: unknown): TsoStateLost {
  return new TsoStateLost(
    `the timestamp oracle cannot start: ${why}; "cellar check --repair" sets it above every TSO found (or to --tso-floor)`,
    cause === undefined ? undefined : { cause },
  );
}

/** Returns a replacement for a lost state, which resumes above `largestTso` and `floor`. */
export function repairedRecord(largestTso: bigint, floor: bigint): OracleRecord {
  const committedTso = largestTso > floor ? largestTso : floor;
  return { ...FRESH_ORACLE, committedTso, stampsMayBeLost: true };
}

/**
 * Returns the greatest millisecond that may have been used. `largestTso` is the largest in the WAL,
 * the manifest and the store files. After a crash with external TSOs in use, the whole reserved
 * window counts as used.
 */
export function lastUsedMs(record: OracleRecord, largestTso: bigint): number {
  const clean = record.cleanCursor === null ? 0 : physicalMsOf(record.cleanCursor);
  const window = record.external && record.cleanCursor === null ? record.windowEndMs : 0;
  return Math.max(physicalMsOf(largestTso), physicalMsOf(record.committedTso), clean, window);
}

/** The millisecond to start at. */
export function startMs(lastMs: number, nowMs: number): number {
  return nowMs - lastMs < 1 ? lastMs + 1 : nowMs;
}

/**
 * Returns the end of the window to reserve for TSOs from `nextMs` on. The window is shortened by
 * the oracle's lead over the clock, so that repeated crashes do not accumulate a lead.
 */
export function windowEnd(
  oldMs: number,
  nextMs: number,
  nowMs: number,
  durationMs: number,
): number {
  return Math.max(oldMs, nextMs + Math.max(2, durationMs - Math.max(0, nextMs - nowMs)));
}

export function clockBackward(
  lastMs: number,
  nowMs: number,
  thresholdMs: number,
): TsoNotCalibrated {
  return new TsoNotCalibrated(
    `the clock shows ${iso(nowMs)} (${nowMs}), ${lastMs - nowMs} ms behind the last TSO at ${iso(lastMs)} (${lastMs}); ` +
      `more than tso_clock_backward_startup_threshold_ms = ${thresholdMs}: correct the clock or, if it is right, run "cellar check --repair". ` +
      `Writes also resume if you raise that setting, and by themselves at ${iso(lastMs - thresholdMs)}`,
  );
}

/** Returns the warning for a store that takes writes although its time is well ahead of the clock. */
export function leadWarning(storeMs: number, nowMs: number): string {
  return (
    `the store's time is ${storeMs - nowMs} ms ahead of the clock, so TTLs may be off by that much: ` +
    `correct the clock or, if it is right, wait until it has caught up at ${iso(storeMs)}`
  );
}

/** For error texts: any millisecond in range is a valid Date. */
function iso(ms: number): string {
  return new Date(ms).toISOString();
}
