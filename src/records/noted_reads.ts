/**
 * Reports typed reads to the check of calls beside `tx` (base/calls/work_uses.ts). Only the records
 * that the program gets count as read, not all rows that were scanned.
 */
import type { RowListener, RowUses } from '../base/calls/index.ts';
import type { ReadPlan } from './record_reads.ts';

/** Returns what notes the running call; null if it is not followed. */
export type UsesNow = () => RowUses | null;

/** Returns the plan or, with a listener, one that passes it the row of each record that it decodes. */
export function notingRows(plan: ReadPlan, listener: RowListener | undefined): ReadPlan {
  if (listener === undefined) return plan;
  const { options, decoder } = plan;
  const toRow: typeof decoder.toRow = (result) => (listener(result.row), decoder.toRow(result));
  return { options, decoder: { ...decoder, toRow } };
}
