/** The steps that an operator takes on a program's table. */
import { isShared } from '../programs/sites.ts';
import assert from 'node:assert/strict';
import path from 'node:path';
import { frozenMs } from '../programs/clock.ts';
import { LEAP_MS } from './declarations.ts';
import { ALL_ROWS } from './model.ts';
import { DUPLICATE, codeOf, type Program } from './program.ts';
import { batch, burst, expire, keepWorking, swap } from './program_steps.ts';
import { compareAll } from './reads.ts';

export const flush = (p: Program) => p.db.admin.flush(p.name);

export async function snapshot(p: Program) {
  const { admin } = p.db;
  const [name, kept] = [p.name, p.model.copy()];
  await admin.snapshot(name, name);
  await burst(p);
  await admin.disableTable(name);
  const how = p.r.pick('restore', 'clone', 'truncate');
  if (how === 'clone') await admin.dropTable(name).then(() => admin.cloneSnapshot(name, name));
  else await (how === 'restore' ? admin.restoreSnapshot(name) : admin.truncateTable(name));
  if (!(await admin.isEnabled(name))) await admin.enableTable(name);
  await admin.deleteSnapshot(name);
  if (how === 'truncate') kept.rows.clear();
  p.model = kept;
}

export async function region(p: Program) {
  const { admin } = p.db;
  const at = p.r.pick(Buffer.from('d'), Buffer.of(0xff), Buffer.of(0xff, p.r.int(256)));
  const isTaken = (await p.db.regions(p.name)).some(({ startKey }) => at.equals(startKey));
  await burst(p, async () => {
    if (!isTaken) await admin.split(p.name, at);
    await admin.flush(p.name);
    await admin.compact(p.name, { major: true });
  });
}

export async function copy(p: Program) {
  if (p.hasCopied || isShared(p.setting.way)) return;
  p.hasCopied = true;
  const kept = p.model.copy();
  const goOn = await p.setting.site.copy(p.r.pick('backup', 'fork', 'overwrite'), p.name);
  await burst(p);
  await goOn();
  p.model = kept;
  p.past = [];
  await p.attach();
}

/** As `cellar index --rebuild`. The indexes serve the program meanwhile. */
export async function rebuild(p: Program) {
  const { resumeOrRebuild, readIndexes } = p.setting.library;
  const saved = readIndexes(await p.db.admin.describeTable(p.name));
  await keepWorking(p, resumeOrRebuild(p.db, p.name, saved));
}

/** Checks that a copy has its indexes before any declaration, and the model's records. */
async function checkCopy(p: Program, db, name: string, model = p.model.copy()) {
  const saved = p.setting.library.readIndexes(await db.admin.describeTable(name));
  assert.deepEqual(
    Object.fromEntries(saved.map((index) => [index.name, index.state])),
    Object.fromEntries(p.indexes.map((index) => [index, 'ready'])),
  );
  if (model === null) return;
  model.coverAgain();
  await p.checkExpired(db.table(name), model);
  await compareAll(p, { ...(await p.declare(0, { db, name, version: 2 })), model });
}

/** Imports a full and an incremental export. A record of the copy's own may be in the way. */
export async function exports(p: Program) {
  const { r, db } = p;
  const name = `${p.name}_copy`;
  const [full, next] = ['full', 'next'].map((one) =>
    path.join(p.setting.folder, `${p.name}-${p.log.length}-${one}`),
  );
  const options = { raw: true, format: r.pick('sequencefile', 'jsonl', 'hfile') };
  const target = { create: true, rename: { '': name }, batch: r.pick(1, 7, 2000) };
  const [{ table, shape }] = p.handles;
  const replace = (row: string, given: object) => {
    const needed = shape.required.map((field) => [field, field === 'b' ? 7 : row]);
    return p.write(table, {
      kind: 'replace',
      row,
      shape,
      values: { ...Object.fromEntries(needed), ...given },
    });
  };
  await replace('y', { c: 10 });
  // The recipe needs the delete markers to last until they are exported.
  await db.admin.alterTable({ name: p.name, COMPACTION_ENABLED: false });
  await db.backups.export([p.name], full, options);
  assert.equal(await codeOf(db.backups.import(full, target)), null);
  await expire(p);
  await checkCopy(p, db, name);
  const startTime = BigInt(frozenMs() - LEAP_MS / 2);
  // Random writes seldom move a value to an earlier key.
  await replace('y', { on: true });
  await replace('x', { c: 10 });
  for (const step of r.list(3, () => r.pick(burst, batch, swap))) await step(p);
  // A range ends before the current millisecond.
  await expire(p);
  const rival = { kind: 'put', row: 'own', shape: ALL_ROWS, values: { c: r.pick(1, 7, 8) } };
  const value = p.setting.library.codecs.double.encode(rival.values.c);
  const hasRival =
    !p.model.isWhole && (await codeOf(db.table(name).put(rival.row, { 'd:c': value }))) === null;
  await db.backups.export([p.name], next, { ...options, startTime });
  await db.admin.alterTable({ name: p.name, COMPACTION_ENABLED: true });
  const model = p.model.copy();
  if (hasRival) model.apply(rival);
  const code = await codeOf(db.backups.import(next, target));
  assert.equal(code, p.refusalOf(model));
  // An import undoes no later write.
  if (code === null && r.oneIn(2))
    assert.equal(await codeOf(db.backups.import(full, target)), null);
  await checkCopy(p, db, name, code === DUPLICATE ? null : model);
  await p.drop(name);
}

/** Pulls or pushes the table into another store. */
export async function migrate(p: Program) {
  const { library, site } = p.setting;
  const isPull = p.r.oneIn(2);
  // After a kill the store's time is seconds ahead, and the other store's clock must reach it.
  await expire(p);
  const other = await library.open();
  try {
    await site.withStore(async (store) => {
      const server = await library.startServer({ connection: isPull ? store : other, port: 0 });
      const args = [`hbase+rpc://${server.addresses.rpc}`, { tables: [p.name] }];
      const done = isPull ? library.pullTables(other, ...args) : library.pushStore(store, ...args);
      await done.finally(() => server.close());
      await library.cancelPush(store);
    });
    await checkCopy(p, other, p.name);
  } finally {
    await other.close();
  }
  await p.attach();
}

/** An HBase client sends the whole schema as it knows it, which is without types and indexes. */
export async function modify(p: Program) {
  const { library, site } = p.setting;
  if (p.indexes.length === 0) return;
  await site.withStore(async (connection) => {
    const { families } = await connection.admin.describeTable(p.name);
    const ColumnSchema = families
      .filter(({ name }) => !name.startsWith('_x'))
      .map(({ name, attributes: { TTL, VERSIONS } }) => ({ name, TTL, VERSIONS }));
    const server = await library.startServer({ connection, port: 0, rest: { port: 0 } });
    const response = await fetch(`${server.addresses.rest}/${p.name}/schema`, {
      method: 'PUT',
      headers: { 'content-type': 'application/json', connection: 'close' },
      body: JSON.stringify({ ColumnSchema }),
    }).finally(() => server.close());
    assert.equal(response.status, 201);
  });
  await checkCopy(p, p.db, p.name, null);
  await p.attach();
}
