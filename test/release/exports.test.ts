/** Adding or removing an exported name is a decision: `vitest -u` records it. */
import { expect, test } from 'vitest';
import * as library from '../../src/index.ts';

test('the library exports the recorded names and no others', async () => {
  await expect(`${Object.keys(library).sort().join('\n')}\n`).toMatchFileSnapshot('exports.txt');
});
