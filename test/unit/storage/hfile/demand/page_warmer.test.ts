import { expect, test } from 'vitest';
import { PageWarmer, WarmingBudget } from '../../../../../src/storage/hfile/demand/page_warmer.ts';

const MIB = 1024 * 1024;

/** A file of 20 MiB. `reads` has the offsets in MiB. */
function fileOf(budget = new WarmingBudget(Infinity), result = {}) {
  const reads = [];
  const warmer = new PageWarmer(budget, 20 * MIB, async (_, at) => (reads.push(at / MIB), result));
  const wait = async (count) => {
    for (let i = 0; i < count; i++) await Promise.resolve(warmer.noteWait());
  };
  return { reads, warmer, wait };
}

test('a cold file is read once, as far as its gets have paid', async () => {
  const { reads, wait } = fileOf();
  await wait(70);
  expect(reads).toEqual([0]);
  await wait(1000);
  expect(reads).toEqual([0, 4, 8, 12, 16]);
});

test('waits among quick reads start nothing', async () => {
  const { reads, warmer, wait } = fileOf();
  for (let i = 0; i < 100; i++, warmer.noteQuickRead()) await wait(32);
  expect(reads).toEqual([]);
});

test('files share the budget until they are closed', async () => {
  const budget = new WarmingBudget(24 * MIB);
  const files = [fileOf(budget), fileOf(budget)];
  for (const { wait } of files) await wait(200);
  expect(files[1].reads).toEqual([0]);
  files[0].warmer.close();
  await files[1].wait(200);
  expect(files[1].reads).toHaveLength(5);
});

test('two reads run at a time, and a failed one ends the warming of its file', async () => {
  const budget = new WarmingBudget(Infinity);
  const stalled = () => fileOf(budget, new Promise(() => undefined));
  const files = [fileOf(budget, null), stalled(), stalled(), stalled()];
  for (const { wait } of files) await wait(200);
  expect(files.map(({ reads }) => reads.length)).toEqual([1, 1, 1, 0]);
});
