/**
 * Runs a caller's transactions on its secondary, and sends only their commits to the holder
 * (`core/engine/transact/group_commit.ts`).
 *
 * They start one after another, as in the holder. Those that end without waiting for anything form a
 * group: they share a snapshot, each sees the writes of those before it, and one call commits them.
 * The next group starts when that call is answered, so a connection does not conflict with itself.
 */
import type { HolderPort, TransactRequest, WorkOutcome } from '../base/calls/index.ts';
import type { PackedWriter } from '../base/mutation/index.ts';
import {
  GROUP_BYTES,
  GROUP_MEMBERS_MAX,
  LocalRun,
  LocalSnapshot,
  StartQueue,
  hasWrites,
} from '../core/engine/index.ts';
import type { GroupAnswer, Member, SentRun, Verdict } from '../core/engine/index.ts';
import { afterMicrotasks, isError, toError, within } from '../io/index.ts';
import type { Timers } from '../io/index.ts';
import type { LocalEnd, LocalTransactor } from '../client/index.ts';
import type { Secondaries, SecondaryHold } from './secondaries.ts';

/** After so many runs on the secondary, a transaction goes to the holder. */
const RUNS_MAX = 4;
/** The next group waits no longer for an answer, which a turn of another process can delay. */
const ANSWER_WAIT_MS = 100;
/**
 * Each transaction that runs here in vain adds this much debt, and every other one pays 1. Above
 * `DEBT_MAX` they go to the holder at once, so work that cannot be local loses little.
 */
const DEBT_PER_FAILURE = 16;
const DEBT_MAX = 256;

interface Transaction<T> {
  readonly port: HolderPort;
  readonly request: TransactRequest;
  readonly nonce: Uint8Array;
  readonly work: (tx: never) => Promise<T>;
}

/** The answer for one member, and whether the holder keeps a turn for its next run. */
type Answer = readonly [verdict: Verdict, hasTurn: boolean];

/** A run whose work has ended. `sent` is null if the holder need not, or cannot, judge it. */
interface Ended<T> {
  readonly outcome: WorkOutcome<T>;
  readonly answer: Answer | Promise<Answer>;
  readonly sent: SentRun | null;
  /** Otherwise its work has waited for something, and it was sent alone. */
  readonly isInGroup: boolean;
}

/** The runs on one snapshot. */
class Group {
  readonly snapshot: LocalSnapshot;
  readonly packed: Uint8Array[] = [];
  readonly answers: ((answer: Answer) => void)[] = [];
  bytes = 0;
  /** The work of one of its runs has not ended. */
  isRunning = false;

  constructor(snapshot: LocalSnapshot) {
    this.snapshot = snapshot;
  }

  add(member: PackedWriter): Promise<Answer> {
    this.bytes += member.length;
    this.packed.push(member.take());
    return new Promise((resolve) => this.answers.push(resolve));
  }

  takes({ secondary }: LocalRun): boolean {
    const isFull = this.packed.length >= GROUP_MEMBERS_MAX || this.bytes >= GROUP_BYTES;
    return !isFull && !this.isRunning && secondary === this.snapshot.secondary;
  }
}

export class LocalTransactions implements LocalTransactor {
  count = 0;
  /** Grows when the socket to a holder ends. A transaction in the holder then loses an attempt too. */
  holdersLost = 0;
  calls: LocalTransactor['calls'] = { begun: 0, hasUnanswered: false };
  readonly #secondaries: Secondaries;
  readonly #timers: Timers;
  readonly #queue: StartQueue;
  /** For tests: every transaction that can run here does. */
  readonly #isEager: boolean;
  /** The group that the next run joins, if it can. */
  #open: Group | null = null;
  /** Resolves when the next group may start; null if it may now. */
  #answered: Promise<void> | null = null;
  /** The snapshot of a group for which the holder keeps a turn, until the next is sent. */
  #turnOf: LocalSnapshot | null = null;
  #debt = 0;

  constructor(secondaries: Secondaries, timers: Timers, isEager: boolean) {
    this.#secondaries = secondaries;
    this.#timers = timers;
    this.#queue = new StartQueue(timers);
    this.#isEager = isEager;
  }

  run<T>(
    port: HolderPort,
    request: TransactRequest,
    nonce: Uint8Array,
    work: (tx: never) => Promise<T>,
  ): Promise<LocalEnd<T>> | null {
    if (this.#debt > 0 && this.#debt-- > DEBT_MAX && !this.#isEager) return null;
    const hold = this.#secondaries.hold();
    return hold && this.#transact({ port, request, nonce, work }, hold);
  }

  /**
   * `attempts` counts only the runs that a transaction in the holder would have lost too: to its first
   * conflict, to a conflict in its turn, and with its socket.
   */
  async #transact<T>(
    transaction: Transaction<T>,
    first: ReturnType<Secondaries['hold']>,
  ): Promise<LocalEnd<T>> {
    const { region } = transaction.request;
    let lost = 0;
    let hadTurn = false;
    for (let runs = 1, next = first; ; runs++, next = this.#secondaries.hold()) {
      const hold = next instanceof Promise ? await next : next;
      if (hold === null || (region !== null && !hold.secondary.knowsTimeOf(region.table))) {
        hold?.release();
        return { lost };
      }
      const { holdersLost } = this;
      const { hasUnanswered } = this.calls;
      const { outcome, answer, sent, isInGroup } = await this.#runOnce(transaction, hold);
      const [given, hasTurn] = await answer;
      const verdict = given === 'waiting' ? await waitFor(transaction.port, sent!.member) : given;
      const writes = sent !== null && hasWrites(sent.member);
      // If the call fails for a run without writes, nothing is in doubt, and the holder can run it.
      if (typeof verdict !== 'string' && (writes || !isError(verdict))) {
        const result = conclude(outcome, verdict, sent, lost + 1);
        this.count++;
        return result;
      }
      // Work that only reads has no conflicts in the holder, nor has any with an earlier call.
      const isConflict = verdict === 'conflict' && (writes || 'error' in outcome) && !hasUnanswered;
      if (isConflict) lost = hadTurn ? lost + 1 : 1;
      else if (this.holdersLost > holdersLost) lost++;
      // If a turn was not enough, it needs one of the holder's, which hold back plain writes too.
      const mayRepeat = verdict === 'again' || (verdict === 'conflict' && !hadTurn);
      if (!mayRepeat || !writes || !isInGroup || runs === RUNS_MAX) {
        this.#debt = Math.min(this.#debt + DEBT_PER_FAILURE, 2 * DEBT_MAX);
        return { lost };
      }
      hadTurn = hasTurn;
    }
  }

  /** Runs the work, on a secondary that has just caught up, and sends it to the holder if need be. */
  async #runOnce<T>(transaction: Transaction<T>, hold: SecondaryHold): Promise<Ended<T>> {
    const { port, request, nonce, work } = transaction;
    const { hasUnanswered } = this.calls;
    const atCall = new LocalSnapshot(hold.secondary, port);
    const run = new LocalRun(hold.secondary, port);
    const outcome = await this.#start(run, atCall, () => run.run(request, work));
    const { snapshot } = run;
    const isInGroup = snapshot === this.#open?.snapshot;
    const group = isInGroup ? this.#open! : new Group(snapshot);
    const hasWritten = hasWrites(run);
    const mayBeStale = hasUnanswered || snapshot.tso < atCall.tso;
    // The members whose writes it has seen have gone to the holder without it.
    run.isVoid ||= !isInGroup && run.hasReadEarlier;
    const sent = run.finish(request, nonce, { hasFailed: 'error' in outcome, mayBeStale });
    const answer: Ended<T>['answer'] =
      sent === null ? [run.isVoid ? 'stale' : null, false] : group.add(sent.packed);
    group.isRunning = false;
    if (!isInGroup) {
      snapshot.memory.release();
      if (sent !== null) void this.#call(port, group, false);
    } else if (hasWritten && (sent === null || 'error' in outcome)) {
      // No later run may see writes that will not be committed.
      this.#send(port);
    }
    hold.release();
    this.#queue.leave(run);
    return { outcome, answer, sent, isInGroup };
  }

  /** Calls `begin` at once, and holds back the run's operations until it has a snapshot. */
  #start<R>(run: LocalRun, atCall: LocalSnapshot, begin: () => R): R {
    const { operations, port } = run;
    const { begun } = this.calls;
    let begunAtWait: number | null = null;
    // Work that may have read outside `tx` keeps the snapshot of its call, as in the holder.
    const mayMove = (): boolean => (begunAtWait ?? this.calls.begun) === begun;
    const start = this.#queue.enter(run) ?? this.#whenJoinable(port, run);
    if (start === null) this.#join(run, atCall);
    else {
      const resume = operations.pause();
      void start.then(async () => {
        const wait = mayMove() ? this.#whenJoinable(port, run) : null;
        if (wait !== null) await wait;
        if (mayMove()) this.#join(run, null);
        else run.snapshot = atCall;
        resume();
      });
    }
    const running = begin();
    if (operations.hasPromised) begunAtWait = this.calls.begun;
    return running;
  }

  /** Returns the leader's wait for the answer to the last group, or null. Sends a group that it cannot join. */
  #whenJoinable(port: HolderPort, run: LocalRun): Promise<void> | null {
    if (this.#open?.takes(run) === false) this.#send(port);
    const wait = this.#open === null ? this.#answered : null;
    if (wait !== null) this.#queue.hold(run, wait);
    return wait;
  }

  /** Adds the run to the open group, or opens one on the `present` snapshot, which it takes if null. */
  #join(run: LocalRun, present: LocalSnapshot | null): void {
    const { secondary, port } = run;
    if (this.#open === null) {
      // If the secondary cannot catch up, the holder finds what the runs have missed.
      if (present === null) secondary.catchUp();
      this.#open = new Group(present ?? new LocalSnapshot(secondary, port));
      this.#sendInTurn(port);
    }
    this.#open.isRunning = true;
    run.snapshot = this.#open.snapshot;
  }

  /** Sends the open group once the transactions of this tick have run, or wait for something. */
  #sendInTurn(port: HolderPort): void {
    const sender = { isOperating: false };
    void afterMicrotasks().then(async () => {
      await this.#queue.enter(sender);
      this.#send(port);
      this.#queue.leave(sender);
    });
  }

  /** Closes the open group, and sends its members. Even without any, the call must end a turn. */
  #send(port: HolderPort): void {
    const group = this.#open ?? (this.#turnOf && new Group(this.#turnOf));
    if (group === null) return;
    const hasTurn = this.#turnOf !== null;
    this.#open = this.#turnOf = null;
    if (!group.isRunning) group.snapshot.memory.release();
    if (group.packed.length === 0) return void (hasTurn && this.#call(port, group, true));
    const call = this.#call(port, group, true);
    const answered = within(this.#timers, ANSWER_WAIT_MS, call, undefined).then(() => {
      if (this.#answered === answered) this.#answered = null;
    });
    this.#answered = answered;
  }

  /** Never rejects. */
  async #call(port: HolderPort, group: Group, takesTurn: boolean): Promise<void> {
    const { snapshot, packed, answers } = group;
    try {
      const [verdicts, hasTurn] = (await port.commit(snapshot, packed, takesTurn)) as GroupAnswer;
      for (const [i, verdict] of verdicts.entries()) answers[i]!([verdict, hasTurn]);
      if (!hasTurn) return;
      this.#turnOf = snapshot;
      this.#sendInTurn(port);
    } catch (error) {
      for (const answer of answers) answer([toError(error), false]);
    }
  }
}

/** Returns the end of a member that was waiting. Never rejects. */
function waitFor(port: HolderPort, { nonce, uses }: Member): Promise<Verdict> {
  const writes = uses.flatMap((use) => use.writes);
  return port.waitFor(nonce, writes).catch(toError) as Promise<Verdict>;
}

/** Returns the result of a run that counts. Throws the error of its work, or that of its commit. */
function conclude<T>(
  outcome: WorkOutcome<T>,
  verdict: Exclude<Verdict, string>,
  sent: SentRun | null,
  attempts: number,
): LocalEnd<T> {
  if ('error' in outcome) throw outcome.error;
  if (isError(verdict)) throw verdict;
  const { value } = outcome;
  if (verdict === null || typeof verdict === 'bigint') return { tso: verdict, value, attempts };
  for (const [index, put] of verdict.hidden) sent!.packed.listeners[index]!(put);
  return { tso: verdict.tso, value, attempts };
}
