/** Rebuilds the manifest's state from whatever is left of its files, and writes it back. */
import { CorruptionException, type Env, type FileSystem, overriding } from '../../io/index.ts';
import {
  type CurrentPointer,
  decodeCurrent,
  generationOf,
  HEADER_SIZE,
  maintainsLogStart,
  manifestFileName,
  type RecordSpan,
  versionOf,
  wholeRecords,
} from './format.ts';
import { createRecordFile, decodeEdits } from './journal.ts';
import { DataLayout } from './layout.ts';
import { LOG_FLUSHED, LOG_START } from './log_bounds.ts';
import { stateOfNewStore } from './manifest.ts';
import { ManifestCopy, manifestCopyPath, readImage } from './manifest_copy.ts';
import { Packer } from './pack.ts';
import { CURRENT, listOrEmpty, performSwitch, prepareSwitch } from './record_file.ts';
import { ONLY } from './records.ts';
import { type ManifestState, put, remove } from './state.ts';

export interface SalvagedManifest {
  readonly state: ManifestState;
  /** The records have no gap, and reach the generation and offset that CURRENT states, if any. */
  readonly isUnbroken: boolean;
  /** Two sources agree on where the records end. */
  readonly isConfirmed: boolean;
  /** Where the last whole record ends. */
  readonly endAt: number;
  /** The manifest's files that were found. */
  readonly paths: readonly string[];
  /** Above every generation that was found. */
  readonly nextGeneration: number;
}

interface Source {
  readonly path: string;
  readonly generation: number;
  /** Null if the header is damaged. */
  readonly version: number | null;
  readonly buf: Uint8Array;
  readonly records: readonly RecordSpan[];
}

/**
 * Applies every whole record of the record file and of its copy; changes nothing. Files of another
 * store than `storeId` are ignored. Throws NewerVersionException and IoException.
 */
export async function salvageManifest(
  env: Env,
  dir: string,
  storeId: string | null,
): Promise<SalvagedManifest> {
  const { manifest: folder } = new DataLayout(dir);
  const names = await listOrEmpty(env.fs, folder);
  const files: Source[] = [];
  for (const name of names) {
    const generation = generationOf(name);
    if (generation === null) continue;
    files.push(...(await readSource(env.fs, `${folder}/${name}`, generation, storeId)));
  }
  const copies = await readSource(env.fs, manifestCopyPath(dir), null, storeId);
  const pointer = names.includes(CURRENT) ? await readPointer(env.fs, folder, storeId) : null;
  const generation = chooseGeneration(files, copies, pointer);
  const sources = [...files, ...copies].filter((source) => source.generation === generation);
  const state = stateOfNewStore(env);
  if (storeId !== null) state.apply(put('store', { ...state.get('store', ONLY)!, storeId }));
  const { endAt, hasGap } = applyRecords(state, sources);
  const syncedSize = pointer?.generation === generation ? pointer.syncedTo : 0;
  const isOutdated = (pointer?.generation ?? 0) > generation;
  const atEnd = sources.filter(({ records }) => records.at(-1)?.nextAt === endAt);
  const generations = [...names.map(generationOf), copies[0]?.generation, pointer?.generation];
  const own = names.filter((name) => name === CURRENT || generationOf(name) !== null);
  return {
    state,
    isUnbroken: sources.length > 0 && !hasGap && !isOutdated && endAt >= syncedSize,
    isConfirmed: atEnd.length === 2 || syncedSize === endAt,
    endAt,
    paths: [...own.map((name) => `${folder}/${name}`), ...copies.map(({ path }) => path)],
    nextGeneration: 1 + Math.max(0, ...generations.map((found) => found ?? 0)),
  };
}

/** Returns the file if it has whole records. Its name gives the generation if the header cannot. */
async function readSource(
  fs: FileSystem,
  path: string,
  named: number | null,
  storeId: string | null,
): Promise<Source[]> {
  const image = await readImage(fs, path);
  if (image !== null && storeId !== null && image.identity.storeId !== storeId) return [];
  const generation = image?.identity.generation ?? named;
  if (generation === null) return [];
  const buf = image?.buf ?? (await fs.readFile(path));
  const records = wholeRecords(buf, generation);
  const version = image === null ? null : versionOf(buf);
  return records.length === 0 ? [] : [{ path, generation, version, buf, records }];
}

async function readPointer(
  fs: FileSystem,
  folder: string,
  storeId: string | null,
): Promise<CurrentPointer | null> {
  const path = `${folder}/${CURRENT}`;
  try {
    const pointer = decodeCurrent(await fs.readFile(path), path);
    return storeId === null || pointer.storeId === storeId ? pointer : null;
  } catch (error) {
    if (error instanceof CorruptionException) return null;
    throw error;
  }
}

/** Of two generations that nothing points at, the lower is chosen: the higher may be unfinished. */
function chooseGeneration(
  files: readonly Source[],
  copies: readonly Source[],
  pointer: CurrentPointer | null,
): number {
  const all = [...files, ...copies].map(({ generation }) => generation);
  const least = Math.max(pointer?.generation ?? 0, copies[0]?.generation ?? 0);
  if (pointer?.generation === least && all.includes(least)) return least;
  const later = files.map(({ generation }) => generation).filter((found) => found >= least);
  return later.length > 0 ? Math.min(...later) : Math.max(0, ...all);
}

function applyRecords(
  state: ManifestState,
  sources: readonly Source[],
): { endAt: number; hasGap: boolean } {
  const packer = new Packer();
  const all = sources.flatMap((source) => source.records.map((record) => ({ source, record })));
  let endAt = HEADER_SIZE;
  let hasGap = false;
  for (const { source, record } of all.sort((a, b) => a.record.at - b.record.at)) {
    const { at, payloadAt, payloadLength } = record;
    if (at < endAt) continue;
    hasGap ||= at > endAt;
    endAt = record.nextAt;
    const payload = source.buf.subarray(payloadAt, payloadAt + payloadLength);
    for (const edit of decodeEdits(packer, payload, { path: source.path, at })) state.apply(edit);
  }
  if (sources.some(({ version }) => version !== null && !maintainsLogStart(version))) {
    state.apply(remove('setting', LOG_START));
  }
  // A repair may lose the record of a flush, and the WAL then has to supply those cells.
  state.apply(remove('setting', LOG_FLUSHED));
  return { endAt, hasGap };
}

/** Makes `state` the manifest of the folder, atomically, as a new generation. Throws IoException. */
export async function replaceManifest(
  env: Env,
  dir: string,
  state: ManifestState,
  generation: number,
): Promise<void> {
  const { manifest: folder } = new DataLayout(dir);
  await env.fs.ensureFolder(folder);
  await env.fs.syncFolder(dir);
  const identity = { generation, storeId: state.get('store', ONLY)!.storeId };
  // Without CURRENT, a later salvage would take a half-written file for the newest manifest.
  const fs = overriding(env.fs, { open: (path, mode) => env.fs.open(`${path}.new`, mode) });
  const edits = state.capture();
  const file = await createRecordFile({ ...env, fs }, folder, new Packer(), identity, edits);
  await file.close();
  const path = `${folder}/${manifestFileName(generation)}`;
  await env.fs.rename(`${path}.new`, path);
  await prepareSwitch(env.fs, folder, file);
  await performSwitch(env.fs, folder);
  await new ManifestCopy(env.fs, dir, null).follow({ path, endAt: file.endAt }, new Uint8Array(0));
}
