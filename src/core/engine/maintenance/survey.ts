/** Collects the planner's input from an open store. It does no I/O and changes nothing. */
import { joinHalves, lesser } from '../../../base/cell/index.ts';
import type { FileRecord } from '../../../storage/manifest/index.ts';
import { TTL_FOREVER, isHiddenTable } from '../../../base/model/index.ts';
import type { Region, Store, StoreFile } from '../../../storage/region/index.ts';
import { physicalMsOf } from '../../../storage/tso/index.ts';
import type { Oracle } from '../../../storage/tso/index.ts';
import { MAJOR_PERIOD, configuredNumber } from '../background/compaction_rules.ts';
import { sumBytes } from '../background/compaction_work.ts';
import { expiryOf } from '../background/expired_files.ts';
import type { RegionPlace } from '../background/flusher.ts';
import type { Background, BackgroundDependencies } from '../background/scheduler.ts';
import { DUE_FLAG, PART_FLAG } from '../state/store_files.ts';
import type { FilePlace } from '../state/store_files.ts';
import type { TableState } from '../state/table_state.ts';
import { mayBeUnlogged } from '../state/unlogged.ts';
import { HOUR_MS, WEEK_MS } from './plan.ts';
import type { MemstoreState, PassContext, RetainedState, StoreState } from './plan.ts';

const FLUSH_INTERVAL = 'hbase.regionserver.optionalcacheflushinterval';
/** Half of HBase's, so that a flush and a compaction after it fit into three weeks. */
const JITTER = 0.25;

export interface SurveySources extends BackgroundDependencies {
  readonly oracle: Oracle;
  readonly background: Background;
}

export interface Survey {
  readonly memstores: (MemstoreState & { readonly place: RegionPlace })[];
  readonly stores: (StoreState & { readonly place: FilePlace })[];
  readonly retained: RetainedState[];
}

/** Returns the state of the memstores, the store files, the history and the WAL. */
export function surveyStore(sources: SurveySources, now: PassContext): Survey {
  const history = sources.background.history.survey(now.confirmedMs);
  const retained: RetainedState[] = [
    ...history.map((kept) => ({ kind: 'history' as const, ...kept })),
    ...surveyLog(sources),
    ...surveyArchive(sources, now),
  ];
  const survey: Survey = { memstores: [], stores: [], retained };
  for (const table of sources.catalog.tables()) {
    for (const region of table.regions) {
      const memory = surveyMemory(sources, table, region);
      if (memory !== null) survey.memstores.push({ ...memory, place: { table, region } });
      for (const family of table.families) {
        const place = { table, region, family };
        const store = surveyFiles(sources, place, memory, now);
        if (store !== null) survey.stores.push({ ...store, place });
      }
    }
  }
  return survey;
}

function surveyMemory(
  { log }: SurveySources,
  table: TableState,
  region: Region,
): MemstoreState | null {
  if (region.memstoreCells === 0) return null;
  const oldest = region.stores
    .flatMap(({ memstores }) => memstores)
    .map(({ stats }) => joinHalves(stats.minWriteHigh, stats.minWriteLow))
    .reduce(lesser);
  return {
    target: `${table.name}/${region.encodedName}`,
    bytes: region.stores.reduce((sum, store) => sum + store.memstoreCellBytes, 0),
    oldestMs: physicalMsOf(oldest),
    hasUnlogged: mayBeUnlogged(log, table, oldest),
    intervalMs: configuredNumber(table.current.configured, null, FLUSH_INTERVAL),
  };
}

function surveyFiles(
  sources: SurveySources,
  place: FilePlace,
  memory: MemstoreState | null,
  now: PassContext,
): StoreState | null {
  const { manifest, background, settings } = sources;
  const { table, region, family } = place;
  const recordsOf = (files: readonly StoreFile[]): FileRecord[] =>
    files.flatMap(({ info }) => manifest.get('file', info.id) ?? []);
  const store = table.liveStore(region, family.id);
  const records = recordsOf(store?.files ?? []);
  if (store === null || records.length === 0) return null;
  const { compactor } = background;
  const merged = compactor.chooseMerge(place, now.workMsMax) ?? [];
  const periodMs = periodOf(place);
  const isAutomatic = settings.autoCompact || now.trigger === 'request';
  const switchedOff = compactor.isOn ? (isAutomatic ? null : 'autoCompact') : 'compaction_switch';
  return {
    target: `${table.name}/${region.encodedName}/${family.settings.name}`,
    ...measure(records),
    workMs: compactor.estimateMs(place, store.files),
    fileCount: records.length,
    deadFromMs: records.length > 1 ? 0 : findDeadFromMs(records[0]!, place, periodMs),
    memory: store.memstoreCells > 0 ? memory : null,
    periodMs,
    merge:
      merged.length === 0
        ? null
        : { ...measure(recordsOf(merged)), workMs: compactor.estimateMs(place, merged) },
    expiry: surveyExpiry(store, now),
    rest: compactor.rests.of(place),
    disabledBy: table.settings.compactionEnabled
      ? switchedOff
      : `COMPACTION_ENABLED of ${table.name}`,
    heldBy: findHolder(sources, table, store, records),
  };
}

const measure = (records: readonly FileRecord[]): { bytes: number; oldestMs: number } => ({
  bytes: records.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0),
  oldestMs: records.reduce((ms, { addedTso }) => Math.min(ms, physicalMsOf(addedTso)), Infinity),
});

/** Describes the files that have expired, or else the first that will. */
function surveyExpiry({ files, settings }: Store, now: PassContext): StoreState['expiry'] {
  const dueMs = files.reduce((ms, file) => Math.min(ms, expiryOf(file, settings)), Infinity);
  if (dueMs === Infinity) return null;
  const expired = files.filter((file) => expiryOf(file, settings) <= Math.max(dueMs, now.storeMs));
  return { bytes: sumBytes(expired), dueMs };
}

/** HBase: SortedCompactionPolicy#getNextMajorCompactTime. The region's name is a hash. */
function periodOf({ table, region, family }: FilePlace): number {
  const setting = (name: string): number | null =>
    configuredNumber(table.current.configured, family.settings.name, name);
  const jitter = Math.min(1, setting(`${MAJOR_PERIOD}.jitter`) ?? JITTER);
  const share = Number.parseInt(region.encodedName.slice(0, 4), 16) / 0x10000;
  return Math.ceil((setting(MAJOR_PERIOD) ?? WEEK_MS) * (1 + jitter * (1 - 2 * share)));
}

/** Returns from when a compaction may find dead cells in a store's only file. */
function findDeadFromMs(file: FileRecord, { table, family }: FilePlace, periodMs: number): number {
  const { flags, addedTso } = file;
  const isShared = file.reference !== null || flags.includes(PART_FLAG);
  if (!flags.includes('major') || isShared || table.describedTso > addedTso) return 0;
  const noted = flags.find((flag) => flag.startsWith(DUE_FLAG))?.slice(DUE_FLAG.length);
  const cellsMs = Number(noted ?? (flags.includes('tags') ? 0 : Infinity));
  const { ttlSeconds, minVersions } = family.settings;
  const ttlMs = ttlSeconds >= TTL_FOREVER ? Infinity : ttlSeconds * 1000;
  // Cells that had long expired when the file was written are those that MIN_VERSIONS keeps.
  const isKept =
    minVersions > 0 && Number(file.maxTimestamp) + ttlMs < physicalMsOf(addedTso) - periodMs;
  return isKept ? cellsMs : Math.min(cellsMs, Number(file.minTimestamp) + ttlMs);
}

/** Returns what a major compaction of the store has to wait for, or null. */
function findHolder(
  { manifest, archive }: SurveySources,
  table: TableState,
  store: Store,
  records: readonly FileRecord[],
): string | null {
  if (store.files.some(({ damage }) => damage !== null)) return 'the repair of a damaged file';
  // A manifest hold belongs to a push. Its target cluster keeps the delete markers, and would hide
  // puts that are visible here once the markers are purged.
  const [push] = isHiddenTable(table.name) ? [] : manifest.all('hold');
  if (push !== undefined) return push.owner;
  // The feed reads a large transaction from its files.
  const isUnread = ({ stamp }: FileRecord): boolean =>
    stamp !== null && archive.feed.hasReaderUpTo(stamp.writeNumber);
  return records.some(isUnread) ? 'a reader of the change feed' : null;
}

function surveyLog({ log, background, readPoint }: SurveySources): RetainedState[] {
  const current = log?.segments.at(-1);
  if (log === null || current === undefined) return [];
  const unusedBytes = log.spareBytes + background.releasableLogBytes();
  const bytes = unusedBytes + log.aheadBytes;
  if (bytes === 0) return [];
  // Spare segments pay off only while segments fill quickly. Any write preallocates the next again.
  const usedTso =
    unusedBytes > 0 ? joinHalves(current.firstHigh, current.firstLow) : readPoint.appliedTso;
  const untilMs = physicalMsOf(usedTso) + HOUR_MS;
  return [{ kind: 'wal', target: '', bytes, untilMs, heldBy: null }];
}

function surveyArchive({ archive, oracle }: SurveySources, now: PassContext): RetainedState[] {
  const { enable_feature_binlog: hasBinlog, binlog_ttl_seconds: ttlSeconds } = oracle.knobs;
  const tso = archive.nextPrunedTso();
  if (tso === null) return [];
  const untilMs = physicalMsOf(tso) + 1 + (hasBinlog ? ttlSeconds * 1000 : 0);
  const needs = archive.needs(Math.max(untilMs, now.confirmedMs));
  const heldBy = needs.find((need) => need.tso < tso)?.owner ?? null;
  return [{ kind: 'archive', target: '', bytes: archive.segmentBytes, untilMs, heldBy }];
}
