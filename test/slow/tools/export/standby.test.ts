/** After `import --replace`, a standby equals its source. One that has changes of its own keeps them. */
import { describe, expect, test, vi } from 'vitest';
import type { StoreConnection } from '../../../../src/embedded/index.ts';
import { codecs, declareTable, mapOf, open, orderedKey, required } from '../../../../src/index.ts';
import { withDefault } from '../../../../src/index.ts';
import { simEnv, type SimEnv } from '../../../../src/io/index.ts';
import { diffStores, exportTables, importTables } from '../../../../src/tools/export/index.ts';
import type { ExportOptions, ImportOptions } from '../../../../src/tools/export/index.ts';
import { SMALL, contentOf } from '../../../support/transactions.ts';

const FOLLOW = { create: true, replace: true };
const fields = { user: codecs.text, age: codecs.int };
const FIRST = {
  name: 't',
  fields,
  expiry: 'value',
  ttl: '7d',
  indexes: { byUser: { on: ['user'], unique: true } },
} as const;
const WITH_NOTE = { ...FIRST, fields: { ...fields, note: codecs.text } };
const OWN = /table t was (written|altered) since.*NEW_FOLDER.*: cellar truncate t --data \/copy$/;

class Pair {
  readonly env: SimEnv = simEnv({ seed: 1 });
  source!: StoreConnection;
  copy!: StoreConnection;
  folder = '/out';

  async export(options: ExportOptions = {}) {
    await this.env.timers.sleep(1000);
    const nightly = { incremental: 'or-full', ...options } as const;
    const manifest = await exportTables(this.source, this.env, null, this.folder, nightly);
    await this.env.timers.sleep(1000);
    return manifest;
  }

  async import(options: ImportOptions = {}, dir = this.folder) {
    const [done] = await importTables(this.copy, this.env, dir, { ...FOLLOW, ...options });
    await this.env.timers.sleep(1000);
    return done!;
  }

  async night(options: ExportOptions = {}) {
    await this.export(options);
    return this.import();
  }

  async reopen() {
    await this.copy.close();
    this.copy = await open('/copy', { ...SMALL, env: this.env });
  }

  /** Stands for a copy that release 0.10.0 has filled. */
  forgetMark() {
    return this.copy.engine.manifest.saveSetting('copied.t', null);
  }

  /** The service starts on the standby without an alter, and finds the source's records. */
  async expectEqual(declaration) {
    const before = await this.copy.admin.describeTable('t');
    const records = async (db) => (await declareTable(db, declaration)).scan().toArray();
    const values = async (db) => (await records(db)).map(({ row, values }) => [row, values]);
    expect(await values(this.copy)).toEqual(await values(this.source));
    expect(await this.copy.admin.describeTable('t')).toEqual(before);
  }
}

/** Runs `work` after the first night. */
function onPair(work: (pair: Pair) => Promise<void>, options: ExportOptions = {}) {
  const pair = new Pair();
  const life = async () => {
    pair.source = await open('/source', { ...SMALL, env: pair.env });
    pair.copy = await open('/copy', { ...SMALL, env: pair.env });
    const table = await declareTable(pair.source, FIRST);
    for (const user of ['ada', 'bo']) await table.put(user, { user, age: 1 });
    await pair.night(options);
    await work(pair);
    await pair.source.close();
    await pair.copy.close();
  };
  return pair.env.drive(life());
}

async function drop({ admin }: StoreConnection) {
  await admin.disableTable('t');
  await admin.dropTable('t');
}

const familyOf = async ({ admin }: StoreConnection, name: string) =>
  (await admin.describeTable('t')).families.find((one) => one.name === name)?.attributes;

describe('a standby follows', () => {
  test.each([
    ['a field', WITH_NOTE, { note: 'n' }, false],
    ['a default', { ...FIRST, fields: { ...fields, n: withDefault(codecs.int, 7) } }, {}, false],
    ['a required field', { ...FIRST, fields: { ...fields, age: required(codecs.int) } }, {}, false],
    ['a map', { ...FIRST, fields: { ...fields, m: mapOf(codecs.int) } }, { m: { a: 1 } }, false],
    ['an index', { ...FIRST, indexes: { ...FIRST.indexes, byAge: { on: ['age'] } } }, {}, false],
    ['more versions', { ...FIRST, versions: 3 }, {}, false],
    ['a shorter ttl', { ...FIRST, ttl: '1d' }, {}, false],
    ['records that expire whole', { ...FIRST, expiry: 'record' }, {}, false],
    ['a longer ttl', { ...FIRST, ttl: '30d' }, {}, true],
  ])('%s', (_, next, values, isEmptied) =>
    onPair(async (pair) => {
      await pair.copy.admin.modifyFamily('t', { name: 'd', COMPRESSION: 'GZ' });
      await (await declareTable(pair.source, next)).put('cy', { user: 'cy', age: 2, ...values });
      const done = await pair.night();
      expect([done.emptied === true, done.warnings]).toEqual([isEmptied, undefined]);
      await pair.expectEqual(next);
      expect(await familyOf(pair.copy, 'd')).toMatchObject({ COMPRESSION: 'GZ' });
      expect(Object.keys(await pair.night())).not.toContain('altered');
    }),
  );

  test('a new field without building its index again', () =>
    onPair(async (pair) => {
      await declareTable(pair.source, WITH_NOTE);
      const { altered, builtIndexes } = await pair.night();
      expect([altered, builtIndexes]).toEqual([['types'], undefined]);
    }));

  test('so that a diff finds nothing, until an index differs', () =>
    onPair(async (pair) => {
      const diff = () => Array.fromAsync(diffStores(pair.source, pair.copy));
      const indexes = { byAge: { on: ['age'] }, ...FIRST.indexes } as const;
      await declareTable(pair.source, { ...WITH_NOTE, indexes });
      await pair.night();
      expect(await diff()).toEqual([]);
      await (await declareTable(pair.copy, FIRST)).dropIndex('byAge');
      expect(await diff()).toEqual([{ table: 't', kind: 'changed' }]);
    }));

  test('a dropped unique index, whose values then repeat', () =>
    onPair(async (pair) => {
      const next = { ...FIRST, indexes: {} };
      const table = await declareTable(pair.source, next);
      await table.dropIndex('byUser');
      await table.put('cy', { user: 'ada' });
      expect((await pair.night()).altered).toEqual(['indexes']);
      await pair.expectEqual(next);
    }));

  test('another key, with its split policy and without the old splits and families', () =>
    onPair(async (pair) => {
      await pair.source.admin.addFamily('t', 'old');
      await pair.night();
      await pair.copy.admin.split('t', 'b');
      await drop(pair.source);
      const next = { name: 't', key: orderedKey('text', 'int'), fields: { user: codecs.long } };
      await (await declareTable(pair.source, next)).put(['acme', 1], { user: 5n });
      await pair.night();
      await pair.expectEqual(next);
      const described = await pair.copy.admin.describeTable('t');
      expect(described).toEqual(await pair.source.admin.describeTable('t'));
    }));

  test('only the families that are exported', () =>
    onPair(
      async (pair) => {
        await pair.source.admin.addFamily('t', 'notes');
        const other = { name: 't', family: 'x', fields: { n: codecs.int } };
        await drop(pair.copy);
        await declareTable(pair.copy, other);
        await declareTable(pair.source, { ...WITH_NOTE, ttl: '1d' });
        await pair.night({ columns: ['d'] });
        expect(await familyOf(pair.copy, 'notes')).toBeUndefined();
        const { attributes } = await pair.copy.admin.describeTable('t');
        expect(JSON.parse(attributes['CELLAR_TYPES']!).fields).toEqual({
          'd:age': 'int',
          'd:note': 'text',
          'd:user': 'text',
          'x:n': 'int',
        });
        expect(await familyOf(pair.copy, 'd')).toMatchObject({ TTL: '86400' });
        expect((await pair.night({ columns: ['d'] })).altered).toBeUndefined();
      },
      { columns: ['d'] },
    ));

  test('after flushes, splits, compactions, index builds and a start of the service', () =>
    onPair(async (pair) => {
      await pair.source.table('t').delete('ada');
      await pair.night();
      const { admin } = pair.copy;
      await declareTable(pair.copy, FIRST);
      await admin.flush('t');
      await admin.split('t', 'b');
      await admin.compact('t', { major: true });
      await admin.vacuum('t');
      await pair.reopen();
      pair.folder = '/next';
      expect((await pair.night()).emptied).toBe(true);
    }));

  test('if it was altered by hand as its source was', () =>
    onPair(async (pair) => {
      for (const db of [pair.source, pair.copy]) await declareTable(db, { ...FIRST, ttl: '30d' });
      await pair.night();
      await declareTable(pair.source, { ...WITH_NOTE, ttl: '30d' });
      expect((await pair.night()).altered).toEqual(['types']);
    }));

  test.each([
    ['TTL', { ...FIRST, ttl: '30d' }],
    ['versions', { ...FIRST, versions: 3 }],
  ])('by a refill, if earlier imports have left it too small a %s', (aspect, next) =>
    onPair(async (pair) => {
      await declareTable(pair.source, next);
      await pair.export();
      await pair.copy.admin.truncateTable('t');
      await pair.import({ replace: false });
      await pair.forgetMark();
      const { dir } = await pair.export();
      if (aspect === 'TTL') await expect(pair.import({}, dir)).rejects.toThrow('a full export');
      expect((await pair.import()).emptied).toBe(true);
      await pair.expectEqual(next);
    }),
  );

  test.each([false, true])('by a refill, if a TTL has come and gone (import between: %s)', (adds) =>
    onPair(async (pair) => {
      await declareTable(pair.copy, { ...FIRST, ttl: '1s' });
      await declareTable(pair.copy, FIRST);
      expect(await pair.copy.table('t').count()).toBe(0);
      if (adds) await pair.import({ replace: false });
      expect((await pair.night()).emptied).toBe(true);
      await pair.expectEqual(FIRST);
      expect((await pair.night()).emptied).toBeUndefined();
    }),
  );

  test('a source whose cells have future timestamps', () =>
    onPair(async (pair) => {
      await drop(pair.source);
      await pair.source.admin.createTable({ name: 't', families: ['f'] });
      const nowMs = pair.env.clock.nowMs();
      for (let i = 0; i < 100; i++) {
        await pair.source.table('t').put(`r${i}`, { 'f:q': '' }, { ts: nowMs + 100 * i });
      }
      await pair.night();
      pair.folder = '/next';
      expect((await pair.night()).emptied).toBe(true);
    }));

  test('no series of single columns, whose error says what to write', () =>
    onPair(async (pair) => {
      await expect(pair.export({ columns: ['d:user'] })).rejects.toThrow('name the family d');
    }));

  test('no older increment', () =>
    onPair(async (pair) => {
      const { dir } = await pair.export();
      await declareTable(pair.source, WITH_NOTE);
      await pair.night();
      await expect(pair.import({}, dir)).rejects.toThrow('has a later export');
    }));
});

describe('after a failover', () => {
  const put = ({ copy }: Pair, options = {}) =>
    copy.table('t').put('own', { 'd:user': 'own' }, options);
  /** Fails the import at its end, as a kill would. */
  async function interrupt(pair: Pair) {
    await pair.source.table('t').put('late', { 'd:user': 'late' });
    await pair.export();
    const spy = vi.spyOn(pair.copy, 'sync').mockRejectedValue(new Error('killed'));
    await expect(pair.import()).rejects.toThrow('killed');
    spy.mockRestore();
    await pair.env.timers.sleep(10);
  }
  const changes: Record<string, (pair: Pair) => Promise<unknown>> = {
    'a put': put,
    'a put and a restart': (pair) => put(pair).then(() => pair.reopen()),
    'a put with an old timestamp': (pair) => put(pair, { ts: pair.env.clock.nowMs() - 60_000 }),
    'a delete and a vacuum': async ({ copy }) => {
      await copy.table('t').delete('ada');
      await copy.admin.vacuum('t');
    },
    'deletes of all rows': ({ copy }) => copy.table('t').deleteRange({ all: true }),
    'a put and a night without a change': (pair) => put(pair).then(() => pair.night()),
    'a put after an interrupted import': (pair) => interrupt(pair).then(() => put(pair)),
    'a put in a copy of the last release': (pair) => pair.forgetMark().then(() => put(pair)),
    'a put during an import': async (pair) => {
      await pair.export();
      const sync = pair.copy.sync.bind(pair.copy);
      vi.spyOn(pair.copy, 'sync').mockImplementationOnce(async () => {
        await pair.env.timers.sleep(5);
        await put(pair);
        await sync();
      });
      await pair.import();
    },
  };

  test.each(Object.keys(changes))('%s stops an alter and a new chain', (name) =>
    onPair(async (pair) => {
      await changes[name]!(pair);
      const state = async () => [
        await contentOf(pair.copy, 't'),
        await pair.copy.admin.describeTable('t'),
      ];
      const before = await state();
      pair.folder = '/next';
      await expect(pair.night()).rejects.toThrow(OWN);
      pair.folder = '/out';
      await declareTable(pair.source, WITH_NOTE);
      await expect(pair.night()).rejects.toThrow(OWN);
      expect(await state()).toEqual(before);
      await pair.copy.admin.truncateTable('t');
      await pair.import();
      await pair.expectEqual(WITH_NOTE);
    }),
  );

  test.each([false, true])('a new field is not taken back (last release: %s)', (isOld) =>
    onPair(async (pair) => {
      if (isOld) await pair.forgetMark();
      await declareTable(pair.copy, WITH_NOTE);
      await expect(pair.night()).rejects.toThrow(OWN);
      await pair.import({ replace: false });
      await expect(pair.night()).rejects.toThrow(OWN);
    }),
  );

  const ownSchemas: Record<string, (pair: Pair) => Promise<unknown>> = {
    'a family': async ({ copy }) => {
      await copy.admin.addFamily('t', 'own');
      await copy.table('t').put('mine', { 'own:q': 'x' });
    },
    'a longer ttl': ({ copy }) => declareTable(copy, { ...FIRST, ttl: '30d' }),
    'more versions': ({ copy }) => declareTable(copy, { ...FIRST, versions: 3 }),
  };

  test.each(Object.keys(ownSchemas))('%s from before an import of the last release stays', (name) =>
    onPair(async (pair) => {
      await ownSchemas[name]!(pair);
      await pair.export();
      await pair.import({ replace: false });
      await pair.forgetMark();
      const before = await pair.copy.admin.describeTable('t');
      await expect(pair.night()).rejects.toThrow(OWN);
      await pair.import({ replace: false });
      await expect(pair.night()).rejects.toThrow(OWN);
      expect(await pair.copy.admin.describeTable('t')).toEqual(before);
      await pair.copy.admin.truncateTable('t');
      await pair.import();
      await pair.expectEqual(FIRST);
    }),
  );

  test('that did not happen, a copy of the last release gets a field and a map', () =>
    onPair(async (pair) => {
      const next = { ...FIRST, fields: { ...WITH_NOTE.fields, m: mapOf(codecs.int) } };
      await pair.forgetMark();
      await declareTable(pair.source, next);
      await pair.night();
      await pair.expectEqual(next);
    }));

  test('that did not happen, an interrupted import is no write', () =>
    onPair(async (pair) => {
      await interrupt(pair);
      await declareTable(pair.source, WITH_NOTE);
      await pair.night();
      await pair.expectEqual(WITH_NOTE);
    }));
});
