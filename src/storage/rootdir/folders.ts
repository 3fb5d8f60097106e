/**
 * Finds the store files of a table in HBase's own folders (HBase: FSUtils, SnapshotManifest).
 *
 *     table folder      ROOT/data/<namespace>/<table>/{.tabledesc, <region>/{.regioninfo, <family>/…}}
 *     exported snapshot ROOT/.hbase-snapshot/<name>/data.manifest, with the files in ROOT/archive
 */
import { compareBytes } from '../../base/cell/index.ts';
import { UnsupportedFormatException } from '../../base/codec/index.ts';
import { CorruptionException, type FileSystem, listIfFolder } from '../../io/index.ts';
import {
  IllegalArgumentException,
  type TableSchema,
  withoutEntries,
} from '../../base/model/index.ts';
import {
  decodeRegionInfo,
  decodeTable,
  Fields,
  type RegionInfo,
} from '../../protocol/hbase/index.ts';
import { SNAPSHOTS, SNAPSHOT_MANIFEST, encodedNameOf } from './snapshot_layout.ts';
import { decodeMessage, type ForeignFile, type ListedRegion, resolveFiles } from './store_files.ts';

const REGION_INFO = '.regioninfo';
const RECOVERED_EDITS = 'recovered.edits';

export interface HBaseTable {
  readonly name: string;
  /** Null if the folder has no descriptor. */
  readonly schema: TableSchema | null;
  /** Oldest first: of equal keys the last one counts. */
  readonly files: readonly ForeignFile[];
}

/**
 * Reads a table's folder, the target of ExportSnapshot, or one snapshot's folder in it. Returns
 * null for any other folder. It leaves out the entries of indexes, which only a build may write.
 * Throws CorruptionException and UnsupportedFormatException.
 */
export async function readHBaseTable(fs: FileSystem, dir: string): Promise<HBaseTable | null> {
  const table = await readFolder(fs, dir);
  const schema = table?.schema && withoutEntries(table.schema);
  if (!schema || schema === table.schema) return table;
  const names = schema.families.map(({ name }) => name);
  return { ...table, schema, files: table.files.filter(({ family }) => names.includes(family)) };
}

async function readFolder(fs: FileSystem, dir: string): Promise<HBaseTable | null> {
  const names = await listIfFolder(fs, dir);
  if (names.includes(SNAPSHOT_MANIFEST)) return readSnapshot(fs, await fs.realPath(dir));
  if (!names.includes(SNAPSHOTS)) return readTableFolder(fs, dir, names);
  const snapshots = (await listIfFolder(fs, `${dir}/${SNAPSHOTS}`)).filter(isVisible);
  if (snapshots.length === 1) return readSnapshot(fs, `${dir}/${SNAPSHOTS}/${snapshots[0]}`);
  throw new IllegalArgumentException(
    `${dir} holds ${snapshots.length} snapshots: name one folder in ${dir}/${SNAPSHOTS}`,
  );
}

const isVisible = (name: string): boolean => !name.startsWith('.') && !name.startsWith('_');

const ancestorOf = (path: string, levels: number): string =>
  path.split(/[/\\]/).slice(0, -levels).join('/');

/** Decodes a file with one protobuf message. Throws CorruptionException. */
async function readMessage<T>(
  fs: FileSystem,
  path: string,
  decode: (bytes: Uint8Array) => T,
): Promise<T> {
  return decodeMessage(await fs.readFile(path), path, decode);
}

async function readSnapshot(fs: FileSystem, dir: string): Promise<HBaseTable> {
  const path = `${dir}/${SNAPSHOT_MANIFEST}`;
  if ((await fs.stat(path)) === null)
    throw new UnsupportedFormatException('snapshot layout 1', dir);
  const root = ancestorOf(dir, 2);
  const { schema, regions } = await readMessage(fs, path, (bytes) => {
    // SnapshotDataManifest and SnapshotRegionManifest of Snapshot.proto.
    const manifest = new Fields(bytes);
    const listed = manifest.messages(2).map((region): ListedRegion => {
      const info = decodeRegionInfo(region.message(2));
      const names = region
        .messages(3)
        .flatMap((files) =>
          files
            .messages(2)
            .map((file) => ({ family: files.text(1) ?? '', name: file.text(1) ?? '' })),
        );
      return { ...info, encodedName: encodedNameOf(info), names };
    });
    return { schema: decodeTable(manifest.message(1)), regions: listed };
  });
  const place = { root, table: schema.name, tableDir: null };
  return {
    name: schema.name,
    schema,
    files: await resolveFiles(fs, place, serving(regions, path)),
  };
}

async function readTableFolder(
  fs: FileSystem,
  dir: string,
  names: readonly string[],
): Promise<HBaseTable | null> {
  const regions: ListedRegion[] = [];
  for (const encodedName of names.filter(isVisible)) {
    const folder = `${dir}/${encodedName}`;
    if (!(await listIfFolder(fs, folder)).includes(REGION_INFO)) continue;
    // A delimited message reads as field 1 of a wrapper.
    const info = await readMessage(fs, `${folder}/${REGION_INFO}`, (bytes) =>
      decodeRegionInfo(new Fields(Buffer.concat([Uint8Array.of(0x0a), bytes])).message(1)),
    );
    regions.push({ ...info, encodedName, names: await listRegion(fs, folder) });
  }
  if (regions.length === 0) return null;
  const descriptors = await listIfFolder(fs, `${dir}/.tabledesc`);
  const newest = descriptors.findLast((name) => name.startsWith('.tableinfo'));
  const schema =
    newest === undefined
      ? null
      : await readMessage(fs, `${dir}/.tabledesc/${newest}`, (bytes) =>
          decodeTable(new Fields(bytes)),
        );
  const { table } = regions[0]!;
  const place = { root: ancestorOf(await fs.realPath(dir), 3), table, tableDir: dir };
  return { name: table, schema, files: await resolveFiles(fs, place, serving(regions, dir)) };
}

async function listRegion(fs: FileSystem, dir: string): Promise<ListedRegion['names']> {
  const found: { family: string; name: string }[] = [];
  for (const family of (await fs.list(dir)).filter(isVisible)) {
    const folder = `${dir}/${family}`;
    const names = await listIfFolder(fs, folder);
    if (family === RECOVERED_EDITS) {
      if (names.filter(isVisible).every((name) => name.endsWith('seqid'))) continue;
      const remedy = 'let HBase open the region first';
      throw new UnsupportedFormatException('a region with edits to replay', folder, remedy);
    }
    if (names.includes('.filelist')) {
      throw new UnsupportedFormatException(
        'the FILE store file tracker',
        folder,
        'export a snapshot',
      );
    }
    found.push(...names.filter(isVisible).map((name) => ({ family, name })));
  }
  return found;
}

/**
 * Returns the regions that serve the table. The folder of a split or merged region stays for a
 * while, and its files hold rows that were deleted since. Throws CorruptionException for a hole.
 */
function serving(regions: readonly ListedRegion[], path: string): ListedRegion[] {
  const startsBeforeEnd = (a: RegionInfo, b: RegionInfo): boolean =>
    b.endKey.length === 0 || compareBytes(a.startKey, b.endKey) < 0;
  const replaces = (a: RegionInfo, b: RegionInfo): boolean =>
    a.regionIdMs > b.regionIdMs && startsBeforeEnd(a, b) && startsBeforeEnd(b, a);
  // The pseudo-region of MOB files has id 0, so every real region replaces it.
  const live = regions
    .filter((region) => region.split !== true && !regions.some((other) => replaces(other, region)))
    .sort((a, b) => compareBytes(a.startKey, b.startKey));
  const bounds = [new Uint8Array(0), ...live.map(({ endKey }) => endKey)];
  const isWhole = live.every(({ startKey }, i) => compareBytes(startKey, bounds[i]!) === 0);
  if (isWhole && live.length > 0 && bounds.at(-1)!.length === 0) return live;
  throw new CorruptionException('a region of the table is missing', path, 0);
}
