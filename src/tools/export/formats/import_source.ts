/** Reads the source of an import: a Cellar export, the output of HBase's Export, or HFiles. */
import { READY, WAIT } from '../../../base/cell/index.ts';
import { BlockCache, HFileReader, isInRange } from '../../../storage/hfile/index.ts';
import { inSequenceOrder, readHBaseTable } from '../../../storage/rootdir/index.ts';
import type { RowRange } from '../../../storage/hfile/index.ts';
import type { ForeignFile } from '../../../storage/rootdir/index.ts';
import { CorruptionException } from '../../../io/index.ts';
import type { Env } from '../../../io/index.ts';
import { describeUnfinishedExport, resolvePlace } from '../../../storage/manifest/index.ts';
import type { TableSchema } from '../../../base/model/index.ts';
import { requireFolder } from '../../common/checked_file.ts';
import { ExportFormatException } from '../../common/errors.ts';
import { shortDigest } from '../../common/short_digest.ts';
import { BlockBuilder, cellsIn } from './cell_block.ts';
import { readExportManifest } from './export_manifest.ts';
import type { ExportFormat, ExportManifest } from './export_manifest.ts';
import { readNewestChain, readSeries } from './export_series.ts';
import { MessageFault, ResultReader } from './result_message.ts';
import { readSequenceFile } from './sequence_file.ts';
import { chainPattern } from './series_stores.ts';
import { readTextCells } from './text_source.ts';
import { bareLength, firstOfKeys } from '../../common/cell_files.ts';

/** A table's part of what is imported. */
export interface SourceTable {
  /** Null: the folder does not say. */
  readonly name: string | null;
  readonly schema: TableSchema | null;
  /** Absolute, or relative to the process. */
  readonly dir: string;
  readonly format: ExportFormat;
  /** In the order in which they are written. */
  readonly files: readonly SourceFile[];
}

export type SourceFile = Omit<ForeignFile, 'family'>;

export interface ImportSource {
  readonly dir: string;
  /** Identifies the source, so that an interrupted import can resume. */
  readonly id: string;
  readonly manifest: ExportManifest | null;
  readonly tables: readonly SourceTable[];
  /** Set for an export that was found in a series. */
  readonly series?: {
    readonly place: string;
    /** A shell pattern for the exports of its chain. */
    readonly pattern: string;
    /** The unfinished last export. */
    readonly skipped: string | null;
  };
}

/** As `openSource`, but returns the exports of the newest chain if the folder is a series. */
export async function openSources(env: Env, dir: string): Promise<ImportSource[]> {
  await requireFolder(env, dir);
  const found = await readSeries(env, dir);
  if (found === null) return [await openSource(env, dir)];
  const chain = await readNewestChain(env, found);
  const series = {
    place: await resolvePlace(env.fs, dir),
    pattern: chainPattern(chain[0]!),
    skipped: found.unfinished?.dir ?? null,
  };
  return chain.map((one) => ({ ...sourceOf(one.dir, one.manifest), series }));
}

const sourceOf = (dir: string, manifest: ExportManifest): ImportSource => ({
  dir,
  id: manifest.id,
  manifest,
  tables: manifest.tables.map((table) => ({
    name: table.name,
    schema: table.schema,
    dir: `${dir}/${table.dir}`,
    format: manifest.exportFormat,
    files: table.files.map(({ path }) => ({ path: `${dir}/${path}` })),
  })),
});

/** Looks at a folder. Throws FileNotFoundException, ExportFormatException, CorruptionException. */
export async function openSource(env: Env, dir: string): Promise<ImportSource> {
  await requireFolder(env, dir);
  const manifest = await readExportManifest(env, dir);
  if (manifest !== null) return sourceOf(dir, manifest);
  const unfinished = await describeUnfinishedExport(env.fs, dir);
  if (unfinished !== null) throw new ExportFormatException(unfinished);
  const table = await foreignTable(env, dir);
  const { format } = table;
  if (format === 'csv' || format === 'jsonl') {
    // No manifest vouches for these files, so a bad line must be found before the first write.
    for (const { path } of table.files)
      for await (const cells of readTextCells(env, format, path)) void cells;
  }
  const facts: string[] = [];
  for (const { path } of table.files) {
    // Include the time: another run of HBase's Export has the same names, and may have the same
    // sizes.
    const stat = await env.fs.stat(path);
    facts.push(`${path.slice(dir.length)} ${stat?.sizeBytes ?? 0} ${stat?.modifiedMs ?? 0}`);
  }
  const id = shortDigest(facts.join('\n'));
  return { dir, id, manifest: null, tables: [table] };
}

async function foreignTable(env: Env, dir: string): Promise<SourceTable> {
  const hbase = await readHBaseTable(env.fs, dir);
  if (hbase !== null) return { ...hbase, dir, format: 'hfile' };
  const found = (await filesBelow(env, dir)).map((path) => ({ path }));
  if (found.length === 0) throw new ExportFormatException(`${dir} holds no files to import`);
  const format = await formatOf(env, found[0]!.path);
  const files = format === 'hfile' ? await inSequenceOrder(env.fs, found) : found;
  return { name: null, schema: null, dir, format, files };
}

/** Files up to two folders down, without those that Hadoop passes over. */
async function filesBelow(env: Env, dir: string, depth = 0): Promise<string[]> {
  const files: string[] = [];
  for (const name of await env.fs.list(dir)) {
    if (name.startsWith('_') || name.startsWith('.')) continue;
    const path = `${dir}/${name}`;
    const stat = await env.fs.stat(path);
    if (stat?.isDirectory === true) {
      if (depth < 2) files.push(...(await filesBelow(env, path, depth + 1)));
    } else if (stat !== null && stat.sizeBytes > 0) files.push(path);
  }
  return files;
}

const HFILE_TRAILER = 4;

async function formatOf(env: Env, path: string): Promise<ExportFormat> {
  if (/\.(jsonl|ndjson)(\.gz)?$/i.test(path)) return 'jsonl';
  if (/\.[ct]sv(\.gz)?$/i.test(path)) return 'csv';
  await using handle = await env.fs.open(path, 'read');
  const head = new Uint8Array(4);
  await handle.read(head, 0);
  if (Buffer.from(head).toString('latin1') === 'SEQ\x06') return 'sequencefile';
  const tail = new Uint8Array(HFILE_TRAILER);
  await handle.read(tail, Math.max(0, (await handle.size()) - HFILE_TRAILER));
  if ((tail[3] === 2 || tail[3] === 3) && tail[1] === 0 && tail[2] === 0) return 'hfile';
  throw new ExportFormatException(`${path} is not a SequenceFile, HFile, .jsonl or .csv`);
}

/** Each cell of a file as a KeyValue of its own, in order. Throws as `readBlocks` does. */
export async function* readCells(
  env: Env,
  format: ExportFormat,
  file: SourceFile,
): AsyncGenerator<readonly Uint8Array[]> {
  for await (const block of readBlocks(env, format, file)) yield cellsIn(block);
}

/** The cells of a file in order, as cell blocks. Throws CorruptionException naming file and place. */
export function readBlocks(
  env: Env,
  format: ExportFormat,
  { path, rows }: SourceFile,
): AsyncGenerator<Uint8Array> {
  switch (format) {
    case 'sequencefile':
      return sequenceCells(env, path);
    case 'hfile':
      return hfileCells(env, path, rows);
    case 'jsonl':
    case 'csv':
      return readTextCells(env, format, path);
  }
}

async function* sequenceCells(env: Env, path: string): AsyncGenerator<Uint8Array> {
  const reader = new ResultReader();
  for await (const records of readSequenceFile(env, path)) {
    reader.block.reserve(2 * records.reduce((sum, { value }) => sum + value.length, 0));
    for (const { value, offset } of records) {
      try {
        reader.add(value);
      } catch (error) {
        if (!(error instanceof MessageFault)) throw error;
        throw new CorruptionException(error.message, path, offset, { cause: error });
      }
    }
    yield reader.block.take();
  }
}

/** The bytes of cells that are yielded at a time. */
const PIECE_SIZE = 128 * 1024;

async function* hfileCells(
  env: Env,
  path: string,
  rows: RowRange | undefined,
): AsyncGenerator<Uint8Array> {
  await using reader = await HFileReader.open(env.fs, path, new BlockCache(1 << 20));
  const source = reader.cursor({ cacheBlocks: false, sequential: true });
  const piece = new BlockBuilder();
  // Written after the newest of equal keys, an older one would replace it.
  const isFirst = firstOfKeys();
  let state = source.seekToFirst();
  for (; state === WAIT; state = source.seekToFirst()) await source.load();
  while (state === READY) {
    const { cell } = source;
    if (isFirst(cell) && (rows === undefined || isInRange(cell, rows))) {
      piece.add(cell.block.subarray(cell.at, cell.at + bareLength(cell)));
    }
    if (piece.at >= PIECE_SIZE) yield piece.take();
    state = source.next();
    for (; state === WAIT; state = source.next()) await source.load();
  }
  yield piece.take();
}
