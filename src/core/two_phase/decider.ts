/**
 * Prepares, commits and aborts transactions, each by a commit to the status table. The state in
 * memory changes in the commit step; the call returns when that commit is on disk.
 */
import type { TransactionHost, TableState } from '../engine/index.ts';
import { RowIntents } from '../engine/index.ts';
import { joinHalves } from '../../base/cell/index.ts';
import { DiskFullException, invariant } from '../../io/index.ts';
import { STAGED_REMEDY } from '../../storage/manifest/index.ts';
import { TableHasPreparedTransactions, TransactionException } from '../../base/model/index.ts';
import type { AbortReason } from '../../base/model/index.ts';
import { physicalMsOf } from '../../storage/tso/index.ts';
import { decodeGroups, digestOf } from './cells.ts';
import { commitTransaction } from './commit_step.ts';
import { Conflict, ConflictCheck, LookAgain, rowsOfGroup } from './conflicts.ts';
import type { TransactionKnobs } from './knobs.ts';
import { preparedPuts, recordBytes, recordPuts, slotRow } from './ledger.ts';
import type { Ledger, LedgerPut, LedgerRecord, LedgerSlot } from './ledger.ts';
import type { TransactionMetrics } from './metrics.ts';
import { placedGroups } from './origins.ts';
import type { Registry } from './registry.ts';
import { IndexesChanged } from './staging/loaded_indexes.ts';
import type { SharedMemory } from './staging/staging.ts';
import { CorruptData } from './staging/stager.ts';
import type { Stager } from './staging/stager.ts';
import { heuristicMark, recordOfTxn, txnOfRecord } from './txn.ts';
import type { Txn } from './txn.ts';
import { readStagedRows } from './written_rows.ts';
import { isXaBranch } from './xid.ts';

/** The source of a decision: XA's verbs, or anything else (another interface, a timeout, a drop). */
export type DecidedBy = 'xa' | 'other';

interface DeciderDependencies {
  readonly memory: SharedMemory;
  readonly engine: TransactionHost;
  readonly ledger: Ledger;
  readonly registry: Registry;
  readonly metrics: TransactionMetrics;
  readonly stager: Stager;
  readonly knobs: () => TransactionKnobs;
}

const NOTHING: Uint8Array = new Uint8Array(0);

export class Decider {
  readonly #deps: DeciderDependencies;
  #movedDeadlines = new Set<Txn>();

  constructor(deps: DeciderDependencies) {
    this.#deps = deps;
  }

  // ---- prepare ------------------------------------------------------------------------------------------------------

  /** Makes the folded transaction PREPARED, durably. Throws TXN_CONFLICT and TXN_ABORTED, having aborted it. */
  async prepare(txn: Txn, timeoutMs: number): Promise<void> {
    noteTouched(txn);
    const nowMs = this.#deps.engine.oracle.nowMs();
    const change = { state: 'PREPARED', preparedMs: nowMs, expiresMs: nowMs + timeoutMs } as const;
    const conflicts = new ConflictCheck(this.#deps, txn);
    try {
      for (;;) {
        await conflicts.look();
        try {
          await this.#writePrepared(txn, recordOfTxn(txn, change), conflicts, () => {
            txn.state = 'PREPARED';
            txn.preparedMs = nowMs;
            txn.expiresMs = nowMs + timeoutMs;
            txn.block = null;
            // Its intents now keep other writes out, so it needs no history.
            txn.hold?.release();
            this.#forgetLoads(txn);
          });
          return;
        } catch (error) {
          this.#release(txn);
          if (!(error instanceof LookAgain)) throw error;
          await error.gate;
        }
      }
    } catch (error) {
      await this.#abortIfRefused(txn, error);
      if (txn.state === 'OPEN') txn.touched.clear();
      throw error;
    }
  }

  async #writePrepared(
    txn: Txn,
    record: LedgerRecord,
    conflicts: ConflictCheck,
    applied: () => void,
  ): Promise<void> {
    const { engine, ledger, registry } = this.#deps;
    const { id } = txn.facts;
    const slot = registry.takeSlot(txn);
    await commitTransaction(engine, ledger, {
      puts: preparedPuts(record, slot, txn.block),
      groups: [],
      txnId: id,
      label: null,
      isFresh: false,
      isDistinct: true,
      check: () => {
        invariant(txn.state === 'OPEN' && txn.digest !== null, 'a prepare follows the seal');
        invariant((txn.block === null) === record.isStaged, 'cells are in a block or in files');
        this.#checkTables(txn);
        conflicts.confirm();
        if (!txn.isBlind) this.#takeIntents(txn);
      },
      applied,
    });
  }

  /** Runs in the commit step. Throws if a table or family is gone, or is being changed. */
  #checkTables(txn: Txn): void {
    for (const [tableId, familyIds] of txn.touched) {
      const table = this.#deps.engine.catalog.byId(tableId);
      if (table === undefined) throw new TableGone(txn);
      if (table.gate !== null) throw new LookAgain(table.gate);
      if (txn.indexes?.areCurrent === false) throw new IndexesChanged();
      const known = new Set(table.families.map(({ id }) => id));
      for (const id of familyIds) if (!known.has(id)) throw new TableGone(txn);
    }
  }

  #takeIntents(txn: Txn): void {
    const intent = { label: txn.facts.label, txnId: txn.facts.id };
    txn.intents = txn.groups.map((group) => ({ tableId: group.tableId, rows: rowsOfGroup(group) }));
    for (const { tableId, rows } of txn.intents) {
      const held = this.#intentsOf(tableId);
      for (const row of rows) if (held?.of(row) === null) held.put(row, intent);
    }
    for (const [{ tableId }, chunks] of txn.stagedRows) {
      for (const rows of chunks) this.#intentsOf(tableId)?.putStaged(rows, intent);
    }
  }

  #dropIntents(txn: Txn): void {
    for (const { tableId, rows } of txn.intents) {
      const held = this.#intentsOf(tableId);
      for (const row of rows) held?.remove(row, txn.facts.id);
    }
    for (const [{ tableId }, chunks] of txn.stagedRows) {
      for (const rows of chunks) this.#intentsOf(tableId)?.removeStaged(rows);
    }
    txn.intents = [];
  }

  /** Returns null if the table is gone. */
  #intentsOf(tableId: number): RowIntents | null {
    const { engine, knobs } = this.#deps;
    const table = engine.catalog.byId(tableId);
    if (table === undefined) return null;
    const waitMs = (): number => knobs().txn_intent_wait_ms;
    return (table.intents ??= new RowIntents(table, { timers: engine.env.timers, waitMs }));
  }

  /** Releases the intents and the slot of a failed prepare. */
  #release(txn: Txn): void {
    if (txn.state !== 'OPEN') return;
    this.#dropIntents(txn);
    this.#deps.registry.giveSlot(txn);
  }

  // ---- the decision -------------------------------------------------------------------------------------------------

  /** Commits a PREPARED transaction, or a folded OPEN one in one phase. */
  async commit(txn: Txn, by: DecidedBy): Promise<void> {
    if (txn.corrupt !== null) throw dataCorrupt(txn, txn.corrupt);
    if (txn.state === 'OPEN') noteTouched(txn);
    const conflicts = txn.state === 'OPEN' ? new ConflictCheck(this.#deps, txn) : null;
    for (;;) {
      try {
        if (conflicts !== null) await conflicts.look();
        await this.#writeCommitted(txn, isHeuristicDecision(txn, by), () => {
          checkUndecided(txn);
          if (conflicts === null) return;
          this.#checkTables(txn);
          conflicts.confirm();
        });
        break;
      } catch (error) {
        if (error instanceof CorruptData) throw dataCorrupt(txn, error.message);
        await this.#abortIfRefused(txn, error);
        if (!(error instanceof LookAgain)) throw error;
        await error.gate;
      }
    }
    this.#deps.metrics.commits++;
    this.#finished(txn);
  }

  async #writeCommitted(txn: Txn, isHeuristic: boolean, check: () => void): Promise<void> {
    const { engine, ledger, stager } = this.#deps;
    const commit = {
      txnId: txn.facts.id,
      label: txn.facts.label,
      isFresh: txn.isFresh,
      isDistinct: txn.facts.timestamps === 'commit',
      check,
      applied: (tso: bigint) => {
        txn.isHeuristic = isHeuristic;
        this.#decided(txn, 'COMMITTED', null, tso);
      },
      gone: () => new TableGone(txn),
    };
    const nowMs = engine.oracle.nowMs();
    const record = recordOfTxn(txn, {
      state: 'COMMITTED',
      finishedMs: nowMs,
      expiresMs: null,
      ...heuristicMark(isHeuristic),
    });
    txn.finishedMs = nowMs;
    const puts = endPuts(txn, record);
    if (txn.staged !== null) await stager.link(txn, { ...commit, puts });
    else await commitTransaction(engine, ledger, { ...commit, groups: txn.groups, puts });
  }

  /** If the error is a conflict or a dropped table, aborts and throws the caller's error. */
  async #abortIfRefused(txn: Txn, error: unknown): Promise<void> {
    if (!(error instanceof Conflict || error instanceof TableGone)) return;
    await this.abort(txn, error instanceof Conflict ? 'CONFLICT' : 'TABLE_DROPPED');
    throw error.refusal;
  }

  /** Aborts an undecided transaction. Throws TXN_COMMITTED if a commit came first. */
  async abort(txn: Txn, reason: AbortReason, by: DecidedBy = 'other'): Promise<void> {
    const { engine, ledger, metrics, stager } = this.#deps;
    if (txn.state === 'ABORTED') return;
    const nowMs = engine.oracle.nowMs();
    const isHeuristic = isHeuristicDecision(txn, by);
    const change = { state: 'ABORTED', reason, finishedMs: nowMs, expiresMs: null } as const;
    const tso = await commitTransaction(engine, ledger, {
      puts: endPuts(txn, recordOfTxn(txn, { ...change, ...heuristicMark(isHeuristic) })),
      groups: [],
      txnId: txn.facts.id,
      label: null,
      isFresh: false,
      isDistinct: true,
      check: () => checkUndecided(txn),
      applied: () => {
        txn.finishedMs = nowMs;
        txn.isHeuristic = isHeuristic;
        this.#decided(txn, 'ABORTED', reason, null);
      },
    });
    metrics.aborted(reason);
    try {
      await stager.discard(txn, tso);
    } catch (error) {
      // The transaction is ABORTED regardless, and the next open removes the files.
      engine.logger.warn(
        { label: txn.facts.label, error },
        'failed to remove the files of an aborted transaction',
      );
    }
    this.#finished(txn);
  }

  #decided(
    txn: Txn,
    state: 'COMMITTED' | 'ABORTED',
    reason: AbortReason | null,
    tso: bigint | null,
  ): void {
    txn.state = state;
    txn.reason = reason;
    txn.tso = tso;
    this.#dropIntents(txn);
  }

  /** Drops a transaction from memory once its decision is on disk. */
  #finished(txn: Txn): void {
    this.#deps.registry.remove(txn);
    txn.hold?.release();
    txn.groups = [];
    txn.block = null;
    this.#forgetLoads(txn);
  }

  #forgetLoads(txn: Txn): void {
    this.#deps.memory.give(txn.batches);
    txn.batches = [];
    txn.batchBytes = 0;
    txn.requests.clear();
  }

  // ---- drops --------------------------------------------------------------------------------------------------------

  /**
   * Throws TableHasPreparedTransactions or, with `force`, aborts those transactions. Runs behind
   * the table's write barrier.
   */
  async guardDrop(table: TableState, familyIds: readonly number[], force: boolean): Promise<void> {
    const holders = [...this.#deps.registry.all()].filter(
      (txn) => txn.state === 'PREPARED' && txn.touches(table.id, familyIds),
    );
    if (holders.length === 0) return;
    if (!force) {
      const labels = holders.map(({ facts }) => facts.label);
      const shown = labels.slice(0, 10).join(', ') + (labels.length > 10 ? ', …' : '');
      throw new TableHasPreparedTransactions(
        `${table.name} has cells of ${labels.length} prepared transactions: ${shown}; decide them, or use force`,
      );
    }
    for (const txn of holders) await this.abort(txn, 'TABLE_DROPPED');
  }

  // ---- recovery -----------------------------------------------------------------------------------------------------

  /**
   * Loads the prepared transactions at open. Their deadlines move by the downtime, which counts
   * from the last commit or from `downSinceMs`, whichever is earlier. It changes nothing before it
   * has read all rows that it needs.
   */
  async recover(downSinceMs: number | null): Promise<void> {
    const { engine, ledger, registry, stager } = this.#deps;
    const found = await ledger.slots();
    const forgottenTo = await ledger.forgottenTo();
    const fates = await stager.fates();
    const { slotCount } = found;
    const slots = await this.#withoutBrokenOff(found.slots);
    // Nothing was committed since the open, so the read point is the last commit before it.
    const lastMs = physicalMsOf(joinHalves(engine.readPoint.high, engine.readPoint.low));
    const fromMs = downSinceMs === null ? lastMs : Math.min(lastMs, downSinceMs);
    const downMs = lastMs === 0 ? 0 : Math.max(0, engine.oracle.nowMs() - fromMs);
    const prepared = slots.map((slot) => this.#recovered(slot, downMs));
    await stager.recover(prepared, fates);
    for (const txn of prepared) if (!txn.isBlind) await readStagedRows(engine, txn);
    registry.recovered(prepared, slotCount);
    registry.forgottenTo = forgottenTo;
    for (const txn of prepared) this.#watch(txn);
    this.#movedDeadlines = new Set(prepared);
    await this.saveDeadlines();
  }

  /** Loads the transactions that a restore has written. They already have their slots. */
  async takeOver(ids: ReadonlySet<string>): Promise<void> {
    const { engine, ledger, registry, stager } = this.#deps;
    const { slots } = await ledger.slots(ids);
    for (const slot of slots) {
      const txn = this.#recovered(slot, 0);
      await stager.takeOver(txn);
      if (!txn.isBlind) await readStagedRows(engine, txn);
      registry.add(txn);
      this.#watch(txn);
    }
  }

  #watch(txn: Txn): void {
    noteTouched(txn);
    // Not from the record: a restore may have renamed them, and release 0.1 stored none.
    for (const tableId of txn.touched.keys()) {
      const table = this.#deps.engine.catalog.byId(tableId);
      if (table !== undefined) txn.tables.add(table.name);
    }
    if (txn.corrupt !== null) {
      this.#deps.engine.logger.error({ label: txn.facts.label }, txn.corrupt);
    } else if (!txn.isBlind) this.#takeIntents(txn);
  }

  /**
   * Erases the transactions of an interrupted restore. A restore writes them before it places their
   * tables, so it was interrupted if none of those tables exists.
   */
  async #withoutBrokenOff(slots: readonly LedgerSlot[]): Promise<LedgerSlot[]> {
    const { engine, ledger } = this.#deps;
    const kept: LedgerSlot[] = [];
    for (const found of slots) {
      const { origins } = found.record;
      const isHere =
        origins === undefined ||
        origins.some(({ tableId }) => engine.catalog.byId(tableId) !== undefined);
      // A store that takes no writes cannot erase it, but cannot commit it either.
      if (isHere || engine.oracle.refusal() !== null) kept.push(found);
      else await ledger.erase(found.record, found.slot);
    }
    return kept;
  }

  #recovered({ slot, record, block }: LedgerSlot, downMs: number): Txn {
    const txn = txnOfRecord(record);
    txn.slot = slot;
    txn.expiresMs += downMs;
    if (record.isStaged) {
      txn.staged = { spills: [], files: [], bytes: 0, isVerified: false };
      return txn;
    }
    const where = `${record.label} (${record.id})`;
    if (block === null || digestOf(block) !== record.digest) {
      txn.corrupt = `the cells of the prepared transaction ${where} do not have the digest ${record.digest}`;
    } else {
      txn.groups = placedGroups(decodeGroups(block, where), record.origins);
    }
    return txn;
  }

  /**
   * Saves the deadlines that recovery moved, because the next open counts downtime from the last
   * commit. What a full disk or the oracle refuses is left for the next call.
   */
  async saveDeadlines(): Promise<void> {
    try {
      for (const txn of this.#movedDeadlines) {
        if (this.#deps.engine.oracle.refusal() !== null) return;
        if (txn.state === 'PREPARED') await this.#saveDeadline(txn);
        this.#movedDeadlines.delete(txn);
      }
    } catch (error) {
      if (!(error instanceof DiskFullException)) throw error;
    }
  }

  async #saveDeadline(txn: Txn): Promise<void> {
    const { engine, ledger } = this.#deps;
    await commitTransaction(engine, ledger, {
      puts: [{ row: slotRow(txn.slot!), columns: { 'p:h': recordBytes(recordOfTxn(txn)) } }],
      groups: [],
      txnId: txn.facts.id,
      label: null,
      isFresh: false,
      isDistinct: true,
      check: () => checkUndecided(txn),
    });
  }
}

function isHeuristicDecision(txn: Txn, by: DecidedBy): boolean {
  return by !== 'xa' && txn.state === 'PREPARED' && isXaBranch(txn.facts);
}

/** Notes the tables and families that the transaction writes, for `guardDrop`. */
function noteTouched(txn: Txn): void {
  const files = (txn.staged?.files ?? []).map(({ tableId, familyId }) => ({ tableId, familyId }));
  for (const { tableId, familyId } of [...txn.groups, ...files]) {
    txn.touched.getOrInsertComputed(tableId, () => new Set()).add(familyId);
  }
}

/** Returns the rows that record a commit or an abort, and free the slot. */
function endPuts(txn: Txn, record: LedgerRecord): LedgerPut[] {
  const puts = recordPuts(record);
  if (txn.slot !== null) puts.push({ row: slotRow(txn.slot), columns: { 'p:h': NOTHING } });
  return puts;
}

function dataCorrupt(txn: Txn, cause: string): TransactionException {
  const message = `cannot commit transaction ${txn.facts.label}: ${cause}; ${STAGED_REMEDY}`;
  return new TransactionException('TXN_DATA_CORRUPT', message, { status: txn.status() });
}

/** Runs in the commit step: a forced drop aborts transactions without joining their queue. */
function checkUndecided(txn: Txn): void {
  if (txn.isDecided) throw overtaken(txn);
  const hasSlot = txn.slot !== null;
  invariant(hasSlot === (txn.state === 'PREPARED'), 'only prepared transactions have a slot');
}

function overtaken(txn: Txn): TransactionException {
  const { label } = txn.facts;
  const isCommitted = txn.state === 'COMMITTED';
  return new TransactionException(
    isCommitted ? 'TXN_COMMITTED' : 'TXN_ABORTED',
    `transaction ${label} is already ${txn.state}`,
    { status: txn.status() },
  );
}

class TableGone extends Error {
  readonly refusal: TransactionException;
  constructor(txn: Txn) {
    super('a table or family is gone');
    const text = `transaction ${txn.facts.label} is ABORTED: a table or family that it writes was dropped`;
    this.refusal = new TransactionException('TXN_ABORTED', text, { status: txn.status() });
  }
}
