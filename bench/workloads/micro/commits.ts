/** The oracle and the commit queue of a store in memory. Each call is awaited before the next. */
import type Benchmark from 'benchmark';
import { openEmbedded } from '../../../src/embedded/index.ts';

const ROWS = 10_000;
const WARM_UP_MS = 1000;

async function addAwaited(
  suite: Benchmark.Suite,
  name: string,
  call: () => Promise<unknown>,
): Promise<void> {
  // These paths are long, and V8 would still be compiling them during the samples.
  for (const endMs = performance.now() + WARM_UP_MS; performance.now() < endMs;) await call();
  // A rejection is left unhandled, and so ends the run.
  const fn = (deferred: Benchmark.Deferred): void => void call().then(() => deferred.resolve());
  suite.add(name, { defer: true, fn });
}

export async function addOracle(suite: Benchmark.Suite): Promise<void> {
  const db = await openEmbedded();
  await addAwaited(suite, 'oracle: allocate one TSO', () => db.engine.oracle.allocate(1));
  suite.on('complete', () => void db.close());
}

export async function addCommitQueue(suite: Benchmark.Suite): Promise<void> {
  const db = await openEmbedded();
  await db.admin.createTable({ name: 't', families: ['f'] });
  const table = db.table('t');
  const rows = Array.from({ length: ROWS }, (_, i) => Buffer.from(`row${i}`));
  const values = { 'f:v': new Uint8Array(100) };
  let i = 0;
  const put = (): Promise<unknown> => table.put(rows[i++ % ROWS]!, values);
  await addAwaited(suite, 'commit queue: a put of one cell, in memory', put);
  await addAwaited(suite, 'commit queue: 64 such puts at once', () =>
    Promise.all(Array.from({ length: 64 }, put)),
  );
  suite.on('complete', () => void db.close());
}
