/** A name that is exported must stay for good, so adding one is a decision: `vitest -u` records it. */
import { expect, test } from 'vitest';
import * as library from '../../src/index.ts';

test('the library exports the recorded names and no others', async () => {
  await expect(`${Object.keys(library).sort().join('\n')}\n`).toMatchFileSnapshot('exports.txt');
});

test('db.transactions keeps its released member server', async () => {
  await using db = await library.open();
  expect(db.transactions.server).toBe(db.server);
});
