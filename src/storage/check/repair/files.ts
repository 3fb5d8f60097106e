/**
 * Repairs a damaged store file. If an intact copy is found under a wrong name, that copy replaces
 * it. Otherwise its undamaged blocks are written into a new file.
 */
import { isDeepStrictEqual } from 'node:util';
import { rowOfKey } from '../../../base/cell/index.ts';
import { familyFileOptions, type HFileSummary, writeBlocks } from '../../hfile/index.ts';
import type { HFileWriterOptions, Salvaged } from '../../hfile/index.ts';
import { CorruptionException, IoException, parentOf } from '../../../io/index.ts';
import {
  copySynced,
  floorSetting,
  isWholeFile,
  put,
  putLostFile,
  remove,
  type FileRecord,
  type ManifestReader,
} from '../../manifest/index.ts';
import { type FamilySchema, familySettings } from '../../../base/model/index.ts';
import { type DamagedFile, verifyFile } from '../file_check.ts';
import { clipToRecord, salvageFile } from '../lost_rows.ts';
import type { RepairPlan } from './plan.ts';
import { referenceOf } from './tables.ts';

/** Plans to replace the damaged files that may be repaired, and to set them aside. */
export async function planFileRepairs(
  plan: RepairPlan,
  damaged: readonly DamagedFile[],
): Promise<void> {
  const pathsBySize = new Map<number, string[]>();
  for (const { path } of damaged) {
    const size = (await plan.fs.stat(path))?.sizeBytes;
    if (size !== undefined) pathsBySize.getOrInsert(size, []).push(path);
  }
  for (const file of damaged.filter(({ isRepairable }) => isRepairable)) {
    // The record of a reference or a part says too little to recognize its file.
    const size = file.records.find(isWholeFile)?.sizeBytes ?? -1;
    const found = await findMisplaced(plan, file, pathsBySize.get(size) ?? []);
    await (found === null ? planSalvage(plan, file) : planCopy(plan, file, found));
  }
}

/** Returns the one path in `candidates` that is this file, intact, under a wrong name. */
async function findMisplaced(
  { work }: RepairPlan,
  file: DamagedFile,
  candidates: readonly string[],
): Promise<string | null> {
  const found: string[] = [];
  for (const path of candidates.filter((other) => other !== file.path)) {
    try {
      await verifyFile(work, { ...file, path }, 'cells');
      found.push(path);
    } catch (error) {
      if (!(error instanceof CorruptionException)) throw error;
    }
  }
  return found.length === 1 ? found[0]! : null;
}

/** Copies instead of renaming, so that nothing changes before the manifest does. */
async function planCopy(plan: RepairPlan, file: DamagedFile, found: string): Promise<void> {
  const { fs } = plan;
  plan.actions.push(`replace ${file.path} by its content, found intact in ${found}`);
  if ((await fs.stat(file.path)) !== null) plan.unwanted.push(file.path);
  plan.fileSteps.push(async () => {
    const path = newPathBeside(plan, file);
    await fs.ensureFolder(parentOf(path));
    await copySynced(fs, found, path);
    await fs.syncFolder(parentOf(path));
    for (const record of file.records) {
      plan.apply(put('file', { ...record, path: plan.layout.relative(path) }));
    }
  });
}

function newPathBeside(plan: RepairPlan, { path }: DamagedFile): string {
  const name = Buffer.from(plan.work.env.random.bytes(16)).toString('hex');
  return `${parentOf(path)}/${name}${path.endsWith('.history') ? '.history' : ''}`;
}

/** Plans the salvage of one file, and records what is lost. */
async function planSalvage(plan: RepairPlan, file: DamagedFile): Promise<void> {
  const { path, records } = file;
  const salvaged = await salvageFile(plan.work, file);
  const kept: FileRecord[] = [];
  for (const record of records) {
    const isLostHistory = record.kind === 'history' && salvaged.lost.length > 0;
    if (isLostHistory) loseHistory(plan, path, record);
    else loseRows(plan, path, record, salvaged);
    if (isLostHistory || salvaged.cellCount === 0) forget(plan, record);
    else kept.push(record);
  }
  // An incremental backup needs the archive's files, also if the table has compacted them since.
  const isArchived = records.some(({ regionId }) => regionId === null);
  if (isArchived && salvaged.lost.length > 0) plan.endsBackupChains = true;
  plan.fileSteps.push(async () => {
    const remainder = kept.length === 0 ? null : await rewrite(plan, file, salvaged, kept);
    if (salvaged.lost.length > 0) remember(plan, file, remainder);
  });
  if ((await plan.fs.stat(path)) === null) {
    plan.actions.push(`go on without the missing ${path}`);
    return;
  }
  plan.unwanted.push(path);
  plan.actions.push(`salvage ${salvaged.cellCount} cell(s) of ${path} and set it aside`);
}

/** Writes the whole blocks into a new file for these records, and returns its relative path. */
async function rewrite(
  plan: RepairPlan,
  file: DamagedFile,
  planned: Salvaged,
  records: readonly FileRecord[],
): Promise<string> {
  const { work, fs } = plan;
  const path = newPathBeside(plan, file);
  const summary = await writeBlocks(fs, path, writerOptions(plan, records[0]!), async (onBlock) => {
    // A failing disk may lose more on the second pass than the report says.
    if (isDeepStrictEqual(await salvageFile(work, file, onBlock), planned)) return;
    const message = `cannot salvage ${file.path}: its damage has changed; run the repair again`;
    throw new IoException(message, file.path);
  });
  await fs.syncFolder(parentOf(path));
  for (const record of records) plan.apply(put('file', salvagedRecord(plan, record, summary!)));
  return plan.layout.relative(path);
}

/** Keeps the live records of a file, so that a later repair can take the file back. */
function remember(plan: RepairPlan, file: DamagedFile, remainder: string | null): void {
  const records = file.records
    .filter((one) => one.kind !== 'history' && one.regionId !== null && one.removedTso === null)
    .map((record) => ({ ...record, reference: referenceOf(plan.state, record) }));
  if (records.length > 0) plan.apply(putLostFile({ path: records[0]!.path, records, remainder }));
}

function writerOptions(plan: RepairPlan, record: FileRecord): HFileWriterOptions {
  const createdMs = plan.work.env.clock.nowMs();
  const common = { createdMs, hasTags: record.flags.includes('tags') };
  const family = ownerOf(plan.state, record)?.family;
  if (family === undefined) return common;
  const settings = familySettings(family);
  return {
    ...common,
    ...familyFileOptions(settings),
  };
}

export interface Owner {
  readonly kind: 'rows' | 'snapshot';
  readonly name: string;
  readonly family: FamilySchema | undefined;
}

/** Returns the table or snapshot that a record belongs to. */
export function ownerOf(manifest: ManifestReader, { tableId, familyId }: FileRecord): Owner | null {
  const isIt = (ids: Readonly<Record<string, number>>) => (family: FamilySchema) =>
    ids[family.name] === familyId;
  const table = manifest.get('table', tableId);
  if (table !== undefined) {
    const all = table.schemas.flatMap(({ schema, familyIds }) =>
      schema.families.filter(isIt(familyIds)),
    );
    return { kind: 'rows', name: table.name, family: all.at(-1) };
  }
  for (const { name, tables, schemas } of manifest.all('snapshot')) {
    const i = tables.findIndex(({ id }) => id === tableId);
    if (i < 0) continue;
    return {
      kind: 'snapshot',
      name,
      family: schemas[i]?.families.find(isIt(tables[i]!.familyIds)),
    };
  }
  return null;
}

function loseRows(plan: RepairPlan, path: string, record: FileRecord, { lost }: Salvaged): void {
  const owner = ownerOf(plan.state, record);
  // A record without a region only repeats another one, for the log's archive.
  if (owner === null || record.regionId === null) return;
  for (const gap of lost) {
    const rows = clipToRecord(gap, record);
    if (rows === null) continue;
    plan.lose({
      kind: owner.kind,
      path,
      table: owner.name,
      family: owner.family?.name ?? null,
      ...rows,
      firstTso: record.stamp?.writeNumber ?? record.minWriteNumber,
      lastTso: record.stamp?.writeNumber ?? record.maxWriteNumber,
    });
  }
}

/** Reads of the past are refused rather than answered in part: the table's GC horizon moves up. */
function loseHistory(plan: RepairPlan, path: string, record: FileRecord): void {
  const name = floorSetting(record.tableId);
  const lastTso = record.dropTso ?? 0n;
  if (BigInt(plan.state.get('setting', name)?.value ?? 0) < lastTso) {
    plan.apply(put('setting', { name, value: lastTso.toString() }));
  }
  plan.lose({ kind: 'history', path, table: ownerOf(plan.state, record)?.name ?? null, lastTso });
}

function forget(plan: RepairPlan, { id }: FileRecord): void {
  plan.apply(remove('file', id));
  for (const snapshot of [...plan.state.all('snapshot')]) {
    const fileIds = snapshot.fileIds.filter((known) => known !== id);
    plan.apply(put('snapshot', { ...snapshot, fileIds }));
  }
}

function salvagedRecord(plan: RepairPlan, record: FileRecord, summary: HFileSummary): FileRecord {
  const { sizeBytes, cellCount, firstKey, lastKey, writeMin, writeMax } = summary;
  return {
    ...record,
    path: plan.layout.relative(summary.path),
    ...(record.stamp === null ? { minWriteNumber: writeMin, maxWriteNumber: writeMax } : {}),
    ...(isWholeFile(record)
      ? { sizeBytes, cellCount, firstRow: rowOfKey(firstKey!), lastRow: rowOfKey(lastKey!) }
      : { sizeBytes: Math.min(sizeBytes, record.sizeBytes) }),
  };
}
