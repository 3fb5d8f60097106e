/** Calls methods of a Cellar server's embedded API through its extension of the RPC. */
import { sharedBytes } from '../../io/index.ts';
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
import { reviveError } from '../errors.ts';
import type { Address, Limits } from '../options.ts';
import type { Repeatable, Session } from '../rpc/session.ts';
import type { ApiCredentials } from '../txn/index.ts';
import { authorizationOf } from '../txn/api_client.ts';

const INVOKE: Uint8Array = Buffer.from(EXTENSION_METHOD);

/** The results keep views of the response, so it is copied out of the socket's chunk. */
const decode = (reader: ProtoReader): unknown[] =>
  decodeValues(sharedBytes(copyMessage(reader)), reviveError);

export class Invoker {
  readonly session: Session;
  readonly limits: Limits;
  readonly #address: Address;
  readonly #credentials: ApiCredentials;
  readonly #authorization: string | undefined;

  constructor(session: Session, address: Address, credentials: ApiCredentials, limits: Limits) {
    this.session = session;
    this.limits = limits;
    this.#address = address;
    this.#credentials = credentials;
    this.#authorization = authorizationOf(credentials);
  }

  withLimits(limits: Limits): Invoker {
    return new Invoker(this.session, this.#address, this.#credentials, limits);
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

  async #invoke<T>(
    target: ExtensionTarget,
    method: string,
    args: unknown[],
    isRepeatable: Repeatable,
  ): Promise<T> {
    const message = encodeValues([this.#authorization, target, method, args]);
    const request = { method: INVOKE, message, cells: NO_BYTES, priority: 0 };
    const what = target[0] === 'table' ? `${method} on table '${target[1]}'` : method;
    return this.session.run(what, this.limits, async (op) => {
      for (; ; await op.pause()) {
        let response: unknown[];
        try {
          // There is no other server to try, so one call may take the whole time.
          response = await op.call(this.#address, EXTENSION_SERVICE, request, decode, Infinity);
        } catch (failure) {
          op.judge(failure, isRepeatable);
          continue;
        }
        const [isOk, value] = response;
        if (isOk !== true) throw value;
        return value as T;
      }
    });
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
