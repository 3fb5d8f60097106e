/** The workloads of the part `transactions`: a ledger, and TPC-C's new orders and payments. */
import type { Books, Dataset, Scale, Timing, Turn, Workload } from '../../harness/run/plan.ts';

const ROWS_MIN = 100;

/** Returns the datasets. The last turn of each workload audits the books. */
export function planTransactions(timing: Timing, scale: Scale, callers: number): Dataset[] {
  const workload = (count: number): Workload => {
    const turn = (ms: number, audits: boolean): Turn => ({
      kind: 'transact',
      callers: count,
      ms,
      audits,
    });
    return {
      id: count === 1 ? 'single' : 'concurrent',
      title: count === 1 ? 'one at a time' : `${count} at a time`,
      unit: 'op/s',
      warmUp: [{ kind: 'settle' }, turn(timing.warmMs, false)],
      turns: Array.from({ length: timing.turns }, (_, i) =>
        turn(timing.turnMs, i === timing.turns - 1),
      ),
    };
  };
  const dataset = (books: Books, fullRows: number, title: (rows: string) => string): Dataset => {
    const rows = Math.max(ROWS_MIN, Math.round(fullRows * scale.rows));
    return {
      id: books,
      title: title(rows.toLocaleString('en')),
      layout: { rows, columns: 1, valueLength: 0, books },
      workloads: [1, callers].map(workload),
    };
  };
  return [
    dataset('ledger', 10_000, (rows) => `a ledger of ${rows} accounts`),
    dataset('tpcc', 5000, (rows) => `TPC-C with ${rows} items, by \`db.transact\``),
    dataset('tpcc-prefix', 5000, (rows) => `TPC-C with ${rows} items, by prefix transactions`),
    dataset('tpcc-prefix-exact', 5000, (rows) => `TPC-C with ${rows} items, by \`{ prefix }\``),
  ];
}
