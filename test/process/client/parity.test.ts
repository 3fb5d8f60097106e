/** The cases of test/model/parity through `connect()`, on a Cellar server and on Apache HBase. */
import { BackendTable } from '../../../src/base/calls/index.ts';
import { Mistakes } from '../../../src/base/model/index.ts';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { connect } from '../../../src/index.ts';
import { CASES } from '../../model/parity/cases.ts';
import { createTable, runEverywhere, startContext } from '../../model/parity/harness.ts';
import { tablePaths, transactPath } from '../../model/parity/paths.ts';
import { HBASE_URL, dropAll, uniqueName } from '../../support/backends.ts';

/** The paths destructure each result, which the null in place of a TSO does not allow. */
const withoutNulls = (table) =>
  new Proxy(table, {
    get: (_, method) =>
      method === 'then'
        ? undefined
        : (...args) => table[method](...args).then((result) => result ?? {}),
  });

const pathsOf = (db, isNative) => [
  ...tablePaths('connect', (_, name) =>
    withoutNulls(BackendTable.own(db.table(name), Mistakes.IGNORED)),
  ),
  ...(isNative
    ? []
    : [
        transactPath('transact', (_, { tableName, row }, work) =>
          db.table(tableName).transact(row, work),
        ),
      ]),
];

const wantedOf = ({ want }) => ({
  ...(want.error ? {} : { processed: true, returned: [], durability: 'FSYNC_WAL' }),
  ...want,
});

describe.each([false, true])('Cellar server, native: %s', (native) => {
  let context, db;
  beforeAll(async () => {
    context = await startContext();
    db = await connect(`hbase+rpc://${context.address}`, { native });
  });
  afterAll(() => db.close().then(() => context[Symbol.asyncDispose]()));

  test.each(CASES)('$name', async (one) => {
    const name = await createTable(context, one.table);
    const outcomes = await runEverywhere(context, pathsOf(db, native), name, {
      before: one.before,
      step: one,
    });
    expect(outcomes.size).toBeGreaterThan(2);
    for (const [path, outcome] of outcomes) expect(outcome, path.name).toEqual(wantedOf(one));
  });
});

describe.runIf(HBASE_URL !== undefined)('Apache HBase', () => {
  const prefix = uniqueName();
  let context, db;
  beforeAll(async () => {
    db = await connect(HBASE_URL!);
    context = { store: db, durabilities: [], rowCount: 0 };
    await db.admin.createTable({ name: prefix, families: [{ name: 'f', VERSIONS: 5 }, 'g'] });
  });
  afterAll(() => dropAll(db, prefix).then(() => db.close()));

  // The other cases set table attributes in order to watch durability and limits inside the engine.
  test.each(CASES.filter(({ table }) => table === undefined))('$name', async (one) => {
    const outcomes = await runEverywhere(context, pathsOf(db, true), prefix, {
      before: one.before,
      step: one,
    });
    expect(outcomes.size).toBeGreaterThan(2);
    // A client cannot observe a commit's durability.
    for (const [path, outcome] of outcomes)
      expect(outcome, path.name).toEqual({ ...wantedOf(one), durability: 'none' });
  });
});
