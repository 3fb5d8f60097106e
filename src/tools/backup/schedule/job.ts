/** One recurring job of a schedule. Its runs never overlap, and never throw. */
import { warnOwner } from '../../../core/engine/index.ts';
import type { RegionServer } from '../../../core/engine/index.ts';
import { toError } from '../../../io/index.ts';
import type { TargetAccess } from './target_io.ts';
import { BACKUP_WARNING } from '../../common/errors.ts';
import { sourceOf, type BackupSource } from '../create/source.ts';

/** The context of one run. */
export interface JobContext {
  /** The store, with I/O that can be abandoned. */
  readonly engine: BackupSource;
  readonly isStopped: () => boolean;
}

export class Job {
  /** Why the last run failed; null if it did not. */
  warning: string | null = null;
  readonly #engine: RegionServer;
  readonly #newAccess: () => TargetAccess;
  readonly #action: string;
  #running: Promise<void> | null = null;
  #access: TargetAccess | null = null;
  /** Why the current run was ended. Null if that is no failure. */
  #ending: { readonly reason: string | null } | null = null;

  /** `action` completes "failed to". */
  constructor(engine: RegionServer, newAccess: () => TargetAccess, action: string) {
    this.#engine = engine;
    this.#newAccess = newAccess;
    this.#action = action;
  }

  get isRunning(): boolean {
    return this.#running !== null;
  }

  /** Starts a run unless one is under way, and resolves when either has ended. */
  run(work: (context: JobContext) => Promise<void>): Promise<void> {
    return (this.#running ??= this.#run(work).finally(() => (this.#running = null)));
  }

  /** Resolves when the current run, if any, has ended. */
  async settled(): Promise<void> {
    await this.#running;
  }

  /** Ends the current run without waiting for the target. With a reason it counts as failed. */
  end(reason: string | null): void {
    this.#ending ??= { reason };
    this.#access?.abandon(reason ?? 'interrupted');
  }

  async #run(work: (context: JobContext) => Promise<void>): Promise<void> {
    const { env, isStopped } = (this.#access = this.#newAccess());
    this.#ending = null;
    const engine = sourceOf(this.#engine, 'schedule', env);
    try {
      await work({ engine, isStopped });
      this.warning = null;
    } catch (error) {
      this.#report(toError(error));
    }
  }

  #report(error: Error): void {
    const { reason } = this.#ending ?? { reason: error.message };
    if (reason === null) return;
    const warning = `failed to ${this.#action}: ${reason}`;
    if (warning !== this.warning)
      warnOwner(this.#engine.logger, BACKUP_WARNING, warning, { err: error });
    this.warning = warning;
  }
}
