/**
 * Writes and merges the spills of a large OPEN transaction, on a worker. A spill holds loaded cells of
 * one family, sorted. A cell's write number is its position in the load order: seq « 32 | index in
 * the request.
 *
 * A spill is written every few megabytes. Reading very many at once would take a buffer for each and
 * scatter the reads, so the smallest are merged when a family has SPILLS_MAX. At 10 GB, that writes
 * every byte about once more.
 */
import { forEachCell } from '../../../base/cell/index.ts';
import type { CellSource } from '../../../base/cell/index.ts';
import { BlockCache, HFileReader, HFileWriter } from '../../../storage/hfile/index.ts';
import type { Env, Job } from '../../../io/index.ts';
import { PackedCell, mergeOf } from '../../../storage/region/index.ts';
import { sortLoaded } from './load_order.ts';
import type { StoreCells } from './load_order.ts';
import type { LoadBatch } from './staging.ts';

/** The most spills of one family that are read together. */
export const SPILLS_MAX: number = 96;
/** The number of spills that a merge makes into one. */
const SPILLS_MERGED: number = 32;
/** Blocks are small, because a merge holds some of every spill in memory. */
const SPILL_BLOCK_BYTES: number = 16 * 1024;
/** A merge's read-ahead over all spills, and its bounds for each spill. The buffers take three times that. */
const MERGE_AHEAD_BYTES: number = 6 * 1024 * 1024;
const SPILL_AHEAD_MIN: number = 2 * SPILL_BLOCK_BYTES;
const SPILL_AHEAD_MAX: number = 256 * 1024;

export interface SpillFile {
  readonly tableId: number;
  readonly familyId: number;
  /** Absolute. */
  readonly path: string;
  readonly sizeBytes: number;
}

interface SpillInput {
  readonly batches: readonly LoadBatch[];
  /** Folder and first part of the names of the spills; each gets `-<table>-<family>`. */
  readonly prefix: string;
  readonly nowMs: number;
}

interface MergeInput {
  /** All of one family. */
  readonly spills: readonly SpillFile[];
  /** As in `SpillInput`. */
  readonly prefix: string;
  readonly nowMs: number;
}

export function spillJob(input: SpillInput): Job<SpillInput, readonly SpillFile[]> {
  return { module: import.meta.url, name: 'writeSpills', run: writeSpills, input };
}

export function mergeJob(input: MergeInput): Job<MergeInput, SpillFile> {
  return { module: import.meta.url, name: 'mergeSpills', run: mergeSpills, input };
}

/** Returns the smallest spills of a family that has SPILLS_MAX, or none if no family has. */
export function spillsToMerge(spills: readonly SpillFile[]): readonly SpillFile[] {
  const stores = Map.groupBy(spills, ({ tableId, familyId }) => `${tableId}/${familyId}`);
  for (const own of stores.values()) {
    if (own.length < SPILLS_MAX) continue;
    return own.sort((a, b) => a.sizeBytes - b.sizeBytes).slice(0, SPILLS_MERGED);
  }
  return [];
}

/** Writes one spill for each table and family. Runs on a worker. */
export async function writeSpills(input: SpillInput, env: Env): Promise<readonly SpillFile[]> {
  const spills: SpillFile[] = [];
  for (const cells of sortLoaded(input.batches)) {
    spills.push(await writeSpill(input, cells, env, (writer) => writeCells(writer, cells)));
  }
  return spills;
}

/** Merges several spills into one with the same cells. Runs on a worker. */
export function mergeSpills(input: MergeInput, env: Env): Promise<SpillFile> {
  const paths = input.spills.map(({ path }) => path);
  return writeSpill(input, input.spills[0]!, env, (writer) =>
    readSpills(env, paths, (source) =>
      forEachCell(source, (cell) => (writer.append(cell) ? writer.drain() : null)),
    ),
  );
}

async function writeSpill(
  { prefix, nowMs }: Pick<SpillInput, 'prefix' | 'nowMs'>,
  { tableId, familyId }: Pick<SpillFile, 'tableId' | 'familyId'>,
  env: Env,
  write: (writer: HFileWriter) => Promise<void>,
): Promise<SpillFile> {
  const path = `${prefix}-${tableId}-${familyId}`;
  const writer = await HFileWriter.create(env.fs, path, {
    createdMs: nowMs,
    blockSizeBytes: SPILL_BLOCK_BYTES,
    bloomType: 'NONE',
    hasTags: true,
    isSynced: false,
  });
  try {
    await write(writer);
    const { sizeBytes } = await writer.finish();
    return { tableId, familyId, path, sizeBytes };
  } catch (error) {
    await writer.abort();
    throw error;
  }
}

async function writeCells(writer: HFileWriter, cells: StoreCells): Promise<void> {
  const { batches, batch, index, at, order } = cells;
  const cell = new PackedCell();
  for (const i of order) {
    const { buf, length, seq, firstIndex } = batches[batch[i]!]!;
    cell.setKeyValue(buf, at[i]!, length[index[i]!]!);
    cell.writeHigh = seq;
    cell.writeLow = firstIndex + index[i]!;
    if (writer.append(cell)) await writer.drain();
  }
}

/** Opens from 1 to SPILLS_MAX spills of one family, passes their merge to `read`, and closes them. */
export async function readSpills(
  env: Env,
  paths: readonly string[],
  read: (source: CellSource) => Promise<void>,
): Promise<void> {
  const readers: HFileReader[] = [];
  const sources: CellSource[] = [];
  const share = Math.floor(MERGE_AHEAD_BYTES / paths.length);
  const readAheadBytes = Math.max(SPILL_AHEAD_MIN, Math.min(SPILL_AHEAD_MAX, share));
  const cache = new BlockCache(1 << 20);
  try {
    for (const path of paths) {
      const reader = await HFileReader.open(env.fs, path, cache);
      readers.push(reader);
      sources.push(reader.cursor({ cacheBlocks: false, sequential: true, readAheadBytes }));
    }
    await read(mergeOf(sources, false));
  } finally {
    for (const source of sources) source.close();
    for (const reader of readers) await reader.close();
  }
}
