/**
 * Gives ordinary slips to every public method, on every kind of connection. A method that is in no
 * list here fails the first test, so a new one that deletes, overwrites or copies needs a rule.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { inspect } from 'node:util';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test, vi } from 'vitest';
import * as cellar from '../../../src/index.ts';
import type { StoreConnection } from '../../../src/index.ts';
import { taskOf } from '../../../src/tools/tasks/index.ts';

const { BufferedWriter, codecs, connect, declareTable, open, openShared, startServer } = cellar;

/** The slips are calls that the types refuse. */
// oxlint-disable-next-line typescript/no-explicit-any
type Any = any;
const KINDS = ['open', 'holder', 'guest', 'server', 'hbase'] as const;
type Kind = (typeof KINDS)[number];

const root = mkdtempSync(path.join(tmpdir(), 'cellar-slips-'));
let count = 0;
const folder = (): string => path.join(root, `${count++}`);
let warnings: { code: string; text: string }[] = [];
const codes = (): string[] => warnings.splice(0).map(({ code }) => code);

beforeEach(() => {
  warnings = [];
  vi.spyOn(process, 'emitWarning').mockImplementation((text, options) => {
    warnings.push({
      code: (options as Any)?.code ?? /CELLAR_\w+/.exec(String(text))?.[0],
      text: String(text),
    });
  });
});
afterEach(() => void vi.restoreAllMocks());
afterAll(() => rmSync(root, { recursive: true, force: true }));

/** Opens a connection. A server or a holder on its other side has the opposite `strict`. */
async function openAs(kind: Kind, strict: boolean): Promise<{ db: Any; close(): Promise<void> }> {
  const [dir, durability] = [folder(), 'ASYNC_WAL'] as const;
  const opened: { close(): Promise<void> }[] = [];
  if (kind === 'open') opened.push(await open(dir, { strict, durability }));
  else if (kind === 'holder' || kind === 'guest') {
    if (kind === 'guest') opened.push(await openShared(dir, { strict: !strict }));
    opened.push(await openShared(dir, { strict, durability }));
  } else {
    const connection = await open(dir, { strict: !strict, durability });
    const server = await startServer({ connection, port: 0, allowedPaths: [root] });
    opened.push(connection, server);
    opened.push(
      await connect(`hbase+rpc://${server.addresses.rpc}`, { strict, native: kind === 'hbase' }),
    );
  }
  return {
    db: opened.at(-1),
    async close() {
      for (const one of opened.reverse()) await one.close();
    },
  };
}

const ROW = { 'f:a': '1', 'f:b': '2' };
const GONE = [{ delete: 'r' }];
const IS_SET = { column: 'f:a', value: '1' };
const xid = () => ({ format: 1, gtrid: (0x1000 + count++).toString(16), bqual: '01' });

/** The objects that have methods, on a store with a row in each table. */
async function prepare(db: Any): Promise<Any> {
  const { admin } = db;
  const isCellar = db.kind !== 'hbase';
  for (const name of ['t', 'off']) await admin.createTable({ name, families: ['f', 'g'] });
  await admin.createNamespace('ns');
  const fields: Any = { a: codecs.text, b: codecs.text, n: codecs.long };
  const indexes = isCellar ? { byA: { on: ['a'] } } : {};
  const typed = await declareTable(db, { name: 'typed', fields, indexes });
  const expiring = await declareTable(db, { name: 'expiring', fields, expiry: 'record' });
  const table = db.table('t');
  const fill = async (): Promise<void> => {
    await table.put('r', ROW);
    for (const one of [typed, expiring]) await one.put('r', { a: '1', b: '2' });
  };
  await admin.snapshot('snap', 'off');
  await admin.disableTable('off');
  const [backup, exported] = [folder(), folder()];
  const world = { db, admin, table, typed, expiring, fill, backup, exported };
  if (!isCellar) return world;
  await table.put('r', { 'f:a': 'old' });
  await db.backups.create(backup);
  await db.backups.export(['t'], exported);
  await db.snapshot({ name: 'pin' });
  return { ...world, backups: db.backups, xa: db.xa, transactions: db.transactions };
}

/** Returns all that a call could destroy. */
async function stateOf({ db, admin }: Any): Promise<unknown> {
  const tables: string[] = await admin.listTables();
  const isCellar = db.kind !== 'hbase';
  const rowsOf = async (name: string): Promise<unknown> => {
    const described = await admin.describeTable(name);
    return [described, described.enabled && (await db.table(name).scan().toArray()).map(String)];
  };
  return {
    tables: await Promise.all(tables.map(rowsOf)),
    row: (await db.table('t').get('r'))?.toObject(),
    typed: await Promise.all(
      ['typed', 'expiring'].map((name) =>
        db
          .table(name)
          .get('r')
          .then((row: Any) => row?.size),
      ),
    ),
    namespaces: await admin.listNamespaces(),
    snapshots: await admin.listSnapshots(),
    pins: isCellar && (await db.listPins()).map(({ name }: Any) => name),
  };
}

type Call = (world: Any, options: object) => unknown;

const inTransaction = (world: Any, work: (tx: Any) => unknown): Promise<unknown> =>
  world.table.transact('r', async (tx: Any) => work(tx));
const openLoad = async ({ db }: Any): Promise<Any> => {
  const handle = db.transaction({ label: `l${count++}` });
  await handle.begin();
  return handle;
};

/** Each method that deletes or overwrites, and what it must refuse beyond a dry run. */
const DESTROYS: Readonly<Record<string, readonly [Call, ...guards: string[]]>> = {
  'admin.dropNamespace': [(w, o) => w.admin.dropNamespace('ns', o)],
  'admin.alterNamespace': [(w, o) => w.admin.alterNamespace('ns', {}, o)],
  'admin.alterTable': [
    (w, o) => w.admin.alterTable({ name: 't', families: [{ name: 'f', TTL: 1 }] }, o),
  ],
  'admin.modifyFamily': [(w, o) => w.admin.modifyFamily('t', { name: 'f', TTL: 1 }, o)],
  'admin.dropFamily': [(w, o) => w.admin.dropFamily('t', 'f', o)],
  'admin.truncateTable': [(w, o) => w.admin.truncateTable('t', o), 'asOf'],
  'admin.dropTable': [(w, o) => w.admin.dropTable('off', o)],
  'admin.compact': [(w, o) => w.admin.compact('t', { major: true, ...o })],
  'admin.vacuum': [(w, o) => w.admin.vacuum('t', o), 'asOf'],
  'admin.deleteSnapshot': [(w, o) => w.admin.deleteSnapshot('snap', o)],
  'admin.restoreSnapshot': [
    (w, o) => w.admin.restoreSnapshot('snap', o),
    'table',
    'tables',
    'asOf',
  ],
  'admin.bulkLoad': [(w, o) => w.admin.bulkLoad('t', w.exported, o), 'tables'],
  'db.releasePin': [(w, o) => w.db.releasePin('pin', o)],
  'db.transact': [
    (w, o) => w.db.transact(async (tx: Any) => tx.table('t').delete('r'), o),
    'conditions',
  ],
  'backups.restore': [
    (w, o) => w.backups.restore(w.backup, { overwrite: true, ...o }),
    'table',
    'tabels',
    'asof',
    'as_of',
    'renames',
  ],
  'backups.import': [
    (w, o) => w.backups.import(w.exported, o),
    'table',
    'asOf',
    'filters',
    'renames',
  ],
  'backups.restore after its options': [
    (w, o) => w.backups.restore(w.backup, { overwrite: true }, o),
    'tables',
    'asOf',
    'rename',
  ],
  'backups.import after its options': [(w, o) => w.backups.import(w.exported, {}, o), 'filter'],
  'table.put': [(w, o) => w.table.put('r', { 'f:a': 'x' }, o), 'conditions'],
  'table.replace': [(w, o) => w.table.replace('r', { 'f:a': 'x' }, o), 'column'],
  'table.increment': [(w, o) => w.table.increment('r', { 'f:n': 1 }, o), 'conditions'],
  'table.append': [(w, o) => w.table.append('r', { 'f:a': 'x' }, o), 'conditions'],
  'table.delete': [(w, o) => w.table.delete('r', o), 'column', 'conditions', 'asOf'],
  'table.delete after its spec': [
    (w, o) => w.table.delete('r', {}, o),
    'ts',
    'columns',
    'condition',
  ],
  'table.deleteRange': [(w, o) => w.table.deleteRange({ prefix: 'r', ...o }), 'filter', 'limt'],
  'table.batch': [(w, o) => w.table.batch(GONE, o), 'conditions'],
  'table.mutateRow': [(w, o) => w.table.mutateRow('r', GONE, o), 'conditions', 'condition'],
  'table.mutateRows': [(w, o) => w.table.mutateRows(GONE, o), 'condition', 'condtions'],
  'table.checkAndMutate': [(w, o) => w.table.checkAndMutate('r', IS_SET, GONE, o), 'conditions'],
  'table.checkAndMutateAll': [
    (w, o) =>
      w.table.checkAndMutateAll([{ checkAndMutate: 'r', condition: IS_SET, action: GONE }], o),
  ],
  'table.transact': [(w, o) => w.table.transact('r', async (tx: Any) => tx.delete('r'), o)],
  'table.writeCells': [(w, o) => w.table.writeCells([], o)],
  'tx.put': [(w, o) => inTransaction(w, (tx) => tx.put('r', { 'f:a': 'x' }, o))],
  'tx.replace': [(w, o) => inTransaction(w, (tx) => tx.replace('r', {}, o))],
  'tx.increment': [(w, o) => inTransaction(w, (tx) => tx.increment('r', { 'f:n': 1 }, o))],
  'tx.append': [(w, o) => inTransaction(w, (tx) => tx.append('r', { 'f:a': 'x' }, o))],
  'tx.delete': [(w, o) => inTransaction(w, (tx) => tx.delete('r', {}, o)), 'ts'],
  'typed.put': [(w, o) => w.typed.put('r', { a: 'x' }, o), 'conditions'],
  'typed.update': [(w, o) => w.typed.update('r', { a: 'x' }, o), 'conditions'],
  'typed.replace': [(w, o) => w.typed.replace('r', { a: 'x' }, o), 'column'],
  'typed.increment': [(w, o) => w.typed.increment('r', { n: 1 }, o)],
  'typed.delete': [(w, o) => w.typed.delete('r', {}, o), 'columns'],
  'typed.delete that expires': [(w, o) => w.expiring.delete('r', {}, o), 'columns'],
  'typed.deleteRange': [(w, o) => w.typed.deleteRange({ prefix: 'r', ...o }), 'where'],
  'typed.batch': [(w, o) => w.typed.batch(GONE, o)],
  'typed.mutateRows': [(w, o) => w.typed.mutateRows(GONE, o), 'condition', 'where'],
  'typed.mutateRows in a condition': [
    (w, o) => w.typed.mutateRows(GONE, { conditions: [{ row: 'r', ...o }] }),
    'wher',
    'column',
  ],
  'typed.transact': [(w, o) => w.typed.transact('r', async (tx: Any) => tx.delete('r'), o)],
  'typed.dropIndex': [(w, o) => w.typed.dropIndex('byA', o)],
  'transactions.load': [
    (w, o) => w.transactions.load({ label: 'x' }, 0, GONE, { table: 't', ...o }),
    'conditions',
  ],
  'transactions.commit': [(w, o) => w.transactions.commit({ label: 'x' }, o)],
  'transactions.rollback': [(w, o) => w.transactions.rollback({ label: 'x' }, o)],
  'transactions.fence': [(w, o) => w.transactions.fence('producer', o)],
  'handle.load': [async (w, o) => (await openLoad(w)).load(GONE, { table: 't', ...o })],
  'handle.commit': [async (w, o) => (await openLoad(w)).commit({ onePhase: true, ...o })],
  'handle.rollback': [async (w, o) => (await openLoad(w)).rollback(o)],
  'xa.load': [(w, o) => w.xa.load(xid(), 0, GONE, { table: 't', ...o })],
  'xa.commit': [(w, o) => w.xa.commit(xid(), o)],
  'xa.rollback': [(w, o) => w.xa.rollback(xid(), o)],
  'xa.forget': [(w, o) => w.xa.forget(xid(), o)],
};

/** Methods that have ignored unknown options, with calls that succeed. Among them all that copy. */
const IGNORES: Readonly<Record<string, Call>> = {
  'backups.create': (w, o) => w.backups.create(folder(), o),
  'backups.export': (w, o) => w.backups.export(['t'], folder(), o),
  'backups.fork': (w, o) => w.backups.fork(folder(), o),
  'backups.restore': (w, o) =>
    w.backups.restore(w.backup, { tables: ['t'], rename: { t: `t${count++}` }, ...o }),
  'backups.import': (w, o) => w.backups.import(w.exported, o),
  'backups.create after its options': (w, o) => w.backups.create(folder(), {}, o),
  declareTable: (w, o) =>
    (declareTable as Any)(w.db, { name: 'extra', fields: { a: codecs.text } }, o),
  'admin.cloneSnapshot': (w, o) => w.admin.cloneSnapshot('snap', `t${count++}`, o),
  'admin.listSnapshots': (w, o) => w.admin.listSnapshots(o),
  'admin.restoreSnapshot': (w, o) => w.admin.restoreSnapshot('snap', o),
  'admin.flush': (w, o) => w.admin.flush('t', o),
  'db.regions': (w, o) => w.db.regions('t', o),
  'db.setKnob': (w, o) => w.db.setKnob('label_keep_max_second', 1000, o),
  'db.changes': async (w, o) => w.db.changes(o).return(),
  'table.mutateRow': (w, o) => w.table.mutateRow('r', GONE, o),
  'table.mutateRows': (w, o) => w.table.mutateRows(GONE, o),
  'transactions.list': (w, o) => w.transactions.list(o),
  'handle.rollback': async (w, o) => (await openLoad(w)).rollback(o),
  'xa.recover': (w, o) => w.xa.recover(o),
  async 'xa.commit'({ xa }, o) {
    const id = xid();
    await xa.start(id);
    await xa.load(id, 0, [{ table: 't', put: 'x', values: ROW }]);
    await xa.end(id);
    return xa.commit(id, { onePhase: true, ...o });
  },
};

/** The other methods. They read, create, or change nothing that a user has stored. */
const HARMLESS: Readonly<Record<string, string>> = {
  db: `table tso files snapshot openSnapshot listPins status sync setAddress close transaction knobs
    withOptions`,
  admin: `createNamespace listNamespaces describeNamespace createTable addFamily enableTable isEnabled
    disableTable tableExists describeTable listTables split mergeRegions isSwitchOn setSwitch normalize
    snapshot`,
  table: 'get getSync getMany exists scan count explain',
  tx: 'get exists scan check',
  typed: 'get getMany exists deadline history scan page count index watch within saveTypes',
  backups: 'sync',
  transactions: 'begin prepare status',
  handle: 'begin get scan prepare status',
  xa: 'start end prepare',
};
/** Methods that are marked `@internal`, and `maintain`, which has a dry run and a test of its own. */
const OTHERS: Readonly<Record<string, string>> = {
  db: 'recordExport commitOf commitRecords followRows touchedRows httpUrl callServer clusterStatus',
  admin: 'maintain clusterStatus',
  table: 'atReadPoint fillIndex refreshIndex noteUniqueIndex readLocally',
  transactions: `pending known adopt setKnob close loadCells streamLoad end isActive forget heuristic
    read withRuns`,
  xa: 'rollbackStatus',
};

function methodsOf(object: object): string[] {
  const names = new Set<string>();
  for (let one = object; one !== Object.prototype; one = Object.getPrototypeOf(one)) {
    for (const [name, { value }] of Object.entries(Object.getOwnPropertyDescriptors(one)))
      if (typeof value === 'function' && name !== 'constructor') names.add(name);
  }
  return [...names];
}

/** Calls whose selector is named but unset, so that they delete row `r` or overwrite it. */
const WIDENED: Readonly<Record<string, (world: Any) => unknown>> = {
  'table: no columns': (w) => w.table.delete('r', { columns: [] }),
  'table: no families': (w) => w.table.delete('r', { families: undefined }),
  'table: no ts': (w) => w.table.delete('r', { columns: ['f:a'], ts: undefined }),
  'table: a time': (w) => w.table.delete('r', new Date(50)),
  'typed: a promise': (w) => w.typed.delete('r', Promise.resolve({ columns: ['a'] })),
  'table: no limit': (w) => w.table.deleteRange({ prefix: 'r', limit: undefined }),
  'table: in a batch': (w) =>
    w.table.batch([
      { put: 'r', values: { 'f:b': 'x' } },
      { delete: 'r', spec: { versions: [] } },
    ]),
  'table: in mutateRow': (w) =>
    w.table.batch([{ mutateRow: 'r', mutations: [{ delete: 'r', spec: { familyVersions: [] } }] }]),
  'table: no filter': (w) => w.table.checkAndMutate('r', { filter: undefined }, GONE),
  'table: no filters': (w) => w.table.checkAndMutate('r', { filter: cellar.mustPassAll() }, GONE),
  'table: no conditions': (w) => w.table.mutateRows(GONE, { conditions: [] }),
  'table: unset conditions': (w) => w.table.mutateRows(GONE, { conditions: undefined }),
  'table: no time range': (w) =>
    w.table.mutateRows(GONE, { conditions: [{ row: 'r', ...IS_SET, timeRange: undefined }] }),
  'table: in a transaction': (w) => inTransaction(w, (tx) => tx.delete('r', { columns: [] })),
  'table: a check': (w) =>
    inTransaction(w, async (tx) => (await tx.check('r', { filter: undefined })) && tx.delete('r')),
  async 'table: buffered'(w) {
    await using writer = new BufferedWriter(w.table);
    await writer.delete('r', { columns: [] });
  },
  'typed: no ts': (w) => w.typed.delete('r', { ts: undefined }),
  'typed: no limit': (w) => w.typed.deleteRange({ prefix: 'r', limit: undefined }),
  'typed: in a batch': (w) => w.typed.batch([{ delete: 'r', spec: { ts: undefined } }]),
  'typed: in mutateRows': (w) => w.typed.mutateRows([{ delete: 'r', spec: { ts: undefined } }]),
  'typed: no conditions': (w) => w.typed.mutateRows(GONE, { conditions: [] }),
  'typed: unset conditions': (w) => w.typed.mutateRows(GONE, { conditions: undefined }),
  'typed: an empty where': (w) =>
    w.typed.mutateRows(GONE, { conditions: [{ row: 'r', where: {} }] }),
  'typed: an unset where': (w) =>
    w.typed.mutateRows(GONE, { conditions: [{ row: 'r', where: undefined }] }),
  'expiring: no ts': (w) => w.expiring.delete('r', { ts: undefined }),
  'expiring: in a transaction': (w) =>
    w.expiring.transact('r', async (tx: Any) => tx.delete('r', { ts: undefined })),
  'db.transact: no columns': (w) =>
    w.db.transact(async (tx: Any) => tx.table('t').delete('r', { columns: [] })),
  async 'handle: no columns'(w) {
    const handle = await openLoad(w);
    await handle.load([{ delete: 'r', spec: { columns: [] } }], { table: 't' });
    await handle.commit({ onePhase: true });
  },
  'backups: no filter': (w) =>
    w.table.put('r', ROW).then(() => w.backups.import(w.exported, { filter: undefined })),
};

const LACKS_ON_HBASE =
  /^(backups|xa|transactions|handle|db\.(?!regions)|admin\.(vacuum|bulkLoad)|table: (no filter|a check)$)/;
const entriesFor = <T>(kind: Kind, calls: Readonly<Record<string, T>>): [string, T][] =>
  Object.entries(calls).filter(([name]) =>
    kind === 'hbase' ? !LACKS_ON_HBASE.test(name) : name !== 'table.writeCells',
  );

const failureOf = (call: () => unknown): Promise<Any> =>
  Promise.resolve()
    .then(call)
    .then(
      () => null,
      (error: unknown) => error,
    );

describe.each(KINDS)('%s', (kind) => {
  const opened: Awaited<ReturnType<typeof openAs>>[] = [];
  let lenient: Any, strict: Any;
  beforeAll(async () => {
    for (const isStrict of [false, true]) opened.push(await openAs(kind, isStrict));
    [lenient, strict] = [await prepare(opened[0]!.db), await prepare(opened[1]!.db)];
  });
  beforeEach(async () => void (await Promise.all([lenient.fill(), strict.fill()])));
  afterAll(async () => void (await Promise.all(opened.map((one) => one.close()))));

  test('every method has a rule, or is harmless', async () => {
    const { db, admin, table, typed, backups, xa, transactions } = lenient;
    const handle = kind === 'hbase' ? undefined : db.transaction({ label: 'x' });
    const { value: tx } = await table.transact('r', async (own: object) => own);
    const owners = { db, admin, table, typed, tx, backups, xa, transactions, handle };
    const unlisted = Object.entries(owners).flatMap(([owner, object]) => {
      const known = `${HARMLESS[owner]} ${OTHERS[owner]}`.split(/\s+/);
      const names = methodsOf(object ?? {}).filter((name) => !known.includes(name));
      return names
        .map((name) => `${owner}.${name}`)
        .filter((one) => !(one in DESTROYS || one in IGNORES));
    });
    expect(unlisted).toEqual([]);
  });

  test('an option that would have narrowed or prevented a call is refused', async () => {
    const before = await stateOf(lenient);
    for (const [name, [call, ...guards]] of entriesFor(kind, DESTROYS)) {
      for (const option of ['dryRun', 'dry_run', 'dryrun', ...guards]) {
        const error = await failureOf(() => call(lenient, { [option]: true }));
        expect(error?.message, `${name}, ${option}`).toContain(`Unknown option '${option}'`);
      }
    }
    expect(await stateOf(lenient)).toEqual(before);
    expect(codes()).toEqual([]);
  });

  test('another unknown option warns once, or throws under strict', async () => {
    const before = await stateOf(strict);
    for (const [name, call] of entriesFor(kind, IGNORES)) {
      const option = `note${count++}`;
      for (let i = 0; i < 2; i++) await call(lenient, { [option]: 1, unset: undefined });
      const text = expect.stringContaining(`ignores the unknown option '${option}'`);
      expect(warnings.splice(0), name).toEqual([{ code: 'CELLAR_BAD_OPTION', text }]);
      expect(await failureOf(() => call(strict, { [option]: 1 })), name).toMatchObject({
        code: 'IllegalArgumentException',
        mistake: 'CELLAR_BAD_OPTION',
      });
    }
    expect(await stateOf(strict)).toEqual(before);
  });

  test('an unset selector throws under strict, and otherwise warns and does what it did', async () => {
    for (const [name, call] of entriesFor(kind, WIDENED)) {
      await lenient.fill();
      const [before, kept] = [await stateOf(lenient), await stateOf(strict)];
      expect((await failureOf(() => call(strict)))?.mistake, name).toBe('CELLAR_EMPTY_SELECTOR');
      expect(await stateOf(strict), name).toEqual(kept);
      await call(lenient);
      if (!name.startsWith('backups')) expect(await stateOf(lenient), name).not.toEqual(before);
    }
    const subjects = warnings.map(({ text }) =>
      /option (\w+) of \S+(?: on table (\w+))?/.exec(text)!.slice(1).join(),
    );
    expect(subjects).toEqual([...new Set(subjects)]);
    expect(subjects).toEqual(
      expect.arrayContaining(['columns,t', 'ts,t', 'ts,typed', 'ts,expiring']),
    );
    expect(new Set(codes())).toEqual(new Set(['CELLAR_EMPTY_SELECTOR']));
  });

  test('a delete that hides a later put is reported to the caller', async () => {
    const list = [...GONE, { put: 'r', values: { 'f:a': 'x' } }];
    for (const call of [
      (table: Any) => table.mutateRow('r', list),
      (table: Any) => table.mutateRows(list),
      (table: Any) => table.checkAndMutate('r', IS_SET, list),
      (table: Any) => table.batch([{ mutateRow: 'r', mutations: list }], { throwOnError: true }),
    ]) {
      expect((await failureOf(() => call(strict.table)))?.mistake).toBe('CELLAR_HIDDEN_PUT');
      await call(lenient.table);
    }
    expect((await strict.table.get('r')).toObject()).toEqual(ROW);
    expect(codes()).toEqual(['CELLAR_HIDDEN_PUT']);
  });

  test('a delete refuses a Set of columns, and null without a warning', async () => {
    for (const table of [lenient.table, lenient.typed, lenient.expiring]) {
      await expect(table.delete('r', new Set(['a']))).rejects.toThrow('not a Set or a Map');
      await expect(table.delete('r', { versions: null })).rejects.toThrow('must be an array');
      expect(await table.exists('r')).toBe(true);
    }
    expect(codes()).toEqual([]);
  });

  test('correct calls are no mistakes', async () => {
    const { admin, table, typed, expiring } = strict;
    await Promise.all(['t', 'typed'].map(admin.flush.bind(admin)));
    await Promise.all([GONE].map(table.mutateRows.bind(table)));
    await table.delete('r', { columns: [], families: ['f'], durability: undefined });
    await table.get('r', { columns: [] });
    for (const one of [typed, expiring]) {
      await one.update('r', { a: 'x' }, { remove: ['b'] });
      await one.delete('r', { columns: ['a'] });
      await one.replace('r', {});
      await one.batch([{ put: 'r', values: { a: '1' } }, ...GONE], { throwOnError: true });
      expect(await one.deleteRange({ prefix: 'r' })).toBe(0);
    }
    // This option asks for what the call does anyway.
    await lenient.table.mutateRow('r', GONE, { dryRun: false });
    expect(codes()).toEqual(['CELLAR_BAD_OPTION']);
  });

  test('a refusal spares the calls that did what was asked', async () => {
    const { admin, table } = lenient;
    await admin.restoreSnapshot('snap', { table: 'off' });
    await admin.restoreSnapshot('snap', { tables: ['default:off'] });
    await expect(admin.restoreSnapshot('snap', { table: 't' })).rejects.toThrow('also change off');
    await expect(strict.admin.restoreSnapshot('snap', { table: 'off' })).rejects.toMatchObject({
      mistake: 'CELLAR_BAD_OPTION',
    });
    await table.mutateRow('r', GONE, { conditions: [], dry_run: '', dryrun: 0 });
    expect(await table.exists('r')).toBe(false);
    expect(codes()).toEqual(Array(5).fill('CELLAR_BAD_OPTION'));
  });

  test.skipIf(kind === 'hbase')('a restore or an import takes table as tables', async () => {
    const { admin, backups, backup, db, table, typed } = lenient;
    const both = folder();
    await backups.export(['t', 'typed'], both);
    await typed.put('new', { a: '1' });
    const { tables } = await backups.restore(backup, { table: 't', overwrite: true });
    expect([tables, await typed.exists('new')]).toEqual([['t'], true]);
    expect((await table.get('r')).toObject()).toEqual({ 'f:a': 'old' });
    const placed = await backups.restore(backup, { overwrite: true }, { tables: ['t'] });
    expect(placed.tables).toEqual(['t']);
    expect(await backups.import(both, { tabels: ['t'] })).toHaveLength(1);
    expect((await table.get('r')).toObject()).toEqual(ROW);
    // On the command line, --table names the target.
    await admin.createTable({ name: 'copy', families: ['f', 'g'] });
    for (const rename of [{ t: 'copy' }, { '': 'copy' }])
      await backups.import(lenient.exported, { table: 'copy', rename });
    expect(await db.table('copy').count()).toBe(1);
    expect(warnings.at(-1)!.text).toContain('as the option tables');
    await expect(
      strict.backups.restore(strict.backup, { table: 't', overwrite: true }),
    ).rejects.toMatchObject({ mistake: 'CELLAR_BAD_OPTION' });
  });

  test('console.log takes a few lines', async () => {
    const { db, table, typed, expiring } = lenient;
    const pin = kind === 'hbase' ? null : await db.openSnapshot('pin');
    for (const one of [db, table, typed, expiring, pin, pin?.table('t')])
      expect(inspect(one).split('\n').length, inspect(one)).toBeLessThan(8);
    expect(JSON.stringify(table)).toBe('{"name":"t"}');
    expect(inspect(table)).toContain("'t'");
    expect(inspect(typed)).toContain("'typed'");
  });

  test.skipIf(kind === 'hbase')('the selectors of backups are checked', async () => {
    const { backups, backup, exported } = lenient;
    for (const call of [
      () => backups.restore(backup, { tables: 't', overwrite: true }),
      () => backups.restore(backup, { asOf: '2027-01-01', overwrite: true }),
      () => backups.restore(backup, new Date()),
      () => backups.restore(backup, { overwrite: true, rename: new Map([['t', 'u']]) }),
      () => backups.export('t', folder()),
      () => backups.export(null, folder(), { asOf: 5 }),
      () => backups.import(exported, { tables: 't' }),
      () => backups.create(folder(), { tables: 't' }),
      () => backups.fork(folder(), { tables: 't' }),
    ])
      expect((await failureOf(call))?.message, String(call)).toMatch(/must be|takes an array/);
    const before = await stateOf(strict);
    const unset = { tables: undefined, overwrite: true };
    for (const [call, mistake] of [
      [() => strict.backups.restore(strict.backup, unset), 'CELLAR_EMPTY_SELECTOR'],
      [
        () => strict.backups.restore(strict.backup, { overwrite: true, rename: undefined }),
        'CELLAR_EMPTY_SELECTOR',
      ],
      [
        () => strict.backups.import(strict.exported, { tables: undefined }),
        'CELLAR_EMPTY_SELECTOR',
      ],
      [() => strict.backups.create(folder(), { incremental: 'true' }), 'CELLAR_BAD_OPTION'],
    ] as const)
      expect((await failureOf(call))?.mistake).toBe(mistake);
    expect(await stateOf(strict)).toEqual(before);
  });
});

describe('without a connection', () => {
  test('restoreBackup catches a slip also with an Env, and warns of unset tables', async () => {
    const [data, backups] = [folder(), folder()];
    const env = cellar.realEnv({ workersMax: 0 });
    const db = await open(data);
    for (const name of ['t', 'u']) await db.admin.createTable({ name, families: ['f'] });
    await db.backups.create(backups).finally(() => db.close());
    const restore = (options: object): Promise<unknown> =>
      cellar.restoreBackup(env, backups, data, { overwrite: true, ...options });
    await expect(restore({ table: true })).rejects.toThrow("did you mean 'tables'?");
    expect(await restore({ table: 't' })).toMatchObject({ tables: ['t'] });
    await expect(cellar.mergeBackups(env, backups, [], { dryRun: true } as object)).rejects.toThrow(
      "option 'dryRun'",
    );
    await cellar.verifyBackups(env, backups, null, { quik: true } as object);
    await cellar.restoreBackup(backups, data, { overwrite: true, tables: undefined } as object);
    expect(codes()).toEqual(['CELLAR_BAD_OPTION', 'CELLAR_BAD_OPTION', 'CELLAR_EMPTY_SELECTOR']);
  });

  test.each([
    [
      { task: 'push', url: 'u' },
      { replace: true, table: 't' },
    ],
    [
      { task: 'push', url: 'u' },
      { replace: true, dryrun: true },
    ],
    [
      { task: 'pull', url: 'u' },
      { replace: true, prefix: 'a' },
    ],
    [
      { task: 'pull', url: 'u' },
      { replace: true, tables: null },
    ],
    [{ task: 'unfollow' }, { dryRun: true }],
    [
      { task: 'restore', dest: root },
      { overwrite: true, asof: 1n },
    ],
    [{ task: 'import', dir: root }, { dryRun: true }],
  ])('a server refuses task %# of an older client, or of the HTTP API', (task, options) => {
    expect(() => taskOf({ ...task, options })).toThrow(`ption '${Object.keys(options).at(-1)}'`);
  });

  test('a server takes the tasks of an older client that did what was asked', () => {
    const restore = { task: 'restore', dest: root, options: { overwrite: true, table: 't' } };
    expect(taskOf(restore)).toMatchObject({ options: { overwrite: true, tables: ['t'] } });
    const push = { task: 'push', url: 'u', options: { bytesPerSecondMax: -1 } };
    expect(taskOf(push)).toEqual(push);
  });

  test('an exactly-once job refuses a misspelt checkpoint', async () => {
    const options = { servers: ['a'], connect: () => null, prefix: 'p', restore: {} };
    await expect(cellar.ExactlyOnceWriter.open(options as Any)).rejects.toThrow(
      "did you mean 'restored'?",
    );
  });
});

describe("a server's connection", () => {
  test('is not strict with the clients of a gateway, but with reset', async () => {
    await using connection: StoreConnection = await open(undefined, {
      inMemory: true,
      strict: true,
    });
    await connection.admin.createTable({ name: 't', families: ['f'] });
    await connection.table('t').put('r', ROW);
    await using server: Any = await startServer({ connection, port: 0, rest: { port: 0 } });
    await expect(server.reset(undefined)).rejects.toMatchObject({
      mistake: 'CELLAR_EMPTY_SELECTOR',
    });
    await expect(server.reset(undefined, { dryRun: true })).rejects.toThrow(
      "Unknown option 'dryRun'",
    );
    expect(await connection.table('t').count()).toBe(1);
    expect((await fetch(`${server.addresses.rest}/t/r`, { method: 'DELETE' })).status).toBe(200);
    expect(await connection.table('t').count()).toBe(0);
    await server.reset();
    expect(codes()).toEqual([]);
  });

  test('is reset with the option table only if it has no other table', async () => {
    await using server: Any = await startServer({ port: 0 });
    const { admin } = server.connection;
    await admin.createTable({ name: 't', families: ['f'] });
    await server.keepFixture('one');
    await server.reset('one', { table: 't' });
    await admin.createTable({ name: 'u', families: ['f'] });
    await expect(server.reset('one', { table: 't' })).rejects.toThrow('also change u');
    expect(await admin.listTables()).toEqual(['t', 'u']);
  });

  test('startServer warns of an unknown option', async () => {
    await (await startServer({ port: 0, dir: 'data', HOME: '/' } as Any)).close();
    expect(warnings.map(({ text }) => text)).toEqual([expect.stringContaining("option 'dir'")]);
  });
});
