/**
 * Timers in virtual time. Events wait in a heap, ordered by time and then by arrival. Nothing runs
 * until a test drives the scheduler. Between two events, every promise that can continue does so,
 * and so a run depends only on its seed.
 *
 * An event runs in a `nextTick` callback, and then queues a microtask that schedules the next one.
 * Node empties the whole microtask queue before it runs further ticks, so promises settle without
 * an iteration of the event loop (measured: 1.4 million awaited sleeps a second). Every
 * `EVENTS_PER_YIELD` events the scheduler yields to the real event loop, so that signals and a test
 * runner's own timers still get through.
 */
import { hasTicks } from '../microtask.ts';
import { toError } from '../realms.ts';
import type { Timer, Timers } from '../env.ts';
import { InvariantError } from '../errors.ts';

const EVENTS_PER_YIELD = 4096;
const HOUR_MS = 3_600_000;

/** What was awaited cannot happen: nothing is left to run, or the limit of virtual time is used up. */
export class SimStuckError extends InvariantError {}

class SimEvent implements Timer {
  readonly atMs: number;
  readonly order: number;
  task: (() => void) | null;
  constructor(atMs: number, order: number, task: () => void) {
    this.atMs = atMs;
    this.order = order;
    this.task = task;
  }
  cancel(): void {
    this.task = null;
  }
}

function isBefore(a: SimEvent, b: SimEvent): boolean {
  return a.atMs < b.atMs || (a.atMs === b.atMs && a.order < b.order);
}

/** A binary heap: the earliest event first. */
class EventHeap {
  readonly #events: SimEvent[] = [];

  first(): SimEvent | undefined {
    return this.#events[0];
  }

  push(event: SimEvent): void {
    const events = this.#events;
    let at = events.length;
    while (at > 0) {
      const parentAt = (at - 1) >> 1;
      const parent = events[parentAt]!;
      if (!isBefore(event, parent)) break;
      events[at] = parent;
      at = parentAt;
    }
    events[at] = event;
  }

  pop(): SimEvent | undefined {
    const events = this.#events;
    const first = events[0];
    const last = events.pop();
    if (last === undefined || last === first) return first;
    let at = 0;
    for (;;) {
      let childAt = 2 * at + 1;
      if (childAt >= events.length) break;
      if (childAt + 1 < events.length && isBefore(events[childAt + 1]!, events[childAt]!)) {
        childAt++;
      }
      if (!isBefore(events[childAt]!, last)) break;
      events[at] = events[childAt]!;
      at = childAt;
    }
    events[at] = last;
    return first;
  }
}

/** The scheduler of a simulation, and its `Timers`. */
export class SimTimers implements Timers {
  readonly #heap = new EventHeap();
  #nowMs: number;
  #order = 0;
  #eventCount = 0;

  constructor(startMs: number = 0) {
    this.#nowMs = startMs;
  }

  /** Virtual milliseconds since the start of the simulation, with fractions. */
  get virtualMs(): number {
    return this.#nowMs;
  }

  /** Events run so far: the step number of a run. */
  get eventCount(): number {
    return this.#eventCount;
  }

  after(ms: number, task: () => void): Timer {
    const event = new SimEvent(this.#nowMs + Math.max(0, ms), this.#order++, task);
    this.#heap.push(event);
    return event;
  }

  soon(task: () => void): void {
    this.after(0, task);
  }

  get isVirtual(): boolean {
    return true;
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.after(ms, resolve));
  }

  /** Runs everything due up to `untilMs` (virtual) and leaves the time there. Rejects with what an event throws. */
  async run(untilMs: number): Promise<void> {
    await this.#pump(() => (this.#nextAtMs() > untilMs ? 'done' : 'more'));
    this.#nowMs = Math.max(this.#nowMs, untilMs);
  }

  /** `run` for a duration from now. */
  runFor(ms: number): Promise<void> {
    return this.run(this.#nowMs + ms);
  }

  /**
   * Runs events until `promise` settles; gives its result or throws its error. Throws `SimStuckError` if nothing is
   * left to run, or after `limitMs` of virtual time (by default an hour): periodic timers hide a deadlock otherwise.
   * What waits for the real world (a module being loaded, a thread) does not count as left to run: load it before.
   */
  async drive<T>(promise: Promise<T>, limitMs: number = HOUR_MS): Promise<T> {
    const untilMs = this.#nowMs + limitMs;
    let isSettled = false;
    const settle = (): void => {
      isSettled = true;
    };
    promise.then(settle, settle);
    await this.#pump(() => {
      if (isSettled) return 'done';
      const nextAtMs = this.#nextAtMs();
      if (nextAtMs === Infinity) {
        throw new SimStuckError(`deadlock at ${this.#nowMs} ms: nothing is left to run`);
      }
      if (nextAtMs > untilMs) {
        throw new SimStuckError(`not settled after ${limitMs} ms of virtual time`);
      }
      return 'more';
    });
    return promise;
  }

  /** The time of the next event that is not cancelled; infinite when there is none. */
  #nextAtMs(): number {
    for (;;) {
      const first = this.#heap.first();
      if (first === undefined) return Infinity;
      if (first.task !== null) return first.atMs;
      this.#heap.pop();
    }
  }

  #fire(): void {
    const event = this.#heap.pop();
    if (event === undefined || event.task === null) return;
    const task = event.task;
    event.task = null;
    this.#nowMs = Math.max(this.#nowMs, event.atMs);
    this.#eventCount++;
    task();
  }

  #pump(next: () => 'done' | 'more'): Promise<void> {
    return new Promise((resolve, reject) => {
      const step = (): void => {
        if (hasTicks()) return hop();
        try {
          if (next() === 'done') return resolve();
          this.#fire();
        } catch (error) {
          return reject(toError(error));
        }
        if (this.#eventCount % EVENTS_PER_YIELD === 0) setImmediate(hop);
        else hop();
      };
      const tick = (): void => process.nextTick(step);
      const hop = (): void => queueMicrotask(tick);
      hop();
    });
  }
}
