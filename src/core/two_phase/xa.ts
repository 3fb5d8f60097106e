/**
 * XA's verbs on top of the transaction manager. XA's ACTIVE and IDLE are both OPEN; an IDLE branch
 * accepts no more loads. A prepared branch that was decided through any other interface, or by its
 * timeout, is heuristically completed: `recover` lists it until `forget`.
 */
import { CorruptionException, IoException, StoreException, isError } from '../../io/index.ts';
import {
  LogFailedException,
  StoreClosedException,
  TransactionException,
  XaException,
} from '../../base/model/index.ts';
import type {
  LoadOperation,
  LoadOptions,
  LoadResult,
  TransactionAnswer,
  TransactionStatus,
  XaBranch,
  XaCode,
  XaResource,
  XaStartOptions,
  Xid,
} from '../../base/model/index.ts';
import type { TransactionManager } from './manager.ts';
import { XID_LABEL_PREFIX, XID_NAMESPACE, labelOfXid, xidOfLabel } from './xid.ts';

/** Prepared transactions listed at a time. */
const PAGE = 10_000;

/** The XA resource manager of one server. */
export class XaVerbs implements XaResource {
  readonly #manager: TransactionManager;

  constructor(manager: TransactionManager) {
    this.#manager = manager;
  }

  start(xid: Xid, options: XaStartOptions = {}): Promise<TransactionAnswer> {
    return asXa(() => {
      if ('namespace' in options) {
        throw new XaException(
          'XAER_INVAL',
          'an xid is unique in the whole store, so it takes no namespace',
        );
      }
      return this.#manager.begin({ ...options, label: labelOfXid(xid) });
    });
  }

  async end(xid: Xid, options: { readonly resume?: boolean } = {}): Promise<void> {
    await asXa(() => this.#manager.end({ label: labelOfXid(xid) }, options.resume !== true));
  }

  load(
    xid: Xid,
    seq: number,
    operations: readonly LoadOperation[],
    options: LoadOptions = {},
  ): Promise<LoadResult> {
    return asXa(() => this.#manager.load({ label: labelOfXid(xid) }, seq, operations, options));
  }

  prepare(xid: Xid): Promise<'XA_OK' | 'XA_RDONLY'> {
    return asXa(async () => {
      const label = labelOfXid(xid);
      await this.#mustBeIdle(label);
      const { empty } = await this.#orRollBack(label, this.#manager.prepare({ label }));
      return empty ? 'XA_RDONLY' : 'XA_OK';
    });
  }

  commit(xid: Xid, options: { readonly onePhase?: boolean } = {}): Promise<TransactionAnswer> {
    return asXa(async () => {
      const label = labelOfXid(xid);
      const { onePhase = false } = options;
      if (onePhase === true) await this.#mustBeIdle(label);
      return this.#orRollBack(label, this.#manager.commit({ label }, { onePhase }, 'xa'));
    }, 'decision');
  }

  /** Rolls back a branch whose records an index refuses, because a coordinator cannot mend them. */
  async #orRollBack<T>(label: string, sealing: Promise<T>): Promise<T> {
    try {
      return await sealing;
    } catch (error) {
      if (!(error instanceof TransactionException) || error.code !== 'BAD_REQUEST') throw error;
      await this.#manager.rollback({ label }, {}, 'xa');
      const message = `${label} is rolled back: ${error.message}`;
      throw new XaException('XA_RBROLLBACK', message, { cause: error });
    }
  }

  async #mustBeIdle(label: string): Promise<void> {
    if (!this.#manager.isActive({ label })) return;
    throw new XaException('XAER_PROTO', `${label} is ACTIVE: end it first`);
  }

  async rollback(xid: Xid): Promise<void> {
    await this.rollbackStatus(xid);
  }

  /** Rolls back as `rollback` does, and returns the branch's final status. */
  rollbackStatus(xid: Xid): Promise<TransactionStatus> {
    return asXa(async () => {
      const label = labelOfXid(xid);
      const { status } = await this.#manager.rollback({ label }, {}, 'xa');
      if (status === null) throw new XaException('XAER_NOTA', `there is no transaction ${label}`);
      return status;
    }, 'decision');
  }

  async forget(xid: Xid): Promise<void> {
    await asXa(() => this.#manager.forget({ label: labelOfXid(xid) }));
  }

  recover(
    options: { readonly prefix?: string; readonly limit?: number; readonly after?: bigint } = {},
  ): Promise<readonly XaBranch[]> {
    const { prefix = '', limit = Infinity, after = 0n } = options;
    return asXa(async () => {
      // In this order, a branch that is decided concurrently is in one list at least.
      const statuses = [...(await this.#prepared(after)), ...(await this.#manager.heuristic())];
      const found = new Map<bigint, XaBranch>();
      for (const { label, txnId, heuristic } of statuses) {
        const xid = xidOfLabel(label);
        if (txnId <= after || xid?.gtrid.startsWith(prefix.toLowerCase()) !== true) continue;
        found.set(txnId, { xid, txnId, ...(heuristic === true ? { heuristic } : {}) });
      }
      return [...found.values()].sort((a, b) => (a.txnId < b.txnId ? -1 : 1)).slice(0, limit);
    });
  }

  async #prepared(after: bigint): Promise<TransactionStatus[]> {
    const page = await this.#manager.list({
      namespace: XID_NAMESPACE,
      state: 'PREPARED',
      prefix: XID_LABEL_PREFIX,
      limit: PAGE,
      after,
    });
    return page.length < PAGE ? page : [...page, ...(await this.#prepared(page.at(-1)!.txnId))];
  }
}

/** Only a decision (commit or rollback) may report a heuristic outcome. */
type VerbKind = 'decision' | 'other';

async function asXa<T>(verb: () => Promise<T>, kind: VerbKind = 'other'): Promise<T> {
  try {
    return await verb();
  } catch (error) {
    throw xaExceptionOf(error, kind);
  }
}

const TIMEOUTS: ReadonlySet<string> = new Set(['TIMEOUT', 'IDLE_TIMEOUT']);

/** Returns the error as an XaException with XA's code for it. */
export function xaExceptionOf(error: unknown, kind: VerbKind = 'other'): XaException {
  if (error instanceof XaException) return error;
  const message = isError(error) ? error.message : String(error);
  return new XaException(codeOf(error, kind), message, { cause: error });
}

function codeOf(error: unknown, kind: VerbKind): XaCode {
  if (!(error instanceof TransactionException)) {
    if (!(error instanceof StoreException)) return 'XAER_RMERR';
    // A coordinator repeats its decision after XAER_RMFAIL, and so finds the reopened store.
    const isDown = error instanceof StoreClosedException || error instanceof LogFailedException;
    if (error.retryable || isDown) return 'XAER_RMFAIL';
    const isOfDisk = error instanceof IoException || error instanceof CorruptionException;
    return isOfDisk ? 'XAER_RMERR' : 'XAER_INVAL';
  }
  const { status } = error.facts;
  const isHeuristic = kind === 'decision' && status?.heuristic === true;
  switch (error.code) {
    case 'LABEL_ALREADY_EXISTS':
      return 'XAER_DUPID';
    case 'TXN_NOT_FOUND':
      return 'XAER_NOTA';
    case 'NOT_PREPARED':
    case 'TXN_SEALED':
    case 'SEQ_CONFLICT':
      return 'XAER_PROTO';
    case 'TXN_COMMITTED':
      return isHeuristic ? 'XA_HEURCOM' : 'XAER_PROTO';
    case 'TXN_ABORTED':
      if (isHeuristic) return 'XA_HEURRB';
      // XA_RB* is reserved for branches that were never prepared.
      if ((status?.preparedMs ?? null) !== null) return 'XAER_PROTO';
      return TIMEOUTS.has(status?.reason ?? '') ? 'XA_RBTIMEOUT' : 'XA_RBROLLBACK';
    case 'TXN_CONFLICT':
    case 'FENCED':
      return 'XA_RBROLLBACK';
    case 'TXN_DATA_CORRUPT':
      return 'XAER_RMERR';
    default:
      return error.retryable ? 'XAER_RMFAIL' : 'XAER_INVAL';
  }
}
