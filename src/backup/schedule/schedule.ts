/**
 * Keeps an open store backed up. Its jobs run beside each other, so that a long or failing one
 * stops no backup; only a merge takes turns with them. Writers wait for none of them.
 */
import { type RegionServer, warnOwner } from '../../engine/index.ts';
import {
  CorruptionException,
  DiskFullException,
  FileNotFoundException,
  IoException,
  UnusableBucketException,
  overriding,
  within,
} from '../../io/index.ts';
import type { Timer } from '../../io/index.ts';
import type { BackupStatus } from '../../model/index.ts';
import { BackupException } from '../common/errors.ts';
import { describeSpared, retainByExpiry } from '../manage/expiry.ts';
import type { Expiry } from '../manage/expiry.ts';
import { planPrune, prunedIds } from '../manage/prune_plan.ts';
import { deleteRetired } from '../manage/removal.ts';
import { ChainKeeper } from './chain_keeper.ts';
import { findDamage } from './find_damage.ts';
import { BACKUP_WARNING, Job } from './job.ts';
import type { JobContext } from './job.ts';
import { Lag } from './lag.ts';
import { Lineage, describeBehind } from './lineage.ts';
import { CHECK_EVERY_MS, planAfterBackup, planPoll } from './plan.ts';
import type { JobName, ScheduleState } from './plan.ts';
import { isBehind } from './policy.ts';
import type { ScheduleSettings } from './settings.ts';
import { Target, checkTarget } from './target.ts';
import { TargetIo } from './target_io.ts';
import { BucketLockedException } from '../storage/bucket_lock.ts';
import { resumedOf } from '../chain/origin.ts';
import { ReplacedException } from '../create/claim.ts';
import { Lease } from './lease.ts';

const OPEN_WAIT_MS = 2000;
const CLOSE_RETRY_MS = 250;
/** The time in which the next process of a shared folder takes the lease on. */
const HAND_OVER_MS = 5000;
const DAMAGE = [BackupException, CorruptionException, FileNotFoundException];

export class BackupSchedule {
  settings: ScheduleSettings;
  /** Set before a close if another process is to go on with the folder, and with its lease. */
  hasSuccessor = false;
  readonly #lease: Lease;
  /** A restored store has no commit of its own up to this TSO. */
  readonly #resumed: ReturnType<typeof resumedOf>;
  /** Whether earlier processes of this run may have left commits behind. */
  #isInherited = false;
  #backupCount = 0;
  #closing: Promise<void> | null = null;
  readonly #engine: RegionServer;
  readonly #io: TargetIo;
  readonly #target: Target;
  readonly #lineage: Lineage;
  readonly #keeper: ChainKeeper;
  readonly #jobs: Readonly<Record<JobName, Job>>;
  readonly #lag: Lag;
  #timer: Timer | null = null;
  /** The monotonic time at which each job last began. */
  readonly #beganMs = { backup: -Infinity, mark: -Infinity, prune: -Infinity, check: -Infinity };
  /** The WAL's byte count at the start of the last backup. */
  #logBytes = 0;
  /** The backups that had expired after the last backup, and those that the last prune met. */
  #expired: readonly string[] = [];
  #pruned = new Set<string>();
  #spared: readonly string[] = [];
  /** Damage is suspected, or may have been repaired since it was found. */
  #isCheckWanted: boolean;
  /** The findings that have been logged and still hold. */
  #logged: readonly string[] = [];
  /** The last commit, once the store closes. */
  #closedTso: bigint | null = null;

  /**
   * Throws if `to` is a place that can never take the store's backups. A folder that fails or does
   * not respond is left to the schedule's warnings, because the store must open without it.
   */
  static async checkFolder(engine: RegionServer, to: string): Promise<void> {
    const { env, abandon } = new TargetIo(engine.env, engine.layout.dir).access();
    const checked = checkTarget(overriding(engine, { env }), to).catch((error: unknown) => {
      if (!(error instanceof IoException) || error instanceof UnusableBucketException) throw error;
    });
    await within(engine.env.timers, OPEN_WAIT_MS, checked, undefined);
    abandon(`${to} does not respond`);
  }

  /** `lease` is the one that the start has taken, if any. */
  constructor(engine: RegionServer, settings: ScheduleSettings, lease: Lease | null = null) {
    const { to } = settings;
    const io = new TargetIo(engine.env, engine.layout.dir);
    this.settings = settings;
    this.#engine = engine;
    this.#io = io;
    this.#target = new Target(engine.manifest, to);
    this.#lineage = new Lineage(settings);
    this.#lease = lease ?? new Lease(engine.env, settings);
    this.#lease.user = { io, onReplaced: () => this.#stepDown() };
    this.#resumed = resumedOf(engine.manifest);
    this.#keeper = new ChainKeeper(engine, this.#target, this.#lineage, this.#lease, settings);
    this.#jobs = {
      backup: new Job(engine, io, `back up to ${to}`),
      mark: new Job(engine, io, `leave a mark in ${to}`),
      merge: new Job(engine, io, `merge the backups in ${to}`),
      renew: new Job(engine, io, `begin a new chain of backups in ${to}`),
      prune: new Job(engine, io, `prune the backups in ${to}`),
      check: new Job(engine, io, `check the store and its backups in ${to}`),
    };
    this.#lag = new Lag(engine);
    this.#measureLag();
    this.#isCheckWanted = this.#target.describeDamage().length > 0;
  }

  /** Starts the schedule, which ends when the store closes. Warns of what earlier runs have left. */
  async start(): Promise<void> {
    const engine = this.#engine;
    if (this.#lease.isHeld) {
      await this.#target.remember(this.#lease.key, engine.oracle.nowMs());
      await this.#lease.resume(engine, this.#lease.key);
    }
    for (const warning of this.#describeLag()) warnOwner(engine.logger, BACKUP_WARNING, warning);
    this.#logFindings();
    this.#timer = engine.env.timers.after(0, () => this.#poll());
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

  /** Continues a run that an earlier holder of the shared folder began without a store. */
  inheritDiskless(): void {
    this.settings = { ...this.settings, isDiskless: true };
    this.#isInherited = true;
  }

  /** Resolves when all earlier commits are restorable. Throws BackupException if a backup fails. */
  async sync(): Promise<void> {
    const { env } = this.#engine;
    this.#engine.checkOpen();
    const [tso, count] = [this.#lastTso(), this.#backupCount];
    const keepAlive = env.timers.after(Infinity, () => undefined, true);
    // A backup that is under way may end before `tso`. All who wait for it share the next.
    while (!this.#has(tso) && this.#closing === null) {
      const isLast = !this.#jobs.backup.isRunning || this.#backupCount > count;
      await this.#run('backup');
      if (isLast) break;
    }
    if (!this.#has(tso)) await Promise.allSettled([this.#closing]);
    keepAlive.cancel();
    if (this.#lineage.isBehind || !this.#has(tso))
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
    if (this.#lineage.isBehind) return describeBehind(to);
    return this.#jobs.backup.warning ?? `failed to back up to ${to} in time`;
  }

  /** Refuses writes, which would be lost, and ends the backups. */
  #stepDown(): void {
    const { queue, logger } = this.#engine;
    if (this.#lease.isReplaced) return;
    const refusal = this.#lease.markReplaced();
    if (this.settings.restoreIfMissing === true) queue.admission.stop(refusal);
    const { message } = new ReplacedException(this.settings.to);
    this.#jobs.backup.warning = `failed to back up to ${this.settings.to}: ${message}`;
    warnOwner(logger, BACKUP_WARNING, this.#jobs.backup.warning);
  }

  /** Does what the clock says is due without waiting for the timer, and resolves at its end. */
  async runDue(): Promise<void> {
    await this.#settled();
    this.#poll();
    await this.#settled();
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
    const { job, waitMs } = planPoll(state, this.settings);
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
  #run(name: JobName): Promise<void> {
    return this.#jobs[name].run((context) =>
      this.#work(name, context).catch((error: unknown) => {
        if (error instanceof ReplacedException && this.#lease.isHeld) this.#stepDown();
        if (name !== 'merge' && name !== 'renew' && name !== 'prune') throw error;
        // The lock of a bucket outlasts a killed holder for a while. The job runs again later.
        if (error instanceof BucketLockedException) return;
        if (DAMAGE.some((kind) => error instanceof kind)) this.#isCheckWanted = true;
        throw error;
      }),
    );
  }

  async #work(name: JobName, context: JobContext): Promise<void> {
    if (name === 'backup') this.#backupCount++;
    if (name === 'renew') return this.#keeper.renew(context, this.#confirmedMs());
    if (name === 'merge') {
      // A prune would have to verify the merged backups again, and then under the folder's lock.
      await this.#jobs.prune.settled();
      return this.#keeper.merge(context);
    }
    if (name === 'prune' || name === 'check') await this.#target.identify(context.engine);
    else this.#io.refresh();
    this.#beganMs[name] = this.#engine.env.clock.monotonicMs();
    if (name === 'backup') return this.#backUp(context);
    if (name === 'check') return this.#check(context);
    if (name === 'prune') {
      this.#pruned = new Set(this.#expired);
      const rule = this.#expiry();
      return rule === null ? undefined : this.#keeper.prune(context, rule);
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
    const warnings = [...this.#target.describeDamage(), ...this.#lineage.warnings, ...this.#spared];
    const { sinceMs = Infinity } = this.#target.remembered?.unfinished ?? {};
    if (this.#engine.oracle.nowMs() - sinceMs >= CHECK_EVERY_MS) {
      warnings.push(
        `the check of the store and its backups in ${this.settings.to} is overdue since ${new Date(sinceMs).toISOString()}: keep the store open for longer, or raise backup.closeTimeout`,
      );
    }
    return warnings;
  }

  #logFindings(): void {
    const findings = this.#describeFindings();
    for (const warning of findings.filter((one) => !this.#logged.includes(one))) {
      warnOwner(this.#engine.logger, BACKUP_WARNING, warning);
    }
    this.#logged = findings;
  }

  async #backUp(context: JobContext): Promise<void> {
    const { log, background } = this.#engine;
    this.#logBytes = log!.metrics.bytes;
    let hasFailed = true;
    try {
      await this.#keeper.backUp(context);
      this.#jobs.mark.warning = null;
      // A newcomer has come between two holders of the shared folder.
      if (this.settings.isDiskless === true && this.#lineage.isBehind) this.#stepDown();
      hasFailed = false;
    } catch (error) {
      // A flush applies the WAL's limit too, but bulk loads cause none.
      await background.releaseLog();
      if (error instanceof DiskFullException)
        await deleteRetired(context.engine.env, this.settings.to, 0);
      throw error;
    } finally {
      if (!context.isStopped()) await this.#followBackup(context, hasFailed);
      this.#logFindings();
    }
  }

  async #followBackup({ isStopped }: JobContext, hasFailed: boolean): Promise<void> {
    const { confirmedClock, oracle } = this.#engine;
    const { remembered } = this.#target;
    const expired = await this.#findExpired();
    const mayCheck = remembered !== null && (this.#closedTso === null || this.#mayWaitForCheck());
    const ageMs = Math.abs(oracle.nowMs() - (remembered?.check?.endMs ?? remembered?.sinceMs ?? 0));
    const checkAgeMs = !mayCheck ? null : this.#isCheckWanted ? Infinity : ageMs;
    const { isInDoubt } = confirmedClock;
    const state = { sinceMs: this.#sinceMs(), isInDoubt, expired, checkAgeMs };
    if (isStopped() || this.#lease.isReplaced) return;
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

  async #check(context: JobContext): Promise<void> {
    const { oracle } = this.#engine;
    if (this.#target.remembered!.unfinished === undefined) {
      await this.#target.saveUnfinished({ sinceMs: oracle.nowMs(), waitedMs: 0 });
    }
    const findings = await findDamage(context, this.#target, () => this.#closedTso !== null);
    // A disk that went away meanwhile would make every backup look damaged.
    await this.#target.identify(context.engine);
    await this.#target.saveCheck(findings, oracle.nowMs());
    this.#isCheckWanted = false;
    this.#logFindings();
  }

  /** A check that is too long for `closeTimeout` may delay one close a day. */
  #mayWaitForCheck(): boolean {
    const { waitedMs = 0 } = this.#target.remembered?.unfinished ?? {};
    return Math.abs(this.#engine.oracle.nowMs() - waitedMs) >= CHECK_EVERY_MS;
  }

  /** Cancels the check for which a close has waited in vain. */
  async #giveUpCheck(): Promise<void> {
    const { oracle, logger } = this.#engine;
    const { check } = this.#jobs;
    if (!check.isRunning) return;
    check.end(null);
    await check.settled();
    const { unfinished } = this.#target.remembered!;
    if (unfinished === undefined) return;
    await this.#target
      .saveUnfinished({ ...unfinished, waitedMs: oracle.nowMs() })
      .catch((err: unknown) => logger.warn({ err }, 'failed to record an unfinished check'));
  }

  async #settled(): Promise<void> {
    // In order, because the backup starts the others.
    for (const job of Object.values(this.#jobs)) await job.settled();
  }

  /** The other jobs get the time too, or a short-lived program would never do them. */
  async #close(): Promise<void> {
    const { env, readPoint, confirmedClock } = this.#engine;
    const { closeTimeoutMs, restoreIfMissing = false, isDiskless = false } = this.settings;
    const { backup, check } = this.#jobs;
    this.#closedTso = readPoint.appliedTso;
    const mayLose = isDiskless && (confirmedClock.hasWritten || this.#isInherited);
    this.#timer?.cancel();
    if (!this.#mayWaitForCheck()) check.end(null);
    let isOver = false;
    const finish = async (): Promise<void> => {
      await backup.settled();
      while (!isOver) {
        this.#keeper.retryNow();
        this.#lineage.markSoon();
        await this.#run('backup');
        if (!restoreIfMissing || this.#has(this.#lastTso()) || this.#lease.isReplaced) break;
        await env.timers.sleep(CLOSE_RETRY_MS);
      }
      await this.#settled();
    };
    await within(env.timers, closeTimeoutMs, finish(), undefined);
    isOver = true;
    const reason = `the store closed after waiting ${closeTimeoutMs} ms`;
    for (const job of Object.values(this.#jobs)) if (job !== check) job.end(reason);
    // A job that is asleep ends when it wakes, and its sleep does not keep the process alive.
    const keepAlive = env.timers.after(Infinity, () => undefined, true);
    await this.#giveUpCheck();
    await this.#settled();
    keepAlive.cancel();
    await this.#lease.release(this.hasSuccessor ? HAND_OVER_MS : 0);
    this.#measureLag();
    await this.#lag.save();
    if (mayLose && (this.#lineage.isBehind || !this.#has(this.#lastTso()))) {
      throw new BackupException(
        `the last commits are only in ${this.#engine.layout.dir}: ${this.#describeFailure()}`,
      );
    }
  }
}
