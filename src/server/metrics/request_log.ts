/** Counts and times the requests of all protocols of one server, and keeps the latest slow ones. */
import type { Logger } from '../../core/engine/index.ts';
import { SlowLog } from '../../base/calls/index.ts';
import type { Clock } from '../../io/index.ts';

/** By default a request that takes this long is slow. */
const SLOW_REQUEST_MS = 100;
/** HBase: hbase.regionserver.slowlog.ringbuffer.size. */
const SLOW_REQUESTS_MAX = 256;
const TEXT_LENGTH_MAX = 200;
/** For each protocol. Further operations are counted as `other`. */
const OPERATIONS_MAX = 256;

/** Upper bounds of the latency buckets: 1/64 ms to 64 s, doubling. One more bucket is unbounded. */
export const REQUEST_BOUNDS_MS: readonly number[] = Array.from(
  { length: 23 },
  (_, index) => 2 ** (index - 6),
);

type RequestProtocol = 'rpc' | 'http' | 'thrift' | 'thrift2' | 'rest';

export interface SlowRequest {
  readonly protocol: RequestProtocol;
  /** The RPC method, or the HTTP method and URL. */
  readonly operation: string;
  /** Null if the request names no table. */
  readonly table: string | null;
  /** The client's address. */
  readonly client: string;
  readonly clientPort?: number;
  /** The user that the client claims to be. */
  readonly user?: string;
  /** The region's full name. */
  readonly region?: string;
  readonly durationMs: number;
  readonly finishedMs: number;
}

/** The requests of one operation. */
class OperationTimes {
  /** Requests in each bucket of `REQUEST_BOUNDS_MS`; not cumulative. */
  readonly buckets: Float64Array = new Float64Array(REQUEST_BOUNDS_MS.length + 1);
  count = 0;
  sumMs = 0;
  failures = 0;
  slow = 0;
}

export class RequestLog {
  readonly slowMs: number;
  readonly operations: Readonly<Record<RequestProtocol, Map<string, OperationTimes>>> = {
    rpc: new Map(),
    http: new Map(),
    thrift: new Map(),
    thrift2: new Map(),
    rest: new Map(),
  };
  /** Newest first. */
  readonly slow: SlowRequest[] = [];
  readonly #clock: Clock;
  readonly #log: SlowLog;

  constructor(
    clock: Clock,
    options: { logger?: Pick<Logger, 'warn'> | undefined; slowMs?: number | undefined } = {},
  ) {
    this.#clock = clock;
    this.#log = new SlowLog(clock, options.logger);
    this.slowMs = options.slowMs ?? SLOW_REQUEST_MS;
  }

  /**
   * Counts a finished request, and returns true if it was slow. The caller then describes it to
   * `addSlow`, so that a fast request allocates nothing. `operation` becomes a metrics label: it is a
   * name from a fixed set, never a client's text.
   */
  count(
    protocol: RequestProtocol,
    durationMs: number,
    operation: string = 'unknown',
    hasFailed: boolean = false,
  ): boolean {
    const times = this.operations[protocol].get(operation) ?? this.#addTimes(protocol, operation);
    let index = 0;
    while (index < REQUEST_BOUNDS_MS.length && durationMs > REQUEST_BOUNDS_MS[index]!) index++;
    times.buckets[index]!++;
    times.count++;
    times.sumMs += durationMs;
    if (hasFailed) times.failures++;
    if (durationMs < this.slowMs) return false;
    times.slow++;
    return true;
  }

  #addTimes(protocol: RequestProtocol, operation: string): OperationTimes {
    const known = this.operations[protocol];
    const name = known.size < OPERATIONS_MAX ? operation : 'other';
    if (!known.has(name)) known.set(name, new OperationTimes());
    return known.get(name)!;
  }

  /** Returns the number of requests of a protocol. */
  total(protocol: RequestProtocol): number {
    return [...this.operations[protocol].values()].reduce((sum, { count }) => sum + count, 0);
  }

  /** The latency buckets of all operations together. */
  get buckets(): Float64Array {
    const sums = new Float64Array(REQUEST_BOUNDS_MS.length + 1);
    for (const known of Object.values(this.operations)) {
      for (const { buckets } of known.values()) buckets.forEach((count, i) => (sums[i]! += count));
    }
    return sums;
  }

  /** Keeps and logs a slow request. */
  addSlow(request: Omit<SlowRequest, 'finishedMs'>): void {
    const { operation, table, user, region } = request;
    const shortened = {
      ...request,
      operation: operation.slice(0, TEXT_LENGTH_MAX),
      table: table?.slice(0, TEXT_LENGTH_MAX) ?? null,
      ...(user === undefined ? {} : { user: user.slice(0, TEXT_LENGTH_MAX) }),
      ...(region === undefined ? {} : { region: region.slice(0, 5 * TEXT_LENGTH_MAX) }),
    };
    this.slow.unshift({ ...shortened, finishedMs: this.#clock.nowMs() });
    this.slow.splice(SLOW_REQUESTS_MAX);
    this.#log.write(shortened);
  }

  /** Forgets the slow requests. The counts stay. */
  clearSlow(): void {
    this.slow.length = 0;
  }
}
