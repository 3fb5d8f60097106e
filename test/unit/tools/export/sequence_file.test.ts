/** SequenceFiles as Hadoop writes them, and every cut of one. */
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, test } from 'vitest';
import { keyValueOf, ResultReader } from '../../../../src/tools/export/formats/result_message.ts';
import { cellsIn } from '../../../../src/tools/export/formats/cell_block.ts';
import { readSequenceFile } from '../../../../src/tools/export/formats/sequence_file.ts';
import { ResultRecords } from '../../../../src/tools/export/formats/result_records.ts';
import { SequenceFileWriter } from '../../../../src/tools/export/formats/sequence_writer.ts';
import { highOf, lowOf, toStringBinary, u64 } from '../../../../src/base/cell/index.ts';
import { StoreException, memoryEnv } from '../../../../src/io/index.ts';
import type { Env } from '../../../../src/io/index.ts';
import { CellBatch, PackedCell } from '../../../../src/storage/region/index.ts';

const GOLDEN = path.resolve(import.meta.dirname, '../../../support/golden/sequencefile');
const FILES = ['export-none.seq', 'export-record.seq', 'export-block.seq'];

const bytesOf = (name: string): Buffer => readFileSync(path.join(GOLDEN, name));

async function put(env: Env, bytes: Uint8Array): Promise<void> {
  await env.fs.remove('file');
  const handle = await env.fs.open('file', 'create');
  await handle.write(bytes, 0);
  await handle.close();
}

function readResult(message: Uint8Array, take: (cell: Uint8Array) => void): void {
  const reader = new ResultReader();
  reader.add(message);
  for (const cell of cellsIn(reader.block.take())) take(cell);
}

async function recordsOf(env: Env) {
  const records = [];
  for await (const some of readSequenceFile(env, 'file')) records.push(...some);
  return records;
}

async function cellsOf(env: Env): Promise<string[]> {
  const cells: string[] = [];
  const view = new PackedCell();
  for (const { row, value } of await recordsOf(env)) {
    readResult(value, (cell) => {
      view.setKeyValue(cell, 0, cell.length);
      const text = (from: number, to: number): string => toStringBinary(cell.subarray(from, to));
      expect(text(view.rowAt, view.rowAt + view.rowLength)).toBe(toStringBinary(row));
      const column = `${text(view.rowAt + view.rowLength + 1, view.qualifierAt)}:${text(view.qualifierAt, view.timestampAt)}`;
      const value = text(view.valueAt, view.valueAt + view.valueLength);
      cells.push(
        `${toStringBinary(row)} ${column}@${u64(cell, view.timestampAt)} ${cell[view.timestampAt + 8]} ${value}`,
      );
    });
  }
  return cells;
}

/** The cells of the golden files. */
function wanted(): string[] {
  return Array.from({ length: 40 }, (_, i) => {
    const row = `exp-${String(i).padStart(3, '0')}`;
    return [
      `${row} f:a@${1000 + i} 4 value ${i}`,
      ...(i % 10 === 3 ? [`${row} f:b@900 12 `] : []),
      `${row} f:b@800 4 second`,
    ];
  }).flat();
}

describe('files of Hadoop', () => {
  test.each(FILES)('%s', async (name) => {
    const env = memoryEnv();
    await put(env, bytesOf(name));
    expect(await cellsOf(env)).toEqual(wanted());
  });

  test('our writer gives the bytes of Hadoop’s', async () => {
    const env = memoryEnv();
    const golden = bytesOf('export-none.seq');
    await put(env, golden);
    const writer = new SequenceFileWriter(null, golden.subarray(0x62, 0x72));
    for (const { row, value } of await recordsOf(env)) {
      writer.beginRecord(row, null, 0, row.length);
      writer.records.reserve(value.length);
      writer.records.buf.set(value, writer.records.at);
      writer.records.at += value.length;
      writer.endRecord();
    }
    expect(Buffer.concat(writer.finish()).toString('hex')).toBe(golden.toString('hex'));
  });

  test.each(FILES)('%s cut anywhere: fewer records or an error of ours', async (name) => {
    const env = memoryEnv();
    const golden = bytesOf(name);
    const whole = wanted();
    for (let length = 0; length < golden.length; length += 23) {
      await put(env, golden.subarray(0, length));
      try {
        const cells = await cellsOf(env);
        expect(whole.slice(0, cells.length)).toEqual(cells);
      } catch (error) {
        expect(error).toBeInstanceOf(StoreException);
      }
    }
  });
});

test('a Result comes back from its message, at every length where a varint or a copy changes', () => {
  const lengths = [0, 1, 15, 16, 17, 127, 128, 383, 384, 16_383, 16_384, 32_767];
  const filled = (length: number): Uint8Array => Buffer.alloc(length, `of ${length}`);
  const file = new SequenceFileWriter(null, new Uint8Array(16));
  const records = new ResultRecords(file);
  const view = new PackedCell();
  for (const timestamp of [0n, 127n, 2n ** 31n, 2n ** 32n, 2n ** 63n - 1n]) {
    for (const length of lengths) {
      const shared = {
        row: filled(length || 1),
        family: filled(1),
        tags: filled(length),
        timestampHigh: highOf(timestamp),
        timestampLow: lowOf(timestamp),
        type: 4,
      };
      const cells = lengths.map((other, i) =>
        keyValueOf({ ...shared, qualifier: filled(other), value: filled(lengths.at(-1 - i)!) }),
      );
      // One cell alone ends with its chunk.
      for (const some of [cells, cells.slice(-1)]) {
        const batch = new CellBatch(1);
        for (const cell of some) {
          view.setKeyValue(cell, 0, cell.length);
          batch.append(view);
        }
        const read: Uint8Array[] = [];
        file.take();
        records.addResult(batch.takeRow());
        const record = Buffer.concat(file.take());
        const keyLengthAt = record.readInt32BE() === -1 ? 24 : 4;
        const message = record.subarray(keyLengthAt + 4 + record.readInt32BE(keyLengthAt));
        readResult(message, (cell) => read.push(cell));
        expect(Buffer.concat(read).equals(Buffer.concat(some)), `${timestamp} ${length}`).toBe(
          true,
        );
      }
    }
  }
});
