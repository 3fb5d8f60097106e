/** The saved result of each part: `bench/results/PART.json`. */
import { existsSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import type { Machine } from '../common/machine.ts';
import { ROOT } from '../common/peers.ts';
import type { Row } from '../run/turns.ts';
import type { Part } from '../run/workloads.ts';

export interface Run {
  /** The version of Cellar. */
  readonly cellar: string;
  /** The day of the run, as YYYY-MM-DD. */
  readonly date: string;
  readonly machine: Machine;
  /** The load average before the run. */
  readonly loadBefore: number;
  readonly versions: Readonly<Record<string, string>>;
}

/** Each row has its own run, because a run may measure only some workloads of a part. */
export interface SavedRow extends Row {
  readonly run: Run;
}

export interface PartResult {
  readonly rows: readonly SavedRow[];
}

const fileOf = (part: Part): string => path.join(ROOT, 'bench', 'results', `${part}.json`);

/** Returns a part's saved result, or `null` if there is none. */
export function readResult(part: Part): PartResult | null {
  const file = fileOf(part);
  return existsSync(file) ? (JSON.parse(readFileSync(file, 'utf8')) as PartResult) : null;
}

/** Returns the rows named by `order`, each from `fresh` if it is there and else from `saved`. */
export const mergeRows = (
  order: readonly string[],
  fresh: readonly SavedRow[],
  saved: readonly SavedRow[],
): SavedRow[] => order.flatMap((id) => [...fresh, ...saved].find((row) => row.id === id) ?? []);

/** Replaces a part's saved result, with one line for each workload. */
export function writeResult(part: Part, { rows }: PartResult): void {
  const rounded = (_: string, value: unknown): unknown =>
    typeof value === 'number' ? Number(value.toPrecision(5)) : value;
  const lines = rows.map((row) => JSON.stringify(row, rounded)).join(',\n');
  const file = fileOf(part);
  writeFileSync(`${file}.tmp`, `{"rows":[\n${lines}\n]}\n`);
  renameSync(`${file}.tmp`, file);
}
