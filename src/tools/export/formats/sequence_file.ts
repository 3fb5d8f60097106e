/**
 * Hadoop's SequenceFile, version 6, with the classes that HBase's Export writes and Import reads.
 *
 *     "SEQ" 06 · text key class · text value class · byte compressed · byte by blocks · [text codec class]
 *     · u32 count of metadata, then as many pairs of texts · 16 bytes sync mark · records
 *
 *     text         vint length, UTF-8
 *     record       u32 length of key and value · u32 length of key · key · value (alone through the codec if compressed)
 *     sync         u32 ff ff ff ff · sync mark: before a record once SYNC_INTERVAL bytes have passed
 *     block        u32 ff ff ff ff · sync mark · vint records · four of { vint length · bytes through the codec }:
 *                  key lengths (vints), keys, value lengths (vints), values
 *
 * A key is a row: u32 length · bytes (ImmutableBytesWritable). A value is a delimited Result (result_message.ts).
 * This file reads the format, and sequence_writer.ts writes it.
 */
import { u32 } from '../../../base/cell/index.ts';
import {
  hadoopClassOf,
  hadoopStreamOf,
  loadHadoopCodec,
  vlongLow,
} from '../../../base/codec/index.ts';
import type { StreamCodec } from '../../../base/codec/index.ts';
import { CorruptionException } from '../../../io/index.ts';
import type { Env, FileHandle } from '../../../io/index.ts';

export const KEY_CLASS = 'org.apache.hadoop.hbase.io.ImmutableBytesWritable';
export const VALUE_CLASS = 'org.apache.hadoop.hbase.client.Result';
export const MAGIC: Uint8Array = Buffer.from('SEQ\x06', 'latin1');
export const SYNC_SIZE = 16;
export const SYNC_ESCAPE = 0xffffffff;
/** A record beyond this is damage, not data. */
const RECORD_BYTES_MAX = 0x3fffffff;

export const SEQUENCE_COMPRESSIONS = ['none', 'deflate', 'gz', 'snappy', 'lz4', 'zstd'] as const;
export type SequenceCompression = (typeof SEQUENCE_COMPRESSIONS)[number];

/** A loaded codec, and the class name by which files refer to it. */
export interface SequenceCodec extends StreamCodec {
  readonly className: string;
}

/** The codec that we write; null for none. Its package is loaded now. */
export async function sequenceCodec(name: SequenceCompression): Promise<SequenceCodec | null> {
  const className = hadoopClassOf(name);
  return className === null ? null : codecOfClass(className);
}

/** Null for a class that is not known. */
async function codecOfClass(className: string): Promise<SequenceCodec | null> {
  const stream = hadoopStreamOf(className);
  return stream === null ? null : { className, ...(await loadHadoopCodec(stream)) };
}

/** A record of a file. */
interface SequenceRecord {
  readonly row: Uint8Array;
  readonly value: Uint8Array;
  /** The file offset of the record or of its block. */
  readonly offset: number;
}

const READ_BYTES: number = 512 * 1024;
/** The piece that is read ahead repeats so much of the last, for the record that spans both. */
const OVERLAP_BYTES: number = 16 * 1024;

interface FilePiece {
  readonly buf: Uint8Array;
  readonly at: number;
}

/** Reads a file in pieces, and one piece ahead. */
class Input {
  readonly #handle: FileHandle;
  readonly #sizeBytes: number;
  #buf: Uint8Array = new Uint8Array(0);
  #ahead: Promise<FilePiece | null> | null = null;
  #base = 0;
  #length = 0;
  #at = 0;

  constructor(handle: FileHandle, sizeBytes: number) {
    this.#handle = handle;
    this.#sizeBytes = sizeBytes;
  }

  get path(): string {
    return this.#handle.path;
  }

  get offset(): number {
    return this.#base + this.#at;
  }

  /** Whether all bytes were taken. */
  async isAtEnd(): Promise<boolean> {
    return this.#at === this.#length && !(await this.#fill(1));
  }

  async #fill(count: number): Promise<boolean> {
    if (this.#length - this.#at >= count) return true;
    // A damaged length must not make us allocate more than the file holds.
    if (this.offset + count > this.#sizeBytes) return false;
    const ahead = await this.#ahead;
    const isAhead = ahead !== null && this.offset >= ahead.at;
    const serves = isAhead && this.offset + count <= ahead.at + ahead.buf.length;
    const { buf, at } = serves ? ahead : await this.#read(this.offset, count);
    this.#at = this.offset - at;
    this.#base = at;
    this.#buf = buf;
    this.#length = buf.length;
    // A read ahead that fails is repeated when its bytes are needed.
    const nextAt = at + buf.length - OVERLAP_BYTES;
    this.#ahead = buf.length === READ_BYTES ? this.#read(nextAt, 0).catch(() => null) : null;
    return this.#length - this.#at >= count;
  }

  /** Reads into a fresh buffer, because the bytes that were handed out must not change. */
  async #read(at: number, bytesMin: number): Promise<FilePiece> {
    const size = Math.min(Math.max(READ_BYTES, bytesMin), this.#sizeBytes - at);
    const buf = new Uint8Array(Buffer.allocUnsafeSlow(size).buffer);
    return { buf: buf.subarray(0, await this.#handle.read(buf, at)), at };
  }

  async take(count: number): Promise<Uint8Array> {
    if (count > RECORD_BYTES_MAX) throw this.fault(`a length of ${count} bytes`);
    if (!(await this.#fill(count))) throw this.fault('the file is cut off');
    this.#at += count;
    return this.#buf.subarray(this.#at - count, this.#at);
  }

  /** Returns the uncompressed records that are in the buffer, up to a sync mark or any fault. */
  takeRecords(): SequenceRecord[] {
    const buf = this.#buf;
    const records: SequenceRecord[] = [];
    for (let at = this.#at; at + 12 <= this.#length; at = this.#at) {
      const [end, valueAt] = [at + 8 + u32(buf, at), at + 8 + u32(buf, at + 4)];
      if (end > this.#length || valueAt > end || at + 12 + u32(buf, at + 8) !== valueAt) break;
      const row = buf.subarray(at + 12, valueAt);
      records.push({ row, value: buf.subarray(valueAt, end), offset: this.offset });
      this.#at = end;
    }
    return records;
  }

  async u32(): Promise<number> {
    return u32(await this.take(4), 0);
  }

  async vint(): Promise<number> {
    const first = (await this.take(1))[0]!;
    if (first <= 127) return first;
    const length = 0x90 - first;
    if (length < 1 || length > 4) throw this.fault('a length is negative or too long');
    return (await this.take(length)).reduce((sum, byte) => sum * 256 + byte, 0);
  }

  async text(): Promise<string> {
    const length = await this.vint();
    return Buffer.from(await this.take(length)).toString('utf8');
  }

  fault(what: string, cause?: unknown): CorruptionException {
    return new CorruptionException(
      what,
      this.path,
      this.offset,
      cause === undefined ? {} : { cause },
    );
  }
}

interface Header {
  readonly codec: SequenceCodec | null;
  readonly byBlocks: boolean;
  readonly sync: Uint8Array;
}

async function readHeader(input: Input): Promise<Header> {
  const magic = await input.take(4);
  if (!MAGIC.every((byte, i) => magic[i] === byte)) {
    throw input.fault('this is not a SequenceFile of version 6');
  }
  const keyClass = await input.text();
  const valueClass = await input.text();
  if (keyClass !== KEY_CLASS || valueClass !== VALUE_CLASS) {
    throw input.fault(`records of ${keyClass} and ${valueClass} are not those of HBase's Export`);
  }
  const flags = await input.take(2);
  let codec: SequenceCodec | null = null;
  if (flags[0] === 1) {
    const className = await input.text();
    codec = await codecOfClass(className);
    if (codec === null) throw input.fault(`codec ${className} is not supported`);
  }
  const count = await input.u32();
  if (count > 1000) throw input.fault(`${count} pairs of metadata`);
  for (let i = 0; i < 2 * count; i++) await input.text();
  const sync = Uint8Array.from(await input.take(SYNC_SIZE));
  return { codec, byBlocks: flags[1] === 1, sync };
}

/** The records of a file in order, many at a time. Throws CorruptionException for whatever is no whole SequenceFile of HBase's Export. */
export async function* readSequenceFile(env: Env, path: string): AsyncGenerator<SequenceRecord[]> {
  await using handle = await env.fs.open(path, 'read');
  const input = new Input(handle, await handle.size());
  const header = await readHeader(input);
  while (!(await input.isAtEnd())) {
    const offset = input.offset;
    const length = await input.u32();
    if (length === SYNC_ESCAPE) await checkSync(input, header);
    if (header.byBlocks) {
      if (length !== SYNC_ESCAPE) throw input.fault('a block without a sync mark');
      yield await readBlock(input, header, offset);
    } else if (length !== SYNC_ESCAPE) {
      const first = await readRecord(input, header, offset, length);
      yield header.codec === null ? [first, ...input.takeRecords()] : [first];
    }
  }
}

async function checkSync(input: Input, { sync }: Header): Promise<void> {
  const found = await input.take(SYNC_SIZE);
  if (!sync.every((byte, i) => found[i] === byte)) throw input.fault('the sync mark differs');
}

function unpack(input: Input, { codec }: Header, data: Uint8Array): Uint8Array {
  if (codec === null) return data;
  try {
    return codec.decompress(data, RECORD_BYTES_MAX);
  } catch (cause) {
    throw input.fault('a record cannot be decompressed', cause);
  }
}

async function readRecord(
  input: Input,
  header: Header,
  offset: number,
  length: number,
): Promise<SequenceRecord> {
  const keyLength = await input.u32();
  if (keyLength > length) throw input.fault('a key is longer than its record');
  const record = await input.take(length);
  const row = rowOf(input, record.subarray(0, keyLength));
  return { row, value: unpack(input, header, record.subarray(keyLength)), offset };
}

function rowOf(input: Input, key: Uint8Array): Uint8Array {
  if (key.length < 4 || u32(key, 0) !== key.length - 4) throw input.fault('a key is malformed');
  return key.subarray(4);
}

async function readBlock(input: Input, header: Header, offset: number): Promise<SequenceRecord[]> {
  const count = await input.vint();
  const parts: Uint8Array[] = [];
  for (let i = 0; i < 4; i++) {
    const length = await input.vint();
    parts.push(unpack(input, header, await input.take(length)));
  }
  const keys = cut(input, parts[0]!, parts[1]!, count);
  const values = cut(input, parts[2]!, parts[3]!, count);
  return keys.map((key, i) => ({ row: rowOf(input, key), value: values[i]!, offset }));
}

/** Cuts bytes by a list of vint lengths. */
function cut(input: Input, lengths: Uint8Array, bytes: Uint8Array, count: number): Uint8Array[] {
  const parts: Uint8Array[] = [];
  let lengthAt = 0;
  let at = 0;
  for (let i = 0; i < count; i++) {
    const first = lengths[lengthAt];
    if (first === undefined) throw input.fault('a block has fewer lengths than records');
    const size = first > 127 ? 0x90 - first : 0;
    if (first >= 0x90 || size > 4 || lengthAt + size >= lengths.length) {
      throw input.fault('a length in a block is malformed');
    }
    const length = vlongLow(lengths, lengthAt);
    lengthAt += 1 + size;
    if (length > bytes.length - at) throw input.fault('a record reaches past its block');
    parts.push(bytes.subarray(at, at + length));
    at += length;
  }
  if (at !== bytes.length) throw input.fault('a block is longer than its records');
  return parts;
}
