/**
 * Crashes a rollback, and a timeout that races a commit, at each disk operation. Afterwards the
 * transaction is PREPARED, committed with all of its rows, or aborted with none.
 */
import { describe, expect, test } from 'vitest';
import type { StoreConnection, StoreOptions } from '../../../../src/embedded/index.ts';
import { simEnv } from '../../../../src/io/index.ts';
import type { SimEnv } from '../../../../src/io/index.ts';
import { crashesOf } from '../../../support/store.ts';
import { codeOf, contentOf, openOn } from '../../../support/transactions.ts';

const ROWS = 12;
const NAME = { label: 'job' };
const MS_MAX = 10_000_000;
const wanted = (): string[] =>
  Array.from({ length: ROWS }, (_, i) => `${'az'[i % 2]}${i} f:q=${i}`).sort();

async function prepared(env: SimEnv, options: StoreOptions): Promise<StoreConnection> {
  const connection = await openOn(env, options);
  await connection.admin.createTable({ name: 't', families: ['f'], SPLITS: ['m'] });
  const { transactions } = connection;
  await transactions.begin({ ...NAME, preparedTimeoutMs: 60_000 });
  const operations = Array.from({ length: ROWS }, (_, i) => ({
    put: `${'az'[i % 2]}${i}`,
    values: { 'f:q': String(i) },
  }));
  await transactions.load(NAME, 0, operations, { table: 't' });
  await transactions.prepare(NAME);
  return connection;
}

/** What is there after a crash: it is the state's, whole, and can be ended if it was not. */
async function judge(env: SimEnv, options: StoreOptions): Promise<string> {
  const connection = await openOn(env, options);
  const { transactions } = connection;
  const { state } = await transactions.status(NAME);
  const rows = async (): Promise<string[]> => (await contentOf(connection)).sort();
  expect(await rows()).toEqual(state === 'COMMITTED' ? wanted() : []);
  if (state === 'PREPARED') {
    await transactions.commit(NAME);
    expect(await rows()).toEqual(wanted());
  } else {
    expect(await codeOf(transactions.commit(NAME))).toBe(
      state === 'COMMITTED' ? 'OK' : 'TXN_ABORTED',
    );
    expect(await codeOf(transactions.rollback(NAME))).toBe(
      state === 'COMMITTED' ? 'TXN_COMMITTED' : 'OK',
    );
  }
  await connection.close();
  return state;
}

async function statesOf(
  seed: number,
  options: StoreOptions,
  work: (connection: StoreConnection) => Promise<void>,
): Promise<Set<string>> {
  const env = simEnv({ seed });
  const connection = await env.drive(prepared(env, options), MS_MAX);
  const machines = await env.drive(
    crashesOf(env, () => work(connection)),
    MS_MAX,
  );
  await env.drive(connection.close(), MS_MAX);
  const states = new Set<string>();
  for (const machine of machines) {
    states.add(await machine.drive(judge(machine, options), MS_MAX));
  }
  return states;
}

describe.each([
  ['in memory', {}],
  ['staged', { transactions: { txn_spill_bytes: 60 } }],
] as const)('%s', (_, options) => {
  test('rolled back', async () => {
    const states = await statesOf(22, options, async ({ transactions }) => {
      await transactions.rollback(NAME);
    });
    expect([...states].sort()).toEqual(['ABORTED', 'PREPARED']);
  });

  test.each(['the time-out first', 'the commit first'])(
    '23: a time-out and a commit, %s',
    async (first) => {
      let code = '';
      const states = await statesOf(23, options, async (connection) => {
        const { transactions, engine: server } = connection;
        // It is due; nobody has looked yet.
        const txn = transactions.registry.active('default', NAME.label)!;
        txn.expiresMs = server.env.clock.nowMs();
        const commit = (): Promise<string> => codeOf(transactions.commit(NAME));
        const tick = (): Promise<void> => transactions.expiry.tick();
        if (first === 'the commit first') {
          const committing = commit();
          // It has found its place behind no other verb.
          for (let i = 0; i < 10; i++) await Promise.resolve();
          await tick();
          code = await committing;
        } else [, code] = await Promise.all([tick(), commit()]);
        const { state, reason } = await transactions.status(NAME);
        expect([state, reason]).toEqual(
          code === 'OK' ? ['COMMITTED', null] : ['ABORTED', 'PREPARED_TIMEOUT'],
        );
      });
      expect(code).toBe(first === 'the commit first' ? 'OK' : 'TXN_ABORTED');
      // Whoever was first ends it; a crash before that leaves it as it was.
      expect([...states].sort()).toEqual(
        [code === 'OK' ? 'COMMITTED' : 'ABORTED', 'PREPARED'].sort(),
      );
    },
  );
});
