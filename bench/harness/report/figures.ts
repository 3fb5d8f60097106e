/** Reduces a workload's samples to figures and ratios, and formats them. */
import { formatRatio, spreadOf } from '../common/stats.ts';
import { BASELINE } from '../../workloads/embedded/field.ts';
import { PLAIN } from '../../workloads/embedded/stores/cliffs.ts';
import type { Row } from '../run/turns.ts';

/** A peer, at the better of its settings for one workload. */
export interface PeerFigure {
  readonly name: string;
  readonly value: number;
  readonly tuned: boolean;
}

const isRate = ({ unit }: Row): boolean => unit.endsWith('/s');

/**
 * Returns a contestant's figure, or `null` if it has none. A rate is all operations over all time, so
 * that a stall counts in full. A time or a size is the median.
 */
export function figureOf(row: Row, name: string): number | null {
  const samples = row.samples[name];
  if (samples === undefined) return null;
  if (!isRate(row)) return spreadOf(samples.map(({ value }) => value)).median;
  const count = samples.reduce((sum, { value, seconds }) => sum + value * seconds, 0);
  return count / samples.reduce((sum, { seconds }) => sum + seconds, 0);
}

/** Returns every peer that has a figure, once and with its better setting, best first. */
export function rankPeers(row: Row): PeerFigure[] {
  const ranked = Object.keys(row.samples)
    .filter((name) => !name.startsWith('cellar') && name !== BASELINE)
    .map((name) => ({
      name: name.split(':')[0]!,
      value: figureOf(row, name)!,
      tuned: name.endsWith(':tuned'),
    }))
    .sort((a, b) => (isRate(row) ? b.value - a.value : a.value - b.value));
  return ranked.filter((peer, i) => ranked.findIndex(({ name }) => name === peer.name) === i);
}

/** Returns how many times better a contestant is than the best peer, or `null` if either is missing. */
export function ratioOf(row: Row, name: string): number | null {
  const value = figureOf(row, name);
  const best = rankPeers(row)[0];
  if (value === null || best === undefined) return null;
  return isRate(row) ? value / best.value : best.value / value;
}

/** Returns a contestant's rate as a share of that of Cellar's plain table, or `null` if either is missing. */
export function shareOf(row: Row, name: string): number | null {
  const [value, plain] = [figureOf(row, name), figureOf(row, `cellar:${PLAIN}`)];
  return value === null || plain === null ? null : value / plain;
}

/** Formats a figure with three significant digits. */
export const formatFigure = (value: number | null): string =>
  value === null ? '–' : value.toLocaleString('en', { maximumSignificantDigits: 3 });

/** Returns the lines that a run prints for a workload. */
export function describeRow(row: Row): string {
  const figures = Object.keys(row.samples)
    .sort()
    .map((name) => `${name} ${formatFigure(figureOf(row, name))}`);
  const ratio = ratioOf(row, 'cellar');
  const best = ratio === null ? '' : `${formatRatio(ratio)} × ${rankPeers(row)[0]!.name}; `;
  const failures = Object.entries(row.failures).map(([name, why]) => `\n  FAILED ${name}: ${why}`);
  return `${row.id.padEnd(19)} ${best}${row.unit}: ${figures.join(', ')}${failures.join('')}`;
}
