/**
 * Writes the files that a large transaction's commit will install, on a worker. Sealing merges the
 * spills (spills.ts), folds each row (fold.ts) and cuts at the region boundaries. Cells that take the
 * commit's timestamp go into other files than those with their own, so that each file stays sorted.
 */
import {
  BEFORE_LOW,
  KEY_AT,
  LATEST_HIGH,
  LATEST_LOW,
  ROW_AT,
  TIMESTAMP_SIZE,
  TYPE_PUT,
  compareRanges,
  crc32c,
  putU32,
  timestampAt,
  u16,
  u32,
  forEachCell,
} from '../../../base/cell/index.ts';
import type { CellSource } from '../../../base/cell/index.ts';
import {
  BlockCache,
  HFileReader,
  HFileWriter,
  familyFileOptions,
  removeStoreFiles,
} from '../../../storage/hfile/index.ts';
import type { HFileSummary } from '../../../storage/hfile/index.ts';
import type { Env, Job } from '../../../io/index.ts';
import type { FamilySettings, TransactionTimestamps } from '../../../base/model/index.ts';
import { PackedCell } from '../../../storage/region/index.ts';
import { CellFold } from './fold.ts';
import type { LoadPlace } from './fold.ts';
import { sortLoaded } from './load_order.ts';
import type { StoreCells } from './load_order.ts';
import { readSpills } from './spills.ts';
import type { LoadBatch } from './staging.ts';

/** One family's part of a seal. */
export interface SealFamily {
  readonly tableId: number;
  readonly familyId: number;
  readonly settings: FamilySettings;
  readonly spills: readonly string[];
  /** The start keys of the table's regions, in order; the first is empty. */
  readonly startKeys: readonly Uint8Array[];
  /** Where the files of each region go. */
  readonly folders: readonly string[];
}

interface SealInput {
  readonly families: readonly SealFamily[];
  /** The cells in memory; empty if the transaction has spills. */
  readonly batches: readonly LoadBatch[];
  readonly timestamps: TransactionTimestamps;
  /** When each request was loaded, for `load`. */
  readonly loadedMs: ReadonlyMap<number, number>;
  readonly nowMs: number;
}

export interface SealedFile {
  readonly tableId: number;
  readonly familyId: number;
  readonly regionIndex: number;
  /** Its cells take the commit's timestamp. */
  readonly hasLatest: boolean;
  readonly summary: HFileSummary;
  /** CRC-32C of its KeyValues. */
  readonly crc: number;
}

export interface SealOutput {
  readonly files: readonly SealedFile[];
  readonly cells: number;
  readonly isFresh: boolean;
  /** Some delete marker takes the commit's timestamp. */
  readonly hasLatestMarkers: boolean;
}

export function sealJob(input: SealInput): Job<SealInput, SealOutput> {
  return { module: import.meta.url, name: 'sealFiles', run: sealFiles, input };
}

/** Writes the staged files, and removes them if it fails. Runs on a worker. */
export async function sealFiles(input: SealInput, env: Env): Promise<SealOutput> {
  const stores = sortLoaded(input.batches);
  const seal = new Seal(input, env);
  try {
    for (const family of input.families) {
      const isOwn = (one: StoreCells): boolean =>
        one.tableId === family.tableId && one.familyId === family.familyId;
      await sealFamily(seal, family, stores.find(isOwn) ?? null, env);
    }
    return await seal.finish();
  } catch (error) {
    await seal.abort();
    throw error;
  }
}

async function sealFamily(
  seal: Seal,
  family: SealFamily,
  loaded: StoreCells | null,
  env: Env,
): Promise<void> {
  seal.enter(family);
  if (loaded !== null) await foldLoaded(seal, loaded);
  if (family.spills.length > 0)
    await readSpills(env, family.spills, (source) => foldSpills(seal, source));
  await seal.closeWriters();
}

async function foldLoaded(seal: Seal, cells: StoreCells): Promise<void> {
  const { batches, batch, index, at, order } = cells;
  for (const i of order) {
    const { buf, length, seq, firstIndex } = batches[batch[i]!]!;
    const cellIndex = index[i]!;
    if (seal.take(buf, at[i]!, length[cellIndex]!, seq, firstIndex + cellIndex))
      await seal.settle();
  }
  await seal.endRow();
}

async function foldSpills(seal: Seal, source: CellSource): Promise<void> {
  await forEachCell(source, ({ block, at, length, writeHigh: seq, writeLow: index }) =>
    seal.take(block, at, length, seq, index) ? seal.settle() : null,
  );
  await seal.endRow();
}

/** A file that is being written. */
interface OpenFile {
  readonly writer: HFileWriter;
  crc: number;
}

/** Writes the folded cells into the files of their regions. */
class Seal {
  readonly #input: SealInput;
  readonly #env: Env;
  readonly #cell: PackedCell = new PackedCell();
  readonly #files: SealedFile[] = [];
  /** The current region's files: for cells with their own timestamps, and with the commit's. */
  #open: [OpenFile | null, OpenFile | null] = [null, null];
  #family: SealFamily | null = null;
  #fold: CellFold;
  #regionIndex = 0;
  /** Where the next region begins; null: this is the last. */
  #border: Uint8Array | null = null;
  #cells = 0;
  #isFresh = false;
  #hasLatestMarkers = false;
  /** The work for `settle`: surviving cells to write, and a writer to drain. */
  #waiting: Uint8Array[] = [];
  #full: HFileWriter | null = null;

  constructor(input: SealInput, env: Env) {
    this.#input = input;
    this.#env = env;
    this.#fold = new CellFold(input.timestamps);
  }

  /** The cells that follow are of this family. */
  enter(family: SealFamily): void {
    this.#family = family;
    this.#fold = new CellFold(this.#input.timestamps);
    this.#enterRegion(0);
  }

  #enterRegion(index: number): void {
    this.#regionIndex = index;
    this.#border = this.#family?.startKeys[index + 1] ?? null;
  }

  /** Takes the next cell in key order. If it returns true, await `settle` before the next. */
  take(buf: Uint8Array, at: number, length: number, seq: number, index: number): boolean {
    const fold = this.#fold;
    if (fold.startsRow(buf, at)) this.#waiting.push(...fold.release());
    if (fold.passes(buf, at, length)) {
      // Keep the order: a cell must not pass those that wait.
      if (this.#waiting.length > 0 || !this.#append(buf, at, length)) {
        this.#waiting.push(Uint8Array.prototype.slice.call(buf, at, at + length));
      }
    } else if (fold.isHolding) fold.hold(buf, at, length, this.#placeOf(seq, index));
    return this.#waiting.length > 0 || this.#full !== null;
  }

  #placeOf(seq: number, index: number): LoadPlace {
    return { seq, index, loadedMs: this.#input.loadedMs.get(seq) ?? this.#input.nowMs };
  }

  /** Writes the rest of the family's last row. */
  async endRow(): Promise<void> {
    this.#waiting.push(...this.#fold.release());
    this.#isFresh ||= this.#fold.isFresh;
    await this.settle();
  }

  /** Writes the cells that wait for a new file or the next region. */
  async settle(): Promise<void> {
    await this.#drain();
    const waiting = this.#waiting;
    for (const bytes of waiting) {
      while (!this.#append(bytes, 0, bytes.length)) await this.#makeRoom(bytes);
      await this.#drain();
    }
    waiting.length = 0;
  }

  async #drain(): Promise<void> {
    const full = this.#full;
    this.#full = null;
    await full?.drain();
  }

  /** Opens what a cell needs: the next region, or a file of this one. */
  async #makeRoom(bytes: Uint8Array): Promise<void> {
    if (this.#isBehindBorder(bytes, 0)) {
      await this.closeWriters();
      this.#enterRegion(this.#regionIndex + 1);
    } else {
      this.#open[isLatest(bytes, timestampAt(bytes, 0)) ? 1 : 0] ??= {
        writer: await this.#create(this.#family!),
        crc: 0,
      };
    }
  }

  #isBehindBorder(buf: Uint8Array, at: number): boolean {
    const border = this.#border;
    if (border === null) return false;
    const rowLength = u16(buf, at + KEY_AT);
    return compareRanges(buf, at + ROW_AT, rowLength, border, 0, border.length) >= 0;
  }

  /** Adds a surviving cell to its file. Returns false if that file is not open yet. */
  #append(buf: Uint8Array, at: number, length: number): boolean {
    if (this.#isBehindBorder(buf, at)) return false;
    const stampAt = timestampAt(buf, at);
    const waits = isLatest(buf, stampAt);
    const file = this.#open[waits ? 1 : 0];
    if (file === null) return false;
    if (
      waits &&
      buf[stampAt + TIMESTAMP_SIZE] !== TYPE_PUT &&
      u32(buf, stampAt + 4) === LATEST_LOW
    ) {
      this.#hasLatestMarkers = true;
    }
    file.crc = crc32c(buf, at, length, file.crc);
    this.#cells++;
    this.#cell.setKeyValue(buf, at, length);
    if (file.writer.append(this.#cell)) this.#full = file.writer;
    return true;
  }

  #create(family: SealFamily): Promise<HFileWriter> {
    const { settings } = family;
    const name = Buffer.from(this.#env.random.bytes(16)).toString('hex');
    return HFileWriter.create(this.#env.fs, `${family.folders[this.#regionIndex]}/${name}.staged`, {
      createdMs: this.#input.nowMs,
      ...familyFileOptions(settings),
      // A row may come with tags after others without.
      hasTags: true,
      hasWriteNumbers: false,
      isSynced: true,
    });
  }

  /** Completes the files of the region under way. */
  async closeWriters(): Promise<void> {
    const family = this.#family;
    const open = this.#open;
    this.#open = [null, null];
    for (const [i, file] of open.entries()) {
      if (file === null || family === null) continue;
      const summary = await file.writer.finish();
      this.#files.push({
        tableId: family.tableId,
        familyId: family.familyId,
        regionIndex: this.#regionIndex,
        hasLatest: i === 1,
        summary,
        crc: file.crc,
      });
    }
  }

  async finish(): Promise<SealOutput> {
    return {
      files: this.#files,
      cells: this.#cells,
      isFresh: this.#isFresh,
      hasLatestMarkers: this.#hasLatestMarkers,
    };
  }

  async abort(): Promise<void> {
    for (const file of this.#open) await file?.writer.abort();
    const paths = this.#files.map(({ summary }) => summary.path);
    await removeStoreFiles(this.#env.fs, paths);
  }
}

/** Returns whether the timestamp stands for the commit's millisecond or the one before. */
function isLatest(buf: Uint8Array, stampAt: number): boolean {
  if (u32(buf, stampAt) !== LATEST_HIGH) return false;
  const low = u32(buf, stampAt + 4);
  return low === LATEST_LOW || low === BEFORE_LOW;
}

/** CRC-32C over the tables, families and CRCs of these files, in order. */
export function crcOfFiles(
  files: readonly { readonly tableId: number; readonly familyId: number; readonly crc: number }[],
): number {
  const head = new Uint8Array(12 * files.length);
  for (const [i, { tableId, familyId, crc }] of files.entries()) {
    putU32(head, 12 * i, tableId);
    putU32(head, 12 * i + 4, familyId);
    putU32(head, 12 * i + 8, crc);
  }
  return crc32c(head, 0, head.length);
}

/** The files whose digest is computed again after a restart. */
interface DigestInput {
  readonly files: readonly {
    readonly tableId: number;
    readonly familyId: number;
    readonly path: string;
  }[];
}

interface DigestOutput {
  readonly cells: number;
  /** The result of `crcOfFiles`. */
  readonly crc: number;
}

export function digestJob(input: DigestInput): Job<DigestInput, DigestOutput> {
  return { module: import.meta.url, name: 'digestFiles', run: digestFiles, input };
}

/** Reads every cell, on a worker. Rejects with CorruptionException for a bad checksum. */
export async function digestFiles(input: DigestInput, env: Env): Promise<DigestOutput> {
  let cells = 0;
  const files: { tableId: number; familyId: number; crc: number }[] = [];
  for (const { tableId, familyId, path } of input.files) {
    await using reader = await HFileReader.open(env.fs, path, new BlockCache(1 << 20));
    let crc = 0;
    const source = reader.cursor({ cacheBlocks: false, sequential: true });
    await forEachCell(source, ({ block, at, length }) => {
      cells++;
      crc = crc32c(block, at, length, crc);
      return null;
    });
    source.close();
    files.push({ tableId, familyId, crc });
  }
  return { cells, crc: crcOfFiles(files) };
}
