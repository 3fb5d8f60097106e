/** The probable mistakes of calls that a transaction's work makes beside `tx`, on every backend. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test, vi } from 'vitest';
import { BufferedWriter, codecs, declareTable, open } from '../../../src/index.ts';
import { orderedKey, required } from '../../../src/index.ts';
import { overriding } from '../../../src/io/index.ts';
import { BACKENDS, dropAll, uniqueName } from '../../support/backends.ts';
import type { Opened } from '../../support/backends.ts';
import { ROOT } from '../../support/pages.ts';

// oxlint-disable-next-line typescript/no-explicit-any
type Any = any;
/** `own` is `table` within the transaction. */
type Work = (own: Any, table: Any) => unknown;

const [READ, WRITE] = ['CELLAR_READ_BESIDE_TX', 'CELLAR_WRITE_BESIDE_TX'];
const FIELDS = { n: required(codecs.long) };
const key = orderedKey('text', 'text');
const [A, B, NEW] = ['a', 'b', 'new'].map((name) => ['p', name]);
const ONE = { n: 1n };
const CELL = { 'd:n': 1n };
const POLICY = {
  SPLIT_POLICY: 'org.apache.hadoop.hbase.regionserver.DelimitedKeyPrefixRegionSplitPolicy',
  METADATA: { 'DelimitedKeyPrefixRegionSplitPolicy.delimiter': '/' },
};

let codes: string[] = [];
beforeEach(() => {
  codes = [];
  vi.spyOn(process, 'emitWarning').mockImplementation((_, options) => {
    codes.push((options as Any)?.code);
  });
});
afterEach(() => void vi.restoreAllMocks());

const firstOf = async (scan: AsyncIterable<unknown>): Promise<unknown> => {
  for await (const first of scan) return first;
  return null;
};

/** Each of these reads the row `p/a`, or the record `A`. */
const UNTYPED_READS: ((table: Any) => unknown)[] = [
  (t) => t.get('p/a'),
  (t) => t.exists(Buffer.from('p/a')),
  (t) => t.getMany(['p/b', 'p/a']),
  (t) => t.batch([{ get: 'p/a' }]),
  (t) => t.scan().toArray(),
  (t) => t.scan().nextBatch(1),
  (t) => firstOf(t.scan()),
];
const TYPED_READS: ((table: Any) => unknown)[] = [
  (t) => t.get(A),
  (t) => t.exists(A),
  (t) => t.getMany([B, A]),
  (t) => t.history(A, 'n'),
  (t) => t.raw.get(key.encode(A as Any)),
  (t) => t.scan({ prefix: ['p'], where: ONE }).toArray(),
  (t) => firstOf(t.scan()),
  (t) => t.page({ limit: 1 }),
];
const UNTYPED_WRITES: ((table: Any, row: string) => unknown)[] = [
  (t, row) => t.put(row, CELL),
  (t, row) => t.replace(row, CELL),
  (t, row) => t.delete(row),
  (t, row) => t.increment(row, CELL),
  (t, row) => t.append(row, { 'd:s': 'x' }),
  (t, row) => t.deleteRange({ prefix: row }),
  (t, row) => t.batch([{ get: row }, { delete: row }]),
  (t, row) => t.mutateRow(row, [{ delete: row }]),
  (t, row) => t.mutateRows([{ delete: row }]),
  (t, row) => t.checkAndMutate(row, { column: 'd:n', value: null }, { delete: row }),
  (t, row) => t.transact(row, async (tx: Any) => tx.delete(row)),
];
const TYPED_WRITES: ((table: Any) => unknown)[] = [
  (t) => t.put(B, ONE),
  (t) => t.update(B, ONE),
  (t) => t.increment(B, ONE),
  (t) => t.batch([{ delete: B }]),
  (t) => t.mutateRows([{ update: B, values: ONE }]),
  (t) => t.deleteRange({ prefix: B }),
];

describe.each(BACKENDS)('$name', (backend) => {
  const prefix = uniqueName();
  let opened: Opened, db: Any, audit: Any;
  let count = 0;
  // A connection warns once for each table, so each case that warns needs its own.
  const untyped = async (more: object = {}): Promise<Any> => {
    const name = `${prefix}_${count++}`;
    await db.admin.createTable({ name, families: ['d'], ...more });
    await db.table(name).batch(['p/a', 'p/b'].map((put) => ({ put, values: CELL })));
    return db.table(name);
  };
  const declared = async (more: object = {}, on: Any = db): Promise<Any> => {
    const name = `${prefix}_${count++}`;
    const table: Any = await declareTable(on, { name, key, fields: FIELDS, ...more });
    // Only Apache HBase accepts the entries that a client writes itself.
    const throwOnError = on === db;
    await table.batch(
      [A, B].map((put) => ({ put, values: ONE })),
      { throwOnError },
    );
    return table;
  };
  /** Returns the codes of the warnings. It alternates between `db.transact` and `table.transact`. */
  const run = async (table: Any, work: Work, isWide = count % 2 === 0): Promise<string[]> => {
    const isTyped = 'raw' in table;
    if (isWide && !backend.isNative) {
      await db.transact(async (tx: Any) => {
        await work(isTyped ? table.within(tx) : tx.table(table.name), table);
      });
    } else
      await table.transact(
        isTyped ? { prefix: ['p'] } : 'p/',
        async (tx: Any) => await work(tx, table),
      );
    return codes.splice(0);
  };

  beforeAll(async () => {
    ({ db } = opened = await backend.open());
    audit = await declared({ expiry: 'record', ttl: '1h' });
  });
  afterAll(async () => {
    await dropAll(db, prefix);
    await opened.close();
  });

  test('a write through tx to a row that was read only beside it warns', async () => {
    for (const read of UNTYPED_READS) {
      const work: Work = async (own, table) => (await read(table), own.put('p/a', CELL));
      expect(await run(await untyped(), work), String(read)).toEqual([READ]);
    }
    for (const [i, read] of TYPED_READS.entries()) {
      const write = ['put', 'update', 'increment', 'replace'][i % 4]!;
      const work: Work = async (own, table) => (await read(table), own[write](A, ONE));
      const table = await declared(i % 3 === 0 ? { expiry: 'record' } : {});
      expect(await run(table, work), String(read)).toEqual([READ]);
    }
    const create: Work = async (own, table) => (await table.get(NEW)) ?? own.put(NEW, ONE);
    expect(await run(await declared(), create)).toEqual([READ]);
  });

  test('a write beside tx to a table that tx uses warns, before or after that use', async () => {
    for (const write of UNTYPED_WRITES) {
      const work: Work = async (own, table) => (await own.get('p/a'), write(table, 'q'));
      expect(await run(await untyped(), work), String(write)).toEqual([WRITE]);
    }
    for (const [i, write] of TYPED_WRITES.entries()) {
      const work: Work = async (own, table) => (await write(table), own.put(A, ONE));
      const table = await declared(i < 2 ? { expiry: 'record' } : {});
      expect(await run(table, work), String(write)).toEqual([WRITE]);
    }
    expect(await run(await declared(), (_, table) => table.put(A, ONE), false)).toEqual([WRITE]);
  });

  test.skipIf(backend.isNative)('reads through an index and of a range count too', async () => {
    const indexed = (): Promise<Any> => declared({ indexes: { byN: { on: ['n'] } } });
    const reads: ((table: Any) => unknown)[] = [
      (t) => t.index('byN').get([1n]),
      (t) => t.index('byN').scan().toArray(),
      (t) => t.index('byN').page(),
    ];
    for (const read of reads) {
      const work: Work = async (own, table) => (await read(table), own.delete(A));
      expect(await run(await indexed(), work), String(read)).toEqual([READ]);
    }
    const table = await indexed();
    const after =
      (read: (own: Any) => unknown): Work =>
      async (own) => (await table.get(A), await read(own), own.put(A, ONE));
    for (const read of [...reads, ...TYPED_READS])
      expect(await run(table, after(read), true), String(read)).toEqual([]);
    const others = after((own) => own.scan({ start: A, startInclusive: false }));
    expect(await run(table, others)).toEqual([READ]);
  });

  test.skipIf(backend.isNative)('work that forgets tx altogether warns at its end', async () => {
    const table = await declared();
    await db.transact(async () => void (await audit.put(A, ONE), await table.get(A)));
    await db.transact(async (tx: Any) => {
      await audit.put(A, await audit.get(A));
      await table.within(tx).get(A);
    });
    expect(codes).toEqual([]);
    await db.transact(async () => void (await table.put(A, await table.get(A))));
    expect(codes).toEqual([WRITE]);

    await using strict = await open(undefined, { inMemory: true, strict: true });
    const own = await declared({}, strict);
    // It may also have filled a cache and found nothing to do, so `strict` does not throw.
    await strict.transact(async () => void (await own.put(A, await own.get(A))));
    expect(codes).toEqual([WRITE, WRITE]);
  });

  test.skipIf(backend.isNative)('work that leaves tx to nested transactions warns', async () => {
    const fail = (): never => {
      throw new Error('sold out');
    };
    const nested = (table: Any, end = (): unknown => null): Promise<unknown> =>
      db.transact(async (tx: Any) => (table.within(tx).put(A, ONE), end()));
    const cases: [(table: Any, tx: Any) => Promise<unknown>, string[]][] = [
      [(table) => nested(table), [WRITE]],
      [(table) => nested(table).then(fail), [WRITE]],
      [(table) => table.transact({ prefix: ['p'] }, async (tx: Any) => tx.delete(A)), [WRITE]],
      [(table) => nested(table, fail), []],
      [(table) => db.transact((tx: Any) => table.within(tx).get(A)), []],
      [(table, tx) => nested(table).then(() => audit.within(tx).get(A)), []],
      // Each write of this table is a transaction of Cellar's own.
      [() => audit.put(A, ONE), []],
    ];
    for (const [work, expected] of cases) {
      const table = await declared();
      await db
        .transact((tx: Any) => work(table, tx))
        .catch((error: Error) => expect(error.message).toBe('sold out'));
      expect(codes.splice(0), String(work)).toEqual(expected);
    }
  });

  test('with { prefix }, only a write beside tx to a row of the prefix warns', async () => {
    const inPrefix = (table: Any, prefix: unknown, write: () => unknown): Promise<string[]> =>
      table.transact({ prefix }, async () => await write()).then(() => codes.splice(0));
    for (const write of UNTYPED_WRITES) {
      const table = await untyped(POLICY);
      expect(await inPrefix(table, 'p/', () => write(table, 'q/')), String(write)).toEqual([]);
      expect(await inPrefix(table, 'q/', () => write(table, 'q/')), String(write)).toEqual([WRITE]);
    }
    for (const write of TYPED_WRITES) {
      const table = await declared();
      for (const prefix of [['q'], A])
        expect(await inPrefix(table, prefix, () => write(table)), String(write)).toEqual([]);
      expect(await inPrefix(table, B, () => write(table)), String(write)).toEqual([WRITE]);
    }
  });

  test('correct work does not warn', async () => {
    const table = await declared({ expiry: 'record' });
    await using other = await open();
    const twin: Any = await declareTable(other, { name: table.raw.name, key, fields: FIELDS });
    const works: Work[] = [
      async (own) => own.put(A, await own.get(A)),
      async (own) => (await own.get(A), await audit.put(A, ONE), own.put(A, ONE)),
      async (own) => (await audit.get(A), await table.get(B), own.put(A, ONE)),
      async (own) => (await table.get(A), await own.get(A), own.put(A, ONE)),
      async (own) => (await own.put(A, ONE), table.get(A)),
      async (own) => (await table.count(), await firstOf(table.scan()), own.put(B, ONE)),
      async (own) => (await table.batch([{ get: B }]), own.put(A, ONE)),
      async (own) => (await twin.get(A), await twin.put(A, ONE), own.put(A, ONE)),
      async (own) => (await audit.transact(A, async (tx: Any) => tx.put(A, ONE)), own.put(A, ONE)),
    ];
    for (const work of works) {
      for (const isWide of [true, false])
        expect(await run(table, work, isWide), String(work)).toEqual([]);
    }
  });

  test('the calls of other callers, and those after the work, are not its own', async () => {
    const table = await declared({ expiry: 'record' });
    const [started, written, ended] = [0, 1, 2].map(() => Promise.withResolvers<void>());
    const other = started!.promise.then(async () => {
      await Promise.all([table.get(A), table.put(NEW, ONE)]);
      written!.resolve();
    });
    let late: unknown;
    const first: Work = async (own) => {
      started!.resolve();
      await written!.promise;
      late = ended!.promise.then(() => table.put(B, ONE));
      own.put(A, ONE);
    };
    expect(await run(table, first)).toEqual([]);
    // While another work runs, calls are followed.
    expect(await run(audit, () => (ended!.resolve(), Promise.all([other, late])))).toEqual([]);
    const deposit: Work = async (own) => own.put(A, { n: (await own.get(A)).n + 1n });
    const all = Array.from({ length: 10 }, () => [run(table, deposit), table.increment(B, ONE)]);
    expect((await Promise.all(all.flat())).filter(Array.isArray).flat()).toEqual([]);
    expect([codes, await table.get(A)]).toEqual([[], { n: 11n }]);
  });

  test("a shared buffer's writes are not those of the work that flushes it", async () => {
    const table = await untyped();
    await using writer = new BufferedWriter(table);
    await writer.put('q', CELL);
    expect(await run(table, async (own) => (await own.get('p/a'), writer.flush()))).toEqual([]);
  });

  test.skipIf(backend.isNative)(
    'watches, declarations and reads of the past are no reads beside tx',
    async () => {
      const table = await declared();
      await using pin = await db.snapshot();
      const work: Work = async (own) => {
        await table.within(pin).get(A);
        await table.get(A, { asOf: pin.tso });
        await table.scan({ asOf: pin.tso }).toArray();
        await firstOf(table.watch());
        await declareTable(db, {
          name: table.raw.name,
          key,
          fields: { ...FIELDS, m: required(codecs.long) },
        }).catch(() => null);
        own.put(A, ONE);
      };
      expect(await run(table, work)).toEqual([]);
    },
  );

  test.runIf(backend.isNative)("the client's own writes of an index do not warn", async () => {
    const indexes = { byN: { on: ['n'] } };
    const table = await declared({ indexes }, overriding<Any>(db, { isCellar: false }));
    // The client puts the entry beside its own transaction. Only Apache HBase accepts that put.
    await table.put(A, ONE).catch((error: Error) => expect(error.message).toMatch(/index/));
    expect(codes).toEqual([]);
  });
});

test('under strict, the mistake throws and nothing is written', async () => {
  await using db = await open(undefined, { inMemory: true, strict: true });
  const table: Any = await declareTable(db, { name: 't', key, fields: FIELDS });
  const cases: [Work, string][] = [
    [async (own) => (await table.get(A), own.put(A, ONE)), READ],
    [async (own) => (await own.put(A, ONE), table.put(B, ONE)), WRITE],
  ];
  for (const [work, mistake] of cases) {
    const call = db.transact(async (tx) => await work(table.within(tx), table));
    await expect(call).rejects.toMatchObject({ code: 'IllegalArgumentException', mistake });
  }
  expect([await table.count(), codes]).toEqual([0, []]);
  const stale = db.transact(async (tx) => await cases[0]![0](table.within(tx), table));
  await expect(stale).rejects.toThrow('writes row [p, a] of table t');
});

test('under strict, a mistake whose error does not reach the caller warns', async () => {
  const ignore = (): null => null;
  const cases: [Work, string][] = [
    [async (own, table) => (await own.get(A), table.put(A, ONE).catch(ignore)), WRITE],
    [
      async (own, table) =>
        table
          .get(A)
          .then(() => own.put(A, ONE))
          .catch(ignore),
      READ,
    ],
    [
      async (own, table) =>
        table
          .put(B, ONE)
          .then(() => own.get(A))
          .catch(ignore),
      WRITE,
    ],
    [
      async (own, table) => {
        await own.get(A);
        await table.put(A, ONE).catch(() => Promise.reject(new Error('the payment failed')));
      },
      WRITE,
    ],
  ];
  for (const [work, mistake] of cases) {
    await using db = await open(undefined, { inMemory: true, strict: true });
    const table: Any = await declareTable(db, { name: 't', key, fields: FIELDS });
    await db.transact(async (tx) => await work(table.within(tx), table)).catch(ignore);
    expect(codes.splice(0), String(work)).toEqual([mistake]);
  }
});

test('only a test runner turns the check on, and it follows nothing between works', async () => {
  const program = `
    import { AsyncLocalStorage } from 'node:async_hooks';
    const used = new Set(), { run } = AsyncLocalStorage.prototype;
    let hasRun = false;
    AsyncLocalStorage.prototype.run = function (...args) { hasRun = true; used.add(this); return run.apply(this, args); };
    const db = await (await import('cellardb')).open(undefined, { inMemory: true, strict: true });
    await db.admin.createTable({ name: 't', families: ['d'] });
    const work = async (tx) => (await db.table('t').get('r'), tx.table('t').put('r', { 'd:n': 1n }));
    const outcome = await db.transact(work).then(() => 'done', (error) => error.mistake);
    await new Promise(setImmediate);
    console.log(outcome, hasRun, [...used].filter((one) => one.getStore() !== undefined).length);
    await db.close();`;
  const outputWith = async (env: object): Promise<string> => {
    const args = ['--input-type=module', '-e', program];
    return (
      await promisify(execFile)(process.execPath, args, { env: { ...env }, cwd: ROOT })
    ).stdout.trim();
  };
  expect(await outputWith({ NODE_ENV: 'production' })).toBe('done false 0');
  for (const env of [
    { NODE_ENV: 'test' },
    { VITEST: 'true' },
    { JEST_WORKER_ID: '1' },
    { NODE_TEST_CONTEXT: 'child-v8' },
  ])
    expect(await outputWith(env)).toBe(`${READ} true 0`);
});
