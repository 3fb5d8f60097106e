/**
 * Fuzz targets for the readers of files. Checksums are recomputed over each input: otherwise no
 * mutation would get past them to the parser.
 */
import { MessageFault, ResultReader } from '../../../src/tools/export/formats/result_message.ts';
import { ResultEditReader } from '../../../src/tools/export/formats/result_edits.ts';
import { cellsIn } from '../../../src/tools/export/formats/cell_block.ts';
import { MalformedMessageException } from '../../../src/protocol/hbase/index.ts';
import { readSequenceFile } from '../../../src/tools/export/formats/sequence_file.ts';
import assert from 'node:assert';
import { parse } from 'csv-parse/sync';
import {
  TextReader,
  decodeWhole,
  parseExactJson,
  readRecords,
} from '../../../src/base/text/index.ts';
import { readTextCells } from '../../../src/tools/export/formats/text_source.ts';
import { crc32c, qualifierAtOf, timestampAt } from '../../../src/base/cell/index.ts';
import { Codecs } from '../../../src/base/codec/index.ts';
import {
  BlockCache,
  HFileReader,
  describeHFile,
  verifyRange,
} from '../../../src/storage/hfile/index.ts';
import { KIND_EDITS, encodeRecord } from '../../../src/storage/manifest/format.ts';
import { describeManifest } from '../../support/describe_manifest.ts';
import { findCurrent } from '../../../src/storage/manifest/record_file.ts';
import { Packer, packEdit, put } from '../../../src/storage/manifest/index.ts';
import type { Manifest } from '../../../src/storage/manifest/index.ts';
import { toScan } from '../../../src/base/calls/index.ts';
import { Replica, settingsOf } from '../../../src/core/engine/index.ts';
import type { OfferedTables } from '../../../src/core/engine/install/offer.ts';
import * as HEAD from '../../../src/core/engine/install/head.ts';
import type { HeadReader } from '../../../src/io/index.ts';
import { MissAccount } from '../../../src/multiprocess/miss_accounts.ts';
import { SecondaryTable } from '../../../src/multiprocess/secondary_table.ts';
import { TestMachine } from '../../../src/testing/index.ts';
import * as wal from '../../../src/storage/wal/index.ts';
import { readAll } from '../../support/hfile.ts';
import { NOW_MS, createTable, goldenFiles, unlessRefused, writeFile } from './target.ts';
import type { FuzzTarget } from './target.ts';

const TRAILER_SIZE = 4096;
/** An input keeps only this much of the trailer, whose rest is padding and the version. */
const TRAILER_FIELDS_SIZE = 160;
const BLOCK_HEADER_SIZE = 33;
const codecs = new Codecs();

function sealedHFile(input: Buffer): Buffer {
  const padding = Buffer.alloc(TRAILER_SIZE - TRAILER_FIELDS_SIZE);
  padding.writeUInt32BE(0x03000003, padding.length - 4);
  const file = Buffer.concat([input, padding]);
  for (let at = 0; at + BLOCK_HEADER_SIZE <= input.length;) {
    const chunkSize = file.readUInt32BE(at + 25);
    const end = at + file.readUInt32BE(at + 29);
    let crcAt = end;
    for (let from = at; chunkSize > 0 && from < end && crcAt + 4 <= input.length; crcAt += 4) {
      const length = Math.min(chunkSize, end - from);
      file.writeUInt32BE(crc32c(file, from, length), crcAt);
      from += length;
    }
    at += BLOCK_HEADER_SIZE + file.readUInt32BE(at + 8);
  }
  return file;
}

export const hfile: FuzzTarget = {
  seeds: async () =>
    goldenFiles('hfile', '.hfile').map((file) =>
      file.subarray(0, TRAILER_FIELDS_SIZE - TRAILER_SIZE),
    ),
  async run(input) {
    const { fs } = new TestMachine().env;
    const file = sealedHFile(input);
    await writeFile(fs, '/f', file);
    const reader = await unlessRefused(() =>
      HFileReader.open(fs, '/f', new BlockCache(1 << 20), { codecs }),
    );
    if (reader === null) return;
    await unlessRefused(() => readAll(reader.cursor()));
    await unlessRefused(() => describeHFile(reader, { blocks: true }));
    await unlessRefused(() => verifyRange(reader, { from: 0, to: file.length, depth: 'cells' }));
    await reader.close();
  },
};

/** Returns the KeyValues of a Result without their two lengths, or null if it is refused. */
function readCells(result: Uint8Array): Buffer[] | null {
  const reader = new ResultReader();
  try {
    reader.add(result);
  } catch (error) {
    if (!(error instanceof MessageFault)) throw error;
    return null;
  }
  return cellsIn(reader.block.take()).map((cell) => Buffer.from(cell.subarray(8)));
}

/** As `readCells`, by the reader of large imports. */
function readEdits(result: Uint8Array): Buffer[] | null {
  const cells: Buffer[] = [];
  let first = Buffer.alloc(0);
  const reader = new ResultEditReader({
    addCells(block, end) {
      first = Buffer.from(block.subarray(4, end));
      cells.push(first.subarray(8));
      return true;
    },
    addLater({ buf, qualifierAt, qualifierLength, valueAt, valueLength }) {
      const timeAt = timestampAt(first, 0);
      const parts = [
        first.subarray(8, qualifierAtOf(first, 0)),
        buf.subarray(qualifierAt, qualifierAt + qualifierLength),
        first.subarray(timeAt, timeAt + 9),
        buf.subarray(valueAt, valueAt + valueLength),
      ];
      cells.push(Buffer.concat(parts));
      return true;
    },
  });
  try {
    return reader.read(result) ? cells : null;
  } catch (error) {
    if (error instanceof MessageFault || error instanceof MalformedMessageException) return null;
    throw error;
  }
}

export const sequencefile: FuzzTarget = {
  seeds: async () => goldenFiles('sequencefile', '.seq'),
  async run(input) {
    const { env } = new TestMachine();
    await writeFile(env.fs, '/f', input);
    await unlessRefused(async () => {
      for await (const records of readSequenceFile(env, '/f')) {
        for (const { value } of records) {
          const [cells, joined] = [readCells(value), readEdits(value)];
          if (joined !== null) assert.deepStrictEqual(joined, cells);
        }
      }
    });
  },
};

/** The lines of an exported CSV file. A header in upper case keeps them from the fast path. */
export const exportedCsv: FuzzTarget = {
  seeds: async () => [Buffer.from('r,f,q,1,Put,"a,""\\x00",\nr,f,,20,DeleteFamily,,\n')],
  async run(input) {
    const { env } = new TestMachine();
    const read = async (path: string, header: string): Promise<Buffer | null> => {
      await writeFile(env.fs, path, Buffer.concat([Buffer.from(`${header}\n`), input]));
      return unlessRefused(async () => {
        const blocks = await Array.fromAsync(readTextCells(env, 'csv', path));
        return Buffer.concat(blocks);
      });
    };
    const header = 'row,family,qualifier,ts,type,value,tags';
    const slow = await read('/slow', header.toUpperCase());
    const fast = await read('/fast', header);
    if (slow !== null) assert.deepStrictEqual(fast, slow);
  },
};

/** Any bytes give the same text wherever they are cut, or are refused. JSON keeps its shape. */
export const userText: FuzzTarget = {
  seeds: async () =>
    (['utf8', 'utf16le'] as const).map((charset) =>
      Buffer.from('\ufeff{"é\\"":[-12345678901234567890.0,\r\n1e21]}', charset),
    ),
  async run(input) {
    const whole = await unlessRefused(() => decodeWhole(input, { name: 'f' }));
    const cut = (input.at(-1) ?? 0) % (input.length + 1);
    const reader = new TextReader([input.subarray(0, cut), input.subarray(cut)], { name: 'f' });
    const inParts = await unlessRefused(async () => {
      const blocks = await Array.fromAsync(reader.blocks());
      return Buffer.concat(blocks);
    });
    assert.deepStrictEqual(inParts, whole);
    const rounding = (_: string, one: unknown) =>
      typeof one === 'string' && /^-?\d{16,}$/.test(one) ? Number(one) : one;
    let expected: string;
    try {
      expected = JSON.stringify(JSON.parse(String(whole)), rounding);
    } catch {
      return;
    }
    assert.equal(JSON.stringify(parseExactJson(String(whole), 'as text'), rounding), expected);
  },
};

/** Delimited text. The first byte chooses the dialect; csv-parse says what a valid text holds. */
export const delimitedText: FuzzTarget = {
  seeds: async () => [0, 3].map((kind) => Buffer.from(`${kind}a,"b,""c""\r\nd", e \n5'11",""\r"f`)),
  async run(input) {
    const [trim, crEndsLine] = [(input[0] & 1) !== 0, (input[0] & 2) !== 0];
    const dialect = { separator: ',', quotes: true, trim, crEndsLine, charset: 'utf8' } as const;
    // csv-parse takes a NUL for the end of the text, and trims other characters than JavaScript.
    const text = input.toString('latin1', 1).replaceAll(/[^ -~\t\r\n]/g, 'é');
    const bytes = Buffer.from(`${text}\n`);
    const read = async (chunks: Buffer[]) => {
      const records = [];
      const blocks = new TextReader(chunks, { name: 'f', encoding: 'UTF-8' }).blocks();
      for await (const batch of readRecords(blocks, dialect)) records.push(...batch);
      return records;
    };
    const records = await read([bytes]);
    const cut = input[0] % bytes.length;
    assert.deepStrictEqual(await read([bytes.subarray(0, cut), bytes.subarray(cut)]), records);
    let expected: string[][];
    try {
      const ends = crEndsLine ? ['\r\n', '\n', '\r'] : ['\r\n', '\n'];
      expected = parse(bytes, { trim, record_delimiter: ends, relax_column_count: true });
    } catch {
      return;
    }
    // It also reads `"" "a"` as one field.
    if (trim && /""\s+"/.test(text)) return;
    const hasText = (fields: readonly string[]): boolean => fields.join() !== '';
    assert.deepStrictEqual(
      records
        .map(({ fields, fault }) => fault ?? fields)
        .filter((one) => typeof one === 'string' || hasText(one)),
      expected.filter(hasText),
    );
  },
};

const DIR = '/data';
const SMALL = { logSegmentBytes: 64 * 1024 };
let killedStore: Promise<Map<string, Uint8Array>> | undefined;

/** Returns the files of a store that was killed with cells in store files and in its WAL. */
function killedStoreFiles(): Promise<Map<string, Uint8Array>> {
  return (killedStore ??= (async () => {
    const machine = new TestMachine({ now: NOW_MS });
    const store = await machine.open(DIR, SMALL);
    await createTable(store);
    await store.admin.flush('fx');
    await store.admin.createNamespace('ns');
    await store.admin.snapshot('s', 'fx');
    await store.table('fx').increment('a', { 'f:n': 1 });
    await store.table('fx').put('y', { 'f:a': 'in the WAL', 'f:c': 'later', 'f:b': '' });
    await store.table('fx').delete('z');
    await machine.kill();
    const files = new Map<string, Uint8Array>();
    const { fs } = machine.env;
    for (const paths = [DIR]; paths.length > 0;) {
      const path = paths.pop()!;
      if (!(await fs.stat(path))!.isDirectory) files.set(path, await fs.readFile(path));
      else paths.push(...(await fs.list(path)).map((name) => `${path}/${name}`));
    }
    files.delete(`${DIR}/LOCK`);
    return files;
  })());
}

async function machineWithStore(): Promise<TestMachine> {
  const machine = new TestMachine({ now: NOW_MS + 60_000 });
  for (const [path, bytes] of await killedStoreFiles())
    await writeFile(machine.env.fs, path, bytes);
  return machine;
}

async function recoverAndRead(machine: TestMachine): Promise<void> {
  const store = await unlessRefused(() => machine.open(DIR, SMALL));
  if (store === null) return;
  await unlessRefused(() => store.table('fx').scan({ versions: 3 }).toArray());
  await unlessRefused(() => store.close());
}

async function lastSegment(): Promise<{ path: string; bytes: Uint8Array; number: number }> {
  const segments = [...(await killedStoreFiles())].filter(([path]) => path.endsWith('.wal'));
  const [path, bytes] = segments.sort(([a], [b]) => a.localeCompare(b)).at(-1)!;
  return { path, bytes, number: wal.decodeSegmentHeader(bytes, path).number };
}

/** Returns the offset and size of each record that follows from the start of `records`. */
function* recordsIn(records: Uint8Array): Generator<[number, number]> {
  for (let at = 0; ;) {
    const size = wal.claimedRecordSize(records, at, records.length);
    if (size === 0 || at + size > records.length) return;
    yield [at, size];
    at += size;
  }
}

/** Returns the records with the checksums that they need in this segment. */
function sealedRecords(input: Uint8Array, segment: number): Buffer {
  const records = Buffer.from(input);
  for (const [at, size] of recordsIn(records)) {
    const crc = crc32c(records, at + 8, size - 8, wal.segmentSeed(segment));
    records.writeUInt32BE(crc, at + wal.CRC_AT);
  }
  return records;
}

/** An input is the records of the last WAL segment. */
export const log: FuzzTarget = {
  async seeds() {
    const records = (await lastSegment()).bytes.subarray(wal.SEGMENT_HEADER_SIZE);
    const [at, size] = [...recordsIn(records)].at(-1)!;
    return [records.subarray(0, at + size)];
  },
  async run(input) {
    const { path, bytes, number } = await lastSegment();
    const records = sealedRecords(input, number);
    for (const [at] of recordsIn(records)) {
      const record = new wal.LogRecord();
      record.load(records, at, 0);
      await unlessRefused(() => wal.describeRecord(record, { cells: true }));
    }
    const machine = await machineWithStore();
    const header = bytes.subarray(0, wal.SEGMENT_HEADER_SIZE);
    await writeFile(machine.env.fs, path, Buffer.concat([header, records, Buffer.alloc(4096)]));
    await recoverAndRead(machine);
  },
};

const OFFER_ID = 1;
let offeredTables: Promise<OfferedTables> | undefined;

/** Returns the killed store's tables without their files, so that a secondary replays every cell. */
async function captureTables(): Promise<OfferedTables> {
  const store = await (await machineWithStore()).open(DIR, SMALL);
  const manifest = store.service.manifest as Manifest;
  const tables = Array.from(manifest.all('table'), (table) => {
    const regions = Array.from(manifest.regionsOf(table.id), (region) => put('region', region));
    const edits = new Packer().encode([put('table', table), ...regions].map(packEdit));
    return { id: table.id, name: table.name, edits };
  });
  const { describedTso } = store.engine.catalog.get('fx');
  await store.close();
  return { edition: { series: 1, installs: 0 }, tables, droppedIds: [], describedTso };
}

/** An input is a holder's head without its checksum, and then the records of the last WAL segment. */
export const secondary: FuzzTarget = {
  async seeds() {
    const [records] = await log.seeds();
    const { number } = await lastSegment();
    return [records, Buffer.alloc(0)].map((logged) => {
      const head = Buffer.alloc(HEAD.HEAD_CRC_AT);
      head.writeDoubleBE(OFFER_ID, HEAD.HEAD_ID_AT);
      head.writeUInt32BE(2 ** 31 - 1, HEAD.HEAD_READ_POINT_AT);
      head.writeUInt32BE(number, HEAD.HEAD_LOG_END_AT);
      head.writeUInt32BE(wal.SEGMENT_HEADER_SIZE + logged.length, HEAD.HEAD_LOG_END_AT + 4);
      return Buffer.concat([head, logged]);
    });
  },
  async run(input) {
    const { path, bytes, number } = await lastSegment();
    const head = Buffer.alloc(HEAD.HEAD_SIZE);
    input.copy(head, 0, 0, HEAD.HEAD_CRC_AT);
    head.writeUInt32BE(crc32c(head, 0, HEAD.HEAD_CRC_AT), HEAD.HEAD_CRC_AT);
    const records = sealedRecords(input.subarray(HEAD.HEAD_CRC_AT), number);
    const { env } = await machineWithStore();
    const header = bytes.subarray(0, wal.SEGMENT_HEADER_SIZE);
    await writeFile(env.fs, path, Buffer.concat([header, records]));
    const offer = {
      ...settingsOf(SMALL),
      id: OFFER_ID,
      ...(await (offeredTables ??= captureTables())),
      from: { segment: number, offset: header.length },
      memstoreHeapBytes: 0,
    };
    const replica = await Replica.open({
      env,
      folder: DIR,
      options: { blockCacheBytes: 1 << 20, memstoreBytes: 1 << 24 },
      onBlockRead: () => undefined,
      onShed: () => undefined,
    });
    const read = (into: Uint8Array): boolean => head.copy(into) > 0;
    const reader = await replica.follow(offer, { read } as HeadReader);
    replica.creditBytes = 1 << 24;
    if (reader.catchUp(Infinity) && reader.knowsTimeOf('fx')) {
      assert.strictEqual(head.readDoubleBE(HEAD.HEAD_ID_AT), OFFER_ID);
      const table = new SecondaryTable(reader.engine, 'fx', { scansToSkip: 0 }, new MissAccount());
      await unlessRefused(() => table.scan(toScan({ versions: 3, limit: 100 })));
    } else {
      const [seed] = await secondary.seeds();
      assert.ok(!input.equals(seed), 'the secondary has refused a valid head and WAL');
    }
    await reader.close();
    await replica.close();
  },
};

/** An input is the payload of one more manifest record. */
export const manifest: FuzzTarget = {
  async seeds() {
    const { env } = await machineWithStore();
    const { buf, records } = (await findCurrent(env.fs, `${DIR}/manifest`))!;
    return records.map(({ payloadAt, payloadLength }) =>
      buf.subarray(payloadAt, payloadAt + payloadLength),
    );
  },
  async run(input) {
    if (input.length === 0) return;
    const machine = await machineWithStore();
    const { env } = machine;
    const { path, buf, endAt, identity } = (await findCurrent(env.fs, `${DIR}/manifest`))!;
    const place = { generation: identity.generation, at: endAt, kind: KIND_EDITS, syncedTo: endAt };
    const record = encodeRecord(input, place);
    await writeFile(env.fs, path, Buffer.concat([buf.subarray(0, endAt), record]));
    if ((await unlessRefused(() => describeManifest(env, DIR))) !== null) {
      await recoverAndRead(machine);
    }
  },
};
