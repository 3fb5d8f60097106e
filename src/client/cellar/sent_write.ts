/**
 * One operation that the client sends to a Cellar server, kept until its outcome is known.
 *
 * Suppose that the socket breaks after an increment was sent. The client cannot know whether the
 * server has applied it, and sends it again. The write therefore carries a nonce, by which the
 * server recognizes a repeat. If its result depends on its row, the repeat must also not see a
 * later write of this client. open_conditions.ts tracks the writes for that purpose.
 */
import type { BatchRequest, WriteRequest } from '../../base/calls/index.ts';
import { DoNotRetryIOException } from '../../base/model/index.ts';
import { PackedWriter, cellKeysOf } from '../../base/mutation/index.ts';
import type { HiddenListener } from '../../base/mutation/index.ts';
import { toError } from '../../io/index.ts';
import { packOperation } from '../../protocol/cellar/index.ts';
import type { Session } from '../rpc/session.ts';
import { conditionsOf, readOptions } from './arguments.ts';
import type { Invoker } from './invoker.ts';
import { failOvertaken } from './open_conditions.ts';
import type { IsAnyCommitted, OpenCondition } from './open_conditions.ts';

const NONE: readonly never[] = [];
/** The bytes that a packed mutation has beside its cells, unless it has rare options. */
const MUTATION_OVERHEAD = 32;

export class SentWrite {
  readonly table: string;
  readonly request: BatchRequest;
  /** Its conditions, or the options of a get. */
  readonly values: readonly unknown[] = NONE;
  /** The number of its nonce. It is 0 if it is never repeated, or has the caller's nonce. */
  readonly serial: number = 0;
  readonly #open: readonly OpenCondition[] = NONE;

  /** The caller must `close` it. Throws as `toFilterSpec` does. */
  constructor(invoker: Invoker, table: string, request: BatchRequest) {
    this.table = table;
    this.request = request;
    if (request.kind === 'get') {
      this.values = [readOptions(request)];
      return;
    }
    const sent = request.conditions.length === 0 ? NONE : conditionsOf(request);
    this.values = sent;
    if (!invoker.repeatsWrites) return;
    // If an increment follows a put, a repeat of the put would undo it. So puts need a nonce too.
    if (request.mutations.every(({ nonce }) => nonce === null))
      this.serial = invoker.session.takeSerial();
    this.#open = invoker.conditions.add(table, request, this.serial, sent[0] ?? null);
  }

  /**
   * Prepares the repeat of a write that the server may have run. Suppose that the server refused an
   * increment of text, and a later put stored a number there. A repeat would now succeed, out of
   * order. Returns false for such a write, which must not be repeated. Throws as `isAnyCommitted`
   * does.
   */
  revise(isAnyCommitted: IsAnyCommitted): Promise<boolean> | true {
    return this.#open.length === 0 || failOvertaken(this.#open, isAnyCommitted);
  }

  close({ conditions }: Invoker): void {
    for (const one of this.#open) conditions.close(one);
  }

  /**
   * Returns the error of a write for which `revise` has returned false. The server's own error was
   * lost with the socket. If its cause was an unknown family, a read of the row gets it again.
   */
  explainRefusal(invoker: Invoker): Promise<Error> {
    const { row, mutations } = this.request as WriteRequest;
    const families = [...new Set(mutations.flatMap(cellKeysOf).map(({ family }) => family))];
    return invoker
      .read(['table', this.table], 'exists', row, families.length > 0 ? { families } : undefined)
      .then(overtaken, toError);
  }
}

const overtaken = (): Error =>
  new DoNotRetryIOException(
    'the write was not applied, and cannot be repeated after a later write of its row',
  );

/** Returns about the size of a packed operation. */
export function packedSizeOf(request: BatchRequest): number {
  if (request.kind === 'get') return MUTATION_OVERHEAD + request.row.length;
  let size = 0;
  for (const { from, to, row } of request.mutations)
    size += MUTATION_OVERHEAD + (to - from || row.length);
  return size;
}

/** Sets the arguments of a call that names `table` to these operations, and returns their `onHidden`. */
export function packInto(
  args: unknown[],
  table: string,
  writes: readonly SentWrite[],
  session: Session,
): readonly HiddenListener[] {
  let size = 0;
  for (const { request } of writes) size += packedSizeOf(request);
  const out = new PackedWriter(size);
  const values: unknown[] = [];
  let current = table;
  for (const write of writes) {
    const nonce = write.serial === 0 ? null : session.nonceBytesOf(write.serial);
    const hasOtherTable = write.table !== current;
    if (hasOtherTable) values.push((current = write.table));
    packOperation(out, write.request, nonce, hasOtherTable);
    for (const value of write.values) values.push(value);
  }
  args[0] = out.take();
  args[1] = values;
  return out.listeners;
}
