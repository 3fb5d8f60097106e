/**
 * A store file of the transactions' ledger that is damaged on the disk: the store opens and serves everything else, every verb is
 * refused with file and offset, nothing of a prepared transaction is removed, and once the file is whole all goes on.
 */
import { describe, expect, test } from 'vitest';
import { statusLines } from '../../../src/cli/commands/stats.ts';
import type { StoreConnection, StoreOptions } from '../../../src/embedded/index.ts';
import { hiddenName } from '../../../src/core/engine/index.ts';
import { CorruptionException, simEnv } from '../../../src/io/index.ts';
import type { SimEnv } from '../../../src/io/index.ts';
import { TransactionException } from '../../../src/base/model/index.ts';
import type { LoadOperation } from '../../../src/base/model/index.ts';
import { startServer } from '../../../src/server/index.ts';
import { LEDGER_TABLE } from '../../../src/core/two_phase/ledger.ts';
import { codeOf, contentOf, openOn } from '../../support/transactions.ts';

const OPTIONS: StoreOptions = { transactions: { txn_spill_bytes: 200 } };
const MS_MAX = 100_000_000;
const MINUTE = 60_000;
const PREPARED_TIMEOUT_MS = MINUTE;

const rowsOf = (label: string, count: number): LoadOperation[] =>
  Array.from({ length: count }, (_, i) => ({ put: `${label}${i}`, values: { 'f:q': label } }));

async function prepare(connection: StoreConnection, label: string, count: number): Promise<void> {
  const { transactions } = connection;
  await transactions.begin({ label, preparedTimeoutMs: PREPARED_TIMEOUT_MS });
  await transactions.load({ label }, 0, rowsOf(label, count), { table: 't' });
  await transactions.prepare({ label });
}

interface Damaged {
  readonly env: SimEnv;
  /** The ledger's store files, absolute. */
  readonly paths: readonly string[];
  /** Files of the staged transaction. */
  readonly staged: readonly string[];
}

/** A closed store: `done` is committed, `small` and `large` are prepared, and all of it is in files. */
async function closedStore(seed: number): Promise<Damaged> {
  const env = simEnv({ seed });
  return env.drive(
    (async (): Promise<Damaged> => {
      const connection = await openOn(env, OPTIONS);
      await connection.admin.createTable({ name: 't', families: ['f'], SPLITS: ['m'] });
      await prepare(connection, 'done', 2);
      await connection.transactions.commit({ label: 'done' });
      await prepare(connection, 'small', 2);
      await prepare(connection, 'large', 20);
      const { engine: server } = connection;
      const ledger = server.catalog.find(hiddenName(LEDGER_TABLE))!;
      await server.background.flushTable(ledger);
      const files = [...server.manifest.all('file')];
      const pathsOf = (wanted: (file: (typeof files)[number]) => boolean): string[] =>
        files.filter(wanted).map(({ path }) => server.layout.resolve(path));
      const paths = pathsOf(({ tableId, kind }) => tableId === ledger.id && kind === 'store');
      const staged = pathsOf(({ kind }) => kind === 'staged');
      expect([paths.length, staged.length]).toEqual([2, 1]);
      await connection.close();
      return { env, paths, staged };
    })(),
    MS_MAX,
  );
}

const DONE = ['done0 f:q=done', 'done1 f:q=done'];

interface Logged {
  readonly facts: Readonly<Record<string, unknown>>;
  readonly text: string;
}

function loggerOf(errors: Logged[]): NonNullable<StoreOptions['logger']> {
  return {
    debug: () => undefined,
    info: () => undefined,
    warn: () => undefined,
    error: (facts: object, text?: string) =>
      void errors.push({ facts: { ...facts }, text: text ?? '' }),
  };
}

async function refusalOf(verb: Promise<unknown>): Promise<TransactionException> {
  const error: unknown = await verb.catch((caught: unknown) => caught);
  expect(error).toBeInstanceOf(TransactionException);
  return error as TransactionException;
}

/** All verbs say the same: the ledger is damaged, there. */
async function expectRefused(connection: StoreConnection, path: string): Promise<void> {
  const { transactions, xa } = connection;
  const name = { label: 'small' };
  const verbs = [
    transactions.begin({ label: 'new' }),
    transactions.load(name, 1, rowsOf('x', 1), { table: 't' }),
    transactions.prepare(name),
    transactions.commit(name),
    transactions.commit({ txnId: 77n }),
    transactions.rollback(name),
    transactions.status(name),
    transactions.list(),
    transactions.fence('p'),
    transactions.forget({ label: 'done' }),
  ];
  for (const verb of verbs) {
    const { code, retryable, message, facts } = await refusalOf(verb);
    expect([code, retryable, facts.path]).toEqual(['TXN_LEDGER_CORRUPT', true, path]);
    expect(message).toContain(path);
    if (facts.offset !== undefined) expect(message).toContain(`offset ${facts.offset}`);
  }
  await expect(xa.recover()).rejects.toMatchObject({ code: 'XAER_RMFAIL' });
}

/** Everything else is served, and nothing is swept. */
async function expectServed(connection: StoreConnection, { staged }: Damaged): Promise<void> {
  const t = connection.table('t');
  expect(await contentOf(connection)).toEqual(DONE);
  await t.put('x', { 'f:q': 'meanwhile' });
  const { result } = await t.increment('n', { 'f:n': 1 });
  expect(result?.int64('f:n')).toBe(1n);
  await t.delete('n');
  await connection.transact(async (tx) => void tx.table('t').put('y', { 'f:q': 'both' }));
  await connection.admin.createTable({ name: 'other', families: ['f'] });
  await connection.admin.flush('t');
  await connection.admin.compact('t', { major: true });
  for (const path of staged) expect(await connection.engine.env.fs.stat(path)).not.toBeNull();
  // Nobody knows whether something prepared writes it.
  expect((await refusalOf(connection.admin.truncateTable('t'))).code).toBe('TXN_LEDGER_CORRUPT');
  // A copy would hold the ledger; an export of the tables does not need it.
  expect((await refusalOf(connection.backups.create('/backups'))).code).toBe('TXN_LEDGER_CORRUPT');
  expect((await refusalOf(connection.backups.fork('/fork'))).code).toBe('TXN_LEDGER_CORRUPT');
  await connection.backups.export(['t'], '/out');
  await connection.admin.disableTable('other');
  await connection.admin.dropTable('other', { force: true });
}

/** The file is whole again: what was prepared can be decided, and nothing is there twice. */
async function expectWhole(connection: StoreConnection, meanwhile: boolean): Promise<void> {
  const { transactions } = connection;
  expect((await transactions.list()).map(({ label, state }) => [label, state])).toEqual([
    ['done', 'COMMITTED'],
    ['small', 'PREPARED'],
    ['large', 'PREPARED'],
  ]);
  expect(connection.status().transactions).toMatchObject({ prepared: 2 });
  expect(connection.status().transactions?.damage).toBeUndefined();
  for (const label of ['small', 'large']) await transactions.commit({ label });
  const lines = [
    ...DONE,
    ...['small0', 'small1'].map((row) => `${row} f:q=small`),
    ...Array.from({ length: 20 }, (_, i) => `large${i} f:q=large`),
    ...(meanwhile ? ['x f:q=meanwhile', 'y f:q=both'] : []),
  ];
  expect((await contentOf(connection)).sort()).toEqual(lines.sort());
}

/** A copy of the machine, with the work done on it. */
function on<T>(env: SimEnv, work: (copy: SimEnv) => Promise<T>): Promise<T> {
  const copy = env.kill();
  return copy.drive(work(copy), MS_MAX);
}

describe('damage found at the opening', () => {
  test.each(['flipped', 'cut', 'gone'])(
    '%s: refused, kept, and taken over when it is whole',
    async (how) => {
      const store = await closedStore(31);
      for (const path of store.paths) {
        await on(store.env, async (env) => {
          const bytes = Uint8Array.from(env.fs.peek(path));
          if (how === 'flipped') env.fs.flip(path, 50);
          else if (how === 'cut') env.fs.cut(path, bytes.length - 100);
          else await env.fs.remove(path);
          const errors: Logged[] = [];
          const connection = await openOn(env, { ...OPTIONS, logger: loggerOf(errors) });
          await expectRefused(connection, path);
          await expectServed(connection, store);
          const status = connection.status();
          expect(status.transactions?.damage).toContain(path);
          expect(statusLines(status).join('\n')).toContain(
            `refused: the transaction status table is damaged`,
          );
          expect(errors[0]!.facts['path']).toBe(path);
          expect(errors[0]!.text).toContain('transactions are refused until it is restored');
          await connection.close();
          // A day later somebody has brought the file back. That day does not count.
          env.clock.step(1440 * MINUTE);
          env.fs.plant(path, bytes);
          const again = await openOn(env, OPTIONS);
          await expectWhole(again, true);
          await again.close();
        });
      }
    },
  );

  test('over several openings, the time since the first does not count', async () => {
    const store = await closedStore(32);
    const [path] = store.paths;
    await on(store.env, async (env) => {
      const bytes = Uint8Array.from(env.fs.peek(path!));
      env.fs.flip(path!, 50);
      for (let i = 0; i < 3; i++) {
        const connection = await openOn(env, OPTIONS);
        await env.timers.sleep(0.6 * MINUTE);
        await connection.table('t').put('x', { 'f:q': 'meanwhile' });
        await connection.table('t').put('y', { 'f:q': 'both' });
        await connection.close();
      }
      env.fs.plant(path!, bytes);
      const again = await openOn(env, OPTIONS);
      await env.timers.sleep(0.8 * MINUTE);
      await expectWhole(again, true);
      await again.close();
      // From now on time counts as ever.
      const settings = [...again.engine.manifest.all('setting')].map(({ name }) => name);
      expect(settings.filter((name) => name.startsWith('txn.'))).toEqual([]);
    });
  });

  test('a decision of staged rows that is known is finished all the same', async () => {
    const store = await closedStore(33);
    await on(store.env, async (env) => {
      const connection = await openOn(env, OPTIONS);
      // The crash comes between the decision's sync and the manifest.
      env.fs.failWhen = ({ kind, path: at }) =>
        kind === 'write' && at.includes('/manifest/') ? 'io' : null;
      await connection.transactions.commit({ label: 'large' });
      const next = env.kill();
      env.fs.failWhen = null;
      await next.drive(
        (async (): Promise<void> => {
          // Only the pieces of the cells are damaged: states are read.
          const damaged = store.paths.find((one) => one.includes('/p/'))!;
          next.fs.flip(damaged, 50);
          const again = await openOn(next, OPTIONS);
          expect((await refusalOf(again.transactions.list())).code).toBe('TXN_LEDGER_CORRUPT');
          expect((await contentOf(again)).length).toBe(DONE.length + 20);
          await again.close();
        })(),
        MS_MAX,
      );
      await connection.close().catch(() => undefined);
    });
  });
});

test('a flip at any place: all is answered as it was, or refused with file and offset', async () => {
  const store = await closedStore(34);
  let refusedAtOpen = 0;
  let refusedLater = 0;
  for (const path of store.paths) {
    const size = store.env.fs.peek(path).length;
    for (let at = 3; at < size; at += Math.ceil(size / 14)) {
      await on(store.env, async (env) => {
        const bytes = Uint8Array.from(env.fs.peek(path));
        env.fs.flip(path, at);
        const connection = await openOn(env, OPTIONS);
        if (connection.status().transactions?.damage !== undefined) {
          refusedAtOpen++;
          await expectRefused(connection, path);
        } else {
          // What meets the damage is refused, whatever does not is answered right.
          const { transactions } = connection;
          const listed = await transactions.list().catch((error: TransactionException) => error);
          if (listed instanceof TransactionException) {
            refusedLater++;
            expect(listed).toMatchObject({ code: 'TXN_LEDGER_CORRUPT', facts: { path } });
            expect(listed.cause).toBeInstanceOf(CorruptionException);
            expect(connection.status().transactions?.damage).toContain(path);
            expect(await codeOf(transactions.commit({ label: 'small' }))).toBe('OK');
          } else expect(listed).toHaveLength(3);
        }
        await connection.close();
        if (refusedLater > 0) return;
        env.fs.plant(path, bytes);
        const again = await openOn(env, OPTIONS);
        await expectWhole(again, false);
        await again.close();
      });
    }
  }
  expect(refusedAtOpen).toBeGreaterThan(7);
});

test('over HTTP: 503 with the file, in health and metrics', async () => {
  const store = await closedStore(35);
  const path = store.paths[0]!;
  await on(store.env, async (env) => {
    env.fs.flip(path, 50);
    const connection = await openOn(env, OPTIONS);
    const server = await startServer({ connection, http: { port: 0 } });
    const url = server.addresses.http!;
    const response = await fetch(`${url}/api/transaction/commit`, {
      method: 'POST',
      body: '{"label":"small"}',
    });
    expect(response.status).toBe(503);
    expect(await response.json()).toMatchObject({
      error: 'TXN_LEDGER_CORRUPT',
      retryable: true,
      path,
      offset: expect.any(Number) as number,
    });
    expect(await (await fetch(`${url}/health`)).json()).toMatchObject({
      status: 'degraded',
      transactions: expect.stringContaining(path) as string,
    });
    expect(await (await fetch(`${url}/metrics`)).text()).toContain('txn_ledger_damaged 1\n');
    await server.close();
    await connection.close();
  });
});
