/**
 * LockService: the locks that clients hold on namespaces, tables and regions. A client requests a
 * lock once and then sends heartbeats, whose responses report whether it is granted. A lock expires
 * after LOCK_TIMEOUT_MS without one. Locks block only other locks, because no operation of the
 * server takes one.
 */
import type { Env } from '../../io/index.ts';
import { encodedRegionName } from '../../storage/manifest/index.ts';
import {
  IllegalArgumentException,
  checkNamespaceName,
  parseTableName,
} from '../../base/model/index.ts';
import type { Decoded, Encodable } from '../../protocol/hbase/admin/schema.ts';
import { decodeRegionInfo, decodeTableName } from '../../protocol/hbase/index.ts';
import type { RpcService } from '../rpc/service.ts';
import { RemoteException } from '../rpc/exceptions.ts';
import { describeProcedure, nonceOf } from './procedures.ts';
import type { Procedures } from './procedures.ts';
import { nested, schemaService } from './service.ts';

/** HBase: hbase.master.procedure.remotelocktimeout.ms. */
export const LOCK_TIMEOUT_MS = 30_000;
/** Limits of the locks that are held or waiting, and of their claims in total. */
const LOCKS_MAX = 10_000;
const CLAIMS_MAX = 100_000;

const EXCLUSIVE = 1;
const SHARED = 2;
const NAMESPACE = 2;
const TABLE = 3;
const REGION = 4;
const UNLOCKED = 1;
const LOCKED = 2;
/** Numbers on the wire: ProcedureState. */
const WAITING = 3;
const RUNNABLE = 2;

/** A lock's claim on one resource. The lock also has shared claims on the resource's parents. */
interface Claim {
  readonly type: number;
  readonly name: string;
  readonly isExclusive: boolean;
}

interface Lock {
  readonly id: number;
  readonly kind: string;
  readonly owner: string;
  readonly nonce: string | null;
  readonly claims: readonly Claim[];
  readonly submittedMs: number;
  updatedMs: number;
  /** The time of its last heartbeat, on the monotonic clock. */
  heartbeatMs: number;
  isHeld: boolean;
}

export class Locks {
  readonly #env: Pick<Env, 'clock'>;
  readonly #procedures: Pick<Procedures, 'takeId'>;
  /** In the order of their requests. */
  readonly #locks = new Map<number, Lock>();

  constructor(env: Pick<Env, 'clock'>, procedures: Pick<Procedures, 'takeId'>) {
    this.#env = env;
    this.#procedures = procedures;
  }

  /**
   * Requests a lock and returns its id, which is the same for a repeated nonce. Throws
   * RegionTooBusyException beyond the limits.
   */
  request(claims: readonly Claim[], owner: string, nonce: string | null): number {
    this.#settle();
    if (nonce !== null) {
      for (const lock of this.#locks.values()) if (lock.nonce === nonce) return lock.id;
    }
    if (this.#locks.size >= LOCKS_MAX) {
      throw new RemoteException('RegionTooBusyException', `${LOCKS_MAX} locks are asked for`);
    }
    let asked = claims.length;
    for (const lock of this.#locks.values()) asked += lock.claims.length;
    if (asked > CLAIMS_MAX) {
      const message = `locks of more than ${CLAIMS_MAX} things are asked for`;
      throw new RemoteException('RegionTooBusyException', message);
    }
    const { clock } = this.#env;
    const nowMs = clock.nowMs();
    const lock: Lock = {
      id: this.#procedures.takeId(),
      kind: 'LockProcedure',
      owner,
      nonce,
      claims,
      submittedMs: nowMs,
      updatedMs: nowMs,
      heartbeatMs: clock.monotonicMs(),
      isHeld: false,
    };
    this.#locks.set(lock.id, lock);
    this.#settle();
    return lock.id;
  }

  /** Renews or releases the lock. Returns whether it is held now; false for an unknown id. */
  heartbeat(id: number, keepAlive: boolean): boolean {
    const lock = this.#locks.get(id);
    if (lock !== undefined) {
      const { clock } = this.#env;
      if (keepAlive && !this.#isSilent(lock)) lock.heartbeatMs = clock.monotonicMs();
      else this.#locks.delete(id);
      lock.updatedMs = clock.nowMs();
    }
    this.#settle();
    return this.#locks.get(id)?.isHeld ?? false;
  }

  #isSilent(lock: Lock): boolean {
    return this.#env.clock.monotonicMs() - lock.heartbeatMs > LOCK_TIMEOUT_MS;
  }

  /** Drops expired locks, then grants waiting ones in the order of their requests. */
  #settle(): void {
    for (const lock of this.#locks.values()) if (this.#isSilent(lock)) this.#locks.delete(lock.id);
    /** For each resource that an earlier lock claims, whether any of those claims is exclusive. */
    const before = new Map<string, boolean>();
    for (const lock of this.#locks.values()) {
      lock.isHeld ||= lock.claims.every((claim) => isFree(claim, before.get(resourceOf(claim))));
      for (const claim of lock.claims) {
        const resource = resourceOf(claim);
        before.set(resource, claim.isExclusive || before.get(resource) === true);
      }
    }
  }

  /** Returns the locked resources, each with its holder and its waiting locks. */
  resources(): Encodable<'LockedResource'>[] {
    this.#settle();
    const byResource = new Map<string, { claim: Claim; held: Lock[]; waiting: Lock[] }>();
    for (const lock of this.#locks.values()) {
      for (const claim of lock.claims) {
        const key = resourceOf(claim);
        const resource = byResource.getOrInsert(key, { claim, held: [], waiting: [] });
        (lock.isHeld ? resource.held : resource.waiting).push(lock);
        if (lock.isHeld && claim.isExclusive) resource.claim = claim;
      }
    }
    return [...byResource.values()]
      .filter(({ held }) => held.length > 0)
      .map(({ claim: { type, name, isExclusive }, held, waiting }) => ({
        type,
        name,
        lockType: isExclusive ? EXCLUSIVE : SHARED,
        owner: isExclusive ? describeProcedure(held[0]!, RUNNABLE) : null,
        sharedCount: isExclusive ? 0 : held.length,
        waiting: waiting.map((lock) => describeProcedure(lock, WAITING)),
      }));
  }
}

const resourceOf = ({ type, name }: Claim): string => `${type} ${name}`;

/**
 * `others` is true if an earlier claim is exclusive, and undefined if there is no earlier claim.
 */
const isFree = ({ isExclusive }: Claim, others: boolean | undefined): boolean =>
  others === undefined || (!others && !isExclusive);

export function lockService(locks: Locks): RpcService {
  return schemaService('LockService', {
    RequestLock: (request, call) => ({
      procId: locks.request(claimsOf(request), call.peer.user, nonceOf(request)),
    }),
    LockHeartbeat: ({ procId, keepAlive = true }) =>
      locks.heartbeat(Number(procId ?? 0), keepAlive)
        ? { status: LOCKED, timeoutMs: LOCK_TIMEOUT_MS }
        : { status: UNLOCKED },
  });
}

function claimsOf(request: Decoded<'RequestLock'>): Claim[] {
  const { type = EXCLUSIVE, table, namespace: name } = request;
  const isExclusive = type === EXCLUSIVE;
  const regions = request.regions.map(nested).map(decodeRegionInfo);
  const [region] = regions;
  if (region !== undefined) {
    return [
      ...tableClaims(region.table, false),
      ...regions.map((info) => ({
        type: REGION,
        name: encodedRegionName(info),
        isExclusive: true,
      })),
    ];
  }
  if (table !== undefined) return tableClaims(decodeTableName(nested(table)), isExclusive);
  if (name === undefined) {
    throw new IllegalArgumentException('one of table/namespace/region should be specified');
  }
  // The check also bounds the name's length, since the lock keeps it in memory.
  checkNamespaceName(name);
  return [{ type: NAMESPACE, name, isExclusive }];
}

function tableClaims(name: string, isExclusive: boolean): Claim[] {
  const { namespace } = parseTableName(name);
  return [
    { type: NAMESPACE, name: namespace, isExclusive: false },
    { type: TABLE, name, isExclusive },
  ];
}
