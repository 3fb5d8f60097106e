/**
 * Keeps an open store backed up. Its jobs run beside each other, so that a long or failing one
 * stops no backup, and housekeeping gives way to backups (precedence.ts).
 */
import { type RegionServer, warnOwner } from '../../../core/engine/index.ts';
import {
  CorruptionException,
  DiskFullException,
  FileNotFoundException,
  IoException,
  UnusableBucketException,
  isBucketUrl,
  within,
} from '../../../io/index.ts';
import type { Env, Timer } from '../../../io/index.ts';
import type { BackupStatus } from '../../../base/model/index.ts';
import { type FollowLinks, resolvePlace } from '../../../storage/manifest/index.ts';
import { BACKUP_WARNING, BackupException } from '../../common/errors.ts';
import { describeSpared, retainByExpiry } from '../manage/expiry.ts';
import type { Expiry } from '../manage/expiry.ts';
import { planPrune, prunedIds } from '../manage/prune_plan.ts';
import { deleteRetired } from '../manage/removal.ts';
import { ChainKeeper } from './chain_keeper.ts';
import { Checker } from './checker.ts';
import { Closing, settle } from './closing.ts';
import { Job } from './job.ts';
import type { JobContext } from './job.ts';
import { Lag } from './lag.ts';
import { Lineage, describeBehind } from './lineage.ts';
import { planAfterBackup, planPoll } from './plan.ts';
import type { JobName, ScheduleState } from './plan.ts';
import { isBehind } from './policy.ts';
import type { ScheduleSettings } from './settings.ts';
import { Target, checkTarget } from './target.ts';
import { type Role, type TargetAccess, TargetIo } from './target_io.ts';
import { BucketLockedException } from '../storage/bucket_lock.ts';
import { resumedOf } from '../chain/origin.ts';
import { ReplacedException, describeReplaced, saveOvertaken } from '../create/claim.ts';
import { Lease } from './lease.ts';
import { partsOf } from '../create/source.ts';

const OPEN_WAIT_MS = 2000;
const CLOSE_RETRY_MS = 250;
const STOP_BACKUP_MS = 1000;
const DAMAGE = [BackupException, CorruptionException, FileNotFoundException];

export class BackupSchedule {
  settings: ScheduleSettings;
  /** Set before a close if another process is to go on with the folder, and with its lease. */
  hasSuccessor = false;
  readonly #lease: Lease;
  /** A restored store has no commit of its own up to this TSO. */
  readonly #resumed: ReturnType<typeof resumedOf>;
  /** True if an earlier holder of the shared folder may have commits that no backup has. */
  #isInherited = false;
  #backupCount = 0;
  /** The monotonic time of the first `expectClose`. */
  #stopMs: number | null = null;
  #closing: Promise<void> | null = null;
  readonly #engine: RegionServer;
  readonly #io: TargetIo;
  readonly #target: Target;
  readonly #lineage: Lineage;
  readonly #keeper: ChainKeeper;
  readonly #checker: Checker;
  readonly #jobs: Readonly<Record<JobName, Job>>;
  readonly #lag: Lag;
  #timer: Timer | null = null;
  /** The monotonic time at which each job last began. A backup counts if it lists the target. */
  readonly #beganMs = { backup: -Infinity, mark: -Infinity, prune: -Infinity, check: -Infinity };
  /** The WAL's byte count at the start of the last backup. */
  #logBytes = 0;
  /** The backups that had expired after the last backup, and those that the last prune met. */
  #expired: readonly string[] = [];
  #pruned = new Set<string>();
  #spared: readonly string[] = [];
  /** Settles when the data folder has recorded that it was overtaken. */
  #steppedDown: Promise<void> | null = null;
  /** The findings that have been logged and still hold. */
  #logged: readonly string[] = [];
  /** The last commit, once the store closes. */
  #closedTso: bigint | null = null;

  /**
   * Throws if `to` is a place that can never take the store's backups, or if a doubtful `keep` would
   * erase some. A folder that fails or does not respond is left to the schedule's warnings, because
   * the store must open without it.
   */
  static async checkFolder(
    engine: RegionServer,
    settings: ScheduleSettings,
    follow?: FollowLinks,
  ): Promise<void> {
    const { to } = settings;
    const { env, abandon } = new TargetIo(engine.env, engine.layout.dir, to, follow).access();
    const checked = checkTarget(partsOf(engine, env), to).catch((error: unknown) => {
      if (!(error instanceof IoException) || error instanceof UnusableBucketException) throw error;
    });
    await within(engine.env.timers, OPEN_WAIT_MS, checked, undefined);
    abandon(`${to} does not respond`);
  }

  /** Returns the real path of the folder `to`; null for a bucket, or if it fails or does not respond. */
  static async resolveFolder(machine: Env, storeDir: string, to: string): Promise<string | null> {
    if (isBucketUrl(to)) return null;
    const { env, abandon } = new TargetIo(machine, storeDir, to).access();
    const resolved = resolvePlace(env.fs, to).catch(() => null);
    const real = await within(machine.timers, OPEN_WAIT_MS, resolved, null);
    abandon(`${to} does not respond`);
    return real;
  }

  /** `lease` is the one that the start has taken, if any. */
  constructor(
    engine: RegionServer,
    settings: ScheduleSettings,
    lease: Lease | null = null,
    follow?: FollowLinks,
  ) {
    const { to, restoreIfMissing = false } = settings;
    const io = new TargetIo(engine.env, engine.layout.dir, to, follow);
    this.settings = settings;
    this.#engine = engine;
    this.#io = io;
    this.#target = new Target(engine.manifest, to);
    this.#lineage = new Lineage(settings);
    this.#lease = lease ?? new Lease(engine.env, settings);
    this.#lease.user = { io, onReplaced: () => this.#stepDown() };
    this.#resumed = resumedOf(engine.manifest);
    this.#keeper = new ChainKeeper(
      engine,
      this.#target,
      this.#lineage,
      this.#lease,
      io.precedence,
      settings,
    );
    this.#checker = new Checker(engine, this.#target, this.#lineage, restoreIfMissing);
    const access = (role: Role): TargetAccess => {
      const { env, ...rest } = io.access(role);
      return { ...rest, env: this.#target.guard(env) };
    };
    const job = (role: Role, action: string): Job => new Job(engine, () => access(role), action);
    this.#jobs = {
      backup: job('backup', `back up to ${to}`),
      mark: job('backup', `leave a mark in ${to}`),
      merge: job('chore', `merge the backups in ${to}`),
      renew: job('renewal', `begin a new chain of backups in ${to}`),
      prune: job('chore', `prune the backups in ${to}`),
      check: job('chore', `check the store and its backups in ${to}`),
    };
    this.#lag = new Lag(engine);
    this.#measureLag();
  }

  /** Starts the schedule, which ends when the store closes. Warns of what earlier runs have left. */
  async start(): Promise<void> {
    const engine = this.#engine;
    const { restoreIfMissing = false } = this.settings;
    if (this.#lease.isHeld) {
      await this.#target.remember(this.#lease.key, engine.oracle.nowMs());
      await this.#lease.resume(engine, this.#lease.key);
      // The store was restored just now, so the lag does not count from its predecessor's backup.
      this.#lag.measure(this.#target.restorable(), 0n);
    } else if (restoreIfMissing && this.#target.remembered !== null) {
      await this.#lease.guard(engine, this.#target.remembered.key);
    }
    if (restoreIfMissing) engine.queue.admission.fence = this.#lease.fence;
    for (const warning of this.#describeLag()) warnOwner(engine.logger, BACKUP_WARNING, warning);
    this.#logFindings();
    this.#timer = engine.env.timers.after(0, () => this.#poll());
    engine.onClosing = () => this.expectClose();
    engine.afterLastOperation = () => (this.#closing = this.#close());
    await this.#lag.save();
  }

  /** Returns the current state, without any I/O. */
  status(): BackupStatus {
    const { to, everyMs, keepMs } = this.settings;
    return {
      to,
      everyMs,
      keepMs,
      ...this.#measureLag(),
      checkedMs: this.#target.remembered?.check?.endMs ?? null,
      warnings: [
        ...Object.values(this.#jobs).flatMap(({ warning }) => warning ?? []),
        ...this.#describeFindings(),
        ...this.#describeLag(),
      ],
    };
  }

  /** Why the store takes no writes, if that is for the loss of its lease; otherwise null. */
  get refusal(): string | null {
    const isFenced = this.settings.restoreIfMissing === true && this.#lease.isOvertaken;
    return isFenced ? this.#lease.refusal().message : null;
  }

  /** Continues a run that an earlier holder of the shared folder began without a store. */
  inheritDiskless(): void {
    this.settings = { ...this.settings, isDiskless: true };
    this.#isInherited = true;
  }

  /**
   * Notes that the process was asked to stop. Slow calls or clients may hold up the last backup until
   * the kill, so a container then takes one without waiting for them.
   */
  expectClose(): void {
    const { clock, timers } = this.#engine.env;
    if (this.#stopMs !== null) return;
    this.#stopMs = clock.monotonicMs();
    this.#keeper.waiterCount++;
    if (this.settings.restoreIfMissing !== true) return;
    const backUp = async (): Promise<void> => {
      await this.#jobs.backup.settled();
      if (this.#closedTso === null) await this.#run('backup');
    };
    timers.after(STOP_BACKUP_MS, () => void backUp());
  }

  /** Resolves when all earlier commits are restorable. Throws BackupException if a backup fails. */
  async sync(): Promise<void> {
    const { env } = this.#engine;
    this.#engine.checkOpen();
    const [tso, count] = [this.#lastTso(), this.#backupCount];
    const keepAlive = env.timers.after(Infinity, () => undefined, true);
    this.#keeper.waiterCount++;
    // A backup that is under way may end before `tso`. All who wait for it share the next.
    while (!this.#has(tso) && this.#closing === null) {
      const isLast = !this.#jobs.backup.isRunning || this.#backupCount > count;
      await this.#run('backup', true);
      if (isLast) break;
    }
    this.#keeper.waiterCount--;
    if (!this.#has(tso)) await Promise.allSettled([this.#closing]);
    keepAlive.cancel();
    // A replaced holder's successor has restored what the lease had confirmed.
    const isOldVolume = this.#lease.isOvertaken && !this.#lease.isReplaced;
    if (isOldVolume || this.#lineage.isBehind || !this.#has(tso))
      throw new BackupException(this.#describeFailure());
  }

  #has(tso: bigint): boolean {
    return (this.#target.restorable()?.toTso ?? 0n) >= tso;
  }

  #lastTso(): bigint {
    const tso = this.#closedTso ?? this.#engine.readPoint.appliedTso;
    return this.#resumed !== null && tso <= this.#resumed.tso ? this.#resumed.fromTso : tso;
  }

  #describeFailure(): string {
    const { to } = this.settings;
    if (this.#lease.isOvertaken) return `failed to back up to ${to}: ${describeReplaced(to)}`;
    if (this.#lineage.isBehind) return describeBehind(to);
    return this.#jobs.backup.warning ?? `failed to back up to ${to} in time`;
  }

  /** Refuses writes, which would be lost, and ends the backups. */
  #stepDown(): void {
    const { queue, logger } = this.#engine;
    if (this.#lease.isReplaced) return;
    this.#lease.markReplaced();
    const refusal = this.#lease.refusal();
    if (this.settings.restoreIfMissing === true) queue.admission.stop(refusal);
    this.#jobs.backup.warning = this.#describeFailure();
    warnOwner(logger, BACKUP_WARNING, this.#jobs.backup.warning);
    const key = this.#target.remembered?.key ?? this.#lease.key;
    this.#steppedDown = saveOvertaken(this.#engine, key, true).catch((err: unknown) =>
      logger.warn({ err }, 'failed to record the loss of the lease'),
    );
  }

  /** Does what the clock says is due without waiting for the timer, and resolves at its end. */
  async runDue(): Promise<void> {
    await settle(Object.values(this.#jobs));
    this.#poll();
    await settle(Object.values(this.#jobs));
  }

  #poll(): void {
    if (this.#closedTso !== null) return;
    const { env, archive, log } = this.#engine;
    const limitBytes = archive.resolveLimit(this.settings.logBytesMax);
    this.#keeper.limitRenewal(limitBytes);
    if (this.#keeper.holdsEndedChain) {
      const reason = `the folder is too slow: more than ${limitBytes} bytes of WAL waited for it`;
      for (const job of [this.#jobs.backup, this.#jobs.renew]) job.end(reason);
    }
    this.#measureLag();
    void this.#lag.save();
    const logShare = (log!.metrics.bytes - this.#logBytes) / limitBytes;
    const state = {
      sinceMs: this.#sinceMs(),
      logShare,
      hasTimeline: this.#lineage.timeline !== null,
    };
    // Whether the store may take writes must not stay open for a long interval.
    const everyMs = Math.min(
      this.settings.everyMs,
      this.#lease.isWanted ? this.#lease.renewMs : Infinity,
    );
    const { job, waitMs } = planPoll(state, { ...this.settings, everyMs });
    if (job !== null) void this.#run(job);
    this.#timer?.cancel();
    this.#timer = env.timers.after(waitMs, () => this.#poll());
  }

  #sinceMs(): ScheduleState['sinceMs'] {
    const nowMs = this.#engine.env.clock.monotonicMs();
    const { backup, mark, prune, check } = this.#beganMs;
    return {
      backup: nowMs - backup,
      mark: nowMs - mark,
      prune: nowMs - prune,
      check: nowMs - check,
    };
  }

  /** Starts a job unless it is under way. If it meets damage, a check follows. */
  #run(name: JobName, isForSync = false): Promise<void> {
    return this.#jobs[name].run((context) =>
      this.#work(name, context, isForSync).catch((error: unknown) => {
        if (error instanceof ReplacedException && this.#lease.isHeld) this.#stepDown();
        if (name !== 'merge' && name !== 'renew' && name !== 'prune') throw error;
        // The lock of a bucket outlasts a killed holder for a while. The job runs again later.
        if (error instanceof BucketLockedException) return;
        if (DAMAGE.some((kind) => error instanceof kind)) this.#checker.isWanted = true;
        throw error;
      }),
    );
  }

  async #work(name: JobName, context: JobContext, isForSync: boolean): Promise<void> {
    if (name === 'backup') return this.#backUp(context, isForSync);
    if (name === 'renew') return this.#keeper.renew(context, this.#confirmedMs());
    if (name === 'merge') {
      // A prune would have to verify the merged backups again, and then under the folder's lock.
      await this.#jobs.prune.settled();
      return this.#keeper.merger.merge(context);
    }
    if (name === 'prune' || name === 'check') await this.#target.identify(context.engine);
    else this.#io.refresh();
    this.#beganMs[name] = this.#engine.env.clock.monotonicMs();
    if (name === 'check') {
      await this.#checker.run(context, () => this.#closedTso !== null);
      return this.#logFindings();
    }
    if (name === 'prune') {
      this.#pruned = new Set(this.#expired);
      const rule = this.#expiry();
      if (rule === null) return;
      return this.#keeper.merger.mutex.run(() => this.#keeper.prune(context, rule));
    }
    this.#lineage.markSoon();
    await this.#keeper.mark(context);
    this.#logFindings();
  }

  #measureLag(): ReturnType<Lag['measure']> {
    return this.#lag.measure(this.#target.restorable(), this.#lastTso());
  }

  #describeLag(): string[] {
    const { to, everyMs } = this.settings;
    const { lagMs } = this.#measureLag();
    if (!isBehind(lagMs, everyMs)) return [];
    return [`the backups in ${to} are ${Math.round(lagMs / 1000)} s behind`];
  }

  #describeFindings(): string[] {
    return [
      ...this.#target.describeDamage(),
      ...this.#lineage.warnings,
      ...this.#spared,
      ...this.#checker.describeOverdue(),
    ];
  }

  #logFindings(): void {
    const findings = this.#describeFindings();
    for (const warning of findings.filter((one) => !this.#logged.includes(one))) {
      warnOwner(this.#engine.logger, BACKUP_WARNING, warning);
    }
    this.#logged = findings;
  }

  async #backUp(context: JobContext, isForSync: boolean): Promise<void> {
    const { log, background } = this.#engine;
    this.#backupCount++;
    this.#logBytes = log!.metrics.bytes;
    let hasFailed = true;
    try {
      // In a store that syncs all the time, one sync in each interval is the scheduled backup.
      const mayAppend = isForSync && this.#sinceMs().backup < this.settings.everyMs;
      if (!mayAppend || !(await this.#keeper.append(context))) await this.#listAndBackUp(context);
      // A newcomer has come between two holders of the shared folder.
      if (this.settings.isDiskless === true && this.#lineage.isBehind) this.#stepDown();
      hasFailed = false;
    } catch (error) {
      // A flush applies the WAL's limit too, but bulk loads cause none.
      await background.releaseLog();
      const { merge } = this.#jobs;
      if (error instanceof DiskFullException && !merge.isRunning) {
        await merge.run(({ engine }) => deleteRetired(engine.env, this.settings.to, 0));
      }
      throw error;
    } finally {
      if (!context.isStopped()) await this.#followBackup(context, hasFailed);
      this.#logFindings();
    }
  }

  async #listAndBackUp(context: JobContext): Promise<void> {
    const { engine } = context;
    this.#io.refresh();
    this.#beganMs.backup = engine.env.clock.monotonicMs();
    const key = this.#target.remembered?.key ?? null;
    await this.#lease.lookBefore(engine, key, () => this.#keeper.backUp(context));
    this.#jobs.mark.warning = null;
    await this.#checker.inherit(context);
  }

  async #followBackup({ isStopped }: JobContext, hasFailed: boolean): Promise<void> {
    const { confirmedClock } = this.#engine;
    const expired = await this.#findExpired();
    const checkAgeMs = this.#checker.ageMs(this.#closedTso !== null);
    const { isInDoubt } = confirmedClock;
    const state = { sinceMs: this.#sinceMs(), isInDoubt, expired, checkAgeMs };
    if (isStopped() || this.#lease.isOvertaken) return;
    for (const job of planAfterBackup(state, this.settings, hasFailed)) void this.#run(job);
  }

  /** The backups tell which times earlier processes saw, also those whose data folder is gone. */
  #confirmedMs(): number {
    const seenMs = this.#lineage.line.map(({ createdMs }) => createdMs);
    return this.#engine.confirmedClock.confirmedMs(seenMs);
  }

  /** Returns the rule of a prune, or null if nothing may be deleted now. */
  #expiry(): Expiry | null {
    const { confirmedClock, manifest } = this.#engine;
    const { timeline, storeDir } = this.#lineage;
    if (timeline === null || confirmedClock.isInDoubt) return null;
    const isRecorded = (id: string): boolean => manifest.get('backup', id) !== undefined;
    const { keepMs } = this.settings;
    return { nowMs: this.#confirmedMs(), keepMs, timeline, storeDir, isRecorded };
  }

  async #findExpired(): Promise<ScheduleState['expired']> {
    if (this.#expiry() !== null) await this.#engine.confirmedClock.save();
    const rule = this.#expiry();
    if (rule === null) return 'none';
    const { set, marks } = this.#lineage;
    const plan = planPrune(retainByExpiry({ set, marks, damage: new Map() }, rule), new Map());
    this.#spared = describeSpared(set.dir, plan.spared);
    this.#expired = prunedIds(plan);
    if (this.#expired.length === 0) this.#jobs.prune.warning = null;
    if (this.#expired.length === 0) return 'none';
    return this.#expired.every((id) => this.#pruned.has(id)) ? 'known' : 'new';
  }

  async #close(): Promise<void> {
    const { env, readPoint, confirmedClock } = this.#engine;
    const { closeTimeoutMs, isDiskless = false } = this.settings;
    const { hasWritten } = confirmedClock;
    this.#closedTso = readPoint.appliedTso;
    this.#timer?.cancel();
    this.#io.precedence.isStrict = true;
    if (!this.#checker.mayDelayClose) this.#jobs.check.end(null);
    // A job that is asleep ends when it wakes, and its sleep does not keep the process alive.
    const keepAlive = env.timers.after(Infinity, () => undefined, true);
    const deps = { env, jobs: this.#jobs, lease: this.#lease, hasSuccessor: this.hasSuccessor };
    const closing = new Closing(deps, closeTimeoutMs);
    if (await this.#takeLastBackup()) await closing.awaitHousekeeping(this.#stopMs!);
    const wasChecking = this.#jobs.check.isRunning;
    await closing.end();
    // Further seconds of compactions could outlast the kill, for a folder that ends with it.
    if (isDiskless) this.#engine.maintenance.countDelay(this.#stopMs!);
    if (wasChecking) await this.#checker.recordWait();
    keepAlive.cancel();
    await this.#steppedDown;
    this.#measureLag();
    await this.#lag.save();
    const { isOvertaken, fence } = this.#lease;
    const mayLose = isDiskless ? hasWritten || this.#isInherited : isOvertaken && fence.hasAdmitted;
    if (mayLose && (this.#lineage.isBehind || !this.#has(this.#lastTso()))) {
      throw new BackupException(
        `the last commits are only in ${this.#engine.layout.dir}: ${this.#describeFailure()}`,
      );
    }
  }

  /** Returns false if `closeTimeout` ran out first. */
  async #takeLastBackup(): Promise<boolean> {
    const { timers } = this.#engine.env;
    const { closeTimeoutMs, restoreIfMissing = false } = this.settings;
    let isOver = false;
    const attempt = async (): Promise<void> => {
      await this.#jobs.backup.settled();
      if (isOver) return;
      this.#keeper.retryNow();
      this.#lineage.markSoon();
      await this.#run('backup');
    };
    const repeat = async (): Promise<boolean> => {
      while (!isOver) {
        // Housekeeping must not resume between a running backup and the last one.
        await this.#io.precedence.run(attempt);
        if (!restoreIfMissing || this.#has(this.#lastTso()) || this.#lease.isOvertaken) break;
        await timers.sleep(CLOSE_RETRY_MS);
      }
      return true;
    };
    return within(timers, closeTimeoutMs, repeat(), false).finally(() => (isOver = true));
  }
}
