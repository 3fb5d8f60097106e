/** Level's snapshots, explicit and implicit, as pinned TSOs. */
import { AbstractSnapshot } from 'abstract-level';
import type { StoreConnection } from '../index.ts';

/** A read timestamp whose data is kept until `release`. */
export interface Pin {
  readonly tso: bigint;
  release(): void;
}

/** Pins the present. Level requires that synchronously, which `connection.snapshot()` is not. */
function pinNow({ engine }: StoreConnection): Pin {
  engine.reads.clock.followedMs();
  return engine.pins.holdSnapshot(engine.oracle.cursor(), 'a Level snapshot', Infinity);
}

/** The declaration of AbstractSnapshot omits its constructor. */
const Base: new (options: object) => AbstractSnapshot = AbstractSnapshot;

export class CellarSnapshot extends Base {
  readonly pin: Pin;

  constructor(options: object, connection: StoreConnection) {
    super(options);
    this.pin = pinNow(connection);
  }

  async _close(): Promise<void> {
    this.pin.release();
  }
}

/** The option of reads that names an explicit snapshot. */
export interface SnapshotOption {
  readonly snapshot?: CellarSnapshot | null;
}

/** Returns the pin of a read: a new one, or the explicit snapshot's, which the read leaves held. */
export function pinFor(connection: StoreConnection, { snapshot }: SnapshotOption): Pin {
  return snapshot ? { tso: snapshot.pin.tso, release: () => undefined } : pinNow(connection);
}
