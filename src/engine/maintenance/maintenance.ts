/**
 * Runs what `planMaintenance` finds due: at open, every minute, at close and on request. A pass
 * does the cleanups and flushes first, and then the compactions, one at a time. The two halves have
 * a queue each, so that a compaction of hours delays no flush.
 */
import { Mutex, toError } from '../../io/index.ts';
import type { Timer } from '../../io/index.ts';
import { LEDGER_TABLE } from '../../manifest/index.ts';
import { InterruptedIOException } from '../../model/index.ts';
import type { Chore, DiskUse, MaintainOptions, MaintainResult } from '../../model/index.ts';
import { isOffPeak } from '../../region/index.ts';
import { physicalMsOf } from '../../tso/index.ts';
import { warnOwner } from '../logger.ts';
import { hiddenName } from '../state/catalog.ts';
import type { FilePlace } from '../state/store_files.ts';
import { ChoreLog } from './chore_log.ts';
import { describeDisk } from './disk_use.ts';
import { DAY_MS, FOR_LONG_RUN, OVERDUE_MS, WEEK_MS } from './plan.ts';
import { findObstacle, isCompaction, keyOf, planMaintenance, spaceFor } from './plan.ts';
import type { MaintenancePlan, PassContext } from './plan.ts';
import { surveyStore } from './survey.ts';
import type { Survey, SurveySources } from './survey.ts';

const PASS_EVERY_MS = 60_000;
/** A process that has run this long is expected to stay for a large compaction. */
const LONG_RUN_MS = 600_000;
/** Any other pass compacts at most these bytes, or what the rate limit allows in these seconds. */
const SHORT_BYTES_MAX: number = 128 * 1024 * 1024;
const SHORT_SECONDS_MAX = 2;

export interface MaintenanceDependencies extends SurveySources {
  readonly isInMemory: boolean;
  readonly recovery: { readonly cleanClose: boolean };
  /** Returns false once the store has failed or has lost its lock. */
  mayWrite(): boolean;
}

type Trigger = PassContext['trigger'];

interface Planned extends MaintenancePlan {
  readonly now: PassContext;
  readonly survey: Survey;
}

interface Pass extends MaintainOptions {
  readonly trigger: Trigger;
  /** The pass of a close after commits. */
  readonly endsWrites?: boolean;
  readonly done: Chore[];
  readonly errors: unknown[];
}

export class Maintenance {
  /** Set by `txn/`. Ends the transactions and forgets the labels that have expired by `nowMs`. */
  sweepLabels: ((nowMs: number) => Promise<void>) | null = null;
  failures = 0;
  readonly #deps: MaintenanceDependencies;
  readonly #log: ChoreLog;
  readonly #cleanups = new Mutex();
  readonly #compactions = new Mutex();
  readonly #openedMs: number;
  /** A commit above this TSO means that the process has written. Null during `atSafeTime`. */
  #quietTso: bigint | null;
  #timer: Timer | null = null;
  #isCompacting = false;
  #isStarted = false;
  #isClosing = false;
  #isDisabled = false;
  #hasWarned = false;
  /** As last measured, which happens only when a chore needs space. */
  #freeBytes = Infinity;

  constructor(deps: MaintenanceDependencies) {
    this.#deps = deps;
    this.#log = new ChoreLog(deps.manifest);
    this.#openedMs = deps.env.clock.monotonicMs();
    this.#quietTso = deps.readPoint.appliedTso;
    this.#schedule();
  }

  #schedule(): void {
    this.#timer = this.#deps.env.timers.after(PASS_EVERY_MS, () => {
      this.#schedule();
      void this.#runAutomatic('timer');
    });
  }

  /**
   * Runs the pass of an open. Without this call, only history expires until the first write.
   * Compactions are left to the timer and the close, unless earlier processes reached neither.
   */
  async start(): Promise<void> {
    this.#isStarted = true;
    const planned = this.#plan('open');
    if (!this.#hasWork(planned)) return;
    const pass: Pass = { trigger: 'open', done: [], errors: [] };
    const isOverdue = ({ dueMs }: Chore): boolean => dueMs + OVERDUE_MS < planned.now.confirmedMs;
    this.#warnOfLarge(planned.waiting.filter(isOverdue));
    await this.atSafeTime(async () => {
      await this.#cleanUp(pass);
      if (!this.#deps.recovery.cleanClose || planned.ready.some(isOverdue))
        await this.#compactAll(pass);
    });
    this.#deps.oracle.follow();
  }

  /**
   * Runs the pass of an open or a close. Unless the process has written, the pass commits at the
   * confirmed time, so that a reader under a wrong clock leaves no TSO from the future.
   */
  async atSafeTime(work: () => Promise<void>): Promise<void> {
    const { oracle, confirmedClock, readPoint } = this.#deps;
    if (this.#commitsByClock()) return work();
    this.#quietTso = null;
    try {
      await oracle.runAt(confirmedClock.confirmedMs(), work);
    } finally {
      this.#quietTso = readPoint.appliedTso;
    }
  }

  /**
   * Returns a TSO from `takeTso` by the rule of `atSafeTime`, for other automatic work. A chore is
   * a commit, so an automatic backup follows it even in a program that only reads.
   */
  takeSafeTso(takeTso: () => bigint): bigint {
    const { oracle, confirmedClock } = this.#deps;
    if (this.#commitsByClock() || this.#quietTso === null) return takeTso();
    return (this.#quietTso = oracle.stepAt(confirmedClock.confirmedMs(), takeTso));
  }

  #commitsByClock(): boolean {
    return this.#hasCommitted() || this.#deps.confirmedClock.doubt() === null;
  }

  /** Runs the timer's pass now, after the passes under way. Failures are logged, not thrown. */
  async runDue(): Promise<void> {
    await this.#compactions.settled();
    await this.#runAutomatic('timer');
  }

  /**
   * Does all that is due, whatever its size. Throws InterruptedIOException, or the first failure
   * of a chore after trying the others.
   */
  async run(options: MaintainOptions): Promise<MaintainResult> {
    const pass: Pass = { ...options, trigger: 'request', done: [], errors: [] };
    if (options.dryRun !== true) {
      this.#deps.queue.admission.checkTakesWrites();
      await this.#cleanUp(pass);
      await this.#compactAll(pass);
      // The flushes have freed WAL segments, and the new history may have no retention.
      await this.#cleanUp(pass);
      if (this.#isStopped(pass)) throw new InterruptedIOException('maintenance was interrupted');
      if (pass.errors.length > 0) throw pass.errors[0];
    }
    await this.#measureSpace();
    const planned = this.#plan('request');
    const done = options.dryRun === true ? planned.ready : pass.done;
    const disk = describeDisk(this.#deps, planned.survey, planned);
    return { done, waiting: planned.waiting, disk };
  }

  /** Returns the use of the disk and the chores that are due, without any I/O. */
  status(): { disk: DiskUse[]; chores: Chore[] } {
    const planned = this.#plan('timer');
    const due = [...planned.ready, ...planned.waiting];
    // The timer sweeps labels in every pass, so they are always due.
    const chores = due.filter(({ kind, waitsFor }) => kind !== 'labels' || waitsFor !== null);
    return { disk: describeDisk(this.#deps, planned.survey, planned), chores };
  }

  /** Turns automatic maintenance off, for a tool that must leave the data as it is. */
  disable(): void {
    this.#isDisabled = true;
  }

  /** Stops the timer, and cancels the passes that have no bound. */
  beginClose(): void {
    this.#isClosing = true;
    this.#timer?.cancel();
  }

  /** Waits for the passes under way, and runs the last one. Failures are logged, not thrown. */
  async close(): Promise<void> {
    await this.#cleanups.settled();
    await this.#compactions.settled();
    // A store in memory ends here.
    if (!this.#deps.isInMemory) await this.#runAutomatic('close');
  }

  async #runAutomatic(trigger: Trigger): Promise<void> {
    if (this.#isDisabled || (trigger === 'close' && !this.#isActive())) return;
    const planned = this.#plan(trigger);
    if (!this.#hasWork(planned)) return;
    const endsWrites = trigger === 'close' && planned.now.hasCommitted;
    const pass: Pass = { trigger, endsWrites, done: [], errors: [] };
    if (!this.#isActive()) {
      const history = planned.ready.filter(({ kind }) => kind === 'history');
      return this.#cleanups.run(() => this.#cleanUpAll(pass, history, planned));
    }
    const work = async (): Promise<void> => {
      await this.#cleanUp(pass);
      if (!this.#isCompacting) await this.#compactAll(pass);
    };
    await (trigger === 'close' ? this.atSafeTime(work) : work());
    if (trigger === 'close' && !this.#isLongRun()) this.#warnOfLarge(planned.waiting);
  }

  #hasWork({ ready, waiting }: Planned): boolean {
    return ready.length + waiting.length > 0 || this.#deps.confirmedClock.isSavedAhead;
  }

  #isActive(): boolean {
    return this.#isStarted || this.#hasCommitted();
  }

  #hasCommitted(): boolean {
    return this.#quietTso !== null && this.#deps.readPoint.appliedTso > this.#quietTso;
  }

  #isLongRun(): boolean {
    return this.#deps.env.clock.monotonicMs() - this.#openedMs >= LONG_RUN_MS;
  }

  #isStopped({ trigger, isStopped }: Pass): boolean {
    const isUnbounded = trigger === 'timer' || trigger === 'request';
    return (this.#isClosing && isUnbounded) || !this.#deps.mayWrite() || isStopped?.() === true;
  }

  #buildContext(trigger: Trigger): PassContext {
    const { oracle, confirmedClock, settings, readPoint } = this.#deps;
    const { offPeakHours: hours, compactionBytesPerSecond: rate } = settings;
    const wallMs = oracle.nowMs();
    const doubt = confirmedClock.doubt();
    // A manual request trusts the clock, as a manual prune does, unless it was seen to jump.
    const trustsClock = trigger === 'request' && doubt !== 'jump';
    const confirmedMs = trustsClock ? wallMs : Math.min(wallMs, confirmedClock.confirmedMs());
    const isHarmless = this.#hasCommitted() || (doubt === 'start' && trigger !== 'timer');
    const isSafe = doubt === null || trustsClock || (doubt !== 'jump' && isHarmless);
    const hasHours = hours !== null && hours.start !== hours.end;
    const isUnbounded = trigger === 'request' || (trigger === 'timer' && this.#isLongRun());
    const shortBytes = Math.min(SHORT_BYTES_MAX, rate * SHORT_SECONDS_MAX || Infinity);
    return {
      trigger,
      wallMs,
      confirmedMs,
      historyMs: Math.max(confirmedMs, physicalMsOf(readPoint.appliedTso)),
      mayCommit: isSafe && oracle.refusal() === null,
      hasCommitted: this.#hasCommitted(),
      isPeak: hasHours && !isOffPeak(hours, new Date(wallMs).getHours()),
      bytesMax: isUnbounded ? Infinity : shortBytes,
    };
  }

  #plan(trigger: Trigger): Planned {
    const now = this.#buildContext(trigger);
    const survey = surveyStore(this.#deps, now);
    const ledger = this.#deps.catalog.find(hiddenName(LEDGER_TABLE));
    if (ledger !== undefined && this.sweepLabels !== null) {
      // Finding expired labels takes a scan, so only the timer does it more than once a day.
      const sweptMs = Math.max(this.#log.labelsMs, physicalMsOf(ledger.createdTso));
      const untilMs = trigger === 'timer' ? now.confirmedMs : sweptMs + DAY_MS;
      survey.retained.push({ kind: 'labels', target: '', bytes: 0, untilMs, heldBy: null });
    }
    const state = { ...survey, failures: this.#log.failures, freeBytes: this.#freeBytes };
    return { ...planMaintenance(state, now), now, survey };
  }

  async #planWithSpace(trigger: Trigger): Promise<Planned> {
    const planned = this.#plan(trigger);
    if (![...planned.ready, ...planned.waiting].some((one) => spaceFor(one) > 0)) return planned;
    await this.#measureSpace();
    return this.#plan(trigger);
  }

  /** Measures the free disk space, less a reserve for the WAL's next segment. */
  async #measureSpace(): Promise<void> {
    const { env, layout, settings } = this.#deps;
    const bytes = (await env.fs.freeBytes?.(layout.dir).catch(() => null)) ?? Infinity;
    this.#freeBytes = Math.max(0, bytes - settings.logSegmentBytes);
  }

  #cleanUp(pass: Pass): Promise<void> {
    const { confirmedClock } = this.#deps;
    return this.#cleanups.run(async () => {
      if (this.#isStopped(pass)) return;
      const planned = await this.#planWithSpace(pass.trigger);
      // An open may defer a compaction, which becomes overdue only if the confirmed time advances.
      const mayLeave = pass.trigger === 'open' && planned.ready.some(isCompaction);
      if (planned.waiting.length > 0 || mayLeave || confirmedClock.isSavedAhead) {
        await confirmedClock.save();
      }
      const chores = planned.ready.filter((chore) => !isCompaction(chore));
      await this.#cleanUpAll(pass, chores, planned);
    });
  }

  /** Runs the chores in one batch per kind. */
  async #cleanUpAll(pass: Pass, chores: readonly Chore[], planned: Planned): Promise<void> {
    for (const kind of new Set(chores.map((chore) => chore.kind))) {
      const group = chores.filter((chore) => chore.kind === kind);
      await this.#attempt(pass, group, async () => {
        pass.onProgress?.({ what: kind, bytes: 0, bytesTotal: 0, rows: 0, cells: 0 });
        await this.#cleanUpKind(group, planned);
        return true;
      });
    }
  }

  async #cleanUpKind(chores: readonly Chore[], { now, survey }: Planned): Promise<void> {
    const { background, archive, log } = this.#deps;
    const { kind } = chores[0]!;
    if (kind === 'history') await background.history.run(now.confirmedMs, now.bytesMax);
    else if (kind === 'archive') await archive.prune(now.confirmedMs);
    else if (kind === 'wal') {
      if (background.releasableLogBytes() > 0) await background.releaseLogAgain();
      await log?.trim();
    } else if (kind === 'labels') {
      await this.sweepLabels?.(now.confirmedMs);
      if (now.trigger !== 'timer') await this.#log.saveLabels(now.confirmedMs);
    } else {
      const targets = new Set(chores.map(({ target }) => target));
      const memstores = survey.memstores.filter(({ target }) => targets.has(target));
      await this.#markLog();
      await background.flushOnly(memstores.map(({ place }) => place));
    }
  }

  #compactAll(pass: Pass): Promise<void> {
    const work = async (): Promise<void> => {
      if (this.#isStopped(pass)) return;
      const { ready, survey } = await this.#planWithSpace(pass.trigger);
      const chores = ready.filter(isCompaction);
      const places = new Map(survey.stores.map(({ target, place }) => [target, place]));
      const bytesTotal = chores.reduce((sum, { bytes }) => sum + bytes, 0);
      let bytesDone = 0;
      for (const chore of chores) {
        const report = (written: number): void => {
          const bytes = bytesDone + Math.min(written, chore.bytes);
          pass.onProgress?.({ what: keyOf(chore), bytes, bytesTotal, rows: 0, cells: 0 });
        };
        const place = places.get(chore.target)!;
        await this.#attempt(pass, [chore], () => this.#compact(pass, chore, place, report));
        bytesDone += chore.bytes;
      }
    };
    return this.#compactions.run(() => {
      this.#isCompacting = true;
      return work().finally(() => (this.#isCompacting = false));
    });
  }

  /** Returns false if the compaction was cancelled, or has to wait after all. */
  async #compact(
    pass: Pass,
    chore: Chore,
    place: FilePlace,
    report: (bytes: number) => void,
  ): Promise<boolean> {
    const { background, confirmedClock } = this.#deps;
    // The compactions before this one may have taken hours, and have used space.
    await this.#measureSpace();
    const now = this.#buildContext(pass.trigger);
    const state = { failures: this.#log.failures, freeBytes: this.#freeBytes };
    if (findObstacle(chore, state, now, now.bytesMax) !== null) return false;
    const isMajor = chore.kind === 'compact';
    // A merge at close after writes expires cells by the store's time, as the flushes did.
    const followsWrites = !isMajor && pass.endsWrites === true;
    report(0);
    await this.#markLog();
    // A put in memory would appear once the marker that hides it is purged.
    if (isMajor && place.region.memstoreCells > 0) await background.flushOnly([place]);
    const isDone = await background.compactor.compactPlanned(place, {
      isMajor,
      bytesMax: now.bytesMax,
      confirmedMs: followsWrites ? null : now.confirmedMs,
      keepsMarkersMs: WEEK_MS,
      onProgress: report,
      isStopped: () => this.#isStopped(pass) || confirmedClock.doubt() === 'jump',
    });
    if (isDone) report(chore.bytes);
    return isDone;
  }

  /**
   * Makes sure that this process has written a WAL record. Otherwise a crash would look like a
   * clean close, and the next open would not remove unfinished files.
   */
  async #markLog(): Promise<void> {
    const { log, installer } = this.#deps;
    if (log === null || log.metrics.records > 0) return;
    await installer.commitControl({ kind: 'mark' }, () => []);
    await log.sync();
  }

  async #attempt(pass: Pass, chores: Chore[], work: () => Promise<boolean>): Promise<void> {
    const { logger, oracle } = this.#deps;
    if (this.#isStopped(pass)) return;
    const keys = chores.map(keyOf);
    try {
      if (!(await work())) return;
      // The next plan judges history by the read point.
      await this.#deps.readPoint.whenAllApplied();
      pass.done.push(...chores);
      for (const key of keys) await this.#log.succeeded(key);
    } catch (error) {
      this.failures++;
      pass.errors.push(error);
      logger.warn({ err: error, chore: keys[0] }, 'maintenance failed, and will be retried');
      const { message } = toError(error);
      await Promise.all(keys.map((key) => this.#log.failed(key, oracle.nowMs(), message)));
    }
  }

  #warnOfLarge(waiting: readonly Chore[]): void {
    const { logger, layout } = this.#deps;
    const large = waiting.filter(({ waitsFor }) => waitsFor === FOR_LONG_RUN);
    if (large.length === 0 || this.#hasWarned) return;
    this.#hasWarned = true;
    const bytes = large.reduce((sum, chore) => sum + chore.bytes, 0);
    warnOwner(
      logger,
      'CellarMaintenanceWarning',
      `${bytes} bytes of store files in ${layout.dir} are due for compaction, which is too much for a short run: run 'cellar maintain' or admin.maintain(), or keep the store open for more than ten minutes`,
    );
  }
}
