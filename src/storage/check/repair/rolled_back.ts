/**
 * The manifest records a large transaction's rollback after the WAL does. After a crash in between
 * it still lists the staged files, although no commit can need them.
 */
import { remove, type TransactionRecord } from '../../manifest/index.ts';
import type { DamagedFile } from '../file_check.ts';
import type { Decisions } from './decisions.ts';
import { TSO_LOGICAL_BITS } from './orphan_file.ts';
import type { RepairPlan } from './plan.ts';

/**
 * Ends the rollbacks that have a damaged file, as an open would, and sets all their files aside.
 * Returns the other damaged files.
 */
export function finishRollbacks(
  plan: RepairPlan,
  decisions: Decisions,
  damaged: readonly DamagedFile[],
): DamagedFile[] {
  const { state, layout } = plan;
  const damagedIds = new Set(damaged.flatMap(({ records }) => records.map(({ id }) => id)));
  for (const txn of [...state.all('transaction')]) {
    const isDamaged = txn.fileIds.some((id) => damagedIds.has(id));
    if (!isDamaged || !isRolledBack(plan, decisions, txn)) continue;
    for (const { id, path } of txn.fileIds.flatMap((id) => state.get('file', id) ?? [])) {
      plan.apply(remove('file', id));
      plan.unwanted.push(layout.resolve(path));
    }
    plan.apply(remove('transaction', txn.id));
    plan.actions.push(`finish the rollback of transaction ${txn.label}, and set its files aside`);
  }
  return damaged.filter(({ records }) => records.some(({ id }) => state.get('file', id)));
}

function isRolledBack(
  { state }: RepairPlan,
  decisions: Decisions,
  txn: TransactionRecord,
): boolean {
  const abortedMs = decisions.abortedMsOf(txn.id);
  if (txn.state !== 'PREPARED' || abortedMs === null) return false;
  // A restore can bring an expired transaction back as prepared, in tables newer than its rollback.
  return txn.fileIds.every((id) => {
    const file = state.get('file', id);
    const table = file && state.get('table', file.tableId);
    return table !== undefined && table.createdTso >> TSO_LOGICAL_BITS < abortedMs;
  });
}
