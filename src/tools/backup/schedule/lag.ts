/**
 * Tracks the wall time up to which the backups have every commit. A TSO does not tell it, because
 * TSOs stay ahead of a clock that was set back.
 *
 *     setting       value
 *     backup.lag    "TSO MS": the backups up to TSO (0: none) had every commit at that time. It is
 *                   saved only where their records do not tell.
 */
import type { RegionServer } from '../../../core/engine/index.ts';
import type { BackupRecord } from '../../../storage/manifest/index.ts';
import type { BackupStatus } from '../../../base/model/index.ts';
import { physicalMsOf } from '../../../storage/tso/index.ts';

const SETTING = 'backup.lag';

export class Lag {
  readonly #engine: RegionServer;
  /** The backups up to `tso` had every commit at `ms`, which is no later than `monotonicMs`. */
  #point: { readonly tso: bigint; readonly ms: number; readonly monotonicMs: number };
  #lastNowMs = 0;
  /** The clock has gone back since the point, so the next backup's own time may be too late. */
  #hasStepped = false;
  #isUnsaved = false;

  constructor(engine: RegionServer) {
    const [tso = '-1', ms = '0'] = engine.manifest.get('setting', SETTING)?.value.split(' ') ?? [];
    this.#engine = engine;
    this.#point = { tso: BigInt(tso), ms: Number(ms), monotonicMs: engine.env.clock.monotonicMs() };
  }

  /** Returns the figures, given the newest restorable backup and the store's last commit. */
  measure(
    backup: BackupRecord | null,
    lastTso: bigint,
  ): Pick<BackupStatus, 'restorableTso' | 'restorableUntilMs' | 'lagMs'> {
    const nowMs = this.#engine.oracle.nowMs();
    const monotonicMs = this.#engine.env.clock.monotonicMs();
    const tso = backup?.toTso ?? 0n;
    if (tso !== this.#point.tso) {
      const ms = Math.min(backup?.createdMs ?? nowMs, this.#hasStepped ? this.#point.ms : Infinity);
      // A saved time without backups must be replaced, or the lag of a later target counts from it.
      this.#isUnsaved ||= backup === null || this.#point.tso === 0n || this.#hasStepped;
      this.#point = { tso, ms, monotonicMs };
      this.#hasStepped = false;
    }
    if (nowMs < Math.max(this.#lastNowMs, this.#point.ms)) {
      const ms = Math.floor(nowMs - (monotonicMs - this.#point.monotonicMs));
      this.#point = { ...this.#point, ms: Math.min(ms, this.#point.ms) };
      this.#hasStepped = this.#isUnsaved = true;
    }
    this.#lastNowMs = nowMs;
    const hasAll = backup !== null && tso >= lastTso;
    if (hasAll) this.#point = { tso, ms: nowMs, monotonicMs };
    const { ms } = this.#point;
    return {
      restorableTso: backup && tso,
      restorableUntilMs: backup && Math.min(physicalMsOf(tso), ms) - 1,
      lagMs: hasAll ? 0 : Math.max(1, nowMs - ms),
    };
  }

  /** Saves what the next process could not know otherwise. A failure is logged, not thrown. */
  async save(): Promise<void> {
    if (!this.#isUnsaved) return;
    this.#isUnsaved = false;
    const { manifest, logger } = this.#engine;
    await manifest
      .saveSetting(SETTING, `${this.#point.tso} ${this.#point.ms}`)
      .catch((err: unknown) => logger.warn({ err }, 'failed to record the lag of backups'));
  }
}
