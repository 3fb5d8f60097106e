/**
 * Removes store files whose cells have all expired, without a rewrite (HBase:
 * DefaultStoreFileManager#getUnneededFiles). Such a file becomes a history file as it is.
 */
import { maxMsOf } from '../../../base/cell/index.ts';
import { put, remove } from '../../../storage/manifest/index.ts';
import type { Edit, Manifest } from '../../../storage/manifest/index.ts';
import { TTL_FOREVER } from '../../../base/model/index.ts';
import type { FamilySettings } from '../../../base/model/index.ts';
import { findDropScope } from '../../../storage/region/index.ts';
import type { DropRule, Region, StoreFile } from '../../../storage/region/index.ts';
import { recordDrops } from '../install/drop_log.ts';
import type { DropLogDependencies } from '../install/drop_log.ts';
import type { HistoryWaiver } from '../install/file_switch.ts';
import { STALE, asAutomatic } from '../install/installer.ts';
import type { Installer } from '../install/installer.ts';
import type { ConfirmedClock } from '../state/confirmed_clock.ts';
import { PLANNED_FLAG } from '../state/store_files.ts';
import type { FilePlace } from '../state/store_files.ts';

interface ExpiryDependencies extends DropLogDependencies {
  readonly manifest: Manifest;
  readonly installer: Installer;
  readonly confirmedClock: ConfirmedClock;
}

/** Returns the time from which the family's TTL hides all cells of the file, or Infinity. */
export function expiryOf({ info }: StoreFile, { ttlSeconds, minVersions }: FamilySettings): number {
  if (ttlSeconds >= TTL_FOREVER || minVersions > 0) return Infinity;
  return maxMsOf(info) + ttlSeconds * 1000 + 1;
}

/**
 * Removes the store's expired files, and deletes them if the waiver holds. Returns false if there
 * were none. Throws as `Installer#install` does.
 */
export function removeExpiredFiles(
  deps: ExpiryDependencies,
  place: FilePlace,
  waiver: HistoryWaiver | null,
): Promise<boolean> {
  const { manifest, installer, confirmedClock } = deps;
  const { table, region, family } = place;
  const names = { table: table.name, region: region.encodedName, family: family.settings.name };
  return installer.install({
    tables: [table],
    changes: 'files',
    regions: [region],
    control: asAutomatic({ kind: 'compact', ...names }),
    freesSpace: true,
    plan: (takeTso) => {
      const store = table.liveStore(region, family.id);
      const nowMs = confirmedClock.workMs();
      const expired = store?.files.filter((file) => expiryOf(file, store.settings) <= nowMs) ?? [];
      if (expired.length === 0) return STALE;
      const dropTso = takeTso();
      const edits: Edit[] = expired.map(({ info }) => remove('file', info.id));
      const rules = expired.map((file) => ruleOf(region, file, store!.settings));
      edits.push(...recordDrops(deps, dropTso, [{ place, rules }]));
      if (waiver?.holds() === true) return { edits: [...edits, waiver.raiseHorizon(dropTso)] };
      for (const { info } of expired) {
        const record = manifest.get('file', info.id)!;
        const flags = [...record.flags, PLANNED_FLAG];
        const id = manifest.takeId('file');
        edits.push(put('file', { ...record, id, kind: 'history', dropTso, flags }));
      }
      return { edits };
    },
  });
}

/** Returns the rule of a rewrite that drops nothing but cells that are as old as those of the file. */
function ruleOf(region: Region, file: StoreFile, family: FamilySettings): DropRule {
  const { ttlSeconds } = family;
  const keepsAll = { versions: Number.MAX_SAFE_INTEGER, keepDeletedCells: 'TRUE' } as const;
  return {
    ...findDropScope(region, null, [file], 'minor'),
    kind: 'minor',
    settings: { ...keepsAll, ttlSeconds, minVersions: 0, newVersionBehavior: false },
    nowMs: expiryOf(file, family),
    earliestPut: 0n,
  };
}
