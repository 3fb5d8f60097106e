/** The open scanners of all clients, each with a lease that every call renews. */
import type { PastHold } from '../../../engine/index.ts';
import type { Env, Timer } from '../../../io/index.ts';
import type { CellBatch } from '../../../region/index.ts';
import { RemoteException } from '../exceptions.ts';
import type { RpcLimits } from '../limits.ts';
import type { RowScanner, SystemRegion } from '../service.ts';
import type { FoundRegion } from './regions.ts';
import type { ScanAhead } from './scan_ahead.ts';

/** A client's scan of one region. */
export interface ClientScanner {
  readonly id: number;
  readonly found: FoundRegion | SystemRegion;
  scanner: RowScanner;
  /** Null where no page can be read before it is asked for. */
  readonly ahead: ScanAhead | null;
  readonly batch: CellBatch;
  /** Keeps what it sees; null for a system region. */
  readonly hold: PastHold | null;
  readonly maxResultSizeBytes: number;
  /** Of the scan that it keeps. */
  readonly messageBytes: number;
  readonly needCursor: boolean;
  /** What the next call must carry as its `next_call_seq`. */
  nextCallSeq: number;
  /** A call is running. */
  isBusy: boolean;
  /** Answers that still refer to the bytes of `batch`. */
  unsent: number;
  /** Figures of the scanner that clients were told. */
  rowsScannedTold: number;
  rowsFilteredTold: number;
  /** End of the lease on the steady clock. */
  untilMs: number;
}

/** Ids of scanners closed of late that are remembered: a close that comes after is no error. */
const CLOSED_KEPT = 1000;
/**
 * A scanner outlives a client that vanishes, until its lease ends. So only this many keep their page
 * buffer and the blocks under their cursors, for `WARM_MS` after a call. The others keep a position.
 */
export const WARM_SCANNERS_MAX = 128;
export const WARM_MS = 500;

export class Scanners {
  readonly #env: Pick<Env, 'clock' | 'timers' | 'random'>;
  readonly #limits: RpcLimits;
  readonly #open = new Map<number, ClientScanner>();
  /** Closed of late, and the `next_call_seq` that would have been next. */
  readonly #closed = new Map<number, number>();
  /** The scanners that keep their buffers, the least recently used first. */
  readonly #warm = new Set<ClientScanner>();
  #messageBytes = 0;
  #nextId: number;
  #sweep: Timer | null = null;

  constructor(env: Pick<Env, 'clock' | 'timers' | 'random'>, limits: RpcLimits) {
    this.#env = env;
    this.#limits = limits;
    // A server started anew does not take the scanners of the last one for its own.
    this.#nextId = env.random.int(0x40000000) * 0x100000 + 1;
  }

  get size(): number {
    return this.#open.size;
  }

  /** Throws RegionTooBusyException with too many open, or too large ones. */
  checkRoom(messageBytes: number): void {
    const { size } = this.#open;
    const { scannersMax, scanMessageBytesMax } = this.#limits;
    const fits = size === 0 || this.#messageBytes + messageBytes <= scanMessageBytesMax;
    if (size < scannersMax && fits) return;
    const text = `${size} scanners are open, with scans of ${this.#messageBytes} bytes`;
    throw new RemoteException('RegionTooBusyException', text);
  }

  takeId(): number {
    return this.#nextId++;
  }

  add(scanner: ClientScanner): void {
    this.#open.set(scanner.id, scanner);
    this.#messageBytes += scanner.messageBytes;
    this.renew(scanner);
    this.#sweep ??= this.#sweepLater();
  }

  renew(scanner: ClientScanner): void {
    scanner.untilMs = this.#env.clock.monotonicMs() + this.#limits.scannerLeaseMs;
    const warm = this.#warm;
    warm.delete(scanner);
    if (this.#open.has(scanner.id)) warm.add(scanner);
    if (warm.size > WARM_SCANNERS_MAX) this.#releaseBuffers(warm.values().next().value!);
  }

  /** Throws UnknownScannerException; for one that was closed of late OutOfOrderScannerNextException. */
  get(id: number): ClientScanner {
    const scanner = this.#open.get(id);
    if (scanner !== undefined) return scanner;
    if (this.#closed.has(id)) {
      throw new RemoteException(
        'OutOfOrderScannerNextException',
        `Scanner ${id} was closed: it had come to its end`,
      );
    }
    throw new RemoteException(
      'UnknownScannerException',
      `Unknown scanner '${id}'. This can happen due to any of the following reasons: a) Scanner id given is wrong, ` +
        'b) Scanner lease expired because of long wait between consecutive client checkins, ' +
        'c) Server may be closing down, d) RegionServer restart during upgrade.',
    );
  }

  /**
   * Whether the scanner was closed of late, and the call is one that its client may still make: a close, or one more next of
   * a client that does not know how a region's end is told. It gets no rows.
   */
  wasClosed(id: number, nextCallSeq: number | null): boolean {
    const expected = this.#closed.get(id);
    if (expected === undefined) return false;
    return nextCallSeq === null || nextCallSeq === expected;
  }

  close(scanner: ClientScanner): void {
    scanner.scanner.close();
    scanner.ahead?.stop();
    scanner.hold?.release();
    this.#warm.delete(scanner);
    if (!this.#open.delete(scanner.id)) return;
    this.#messageBytes -= scanner.messageBytes;
    this.#closed.set(scanner.id, scanner.nextCallSeq);
    if (this.#closed.size <= CLOSED_KEPT) return;
    for (const oldest of this.#closed.keys()) {
      this.#closed.delete(oldest);
      break;
    }
  }

  /** Closes a scanner that has not come to its end. Who asks again is told that it is unknown, not that there are no more rows. */
  abandon(scanner: ClientScanner): void {
    this.close(scanner);
    this.#closed.delete(scanner.id);
  }

  closeAll(): void {
    this.#sweep?.cancel();
    this.#sweep = null;
    for (const scanner of this.#open.values()) this.close(scanner);
  }

  #sweepLater(): Timer {
    const everyMs = Math.min(WARM_MS, this.#limits.scannerLeaseMs);
    return this.#env.timers.after(everyMs, () => {
      const nowMs = this.#env.clock.monotonicMs();
      for (const scanner of this.#open.values()) {
        if (scanner.isBusy) continue;
        const idleMs = nowMs - scanner.untilMs + this.#limits.scannerLeaseMs;
        if (scanner.untilMs <= nowMs) this.abandon(scanner);
        else if (idleMs >= everyMs) this.#releaseBuffers(scanner);
      }
      this.#sweep = this.#open.size === 0 ? null : this.#sweepLater();
    });
  }

  #releaseBuffers(scanner: ClientScanner): void {
    // A running call renews its scanner when it ends.
    if (!this.#warm.delete(scanner) || scanner.isBusy) return;
    scanner.scanner.suspend?.();
    scanner.batch.releaseChunk();
  }
}
