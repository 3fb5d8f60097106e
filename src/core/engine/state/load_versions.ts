/** Builds the first versions of tables and regions from the manifest. Reads no store file. */
import { compareBytes, highOf, lowOf } from '../../../base/cell/index.ts';
import { invariant } from '../../../io/index.ts';
import type {
  FileRecord,
  Manifest,
  RegionRecord,
  SchemaVersion,
  TableRecord,
} from '../../../storage/manifest/index.ts';
import {
  familySettings,
  readSavedTypes,
  tableSettings,
  withTableDefaults,
} from '../../../base/model/index.ts';
import { Region, RegionVersion, Store } from '../../../storage/region/index.ts';
import type { Settings } from '../options.ts';
import { liveRecords } from './store_files.ts';
import type { StoreFiles } from './store_files.ts';
import { TableState } from './table_state.ts';
import { TableVersion } from './table_version.ts';
import type { FamilyState, TableVersionFields } from './table_version.ts';

export interface VersionSources {
  readonly manifest: Manifest;
  readonly files: StoreFiles;
  readonly settings: Pick<Settings, 'tableDefaults'>;
}

/** Returns the table of a manifest record, with its files and with empty memstores. */
export function loadTable(sources: VersionSources, record: TableRecord): TableState {
  const descriptor = descriptorOf(sources, record);
  const regions = regionRecordsOf(sources.manifest, record.id).map((region) =>
    loadRegion(sources, region, descriptor.families, record.schemas),
  );
  invariant(regions.length > 0, `table ${record.name} has regions`);
  const { id, createdTso, enabled, droppedTso } = record;
  const version = new TableVersion({ ...descriptor, enabled, droppedTso, regions });
  return new TableState(id, createdTso, version);
}

/** Returns the newest descriptor of a table record, parsed. */
export function descriptorOf(
  sources: VersionSources,
  record: TableRecord,
): Pick<TableVersionFields, 'describedTso' | 'schema' | 'configured' | 'settings' | 'families'> {
  const newest = record.schemas.at(-1);
  invariant(newest !== undefined, `table ${record.name} has a schema`);
  const { tso, schema } = newest;
  const configured = withTableDefaults(schema, sources.settings.tableDefaults);
  const settings = tableSettings(configured);
  return { describedTso: tso, schema, configured, settings, families: familiesOf(newest) };
}

/** Returns the families of a descriptor in byte order of their names, as a schema keeps them. */
export function familiesOf({ schema, familyIds }: SchemaVersion): FamilyState[] {
  const keepsMarkers = readSavedTypes(schema).isDeclared;
  return schema.families.map((family) => {
    const id = familyIds[family.name];
    invariant(id !== undefined, `family ${family.name} of ${schema.name} has an id`);
    return { id, settings: { ...familySettings(family), keepsMarkers } };
  });
}

/** Returns the records of a table's regions in order of their start keys. */
export function regionRecordsOf(manifest: Manifest, tableId: number): RegionRecord[] {
  return [...manifest.regionsOf(tableId)]
    .filter(({ removedTso }) => removedTso === null)
    .sort((a, b) => compareBytes(a.startKey, b.startKey));
}

/** Returns the region of a manifest record, with its files and with empty memstores. */
export function loadRegion(
  { manifest, files }: VersionSources,
  record: RegionRecord,
  families: readonly FamilyState[],
  schemas: readonly SchemaVersion[],
): Region {
  const records = liveRecords(manifest, record.id);
  const recordsOf = (familyId: number): FileRecord[] =>
    records.filter((file) => file.familyId === familyId);
  const loadStore = ({ id, settings }: FamilyState): Store => {
    const flushed = manifest.flushedTo(record.id, id) ?? 0n;
    return Store.empty(id, settings).with({
      ...files.make(recordsOf(id), settings, record),
      flushedHigh: highOf(flushed),
      flushedLow: lowOf(flushed),
    });
  };
  const former = formerFamilies(families, schemas).filter(({ id }) => recordsOf(id).length > 0);
  return new Region(record, new RegionVersion(families.map(loadStore), former.map(loadStore)));
}

/** Returns the families that only older descriptors have, each with its last settings. */
function formerFamilies(
  families: readonly FamilyState[],
  schemas: readonly SchemaVersion[],
): FamilyState[] {
  const former = new Map(schemas.flatMap(familiesOf).map((family) => [family.id, family]));
  for (const { id } of families) former.delete(id);
  return [...former.values()];
}
