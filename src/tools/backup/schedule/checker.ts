/**
 * Runs the periodic check, and knows when it last ran. With `restoreIfMissing` the target has these
 * times too, because a data folder may live for less than the time between two checks.
 *
 *     DEST/.checked    sealed JSON: format "cellar-checked", version 1, `CheckTimes`
 */
import type { RegionServer } from '../../../core/engine/index.ts';
import { StoreException } from '../../../io/index.ts';
import { decodeSealed, encodeSealed } from '../../common/sealed_json.ts';
import { storageOf } from '../storage/index.ts';
import { findDamage } from './find_damage.ts';
import type { JobContext } from './job.ts';
import type { Lineage } from './lineage.ts';
import { CHECK_EVERY_MS } from './plan.ts';
import type { CheckTimes, Target } from './target.ts';

const NOTE_NAME = '.checked';
const SEAL = { format: 'cellar-checked', version: 1 };

export class Checker {
  /** Damage is suspected, or may have been repaired since it was found. */
  isWanted: boolean;
  readonly #engine: RegionServer;
  readonly #target: Target;
  readonly #lineage: Lineage;
  readonly #usesNote: boolean;
  #hasInherited = false;

  constructor(engine: RegionServer, target: Target, lineage: Lineage, usesNote: boolean) {
    this.#engine = engine;
    this.#target = target;
    this.#lineage = lineage;
    this.#usesNote = usesNote;
    this.isWanted = target.describeDamage().length > 0;
  }

  /** A check that is too long for `closeTimeout` may delay one close of a data folder a day. */
  get mayDelayClose(): boolean {
    const { waitedMs = 0 } = this.#target.remembered?.unfinished ?? {};
    return Math.abs(this.#engine.oracle.nowMs() - waitedMs) >= CHECK_EVERY_MS;
  }

  /** Returns `ScheduleState#checkAgeMs`. */
  ageMs(isClosing: boolean): number | null {
    const { remembered } = this.#target;
    if (remembered === null || (isClosing && !this.mayDelayClose)) return null;
    if (this.isWanted) return Infinity;
    return Math.abs(this.#engine.oracle.nowMs() - (remembered.check?.endMs ?? remembered.sinceMs));
  }

  /** Returns a warning if no process has finished the check for a day. */
  describeOverdue(): string[] {
    const { sinceMs = Infinity } = this.#target.remembered?.unfinished ?? {};
    if (this.#engine.oracle.nowMs() - sinceMs < CHECK_EVERY_MS) return [];
    return [
      `the check of the store and its backups in ${this.#target.path} is overdue since ${new Date(sinceMs).toISOString()}: keep the store open for longer, or raise backup.closeTimeout`,
    ];
  }

  /** Takes over the times of earlier containers, unless this data folder has begun a check. */
  async inherit(context: JobContext): Promise<void> {
    const [first] = this.#lineage.line;
    if (!this.#usesNote || this.#hasInherited || first === undefined) return;
    this.#hasInherited = true;
    const { check, unfinished } = this.#target.remembered!;
    if (check !== null || unfinished !== undefined) return;
    await this.#target.inheritCheck(first.createdMs, await this.#readNote(context));
  }

  /** Checks the store and its backups. Throws IoException and InterruptedIOException. */
  async run(context: JobContext, isClosing: () => boolean): Promise<void> {
    const { oracle } = this.#engine;
    const { check, unfinished } = this.#target.remembered!;
    if (unfinished === undefined) {
      const sinceMs = oracle.nowMs();
      await this.#target.saveUnfinished({ sinceMs, waitedMs: 0 });
      await this.#writeNote(context, { endMs: check?.endMs ?? null, begunMs: sinceMs });
    }
    const findings = await findDamage(context, this.#target, isClosing);
    const endMs = oracle.nowMs();
    await this.#target.saveCheck(findings, endMs);
    this.isWanted = false;
    // The note has no findings, so the next container must find the damage again.
    const isIntact = Object.keys(findings.backups).length === 0;
    await this.#writeNote(context, { endMs: isIntact ? endMs : null, begunMs: null });
  }

  /** Records that a close has waited for the check in vain. A failure is logged, not thrown. */
  async recordWait(): Promise<void> {
    const { oracle, logger } = this.#engine;
    const { unfinished } = this.#target.remembered!;
    if (unfinished === undefined) return;
    await this.#target
      .saveUnfinished({ ...unfinished, waitedMs: oracle.nowMs() })
      .catch((err: unknown) => logger.warn({ err }, 'failed to record an unfinished check'));
  }

  /** A note that cannot be read counts as none, which at worst repeats a check. */
  async #readNote({ engine }: JobContext): Promise<CheckTimes> {
    let note: Record<string, unknown> = {};
    try {
      const bytes = await storageOf(engine.env, this.#target.path).read(NOTE_NAME);
      if (bytes !== null) note = decodeSealed(bytes, NOTE_NAME, SEAL);
    } catch (error) {
      if (!(error instanceof StoreException)) throw error;
    }
    const toTime = (ms: unknown): number | null => (typeof ms === 'number' && ms > 0 ? ms : null);
    return { endMs: toTime(note['endMs']), begunMs: toTime(note['begunMs']) };
  }

  async #writeNote({ engine }: JobContext, times: CheckTimes): Promise<void> {
    // A copy checks only its own backups.
    if (!this.#usesNote || this.#lineage.isBehind) return;
    await storageOf(engine.env, this.#target.path)
      .write(NOTE_NAME, encodeSealed({ ...SEAL, ...times }))
      .catch((err: unknown) => engine.logger.warn({ err }, 'failed to record the time of a check'));
  }
}
