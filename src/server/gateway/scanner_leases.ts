/** The open scanners of a gateway: their ids, and the order of the calls on each. */
import { LeaseTable } from '../memory/index.ts';
import type { LeasedResource, RequestMemory } from '../memory/index.ts';
import { Mutex, StoreException } from '../../io/index.ts';
import type { Env } from '../../io/index.ts';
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

interface OpenScanner<T> extends LeasedResource {
  readonly scanner: T;
  isBusy: boolean;
  readonly calls: Mutex;
}

type LeaseLimits = Pick<GatewayLimits, 'scannersMax' | 'scannerLeaseMs'>;

/** Thrift carries an id as a signed 32-bit integer. */
const ID_MAX = 2 ** 31 - 1;

/** A scanner keeps its filter and columns, so it counts once for each of these in its request. */
const SCANNER_BYTES = 16 * 1024;

const ignore = (): void => undefined;

export class ScannerLeases<T extends Closable> {
  readonly #leases: LeaseTable<OpenScanner<T>>;
  readonly #leaseMs: number;
  #lastId: number;

  constructor(
    env: Pick<Env, 'clock' | 'timers' | 'random'>,
    memory: RequestMemory,
    { scannersMax, scannerLeaseMs: leaseMs }: LeaseLimits,
  ) {
    this.#leases = new LeaseTable(env, memory, {
      countMax: scannersMax,
      bytesPerCount: SCANNER_BYTES,
      expiry: { leaseMs, expire: (lease) => void this.#close(lease).catch(ignore) },
    });
    this.#leaseMs = leaseMs;
    // An id from before a restart must not name another client's scanner.
    this.#lastId = env.random.int(ID_MAX);
  }

  /**
   * Takes over a scanner and returns its id, a positive 32-bit integer. Throws
   * TooManyScannersException, and then closes the scanner.
   */
  add(scanner: T, requestBytes: number): number {
    const refusal = this.#leases.findRefusal(requestBytes);
    if (refusal !== null) {
      scanner.close().catch(ignore);
      throw new TooManyScannersException(
        `cannot open a scanner: ${refusal}; close those that are finished`,
      );
    }
    do this.#lastId = (this.#lastId % ID_MAX) + 1;
    while (this.#leases.get(this.#lastId) !== undefined);
    const [id, calls] = [this.#lastId, new Mutex()];
    this.#leases.add({ id, scanner, requestBytes, isBusy: false, renewedMs: 0, calls });
    return id;
  }

  /**
   * Runs `work` on the scanner after earlier calls on it, renews the lease and returns the result.
   * The lease cannot expire meanwhile. Throws UnknownScannerException, or what `work` throws.
   */
  async use<R>(id: number, work: (scanner: T) => Promise<R>): Promise<R> {
    const lease = this.#find(id);
    const result = lease.calls.run(() => work(lease.scanner));
    const settled = lease.calls.settled();
    lease.isBusy = true;
    try {
      return await result;
    } finally {
      lease.isBusy = lease.calls.settled() !== settled;
      this.#leases.renew(lease);
    }
  }

  /** Returns the scanner if it is open, without renewing its lease. */
  peek(id: number): T | undefined {
    return this.#leases.get(id)?.scanner;
  }

  /** Closes the scanner after the calls that are running on it. Throws UnknownScannerException. */
  async release(id: number): Promise<void> {
    await this.#close(this.#find(id));
  }

  /** Closes all scanners. */
  async close(): Promise<void> {
    this.#leases.stop();
    await Promise.allSettled([...this.#leases.values()].map((lease) => this.#close(lease)));
  }

  async #close(lease: OpenScanner<T>): Promise<void> {
    this.#leases.delete(lease);
    await lease.calls.settled();
    await lease.scanner.close();
  }

  #find(id: number): OpenScanner<T> {
    const lease = this.#leases.get(id);
    if (lease !== undefined) return lease;
    throw new UnknownScannerException(
      `scanner ${id} is not open: it was closed, or not used for ${this.#leaseMs} ms; open another after the last row read`,
    );
  }
}
