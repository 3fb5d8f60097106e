/** Answers one client's groups of local transactions, and keeps its turn between them. */
import { mapKeyOf } from '../../../base/cell/index.ts';
import type { GroupSnapshot, StandInRead } from '../../../base/calls/index.ts';
import { malformedPacked } from '../../../base/mutation/index.ts';
import { NO_SCOPE, within } from '../../../io/index.ts';
import type { Contender } from '../commit/turns.ts';
import type { RegionServer } from '../region_server.ts';
import type { TableRows } from '../state/row_set.ts';
import { GROUP_BYTES, GROUP_MEMBERS_MAX } from './group_member.ts';
import type { GroupAnswer, Verdict } from './group_member.ts';
import { readInStead } from './stand_in.ts';

import { GroupCommit, SHORT_WAIT_MS } from './group_commit.ts';
import type { Entry } from './group_commit.ts';

/** The wait for a turn if all have lost. Otherwise each would use up its runs, and take a turn alone. */
const TURN_WAIT_MS = 2000;
/** These bound the memory of the conflicts that are kept. Without one, work runs once more. */
const LOSSES_KEPT = 256;
const LOSS_BYTES_MAX = 16 * 1024;

/** The groups of one client. */
export class GroupCommitter {
  readonly #engine: RegionServer;
  readonly #durability: number;
  readonly #session: object;
  /** The members that were answered with `waiting`, by the `mapKeyOf` of their nonce. */
  readonly #waiting = new Map<string, Promise<Verdict>>();
  /** The latest conflicts, likewise. */
  readonly #losses = new Map<string, TableRows>();
  #turn: Contender | null = null;
  #isClosed = false;

  constructor(engine: RegionServer, durability: number, session: object) {
    this.#engine = engine;
    this.#durability = durability;
    this.#session = session;
  }

  /**
   * Commits packed members in their order. With `takesTurn` the group ends the client's turn, and
   * asks for one if members have lost. Throws IllegalArgumentException before any commit.
   */
  commit(
    at: GroupSnapshot,
    packed: readonly Uint8Array[],
    takesTurn: boolean,
  ): Promise<GroupAnswer> {
    return new Promise((resolve, reject) => {
      // The store must also stay open for the members that end after the answer.
      const commit = async (): Promise<void> => {
        const [entries, hasTurn] = await this.#commit(at, packed, takesTurn);
        const waiting = entries.filter(({ verdict }) => verdict === 'waiting');
        for (const { member, ended } of waiting) this.#waiting.set(mapKeyOf(member.nonce), ended!);
        resolve([entries.map(({ verdict }) => verdict), hasTurn]);
        for (const { ended } of waiting) await ended;
      };
      this.#engine.track(commit).catch(reject);
    });
  }

  async #commit(
    snapshot: GroupSnapshot,
    packed: readonly Uint8Array[],
    takesTurn: boolean,
  ): Promise<[entries: readonly Entry[], hasTurn: boolean]> {
    const bytes = packed.reduce((sum, { length }) => sum + length, 0);
    if (packed.length > GROUP_MEMBERS_MAX || bytes > 2 * GROUP_BYTES)
      throw malformedPacked('the group is too large');
    const { turns, readPoint, env } = this.#engine;
    const own = takesTurn ? this.#turn : null;
    const age = turns.nextAge();
    const next = turns.contend(age, NO_SCOPE, { id: `group ${age}`, session: this.#session });
    const group = new GroupCommit(this.#engine, snapshot, this.#durability, { own, next });
    const entries = await group.commit(packed);
    const applied = entries.filter(({ isApplied }) => isApplied);
    // It joins the queues before its last turn ends, as a single transaction does.
    const turn = takesTurn && next.keys.size > 0 ? turns.take(next).then(() => true) : null;
    if (own !== null) turns.end(own);
    const waitMs = applied.length > 0 ? SHORT_WAIT_MS : TURN_WAIT_MS;
    const hasTurn = turn !== null && (await within(env.timers, waitMs, turn, false));
    if (hasTurn && !this.#isClosed) this.#keepTurn(next);
    else turns.end(next);
    const ends: Promise<unknown>[] = applied.map(({ ended }) => ended!);
    // The next snapshot must show the commits that members have lost to.
    if (applied.length < entries.length) ends.push(readPoint.whenReadable(null).catch(() => null));
    await Promise.all(ends);
    for (const entry of entries) if (entry.verdict === 'conflict') this.#noteLoss(entry);
    return [entries, hasTurn];
  }

  #noteLoss({ member, size, conflicts }: Entry): void {
    if (size > LOSS_BYTES_MAX) return;
    const losses = this.#losses;
    losses.set(mapKeyOf(member.nonce), conflicts!);
    if (losses.size > LOSSES_KEPT) losses.delete(losses.keys().next().value!);
  }

  /** Returns the rows on which the transaction of this nonce has lost on its secondary, if it has. */
  lossOf(nonce: Uint8Array): TableRows | undefined {
    return this.#losses.size === 0 ? undefined : this.#losses.get(mapKeyOf(nonce));
  }

  /** Returns the end of a member that was `waiting`, also on an earlier socket or in an earlier holder. */
  waitFor(nonce: Uint8Array): Promise<Verdict> {
    const { nonces, rows } = this.#engine;
    const ended = this.#waiting.get(mapKeyOf(nonce));
    this.#waiting.delete(mapKeyOf(nonce));
    const repeat = (tso: bigint): Promise<bigint> => rows.acknowledged(tso).then(() => tso);
    return this.#engine.track(
      () => ended ?? nonces.once<Verdict>(nonce, async () => 'stale', repeat),
    );
  }

  /** As `readInStead`. */
  read(at: Omit<GroupSnapshot, 'offerId'>, read: StandInRead): Promise<unknown> {
    return this.#engine.track(() => readInStead(this.#engine, at, read));
  }

  #keepTurn(turn: Contender | null): void {
    if (this.#turn !== null) this.#engine.turns.end(this.#turn);
    this.#turn = turn;
  }

  /** Ends the client's turn. */
  close(): void {
    this.#isClosed = true;
    this.#keepTurn(null);
  }
}
