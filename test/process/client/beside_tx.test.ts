/** The calls that a transaction's work makes beside `tx`, on every backend. */
import { AsyncResource } from 'node:async_hooks';
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test, vi } from 'vitest';
import { BufferedWriter, codecs, declareTable, open } from '../../../src/index.ts';
import { orderedKey, required, typedTable } from '../../../src/index.ts';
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
  (t) => t.scan({ prefix: 'p/' }).toArray(),
  (t) => t.scan({ start: 'p/b', stop: 'p/', reversed: true }).nextBatch(1),
  (t) => t.count({ prefix: 'p/' }),
];
const TYPED_READS: ((table: Any) => unknown)[] = [
  (t) => t.get(A),
  (t) => t.exists(A),
  (t) => t.getMany([B, A]),
  (t) => t.history(A, 'n'),
  (t) => t.raw.get(key.encode(A as Any)),
  (t) => t.scan({ prefix: ['p'], where: ONE }).toArray(),
  (t) => t.page({ prefix: ['p'], limit: 1 }),
  (t) => t.count({ prefix: ['p'] }),
  (t) => t.aggregate({ prefix: ['p'], sum: ['n'] }),
  (t) => t.batch([{ get: A }]),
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
  (t) => t.replace(B, ONE),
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
  const untyped = async (): Promise<Any> => {
    const name = `${prefix}_${count++}`;
    await db.admin.createTable({ name, families: ['d'], ...POLICY });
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
  /** Returns the code of the refusal, and those of the warnings. */
  const outcome = async (transaction: Promise<unknown>): Promise<string[]> => {
    const refused = await transaction.then(
      () => [],
      (error) => (error.mistake ? [error.mistake] : Promise.reject(error as Error)),
    );
    return [...refused, ...codes.splice(0).map((code) => `warns ${code}`)];
  };
  const wide = (table: Any, work: Work): Promise<string[]> =>
    outcome(
      db.transact(async (tx: Any) => {
        await work('raw' in table ? table.within(tx) : tx.table(table.name), table);
      }),
    );
  const on = (target: unknown, table: Any, work: Work): Promise<string[]> =>
    outcome(table.transact(target, async (tx: Any) => void (await work(tx, table))));
  /** Returns the outcome under a `{ prefix }`, which `db.transact` must have too. */
  const run = async (table: Any, work: Work): Promise<string[]> => {
    const found = await on({ prefix: 'raw' in table ? ['p'] : 'p/' }, table, work);
    if (!backend.isNative) expect(await wide(table, work), String(work)).toEqual(found);
    return found;
  };

  beforeAll(async () => {
    ({ db } = opened = await backend.open());
    audit = await declared({ expiry: 'record', ttl: '1h' });
  });
  afterAll(async () => {
    await dropAll(db, prefix);
    await opened.close();
  });

  test('a read beside tx and a write through it are refused, in either order', async () => {
    const [plain, typed, expiring] = [
      await untyped(),
      await declared(),
      await declared({ expiry: 'record' }),
    ];
    for (const read of UNTYPED_READS) {
      const put = (own: Any): unknown => own.put('p/new', CELL);
      expect(await run(plain, async (own) => (await read(plain), put(own))), String(read)).toEqual([
        READ,
      ]);
      expect(await run(plain, async (own) => (put(own), read(plain))), String(read)).toEqual([
        READ,
      ]);
      expect(await run(plain, async (own) => (await own.get('p/a'), read(plain)))).toEqual([]);
    }
    for (const [i, read] of TYPED_READS.entries()) {
      const name = ['put', 'update', 'increment', 'replace'][i % 4]!;
      const write = (own: Any): unknown => own[name](B, { n: 5n });
      const table = i % 3 === 0 ? expiring : typed;
      expect(
        await run(table, async (own) => (await read(table), write(own))),
        String(read),
      ).toEqual([READ]);
      expect(
        await run(table, async (own) => (await write(own), read(table))),
        String(read),
      ).toEqual([READ]);
    }
    expect([await plain.count(), await typed.get(B), await expiring.get(B)]).toEqual([2, ONE, ONE]);
  });

  test('a write beside tx to a table that tx has used is refused, and changes nothing', async () => {
    const [plain, typed, expiring] = [
      await untyped(),
      await declared(),
      await declared({ expiry: 'record' }),
    ];
    const cells = (): Promise<unknown> =>
      Promise.all(
        [plain, typed.raw, expiring.raw].map(async (one) =>
          (await one.scan().toArray()).map(({ cells }: Any) => cells),
        ),
      );
    const before = await cells();
    for (const write of UNTYPED_WRITES) {
      const work: Work = async (own) => (await own.get('p/a'), write(plain, 'p/b'));
      expect(await run(plain, work), String(write)).toEqual([WRITE]);
    }
    for (const write of TYPED_WRITES) {
      for (const table of String(write).includes('mutateRows') ? [typed] : [typed, expiring])
        expect(
          await run(table, async (own) => (own.delete(A), write(table))),
          String(write),
        ).toEqual([WRITE]);
    }
    expect(await cells()).toEqual(before);
  });

  test('a write beside tx that comes first stays, and the error says so', async () => {
    const table = await declared();
    const work = async (tx: Any): Promise<unknown> => (await table.increment(B, ONE), tx.get(A));
    await expect(table.transact({ prefix: ['p'] }, work)).rejects.toMatchObject({
      code: 'IllegalArgumentException',
      mistake: WRITE,
      message: expect.stringMatching(/has called increment .* stays committed.*within\(tx\)/),
    });
    expect(await table.get(B)).toEqual({ n: 2n });
  });

  test('work that handles the refusal commits nothing, and its caller gets the refusal', async () => {
    const table = await declared();
    const ignore = (): null => null;
    const cases: [Work, string][] = [
      [async (own) => (own.put(NEW, ONE), table.put(NEW, ONE).catch(ignore)), WRITE],
      [async (own) => (own.put(NEW, ONE), table.get(A).catch(ignore)), READ],
      [
        (own) =>
          table
            .get(A)
            .then(() => own.put(NEW, ONE))
            .catch(ignore),
        READ,
      ],
      [
        async (own) => (
          own.put(NEW, ONE),
          table.get(A).catch(() => Promise.reject(new Error('failed')))
        ),
        READ,
      ],
    ];
    for (const [work, code] of cases) expect(await run(table, work), String(work)).toEqual([code]);
    expect(await table.get(NEW)).toBeNull();
  });

  test.skipIf(backend.isNative)('refused work does not run again after a conflict', async () => {
    const [table, other] = [await declared(), await declared()];
    const rival = AsyncResource.bind(() => other.increment(A, ONE));
    const transaction = db.transact(async (tx: Any) => {
      await other.within(tx).get(A);
      await rival();
      await table.increment(A, ONE);
      await table.within(tx).get(A);
    });
    expect([await outcome(transaction), await table.get(A)]).toEqual([[WRITE], { n: 2n }]);
  });

  test.skipIf(backend.isNative)(
    'a read of the whole table or of an index counts only in db.transact',
    async () => {
      const table = await declared({ indexes: { byN: { on: ['n'] } } });
      const reads: ((table: Any) => unknown)[] = [
        (t) => t.index('byN').get([1n]),
        (t) => t.index('byN').scan().toArray(),
        (t) => t.index('byN').page(),
        (t) => t.index('byN').count(),
        (t) => t.count(),
        (t) => firstOf(t.scan({ start: A })),
        (t) => t.count({ stop: B }),
      ];
      for (const read of reads) {
        const work: Work = async (own) => (await read(table), own.put(A, ONE));
        expect(await wide(table, work), String(read)).toEqual([READ]);
        for (const target of [{ prefix: ['p'] }, A])
          expect(await on(target, table, work), String(read)).toEqual([]);
        expect(await wide(table, async (own) => (await read(own), table.put(B, ONE)))).toEqual([
          WRITE,
        ]);
      }
    },
  );

  test.skipIf(backend.isNative)(
    'candidates may be found before transact, or as of a TSO',
    async () => {
      const table = await declared();
      const raise = (find: () => Promise<Any[]>): Promise<string[]> =>
        wide(table, async (own) => {
          for (const { row } of await find())
            await own.update(row, { n: (await own.get(row)).n + 1n });
        });
      const find = (options?: object): Promise<Any[]> => table.scan(options).toArray();
      const before = await find();
      expect(await raise(find)).toEqual([READ]);
      expect(await raise(async () => before)).toEqual([]);
      expect(await raise(async () => find({ asOf: await db.tso() }))).toEqual([]);
      expect(await table.get(A)).toEqual({ n: 3n });
    },
  );

  test('a view of a wrapper is judged by the calls that reach the table', async () => {
    const table = await untyped();
    const view: Any = typedTable({ ...table }, { 'd:n': codecs.long });
    expect(await run(table, async (own) => (await view.get('p/a'), own.delete('p/a')))).toEqual([
      READ,
    ]);
    expect(await run(table, async (own) => (await own.get('p/a'), view.put('p/a', CELL)))).toEqual([
      WRITE,
    ]);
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

  test('work that forgets the tx of table.transact warns', async () => {
    for (const target of [{ prefix: ['p'] }, ['p'], A]) {
      const table = await declared();
      expect(
        await on(target, table, async () => (await table.put(['q', 'a'], ONE), audit.put(A, ONE))),
      ).toEqual([]);
      expect(await on(target, table, () => table.put(A, ONE))).toEqual([`warns ${WRITE}`]);
    }
  });

  test('with { prefix }, the rows outside it are free', async () => {
    const [plain, typed] = [await untyped(), await declared()];
    for (const write of UNTYPED_WRITES) {
      for (const row of ['o/', 'p.', 'p0', 'q/']) {
        const work: Work = async (own) => (
          own.put('p/a', CELL),
          await plain.get(row),
          write(plain, row)
        );
        expect(await on({ prefix: 'p/' }, plain, work), `${row} ${String(write)}`).toEqual([]);
      }
    }
    for (const write of TYPED_WRITES) {
      await typed.put(B, ONE);
      expect(
        await on({ prefix: A }, typed, async (own) => (own.put(A, ONE), write(typed))),
        String(write),
      ).toEqual([]);
    }
    const clear = (range: object): Promise<string[]> =>
      on({ prefix: 'p/' }, plain, async (own) => (await own.get('p/a'), plain.deleteRange(range)));
    for (const range of [
      { start: 'a', stop: 'p/' },
      { start: 'p0', stop: 'z' },
    ])
      expect(await clear(range)).toEqual([]);
    for (const range of [{ start: 'a', stop: 'p/0' }, { start: 'p/z', stop: 'z' }, { prefix: 'p' }])
      expect(await clear(range)).toEqual([WRITE]);
  });

  test('a row as the target counts alone, until tx uses its neighbours', async () => {
    const table = await untyped();
    const cases: [Work, string[]][] = [
      [async (own) => (await table.get('p/a'), own.put('p/a', CELL)), [READ]],
      [async (own) => (await table.count({ prefix: 'p/a' }), own.put('p/a', CELL)), [READ]],
      [async (own) => (await table.getMany(['p/ab', 'p/b']), own.put('p/a', CELL)), []],
      [async (own) => (own.put('p/a', CELL), table.put('p/ab', CELL)), []],
      [async (own) => (await table.get('p/ab'), own.put('p/ab', CELL)), [READ]],
      [async (own) => (await table.get('p/b'), own.put('p/b', CELL)), [READ]],
      [async (own) => (await own.get('p/b'), table.put('p/b', CELL)), [WRITE]],
      [async (own) => (await own.get('p/b'), table.put('q/b', CELL)), []],
    ];
    for (const [work, expected] of cases)
      expect(await on('p/a', table, work), String(work)).toEqual(expected);
  });

  test('correct work is not refused, and does not warn', async () => {
    const table = await declared({ expiry: 'record' });
    await using other = await open();
    const twin: Any = await declareTable(other, { name: table.raw.name, key, fields: FIELDS });
    const works: Work[] = [
      async (own) => own.put(A, await own.get(A)),
      async (own) => (await own.get(A), await audit.put(A, ONE), own.put(A, ONE)),
      async (own) => (await audit.get(A), await audit.count(), own.put(A, ONE)),
      async (own) => (await table.get(A), await table.count(), own.get(A)),
      async (own) => (await twin.get(A), await twin.put(A, ONE), own.put(A, ONE)),
      async (own) => (await audit.transact(A, async (tx: Any) => tx.put(A, ONE)), own.put(A, ONE)),
    ];
    for (const work of works) expect(await run(table, work), String(work)).toEqual([]);
    if (backend.isNative) return;
    // A unit of work may open all its tables, and use only some.
    const opening = db.transact(async (tx: Any) => {
      const [own] = [table.within(tx), audit.within(tx)];
      own.put(A, await own.get(A));
      await audit.put(A, ONE);
    });
    expect(await outcome(opening)).toEqual([]);
  });

  test("a queue's job counts as that of the work which runs it, unless it is bound", async () => {
    const table = await declared();
    const tried = async (bind: (job: () => unknown) => () => unknown): Promise<string[]> => {
      let job = bind(() => table.put(B, ONE));
      return on(
        { prefix: ['p'] },
        table,
        async (own) => (await own.get(A), await job(), (job = () => null)),
      );
    };
    expect(await tried((job) => job)).toEqual([WRITE]);
    expect(await tried((job) => AsyncResource.bind(job))).toEqual([]);
  });

  test('a timer that fires while its work runs is part of it', async () => {
    const table = await declared();
    const beat = (): Promise<unknown> =>
      new Promise((resolve) => setTimeout(() => resolve(table.put(B, ONE))));
    expect(await run(table, async (own) => (await own.get(A), beat()))).toEqual([WRITE]);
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
    const inPrefix = (table: Any, work: Work): Promise<string[]> =>
      on({ prefix: ['p'] }, table, work);
    expect(await inPrefix(table, first)).toEqual([]);
    // While another work runs, calls are followed.
    expect(await inPrefix(audit, () => (ended!.resolve(), Promise.all([other, late])))).toEqual([]);
    const deposit: Work = async (own) => own.put(A, { n: (await own.get(A)).n + 1n });
    const all = Array.from({ length: 10 }, () => [
      inPrefix(table, deposit),
      table.increment(B, ONE),
    ]);
    expect((await Promise.all(all.flat())).filter(Array.isArray).flat()).toEqual([]);
    expect([codes, await table.get(A)]).toEqual([[], { n: 11n }]);
  });

  test("a shared buffer's writes are not those of the work that flushes it", async () => {
    const table = await untyped();
    for (const given of [table, { ...table }]) {
      const noted: unknown[] = [];
      const onError = (): unknown => noted.push(table.put('p/failed', CELL));
      await using writer = new BufferedWriter(given, { onError });
      const work: Work = async (own) => {
        await own.get('p/a');
        await writer.put('p/q', CELL);
        await writer.put('p/q', { 'none:n': 1n });
        await writer.flush();
        expect(await Promise.all(noted)).not.toHaveLength(0);
      };
      expect(await run(table, work)).toEqual([]);
    }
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

test('a program that is no test is refused too, and nothing is followed between works', async () => {
  const program = `
    import { AsyncLocalStorage } from 'node:async_hooks';
    const used = new Set(), { run } = AsyncLocalStorage.prototype;
    AsyncLocalStorage.prototype.run = function (...args) { used.add(this); return run.apply(this, args); };
    const db = await (await import('cellardb')).open();
    await db.admin.createTable({ name: 't', families: ['d'] });
    const work = async (tx) => (await db.table('t').get('r'), tx.table('t').put('r', { 'd:n': 1n }));
    const outcome = await db.transact(work).then(() => 'done', (error) => error.mistake);
    console.log(outcome, used.size, [...used].filter((one) => one.getStore() !== undefined).length);
    await db.close();`;
  const args = ['--input-type=module', '-e', program];
  const options = { env: { NODE_ENV: 'production' }, cwd: ROOT };
  const { stdout } = await promisify(execFile)(process.execPath, args, options);
  expect(stdout.trim()).toBe(`${READ} 1 0`);
});
