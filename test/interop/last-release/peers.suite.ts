/** The processes of the last release beside those of this tree. */
import { createRequire } from 'node:module';
import { expect, test } from 'vitest';
import { runCommand, startProgram } from '../../support/beside.ts';
import { ROOT } from '../../support/pages.ts';
import { scratchFolder } from '../../support/processes.ts';
import { LAST } from './checkout.ts';

const require = createRequire(import.meta.url);
const [last, current] = [LAST, ROOT].map((root) => require(`${root}/dist/bundle/library.cjs`));

/** Returns a folder whose store `db`, with one row, a program of this checkout holds. */
async function hold(root: string, how: string) {
  const cwd = scratchFolder();
  const { ask } = await startProgram(cwd, `${how}('db')`, {}, root);
  await ask(`db.admin.createTable({ name: 't', families: ['f'] })`);
  await ask(`db.table('t').put('a', { 'f:q': 'ada' }).then(String)`);
  return { cwd, count: () => ask(`db.table('t').count()`) };
}

async function exercise(db) {
  const table = db.table('t');
  await table.put('b', { 'f:n': 1n });
  await table.batch([{ increment: 'b', amounts: { 'f:n': 2n } }, { delete: 'a' }]);
  await db.transact(async (tx) => {
    const row = await tx.table('t').get('b');
    tx.table('t').put('c', { 'f:n': 2n * row.int64('f:n') });
  });
  const rows = await table.scan().toArray();
  expect(rows.map((row) => `${row.rowText}=${row.int64('f:n')}`)).toEqual(['b=3', 'c=6']);
}

test("its client works on this tree's server", async () => {
  await using connection = await current.open();
  await connection.admin.createTable({ name: 't', families: ['f'] });
  await using server = await current.startServer({ connection, port: 0 });
  await using db = await last.connect(`hbase+rpc://${server.addresses.rpc}`);
  await exercise(db);
});

test("its client works on this tree's server with users, but only with credentials", async () => {
  await using server = await current.startServer({
    auth: { users: [{ name: 'a', password: 'b' }] },
  });
  await server.connection.admin.createTable({ name: 't', families: ['f'] });
  const url = `hbase+rpc://${server.addresses.rpc}`;
  await expect(last.connect(url)).rejects.toThrow('pass the option credentials');
  await using db = await last.connect(url, { credentials: { user: 'a', password: 'b' } });
  await exercise(db);
});

test("its caller works beside this tree's holder", async () => {
  const { cwd } = await hold(ROOT, 'openShared');
  await using db = await last.openShared(`${cwd}/db`);
  await exercise(db);
});

test.each(['open', 'openShared'])("its commands work beside this tree's %s", async (how) => {
  const { cwd } = await hold(ROOT, how);
  for (const [line, text] of [
    ['scan t', 'ada'],
    ['export t out', 't: 1 row(s)'],
    ['backup create b', 'Created'],
  ]) {
    const ended = await runCommand(cwd, `${line} --data db`, {}, LAST);
    expect(ended).toEqual({ status: 0, stdout: expect.stringContaining(text), stderr: '' });
  }
});

test("this tree's client and caller work on its server and beside its holder", async () => {
  await using server = await last.startServer({ port: 0 });
  await server.connection.admin.createTable({ name: 't', families: ['f'] });
  await using client = await current.connect(`hbase+rpc://${server.addresses.rpc}`);
  await exercise(client);
  const { cwd } = await hold(LAST, 'openShared');
  await using caller = await current.openShared(`${cwd}/db`);
  await exercise(caller);
});

test.each([
  { holder: 'the last release', root: LAST, second: current },
  { holder: 'this tree', root: ROOT, second: last },
])('the lock of $holder excludes the other', async ({ root, second }) => {
  const { cwd } = await hold(root, 'open');
  await expect(second.open(`${cwd}/db`)).rejects.toMatchObject({ code: 'FolderLockedException' });
});

test.each([false, true])(
  'its standby gets the key that it lacks (written: %s)',
  async (isWritten) => {
    const at = scratchFolder();
    const on = async (library, name, work) => {
      await using db = await library.open(`${at}/${name}`);
      return await work(db);
    };
    const declare = ({ declareTable, orderedKey, codecs }, db) =>
      declareTable(db, { name: 't', key: orderedKey('text', 'int'), fields: { n: codecs.int } });
    const night = async (library) => {
      const nightly = { incremental: 'or-full' };
      await on(library, 'shop', (db) => db.backups.export(null, `${at}/out`, nightly));
      const follow = { create: true, replace: true };
      return on(library, 'copy', (db) => db.backups.import(`${at}/out`, follow));
    };
    await on(last, 'shop', (db) =>
      last.declareTable(db, { name: 't', fields: { a: last.codecs.text } }),
    );
    await night(last);
    await on(last, 'shop', async (db) => {
      await db.admin.disableTable('t');
      await db.admin.dropTable('t');
      await (await declare(last, db)).put(['a', 1], { n: 1 });
    });
    await night(last);
    if (isWritten) {
      await on(last, 'copy', (db) => db.table('t').put('own', { 'd:a': '' }));
      await expect(night(current)).rejects.toThrow('was written since');
    } else {
      expect(await night(current)).toMatchObject([{ emptied: true }]);
      const read = async (db) => (await declare(current, db)).get(['a', 1]);
      expect(await on(current, 'copy', read)).toEqual({ n: 1 });
    }
  },
);
