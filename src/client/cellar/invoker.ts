/** Calls methods of a Cellar server's embedded API through its extension of the RPC. */
import type { Socket } from 'node:net';
import { resolve } from 'node:path';
import { sharedBytes, toError } from '../../io/index.ts';
import { NO_BYTES } from '../../cell/index.ts';
import {
  EXTENSION_METHOD,
  EXTENSION_SERVICE,
  decodeValues,
  encodeValues,
} from '../../wire/extension/index.ts';
import type { ExtensionTarget } from '../../wire/extension/index.ts';
import type { ProtoReader } from '../../wire/index.ts';
import { copyMessage } from '../cluster/registry.ts';
import { ConnectionException, TimeoutException, reviveError } from '../errors.ts';
import type { Address, Limits } from '../options.ts';
import { Unanswered } from '../rpc/channel.ts';
import type { Operation, Repeatable, Session } from '../rpc/session.ts';
import type { ApiCredentials } from '../txn/index.ts';
import { authorizationOf } from '../txn/api_client.ts';

const INVOKE: Uint8Array = Buffer.from(EXTENSION_METHOD);

/** The results keep views of the response, so it is copied out of the socket's chunk. */
const decode = (reader: ProtoReader): unknown[] =>
  decodeValues(sharedBytes(copyMessage(reader)), reviveError);

/** Calls a method of a store in this process. */
export type LocalCall = (
  target: ExtensionTarget,
  method: string,
  args: readonly unknown[],
) => Promise<unknown>;

/** A folder whose store is held by one of its callers, and by another when that one is gone. */
export interface SharedFolder {
  readonly path: string;
  /** Set while this caller is the holder. */
  readonly local: LocalCall | null;
  /**
   * Waits for a holder and returns a socket to it. Throws ConnectionException if this caller has
   * become the holder, and otherwise the reason why it could not.
   */
  dial(signal: AbortSignal): Promise<Socket>;
  /** Closes the store, if this caller holds it. */
  close(): Promise<void>;
}

export class Invoker {
  readonly session: Session;
  readonly limits: Limits;
  /** Null for a server. */
  readonly folder: SharedFolder | null;
  readonly #address: Address;
  readonly #credentials: ApiCredentials;
  readonly #authorization: string | undefined;

  constructor(
    session: Session,
    address: Address,
    credentials: ApiCredentials,
    limits: Limits,
    folder: SharedFolder | null = null,
  ) {
    this.folder = folder;
    this.session = session;
    this.limits = limits;
    this.#address = address;
    this.#credentials = credentials;
    this.#authorization = authorizationOf(credentials);
  }

  withLimits(limits: Limits): Invoker {
    return new Invoker(this.session, this.#address, this.#credentials, limits, this.folder);
  }

  /** Whether a write needs a nonce: it is repeated if its response is lost. */
  get repeatsWrites(): boolean {
    return this.session.settings.retryWrites && (this.folder?.local ?? null) === null;
  }

  /** Returns a path as the other side must get it: a folder's holder has its own working directory. */
  pathOf(given: string): string {
    return this.folder !== null && typeof given === 'string' && given !== ''
      ? resolve(given)
      : given;
  }

  /** Calls a method that may be repeated if its response is lost. */
  read<T>(target: ExtensionTarget, method: string, ...args: unknown[]): Promise<T> {
    return this.#invoke(target, method, args, true);
  }

  /** Calls a method at most once. Throws OutcomeUnknownException if its response is lost. */
  write<T>(target: ExtensionTarget, method: string, ...args: unknown[]): Promise<T> {
    return this.#invoke(target, method, args, false);
  }

  /** Calls a write again if its response is lost. Its mutations must have nonces. */
  writeWithNonces<T>(target: ExtensionTarget, method: string, ...args: unknown[]): Promise<T> {
    return this.#invoke(target, method, args, 'write');
  }

  /** Releases a scanner, pin, feed or transaction. The server also does so when the socket closes. */
  async release(id: string): Promise<void> {
    const invoker = this.withLimits({ timeoutMs: 1000, signal: undefined });
    await invoker.write(['session'], 'release', id).catch(() => undefined);
  }

  #invoke<T>(
    target: ExtensionTarget,
    method: string,
    args: unknown[],
    isRepeatable: Repeatable,
  ): Promise<T> {
    const local = this.folder?.local ?? null;
    try {
      this.session.checkOpen();
      if (local !== null && this.limits.signal === undefined) {
        return local(target, method, args) as Promise<T>;
      }
      const message = encodeValues([this.#authorization, target, method, args]);
      const what = target[0] === 'table' ? `${method} on table '${target[1]}'` : method;
      const send = (op: Operation): Promise<unknown> => this.#send(op, message, isRepeatable);
      return this.session.run(what, this.limits, send) as Promise<T>;
    } catch (error) {
      return Promise.reject(toError(error));
    }
  }

  async #send(op: Operation, message: Uint8Array, isRepeatable: Repeatable): Promise<unknown> {
    const request = { method: INVOKE, message, cells: NO_BYTES, priority: 0 };
    for (;;) {
      const local = this.folder?.local ?? null;
      if (local !== null) {
        // The caller may have reused its arguments by now.
        const [, ...call] = decodeValues(sharedBytes(Buffer.from(message)), reviveError);
        const answer = local(...(call as Parameters<LocalCall>));
        return op.signal === undefined ? answer : op.within(answer);
      }
      let response: unknown[];
      try {
        // There is no other server to try, so one call may take the whole time.
        response = await op.call(this.#address, EXTENSION_SERVICE, request, decode, Infinity);
      } catch (failure) {
        op.judge(failure, isRepeatable);
        // A folder's `dial` does the waiting. A pause of each call's own would change their order.
        if (this.folder === null || !(failure instanceof Unanswered)) await op.pause();
        else if (!isLostCall(failure.reason)) throw failure.reason;
        continue;
      }
      const [isOk, value] = response;
      if (isOk !== true) throw value;
      return value;
    }
  }

  /** Returns an object with the listed methods, each `'read'` or `'write'`, of a server's object. */
  proxy<T>(target: ExtensionTarget, methods: Readonly<Record<keyof T, 'read' | 'write'>>): T {
    const entries = Object.entries<'read' | 'write'>(methods).map(([method, kind]) => [
      method,
      (...args: unknown[]) => this.#invoke(target, method, args, kind === 'read'),
    ]);
    return Object.fromEntries(entries) as T;
  }
}

const isLostCall = (reason: unknown): boolean =>
  reason instanceof ConnectionException || reason instanceof TimeoutException;
