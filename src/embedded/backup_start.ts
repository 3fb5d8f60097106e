/**
 * Starts scheduled backups in the holder of a shared folder on behalf of other processes: those
 * that a caller asks for, and those that the previous holder was taking.
 */
import {
  BackupSchedule,
  hasHadSchedule,
  loadSchedule,
  saveSchedule,
  warnOfNoSchedule,
} from '../tools/backup/index.ts';
import type { ScheduleSettings } from '../tools/backup/index.ts';
import type { RegionServer } from '../core/engine/index.ts';
import type { FollowLinks } from '../storage/manifest/index.ts';
import { IllegalArgumentException } from '../base/model/index.ts';

interface Holder {
  readonly engine: RegionServer;
  backupSchedule: BackupSchedule | null;
  readonly followLinks?: FollowLinks | undefined;
}

/**
 * Called by a holder that serves other processes. After a takeover it goes on with the
 * last holder's backups, unless it has its own, because the other callers still count on them.
 */
export async function inheritBackups(store: Holder, isTakeover: boolean): Promise<void> {
  const { manifest } = store.engine;
  const settings = isTakeover ? loadSchedule(manifest) : null;
  await adopt(store, settings, settings?.isDiskless === true);
  if (store.backupSchedule === null && hasHadSchedule(manifest)) warnOfNoSchedule(store.engine);
}

/**
 * Starts the backups that a caller asks for, unless the holder takes some already. Throws
 * IllegalArgumentException if those go elsewhere, or if the target can never take backups.
 */
export async function grantBackups(store: Holder, settings: ScheduleSettings): Promise<void> {
  if (store.backupSchedule === null) {
    await BackupSchedule.checkFolder(store.engine, settings, store.followLinks);
    await store.engine.track(() => adopt(store, settings));
  }
  const { to } = store.backupSchedule!.settings;
  if (to !== settings.to) throw new IllegalArgumentException(`its holder takes them to ${to}`);
}

async function adopt(
  store: Holder,
  settings: ScheduleSettings | null,
  isDiskless = false,
): Promise<void> {
  const engine = store.engine;
  if (settings !== null && store.backupSchedule === null) {
    store.backupSchedule = new BackupSchedule(engine, settings, null, store.followLinks);
    await store.backupSchedule.start();
  }
  if (isDiskless) store.backupSchedule?.inheritDiskless();
  // A store must open on a full disk too.
  await saveSchedule(engine.manifest, store.backupSchedule?.settings ?? null).catch(
    (err: unknown) => engine.logger.warn({ err }, 'failed to record the settings of backups'),
  );
}
