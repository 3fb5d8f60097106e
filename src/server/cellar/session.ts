/**
 * The state of one client socket. The `*_calls.ts` files serve its scanners, pins, feeds, tasks and
 * transactions, which all end with the socket.
 */
import { LeaseTable } from '../memory/index.ts';
import { OWN_PEER, onAbort } from '../../io/index.ts';
import type { Peer, Timers } from '../../io/index.ts';
import { Caller } from '../../core/engine/index.ts';
import type { RegionService } from '../../core/engine/index.ts';
import type { Durability, OperationOutcome } from '../../base/model/index.ts';
import { toDurability } from '../../base/mutation/index.ts';
import type { SentRecordCommit, TableShapes } from '../../protocol/cellar/index.ts';
import type { Caller as User } from '../access/auth.ts';
import type { ParkedWrites } from '../rpc/parked_calls.ts';
import { BatchMemory } from './batch_memory.ts';
import { CallLists } from './call_list.ts';
import type { CallMemory } from './call_memory.ts';
import { CallOrder } from './call_order.ts';
import { FeedCalls } from './feed_calls.ts';
import { GroupCalls } from './group_calls.ts';
import { PinCalls } from './pin_calls.ts';
import { commitRecords } from './record_commits.ts';
import { RunningReads } from './running_reads.ts';
import { ScanCalls } from './scan_calls.ts';
import { SessionResources } from './session_resources.ts';
import type { KeptResource, SessionDependencies } from './session_resources.ts';
import { TaskCalls } from './task_calls.ts';
import { TransactCalls } from './transact_calls.ts';

interface Resources {
  readonly leases: LeaseTable<KeptResource>;
  readonly batches: BatchMemory;
  readonly lists: CallLists;
}

/** Returns the budgets that the sessions of one listener share. */
export function createResources({ env, memory, limits }: SessionDependencies): Resources {
  const { scannersMax: countMax, scanMessageBytesMax: bytesMax } = limits;
  return {
    leases: new LeaseTable(env, memory, { countMax, bytesMax }),
    batches: new BatchMemory(memory, env.timers),
    lists: new CallLists(memory, env.timers),
  };
}

export class ClientSession {
  /** Counts the rows of the call that is being dispatched; null if it cannot return many. */
  memory: CallMemory | null = null;
  caller: Caller;
  /** Empty until the client's `hello`. */
  client: Partial<Peer> = {};
  /** The credentials that were last accepted. */
  login: { readonly header: string | undefined; readonly caller: User } | null = null;
  readonly reads: RunningReads;
  readonly order: CallOrder = new CallOrder();
  /** The memory of each call whose response is not yet sent. */
  readonly claims: Set<CallMemory> = new Set();
  readonly timers: Timers;
  readonly batches: BatchMemory;
  readonly parked: ParkedWrites;
  readonly resources: SessionResources;
  readonly scans: ScanCalls;
  readonly pins: PinCalls;
  readonly feeds: FeedCalls;
  readonly tasks: TaskCalls;
  readonly transacts: TransactCalls;
  readonly #deps: SessionDependencies;
  readonly #ended: AbortSignal;
  readonly #isDirect: boolean;
  /** Set once the client has asked for an offer. */
  #head: RegionService['head'] | null = null;
  #groups: GroupCalls | null = null;

  /** With `isDirect`, the client is in this process, and its calls are never begun in parts. */
  constructor(
    deps: SessionDependencies,
    ended: AbortSignal,
    all: Resources,
    isDirect: boolean = false,
  ) {
    this.#isDirect = isDirect;
    this.caller = new Caller(deps.connection, 0);
    this.timers = deps.env.timers;
    this.reads = new RunningReads(deps.env, ended);
    this.batches = all.batches;
    this.parked = deps.connection.service.mutations.parked;
    this.#deps = deps;
    this.#ended = ended;
    const resources = (this.resources = new SessionResources(deps, ended, all.leases));
    this.scans = new ScanCalls(deps, resources, this, isDirect);
    this.pins = new PinCalls(deps, resources, ended);
    this.feeds = new FeedCalls(deps, resources, ended);
    this.tasks = new TaskCalls(deps, resources, this);
    this.transacts = new TransactCalls(deps, resources, this, all.lists, isDirect);
    // A socket gets a new session whenever a kit's reset replaces the store.
    onAbort(ended, () => {
      this.#head?.leave(this);
      this.#groups?.close();
      for (const claim of this.claims) claim.release();
      resources.releaseAll();
    });
  }

  /**
   * Notes the client's protocol, and the durability of its writes for which no mutation or table
   * names one. Returns this server's protocol.
   */
  hello(client: Peer, durability: Durability): Peer {
    this.client = { ...client };
    if (this.client.protocol === OWN_PEER.protocol)
      this.caller = new Caller(this.#deps.connection, toDurability(durability));
    return OWN_PEER;
  }

  /** Stops the read of this call, and releases what it has opened: the client never got that id. */
  cancel(number: unknown): void {
    if (typeof number !== 'number') return;
    this.reads.cancel(number);
    this.resources.releaseOpenedBy(number);
  }

  release(id: string): Promise<void> {
    return this.resources.release(id);
  }

  /** Returns the state from which a caller of a shared folder can read for itself, or null. */
  secondaryOffer(request: unknown): unknown {
    if (this.#deps.isLocal !== true || this.#isDirect || this.#ended.aborted) return null;
    return (this.#head = this.#deps.connection.service.head).offer(this, request);
  }

  get groups(): GroupCalls {
    return (this.#groups ??= new GroupCalls(this.caller.groups(this), this.batches));
  }

  /** As `GroupCalls#lossOf`. Returns undefined if the client has sent no group. */
  lossOf(nonce: Uint8Array): ReturnType<GroupCalls['lossOf']> | undefined {
    return this.#groups?.lossOf(nonce);
  }

  tableShapes(): TableShapes {
    return this.caller.tableShapes();
  }

  commitRecords(table: string, list: SentRecordCommit[]): Promise<OperationOutcome[]> {
    return commitRecords(this.#deps.connection, this.caller.table(table), list);
  }
}
