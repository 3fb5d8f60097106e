/**
 * The rules for version 0.1 of the Flink connector. It writes the same labels but joins no job
 * sink, so its jobs are distinguished by label prefix and by time.
 */
import type { LedgerRecord } from '../ledger.ts';
import type { Origin, Writer, Written } from './job_sink.ts';

/** Returns the producer whose epochs such a subtask has used in its labels. */
export const legacyProducerOf = (prefix: string, subtask: number): string => `${prefix}-${subtask}`;

/** Returns whether only a fence shuts the writer out, because it never asks who owns its prefix. */
export const needsFence = (writer: Writer): boolean => writer.jobSink === null;

/** Returns whether the state was saved by such a job. */
export const isLegacyState = ({ run, checkpoint }: Origin): boolean =>
  run === null && checkpoint > 0;

/** Returns whether a transaction without a job sink is of this sink, or of the one it resumes. */
export function isOfSink(
  written: Written,
  writer: Writer,
  { table, prefix, origin }: { table: string; prefix: string; origin: Origin | null },
): boolean {
  const isOfOrigin = writer.prefix === origin?.prefix;
  // An empty transaction names no table, nor does the record of an older release.
  const tables = written.tables ?? [isOfOrigin ? origin.table : table];
  return (isOfOrigin || writer.prefix === prefix) && tables.includes(table);
}

/**
 * Returns the last commit that a restore of such a state would repeat, or null. A commit that
 * precedes the begin of a transaction in the checkpoint is of an earlier job with the same prefix.
 */
export async function findLegacyReplay(
  transactions: AsyncIterable<{ record: LedgerRecord; isHeld: boolean }>,
): Promise<LedgerRecord | null> {
  let latest: LedgerRecord | null = null;
  for await (const { record, isHeld } of transactions) {
    const latestTso = BigInt(latest?.tso ?? 0);
    if (isHeld && latestTso < BigInt(record.id)) latest = null;
    else if (!isHeld && BigInt(record.tso!) > latestTso) latest = record;
  }
  return latest;
}
