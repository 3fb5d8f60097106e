/** The calls by which a client opens change feeds and watches, and polls them. */
import { requireArray, requireObject, toArgumentBytes } from '../../base/model/index.ts';
import type { Change, ChangesOptions } from '../../core/feed/index.ts';
import { changesForCommand } from '../../embedded/index.ts';
import type { ReadyFeeds } from '../../protocol/cellar/index.ts';
import type { TouchedRows, WatchedRows } from '../../records/index.ts';
import { WAIT_MS_MAX } from './session_resources.ts';
import type { Resource, SessionDependencies, SessionResources } from './session_resources.ts';

const PAGE_CHANGES = 1000;
const PAGE_CHANGE_CELLS = 10_000;
const PAGE_CHANGE_BYTES = 4 * 1024 * 1024;
/** The client calls at once for each feed that is reported, which must not stall either side. */
const READY_FEEDS_MAX = 32;

/** A change, or a batch of a watch's row keys. */
type FeedItem = Change | Uint8Array[];

interface Feed extends Resource {
  readonly changes: AsyncGenerator<FeedItem, void, void> & Partial<Pick<TouchedRows, 'remind'>>;
  /** The pending read of a change, for which an earlier call stopped waiting. */
  next: Promise<IteratorResult<FeedItem, void>> | null;
}

export class FeedCalls {
  readonly #deps: SessionDependencies;
  readonly #resources: SessionResources;
  readonly #ended: AbortSignal;
  #feedCount = 0;
  /** The feeds that the next `feedWait` reports. */
  readonly #readyFeeds = new Set<string>();
  #endFeedWait: (() => void) | null = null;

  constructor(deps: SessionDependencies, resources: SessionResources, ended: AbortSignal) {
    this.#deps = deps;
    this.#resources = resources;
    this.#ended = ended;
  }

  feedOpen(options: ChangesOptions): string {
    const { connection, controls } = this.#deps;
    const own = { ...options, signal: this.#ended };
    return this.#keepFeed(controls ? changesForCommand(connection, own) : connection.changes(own));
  }

  /** Opens a feed of `WatchSource#touchedRows`, whose pages have one batch each. */
  watchOpen(rows: WatchedRows): string {
    requireObject(rows, 'The rows of a watch');
    const [start, stop] = [
      toArgumentBytes(rows.start, 'start'),
      toArgumentBytes(rows.stop, 'stop'),
    ];
    // The arguments are views of the request's buffer.
    const own = { table: rows.table, start: Buffer.from(start), stop: Buffer.from(stop) };
    const reminds = rows.reminds === true;
    return this.#keepFeed(this.#deps.connection.touchedRows({ ...own, reminds }, this.#ended));
  }

  #keepFeed(changes: Feed['changes']): string {
    const id = this.#resources.newId('feed');
    this.#feedCount++;
    const close = (): Promise<unknown> => {
      this.#readyFeeds.delete(id);
      if (--this.#feedCount === 0) this.#endFeedWait?.();
      return changes.return();
    };
    const feed: Feed = { changes, next: null, close };
    this.#resources.keep(id, feed);
    return id;
  }

  /**
   * Returns the changes that are ready, waiting at most `waitMs` for the first; null at the end.
   * With `reportsNext`, `feedWait` reports the feed once it has more. `reminders` has the arguments
   * of calls of `TouchedRows#remind`.
   */
  async feedNext(
    id: string,
    waitMs: number,
    reportsNext?: boolean,
    reminders: readonly Parameters<TouchedRows['remind']>[] = [],
  ): Promise<FeedItem[] | null> {
    const feed = this.#resources.find<Feed>('feed', id);
    requireArray(reminders, 'reminders');
    for (const [key, lastMs] of reminders)
      feed.changes.remind?.(toArgumentBytes(key, 'key'), Number(lastMs));
    const page: FeedItem[] = [];
    let cells = 0;
    let bytes = 0;
    while (page.length < PAGE_CHANGES && cells < PAGE_CHANGE_CELLS && bytes < PAGE_CHANGE_BYTES) {
      feed.next ??= feed.changes.next();
      const step = await this.#resources
        .within(feed.next, page.length === 0 ? Math.min(waitMs, WAIT_MS_MAX) : 0)
        .catch(
          // Send the changes before a failure first. The next call gets the same rejection.
          (error: unknown) => (page.length === 0 ? Promise.reject(error as Error) : null),
        );
      if (step === null) break;
      if (step.done === true && page.length === 0) return null;
      if (step.done === true) break;
      feed.next = null;
      page.push(step.value);
      if (Array.isArray(step.value)) break;
      if (step.value.kind !== 'commit') continue;
      cells += step.value.cells.length;
      for (const list of [step.value.cells, step.value.before ?? []])
        for (const { value } of list) bytes += value.length;
    }
    const report = (): void => {
      if (!this.#resources.has(id)) return;
      this.#readyFeeds.add(id);
      this.#endFeedWait?.();
    };
    if (reportsNext === true) Promise.resolve(feed.next).then(report, report);
    return page;
  }

  /** Returns the feeds that have become ready, waiting at most `waitMs` for the first. */
  async feedWait(waitMs: number): Promise<ReadyFeeds> {
    const idPrefix = `feed ${this.#resources.prefix}-`;
    if (this.#readyFeeds.size === 0 && this.#feedCount > 0) {
      let end!: () => void;
      const woken = new Promise<void>((resolve) => (this.#endFeedWait = end = resolve));
      await this.#resources.within(woken, Math.min(waitMs, WAIT_MS_MAX));
      // The client has given up this call and made another, which must get the report.
      if (this.#endFeedWait !== end) return { idPrefix, ids: [] };
    }
    const ids: string[] = [];
    for (const id of this.#readyFeeds) {
      this.#readyFeeds.delete(id);
      if (ids.push(id) === READY_FEEDS_MAX) break;
    }
    return { idPrefix, ids };
  }
}
