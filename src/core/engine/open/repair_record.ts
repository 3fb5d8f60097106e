/**
 * Reports a repair to the change feed. A repair works on a closed folder, so it leaves a setting in
 * the manifest, from which the next open writes a control record into the WAL.
 */
import { StoreException } from '../../../io/index.ts';
import { REPAIRED_TABLES } from '../../../storage/manifest/index.ts';
import type { RegionServer } from '../region_server.ts';

/** Logs a repair that has changed rows. If the store takes no writes, a later open does it. */
export async function logRepair(engine: RegionServer): Promise<void> {
  const { manifest, installer, logger } = engine;
  const tables = manifest.get('setting', REPAIRED_TABLES)?.value;
  if (tables === undefined) return;
  try {
    await installer.commitControl({ kind: 'repair', tables }, () => []);
    await engine.sync();
    await manifest.saveSetting(REPAIRED_TABLES, null);
  } catch (error) {
    if (!(error instanceof StoreException)) throw error;
    logger.warn({ err: error }, 'failed to record a repair in the change feed');
  }
}
