/** The open scanners of a gateway: a bounded number, each closed when its lease expires. */
import { StoreException } from '../io/index.ts';
import type { Env, Timer } from '../io/index.ts';
import type { GatewayLimits } from './limits.ts';

/** The gateway has as many open scanners as it allows. */
export class TooManyScannersException extends StoreException {
  readonly code: string = 'TooManyScannersException';
  readonly retryable: boolean = true;
}

/** No open scanner has this id: it never existed, was closed, or its lease expired. */
export class UnknownScannerException extends StoreException {
  readonly code: string = 'UnknownScannerException';
  readonly retryable: boolean = false;
}

interface Closable {
  close(): Promise<void>;
}

interface Lease<T> {
  readonly scanner: T;
  readonly weight: number;
  timer: Timer | null;
  /** Calls that are running or waiting. */
  users: number;
  /** Settles when the last of them has finished. */
  turn: Promise<unknown>;
}

type LeaseLimits = Pick<GatewayLimits, 'scannersMax' | 'scannerLeaseMs'>;

/** Thrift carries an id as a signed 32-bit integer. */
const ID_MAX = 2 ** 31 - 1;

/** A scanner keeps its filter and columns, so it counts once for each of these in its request. */
const SCANNER_BYTES = 16 * 1024;

const ignore = (): void => undefined;

export class ScannerLeases<T extends Closable> {
  readonly #env: Pick<Env, 'timers'>;
  readonly #limits: LeaseLimits;
  readonly #leases = new Map<number, Lease<T>>();
  #lastId: number;
  #weight = 0;

  constructor(env: Pick<Env, 'timers' | 'random'>, limits: LeaseLimits) {
    this.#env = env;
    this.#limits = limits;
    // An id from before a restart must not name another client's scanner.
    this.#lastId = env.random.int(ID_MAX);
  }

  get size(): number {
    return this.#leases.size;
  }

  /**
   * Takes over a scanner and returns its id, a positive 32-bit integer. Throws
   * TooManyScannersException, and then closes the scanner.
   */
  add(scanner: T, requestBytes = 1): number {
    const { scannersMax } = this.#limits;
    const weight = Math.ceil(requestBytes / SCANNER_BYTES);
    if (this.#leases.size > 0 && this.#weight + weight > scannersMax) {
      scanner.close().catch(ignore);
      throw new TooManyScannersException(
        `cannot open a scanner: ${this.#leases.size} are open, and the limit is ${scannersMax} of ordinary size; close those that are finished`,
      );
    }
    do this.#lastId = (this.#lastId % ID_MAX) + 1;
    while (this.#leases.has(this.#lastId));
    const lease: Lease<T> = { scanner, weight, timer: null, users: 0, turn: Promise.resolve() };
    this.#leases.set(this.#lastId, lease);
    this.#weight += weight;
    this.#renew(this.#lastId, lease);
    return this.#lastId;
  }

  /**
   * Runs `work` on the scanner after earlier calls on it, renews the lease and returns the result.
   * The lease cannot expire meanwhile. Throws UnknownScannerException, or what `work` throws.
   */
  async use<R>(id: number, work: (scanner: T) => Promise<R>): Promise<R> {
    const lease = this.#find(id);
    lease.timer?.cancel();
    lease.users++;
    const result = lease.turn.then(() => work(lease.scanner));
    lease.turn = result.then(ignore, ignore);
    try {
      return await result;
    } finally {
      if (--lease.users === 0 && this.#leases.get(id) === lease) this.#renew(id, lease);
    }
  }

  /** Closes the scanner after the calls that are running on it. Throws UnknownScannerException. */
  async release(id: number): Promise<void> {
    const lease = this.#find(id);
    this.#leases.delete(id);
    this.#weight -= lease.weight;
    lease.timer?.cancel();
    await lease.turn;
    await lease.scanner.close();
  }

  /** Closes all scanners. */
  async close(): Promise<void> {
    await Promise.allSettled([...this.#leases.keys()].map((id) => this.release(id)));
  }

  #find(id: number): Lease<T> {
    const lease = this.#leases.get(id);
    if (lease !== undefined) return lease;
    throw new UnknownScannerException(
      `scanner ${id} is not open: it was closed, or not used for ${this.#limits.scannerLeaseMs} ms; open another after the last row read`,
    );
  }

  #renew(id: number, lease: Lease<T>): void {
    const expire = (): void => void this.release(id).catch(ignore);
    lease.timer = this.#env.timers.after(this.#limits.scannerLeaseMs, expire);
  }
}
