/** Folders written by Apache HBase 2.6.3. golden/hbase_folders/MakeFolders.java says what they hold. */
import fs from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { openEmbedded } from '../../../../src/embedded/index.ts';
import { openSource, readCells } from '../../../../src/tools/export/formats/import_source.ts';
import { HFileWriter } from '../../../../src/storage/hfile/index.ts';
import { realEnv } from '../../../../src/io/index.ts';
import { MessageWriter } from '../../../../src/protocol/hbase/index.ts';
import { TRAILER_SIZE } from '../../../../src/storage/hfile/metadata.ts';
import { scratchFolder } from '../../../support/processes.ts';

const GOLDEN = `${import.meta.dirname}/../../../support/golden/hbase_folders`;
const SPLIT = 'root/data/default/check_split';
const CENTURY_MS = 100 * 365 * 86_400_000;

async function store() {
  const db = await openEmbedded();
  onTestFinished(() => db.close());
  const cellsOf = async () =>
    (await db.table('t').scan({ versions: 5 }).nextBatch(1000)).flatMap((row) =>
      row.cells.map((cell) => `${row.rowText}=${Buffer.from(cell.value).toString()}`),
    );
  return { db, cellsOf };
}

function copyOf(folder: string) {
  const dir = scratchFolder();
  fs.cpSync(`${GOLDEN}/${folder}`, `${dir}/t`, { recursive: true });
  return `${dir}/t`;
}

// A filter makes an import write cell by cell; without one it bulk loads.
const WAYS = [{}, { filter: "PrefixFilter('')" }];
const AFTER_SPLIT =
  'r0=old0 r2=old2 r3=old3 r4=old4 r5=old5 r6=old6 r7=new7 r8=new8 r8=old8 r9=old9';

test.each(
  WAYS.flatMap((way) => [
    { way, folder: SPLIT, cells: AFTER_SPLIT },
    { way, folder: 'root/data/default/check_clone', cells: AFTER_SPLIT },
    { way, folder: 'snapshot', cells: AFTER_SPLIT },
    { way, folder: 'snapshot/.hbase-snapshot/check_snapshot', cells: AFTER_SPLIT },
    { way, folder: 'order', cells: 'a=write5' },
  ]),
)('import of $folder with $way', async ({ way, folder, cells }) => {
  const { db, cellsOf } = await store();
  await db.backups.import(`${GOLDEN}/${folder}`, { ...way, create: true, rename: { '': 't' } });
  expect((await cellsOf()).join(' ')).toBe(cells);
  await db.admin.flush();
  await db.admin.compact('t', { major: true });
  expect((await cellsOf()).join(' ')).toBe(cells);
});

test('compressed tags come back in every encoding', async () => {
  const { db } = await store();
  await db.backups.import(`${GOLDEN}/tags`, { create: true });
  const rows = await db.table('check_tags').scan().nextBatch(1000);
  expect(
    rows.flatMap(({ cells }) => cells.map(({ value }) => Buffer.from(value).toString())),
  ).toEqual(rows.flatMap((_, i) => Array(4).fill(`v${i}`)));
  const env = db.engine.env.machine!;
  const ttls = Array.from({ length: 400 }, (_, i) =>
    i % 10 === 9 ? null : CENTURY_MS + (i % 3 === 0 ? i % 7 : (i * i) % 311),
  );
  const { files } = (await openSource(env, `${GOLDEN}/tags`)).tables[0]!;
  expect(files).toHaveLength(4);
  for (const file of files) {
    const found = [];
    for await (const cells of readCells(env, 'hfile', file)) {
      for (const cell of cells.map((bytes) => Buffer.from(bytes))) {
        const hasTag = cell.length > 8 + cell.readUInt32BE(0) + cell.readUInt32BE(4);
        found.push(hasTag ? Number(cell.readBigInt64BE(cell.length - 8)) : null);
      }
    }
    expect(found, file.path).toEqual(ttls);
  }
});

test.each(WAYS)('a MOB reference is refused as unsupported (%j)', async (way) => {
  const { db, cellsOf } = await store();
  const importing = db.backups.import(`${GOLDEN}/mob`, {
    ...way,
    create: true,
    rename: { '': 't' },
  });
  await expect(importing).rejects.toMatchObject({ code: 'UnsupportedFormatException' });
  expect(await cellsOf()).toEqual([]);
});

test('a link without its file, and a move of shared files, are refused', async () => {
  const { db } = await store();
  await db.admin.createTable({ name: 't', families: ['f'] });
  await expect(db.admin.bulkLoad('t', copyOf('root/data/default/check_clone'))).rejects.toThrow(
    'is missing',
  );
  await expect(db.admin.bulkLoad('t', copyOf(SPLIT), { move: true })).rejects.toThrow('not moved');
});

test('version 2 is unsupported; a wrong codec id on readable blocks is damage', async () => {
  const { db } = await store();
  await db.admin.createTable({ name: 't', families: ['f'] });
  const dir = copyOf('order');
  const name = fs
    .readdirSync(dir, { recursive: true, encoding: 'utf8' })
    .find((one) => /[/\\]f[/\\]/.test(one))!;
  const bytes = fs.readFileSync(`${dir}/${name}`);
  const trailerAt = bytes.length - TRAILER_SIZE;
  bytes[trailerAt + 8 + bytes[trailerAt + 8]!] = 0; // The last field of the trailer: LZO.
  fs.writeFileSync(`${dir}/${name}`, bytes);
  await expect(db.admin.bulkLoad('t', dir)).rejects.toMatchObject({ code: 'CorruptionException' });
  bytes.write('TRABLK"$', bytes.length - 212, 'latin1');
  bytes[bytes.length - 1] = 2;
  fs.writeFileSync(`${dir}/${name}`, bytes);
  await expect(db.admin.bulkLoad('t', dir)).rejects.toThrow('HFile version 2 is not supported');
});

test('a file that a compaction has replaced is left out', async () => {
  const { db, cellsOf } = await store();
  const dir = copyOf('order');
  const region = fs.readdirSync(dir).find((name) => !name.startsWith('.'))!;
  const inputs = fs.readdirSync(`${dir}/${region}/f`).map((name) => Buffer.from(name));
  // CompactionEventTracker of a major compaction that has dropped every cell.
  const event = Buffer.concat([
    Buffer.from('PBUF'),
    new MessageWriter().allBytes(1, inputs).finish(),
  ]);
  const extraInfo = new Map([['COMPACTION_EVENT_KEY', event]]);
  const path = `${dir}/${region}/f/${'0'.repeat(32)}`;
  await (await HFileWriter.create(realEnv().fs, path, { createdMs: 0, extraInfo })).finish();
  await db.backups.import(dir, { create: true, rename: { '': 't' } });
  expect(await cellsOf()).toEqual([]);
});
