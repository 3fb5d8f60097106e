/**
 * Pins of remote readers. Each is a named pin, so it outlasts a restart, and is known by its TSO.
 * That TSO is a position (positions.ts): the feed continues exactly where the pinned state ends.
 * While the feed is enabled, a pin also keeps the changes after it (`FeedRetention`).
 */
import { leasedPinName } from '../engine/index.ts';
import type { FeedHost } from '../engine/index.ts';
import type { PinDescription } from '../../base/model/index.ts';
import { ReaderException } from './errors.ts';
import { FOREIGN_POSITION, findPosition } from './positions.ts';

const PINS_MAX = 1000;

export interface LeaseOptions {
  readonly owner: string;
  readonly leaseMs: number;
}

export class LeasedPins {
  readonly #engine: FeedHost;

  constructor(engine: FeedHost) {
    this.#engine = engine;
  }

  /** Returns the pins whose lease has not ended. */
  list(): PinDescription[] {
    return this.#engine.pins.list().filter(({ name, tso }) => name === leasedPinName(tso));
  }

  /** Pins a state that holds every acknowledged commit. Throws TOO_MANY_PINS. */
  create(options: LeaseOptions): Promise<PinDescription> {
    const engine = this.#engine;
    return engine.track(async () => {
      this.#checkCount();
      // Keeps the history until the manifest does.
      using _hold = engine.pins.hold(engine.past.floors.disposableForSpace(), options.owner);
      const tso = await engine.installer.commitControl({ kind: 'mark' }, () => []);
      await engine.sync();
      await engine.reads.reached(tso);
      return await this.#write(tso, options);
    });
  }

  /**
   * Starts the lease again. A pin that has expired or was released comes back if the store still
   * has its history and its position. Throws PIN_NOT_FOUND otherwise, and TOO_MANY_PINS.
   */
  renew(tso: bigint, options: LeaseOptions): Promise<PinDescription> {
    const engine = this.#engine;
    return engine.track(async () => {
      const isPinned = this.#has(tso);
      using _hold = engine.pins.hold(tso, options.owner);
      if (!isPinned) await this.#checkRevivable(tso);
      return await this.#write(tso, options);
    });
  }

  /** Idempotent. */
  release(tso: bigint): Promise<void> {
    return this.#engine.track(async () => {
      if (this.#has(tso)) await this.#engine.pins.release(leasedPinName(tso));
    });
  }

  /** Throws PIN_NOT_FOUND. */
  check(tso: bigint): void {
    if (!this.#has(tso)) throw notFound(tso, 'it has expired or was released; renew it');
  }

  #has(tso: bigint): boolean {
    return this.list().some((pin) => pin.tso === tso);
  }

  #checkCount(): void {
    if (this.list().length < PINS_MAX) return;
    const message = `cannot pin: the store has ${PINS_MAX} leased pins; release those not in use`;
    throw new ReaderException('TOO_MANY_PINS', message);
  }

  async #checkRevivable(tso: bigint): Promise<void> {
    this.#checkCount();
    const state = await findPosition(this.#engine, tso);
    if (state === 'foreign') throw notFound(tso, FOREIGN_POSITION);
    if (state === 'expired' || tso < this.#engine.past.floors.highest()) {
      throw notFound(tso, 'it has expired or was released, and the store has moved on since');
    }
  }

  async #write(tso: bigint, options: LeaseOptions): Promise<PinDescription> {
    const name = leasedPinName(tso);
    const { pins, manifest } = this.#engine;
    if (!this.#has(tso)) pins.checkFree(name);
    const { edit, pin } = pins.plan(name, tso, options);
    await manifest.commit([edit]);
    return pin;
  }
}

const notFound = (tso: bigint, cause: string): ReaderException =>
  new ReaderException('PIN_NOT_FOUND', `there is no pin at TSO ${tso}: ${cause}`);
