/** Context of a long-running job: its `Env`, cancellation, rate limit and progress callback. */
import type { Env, FolderAccess } from '../../io/index.ts';
import { InterruptedIOException, type WorkFigures } from '../../base/model/index.ts';

/** The longest rest of work with a limit of bytes a second before it asks whether it is to end. */
const CHECK_EVERY_MS = 100;

/** The rate limit, progress callback and cancellation of a long-running job. */
export interface WorkOptions {
  /** The maximum bytes read and written in a second. Default 0: no limit. */
  readonly bytesPerSecondMax?: number;
  /** Is called repeatedly with the job's progress. */
  readonly onProgress?: (figures: WorkFigures) => void;
  /** Polled during the job; true cancels it with InterruptedIOException. */
  readonly isStopped?: () => boolean;
}

/**
 * The key of a further option, for work that must not keep its process alive. The work rests by these
 * timers, which let a process exit that has nothing else to do.
 */
export const RESTS: unique symbol = Symbol('rests');

/** The key of a further option: the folder that the work copies from, or null if there is none. */
export const SOURCE: unique symbol = Symbol('source');

export interface Sourced {
  readonly [SOURCE]?: string | null;
}

export interface Rests {
  /** Returns a promise to await after a step, or null. */
  due(): Promise<void> | null;
  sleep(ms: number): Promise<void>;
}

/** One run of long work. */
export class Work {
  readonly env: Env;
  readonly #options: WorkOptions & Sourced & { readonly [RESTS]?: Rests };
  readonly #isAwaited: () => boolean;
  readonly #startMs: number;
  readonly #buffers: Uint8Array[] = [];
  #what = '';
  #paced = 0;
  /** Whether files may still be cloned; false once the file system could not. */
  clones = true;
  bytes = 0;
  bytesTotal = 0;
  rows = 0;
  cells = 0;

  /** The rate limit ends once `isAwaited` returns true. */
  constructor(env: Env, options: WorkOptions, isAwaited: () => boolean = () => false) {
    this.env = env;
    this.#isAwaited = isAwaited;
    this.#options = options;
    this.#startMs = env.clock.monotonicMs();
  }

  /**
   * Returns a pooled buffer, because allocating one takes longer than filling it. Return it with
   * `giveBuffer`. All calls on one `Work` must pass the same size.
   */
  takeBuffer(sizeBytes: number): Uint8Array {
    return this.#buffers.pop() ?? Buffer.allocUnsafeSlow(sizeBytes);
  }

  giveBuffer(buf: Uint8Array): void {
    this.#buffers.push(buf);
  }

  /** The access to a destination that the work creates. */
  get access(): FolderAccess {
    return { source: this.#options[SOURCE] ?? null };
  }

  /** 0 for no limit. */
  get bytesPerSecondMax(): number {
    return this.#options.bytesPerSecondMax ?? 0;
  }

  /** Whether there is a limit of bytes a second. */
  get isPaced(): boolean {
    return this.bytesPerSecondMax > 0;
  }

  get elapsedMs(): number {
    return this.env.clock.monotonicMs() - this.#startMs;
  }

  begin(what: string): void {
    this.#what = what;
    this.tell();
  }

  tell(): void {
    const { bytes, bytesTotal, rows, cells } = this;
    this.#options.onProgress?.({ what: this.#what, bytes, bytesTotal, rows, cells });
  }

  /** Throws InterruptedIOException when the work is to end. */
  check(): void {
    if (this.#options.isStopped?.() !== true) return;
    throw new InterruptedIOException('interrupted');
  }

  /** `count` further bytes went by: tells, checks, and waits if that was too quick. */
  async step(count: number): Promise<void> {
    this.bytes += count;
    this.#paced += count;
    this.tell();
    if (this.env.giveWay !== undefined) await this.env.giveWay();
    const rests = this.#options[RESTS];
    if (rests !== undefined) await rests.due();
    this.check();
    const rate = this.bytesPerSecondMax;
    if (rate === 0) return;
    while (!this.#isAwaited()) {
      const aheadMs = (this.#paced / rate) * 1000 - this.elapsedMs;
      if (aheadMs <= 1) return;
      await (rests ?? this.env.timers).sleep(Math.min(aheadMs, CHECK_EVERY_MS));
      this.check();
    }
  }
}

/** Runs `work` on each item, at most `width` side by side, in order of their starts; the first failure ends it. */
export async function sideBySide<T>(
  items: readonly T[],
  width: number,
  work: (item: T) => Promise<void>,
): Promise<void> {
  const rest = [...items];
  const failures: unknown[] = [];
  const run = async (): Promise<void> => {
    for (let item = rest.shift(); item !== undefined; item = rest.shift()) {
      try {
        await work(item);
      } catch (error) {
        failures.push(error);
        rest.length = 0;
      }
    }
  };
  await Promise.all(Array.from({ length: Math.max(1, width) }, run));
  if (failures.length > 0) throw failures[0];
}
