/** A plain writer of HBase's export format, by Client.proto, Cell.proto and Hadoop's SequenceFile. */
import { expect } from 'vitest';
import { scanOfRecords } from '../../src/base/model/index.ts';
import * as library from '../../src/index.ts';
import type { Cell, Result } from '../../src/index.ts';
import { memoryEnv } from '../../src/io/index.ts';
import { SELECTIONS, newClock, randomRounds, syncMarkOf } from './random_exports.ts';

const TYPES = { Put: 4, Delete: 8, DeleteFamilyVersion: 10, DeleteColumn: 12, DeleteFamily: 14 };
const CLASSES = ['io.ImmutableBytesWritable', 'client.Result'];
const SYNC_INTERVAL = 102_400;
const join = (...pieces: Uint8Array[]): Buffer => Buffer.concat(pieces);

function varint(value: bigint | number): Buffer {
  const bytes: number[] = [];
  let rest = BigInt(value);
  for (; rest > 127n; rest >>= 7n) bytes.push(Number(rest & 127n) | 128);
  return Buffer.from([...bytes, Number(rest)]);
}

function u32(value: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32BE(value);
  return bytes;
}

const delimited = (bytes: Uint8Array): Buffer => join(varint(bytes.length), bytes);
const numberField = (field: number, value: bigint | number): Buffer =>
  join(varint(field << 3), varint(value));
const bytesField = (field: number, bytes: Uint8Array): Buffer =>
  join(varint((field << 3) | 2), delimited(bytes));

const encodeCell = ({ row, family, qualifier, ts, type, value, tags }: Cell): Buffer =>
  join(
    bytesField(1, row),
    bytesField(2, Buffer.from(family)),
    bytesField(3, qualifier),
    numberField(4, ts),
    numberField(5, TYPES[type]),
    bytesField(6, value),
    ...(tags.length > 0 ? [bytesField(7, tags)] : []),
  );

function encodeRecord({ row, cells, partial }: Result): Buffer {
  const key = join(u32(row.length), row);
  const fields = Buffer.concat(cells.map((cell) => bytesField(1, encodeCell(cell))));
  const value = delimited(join(fields, numberField(4, 0), numberField(5, Number(partial))));
  return join(u32(key.length + value.length), u32(key.length), key, value);
}

function encodeFile(results: readonly Result[], sync: Uint8Array): Buffer {
  const classes = CLASSES.map((name) => delimited(Buffer.from(`org.apache.hadoop.hbase.${name}`)));
  const pieces = [Buffer.from('SEQ\x06'), ...classes, Buffer.of(0, 0), u32(0), sync];
  let sinceSync = 0;
  for (const record of results.map(encodeRecord)) {
    if (sinceSync >= SYNC_INTERVAL) {
      pieces.push(u32(0xffffffff), sync);
      sinceSync = 4 + sync.length;
    }
    pieces.push(record);
    sinceSync += record.length;
  }
  return Buffer.concat(pieces);
}

/** Exports the seed's tables after each round, and compares the files and counts with a scan's. */
export async function compareWithReference(
  seed: number,
  selections: readonly (typeof SELECTIONS)[number][] = SELECTIONS,
): Promise<void> {
  const clock = newClock();
  const env = memoryEnv(clock);
  await using store = await library.open('/data', { env, autoCompact: false });
  let exports = 0;
  for await (const names of randomRounds(library, store, clock, seed)) {
    for (const selection of selections) {
      const out = `/out${exports++}`;
      for (const exported of (await store.backups.export(names, out, selection)).tables) {
        const table = await store.admin.describeTable(exported.name);
        const what = `table ${table.name} in ${out}, ${JSON.stringify(selection)}`;
        const all: Result[] = [];
        for (const [i, { path }] of exported.files.entries()) {
          const scan = scanOfRecords(table, {
            versions: 'raw' in selection ? 1000 : 1,
            ...selection,
            start: table.splits[i],
            stop: table.splits[i + 1],
            batch: 10_000,
            // A limit that no row reaches sends each cell through the matcher.
            storeLimit: 1e9,
          });
          const results = await store.table(table.name).scan(scan).toArray();
          const file = Buffer.from(await env.fs.readFile(`${out}/${path}`));
          expect(file.equals(encodeFile(results, syncMarkOf(file))), `${path} of ${what}`).toBe(
            true,
          );
          all.push(...results);
        }
        const cells = all.flatMap((result) => result.cells);
        expect(exported, what).toMatchObject({
          rows: all.filter(({ partial }) => !partial).length,
          cells: cells.length,
          puts: cells.filter(({ type }) => type === 'Put').length,
        });
      }
    }
  }
}
