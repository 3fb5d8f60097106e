/**
 * The settings of a schedule. The manifest has those of the folder's last holder, so that a process
 * which takes a shared folder over goes on with its backups. Every open uses this module, so it
 * imports nothing else of `backup`, which the bundles load at its first use.
 */
import { settingsUnder } from '../../../storage/manifest/index.ts';
import type { Manifest, ManifestReader } from '../../../storage/manifest/index.ts';

/** On disk: its value is `ScheduleSettings` in JSON. */
const SETTING = 'backup.schedule';
/** On disk: a target's path follows (target.ts). */
export const TARGET_PREFIX = 'backup.target.';
export const LEASE_MS_DEFAULT = 30_000;

export interface ScheduleSettings {
  /** An absolute path. */
  readonly to: string;
  readonly everyMs: number;
  readonly keepMs: number;
  readonly closeTimeoutMs: number;
  /** Null: in proportion to the store. */
  readonly logBytesMax: number | null;
  /** Absent in the settings that release 0.3.0 saved. */
  readonly restoreIfMissing?: boolean;
  /** Absent, like the next one, in the settings of release 0.4.0 and earlier. */
  readonly leaseMs?: number;
  /** The run began without a store, so commits that it does not back up are lost. */
  readonly isDiskless?: boolean;
}

/** Returns whether the store's automatic backups have ever reached a target. */
export const hasHadSchedule = (manifest: ManifestReader): boolean =>
  settingsUnder(manifest, TARGET_PREFIX).size > 0;

/** Returns the settings of the last holder, or null if it took no backups. */
export function loadSchedule(manifest: Manifest): ScheduleSettings | null {
  const text = manifest.get('setting', SETTING)?.value;
  return text === undefined ? null : (JSON.parse(text) as ScheduleSettings);
}

/** Records the settings of this holder, unless the manifest has them. */
export async function saveSchedule(
  manifest: Manifest,
  settings: ScheduleSettings | null,
): Promise<void> {
  const text = settings === null ? null : JSON.stringify(settings);
  if (text === (manifest.get('setting', SETTING)?.value ?? null)) return;
  await manifest.saveSetting(SETTING, text);
}
