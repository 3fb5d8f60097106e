/**
 * Makes the scans of an export consistent with each other. Cellar reads all regions as of one
 * pinned TSO. Apache HBase has no such read point, so there, as with its own Export, the scans
 * share a time range whose end is fixed before the first one starts.
 */
import type {
  ClusterConnection,
  RemoteConnection,
  ServerConnection,
} from '../../../client/index.ts';
import { notOnHBase } from '../../../client/index.ts';
import type { Env } from '../../../io/index.ts';
import { IllegalArgumentException, isOnHBase, fromInstant } from '../../../base/model/index.ts';
import type { AsOf, Connection } from '../../../base/model/index.ts';
import { physicalMsOf, tsoAsOf } from '../../../storage/tso/index.ts';
import { ReadOnlyConnection } from '../views/read_only.ts';
import { keepLease } from './export_lease.ts';

/** Selects the point in time and the cell timestamps of an export. */
export interface MomentOptions {
  /** Exports only cells with this timestamp or a later one. A negative value counts as 0. */
  readonly startTime?: bigint;
  /**
   * Exports only cells with an earlier timestamp. On Cellar it is never after the export's point in
   * time. On Apache HBase it defaults to the time at which the export starts.
   */
  readonly endTime?: bigint;
  /**
   * Exports the tables as they were at this TSO or time. Apache HBase does not support it. Default:
   * the current state.
   */
  readonly asOf?: AsOf;
  /**
   * Leaves out the rows that damaged store files make unreadable, and lists them in the notes.
   * Default false.
   */
  readonly skipDamaged?: boolean;
}

interface RangeOptions extends MomentOptions {
  /** With this, a range without an end time takes all commits, whatever their timestamps. */
  readonly since?: string;
}

export interface ExportMoment {
  /** 0 on Apache HBase. */
  readonly tso: bigint;
  /** The TSO is below the one that is pinned. */
  readonly isPast: boolean;
  readonly ms: number;
  /** For every scan of the export. */
  readonly scan: { readonly asOf?: AsOf; readonly timeRange?: TimeBounds };
  readonly notes: readonly string[];
  /** Returns notes on what the moment has left out of these tables. */
  leftOut(tables: readonly string[]): Promise<string[]>;
  release(): Promise<void>;
}

export interface TimeBounds {
  readonly min: bigint;
  readonly max: bigint;
}

/** A pin that nobody renews must last until the export ends, far beyond a pin's usual hour. */
export const LEASE_MS: number = 365 * 86_400_000;
/** A timestamp this far ahead of the clock was chosen by its writer. */
const FUTURE_MS = 60_000;
const TIMESTAMP_END = 0x7fffffffffffffffn;

/** Fixes the moment. Throws IllegalArgumentException or UnsupportedOperationException. */
export async function holdMoment(
  store: Connection | RemoteConnection,
  env: Env,
  options: RangeOptions,
): Promise<ExportMoment> {
  if (isOnHBase(store)) return timeMoment(store, env, options);
  return pinnedMoment(store, env, options);
}

async function pinnedMoment(
  store: Connection | ServerConnection,
  env: Env,
  options: RangeOptions,
): Promise<ExportMoment> {
  const pin = await store.snapshot({ owner: 'export', leaseMs: LEASE_MS });
  let release = (): Promise<void> => pin.release();
  try {
    // Export nothing that a crash could still undo.
    await store.sync();
    // 'now' would be a different TSO for each region.
    const asOf = options.asOf === 'now' ? undefined : fromInstant(options.asOf);
    const shown = store instanceof ReadOnlyConnection ? store.moment : null;
    const tso = asOf instanceof Date ? tsoAsOf(asOf.getTime()) : (asOf ?? shown ?? pin.tso);
    const ms = physicalMsOf(tso);
    const notes: string[] = [];
    const nowMs = BigInt(Math.min(ms, env.clock.nowMs()));
    let { endTime = nowMs } = options;
    const min = startOf(options, notes);
    if (endTime > nowMs) {
      notes.push(`end time ${endTime} is after the export's start, so it is lowered to ${nowMs}`);
      endTime = nowMs;
    }
    const isWhole = options.startTime === undefined && options.endTime === undefined;
    const isOpen = options.since !== undefined && options.endTime === undefined;
    // The store's time may be ahead of the clock.
    const range = isWhole ? null : bounds(min, isOpen ? BigInt(ms) : endTime);
    const timeRange = isOpen ? { min, max: TIMESTAMP_END } : range;
    const scan = { asOf: asOf ?? pin.tso, ...(timeRange && { timeRange }) };
    const endLease = await keepLease(store, env.timers, { pinTso: pin.tso, tso });
    if (endLease !== null) {
      release = endLease;
      await pin.release();
    }
    const isPast = endLease === null && tso < pin.tso;
    return { tso, isPast, ms, scan, notes, leftOut: () => Promise.resolve([]), release };
  } catch (error) {
    await release();
    throw error;
  }
}

/**
 * Fixes the time range on Apache HBase. An end time in the future is not lowered here, because no
 * other option reaches cells with such timestamps.
 */
async function timeMoment(
  store: ClusterConnection,
  env: Env,
  options: MomentOptions,
): Promise<ExportMoment> {
  if (options.asOf !== undefined && options.asOf !== 'now') {
    throw notOnHBase('asOf', 'give an end time');
  }
  // The end is exclusive: the current millisecond is included, and is over before a scan starts.
  const ms = env.clock.nowMs() + 1;
  await env.timers.sleep(2);
  const notes: string[] = [];
  const timeRange = bounds(startOf(options, notes), options.endTime ?? BigInt(ms));
  notes.push(
    timeRange.max > ms
      ? `end time ${timeRange.max} is in the future: writes during the export may be included in part`
      : `the next incremental export starts at time ${timeRange.max}`,
  );
  return {
    tso: 0n,
    isPast: false,
    ms,
    scan: { timeRange },
    notes,
    leftOut: async (tables) =>
      options.endTime === undefined ? futureNotes(store, tables, env) : [],
    release: () => Promise.resolve(),
  };
}

/** Cheap for ordinary tables: HBase skips every store file by its time range. */
async function futureNotes(
  store: ClusterConnection,
  tables: readonly string[],
  env: Env,
): Promise<string[]> {
  const notes: string[] = [];
  for (const table of tables) {
    const timeRange = { min: env.clock.nowMs() + FUTURE_MS };
    if ((await store.table(table).count({ timeRange, limit: 1 })) === 0) continue;
    notes.push(
      `cells of table ${table} with timestamps in the future are left out: to include them, give the end time ${TIMESTAMP_END}`,
    );
  }
  return notes;
}

function startOf({ startTime = 0n }: MomentOptions, notes: string[]): bigint {
  if (startTime >= 0n) return startTime;
  notes.push(`start time ${startTime} is below 0 and counts as 0`);
  return 0n;
}

function bounds(min: bigint, max: bigint): TimeBounds {
  if (max >= min) return { min, max };
  throw new IllegalArgumentException(
    `time range [${min}, ${max}) is empty: its end is before its start`,
  );
}
