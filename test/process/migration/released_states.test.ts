/** The pushes and pulls that a release began go on, and harm no other table. */
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import net from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { gunzipSync } from 'node:zlib';
import fs from 'fs-extra';
import { describe, expect, test } from 'vitest';
import { open, realEnv, startServer } from '../../../src/index.ts';
import type { Connection } from '../../../src/index.ts';
import { cancelPush, pushStatus, pushStore } from '../../../src/tools/migration/index.ts';
import { pullStatus, pullTables, unfollow } from '../../../src/tools/migration/index.ts';
import { cellsOf, RELEASES } from '../../release/fixture.ts';

const URL = 'hbase+rpc://cluster.invalid:16020';

/** Opens a store and serves the cluster, a minute after they were written. */
async function sides(release: string, name: string) {
  const archive = readFileSync(
    path.join(import.meta.dirname, `../../release/migrations-${release}.json.gz`),
  );
  const files = JSON.parse(gunzipSync(archive).toString()) as Record<string, string | null>;
  const work = mkdtempSync(path.join(tmpdir(), 'cellar-release-'));
  for (const [file, content] of Object.entries(files)) {
    if (![name, 'cluster'].includes(file.split('/')[0]!)) continue;
    if (content === null) fs.ensureDirSync(path.join(work, file));
    else fs.outputFileSync(path.join(work, file), content, 'base64');
  }
  const offsetMs = Date.UTC(2024, 0, 1, 0, 1) - Date.now();
  const clock = { nowMs: () => Date.now() + offsetMs, monotonicMs: () => performance.now() };
  const options = { env: { ...realEnv({ workersMax: 0 }), clock }, logSegmentBytes: 65_536 };
  const store = await open(path.join(work, name), options);
  const cluster = await open(path.join(work, 'cluster'), options);
  const server = await startServer({ connection: cluster, port: 0 });
  const dial = async () => {
    const socket = net.connect(Number(server.addresses.rpc!.split(':')[1]), '127.0.0.1');
    await once(socket, 'connect');
    return socket;
  };
  const close = async () => {
    for (const one of [server, cluster, store]) await one.close();
    rmSync(work, { recursive: true });
  };
  return { store, cluster, connection: { dial }, [Symbol.asyncDispose]: close };
}

async function giveToStranger(db: Connection, table: string) {
  const { admin } = db;
  if (await admin.tableExists(table)) await admin.truncateTable(table);
  else await admin.createTable({ name: table, families: ['f'] });
  await db.table(table).put('theirs', { 'f:q': '1' }, { ts: 1 });
}

describe.each(RELEASES.slice(1))('begun by %s', (release) => {
  test('an interrupted copy resumes, and does not take a table that it had only planned', async () => {
    await using s = await sides(release, 'copying');
    const { store, cluster, connection } = s;
    await giveToStranger(cluster, 'planned');
    await expect(pushStore(store, URL, { connection })).rejects.toThrow('planned: it is in use');
    expect(await cellsOf(cluster, 'planned')).toEqual(['theirs f:q@1=1']);
    await cluster.admin.truncateTable('planned');
    // The last row of the first 5,000 is sent again.
    const report = await pushStore(store, URL, { connection });
    expect(report).toMatchObject({ isCutOver: true, copiedCells: 11 + 2, recopied: [] });
    expect(await cluster.table('begun').count()).toBe(5010);
  });

  test('a push that had caught up sends the feed and cuts over', async () => {
    await using s = await sides(release, 'caught-up');
    const report = await pushStore(s.store, URL, { connection: s.connection });
    expect(report).toMatchObject({ isCutOver: true, copiedCells: 0, fedCells: 1 });
    const cells = ['later f:q@2=fed', 'r0 f:q@1=fed', 'r1 f:q@1=fed'];
    expect(await cellsOf(s.cluster, 'fed')).toEqual(cells);
  });

  test('a push does not empty or drop a table whose cells it cannot account for', async () => {
    await using s = await sides(release, 'caught-up');
    const { store, cluster, connection } = s;
    await giveToStranger(cluster, 'fed');
    await expect(pushStore(store, URL, { connection })).rejects.toThrow('--replace');
    await store.admin.disableTable('fed');
    await store.admin.dropTable('fed');
    await pushStore(store, URL, { connection });
    expect(await cellsOf(cluster, 'fed')).toEqual(['theirs f:q@1=1']);
  });

  test('a cut-over stands, takes further tables, and can be cancelled', async () => {
    await using s = await sides(release, 'cut-over');
    const { store, cluster, connection } = s;
    expect(pushStatus(store)).toMatchObject({ isCutOver: true, frozen: ['moved'] });
    await cluster.table('moved').put('new', { 'f:q': '1' });
    const report = await pushStore(store, URL, { connection });
    expect(report).toMatchObject({ cutOver: ['left', 'moved'], copiedCells: 2 });
    expect(await cluster.table('moved').count()).toBe(3);
    await cancelPush(store);
    await store.table('moved').put('r', { 'f:q': '1' });
  });

  test('an interrupted pull ends without --replace if the cluster has its cells', async () => {
    await using s = await sides(release, 'pulling');
    expect((await pullStatus(s.store)).unfinished).toEqual(['pulled']);
    await pullTables(s.store, URL, { connection: s.connection, tables: ['pulled'] });
    expect(await s.store.table('pulled').count()).toBe(5010);
  });

  test('an interrupted pull is not continued from another table', async () => {
    await using s = await sides(release, 'pulling');
    await giveToStranger(s.cluster, 'pulled');
    const pulled = pullTables(s.store, URL, { connection: s.connection, tables: ['pulled'] });
    await expect(pulled).rejects.toThrow('--replace');
    expect(await s.store.table('pulled').count()).toBe(5000);
  });

  test('a follower is still one, and can unfollow', async () => {
    await using s = await sides(release, 'following');
    const { store, connection } = s;
    await expect(pushStore(store, URL, { connection })).rejects.toThrow('could loop');
    expect(await unfollow(store, { connection })).toMatchObject({ peer: 'cellar_1' });
    expect((await pullStatus(store)).following).toBeNull();
  });
});
