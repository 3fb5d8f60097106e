/** The scanners, pins, feeds, tasks and transactions of one client socket. They end with it. */
import { isBytes } from '../../io/index.ts';
import { ConnectionException } from '../../client/index.ts';
import type { Change, ChangesOptions } from '../../feed/index.ts';
import { DoNotRetryIOException, RegionTooBusyException } from '../../model/index.ts';
import type {
  HiddenPut,
  Result,
  ScanOptions,
  Scanner,
  SnapshotOptions,
  Table,
  TransactOptions,
  TransactTarget,
} from '../../model/index.ts';
import type { QueuedWrite, TaskStep, TransactStep } from '../../wire/extension/index.ts';
import type { ServerParts } from '../rpc/service.ts';
import { callTable } from './long_calls.ts';
import { PolledTask } from './task.ts';
import { DrivenTransaction } from './transact.ts';

const PAGE_ROWS = 10_000;
const PAGE_CHANGES = 1000;
const PAGE_CHANGE_CELLS = 10_000;
const WAIT_MS_MAX = 10_000;

interface Resource {
  close(): unknown;
}

interface Page {
  readonly id: string | null;
  readonly results: Result[];
}

interface Pin {
  readonly id: string;
  readonly tso: bigint;
  readonly name: string | null;
}

interface Feed extends Resource {
  readonly changes: AsyncGenerator<Change, void, void>;
  /** The change that an earlier call stopped waiting for. */
  next: Promise<IteratorResult<Change, void>> | null;
}

export class ClientSession {
  readonly #parts: ServerParts;
  readonly #ended: AbortSignal;
  readonly #resources = new Map<string, Resource>();
  /** Counts the resources of all sessions. */
  readonly #all: { count: number };
  /** Makes the ids of another socket unknown here. */
  readonly #prefix: string;
  #count = 0;
  #table: Table | null = null;

  constructor(parts: ServerParts, ended: AbortSignal, all: { count: number }) {
    this.#all = all;
    this.#parts = parts;
    this.#ended = ended;
    this.#prefix = Buffer.from(parts.env.random.bytes(8)).toString('hex');
    ended.addEventListener('abort', () => {
      for (const id of this.#resources.keys()) void this.release(id);
    });
  }

  /** Returns the table. The last one is kept, since it has buffers of its own. */
  table(name: string): Table {
    if (this.#table?.name !== name) this.#table = this.#parts.connection.table(name);
    return this.#table;
  }

  #newId(kind: string): string {
    const { scannersMax } = this.#parts.limits;
    if (this.#all.count < scannersMax) return `${kind} ${this.#prefix}-${++this.#count}`;
    if (this.#resources.size < scannersMax) {
      throw new RegionTooBusyException(
        `cannot open a ${kind}: the server's clients have ${scannersMax} scanners, pins, feeds and transactions open. Try again later`,
      );
    }
    throw new DoNotRetryIOException(
      `cannot open a ${kind}: the connection has ${scannersMax} scanners, pins, feeds and transactions open. Close some`,
    );
  }

  #keep(id: string, resource: Resource): void {
    this.#resources.set(id, resource);
    this.#all.count++;
    if (this.#ended.aborted) void this.release(id);
  }

  #find<T extends Resource>(kind: string, id: string): T {
    const found = this.#resources.get(id);
    if (found !== undefined && id.startsWith(kind)) return found as T;
    throw new ConnectionException(`the ${kind} ended when its connection to the server was lost`);
  }

  async release(id: string): Promise<void> {
    const resource = this.#resources.get(id);
    if (this.#resources.delete(id)) this.#all.count--;
    try {
      await resource?.close();
    } catch (error) {
      this.#parts.logger.warn({ err: error, id }, "failed to release a client's resource");
    }
  }

  scanOpen(table: string, options: ScanOptions): Promise<Page> {
    const id = this.#newId('scan');
    const { scanBytesMax } = this.#parts.limits;
    const isTooLarge = (options.maxResultSizeBytes ?? 0) > scanBytesMax;
    this.#keep(
      id,
      this.table(table).scan(
        isTooLarge ? { ...options, maxResultSizeBytes: scanBytesMax } : options,
      ),
    );
    return this.scanNext(id, options.limit);
  }

  /** A scan that reaches its limit in the first page ends there, which saves a round trip. */
  async scanNext(id: string, limit: number = Infinity): Promise<Page> {
    try {
      const results = await this.#find<Scanner>('scan', id).nextBatch(PAGE_ROWS);
      const hasReachedLimit = results.length >= limit && results.every(({ partial }) => !partial);
      if (results.length > 0 && !hasReachedLimit) return { id, results };
      await this.release(id);
      return { id: null, results };
    } catch (error) {
      await this.release(id);
      throw error;
    }
  }

  async pin(options?: SnapshotOptions): Promise<Pin> {
    const id = this.#newId('pin');
    const pin = await this.#parts.connection.snapshot(options);
    if (pin.name === null) this.#keep(id, { close: () => pin.release() });
    return { id, tso: pin.tso, name: pin.name };
  }

  async openPin(name: string): Promise<Pin> {
    const { tso } = await this.#parts.connection.openSnapshot(name);
    return { id: '', tso, name };
  }

  feedOpen(options: ChangesOptions): string {
    const id = this.#newId('feed');
    const stop = new AbortController();
    const changes = this.#parts.connection.changes({ ...options, signal: stop.signal });
    const close = (): Promise<unknown> => {
      stop.abort();
      return changes.return();
    };
    const feed: Feed = { changes, next: null, close };
    this.#keep(id, feed);
    return id;
  }

  /** Returns the changes that are ready, waiting at most `waitMs` for the first; null at the end. */
  async feedNext(id: string, waitMs: number): Promise<Change[] | null> {
    const feed = this.#find<Feed>('feed', id);
    const page: Change[] = [];
    for (let cells = 0; page.length < PAGE_CHANGES && cells < PAGE_CHANGE_CELLS;) {
      feed.next ??= feed.changes.next();
      const step = await this.#within(
        feed.next,
        page.length === 0 ? Math.min(waitMs, WAIT_MS_MAX) : 0,
      ).catch(
        // The changes before a failure go out first; the next call meets it again.
        (error: unknown) => (page.length === 0 ? Promise.reject(error as Error) : null),
      );
      if (step === null) break;
      if (step.done === true) return page.length === 0 ? null : page;
      feed.next = null;
      page.push(step.value);
      if (step.value.kind === 'commit') cells += step.value.cells.length;
    }
    return page;
  }

  taskOpen(request: unknown): string {
    const id = this.#newId('task');
    this.#keep(id, new PolledTask(this.#parts, request));
    return id;
  }

  /** Waits at most `waitMs` for the task to end. Throws the task's error. */
  async taskNext(id: string, waitMs: number, stop: boolean): Promise<TaskStep> {
    const task = this.#find<PolledTask>('task', id);
    if (stop) task.close();
    const end = await this.#within(task.ended, Math.min(waitMs, WAIT_MS_MAX));
    return { figures: task.figures, isDone: end !== null, result: end?.result };
  }

  async #within<T>(work: Promise<T>, ms: number): Promise<T | null> {
    let expire!: (value: null) => void;
    const expired = new Promise<null>((resolve) => (expire = resolve));
    const timer = this.#parts.env.timers.after(ms, () => expire(null));
    return Promise.race([work, expired]).finally(() => timer.cancel());
  }

  /** Begins a transaction over one region of `table`, or over all tables if `table` is null. */
  transactBegin(
    table: string | null,
    target: TransactTarget,
    options?: TransactOptions,
  ): Promise<TransactStep> {
    const id = this.#newId('transaction');
    const transaction = new DrivenTransaction(id);
    this.#keep(id, transaction);
    const step = transaction.begin(async (work) =>
      table === null
        ? this.#parts.connection.transact(work, options)
        : this.table(table).transact(target, work, options),
    );
    return this.#step(id, step);
  }

  transactCall(
    id: string,
    writes: QueuedWrite[],
    table: string | null,
    method: string,
    args: unknown[],
  ): unknown {
    return this.#find<DrivenTransaction>('transaction', id).call(writes, table, method, args);
  }

  transactEnd(id: string, writes: QueuedWrite[] | null): Promise<TransactStep> {
    return this.#step(id, this.#find<DrivenTransaction>('transaction', id).end(writes));
  }

  async #step(id: string, next: Promise<TransactStep>): Promise<TransactStep> {
    let step: TransactStep | null = null;
    try {
      return (step = await next);
    } finally {
      if (step?.state !== 'work') await this.release(id);
    }
  }

  /** Calls a write whose `onHidden` options are `{ listener }`, and also returns their calls. */
  async reporting(table: string, method: string, args: unknown[]): Promise<unknown[]> {
    const hidden: [number, HiddenPut][] = [];
    const listen = (value: unknown): void => {
      if (typeof value !== 'object' || value === null || isBytes(value)) return;
      const part = value as { onHidden?: { listener?: number } | ((put: HiddenPut) => void) };
      const listener = typeof part.onHidden === 'object' ? part.onHidden?.listener : undefined;
      if (listener === undefined) Object.values(value).forEach(listen);
      else part.onHidden = (put) => void hidden.push([listener, put]);
    };
    listen(args);
    return [await callTable(this.table(table), method, args, this.#parts.env.timers), hidden];
  }
}
