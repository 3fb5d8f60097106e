/** What an index refuses, and the writes and changes that generated programs do not make. */
import { describe, expect, test } from 'vitest';
import {
  DuplicateValueException,
  codecs,
  declareTable,
  mapOf,
  open,
  orderedKey,
  required,
  withDefault,
} from '../../../src/index.ts';
import { repairFolder } from '../../../src/storage/check/index.ts';
import { resumeOrRebuild, verifyIndex } from '../../../src/records/index.ts';
import { memoryEnv } from '../../../src/io/index.ts';
import { COLLECTIONS } from '../../../src/storage/manifest/index.ts';
import { readIndexes } from '../../../src/base/model/index.ts';
import { TestMachine } from '../../../src/testing/index.ts';
import { Work } from '../../../src/tools/common/index.ts';

const { int, text } = codecs;
const fields = { serial: text, owner: text, n: int, note: text };
const indexes = {
  bySerial: { on: ['serial'], unique: true },
  byOwner: { on: ['owner', 'n desc'] },
};
const rowsOf = async (scan) => (await scan.toArray()).map(({ row }) => row);
const savedIn = async (db) => readIndexes(await db.admin.describeTable('t'));
const BYPASS = /would bypass index \w+ of table t\. Write the records with/;

async function setUp(more = {}, options = undefined) {
  const db = await (options ? open('store', options) : open());
  const declare = (changes = {}) =>
    declareTable(db, { name: 't', fields, indexes, ...more, ...changes });
  const table = await declare();
  await table.put('a', { serial: 's1', owner: 'ada', n: 1 });
  await table.put('b', { serial: 's2', owner: 'ada', n: 2 });
  return { db, table, declare, [Symbol.asyncDispose]: () => db.close() };
}

/** A store whose clock moves only when the test says so. */
function withClock() {
  const env = memoryEnv();
  let nowMs = Date.now();
  const clock = { nowMs: () => nowMs, monotonicMs: () => env.clock.monotonicMs() };
  return { options: { env: { ...env, clock } }, pass: (ms) => (nowMs += ms) };
}

test.each([
  [{ x: { on: [] } }, 'on must be a list'],
  [{ x: { on: ['ownr'] } }, "'ownr' is not a field"],
  [{ x: { on: ['owner', 'owner desc'] } }, 'twice'],
  [{ x: { on: ['doc'] } }, 'has no order'],
  [{ x: { on: ['tags'] } }, 'is a map'],
  [{ x: { on: ['kind'] } }, 'has a default'],
  [{ x: { on: ['owner'], uniqe: true } }, 'uniqe'],
  [{ 'a b': { on: ['owner'] } }, 'a name is a letter'],
  [{ byOwner: { on: ['owner'] } }, 'the saved one differs'],
])('the declaration %j is refused', async (wrong, message) => {
  await using s = await setUp();
  const more = { doc: codecs.json(), tags: mapOf(text), kind: withDefault(text, '') };
  await expect(s.declare({ fields: { ...fields, ...more }, indexes: wrong })).rejects.toThrow(
    message,
  );
  expect(await savedIn(s.db)).toHaveLength(2);
});

test.each([
  [(t) => t.index('nope').count(), 'its indexes are: bySerial, byOwner'],
  [(t) => t.index('byOwner').get(['ada']), 'it has 2 field(s), not 1'],
  [(t) => t.index('byOwner').count({ prefix: [5] }), 'not of type text'],
  [(t) => t.index('byOwner').count({ prefix: [undefined] }), 'Cannot encode the values'],
  [(t) => t.index('byOwner').page({ timeRange: {} }), 'timeRange'],
  [(t) => t.index('byOwner').page({ cursor: '!' }), 'not a cursor'],
  [(t) => t.transact('a', (tx) => tx.index('byOwner').count()), 'use db.transact'],
  [(t) => t.put('a', { serial: 'x'.repeat(40_000) }), 'too many'],
  [(t) => t.raw.put('a', { 'd:n': 'seven' }), 'd:n has 5 bytes'],
  [(t) => t.put('a', { n: 5 }, { ts: Date.now() + 60_000 }), 'ahead of the clock'],
])('the call %s is refused', async (call, message) => {
  await using s = await setUp();
  await expect((async () => call(s.table))()).rejects.toThrow(message);
  expect(await rowsOf(s.table.index('byOwner').scan())).toEqual(['b', 'a']);
});

test('errors name what a declaration can use', async () => {
  await using s = await setUp();
  const fewer = await s.declare({ indexes: {} });
  expect(() => fewer.index('byOwner')).toThrow('this declaration leaves it out');
  expect(() => fewer.index('nope')).toThrow('its indexes are: bySerial, byOwner');
  await expect(s.declare({ family: 'e' })).rejects.toThrow('Set the option family to d, or call');
});

test("an ordinary family may have a name of the form of an index's", async () => {
  await using s = await setUp();
  const family = '_x0123abcd';
  const declaration = { name: 'own', family, fields, indexes };
  const table = await declareTable(s.db, declaration);
  await table.put('a', { serial: 's1' });
  await s.db.transact(async (tx) => {
    const within = table.within(tx);
    within.put('b', { serial: 's0' });
    expect((await within.scan()).map(({ row }) => row)).toEqual(['a', 'b']);
    expect(await rowsOf(within.index('bySerial').scan())).toEqual(['b', 'a']);
  });
  expect((await table.index('bySerial').get(['s0'])).values).toEqual({ serial: 's0' });
});

test('a duplicate names the index and the other record, and writes nothing', async () => {
  await using db = await open();
  const table = await declareTable(db, {
    name: 't',
    key: orderedKey('text', 'int'),
    fields,
    indexes,
  });
  await table.put(['x', 1], { serial: 's' });
  const error = await table.put(['x', 2], { serial: 's', note: 'lost' }).catch((one) => one);
  expect(error).toBeInstanceOf(DuplicateValueException);
  expect(error).toMatchObject({
    index: 'bySerial',
    key: Buffer.from(orderedKey('text', 'int').encode(['x', 1])),
  });
  expect(error.message).toContain('as record [x, 1] in the unique index bySerial');
  expect(await table.count()).toBe(1);
});

test('a transaction may swap unique values, and one that found a value free runs again', async () => {
  await using s = await setUp();
  await s.db.transact(async (tx) => {
    s.table.within(tx).put('a', { serial: 's2' });
    s.table.within(tx).put('b', { serial: 's1' });
  });
  expect((await s.table.index('bySerial').get(['s1'])).row).toBe('b');
  const claim = (row) =>
    s.db.transact(async (tx) => {
      const table = s.table.within(tx);
      if ((await table.index('bySerial').get(['new'])) === null) table.put(row, { serial: 'new' });
    });
  await Promise.all(['c', 'd', 'e', 'f'].map(claim));
  expect(await s.table.count({ where: { serial: 'new' } })).toBe(1);
});

test('writes with timestamps move an entry only if they win', async () => {
  await using s = await setUp({ versions: 3 });
  const owners = s.table.index('byOwner');
  await s.table.put('a', { owner: 'old' }, { ts: 5 });
  await s.table.delete('a', { ts: 4 });
  expect(await rowsOf(owners.scan({ prefix: ['ada'] }))).toEqual(['b', 'a']);
  await s.table.put('a', { owner: 'soon' }, { ts: Date.now() + 200 });
  await s.table.put('a', { owner: 'last' });
  expect((await s.table.get('a')).owner).toBe('last');
  expect(await rowsOf(owners.scan({ prefix: ['last'] }))).toEqual(['a']);
  expect(await verifyIndex(s.db, 't', 'byOwner')).toEqual({ records: 2, missing: 0, stale: 0 });
});

test('entries are no rows of scans, range deletes or the feed, and any key can be a record', async () => {
  await using s = await setUp({}, { env: memoryEnv() });
  await s.db.admin.alterTable({ name: 't', CHANGE_BEFORE: true });
  await s.table.put(Uint8Array.of(0xff, 1), { serial: 's3' });
  const commits = [];
  for await (const change of s.db.changes()) if (change.kind === 'commit') commits.push(change);
  expect(commits.map(({ cells }) => cells.map(({ family }) => family).join(''))).toEqual([
    'ddd',
    'ddd',
    'd',
  ]);
  expect(commits[2].tables.get('t')).toEqual({ families: ['d'], hasBefore: true });
  expect(await s.table.raw.count()).toBe(3);
  expect(await s.table.raw.deleteRange({ all: true })).toBe(3);
  expect(await verifyIndex(s.db, 't', 'bySerial')).toEqual({ records: 0, missing: 0, stale: 0 });
});

describe('the engine refuses', () => {
  test('writes of entries, bulk loads and truncated regions', async () => {
    const env = memoryEnv();
    await using s = await setUp({}, { env });
    const [{ family }] = await savedIn(s.db);
    const [entry] = await s.table.raw.scan({ families: [family] }).toArray();
    await expect(s.table.raw.delete(entry.row)).rejects.toThrow(BYPASS);
    await expect(s.table.raw.put('a', { [`${family}:`]: 'x' })).rejects.toThrow(BYPASS);
    await expect(s.table.raw.increment('a', { [`${family}:`]: 1 })).rejects.toThrow(BYPASS);
    await s.db.admin.flush('t');
    const [file] = (await s.db.files('t')).filter((one) => one.family === 'd');
    const files = [{ family: 'd', path: `store/${file.path}` }];
    const options = { move: false, from: env.fs, within: null };
    await expect(s.db.engine.bulkLoad.loadFiles('t', files, options)).rejects.toThrow(BYPASS);
    const table = s.db.engine.catalog.get('t');
    await expect(s.db.engine.regionChanges.truncate(table, table.regions[0])).rejects.toThrow(
      BYPASS,
    );
  });

  test.each([
    [{ families: [{ name: 'd', TTL: 120 }] }, 'outlive their entries'],
    [{ families: [{ name: 'd', MIN_VERSIONS: 1 }] }, 'MIN_VERSIONS'],
    [{ families: [{ name: 'd', NEW_VERSION_BEHAVIOR: true }] }, 'NEW_VERSION_BEHAVIOR'],
    [{ families: [{ name: 'd', METHOD: 'delete' }] }, 'definition would be lost'],
    [{ METADATA: { CELLAR_TYPES: null } }, 'definition would be lost'],
  ])('the change %j', async (change, message) => {
    await using s = await setUp({ ttl: '1m', expiry: 'value' });
    await expect(s.db.admin.alterTable({ name: 't', ...change })).rejects.toThrow(message);
  });

  test('a family of entries that claims to be ready', async () => {
    await using s = await setUp();
    const [{ family }] = await savedIn(s.db);
    await s.db.admin.dropFamily('t', family);
    await expect(s.table.index('bySerial').count()).rejects.toThrow('it is not built');
    const forged = { name: family, METADATA: { CELLAR_INDEX: 'ready' } };
    await expect(s.db.admin.addFamily('t', forged)).rejects.toThrow('only its build');
    await expect(s.db.admin.addFamily('t', family)).rejects.toThrow('reserved for its entries');
    await s.declare();
    expect(await s.table.index('bySerial').count()).toBe(2);
  });
});

describe('expiry', () => {
  test('a value with a ttl uncovers no older one, even if it is older than the index', async () => {
    const { options, pass } = withClock();
    await using s = await setUp({ indexes: {}, versions: 3 }, options);
    pass(10);
    await s.table.put('a', { serial: 'brief' }, { ttl: 1000 });
    const table = await s.declare({ indexes });
    await table.put('b', { serial: 'short' }, { ttl: 1000 });
    pass(2000);
    expect(await table.count({ where: { serial: { exists: true } } })).toBe(0);
    await table.put('c', { serial: 'brief' });
    expect(await verifyIndex(s.db, 't', 'bySerial')).toEqual({ records: 1, missing: 0, stale: 0 });
  });

  test("entries follow the table's ttl, also a longer one", async () => {
    const { options, pass } = withClock();
    await using s = await setUp({ ttl: '4s', expiry: 'value' }, options);
    pass(3000);
    await s.table.put('a', { serial: 's1' });
    pass(3000);
    expect(await verifyIndex(s.db, 't', 'bySerial')).toEqual({ records: 1, missing: 0, stale: 0 });
    await s.declare({ ttl: '1m', expiry: 'value', indexes: {} });
    pass(3000);
    const scanned = await rowsOf(s.table.scan({ where: { serial: { exists: true } } }));
    expect(scanned).toContain('a');
    expect(await rowsOf(s.table.index('bySerial').scan())).toEqual(scanned);
  });
});

describe('another ttl', () => {
  /** Record a has expired in a store file, and c has taken its serial. */
  async function withExpired(more = {}) {
    const { options, pass } = withClock();
    const s = await setUp({ ttl: '4s', expiry: 'value', ...more }, options);
    pass(3000);
    await s.table.put('b', { serial: 's2' });
    await s.db.admin.flush('t');
    await s.db.backups.create('/b');
    pass(2000);
    await s.table.put('c', { serial: 's1' });
    return s;
  }

  async function expectAlsoRestored({ db, table }, rows) {
    expect(await rowsOf(table.scan())).toEqual(rows);
    await db.backups.create('/b', { incremental: true });
    await db.backups.restore('/b', { overwrite: true });
    expect(await rowsOf(table.scan())).toEqual(rows);
  }

  test.each(['1m', Infinity])('of %s revives nothing, not even in a restore', async (ttl) => {
    await using s = await withExpired();
    await s.declare({ ttl });
    expect(await s.table.get('a')).toBeNull();
    expect(await s.table.get('b')).toEqual({ serial: 's2' });
    await expect(s.table.update('a', { n: 1 })).rejects.toThrow('does not exist');
    expect(await s.table.raw.count({ raw: true })).toBe(2);
    await s.db.admin.compact('t', { major: true });
    await expectAlsoRestored(s, ['b', 'c']);
  });

  test.each(['kept', 'dropped'])('admits old timestamps, with the indexes %s', async (how) => {
    await using s = await withExpired();
    await s.declare({ ttl: Infinity });
    for (const name of how === 'dropped' ? Object.keys(indexes) : []) await s.table.dropIndex(name);
    await Promise.all(['d', 'e'].map((row) => s.table.put(row, { note: 'old' }, { ts: 5 })));
    await expectAlsoRestored(s, ['b', 'c', 'd', 'e']);
  });

  test('loses no old timestamp that is put while the last index is dropped', async () => {
    await using s = await withExpired();
    await s.declare({ ttl: Infinity });
    await s.table.dropIndex('byOwner');
    const { maintenance } = s.db.engine;
    const compact = maintenance.compact.bind(maintenance);
    let put: Promise<bigint> | undefined;
    maintenance.compact = async (...args) => {
      put = s.table.put('d', { note: 'old' }, { ts: 5 });
      await s.db.admin.flush('t');
      return compact(...args);
    };
    await s.table.dropIndex('bySerial');
    await put;
    expect(await rowsOf(s.table.scan())).toEqual(['b', 'c', 'd']);
  });

  test.each(['bulk', 'two-phase'])('admits old timestamps in a %s load of a map', async (how) => {
    await using s = await withExpired({ fields: { ...fields, tags: mapOf(text) } });
    await s.declare({ ttl: Infinity });
    const put = { put: 'd', values: { 'tags:x': 'old' }, options: { ts: 5 } };
    if (how === 'bulk') {
      await s.db.admin.createTable({ name: 'source', families: ['tags'] });
      await s.db.table('source').batch([put]);
      await s.db.backups.export(['source'], '/out', { format: 'hfile' });
      await s.db.admin.bulkLoad('t', '/out/default/source');
    } else {
      const txn = s.db.transaction({ label: 'old' });
      await txn.begin();
      await txn.load([{ table: 't', ...put }]);
      await txn.prepare();
      await txn.commit();
    }
    await expectAlsoRestored(s, ['b', 'c', 'd']);
  });

  test('imports an old record that was deleted as deleted', async () => {
    await using s = await withExpired({ indexes: { byOwner: indexes.byOwner } });
    await s.declare({ ttl: Infinity });
    const source = await s.declare({ name: 'source', ttl: Infinity });
    for (const row of ['d', 'e']) await source.put(row, { note: 'old' }, { ts: 5 });
    await source.raw.delete('d', { ts: 6 });
    await s.db.backups.export(['source'], '/out', { raw: true });
    await s.db.backups.import('/out', { rename: { source: 't' } });
    expect(await rowsOf(s.table.scan())).toEqual(['b', 'c', 'e']);
  });

  test("leaves a clone's expired cells to the clone in a restore", async () => {
    await using s = await withExpired();
    await s.db.admin.snapshot('t', 't');
    await s.db.admin.cloneSnapshot('t', 'clone');
    await s.db.backups.create('/b');
    await s.declare({ ttl: Infinity });
    await s.table.put('d', { note: 'old' }, { ts: 5 });
    await expectAlsoRestored(s, ['b', 'c', 'd']);
    expect(await s.db.table('clone').count({ raw: true })).toBe(3);
  });

  test('refuses an old timestamp that it would hide, if compactions are off', async () => {
    await using s = await withExpired();
    await s.db.admin.alterTable({ name: 't', COMPACTION_ENABLED: false });
    await s.declare({ ttl: Infinity });
    await expect(s.table.put('d', { n: 1 }, { ts: 5 })).rejects.toThrow('COMPACTION_ENABLED');
    expect(await rowsOf(s.table.scan())).toEqual(['b', 'c']);
  });

  test('that is the first keeps the entry of a value that was put again', async () => {
    const { options, pass } = withClock();
    await using s = await setUp({}, options);
    pass(10_000);
    await s.table.put('a', { serial: 's1' });
    await s.declare({ ttl: '4s', expiry: 'value' });
    await expect(s.table.put('c', { serial: 's1' })).rejects.toThrow(DuplicateValueException);
    pass(5000);
    expect(await verifyIndex(s.db, 't', 'bySerial')).toEqual({ records: 0, missing: 0, stale: 0 });
  });
});

describe('a build', () => {
  test('in place removes stale entries', async () => {
    await using s = await setUp();
    await s.table.delete('c');
    await s.table.put('c', { serial: 'hidden', owner: 'bo', n: 1 }, { ts: 5, onHidden() {} });
    expect((await verifyIndex(s.db, 't', 'bySerial')).stale).toBe(1);
    await resumeOrRebuild(s.db, 't', await savedIn(s.db));
    for (const name of Object.keys(indexes))
      expect(await verifyIndex(s.db, 't', name)).toEqual({ records: 2, missing: 0, stale: 0 });
  });

  test('that meets a duplicate names both records, and leaves the types as they were', async () => {
    await using s = await setUp({ indexes: {} });
    const before = await s.db.admin.describeTable('t');
    expect(JSON.parse(before.attributes.CELLAR_TYPES).version).toBe(1);
    const declared = s.declare({ indexes: { one: { on: ['owner'], unique: true } } });
    await expect(declared).rejects.toThrow("Record 'b' has the same values as record 'a'");
    await expect(declared).rejects.toThrow('The index was dropped');
    await expect(declared).rejects.toMatchObject({ index: 'one', key: Buffer.from('a') });
    expect(await s.db.admin.describeTable('t')).toEqual(before);
  });

  test('resumes after a kill', async () => {
    const machine = new TestMachine();
    const declaration = { name: 't', fields: { n: required(int) } };
    const indexed = { ...declaration, indexes: { byN: { on: ['n desc'], unique: true } } };
    const first = await open('store', { env: machine.env });
    const puts = Array.from({ length: 2000 }, (_, n) => ({ put: `r${n}`, values: { n } }));
    await (await declareTable(first, declaration)).batch(puts);
    const stop = ({ records }) => records >= 1000 && expect.unreachable('stopped');
    await expect(declareTable(first, { ...indexed, onProgress: stop })).rejects.toThrow('stopped');
    await first.sync();
    await machine.kill();
    await first.close().catch(() => undefined);
    await using db = await open('store', { env: machine.env });
    const steps = [];
    const table = await declareTable(db, { ...indexed, onProgress: (step) => steps.push(step) });
    expect(steps.at(-1)).toEqual({ index: 'byN', records: 1000, isDone: true });
    expect(await rowsOf(table.index('byN').scan())).toEqual(puts.map(({ put }) => put).reverse());
  });
});

test('a repair that loses entries leaves the indexes to be built again', async () => {
  const env = memoryEnv();
  const { db, table } = await setUp({}, { env });
  await db.admin.flush('t');
  const [{ family }] = await savedIn(db);
  const lost = (await db.files('t')).find((one) => one.family === family);
  await db.close();
  await env.fs.remove(`store/${lost.path}`);
  await repairFolder(new Work(env, {}), 'store', {
    dryRun: false,
  });
  await using repaired = await open('store', { env });
  await expect(table.within(repaired).index('bySerial').count()).rejects.toThrow('not built');
  const declared = await declareTable(repaired, { name: 't', fields, indexes });
  expect(await declared.index('bySerial').count()).toBe(2);
});

test('only a descriptor with entries has a field that release 0.4.0 refuses', async () => {
  await using s = await setUp();
  const { field } = COLLECTIONS.table;
  const packed = () =>
    field.pack([...s.db.engine.manifest.all('table')].find(({ name }) => name === 't'));
  const schemaIn = (record) => record[5].at(-1)[1];
  const record = packed();
  expect(schemaIn(record)).toHaveLength(5);
  // As that release writes it after a restore, and then writes records without their entries.
  schemaIn(record).pop();
  const { schema } = field.unpack(record).schemas.at(-1);
  expect(readIndexes(schema).map(({ state }) => state)).toEqual(['unbuilt', 'unbuilt']);
  for (const name of Object.keys(indexes)) expect(await s.table.dropIndex(name)).toBe(true);
  expect(await s.table.dropIndex('byOwner')).toBe(false);
  expect(schemaIn(packed())).toHaveLength(4);
});

test('the rows of entries have the specified bytes', async () => {
  await using s = await setUp();
  const [{ family, id }] = (await savedIn(s.db)).filter(({ name }) => name === 'byOwner');
  const [{ cells }] = await s.table.raw.scan({ families: [family], limit: 1 }).toArray();
  const hex = [cells[0].row, cells[0].qualifier, cells[0].value].map((one) =>
    Buffer.from(one).toString('hex'),
  );
  expect(hex).toEqual([`ff${id}6b616461007ffffffd62`, '', '62']);
});
