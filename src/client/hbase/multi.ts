/**
 * Runs actions as one Multi for each server, with a RegionAction for each region. Failures come by
 * call, region or action; the failed actions are grouped and sent again.
 */
import { failed } from '../../base/calls/index.ts';
import { checkRow, isBlind } from '../../base/mutation/index.ts';
import type { OperationOutcome, Result } from '../../base/model/index.ts';
import {
  joinResults,
  readMultiResponse,
  writeGet,
  writeMutation,
} from '../../protocol/hbase/client/index.ts';
import type { RegionResponse, RpcRequest } from '../../protocol/hbase/client/index.ts';
import { MalformedMessageException, ProtoWriter, latin1 } from '../../protocol/hbase/index.ts';
import { OutcomeUnknownException, errorOfFailure } from '../errors.ts';
import { Unanswered } from '../rpc/channel.ts';
import type { Operation } from '../rpc/session.ts';
import type { Action } from './actions.ts';
import { CLIENT_SERVICE } from './locator.ts';
import type { Location, Locator } from './locator.ts';

const MULTI: Uint8Array = Buffer.from('Multi');
/** HBase logs a warning above 5,000 actions (hbase.rpc.rows.warning.threshold). */
const WINDOW_ACTIONS_MAX = 4000;
const WINDOW_BYTES_MAX: number = 8 * 1024 * 1024;

/** A RegionAction: the indexes of plain actions, or that of one atomic action. */
interface Group {
  readonly location: Location;
  readonly indexes: number[];
  readonly isAtomic: boolean;
}

export class MultiSender {
  readonly #op: Operation;
  readonly #locator: Locator;
  readonly #table: string;
  readonly #actions: readonly Action[];
  /** Writes that may be applied twice without harm. */
  readonly #isIdempotent: boolean;
  readonly #outcomes: (OperationOutcome | undefined)[];
  /** The writes that are sent again although they were, or may have been, applied. */
  readonly #inDoubt = new Set<number>();

  constructor(
    op: Operation,
    locator: Locator,
    table: string,
    actions: readonly Action[],
    isIdempotent: boolean = false,
  ) {
    this.#op = op;
    this.#locator = locator;
    this.#table = table;
    this.#actions = actions;
    this.#isIdempotent = isIdempotent;
    this.#outcomes = new Array<undefined>(actions.length).fill(undefined);
  }

  /** Returns an outcome for each action. The actions of one row run in their order. */
  async run(): Promise<OperationOutcome[]> {
    try {
      for (const window of planWaves(this.#actions).flatMap((wave) => this.#windows(wave))) {
        await this.#runWindow(window);
        if (this.#op.leftMs > 0) this.#op.renew();
      }
    } catch (error) {
      for (const index of this.#actions.keys()) this.#outcomes[index] ??= failed(error);
    }
    for (const index of this.#inDoubt) {
      const outcome = this.#outcomes[index]!;
      if (outcome.ok || isUnknown(outcome)) continue;
      this.#outcomes[index] = failed(this.#op.unknown(outcome.error));
    }
    return this.#outcomes as OperationOutcome[];
  }

  #windows(wave: readonly number[]): number[][] {
    const windows: number[][] = [];
    let window: number[] = [];
    let bytes = 0;
    for (const index of wave) {
      if (window.length === 0) windows.push(window);
      window.push(index);
      for (const { from, to } of this.#actions[index]!.mutations) bytes += to - from;
      if (window.length < WINDOW_ACTIONS_MAX && bytes < WINDOW_BYTES_MAX) continue;
      window = [];
      bytes = 0;
    }
    return windows;
  }

  async #runWindow(window: number[]): Promise<void> {
    for (let left = window; ; await this.#op.pause()) {
      const servers = await this.#group(left);
      await Promise.all([...servers.values()].map((groups) => this.#send(groups)));
      if (left.every((index) => this.#outcomes[index] !== undefined)) return;
      this.#reopenOvertakers(window);
      left = window.filter((index) => this.#outcomes[index] === undefined);
    }
  }

  /**
   * A server may put off one write of a row and apply the next. That one is then sent again after
   * the first, so that the row ends as the caller's order has it. Both are plain puts or deletes.
   */
  #reopenOvertakers(window: readonly number[]): void {
    const waiting = new Set<string>();
    for (const index of window) {
      const { row, get } = this.#actions[index]!;
      const outcome = this.#outcomes[index];
      if (outcome === undefined) waiting.add(latin1(row));
      else if (outcome.ok && get === null && waiting.has(latin1(row))) {
        this.#outcomes[index] = undefined;
        this.#inDoubt.add(index);
      }
    }
  }

  /** Returns the groups of each server. */
  async #group(indexes: readonly number[]): Promise<Map<string, Group[]>> {
    const servers = new Map<string, Group[]>();
    // By name: a lookup in between replaces a region's location object.
    const plain = new Map<string, Group>();
    for (const index of indexes) {
      const { row, isAtomic, mutations } = this.#actions[index]!;
      const location =
        this.#locator.cached(this.#table, row) ??
        (await this.#locator.locate(this.#op, this.#table, row));
      for (const one of isAtomic ? mutations : [])
        checkRow(one.row, this.#op.session.keyedOf(this.#table), location, 'mutateRows');
      let group = isAtomic ? undefined : plain.get(location.encodedName);
      if (group === undefined) {
        group = { location, indexes: [], isAtomic };
        if (!isAtomic) plain.set(location.encodedName, group);
        servers.getOrInsert(location.address.key, []).push(group);
      }
      group.indexes.push(index);
    }
    return servers;
  }

  /** Records what became of each action; those without an outcome are to be sent again. */
  async #send(groups: readonly Group[]): Promise<void> {
    const { address } = groups[0]!.location;
    let responses: RegionResponse[];
    try {
      responses = await this.#op.call(
        address,
        CLIENT_SERVICE,
        this.#request(groups),
        readMultiResponse,
      );
    } catch (failure) {
      for (const { location, indexes } of groups) await this.#fail(location, indexes, failure);
      return;
    }
    for (const [i, group] of groups.entries()) await this.#record(group, responses[i]);
  }

  #request(groups: readonly Group[]): RpcRequest {
    const writer = new ProtoWriter(2048);
    const block = new ProtoWriter(2048);
    for (const { location, indexes, isAtomic } of groups) {
      const region = writer.begin(1);
      writer.bytes(1, location.specifier);
      if (isAtomic) writer.bool(2, true);
      for (const index of indexes) {
        const { row, get, mutations, condition } = this.#actions[index]!;
        for (let i = 0; i < Math.max(1, mutations.length); i++) {
          const action = writer.begin(3);
          writer.uint32(1, isAtomic ? i : index);
          if (get === null) writeMutation(writer, 2, mutations[i]!, block);
          else writeGet(writer, 3, row, get);
          writer.end(action);
        }
        if (condition !== null) writer.bytes(4, condition);
      }
      writer.end(region);
    }
    const { nonceGroup } = this.#op.session;
    if (nonceGroup !== 0n) writer.bigint(2, nonceGroup);
    return { method: MULTI, message: writer.take(), cells: block.take(), priority: 0 };
  }

  async #record(group: Group, response: RegionResponse | undefined): Promise<void> {
    const { location, indexes } = group;
    if (response === undefined) return this.#fail(location, indexes, omitted());
    const { actions } = response;
    const whole =
      response.failure ?? (group.isAtomic ? actions.find((one) => one.failure)?.failure : null);
    if (whole) return this.#fail(location, indexes, errorOfFailure(whole));
    if (group.isAtomic) {
      const parts = actions.flatMap(({ result }) => result ?? []);
      const done = succeeded(parts.length === 0 ? null : joinResults(parts, false));
      const hasCondition = this.#actions[indexes[0]!]!.condition !== null;
      this.#outcomes[indexes[0]!] = hasCondition
        ? { ...done, processed: response.processed }
        : done;
      return;
    }
    const refused = new Map<string, number[]>();
    for (const { index, result, failure } of actions) {
      if (failure === null) this.#outcomes[index] = succeeded(result);
      else if (refused.has(failure.text)) refused.get(failure.text)!.push(index);
      else refused.set(failure.text, [index]);
    }
    for (const { failure } of refused.size === 0 ? [] : actions) {
      const same = failure === null ? undefined : refused.get(failure.text);
      if (same === undefined) continue;
      refused.delete(failure!.text);
      await this.#fail(location, same, errorOfFailure(failure!));
    }
    if (actions.length === indexes.length) return;
    const answered = new Set(actions.map(({ index }) => index));
    await this.#fail(
      location,
      indexes.filter((index) => !answered.has(index)),
      omitted(),
    );
  }

  async #fail(location: Location, indexes: readonly number[], failure: unknown): Promise<void> {
    const cause = await this.#locator.failed(this.#op, location, failure).then(
      () => failure,
      (error: unknown) => error,
    );
    const verdict = (isRepeatable: boolean): OperationOutcome | undefined => {
      try {
        this.#op.judge(cause, isRepeatable);
        return undefined;
      } catch (error) {
        return failed(error);
      }
    };
    const ofRead = verdict(true);
    const ofWrite = this.#isIdempotent ? ofRead : verdict(false);
    for (const index of indexes) {
      const { get, isRetried } = this.#actions[index]!;
      const isInDoubt = isRetried === true && isUnknown(ofWrite);
      if (isInDoubt) this.#inDoubt.add(index);
      this.#outcomes[index] = get !== null || isInDoubt ? ofRead : ofWrite;
    }
  }
}

const succeeded = (result: Result | null): OperationOutcome & { ok: true } => ({
  ok: true,
  tso: null,
  result,
});

const isUnknown = (outcome: OperationOutcome | undefined): boolean =>
  outcome?.ok === false && outcome.error instanceof OutcomeUnknownException;

const omitted = (): Unanswered =>
  new Unanswered(new MalformedMessageException('the response to a Multi omits an action'), true);

const GET = 0;
const BLIND_WRITE = 1;
const OTHER = 2;

function kindOf({ get, isAtomic, mutations }: Action): number {
  if (get !== null) return GET;
  return !isAtomic && isBlind(mutations[0]!) ? BLIND_WRITE : OTHER;
}

/**
 * Divides the actions into waves that run one after another. A server keeps the order of plain puts
 * and deletes only, so any other action of a row waits for that row's previous action.
 *
 * A wave has one kind of action. When gets fill a response, HBase skips the cells of the wrong
 * mutation, and reports a put that it has lost as done. And an increment between plain writes divides
 * them into batches that fail separately.
 */
function planWaves(actions: readonly Action[]): number[][] {
  const kinds = actions.map(kindOf);
  if (kinds.every((kind) => kind === kinds[0] && kind !== OTHER)) return [[...actions.keys()]];
  const waves: number[][] = [];
  const last = new Map<string, { wave: number; kind: number }>();
  for (const [index, kind] of kinds.entries()) {
    const key = latin1(actions[index]!.row);
    const before = last.get(key);
    const isAlike = before?.kind === kind && kind !== OTHER;
    const wave = before === undefined ? 0 : before.wave + (isAlike ? 0 : 1);
    last.set(key, { wave, kind });
    (waves[wave] ??= []).push(index);
  }
  const ofOneKind = (wave: number[]): number[][] =>
    [GET, BLIND_WRITE, OTHER].map((kind) => wave.filter((index) => kinds[index] === kind));
  return waves.flatMap(ofOneKind);
}
