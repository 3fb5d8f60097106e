/**
 * The scanners, pins, feeds, tasks and transactions that one client socket has open, by their ids.
 * They count against a limit that all clients share.
 */
import type { LeaseTable, LeasedResource } from '../memory/index.ts';
import { ConnectionException } from '../../client/index.ts';
import { DoNotRetryIOException, RegionTooBusyException } from '../../base/model/index.ts';
import type { ServerDependencies } from '../rpc/service.ts';

/** The longest that one poll of a feed, a task or a transaction waits. */
export const WAIT_MS_MAX = 10_000;

export type SessionDependencies = Pick<
  ServerDependencies,
  | 'connection'
  | 'env'
  | 'limits'
  | 'memory'
  | 'logger'
  | 'paths'
  | 'checkCall'
  | 'isLocal'
  | 'controls'
>;

export interface Resource {
  close(): unknown;
}

export interface KeptResource extends LeasedResource {
  readonly resource: Resource;
  readonly table: string | null;
  /** For a scanner or a transaction, the number of the call that opened it. */
  readonly callNumber: unknown;
}

export class SessionResources {
  /**
   * The size of the call that is being dispatched. A scanner that it opens is charged this much.
   */
  requestBytes = 0;
  /** The number of that call. */
  callNumber: unknown;
  /** Makes the ids of another socket unknown here. */
  readonly prefix: string;
  readonly #deps: SessionDependencies;
  readonly #ended: AbortSignal;
  readonly #kept = new Map<string, KeptResource>();
  readonly #all: LeaseTable<KeptResource>;
  #count = 0;

  constructor(deps: SessionDependencies, ended: AbortSignal, all: LeaseTable<KeptResource>) {
    this.#deps = deps;
    this.#ended = ended;
    this.#all = all;
    this.prefix = Buffer.from(deps.env.random.bytes(8)).toString('hex');
  }

  newId(kind: string, requestBytes: number = 0): string {
    const refusal = this.#all.findRefusal(requestBytes);
    if (refusal === null) return `${kind} ${this.prefix}-${++this.#count}`;
    const { scannersMax } = this.#deps.limits;
    if (this.#kept.size < scannersMax) {
      throw new RegionTooBusyException(
        `cannot open a ${kind}: of the scanners, pins, feeds and transactions of all clients, ${refusal}. Try again later`,
      );
    }
    throw new DoNotRetryIOException(
      `cannot open a ${kind}: the connection has ${scannersMax} scanners, pins, feeds and transactions open. Close some`,
    );
  }

  keep(
    id: string,
    resource: Resource,
    table: string | null = null,
    requestBytes: number = 0,
  ): void {
    const callNumber = /^(scan|transaction)/.test(id) ? this.callNumber : null;
    const kept = { id, resource, table, callNumber, requestBytes, isBusy: false, renewedMs: 0 };
    this.#kept.set(id, kept);
    this.#all.add(kept);
    if (this.#ended.aborted) void this.release(id);
  }

  find<T extends Resource>(kind: string, id: string): T {
    const found = this.#kept.get(id);
    if (found !== undefined && id.startsWith(kind)) return found.resource as T;
    throw new ConnectionException(`the ${kind} ended when its connection to the server was lost`);
  }

  /** Returns the table of a scanner or of a region's transaction, and otherwise null. */
  tableOf(id: unknown): string | null {
    return this.#kept.get(id as string)?.table ?? null;
  }

  has(id: string): boolean {
    return this.#kept.has(id);
  }

  async release(id: string): Promise<void> {
    const kept = this.#kept.get(id);
    if (kept === undefined) return;
    this.#kept.delete(id);
    this.#all.delete(kept);
    try {
      await kept.resource.close();
    } catch (error) {
      this.#deps.logger.warn({ err: error, id }, "failed to release a client's resource");
    }
  }

  releaseOpenedBy(callNumber: number): void {
    for (const [id, kept] of this.#kept) if (kept.callNumber === callNumber) void this.release(id);
  }

  releaseAll(): void {
    for (const id of this.#kept.keys()) void this.release(id);
  }

  /** Returns the result of `work`, or null if it has not settled after `ms`. */
  async within<T>(work: Promise<T>, ms: number): Promise<T | null> {
    let expire!: (value: null) => void;
    const expired = new Promise<null>((resolve) => (expire = resolve));
    const timer = this.#deps.env.timers.after(ms, () => expire(null));
    return Promise.race([work, expired]).finally(() => timer.cancel());
  }
}
