/**
 * Runs the actions of a batch, in the order that multi.ts gives them. Actions of a region fail one
 * by one, those of an atomic one together. Writes that need not wait are committed at once, puts
 * many at a time. An action that waits adds itself to the batch's `pending`.
 */
import { equalBytes } from '../../../base/cell/index.ts';
import { isBlind, isDelta } from '../../../base/mutation/index.ts';
import type { PutGroup, RegionService } from '../../../core/engine/index.ts';
import type { ByteCondition, ByteMutation } from '../../../base/mutation/index.ts';
import type { CheckAndMutateResult, Result } from '../../../base/model/index.ts';
import {
  type CellBlock,
  ProtoReader,
  readGet,
  readMutation,
  skipMutation,
} from '../../../protocol/hbase/index.ts';
import type { ConditionMessage } from '../../../protocol/hbase/index.ts';
import { RemoteException } from '../exceptions.ts';
import type { RpcCall, SystemRegion } from '../service.ts';
import { readAction } from './action_list.ts';
import type { ActionList } from './action_list.ts';
import type { BatchRoom } from './batch_room.ts';
import type { Endpoints } from './endpoints.ts';
import type { Gets } from './get.ts';
import { newOutcome } from './multi_answer.ts';
import type { Outcome, RegionOutcome } from './multi_answer.ts';
import { checkMutation, checkSameRow, isEmptyPut } from './mutate.ts';
import type { Mutates, NonceGroup } from './mutate.ts';
import { checkRowInRegion, isServed, isStoreRegion, notServing } from './regions.ts';
import type { FoundRegion } from './regions.ts';

type Timing = ReturnType<RegionService['rowTimes']['share']>;

/** A batch while it runs. */
export interface Batch {
  readonly call: RpcCall;
  readonly block: CellBlock;
  readonly group: NonceGroup;
  /** The timing that a region's puts and deletes share, up to the next increment or append. */
  timing: Timing | undefined;
  /** The actions that have begun and not ended. */
  pending: Promise<void>[];
  /** The actions of earlier slices that may be waiting for the clock. */
  readonly parked: Promise<unknown>[];
  /** The batch has commits whose visibility it has not yet awaited. */
  hasCommitted: boolean;
  readonly room: BatchRoom;
  /** The outcomes of the region actions that have begun. */
  readonly outcomes: RegionOutcome[];
}

/** The actions from `from` to before `to` for which `wanted` holds; null: all of them. */
interface ActionRange {
  readonly actions: ActionList;
  readonly from: number;
  readonly to: number;
  readonly wanted: ((at: number) => boolean) | null;
}

/** Gathers puts of one region into one commit. */
class Puts {
  /** The outcomes of the region's actions so far. */
  readonly outcomes: RegionOutcome['actions'];
  group: PutGroup | null = null;
  groupTiming: Timing | undefined;
  gathered: {
    readonly found: FoundRegion;
    readonly mutation: ByteMutation;
    readonly index: number;
    /** Its index in `outcomes`. */
    readonly at: number;
  }[] = [];

  constructor(outcomes: RegionOutcome['actions']) {
    this.outcomes = outcomes;
  }
}

export interface ActionDependencies {
  readonly engine: RegionService;
  readonly gets: Gets;
  readonly mutates: Mutates;
  readonly endpoints: Endpoints;
}

export class ActionRunner {
  readonly #engine: RegionService;
  readonly #gets: Gets;
  readonly #mutates: Mutates;
  readonly #endpoints: Endpoints;

  constructor(deps: ActionDependencies) {
    this.#engine = deps.engine;
    this.#gets = deps.gets;
    this.#mutates = deps.mutates;
    this.#endpoints = deps.endpoints;
  }

  /** Begins the actions, and adds their outcomes to the region's. */
  runEach(
    batch: Batch,
    found: FoundRegion | SystemRegion,
    { actions, from, to, wanted }: ActionRange,
    outcome: RegionOutcome,
  ): void {
    const puts = new Puts(outcome.actions);
    try {
      for (let at = from; at < to; at++) {
        if (wanted !== null && !wanted(at)) continue;
        if (batch.timing === undefined && isStoreRegion(found) && !actions.isRead(at)) {
          batch.timing = this.#engine.rowTimes.share(
            found.table.id,
            actions.adjacentWrites(at, to),
          );
        }
        puts.outcomes.push(this.#action(batch, found, actions.at(at), puts));
      }
      this.#commitPuts(batch, puts);
    } finally {
      endSharing(batch);
      puts.group?.end();
    }
  }

  #action(
    batch: Batch,
    found: FoundRegion | SystemRegion,
    reader: ProtoReader,
    puts: Puts,
  ): Outcome | number {
    const { index, mutation, get, serviceCall } = readAction(reader);
    const outcome = newOutcome(index);
    try {
      if (mutation !== null) {
        const change = readActionMutation(mutation, batch);
        if (isDelta(change)) {
          this.#commitPuts(batch, puts);
          endSharing(batch);
        }
        const region = storeRegion(found);
        checkMutation(change, region);
        if (this.#gather(batch, region, change, index, puts)) return index;
        this.#commitPuts(batch, puts);
        this.#mutate(batch, region, change, outcome);
        return outcome;
      }
      if (get !== null) this.#get(batch, found, get, outcome);
      else if (serviceCall !== null) this.#service(batch, storeRegion(found), serviceCall, outcome);
      else throw new RemoteException('DoNotRetryIOException', 'Error: no action');
    } catch (error) {
      outcome.error = batch.room.failure(error);
    }
    return outcome;
  }

  /** Adds a put to those that are committed together. Returns false if it must go on its own. */
  #gather(
    batch: Batch,
    found: FoundRegion,
    mutation: ByteMutation,
    index: number,
    puts: Puts,
  ): boolean {
    if (puts.group === null || puts.groupTiming !== batch.timing) {
      const group = this.#mutates.rows.putGroup(found.table.name, found.region, batch.timing);
      puts.group?.end();
      puts.group = group;
      puts.groupTiming = batch.timing;
    }
    if (isEmptyPut(mutation) || !puts.group.mayTake(mutation)) return false;
    if (!puts.group.add(mutation)) {
      this.#commitPuts(batch, puts);
      // An earlier put of this row may now be waiting, and must not be overtaken.
      if (!puts.group.mayTake(mutation)) return false;
      puts.group.add(mutation);
    }
    puts.gathered.push({ found, mutation, index, at: puts.outcomes.length });
    return true;
  }

  /** Commits the puts gathered so far. Those that cannot be committed at once wait, each on its own. */
  #commitPuts(batch: Batch, puts: Puts): void {
    const { group, gathered } = puts;
    if (group === null || gathered.length === 0) return;
    puts.gathered = [];
    let error: unknown = null;
    try {
      if (group.commit()) {
        batch.hasCommitted = true;
        return;
      }
    } catch (thrown) {
      error = thrown;
    }
    for (const { found, mutation, index, at } of gathered) {
      const outcome = newOutcome(index);
      puts.outcomes[at] = outcome;
      if (error !== null) outcome.error = this.#failure(batch, error);
      else this.#mutateOrFail(batch, found, mutation, outcome);
    }
  }

  #mutateOrFail(batch: Batch, found: FoundRegion, mutation: ByteMutation, outcome: Outcome): void {
    try {
      this.#mutate(batch, found, mutation, outcome);
    } catch (error) {
      outcome.error = this.#failure(batch, error);
    }
  }

  /** Makes the batch wait for the work, and stores a failure in `outcome`. */
  #waitFor(batch: Batch, work: Promise<void>, outcome: Outcome | RegionOutcome): void {
    const failed = (error: unknown): void => void (outcome.error = this.#failure(batch, error));
    batch.pending.push(work.catch(failed));
  }

  /**
   * Returns the error to report for a change. If the store has stopped, the change may have been
   * made, which a refusal for the response's size would deny.
   */
  #failure({ room }: Batch, error: unknown): unknown {
    return this.#engine.isStopped() ? error : room.failure(error);
  }

  #mutate(batch: Batch, found: FoundRegion, mutation: ByteMutation, outcome: Outcome): void {
    if (isEmptyPut(mutation)) return;
    const { rows } = this.#mutates;
    if (isBlind(mutation)) {
      if (rows.writeNow(found.table.name, mutation, batch.timing)) {
        batch.hasCommitted = true;
        return;
      }
      const written = rows.write(found.table.name, mutation, batch.timing).then(() => undefined);
      this.#waitFor(batch, written, outcome);
      return;
    }
    const answered = rows
      .mutateRow(found.table.name, [mutation], null, batch.timing, batch.room)
      .then(({ result }) => void (outcome.result = answerOf(mutation, result)));
    this.#waitFor(batch, answered, outcome);
  }

  #get(
    batch: Batch,
    found: FoundRegion | SystemRegion,
    reader: ProtoReader,
    outcome: Outcome,
  ): void {
    outcome.result = null;
    const waited = batch.room.read(() => this.#read(batch, found, reader, outcome));
    if (waited !== null) batch.pending.push(waited);
  }

  /**
   * Runs a get as a `Read` of batch_room.ts. It may have been queued, so it checks the region
   * again.
   */
  #read(
    { room, call }: Batch,
    found: FoundRegion | SystemRegion,
    reader: ProtoReader,
    outcome: Outcome,
  ): Promise<void> | null {
    outcome.error = room.refusal;
    if (outcome.error !== null) return null;
    const done = (result: Result | null): void => {
      outcome.result = result;
      room.take(result === null ? 0 : result.packed.length);
    };
    const failed = (error: unknown): void => void (outcome.error = room.failure(error));
    try {
      if (isStoreRegion(found) && !isServed(found)) {
        throw notServing(Buffer.from(found.region.encodedName));
      }
      const get = readGet(reader, this.#gets.classes);
      outcome.wantsMetrics = get.wantsMetrics;
      outcome.existenceOnly = get.existenceOnly;
      const result = this.#gets.read(found, get, call.peer);
      if (result instanceof Promise) return result.then(done, failed);
      done(result);
    } catch (error) {
      failed(error);
    }
    return null;
  }

  #service(batch: Batch, found: FoundRegion, reader: ProtoReader, outcome: Outcome): void {
    const answered = this.#endpoints
      .run(found, reader)
      .then((result) => void (outcome.serviceResult = result.serviceResult()));
    this.#waitFor(batch, answered, outcome);
  }

  /** Begins all mutations or none, and returns the region's outcome, which a failure replaces. */
  runAtomic(
    batch: Batch,
    found: FoundRegion | SystemRegion,
    readers: ActionList,
    condition: ConditionMessage | null,
  ): RegionOutcome {
    const actions: Outcome[] = [];
    const outcome: RegionOutcome = { actions, error: null, processed: null };
    const mutations: ByteMutation[] = [];
    for (let index = 0; index < readers.count; index++) {
      try {
        const { mutation } = readAction(readers.at(index));
        if (mutation === null) {
          throw new RemoteException(
            'DoNotRetryIOException',
            'Atomic put and/or delete only, not Get=1',
          );
        }
        mutations.push(readActionMutation(mutation, batch));
      } catch (error) {
        outcome.error ??= error;
      }
      actions.push(newOutcome(index));
    }
    if (outcome.error !== null) return outcome;
    const changed = this.#change(batch, found, mutations, condition).then(
      ({ processed, result }) => {
        outcome.processed = processed;
        const first = actions[0];
        // As in HBase, a condition on several mutations has no metrics.
        if (actions.length === 1) first!.hasConditionMetrics = condition?.wantsMetrics === true;
        // The new cells of all increments and appends are the first action's; clients merge what they get.
        if (first !== undefined && result !== null) first.result = result;
      },
    );
    this.#waitFor(batch, changed, outcome);
    return outcome;
  }

  async #change(
    { room }: Batch,
    found: FoundRegion | SystemRegion,
    mutations: readonly ByteMutation[],
    condition: ByteCondition | null,
  ): Promise<CheckAndMutateResult> {
    const region = storeRegion(found);
    const { rows } = this.#mutates;
    const first = mutations[0];
    if (first === undefined) return { processed: true, tso: null, result: null };
    if (condition !== null) {
      checkRowInRegion(condition.row, region, 'checkAndMutate');
      for (const mutation of mutations) checkSameRow(condition, mutation);
    } else for (const mutation of mutations) checkMutation(mutation, region);
    const isOneRow = mutations.every(({ row }) => equalBytes(row, first.row));
    return isOneRow
      ? rows.mutateRow(region.table.name, mutations, condition, undefined, room)
      : rows.mutateRows(region.table.name, mutations, condition === null ? [] : [condition], null);
  }
}

/** Writes that still wait must not use the batch's millisecond, which later commits may pass. */
function endSharing(batch: Batch): void {
  if (batch.timing !== undefined) batch.timing.batchMs = 0;
  batch.timing = undefined;
}

function storeRegion(found: FoundRegion | SystemRegion): FoundRegion {
  if (isStoreRegion(found)) return found;
  throw new RemoteException('DoNotRetryIOException', `Table ${found.table} is read only`);
}

/** Returns the result of an increment or append. A delete has none, even if it had to read. */
function answerOf(mutation: ByteMutation, result: Result | null): Result | null | undefined {
  return isDelta(mutation) ? result : undefined;
}

/**
 * Reads a mutation. If that throws, it skips the mutation's cells, so that the next finds its own.
 */
function readActionMutation(reader: ProtoReader, batch: Batch): ByteMutation {
  const { buf, at, end } = reader;
  const { block } = batch;
  const blockAt = block.at;
  try {
    return readMutation(reader, block, batch.group);
  } catch (error) {
    if (block.at === blockAt && !block.isAbsent) skipMutation(new ProtoReader(buf, at, end), block);
    throw error;
  }
}

/** Skips the cells of actions that do not run. */
export function skipActions({ block }: Batch, actions: ActionList): void {
  if (block.isAbsent) return;
  for (let at = 0; at < actions.count; at++) {
    const { mutation } = readAction(actions.at(at));
    if (mutation !== null) skipMutation(mutation, block);
  }
}
