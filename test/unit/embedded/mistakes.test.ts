/** The option `strict` of opens and fixtures, an unset folder, and the tables of codes and options. */
import { readdirSync } from 'node:fs';
import path from 'node:path';
import { afterAll, beforeAll, beforeEach, describe, expect, test, vi } from 'vitest';
import { OPTION_RULES } from '../../../src/base/calls/index.ts';
import { MISTAKES } from '../../../src/base/model/index.ts';
import { connect, open, openShared } from '../../../src/index.ts';
import { serverFixture } from '../../../src/testing/index.ts';
import type * as cellar from '../../../src/index.ts';
import { TestMachine, storeFixture } from '../../../src/testing/index.ts';
import { ROOT, textOf } from '../../support/pages.ts';

/** Runs a transaction on a prefix that no split policy protects. */
const onSplittable = (db: cellar.Connection, table: string) =>
  db.table(table).transact({ prefix: 'r' }, (tx) => tx.exists('r'));
const SPLITTABLE = { mistake: 'CELLAR_SPLITTABLE_PREFIX' };

describe('undefined as the folder', () => {
  test.each<Parameters<typeof open>>([
    [undefined],
    [undefined, {}],
    [undefined, { memstoreBytes: 2 ** 24 }],
    [undefined, { mustExist: true }],
  ])('open(%j, %j) is refused', (...args) =>
    expect(open(...args)).rejects.toThrow('inMemory: true'),
  );

  test('inMemory must agree with the folder', async () => {
    await expect(new TestMachine().open('/data', { inMemory: true })).rejects.toThrow(
      "the folder is '/data'",
    );
    await expect(open(undefined, { inMemory: false })).rejects.toThrow('the folder is undefined');
    await expect(openShared('data', { inMemory: true } as object)).rejects.toThrow('use open');
  });
});

test('strict is true or false', async () => {
  const options = { strict: 'false' } as object;
  for (const opening of [
    open('data', options),
    openShared('data', options),
    connect('hbase+rpc://127.0.0.1:1', options),
  ])
    await expect(opening).rejects.toThrow('strict must be true or false');
});

test('the logger gets one warning for each code and table', async () => {
  const logger = { debug: vi.fn(), info: vi.fn(), warn: vi.fn(), error: vi.fn() };
  await using db = await open(undefined, { inMemory: true, logger });
  for (const name of ['a', 'b']) await db.admin.createTable({ name, families: ['f'] });
  for (const name of ['a', 'b', 'a']) await onSplittable(db, name);
  const code = SPLITTABLE.mistake;
  expect(logger.warn.mock.calls.map(([fields]) => fields)).toEqual([
    { code, table: 'a' },
    { code, table: 'b' },
  ]);
});

describe('a strict fixture', () => {
  const hooks = { beforeAll, beforeEach, afterAll };
  const setUp = (db: cellar.Connection) => db.admin.createTable({ name: 't', families: ['f'] });
  const store = storeFixture(hooks, { strict: true, setUp });
  const served = serverFixture(hooks, { strict: true, setUp });

  test.each([1, 2])('is strict in test %i', async () => {
    for (const db of [store.db, served.server.connection])
      await expect(onSplittable(db, 't')).rejects.toMatchObject(SPLITTABLE);
    await expect(store.db.transactions.list({ sate: 'OPEN' } as object)).rejects.toThrow("'state'");
    // After a change of the schema, the reset replaces the engine.
    await store.db.admin.addFamily('t', 'g');
  });
});

test('every code is in the manual', () => {
  const listed = textOf('docs/troubleshooting.md').match(/(?<=^\| `)CELLAR_\w+/gm);
  expect(listed?.sort()).toEqual(Object.keys(MISTAKES).sort());
});

/** Returns the names of the members that these interfaces declare in the sources of `tools`. */
function membersOf(...interfaces: string[]): string[] {
  const folder = path.join(ROOT, 'src/tools');
  const files = readdirSync(folder, { recursive: true, encoding: 'utf8' });
  const sources = files
    .filter((file) => file.endsWith('.ts'))
    .map((file) => textOf(`src/tools/${file}`))
    .join('\n');
  const bodyOf = (name: string): string =>
    new RegExp(`interface ${name}\\b[^]*?^}`, 'm').exec(sources)![0];
  const members = interfaces.flatMap((name) => bodyOf(name).match(/(?<=^ {2}readonly )\w+/gm)!);
  return [...new Set(members)].sort();
}

test.each([
  ['create', 'BackupOptions'],
  ['restore', 'RestoreOptions', 'ChoiceOptions'],
  ['export', 'ExportOptions', 'MomentOptions'],
  ['import', 'ImportOptions', 'TargetOptions'],
  ['fork', 'ForkOptions'],
  ['openReadOnly', 'ReadOnlyOptions'],
  ['verify', 'VerifyOptions'],
] as const)('every option of %s has a rule', (operation, ...interfaces) => {
  expect(Object.keys(OPTION_RULES[operation]).sort()).toEqual(
    membersOf('WorkOptions', ...interfaces),
  );
});
