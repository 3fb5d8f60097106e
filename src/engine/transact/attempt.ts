/**
 * One attempt of an interactive transaction. It reads what was applied when it began, synced or not,
 * as read-modify-write does, and keeps its writes to itself. It commits unless a row that it has read
 * (serializable) or written (snapshot isolation) was written since. Every outcome, an error too,
 * waits for the read point before the caller gets it.
 */
import { OperationList, transactionTable } from '../../front/index.ts';
import type { TransactRegion, TransactRequest, WorkOutcome } from '../../front/index.ts';
import type { TransactTable } from '../../model/index.ts';
import type { RegionBounds } from '../../mutation/index.ts';
import type { MutationBuffer, Region } from '../../region/index.ts';
import type { CommitPart } from '../commit/commit_queue.ts';
import { ConflictTest } from '../read/conflict_test.ts';
import type { RegionServer } from '../region_server.ts';
import type { PastHold } from '../state/pins.ts';
import type { TableRows } from '../state/row_set.ts';
import type { TableState } from '../state/table_state.ts';
import { reportHidden } from '../write/hidden_puts.ts';
import { lockedCommit, seeTable } from '../write/locked_commit.ts';
import type { LockedRow, WritePlan } from '../write/locked_commit.ts';
import { TransactMemory } from './memory.ts';
import type { Snapshot } from './own_writes.ts';
import { TransactView } from './view.ts';

/** `tso` is null if nothing was written. `rows` is empty if a table was altered or dropped. */
export type CommitOutcome =
  | { readonly state: 'done'; readonly tso: bigint | null }
  | { readonly state: 'lost'; readonly rows: TableRows };

const NOTHING_WRITTEN: CommitOutcome = { state: 'done', tso: null };
const STALE: CommitOutcome = { state: 'lost', rows: new Map() };

export class Attempt {
  readonly written: TableRows = new Map();
  readonly #read: TableRows = new Map();
  readonly #server: RegionServer;
  readonly #request: TransactRequest;
  readonly #defaultDurability: number;
  readonly #snapshot: Snapshot;
  readonly #hold: PastHold;
  readonly #operations = new OperationList();
  readonly #views: TransactView[] = [];
  /** The table that the work sees, for each of `#views`. */
  readonly #tables: TransactTable[] = [];

  constructor(server: RegionServer, request: TransactRequest, defaultDurability: number) {
    const { readPoint, reads, pins } = server;
    this.#server = server;
    this.#request = request;
    this.#defaultDurability = defaultDurability;
    const nowMs = reads.clock.followedMs();
    const { appliedHigh: high, appliedLow: low, appliedTso: tso } = readPoint;
    const memory = new TransactMemory(server);
    this.#snapshot = { server, tso, moment: { high, low, nowMs }, memory };
    this.#hold = pins.hold(tso, 'a transaction');
  }

  /** The rows and ranges in which another's write is a conflict. */
  get tested(): TableRows {
    return this.#request.isSnapshot ? this.written : this.#read;
  }

  /** The nonce of the commit: the first that a write carried, or else the request's. */
  get nonce(): Uint8Array | null {
    for (const { writes } of this.#views) if (writes.nonce !== null) return writes.nonce;
    return this.#request.nonce;
  }

  /** Runs the work and all operations that it begins. Never rejects. */
  run<T>(work: (tx: never, region: RegionBounds | null) => Promise<T>): Promise<WorkOutcome<T>> {
    const { catalog } = this.#server;
    const { region } = this.#request;
    return this.#operations.runWork(() => {
      if (region === null) {
        const table = (name: string): TransactTable => this.#open(catalog.writable(name), null);
        return work({ table } as never, null);
      }
      const table = catalog.writable(region.table);
      const bounds = this.#boundsOf(table, region);
      return work(this.#open(table, bounds) as never, bounds);
    });
  }

  /** The attempt keeps these bounds if the region splits meanwhile: a commit may span regions. */
  #boundsOf(table: TableState, { target }: TransactRegion): RegionBounds {
    const { encodedName, startKey, endKey } =
      'region' in target
        ? this.#server.splitter.region(table, target.region)
        : table.regionOf(target);
    return { encodedName, startKey, endKey };
  }

  #open(table: TableState, bounds: RegionBounds | null): TransactTable {
    const index = this.#views.findIndex((view) => view.table === table);
    if (index >= 0) return this.#tables[index]!;
    const view = new TransactView(this.#snapshot, table, bounds);
    this.#read.set(table, view.read);
    this.written.set(table, view.writes.rows);
    this.#views.push(view);
    this.#tables.push(transactionTable(this.#operations, view));
    return this.#tables.at(-1)!;
  }

  /** Ends an attempt whose work has failed. The error stands only if the reads behind it do. */
  async checkReads(): Promise<CommitOutcome> {
    const test = this.#conflictTest(this.#read);
    while (this.#isCurrent()) {
      const wait = test.update();
      if (wait === null) return lossOf(test) ?? NOTHING_WRITTEN;
      await wait;
    }
    return STALE;
  }

  /**
   * Commits the writes, unless there is a conflict. Returns null, with nothing written, if
   * `mayCommit` returns false in the commit step. Throws as that and as `lockedCommit` do.
   */
  async commit(mayCommit: () => boolean): Promise<CommitOutcome | null> {
    if (this.#views.every(({ writes }) => writes.isEmpty)) {
      return this.#views.every((view) => view.hasReadSnapshot) ? NOTHING_WRITTEN : STALE;
    }
    const test = this.#conflictTest(this.tested);
    const buffers: MutationBuffer[] = [];
    try {
      return await lockedCommit(this.#server.queue, () => this.#plan(test, mayCommit, buffers));
    } finally {
      for (const buffer of buffers) this.#server.rows.release(buffer);
    }
  }

  /** Buffers that the plan takes from the pool are added to `buffers`. */
  #plan(
    test: ConflictTest,
    mayCommit: () => boolean,
    buffers: MutationBuffer[],
  ): WritePlan<CommitOutcome | null> {
    const { queue, readPoint, rows: writer } = this.#server;
    const { label, durability: requested } = this.#request;
    let durability = requested;
    const rows: LockedRow[] = [];
    for (const [table, set] of this.written) {
      for (const row of set.rows.values()) rows.push({ table, region: table.regionOf(row), row });
    }
    return {
      // Also those that were only read: a bulk load has its TSO before the regions have its files.
      tables: this.#views.map(({ table }) => seeTable(table)),
      rows,
      ownsIntents: false,
      isThrottledAfter: true,
      prepare: () => {
        const parts = new Map<Region, CommitPart>();
        for (const { table, writes } of this.#isCurrent() ? this.#views : []) {
          const bufferOf = (row: Uint8Array): MutationBuffer => {
            const region = table.regionOf(row);
            if (!parts.has(region)) {
              buffers.push(writer.take());
              parts.set(region, { table, region, mutation: buffers.at(-1)! });
            }
            return parts.get(region)!.mutation;
          };
          const own = writes.encode(bufferOf, requested, this.#defaultDurability);
          durability = Math.max(durability, own);
        }
        return [...parts.values()];
      },
      obstacle: () => test.update(),
      commit: (parts) => {
        if (parts.length === 0 || !this.#isCurrent()) return STALE;
        if (test.found.size > 0 || !mayCommit()) return lossOf(test);
        queue.commitParts(parts, { durability, nonce: this.nonce, label, batchMs: 0 });
        return { state: 'done', tso: readPoint.appliedTso };
      },
    };
  }

  /** Waits until the commit or, for null, everything that was read is visible to all readers. */
  async acknowledged(tso: bigint | null): Promise<void> {
    const server = this.#server;
    const { high, low } = this.#snapshot.moment;
    if (tso === null) return server.readPoint.whenPassed(high, low, undefined);
    await server.rows.acknowledged(tso);
    for (const { name, writes } of this.#views) {
      if (writes.watched.length > 0) await reportHidden(server, name, writes.watched, tso);
    }
  }

  release(): void {
    this.#hold.release();
    this.#snapshot.memory.release();
  }

  #conflictTest(rows: TableRows): ConflictTest {
    const { high, low } = this.#snapshot.moment;
    return new ConflictTest(this.#server, rows, high, low);
  }

  #isCurrent(): boolean {
    return this.#views.every((view) => view.isCurrent && view.hasReadSnapshot);
  }
}

const lossOf = ({ found }: ConflictTest): CommitOutcome | null =>
  found.size === 0 ? null : { state: 'lost', rows: found };
