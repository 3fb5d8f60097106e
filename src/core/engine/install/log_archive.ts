/**
 * Keeps the WAL beyond recovery's needs: for backup chains, manifest holds (pushes),
 * readers in this process, and `cellar wal archive`. While any of them needs it, released segments
 * move to the archive. Bulk loads and clones bypass the WAL, so their files get extra manifest
 * records, which keep them on disk until a backup has copied those commits.
 *
 *     setting                value
 *     log.archive.from       TSO in decimal digits: the log above it is kept until the setting goes
 *     log.archive.released   TSO in decimal digits: the last load whose files are no longer kept
 *     log.archive.skipped    TSO in decimal digits: the last SKIP_WAL commit that a chain may lack
 *     log.archive.limit.KEY  bytes that are kept for the folder of backups with this key; 0: the default
 */
import { Mutex, shellWord } from '../../../io/index.ts';
import type { Env } from '../../../io/index.ts';
import { put, remove, settingsUnder, sumFileBytes } from '../../../storage/manifest/index.ts';
import type {
  BackupRecord,
  DataLayout,
  FileRecord,
  Manifest,
} from '../../../storage/manifest/index.ts';
import { IllegalArgumentException, tableSettings } from '../../../base/model/index.ts';
import type { Oracle } from '../../../storage/tso/index.ts';
import { listSegments, outlineArchive, pruneArchive } from '../../../storage/wal/index.ts';
import type { ArchiveOutline, LogWriter } from '../../../storage/wal/index.ts';
import { highOf, joinHalves, lesser, lowOf } from '../../../base/cell/index.ts';
import { type Logger, warnOwner } from '../logger.ts';
import type { ConfirmedClock } from '../state/confirmed_clock.ts';
import type { StoreFiles } from '../state/store_files.ts';
import { FeedRetention, firstTsoOf, firstWithin } from './feed_retention.ts';
import type { SizedSegment } from './feed_retention.ts';

/** The setting that keeps the WAL even if no reader needs it. */
export const ARCHIVE_SETTING = 'log.archive.from';

const RELEASED_SETTING = 'log.archive.released';
const SKIPPED_SETTING = 'log.archive.skipped';
const LIMIT_PREFIX = 'log.archive.limit.';
/** The default limit is the size of the store, beyond which a full backup is cheaper, or this. */
const LIMIT_BYTES_MIN: number = 1 << 30;
/** A chain without a limit may have been forgotten, and is reported once it keeps more than this. */
const WARNING_BYTES: number = 1 << 30;

/** Marks an extra file record that keeps the file for the archive. */
export const ARCHIVED_FLAG = 'archived';

/** Names the change feed among the needs. */
export const FEED_OWNER = 'change feed';

const NO_SEGMENTS: ArchiveOutline = { sizes: new Map(), oldest: [] };

/** A consumer that needs the WAL above a TSO. */
export interface LogNeed {
  readonly tso: bigint;
  readonly owner: string;
}

export interface ArchiveHold extends Disposable {
  /** Raises the TSO above which the WAL is kept. */
  advance(tso: bigint): void;
  /** Idempotent. */
  release(): void;
}

export class LogArchive {
  readonly feed: FeedRetention;
  readonly #env: Env;
  readonly #layout: DataLayout;
  readonly #manifest: Manifest;
  readonly #files: StoreFiles;
  readonly #log: LogWriter | null;
  readonly #oracle: Oracle;
  readonly #clock: ConfirmedClock;
  readonly #logger: Logger;
  #outline = NO_SEGMENTS;
  /** The chains by hand that keep much of the WAL, as of the last measurement or prune. */
  warnings: readonly string[] = [];
  /** The ids of the backups that this process is taking. */
  readonly underWay: Set<string> = new Set();
  /** The WAL below this TSO is gone, as of the last prune in this process. */
  prunedBelowTso: bigint = 0n;
  readonly #holds = new Set<{ tso: bigint; owner: string }>();
  /** Serializes releases and prunes: each acts on the needs and segments it saw at its start. */
  readonly #mutex = new Mutex();

  constructor(deps: {
    readonly env: Env;
    readonly layout: DataLayout;
    readonly manifest: Manifest;
    readonly files: StoreFiles;
    readonly log: LogWriter | null;
    readonly oracle: Oracle;
    readonly confirmedClock: ConfirmedClock;
    readonly logger: Logger;
  }) {
    this.#env = deps.env;
    this.#layout = deps.layout;
    this.#manifest = deps.manifest;
    this.#files = deps.files;
    this.#log = deps.log;
    this.#oracle = deps.oracle;
    this.#clock = deps.confirmedClock;
    this.#logger = deps.logger;
    this.feed = new FeedRetention(deps);
  }

  /** Keeps the log above `tso`, live and archived, while this process reads it. */
  hold(tso: bigint, owner: string): ArchiveHold {
    const held = { tso, owner };
    this.#holds.add(held);
    const release = (): void => void this.#holds.delete(held);
    const advance = (to: bigint): void => void (held.tso = to > held.tso ? to : held.tso);
    return { advance, release, [Symbol.dispose]: release };
  }

  /** Returns all consumers that need the WAL. */
  needs(nowMs: number = this.#clock.confirmedMs()): LogNeed[] {
    const needs: LogNeed[] = [...this.#holds].map(({ tso, owner }) => ({ tso, owner }));
    needs.push(...this.#feedNeeds(nowMs));
    for (const { log, tso, owner, expiresMs } of this.#manifest.all('hold')) {
      if (log && (expiresMs === null || nowMs <= expiresMs)) needs.push({ tso, owner });
    }
    needs.push(...backupNeeds([...this.#manifest.all('backup')]));
    const setting = this.#manifest.get('setting', ARCHIVE_SETTING);
    if (setting !== undefined) needs.push({ tso: BigInt(setting.value), owner: 'wal archive' });
    return needs;
  }

  #feedNeeds(nowMs: number): LogNeed[] {
    return this.feed.needs(nowMs).map((tso) => ({ tso, owner: FEED_OWNER }));
  }

  /**
   * Returns the oldest TSO as of which the feed may read a table, or null. Of a table with
   * CHANGE_BEFORE it reads the rows after each commit, and those before a commit of files.
   */
  historyNeededFrom(tableId: number, nowMs: number = this.#clock.confirmedMs()): bigint | null {
    const schemas = this.#manifest.get('table', tableId)?.schemas ?? [];
    if (!schemas.some(({ schema }) => tableSettings(schema).changeBefore)) return null;
    const needed = leastOf(this.#feedNeeds(nowMs));
    return needed === null || needed === 0n ? needed : needed - 1n;
  }

  /** Returns the TSO above which records are needed, or null if only recovery needs the WAL. */
  neededAbove(nowMs?: number): bigint | null {
    return leastOf(this.needs(nowMs));
  }

  /** As `neededAbove`, for the backup chains alone. */
  chainsNeedAbove(): bigint | null {
    return leastOf(backupNeeds([...this.#manifest.all('backup')]));
  }

  /** Records the last SKIP_WAL commit before a flush puts it in a file. Throws as a commit does. */
  async recordSkipped(): Promise<void> {
    const tso = this.#log?.lastSkippedTso ?? 0n;
    if (tso <= this.#recordedSkipped() || tso <= (this.chainsNeedAbove() ?? tso)) return;
    await this.#manifest.saveSetting(SKIPPED_SETTING, String(tso));
  }

  /** Returns the chains whose next backup reads SKIP_WAL commits from the files and the history. */
  chainsBehindSkipped(): LogNeed[] {
    const skipped = this.#recordedSkipped();
    if (skipped === 0n) return [];
    return backupNeeds([...this.#manifest.all('backup')]).filter(({ tso }) => tso < skipped);
  }

  #recordedSkipped(): bigint {
    return BigInt(this.#manifest.get('setting', SKIPPED_SETTING)?.value ?? 0);
  }

  /** Reads the sizes of the archived segments, which each prune then updates. Throws IoException. */
  measure(): Promise<void> {
    return this.#mutex.run(() => this.#readOutline().then(() => this.#warnOfLargeChains()));
  }

  async #readOutline(): Promise<void> {
    this.#outline = await outlineArchive(this.#env, this.#layout.archivedWal, this.#outline);
  }

  /** The size of the archived segments. */
  get segmentBytes(): number {
    return [...this.#outline.sizes.values()].reduce((sum, size) => sum + size, 0);
  }

  /** Returns the TSO of the oldest record in the archive or the WAL. Throws IoException. */
  firstTso(): Promise<bigint> {
    return this.#mutex.run(async () => {
      await this.#readOutline();
      return firstTsoOf(this.#outline.oldest[0] ?? this.#log?.segments[0]);
    });
  }

  /** Returns the TSO that all needs must reach for a prune to remove something; null: no archive. */
  nextPrunedTso(): bigint | null {
    const [first, second = this.#log?.segments[0]] = this.#outline.oldest;
    const tsos = [...this.#manifest.all('file')].flatMap(({ flags, addedTso }) =>
      flags.includes(ARCHIVED_FLAG) ? addedTso : [],
    );
    if (first !== undefined && firstTsoOf(second) > 0n) tsos.push(firstTsoOf(second));
    return tsos.length === 0 ? null : tsos.reduce(lesser);
  }

  /**
   * Limits what is kept for the chains in the folder with this key; null is the default. The limit
   * stays in the manifest, because a store that is opened without its schedule needs it most.
   */
  async limitChains(key: string, bytesMax: number | null): Promise<void> {
    const value = String(bytesMax ?? 0);
    if (this.#manifest.get('setting', LIMIT_PREFIX + key)?.value === value) return;
    await this.#manifest.saveSetting(LIMIT_PREFIX + key, value);
  }

  /** Returns the bytes that a limit of `limitChains` stands for now. */
  resolveLimit(bytesMax: number | null): number {
    return bytesMax ?? Math.max(LIMIT_BYTES_MIN, this.storeBytes());
  }

  /** Returns the size of the live store files, which a full backup copies. */
  storeBytes(): number {
    return this.#sumFiles(({ kind, removedTso }) => kind === 'store' && removedTso === null);
  }

  /** The TSO of the last commit whose files were kept and have been released; 0 if there is none. */
  get releasedTso(): bigint {
    return BigInt(this.#manifest.get('setting', RELEASED_SETTING)?.value ?? 0);
  }

  get isWanted(): boolean {
    return this.neededAbove() !== null;
  }

  /**
   * Returns extra records that keep these files for the archive, or none if it has no consumer. A
   * commit that adds files to a table without logging their cells must include them.
   */
  copiesOf(records: readonly FileRecord[]): FileRecord[] {
    if (!this.isWanted) return [];
    return records.map((record) => ({
      ...record,
      id: this.#manifest.takeId('file'),
      regionId: null,
      kind: 'reference',
      flags: [...record.flags, ARCHIVED_FLAG],
    }));
  }

  /** Removes unneeded segments, then unneeded file records. Returns the number of segments. */
  prune(nowMs?: number): Promise<number> {
    return this.#mutex.run(() => this.#prune(nowMs));
  }

  /** Releases the WAL segments below this TSO, into the archive if it has a consumer. */
  async release(high: number, low: number): Promise<void> {
    await this.#mutex.run(async () =>
      this.#log?.releaseBelow(high, low, { archive: this.isWanted }),
    );
  }

  /**
   * Waits for the releases and prunes under way, which may have missed a new hold. Afterwards the
   * hold protects every segment that it covers and that still exists.
   */
  async settled(): Promise<void> {
    await this.#mutex.settled();
  }

  async #prune(nowMs?: number): Promise<number> {
    await this.#endChainsOverLimit();
    this.feed.measure(this.#oracle.knobs.binlog_max_bytes > 0 ? await this.#listArchived() : []);
    const needed = this.neededAbove(nowMs);
    this.feed.giveUp(needed);
    const first = this.#log?.segments[0] ?? null;
    const above = needed === null ? null : { high: highOf(needed), low: lowOf(needed) };
    const removed = await pruneArchive(this.#env, this.#layout.archivedWal, above, first);
    if (above === null) this.#outline = NO_SEGMENTS;
    else await this.#readOutline();
    this.prunedBelowTso = firstTsoOf(this.#outline.oldest[0] ?? first ?? undefined);
    // A chain of backups may have begun meanwhile.
    const neededNow = this.neededAbove(nowMs);
    const gone = [...this.#manifest.all('file')].filter(
      ({ kind, flags, addedTso }) =>
        kind === 'reference' &&
        flags.includes(ARCHIVED_FLAG) &&
        (neededNow === null || addedTso <= neededNow),
    );
    if (gone.length > 0) {
      let last = this.releasedTso;
      for (const { addedTso } of gone) if (addedTso > last) last = addedTso;
      const released = put('setting', { name: RELEASED_SETTING, value: String(last) });
      const release = this.#files.hold(gone.map(({ path }) => path));
      try {
        await this.#manifest.commit([...gone.map(({ id }) => remove('file', id)), released]);
      } finally {
        await release();
      }
    }
    await this.#warnOfLargeChains();
    return removed;
  }

  /**
   * Keeps no more WAL for the chain that ends with this backup, so only a full one can follow. Throws
   * IllegalArgumentException if no WAL is kept for that backup.
   */
  async endChain(id: string): Promise<void> {
    const records = [...this.#manifest.all('backup')];
    const end = chainEnds(records).find((one) => one.id === id && one.state === 'complete');
    if (end === undefined) {
      throw new IllegalArgumentException(
        `no WAL is kept for backup ${id}: 'cellar wal archive' names the last backup of each chain`,
      );
    }
    // The chains that it has superseded would otherwise need the WAL again.
    const ended = records.filter((one) => one === end || supersedes(end, one));
    await this.#manifest.commit(ended.map((record) => put('backup', asStandalone(record))));
  }

  /** Warns once of each such chain. It ends none, because a nightly job may be about to continue it. */
  async #warnOfLargeChains(): Promise<void> {
    const keptBytes = this.segmentBytes + this.#loadedBytesAbove(0n);
    const warnings: string[] = [];
    for (const end of keptBytes > WARNING_BYTES
      ? chainEnds([...this.#manifest.all('backup')])
      : []) {
      const hasLimit = this.#manifest.get('setting', LIMIT_PREFIX + locationKey(end)) !== undefined;
      if (hasLimit || end.state !== 'complete') continue;
      if (await this.#fitsAbove(end.toTso, WARNING_BYTES)) continue;
      warnings.push(
        `more than 1 GiB of WAL is kept for the chain of backup ${end.id} in ${backupFolder(end)}: take an incremental backup there or, if none will follow, run 'cellar wal archive --release ${end.id} --data ${shellWord(this.#layout.dir)}'`,
      );
    }
    for (const warning of warnings.filter((one) => !this.warnings.includes(one))) {
      warnOwner(this.#logger, 'CellarBackupWarning', warning);
    }
    this.warnings = warnings;
  }

  /** Marks the backups of chains over their limit as standalone, so only a full one can follow. */
  async #endChainsOverLimit(): Promise<void> {
    for (const [key, value] of settingsUnder(this.#manifest, LIMIT_PREFIX)) {
      const records = (): BackupRecord[] =>
        [...this.#manifest.all('backup')].filter((record) => locationKey(record) === key);
      for (const { tso } of backupNeeds(records())) {
        if (await this.#fitsAbove(tso, this.resolveLimit(Number(value) || null))) continue;
        // Older chains end too, or they would need the WAL again once this one does not supersede them.
        const ended = records().filter(({ toTso }) => toTso <= tso);
        await this.#manifest.commit(ended.map((record) => put('backup', asStandalone(record))));
      }
    }
  }

  /** Returns whether the archived segments and loaded files above `tso` fit into `bytesMax`. */
  async #fitsAbove(tso: bigint, bytesMax: number): Promise<boolean> {
    const loadedBytes = this.#loadedBytesAbove(tso);
    if (loadedBytes > bytesMax) return false;
    const live = this.#log?.segments[0];
    if (live === undefined || joinHalves(live.firstHigh, live.firstLow) <= tso) return true;
    return firstWithin(await this.#listArchived(), live, bytesMax - loadedBytes) <= tso;
  }

  #loadedBytesAbove(tso: bigint): number {
    return this.#sumFiles(({ flags, addedTso }) => addedTso > tso && flags.includes(ARCHIVED_FLAG));
  }

  /** Counts a file once, however many records name it. */
  #sumFiles(counts: (record: FileRecord) => boolean): number {
    return sumFileBytes([...this.#manifest.all('file')].filter(counts));
  }

  #listArchived(): Promise<SizedSegment[]> {
    return listSegments(this.#env, this.#layout.archivedWal);
  }
}

function leastOf(needs: readonly LogNeed[]): bigint | null {
  let least: bigint | null = null;
  for (const { tso } of needs) if (least === null || tso < least) least = tso;
  return least;
}

/** The JSON in the `detail` field of a backup's manifest record. */
export interface BackupDetail {
  /** Tables made later belong to the chain, too. */
  readonly all: boolean;
  readonly tables: readonly string[];
  /** No incremental backup follows, so it needs no log. */
  readonly standalone?: boolean;
}

export function packBackupDetail(detail: BackupDetail): Uint8Array {
  return Buffer.from(JSON.stringify(detail), 'utf8');
}

/** Parses the detail. An unreadable one counts as covering all tables, which retains the most. */
export function backupDetail(record: BackupRecord): BackupDetail {
  try {
    const text = Buffer.from(record.detail).toString('utf8');
    const { all, tables, standalone = false } = JSON.parse(text) as BackupDetail;
    return { all: all === true, tables: Array.isArray(tables) ? tables : [], standalone };
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
    return { all: true, tables: [] };
  }
}

const asStandalone = (record: BackupRecord): BackupRecord => ({
  ...record,
  detail: packBackupDetail({ ...backupDetail(record), standalone: true }),
});

const backupNeeds = (records: readonly BackupRecord[]): LogNeed[] =>
  chainEnds(records).map((end) => ({
    tso: end.toTso,
    owner: `backup ${end.id} in ${backupFolder(end)}`,
  }));

/**
 * Returns the newest backup of each chain that needs the WAL. A chain does not if a newer one at the
 * same destination covers all its tables.
 */
function chainEnds(records: readonly BackupRecord[]): BackupRecord[] {
  // A running incremental backup still needs the WAL from its parent on.
  const live = records.filter(
    ({ state, kind }) => state === 'complete' || (state === 'running' && kind === 'full'),
  );
  const parents = new Set(live.map(({ parentId }) => parentId));
  const newest = live.filter(({ id }) => !parents.has(id));
  const chained = newest.filter((record) => backupDetail(record).standalone !== true);
  // The newest nearly always supersedes all others, which ends each search at once.
  const newestFirst = chained.toSorted((a, b) => Number(b.toTso - a.toTso));
  return chained.filter((record) => !newestFirst.some((other) => supersedes(other, record)));
}

/** Returns the folder that a backup was written to. */
export function backupFolder({ location }: Pick<BackupRecord, 'location'>): string {
  return location.slice(0, location.lastIndexOf('#'));
}

/** Returns the part of a location after the last '#', which survives a move of the folder. */
export function locationKey({ location }: Pick<BackupRecord, 'location'>): string {
  return location.slice(location.lastIndexOf('#') + 1);
}

function supersedes(newer: BackupRecord, older: BackupRecord): boolean {
  if (newer.id === older.id || locationKey(newer) !== locationKey(older)) return false;
  if (newer.state !== 'complete' || newer.toTso <= older.toTso) return false;
  const a = backupDetail(newer);
  const b = backupDetail(older);
  return a.all || (!b.all && b.tables.every((table) => a.tables.includes(table)));
}
