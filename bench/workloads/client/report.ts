/** Prints the benchmark's samples as a table, and saves them. */
import { writeFileSync } from 'node:fs';
import os from 'node:os';
import { cellarVersion } from '../../harness/common/peers.ts';
import { JAVA_CLIENT, REST_CLIENT } from './contestants.ts';

const RESULTS = 'bench/results/client.json';

/** For each measure and client, one value a round. */
export type Samples = Record<string, Record<string, number[]>>;

const MEASURES = {
  gets: 'gets, rows/s',
  puts: 'puts, rows/s',
  batches: 'batches of 100 puts, rows/s',
  scans: 'scans, rows/s',
  'gets cpu': 'client CPU for a get, µs',
  'puts cpu': 'client CPU for a put, µs',
  first: 'process start to first row, ms',
  memory: 'peak resident memory, MiB',
};

function median(values: readonly number[]): number {
  const sorted = values.toSorted((a, b) => a - b);
  return (sorted[(sorted.length - 1) >> 1]! + sorted[sorted.length >> 1]!) / 2;
}

/** Returns Markdown. A ratio is the median of the rounds' ratios, with the least and the greatest. */
export function formatTable(samples: Samples, clients: readonly string[]): string {
  const peers = clients.includes('cellar') ? clients.filter((name) => name !== 'cellar') : [];
  const head = ['', ...clients, ...peers.map((peer) => `cellar ÷ ${peer}`)];
  const lines = Object.entries(MEASURES).map(([measure, label]) => {
    const of = (client: string): number[] => samples[measure]![client]!;
    const ratios = peers.map((peer) => {
      const all = of('cellar').map((value, round) => value / of(peer)[round]!);
      const range = ` (${Math.min(...all).toFixed(2)}–${Math.max(...all).toFixed(2)})`;
      return `${median(all).toFixed(2)}${all.length > 1 ? range : ''}`;
    });
    const values = clients.map((client) => Math.round(median(of(client))).toLocaleString('en-US'));
    return [label, ...values, ...ratios];
  });
  const rule = head.map((_, i) => (i === 0 ? '---' : '--:'));
  return [head, rule, ...lines].map((cells) => `| ${cells.join(' | ')} |`).join('\n');
}

/** Writes the samples to the result file, with their hardware and options. */
export function save(samples: Samples, options: object): void {
  const cpus = os.cpus();
  const machine = `${cpus.length} cores (${cpus[0]!.model.trim()}), Node ${process.versions.node}`;
  const peers = `hbase-shaded-client ${JAVA_CLIENT}; ${REST_CLIENT}`;
  const result = { cellar: cellarVersion(), machine, peers, options, samples };
  writeFileSync(RESULTS, `${JSON.stringify(result, null, 2)}\n`);
}
