/** Reports where a store's disk space went, what holds it, and when it will be freed. */
import { sizesByPath } from '../../../storage/manifest/index.ts';
import type { FileRecord } from '../../../storage/manifest/index.ts';
import type { Chore, DiskUse } from '../../../base/model/index.ts';
import { MAJOR_PERIOD } from '../background/compaction_rules.ts';
import { ARCHIVED_FLAG } from '../install/log_archive.ts';
import type { MaintenancePlan } from './plan.ts';
import type { Survey, SurveySources } from './survey.ts';

type Share = DiskUse['kind'];

/** The chores that free each share, in the order of the report. */
const CHORES: ReadonlyMap<Share, readonly Chore['kind'][]> = new Map([
  ['store files', ['compact', 'merge', 'expire']],
  ['history', ['history']],
  ['WAL', ['wal', 'flush']],
  ['archive', ['archive']],
  ['snapshots', []],
]);

/** Returns all five shares, without any I/O. */
export function describeDisk(
  sources: SurveySources,
  { stores, memstores }: Survey,
  { ready, waiting, later }: MaintenancePlan,
): DiskUse[] {
  const { manifest, archive, log } = sources;
  const bytes = measureFiles(sources);
  bytes.WAL = log === null ? 0 : log.sizeBytes + log.spareBytes + log.aheadBytes;
  bytes.archive += archive.segmentBytes;
  const holders: Record<Share, string[]> = {
    'store files': stores.flatMap(
      ({ disabledBy, periodMs }) => disabledBy ?? (periodMs === 0 ? MAJOR_PERIOD : []),
    ),
    history: later.some(({ kind }) => kind === 'history') ? ['history_retention_ms'] : [],
    WAL: memstores.length > 0 ? ['unflushed cells'] : [],
    archive: archive.needs().map(({ owner }) => owner),
    snapshots: [...manifest.all('snapshot')].flatMap(({ kind, name }) =>
      kind === 'pin' ? [] : `snapshot ${name}`,
    ),
  };
  return Array.from(CHORES, ([kind, kinds]) => {
    if (bytes[kind] === 0) return { kind, bytes: 0, heldBy: [], freedMs: null };
    const chores = [...ready, ...waiting, ...later].filter((chore) => kinds.includes(chore.kind));
    const heldBy = new Set([...holders[kind], ...chores.flatMap(({ waitsFor }) => waitsFor ?? [])]);
    const times = chores.flatMap(({ waitsFor, dueMs }) => (waitsFor === null ? dueMs : []));
    const freedMs = times.length === 0 ? null : times.reduce((a, b) => Math.min(a, b));
    return { kind, bytes: bytes[kind], heldBy: [...heldBy], freedMs };
  });
}

function measureFiles({ manifest, catalog }: SurveySources): Record<Share, number> {
  const shareOf = ({ kind, flags, tableId, familyId }: FileRecord): Share => {
    if (flags.includes(ARCHIVED_FLAG)) return 'archive';
    // A snapshot gives its tables ids of their own.
    if (manifest.get('table', tableId) === undefined) return 'snapshots';
    const isLive = catalog.byId(tableId)?.families.some(({ id }) => id === familyId) === true;
    return isLive && kind !== 'history' ? 'store files' : 'history';
  };
  const files = Array.from(manifest.all('file'), (file) => ({ file, share: shareOf(file) }));
  const bytes = { 'store files': 0, history: 0, WAL: 0, archive: 0, snapshots: 0 };
  const uncounted = sizesByPath(manifest.all('file'));
  for (const kind of CHORES.keys()) {
    for (const { file, share } of files) {
      if (share !== kind) continue;
      bytes[kind] += uncounted.get(file.path) ?? 0;
      uncounted.delete(file.path);
    }
  }
  return bytes;
}
