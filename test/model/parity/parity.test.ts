/** Every path gives the result, error, durability and stored cells that each case asks for. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { CASES } from './cases.ts';
import { createTable, expectedOf, runEverywhere, startContext } from './harness.ts';
import { PATHS } from './paths.ts';

let context;
let plainTable;
beforeAll(async () => {
  context = await startContext();
  plainTable = await createTable(context);
});
afterAll(() => context[Symbol.asyncDispose]());

test.each(CASES)('$name', async ({ table, before, mutations, condition, want }) => {
  const name = table === undefined ? plainTable : await createTable(context, table);
  const step = { mutations, condition };
  const defaults = want.error ? {} : { processed: true, returned: [], durability: 'FSYNC_WAL' };
  const outcomes = await runEverywhere(context, PATHS, name, { before, step });
  expect(outcomes.size).toBeGreaterThan(5);
  for (const [path, outcome] of outcomes) {
    expect(outcome, path.name).toEqual(expectedOf(path, { ...defaults, ...want }, outcome));
  }
});
