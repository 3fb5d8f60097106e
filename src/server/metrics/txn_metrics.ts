/** Metrics of the timestamp oracle, under Doris's names, and of two-phase transactions. */
import type { StoreConnection } from '../../embedded/index.ts';
import { LATENCY_BOUNDS_MS, physicalMsOf } from '../../storage/tso/index.ts';
import type { OracleSnapshot, TsoMetrics } from '../../storage/tso/index.ts';
import { TXN_LATENCY_BOUNDS_MS } from '../../core/two_phase/index.ts';
import { counter, gauge, histogram } from './metric.ts';
import type { Metric, Sample } from './metric.ts';

const TSO_COUNTERS = [
  ['tso_clock_drift_detected', 'Times the oracle found itself far behind the clock.'],
  ['tso_clock_backward_detected', 'Times the clock was found to have gone back.'],
  ['tso_clock_calculated', 'Calibrations of the oracle.'],
  ['tso_clock_updated', "Updates of the oracle's physical time."],
  ['tso_clock_update_failed', "Failed updates of the oracle's physical time."],
  ['tso_clock_get_success', 'Successful allocations of TSOs.'],
  ['tso_exhausted', 'Allocations that found no TSO left.'],
  ['tso_state_persisted', "Saves of the oracle's window."],
  ['tso_state_persist_failed', "Failed saves of the oracle's window."],
] as const;

export function oracleMetrics(tso: TsoMetrics, snapshot: OracleSnapshot): Metric[] {
  const saves = { buckets: tso.latencyBuckets, sumMs: tso.latencySumMs };
  const windowEnd = snapshot.windowEndPhysicalTime;
  return [
    ...TSO_COUNTERS.map(([name, help]) => counter(`${name}_total`, help, tso[name])),
    latency('tso_state_persist_latency', 'Time to save the window', LATENCY_BOUNDS_MS, saves),
    gauge('tso_window_end_physical_time', 'End of the saved window, in Unix ms.', windowEnd),
    gauge('tso_initialized', '1 once the oracle is calibrated.', Number(snapshot.initialized)),
  ];
}

/** Returns the metrics of a store's oracle and transactions. */
export function transactionMetrics({ service, transactions }: StoreConnection): Metric[] {
  const { metrics, registry } = transactions;
  const { open, prepared, oldestPreparedMs, damage } = transactions.pending();
  const ageMs = oldestPreparedMs ?? 0;
  const snapshot = service.oracle.snapshot();
  const bounds = TXN_LATENCY_BOUNDS_MS;
  const states = Object.entries({ OPEN: open, PREPARED: prepared });
  return [
    ...oracleMetrics(service.oracle.metrics, snapshot),
    gauge('tso_committed', 'Committed TSO, in Unix ms.', physicalMsOf(snapshot.committedTso)),
    gauge('tso_pending_transactions', 'Prepared transactions.', prepared),
    gauge('txn_state', 'Undecided transactions.', labelled('state', states)),
    gauge(
      'txn_ledger_damaged',
      '1 while the status table is damaged.',
      Number(damage !== undefined),
    ),
    counter('txn_begin_total', 'Transactions begun.', metrics.begins),
    counter('txn_commit_total', 'Transactions committed.', metrics.commits),
    counter('txn_abort_total', 'Transactions aborted.', labelled('reason', metrics.aborts)),
    counter('txn_reject_total', 'Requests refused.', labelled('error', metrics.rejects)),
    gauge('txn_prepared_oldest_age_seconds', 'Age of the oldest prepared one.', ageMs / 1000),
    gauge('txn_staged_bytes', 'Bytes that undecided transactions hold.', registry.stagedBytes),
    counter('txn_label_forgotten_total', 'Labels that expired.', metrics.labelsForgotten),
    latency('txn_prepare_latency', 'Time to prepare', bounds, metrics.prepareLatency),
    latency('txn_commit_latency', 'Time to commit', bounds, metrics.commitLatency),
  ];
}

const labelled = (label: string, counts: Iterable<readonly [string, number]>): Sample[] =>
  Array.from(counts, ([text, value]) => ({ labels: { [label]: text }, value }));

/** Returns the histogram in seconds, as Prometheus wants it. */
function latency(
  name: string,
  help: string,
  boundsMs: readonly number[],
  { buckets: counts, sumMs }: { readonly buckets: readonly number[]; readonly sumMs: number },
): Metric {
  const bounds = boundsMs.map((ms) => ms / 1000);
  const series = [{ labels: {}, counts, sum: sumMs / 1000 }];
  return histogram(`${name}_seconds`, `${help}.`, bounds, series);
}
