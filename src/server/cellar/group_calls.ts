/**
 * A process that shares a folder may run transactions on its secondary, a local replica of the
 * store. These are the calls by which it commits them, in groups, in the folder's holder.
 */
import { toRead, toScan } from '../../base/calls/index.ts';
import type { StandInRead } from '../../base/calls/index.ts';
import { IllegalArgumentException, requireArray, toRow } from '../../base/model/index.ts';
import type { Bytes, ScanOptions } from '../../base/model/index.ts';
import { NONCE_SIZE, PackedReader, isDelta } from '../../base/mutation/index.ts';
import type { CallerMutation } from '../../base/mutation/index.ts';
import type { GroupCommitter } from '../../core/engine/index.ts';
import { isBytes } from '../../io/index.ts';
import type { BatchMemory } from './batch_memory.ts';

/** Its methods throw IllegalArgumentException for arguments that no client of Cellar sends. */
export class GroupCalls {
  readonly #committer: GroupCommitter;
  readonly #memory: BatchMemory;

  constructor(committer: GroupCommitter, memory: BatchMemory) {
    this.#committer = committer;
    this.#memory = memory;
  }

  /** As `GroupCommitter#commit`. Each member counts as an action of a batch in the request memory. */
  async transactGroup(
    offerId: number,
    tso: bigint,
    nowMs: number,
    packed: readonly Uint8Array[],
    takesTurn: unknown,
  ): Promise<unknown> {
    checkSnapshot(tso, nowMs);
    requireArray(packed, 'The members of a group');
    check(packed.every(isBytes), 'members');
    const admission = this.#memory.admit(packed.length);
    try {
      if (admission !== null) await admission;
      return await this.#committer.commit({ offerId, tso, nowMs }, packed, takesTurn === true);
    } finally {
      this.#memory.release(packed.length);
    }
  }

  transactOutcome(nonce: Uint8Array): Promise<unknown> {
    check(isBytes(nonce) && nonce.length === NONCE_SIZE, 'nonce');
    return this.#committer.waitFor(nonce);
  }

  /** As `readInStead`. The last of the packed writes is the operation of a `change`. */
  transactRead(
    table: string,
    tso: bigint,
    nowMs: number,
    packed: Uint8Array,
    method: unknown,
    options?: ScanOptions,
    row?: Bytes,
  ): Promise<unknown> {
    checkSnapshot(tso, nowMs);
    check(isBytes(packed), 'writes');
    const writes: CallerMutation[] = [];
    const input = new PackedReader(Buffer.from(packed), () => undefined);
    while (input.hasMore) writes.push(input.mutation());
    let operation: StandInRead['operation'];
    if (method === 'get') operation = { get: toRow(row!), spec: toRead(options).spec };
    else if (method === 'scan') operation = { scan: toScan(options).spec };
    else {
      check(method === 'change' && writes.length > 0 && isDelta(writes.at(-1)!), 'operation');
      operation = { change: writes.pop()! };
    }
    return this.#committer.read({ tso, nowMs }, { table, writes, operation });
  }

  lossOf(nonce: Uint8Array): ReturnType<GroupCommitter['lossOf']> {
    return this.#committer.lossOf(nonce);
  }

  close(): void {
    this.#committer.close();
  }
}

function checkSnapshot(tso: unknown, nowMs: number): void {
  const isTso = typeof tso === 'bigint' && BigInt.asUintN(63, tso) === tso;
  check(isTso && Number.isFinite(nowMs) && nowMs >= 0, 'snapshot');
}

function check(holds: boolean, what: string): void {
  if (!holds) throw new IllegalArgumentException(`a local transaction was sent with bad ${what}`);
}
