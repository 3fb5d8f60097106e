/**
 * Sequences that random operations hardly ever draw. Each runs at the end of a seed, on a copy of
 * the store that the seed has left.
 */
import { open, type EmbeddedConnection, type OpenOptions } from '../../../src/engine/index.ts';
import type { SeededRandom, SimEnv } from '../../../src/io/index.ts';
import { physicalMs } from './checker.ts';
import { SimFailure } from './history.ts';
import { runQueues } from './queues.ts';

interface Scene {
  readonly env: SimEnv;
  readonly random: SeededRandom;
  readonly reopen: () => Promise<EmbeddedConnection>;
}

function check(holds: boolean, what: string) {
  if (!holds) throw new SimFailure(0, what);
}

/** The store is opened again in the millisecond of its last TSO, or before it. */
async function restartAtOnce({ env, random, reopen }: Scene) {
  const before = await reopen();
  const tsos = [await before.tso(), await before.tso(), await before.tso()];
  await before.close();
  env.clock.set(physicalMs(tsos[2]!) - 50 - random.int(500));
  const after = await reopen();
  const next = await after.tso();
  check(next > tsos[2]!, `after a restart, TSO ${next} follows ${tsos.join()}`);
  await after.close();
}

/** A family is dropped, and one of its name is added, with its cells in memory or in files. */
async function addDroppedFamily({ random, reopen }: Scene) {
  let db = await reopen();
  await db.admin.createTable({ name: 'aimed', families: ['f', 'g'] });
  await db.table('aimed').put('r', { 'f:q': 'kept', 'g:q': 'dropped' });
  if (random.chance(0.5)) await db.admin.flush('aimed');
  await db.admin.dropFamily('aimed', 'g');
  await db.admin.addFamily('aimed', 'g');
  await db.table('aimed').put('r', { 'g:new': 'added' });
  await db.close();
  db = await reopen();
  const { cells } = (await db.table('aimed').get('r'))!;
  const found = cells.map(({ family, value }) => `${family}=${Buffer.from(value).toString()}`);
  check(found.join() === 'f=kept,g=added', `after a family came back, the row is ${found.join()}`);
  await db.close();
}

/**
 * A flush drops an old version, and the newer one is then deleted, so the column is empty. It must
 * stay so as of that time when the history file is merged with later ones.
 */
async function readMergedHistory({ random, reopen }: Scene) {
  const db = await reopen();
  await db.admin.createTable({ name: 'aimed', families: ['f'] });
  const table = db.table('aimed');
  await table.put('r', { 'f:q': 'old' }, { ts: 1 });
  const first = await db.snapshot();
  await table.put('r', { 'f:q': 'new' }, { ts: 2 });
  await db.admin.flush('aimed');
  await table.delete('r', { versions: ['f:q'], ts: 2 });
  const emptied = await db.snapshot();
  for (let left = 10 + random.int(10); left > 0; left--) {
    for (const value of ['one', 'two']) await table.put('other', { 'f:q': value });
    await db.admin.flush('aimed');
    await db.snapshot();
  }
  await db.server.background.history.run();
  const read = async ({ tso }: { tso: bigint }) =>
    (await table.get('r', { asOf: tso }))?.text('f:q');
  const found = [await read(first), await read(emptied)];
  check(
    found[0] === 'old' && found[1] === undefined,
    `merged history gives ${found.join(' and ')}`,
  );
  await db.close();
}

/** Throws SimFailure. `machine` has the closed store in `dir`, and stays as it is. */
export async function runAimedSteps(
  machine: SimEnv,
  dir: string,
  options: OpenOptions,
  random: SeededRandom,
) {
  for (const step of [restartAtOnce, addDroppedFamily, readMergedHistory]) {
    const env = machine.kill();
    const reopen = () => open(dir, { ...options, env, autoCompact: false });
    await env.drive(step({ env, random, reopen }));
  }
  await runQueues(random.int(2 ** 30));
}
