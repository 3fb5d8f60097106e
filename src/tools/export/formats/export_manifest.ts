/**
 * An import gets only a folder of files. It must know which tables they hold, whether they are
 * whole, and whether they continue the exports that it has imported before. The export's manifest
 * says so. It is `_cellar.json` in that folder (sealed_json.ts), because Hadoop's tools ignore
 * names that begin with `_`.
 *
 *     format         "cellar-export"
 *     version        4. Version 1 has no encoded folder names (disk_names.ts), neither 1 nor 2 has
 *                    escaped family names in CSV (text_cells.ts), and only 4 has lineId,
 *                    lostStoreId, earlierCells and origins
 *     id             16 hex digits
 *     storeId        the id of the exported store; absent for Apache HBase
 *     lineId, lostStoreId, receipt
 *                    for a store that was restored, lost or copied: see `ExportManifest`
 *     tso, time      the read timestamp of the export
 *     exportFormat   sequencefile, hfile, jsonl, csv;  compress
 *     options        the options that selected the cells; the time range is startTime, sinceTso and
 *                    endTime (export_chain.ts)
 *     tables         name, dir, schema, rows, cells, puts, deletes, isIncremental, isNew,
 *                    earlierCells, origins, files: path, sizeBytes, crc32, rows, cells
 *     disabled       the tables that are left out because they were disabled
 *     notes          remarks for the reader
 *     warnings       the reasons why a copy may differ from the tables
 *
 * tools/backup/index.ts has a table of the words that identify a store.
 */
import { StoreException } from '../../../io/index.ts';
import type { Env } from '../../../io/index.ts';
import type { TableSchema } from '../../../base/model/index.ts';
import { EXPORT_MANIFEST, exchangeName } from '../../../storage/manifest/index.ts';
import { parseTableName } from '../../../base/model/index.ts';
import type { FileEntry } from '../../common/checked_file.ts';
import { ExportFormatException } from '../../common/errors.ts';
import { decodeSealed, encodeSealed, leavesFolder } from '../../common/sealed_json.ts';
import { replaceFile } from '../../common/file_sink.ts';

/** The file format of an export. `sequencefile` is that of HBase's Export tool. */
export type ExportFormat = 'sequencefile' | 'hfile' | 'jsonl' | 'csv';
export const EXPORT_FORMATS: readonly ExportFormat[] = ['sequencefile', 'hfile', 'jsonl', 'csv'];

const SEAL = { format: 'cellar-export', version: 4 };

/** One file of an export, with its counts. */
export interface ExportedFile extends FileEntry {
  readonly rows: number;
  readonly cells: number;
}

/** One table of an export: its schema, counts and files. */
export interface ExportedTable {
  readonly name: string;
  /** Its folder, relative to the export's. */
  readonly dir: string;
  readonly schema: TableSchema;
  readonly rows: number;
  readonly cells: number;
  readonly puts: number;
  /** Delete markers of all types. */
  readonly deletes: number;
  /** Set if the table's export has only the changes since an earlier one. */
  readonly isIncremental?: true;
  /** Set if the table is exported whole, because the earlier export lacks it. */
  readonly isNew?: true;
  /**
   * @internal An increment of a table that was empty until then can be imported without the exports
   * before it. An export that continues an earlier one therefore has the number of their cells.
   */
  readonly earlierCells?: number;
  /**
   * @internal If the table was restored or imported, a copy may have been filled from the table
   * that it came from. These digests (import_position.ts) name such tables, so that an import can
   * replace that copy.
   */
  readonly origins?: readonly string[];
  readonly files: readonly ExportedFile[];
}

/** Describes a finished export: its format, its point in time and its tables. */
export interface ExportManifest {
  /** The name of the manifest's own format. `exportFormat` is that of the data files. */
  readonly format: string;
  /** The version of the manifest's format. */
  readonly version: number;
  readonly id: string;
  /** The id of the exported store. Absent for Apache HBase, and in exports up to 0.6.0. */
  readonly storeId?: string;
  /**
   * @internal `restoreIfMissing` gives a store a new id at each start. This is the id in its
   * backups, which stays the same. Absent if it equals `storeId`.
   */
  readonly lineId?: string;
  /**
   * @internal If a program has lost its data folder and started empty, its exports must not pass
   * for those of the lost store. This is the id of that store.
   */
  readonly lostStoreId?: string;
  /**
   * @internal A copy of a data folder has the same store id, but must not continue the original's
   * later exports. The store saves this number, by which it recognizes the export as its own.
   */
  readonly receipt?: number;
  /** When the export finished, in Unix milliseconds. */
  readonly createdMs: number;
  /** The TSO as of which the tables were read, in decimal. */
  readonly tso: string;
  /** The export's point in time, in ISO 8601 form. */
  readonly time: string;
  readonly exportFormat: ExportFormat;
  readonly compress: string;
  /** The options that selected the exported cells. */
  readonly options: Readonly<Record<string, unknown>>;
  readonly tables: readonly ExportedTable[];
  /** The tables that the option `skipDisabled` has left out, if any. */
  readonly disabled?: readonly string[];
  /** Remarks for the reader, such as what the export leaves out. */
  readonly notes: readonly string[];
  /** Why a copy may differ from the tables, if there is a reason. An import repeats them. */
  readonly warnings?: readonly string[];
  /** In the result of an export with the option `incremental`: the new export's folder. */
  readonly dir?: string;
  /** In the result of an export with the option `incremental`: why it is a full one, if it is. */
  readonly whyFull?: string;
  /** In the result of a raw export with a start time: the store has lost deletes of its range. */
  readonly lacksDeletes?: true;
}

/** Returns the names of the tables that an export has, or has left out as disabled. */
export const tablesKnownTo = ({ tables, disabled = [] }: ExportManifest): string[] => [
  ...tables.map(({ name }) => name),
  ...disabled,
];

/** Returns the warning that an export records for a table in `disabled`. */
export const disabledWarning = (table: string): string =>
  `table ${table} is disabled, and was not exported: enable it, drop it, or name the other tables`;

/** Returns the folder of `table` in an output that holds the tables `all`. */
export function tableDir(table: string, all: readonly string[]): string {
  const { namespace, qualifier } = parseTableName(table);
  const names = all.map((name) => parseTableName(name));
  const namespaces = names.map((name) => name.namespace);
  const siblings = names.flatMap((name) => (name.namespace === namespace ? name.qualifier : []));
  return `${exchangeName(namespace, namespaces)}/${exchangeName(qualifier, siblings)}`;
}

/** Writes the manifest and returns it as written. */
export async function writeExportManifest(
  env: Env,
  dir: string,
  manifest: Omit<ExportManifest, 'format' | 'version'>,
): Promise<ExportManifest> {
  const sealed = { ...SEAL, ...manifest };
  await replaceFile(env, `${dir}/${EXPORT_MANIFEST}`, encodeSealed(sealed));
  return sealed;
}

/**
 * Returns the folder's manifest, or null if it has none. Throws CorruptionException and
 * ExportFormatException for one that cannot be trusted.
 */
export async function readExportManifest(env: Env, dir: string): Promise<ExportManifest | null> {
  const path = `${dir}/${EXPORT_MANIFEST}`;
  if ((await env.fs.stat(path)) === null) return null;
  const manifest: unknown = decodeSealed(await env.fs.readFile(path), path, SEAL);
  if (!isManifest(manifest)) throw new ExportFormatException(`${path} lacks members of an export`);
  return manifest;
}

function isManifest(body: unknown): body is ExportManifest {
  const {
    tables,
    exportFormat,
    notes,
    warnings = [],
    disabled = [],
  } = body as Readonly<Record<string, unknown>>;
  return (
    Array.isArray(tables) &&
    Array.isArray(notes) &&
    Array.isArray(warnings) &&
    Array.isArray(disabled) &&
    EXPORT_FORMATS.some((format) => format === exportFormat) &&
    (tables as readonly unknown[]).every(isTable)
  );
}

function isTable(table: unknown): boolean {
  const { name, dir, files } = table as Readonly<Record<string, unknown>>;
  if (typeof name !== 'string' || !Array.isArray(files)) return false;
  const paths = [
    dir,
    ...(files as readonly ({ path?: unknown } | null)[]).map((file) => file?.path),
  ];
  return paths.every((path) => !leavesFolder(path));
}

/**
 * Returns null for a StoreException, and throws any other error. Damage to one export must not stop
 * the work on another one, or on its readable files.
 */
export function nullIfUnreadable(error: unknown): null {
  if (error instanceof StoreException) return null;
  throw error;
}
