/** Loads the oracle's saved state at open and, on request, repairs it. */
import { type ManifestReader, ONLY, type OracleRecord } from '../manifest/index.ts';
import { IllegalArgumentException, TsoStateLost } from '../../base/model/index.ts';
import { checkRecord, lastUsedMs, repairedRecord, stateLost } from './calibration.ts';
import { TSO_KNOB_DEFAULTS } from './knobs.ts';
import { composeTso, physicalMsOf } from './layout.ts';
import { LEAD_SETTING, type OraclePersistence } from './persistence.ts';

/** How far a floor may move the store's time ahead. TTLs go by that time. */
const FLOOR_LEAD_MS: number = 30 * 60 * 1000;

export interface SavedStateOptions {
  readonly persistence: OraclePersistence;
  /** The largest TSO in log, manifest and store files; 0 for none. */
  readonly largestTso: bigint;
  /** Whether the store holds anything: then a missing state is an error. */
  readonly dataExists: boolean;
  /** If set, new TSOs start above this one, and a state that is lost or far ahead is repaired. */
  readonly repairFloor?: bigint;
  readonly warn?: (text: string) => void;
}

/**
 * Returns the state to start from. A last TSO after `horizonMs` counts as too far ahead of the
 * clock. Throws TsoStateLost, IllegalArgumentException for a floor far ahead, and the error of a save.
 */
export async function loadState(
  options: SavedStateOptions,
  nowMs: number,
  horizonMs: number,
): Promise<OracleRecord> {
  const { persistence, dataExists, largestTso, repairFloor } = options;
  let record: OracleRecord;
  try {
    record = checkRecord(loaded(persistence), dataExists);
  } catch (error) {
    if (!(error instanceof TsoStateLost) || repairFloor === undefined) throw error;
    return reset(options, repairFloor, 'was lost');
  }
  const lastMs = lastUsedMs(record, largestTso);
  if (repairFloor === undefined) return record;
  const [floorMs, isAhead] = [physicalMsOf(repairFloor), lastMs > horizonMs];
  if (isAhead && physicalMsOf(largestTso) <= horizonMs && floorMs <= horizonMs) {
    return reset(options, repairFloor, 'was ahead of the clock and of every commit');
  }
  if (floorMs > lastMs) {
    const maxMs = isAhead ? lastMs + FLOOR_LEAD_MS : Math.min(horizonMs, nowMs + FLOOR_LEAD_MS);
    if (floorMs > maxMs) throw floorTooHigh(repairFloor, maxMs);
    record = { ...record, committedTso: repairFloor };
    await persistence.save(record);
  }
  if (isAhead) await acceptLead(options, Math.max(lastMs, floorMs), repairFloor);
  return record;
}

function floorTooHigh(floor: bigint, maxMs: number): IllegalArgumentException {
  return new IllegalArgumentException(
    `the TSO floor ${floor} has the time ${new Date(physicalMsOf(floor)).toISOString()}, and would expire cells early: ` +
      `check it for a typo, or wait, since the latest time allowed now is ${new Date(maxMs).toISOString()}`,
  );
}

async function reset(
  { persistence, largestTso, warn }: SavedStateOptions,
  floor: bigint,
  why: string,
): Promise<OracleRecord> {
  const record = repairedRecord(largestTso, floor);
  await persistence.save(record);
  warn?.(
    `the oracle's state ${why} and is set above ${record.committedTso}; TSOs allocated for outside use may recur`,
  );
  return record;
}

/**
 * Lets the store continue ahead of the clock, because the TSOs of its commits cannot be changed.
 */
async function acceptLead(
  { persistence: { lead }, warn }: SavedStateOptions,
  lastMs: number,
  floor: bigint,
): Promise<void> {
  if (lead === undefined) return;
  const time = new Date(lastMs).toISOString();
  if (lead.expiresCells() && physicalMsOf(floor) < lastMs) {
    warn?.(
      `commits are stamped up to ${time}, and going on from there would expire cells by their TTL; ` +
        `to accept that, repair again with --tso-floor ${composeTso(lastMs, 0)}`,
    );
    return;
  }
  await lead.save(lastMs);
  warn?.(
    `commits are stamped up to ${time}: the store's time stays there until the clock reaches it`,
  );
}

function loaded(persistence: OraclePersistence): OracleRecord | null {
  try {
    return persistence.load();
  } catch (error) {
    throw stateLost('the saved state cannot be read', error);
  }
}

/**
 * Returns what a repair at `nowMs` would do to the saved state, or null. It goes by the manifest and
 * the default threshold, so that the store need not be opened.
 */
export function plannedRepair(manifest: ManifestReader, nowMs: number): string | null {
  let record: OracleRecord;
  try {
    record = checkRecord(
      manifest.get('oracle', ONLY) ?? null,
      [...manifest.all('table')].length > 0,
    );
  } catch (error) {
    if (!(error instanceof TsoStateLost)) throw error;
    return "set the oracle's lost state above every TSO found";
  }
  // After a kill, the window bounds the commits in the log.
  const lastMs = lastUsedMs({ ...record, external: true }, 0n);
  const acceptedMs = Number(manifest.get('setting', LEAD_SETTING)?.value ?? 0);
  const leadMs = lastMs - Math.max(nowMs, acceptedMs);
  if (leadMs <= TSO_KNOB_DEFAULTS.tso_clock_backward_startup_threshold_ms) return null;
  const time = new Date(lastMs).toISOString();
  return `repair the oracle, which is ahead of the clock at ${time}; if commits have that time, the store's time stays there`;
}
