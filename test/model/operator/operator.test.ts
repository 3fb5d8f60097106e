/** A few seeds of the operator. `npm run sim -- --operator` runs it for longer. */
import { expect, test } from 'vitest';
import { seeds } from '../../support/rounds.ts';
import { OPERATOR_STEPS_DEFAULT, OperatorSimulation } from './operator.ts';

async function run(seed: number, steps: number, theme?: string) {
  const simulation = new OperatorSimulation({ seed, steps, theme });
  return simulation.run().catch((cause: unknown) => {
    const last = simulation.journal.last.slice(-15).join('\n');
    const mode = theme === undefined ? '' : ` --theme ${theme}`;
    throw new Error(`npm run sim -- --operator${mode} --seed ${seed} --steps ${steps}\n${last}`, {
      cause,
    });
  });
}

test.each(seeds(10))('the operator meets no fault with seed %i', async (seed) => {
  const { done } = await run(seed, OPERATOR_STEPS_DEFAULT);
  expect(done['done']).toBeGreaterThan(10);
  expect(done['interrupted']).toBeGreaterThan(0);
});

test.each(seeds(10))('automatic backups keep their promises for weeks, seed %i', async (seed) => {
  const { done } = await run(seed, OPERATOR_STEPS_DEFAULT, 'weeks');
  expect((done['restored'] ?? 0) + (done['asked'] ?? 0)).toBeGreaterThan(0);
});

test.each(seeds(5))('deploys lose no reported commit, seed %i', async (seed) => {
  const { done } = await run(seed, OPERATOR_STEPS_DEFAULT, 'deploys');
  expect(done['started']).toBeGreaterThan(1);
});

test.each(seeds(10))('the copies of cron are complete, seed %i', async (seed) => {
  const { done } = await run(seed, OPERATOR_STEPS_DEFAULT, 'cron');
  expect(done['restored']).toBeGreaterThan(0);
  expect(done['copied']).toBeGreaterThan(0);
});

test('a standby follows deploys, and keeps its writes after a failover', async () => {
  const { done } = await run(1, 4 * OPERATOR_STEPS_DEFAULT, 'cron');
  expect(done['altered']).toBeGreaterThan(0);
  expect(done['kept after a failover']).toBeGreaterThan(0);
});

test.each([
  ["a push of one table leaves another store's table to that store", 634200522, undefined],
  ['a copy without cells takes a new chain', 56, 'cron'],
])('%s', async (_, seed, theme) => {
  const { done } = await run(seed, OPERATOR_STEPS_DEFAULT, theme);
  expect(done[theme === 'cron' ? 'empty copy' : 'kept in a snapshot']).toBeGreaterThan(0);
});

test('a seed replays: the same commands with the same outcomes', async () => {
  expect(await run(11, 10)).toEqual(await run(11, 10));
});
