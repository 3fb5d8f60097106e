/**
 * A checkpoint is the state of tables at one TSO, as immutable files: backups copy them, forks link
 * them and table snapshots name them. One step freezes the memstores and pins the files of the
 * current versions. Those files and the output of the flush hold exactly the commits up to that
 * TSO, whatever is compacted or committed meanwhile.
 */
import { invariant } from '../../../io/index.ts';
import type {
  Edit,
  FileRecord,
  Manifest,
  RegionRecord,
  TableRecord,
} from '../../../storage/manifest/index.ts';
import type { Control } from '../../../storage/wal/index.ts';
import type { Flusher } from '../background/flusher.ts';
import type { Catalog } from '../state/catalog.ts';
import type { StoreFiles } from '../state/store_files.ts';
import type { TableState } from '../state/table_state.ts';
import type { SchemaChanges } from './schema_changes.ts';

export interface CaptureDependencies {
  readonly catalog: Pick<Catalog, 'get'>;
  readonly manifest: Manifest;
  readonly schema: Pick<SchemaChanges, 'inOrder'>;
  readonly files: Pick<StoreFiles, 'hold'>;
  readonly background: { readonly flusher: Pick<Flusher, 'flushTogether'> };
}

export interface CapturedFile {
  readonly record: FileRecord;
  /** Holds cells that were live at the checkpoint's TSO and that its flush dropped. */
  readonly isHistory: boolean;
}

export interface CapturedTable {
  readonly record: TableRecord;
  /** In order of their start keys. */
  readonly regions: readonly RegionRecord[];
  /** Store by store, the newest file first. */
  readonly files: readonly CapturedFile[];
}

export interface Capture {
  /** The files hold the commits up to this TSO. */
  readonly tso: bigint;
  readonly tables: readonly CapturedTable[];
  /** Unpins the files. */
  release(): Promise<void>;
}

/**
 * Takes a checkpoint of the named tables while writers go on. `names` is called when no table can
 * be created or dropped. `further` edits are committed with the flush. Throws
 * TableNotFoundException, and what a flush throws.
 */
export function captureTables(
  deps: CaptureDependencies,
  names: () => readonly string[],
  further: (tso: bigint) => readonly Edit[] = () => [],
): Promise<Capture> {
  return deps.schema.inOrder(() => {
    const tables = names().map((name) => deps.catalog.get(name));
    return takeCheckpoint(deps, { kind: 'checkpoint' }, tables, ({ tso }) => further(tso));
  });
}

/** As `captureTables`, for a caller that is already inside `SchemaChanges#inOrder`. */
export async function takeCheckpoint(
  { manifest, files, background }: CaptureDependencies,
  control: Control,
  tables: readonly TableState[],
  further: (capture: Capture) => readonly Edit[],
): Promise<Capture> {
  const releases: (() => Promise<void>)[] = [];
  const release = async (): Promise<void> => {
    for (const one of releases.splice(0)) await one();
  };
  const pin = (records: readonly FileRecord[]): void => {
    releases.push(files.hold([...new Set(records.map(({ path }) => path))]));
  };
  let pinned: readonly FileRecord[] = [];
  const taken: Capture[] = [];
  const places = tables.flatMap((table) => table.regions.map((region) => ({ table, region })));
  try {
    await background.flusher.flushTogether(control, places, {
      frozen: () => pin((pinned = tables.flatMap((table) => liveFilesOf(manifest, table)))),
      plan: (tso, written) => {
        pin(written);
        const records = [...written, ...pinned];
        const captured = tables.map((table) => captureTable(manifest, table, records));
        taken.push({ tso, tables: captured, release });
        return further(taken[0]!);
      },
    });
    invariant(taken[0] !== undefined, 'the flush of a checkpoint is installed');
    return taken[0];
  } catch (error) {
    await release();
    throw error;
  }
}

function liveFilesOf(manifest: Manifest, table: TableState): FileRecord[] {
  const files = table.regions.flatMap(({ stores }) => stores.flatMap((store) => store.files));
  return files.map(({ info }) => {
    const record = manifest.get('file', info.id);
    invariant(record !== undefined, 'a live file has a record', info.id);
    return record;
  });
}

function captureTable(
  manifest: Manifest,
  table: TableState,
  records: readonly FileRecord[],
): CapturedTable {
  const record = manifest.get('table', table.id);
  invariant(record !== undefined, `table ${table.name} has a record`);
  const byStore = new Map<string, CapturedFile[]>();
  const regions = table.regions.map(({ id }) => {
    const found = manifest.get('region', id);
    invariant(found !== undefined, 'a region has a record', id);
    for (const family of table.families) byStore.set(`${id}/${family.id}`, []);
    return found;
  });
  for (const file of records) {
    const captured = { record: file, isHistory: file.kind === 'history' };
    byStore.get(`${file.regionId}/${file.familyId}`)?.push(captured);
  }
  return { record, regions, files: [...byStore.values()].flat() };
}
