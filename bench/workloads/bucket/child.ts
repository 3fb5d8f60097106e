/** One step of the bucket benchmark, in a process of its own, so that the peak of memory is its own. */
import { randomBytes } from 'node:crypto';
import { pathToFileURL } from 'node:url';
import { peakRssBytesOf } from '../../harness/common/machine.ts';
import type * as Library from '../../../src/index.ts';
import { ROOT } from '../../harness/common/peers.ts';

export interface Measured {
  readonly ms: number;
  readonly extraBytes: number;
}

const VALUE_BYTES = 1000;
const BATCH_ROWS = 1000;

const bundle = pathToFileURL(`${ROOT}/dist/bundle/library.js`).href;
const { open, restoreBackup } = (await import(bundle)) as typeof Library;
const [step, dir, argument] = process.argv.slice(2) as [string, string, string];

async function measure(work: () => Promise<unknown>): Promise<void> {
  const [startMs, startBytes] = [performance.now(), process.memoryUsage.rss()];
  await work();
  const extraBytes = peakRssBytesOf(process.pid) - startBytes;
  console.log(JSON.stringify({ ms: performance.now() - startMs, extraBytes } satisfies Measured));
}

async function load(db: Library.StoreConnection, megabytes: number): Promise<void> {
  await db.admin.createTable({ name: 't', families: ['f'] });
  for (let batch = 0; batch < megabytes; batch++) {
    const bytes = randomBytes(BATCH_ROWS * VALUE_BYTES);
    const puts = Array.from({ length: BATCH_ROWS }, (_, i) => ({
      put: String(batch * BATCH_ROWS + i).padStart(10, '0'),
      values: { 'f:q': bytes.subarray(i * VALUE_BYTES, (i + 1) * VALUE_BYTES) },
    }));
    await db.table('t').batch(puts);
  }
  await db.admin.flush('t');
}

if (step === 'restore') await measure(() => restoreBackup(argument, dir));
else {
  await using db = await open(dir, { durability: 'SKIP_WAL', autoCompact: false });
  await measure(() =>
    step === 'load'
      ? load(db, Number(argument))
      : db.backups.create(argument, { standalone: true }),
  );
}
