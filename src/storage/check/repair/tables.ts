/** Makes the records of tables, families and regions that the manifest has lost. */
import { compareBytes, NO_BYTES } from '../../../base/cell/index.ts';
import {
  encodedRegionName,
  flushedKey,
  put,
  remove,
  splitTableName,
  type FileReference,
  type ManifestReader,
} from '../../manifest/index.ts';
import type { FileRecord, RegionRecord, TableRecord } from '../../manifest/index.ts';
import {
  isHiddenTable,
  parseFamily,
  readIndexes,
  withUnbuiltIndexes,
} from '../../../base/model/index.ts';
import { holdsRows, liveRegions, liveTables } from '../region_check.ts';
import type { RepairPlan } from './plan.ts';

/** The lost descriptor may have kept any number of versions; a compaction must not drop them. */
const ALL_VERSIONS = 0x7fffffff;

/** Adds a table without families, of one region. */
export function addTable(plan: RepairPlan, id: number, name: string): void {
  const { namespace } = splitTableName(name);
  const hasNamespace = name.includes(':') && !isHiddenTable(name);
  if (hasNamespace && plan.state.get('namespace', namespace) === undefined) {
    plan.apply(put('namespace', { name: namespace, configuration: {}, createdTso: 1n }));
  }
  const schema = { name, attributes: {}, configuration: {}, families: [] };
  const schemas = [{ tso: 1n, schema, familyIds: {} }];
  const table = { id, name, enabled: true, createdTso: 1n, droppedTso: null, schemas };
  plan.apply(put('table', table));
  resetRegions(plan, table);
  plan.actions.push(`recreate table ${name}; its settings are lost`);
}

/** Drops each table whose name a later one has: the record of its drop or truncation is lost. */
export function dropSuperseded(plan: RepairPlan): void {
  const newest = new Map<string, TableRecord>();
  for (const table of liveTables(plan.state).toSorted((a, b) => b.id - a.id)) {
    const tso = newest.get(table.name)?.createdTso;
    newest.set(table.name, table);
    if (tso === undefined) continue;
    plan.apply(
      put('table', { ...table, enabled: false, droppedTso: tso }),
      put('droppedId', { kind: 'table', id: table.id, tso }),
    );
    plan.actions.push(`finish the drop of the earlier table ${table.name}`);
    // A file without a record may belong to either table.
    plan.lose({ kind: 'rows', table: table.name, path: plan.layout.manifest });
  }
}

/**
 * A repair that changes rows may have lost the entries of records that it keeps. The command builds
 * the indexes again once the store is open.
 */
export function unbuildIndexes(plan: RepairPlan): void {
  for (const table of liveTables(plan.state)) {
    const last = table.schemas.at(-1)!;
    if (readIndexes(last.schema).every(({ state }) => state === 'unbuilt')) continue;
    const schemas = table.schemas.map((one) => ({
      ...one,
      schema: withUnbuiltIndexes(one.schema),
    }));
    plan.apply(put('table', { ...table, schemas }));
    plan.actions.push(`build the indexes of table ${table.name} again`);
  }
}

/** Returns the id of a family of the table, and adds the family, under `id`, if it is not there. */
export function ensureFamily(
  plan: RepairPlan,
  tableId: number,
  name: string,
  id: number | null,
): number {
  const table = plan.state.get('table', tableId)!;
  const last = table.schemas.at(-1)!;
  const known = Object.hasOwn(last.familyIds, name) ? last.familyIds[name] : undefined;
  if (known !== undefined && (id === null || id === known)) return known;
  // Another id under a known name: the family was dropped and added again.
  if (known !== undefined) plan.apply(put('droppedId', { kind: 'family', id: known, tso: 1n }));
  const familyId = id ?? plan.takeId('family');
  const families = last.schema.families.filter((family) => family.name !== name);
  families.push(parseFamily({ name, VERSIONS: ALL_VERSIONS }));
  families.sort((a, b) => (a.name < b.name ? -1 : 1));
  const familyIds = { ...last.familyIds, [name]: familyId };
  const version = { tso: last.tso, schema: { ...last.schema, families }, familyIds };
  plan.apply(put('table', { ...table, schemas: [...table.schemas.slice(0, -1), version] }));
  return familyId;
}

/** Returns the rows that a record stands for, in a form that outlives its region. */
export function referenceOf(state: ManifestReader, file: FileRecord): FileReference | null {
  const region = file.regionId === null ? undefined : state.get('region', file.regionId);
  if (file.reference !== null || region === undefined || !file.flags.includes('part')) {
    return file.reference;
  }
  return { fileId: file.id, fromRow: region.startKey, toRow: region.endKey };
}

/** Replaces the regions of a table by one that has all their files. */
export function resetRegions(plan: RepairPlan, table: TableRecord): void {
  const { state } = plan;
  const regionIdMs = plan.work.env.clock.nowMs();
  const id = plan.takeId('region');
  for (const file of [...state.all('file')]) {
    if (file.tableId !== table.id || file.regionId === null) continue;
    plan.apply(put('file', { ...file, regionId: id, reference: referenceOf(state, file) }));
  }
  for (const old of liveRegions(state, table.id)) {
    plan.apply(remove('region', old.id));
    for (const { regionId, familyId } of [...state.all('flushed')]) {
      if (regionId === old.id) plan.apply(remove('flushed', flushedKey(regionId, familyId)));
    }
  }
  plan.apply(
    put('region', {
      id,
      tableId: table.id,
      encodedName: encodedRegionName({ table: table.name, startKey: NO_BYTES, regionIdMs }),
      regionIdMs,
      startKey: NO_BYTES,
      endKey: NO_BYTES,
      createdTso: table.createdTso,
      parents: [],
      state: 'open',
      removedTso: null,
    }),
  );
}

/** A file record before it is given to regions. */
export type UnplacedFile = Omit<FileRecord, 'id' | 'regionId' | 'reference'> & {
  readonly firstRow: Uint8Array;
  readonly lastRow: Uint8Array;
};

/** Adds a record of the file to each region that has rows of it. */
export function placeFile(plan: RepairPlan, file: UnplacedFile): void {
  const overlaps = ({ startKey, endKey }: RegionRecord): boolean =>
    compareBytes(file.lastRow, startKey) >= 0 &&
    (endKey.length === 0 || compareBytes(file.firstRow, endKey) < 0);
  for (const region of liveRegions(plan.state, file.tableId).filter(overlaps)) {
    const id = plan.takeId('file');
    const reference = holdsRows(region, file.firstRow, file.lastRow)
      ? null
      : { fileId: id, fromRow: region.startKey, toRow: region.endKey };
    plan.apply(put('file', { ...file, id, regionId: region.id, reference }));
  }
}
