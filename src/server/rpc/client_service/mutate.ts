/** Serves Mutate, with or without a condition. Batches share its checks. */
import { equalBytes } from '../../../base/cell/index.ts';
import { MUTATE_DELETE, MUTATE_PUT, isBlind } from '../../../base/mutation/index.ts';
import type { RegionService } from '../../../core/engine/index.ts';
import type { ByteCondition, ByteMutation } from '../../../base/mutation/index.ts';
import type { CheckAndMutateResult } from '../../../base/model/index.ts';
import {
  CellBlock,
  ProtoReader,
  ProtoWriter,
  ResultWriter,
  readCondition,
  readMutation,
  writeQueryMetrics,
} from '../../../protocol/hbase/index.ts';
import type { ConditionMessage, UserClasses } from '../../../protocol/hbase/index.ts';
import { RemoteException } from '../exceptions.ts';
import type { RpcAnswer, RpcCall } from '../service.ts';
import { checkRowInRegion, checkRowOfBatch } from './regions.ts';
import type { FoundRegion, RegionFinder } from './regions.ts';

/** A 64-bit number in halves. */
export interface NonceGroup {
  readonly high: number;
  readonly low: number;
}

/** MutateResponse { 2 processed: true }. */
const PROCESSED: Uint8Array = Uint8Array.of(0x10, 1);

export class Mutates {
  readonly classes: UserClasses | undefined;
  readonly rows: RegionService['mutations'];
  readonly #engine: RegionService;
  readonly #regions: RegionFinder;

  constructor(engine: RegionService, regions: RegionFinder, classes?: UserClasses) {
    this.classes = classes;
    this.#engine = engine;
    this.#regions = regions;
    this.rows = engine.mutations;
  }

  /**
   * MutateRequest { 1 region · 2 mutation · 3 condition · 4 nonce_group } →
   * MutateResponse { 1 result · 2 processed }.
   */
  mutate(call: RpcCall): Promise<RpcAnswer> | RpcAnswer {
    const reader = new ProtoReader(call.param);
    let found: FoundRegion | null = null;
    let mutationAt: ProtoReader | null = null;
    let condition: ConditionMessage | null = null;
    const group = { high: 0, low: 0 };
    while (reader.next()) {
      switch (reader.field) {
        case 1:
          found = this.#regions.store(reader.message());
          break;
        case 2:
          mutationAt = reader.message();
          break;
        case 3:
          condition = readCondition(reader.message(), this.classes);
          break;
        case 4:
          reader.uint64();
          group.high = reader.high;
          group.low = reader.low;
          break;
        default:
          reader.skip();
      }
    }
    if (found === null || mutationAt === null) {
      throw new RemoteException('DoNotRetryIOException', 'A mutate needs a region and a mutation');
    }
    const mutation = readMutation(mutationAt, new CellBlock(call.cells), group);
    return condition === null
      ? this.#unconditional(call, found, mutation)
      : this.#conditional(call, found, mutation, condition);
  }

  #unconditional(
    call: RpcCall,
    found: FoundRegion,
    mutation: ByteMutation,
  ): Promise<RpcAnswer> | RpcAnswer {
    checkMutation(mutation, found);
    if (isEmptyPut(mutation)) return { message: PROCESSED };
    if (!isBlind(mutation)) {
      const isDelete = mutation.type === MUTATE_DELETE;
      return this.rows
        .mutateRow(found.table.name, [mutation], null)
        .then((answer) => (isDelete ? { message: PROCESSED } : mutateAnswer(call, answer, null)));
    }
    if (!this.rows.writeNow(found.table.name, mutation)) {
      return this.rows.write(found.table.name, mutation).then(() => ({ message: PROCESSED }));
    }
    return this.#engine.whenCommitsVisible({ message: PROCESSED });
  }

  #conditional(
    call: RpcCall,
    found: FoundRegion,
    mutation: ByteMutation,
    condition: ConditionMessage,
  ): Promise<RpcAnswer> {
    checkRowInRegion(mutation.row, found, 'checkAndMutate');
    checkSameRow(condition, mutation);
    return this.rows
      .mutateRow(found.table.name, [mutation], condition)
      .then((answer) => mutateAnswer(call, answer, condition));
  }
}

/** Returns whether this is a put without cells, which succeeds and does nothing. */
export const isEmptyPut = (mutation: ByteMutation): boolean =>
  mutation.type === MUTATE_PUT && mutation.from === mutation.to;

/** Throws for a row outside the region, with the exception that HBase uses for such a mutation. */
export function checkMutation(mutation: ByteMutation, found: FoundRegion): void {
  if (mutation.type >= MUTATE_PUT) checkRowOfBatch(mutation.row, found);
  else checkRowInRegion(mutation.row, found, 'row lock');
}

/** Throws DoNotRetryIOException if the condition is on another row than the mutation. */
export function checkSameRow(condition: ByteCondition, mutation: ByteMutation): void {
  if (equalBytes(condition.row, mutation.row)) return;
  throw new RemoteException(
    'DoNotRetryIOException',
    'The row of the action does not match the row of the condition',
  );
}

function mutateAnswer(
  call: RpcCall,
  answer: CheckAndMutateResult,
  condition: ConditionMessage | null,
): RpcAnswer {
  const writer = new ProtoWriter(64);
  const results = new ResultWriter(writer, call.peer);
  if (condition === null || answer.result !== null) results.message(1, answer.result);
  if (condition !== null) writer.bool(2, answer.processed);
  if (condition?.wantsMetrics === true) writeQueryMetrics(writer, 3);
  return { message: writer.take(), cells: results.cells };
}
