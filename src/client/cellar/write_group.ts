/**
 * Sends the consecutive writes of one tick in one call, whatever their tables and methods. Each keeps
 * its own commit, nonce and outcome, and ends as soon as the server has responded to it. Any other call
 * of the connection sends the group first, so the order of calls is kept.
 */
import type { WriteRequest } from '../../base/calls/index.ts';
import type { HiddenListener } from '../../base/mutation/index.ts';
import { currentScope, isError, withCallers } from '../../io/index.ts';
import type { WorkScope } from '../../io/index.ts';
import type { CheckAndMutateResult } from '../../base/model/index.ts';
import { GROUP_WRITES_MAX } from '../../protocol/cellar/index.ts';
import type { SentOutcome, WritesResponse } from '../../protocol/cellar/index.ts';
import { errorFor, outcomeUnknown } from '../rpc/session.ts';
import type { Invoker } from './invoker.ts';
import { describeCall } from './link.ts';
import type { IsAnyCommitted } from './open_conditions.ts';
import { SentWrite, packInto, packedSizeOf } from './sent_write.ts';

/**
 * A server counts a call's bytes until its last write has ended, so one write that waits must not
 * hold many. A larger write goes alone, and so fails alone if it is too large for the server.
 */
const GROUP_BYTES_MAX = 32 * 1024;

type Success = Exclude<SentOutcome, Error>;

/**
 * Sends a write after the connection's earlier calls, and once `after` has resolved. Resolves as
 * `TableBackend#write` does. Throws as `toFilterSpec` does.
 */
export function sendWrite<T>(
  invoker: Invoker,
  table: string,
  request: WriteRequest,
  pick: (outcome: CheckAndMutateResult) => T,
  after?: Promise<void>,
): Promise<T> {
  const { method } = request;
  const noted = { method, written: { table, list: [request] } };
  invoker.precedeWrite(noted);
  const write = new SentWrite(invoker, table, request);
  // A signal that is aborted later in this tick finds the write sent, as it does any other call.
  const goesNow = invoker.isDirect || invoker.limits.signal !== undefined || after !== undefined;
  const isAlone = goesNow || typeof table !== 'string' || mayFailCall(request);
  const size = isAlone ? 0 : packedSizeOf(request) + table.length;
  let group = invoker.heldWrites as WriteGroup | null;
  if (isAlone || group?.takes(invoker, size) !== true) {
    invoker.sendWrites();
    group = new WriteGroup(invoker, table, method, after);
    if (!isAlone) invoker.holdWrites(group);
  }
  const outcome = group.add(write, size, invoker.noteWrite(noted));
  if (isAlone) group.send();
  return outcome.then((sent) => pick(toResult(sent)), rethrow);
}

/** A listener may throw, and a filter, like a name that is no string, may be refused while the call is encoded. */
const mayFailCall = ({ mutations, conditions }: WriteRequest): boolean =>
  mutations.some(({ onHidden }) => onHidden !== undefined) ||
  conditions.some(({ givenFilter }) => givenFilter !== null);

function toResult(sent: Success): CheckAndMutateResult {
  if (typeof sent === 'bigint') return { processed: true, tso: sent, result: null };
  return { processed: sent[2] ?? true, tso: sent[0], result: sent[1] };
}

function rethrow(error: unknown): never {
  throw withCallers(error);
}

interface Member {
  readonly write: SentWrite;
  readonly resolve: (outcome: Success) => void;
  readonly reject: (error: unknown) => void;
  /** Lets local reads of its rows go on. */
  readonly onEnd: (() => void) | undefined;
}

class WriteGroup {
  readonly #invoker: Invoker;
  /** Those of the first write, after which the call is named. */
  readonly #target: readonly ['writes', string];
  readonly #method: string;
  readonly #after: Promise<void> | undefined;
  readonly #scope: WorkScope = currentScope();
  readonly #repeats: boolean;
  readonly #args: unknown[] = [];
  /** By their index in the call as it was last sent; null once one has ended. */
  #members: (Member | null)[] = [];
  #listeners: readonly HiddenListener[] = [];
  #size = 0;
  /** An earlier attempt may have been applied. */
  #isInDoubt = false;

  constructor(invoker: Invoker, table: string, method: string, after: Promise<void> | undefined) {
    this.#invoker = invoker;
    this.#target = ['writes', table];
    this.#method = method;
    this.#after = after;
    this.#repeats = invoker.repeatsWrites;
  }

  takes(invoker: Invoker, size: number): boolean {
    const fits = this.#members.length < GROUP_WRITES_MAX && this.#size + size <= GROUP_BYTES_MAX;
    return invoker === this.#invoker && fits && currentScope() === this.#scope;
  }

  add(write: SentWrite, size: number, onEnd: Member['onEnd']): Promise<Success> {
    this.#size += size;
    return new Promise((resolve, reject) => this.#members.push({ write, resolve, reject, onEnd }));
  }

  /** Must be called once, and before any later call of the connection is made. */
  send(): void {
    this.#pack();
    this.#invoker
      .invokeNow<WritesResponse>({
        target: this.#target,
        method: this.#method,
        args: this.#args,
        isRepeatable: this.#repeats && 'write',
        scope: this.#scope,
        after: this.#after,
        revise: (isAnyCommitted) => this.#revise(isAnyCommitted),
        onPart: (part) => this.#settle(part as WritesResponse),
      })
      .then((last) => this.#settle(last))
      .catch((error: unknown) => this.#failRest(error));
  }

  #pack(): void {
    const writes = this.#members.map((member) => member!.write);
    this.#listeners = packInto(this.#args, this.#target[1], writes, this.#invoker.session);
  }

  /** A write that has ended without a commit has left no nonce, so it must not be sent again. */
  async #revise(isAnyCommitted: IsAnyCommitted): Promise<void> {
    this.#isInDoubt = true;
    for (const [index, member] of this.#members.entries()) {
      if (member === null || (await member.write.revise(isAnyCommitted))) continue;
      const { write, reject } = this.#end(index);
      void write.explainRefusal(this.#invoker).then(reject);
    }
    this.#members = this.#members.filter((member) => member !== null);
    this.#pack();
  }

  #settle(response: WritesResponse): void {
    for (const [index, put] of response[0]) this.#listeners[index]!(put);
    for (let i = 1; i < response.length; i += 2) {
      const { write, resolve, reject } = this.#end(response[i] as number);
      const outcome = response[i + 1] as SentOutcome;
      if (typeof outcome === 'bigint' || !isError(outcome)) resolve(outcome);
      else reject(this.#isInDoubt ? outcomeUnknown(describeWrite(write), outcome) : outcome);
    }
  }

  /** Each write gets an error of its own, which names it, and whose stack leads to its caller. */
  #failRest(error: unknown): void {
    const isOfOne = this.#members.length === 1 && !this.#isInDoubt;
    const errorOf = ({ write }: Member): unknown =>
      isOfOne ? error : errorFor(describeWrite(write), error);
    for (const [index, member] of this.#members.entries())
      if (member !== null) this.#end(index).reject(errorOf(member));
  }

  #end(index: number): Member {
    const member = this.#members[index]!;
    this.#members[index] = null;
    member.write.close(this.#invoker);
    member.onEnd?.();
    return member;
  }
}

const describeWrite = ({ table, request }: SentWrite): string =>
  describeCall(['writes', table], (request as WriteRequest).method);
