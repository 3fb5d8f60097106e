/** Seeds whose rare histories a check can misjudge, and those histories reduced to the check. */
import { expect, test } from 'vitest';
import { put } from '../../../src/storage/manifest/index.ts';
import { KeptLead } from './kept_lead.ts';
import { findMade } from './recovered.ts';
import { Simulation } from './simulation.ts';

test.each([
  { seed: 104537905, history: 'crashes while the clock is set back' },
  { seed: 29977906, history: "a lost change that repeats a dropped table's floor" },
  { seed: 90677654, history: 'an increment of a cell that the clock reaches before the commit' },
  { seed: 100313095, history: "a batch's get after its writes, before a compaction's install" },
])('seed $seed passes: $history', { timeout: 300_000 }, async ({ seed }) => {
  const report = await new Simulation({ seed, steps: 1500 }).run();
  expect(report.steps).toBeGreaterThanOrEqual(1500);
});

test.each([
  { before: 7n, events: [null, 7n], found: 7n, made: 0 },
  { before: 5n, events: [7n, null, 7n], found: 7n, made: 1 },
  { before: 5n, events: [null, 7n], found: 7n, made: 2 },
  { before: 5n, events: [null, 7n], found: 5n, made: 0 },
])('only a floor that rises shows that its change was made: %#', (given) => {
  const name = 'history.floor/5';
  const events = given.events.map((tso) => ({
    edits: [tso === null ? put('region', { id: 1 }) : put('setting', { name, value: `${tso}` })],
  }));
  const get = (_collection, key) => (key === name ? { value: `${given.found}` } : undefined);
  expect(findMade({ get }, events, new Map([[5, given.before]]))).toHaveLength(given.made);
});

test('a lead beyond that of a crash may stay only if a clock that was set back has caused it', () => {
  const lead = new KeptLead();
  lead.ended(1200, false);
  expect(lead.ms).toBe(0);
  lead.stepped(-500);
  lead.ended(1600, true);
  expect(lead.ms).toBe(1600);
  lead.ended(1221, false);
  expect(lead.ms).toBe(1221);
  lead.ended(1000, false);
  lead.ended(1200, false);
  expect(lead.ms).toBe(0);
});
