/** Intact files under wrong names: they are never read as another file, and a repair loses nothing. */
import fs from 'node:fs';
import { afterAll, expect, test } from 'vitest';
import { openEmbedded } from '../../../../src/embedded/index.ts';
import { check, env, filesIn, repair, rowsIn } from '../../../support/check.ts';
import { scratchFolder } from '../../../support/processes.ts';

const top = scratchFolder(afterAll);

function swap(a: string, b: string) {
  fs.renameSync(a, `${top}/x`);
  fs.renameSync(b, a);
  fs.renameSync(`${top}/x`, b);
}

async function expectLosslessRepair(dir: string, rows: Map<string, string>) {
  expect((await check(dir)).findings).not.toEqual([]);
  await expect(rowsIn(dir)).rejects.toMatchObject({ code: 'CorruptionException' });
  const contents = () => filesIn(dir).map((n) => [n, fs.readFileSync(`${dir}/${n}`, 'latin1')]);
  const before = contents();
  const planned = await repair(dir, true);
  expect(contents()).toEqual(before);
  expect(planned.losses).toEqual([]);
  expect(await repair(dir)).toEqual(planned);
  expect((await check(dir)).findings).toEqual([]);
  expect(await rowsIn(dir)).toEqual(rows);
}

/** One commit, flushed into two files of the same size, cell count and write number. */
async function twins(name: string, row: string, column: string) {
  const dir = `${top}/${name}`;
  const db = await openEmbedded(dir, { env });
  await db.admin.createTable({ name: 't', families: ['f', 'g'], SPLITS: ['m'] });
  await db.transact(async (tx) => {
    tx.table('t').put('a', { 'f:q': '1' });
    tx.table('t').put(row, { [column]: '2' });
  });
  await db.admin.flush();
  const [a, b] = (await db.files('t')).map(({ path }) => `${dir}/${path}`);
  await db.close();
  return { dir, a: a!, b: b!, rows: await rowsIn(dir) };
}

test.each([
  ['regions', 'z', 'f:q'],
  ['families', 'a', 'g:q'],
])('the files of one commit to two %s change places', async (name, row, column) => {
  const { dir, a, b, rows } = await twins(name, row, column);
  swap(a, b);
  await expectLosslessRepair(dir, rows);
});

test('a file that its twin overwrote is reported as lost', async () => {
  const { dir, a, b } = await twins('overwritten', 'z', 'f:q');
  fs.copyFileSync(a, b);
  expect((await repair(dir)).losses).toMatchObject([{ kind: 'rows', path: b }]);
  expect(await rowsIn(dir)).toEqual(new Map([['t a', '1']]));
});

test.each([
  ['change places', swap],
  ['are renamed', (a: string) => fs.renameSync(a, a.replace(/\d\d\.wal$/, '77.wal'))],
])('log segments %s', async (name, misplace) => {
  const dir = `${top}/${name}`;
  const db = await openEmbedded(dir, { env, logSegmentBytes: 65536 });
  await db.admin.createTable({ name: 't', families: ['f'] });
  const rows = new Map<string, string>();
  for (let i = 0; i < 8; i++) {
    rows.set(`t ${i}`, `${i}`.repeat(20_000));
    await db.table('t').put(`${i}`, { 'f:q': rows.get(`t ${i}`)! });
  }
  const copy = `${dir}-killed`;
  fs.cpSync(dir, copy, { recursive: true, filter: (path) => !/\.(new|free)$/.test(path) });
  await db.close();
  const [a, b] = filesIn(copy).filter((path) => path.endsWith('.wal'));
  misplace(`${copy}/${a}`, `${copy}/${b}`);
  await expectLosslessRepair(copy, rows);
});
