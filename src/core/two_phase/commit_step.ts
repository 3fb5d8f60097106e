/**
 * Commits a two-phase transaction's cells and its ledger rows with one TSO and one WAL record,
 * over any tables and regions. Cells go to the regions that hold their rows at the commit.
 */
import { equalBytes, highOf, lowOf, putU32, rowIn } from '../../base/cell/index.ts';
import { NATIVE_TIMING, seeTable } from '../engine/index.ts';
import type {
  CommitPart,
  LockedRow,
  TransactionHost,
  SeenTable,
  TableState,
  WritePlan,
} from '../engine/index.ts';
import { invariant } from '../../io/index.ts';
import { MutationBuffer } from '../../storage/region/index.ts';
import type { Region } from '../../storage/region/index.ts';
import { FSYNC_WAL } from '../../base/mutation/index.ts';
import type { CellGroup } from './cells.ts';
import type { Ledger, LedgerPut } from './ledger.ts';

export interface TransactionCommit {
  readonly puts: readonly LedgerPut[];
  readonly groups: readonly CellGroup[];
  /** The index entries of a staged transaction that depend on these rows. */
  readonly entries?: { rows(): LockedRow[]; parts(): Promise<CommitPart[]> } | undefined;
  readonly txnId: bigint;
  /** Null for a commit that only updates the status table. */
  readonly label: string | null;
  readonly isFresh: boolean;
  readonly isDistinct: boolean;
  /** Runs in the step, right before the commit. Throws why it must not be made. */
  readonly check?: () => void;
  /** Runs in the step, right after the commit. */
  readonly applied?: (tso: bigint) => void;
  /** Returns the error to throw if a group's table or family is gone. */
  readonly gone?: (tableId: number) => Error;
}

/** The transaction's cells by region, and the rows and tables that they touch. */
interface Placement {
  readonly parts: CommitPart[];
  readonly rows: LockedRow[];
  readonly tables: SeenTable[];
}

/** Commits and returns the TSO once the read point has passed it. Throws what `check` throws. */
export async function commitTransaction(
  engine: TransactionHost,
  ledger: Ledger,
  commit: TransactionCommit,
): Promise<bigint> {
  invariant(commit.puts.length > 0, 'a transaction commit writes to the ledger');
  const ledgerTable = await ledger.ensure();
  const tso = await engine.rows.commitAfterQueued(() =>
    planCommit(engine, ledger, ledgerTable, commit),
  );
  return engine.readPoint.whenPassed(highOf(tso), lowOf(tso), tso);
}

function planCommit(
  engine: TransactionHost,
  ledger: Ledger,
  ledgerTable: TableState,
  commit: TransactionCommit,
): WritePlan<bigint> {
  const { parts, rows, tables } = placeCells(engine, commit);
  const own = new MutationBuffer();
  const tsoAt = ledger.encode(own, ledgerTable, commit.puts);
  const region = ledgerTable.regionOf(commit.puts[0]!.row);
  parts.push({ table: ledgerTable, region, mutation: own });
  tables.push(seeTable(ledgerTable));
  const late = commit.entries?.rows() ?? [];
  for (const table of new Set(late.map((row) => row.table))) tables.push(seeTable(table));
  const addEntries = async (): Promise<CommitPart[]> => {
    parts.unshift(...(await commit.entries!.parts()));
    return parts;
  };
  return {
    tables,
    rows: late.length > 0 ? late : rows,
    ownsIntents: true,
    isThrottledAfter: true,
    hasEntries: late.length > 0,
    prepare: late.length > 0 ? addEntries : () => parts,
    obstacle: () => reachRows(engine, commit, parts),
    commit: () => {
      commit.check?.();
      engine.queue.commitParts(parts, {
        durability: FSYNC_WAL,
        nonce: null,
        label: commit.label,
        timing: NATIVE_TIMING,
        transaction: commit.label === null ? null : commit.txnId,
        stamped: (high, low) => {
          if (tsoAt < 0) return;
          putU32(own.buf, tsoAt, high);
          putU32(own.buf, tsoAt + 4, low);
        },
      });
      const tso = engine.readPoint.appliedTso;
      commit.applied?.(tso);
      return tso;
    },
  };
}

/**
 * The cells of a two-phase commit have the millisecond of its TSO, which is all that staged files
 * know. So this moves the oracle to the time of its rows. Returns null when it is there, else a wait.
 */
function reachRows(
  { oracle, queue: { rowTimes } }: TransactionHost,
  { isFresh, groups }: TransactionCommit,
  parts: readonly CommitPart[],
): Promise<void> | null {
  if (!isFresh && groups.length === 0) return null;
  oracle.follow();
  const ms = isFresh ? rowTimes.freshMs : rowTimes.choose(parts, NATIVE_TIMING);
  return oracle.tryReach(ms, true);
}

/** Distributes the cells over the current regions. Throws if a table or family is gone. */
function placeCells(engine: TransactionHost, commit: TransactionCommit): Placement {
  const plan: Placement = { parts: [], rows: [], tables: [] };
  const buffers = new Map<Region, MutationBuffer>();
  for (const group of commit.groups) {
    const table = engine.catalog.byId(group.tableId);
    const familyIndex = table?.families.findIndex(({ id }) => id === group.familyId) ?? -1;
    if (table === undefined || familyIndex < 0) {
      throw commit.gone?.(group.tableId) ?? new Error(`table ${group.tableId} is gone`);
    }
    if (!plan.tables.some((seen) => seen.table === table)) plan.tables.push(seeTable(table));
    let last: Uint8Array = new Uint8Array(0);
    let region: Region | null = null;
    for (let i = 0; i < group.at.length; i++) {
      const at = group.at[i]!;
      const row = rowIn(group.buf, at);
      if (!equalBytes(row, last)) {
        if (region === null || !region.contains(row)) region = table.regionOf(row);
        plan.rows.push({ table, region, row });
        last = row;
      }
      let buffer = buffers.get(region!);
      if (buffer === undefined) {
        buffer = new MutationBuffer();
        buffers.set(region!, buffer);
        const distinct = commit.isDistinct;
        plan.parts.push({ table, region: region!, mutation: buffer, distinct });
      }
      buffer.addStaged(familyIndex, group.buf, at, group.length[i]!);
    }
  }
  return plan;
}
