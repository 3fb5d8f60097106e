/**
 * Batches: MultiRequest { 1 regionAction · 2 nonceGroup · 3 condition } → MultiResponse { 1 regionActionResult · 2 processed ·
 * 3 regionStatistics }.
 *
 *     RegionAction        1 region · 2 atomic · 3 action · 4 condition
 *     Action              1 index · 2 mutation · 3 get · 4 service_call
 *     RegionActionResult  1 resultOrException · 2 exception · 3 processed
 *     ResultOrException   1 index · 2 result · 3 exception · 4 service_result
 *
 * Actions of a region fail one by one, those of an atomic one together. Writes that nothing holds up are committed in the turn in
 * which they are read, puts many at a time, and share one wait for the read point; the answer is written when everything is
 * done, so that its cell block has the order of its messages.
 *
 * The order is HBase's (RSRpcServices#doNonAtomicRegionMutation). Region actions run one after the
 * other. Within one, puts and deletes are gathered up to the next increment or append, and the gets
 * and service calls among them run first. A get sees every write that ran before it and no other.
 */
import { nextTurn } from '../../../io/index.ts';
import { equalBytes } from '../../../cell/index.ts';
import { MUTATE_DELETE, isBlind, isDelta } from '../../../mutation/index.ts';
import type { PutGroup, RegionService } from '../../../engine/index.ts';
import type { ByteCondition, ByteMutation } from '../../../mutation/index.ts';
import type { CheckAndMutateResult, Result } from '../../../model/index.ts';
import {
  CellBlock,
  ProtoReader,
  readCondition,
  readGet,
  readMutation,
  skipMutation,
} from '../../../wire/index.ts';
import { RemoteException } from '../exceptions.ts';
import type { RpcAnswer, RpcCall, SystemRegion } from '../service.ts';
import { ACTIONS_PER_TURN } from '../turns.ts';
import { ActionList } from './action_list.ts';
import { BatchRoom, checkActionCount } from './batch_room.ts';
import type { Endpoints } from './endpoints.ts';
import type { Gets } from './get.ts';
import { conditionalAnswer, failWrites, multiAnswer, newOutcome } from './multi_answer.ts';
import type { Outcome, RegionOutcome } from './multi_answer.ts';
import { checkMutation, checkSameRow, isEmptyPut } from './mutate.ts';
import type { Mutates, NonceGroup } from './mutate.ts';
import { checkRowInRegion, isServed, isStoreRegion, notServing } from './regions.ts';
import type { FoundRegion, RegionFinder } from './regions.ts';

/** A get counts as so many actions of a turn: it may have to search several files. */
const ACTIONS_PER_READ = 4;
/** Parsing a batch of more actions than this takes a turn of its own. */
const PARSED_PER_TURN = 4 * ACTIONS_PER_TURN;

/** A batch while it runs. */
interface Batch {
  readonly call: RpcCall;
  readonly block: CellBlock;
  readonly group: NonceGroup;
  /** The millisecond that a region's puts and deletes share, up to the next increment or append. HBase: doNonAtomicRegionMutation. */
  batchMs: number;
  /** What it has to wait for. */
  pending: Promise<void>[];
  /** Something was committed whose read point is still to be waited for. */
  hasCommitted: boolean;
  readonly room: BatchRoom;
  /** Of the region actions so far. */
  readonly outcomes: RegionOutcome[];
}

/** A part of a batch. One that reads begins only after the writes before it are visible, and vice versa. */
interface Phase {
  readonly isRead: boolean;
  /** Its cost, in actions. */
  readonly size: number;
  readonly run: () => void;
}

/** The actions from `from` to before `to` for which `wanted` holds; null: all of them. */
interface ActionRange {
  readonly actions: ActionList;
  readonly from: number;
  readonly to: number;
  readonly wanted: ((at: number) => boolean) | null;
}

/** Puts of one region's actions on their way into one commit. */
class Puts {
  /** Of all its actions so far. */
  readonly outcomes: RegionOutcome['actions'];
  group: PutGroup | null = null;
  /** The millisecond of the group's puts. */
  groupMs = 0;
  gathered: {
    readonly found: FoundRegion;
    readonly mutation: ByteMutation;
    readonly index: number;
    /** Its place among the outcomes. */
    readonly at: number;
  }[] = [];

  constructor(outcomes: RegionOutcome['actions']) {
    this.outcomes = outcomes;
  }
}

export class Multi {
  readonly #engine: RegionService;
  readonly #regions: RegionFinder;
  readonly #gets: Gets;
  readonly #mutates: Mutates;
  readonly #endpoints: Endpoints;
  readonly #answerBytesMax: number;

  constructor(deps: {
    readonly engine: RegionService;
    readonly regions: RegionFinder;
    readonly gets: Gets;
    readonly mutates: Mutates;
    readonly endpoints: Endpoints;
    readonly answerBytesMax: number;
  }) {
    this.#engine = deps.engine;
    this.#regions = deps.regions;
    this.#gets = deps.gets;
    this.#mutates = deps.mutates;
    this.#endpoints = deps.endpoints;
    this.#answerBytesMax = deps.answerBytesMax;
  }

  multi(call: RpcCall): Promise<RpcAnswer> | RpcAnswer {
    checkActionCount(call.param);
    const reader = new ProtoReader(call.param);
    const regionActions: ProtoReader[] = [];
    const group = { high: 0, low: 0 };
    let condition: ByteCondition | null = null;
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
          condition = readCondition(reader.message());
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
      batchMs: 0,
      pending: [],
      hasCommitted: false,
      room: new BatchRoom(this.#answerBytesMax),
      outcomes: [],
    };
    const phases = regionActions.flatMap((action) => this.#phasesOf(batch, action, condition));
    return this.#run(batch, phases, condition !== null);
  }

  /** Runs the phases, `ACTIONS_PER_TURN` actions in a turn, and returns the response. */
  async #run(batch: Batch, phases: readonly Phase[], isConditional: boolean): Promise<RpcAnswer> {
    let wasRead = phases[0]?.isRead;
    let begun = 0;
    if (phases.reduce((sum, { size }) => sum + size, 0) > PARSED_PER_TURN) {
      // Not `nextTurn`, which follows a socket's callback before any other socket is polled.
      await this.#engine.env.timers.sleep(0);
    }
    for (const { isRead, size, run } of phases) {
      if (begun > 0 && begun + size > ACTIONS_PER_TURN) {
        await this.#yield(batch);
        begun = 0;
      }
      begun += size;
      const isBusy = batch.hasCommitted || batch.pending.length > 0;
      if (isRead !== wasRead && isBusy) await this.#settle(batch);
      wasRead = isRead;
      run();
    }
    await this.#settle(batch);
    if (isConditional) return conditionalAnswer(batch.outcomes);
    const steps = multiAnswer(batch.call, batch.outcomes);
    for (; ; await nextTurn(this.#engine.env.timers)) {
      const step = steps.next();
      if (step.done === true) return step.value;
    }
  }

  /** Waiting actions cost far more than their bytes, so no more are begun while some wait. */
  async #yield(batch: Batch): Promise<void> {
    await counted(batch.call, batch.pending.splice(0));
    await nextTurn(this.#engine.env.timers);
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
  }

  /** Reads a RegionAction. Its mutations take their cells from the cell block when they run. */
  #phasesOf(batch: Batch, reader: ProtoReader, batchCondition: ByteCondition | null): Phase[] {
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
      if (ownCondition !== null) condition = readCondition(ownCondition);
    } catch (error) {
      const run = (): void => {
        skipActions(batch, actions);
        batch.outcomes.push({ actions: [], error, processed: null });
      };
      return [{ isRead: false, size: 1, run }];
    }
    if (!isAtomic && condition === null) return this.#nonAtomicPhases(batch, found, actions);
    const run = (): void =>
      void batch.outcomes.push(this.#atomic(batch, found, actions, condition));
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
        const count = ACTIONS_PER_TURN / cost;
        for (let at = from; at === from || at < to; at += count) {
          const range = { actions, from: at, to: Math.min(to, at + count), wanted };
          const isFirst = phases.length === 0;
          const run = (): void => {
            if (isFirst) batch.outcomes.push(outcome);
            this.#runActions(batch, found, range, outcome);
          };
          phases.push({ isRead, size: (range.to - at) * cost, run });
        }
      }
    } while (end < actions.count);
    return phases;
  }

  #runActions(
    batch: Batch,
    found: FoundRegion | SystemRegion,
    { actions, from, to, wanted }: ActionRange,
    outcome: RegionOutcome,
  ): void {
    if (isStoreRegion(found) && actions.hasMutations) {
      batch.batchMs = this.#engine.batchMs(found.table, (test) => actions.putsAny(from, to, test));
    }
    const puts = new Puts(outcome.actions);
    try {
      for (let at = from; at < to; at++) {
        if (wanted !== null && !wanted(at)) continue;
        puts.outcomes.push(this.#action(batch, found, actions.at(at), puts));
      }
      this.#commitPuts(batch, puts);
    } finally {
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

  /** Takes a put to those that are committed together; false if it has to go on its own. */
  #gather(
    batch: Batch,
    found: FoundRegion,
    mutation: ByteMutation,
    index: number,
    puts: Puts,
  ): boolean {
    if (puts.group === null || puts.groupMs !== batch.batchMs) {
      const group = this.#mutates.rows.putGroup(found.table.name, found.region, batch.batchMs);
      puts.group?.end();
      puts.group = group;
      puts.groupMs = batch.batchMs;
    }
    if (isEmptyPut(mutation) || !puts.group.mayTake(mutation)) return false;
    if (!puts.group.add(mutation)) {
      this.#commitPuts(batch, puts);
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

  /** The batch is answered when the work is over; a failure is the outcome's. */
  #waitFor(batch: Batch, work: Promise<void>, outcome: Outcome | RegionOutcome): void {
    const failed = (error: unknown): void => void (outcome.error = this.#failure(batch, error));
    batch.pending.push(work.catch(failed));
  }

  /** What a change is answered with. When the store has stopped it may have been made, and a refusal for room would deny that. */
  #failure({ room }: Batch, error: unknown): unknown {
    return this.#engine.isStopped() ? error : room.failure(error);
  }

  #mutate(batch: Batch, found: FoundRegion, mutation: ByteMutation, outcome: Outcome): void {
    if (isEmptyPut(mutation)) return;
    const { rows } = this.#mutates;
    if (isBlind(mutation)) {
      if (rows.writeNow(found.table.name, mutation, batch.batchMs)) {
        batch.hasCommitted = true;
        return;
      }
      const written = rows.write(found.table.name, mutation).then(() => undefined);
      this.#waitFor(batch, written, outcome);
      return;
    }
    const isDelete = mutation.type === MUTATE_DELETE;
    const answered = rows
      .mutateRow(found.table.name, [mutation], null, isDelete ? batch.batchMs : 0, batch.room)
      .then(({ result }) => void (outcome.result = answerOf(mutation, result)));
    this.#waitFor(batch, answered, outcome);
    if (!isDelete) batch.batchMs = this.#engine.reads.clock.followedMs();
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

  /** Perhaps in a later turn than the batch's: the region may have gone. */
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
      const get = readGet(reader);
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

  /** All mutations or none; in the error case the region's outcome is the error alone. */
  #atomic(
    batch: Batch,
    found: FoundRegion | SystemRegion,
    readers: ActionList,
    condition: ByteCondition | null,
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
      ? rows.mutateRow(region.table.name, mutations, condition, 0, room)
      : rows.mutateRows(region.table.name, mutations, condition === null ? [] : [condition], null);
  }
}

/** Waits for actions. Meanwhile they count against the budget, which then admits fewer batches. */
async function counted({ budget }: RpcCall, pending: readonly Promise<void>[]): Promise<void> {
  if (budget) budget.callCount += pending.length;
  try {
    await Promise.all(pending);
  } finally {
    if (budget) budget.callCount -= pending.length;
  }
}

/** Returns the kinds (`isRead`) that occur among these actions, reads first. */
function kindsAmong(actions: ActionList, from: number, to: number): boolean[] {
  const kinds = new Set<boolean>();
  for (let at = from; at < to && kinds.size < 2; at++) kinds.add(actions.isRead(at));
  return [true, false].filter((isRead) => kinds.has(isRead));
}

function storeRegion(found: FoundRegion | SystemRegion): FoundRegion {
  if (isStoreRegion(found)) return found;
  throw new RemoteException('DoNotRetryIOException', `Table ${found.table} is read only`);
}

/** What an increment or append answers; a delete that had to read first answers as any other. */
function answerOf(mutation: ByteMutation, result: Result | null): Result | null | undefined {
  return isDelta(mutation) ? result : undefined;
}

interface ActionFields {
  readonly index: number;
  readonly mutation: ProtoReader | null;
  readonly get: ProtoReader | null;
  readonly serviceCall: ProtoReader | null;
}

function readAction(reader: ProtoReader): ActionFields {
  let index = 0;
  let mutation: ProtoReader | null = null;
  let get: ProtoReader | null = null;
  let serviceCall: ProtoReader | null = null;
  while (reader.next()) {
    switch (reader.field) {
      case 1:
        index = reader.uint32();
        break;
      case 2:
        mutation = reader.message();
        break;
      case 3:
        get = reader.message();
        break;
      case 4:
        serviceCall = reader.message();
        break;
      default:
        reader.skip();
    }
  }
  return { index, mutation, get, serviceCall };
}

/** Reads the mutation; if it is refused its cells are passed over, so that the next finds its own. */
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

function skipActions({ block }: Batch, actions: ActionList): void {
  if (block.isAbsent) return;
  for (let at = 0; at < actions.count; at++) {
    const { mutation } = readAction(actions.at(at));
    if (mutation !== null) skipMutation(mutation, block);
  }
}
