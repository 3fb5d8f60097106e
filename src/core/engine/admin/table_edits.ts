/** Builds the manifest edits that create, alter and drop tables. Nothing here commits them. */
import type { Clock } from '../../../io/index.ts';
import { encodedRegionName, flushedKey, put, remove } from '../../../storage/manifest/index.ts';
import type {
  Edit,
  FileRecord,
  Manifest,
  RegionRecord,
  TableRecord,
} from '../../../storage/manifest/index.ts';
import { TableNotFoundException } from '../../../base/model/index.ts';
import type { TableSchema } from '../../../base/model/index.ts';
import { outlastsTtl, putPurgedTso, raisePurgedTso } from '../state/delete_markers.ts';
import { buildTableRemovals } from '../state/past_tables.ts';
import type { PastTables } from '../state/past_tables.ts';
import { takeTableIds } from '../state/table_ids.ts';
import type { TableIds } from '../state/table_ids.ts';
import type { TableState } from '../state/table_state.ts';

export interface TableEditSources {
  readonly manifest: Manifest;
  readonly clock: Clock;
  readonly past: PastTables;
}

/** A table to create. */
export interface NewTable {
  readonly schema: TableSchema;
  /** The start keys of its regions; the first is empty. */
  readonly startKeys: readonly Uint8Array[];
  readonly enabled: boolean;
  /** Its files lack the markers of some deletes, which incremental exports must know. */
  readonly lacksMarkers?: boolean;
  /** Ids taken earlier with `takeTableIds`. Default: new ones. */
  readonly ids?: TableIds;
  /** Returns the records of its files, which are on disk already. Default: none. */
  readonly files?: (
    table: TableRecord,
    regions: readonly RegionRecord[],
    tso: bigint,
  ) => FileRecord[];
}

/** Returns the edits that create a table at `tso`. */
export function buildCreateEdits(
  { manifest, clock }: TableEditSources,
  { schema, startKeys, enabled, lacksMarkers = false, ids, files }: NewTable,
  tso: bigint,
): Edit[] {
  const { tableId, familyIds } = ids ?? takeTableIds(manifest, schema);
  // Clients recognize a recreated table by its region names, so those must not repeat.
  let regionIdMs = clock.nowMs();
  const namesakes = [...manifest.all('table')].filter(({ name }) => name === schema.name);
  for (const earlier of namesakes) {
    for (const region of manifest.regionsOf(earlier.id)) {
      regionIdMs = Math.max(regionIdMs, region.regionIdMs + 1);
    }
  }
  const regions = startKeys.map((startKey, i) => ({
    id: manifest.takeId('region'),
    tableId,
    encodedName: encodedRegionName({ table: schema.name, startKey, regionIdMs }),
    regionIdMs,
    startKey,
    endKey: startKeys[i + 1] ?? new Uint8Array(0),
    createdTso: tso,
    parents: [],
    state: 'open' as const,
    removedTso: null,
  }));
  const table = {
    id: tableId,
    name: schema.name,
    enabled,
    createdTso: tso,
    droppedTso: null,
    schemas: [{ tso, schema, familyIds }],
  };
  return [
    put('table', table),
    ...regions.map((region) => put('region', region)),
    ...(files?.(table, regions, tso) ?? []).map((file) => put('file', file)),
    // The rows of a table that was truncated or dropped left no markers.
    ...(lacksMarkers || namesakes.length > 0 ? [putPurgedTso(tableId, tso)] : []),
  ];
}

/** Returns the edits that give a table this descriptor from `tso` on. */
export function buildAlterEdits(
  manifest: Manifest,
  table: TableState,
  schema: TableSchema,
  tso: bigint,
): Edit[] {
  const record = tableRecordOf(manifest, table);
  const before = record.schemas[record.schemas.length - 1]!.familyIds;
  const familyIds: Readonly<Record<string, number>> = Object.fromEntries(
    schema.families.map(({ name }) => [
      name,
      (Object.hasOwn(before, name) ? before[name] : undefined) ?? manifest.takeId('family'),
    ]),
  );
  const dropped = Object.entries(before).filter(([name]) => !Object.hasOwn(familyIds, name));
  const dropsCells = dropped.some(([name]) => !table.holdsEntries(name));
  return [
    ...(dropsCells || outlastsTtl(table.schema, schema)
      ? [raisePurgedTso(manifest, table, tso)]
      : []),
    put('table', { ...record, schemas: [...record.schemas, { tso, schema, familyIds }] }),
    ...dropped.flatMap(([, id]) => [
      put('droppedId', { kind: 'family', id, tso }),
      // Log replay skips a dropped family by its id.
      ...table.regions.map((region) => remove('flushed', flushedKey(region.id, id))),
    ]),
  ];
}

/**
 * Returns the edits that drop a table at `tso`. With `keepsHistory` its records stay, for
 * time-travel reads. Without it they go, and the store's GC horizon rises to `tso` at once.
 */
export function buildDropEdits(
  { manifest, past }: TableEditSources,
  table: TableState,
  keepsHistory: boolean,
  tso: bigint,
): Edit[] {
  const droppedId = put('droppedId', { kind: 'table', id: table.id, tso });
  return keepsHistory
    ? [put('table', { ...tableRecordOf(manifest, table), droppedTso: tso }), droppedId]
    : [droppedId, past.floors.raise(null, tso), ...buildTableRemovals(manifest, table.id)];
}

/** Returns the table's manifest record. Throws TableNotFoundException. */
export function tableRecordOf(manifest: Manifest, table: TableState): TableRecord {
  const record = manifest.get('table', table.id);
  if (record === undefined) throw new TableNotFoundException(`Table ${table.name} is gone`);
  return record;
}
