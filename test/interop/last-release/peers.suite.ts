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

const refusal = {
  code: 'UnsupportedOperationException',
  message: expect.stringContaining('0.9.0 or earlier'),
};

test("its client and its caller are refused by this tree's server and holder", async () => {
  await using server = await current.startServer({ port: 0 });
  await expect(last.connect(`hbase+rpc://${server.addresses.rpc}`)).rejects.toMatchObject(refusal);
  const { cwd, count } = await hold(ROOT, 'openShared');
  const write = async () => {
    await using db = await last.openShared(`${cwd}/db`);
    await db.table('t').put('b', { 'f:q': 'bob' });
  };
  await expect(write()).rejects.toMatchObject(refusal);
  expect(await count()).toBe(1);
});

test.each([
  ['open', '0.9.0 or earlier'],
  ['openShared', 'does not respond'],
])("its commands fail beside this tree's %s", async (how, text) => {
  const { cwd } = await hold(ROOT, how);
  const ended = await runCommand(cwd, 'scan t --data db --timeout 2000', {}, LAST);
  expect(ended).toEqual({ status: 1, stdout: '', stderr: expect.stringContaining(text) });
});

test('its server and its holder name no protocol, and are refused before any change', async () => {
  await using server = await last.startServer({ port: 0 });
  await expect(current.connect(`hbase+rpc://${server.addresses.rpc}`)).rejects.toMatchObject(
    refusal,
  );
  const { cwd, count } = await hold(LAST, 'openShared');
  await expect(current.openShared(`${cwd}/db`)).rejects.toMatchObject(refusal);
  expect((await runCommand(cwd, 'put t b f:q bob --data db')).stderr).toEqual(refusal.message);
  expect(await count()).toBe(1);
});

test.each([
  { holder: 'the last release', root: LAST, second: current },
  { holder: 'this tree', root: ROOT, second: last },
])('the lock of $holder excludes the other', async ({ root, second }) => {
  const { cwd } = await hold(root, 'open');
  await expect(second.open(`${cwd}/db`)).rejects.toMatchObject({ code: 'FolderLockedException' });
});
