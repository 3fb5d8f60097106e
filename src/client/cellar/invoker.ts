/** Calls methods of a Cellar server's embedded API through its extension of the RPC. */
import { resolve } from 'node:path';
import { afterMicrotasks, isBucketUrl, nextTick, toError } from '../../io/index.ts';
import type { ExtensionTarget } from '../../protocol/cellar/index.ts';
import { withSignal } from '../options.ts';
import type { Limits } from '../options.ts';
import type { Operation, Session } from '../rpc/session.ts';
import { NOTICE_LIMITS, describeCall, noticeOf } from './link.ts';
import type { Call, HeldStore, HeldWrites, Link, SharedFolder } from './link.ts';
import type { LocalRead, LocalTable } from './local_reads.ts';

export class Invoker {
  readonly session: Session;
  readonly limits: Limits;
  /** Null for a server. */
  readonly folder: SharedFolder | null;
  readonly conditions: Link['conditions'];
  readonly feedWaits: Link['feedWaits'];
  readonly #link: Link;
  readonly #isPart: boolean;

  constructor(link: Link, limits: Limits, isPart: boolean = false) {
    this.session = link.session;
    this.folder = link.folder;
    this.limits = limits;
    this.conditions = link.conditions;
    this.feedWaits = link.feedWaits;
    this.#link = link;
    this.#isPart = isPart;
  }

  withLimits(limits: Limits): Invoker {
    return new Invoker(this.#link, limits, this.#isPart);
  }

  /** Returns the invoker whose calls this signal stops too. */
  withSignal(signal: AbortSignal | undefined): Invoker {
    return signal === undefined ? this : this.withLimits(withSignal(this.limits, signal));
  }

  /** Returns the invoker for the calls of an operation that has begun, which `close` lets finish. */
  withinOperation(): Invoker {
    return new Invoker(this.#link, this.limits, true);
  }

  /** Whether a call now begins in this process before it returns, with its arguments as they are. */
  get isDirect(): boolean {
    const { direct, delayed } = this.#link;
    return direct !== null && delayed.length === 0 && this.limits.signal === undefined;
  }

  /** Returns the store for a write that begins at once, after the local reads before it; else null. */
  heldFor(method: string): HeldStore | null {
    if (!this.isDirect) return null;
    this.#link.localReads?.precede({ method });
    return this.#link.direct;
  }

  /** As `heldFor`, for a read. */
  heldForRead(): HeldStore | null {
    const mayBegin = this.isDirect && this.#link.heldWrites === null && !this.session.isClosing;
    return mayBegin ? this.#link.direct : null;
  }

  /** Whether a write needs a nonce: it is repeated if its response is lost. */
  get repeatsWrites(): boolean {
    return this.session.settings.retryWrites && !this.isDirect;
  }

  /** Returns a path as the other side must get it: a folder's holder has its own working directory. */
  pathOf(given: string): string {
    return this.folder !== null && typeof given === 'string' && given !== '' && !isBucketUrl(given)
      ? resolve(given)
      : given;
  }

  /** Calls a method that may be repeated if its response is lost. */
  read<T>(target: ExtensionTarget, method: string, ...args: unknown[]): Promise<T> {
    return this.invoke({ target, method, args, isRepeatable: true });
  }

  /**
   * Returns the result of `read` if this process can answer it, and otherwise that of `ask`. `rows`
   * is null for a range of the table.
   */
  readLocally<T>(
    table: string,
    rows: readonly Uint8Array[] | null,
    read: LocalRead<T>,
    ask: (invoker: Invoker) => Promise<T>,
  ): Promise<T> {
    const { localReads, folder, delayed } = this.#link;
    if (localReads === null || folder!.local !== null || delayed.length > 0) return ask(this);
    const askAs = (isPart: boolean): Promise<T> => ask(isPart ? this.withinOperation() : this);
    return localReads.run(table, rows, read, askAs);
  }

  /** As `LocalReads#peek`. */
  peekLocally<T>(table: string, read: (local: LocalTable) => T | null): T | null {
    const { localReads, folder, delayed } = this.#link;
    if (localReads === null || folder!.local !== null || delayed.length > 0) return null;
    return localReads.peek(table, read);
  }

  /** Calls a method at most once. Throws OutcomeUnknownException if its response is lost. */
  write<T>(target: ExtensionTarget, method: string, ...args: unknown[]): Promise<T> {
    return this.invoke({ target, method, args, isRepeatable: false });
  }

  /** Releases a scanner, pin, feed or transaction. The server also does so when the socket closes. */
  async release(id: string): Promise<void> {
    await this.withLimits(NOTICE_LIMITS)
      .invoke(noticeOf('release', id))
      .catch(() => undefined);
  }

  get adminCalls(): number {
    return this.#link.adminCalls;
  }

  /** Calls `send` when the microtasks have run or, if that is sooner, before the connection's next call. */
  beforeNextCall(send: () => void): void {
    this.#link.delayed.push(send);
    // Outside a microtask, `afterMicrotasks` would resolve before any has run.
    void Promise.resolve()
      .then(afterMicrotasks)
      .then(() => this.#sendDelayed());
  }

  #sendDelayed(): void {
    const { delayed } = this.#link;
    if (delayed.length > 0) for (const send of delayed.splice(0)) send();
  }

  /** Makes the calls that must go before a write, other than the held writes, which it may join. */
  precedeWrite(call: Pick<Call, 'method' | 'written'>): void {
    this.#link.localReads?.precede(call);
    this.#sendDelayed();
  }

  /** As `LocalReads#note`, for a write that is sent in a group. */
  noteWrite(call: Pick<Call, 'method' | 'written'>): (() => void) | undefined {
    return this.#link.localReads?.note(call);
  }

  get heldWrites(): HeldWrites | null {
    return this.#link.heldWrites;
  }

  /** Sends the writes at the end of this tick or, if that is sooner, before the connection's next call. */
  holdWrites(writes: HeldWrites): void {
    this.#link.heldWrites = writes;
    this.#sendWritesAtTick();
  }

  #sendWritesAtTick(): void {
    const link = this.#link;
    if (link.isTickDue) return;
    link.isTickDue = true;
    nextTick(() => {
      link.isTickDue = false;
      this.sendWrites();
    });
  }

  /** Sends the held writes, if there are any. */
  sendWrites(): void {
    const { heldWrites } = this.#link;
    this.#link.heldWrites = null;
    heldWrites?.send();
  }

  /** Makes a call after those made before it. The caller may reuse the arguments at once. */
  invoke<T>(call: Call): Promise<T> {
    this.sendWrites();
    this.#link.localReads?.precede(call);
    this.#sendDelayed();
    return this.invokeNow(call);
  }

  /** As `invoke`, for a call whose earlier ones have all been made. */
  invokeNow<T>(call: Call): Promise<T> {
    const { target, method, args } = call;
    try {
      if (!this.#isPart) this.session.checkOpen();
      if (this.isDirect && call.after === undefined)
        return this.#link.direct!.call(target, method, args, call.onPart) as Promise<T>;
      // Writes later in this tick must be sent before the socket's flush, or they would need a second.
      this.#sendWritesAtTick();
      const what = describeCall(target, method);
      const send = (op: Operation): Promise<unknown> => this.#link.send(op, call);
      return this.session.run(what, this.limits, send, this.#isPart) as Promise<T>;
    } catch (error) {
      return Promise.reject(toError(error));
    }
  }

  /** Returns an object with the listed methods, each `'read'` or `'write'`, of a server's object. */
  proxy<T>(target: ExtensionTarget, methods: Readonly<Record<keyof T, 'read' | 'write'>>): T {
    const entries = Object.entries<'read' | 'write'>(methods).map(([method, kind]) => [
      method,
      (...args: unknown[]) => this.invoke({ target, method, args, isRepeatable: kind === 'read' }),
    ]);
    return Object.fromEntries(entries) as T;
  }
}
