/** Cells that come as bytes, by bulk load or into a transaction, and that later readers or writers could not take. */
import { expect, test } from 'vitest';
import {
  TAG_TTL,
  TYPE_PUT,
  keyValueSize,
  writeKeyValue,
} from '../../../../../src/base/cell/index.ts';
import { openEmbedded } from '../../../../../src/embedded/index.ts';
import type { StoreConnection } from '../../../../../src/embedded/index.ts';
import { HFileWriter } from '../../../../../src/storage/hfile/index.ts';
import { memoryEnv } from '../../../../../src/io/index.ts';
import { PackedCell } from '../../../../../src/storage/region/index.ts';

function tag(type: number, length: number): Uint8Array {
  const bytes = Buffer.alloc(3 + length);
  bytes.writeUInt16BE(1 + length);
  bytes[2] = type;
  return bytes;
}

function cellOf({ type = TYPE_PUT, tags = new Uint8Array(0), valueLength = 1 }: Odd): Buffer {
  const buf = Buffer.alloc(keyValueSize(1, 1, 1, valueLength, tags.length));
  const [row, family, qualifier] = [Buffer.from('r'), Buffer.from('f'), Buffer.from('q')];
  const value = new Uint8Array(valueLength);
  const time = { timestampHigh: 0, timestampLow: 5 };
  writeKeyValue(buf, 0, { row, family, qualifier, ...time, type, value, tags });
  return buf;
}

interface Odd {
  readonly type?: number;
  readonly tags?: Uint8Array;
  readonly valueLength?: number;
}

async function storeOf(): Promise<StoreConnection> {
  const store = await openEmbedded('/data', { env: memoryEnv(), logSegmentBytes: 65_536 });
  const configuration = { 'hbase.server.keyvalue.maxsize': '100000' };
  await store.admin.createTable({ name: 't', families: ['f'], configuration });
  return store;
}

const ODD_TAGS = [
  { odd: { tags: tag(TAG_TTL, 1) }, want: /TTL tag/ },
  { odd: { tags: tag(70, 0xffff - 3) }, want: /too many tags/ },
];

test.each(ODD_TAGS)('a bulk load is refused: $want', async ({ odd, want }) => {
  await using store = await storeOf();
  const { fs } = store.engine.env;
  await fs.ensureFolder('/load/f');
  const writer = await HFileWriter.create(fs, '/load/f/one', { hasTags: true, createdMs: 1 });
  const cell = cellOf(odd);
  const view = new PackedCell();
  view.setKeyValue(cell, 0, cell.length);
  writer.append(view);
  await writer.finish();
  await expect(store.admin.bulkLoad('t', '/load')).rejects.toThrow(want);
});

test.each([
  ...ODD_TAGS,
  { odd: { type: 255 }, want: /type 255/ },
  { odd: { valueLength: 100_000 }, want: /exceeds limit/ },
])("a transaction's load is refused: $want", async ({ odd, want }) => {
  await using store = await storeOf();
  const name = { label: 'one' };
  await store.transactions.begin(name);
  const cell = cellOf(odd);
  const block = Buffer.concat([Buffer.alloc(4), cell]);
  block.writeUInt32BE(cell.length);
  await expect(store.transactions.loadCells(name, 0, block, { table: 't' })).rejects.toThrow(want);
});
