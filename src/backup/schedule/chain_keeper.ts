/** The steps by which a schedule changes its chains: it extends, merges, renews and prunes them. */
import { backupDetail, warnOwner } from '../../engine/index.ts';
import type { ArchiveHold, RegionServer } from '../../engine/index.ts';
import { CorruptionException, Mutex, within } from '../../io/index.ts';
import { physicalMsOf } from '../../tso/index.ts';
import { backupIdsIn, takenIds } from '../chain/chains.ts';
import { findMissing } from '../chain/entries.ts';
import { readBackup, sizeOf } from '../chain/format.ts';
import type { Backup } from '../chain/format.ts';
import { timelineOf } from '../chain/timelines.ts';
import { BackupException } from '../common/errors.ts';
import { type Scheduled, createBackup } from '../create/create_backup.ts';
import type { BackupOptions } from '../create/take.ts';
import { requireKey } from '../create/destination.ts';
import { applySurvey, reconcile, surveyBackups } from '../create/own_backups.ts';
import type { Expiry } from '../manage/expiry.ts';
import { mergeBackups } from '../manage/merge.ts';
import { pruneBackups } from '../manage/prune.ts';
import { listReaders } from '../manage/readers.ts';
import { deleteRetired, graceOf } from '../manage/removal.ts';
import { BACKUP_WARNING, type JobContext, forAutomaticBackup } from './job.ts';
import type { Lineage } from './lineage.ts';
import { findForks, needsNewChain, chooseMerged } from './policy.ts';
import type { RecordedChain, Increment } from './policy.ts';
import type { ScheduleSettings } from './settings.ts';
import type { Target } from './target.ts';
import { resumedOf } from '../chain/origin.ts';
import { ReplacedException, confirm, readClaim } from '../create/claim.ts';
import { canLease } from './lease.ts';
import type { Lease } from './lease.ts';

/**
 * A full backup that failed, perhaps near its end, may take a tenth of the time in retries. If commits
 * wait for it, it rests for a few intervals at most.
 */
const RETRY_FACTOR = 10;
const RETRY_MS_MAX = 3_600_000;
const RETRY_INTERVALS_MAX = 3;
const STOP_POLL_MS = 100;
const PRUNE_BYTES_PER_SECOND_MAX: number = 64 << 20;

type KnownIncrement = Increment & Pick<Backup, 'replaces'> & { readonly isVacuumed: boolean };

export class ChainKeeper {
  readonly #engine: RegionServer;
  readonly #target: Target;
  readonly #settings: ScheduleSettings;
  /** Held by each step that changes the end of a chain, or the ids in it. */
  readonly #mutex = new Mutex();
  readonly #lineage: Lineage;
  readonly #lease: Lease;
  #hasWarnedOfNoLease = false;
  /** The full backup of the chain whose files this process has seen. */
  #seenChainId: string | null = null;
  #fullFailure: {
    readonly error: unknown;
    readonly atMs: number;
    readonly retryAtMs: number;
  } | null = null;
  /** The WAL that the full backup of a renewal needs, and the WAL's byte count at its start. */
  #renewal: { readonly hold: ArchiveHold; readonly fromBytes: number } | null = null;
  /** The parent of the incremental backup that is under way. */
  #parentId: string | null = null;

  constructor(
    engine: RegionServer,
    target: Target,
    lineage: Lineage,
    lease: Lease,
    settings: ScheduleSettings,
  ) {
    this.#lease = lease;
    this.#engine = engine;
    this.#target = target;
    this.#lineage = lineage;
    this.#settings = settings;
  }

  /** Whether an incremental backup still holds the WAL of a chain that its limit has ended. */
  get holdsEndedChain(): boolean {
    const parent = this.#engine.manifest.get('backup', this.#parentId ?? '');
    return parent !== undefined && backupDetail(parent).standalone === true;
  }

  /** Releases the WAL of a renewal that has outgrown the limit. Its full backup then stays alone. */
  limitRenewal(bytesMax: number): void {
    const renewal = this.#renewal;
    if (renewal === null) return;
    if (this.#engine.log!.metrics.bytes - renewal.fromBytes > bytesMax) renewal.hold.release();
  }

  /** Lets the next full backup begin at once, whenever the last one failed. */
  retryNow(): void {
    this.#fullFailure = null;
  }

  /** Backs up what has changed, in a new chain if the last cannot go on. Throws as a backup does. */
  backUp(context: JobContext): Promise<void> {
    return this.#mutex.run(async () => {
      const { engine } = context;
      const key = await this.#target.identify(engine);
      await engine.archive.limitChains(key, this.#settings.logBytesMax);
      await this.#look(context);
      const end = await this.#findEnd(context);
      // The last backup may have been published, and its confirmation have failed.
      const claim = readClaim(engine.manifest, key);
      if (
        claim !== null &&
        end !== null &&
        (claim.headTso !== `${end.toTso}` || this.#lease.lacksHead)
      ) {
        await confirm(engine, this.#lease.note, key);
      }
      const hasAll = end !== null && end.toTso >= engine.readPoint.appliedTso;
      if (hasAll && !this.#lineage.lacksSettings(engine, end.id)) return;
      if (end !== null && (await this.#tryToExtend(context, end.id))) return;
      const full = await this.#takeFull(context);
      await this.#look(context);
      // The commits during the copy, of which its own flush is one, need not wait for an interval.
      await this.#tryToExtend(context, full.id);
    });
  }

  /** Leaves a mark between two backups. Throws IoException and BackupException. */
  mark(context: JobContext): Promise<void> {
    return this.#mutex.run(() => this.#look(context));
  }

  /** Merges as `chooseMerged` says, and lets backups in between. Throws as a merge does. */
  async merge(context: JobContext): Promise<void> {
    await deleteRetired(context.engine.env, this.#target.path, graceOf(this.#settings));
    while (await this.#mutex.run(() => this.#mergeOnce(context)));
  }

  /**
   * Begins a new chain if that is due. The old one goes on during the full backup, which may take
   * hours, and ends after it, so that no point in time falls between the two. A chain without
   * commits has aged up to `nowMs`, so that deleted data leaves the backups of a quiet store too.
   */
  async renew(context: JobContext, nowMs: number): Promise<void> {
    if (!(await this.#mutex.run(() => this.#needsRenewal(context, nowMs)))) return;
    await this.#compactRestored(context);
    const { archive, readPoint, log } = this.#engine;
    const hold = archive.hold(readPoint.appliedTso, `a new chain in ${this.#target.path}`);
    this.#renewal = { hold, fromBytes: log!.metrics.bytes };
    try {
      const full = await this.#takeFull(context, () => this.backUp(context));
      await this.#mutex.run(() => this.#extend(context, full.id));
    } finally {
      this.#renewal = null;
      hold.release();
    }
  }

  /** Prunes the store's own line. Throws as a prune does, and BackupException at damage. */
  async prune({ engine, isStopped }: JobContext, rule: Expiry): Promise<void> {
    const { path } = this.#target;
    const { damaged } = await pruneBackups(engine.env, path, rule, {
      quick: true,
      graceMs: graceOf(this.#settings),
      bytesPerSecondMax: PRUNE_BYTES_PER_SECOND_MAX,
      isStopped,
    });
    await this.#mutex.run(() => reconcile(engine, path));
    const [first] = damaged;
    if (first !== undefined) throw new BackupException(`${first.id} is damaged: ${first.what}`);
  }

  /** Runs in an idle store too, which must notice a copy of itself, and deleted backups. */
  async #look({ engine }: JobContext): Promise<void> {
    const { key } = this.#target.remembered!;
    await this.#lease.resume(engine, key);
    // The status counts every record with the folder's key, so none may stay for a backup that only
    // a copy of the folder has.
    const survey = await surveyBackups(engine, this.#target.path, { replacesOriginal: true });
    requireKey(survey.dest, survey.key, key);
    await applySurvey(engine, survey);
    await this.#lineage.look(engine, survey, this.#lease.note);
    const { restoreIfMissing, to } = this.#settings;
    if (restoreIfMissing !== true || survey.claim !== null || this.#hasWarnedOfNoLease) return;
    if (!(await canLease(engine.env, to))) {
      this.#hasWarnedOfNoLease = true;
      const warning = `restoreIfMissing has no lease, because the server of ${to} lacks conditional writes: stop each store before the next one starts`;
      warnOwner(engine.logger, BACKUP_WARNING, warning);
    } else if (this.#lineage.isAlone && !survey.isBehind) await this.#lease.adopt(engine, key);
  }

  /** A restore brings back the cells that compactions had dropped, which must not enter a new chain. */
  async #compactRestored({ engine, isStopped }: JobContext): Promise<void> {
    const resumed = resumedOf(engine.manifest);
    if (resumed === null || (this.#target.growingChain()?.[0]?.toTso ?? 0n) > resumed.tso) return;
    const compacted = engine.maintenance
      .compactFilesUpTo(physicalMsOf(resumed.tso))
      .then(() => true);
    // A close has its own limit for compactions.
    while (!isStopped() && !(await within(engine.env.timers, STOP_POLL_MS, compacted, false)));
  }

  /** Returns the backup to continue, or null. It looks once for the files of each chain. */
  async #findEnd({ engine }: JobContext): Promise<RecordedChain[number] | null> {
    const chain = this.#target.growingChain();
    if (chain === null || !this.#isOnTimeline(chain)) return null;
    for (const { id } of chain[0]!.id === this.#seenChainId ? [] : chain) {
      const backup = this.#lineage.find(id);
      const fault = backup && (await findMissing(engine.env, this.#target.path, backup));
      const broken = this.#lineage.set.broken.find((one) => one.id === id);
      const damage = fault ? `${fault.path}: ${fault.what}` : broken?.what;
      if (damage === undefined) continue;
      await this.#target.saveDamage(id, damage);
      return null;
    }
    this.#seenChainId = chain[0]!.id;
    return chain.at(-1)!;
  }

  /** A copy of a data folder also has records of the chains that its original goes on with. */
  #isOnTimeline([full]: RecordedChain): boolean {
    const backup = this.#lineage.find(full!.id);
    const { timeline, set } = this.#lineage;
    if (backup !== undefined) return timelineOf(backup) === timeline;
    // A renewal, or a backup by hand, may have ended since the last look.
    return timeline !== null && !set.broken.some(({ id }) => id === full!.id);
  }

  /** Returns false if the chain cannot go on. */
  async #tryToExtend(context: JobContext, parentId: string): Promise<boolean> {
    try {
      await this.#extend(context, parentId);
      return true;
    } catch (error) {
      if (error instanceof ReplacedException) throw error;
      if (!(error instanceof BackupException || error instanceof CorruptionException)) throw error;
      this.#engine.logger.info({ reason: error.message }, 'beginning a new chain of backups');
      return false;
    }
  }

  #create(
    { engine, isStopped }: JobContext,
    options: BackupOptions,
    step: Pick<Scheduled, 'parentId' | 'afterCopy'>,
  ): Promise<Backup> {
    const { path, remembered } = this.#target;
    const { keepMs } = this.#settings;
    const scheduled = { ...step, key: remembered!.key, keepMs, note: this.#lease.note };
    return createBackup(forAutomaticBackup(engine), path, { ...options, isStopped }, scheduled);
  }

  async #extend(context: JobContext, parentId: string): Promise<void> {
    this.#parentId = parentId;
    try {
      await this.#create(context, { incremental: true }, { parentId });
    } finally {
      this.#parentId = null;
    }
  }

  async #takeFull(context: JobContext, afterCopy?: () => Promise<void>): Promise<Backup> {
    const { clock } = context.engine.env;
    const startMs = clock.monotonicMs();
    const restMsMax = afterCopy ? RETRY_MS_MAX : RETRY_INTERVALS_MAX * this.#settings.everyMs;
    const failure = this.#fullFailure;
    if (failure !== null && startMs < Math.min(failure.retryAtMs, failure.atMs + restMsMax))
      throw failure.error;
    try {
      return await this.#create(context, { parallel: 1 }, { afterCopy });
    } catch (error) {
      const atMs = clock.monotonicMs();
      this.#fullFailure = {
        error,
        atMs,
        retryAtMs: startMs + Math.min(RETRY_FACTOR * (atMs - startMs), RETRY_MS_MAX),
      };
      throw error;
    }
  }

  async #needsRenewal(context: JobContext, nowMs: number): Promise<boolean> {
    const { archive } = this.#engine;
    const chain = this.#target.growingChain();
    if (chain === null) return false;
    const increments = await this.#readIncrements(context, chain);
    // Otherwise the next start would bring the erased data back.
    if (this.#lease.isHeld && increments.some(({ isVacuumed }) => isVacuumed)) return true;
    const { toTso, createdMs } = chain[0]!;
    // A reader's backup has a TSO from before it was taken.
    const startMs = createdMs <= this.#engine.oracle.nowMs() ? createdMs : physicalMsOf(toTso);
    return needsNewChain({
      incrementBytes: increments.reduce((sum, { bytes }) => sum + bytes, 0),
      storeBytes: archive.storeBytes(),
      spanMs: Math.max(nowMs, physicalMsOf(chain.at(-1)!.toTso)) - startMs,
      keepMs: this.#settings.keepMs,
      chainCount: this.#target.intactChains().length,
    });
  }

  /** Returns false if nothing is to be merged. */
  async #mergeOnce(context: JobContext): Promise<boolean> {
    const { engine, isStopped } = context;
    const { path } = this.#target;
    const growingId = this.#target.growingChain()?.[0]?.id;
    const present = new Set(await backupIdsIn(engine.env, path));
    for (const chain of this.#target.intactChains().reverse()) {
      if (!this.#isOnTimeline(chain)) continue;
      // The end of the line must not be merged with a backup that the lease may yet fence.
      const endTso = this.#target.restorable()?.toTso ?? 0n;
      const increments = await this.#readIncrements(
        context,
        chain.filter(({ toTso }) => toTso <= endTso),
      );
      // A merge removes its first source last. Repeating it removes what an interruption has left.
      const interrupted = increments.find(({ replaces }) => present.has(replaces[0] ?? ''));
      const forkIds = findForks(chain, this.#target.records());
      const ids =
        interrupted?.replaces ?? chooseMerged(increments, chain[0]!.id === growingId, forkIds);
      const isRead = async (): Promise<boolean> => {
        const readers = await listReaders(engine.env, path);
        return ids.some((id) => readers.has(id));
      };
      if (ids.length === 0 || (await isRead())) continue;
      try {
        await mergeBackups(engine.env, path, ids, {
          isStopped,
          quick: true,
          graceMs: graceOf(this.#settings),
        });
      } catch (error) {
        // A restore that has begun meanwhile is no failure.
        if (error instanceof BackupException && (await isRead())) continue;
        throw error;
      }
      await reconcile(engine, path);
      return true;
    }
    return false;
  }

  async #readIncrements({ engine }: JobContext, chain: RecordedChain): Promise<KnownIncrement[]> {
    const increments: KnownIncrement[] = [];
    for (const { id } of chain.slice(1)) {
      const backup =
        this.#lineage.find(id) ?? (await readBackup(engine.env, this.#target.path, id));
      increments.push({
        id,
        bytes: sizeOf(backup),
        taken: takenIds(backup).length,
        isByHand: backup.takenBy === 'hand',
        isVacuumed: backup.vacuumed === true,
        replaces: backup.replaces,
      });
    }
    return increments;
  }
}
