/** The state of one run: the store, its model, and the calls and events that are under way. */
import { Model } from './model.ts';
import type { Event, Library } from './program.ts';
import type { Site } from './sites.ts';

export class Context {
  readonly model = new Model();
  readonly library: Library;
  readonly site: Site;
  /** The program's own table. */
  readonly name: string;
  readonly #pending: Promise<unknown>[] = [];
  readonly #errors: unknown[] = [];
  /** Events happen one after another. This is the last; it never rejects. */
  lastEvent: Promise<unknown> = Promise.resolve();
  #interruptionsBegun = 0;
  #interruptionsEnded = 0;

  constructor(library: Library, site: Site, name: string) {
    this.name = name;
    this.library = library;
    this.site = site;
  }

  get db() {
    return this.site.connections[0]!;
  }

  get table() {
    return this.db.table(this.name);
  }

  /** Lets a task go on, and keeps its error for `settle`. The returned promise never rejects. */
  leave(task: Promise<unknown>) {
    const guarded = task.catch((error) => this.fail(error));
    this.#pending.push(guarded);
    return guarded;
  }

  fail(error: unknown) {
    this.#errors.push(error);
  }

  /** Waits for all tasks, and throws the first error of any. */
  async settle() {
    while (this.#pending.length > 0) await Promise.all(this.#pending.splice(0));
    if (this.#errors.length > 0) throw this.#errors[0];
  }

  /** Returns a function that says whether the connection may have been lost since this call. */
  watchConnection() {
    const ended = this.#interruptionsEnded;
    return () => this.#interruptionsBegun > ended;
  }

  /** Starts an event after the earlier ones, and returns a promise of its end. */
  cause(event: Event) {
    return (this.lastEvent = this.leave(this.lastEvent.then(() => this.#carryOut(event))));
  }

  async #carryOut(event: Event) {
    const { admin } = this.db;
    switch (event.kind) {
      case 'flush':
        return admin.flush(this.name);
      case 'compact':
        return admin.compact(this.name, { major: true });
      case 'split': {
        const starts = await this.regionStarts();
        return starts.includes(event.row) ? undefined : admin.split(this.name, event.row);
      }
      case 'merge': {
        const [one, other] = await this.db.regions(this.name);
        return other && admin.mergeRegions(this.name, one!.encodedName, other.encodedName);
      }
      default:
        this.#interruptionsBegun++;
        // The calls before the event get the time to leave this process.
        await new Promise(setImmediate);
        await (event.kind === 'handOver' ? this.site.handOver(event.weak) : this.site.crash());
        await this.db.tso();
        this.#interruptionsEnded++;
    }
  }

  async regionStarts() {
    return (await this.db.regions(this.name)).map(({ startKey }) =>
      Buffer.from(startKey).toString(),
    );
  }
}
