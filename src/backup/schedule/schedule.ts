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
import { describeSpared, planExpiry } from '../manage/expiry.ts';
import { prunedIds } from '../manage/prune_plan.ts';
import { deleteRetired } from '../manage/removal.ts';
import { ChainKeeper } from './chain_keeper.ts';
import { findDamage } from './find_damage.ts';
import { BACKUP_WARNING, Job } from './job.ts';
import type { JobContext } from './job.ts';
import { Lag } from './lag.ts';
import { Lineage, MARK_EVERY_MS } from './lineage.ts';
import { isBehind } from './policy.ts';
import type { ScheduleSettings } from './settings.ts';
import { Target, checkTarget } from './target.ts';
import { TargetIo } from './target_io.ts';
import { BucketLockedException } from '../storage/bucket_lock.ts';

/** The clock and the WAL's growth are looked at this often, whatever the interval. */
const POLL_MS = 1000;
const HOUR_MS = 3_600_000;
const CHECK_EVERY_MS: number = 24 * HOUR_MS;
/** The least time between two checks, and before a prune that deleted too little is repeated. */
const REPEAT_MS: number = HOUR_MS;
/** A backup is taken early at this share of the WAL's limit, so a working target never meets it. */
const EARLY_SHARE = 0.25;
const OPEN_WAIT_MS = 2000;
const DAMAGE = [BackupException, CorruptionException, FileNotFoundException];

export class BackupSchedule {
  readonly settings: ScheduleSettings;
  readonly #engine: RegionServer;
  readonly #io: TargetIo;
  readonly #target: Target;
  readonly #lineage: Lineage;
  readonly #keeper: ChainKeeper;
  readonly #jobs: Readonly<Record<'backup' | 'mark' | 'merge' | 'renew' | 'prune' | 'check', Job>>;
  readonly #lag: Lag;
  #timer: Timer | null = null;
  /** The monotonic time and the WAL's byte count at the start of the last backup. */
  #lastBackup = { atMs: -Infinity, logBytes: 0 };
  #lastPrune = { atMs: -Infinity, expired: new Set<string>() };
  #spared: readonly string[] = [];
  #lastMarkAtMs = -Infinity;
  #lastCheckAtMs = -Infinity;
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

  constructor(engine: RegionServer, settings: ScheduleSettings) {
    const { to } = settings;
    const io = new TargetIo(engine.env, engine.layout.dir);
    this.settings = settings;
    this.#engine = engine;
    this.#io = io;
    this.#target = new Target(engine.manifest, to);
    this.#lineage = new Lineage(settings);
    this.#keeper = new ChainKeeper(engine, this.#target, this.#lineage, settings);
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
    for (const warning of this.#describeLag()) warnOwner(engine.logger, BACKUP_WARNING, warning);
    this.#logFindings();
    this.#timer = engine.env.timers.after(0, () => this.#poll());
    engine.afterLastOperation = () => this.#close();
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

  /** Does what the clock says is due without waiting for the timer, and resolves at its end. */
  async runDue(): Promise<void> {
    await this.#settled();
    this.#poll();
    await this.#settled();
  }

  #poll(): void {
    if (this.#closedTso !== null) return;
    const { env, archive, log } = this.#engine;
    const { everyMs, logBytesMax } = this.settings;
    const dueInMs = (): number => this.#lastBackup.atMs + everyMs - env.clock.monotonicMs();
    const limitBytes = archive.resolveLimit(logBytesMax);
    this.#keeper.limitRenewal(limitBytes);
    if (this.#keeper.holdsEndedChain) {
      const reason = `the folder is too slow: more than ${limitBytes} bytes of WAL waited for it`;
      for (const job of [this.#jobs.backup, this.#jobs.renew]) job.end(reason);
    }
    this.#measureLag();
    void this.#lag.save();
    const isEarly = log!.metrics.bytes - this.#lastBackup.logBytes > EARLY_SHARE * limitBytes;
    if (dueInMs() <= 0 || isEarly) void this.#jobs.backup.run((context) => this.#backUp(context));
    this.#markIfDue();
    const waitMs = Math.min(POLL_MS, dueInMs() > 0 ? Math.ceil(dueInMs()) : everyMs / 4);
    this.#timer?.cancel();
    this.#timer = env.timers.after(waitMs, () => this.#poll());
  }

  /** Each interval sees to the mark, so this job runs only if the interval is long. */
  #markIfDue(): void {
    const atMs = this.#engine.env.clock.monotonicMs();
    const ageMs = atMs - Math.max(this.#lastMarkAtMs, this.#lastBackup.atMs);
    if (ageMs < MARK_EVERY_MS || this.#lineage.timeline === null) return;
    this.#lastMarkAtMs = atMs;
    this.#io.refresh();
    this.#lineage.markSoon();
    void this.#jobs.mark.run(async (context) => {
      await this.#keeper.mark(context);
      this.#logFindings();
    });
  }

  #measureLag(): ReturnType<Lag['measure']> {
    const lastTso = this.#closedTso ?? this.#engine.readPoint.appliedTso;
    return this.#lag.measure(this.#target.restorable(), lastTso);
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
    const { env, log, background } = this.#engine;
    this.#lastBackup = { atMs: env.clock.monotonicMs(), logBytes: log!.metrics.bytes };
    this.#io.refresh();
    try {
      await this.#keeper.backUp(context);
      this.#jobs.mark.warning = null;
    } catch (error) {
      // A flush applies the WAL's limit too, but bulk loads cause none.
      await background.releaseLog();
      if (error instanceof DiskFullException)
        await deleteRetired(context.engine.env, this.settings.to, 0);
      throw error;
    } finally {
      // Also after a failure: a prune may free the space that the backup lacked.
      if (!context.isStopped()) await this.#pruneIfDue();
      if (!context.isStopped()) this.#checkIfDue();
      this.#logFindings();
    }
    if (context.isStopped() || this.#engine.confirmedClock.isInDoubt) return;
    this.#start(this.#jobs.merge, async (next) => {
      // A prune would have to verify the merged backups again, and then under the folder's lock.
      await this.#jobs.prune.settled();
      await this.#keeper.merge(next);
    });
    this.#start(this.#jobs.renew, (next) => this.#keeper.renew(next, this.#confirmedMs()));
  }

  /** The backups tell which times earlier processes saw, also those whose data folder is gone. */
  #confirmedMs(): number {
    const seenMs = this.#lineage.line.map(({ createdMs }) => createdMs);
    return this.#engine.confirmedClock.confirmedMs(seenMs);
  }

  async #pruneIfDue(): Promise<void> {
    const { confirmedClock, manifest } = this.#engine;
    const { prune } = this.#jobs;
    const { set, marks, timeline, storeDir } = this.#lineage;
    if (timeline === null || confirmedClock.isInDoubt) return;
    await confirmedClock.save();
    const rule = {
      nowMs: this.#confirmedMs(),
      keepMs: this.settings.keepMs,
      timeline,
      storeDir,
      isRecorded: (id: string) => manifest.get('backup', id) !== undefined,
    };
    const plan = planExpiry({ set, marks, readers: new Map(), damage: new Map() }, rule);
    const expired = prunedIds(plan);
    this.#spared = describeSpared(set.dir, plan.spared);
    if (expired.length === 0) prune.warning = null;
    if (expired.length === 0 || prune.isRunning) return;
    const atMs = this.#engine.env.clock.monotonicMs();
    // A reader, or damage in a newer chain, may hold a prune up for long.
    const isRepeat = expired.every((id) => this.#lastPrune.expired.has(id));
    const restMs = Math.min(REPEAT_MS, this.settings.keepMs / 2);
    if (isRepeat && atMs - this.#lastPrune.atMs < restMs) return;
    this.#start(prune, async (context) => {
      await this.#target.identify(context.engine);
      this.#lastPrune = { atMs, expired: new Set(expired) };
      await this.#keeper.prune(context, rule);
    });
  }

  #checkIfDue(): void {
    const { env, oracle } = this.#engine;
    const { remembered } = this.#target;
    if (remembered === null || (this.#closedTso !== null && !this.#mayWaitForCheck())) return;
    const ageMs = Math.abs(oracle.nowMs() - (remembered.check?.endMs ?? remembered.sinceMs));
    // A short `keep` must not let the last intact chain expire before damage is noticed.
    const everyMs = Math.min(CHECK_EVERY_MS, this.settings.keepMs / 2);
    if (ageMs < everyMs && !this.#isCheckWanted) return;
    if (env.clock.monotonicMs() - this.#lastCheckAtMs < Math.min(REPEAT_MS, everyMs)) return;
    void this.#jobs.check.run(async (context) => {
      await this.#target.identify(context.engine);
      this.#lastCheckAtMs = env.clock.monotonicMs();
      if (remembered.unfinished === undefined) {
        await this.#target.saveUnfinished({ sinceMs: oracle.nowMs(), waitedMs: 0 });
      }
      const findings = await findDamage(context, this.#target);
      // A disk that went away meanwhile would make every backup look damaged.
      await this.#target.identify(context.engine);
      await this.#target.saveCheck(findings, oracle.nowMs());
      this.#isCheckWanted = false;
      this.#logFindings();
    });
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

  /** Starts a job. If it meets damage, a check follows, which finds out what can be restored. */
  #start(job: Job, work: (context: JobContext) => Promise<void>): void {
    void job.run((context) =>
      work(context).catch((error: unknown) => {
        // The lock of a bucket outlasts a killed holder for a while. The job runs again later.
        if (error instanceof BucketLockedException) return;
        if (DAMAGE.some((kind) => error instanceof kind)) this.#isCheckWanted = true;
        throw error;
      }),
    );
  }

  async #settled(): Promise<void> {
    // In order, because the backup starts the others.
    for (const job of Object.values(this.#jobs)) await job.settled();
  }

  /** The other jobs get the time too, or a short-lived program would never do them. */
  async #close(): Promise<void> {
    const { env, readPoint } = this.#engine;
    const { closeTimeoutMs } = this.settings;
    const { backup, check } = this.#jobs;
    this.#closedTso = readPoint.appliedTso;
    this.#timer?.cancel();
    if (!this.#mayWaitForCheck()) check.end(null);
    let isOver = false;
    const finish = async (): Promise<void> => {
      await backup.settled();
      this.#keeper.retryNow();
      this.#lineage.markSoon();
      if (!isOver) await backup.run((context) => this.#backUp(context));
      await this.#settled();
    };
    await within(env.timers, closeTimeoutMs, finish(), undefined);
    isOver = true;
    const reason = `the store closed after waiting ${closeTimeoutMs} ms`;
    for (const job of Object.values(this.#jobs)) if (job !== check) job.end(reason);
    await this.#giveUpCheck();
    await this.#settled();
    this.#measureLag();
    await this.#lag.save();
  }
}
