/**
 * Backups and restores of running servers, through their HTTP tasks, while two-phase transactions go on over HTTP: what was PREPARED at
 * a backup's moment comes back PREPARED, in a new folder and in another server, and can be decided there.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { ApiClient, RemoteTransactions } from '../../../../src/client/http/index.ts';
import { restoreBackup } from '../../../../src/tools/backup/index.ts';
import { plainOf } from '../../../../src/base/codec/index.ts';
import { openEmbedded } from '../../../../src/embedded/index.ts';
import type { StoreConnection } from '../../../../src/embedded/index.ts';
import { realEnv } from '../../../../src/io/index.ts';
import type {
  LoadOperation,
  TransactionPhase,
  Transactions,
} from '../../../../src/base/model/index.ts';
import { startServer } from '../../../../src/server/index.ts';

const env = realEnv();
const OPTIONS = { env, transactions: { txn_spill_bytes: 1000 }, logSegmentBytes: 262_144 };
const closers: (() => Promise<unknown>)[] = [];
let top: string;

beforeEach(() => {
  top = mkdtempSync(path.join(tmpdir(), 'cellar-txn-tasks-'));
});

afterEach(async () => {
  for (const close of closers.splice(0).reverse()) await close();
  rmSync(top, { recursive: true });
});

interface Served {
  readonly connection: StoreConnection;
  readonly url: string;
  readonly verbs: Transactions;
}

async function serve(name: string, tables: readonly string[]): Promise<Served> {
  const connection = await openEmbedded(path.join(top, name), OPTIONS);
  closers.push(() => connection.close());
  for (const table of tables) await connection.admin.createTable({ name: table, families: ['f'] });
  const server = await startServer({ connection, http: { port: 0 }, allowedPaths: [top] });
  closers.push(() => server.close());
  const url = server.addresses.http!;
  const verbs = await RemoteTransactions.connect(new ApiClient({ url, env }));
  return { connection, url, verbs };
}

type Json = Readonly<Record<string, unknown>>;

/** Runs a task on the server; answers the last line of what it says. */
async function task(url: string, what: Json): Promise<Json> {
  const body = JSON.stringify(plainOf(what));
  const response = await fetch(`${url}/api/admin/tasks`, { method: 'POST', body });
  expect(response.status).toBe(200);
  return JSON.parse((await response.text()).trim().split('\n').at(-1)!) as Json;
}

/** What a backup task says: until when it goes, and which transactions it holds as prepared. */
interface BackedUp {
  readonly id: string;
  readonly toTso: bigint;
  readonly prepared: readonly string[];
}

async function backup(url: string, incremental: boolean): Promise<BackedUp> {
  const dest = path.join(top, 'backups');
  const { result } = await task(url, { task: 'backup', dest, options: { incremental } });
  const told = result as { id: string; toTso: { $n: string }; prepared: { label: string }[] };
  return {
    id: told.id,
    toTso: BigInt(told.toTso.$n),
    prepared: told.prepared.map(({ label }) => label),
  };
}

/** As the client knows it. */
interface Known {
  readonly rows: number;
  state: TransactionPhase;
  tso: bigint | null;
}

const rowsOf = (label: string, count: number): LoadOperation[] =>
  Array.from({ length: count }, (_, i) => ({ put: `${label}/${i}`, values: { 'f:q': label } }));

/** Transactions over HTTP, of two tables each. */
class Client {
  readonly verbs: Transactions;
  readonly known = new Map<string, Known>();

  constructor(verbs: Transactions) {
    this.verbs = verbs;
  }

  async prepare(label: string, rows: number): Promise<void> {
    await this.verbs.begin({ label });
    for (const [seq, table] of ['a', 'b'].entries()) {
      await this.verbs.load({ label }, seq, rowsOf(label, rows), { table });
    }
    this.known.set(label, { rows, state: 'OPEN', tso: null });
    await this.verbs.prepare({ label });
    this.known.get(label)!.state = 'PREPARED';
  }

  async commit(label: string): Promise<void> {
    const { tso } = await this.verbs.commit({ label });
    Object.assign(this.known.get(label)!, { state: 'COMMITTED', tso });
  }

  async rollback(label: string): Promise<void> {
    await this.verbs.rollback({ label });
    this.known.get(label)!.state = 'ABORTED';
  }

  /** One after the other, small and staged ones, until told to stop. */
  async work(isStopped: () => boolean): Promise<void> {
    for (let i = 0; !isStopped(); i++) {
      const label = `stream-${i}`;
      await this.prepare(label, i % 3 === 0 ? 60 : 2);
      if (i % 5 === 4) await this.rollback(label);
      else await this.commit(label);
    }
  }
}

/** Rows of each label, the same in both tables or it fails. */
async function rowsIn(connection: StoreConnection): Promise<Map<string, number>> {
  const counts = new Map<string, number>();
  for (const table of ['a', 'b']) {
    const found = new Map<string, number>();
    for await (const { rowText } of connection.table(table).scan()) {
      const label = rowText.split('/')[0]!;
      found.set(label, (found.get(label) ?? 0) + 1);
    }
    if (table === 'a') for (const [label, count] of found) counts.set(label, count);
    else expect([...found]).toEqual([...counts]);
  }
  return counts;
}

/** The store is as of the backup, and what is prepared in it can be decided. */
async function judge(
  connection: StoreConnection,
  verbs: Transactions,
  { toTso, prepared }: BackedUp,
  known: ReadonlyMap<string, Known>,
): Promise<void> {
  const wanted = new Map(
    [...known]
      .filter(([, { tso }]) => tso !== null && tso <= toTso)
      .map(([label, { rows }]) => [label, rows]),
  );
  const byLabel = (counts: ReadonlyMap<string, number>): [string, number][] =>
    [...counts].sort(([a], [b]) => (a < b ? -1 : 1));
  expect(byLabel(await rowsIn(connection))).toEqual(byLabel(wanted));
  const listed = await verbs.list({ state: 'PREPARED', limit: 1000 });
  expect(listed.map(({ label }) => label).sort()).toEqual([...prepared].sort());
  for (const [i, label] of prepared.entries()) {
    if (i % 3 === 2) await verbs.rollback({ label });
    else {
      await verbs.commit({ label });
      wanted.set(label, known.get(label)!.rows);
    }
  }
  expect(byLabel(await rowsIn(connection))).toEqual(byLabel(wanted));
}

test('backups between prepare and commit, and in the midst of many', async () => {
  const source = await serve('data', ['a', 'b']);
  const client = new Client(source.verbs);
  await client.prepare('small', 2);
  await client.prepare('large', 60);
  await client.prepare('undone', 2);
  const between = await backup(source.url, false);
  expect(between.prepared).toEqual(['small', 'large', 'undone']);
  const taken = [between];
  let isStopped = false;
  const working = client.work(() => isStopped);
  for (let i = 0; i < 3; i++) {
    // Prepared and not decided as far as the client knows, before and after: the backup must say so.
    const before = [...client.known].filter(([, { state }]) => state === 'PREPARED');
    const one = await backup(source.url, i < 2);
    for (const [label, { tso, state }] of before) {
      const isSure = state === 'PREPARED' || (tso !== null && tso > one.toTso);
      if (isSure) expect(one.prepared).toContain(label);
    }
    taken.push(one);
    if (i === 0) await client.commit('large');
    if (i === 1) await client.rollback('undone');
  }
  isStopped = true;
  await working;
  await client.commit('small');
  taken.push(await backup(source.url, true));
  expect(taken.at(-1)!.prepared).toEqual([]);
  expect(client.known.size).toBeGreaterThan(10);
  for (const one of taken) {
    const dir = path.join(top, `restored-${one.id}`);
    await restoreBackup(env, path.join(top, 'backups'), dir, { id: one.id });
    const restored = await openEmbedded(dir, OPTIONS);
    const { transactions } = restored;
    for (const [label, { state, tso }] of client.known) {
      if (state !== 'COMMITTED' || tso! > one.toTso) continue;
      expect(await transactions.commit({ label })).toMatchObject({ already: true, tso });
    }
    await judge(restored, transactions, one, client.known);
    await restored.close();
  }
});

test('a restore task brings what is prepared into another server, not into the one that knows it', async () => {
  const source = await serve('data', ['a', 'b']);
  const client = new Client(source.verbs);
  await client.prepare('small', 2);
  await client.prepare('large', 60);
  const between = await backup(source.url, false);
  for (const label of client.known.keys()) await client.commit(label);
  const dest = path.join(top, 'backups');
  const other = await serve('other', []);
  const { result } = await task(other.url, { task: 'restore', dest, options: {} });
  expect(result).toMatchObject({ prepared: 2 });
  await judge(other.connection, other.verbs, between, client.known);
  // The names of the tables do not matter: the labels are used here.
  const rename = { a: 'a2', b: 'b2' };
  const refused = await task(source.url, { task: 'restore', dest, options: { rename } });
  expect(String(refused['message'])).toMatch(/small|large/);
  expect(await source.connection.admin.listTables()).toEqual(['a', 'b']);
  const options = { rename, transactions: 'leave' };
  expect((await task(source.url, { task: 'restore', dest, options }))['result']).toMatchObject({
    prepared: 0,
  });
  expect(await source.connection.table('a2').count()).toBe(0);
  // A fork is a store of its own, in which the same is prepared.
  await client.prepare('forked', 3);
  const dir = path.join(top, 'fork');
  await task(source.url, { task: 'fork', dir, options: {} });
  await client.rollback('forked');
  const fork = await openEmbedded(dir, OPTIONS);
  closers.push(() => fork.close());
  expect(await fork.transactions.commit({ label: 'forked' })).toMatchObject({ state: 'COMMITTED' });
  expect((await rowsIn(fork)).get('forked')).toBe(3);
  expect((await rowsIn(source.connection)).has('forked')).toBe(false);
});
