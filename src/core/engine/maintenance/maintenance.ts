/**
 * Runs what `planMaintenance` finds due: at open, every minute, at close and on request. A pass
 * does the cleanups and flushes first, and then the compactions, one at a time. The two halves have
 * a queue each, so that a compaction of hours delays no flush.
 */
import { DiskFullException, Mutex, toError, within } from '../../../io/index.ts';
import type { Timer } from '../../../io/index.ts';
import { LEDGER_TABLE } from '../../../storage/manifest/index.ts';
import { InterruptedIOException } from '../../../base/model/index.ts';
import type { Chore, DiskUse, MaintainOptions, MaintainResult } from '../../../base/model/index.ts';
import { isOffPeak } from '../../../storage/region/index.ts';
import { physicalMsOf } from '../../../storage/tso/index.ts';
import { measureWork } from '../background/compaction_work.ts';
import { measureFreeBytes, spaceToRewrite, spareOf } from '../background/disk_space.ts';
import { asAutomatic } from '../install/installer.ts';
import { warnOwner } from '../logger.ts';
import { hiddenName } from '../state/catalog.ts';
import type { FilePlace } from '../state/store_files.ts';
import type { TableState } from '../state/table_state.ts';
import { ChoreLog } from './chore_log.ts';
import { describeDisk } from './disk_use.ts';
import {
  DAY_MS,
  FOR_LONG_RUN,
  OVERDUE_MS,
  describeSpace,
  isCompaction,
  keyOf,
  planMaintenance,
} from './plan.ts';
import type { MaintenancePlan, PassContext } from './plan.ts';
import { surveyStore } from './survey.ts';
import type { Survey, SurveySources } from './survey.ts';

const PASS_EVERY_MS = 60_000;
/** A process that has run this long is expected to stay for a large compaction. */
const LONG_RUN_MS = 600_000;
/** How long an open waits for its compactions, and how much history it merges: under 0.5 s in all. */
const OPEN_WAIT_MS = 250;
const OPEN_HISTORY_MS = 100;
/** A close cancels compactions after this share of its time. They need the rest to end. */
const CLOSE_SHARE = 0.95;
/** A longer timer would fire at once. */
const TIMER_MS_MAX: number = 2 ** 31 - 1;

interface MaintenanceDependencies extends SurveySources {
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
  readonly done: Chore[];
  readonly errors: unknown[];
}

export class Maintenance {
  /** Set by `two_phase`. Ends the transactions and forgets the labels expired by `nowMs`. */
  sweepLabels: ((nowMs: number) => Promise<void>) | null = null;
  failures = 0;
  readonly #deps: MaintenanceDependencies;
  readonly #log: ChoreLog;
  readonly #cleanups = new Mutex();
  readonly #compactions = new Mutex();
  readonly #openedMs: number;
  /** The monotonic time by which a close ends the compactions. */
  #deadlineMs = Infinity;
  /** The monotonic time at which the close began, and how long `compact` has delayed it since. */
  #closingMs = Infinity;
  #delayMs = 0;
  #requestCount = 0;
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
    await this.#cleanUp(pass);
    const compact = async (): Promise<void> => {
      const measured = await this.#measureAndPlan('open');
      this.#warnOfLarge(findTooLarge(measured, true).filter(isOverdue));
      const isWanted = !this.#deps.recovery.cleanClose || measured.ready.some(isOverdue);
      if (isWanted) await this.#compactAll(pass);
    };
    // Work that takes longer continues in the background.
    await within(this.#deps.env.timers, OPEN_WAIT_MS, this.#runCompactions(compact), undefined);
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
      // A request trusts the clock, as a manual prune does, unless it was seen to jump.
      this.#deps.confirmedClock.trust(this.#deps.oracle.steadyMs());
      await this.#cleanUp(pass);
      await this.#runCompactions(() => this.#compactAll(pass));
      // The flushes have freed WAL segments, and the new history may have no retention.
      await this.#cleanUp(pass);
      if (this.#isStopped(pass)) throw new InterruptedIOException('maintenance was interrupted');
      if (pass.errors.length > 0) throw pass.errors[0];
    }
    await this.#measureSpace();
    const planned = withShortages(await this.#measureAndPlan('request'));
    const done = options.dryRun === true ? planned.ready : pass.done;
    const disk = describeDisk(this.#deps, planned.survey, planned);
    return { done, waiting: planned.waiting, disk };
  }

  /**
   * Compacts a table at a program's request. Throws what failed. If a close has no time for it, it
   * warns and returns, as HBase drops the request when it stops.
   */
  async compact(table: TableState, isMajor: boolean): Promise<void> {
    const { background, logger, isInMemory } = this.#deps;
    this.#requestCount++;
    try {
      await background.compactTable(table, isMajor, 'request');
    } finally {
      this.#requestCount--;
      this.countDelay(this.#closingMs);
    }
    if (!background.compactor.hasEnded || isInMemory) return;
    const text = `the close cancelled the compaction of table ${table.name}: await it before the close, or raise closeCompactionMs`;
    warnOwner(logger, 'CellarMaintenanceWarning', text);
  }

  /**
   * Runs the chore `compact` now for each family and region with a file from up to `ms`, unless it
   * is turned off or held. It also works while the store closes. Failures are logged, not thrown.
   */
  compactFilesUpTo(ms: number): Promise<void> {
    const pass: Pass = { trigger: 'close', done: [], errors: [] };
    return this.#runCompactions(async () => {
      for (const store of this.#plan(pass.trigger).survey.stores) {
        const { target, bytes, place, oldestMs, periodMs, disabledBy, heldBy } = store;
        if (oldestMs > ms || periodMs === 0 || (disabledBy ?? heldBy) !== null) continue;
        const chore: Chore = { kind: 'compact', target, bytes, dueMs: ms, waitsFor: null };
        await this.#attempt(pass, [chore], () =>
          this.#compact(pass, chore, place, () => undefined),
        );
      }
    });
  }

  /** Returns the use of the disk and the chores that are due, without any I/O. */
  status(): { disk: DiskUse[]; chores: Chore[] } {
    const planned = withShortages(this.#plan('timer'));
    const due = [...planned.ready, ...planned.waiting];
    // The timer sweeps labels in every pass, so they are always due.
    const chores = due.filter(({ kind, waitsFor }) => kind !== 'labels' || waitsFor !== null);
    return { disk: describeDisk(this.#deps, planned.survey, planned), chores };
  }

  /** Turns automatic maintenance off, for a tool that must leave the data as it is. */
  disable(): void {
    this.#isDisabled = true;
  }

  /** Stops the timer and the passes, and cancels the compactions that a close has no time for. */
  beginClose(): void {
    const { env, background, settings, isInMemory } = this.#deps;
    this.#isClosing = true;
    this.#closingMs = env.clock.monotonicMs();
    this.#timer?.cancel();
    // A close waits for running operations before it calls `close`.
    this.#timer = env.timers.after(this.#closeWaitMs(), () => {
      if (this.#requestCount > 0) background.compactor.endWithin(0);
    });
    // A store in memory ends here.
    background.compactor.endWithin(isInMemory ? 0 : settings.closeCompactionMs);
  }

  /** Takes the time since the monotonic `sinceMs` from that which the close gives compactions. */
  countDelay(sinceMs: number): void {
    this.#delayMs = Math.max(0, this.#deps.env.clock.monotonicMs() - sinceMs);
  }

  #closeWaitMs(): number {
    const waitMs = CLOSE_SHARE * this.#deps.settings.closeCompactionMs - this.#delayMs;
    return Math.min(Math.max(0, waitMs), TIMER_MS_MAX);
  }

  /** Waits for the work under way, and runs the last pass. Failures are logged, not thrown. */
  async close(): Promise<void> {
    const { env, background, isInMemory } = this.#deps;
    this.#timer?.cancel();
    const waitMs = this.#closeWaitMs();
    this.#deadlineMs = env.clock.monotonicMs() + waitMs;
    const timer = env.timers.after(waitMs, () => {
      this.#deadlineMs = -Infinity;
      background.compactor.endWithin(0);
      background.history.endMerges();
    });
    try {
      await this.#cleanups.settled();
      await this.#compactions.settled();
      await background.compactor.settled();
      if (!isInMemory) await this.#runAutomatic('close');
      await background.history.stop();
    } finally {
      timer.cancel();
    }
  }

  async #runAutomatic(trigger: Trigger): Promise<void> {
    if (this.#isDisabled || (trigger === 'close' && !this.#isActive())) return;
    const planned = this.#plan(trigger);
    if (!this.#hasWork(planned)) return;
    const pass: Pass = { trigger, done: [], errors: [] };
    if (!this.#isActive()) {
      const history = planned.ready.filter(({ kind }) => kind === 'history');
      return this.#cleanups.run(() => this.#cleanUpAll(pass, history, planned));
    }
    await this.#cleanUp(pass);
    if (!this.#isCompacting) await this.#runCompactions(() => this.#compactAll(pass));
    if (trigger !== 'close' || this.#isLongRun()) return;
    const { hasInterrupted } = this.#deps.background.compactor.rests;
    this.#warnOfLarge(findTooLarge(this.#plan(trigger), hasInterrupted));
  }

  #hasWork({ ready, waiting }: Planned): boolean {
    return ready.length + waiting.length > 0 || this.#deps.confirmedClock.isSavedAhead;
  }

  #isActive(): boolean {
    return this.#isStarted || this.#deps.confirmedClock.hasWritten;
  }

  #isLongRun(): boolean {
    return this.#deps.env.clock.monotonicMs() - this.#openedMs >= LONG_RUN_MS;
  }

  #isStopped({ trigger, isStopped }: Pass): boolean {
    return (
      (this.#isClosing && trigger !== 'close') || !this.#deps.mayWrite() || isStopped?.() === true
    );
  }

  #buildContext(trigger: Trigger): PassContext {
    const { oracle, confirmedClock, settings, readPoint } = this.#deps;
    const { offPeakHours: hours, closeCompactionMs } = settings;
    const wallMs = oracle.nowMs();
    const knownMs = trigger === 'request' ? oracle.steadyMs() : confirmedClock.confirmedMs();
    const confirmedMs = Math.min(wallMs, knownMs);
    const hasHours = hours !== null && hours.start !== hours.end;
    const isUnbounded = trigger === 'request' || (trigger === 'timer' && this.#isLongRun());
    // A program that does not close the store ends only after the compactions under way.
    const shortMs = Math.max(closeCompactionMs, trigger === 'close' ? 0 : OPEN_WAIT_MS);
    return {
      trigger,
      wallMs,
      confirmedMs,
      storeMs: Math.max(confirmedMs, physicalMsOf(readPoint.appliedTso)),
      mayCommit: oracle.refusal() === null && oracle.steadyMs() >= wallMs,
      isInDoubt: trigger !== 'request' && confirmedClock.isInDoubt,
      hasCommitted: confirmedClock.hasWritten,
      isPeak: hasHours && !isOffPeak(hours, new Date(wallMs).getHours()),
      workMsMax: isUnbounded ? Infinity : shortMs,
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

  /** Plans after measuring the work of the due compactions, and the space for them. */
  async #measureAndPlan(trigger: Trigger): Promise<Planned> {
    const planned = this.#plan(trigger);
    const due = [...planned.ready, ...planned.waiting].filter(isCompaction);
    if (due.length === 0) return planned;
    await this.#measureSpace();
    const targets = new Set(due.map(({ target }) => target));
    for (const { target, place } of planned.survey.stores) {
      const store = targets.has(target)
        ? place.table.liveStore(place.region, place.family.id)
        : null;
      if (store !== null) await measureWork(store.files, store.settings);
    }
    return this.#plan(trigger);
  }

  async #measureSpace(): Promise<void> {
    const bytes = await measureFreeBytes(this.#deps);
    this.#freeBytes = bytes - spareOf(bytes, this.#deps.settings.logSegmentBytes);
  }

  #cleanUp(pass: Pass): Promise<void> {
    const { confirmedClock } = this.#deps;
    return this.#cleanups.run(async () => {
      if (this.#isStopped(pass)) return;
      let planned = this.#plan(pass.trigger);
      if ([...planned.ready, ...planned.waiting].some(({ kind }) => kind === 'flush')) {
        await this.#measureSpace();
        planned = this.#plan(pass.trigger);
      }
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
        return this.#cleanUpKind(group, planned);
      });
    }
  }

  /** Returns false if the chores could not be done now. */
  async #cleanUpKind(chores: readonly Chore[], { now, survey }: Planned): Promise<boolean> {
    const { background, archive, log, confirmedClock } = this.#deps;
    const { kind } = chores[0]!;
    const targets = new Set(chores.map(({ target }) => target));
    if (kind === 'history') {
      const mergeMs = now.trigger === 'open' ? OPEN_HISTORY_MS : now.workMsMax;
      await background.history.run(now.confirmedMs, mergeMs);
    } else if (kind === 'archive') await archive.prune(now.confirmedMs);
    else if (kind === 'wal') {
      if (background.releasableLogBytes() > 0) await background.releaseLogAgain();
      await log?.trim();
    } else if (kind === 'labels') {
      const sweep = async (): Promise<void> => this.sweepLabels?.(now.confirmedMs);
      await (now.trigger === 'open' ? confirmedClock.runAtWorkTime(sweep) : sweep());
      if (now.trigger !== 'timer') await this.#log.saveLabels(now.confirmedMs);
    } else if (kind === 'expire') {
      const stores = survey.stores.filter(({ target }) => targets.has(target));
      const removals = stores.map(({ place }) => background.compactor.removeExpired(place));
      return (await Promise.all(removals)).includes(true);
    } else {
      const memstores = survey.memstores.filter(({ target }) => targets.has(target));
      await this.#markLog();
      await background.flushOnly(memstores.map(({ place }) => place));
    }
    return true;
  }

  #runCompactions(work: () => Promise<void>): Promise<void> {
    return this.#compactions.run(() => {
      this.#isCompacting = true;
      return work().finally(() => (this.#isCompacting = false));
    });
  }

  async #compactAll(pass: Pass): Promise<void> {
    if (this.#isStopped(pass)) return;
    const { ready, survey } = await this.#measureAndPlan(pass.trigger);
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
  }

  /** Returns false if the compaction was cancelled, or has to wait after all. */
  async #compact(
    pass: Pass,
    chore: Chore,
    place: FilePlace,
    report: (bytes: number) => void,
  ): Promise<boolean> {
    const { env, background } = this.#deps;
    const now = this.#buildContext(pass.trigger);
    const msLeft = (): number => this.#deadlineMs - env.clock.monotonicMs();
    if (msLeft() <= 0) return false;
    const isMajor = chore.kind === 'compact';
    report(0);
    await this.#markLog();
    // A put in memory would appear once the marker that hides it is purged.
    const isFlushed = isMajor ? await this.#flushIfItFits(place) : place.region.memstoreCells === 0;
    try {
      const isDone = await background.compactor.compactPlanned(place, {
        cause: 'chore',
        isMajor,
        keptMarkers: isFlushed ? 'recent' : 'all',
        confirmedMs: now.confirmedMs,
        workMsMax: now.workMsMax,
        onProgress: report,
        // A close ends the compaction of an open or of the timer only if it takes too long.
        isStopped: () =>
          pass.trigger === 'request'
            ? this.#isStopped(pass)
            : !this.#deps.mayWrite() || msLeft() <= 0,
      });
      if (isDone) report(chore.bytes);
      return isDone;
    } catch (error) {
      if (!(error instanceof DiskFullException)) throw error;
      this.#deps.logger.warn(
        { err: error, chore: keyOf(chore) },
        'a compaction waits for disk space',
      );
      await this.#measureSpace();
      return false;
    }
  }

  /** Flushes the region. Returns false if the disk has no space for that. */
  async #flushIfItFits(place: FilePlace): Promise<boolean> {
    if (place.region.memstoreCells === 0) return true;
    await this.#measureSpace();
    const bytes = place.region.stores.reduce((sum, store) => sum + store.memstoreCellBytes, 0);
    if (spaceToRewrite(bytes) > this.#freeBytes) return false;
    await this.#deps.background.flushOnly([place]);
    return true;
  }

  /**
   * Makes sure that this process has written a WAL record. Otherwise a crash would look like a
   * clean close, and the next open would not remove unfinished files.
   */
  async #markLog(): Promise<void> {
    const { log, installer } = this.#deps;
    if (log === null || log.metrics.records > 0) return;
    await installer.install({
      tables: [],
      changes: 'table',
      control: asAutomatic({ kind: 'mark' }),
      freesSpace: true,
      plan: (takeTso) => (takeTso(), { edits: [] }),
    });
    await log.sync();
  }

  async #attempt(pass: Pass, chores: Chore[], work: () => Promise<boolean>): Promise<void> {
    const { logger, oracle } = this.#deps;
    if (this.#isStopped(pass)) return;
    const keys = chores.map(keyOf);
    try {
      if (!(await work())) return;
      // The next plan judges history by the read point.
      await this.#deps.readPoint.whenReadable(undefined);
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

  #warnOfLarge(large: readonly Chore[]): void {
    const { logger, layout } = this.#deps;
    if (large.length === 0 || this.#hasWarned) return;
    this.#hasWarned = true;
    // A store's `merge` and `compact` have the same files.
    const stores = new Map<string, number>();
    for (const one of large)
      stores.set(one.target, Math.max(one.bytes, stores.get(one.target) ?? 0));
    const bytes = [...stores.values()].reduce((sum, one) => sum + one, 0);
    warnOwner(
      logger,
      'CellarMaintenanceWarning',
      `${bytes} bytes of store files in ${layout.dir} are due for compaction, which is too much for a short run: run 'cellar maintain' or admin.maintain(), or keep the store open for more than ten minutes`,
    );
  }
}

/**
 * Returns the compactions that do not fit a short run: by their estimate, or with `countsInterrupted`
 * because their last attempt did not end.
 */
const findTooLarge = (
  { ready, waiting, unfinished }: Planned,
  countsInterrupted: boolean,
): Chore[] =>
  [...ready, ...waiting].filter(
    (chore) =>
      chore.waitsFor === FOR_LONG_RUN ||
      (countsInterrupted && unfinished.get(chore) === 'interrupted'),
  );

/** For reports: a compaction that has lacked space still waits for it, although it is tried again. */
function withShortages(planned: Planned): Planned {
  const short = planned.ready.filter((chore) => planned.unfinished.get(chore) === 'space');
  const ready = planned.ready.filter((chore) => !short.includes(chore));
  const waiting = short.map((chore) => ({ ...chore, waitsFor: describeSpace(chore) }));
  return { ...planned, ready, waiting: [...planned.waiting, ...waiting] };
}
