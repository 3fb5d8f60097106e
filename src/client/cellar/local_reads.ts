/**
 * Lets the caller of a shared folder answer reads in its own process, without changing the order of
 * its calls. The holder begins a connection's calls in their order, so two rules suffice:
 *
 * 1. A read goes to the holder if it could see an earlier write that has no response yet, or if a
 *    transaction is beginning, whose snapshot must not be later than the read.
 * 2. A local read that has not ended may still fail, and go to the holder. So it goes there at once
 *    when a later call could change its result, ahead of that call.
 */
import { mapKeyOf } from '../../base/cell/index.ts';
import type { HolderPort, Peeked, ScanRequest, TransactRequest } from '../../base/calls/index.ts';
import type { ReadSpec, Result, SteadyReads, TransactResult } from '../../base/model/index.ts';
import { paced } from '../../io/index.ts';
import type { Limits } from '../options.ts';
import type { Session } from '../rpc/session.ts';

/** A table at one read point. Its methods must be called at once, and may fail for any reason. */
export interface LocalTable {
  get(row: Uint8Array, spec: ReadSpec): Result | null | Promise<Result | null>;
  getMany(rows: readonly Uint8Array[], spec: ReadSpec): Promise<(Result | null)[]>;
  /** Returns all results of a short scan. */
  scan(request: ScanRequest): Promise<Result[]>;
  /** As `PageSource#peekAll`. */
  peek(request: ScanRequest, limit: number): Peeked | null;
  /** Runs a short read through an index. */
  withSteadyReads<T>(read: (reads: SteadyReads) => T | Promise<T>): T | Promise<T>;
}

export type LocalRead<T> = (table: LocalTable) => T | Promise<T>;

export const NOT_LOCAL: unique symbol = Symbol('not local');

/** The folder's files, as this process reads them. */
export interface LocalSource {
  /** Asks the holder for its offer. The connection sets it. */
  askForOffer: (request: object) => Promise<unknown>;
  /** Returns the result of `read`, which may reject, or else `NOT_LOCAL`. Never throws. */
  read<T>(table: string, read: LocalRead<T>, isOfRow: boolean): T | Promise<T> | typeof NOT_LOCAL;
}

/** With `lost`, the number of attempts that it has used, the holder must run the work. */
export type LocalEnd<T> = TransactResult<T> | { readonly lost: number };

export interface LocalTransactor {
  /** The number of transactions that have returned without a run in the holder. */
  readonly count: number;
  /** The other calls of the connection, which sets this. */
  calls: Pick<LocalReads, 'begun' | 'hasUnanswered'>;
  /** Returns null, without a run, if it has no secondary now. Rejects as `Connection#transact` does. */
  run<T>(
    port: HolderPort,
    request: TransactRequest,
    nonce: Uint8Array,
    work: (tx: never) => Promise<T>,
  ): Promise<LocalEnd<T>> | null;
}

/** The writes of one call. An element without mutations is a get of a batch. */
export interface Written {
  readonly table: string;
  readonly list: readonly {
    readonly kind?: string;
    readonly mutations?: readonly { readonly row: Uint8Array }[];
  }[];
}

interface NotedCall {
  readonly method: string;
  readonly written?: Written;
}

interface Note {
  /** Undefined for the begin of a transaction. */
  readonly written: Written | undefined;
  /** Null until it is counted. */
  keys: readonly string[] | null;
}

/** A call with more rows counts as a write of its whole table, which is cheaper to note. */
const NOTED_ROWS_MAX = 16;
/** The calls that change no result of a read. */
const READS: ReadonlySet<string> = new Set([
  ...['get', 'getMany', 'exists', 'count', 'scanOpen', 'scanNext', 'pin', 'release'],
  ...['feedNext', 'feedWait', 'secondaryOffer'],
]);
const BEGIN_KEY = '\0';
const NO_LIMITS: Limits = { timeoutMs: Infinity, signal: undefined };

/** Omits the namespace, which a name may or may not spell out. */
const tableKeyOf = (name: string): string => String(name).slice(String(name).indexOf(':') + 1);

export class LocalReads {
  /** The number of reads that were answered locally. */
  count = 0;
  /** The number of reads and calls that have begun, other than the commits of local transactions. */
  begun = 0;
  readonly #source: LocalSource;
  readonly #session: Session;
  /**
   * Counts the unanswered calls: under `table` those that write to a table, under `table \0 row`
   * those that write a row, and under `table \0` those that may write any.
   */
  readonly #unanswered = new Map<string, number>();
  /** The unanswered calls that `#unanswered` does not count yet. Most end before any read asks. */
  readonly #uncounted = new Set<Note>();
  /** For each local read that has not ended, the function that sends it to the holder, and its table. */
  readonly #running = new Map<() => void, string>();

  constructor(source: LocalSource, session: Session) {
    this.#source = source;
    this.#session = session;
  }

  /**
   * Returns the result of `read` or, failing that, of `ask`. `rows` is null for a range. `ask` is
   * given whether it is part of a running operation, for which `close` waits.
   */
  run<T>(
    table: string,
    rows: readonly Uint8Array[] | null,
    read: LocalRead<T>,
    ask: (isPart: boolean) => Promise<T>,
  ): Promise<T> {
    const session = this.#session;
    this.begun++;
    if (session.isClosing || this.#followsCall(table, rows)) return ask(false);
    const result = this.#source.read(table, read, rows?.length === 1);
    if (result === NOT_LOCAL) return ask(false);
    if (result instanceof Promise)
      return session.run('read', NO_LIMITS, () => this.#finish(table, result, ask));
    this.count++;
    return paced(session.env.timers, Promise.resolve(result));
  }

  /** Returns the result of a read of a range, if this process has it at once; else null. */
  peek<T>(table: string, read: (local: LocalTable) => T | null): T | null {
    this.begun++;
    if (this.#session.isClosing || this.#followsCall(table, null)) return null;
    const result = this.#source.read(table, read, false);
    if (result instanceof Promise) result.catch(() => undefined);
    if (result === NOT_LOCAL || result === null || result instanceof Promise) return null;
    this.count++;
    return result;
  }

  /** Whether a write has no response yet, so that a local snapshot may miss it. */
  get hasUnanswered(): boolean {
    return this.#unanswered.size + this.#uncounted.size > 0;
  }

  #followsCall(table: string, rows: readonly Uint8Array[] | null): boolean {
    const unanswered = this.#unanswered;
    if (this.#uncounted.size > 0) this.#countAll();
    if (unanswered.size === 0) return false;
    if (unanswered.has(BEGIN_KEY)) return true;
    const key = tableKeyOf(table);
    if (!unanswered.has(key)) return false;
    if (rows === null || unanswered.has(`${key}\0`)) return true;
    return rows.some((row) => unanswered.has(`${key}\0${mapKeyOf(row)}`));
  }

  #finish<T>(table: string, local: Promise<T>, ask: (isPart: boolean) => Promise<T>): Promise<T> {
    return new Promise((resolve) => {
      const askHolder = (): void => {
        if (this.#running.delete(askHolder)) resolve((async () => ask(true))());
      };
      this.#running.set(askHolder, table);
      local.then((value) => {
        if (!this.#running.delete(askHolder)) return;
        this.count++;
        resolve(value);
      }, askHolder);
    });
  }

  /** Sends the running reads whose results this call could change. Call it before the call is made. */
  precede({ method, written }: NotedCall): void {
    if (method !== 'transactGroup' && method !== 'transactOutcome') this.begun++;
    if (this.#running.size === 0 || READS.has(method)) return;
    for (const [askHolder, table] of this.#running)
      if (written === undefined || tableKeyOf(written.table) === tableKeyOf(table)) askHolder();
  }

  /** Notes a call that is being sent. Returns the function to call at its end, if there is one. */
  note({ method, written }: NotedCall): (() => void) | undefined {
    if (written === undefined && method !== 'transactBegin') return undefined;
    const note: Note = { written, keys: null };
    this.#uncounted.add(note);
    return () =>
      note.keys === null ? void this.#uncounted.delete(note) : this.#add(note.keys, -1);
  }

  #countAll(): void {
    for (const note of this.#uncounted) {
      note.keys = note.written === undefined ? [BEGIN_KEY] : keysOf(note.written);
      this.#add(note.keys, 1);
    }
    this.#uncounted.clear();
  }

  #add(keys: readonly string[], step: number): void {
    for (const key of keys) {
      const count = (this.#unanswered.get(key) ?? 0) + step;
      if (count === 0) this.#unanswered.delete(key);
      else this.#unanswered.set(key, count);
    }
  }
}

function keysOf({ table, list }: Written): string[] {
  const key = tableKeyOf(table);
  const keys = [key];
  for (const { mutations = [] } of list) {
    if (keys.length + mutations.length > NOTED_ROWS_MAX) return [key, `${key}\0`];
    for (const { row } of mutations) keys.push(`${key}\0${mapKeyOf(row)}`);
  }
  return keys;
}

/** Returns whether a read is of the present and has no filter. Only such a read can be local. */
export const isPlainRead = ({ asOf, filter, readUncommitted }: ReadSpec): boolean =>
  asOf === null && filter === null && !readUncommitted;
