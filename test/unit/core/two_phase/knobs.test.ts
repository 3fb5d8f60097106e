/** Every knob of oracle and transactions: from a file, the environment and a flag, and changed while the store is open, with its effect. */
import { describe, expect, test } from 'vitest';
import { readConfig } from '../../../../src/cli/server/config_file.ts';
import { KNOBS, openEmbedded } from '../../../../src/embedded/index.ts';
import type { KnobDescription, StoreConnection } from '../../../../src/embedded/index.ts';
import { memoryEnv } from '../../../../src/io/index.ts';
import type { Env } from '../../../../src/io/index.ts';
import type { LoadOperation } from '../../../../src/base/model/index.ts';

type Value = boolean | number;

/** Another value than the default, of its type; `step` tells sources apart. */
function valueOf({ default: usual }: KnobDescription, step: number): Value {
  return typeof usual === 'boolean' ? (step % 2 === 1 ? !usual : usual) : usual + 10 * step;
}

const allOf = (step: number): Record<string, Value> =>
  Object.fromEntries(KNOBS.map((knob) => [knob.name, valueOf(knob, step)]));

const variablesOf = (values: Readonly<Record<string, Value>>): Record<string, string> =>
  Object.fromEntries(
    Object.entries(values).map(([name, value]) => [`CELLAR_${name.toUpperCase()}`, String(value)]),
  );

const flagsOf = (values: Readonly<Record<string, Value>>): string[] =>
  Object.entries(values).map(([name, value]) => `${name}=${String(value)}`);

async function write(env: Env, path: string, text: string): Promise<void> {
  const handle = await env.fs.open(path, 'write');
  await handle.write(Buffer.from(text), 0);
  await handle.close();
}

/** The knobs of a store that is opened with what the sources say. */
async function opened(
  env: Env,
  sources: Omit<Parameters<typeof readConfig>[0], 'env'>,
): Promise<Record<string, Value>> {
  const { knobs } = await readConfig({ env, ...sources });
  // An offset of the clock would let the store refuse to write.
  const connection = await openEmbedded('/data', { env, ...knobs });
  const found = Object.fromEntries(connection.knobs().map(({ name, value }) => [name, value]));
  await connection.close();
  return found;
}

describe('all knobs', () => {
  test('from the store, a file, the environment, a flag, the later over the earlier', async () => {
    const env = memoryEnv();
    const first = await openEmbedded('/data', { env });
    const kept = KNOBS.filter(({ changeable }) => changeable);
    for (const knob of kept) await first.setKnob(knob.name, valueOf(knob, 1), { keep: true });
    await first.close();
    const stored = Object.fromEntries(
      KNOBS.map((knob) => [knob.name, valueOf(knob, knob.changeable ? 1 : 0)]),
    );
    expect(await opened(env, { variables: {} })).toEqual(stored);
    await write(env, '/knobs.json', JSON.stringify(allOf(2)));
    const file = { variables: {}, file: '/knobs.json' };
    expect(await opened(env, file)).toEqual(allOf(2));
    expect(await opened(env, { variables: { CELLAR_CONFIG: '/knobs.json' } })).toEqual(allOf(2));
    const environment = { ...file, variables: variablesOf(allOf(3)) };
    expect(await opened(env, environment)).toEqual(allOf(3));
    expect(await opened(env, { ...environment, flags: flagsOf(allOf(4)) })).toEqual(allOf(4));
    // Each source by itself, too.
    expect(await opened(env, { variables: variablesOf(allOf(5)) })).toEqual(allOf(5));
    expect(await opened(env, { variables: {}, flags: flagsOf(allOf(6)) })).toEqual(allOf(6));
  });

  test.each(KNOBS.map(({ name, type }) => [name, type] as const))(
    '%s is refused by its name when it is none',
    async (name, type) => {
      const env = memoryEnv();
      const bad = type === 'bool' ? 'perhaps' : '1.5';
      await write(env, '/knobs.json', JSON.stringify({ [name]: bad }));
      await expect(readConfig({ env, variables: {}, file: '/knobs.json' })).rejects.toThrow(name);
      const variables = { [`CELLAR_${name.toUpperCase()}`]: bad };
      await expect(readConfig({ env, variables })).rejects.toThrow(name);
      await expect(readConfig({ env, variables: {}, flags: [`${name}=${bad}`] })).rejects.toThrow(
        name,
      );
    },
  );

  test('an unknown one, and a file that is none', async () => {
    const env = memoryEnv();
    await expect(readConfig({ env, variables: {}, flags: ['txn_max=1'] })).rejects.toThrow(
      'txn_max',
    );
    await expect(readConfig({ env, variables: {}, flags: ['txn_max'] })).rejects.toThrow(
      'NAME=VALUE',
    );
    await write(env, '/knobs.json', '[1]');
    await expect(readConfig({ env, variables: {}, file: '/knobs.json' })).rejects.toThrow(
      '/knobs.json',
    );
  });

  test('change while the store is open, or say that they do not', async () => {
    const connection = await openEmbedded(undefined, { inMemory: true, env: memoryEnv() });
    for (const knob of KNOBS) {
      const value = valueOf(knob, 1);
      const shown = (): Value => connection.knobs().find(({ name }) => name === knob.name)!.value;
      if (knob.changeable) {
        await connection.setKnob(knob.name, String(value));
        expect([knob.name, shown()]).toEqual([knob.name, value]);
      } else {
        await expect(connection.setKnob(knob.name, value)).rejects.toThrow(knob.name);
        expect([knob.name, shown()]).toEqual([knob.name, knob.default]);
      }
    }
    await connection.close();
  });
});

const rows = (count: number): LoadOperation[] =>
  Array.from({ length: count }, (_, i) => ({ put: `r${i}`, values: { 'f:q': 'x'.repeat(50) } }));

interface Effect {
  readonly value: Value;
  /** What is seen before and after the change, by each call anew. */
  readonly seen: (connection: StoreConnection, label: string) => Promise<unknown>;
  readonly before: unknown;
  readonly after: unknown;
}

const codeOf = async (verb: Promise<unknown>): Promise<unknown> =>
  verb.then(
    () => 'OK',
    (error: { code: string }) => error.code,
  );

async function loaded(
  { transactions }: StoreConnection,
  label: string,
  count: number,
): Promise<unknown> {
  await transactions.begin({ label });
  return codeOf(transactions.load({ label }, 0, rows(count), { table: 't' }));
}

async function prepared(connection: StoreConnection, label: string): Promise<unknown> {
  await loaded(connection, label, 3);
  return codeOf(connection.transactions.prepare({ label }));
}

/** Begins one more, and leaves it. */
const begun = ({ transactions }: StoreConnection, label: string): Promise<unknown> =>
  codeOf(transactions.begin({ label }));

const EFFECTS: Readonly<Record<string, Effect>> = {
  max_running_txn_num_per_db: {
    value: 1,
    seen: begun,
    before: 'OK',
    after: 'TOO_MANY_TRANSACTIONS',
  },
  txn_max_prepared: { value: 1, seen: prepared, before: 'OK', after: 'TOO_MANY_PREPARED' },
  txn_max_bytes: {
    value: 100,
    seen: (c, l) => loaded(c, l, 3),
    before: 'OK',
    after: 'TXN_TOO_LARGE',
  },
  txn_max_staged_bytes: {
    value: 100,
    seen: (c, l) => loaded(c, l, 3),
    before: 'OK',
    after: 'TXN_TOO_LARGE',
  },
  txn_max_request_bytes: {
    value: 100,
    seen: (c, l) => loaded(c, l, 3),
    before: 'OK',
    after: 'REQUEST_TOO_LARGE',
  },
  txn_max_rows_per_request: {
    value: 2,
    seen: (c, l) => loaded(c, l, 3),
    before: 'OK',
    after: 'REQUEST_TOO_LARGE',
  },
  stream_load_default_timeout_second: {
    value: 7,
    seen: async ({ transactions }, label) => {
      const { expiresMs, createdMs } = await transactions.begin({ label });
      return expiresMs! - createdMs;
    },
    before: 600_000,
    after: 7000,
  },
  idle_transaction_timeout: {
    value: 5,
    seen: async ({ transactions }, label) => {
      await transactions.begin({ label });
      return transactions.registry.active('default', label)!.facts.idleTimeoutMs;
    },
    before: 0,
    after: 5000,
  },
  prepared_transaction_default_timeout_second: {
    value: 9,
    seen: async (connection, label) => {
      await prepared(connection, label);
      const { expiresMs, preparedMs } = await connection.transactions.status({ label });
      return expiresMs! - preparedMs!;
    },
    before: 604_800_000,
    after: 9000,
  },
  txn_snapshot_prepared_timeout_second: {
    value: 8,
    seen: async ({ transactions }, label) => {
      await transactions.begin({ label, isolation: 'snapshot' });
      const put = { put: label, values: { 'f:q': '1' } };
      await transactions.load({ label }, 0, [put], { table: 't' });
      const { expiresMs, preparedMs } = await transactions.prepare({ label });
      return expiresMs! - preparedMs!;
    },
    before: 600_000,
    after: 8000,
  },
  label_keep_max_second: {
    value: 0,
    seen: async (connection, label) => {
      await prepared(connection, label);
      const { transactions } = connection;
      await transactions.commit({ label });
      await transactions.expiry.sweep();
      return codeOf(transactions.status({ label }));
    },
    before: 'OK',
    after: 'TXN_NOT_FOUND',
  },
  label_num_threshold: {
    value: 2,
    seen: async (connection, label) => {
      const { transactions } = connection;
      for (let i = 0; i < 4; i++) {
        await prepared(connection, `${label}-${i}`);
        await transactions.commit({ label: `${label}-${i}` });
      }
      // The first look counts them.
      for (let i = 0; i < 2; i++) await transactions.expiry.sweep();
      return (await transactions.list({ state: 'COMMITTED' })).length;
    },
    before: 4,
    after: 2,
  },
  txn_spill_bytes: {
    value: 10,
    seen: async (connection, label) => {
      await prepared(connection, label);
      return connection.transactions.registry.active('default', label)!.staged !== null;
    },
    before: false,
    after: true,
  },
  txn_intent_wait_ms: {
    value: 0,
    seen: async (connection, label) => {
      const { transactions, engine: server } = connection;
      await transactions.begin({ label, isolation: 'snapshot' });
      await transactions.load({ label }, 0, [{ put: 'r', values: { 'f:q': '1' } }], { table: 't' });
      await transactions.prepare({ label });
      const put = codeOf(connection.table('t').put('r', { 'f:q': '2' }));
      const waited = await Promise.race([put, server.env.timers.sleep(30).then(() => 'waits')]);
      await transactions.rollback({ label });
      await put;
      return waited;
    },
    before: 'waits',
    after: 'RowLockedByTransaction',
  },
};

describe('changed while the store is open, it counts at once', () => {
  test('every knob of transactions is here', () => {
    const names = KNOBS.map(({ name }) => name);
    const own = names.slice(names.indexOf('max_running_txn_num_per_db'));
    expect(Object.keys(EFFECTS).sort()).toEqual([...own].sort());
  });

  test.each(Object.keys(EFFECTS))('%s', async (name) => {
    const { value, seen, before, after } = EFFECTS[name]!;
    const connection = await openEmbedded(undefined, { inMemory: true, env: memoryEnv() });
    await connection.admin.createTable({ name: 't', families: ['f'] });
    expect(await seen(connection, 'first')).toEqual(before);
    await connection.setKnob(name, value);
    expect(await seen(connection, 'second')).toEqual(after);
    await connection.close();
  });
});
