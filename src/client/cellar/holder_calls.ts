/** The calls of the transactions that run on a secondary (`multiprocess/local_transactions.ts`). */
import { mapKeyOf } from '../../base/cell/index.ts';
import type { GroupSnapshot, HolderPort, StandInRead } from '../../base/calls/index.ts';
import type { ReadSpec } from '../../base/model/index.ts';
import { PackedWriter } from '../../base/mutation/index.ts';
import type { CallerMutation } from '../../base/mutation/index.ts';
import { NO_SCOPE } from '../../io/index.ts';
import { toFilterSpec } from '../portable_filter.ts';
import type { Repeatable } from '../rpc/session.ts';
import { readOptions, scanOptions } from './arguments.ts';
import type { Contenders } from './contenders.ts';
import type { Invoker } from './invoker.ts';

/** Throws for a read that cannot be sent to a holder. */
export function checkPortable({ filter }: ReadSpec): void {
  if (filter !== null) toFilterSpec(filter);
}

export class HolderCalls implements HolderPort {
  readonly checkRead: (spec: ReadSpec) => void = checkPortable;
  readonly #invoker: Invoker;
  readonly #contenders: Contenders;

  constructor(invoker: Invoker, contenders: Contenders) {
    this.#invoker = invoker;
    this.#contenders = contenders;
  }

  /** The members' nonces make a repeat harmless. */
  commit(at: GroupSnapshot, packed: readonly Uint8Array[], takesTurn: boolean): Promise<unknown> {
    return this.#call('transactGroup', [at.offerId, at.tso, at.nowMs, packed, takesTurn], 'write');
  }

  async waitFor(nonce: Uint8Array, writes: readonly CallerMutation[]): Promise<unknown> {
    const leave = await this.#contenders.enter(writes.map(({ row }) => mapKeyOf(row)));
    return this.#call('transactOutcome', [nonce], 'write').finally(leave);
  }

  read(at: GroupSnapshot, { table, writes, operation }: StandInRead): Promise<unknown> {
    const out = new PackedWriter();
    for (const write of writes) out.mutation(write);
    let call: unknown[] = ['change'];
    if ('change' in operation) out.mutation(operation.change);
    else if ('scan' in operation)
      call = ['scan', scanOptions({ spec: operation.scan, asOf: undefined })];
    else call = ['get', readOptions({ spec: operation.spec, asOf: undefined }), operation.get];
    return this.#call('transactRead', [table, at.tso, at.nowMs, out.take(), ...call], true);
  }

  #call(method: string, args: unknown[], isRepeatable: Repeatable): Promise<unknown> {
    return this.#invoker.invoke({
      target: ['session'],
      method,
      args,
      isRepeatable,
      scope: NO_SCOPE,
    });
  }
}
