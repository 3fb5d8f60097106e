/**
 * Turns for interactive transactions that have lost a conflict, so that each commits in the end.
 *
 * Every contended row or range has a queue, the oldest transaction first. A transaction joins all
 * its queues in one step, holds nothing while it waits, and has its turn when it leads them all. So
 * turns cannot deadlock. No other transaction commits to these rows during the turn. If it loses
 * even so, its next turn also holds back plain writes of the rows that it lost on.
 *
 * The part of a range that a scan with a limit reads may move, as the head of a queue does. So a
 * turn holds back the transactions that have scanned any of the range that it asked for, and write
 * its table. Other writers of that range, such as a queue's producers, wait only after a second loss.
 *
 * Turns decide only who goes first. The conflict test decides who may commit, so a turn can end at
 * any time, and does when its lease runs out.
 */
import { mapKeyOf } from '../../../base/cell/index.ts';
import { invalidatesItself } from '../../../base/calls/index.ts';
import { currentScope, invariant } from '../../../io/index.ts';
import type { Env, Timer, WorkScope } from '../../../io/index.ts';
import type { ReadMeter } from '../../../base/calls/index.ts';
import { hasEntries, isInRange, overlap, rowSetOf } from '../state/row_set.ts';
import type { RowRange, ScannedRange, TableRows } from '../state/row_set.ts';
import type { TableState } from '../state/table_state.ts';
import { ReaderQueues } from './reader_queues.ts';
import { StartQueue } from './start_queue.ts';

/** A lease lasts this long, plus twice the time that the work took in its last attempt. */
export const TURN_LEASE_MS_MIN = 1000;
export const TURN_LEASE_MS_MAX = 10_000;

/** The client that does a transaction's work. */
export interface TransactClient {
  /** Names the transaction in the scope of the client's calls. */
  readonly id: string;
  /** The same for all transactions of the client. */
  readonly session: object;
  /** The rows and ranges on which the work has lost in the client's process, if it has. */
  readonly lost?: TableRows | undefined;
  /** Returns the meter of the call whose scan has this signal. */
  readonly meterOf?: (signal: AbortSignal | undefined) => ReadMeter | undefined;
}

/** A transaction that has lost a conflict, or has met another's turn. */
export class Contender {
  readonly id: string;
  readonly age: number;
  readonly session: object | null;
  /** The transactions from whose work it was called. It never waits for their turns. */
  readonly scope: WorkScope;
  /** The rows and ranges on which it has lost, in any attempt. */
  readonly lost: TableRows = new Map();
  /** The queues that its next turn joins. */
  readonly keys: Set<string> = new Set();
  /** The ranges for which its next turn queues. */
  readonly ranges: Map<TableState, ScannedRange[]> = new Map();
  /** The reads of its running attempt. A turn for a range covers the ranges among them too. */
  reads: TableRows | null = null;
  /** The attempts that it has lost in this process. From two on, its turn holds back plain writes. */
  losses = 0;
  workMs = 0;
  /** Set when a write of its own work was refused. The transaction fails with it. */
  refusal: Error | null = null;

  constructor(id: string, age: number, session: object | null, scope: WorkScope) {
    this.id = id;
    this.age = age;
    this.session = session;
    this.scope = scope;
  }

  /** Adds rows and ranges to its next turn. */
  reserve(sets: TableRows): void {
    for (const [table, { byKey, ranges }] of sets) {
      for (const key of byKey.keys()) this.keys.add(rowKey(table, key));
      for (const range of ranges) {
        const { from, to } = askedOf(range);
        this.keys.add(`${table.id}-${mapKeyOf(from)} ${mapKeyOf(to)}`);
        this.ranges.getOrInsert(table, []).push(range);
      }
    }
  }

  /** Records a loss on these rows and ranges, and adds them to its next turn. */
  lose(sets: TableRows): void {
    this.reserve(sets);
    for (const [table, { list, ranges }] of sets) {
      const lost = rowSetOf(this.lost, table);
      for (const row of list) lost.add(row);
      for (const range of ranges) lost.ranges.push(range);
    }
  }

  /** Returns whether a range of the table that its turn covers passes the test. */
  covers(table: TableState, test: (range: RowRange) => boolean): boolean {
    return [this.ranges.get(table), this.reads?.get(table)?.ranges].some((ranges) =>
      ranges?.some((range) => test(this.losses > 1 ? askedOf(range) : range)),
    );
  }

  /** Returns whether one of these scans has asked for a part of its contended ranges. */
  competesWith(table: TableState, scans: readonly ScannedRange[]): boolean {
    const own = this.ranges.get(table) ?? [];
    return own.some((range) => scans.some((scan) => overlap(askedOf(range), askedOf(scan))));
  }
}

const askedOf = (range: ScannedRange): RowRange => range.asked ?? range;
const rowKey = (table: TableState, key: string): string => `${table.id}:${key}`;

interface Turn {
  readonly contender: Contender;
  readonly keys: string[];
  readonly begin: () => void;
  /** Null while it waits. */
  lease: Timer | null;
}

export class Turns {
  /** Called when plain writes that were held back may go on. */
  onRelease: () => void = () => undefined;
  /** The transactions whose work is running again, by id. */
  readonly retrying: Map<string, Contender> = new Map();
  /** First attempts start in this queue, so that most need no turn. */
  readonly starts: StartQueue;
  readonly readerQueues: ReaderQueues;
  readonly #env: Pick<Env, 'timers' | 'random'>;
  readonly #turns = new Map<string, Turn>();
  readonly #queues = new Map<string, Turn[]>();
  /** Of the running turns, those that cover ranges, and those that hold back plain writes. */
  readonly #withRanges = new Set<Turn>();
  readonly #holding = new Set<Turn>();
  /** Keeps the ids of different stores apart. */
  #prefix: string | null = null;
  #age = 0;

  constructor(env: Pick<Env, 'timers' | 'random'>) {
    this.#env = env;
    this.starts = new StartQueue(env.timers);
    this.readerQueues = new ReaderQueues(env.timers);
  }

  /** Returns the age of a transaction that begins now. A lower number is older. */
  nextAge(): number {
    return this.#age++;
  }

  /** Returns the contender for a transaction. `client` is null if its work runs in this process. */
  contend(age: number, scope: WorkScope, client: TransactClient | null): Contender {
    this.#prefix ??= Buffer.from(this.#env.random.bytes(8)).toString('hex');
    return new Contender(client?.id ?? this.#prefix + age, age, client?.session ?? null, scope);
  }

  /** Ends the contender's turn, if it has one, and resolves when its next one begins or is denied. */
  take(contender: Contender): Promise<void> {
    const earlier = this.#remove(contender);
    return new Promise((begin) => {
      const keys = [...contender.keys].filter((key) => {
        const running = this.#runningAt(key);
        return running === null || !contender.scope.includes(running.contender.id);
      });
      // Work that outlasts the longest lease would block the others for nothing. The duration of a
      // first attempt does not count, because it may have shared the thread with many others.
      const isTooSlow = contender.losses > 1 && contender.workMs > TURN_LEASE_MS_MAX;
      if (keys.length === 0 || isTooSlow) begin();
      else this.#join({ contender, keys, begin, lease: null });
      this.#advance(earlier);
    });
  }

  /** Ends the contender's turn, if it has one. */
  end(contender: Contender): void {
    this.#advance(this.#remove(contender));
  }

  /** Whether any transaction has a turn, or waits for one. */
  get hasTurns(): boolean {
    return this.#turns.size > 0;
  }

  /**
   * Returns the keys of the queues whose running turns hold back a commit with this footprint.
   * Ignores the turns of `own` and of the transactions in `scope`.
   */
  findBlocking(footprint: TableRows, own: Contender | null, scope: WorkScope): string[] {
    const keys: string[] = [];
    const blocks = (turn: Turn | null): boolean =>
      turn !== null && turn.contender !== own && !scope.includes(turn.contender.id);
    // Of two running turns whose ranges overlap, only the later one yields.
    const ownTurn = own === null ? undefined : this.#turns.get(own.id);
    const yieldsTo = (turn: Turn): boolean =>
      ownTurn === undefined || !this.#withRanges.has(ownTurn) || goesFirst(turn, ownTurn);
    for (const [table, { byKey, list, ranges }] of footprint) {
      for (const key of byKey.keys())
        if (blocks(this.#runningAt(rowKey(table, key)))) keys.push(rowKey(table, key));
      const isWritten = (range: RowRange): boolean => list.some((row) => isInRange(row, range));
      for (const turn of this.#withRanges) {
        if (!blocks(turn) || !yieldsTo(turn)) continue;
        if (turn.contender.covers(table, isWritten) || turn.contender.competesWith(table, ranges))
          keys.push(turn.keys[0]!);
      }
    }
    return keys;
  }

  /** Returns whether the transaction of this id waits for a turn. */
  isWaiting(id: string): boolean {
    return this.#turns.get(id)?.lease === null;
  }

  /** Returns whether the running code is the work of a transaction that has its turn. */
  isCalledInTurn(): boolean {
    return currentScope().some((id) => this.#turns.has(id) && this.retrying.has(id));
  }

  /** Releases the plain writes that are blocked by the turns of remote clients. */
  stopHoldingForClients(): void {
    const { size } = this.#holding;
    for (const turn of this.#holding)
      if (turn.contender.session !== null) this.#holding.delete(turn);
    if (this.#holding.size < size) this.onRelease();
  }

  /** Whether no plain write has to wait or is refused. */
  get isIdle(): boolean {
    return this.retrying.size + this.#holding.size === 0;
  }

  /** Returns whether a plain write of the row has to wait for `onRelease`. */
  isHeld(table: TableState, row: Uint8Array): boolean {
    for (const { contender } of this.#holding) if (holds(contender, table, row)) return true;
    return false;
  }

  /** Returns the transaction of the scope that a write of this row would invalidate again, or null. */
  findInvalidated(
    table: TableState,
    row: Uint8Array,
    scope: WorkScope = currentScope(),
  ): Contender | null {
    for (const id of scope) {
      const contender = this.retrying.get(id);
      if (contender !== undefined && hasLost(contender, table, row)) return contender;
    }
    return null;
  }

  /** Throws TransactionConflictException, and fails the transaction that `findInvalidated` finds. */
  checkOwnWrite(table: TableState, row: Uint8Array, scope?: WorkScope): void {
    const contender = this.findInvalidated(table, row, scope);
    if (contender !== null) throw (contender.refusal ??= invalidatesItself(table, row));
  }

  #runningAt(key: string): Turn | null {
    const first = this.#queues.get(key)?.[0];
    return first === undefined || first.lease === null ? null : first;
  }

  #join(turn: Turn): void {
    invariant(!this.#turns.has(turn.contender.id), 'a transaction has one turn at a time');
    this.#turns.set(turn.contender.id, turn);
    for (const key of turn.keys) this.#enqueue(turn, key);
    this.#beginIfFirst(turn);
  }

  #enqueue(turn: Turn, key: string): void {
    const queue = this.#queues.getOrInsert(key, []);
    const before = queue.findLastIndex((one) => one.lease !== null || goesFirst(one, turn));
    queue.splice(before + 1, 0, turn);
  }

  /** Takes the contender's turn out of its queues, and returns their keys. */
  #remove(contender: Contender): readonly string[] {
    const turn = this.#turns.get(contender.id);
    if (turn === undefined) return [];
    this.#turns.delete(contender.id);
    turn.lease?.cancel();
    for (const key of turn.keys) {
      const queue = this.#queues.get(key)!;
      if (queue.length === 1) this.#queues.delete(key);
      else if (queue[0] === turn) queue.shift();
      else queue.splice(queue.indexOf(turn), 1);
    }
    this.#withRanges.delete(turn);
    if (this.#holding.delete(turn)) this.onRelease();
    const left = this.#queues.size + this.#withRanges.size + this.#holding.size;
    invariant(this.hasTurns || left === 0, 'no queue outlasts the last turn', left);
    return turn.keys;
  }

  #advance(keys: readonly string[]): void {
    const firsts = new Set(keys.flatMap((key) => this.#queues.get(key)?.[0] ?? []));
    for (const turn of [...firsts].sort((a, b) => (goesFirst(a, b) ? -1 : 1)))
      this.#beginIfFirst(turn);
  }

  #beginIfFirst(turn: Turn): void {
    if (turn.lease !== null || turn.keys.some((key) => this.#queues.get(key)![0] !== turn)) return;
    const { contender } = turn;
    // Ranges that overlap may have different queues, as those that end at the present time do.
    for (const other of this.#withRanges) {
      if (!goesFirst(other, turn)) continue;
      if (![...contender.ranges].some((scans) => other.contender.competesWith(...scans))) continue;
      turn.keys.push(other.keys[0]!);
      return this.#enqueue(turn, other.keys[0]!);
    }
    const leaseMs = Math.min(
      TURN_LEASE_MS_MIN + 2 * Math.round(contender.workMs),
      TURN_LEASE_MS_MAX,
    );
    turn.lease = this.#env.timers.after(leaseMs, () => this.#expire(contender), true);
    if (contender.losses > 1) this.#holding.add(turn);
    if (contender.ranges.size > 0) this.#withRanges.add(turn);
    turn.begin();
  }

  /**
   * Ends a turn whose lease has expired. The same client's waiting turns end too, because each
   * would block the other transactions for another lease.
   */
  #expire(stalled: Contender): void {
    const { session } = stalled;
    const ended = [...this.#turns.values()].filter(
      ({ contender, lease }) =>
        contender === stalled ||
        (lease === null && session !== null && contender.session === session),
    );
    this.#advance(ended.flatMap(({ contender }) => this.#remove(contender)));
    for (const { begin } of ended) begin();
  }
}

const hasLost = ({ lost }: Contender, table: TableState, row: Uint8Array): boolean =>
  lost.get(table)?.has(row) === true;

/**
 * Returns whether its turn holds back a plain write of the row. The entries of such a write are not
 * known yet, so as a last resort a turn on an index holds back those of all records.
 */
function holds(contender: Contender, table: TableState, row: Uint8Array): boolean {
  const isHeld = (range: RowRange): boolean =>
    isInRange(row, range) || (contender.losses > 2 && hasEntries(table, range));
  const lost = contender.lost.get(table);
  return lost !== undefined && (lost.hasRow(row) || contender.covers(table, isHeld));
}

/** A nested transaction goes first: an older one may be waiting for the work that it is part of. */
const goesFirst = ({ contender: a }: Turn, { contender: b }: Turn): boolean =>
  a.scope.length === b.scope.length ? a.age < b.age : a.scope.length > b.scope.length;
