/**
 * Two-phase transactions on a table with two indexes: their cost beside `batch`, and the memory and
 * the longest step of `prepare`. `node …/indexed.js ROWS DIR` prints the latter for one size.
 */
import { execFile } from 'node:child_process';
import { monitorEventLoopDelay } from 'node:perf_hooks';
import { promisify } from 'node:util';
import { peakRssMiB } from '../../harness/common/machine.ts';
import type { LoadOperation } from '../../../src/base/model/index.ts';
import type { StoreConnection } from '../../../src/embedded/index.ts';
import { timed } from './ingestion.ts';
import { product } from './product.ts';

const BATCH = 1000;
const ROUNDS = 3;

async function openOrders(dir: string): Promise<StoreConnection> {
  const { codecs, declareTable, open } = await product();
  const db = await open(dir);
  await declareTable(db, {
    name: 'orders',
    fields: { status: codecs.text, owner: codecs.text, total: codecs.long, note: codecs.text },
    indexes: { byStatus: { on: ['status'] }, byOwner: { on: ['owner', 'total desc'] } },
  });
  return db;
}

/** Rows come in no order. Each `version` of a row has other entries in both indexes. */
const ordersFrom = (first: number, version: number): LoadOperation[] =>
  Array.from({ length: BATCH }, (_, i) => ({
    put: (Math.imul(first + i, 2654435761) >>> 0).toString(16).padStart(8, '0'),
    values: {
      'd:status': `status ${version}`,
      'd:owner': `user${(first + i) % 1000}`,
      'd:total': BigInt(first + i + version),
      'd:note': 'x'.repeat(60),
    },
  }));

async function load(db: StoreConnection, first: number, rows: number, version: number) {
  const txn = db.transaction({ label: `orders-${first}-${version}` });
  await txn.begin();
  for (let at = first; at < first + rows; at += BATCH)
    await txn.load(ordersFrom(at, version), { table: 'orders' });
  return txn;
}

/**
 * Returns the time of one transaction of `rows` as a multiple of that of batches, for inserts and
 * for updates. The two take turns, each on a store of its own. The first round warms up.
 */
export async function indexedIngestion(dir: string, rows: number): Promise<Record<string, number>> {
  const [plain, staged] = [await openOrders(`${dir}-plain`), await openOrders(`${dir}-txn`)];
  const newWays = () => ({ batch: { wallMs: 0, cpuMs: 0 }, txn: { wallMs: 0, cpuMs: 0 } });
  const kinds = { Insert: newWays(), Update: newWays() };
  for (let round = 0; round <= ROUNDS; round++) {
    const first = round * rows;
    for (const [version, counted] of Object.values(kinds).entries()) {
      const ways = round === 0 ? newWays() : counted;
      await timed(ways.batch, async () => {
        for (let at = first; at < first + rows; at += BATCH)
          await plain.table('orders').batch(ordersFrom(at, version), { throwOnError: true });
      });
      await timed(ways.txn, async () => {
        const txn = await load(staged, first, rows, version);
        await txn.prepare();
        await txn.commit();
      });
    }
  }
  const count = await staged.table('orders').count();
  if (count !== (ROUNDS + 1) * rows) throw new Error(`the table has ${count} rows`);
  await Promise.all([plain.close(), staged.close()]);
  const ratio = (a: number, b: number): number => Number((a / b).toFixed(2));
  return Object.fromEntries(
    Object.entries(kinds).flatMap(([kind, { batch, txn }]) => [
      [`indexed${kind}RowsPerSecond`, Math.round((ROUNDS * rows * 1000) / txn.wallMs)],
      [`indexed${kind}TimeOfBatch`, ratio(txn.wallMs, batch.wallMs)],
      [`indexed${kind}CpuOfBatch`, ratio(txn.cpuMs, batch.cpuMs)],
    ]),
  );
}

/** Returns the figures of one prepare, which a new process makes. */
export async function indexedPrepare(dir: string, rows: number): Promise<Record<string, number>> {
  const args = [...process.execArgv, import.meta.filename, String(rows), dir];
  const { stdout } = await promisify(execFile)(process.execPath, args);
  return JSON.parse(stdout) as Record<string, number>;
}

if (import.meta.main) {
  const rows = Number(process.argv[2]);
  const db = await openOrders(process.argv[3]!);
  const txn = await load(db, 0, rows, 0);
  const peakRssMb = (): number => Math.round(peakRssMiB());
  const loadedMb = peakRssMb();
  const steps = monitorEventLoopDelay({ resolution: 1 });
  steps.enable();
  await txn.prepare();
  const figures = {
    [`indexed${rows}LoadPeakRssMb`]: loadedMb,
    [`indexed${rows}PreparePeakRssMb`]: peakRssMb(),
    [`indexed${rows}PrepareStepMaxMs`]: Math.round(steps.max / 1e6),
  };
  await db.close();
  process.stdout.write(JSON.stringify(figures));
}
