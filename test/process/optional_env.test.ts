/** The built library works on real folders and servers without an `Env` from its caller. */
import { execFileSync } from 'node:child_process';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';

const LIBRARY = path.resolve(import.meta.dirname, '../../dist/bundle/library.cjs');
const cellar = createRequire(import.meta.url)(LIBRARY);
const root = mkdtempSync(path.join(tmpdir(), 'cellar-optional-env-'));
const at = (name) => path.join(root, name);
const backups = at('backups');
const ids: string[] = [];
const tsos: bigint[] = [];

beforeAll(async () => {
  const db = await cellar.open(at('store'));
  await db.admin.createTable({ name: 't', families: ['f'] });
  for (const value of ['one', 'two', 'three']) {
    tsos.push(await db.table('t').put('r', { 'f:q': value }));
    ids.push((await db.backups.create(backups, { incremental: ids.length > 0 })).id);
  }
  await db.backups.export(null, at('export'));
  await db.close();
});
afterAll(() => rmSync(root, { recursive: true }));

async function readAndClose(opening) {
  const db = await opening;
  const row = await db.table('t').get('r');
  await db.close();
  return row.text('f:q');
}

test('restores into a new and into an existing store', async () => {
  await cellar.restoreBackup(backups, at('target'));
  expect(await readAndClose(cellar.open(at('target')))).toBe('three');
  await expect(cellar.restoreBackup(backups, at('target'))).rejects.toThrow(
    cellar.TableExistsException,
  );
  await cellar.restoreBackup(backups, at('target'), { asOf: tsos[1], overwrite: true });
  expect(await readAndClose(cellar.open(at('target')))).toBe('two');
});

test('a read-only connection outlives the call that opened it', async () => {
  expect(await readAndClose(cellar.openReadOnly(at('store')))).toBe('three');
  expect(await readAndClose(cellar.openReadOnly(backups, { asOf: tsos[1] }))).toBe('two');
  await expect(cellar.openReadOnly(at('store'), { asOf: tsos[1] })).rejects.toThrow('each read');
});

test('lists, merges and verifies', async () => {
  const merged = await cellar.mergeBackups(backups, ids.slice(1));
  expect((await cellar.listBackups(backups)).backups.map(({ id }) => id)).toEqual([
    ids[0],
    merged.id,
  ]);
  const all = await cellar.verifyBackups(backups);
  expect(all.faults).toEqual([]);
  expect(all).toEqual(await cellar.verifyBackups(cellar.realEnv(), backups, null));
  expect((await cellar.verifyBackups(backups, [merged.id])).files).toBeLessThan(all.files);
  expect(await cellar.verifyExport(at('export'))).toMatchObject({ cells: 1, faults: [] });
});

test('a given env is used and left open', async () => {
  const env = cellar.realEnv({ workersMax: 0 });
  env.executor.close = () => expect.unreachable();
  expect((await cellar.verifyExport(env, at('export'))).cells).toBe(1);
  env.fs.stat = async () => null;
  await expect(cellar.listBackups(env, backups)).rejects.toThrow(cellar.FileNotFoundException);
});

const never = at('never');
test.each([
  ['restoreBackup', [backups], 'needs the path of the target folder, not undefined'],
  ['restoreBackup', [undefined, backups, never], 'a folder of backups, not undefined'],
  ['restoreBackup', [backups, never, { asof: 1n }], "did you mean 'asOf'?"],
  ['restoreBackup', [backups, never, { asOf: 5 }], 'a TSO (bigint) or a valid Date, not 5'],
  ['restoreBackup', [backups, never, { asOf: new Date(NaN) }], 'a valid Date'],
  ['restoreBackup', [backups, never, new Date()], 'must be an object, not a Date'],
  ['restoreBackup', [backups, never, { tables: 't' }], "an array of table names, not 't'"],
  ['restoreBackup', [backups, never, { rename: null }], 'new names by old name, not null'],
  ['restoreBackup', [backups, never, null], 'must be an object, not null'],
  ['listBackups', [backups, {}], 'an extra argument'],
  ['verifyBackups', [backups, { quick: true }], 'an array of backup ids'],
  ['mergeBackups', [backups], 'an array of backup ids'],
  ['openReadOnly', [{}], 'not an object'],
  ['verifyExport', [''], "the path of an export, not ''"],
])('%s refuses bad arguments (%#)', async (name, given, message) => {
  await expect(cellar[name](...given)).rejects.toMatchObject({
    code: 'IllegalArgumentException',
    message: expect.stringContaining(message),
  });
  expect(existsSync(never)).toBe(false);
});

test.each(['listBackups', 'verifyBackups', 'verifyExport', 'openReadOnly'])(
  '%s reports a missing folder',
  async (name) => {
    await expect(cellar[name](never)).rejects.toThrow(cellar.FileNotFoundException);
  },
);

test('the code of backups loads at the first call, and the program ends by itself', () => {
  // A part that runs from the code cache does not show in `require.cache`.
  const program = `const [fs, read] = [require('node:fs'), []];
    const { readFileSync } = fs;
    fs.readFileSync = (file, ...rest) => (read.push(String(file)), readFileSync(file, ...rest));
    const { restoreBackup } = require(process.argv[1]);
    const isLoaded = () => read.some((file) => file.endsWith('.tools.cjs'));
    const before = isLoaded();
    restoreBackup('backups', 'child').then(() => console.log([before, isLoaded()].join()));`;
  const options = { cwd: root, encoding: 'utf8', timeout: 30_000 } as const;
  expect(execFileSync(process.execPath, ['-e', program, LIBRARY], options)).toBe('false,true\n');
});

test('an exactly-once writer and its HTTP client need no env', async () => {
  await using server = await cellar.startServer({ port: 0 });
  await server.connection.admin.createTable({ name: 't', families: ['f'] });
  await using writer = await cellar.ExactlyOnceWriter.open({
    servers: [server.addresses.http],
    connect: (url) => cellar.RemoteTransactions.connect(new cellar.ApiClient({ url })),
    prefix: 'job',
  });
  await writer.write({ table: 't', put: 'r', values: { 'f:q': 'v' } });
  await writer.commit(await writer.prepareCommit(1));
  expect(await server.connection.table('t').count()).toBe(1);
});
