/** Finds the last TSO and row timestamp in a store, above which the oracle must resume. */
import { joinHalves } from '../../../base/cell/index.ts';
import { floorSetting, settingsUnder } from '../../../storage/manifest/index.ts';
import type { Manifest } from '../../../storage/manifest/index.ts';
import { composeTso } from '../../../storage/tso/index.ts';
import type { Oracle } from '../../../storage/tso/index.ts';
import { lastRowMs } from '../commit/row_times.ts';
import type { Catalog } from '../state/catalog.ts';

/**
 * Returns the greatest TSO in the WAL and the manifest. An install is durable before its WAL record,
 * so after a power cut only the manifest may have its TSO.
 */
export function findLastTso(manifest: Manifest, logged: bigint): bigint {
  let last = logged;
  const raise = (tso: bigint | null): void => {
    if (tso !== null && tso > last) last = tso;
  };
  for (const table of manifest.all('table')) {
    raise(table.droppedTso);
    for (const version of table.schemas) raise(version.tso);
  }
  for (const region of manifest.all('region')) raise(region.removedTso);
  for (const file of manifest.all('file')) {
    raise(file.addedTso);
    raise(file.removedTso);
    raise(file.dropTso);
    raise(file.maxWriteNumber);
  }
  for (const namespace of manifest.all('namespace')) raise(namespace.createdTso);
  for (const dropped of manifest.all('droppedId')) raise(dropped.tso);
  for (const snapshot of manifest.all('snapshot')) raise(snapshot.tso);
  for (const floor of settingsUnder(manifest, floorSetting(null)).values()) raise(BigInt(floor));
  return last;
}

/** Advances the oracle past every row timestamp assigned before a crash. Call it after replay. */
export async function passRecoveredRows(
  oracle: Oracle,
  manifest: Manifest,
  catalog: Catalog,
): Promise<void> {
  let last = 0;
  for (const file of manifest.all('file')) last = Math.max(last, lastRowMs(file));
  for (const { regions } of catalog.tables()) {
    for (const { memstore } of regions.flatMap(({ stores }) => stores)) {
      const { maxTimestampHigh, maxTimestampLow, maxWriteHigh, maxWriteLow } = memstore.stats;
      const maxTimestamp = joinHalves(maxTimestampHigh, maxTimestampLow);
      const maxWriteNumber = joinHalves(maxWriteHigh, maxWriteLow);
      last = Math.max(last, lastRowMs({ maxTimestamp, maxWriteNumber }));
    }
  }
  if (oracle.initialized) await oracle.reach(last + 1);
  else oracle.raiseAbove(composeTso(last, 0));
}
