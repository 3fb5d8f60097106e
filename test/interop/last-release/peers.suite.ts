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

/** The refusal of a peer with another protocol number. */
const REFUSAL = { code: 'UnsupportedOperationException' };
const DIRECTIONS = [
  { holder: 'the last release', root: LAST, first: last, second: current },
  { holder: 'this tree', root: ROOT, first: current, second: last },
];

async function write(opening) {
  await using db = await opening;
  await db.table('t').put('b', { 'f:n': 1n });
}

test.each(DIRECTIONS)("a server of $holder refuses the other's client", async (sides) => {
  await using server = await sides.first.startServer({ port: 0 });
  await server.connection.admin.createTable({ name: 't', families: ['f'] });
  const url = `hbase+rpc://${server.addresses.rpc}`;
  await expect(write(sides.second.connect(url))).rejects.toMatchObject(REFUSAL);
  expect(await server.connection.table('t').count()).toBe(0);
});

test.each(DIRECTIONS)("a holder of $holder refuses the other's caller", async (sides) => {
  const { cwd, count } = await hold(sides.root, 'openShared');
  await expect(write(sides.second.openShared(`${cwd}/db`))).rejects.toMatchObject(REFUSAL);
  expect(await count()).toBe(1);
});

test.each(['open', 'openShared'])("its commands are refused beside this tree's %s", async (how) => {
  const { cwd } = await hold(ROOT, how);
  for (const line of ['scan t', 'export t out', 'backup create b']) {
    const ended = await runCommand(cwd, `${line} --data db`, {}, LAST);
    expect(ended).toMatchObject({ status: 1, stderr: expect.stringContaining('protocols differ') });
  }
});

test.each(DIRECTIONS)('the lock of $holder excludes the other', async ({ root, second }) => {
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
