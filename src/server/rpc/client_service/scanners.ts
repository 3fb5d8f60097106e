/** The open scanners of all clients, each with a lease that every call renews. */
import { LeaseTable } from '../../memory/index.ts';
import type { LeasedResource, RequestMemory } from '../../memory/index.ts';
import type { PastHold } from '../../../core/engine/index.ts';
import type { Env } from '../../../io/index.ts';
import type { CellBatch } from '../../../storage/region/index.ts';
import { RemoteException } from '../exceptions.ts';
import type { RpcLimits } from '../limits.ts';
import type { BatchScanner, SystemRegion } from '../service.ts';
import type { FoundRegion } from './regions.ts';
import type { ScanAhead } from './scan_ahead.ts';

/** A client's scan of one region. */
export interface ClientScanner extends LeasedResource {
  readonly id: number;
  readonly found: FoundRegion | SystemRegion;
  scanner: BatchScanner;
  /** Null if the scan's pages cannot be prefetched. */
  readonly ahead: ScanAhead | null;
  readonly batch: CellBatch;
  /** Keeps the history that it reads; null for a system region. */
  readonly hold: PastHold | null;
  readonly maxResultSizeBytes: number;
  readonly needCursor: boolean;
  readonly wantsMetrics: boolean;
  /** The `next_call_seq` that the next call must carry. */
  nextCallSeq: number;
  isBusy: boolean;
  /** Responses that still refer to the bytes of `batch`. */
  unsent: number;
  /** The scanner's counters, as last reported to the client. */
  rowsScannedReported: number;
  rowsFilteredReported: number;
}

/** This many ids of closed scanners are remembered, so that a late close is no error. */
const CLOSED_KEPT = 1000;
/**
 * A scanner outlives a client that vanishes, until its lease ends. So only this many keep their page
 * buffer and the blocks under their cursors, until they are idle. The others keep a position.
 */
export const WARM_SCANNERS_MAX = 128;

export class Scanners {
  readonly #open: LeaseTable<ClientScanner>;
  /** The `next_call_seq` that each recently closed scanner would have expected. */
  readonly #closed = new Map<number, number>();
  /** The scanners that keep their buffers, the least recently used first. */
  readonly #warm = new Set<ClientScanner>();
  #nextId: number;

  constructor(
    env: Pick<Env, 'clock' | 'timers' | 'random'>,
    memory: RequestMemory,
    limits: RpcLimits,
  ) {
    this.#open = new LeaseTable(env, memory, {
      countMax: limits.scannersMax,
      bytesMax: limits.scanMessageBytesMax,
      expiry: {
        leaseMs: limits.scannerLeaseMs,
        expire: (scanner) => this.abandon(scanner),
        idle: (scanner) => this.#releaseBuffers(scanner),
      },
    });
    // An id from before a restart must not name another client's scanner.
    this.#nextId = env.random.int(0x40000000) * 0x100000 + 1;
  }

  /**
   * Throws RegionTooBusyException if the open scanners have reached their limit of count or bytes.
   */
  checkRoom(requestBytes: number): void {
    const refusal = this.#open.findRefusal(requestBytes);
    if (refusal === null) return;
    throw new RemoteException('RegionTooBusyException', `cannot open a scanner: ${refusal}`);
  }

  takeId(): number {
    return this.#nextId++;
  }

  add(scanner: ClientScanner): void {
    this.#open.add(scanner);
    this.renew(scanner);
  }

  renew(scanner: ClientScanner): void {
    this.#open.renew(scanner);
    const warm = this.#warm;
    warm.delete(scanner);
    if (this.#open.get(scanner.id) === scanner) warm.add(scanner);
    if (warm.size > WARM_SCANNERS_MAX) this.#releaseBuffers(warm.values().next().value!);
  }

  /** Throws UnknownScannerException, or OutOfOrderScannerNextException if it was just closed. */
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
   * Returns whether the scanner was recently closed and its client may still make this call: a
   * close, or one more next from an old client that misses the region's end. It gets no rows.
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
    if (!this.#open.delete(scanner)) return;
    this.#closed.set(scanner.id, scanner.nextCallSeq);
    if (this.#closed.size <= CLOSED_KEPT) return;
    for (const oldest of this.#closed.keys()) {
      this.#closed.delete(oldest);
      break;
    }
  }

  /** Closes a scanner before its end. A later call must fail, or the client would miss rows. */
  abandon(scanner: ClientScanner): void {
    this.close(scanner);
    this.#closed.delete(scanner.id);
  }

  closeAll(): void {
    this.#open.stop();
    for (const scanner of this.#open.values()) this.close(scanner);
  }

  #releaseBuffers(scanner: ClientScanner): void {
    // A running call renews its scanner when it ends.
    if (!this.#warm.delete(scanner) || scanner.isBusy) return;
    scanner.scanner.suspend?.();
    scanner.batch.releaseChunk();
  }
}
