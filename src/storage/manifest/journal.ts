/**
 * Appends batches of edits to the manifest's record file, and replaces an oversized file with a new
 * one that starts with a checkpoint. `Manifest` decides when a batch is applied in memory.
 */
import {
  CorruptionException,
  DiskFullException,
  type Env,
  StoreException,
  isError,
  lacksDescriptors,
  parentOf,
} from '../../io/index.ts';
import { FORMAT_VERSION, generationOf, KIND_CHECKPOINT, KIND_EDITS } from './format.ts';
import type { ManifestCopy } from './manifest_copy.ts';
import { encodedSizeMax, type Packer } from './pack.ts';
import {
  type FoundFile,
  performSwitch,
  prepareSwitch,
  RecordFile,
  removeGeneration,
  renamePointer,
  writePointer,
} from './record_file.ts';
import { type AnyEdit, packEdit, unpackEdit } from './state.ts';

/** Edits per checkpoint record: about 2 ms of encoding before the event loop runs again. */
const CHECKPOINT_CHUNK = 100;

/**
 * The size up to which commits, or the edits of a checkpoint, are combined into one record. A
 * larger one gets its own record, so combining never exceeds the record size limit.
 */
export const SHARED_BYTES_MAX: number = 1 << 22;

/** The edits of a record. Throws CorruptionException naming its place, or NewerVersionException. */
export function decodeEdits(
  packer: Packer,
  payload: Uint8Array,
  place: { path: string; at: number },
): AnyEdit[] {
  try {
    const raw = packer.decode(payload);
    if (!Array.isArray(raw)) throw new Error('list of edits expected');
    return raw.map((edit) => unpackEdit(edit, place.path, FORMAT_VERSION));
  } catch (error) {
    if (error instanceof StoreException) throw error;
    const why = isError(error) ? error.message : String(error);
    throw new CorruptionException(`record cannot be decoded (${why})`, place.path, place.at, {
      cause: error,
    });
  }
}

/** Yields all edits of a record file, in order. */
export function* editsOf(packer: Packer, found: FoundFile): Generator<AnyEdit> {
  for (const { at, payloadAt, payloadLength } of found.records) {
    const payload = found.buf.subarray(payloadAt, payloadAt + payloadLength);
    yield* decodeEdits(packer, payload, { path: found.path, at });
  }
}

/**
 * The manifest's files on disk. Calls of `append`, `switchTo` and `replaceFile` must not overlap.
 * `writeCheckpoint` may run concurrently with `append`.
 */
export class Journal {
  readonly #env: Env;
  readonly #folder: string;
  readonly #packer: Packer;
  readonly #copy: ManifestCopy;
  #file: RecordFile;
  #checkpointEndAt: number;
  #torn = false;
  #uncertain = false;
  /** Edits were appended beyond the `syncedTo` recorded in CURRENT. */
  #hasAppended = false;
  #isParentSynced = true;
  #generationMin = 0;
  /** The generation that CURRENT named before, until its replacement is durable. */
  #replaced: number | null = null;

  constructor(
    env: Env,
    folder: string,
    packer: Packer,
    file: RecordFile,
    checkpointEndAt: number,
    copy: ManifestCopy,
  ) {
    this.#copy = copy;
    this.#env = env;
    this.#folder = folder;
    this.#packer = packer;
    this.#file = file;
    this.#checkpointEndAt = checkpointEndAt;
  }

  /** Bytes of the checkpoint at the start of the record file. */
  get checkpointBytes(): number {
    return this.#checkpointEndAt;
  }

  /** Bytes of the edits after the checkpoint. */
  get editBytes(): number {
    return this.#file.endAt - this.#checkpointEndAt;
  }

  get generation(): number {
    return this.#file.identity.generation;
  }

  /**
   * False until `replaceFile` if the file has an older format, or if an append left bytes that
   * could not be truncated.
   */
  get isAppendable(): boolean {
    return !this.#torn && this.#file.version === FORMAT_VERSION;
  }

  /** As `RecordFile#isRecovered`. */
  get isRecovered(): boolean {
    return this.#file.isRecovered;
  }

  /** Whether this process has appended to the record file. */
  get hasAppended(): boolean {
    return this.#hasAppended;
  }

  /**
   * True after a write, a sync or the replacement of CURRENT failed. The state on disk is then
   * unknown, so nothing more may be written.
   */
  get uncertain(): boolean {
    return this.#uncertain;
  }

  /**
   * Makes the next `append` sync the data folder first. A killed process may have left entries there
   * unsynced, such as the copy's, and only new edits can come to depend on them.
   */
  syncParentBeforeAppend(): void {
    this.#isParentSynced = false;
  }

  /**
   * Writes one record of edits and syncs it. After an IoException, unless `uncertain` is set, the
   * record was not stored and a retry may succeed.
   */
  async append(edits: readonly unknown[], copying: { readonly mustSync: boolean }): Promise<void> {
    const payload = this.#packer.encode(edits);
    if (this.#replaced !== null) await this.#finishSwitch();
    if (!this.#isParentSynced) {
      await this.#markUncertainOnError(
        this.#env.fs.syncFolder(parentOf(this.#folder)),
        (error) => error instanceof DiskFullException || lacksDescriptors(error),
      );
    }
    this.#isParentSynced = true;
    let record: Uint8Array;
    try {
      record = await this.#file.append(KIND_EDITS, payload);
    } catch (error) {
      if (error instanceof DiskFullException) await this.#cutTail();
      else this.#uncertain = true;
      throw error;
    }
    await this.#markUncertainOnError(this.#file.sync());
    this.#hasAppended = true;
    await this.#copy.follow(this.#file, record, copying);
  }

  async #markUncertainOnError(
    step: Promise<void>,
    isHarmless?: (error: unknown) => boolean,
  ): Promise<void> {
    try {
      await step;
    } catch (error) {
      this.#uncertain ||= !isHarmless?.(error);
      throw error;
    }
  }

  async #cutTail(): Promise<void> {
    try {
      await this.#file.cutTail();
    } catch (error) {
      if (!(error instanceof StoreException)) throw error;
      this.#torn = true;
    }
  }

  /** Makes the next checkpoint leave out `count` generations. */
  skipGenerations(count: number): void {
    this.#generationMin = this.generation + 1 + count;
  }

  /** Writes a new record file that holds these edits, synced, and does not use it yet. Removes it again if that fails. */
  async writeCheckpoint(edits: readonly AnyEdit[]): Promise<RecordFile> {
    const generation = Math.max(this.generation + 1, this.#generationMin);
    const identity = { ...this.#file.identity, generation };
    return createRecordFile(this.#env, this.#folder, this.#packer, identity, edits);
  }

  /**
   * Appends the batches committed since the checkpoint was captured to `file`, and makes it
   * current. After an IoException, unless `uncertain` is set, no edit is lost and appends may go on.
   */
  async switchTo(file: RecordFile, batches: readonly (readonly unknown[])[]): Promise<void> {
    const { fs } = this.#env;
    const checkpointEndAt = file.endAt;
    try {
      if (this.#replaced !== null) await this.#finishSwitch();
      for (const batch of batches) await file.append(KIND_EDITS, this.#packer.encode(batch));
      if (batches.length > 0) await file.sync();
      await prepareSwitch(fs, this.#folder, file);
    } catch (error) {
      await discard(this.#env, this.#folder, file);
      throw error;
    }
    const old = this.#file;
    this.#file = file;
    this.#checkpointEndAt = checkpointEndAt;
    this.#torn = false;
    this.#hasAppended = false;
    this.#replaced = old.identity.generation;
    await this.#markUncertainOnError(renamePointer(fs, this.#folder)).finally(() => old.close());
    await this.#finishSwitch();
  }

  /** Makes the new CURRENT durable. If no descriptor is free for that, the next write tries again. */
  async #finishSwitch(): Promise<void> {
    const { fs } = this.#env;
    const replaced = this.#replaced!;
    await this.#markUncertainOnError(fs.syncFolder(this.#folder), lacksDescriptors);
    this.#replaced = null;
    await this.#copy.follow(this.#file, new Uint8Array(0));
    await removeGeneration(fs, this.#folder, replaced);
  }

  /** Replaces the record file by a new one with these edits. Errors as `switchTo`. */
  async replaceFile(edits: readonly AnyEdit[]): Promise<void> {
    await this.switchTo(await this.writeCheckpoint(edits), []);
  }

  /** Removes what is left of earlier generations, durably. */
  async eraseBelow(generation: number): Promise<void> {
    const { fs } = this.#env;
    for (const found of (await fs.list(this.#folder)).map(generationOf)) {
      if (found !== null && found < generation) await removeGeneration(fs, this.#folder, found);
    }
    await fs.syncFolder(this.#folder);
  }

  /** Removes a file from `writeCheckpoint` that will not be switched to. */
  discard(file: RecordFile): Promise<void> {
    return discard(this.#env, this.#folder, file);
  }

  /**
   * Records the file's length in CURRENT, so that a later truncation is detected, and closes it.
   */
  async close(): Promise<void> {
    try {
      if (this.#hasAppended && !this.#torn && !this.#uncertain) await this.#updateCurrent();
    } finally {
      await this.#file.close();
    }
  }

  async #updateCurrent(): Promise<void> {
    const { fs } = this.#env;
    try {
      await writePointer(fs, this.#folder, this.#file);
      await performSwitch(fs, this.#folder);
    } catch (error) {
      // The old CURRENT is still valid: it names the same file, with a smaller `syncedTo`.
      if (!(error instanceof StoreException)) throw error;
    }
  }
}

/** Makes a record file with a checkpoint of these edits, synced. */
export async function createRecordFile(
  env: Env,
  folder: string,
  packer: Packer,
  identity: { generation: number; storeId: string },
  edits: readonly AnyEdit[],
): Promise<RecordFile> {
  const file = await RecordFile.create(env.fs, folder, identity);
  try {
    for (const chunk of chunksOf(edits)) await file.append(KIND_CHECKPOINT, packer.encode(chunk));
    await file.sync();
  } catch (error) {
    await discard(env, folder, file);
    throw error;
  }
  return file;
}

/** The edits of a checkpoint, packed, record by record. */
function* chunksOf(edits: readonly AnyEdit[]): Generator<unknown[]> {
  let chunk: unknown[] = [];
  let bytes = 0;
  for (const edit of edits) {
    const packed = packEdit(edit);
    const size = encodedSizeMax(packed);
    const isFull = chunk.length === CHECKPOINT_CHUNK || bytes + size > SHARED_BYTES_MAX;
    if (isFull && chunk.length > 0) {
      yield chunk;
      chunk = [];
      bytes = 0;
    }
    chunk.push(packed);
    bytes += size;
  }
  if (chunk.length > 0) yield chunk;
}

async function discard(env: Env, folder: string, file: RecordFile): Promise<void> {
  await file.close();
  await removeGeneration(env.fs, folder, file.identity.generation);
}
