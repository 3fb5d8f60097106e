/** Fifty stores with default options are written at once, read and closed in an imitated container. */
import { randomBytes } from 'node:crypto';
import { peakRssMiB } from '../../harness/common/machine.ts';
import type { StoreConnection } from '../../../src/index.ts';
import { product } from '../txn/product.ts';

const STORES = 50;
const LIMIT_MIB = 512;
const ROWS = 10_000;
const BATCH_ROWS = 100;
const VALUE = randomBytes(1000);

/** Prints the time of each phase, and the peak memory of the process up to its end. */
export async function measureStores(folder: string): Promise<void> {
  const constrainedMemory = process.constrainedMemory.bind(process);
  process.constrainedMemory = (): number => LIMIT_MIB * 2 ** 20;
  const { open } = await product();
  const stores = await Promise.all(
    Array.from({ length: STORES }, (_, i) => open(`${folder}/${i}`)),
  );
  const phase = async (
    title: string,
    work: (db: StoreConnection) => Promise<unknown>,
  ): Promise<void> => {
    const startMs = performance.now();
    await Promise.all(stores.map(work));
    const seconds = ((performance.now() - startMs) / 1000).toFixed(1);
    console.log(`| ${title} | ${seconds} | ${Math.round(peakRssMiB())} |`);
  };
  console.log(`| ${STORES} stores within ${LIMIT_MIB} MiB | s | peak, MiB |\n|---|---|---|`);
  await phase('create a table', (db) => db.admin.createTable({ name: 't', families: ['f'] }));
  await phase(`write ${(STORES * ROWS * VALUE.length) / 1e6} MB`, async (db) => {
    for (let from = 0; from < ROWS; from += BATCH_ROWS) {
      const puts = Array.from({ length: BATCH_ROWS }, (_, i) => ({
        put: `row${from + i}`,
        values: { 'f:q': VALUE },
      }));
      await db.table('t').batch(puts, { throwOnError: true });
    }
  });
  await phase('get every fifth row', async (db) => {
    for (let row = 0; row < ROWS; row += 5) {
      if ((await db.table('t').get(`row${row}`)) === null) throw new Error(`row ${row} is lost`);
    }
  });
  await phase('close', (db) => db.close());
  console.log();
  process.constrainedMemory = constrainedMemory;
}
