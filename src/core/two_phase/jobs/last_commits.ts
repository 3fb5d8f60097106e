/**
 * A Flink job that resumes from an old checkpoint commits the transactions in it again, and must
 * learn that they are committed. So the records of each subtask's last commits are kept after their
 * labels have expired. This file selects those records.
 */
import type { LedgerRecord } from '../ledger.ts';
import { parseWriter } from './job_sink.ts';

/** Bounds the status table if each job has a new prefix. */
const KEPT_MAX = 100_000;

/**
 * Returns each subtask's last two commits, and those that were still undecided when the earlier of
 * the two was prepared. A checkpoint names every transaction whose commit its job has not seen.
 */
export function findLastCommits(records: readonly LedgerRecord[]): Set<LedgerRecord> {
  const newestFirst = records.toSorted((a, b) => (BigInt(a.id) < BigInt(b.id) ? 1 : -1));
  const lastTwo = new Map<string, LedgerRecord[]>();
  const kept = new Set<LedgerRecord>();
  for (const record of newestFirst) {
    const subtask = subtaskOf(record);
    if (subtask === null || kept.size === KEPT_MAX) continue;
    const later = lastTwo.get(subtask) ?? [];
    if (later.length < 2) lastTwo.set(subtask, [...later, record]);
    if (later.length < 2 || record.finishedMs! > later[1]!.preparedMs!) kept.add(record);
  }
  return kept;
}

/** Returns a name that a subtask keeps when its job is submitted again; null for other records. */
function subtaskOf(record: LedgerRecord): string | null {
  const { state, namespace, producer, preparedMs, tables } = record;
  if (state !== 'COMMITTED' || producer === null || preparedMs === null) return null;
  // ExactlyOnceWriter has the labels of a sink, in any namespace.
  const writer = parseWriter({ ...record, namespace: 'default' });
  if (writer === null) return null;
  const sink = writer.jobSink?.split(':')[1];
  return JSON.stringify([namespace, tables, writer.prefix, sink, writer.subtask]);
}
