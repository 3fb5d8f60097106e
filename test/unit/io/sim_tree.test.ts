/** The simulated disk forgets waiting changes only where no crash could show them. */
import { expect, test } from 'vitest';
import { SimFolder, SimTree } from '../../../src/io/sim/tree.ts';

test.each([
  { isSynced: true, waiting: 0 },
  { isSynced: false, waiting: 2000 },
])('$waiting changes wait in a removed folder (synced: $isSynced)', ({ isSynced, waiting }) => {
  const tree = new SimTree();
  const folder = new SimFolder();
  tree.change([{ folder: tree.root, name: 'a', node: folder }]);
  tree.settle();
  for (let i = 0; i < 2000; i++) tree.change([{ folder, name: `${i}`, node: null }]);
  tree.change([{ folder: tree.root, name: 'a', node: null }]);
  tree.commit(isSynced ? tree.pendingOf(tree.root) : new Set());
  expect(tree.pendingOf(folder).size).toBe(waiting);
});
