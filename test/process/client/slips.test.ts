/**
 * Gives ordinary slips to every public method, on every kind of connection. A method that is in no
 * list here fails the first test, so a new one must show that it refuses an unknown option.
 */
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { inspect } from 'node:util';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test, vi } from 'vitest';
import * as cellar from '../../../src/index.ts';
import type { StoreConnection } from '../../../src/index.ts';
import * as testing from '../../../src/testing/index.ts';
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
    warnings.push({ code: (options as Any)?.code, text: String(text) });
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
const openLoad = async ({ db }: Any, isolation = 'blind'): Promise<Any> => {
  const handle = db.transaction({ label: `l${count++}`, isolation });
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

const ID = { format: 1, gtrid: '01', bqual: '01' };
const LABEL = { label: 'x' };

/** The other methods, each with the arguments before its options, or all if it takes none. */
const ARGUMENTS: Readonly<Record<string, Readonly<Record<string, readonly unknown[]>>>> = {
  db: {
    ...{ tso: [], snapshot: [], listPins: [], status: [], sync: [], knobs: [], changes: [] },
    ...{ table: ['t'], files: ['t'], regions: ['t'], openSnapshot: ['pin'], withOptions: [] },
    ...{ setKnob: ['label_keep_max_second', 1000], setAddress: [null], transaction: [] },
  },
  admin: {
    ...{ createNamespace: ['new', {}], listNamespaces: [], describeNamespace: ['ns'] },
    ...{ createTable: [{ name: 'new', families: ['f'] }], addFamily: ['t', 'h'], listTables: [] },
    ...{ enableTable: ['off'], disableTable: ['t'], isEnabled: ['t'], tableExists: ['t'] },
    ...{ describeTable: ['t'], flush: ['t'], normalize: ['t'], maintain: [] },
    ...{ split: ['t', 'm'], mergeRegions: ['t', 'a', 'b'] },
    ...{ isSwitchOn: ['split'], setSwitch: ['split', false] },
    ...{ snapshot: ['new', 't'], listSnapshots: [], cloneSnapshot: ['snap', 'new'] },
  },
  table: {
    get: ['r'],
    getSync: ['r'],
    getMany: [['r']],
    exists: ['r'],
    scan: [],
    count: [],
    explain: [{ get: 'r' }],
  },
  tx: { get: ['r'], exists: ['r'], scan: [], check: ['r', IS_SET] },
  typed: {
    ...{ get: ['r'], getMany: [['r']], exists: ['r'], deadline: ['r'], history: ['r', 'a'] },
    ...{ scan: [], page: [], count: [], aggregate: [], watch: [], index: ['byA'] },
  },
  index: { get: [['1']], scan: [], page: [], count: [], aggregate: [] },
  typedTx: {
    ...{ get: ['r'], getMany: [['r']], exists: ['r'], deadline: ['r'], scan: [], count: [] },
    ...{ put: ['r', { a: 'x' }], update: ['r', { a: 'x' }], replace: ['r', { a: 'x' }] },
    ...{ delete: ['r'], increment: ['r', { n: 1 }], aggregate: [] },
  },
  pin: { table: ['t'] },
  pinned: { get: ['r'], getMany: [['r']], exists: ['r'], scan: [], count: [] },
  writer: { put: ['r', ROW], delete: ['r'] },
  backups: { sync: [], create: [folder()], fork: [folder()], export: [['t'], folder()] },
  transactions: { begin: [], prepare: [LABEL], status: [LABEL], list: [] },
  handle: { begin: [], get: ['t', 'r'], scan: ['t'], prepare: [], status: [] },
  xa: { start: [ID], end: [ID], prepare: [ID], recover: [] },
};

/** Runs `use` on each object that only exists for a while. */
const SCOPES: Readonly<Record<string, (world: Any, use: (owner: Any) => unknown) => unknown>> = {
  tx: inTransaction,
  typedTx: (w, use) => w.typed.transact('r', async (tx: Any) => use(tx)),
  index: (w, use) => use(w.typed.index('byA')),
  pin: async (w, use) => use(await w.db.openSnapshot('pin')),
  pinned: async (w, use) => use((await w.db.openSnapshot('pin')).table('t')),
  async writer(w, use) {
    await using writer = new BufferedWriter(w.table);
    await use(writer);
  },
  handle: async (w, use) => use(await openLoad(w, 'snapshot')),
};

/** A scan or a watch may refuse at its first step. */
const firstOf = (result: Any): unknown => result?.[Symbol.asyncIterator]?.().next() ?? result;

/** Every call that is not in `DESTROYS`. */
const OTHER_CALLS: Readonly<Record<string, Call>> = {
  ...Object.fromEntries(
    Object.entries(ARGUMENTS).flatMap(([owner, methods]) =>
      Object.entries(methods).map(([method, args]): [string, Call] => [
        `${owner}.${method}`,
        (w, o) => {
          const use = (one: Any): unknown => firstOf(one[method](...args, o));
          return owner in SCOPES ? SCOPES[owner]!(w, use) : use(w[owner]);
        },
      ]),
    ),
  ),
  'backups.create after its options': (w, o) => w.backups.create(folder(), {}, o),
  'typed.within': (w, o) => w.typed.within(w.db, o),
  'typed.saveTypes': (w, o) => w.typed.saveTypes(w.admin, o),
  declareTable: (w, o) => declareTable(w.db, { name: 'new', fields: { a: codecs.text }, ...o }),
  'declareTable after its declaration': (w, o) =>
    (declareTable as Any)(w.db, { name: 'new', fields: { a: codecs.text } }, o),
  typedTable: (w, o) => cellar.typedTable(w.table, { 'f:a': codecs.text }, o),
  BufferedWriter: (w, o) => new BufferedWriter(w.table, o),
  'db.diffMoments': async (w, o) =>
    firstOf((cellar.diffMoments as Any)(w.db, 't', await w.db.tso(), 'now', o)),
  'db.diffStores': (w, o) => firstOf(cellar.diffStores(w.db, w.db, o)),
};

/** Methods that are marked `@internal`, and `close`, which hooks and events call with their own objects. */
const OTHERS: Readonly<Record<string, string>> = {
  db: 'close recordExport commitOf commitRecords followRows touchedRows httpUrl callServer clusterStatus',
  admin: 'clusterStatus',
  table: 'atReadPoint completeIndex fillIndex refreshIndex noteUniqueIndex readLocally fold',
  transactions: `pending known adopt setKnob close loadCells streamLoad end isActive forget heuristic
    read withJobSinks`,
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
  /^(backups|xa|transactions|handle|pin|index|typed\.(index|watch)|table\.(getSync|explain)|admin\.maintain|db\.(?!regions|table|withO)|admin\.(vacuum|bulkLoad)|table: (no filter|a check)$)/;
const lacks = (kind: Kind, name: string): boolean =>
  name === 'table.writeCells' ||
  (kind !== 'open' && /^(table.getSync|db.setAddress)$/.test(name)) ||
  (kind !== 'server' && name === 'db.withOptions');
const entriesFor = <T>(kind: Kind, calls: Readonly<Record<string, T>>): [string, T][] =>
  Object.entries(calls).filter(([name]) =>
    kind === 'hbase' ? !LACKS_ON_HBASE.test(name) : !lacks(kind, name),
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

  test('every method is in a list', async () => {
    const { db, admin, table, typed, backups, xa, transactions } = lenient;
    const handle = kind === 'hbase' ? undefined : db.transaction({ label: 'x' });
    const { value: tx } = await table.transact('r', async (own: object) => own);
    const owners = { db, admin, table, typed, tx, backups, xa, transactions, handle };
    const unlisted = Object.entries(owners).flatMap(([owner, object]) => {
      const known = `${OTHERS[owner]}`.split(/\s+/);
      const names = methodsOf(object ?? {}).filter((name) => !known.includes(name));
      return names
        .map((name) => `${owner}.${name}`)
        .filter((one) => !(one in DESTROYS || one in OTHER_CALLS));
    });
    expect(unlisted).toEqual([]);
  });

  test('every call refuses an unknown or misplaced option, and changes nothing', async () => {
    const before = await stateOf(lenient);
    const others = Object.entries(OTHER_CALLS).map(([name, call]) => [name, [call]] as const);
    const calls = { ...DESTROYS, ...Object.fromEntries(others) };
    const taken: string[] = [];
    for (const [name, [call, ...guards]] of entriesFor(kind, calls)) {
      for (const option of [name === 'admin.maintain' ? 'dry_run' : 'dryRun', 'note', ...guards]) {
        const error = await failureOf(() => call(lenient, { [option]: option !== 'note' }));
        if (!error?.message.includes(`Unknown option '${option}'`))
          taken.push(`${name}, ${option}: ${error?.message}`);
      }
    }
    expect(taken).toEqual([]);
    expect(await stateOf(lenient)).toEqual(before);
    expect(codes()).toEqual([]);
  });

  test('an option that is undefined counts as absent', async () => {
    const { admin, table, backups, transactions } = strict;
    const unset = { note: undefined, dryRun: undefined };
    await admin.flush('t', unset);
    await table.mutateRows(GONE, unset);
    expect(await table.exists('r')).toBe(false);
    if (kind === 'hbase') return;
    await transactions.list({ ...unset, prefix: undefined });
    const options = { ...unset, parallel: undefined, tables: null };
    expect(await backups.create(folder(), options)).toHaveProperty('id');
  });

  test('an unset selector is refused, and changes nothing', async () => {
    await lenient.fill();
    for (const [name, call] of entriesFor(kind, WIDENED)) {
      const before = await stateOf(lenient);
      expect((await failureOf(() => call(lenient)))?.message, name).toMatch(
        name === 'table: a time' ? 'not a Date' : /option \w+ of .* would/,
      );
      expect(await stateOf(lenient), name).toEqual(before);
    }
    expect(codes()).toEqual([]);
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
    await table.get('r', { columns: [], families: ['f'] });
    for (const one of [typed, expiring]) {
      await one.update('r', { a: 'x' }, { remove: ['b'] });
      await one.delete('r', { columns: ['a'] });
      await one.replace('r', {});
      await one.batch([{ put: 'r', values: { a: '1' } }, ...GONE], { throwOnError: true });
      expect(await one.deleteRange({ prefix: 'r' })).toBe(0);
    }
    expect(codes()).toEqual([]);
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
      () => backups.create(folder(), { incremental: 'true' }),
      () => backups.restore(backup, { overwrite: 'true' }),
    ])
      expect((await failureOf(call))?.message, String(call)).toMatch(/must be|takes an array/);
    const before = await stateOf(strict);
    const unset = { tables: undefined, overwrite: true };
    for (const call of [
      () => strict.backups.restore(strict.backup, unset),
      () => strict.backups.restore(strict.backup, { overwrite: true, rename: undefined }),
      () => strict.backups.import(strict.exported, { tables: undefined }),
      () => strict.backups.export(null, folder(), { prefix: undefined }),
      () => strict.backups.export(null, folder(), { columns: [] }),
    ])
      expect((await failureOf(call))?.message, String(call)).toContain('which would');
    expect(await stateOf(strict)).toEqual(before);
  });
});

describe('without a connection', () => {
  const api: Any = { ...cellar, ...testing };
  async function start(fixture: Any, options: object): Promise<void> {
    const [beforeAll, afterAll] = [vi.fn(), vi.fn()];
    fixture({ beforeAll, afterAll, beforeEach() {}, afterEach() {} }, options);
    await beforeAll.mock.lastCall![0]().finally(afterAll.mock.lastCall![0]);
  }
  const env = cellar.realEnv({ workersMax: 0 });
  const FUNCTIONS: Readonly<Record<string, (dir: string, options: object) => unknown>> = {
    open: (dir, o) => api.open(dir, o),
    'open, in backup': (dir, o) => api.open(dir, { backup: { to: `${dir}.b`, ...o } }),
    'open, in oracle': (dir, o) => api.open(dir, { oracle: o }),
    'open, in transactions': (dir, o) => api.open(dir, { transactions: o }),
    openShared: (dir, o) => api.openShared(dir, o),
    connect: async (_, o) => {
      await using server = await startServer({ port: 0 });
      return await api.connect(`hbase+rpc://${server.addresses.rpc}`, o);
    },
    startServer: (_, o) => api.startServer({ port: 0, ...o }),
    ...Object.fromEntries(
      ['http', 'zookeeper', 'thrift', 'thrift2', 'rest', 'rpc', 'advertise'].map((name) => [
        `startServer, in ${name}`,
        (_: string, o: object) => api.startServer({ port: 0, [name]: { port: 0, ...o } }),
      ]),
    ),
    ...Object.fromEntries(
      [[], [env]].flatMap((first) =>
        Object.entries({
          restoreBackup: [folder()],
          openReadOnly: [],
          verifyBackups: [null],
          mergeBackups: [[]],
          verifyExport: [],
        }).map(([name, args]) => [
          `${name}${first.length > 0 ? ' with an Env' : ''}`,
          (dir: string, o: object) => api[name](...first, dir, ...args, o),
        ]),
      ),
    ),
    'startServer, in rpc.limits': (_, o) => api.startServer({ rpc: { port: 0, limits: o } }),
    'startServer, in http.limits': (_, o) => api.startServer({ http: { port: 0, limits: o } }),
    'startServer, in http.api': (_, o) => api.startServer({ http: { port: 0, api: o } }),
    realEnv: (_, o) => api.realEnv(o),
    ApiClient: (_, o) => new api.ApiClient({ url: 'http://localhost', ...o }),
    openTestStore: (_, o) => api.openTestStore(o),
    storeFixture: (_, o) => start(api.storeFixture, o),
    serverFixture: (_, o) => start(api.serverFixture, o),
    TestMachine: (_, o) => new api.TestMachine(o),
    'TestMachine#open': (dir, o) => new api.TestMachine().open(dir, o),
    'TestMachine#crash': (_, o) => new api.TestMachine().crash(o),
  };

  test.each(Object.keys(FUNCTIONS))('%s refuses an unknown option', async (name) => {
    const dir = folder();
    const error = await failureOf(() => FUNCTIONS[name]!(dir, { note: false }));
    expect(error?.message).toMatch(/Unknown option 'note'|unknown setting note/);
    expect(existsSync(dir)).toBe(false);
  });

  test('restoreBackup catches a slip also with an Env, and refuses unset tables', async () => {
    const [data, backups] = [folder(), folder()];
    const db = await open(data);
    for (const name of ['t', 'u']) await db.admin.createTable({ name, families: ['f'] });
    await db.backups.create(backups).finally(() => db.close());
    const restore = (options: object): Promise<unknown> =>
      cellar.restoreBackup(env, backups, data, { overwrite: true, ...options });
    await expect(restore({ table: 't' })).rejects.toThrow("did you mean 'tables'?");
    await expect(cellar.mergeBackups(env, backups, [], { dryRun: true } as object)).rejects.toThrow(
      "option 'dryRun'",
    );
    await expect(restore({ tables: undefined })).rejects.toThrow('would overwrite all tables');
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
  ])('a server refuses task %# of the HTTP API', (task, options) => {
    expect(() => taskOf({ ...task, options })).toThrow(`ption '${Object.keys(options).at(-1)}'`);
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
    await expect(server.reset(undefined)).rejects.toThrow('would delete all tables');
    await expect(server.reset(undefined, { dryRun: true })).rejects.toThrow(
      "Unknown option 'dryRun'",
    );
    await expect(server.keepFixture('a', { table: 't' })).rejects.toThrow("option 'table'");
    expect(await connection.table('t').count()).toBe(1);
    expect((await fetch(`${server.addresses.rest}/t/r`, { method: 'DELETE' })).status).toBe(200);
    expect(await connection.table('t').count()).toBe(0);
    await server.reset();
    expect(codes()).toEqual([]);
  });
});
