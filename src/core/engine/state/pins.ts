/**
 * Tracks the readers that need history: snapshots (`connection.snapshot()`), running scans, and
 * holds in the manifest. Cells dropped after the oldest of these are kept, whatever the retention.
 *
 * In-memory holds have a lease, so that a forgotten one cannot hold space forever. A named pin is a
 * manifest record: it survives reopening, and lasts until it is released or its lease ends.
 */
import { put, remove } from '../../../storage/manifest/index.ts';
import type { Edit, Manifest, SnapshotRecord } from '../../../storage/manifest/index.ts';
import {
  IllegalArgumentException,
  SnapshotDoesNotExistException,
  SnapshotExistsException,
} from '../../../base/model/index.ts';
import type { PinDescription } from '../../../base/model/index.ts';

/** The default lease of an in-memory hold. */
export const LEASE_MS: number = 60 * 60 * 1000;

/** A hold in memory. */
export class PastHold {
  readonly tso: bigint;
  readonly owner: string;
  readonly isSnapshot: boolean;
  readonly #leaseMs: number;
  #holds: Set<PastHold>;
  #untilMs: number;

  constructor(deps: {
    readonly tso: bigint;
    readonly owner: string;
    /** True for a user's snapshot, false for a scan or a transaction. */
    readonly isSnapshot: boolean;
    readonly leaseMs: number;
    readonly nowMs: number;
    readonly holds: Set<PastHold>;
  }) {
    this.tso = deps.tso;
    this.owner = deps.owner;
    this.isSnapshot = deps.isSnapshot;
    this.#leaseMs = deps.leaseMs;
    this.#untilMs = deps.nowMs + deps.leaseMs;
    this.#holds = deps.holds;
    this.#holds.add(this);
  }

  get expiresMs(): number {
    return this.#untilMs;
  }

  isLive(nowMs: number): boolean {
    return nowMs <= this.#untilMs && this.#holds.has(this);
  }

  /** Restarts the lease, unless it has ended. */
  renew(nowMs: number): void {
    if (this.isLive(nowMs)) this.#untilMs = nowMs + this.#leaseMs;
  }

  /** Makes the hold one of `holds` until `untilMs`, even if it has ended. For `Pins` only. */
  rejoin(holds: Set<PastHold>, untilMs: number): void {
    this.#holds = holds.add(this);
    this.#untilMs = untilMs;
  }

  /** Idempotent. */
  release(): void {
    this.#holds.delete(this);
  }

  [Symbol.dispose](): void {
    this.release();
  }
}

/** The oldest TSO that must stay readable, and its holder. */
interface OldestNeed {
  readonly tso: bigint;
  readonly owner: string;
}

/** A pin, hold, scan or transaction. */
interface HistoryNeed extends OldestNeed {
  /** False for a scan or a transaction, which ends by itself. */
  readonly isPin: boolean;
  /** Set only for a named pin. */
  readonly name?: string;
}

export class Pins {
  readonly #manifest: Manifest;
  readonly #nowMs: () => number;
  readonly #holds = new Set<PastHold>();
  /** A new object at each `restore`, with the last TSO that it has kept. */
  lastRestore: { readonly tso: bigint } | null = null;

  constructor(deps: { readonly manifest: Manifest; readonly nowMs: () => number }) {
    this.#manifest = deps.manifest;
    this.#nowMs = deps.nowMs;
  }

  /** Keeps what readers at `tso` see, until the release or the end of the lease. */
  hold(tso: bigint, owner: string, leaseMs: number = LEASE_MS): PastHold {
    return this.#hold(tso, owner, leaseMs, false);
  }

  /** As `hold`, for a user's snapshot. Changes that would delete its history are refused. */
  holdSnapshot(tso: bigint, owner: string, leaseMs: number): PastHold {
    return this.#hold(tso, owner, leaseMs, true);
  }

  #hold(tso: bigint, owner: string, leaseMs: number, isSnapshot: boolean): PastHold {
    const nowMs = this.#nowMs();
    return new PastHold({ tso, owner, isSnapshot, leaseMs, nowMs, holds: this.#holds });
  }

  /** Returns the holds of users' snapshots, each with the end of its lease. */
  save(): Map<PastHold, number> {
    const snapshots = [...this.#holds].filter(({ isSnapshot }) => isSnapshot);
    return new Map(snapshots.map((hold) => [hold, hold.expiresMs]));
  }

  /** Replaces all holds in memory by the result of `save`. The TSOs above `tso` are issued again. */
  restore(saved: ReadonlyMap<PastHold, number>, tso: bigint): void {
    this.#holds.clear();
    for (const [hold, untilMs] of saved) hold.rejoin(this.#holds, untilMs);
    this.lastRestore = { tso };
  }

  isLive(hold: PastHold): boolean {
    return hold.isLive(this.#nowMs());
  }

  renew(hold: PastHold): void {
    hold.renew(this.#nowMs());
  }

  /** Returns the oldest need whose lease lasts until `nowMs`, by default the present; or null. */
  oldest(nowMs?: number): OldestNeed | null {
    let oldest: OldestNeed | null = null;
    for (const need of this.#needs(nowMs)) {
      if (oldest === null || need.tso < oldest.tso) oldest = need;
    }
    return oldest;
  }

  /**
   * Returns a snapshot or manifest hold at or after `tso`, or null. Scans and transactions do not
   * count.
   */
  findPinFrom(tso: bigint): HistoryNeed | null {
    for (const need of this.#needs()) if (need.isPin && need.tso >= tso) return need;
    return null;
  }

  /** Returns whether a user's snapshot, named or not, pins exactly this TSO. */
  isPinned(tso: bigint): boolean {
    const nowMs = this.#nowMs();
    return (
      [...this.#holds].some((hold) => hold.isSnapshot && hold.tso === tso && hold.isLive(nowMs)) ||
      this.list().some((pin) => pin.tso === tso)
    );
  }

  /** Returns everything that needs history below this TSO. */
  olderThan(tso: bigint): HistoryNeed[] {
    return [...this.#needs()].filter((need) => need.tso < tso);
  }

  *#needs(nowMs: number = this.#nowMs()): Generator<HistoryNeed> {
    for (const hold of this.#holds) {
      const { tso, owner, isSnapshot } = hold;
      if (hold.isLive(nowMs)) yield { tso, owner, isPin: isSnapshot };
      else hold.release();
    }
    for (const record of this.#manifest.all('snapshot')) {
      if (!isLivePin(record, nowMs)) continue;
      const { tso, name } = record;
      yield { tso, owner: `snapshot ${name}`, isPin: true, name };
    }
    for (const { tso, owner, expiresMs } of this.#manifest.all('hold')) {
      if (expiresMs === null || nowMs <= expiresMs) yield { tso, owner, isPin: true };
    }
  }

  /** Returns the unexpired named pins, sorted by name. */
  list(): PinDescription[] {
    const nowMs = this.#nowMs();
    const pins = [...this.#manifest.all('snapshot')].filter((record) => isLivePin(record, nowMs));
    return pins.map(describePin).sort((a, b) => (a.name < b.name ? -1 : 1));
  }

  /** Throws SnapshotDoesNotExistException. */
  named(name: string): PinDescription {
    const record = this.#manifest.get('snapshot', name);
    if (record === undefined || !isLivePin(record, this.#nowMs())) {
      throw new SnapshotDoesNotExistException(`There is no pinned snapshot ${name}`);
    }
    return describePin(record);
  }

  /**
   * Throws IllegalArgumentException if the name is empty, and SnapshotExistsException if a pin or a
   * table snapshot has it.
   */
  checkFree(name: string): void {
    if (name === '') throw new IllegalArgumentException('the name of a snapshot must not be empty');
    const record = this.#manifest.get('snapshot', name);
    if (record === undefined) return;
    if (record.kind === 'pin' && !isLivePin(record, this.#nowMs())) return;
    throw new SnapshotExistsException(`Snapshot ${name} already exists`);
  }

  /** Creates a named pin, durably. With a null `leaseMs` it lasts until it is released. */
  async name(
    name: string,
    tso: bigint,
    options: { readonly owner: string; readonly leaseMs: number | null },
  ): Promise<PinDescription> {
    this.checkFree(name);
    const { edit, pin } = this.plan(name, tso, options);
    await this.#manifest.commit([edit]);
    return pin;
  }

  /** Returns the edit that makes or renews a named pin, and the pin. The lease starts now. */
  plan(
    name: string,
    tso: bigint,
    options: { readonly owner: string; readonly leaseMs: number | null },
  ): { readonly edit: Edit; readonly pin: PinDescription } {
    const createdMs = this.#nowMs();
    const record: SnapshotRecord = {
      name,
      tso,
      createdMs,
      kind: 'pin',
      owner: options.owner,
      expiresMs:
        options.leaseMs === null
          ? null
          : Math.min(createdMs + options.leaseMs, Number.MAX_SAFE_INTEGER),
      tableIds: [],
      fileIds: [],
      schemas: [],
      tables: [],
    };
    return { edit: put('snapshot', record), pin: describePin(record) };
  }

  /** Throws SnapshotDoesNotExistException. */
  async release(name: string): Promise<void> {
    this.named(name);
    await this.#manifest.commit([remove('snapshot', name)]);
  }

  /** Returns the edits that remove named pins whose lease has ended. */
  expired(nowMs: number): Edit[] {
    return [...this.#manifest.all('snapshot')]
      .filter((record) => record.kind === 'pin' && !isLivePin(record, nowMs))
      .map(({ name }) => remove('snapshot', name));
  }
}

/** Returns the name of a remote reader's pin, which is stored in the manifest. */
export const leasedPinName = (tso: bigint): string => `lease-${tso}`;

/** Returns the pins of remote readers whose lease has not ended, oldest first. */
export function listLeasedPins(manifest: Manifest, nowMs: number): PinDescription[] {
  return [...manifest.all('snapshot')]
    .filter((record) => isLivePin(record, nowMs) && record.name === leasedPinName(record.tso))
    .map(describePin)
    .sort((a, b) => Number(a.tso - b.tso));
}

const isLivePin = (record: SnapshotRecord, nowMs: number): boolean =>
  record.kind === 'pin' && (record.expiresMs === null || nowMs <= record.expiresMs);

const describePin = (record: SnapshotRecord): PinDescription => ({
  name: record.name,
  tso: record.tso,
  owner: record.owner,
  createdMs: record.createdMs,
  expiresMs: record.expiresMs,
});
