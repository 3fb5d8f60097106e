/**
 * The paths in a data folder. They are joined with '/' on every platform; the names of namespaces,
 * tables and families pass through `diskName`.
 */
import { createHash } from 'node:crypto';
import { diskName } from './disk_names.ts';

/** The namespace of names without a colon. */
export const DEFAULT_NAMESPACE = 'default';

/** On disk: names the writer of a folder that is reached through a link (folder_claim.ts). */
export const OWNER_FOLDER = '.cellar-owner';

/** The folders and files below one data folder. */
export class DataLayout {
  readonly dir: string;
  constructor(dir: string) {
    this.dir = dir;
  }
  get manifest(): string {
    return `${this.dir}/manifest`;
  }
  /** Live log segments. */
  get wal(): string {
    return `${this.dir}/wal`;
  }
  get data(): string {
    return `${this.dir}/data`;
  }
  get archivedWal(): string {
    return `${this.dir}/archive/wal`;
  }
  /** Files that are no longer live and that snapshots still need. */
  get archivedData(): string {
    return `${this.dir}/archive/data`;
  }
  get transactions(): string {
    return `${this.dir}/txn`;
  }
  /** The disk reserve, and the staging folders of bulk loads. */
  get tmp(): string {
    return `${this.dir}/tmp`;
  }
  /** The report of a repair that has not ended. */
  get repairReport(): string {
    return `${this.dir}/cellar-repair.json`;
  }
  /** `data/<namespace>/<table>`; `table` as users write it, with or without its namespace. */
  table(table: string): string {
    return `${this.data}/${tablePath(table)}`;
  }
  region(table: string, encodedName: string): string {
    return `${this.table(table)}/${encodedName}`;
  }
  family(table: string, encodedName: string, family: string): string {
    return `${this.region(table, encodedName)}/${diskName(family)}`;
  }
  transaction(id: bigint): string {
    return `${this.transactions}/${id}`;
  }
  /** The path of a file as the manifest keeps it, relative to the data folder. */
  resolve(relativePath: string): string {
    return `${this.dir}/${relativePath}`;
  }
  /** The reverse of `resolve`. */
  relative(path: string): string {
    return path.startsWith(`${this.dir}/`) ? path.slice(this.dir.length + 1) : path;
  }
}

/** Returns `<namespace>/<qualifier>` of a table name, as it is spelt on disk. */
export function tablePath(table: string): string {
  const { namespace, qualifier } = splitTableName(table);
  return `${diskName(namespace)}/${diskName(qualifier)}`;
}

/** Splits `ns:qualifier`; a name without a colon is in namespace `default`. */
export function splitTableName(table: string): { namespace: string; qualifier: string } {
  const colonAt = table.indexOf(':');
  if (colonAt < 0) return { namespace: DEFAULT_NAMESPACE, qualifier: table };
  return { namespace: table.slice(0, colonAt), qualifier: table.slice(colonAt + 1) };
}

/** What a region's name is made of: `<table>,<start key>,<region id>`. */
interface RegionNameParts {
  readonly table: string;
  readonly startKey: Uint8Array;
  /** Unix milliseconds of the region's creation; a daughter's is above its parent's. */
  readonly regionIdMs: number;
}

/** The 32 lower-case hex digits that name a region's folder: MD5 of the name up to the last dot (HBase: RegionInfo#encodeRegionName). */
export function encodedRegionName(parts: RegionNameParts): string {
  return createHash('md5').update(regionNamePrefix(parts)).digest('hex');
}

/** The full region name `<table>,<start key>,<region id>.<encoded>.` */
export function regionName(parts: RegionNameParts): Uint8Array {
  return Buffer.concat([
    regionNamePrefix(parts),
    Buffer.from(`.${encodedRegionName(parts)}.`, 'utf8'),
  ]);
}

function regionNamePrefix(parts: RegionNameParts): Uint8Array {
  return Buffer.concat([
    Buffer.from(`${parts.table},`, 'utf8'),
    parts.startKey,
    Buffer.from(`,${parts.regionIdMs}`, 'utf8'),
  ]);
}
