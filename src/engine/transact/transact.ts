/**
 * Interactive transactions: read, write, read the own writes, commit all or nothing with one TSO. Over the rows of one
 * region (`table.transact`), or over any rows of any tables (`connection.transact`).
 *
 * A transaction reads what was applied when it began, synced or not, as read-modify-write does, and keeps its own writes in
 * memstores of its own, which lie over the regions'. It takes no locks while it runs. In the commit step it looks whether
 * anything that it has read (serializable), or is to write (snapshot), was written since: if not, it commits in that very
 * step; otherwise its work is done again from the start. So nobody waits for a slow transaction, and whoever makes another
 * start over has committed. Every answer waits for the read point, as always.
 */
import { joinHalves } from '../../cell/index.ts';
import {
  IllegalArgumentException,
  TransactionConflictException,
  checkOptionNames,
  shown,
} from '../../model/index.ts';
import type {
  GroupTransaction,
  Nonce,
  TransactOptions,
  TransactResult,
  TransactTable,
  TransactTarget,
  WideTransaction,
  WorkOptions,
} from '../../model/index.ts';
import { copyArgument } from '../../model/argument_copy.ts';
import { nonceBytes, toDurability } from '../../mutation/index.ts';
import type { MutationBuffer, Region } from '../../region/index.ts';
import type { CommitPart } from '../commit/commit_queue.ts';
import type { PastHold } from '../state/pins.ts';
import type { RegionServer } from '../region_server.ts';
import { reportHidden } from '../write/hidden_puts.ts';
import { hasSameVersion, lockedCommit } from '../write/locked_commit.ts';
import type { WritePlan } from '../write/locked_commit.ts';
import type { TableState } from '../state/table_state.ts';
import { TransactMemory } from './memory.ts';
import { TransactView } from './view.ts';

const OPTION_NAMES: ReadonlySet<string> = new Set(['durability', 'attemptsMax', 'nonce']);
const WORK_OPTION_NAMES: ReadonlySet<string> = new Set([
  'durability',
  'attemptsMax',
  'isolation',
  'label',
  'nonce',
]);
const ATTEMPTS_MAX = 50;
const BACKOFF_MS_MAX = 10;

interface Plan<W> {
  /** Opens the tables of an attempt; null with a gate to wait for. */
  readonly open: (attempt: Attempt) => W | Promise<void>;
  readonly what: string;
  readonly isSnapshot: boolean;
  /** For writes that request none, and the least that the commit gets; 0 for none. */
  readonly durability: number;
  readonly attemptsMax: number;
  readonly label: string | null;
  readonly nonce: Uint8Array | null;
}

/** A client's nonce for the commit, unless a write has one. It asks by it after a lost response. */
interface WithNonce {
  readonly nonce?: Nonce;
}

const nonceOf = ({ nonce }: WithNonce): Uint8Array | null =>
  nonce === undefined ? null : nonceBytes(nonce);

/**
 * Over one region of a table. Runs `work` until it commits. Throws what it throws, WrongRegionException,
 * TransactionConflictException.
 */
export async function transactInRegion<T>(
  server: RegionServer,
  tableName: string,
  target: TransactTarget,
  work: (tx: GroupTransaction) => Promise<T>,
  options: TransactOptions & WithNonce,
): Promise<TransactResult<T>> {
  checkWork(work);
  checkOptionNames(options, OPTION_NAMES, 'transact');
  const kept = copyArgument(target);
  return run(server, work, {
    open: (attempt) => {
      const table = server.catalog.writable(tableName);
      return table.gate ?? attempt.view(table, regionOf(server, table, kept));
    },
    what: `a transaction on table ${tableName}`,
    isSnapshot: false,
    durability: toDurability(options.durability),
    attemptsMax: options.attemptsMax ?? ATTEMPTS_MAX,
    label: null,
    nonce: nonceOf(options),
  });
}

/** Refuses what is no function, before anything is read. */
function checkWork(work: unknown): void {
  if (typeof work === 'function') return;
  throw new IllegalArgumentException(`transact takes a function, not ${shown(work)}`);
}

/** Over all tables. As `transactInRegion`. */
export async function transactOverAll<T>(
  server: RegionServer,
  work: (tx: WideTransaction) => Promise<T>,
  options: WorkOptions & WithNonce,
): Promise<TransactResult<T>> {
  checkWork(work);
  checkOptionNames(options, WORK_OPTION_NAMES, 'transact');
  const { isolation } = options;
  if (isolation !== undefined && isolation !== 'serializable' && isolation !== 'snapshot') {
    throw new IllegalArgumentException(
      `isolation is serializable or snapshot, not '${String(isolation)}'`,
    );
  }
  return run(server, work, {
    open: (attempt) => attempt,
    what: 'a transaction',
    isSnapshot: isolation === 'snapshot',
    durability: toDurability(options.durability),
    attemptsMax: options.attemptsMax ?? ATTEMPTS_MAX,
    label: options.label ?? null,
    nonce: nonceOf(options),
  });
}

async function run<T, W>(
  server: RegionServer,
  work: (tx: W) => Promise<T>,
  plan: Plan<W>,
): Promise<TransactResult<T>> {
  for (let attempt = 1; attempt <= plan.attemptsMax; attempt++) {
    const tx = new Attempt(server, plan.isSnapshot, plan.label);
    try {
      const opened = plan.open(tx);
      if (opened instanceof Promise) {
        await opened;
        attempt--;
        continue;
      }
      let value: T;
      try {
        value = await work(opened);
      } catch (error) {
        // It goes by what was read: that must be visible to everyone, and must have been so at one moment.
        if (await tx.isOutdated()) continue;
        throw error;
      } finally {
        tx.end();
      }
      const tso = await tx.commit(plan.durability, plan.nonce);
      if (tso !== undefined) return { tso, value, attempts: attempt };
    } finally {
      tx.release();
    }
    server.transactConflicts++;
    const wait = Math.min(attempt, BACKOFF_MS_MAX) * (server.env.random.bytes(1)[0]! / 256);
    if (attempt > 2) await server.env.timers.sleep(wait);
  }
  throw new TransactionConflictException(
    `${plan.what} conflicted with other commits ${plan.attemptsMax} times`,
  );
}

function regionOf(server: RegionServer, table: TableState, target: TransactTarget): Region {
  if (typeof target === 'object' && 'region' in target) {
    return server.splitter.region(table, target.region);
  }
  return table.regionOf(typeof target === 'string' ? Buffer.from(target, 'utf8') : target);
}

/** Ends the commit of an attempt that is stale or has a conflict: its work has to run again. */
class WriteConflict extends Error {}

class Attempt implements WideTransaction {
  readonly #server: RegionServer;
  readonly #isSnapshot: boolean;
  readonly #label: string | null;
  readonly #high: number;
  readonly #low: number;
  readonly #nowMs: number;
  readonly #views = new Map<TableState, TransactView>();
  readonly #hold: PastHold;
  readonly #memory: TransactMemory;
  /** A table was changed between the moment and its first use. */
  #isStale = false;
  /** Made while their table was being changed, perhaps by a commit at or below the moment. */
  readonly #early: TransactView[] = [];
  #isOver = false;

  constructor(server: RegionServer, isSnapshot: boolean, label: string | null) {
    const { readPoint, reads, pins } = server;
    this.#server = server;
    this.#isSnapshot = isSnapshot;
    this.#label = label;
    this.#memory = new TransactMemory(server);
    this.#nowMs = reads.clock.followedMs();
    this.#high = readPoint.appliedHigh;
    this.#low = readPoint.appliedLow;
    this.#hold = pins.hold(joinHalves(this.#high, this.#low), 'a transaction');
  }

  /** The work is done: what still runs of it is refused from now on. */
  end(): void {
    this.#isOver = true;
  }

  release(): void {
    this.#hold.release();
    this.#memory.release();
  }

  table(name: string): TransactTable {
    return this.view(this.#server.catalog.writable(name), null);
  }

  view(table: TableState, only: Region | null): TransactView {
    const known = this.#views.get(table);
    if (known !== undefined) return known;
    const moment = {
      server: this.#server,
      high: this.#high,
      low: this.#low,
      nowMs: this.#nowMs,
      isOver: () => this.#isOver,
      memory: this.#memory,
    };
    const at = joinHalves(this.#high, this.#low);
    if (table.describedTso > at || table.createdTso > at) this.#isStale = true;
    const view = new TransactView(moment, table, only);
    this.#views.set(table, view);
    if (table.gate !== null) this.#early.push(view);
    return view;
  }

  /** Waits until what was read is visible to everyone. True: it was written since, or a table or region changed. */
  async isOutdated(): Promise<boolean> {
    await this.#server.readPoint.whenPassed(this.#high, this.#low, undefined);
    return !this.#isValid() || this.#isReadOvertaken();
  }

  /** Whether its reads have shown the state of its moment, whatever came later. */
  #hasSeenItsMoment(): boolean {
    if (this.#isStale) return false;
    if (this.#early.some(({ seen }) => !hasSameVersion(seen))) return false;
    const { floors } = this.#server.past;
    for (const { id } of this.#views.keys()) if (floors.of(id) > this.#hold.tso) return false;
    return true;
  }

  /** Whether it has read one snapshot, and every table that it used still has that version. */
  #isValid(): boolean {
    const views = [...this.#views.values()];
    return this.#hasSeenItsMoment() && views.every(({ seen }) => hasSameVersion(seen));
  }

  #isReadOvertaken(): boolean {
    for (const view of this.#views.values()) if (view.isReadOvertaken()) return true;
    return false;
  }

  #isOvertaken(): boolean {
    if (!this.#isSnapshot) return this.#isReadOvertaken();
    for (const view of this.#views.values()) if (view.isWriteOvertaken()) return true;
    return false;
  }

  /** The commit's TSO; null if there was nothing to write; undefined: others wrote what counts, start over. */
  async commit(
    durability: number,
    ownNonce: Uint8Array | null,
  ): Promise<bigint | null | undefined> {
    const server = this.#server;
    const writers = [...this.#views.values()].filter(({ hasWrites }) => hasWrites);
    if (writers.length === 0) {
      // All of it was read as of one moment.
      await server.readPoint.whenPassed(this.#high, this.#low, undefined);
      return this.#hasSeenItsMoment() ? null : undefined;
    }
    const buffers: MutationBuffer[] = [];
    const nonce = writers.find((view) => view.nonce !== null)?.nonce ?? ownNonce;
    const commit = (): Promise<bigint> =>
      lockedCommit(server.queue, () => this.#plan(writers, durability, nonce, buffers));
    let tso: bigint;
    try {
      tso = await (nonce === null
        ? commit()
        : server.nonces.once(nonce, commit, (first) => Promise.resolve(first)));
    } catch (error) {
      if (error instanceof WriteConflict) return undefined;
      throw error;
    } finally {
      for (const buffer of buffers) server.rows.release(buffer);
    }
    await server.rows.acknowledged(tso);
    for (const { name, watched } of writers) await reportHidden(server, name, watched, tso);
    return tso;
  }

  /** Plans the commit. Buffers taken from the pool are added to `buffers`. Throws WriteConflict. */
  #plan(
    writers: readonly TransactView[],
    requested: number,
    nonce: Uint8Array | null,
    buffers: MutationBuffer[],
  ): WritePlan<bigint> {
    const server = this.#server;
    if (!this.#isValid()) throw new WriteConflict();
    let durability = requested;
    return {
      tables: writers.map(({ seen }) => seen),
      rows: writers.flatMap(({ table, rows }) =>
        rows.map((row) => ({ table, region: table.regionOf(row), row })),
      ),
      ownsIntents: false,
      isThrottledAfter: true,
      prepare: () => {
        const parts = new Map<Region, CommitPart>();
        for (const view of writers) {
          const bufferOf = (region: Region): MutationBuffer => {
            if (!parts.has(region)) {
              buffers.push(server.rows.take());
              parts.set(region, { table: view.table, region, mutation: buffers.at(-1)! });
            }
            return parts.get(region)!.mutation;
          };
          durability = Math.max(durability, view.encode(bufferOf, requested));
        }
        return [...parts.values()];
      },
      commit: (parts) => {
        if (!this.#isValid() || this.#isOvertaken()) throw new WriteConflict();
        server.queue.commitParts(parts, { durability, nonce, label: this.#label, batchMs: 0 });
        return server.readPoint.appliedTso;
      },
    };
  }
}
