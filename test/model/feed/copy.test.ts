/**
 * A copy that is built from a snapshot and the row feed equals its table at every position. The
 * model is a plain scan after each write, so it owes nothing to the history or to the WAL.
 */
import { expect, test } from 'vitest';
import type { StoreConnection } from '../../../src/embedded/index.ts';
import type { ChangeCell, RowChanges } from '../../../src/core/feed/index.ts';
import { seeded, simEnv } from '../../../src/io/index.ts';
import type { SeededRandom, SimEnv } from '../../../src/io/index.ts';
import { seeds } from '../../support/rounds.ts';
import { openOn } from '../../support/transactions.ts';

const OPTIONS = {
  oracle: { enable_feature_binlog: true },
  transactions: { txn_spill_bytes: 120 },
  historyRetentionMs: 0,
  autoCompact: false,
};
const FAMILIES = [
  { name: 'f' },
  { name: 'g', VERSIONS: 3 },
  { name: 'k', VERSIONS: 1000, KEEP_DELETED_CELLS: 'TRUE' },
  { name: 'n', VERSIONS: 2, NEW_VERSION_BEHAVIOR: true },
];
const LEASE = { owner: 'copy', leaseMs: 60_000 };
const LIVES = 3;
const STEPS = 40;

type Cells = readonly Pick<ChangeCell, 'row' | 'family' | 'qualifier' | 'ts' | 'value'>[];
type Rows = Record<string, string[]>;

const text = (bytes: Uint8Array) => Buffer.from(bytes).toString();
const selects = ({ qualifier }: Cells[number]) => text(qualifier) !== 'other';
const shown = (cells: Cells) =>
  cells.map((cell) => `${cell.family}:${text(cell.qualifier)}@${cell.ts}=${text(cell.value)}`);

async function rowsOf(db: StoreConnection, options = {}) {
  const rows: Rows = {};
  for await (const { rowText, cells } of db.table('t').scan(options)) {
    if (cells.some(selects)) rows[rowText] = shown(cells.filter(selects));
  }
  return rows;
}

/** Makes one commit of any kind. Few keys and timestamps make markers meet puts. */
async function write(db: StoreConnection, random: SeededRandom, step: number) {
  const value = `v${step}`;
  const pick = <T>(list: readonly T[]) => list[random.int(list.length)]!;
  const row = () => pick(['a', 'x']);
  const family = () => pick(FAMILIES).name;
  const column = () => `${family()}:${pick(['p', 'p', 'p', 'q', 'other'])}`;
  const past = () => ({ ts: 1 + Math.floor(step / 8) + random.int(4) });
  // A marker of the present hides all later puts with a timestamp, so those come late.
  const time = () => (step < 2 * STEPS || random.chance(0.5) ? past() : {});
  const values = () => ({ [column()]: value, [column()]: value });
  const marker = () =>
    pick([
      { versions: [column()] },
      { versions: [column(), column()], ...past() },
      { familyVersions: [family()], ...past() },
      pick([{ columns: [column()], ...time() }, { families: [family()], ...time() }, time()]),
    ]);
  const table = db.table('t');
  const put = () => table.put(row(), values(), time());
  const remove = () => table.delete(row(), marker());
  const append = () => table.append(row(), { [column()]: '+' });
  const transact = () =>
    db.transact(async (tx) => {
      tx.table('t').put(row(), values());
      tx.table('t').delete(row(), { columns: [column()], ...time() });
      tx.table('t').put(row(), values());
    });
  const twoPhase = async () => {
    const txn = db.transaction({ label: value });
    await txn.begin();
    const operations = Array.from({ length: 1 + random.int(4) }, () =>
      random.chance(0.1)
        ? { delete: row(), spec: time() }
        : { put: row(), values: values(), options: time() },
    );
    await txn.load(operations, { table: 't' });
    await txn.prepare();
    await txn.commit();
  };
  await pick([
    put,
    put,
    put,
    put,
    put,
    remove,
    remove,
    remove,
    pick([append, transact]),
    twoPhase,
  ])();
}

class Copy {
  /** The table after each step, which began after `from`. */
  readonly states: { from: bigint; to: bigint; rows: Rows }[] = [];
  rows: Rows = {};
  position = 0n;
  watermark = 0n;
  changes = 0;

  async start(db: StoreConnection) {
    this.position = (await db.leasedPins.create(LEASE)).tso;
    await this.step(db, async () => undefined);
    await this.step(db, () => db.table('t').put('a', { 'g:q': 'during the snapshot' }));
    this.rows = await rowsOf(db, { asOf: this.position });
    await db.leasedPins.release(this.position);
  }

  async step(db: StoreConnection, work: () => Promise<unknown>) {
    const from = db.engine.readPoint.appliedTso;
    await work();
    this.states.push({ from, to: db.engine.readPoint.appliedTso, rows: await rowsOf(db) });
  }

  /** Resumes, and reads so many items or up to the present. */
  async follow(db: StoreConnection, count: number) {
    const end = this.states.at(-1)!.to;
    const { signal } = new AbortController();
    const options = { table: 't', afterRow: null, families: null, selects, ignoresTtl: false };
    let left = count;
    for await (const item of db.followRows({ ...options, afterTso: this.position, signal })) {
      this.apply(item);
      if (left-- === 0 || item.watermark > end) break;
    }
  }

  apply({ tso, rows, watermark }: RowChanges) {
    for (const { before, after } of rows) {
      const key = text((before[0] ?? after[0]!).row);
      expect(tso).toBeGreaterThanOrEqual(this.watermark);
      expect(shown(before), `old row at ${tso}`).toEqual(this.rows[key] ?? []);
      if (after.length === 0) delete this.rows[key];
      else this.rows[key] = shown(after);
      this.changes++;
    }
    const state = this.states.findLast(({ from }) => from < tso) ?? this.states[0]!;
    expect(this.rows, `the copy at ${tso}`).toEqual(state.rows);
    this.position = tso;
    if (watermark > this.watermark) this.watermark = watermark;
  }
}

async function live(env: SimEnv, random: SeededRandom, copy: Copy, life: number) {
  const db = await openOn(env, OPTIONS);
  if (life === 0) {
    await db.admin.createTable({
      name: 't',
      families: FAMILIES,
      SPLITS: ['m'],
      CHANGE_BEFORE: true,
    });
    for (let i = 0; i < 8; i++) await write(db, random, i - 8);
    await copy.start(db);
  }
  for (let i = 0; i < STEPS; i++) {
    await copy.step(db, () => write(db, random, life * STEPS + i));
    if (random.chance(0.05)) await copy.follow(db, random.int(40));
    if (!random.chance(0.08)) continue;
    await copy.step(db, () => db.admin.flush('t'));
    if (random.chance(0.4)) await copy.step(db, () => db.admin.compact('t', { major: true }));
    await env.timers.sleep(5);
    await db.engine.background.history.run();
  }
  if (life === LIVES - 1) {
    await copy.follow(db, Infinity);
    expect(copy.rows).toEqual(await rowsOf(db));
  }
  const crashed = random.chance(0.5) ? env.crash({ keepUnsynced: 0.5 }) : null;
  await db.close();
  return crashed ?? env;
}

test.each(seeds(10))('a copy equals its table at every position: seed %i', async (seed) => {
  const [random, copy] = [seeded(seed), new Copy()];
  let env = simEnv({ seed });
  for (let life = 0; life < LIVES; life++) {
    env = await env.drive(live(env, random, copy, life), 10_000_000);
  }
  expect(copy.changes).toBeGreaterThan(10);
});
