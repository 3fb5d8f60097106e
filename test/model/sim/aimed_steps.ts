/**
 * Sequences that random operations hardly ever draw. Each runs at the end of a seed, on a copy of
 * the store that the seed has left.
 */
import {
  openEngine,
  type EmbeddedConnection,
  type OpenOptions,
} from '../../../src/core/engine/index.ts';
import type { SeededRandom, SimEnv } from '../../../src/io/index.ts';
import type { Result } from '../../../src/base/model/index.ts';
import { physicalMs } from './checker.ts';
import { SimFailure } from './history.ts';
import { runQueues } from './queues.ts';
import { takeEveryWayToDisk } from './ways_to_disk.ts';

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
  const unreadable = (error: unknown): never => {
    throw new SimFailure(0, `after a family came back, the row is unreadable: ${String(error)}`);
  };
  db = await reopen().catch(unreadable);
  const { cells } = (await db.table('aimed').get('r').catch(unreadable))!;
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
  await db.engine.background.history.run();
  const read = async ({ tso }: { tso: bigint }) =>
    (await table.get('r', { asOf: tso }))?.text('f:q');
  const found = [await read(first), await read(emptied)];
  check(
    found[0] === 'old' && found[1] === undefined,
    `merged history gives ${found.join(' and ')}`,
  );
  await db.close();
}

/** Runs a call during which no store file can be written. Returns whether it succeeded. */
async function withoutStoreFiles({ fs }: SimEnv, call: () => Promise<unknown>) {
  fs.failWhen = ({ kind, path }) => (kind === 'write' && /\/(data|tmp)\//.test(path) ? 'io' : null);
  const [{ status }] = await Promise.allSettled([call()]);
  fs.failWhen = null;
  return status === 'fulfilled';
}

/** A failed flush leaves a frozen memstore, which the next flush must write along with its own. */
async function flushAfterFailure({ env, reopen }: Scene) {
  const db = await reopen();
  await db.admin.createTable({ name: 'aimed', families: ['f'] });
  await db.table('aimed').put('a', { 'f:q': 'frozen' });
  check(!(await withoutStoreFiles(env, () => db.admin.flush('aimed'))), 'a flush wrote no file');
  await db.table('aimed').put('b', { 'f:q': 'later' });
  await db.admin.flush('aimed');
  const count = await db.table('aimed').count();
  check(count === 2, `after a failed flush and another, ${count} of 2 rows are left`);
  await db.close();
}

/** A pin still reads a table after a drop that could not flush it, and after a truncation. */
async function removePinnedTable({ env, reopen }: Scene) {
  const db = await reopen();
  await db.admin.createTable({ name: 'aimed', families: ['f'] });
  await db.table('aimed').put('r', { 'f:q': 'pinned' });
  const { tso } = await db.snapshot();
  const checkPast = async (after: string) => {
    const found = await db.table('aimed').count({ asOf: tso }).catch(String);
    check(found === 1, `after ${after}, a pin counts ${found}`);
  };
  await withoutStoreFiles(env, async () => {
    await db.admin.disableTable('aimed');
    await db.admin.dropTable('aimed');
  });
  await db.admin.enableTable('aimed').catch(String);
  await checkPast('a drop whose flush failed');
  await db.admin.disableTable('aimed');
  await db.admin.truncateTable('aimed');
  await checkPast('a truncation');
  await db.close();
}

/** With NEW_VERSION_BEHAVIOR, the later of a family's and a column's marker in one commit counts. */
async function deleteTwiceInOneCommit({ reopen }: Scene) {
  const db = await reopen();
  const families = [{ name: 'f', NEW_VERSION_BEHAVIOR: true }];
  await db.admin.createTable({ name: 'aimed', families });
  const table = db.table('aimed');
  await table.put('r', { 'f:q': 'hidden' }, { ts: 5 });
  await table.transact('r', async (tx) => {
    tx.delete('r', { ts: 3 });
    tx.delete('r', { columns: ['f:q'], ts: 7 });
  });
  check(!(await table.exists('r')), 'a put outlives the second marker of a commit');
  await db.close();
}

/** Rows are deleted and put again far more often than once a millisecond, and the process ends. */
async function rewriteInBursts({ env, random, reopen }: Scene) {
  const db = await reopen();
  env.clock.set(Math.max(env.clock.nowMs(), db.engine.oracle.physicalMs));
  await db.admin.createTable({
    name: 'aimed',
    families: [{ name: 'f', VERSIONS: 1 + random.int(3) }],
  });
  const table = db.table('aimed');
  const spec = random.chance(0.5) ? {} : { columns: ['f:q'] };
  const rewrite = async (row: string, value: string) => {
    const [, tso] = await Promise.all([table.delete(row, spec), table.put(row, { 'f:q': value })]);
    const leadMs = physicalMs(tso) - env.clock.nowMs();
    check(leadMs <= 100, `a burst has taken the store ${leadMs} ms ahead of the clock`);
  };
  await Promise.all(
    Array.from({ length: 400 }, (_, i) => rewrite(i < 200 ? `r${i}` : 'hot', `${i}`)),
  );
  check((await table.get('hot'))?.text('f:q') === '399', 'the last put of a burst is lost');
  const nowMs = env.clock.nowMs();
  if (random.chance(0.5)) await db.admin.flush('aimed');
  if (random.chance(0.3)) await db.close();
  return async (next: Scene) => {
    next.env.clock.set(nowMs - 100);
    await using again = await next.reopen();
    await again.table('aimed').put('hot', { 'f:q': 'later' });
    const found = (await again.table('aimed').get('hot'))?.text('f:q');
    check(found === 'later', `after a restart, a put loses to ${found} from before it`);
  };
}

/** Neighbours in one block have different columns, and some rows go on in newer sources. */
async function readSparseRows({ reopen }: Scene) {
  const rows = new Map<string, Record<string, string>>();
  let db = await reopen();
  const put = (row: string, column: string) => {
    rows.set(row, { ...rows.get(row), [column]: row });
    return db.table('aimed').put(row, { [column]: row });
  };
  const checkRow = (row: string, result: Result | null) => {
    for (const column of ['f:a', 'f:b', 'f:c']) {
      const found = result?.text(column) ?? undefined;
      check(found === rows.get(row)![column], `${column} of the sparse row ${row} is ${found}`);
    }
  };
  await db.admin.createTable({ name: 'aimed', families: ['f'] });
  await Promise.all(Array.from('01234567', (row, i) => put(row, i % 3 === 2 ? 'f:b' : 'f:a')));
  await db.admin.flush('aimed');
  await put('6', 'f:c');
  await db.admin.flush('aimed');
  // The first get after an open waits for its files.
  for (const row of ['6', '7']) {
    await db.close();
    db = await reopen();
    if (row === '7') await put(row, 'f:c');
    checkRow(row, await db.table('aimed').get(row));
  }
  const found = await db.table('aimed').scan({ stop: '4' }).toArray();
  check(found.length === 4, `a scan of four sparse rows has ${found.length}`);
  for (const result of found) checkRow(result.rowText, result);
  const parts = await db.table('aimed').scan({ start: '5', batch: 1 }).toArray();
  const flags = parts.map(({ partial }) => Number(partial)).join('');
  check(flags === '01010', `the parts of the sparse rows are marked ${flags}`);
  await db.close();
}

/** A step may return another, which runs after a kill. */
type Step = (scene: Scene) => Promise<Step | void>;

const STEPS: Step[] = [
  restartAtOnce,
  addDroppedFamily,
  readMergedHistory,
  flushAfterFailure,
  removePinnedTable,
  deleteTwiceInOneCommit,
  rewriteInBursts,
  readSparseRows,
];

/** Throws SimFailure. `machine` has the closed store in `dir`, and stays as it is. */
export async function runAimedSteps(
  machine: SimEnv,
  dir: string,
  options: OpenOptions,
  random: SeededRandom,
) {
  for (let step of STEPS as (Step | void)[]) {
    for (let env = machine; step;) {
      env = env.kill();
      const reopen = () => openEngine(dir, { ...options, env, autoCompact: false });
      step = await env.drive(step({ env, random, reopen }));
    }
  }
  await runQueues(random.int(2 ** 30));
  await takeEveryWayToDisk(random);
}
