/** Writes the rows of one part of a table, in order. There is a class for each format. */
import zlib from 'node:zlib';
import { compareRanges, putU64, u32 } from '../../../base/cell/index.ts';
import { HFileWriter, hbaseFileOptions } from '../../../storage/hfile/index.ts';
import { compressionNamed } from '../../../base/codec/index.ts';
import { PACKED_CELL_HEADER, familySettings } from '../../../base/model/index.ts';
import type { FamilySettings, Result, TableSchema } from '../../../base/model/index.ts';
import { PackedCell } from '../../../storage/region/index.ts';
import { CheckedWriter, pieceSize, readEntry } from '../../common/checked_file.ts';
import { exchangeName } from '../../../storage/manifest/index.ts';
import type { ExportedFile, ExportFormat } from './export_manifest.ts';
import { ResultRecords } from './result_records.ts';
import { SYNC_SIZE, sequenceCodec } from './sequence_file.ts';
import type { SequenceCodec, SequenceCompression } from './sequence_file.ts';
import { SequenceFileWriter } from './sequence_writer.ts';
import { LineWriter } from './line_writer.ts';
import type { Work } from '../../common/index.ts';
import { FileSink, SYNC_OFTEN } from '../../common/file_sink.ts';
import { drainerOf, firstOfKeys } from '../../common/cell_files.ts';

type Counts = Pick<ExportedFile, 'rows' | 'cells'>;

export interface ExportSink {
  /** Adds a row, or a part of one. Returns a promise to await, or null. */
  add(result: Result): Promise<void> | null;
  /** Returns the files, in the order of their names. `added` counts what the sink was given. */
  finish(added: Counts): Promise<ExportedFile[]>;
  abort(): Promise<void>;
}

interface SinkOptions {
  readonly work: Work;
  /** The export's folder, and the table's below it. */
  readonly out: string;
  readonly dir: string;
  readonly format: ExportFormat;
  /** Number of the part within its table. */
  readonly part: number;
  readonly compress: string;
  readonly schema: TableSchema;
  /** Markers and hidden cells come, too. */
  readonly raw: boolean;
  readonly exportId: string;
  /** Milliseconds of the export's moment. */
  readonly momentMs: number;
}

export async function openSink(options: SinkOptions): Promise<ExportSink> {
  const { out, dir, part, format, compress, work } = options;
  if (format === 'hfile') return new HFileSink(options);
  const number = String(part).padStart(5, '0');
  await work.env.fs.ensureFolder(`${out}/${dir}`);
  const create = async (path: string): Promise<CheckedWriter> =>
    CheckedWriter.create(work, await FileSink.create(work.env, `${out}/${path}`, SYNC_OFTEN));
  if (format === 'sequencefile') {
    const path = `${dir}/part-m-${number}`;
    const writer = await create(path);
    const codec = await sequenceCodec(compress as SequenceCompression);
    return new SequenceSink(writer, path, codec, work);
  }
  const path = `${dir}/part-${number}.${format}${compress === 'gz' ? '.gz' : ''}`;
  return new TextSink(await create(path), path, new LineWriter(format), options);
}

export class SequenceSink implements ExportSink {
  /** Takes rows without waiting, in place of `add`. Its caller awaits `writeIfDue` between pages. */
  readonly records: ResultRecords;
  readonly #writer: CheckedWriter;
  readonly #file: SequenceFileWriter;
  readonly #path: string;
  /** The write of the previous chunk, which runs while this one fills. */
  #behind: Promise<readonly [PromiseSettledResult<void>]> | null = null;

  constructor(writer: CheckedWriter, path: string, codec: SequenceCodec | null, work: Work) {
    this.#writer = writer;
    this.#path = path;
    this.#file = new SequenceFileWriter(codec, work.env.random.bytes(SYNC_SIZE));
    this.records = new ResultRecords(this.#file);
  }

  add(result: Result): Promise<void> | null {
    this.records.addResult(result);
    return this.writeIfDue();
  }

  /** Starts the write of a full chunk. Returns a promise to await before the next row, or null. */
  writeIfDue(): Promise<void> | null {
    return this.#file.isDue ? this.#writeBehind() : null;
  }

  async #writeBehind(): Promise<void> {
    await this.#queue(this.#file.take());
    this.#behind = Promise.allSettled([this.#writer.drain()]);
  }

  /** Waits for the running write, rethrows its error, and passes the next bytes to the writer. */
  async #queue(pieces: readonly Uint8Array[]): Promise<void> {
    const outcome = (await this.#behind)?.[0];
    if (outcome?.status === 'rejected') throw outcome.reason;
    for (const bytes of pieces) this.#writer.add(bytes);
  }

  async finish({ rows, cells }: Counts): Promise<ExportedFile[]> {
    await this.#queue(this.#file.finish());
    return [{ ...(await this.#writer.finish(this.#path)), rows, cells }];
  }

  async abort(): Promise<void> {
    await this.#behind;
    await this.#writer.abort();
  }
}

/** The text of one gzip member. */
const GZIP_PIECE = 1 << 18;

class TextSink implements ExportSink {
  readonly #writer: CheckedWriter;
  readonly #path: string;
  readonly #lines: LineWriter;
  readonly #isPacked: boolean;
  readonly #pieceSize: number;
  readonly #view = new PackedCell();

  constructor(writer: CheckedWriter, path: string, lines: LineWriter, options: SinkOptions) {
    this.#writer = writer;
    this.#path = path;
    this.#lines = lines;
    this.#isPacked = options.compress === 'gz';
    this.#pieceSize = this.#isPacked ? GZIP_PIECE : pieceSize(options.work);
  }

  add({ packed }: Result): Promise<void> | null {
    for (let at = 0; at < packed.length; at += PACKED_CELL_HEADER + u32(packed, at)) {
      this.#view.set(packed, at);
      this.#lines.add(this.#view);
    }
    return this.#lines.length >= this.#pieceSize ? this.#let() : null;
  }

  /** Each piece is a gzip member of its own: together they are one gzip file. */
  async #let(): Promise<void> {
    const bytes = this.#lines.take();
    await this.#writer.write(this.#isPacked ? zlib.gzipSync(bytes) : bytes);
  }

  async finish({ rows, cells }: Counts): Promise<ExportedFile[]> {
    // An empty file is not valid gzip, so a part without rows gets an empty member.
    const isBare = this.#isPacked && this.#writer.sizeBytes === 0;
    if (this.#lines.length > 0 || isBare) await this.#let();
    return [{ ...(await this.#writer.finish(this.#path)), rows, cells }];
  }

  abort(): Promise<void> {
    return this.#writer.abort();
  }
}

/** The file info keys that a bulk load expects (HBase: HFileOutputFormat2). */
const INFO_BULKLOAD_TIMESTAMP = 'BULKLOAD_TIMESTAMP';
const INFO_BULKLOAD_SOURCE_TASK = 'BULKLOAD_SOURCE_TASK';

/** One HFile of each family that has cells, as a bulk load takes them. */
class HFileSink implements ExportSink {
  readonly #options: SinkOptions;
  readonly #families = new Map<string, FamilyFile>();
  readonly #view = new PackedCell();
  #last: FamilyFile | null = null;

  constructor(options: SinkOptions) {
    this.#options = options;
  }

  async add(result: Result): Promise<void> {
    const { packed } = result;
    for (let at = 0; at < packed.length; at += PACKED_CELL_HEADER + u32(packed, at)) {
      this.#view.set(packed, at);
      const file = await this.#fileOf(packed, this.#view);
      if (file.append(this.#view)) await file.drain();
    }
  }

  async #fileOf(packed: Uint8Array, view: PackedCell): Promise<FamilyFile> {
    const familyAt = view.rowAt + view.rowLength + 1;
    const length = packed[familyAt - 1]!;
    const last = this.#last;
    if (last !== null && last.isOf(packed, familyAt, length)) return last;
    const name = Buffer.from(packed.subarray(familyAt, familyAt + length)).toString('latin1');
    const file = this.#families.get(name) ?? (await this.#open(name));
    this.#families.set(name, file);
    this.#last = file;
    return file;
  }

  async #open(name: string): Promise<FamilyFile> {
    const { work, out, dir, schema } = this.#options;
    const families = schema.families.map((known) => known.name);
    const folder = `${dir}/${exchangeName(name, families)}`;
    await work.env.fs.ensureFolder(`${out}/${folder}`);
    const file = Buffer.from(work.env.random.bytes(16)).toString('hex');
    const path = `${folder}/${file}`;
    const family = schema.families.find((known) => known.name === name);
    const settings = familySettings(family ?? { name, attributes: {}, configuration: {} });
    return FamilyFile.create(this.#options, path, settings);
  }

  async finish(): Promise<ExportedFile[]> {
    const files: ExportedFile[] = [];
    for (const file of this.#families.values()) files.push(await file.finish());
    return files;
  }

  async abort(): Promise<void> {
    for (const file of this.#families.values()) await file.abort();
  }
}

function long(value: bigint): Uint8Array {
  const bytes = new Uint8Array(8);
  putU64(bytes, 0, value);
  return bytes;
}

class FamilyFile {
  readonly #options: SinkOptions;
  readonly #path: string;
  readonly #name: Uint8Array;
  readonly #writer: HFileWriter;
  readonly #isFirst = firstOfKeys();
  readonly drain: () => Promise<void>;
  #rows = 0;
  #row: Uint8Array = new Uint8Array(0);

  private constructor(options: SinkOptions, path: string, name: Uint8Array, writer: HFileWriter) {
    this.#options = options;
    this.#path = path;
    this.#name = name;
    this.#writer = writer;
    this.drain = drainerOf(options.work, writer);
  }

  static async create(
    options: SinkOptions,
    path: string,
    settings: FamilySettings,
  ): Promise<FamilyFile> {
    const { work, out, compress, exportId, momentMs } = options;
    const writer = await HFileWriter.create(work.env.fs, `${out}/${path}`, {
      createdMs: momentMs,
      ...hbaseFileOptions(settings),
      compression: compressionNamed(compress === '' ? settings.compression : compress) ?? 'NONE',
      hasTags: true,
      hasWriteNumbers: false,
      isMajorCompaction: true,
      extraInfo: new Map([
        [INFO_BULKLOAD_TIMESTAMP, long(BigInt(momentMs))],
        [INFO_BULKLOAD_SOURCE_TASK, Buffer.from(`cellar export ${exportId}`, 'utf8')],
      ]),
    });
    return new FamilyFile(options, path, settings.nameBytes, writer);
  }

  isOf(buf: Uint8Array, at: number, length: number): boolean {
    return compareRanges(buf, at, length, this.#name, 0, this.#name.length) === 0;
  }

  /** True: `drain` before the next cell. */
  append(view: PackedCell): boolean {
    const { block, rowAt, rowLength } = view;
    if (this.#options.raw && !this.#isFirst(view)) return false;
    if (compareRanges(block, rowAt, rowLength, this.#row, 0, this.#row.length) !== 0) {
      this.#rows++;
      this.#row = block.slice(rowAt, rowAt + rowLength);
    }
    // The file has no write numbers, and the writer would order equal keys by them.
    view.writeHigh = 0;
    view.writeLow = 0;
    return this.#writer.append(view);
  }

  async finish(): Promise<ExportedFile> {
    const { work, out } = this.#options;
    const { cellCount } = await this.#writer.finish();
    const entry = await readEntry(work, `${out}/${this.#path}`);
    return { path: this.#path, ...entry, rows: this.#rows, cells: cellCount };
  }

  abort(): Promise<void> {
    return this.#writer.abort();
  }
}
