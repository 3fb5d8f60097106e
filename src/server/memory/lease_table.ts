/**
 * Leases on the resources that clients keep open between requests, such as scanners. They are
 * bounded in number, bytes and time.
 */
import type { Env, Timer } from '../../io/index.ts';
import type { Pool, RequestMemory } from './request_memory.ts';

export interface LeasedResource {
  readonly id: number | string;
  /** Of the request that opened it. A scanner keeps its rows, columns and filter. */
  readonly requestBytes: number;
  /** A call is using it, so it cannot expire. */
  readonly isBusy: boolean;
  /** When it was last used, on the monotonic clock. */
  renewedMs: number;
}

export interface LeaseOptions<T> {
  readonly countMax: number;
  readonly bytesMax?: number;
  /** A lease counts once for each of these in its request. */
  readonly bytesPerCount?: number;
  /** Absent: leases do not expire. */
  readonly expiry?: {
    readonly leaseMs: number;
    /** Must delete the lease. */
    expire(lease: T): void;
    /** Is called at every sweep for a lease that has not been used for `SWEEP_MS`. */
    idle?(lease: T): void;
  };
}

export const SWEEP_MS = 500;
/** The ceiling refuses no scan up to this size, so that clients can always locate their regions. */
const SMALL_SCAN_BYTES = 4096;

export class LeaseTable<T extends LeasedResource> {
  readonly #env: Pick<Env, 'clock' | 'timers'>;
  readonly #pool: Pool;
  readonly #options: LeaseOptions<T>;
  readonly #leases = new Map<T['id'], T>();
  #count = 0;
  #bytes = 0;
  #timer: Timer | null = null;

  constructor(env: Pick<Env, 'clock' | 'timers'>, memory: RequestMemory, options: LeaseOptions<T>) {
    this.#env = env;
    this.#pool = memory.pool('scanners');
    this.#options = options;
  }

  /** Returns why no lease of this size can be added, or null if it can. */
  findRefusal(requestBytes: number): string | null {
    const { countMax, bytesMax = Infinity } = this.#options;
    const { size } = this.#leases;
    // One alone may exceed the limits, or it could never be opened.
    if (size === 0 && this.#pool.freeBytes >= 0) return null;
    if (size > 0 && this.#count + this.#weigh(requestBytes) > countMax) {
      return `${size} are open, and the limit is ${countMax} of ordinary size`;
    }
    const freeBytes = Math.max(this.#pool.freeBytes, SMALL_SCAN_BYTES);
    if (requestBytes <= Math.min(bytesMax - this.#bytes, freeBytes)) return null;
    return `${size} are open, and the memory for scans has no room for ${requestBytes} more bytes`;
  }

  add(lease: T): void {
    this.#leases.set(lease.id, lease);
    this.#charge(lease, 1);
    this.renew(lease);
    this.#sweepLater();
  }

  get(id: T['id']): T | undefined {
    return this.#leases.get(id);
  }

  values(): IterableIterator<T> {
    return this.#leases.values();
  }

  renew(lease: T): void {
    lease.renewedMs = this.#env.clock.monotonicMs();
  }

  /** Returns false if the lease was not in the table. The caller closes what it stands for. */
  delete(lease: T): boolean {
    if (!this.#leases.delete(lease.id)) return false;
    this.#charge(lease, -1);
    return true;
  }

  /** Stops the sweeps until the next `add`. */
  stop(): void {
    this.#timer?.cancel();
    this.#timer = null;
  }

  #weigh(requestBytes: number): number {
    return Math.max(1, Math.ceil(requestBytes / (this.#options.bytesPerCount ?? Infinity)));
  }

  #charge({ requestBytes }: T, sign: 1 | -1): void {
    this.#count += sign * this.#weigh(requestBytes);
    this.#bytes += sign * requestBytes;
    this.#pool.add(sign * requestBytes);
  }

  #sweepLater(): void {
    const { expiry } = this.#options;
    if (expiry === undefined || this.#leases.size === 0) return;
    this.#timer ??= this.#env.timers.after(Math.min(SWEEP_MS, expiry.leaseMs), () => {
      this.#timer = null;
      const nowMs = this.#env.clock.monotonicMs();
      for (const lease of this.#leases.values()) {
        const idleMs = lease.isBusy ? -1 : nowMs - lease.renewedMs;
        if (idleMs >= expiry.leaseMs) expiry.expire(lease);
        else if (idleMs >= SWEEP_MS) expiry.idle?.(lease);
      }
      this.#sweepLater();
    });
  }
}
