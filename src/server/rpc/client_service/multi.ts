/**
 * Serves Multi, the batches of HBase's clients.
 *
 *     MultiRequest        1 regionAction · 2 nonceGroup · 3 condition
 *     MultiResponse       1 regionActionResult · 2 processed · 3 regionStatistics
 *     RegionAction        1 region · 2 atomic · 3 action · 4 condition
 *     Action              1 index · 2 mutation · 3 get · 4 service_call
 *     RegionActionResult  1 resultOrException · 2 exception · 3 processed
 *     ResultOrException   1 index · 2 result · 3 exception · 4 service_result
 *
 * This file divides a batch into phases and paces them; multi_actions.ts runs the actions. Writes
 * share one wait for the read point. The response is written when everything is done, so that its
 * cell block has the order of its messages.
 *
 * The order is HBase's (RSRpcServices#doNonAtomicRegionMutation). Region actions run one after the
 * other. Within one, puts and deletes are gathered up to the next increment or append, and the gets
 * and service calls among them run first. A get sees every write that ran before it and no other.
 */
import { SMALL_REQUEST_BYTES } from '../../memory/index.ts';
import { yieldToLoop } from '../../../io/index.ts';
import type { RegionService } from '../../../core/engine/index.ts';
import { CellBlock, ProtoReader, readCondition } from '../../../protocol/hbase/index.ts';
import type { ConditionMessage, UserClasses } from '../../../protocol/hbase/index.ts';
import { CALL_OVERHEAD_BYTES } from '../budget.ts';
import { RemoteException } from '../exceptions.ts';
import type { RpcAnswer, RpcCall, SystemRegion } from '../service.ts';
import { ACTIONS_PER_SLICE } from '../slices.ts';
import { ActionList } from './action_list.ts';
import { BatchRoom, checkActionCount } from './batch_room.ts';
import { conditionalAnswer, failWrites, multiAnswer } from './multi_answer.ts';
import { ActionRunner, skipActions } from './multi_actions.ts';
import type { ActionDependencies, Batch } from './multi_actions.ts';
import type { RegionOutcome } from './multi_answer.ts';
import type { FoundRegion, RegionFinder } from './regions.ts';

/** A get counts as this many actions of a slice: it may have to search several files. */
const ACTIONS_PER_READ = 4;
/** Parsing a batch of more actions than this takes a slice of its own. */
const PARSED_PER_SLICE = 4 * ACTIONS_PER_SLICE;
/** This many waiting writes take the memory of a small request, and are admitted like one. */
const SMALL_WRITES_MAX = SMALL_REQUEST_BYTES / CALL_OVERHEAD_BYTES;

/**
 * A part of a batch. Reads wait until earlier writes are visible, and writes until earlier reads
 * end.
 */
interface Phase {
  readonly isRead: boolean;
  /** Its cost, in actions. */
  readonly size: number;
  readonly run: () => void;
}

export class Multi {
  readonly #engine: RegionService;
  readonly #regions: RegionFinder;
  readonly #actions: ActionRunner;
  readonly #answerBytesMax: number;
  readonly #classes: UserClasses | undefined;

  constructor(
    deps: ActionDependencies & { readonly regions: RegionFinder; readonly answerBytesMax: number },
  ) {
    this.#engine = deps.engine;
    this.#regions = deps.regions;
    this.#actions = new ActionRunner(deps);
    this.#answerBytesMax = deps.answerBytesMax;
    this.#classes = deps.mutates.classes;
  }

  multi(call: RpcCall): Promise<RpcAnswer> | RpcAnswer {
    checkActionCount(call.param);
    const reader = new ProtoReader(call.param);
    const regionActions: ProtoReader[] = [];
    const group = { high: 0, low: 0 };
    let condition: ConditionMessage | null = null;
    while (reader.next()) {
      switch (reader.field) {
        case 1:
          regionActions.push(reader.message());
          break;
        case 2:
          reader.uint64();
          group.high = reader.high;
          group.low = reader.low;
          break;
        case 3:
          condition = readCondition(reader.message(), this.#classes);
          break;
        default:
          reader.skip();
      }
    }
    this.#engine.checkOpen();
    const batch: Batch = {
      call,
      block: new CellBlock(call.cells),
      group,
      timing: undefined,
      pending: [],
      parked: [],
      hasCommitted: false,
      room: new BatchRoom(this.#answerBytesMax),
      outcomes: [],
    };
    const phases = regionActions.flatMap((action) => this.#phasesOf(batch, action, condition));
    return this.#run(batch, phases, condition !== null);
  }

  /** Runs the phases, `ACTIONS_PER_SLICE` actions in a slice, and returns the response. */
  async #run(batch: Batch, phases: readonly Phase[], isConditional: boolean): Promise<RpcAnswer> {
    let wasRead = phases[0]?.isRead;
    let begun = 0;
    const { parked } = this.#engine.mutations;
    let parkedBefore = parked.total;
    const isSmall = sizeOf(phases.filter(({ isRead }) => !isRead)) <= SMALL_WRITES_MAX;
    if (sizeOf(phases) > PARSED_PER_SLICE) {
      // Not `yieldToLoop`, which follows a socket's callback before any other socket is polled.
      await this.#engine.env.timers.sleep(0);
    }
    for (const { isRead, size, run } of phases) {
      if (begun > 0 && begun + size > ACTIONS_PER_SLICE) {
        await this.#yield(batch, parkedBefore);
        parkedBefore = parked.total;
        begun = 0;
      }
      begun += size;
      const isBusy = batch.hasCommitted || batch.pending.length + batch.parked.length > 0;
      if (isRead !== wasRead && isBusy) await this.#settle(batch);
      wasRead = isRead;
      // With actions pending, the batch was admitted in this slice.
      if (!isRead && !isSmall && batch.pending.length === 0) {
        const admission = batch.call.budget?.actions.admit();
        if (admission) await admission;
      }
      run();
    }
    await this.#settle(batch);
    if (isConditional) return conditionalAnswer(batch.outcomes);
    const steps = multiAnswer(batch.call, batch.outcomes);
    for (; ; await yieldToLoop(this.#engine.env.timers)) {
      const step = steps.next();
      if (step.done === true) return step.value;
    }
  }

  /**
   * Yields to other requests. Waiting actions take far more memory than their bytes, so it first
   * waits for the pending ones, unless they are parked for the clock.
   */
  async #yield(batch: Batch, parkedBefore: number): Promise<void> {
    const waited = counted(batch.call, batch.pending.splice(0));
    const hasEnded = await this.#engine.mutations.parked.unlessParked(waited, parkedBefore);
    if (!hasEnded) batch.parked.push(waited);
    await yieldToLoop(this.#engine.env.timers);
  }

  /** Waits for everything begun so far. */
  async #settle(batch: Batch): Promise<void> {
    const { pending, hasCommitted } = batch;
    batch.pending = [];
    batch.hasCommitted = false;
    const waited = counted(batch.call, pending);
    if (hasCommitted) {
      try {
        await this.#engine.whenCommitsVisible(undefined);
      } catch (error) {
        for (const outcome of batch.outcomes) failWrites(outcome, error);
      }
    }
    await waited;
    if (batch.parked.length > 0) await Promise.all(batch.parked.splice(0));
  }

  /** Reads a RegionAction. Its mutations take their cells from the cell block when they run. */
  #phasesOf(batch: Batch, reader: ProtoReader, batchCondition: ConditionMessage | null): Phase[] {
    const actions = new ActionList(reader.buf);
    let region: ProtoReader | null = null;
    let ownCondition: ProtoReader | null = null;
    let isAtomic = false;
    while (reader.next()) {
      switch (reader.field) {
        case 1:
          region = reader.message();
          break;
        case 2:
          isAtomic = reader.bool();
          break;
        case 3:
          actions.add(reader);
          break;
        case 4:
          ownCondition = reader.message();
          break;
        default:
          reader.skip();
      }
    }
    let found: FoundRegion | SystemRegion;
    let condition = batchCondition;
    try {
      if (region === null) throw new RemoteException('DoNotRetryIOException', 'no region is named');
      found = this.#regions.find(region);
      if (ownCondition !== null) condition = readCondition(ownCondition, this.#classes);
    } catch (error) {
      const run = (): void => {
        skipActions(batch, actions);
        batch.outcomes.push({ actions: [], error, processed: null });
      };
      return [{ isRead: false, size: 1, run }];
    }
    if (!isAtomic && condition === null) return this.#nonAtomicPhases(batch, found, actions);
    const run = (): void =>
      void batch.outcomes.push(this.#actions.runAtomic(batch, found, actions, condition));
    return [{ isRead: false, size: actions.count + 1, run }];
  }

  #nonAtomicPhases(batch: Batch, found: FoundRegion | SystemRegion, actions: ActionList): Phase[] {
    const outcome: RegionOutcome = { actions: [], error: null, processed: null };
    const isMixed = actions.hasReads && actions.hasMutations;
    const phases: Phase[] = [];
    let end = 0;
    do {
      const from = end;
      const to = (end = isMixed ? actions.afterNextDelta(from) : actions.count);
      for (const isRead of isMixed ? kindsAmong(actions, from, to) : [actions.hasReads]) {
        const wanted = isMixed ? (at: number) => actions.isRead(at) === isRead : null;
        const cost = isRead ? ACTIONS_PER_READ : 1;
        const count = ACTIONS_PER_SLICE / cost;
        for (let at = from; at === from || at < to; at += count) {
          const range = { actions, from: at, to: Math.min(to, at + count), wanted };
          const isFirst = phases.length === 0;
          const run = (): void => {
            if (isFirst) batch.outcomes.push(outcome);
            this.#actions.runEach(batch, found, range, outcome);
          };
          phases.push({ isRead, size: (range.to - at) * cost, run });
        }
      }
    } while (end < actions.count);
    return phases;
  }
}

/**
 * Waits for actions. While they wait, they count against the budget, which admits fewer batches.
 */
const counted = ({ budget }: RpcCall, pending: readonly Promise<void>[]): Promise<unknown> =>
  budget?.actions.waitFor(pending) ?? Promise.all(pending);

const sizeOf = (phases: readonly Phase[]): number =>
  phases.reduce((sum, { size }) => sum + size, 0);

/** Returns the kinds (`isRead`) that occur among these actions, reads first. */
function kindsAmong(actions: ActionList, from: number, to: number): boolean[] {
  const kinds = new Set<boolean>();
  for (let at = from; at < to && kinds.size < 2; at++) kinds.add(actions.isRead(at));
  return [true, false].filter((isRead) => kinds.has(isRead));
}
