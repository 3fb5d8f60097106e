/**
 * HBase's bulk load protocol. The server names a staging folder. The client puts its files where
 * the server can read them, and makes one call for each region.
 *
 *     PrepareBulkLoadRequest  1 table_name · 2 region   PrepareBulkLoadResponse  1 bulk_token
 *     BulkLoadHFileRequest    1 region · 2 family_path { 1 family · 2 path } · 3 assign_seq_num · 5 bulk_token · 6 copy_file
 *     BulkLoadHFileResponse   1 loaded
 *     CleanupBulkLoadRequest  1 bulk_token · 2 region
 */
import type { RegionService } from '../../../core/engine/index.ts';
import type { FileSystem } from '../../../io/index.ts';
import { WrongRegionException } from '../../../base/model/index.ts';
import { ProtoReader, ProtoWriter, latin1 } from '../../../protocol/hbase/index.ts';
import type { AllowedPaths } from '../../access/allowed_paths.ts';
import type { ClusterFiles } from '../../access/cluster_files.ts';
import { RemoteException } from '../exceptions.ts';
import type { RpcAnswer, RpcCall, ServerDependencies } from '../service.ts';
import type { FoundRegion, RegionFinder } from './regions.ts';

const LOADED: Uint8Array = Uint8Array.of(0x08, 1);
const NOT_LOADED: Uint8Array = Uint8Array.of(0x08, 0);

export class BulkLoads {
  readonly #engine: RegionService;
  readonly #regions: RegionFinder;
  readonly #paths: AllowedPaths;
  readonly #files: ClusterFiles | undefined;
  /** The file system that has the clients' files. */
  readonly #from: FileSystem;

  constructor(
    engine: RegionService,
    regions: RegionFinder,
    machine: FileSystem,
    { paths, files }: Pick<ServerDependencies, 'paths' | 'files'>,
  ) {
    this.#paths = paths;
    this.#files = files;
    this.#engine = engine;
    this.#regions = regions;
    this.#from = engine.isInMemory ? machine : engine.env.fs;
  }

  /** Creates a staging folder and returns it as the bulk token. The client need not use it. */
  async prepare(): Promise<RpcAnswer> {
    const { layout, env } = this.#engine;
    const name = Buffer.from(env.random.bytes(16)).toString('hex');
    const folder = `${layout.tmp}/bulk/${name}`;
    await env.fs.ensureFolder(folder);
    const writer = new ProtoWriter(128);
    writer.string(1, `file:${folder.startsWith('/') ? '' : '/'}${folder}`);
    return { message: writer.take() };
  }

  async cleanup(call: RpcCall): Promise<RpcAnswer> {
    const reader = new ProtoReader(call.param);
    let token = '';
    while (reader.next()) {
      if (reader.field === 1) token = reader.string();
      else reader.skip();
    }
    const { layout, env } = this.#engine;
    const name = /\/bulk\/([0-9a-f]{32})$/.exec(token)?.[1];
    if (name !== undefined) await env.fs.remove(`${layout.tmp}/bulk/${name}`);
    return { message: new Uint8Array(0) };
  }

  async load(call: RpcCall): Promise<RpcAnswer> {
    const reader = new ProtoReader(call.param);
    let found: FoundRegion | null = null;
    const files: { family: string; path: string }[] = [];
    let copies = false;
    while (reader.next()) {
      switch (reader.field) {
        case 1:
          found = this.#regions.store(reader.message());
          break;
        case 2:
          files.push(readFamilyPath(reader.message(), this.#files));
          break;
        case 6:
          copies = reader.bool();
          break;
        default:
          reader.skip();
      }
    }
    if (found === null) throw new RemoteException('DoNotRetryIOException', 'no region is named');
    const { table, region } = found;
    for (const { family } of files) table.familyIndex(family);
    const within = (firstRow: Uint8Array, lastRow: Uint8Array): void => {
      if (region.contains(firstRow) && region.contains(lastRow)) return;
      throw new WrongRegionException(
        `Bulk load file does not fit inside region ${region.encodedName}`,
      );
    };
    const engine = this.#engine;
    const isRemovable = await this.#checkFiles(files);
    const options = { move: !copies && isRemovable, from: this.#from, within };
    try {
      await engine.track(() => engine.bulkLoad.loadFiles(table.name, files, options));
    } catch (error) {
      // The region has split. `loaded: false` makes the client split its files, whereas after an
      // exception it would send the same ones again.
      if (error instanceof WrongRegionException) return { message: NOT_LOADED };
      throw error;
    }
    return { message: LOADED };
  }

  /**
   * Returns whether all files may be moved. Others are copied, since HBase's clients ask for a move
   * by default. Throws AccessDeniedException for a file that may not be read.
   */
  async #checkFiles(files: readonly { readonly path: string }[]): Promise<boolean> {
    const { isInMemory, layout } = this.#engine;
    const mountDir = this.#files?.mountDir;
    let isRemovable = true;
    for (const { path } of files) {
      if (!isInMemory && (await this.#paths.isInside(path, `${layout.tmp}/bulk`))) continue;
      if (mountDir !== undefined && (await this.#paths.isInside(path, mountDir))) continue;
      await this.#paths.check(path);
      isRemovable &&= await this.#paths.mayRemove(path);
    }
    return isRemovable;
  }
}

function readFamilyPath(
  reader: ProtoReader,
  files: ClusterFiles | undefined,
): { family: string; path: string } {
  let family = '';
  let path = '';
  while (reader.next()) {
    if (reader.field === 1) family = latin1(reader.bytes());
    else if (reader.field === 2) path = reader.string();
    else reader.skip();
  }
  return { family, path: files?.resolve(path) ?? localPath(path) };
}

/**
 * Returns the path of Hadoop's `file:/a`, `file:///a` or `file:/C:/a`. These are not URLs: `%`, `#`
 * and `?` are literal. A plain path is returned unchanged. Throws DoNotRetryIOException for another
 * scheme.
 */
function localPath(path: string): string {
  if (path.startsWith('file:/'))
    return path.replace(/^file:(?:\/\/(?=\/))?(?:\/(?=[A-Za-z]:\/))?/, '');
  if (!/^[a-z][a-z0-9+.-]*:\//.test(path)) return path;
  throw new RemoteException(
    'DoNotRetryIOException',
    `${path} is on a file system that this server cannot read`,
  );
}
