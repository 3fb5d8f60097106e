/**
 * Resolves the names in a family folder of HBase to HFiles (HBase: StoreFileInfo, HFileLink).
 *
 *     <file>                                    an HFile of the region itself
 *     <file>.<region>                           a reference to a file of a split or merged parent
 *     [<namespace>=]<table>=<region>-<file>     a link, after a clone or a split; may end in .<region>
 *
 * A reference stands for the rows of its file that lie in the referring region, so its content,
 * the split key, need not be read.
 */
import { NO_BYTES } from '../../base/cell/index.ts';
import { CorruptionException, type FileSystem, StoreException } from '../../io/index.ts';
import { parseTableName } from '../../base/model/index.ts';
import { Fields, type RegionInfo } from '../../protocol/hbase/index.ts';
import { BlockCache, HFileReader, INFO_COMPACTION_EVENT, type RowRange } from '../hfile/index.ts';

const LINK = /^(?:(\w+)=)?([\w.-]+)=([0-9a-f]+)-([0-9a-f]+\w*)(?:\.[0-9a-f]+)?$/;
const REFERENCE = /^([0-9a-f]+\w*)\.([0-9a-f]+)$/;
const BULK_SEQUENCE_ID = /_SeqId_(\d+)_/;

/** An HFile to load. */
export interface ForeignFile {
  readonly path: string;
  readonly family: string;
  /** Only these rows count. Absent: all. */
  readonly rows?: RowRange;
}

export interface ListedRegion extends RegionInfo {
  readonly encodedName: string;
  readonly names: readonly { readonly family: string; readonly name: string }[];
}

/** Where the files of a table may be. */
interface TablePlace {
  /** HBase's root directory. */
  readonly root: string;
  readonly table: string;
  /** The table's folder, which may have been copied away from the root; null for a snapshot. */
  readonly tableDir: string | null;
}

/** Returns the live files of the regions, oldest first. Throws CorruptionException for a missing one. */
export async function resolveFiles(
  fs: FileSystem,
  place: TablePlace,
  regions: readonly ListedRegion[],
): Promise<ForeignFile[]> {
  const found: Aged<ForeignFile>[] = [];
  for (const region of regions) {
    const files: (Aged<ForeignFile> & { name: string })[] = [];
    for (const { family, name } of region.names) {
      files.push({
        ...(await withAge(fs, await resolveName(fs, place, region, family, name))),
        name,
      });
    }
    // HBase archives the inputs of a compaction only after a while; they hold deleted rows.
    const compacted = new Set(files.flatMap((file) => file.compacted));
    found.push(...files.filter(({ name }) => !compacted.has(name)));
  }
  return oldestFirst(found);
}

/** Sorts HFiles by their sequence ids, as HBase orders cells of one key. Ties keep their order. */
export async function inSequenceOrder<T extends { readonly path: string }>(
  fs: FileSystem,
  files: readonly T[],
): Promise<T[]> {
  const aged: Aged<T>[] = [];
  for (const file of files) aged.push(await withAge(fs, file));
  return oldestFirst(aged);
}

/** Decodes a protobuf message of a file, with or without HBase's magic. Throws CorruptionException. */
export function decodeMessage<T>(
  bytes: Uint8Array,
  path: string,
  decode: (message: Uint8Array) => T,
): T {
  const hasMagic = Buffer.from(bytes.subarray(0, 4)).toString('latin1') === 'PBUF';
  try {
    return decode(hasMagic ? bytes.subarray(4) : bytes);
  } catch (error) {
    if (!(error instanceof StoreException)) throw error;
    throw new CorruptionException(error.message, path, 0, { cause: error });
  }
}

interface Aged<T> {
  readonly file: T;
  readonly sequenceId: bigint;
  /** Names of the files that this one replaces. */
  readonly compacted: readonly string[];
}

function oldestFirst<T>(files: readonly Aged<T>[]): T[] {
  return files.toSorted((a, b) => Number(a.sequenceId - b.sequenceId)).map(({ file }) => file);
}

async function withAge<T extends { readonly path: string }>(
  fs: FileSystem,
  file: T,
): Promise<Aged<T>> {
  const reader = await HFileReader.open(fs, file.path, new BlockCache(0));
  await reader.close();
  const { maxSequenceId, writeNumberMax } = reader.properties;
  const loadedAt = BULK_SEQUENCE_ID.exec(file.path.slice(file.path.lastIndexOf('/')))?.[1];
  const event = reader.info.get(INFO_COMPACTION_EVENT) ?? NO_BYTES;
  return {
    file,
    sequenceId: loadedAt === undefined ? (maxSequenceId ?? writeNumberMax) : BigInt(loadedAt),
    compacted: decodeMessage(event, file.path, (bytes) => new Fields(bytes).allBytes(1)).map(
      (name) => Buffer.from(name).toString('utf8'),
    ),
  };
}

async function resolveName(
  fs: FileSystem,
  { root, table, tableDir }: TablePlace,
  region: ListedRegion,
  family: string,
  name: string,
): Promise<ForeignFile> {
  const own = parseTableName(table);
  const link = LINK.exec(name);
  const reference = link === null ? REFERENCE.exec(name) : null;
  const namespace = link === null ? own.namespace : (link[1] ?? 'default');
  const qualifier = link?.[2] ?? own.qualifier;
  const inTable = `${link?.[3] ?? reference?.[2] ?? region.encodedName}/${family}/${link?.[4] ?? reference?.[1] ?? name}`;
  const folders = ['data', 'archive/data'].map((top) => `${root}/${top}/${namespace}/${qualifier}`);
  if (tableDir !== null) folders.unshift(tableDir, `${tableDir}/../${qualifier}`);
  const isShared = link !== null || reference !== null;
  const rows = { fromRow: region.startKey, toRow: region.endKey };
  for (const path of folders.map((folder) => `${folder}/${inTable}`)) {
    if ((await fs.stat(path)) !== null) return isShared ? { path, family, rows } : { path, family };
  }
  const what = `the HFile that ${name} of region ${region.encodedName} stands for is missing (copy HBase's archive folder too, or export a snapshot);`;
  throw new CorruptionException(what, `${folders.at(-1)}/${inTable}`, 0);
}
