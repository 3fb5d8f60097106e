/** One watch inside the store: its range, its unread keys and its waiting reader. */
import { invariant } from '../../../io/index.ts';
import type { Alarms } from './alarms.ts';
import { Backlog } from './key_lists.ts';
import type { KeyList, KeyLists } from './key_lists.ts';
import type { TextRange } from '../../../base/cell/index.ts';
import type { WakeQueue } from './wake_queue.ts';
import type { WatchMemory } from './watch_memory.ts';

/** A batch is its reader's own copy, so the watches that are behind divide this size. */
const BATCHES_BYTES = 1024 * 1024;
const BATCH_BYTES_MIN = 16 * 1024;

interface WatchDependencies {
  readonly alarms: Alarms;
  readonly lists: KeyLists;
  readonly memory: WatchMemory;
  readonly queue: WakeQueue;
  readonly onEnd: (isReset: boolean) => void;
}

export class Watch implements TextRange {
  readonly start: string;
  readonly stop: string;
  /** The memory in which its reader keeps the expiries of rows (feed/row_expiries.ts). */
  expiryBytes = 0;
  shrinkExpiries = (): void => undefined;
  readonly #deps: WatchDependencies;
  readonly #backlog: Backlog;
  #resolve: ((keys: Uint8Array[] | null) => void) | null = null;
  #hasEnded = false;
  #hasRung = false;

  constructor(range: TextRange, deps: WatchDependencies) {
    this.start = range.start;
    this.stop = range.stop;
    this.#deps = deps;
    this.#backlog = new Backlog(deps.lists, range);
  }

  get position(): number {
    return this.#backlog.first?.number ?? Infinity;
  }

  get hasEnded(): boolean {
    return this.#hasEnded;
  }

  /** May call `shrinkExpiries` of any watch, also of this one. */
  addExpiryBytes(bytes: number): void {
    if (this.#hasEnded) return;
    this.expiryBytes += bytes;
    this.#deps.memory.countExpiries(this, bytes);
  }

  /** Makes `next` return, if only an empty list, once the store's time has passed `ms`. */
  setAlarm(ms: number): void {
    if (!this.#hasEnded) this.#deps.alarms.set(this, ms);
  }

  ring(): void {
    this.#hasRung = true;
    if (this.#resolve !== null) this.#deps.queue.join(this);
  }

  /** Returns whether the alarm has rung since the last call. */
  takeAlarm(): boolean {
    const hasRung = this.#hasRung;
    this.#hasRung = false;
    return hasRung;
  }

  /** Waits for the next written keys. Returns null once the watch has ended. */
  async next(): Promise<Uint8Array[] | null> {
    const { queue } = this.#deps;
    invariant(this.#resolve === null, 'a watch has one waiting reader');
    if (this.#hasEnded) return null;
    if (this.#backlog.first !== undefined) {
      if (queue.isEmpty) return this.#take();
      queue.join(this);
    }
    return queue.keepAlive(new Promise((resolve) => (this.#resolve = resolve)));
  }

  /** Takes note of a list that has a key in the range. */
  offer(list: KeyList): void {
    invariant(!this.#hasEnded, 'a watch that has ended gets no keys');
    this.#backlog.offer(list);
    this.#deps.memory.behind.add(this);
    if (this.#resolve !== null) this.#deps.queue.join(this);
  }

  wake(): number {
    const keys = this.#hasEnded ? null : this.#take();
    this.#resolve?.(keys);
    this.#resolve = null;
    return keys?.length ?? 0;
  }

  /** Ends the watch because it misses writes. Its reader will read the range again. */
  reset(): void {
    this.#end(true);
    if (this.#resolve !== null) this.#deps.queue.join(this);
  }

  /** Ends the watch and its reader's wait. Idempotent. */
  close(): void {
    this.#end(false);
    this.wake();
  }

  #end(isReset: boolean): void {
    if (this.#hasEnded) return;
    this.addExpiryBytes(-this.expiryBytes);
    this.#hasEnded = true;
    this.#deps.alarms.set(this, Infinity);
    this.#backlog.clear();
    this.#deps.memory.behind.delete(this);
    this.#deps.onEnd(isReset);
  }

  #take(): Uint8Array[] {
    const { behind } = this.#deps.memory;
    const keys = this.#backlog.take(Math.max(BATCH_BYTES_MIN, BATCHES_BYTES / behind.size));
    if (this.#backlog.first === undefined) behind.delete(this);
    return keys;
  }
}
