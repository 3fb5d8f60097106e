/** Memory is measured in a new process, because a test worker also holds the buffers of other files. */
import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { encode } from '../../support/memstore_model.ts';

const MODULE = new URL('../../../dist/storage/region/memstore/index.js', import.meta.url);
const BYTES = 8 * 1024 * 1024;

test('unreferenced memstores and their images are collected as more are made', () => {
  const [row, qualifier, value, tags] = ['r', 'q', '', ''].map((text) => Buffer.from(text));
  const cell = encode({ row, qualifier, timestamp: 5n, type: 4, write: 1n, value, tags });
  const program = `
    import { Memstore, imageCursor } from ${JSON.stringify(MODULE)};
    const cell = Buffer.concat([Buffer.from(${JSON.stringify([...cell])}), Buffer.alloc(${BYTES})]);
    cell.writeUInt32BE(${BYTES}, 4); // The length of the value.
    let most = 0;
    for (let made = 0; made < 80; made++) {
      const store = new Memstore();
      store.insert(cell, 0, cell.length, 0, 1);
      store.freeze();
      imageCursor(store.sharedImage());
      most = Math.max(most, process.memoryUsage().arrayBuffers);
    }
    console.log(String(most));`;
  const most = Number(execFileSync(process.execPath, ['--input-type=module', '-e', program]));
  expect(most).toBeGreaterThanOrEqual(BYTES);
  // Without ballast, all 80 stay.
  expect(most).toBeLessThan(40 * BYTES);
});
