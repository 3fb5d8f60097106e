/** Which edits a follower applies, and how it reports those that it cannot. */
import { describe, expect, test, vi } from 'vitest';
import { connect, encodeCellBlock } from '../../../src/client/index.ts';
import { saveFollowedCopy, saveFollowing } from '../../../src/tools/migration/following.ts';
import { pullStatus, pullTables, unfollow } from '../../../src/tools/migration/index.ts';
import { startServer } from '../../../src/server/index.ts';
import { MessageWriter } from '../../../src/protocol/hbase/index.ts';
import { HBASE_URL } from '../../support/backends.ts';
import { TIMEOUT, dump, sides } from '../../support/migration.ts';

type Sides = Awaited<ReturnType<typeof sides>>;
const FAMILIES = [{ name: 'f', REPLICATION_SCOPE: 1 }];

/** Serves the store. `ship` sends it a put as a region server would (HBase: WAL.proto). */
async function follower({ store }: Sides) {
  const server = await startServer({ connection: store, port: 0 });
  const db = await connect(`hbase+rpc://${server.addresses.rpc}`, { native: true });
  const ship = (row: string, { region = 'r', sequence = 1, writeMs = 1, family = 'f' } = {}) => {
    const key = new MessageWriter().text(1, region).text(2, 't').int(3, sequence).int(4, writeMs);
    const entry = new MessageWriter().bytes(1, key.finish()).int(3, 1).finish();
    const bytes = Buffer.from(row);
    return db.callServer({
      ...{ table: 't', service: 'AdminService', method: 'ReplicateWALEntry', isRepeatable: false },
      message: new MessageWriter().bytes(1, entry).finish(),
      cells: encodeCellBlock([
        { row: bytes, family, qualifier: bytes, ts: 1n, type: 'Put', value: bytes },
      ]),
    });
  };
  const health = async () => (await fetch(`${server.addresses.http}/health`)).json();
  const close = () => db.close().then(() => server.close());
  return { address: server.addresses.rpc!, ship, health, [Symbol.asyncDispose]: close };
}

describe('a follower', TIMEOUT, () => {
  test('skips exactly the edits that its copy has, and writes to no other table', async () => {
    await using s = await sides();
    await using f = await follower(s);
    const { admin, engine: server } = s.store;
    await admin.createTable({ name: 't', families: ['f'] });
    const tableId = server.catalog.get('t').id;
    await saveFollowedCopy(server, 't', { tableId, clusterMs: 100, readPoints: { r: 7 } });
    await f.ship('copied', { sequence: 7, writeMs: 99 });
    await f.ship('of a dropped family', { sequence: 6, writeMs: 99, family: 'gone' });
    await f.ship('of an earlier table', { region: 'old', sequence: 900, writeMs: 99 });
    await f.ship('in flight', { sequence: 8, writeMs: 99 });
    await f.ship('of a daughter', { region: 'new', sequence: 2, writeMs: 100 });
    await f.ship('renumbered by a crash', { sequence: 7, writeMs: 101 });
    const rows = (await s.store.table('t').scan().toArray()).map(({ rowText }) => rowText);
    expect(rows).toEqual(['in flight', 'of a daughter', 'renumbered by a crash']);

    await admin.truncateTable('t');
    await expect(f.ship('late', { writeMs: 200 })).rejects.toThrow('pulled copy');
    expect(await f.health()).toMatchObject({ reason: expect.stringContaining('--replace') });
    await unfollow(s.store);
    expect(await f.health()).toMatchObject({ status: 'ok' });
  });

  test('reports a stall until the refused edit is applied', async () => {
    await using s = await sides();
    await using f = await follower(s);
    const { admin, engine: server } = s.store;
    await admin.createTable({ name: 't', families: ['f'] });
    using warnings = vi.spyOn(server.logger, 'warn');
    const edit = { family: 'g', writeMs: Date.now() - 3_600_000 };
    await expect(f.ship('a', edit)).rejects.toThrow('family g');
    await f.ship('b', { region: 'elsewhere', sequence: 5 });
    const text = expect.stringMatching(/stalled at table t, \d{4} s behind.*add the family/);
    expect(warnings).toHaveBeenCalledWith(expect.objectContaining({ table: 't' }), text);
    expect(await f.health()).toMatchObject({ status: 'degraded', reason: text });
    expect((await pullStatus(s.store)).stalls).toMatchObject([{ table: 't', message: text }]);
    await admin.addFamily('t', 'g');
    await f.ship('a', edit);
    expect(await f.health()).toMatchObject({ status: 'ok' });
  });

  test('does not forget its peer on the word of another cluster', async () => {
    await using s = await sides();
    const following = { url: s.url, clusterId: 'other', peer: 'cellar_1', tables: ['t'] };
    await saveFollowing(s.store.engine, following);
    await expect(unfollow(s.store)).rejects.toThrow('--force');
    expect(await pullStatus(s.store)).toMatchObject({ following, peer: { state: 'unknown' } });
    expect(await unfollow(s.store, { force: true })).toEqual(following);
    expect((await pullStatus(s.store)).following).toBeNull();
  });

  test('refuses a table that is not logged, before it creates any', async () => {
    await using s = await sides();
    const tables = [`${s.name}a`, `${s.name}b`];
    await s.cluster.admin.createTable({ name: tables[0]!, families: FAMILIES });
    const unlogged = { name: tables[1]!, families: FAMILIES, DURABILITY: 'SKIP_WAL' };
    await s.cluster.admin.createTable(unlogged);
    const pulled = pullTables(s.store, s.url, { tables, follow: 'localhost:1' });
    await expect(pulled).rejects.toThrow('SKIP_WAL');
    expect(await s.store.admin.listTables()).toEqual([]);
  });

  test.runIf(HBASE_URL !== undefined)('of Apache HBase begins at its copy', async () => {
    await using s = await sides();
    await using f = await follower(s);
    const { name, cluster } = s;
    const there = cluster.table(name);
    const dropped = { name: 'dropped', REPLICATION_SCOPE: 1 };
    await cluster.admin.createTable({ name, families: [...FAMILIES, dropped], SPLITS: ['m'] });
    await there.put('truncated', { 'f:a': '1' });
    await cluster.admin.truncateTable(name);
    for (const row of ['a', 'z']) await there.put(row, { 'f:a': '1', 'dropped:a': '1' });
    await cluster.admin.dropFamily(name, 'dropped');
    const poll = <T>(read: () => Promise<T>) =>
      expect.poll(read, { timeout: 90_000, interval: 500 });
    try {
      await pullTables(s.store, s.url, { tables: [name], follow: f.address });
      for (const row of ['b', 'y']) await there.put(row, { 'f:a': '1' });
      await poll(() => dump(s.store.table(name))).toEqual(await dump(there));

      await cluster.admin.addFamily(name, { name: 'added', REPLICATION_SCOPE: 1 });
      await there.put('c', { 'added:a': '1' });
      await poll(() => pullStatus(s.store)).toMatchObject({
        stalls: [{ table: name }],
        peer: { state: 'enabled', lagMs: expect.toSatisfy((lagMs: number) => lagMs > 0) },
      });
      await s.store.admin.addFamily(name, 'added');
      await poll(() => dump(s.store.table(name))).toEqual(await dump(there));
      await poll(f.health).toMatchObject({ status: 'ok' });
    } finally {
      await unfollow(s.store);
    }
  });
});
