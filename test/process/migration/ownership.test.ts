/** A push or a pull changes only what is its own, and a refusal changes nothing. */
import { describe, expect, test, vi } from 'vitest';
import { openEmbedded } from '../../../src/embedded/index.ts';
import { memoryEnv } from '../../../src/io/index.ts';
import {
  pullStatus,
  pullTables,
  pushStatus,
  pushStore,
} from '../../../src/tools/migration/index.ts';
import { readPushState, savePushState } from '../../../src/tools/migration/push_state.ts';
import { DoNotRetryIOException } from '../../../src/base/model/index.ts';
import type { PortableConnection } from '../../../src/base/model/index.ts';
import { HBaseAdmin } from '../../../src/client/hbase/admin.ts';
import { HBaseTable } from '../../../src/client/hbase/table.ts';
import { startServer } from '../../../src/server/index.ts';
import { TIMEOUT, dump, fill, sides } from '../../support/migration.ts';

const NO_CUTOVER = { cutover: false };
const THEIRS = ['theirs/f/a/1/Put/1'];

async function create(db: PortableConnection, name: string, rows = 3) {
  await db.admin.createTable({ name, families: ['f'] });
  await fill(db.table(name), rows);
}

async function drop({ admin }: PortableConnection, name: string) {
  await admin.disableTable(name);
  await admin.dropTable(name);
}

/** The ways in which a name comes to mean another table. */
const REPLACEMENTS = {
  truncated: (db: PortableConnection, name: string) => db.admin.truncateTable(name),
  'truncated and split': async ({ admin }: PortableConnection, name: string) => {
    await admin.truncateTable(name);
    await admin.split(name, 'm');
  },
  'created again': async (db: PortableConnection, name: string) => {
    await drop(db, name);
    await db.admin.createTable({ name, families: ['f'], SPLITS: ['m'] });
  },
};
const putTheirs = (db: PortableConnection, name: string) =>
  db.table(name).put('theirs', { 'f:a': '1' }, { ts: 1 });

/** Returns options that stop a command after its first batch. */
function stopEarly() {
  let cells = 0;
  return {
    onProgress: (figures: { cells: number }) => void (cells = figures.cells),
    isStopped: () => cells > 0,
  };
}

/** Runs `event` once, after the first call of the method. */
function afterFirst<T extends object>(owner: T, method: keyof T, event: () => Promise<unknown>) {
  const target = owner as Record<string, (...args: unknown[]) => Promise<unknown>>;
  const original = target[method as string]!;
  return vi.spyOn(target, method as string).mockImplementationOnce(async function (
    this: unknown,
    ...args
  ) {
    const result = await original.apply(this, args);
    await event();
    return result;
  });
}

/** Returns the cells of row `theirs` in a snapshot, whose clone must take writes. */
async function theirsIn(db: PortableConnection, snapshot: string | undefined) {
  await db.admin.cloneSnapshot(snapshot!, `${snapshot}clone`);
  await db.table(`${snapshot}clone`).put('writable', { 'f:a': '' });
  return dump(db.table(`${snapshot}clone`), { prefix: 'theirs' });
}

describe('push', TIMEOUT, () => {
  test.each(['a gap', 'a put', 'a delete'])(
    "keeps another's cell that %s replaces",
    async (how) => {
      await using s = await sides();
      await create(s.store, s.name);
      await pushStore(s.store, s.url, NO_CUTOVER);
      const table = s.store.table(s.name);
      await table.put('r0', { 'f:a': 'over a cell of its own' });
      await table.delete('r1');
      expect((await pushStore(s.store, s.url, NO_CUTOVER)).snapshots).toEqual([]);
      await putTheirs(s.cluster, s.name);
      if (how === 'a gap') await table.put('later', { 'f:a': '2' }, { durability: 'SKIP_WAL' });
      else await (how === 'a put' ? table.put('theirs', { 'f:a': '2' }) : table.delete('theirs'));
      const { plan } = await pushStore(s.store, s.url, { dryRun: true });
      expect(plan).toMatchObject([{ hasForeignCells: true }]);
      const { snapshots } = await pushStore(s.store, s.url);
      expect(snapshots).toHaveLength(1);
      expect(await theirsIn(s.cluster, snapshots[0])).toEqual(THEIRS);
    },
  );

  test('keeps a cell that arrives while an earlier table is copied again', async () => {
    await using s = await sides();
    const [a, b] = [`${s.name}a`, `${s.name}b`];
    for (const name of [a, b]) await create(s.store, name);
    await pushStore(s.store, s.url, NO_CUTOVER);
    for (const name of [a, b]) await s.store.admin.truncateTable(name);
    await fill(s.store.table(a), 1);
    using _event = afterFirst(HBaseTable.prototype, 'writeCells', () => putTheirs(s.cluster, b));
    const { snapshots } = await pushStore(s.store, s.url);
    expect(await theirsIn(s.cluster, snapshots[0])).toEqual(THEIRS);
  });

  test('lets no write in behind its proof, and leaves the table writable at Ctrl-C', async () => {
    await using s = await sides();
    await create(s.store, s.name);
    await pushStore(s.store, s.url, NO_CUTOVER);
    await s.store.admin.truncateTable(s.name);
    let refusal: unknown;
    using _event = afterFirst(HBaseAdmin.prototype, 'alterTable', async () => {
      refusal = await putTheirs(s.cluster, s.name).catch(String);
    });
    const stopped = pushStore(s.store, s.url, { isStopped: () => refusal !== undefined });
    await expect(stopped).rejects.toThrow('interrupted');
    expect(refusal).toContain('read only');
    await putTheirs(s.cluster, s.name);
    const { snapshots } = await pushStore(s.store, s.url);
    expect(await theirsIn(s.cluster, snapshots[0])).toEqual(THEIRS);
  });

  test.each(Object.entries(REPLACEMENTS))(
    'spares a table that was %s there',
    async (_, replace) => {
      await using s = await sides();
      await create(s.store, s.name);
      await pushStore(s.store, s.url, NO_CUTOVER);
      await replace(s.cluster, s.name);
      await putTheirs(s.cluster, s.name);
      await expect(pushStore(s.store, s.url)).rejects.toThrow('--replace');
      await drop(s.store, s.name);
      expect(await pushStore(s.store, s.url)).toMatchObject({ tables: [], isCutOver: true });
      expect(await dump(s.cluster.table(s.name))).toEqual(THEIRS);
      expect(s.store.engine.archive.needs()).toEqual([]);
    },
  );

  test('spares a table that another creates while an earlier one is copied', async () => {
    await using s = await sides();
    const [a, b] = [`${s.name}a`, `${s.name}b`];
    for (const name of [a, b]) await create(s.store, name);
    using _event = afterFirst(HBaseTable.prototype, 'writeCells', async () => {
      await create(s.cluster, b, 0);
      await putTheirs(s.cluster, b);
    });
    for (let run = 0; run < 2; run++) {
      await expect(pushStore(s.store, s.url)).rejects.toThrow(`${b}: it is in use`);
    }
    expect(await dump(s.cluster.table(b))).toEqual(THEIRS);
  });

  test("restores a family that was dropped there, and spares another's family", async () => {
    await using s = await sides();
    await s.store.admin.createTable({ name: s.name, families: ['f', 'g'] });
    await s.store.table(s.name).put('r', { 'f:a': '1', 'g:a': '1' });
    await pushStore(s.store, s.url, NO_CUTOVER);
    await s.cluster.admin.dropFamily(s.name, 'g');
    expect((await pushStore(s.store, s.url, NO_CUTOVER)).recopied).toEqual([s.name]);
    await s.store.admin.dropFamily(s.name, 'g');
    expect((await pushStore(s.store, s.url, NO_CUTOVER)).recopied).toEqual([s.name]);
    await s.cluster.admin.addFamily(s.name, 'other');
    await s.cluster.table(s.name).put('theirs', { 'other:a': '1' });
    await s.store.admin.truncateTable(s.name);
    await expect(pushStore(s.store, s.url)).rejects.toThrow('--replace');
    expect(await s.cluster.table(s.name).exists('theirs')).toBe(true);
  });

  test('compares whole again only the table that a gap names', async () => {
    await using s = await sides();
    const [a, b] = [`${s.name}a`, `${s.name}b`];
    for (const name of [a, b]) await create(s.store, name);
    // The cut-over begins with a flush, after the first comparison.
    using _event = afterFirst(s.store.admin, 'flush', () =>
      s.store.table(a).put('unlogged', { 'f:a': '1' }, { durability: 'SKIP_WAL' }),
    );
    using scans = vi.spyOn(HBaseTable.prototype, 'scan');
    expect(await pushStore(s.store, s.url)).toMatchObject({ gaps: 1, recopied: [a] });
    const scanned = (scans.mock.contexts as HBaseTable[]).map(({ name }) => name);
    expect(scanned.filter((name) => name === b)).toHaveLength(1);
    expect(await s.cluster.table(a).exists('unlogged')).toBe(true);
  });

  test('still knows its table after a split', async () => {
    await using s = await sides();
    await create(s.store, s.name);
    await pushStore(s.store, s.url, NO_CUTOVER);
    await s.cluster.admin.split(s.name, 'r1');
    expect(await pushStore(s.store, s.url)).toMatchObject({ isCutOver: true, copiedCells: 0 });
  });

  test.each(['truncated', 'dropped'])('follows a split table that is %s here', async (how) => {
    await using s = await sides();
    await create(s.store, s.name);
    await pushStore(s.store, s.url, NO_CUTOVER);
    await s.cluster.admin.split(s.name, 'r1');
    await (how === 'dropped' ? drop(s.store, s.name) : s.store.admin.truncateTable(s.name));
    await pushStore(s.store, s.url);
    if (how === 'dropped') expect(await s.cluster.admin.tableExists(s.name)).toBe(false);
    else expect(await dump(s.cluster.table(s.name))).toEqual([]);
  });

  test('keeps a snapshot of its own table if another has written to it', async () => {
    await using s = await sides();
    await create(s.store, s.name);
    await pushStore(s.store, s.url, NO_CUTOVER);
    // Neither a cell that the cluster lacks nor one that a gap leaves there needs a snapshot.
    await s.cluster.table(s.name).delete('r0');
    const again = { recopied: [s.name], snapshots: [] };
    expect(await pushStore(s.store, s.url, NO_CUTOVER)).toMatchObject(again);
    await s.store.table(s.name).delete('r1', { durability: 'SKIP_WAL' });
    expect(await pushStore(s.store, s.url, NO_CUTOVER)).toMatchObject(again);

    await putTheirs(s.cluster, s.name);
    const { snapshots } = await pushStore(s.store, s.url);
    expect(await dump(s.cluster.table(s.name))).toEqual(await dump(s.store.table(s.name)));
    expect(snapshots).toEqual([`${s.name}-replaced-1`]);
    await s.cluster.admin.cloneSnapshot(snapshots[0]!, `${s.name}clone`);
    expect(await s.cluster.table(`${s.name}clone`).exists('theirs')).toBe(true);
  });

  test.each(['truncated', 'dropped'])("keeps others' cells of a table %s here", async (how) => {
    await using s = await sides();
    const [quiet, written] = [`${s.name}a`, `${s.name}b`];
    for (const name of [quiet, written]) await create(s.store, name);
    await pushStore(s.store, s.url, NO_CUTOVER);
    await putTheirs(s.cluster, written);
    for (const name of [quiet, written]) {
      await (how === 'dropped' ? drop(s.store, name) : s.store.admin.truncateTable(name));
    }
    const { snapshots } = await pushStore(s.store, s.url);
    expect(snapshots).toEqual([`${written}-replaced-1`]);
    await s.cluster.admin.cloneSnapshot(snapshots[0]!, `${s.name}clone`);
    expect(await s.cluster.table(`${s.name}clone`).exists('theirs')).toBe(true);
  });

  test('from an older copy of the store spares a table that was cut over', async () => {
    await using s = await sides();
    await create(s.store, s.name, 0);
    await pushStore(s.store, s.url, NO_CUTOVER);
    const older = readPushState(s.store.engine)!;
    await pushStore(s.store, s.url);
    await putTheirs(s.cluster, s.name);
    await savePushState(s.store.engine, older);
    await expect(pushStore(s.store, s.url)).rejects.toThrow('--replace');
    expect(await dump(s.cluster.table(s.name))).toEqual(THEIRS);
  });

  test('takes tables one after another, and then all the rest', async () => {
    await using s = await sides();
    const [a, b, c] = [`${s.name}a`, `${s.name}b`, `${s.name}c`];
    for (const name of [a, b, c]) await create(s.store, name);
    await pushStore(s.store, s.url, { tables: [a], cutover: false });
    expect(await pushStore(s.store, s.url, { tables: [b] })).toMatchObject({ frozen: [b] });
    expect(pushStatus(s.store)).toMatchObject({ isCutOver: false, cutOver: [b] });
    await s.store.table(a).put('late', { 'f:a': '1' });
    await putTheirs(s.cluster, b);
    await s.reopen();
    const report = await pushStore(s.store, s.url);
    expect(report).toMatchObject({ cutOver: [a, b, c], copiedCells: 3, fedCells: 1 });
    const counts = await Promise.all([a, b, c].map((name) => s.cluster.table(name).count()));
    expect(counts).toEqual([4, 4, 3]);

    await s.store.admin.alterTable({ name: a, READONLY: null });
    await expect(pushStore(s.store, s.url)).rejects.toThrow('made writable');
    await s.store.admin.truncateTable(a);
    await expect(pushStore(s.store, s.url)).rejects.toThrow(`${a}: it is in use`);
  });

  test.each(['a', 'b'])('goes on when table %s is dropped during the copy of a', async (end) => {
    await using s = await sides();
    const [a, b] = [`${s.name}a`, `${s.name}b`];
    for (const name of [a, b]) await create(s.store, name);
    const [dropped, kept] = end === 'a' ? [a, b] : [b, a];
    using _event = afterFirst(HBaseTable.prototype, 'writeCells', () =>
      s.store.admin.disableTable(dropped),
    );
    let dropping: Promise<void> | undefined;
    const report = await pushStore(s.store, s.url, {
      onProgress: ({ what }) => {
        if (what.startsWith('waiting')) dropping ??= s.store.admin.dropTable(dropped);
      },
    });
    await dropping;
    expect(report).toMatchObject({ isCutOver: true, tables: [kept] });
    expect(await s.cluster.admin.listTables({ pattern: `${s.name}.*` })).toEqual([kept]);
  });

  test('lists its plan in a dry run, and keeps a snapshot of what it replaces', async () => {
    await using s = await sides();
    const names = [...'abcdef'].map((end) => s.name + end);
    const [same, emptied, dropped, created, filled, replaced] = names as [string, ...string[]];
    for (const name of names.slice(0, 3)) await create(s.store, name);
    await pushStore(s.store, s.url, NO_CUTOVER);
    await s.store.admin.truncateTable(emptied!);
    await drop(s.store, dropped!);
    for (const name of names.slice(3)) await create(s.store, name);
    for (const name of [filled!, replaced!]) await create(s.cluster, name, 0);
    await putTheirs(s.cluster, replaced!);
    const content = async () => {
      const tables = await s.cluster.admin.listTables({ pattern: `${s.name}.*` });
      return [pushStatus(s.store), tables, await dump(s.cluster.table(emptied!))];
    };
    const before = await content();

    for (const dryRun of [true, false]) {
      await expect(pushStore(s.store, s.url, { dryRun })).rejects.toThrow('--replace');
    }
    expect((await pushStore(s.store, s.url, { dryRun: true, replace: true })).plan).toEqual([
      { table: same, action: 'continue' },
      { table: emptied, action: 'empty' },
      { table: dropped, action: 'drop' },
      { table: created, action: 'create' },
      { table: filled, action: 'fill' },
      { table: replaced, action: 'replace' },
    ]);
    expect(await content()).toEqual(before);

    const { snapshots } = await pushStore(s.store, s.url, { replace: true });
    expect(snapshots).toEqual([`${replaced}-replaced-1`]);
    await s.cluster.admin.cloneSnapshot(snapshots[0]!, `${s.name}clone`);
    expect(await dump(s.cluster.table(`${s.name}clone`))).toEqual(THEIRS);
  });

  test('is refused before its first table if the cluster lacks a codec', async () => {
    await using s = await sides();
    await create(s.store, `${s.name}a`);
    const families = [{ name: 'f', COMPRESSION: 'ZSTD' }];
    await s.store.admin.createTable({ name: `${s.name}b`, families });
    // HBase: TableDescriptorChecker.
    const refusal = new DoNotRetryIOException("Compression algorithm 'zstd' failed its test");
    using creations = vi.spyOn(HBaseAdmin.prototype, 'createTable').mockRejectedValue(refusal);
    for (const dryRun of [true, false]) {
      await expect(pushStore(s.store, s.url, { dryRun })).rejects.toThrow('its codec ZSTD');
    }
    const tried = creations.mock.calls.map(([spec]) => spec.families);
    expect(tried).toEqual([families, families]);
    expect(pushStatus(s.store)).toBeNull();
  });
});

describe('pull', TIMEOUT, () => {
  test('keeps a local write that a pulled cell overwrites', async () => {
    await using s = await sides();
    await create(s.cluster, s.name);
    await s.cluster.table(s.name).put('theirs', { 'f:a': 'newer' });
    using _event = afterFirst(s.store.admin, 'createTable', () => putTheirs(s.store, s.name));
    const { localWrites } = await pullTables(s.store, s.url, { tables: [s.name] });
    expect(localWrites ?? []).toHaveLength(1);
    expect(await theirsIn(s.store, localWrites![0])).toEqual(THEIRS);
  });

  test.each(['replaces', 'undoes'])('keeps the last write to a table that it %s', async (how) => {
    await using s = await sides();
    await create(s.cluster, s.name);
    if (how === 'replaces') await create(s.store, s.name);
    const disable = s.store.admin.disableTable.bind(s.store.admin);
    using _event = vi.spyOn(s.store.admin, 'disableTable').mockImplementationOnce(async (name) => {
      await putTheirs(s.store, name);
      await disable(name);
    });
    const options = { tables: [s.name], replace: true };
    if (how === 'replaces') await pullTables(s.store, s.url, options);
    else
      await expect(pullTables(s.store, s.url, { ...options, ...stopEarly() })).rejects.toThrow(
        'kept in',
      );
    expect(await theirsIn(s.store, `${s.name}-replaced-1`)).toEqual(THEIRS);
  });

  test.each(Object.entries(REPLACEMENTS))('does not resume from a table %s', async (_, replace) => {
    await using s = await sides();
    const tables = [s.name];
    await create(s.cluster, s.name, 10);
    await expect(pullTables(s.store, s.url, { tables, ...stopEarly() })).rejects.toThrow(
      'interrupted',
    );
    expect((await pullStatus(s.store)).unfinished).toEqual(tables);
    await replace(s.cluster, s.name);
    await putTheirs(s.cluster, s.name);
    await expect(pullTables(s.store, s.url, { tables })).rejects.toThrow('--replace');
    expect(await s.store.table(s.name).count()).toBe(10);
    const [pulled] = (await pullTables(s.store, s.url, { tables, replace: true })).tables;
    expect(await dump(s.store.table(s.name))).toEqual(THEIRS);
    await s.store.admin.cloneSnapshot(pulled!.snapshot!, 'clone');
    expect(await s.store.table('clone').count()).toBe(10);
  });

  test('that fails with replace leaves an incomplete table listed', async () => {
    await using s = await sides();
    const tables = [s.name];
    await create(s.cluster, s.name, 10);
    for (const replace of [false, true]) {
      const pulled = pullTables(s.store, s.url, { tables, replace, ...stopEarly() });
      await expect(pulled).rejects.toThrow('interrupted');
      expect((await pullStatus(s.store)).unfinished).toEqual(tables);
    }
  });

  test('begins again when the table is truncated there during the copy', async () => {
    await using s = await sides();
    await create(s.cluster, s.name);
    using _event = afterFirst(s.store.service.mutations, 'mutateRow', async () => {
      await s.cluster.admin.truncateTable(s.name);
      await putTheirs(s.cluster, s.name);
    });
    await pullTables(s.store, s.url, { tables: [s.name] });
    expect(await dump(s.store.table(s.name))).toEqual(THEIRS);
  });

  const ENDS = ['begins again', 'fails', 'has its connection aborted'];
  test.each(ENDS)('keeps local writes when it %s', async (how) => {
    await using s = await sides();
    await create(s.cluster, s.name);
    let isWritten = false;
    using _event = afterFirst(s.store.service.mutations, 'mutateRow', async () => {
      await putTheirs(s.store, s.name);
      isWritten = true;
      if (how === 'begins again') await s.cluster.admin.truncateTable(s.name);
      // While the copy waits here, only the connection's watch asks whether to stop.
      if (how === ENDS[2])
        await vi.waitFor(() => expect(isStopped).toHaveReturnedWith(true), 30_000);
    });
    const isStopped = vi.fn(() => isWritten && how !== 'begins again');
    const pulled = pullTables(s.store, s.url, { tables: [s.name], replace: true, isStopped });
    await expect(pulled).rejects.toThrow(`kept in snapshot ${s.name}-replaced-1`);
    expect(await s.store.admin.listTables()).toEqual([]);
    await s.store.admin.cloneSnapshot(`${s.name}-replaced-1`, 'clone');
    expect(await s.store.table('clone').exists('theirs')).toBe(true);
  });

  test('stops when the local table is replaced during the copy', async () => {
    await using s = await sides();
    await create(s.cluster, s.name);
    using _event = afterFirst(s.store.service.mutations, 'mutateRow', async () => {
      await s.store.admin.truncateTable(s.name);
      await putTheirs(s.store, s.name);
    });
    await expect(pullTables(s.store, s.url, { tables: [s.name] })).rejects.toThrow('local table');
    expect(await dump(s.store.table(s.name))).toEqual(THEIRS);
  });

  test('that fails puts back the tables that it replaced, filled and created', async () => {
    await using s = await sides();
    const tables = [`${s.name}a`, `${s.name}b`, `${s.name}:c`, `${s.name}d`];
    await s.cluster.admin.createNamespace(s.name);
    for (const name of tables) await create(s.cluster, name);
    await create(s.store, tables[0]!, 0);
    await putTheirs(s.store, tables[0]!);
    await s.store.admin.createTable({ name: tables[1]!, families: [{ name: 'g', VERSIONS: 7 }] });
    const { admin } = s.store;
    const content = async () => [
      await admin.listNamespaces(),
      await admin.listSnapshots(),
      await Promise.all((await admin.listTables()).map((name) => admin.describeTable(name))),
      await Promise.all(tables.slice(0, 2).map((name) => dump(s.store.table(name)))),
      await pullStatus(s.store),
    ];
    const before = await content();
    const onProgress = ({ what }: { what: string }) => {
      if (what === tables[3]) throw new Error('cut');
    };
    const pulled = pullTables(s.store, s.url, { tables, replace: true, onProgress });
    await expect(pulled).rejects.toThrow('cut');
    expect(await content()).toEqual(before);
  });
});

test('a push and a pull notice another cluster at their URL', async () => {
  await using store = await openEmbedded('store', { env: memoryEnv() });
  await using first = await startServer({ port: 0 });
  const address = first.addresses.rpc!;
  const url = `hbase+rpc://${address}`;
  await create(store, 'pushed');
  await create(first.connection, 'pulled');
  await pushStore(store, url, NO_CUTOVER);
  const tables = ['pulled'];
  await expect(pullTables(store, url, { tables, ...stopEarly() })).rejects.toThrow('interrupted');
  await first.close();

  await using second = await startServer({ port: Number(address.split(':')[1]) });
  for (const name of ['pushed', 'pulled']) {
    await create(second.connection, name, 0);
    await putTheirs(second.connection, name);
  }
  await expect(pushStore(store, url, { replace: true })).rejects.toThrow('is now cluster');
  expect(await dump(second.connection.table('pushed'))).toEqual(THEIRS);
  await expect(pullTables(store, url, { tables })).rejects.toThrow('--replace');
});
