/**
 * Commits the transactions that another process has run on a secondary (`local_run.ts`). Those of a
 * group have read one snapshot, and each has seen the writes of those before it.
 *
 * The snapshot needs no pin. While its offer stands, nothing has been installed, so every later cell
 * is in a memstore and the conflict test is exact at once. A member that passes it has read what it
 * would read now. It then becomes an ordinary attempt, which decides on timestamps, sums and indexes.
 */
import { highOf, lowOf } from '../../../base/cell/index.ts';
import type { GroupSnapshot } from '../../../base/calls/index.ts';
import { Mistakes } from '../../../base/model/index.ts';
import { malformedPacked } from '../../../base/mutation/index.ts';
import { NO_SCOPE, afterMicrotasks, toError, within } from '../../../io/index.ts';
import type { Contender } from '../commit/turns.ts';
import { ConflictTest } from '../read/conflict_test.ts';
import type { RegionServer } from '../region_server.ts';
import { checkUserTable } from '../state/catalog.ts';
import { rowSetOf } from '../state/row_set.ts';
import type { TableRows } from '../state/row_set.ts';
import type { TableState } from '../state/table_state.ts';
import { Attempt } from './attempt.ts';
import type { CommitCheck, CommitOutcome } from './attempt.ts';
import { dependsOn, hasWrites, readMember } from './group_member.ts';
import type { Verdict } from './group_member.ts';

/** A group waits so long for a member's commit or for a turn, since that delays its other members. */
export const SHORT_WAIT_MS = 5;
const REQUEST = { region: null, isSnapshot: false, attemptsMax: 1, mistakes: Mistakes.IGNORED };

/** A member on its way through the holder. */
export interface Entry {
  readonly member: ReturnType<typeof readMember>;
  /** The size of the buffer of which its rows are views. */
  readonly size: number;
  /** The table of each use. */
  tables: readonly TableState[];
  /** The rows and ranges that it has read, and others have written. */
  conflicts: TableRows | null;
  /** Its commit is applied, or it has nothing to write. */
  isApplied: boolean;
  verdict: Verdict;
  /** Never rejects. */
  ended: Promise<Verdict> | null;
}

/** Begins the commits of one group. */
export class GroupCommit {
  readonly #engine: RegionServer;
  readonly #snapshot: GroupSnapshot;
  readonly #durability: number;
  /** The turn that the group has, and the one for the members that lose. */
  readonly #turns: { readonly own: Contender | null; readonly next: Contender };
  /** The rows of the members that have been passed without a commit. */
  readonly #unwritten: TableRows = new Map();
  #entries: Entry[] = [];
  /** The index of the member that is committing. */
  #at = 0;
  /** The later members were tested against all commits up to this one, except those of the group. */
  #testedTso: bigint;

  constructor(
    engine: RegionServer,
    snapshot: GroupSnapshot,
    durability: number,
    turns: { readonly own: Contender | null; readonly next: Contender },
  ) {
    this.#engine = engine;
    this.#snapshot = snapshot;
    this.#durability = durability;
    this.#turns = turns;
    this.#testedTso = snapshot.tso;
  }

  /** Returns the members when each is applied, has ended, or has been passed over. */
  async commit(packed: readonly Uint8Array[]): Promise<readonly Entry[]> {
    const { env, nonces, rows } = this.#engine;
    const entries = (this.#entries = packed.map((bytes) => this.#read(bytes)));
    addIndexedRows(entries);
    const repeat = (tso: bigint): Promise<bigint> => rows.acknowledged(tso).then(() => tso);
    let hasWaited = false;
    for (; this.#at < entries.length; this.#at++) {
      const entry = entries[this.#at]!;
      this.#testFrom(this.#at);
      const loss = this.#findLoss(entry);
      let onApplied = (): void => undefined;
      const first = async (): Promise<Verdict> => loss ?? this.#attempt(entry, () => onApplied());
      const end = (verdict: Verdict): Verdict => (entry.verdict = verdict);
      entry.ended = nonces
        .once(entry.member.nonce, first, repeat)
        .then(end, (error) => end(toError(error)));
      if (!entry.isApplied) {
        // Later members may have read its writes. A replace, for example, takes a few microtasks.
        const settled = new Promise<boolean>((resolve) => {
          onApplied = () => resolve(true);
          void entry.ended!.then(onApplied);
        });
        if (hasWaited || loss !== null) await Promise.race([settled, afterMicrotasks()]);
        else hasWaited = !(await within(env.timers, SHORT_WAIT_MS, settled, false));
      }
      if (!entry.isApplied) this.#passOver(entry);
    }
    return entries;
  }

  #isOffered(): boolean {
    return this.#engine.head.isOffered(this.#snapshot.offerId);
  }

  /** The bytes are copied, because a member that waits and a turn outlast the call. */
  #read(bytes: Uint8Array): Entry {
    const { catalog } = this.#engine;
    const member = readMember(Buffer.from(bytes));
    const tableOf = ({ tableId }: { readonly tableId: number }): TableState => {
      const table = catalog.byId(tableId);
      if (!table) throw malformedPacked(`no table has the id ${tableId}`);
      return catalog.writable(checkUserTable(table.name));
    };
    const tables = this.#isOffered() ? member.uses.map(tableOf) : [];
    const size = bytes.length;
    return {
      member,
      size,
      tables,
      conflicts: null,
      isApplied: false,
      verdict: 'waiting',
      ended: null,
    };
  }

  /** Tests members against the commits since the last test. Call it before each commit of the group. */
  #testFrom(index: number): void {
    const { appliedTso } = this.#engine.readPoint;
    if (appliedTso === this.#testedTso) return;
    const [high, low] = [highOf(this.#testedTso), lowOf(this.#testedTso)];
    this.#testedTso = appliedTso;
    for (const entry of this.#entries.slice(index)) {
      const read = new Map(entry.tables.map((table, i) => [table, entry.member.uses[i]!.read]));
      const test = new ConflictTest(this.#engine, read, high, low);
      if (!test.findsNoneInMemory()) entry.conflicts ??= test.found;
    }
  }

  #findLoss({ member, tables, conflicts }: Entry): Verdict {
    if (!this.#isOffered()) return 'stale';
    // A change that holds the write barrier may have its TSO, and not yet have installed its files.
    if (tables.some(({ gate }) => gate !== null)) return 'stale';
    if (conflicts !== null) return 'conflict';
    const missesWrite = (table: TableState, i: number): boolean =>
      dependsOn(member.uses[i]!, this.#unwritten.get(table)?.list ?? []);
    return this.#unwritten.size > 0 && tables.some(missesWrite) ? 'again' : null;
  }

  #passOver({ member, tables, conflicts, verdict }: Entry): void {
    const written: TableRows = new Map();
    for (const [i, table] of tables.entries()) {
      for (const { row } of member.uses[i]!.writes)
        for (const sets of [written, this.#unwritten]) rowSetOf(sets, table).add(row);
    }
    // Only a writer runs on its secondary again.
    if (!hasWrites(member) || (verdict !== 'conflict' && verdict !== 'again')) return;
    this.#turns.next.reserve(written);
    if (conflicts === null) return;
    this.#turns.next.lose(conflicts);
    this.#engine.transactConflicts++;
  }

  /** Makes the member's writes again, and commits them. Throws as `Attempt#commit` does. */
  async #attempt(entry: Entry, onApplied: () => void): Promise<Verdict> {
    const { turns } = this.#engine;
    const { durability, label, nonce, uses, hidden } = entry.member;
    const index = this.#at;
    const caller = { durability: this.#durability, replayMs: this.#snapshot.nowMs };
    const attempt = new Attempt(this.#engine, { ...REQUEST, durability, label, nonce }, caller);
    const mayCommit: CommitCheck = (parts) => {
      if (index === this.#at) this.#testFrom(index + 1);
      if (!turns.hasTurns) return true;
      const keys = turns.findBlocking(attempt.footprint(parts), this.#turns.own, NO_SCOPE);
      for (const key of keys) this.#turns.next.keys.add(key);
      return keys.length === 0;
    };
    try {
      // Its commit shares a sync with those of the later members.
      if (index + 1 < this.#entries.length) attempt.operations.onApplied = () => undefined;
      const views = entry.tables.map((table, i) => attempt.open(table, null, uses[i]!.read));
      try {
        for (const [i, view] of views.entries()) {
          const wait = view.replay(uses[i]!.writes);
          if (wait !== null) await wait;
        }
      } catch {
        // The work must get this error from its operation, where it can handle it.
        return 'stale';
      }
      let end: CommitOutcome | null | Promise<CommitOutcome | null> = attempt.commit(mayCommit);
      if (end instanceof Promise) end = await end;
      if (end === null || end.state === 'lost') return 'again';
      const { tso } = end;
      if (index === this.#at && tso !== null) this.#testedTso = tso;
      entry.isApplied = true;
      onApplied();
      await attempt.acknowledged(tso);
      return tso !== null && hidden.length > 0 ? { tso, hidden } : tso;
    } finally {
      attempt.release();
    }
  }
}

/**
 * The entries that a member has read come from the records as the earlier members have left them. So
 * even a blind write of such a record must lose to another commit of it, and take the reader along.
 */
function addIndexedRows(entries: readonly Entry[]): void {
  const indexed = new Set<number>();
  for (const { member } of entries.toReversed()) {
    for (const { tableId, read, readsEntries, writes } of member.uses) {
      if (indexed.has(tableId)) for (const { row } of writes) read.add(row);
      if (readsEntries) indexed.add(tableId);
    }
  }
}
