/** The manifest's files on the disk: one record file that is appended to, and CURRENT, which names it. */
import {
  CorruptionException,
  type Env,
  type FileHandle,
  FileNotFoundException,
  type FileSystem,
  rewriteTail,
  type UnsyncedTail,
} from '../../io/index.ts';
import {
  type CurrentPointer,
  decodeCurrent,
  decodeHeader,
  encodeCurrent,
  encodeHeader,
  encodeRecord,
  type FileIdentity,
  FORMAT_VERSION,
  generationOf,
  HEADER_SIZE,
  KIND_EDITS,
  manifestFileName,
  type RecordSpan,
  scanRecords,
  versionOf,
} from './format.ts';

export const CURRENT = 'CURRENT';
const CURRENT_NEW = 'CURRENT.new';

/**
 * An open record file. Appends are one at a time. Invariants: bytes below `syncedTo` are on the disk; `endAt` is a multiple
 * of 8 and is where the next record goes.
 */
export class RecordFile {
  readonly path: string;
  readonly identity: FileIdentity;
  readonly version: number;
  readonly #handle: FileHandle;
  #endAt: number;
  #syncedTo: number;
  #tail: UnsyncedTail | null = null;

  constructor(
    handle: FileHandle,
    identity: FileIdentity,
    at: { version: number; endAt: number; syncedTo: number },
  ) {
    this.path = handle.path;
    this.identity = identity;
    this.version = at.version;
    this.#handle = handle;
    this.#endAt = at.endAt;
    this.#syncedTo = at.syncedTo;
  }

  get endAt(): number {
    return this.#endAt;
  }

  get syncedTo(): number {
    return this.#syncedTo;
  }

  /** False if the disk was too full for `recoverTail`. The next `append` then begins with that. */
  get isRecovered(): boolean {
    return this.#tail === null;
  }

  /** Makes the file of a generation, replacing what an interrupted attempt left. Not synced. */
  static async create(fs: FileSystem, folder: string, identity: FileIdentity): Promise<RecordFile> {
    const path = `${folder}/${manifestFileName(identity.generation)}`;
    const handle = await fs.open(path, 'write');
    try {
      await handle.truncate(0);
      await handle.write(encodeHeader(identity), 0);
    } catch (error) {
      await handle.close();
      await fs.remove(path);
      throw error;
    }
    return new RecordFile(handle, identity, {
      version: FORMAT_VERSION,
      endAt: HEADER_SIZE,
      syncedTo: 0,
    });
  }

  /**
   * Appends a record and returns its bytes. If it throws, the end did not move, and bytes may lie
   * after it.
   */
  async append(kind: number, payload: Uint8Array): Promise<Uint8Array> {
    const failure = this.#tail === null ? null : await this.#rewriteTail(this.#tail);
    if (failure !== null) throw failure;
    const record = encodeRecord(payload, {
      generation: this.identity.generation,
      at: this.#endAt,
      kind,
      syncedTo: this.#syncedTo,
    });
    await this.#handle.write(record, this.#endAt);
    this.#endAt += record.length;
    return record;
  }

  async sync(): Promise<void> {
    const endAt = this.#endAt;
    await this.#handle.sync();
    this.#syncedTo = endAt;
  }

  /** Truncates the partial record that a failed append left. */
  async cutTail(): Promise<void> {
    await this.#handle.truncate(this.#endAt);
    await this.#handle.sync();
  }

  /**
   * Recovers the tail after a crash. `bytes` are those from `syncedTo` to `endAt`, and the file is
   * truncated after them.
   */
  async recoverTail(bytes: Uint8Array, sizeBytes: number): Promise<void> {
    const cutAt = sizeBytes > this.#endAt ? this.#endAt : null;
    if (bytes.length === 0 && cutAt === null) return;
    this.#tail = { bytes, at: this.#syncedTo, cutAt };
    await this.#rewriteTail(this.#tail);
  }

  async #rewriteTail(tail: UnsyncedTail): Promise<Error | null> {
    const failure = await rewriteTail(this.#handle, tail);
    if (failure !== null) return failure;
    this.#tail = null;
    this.#syncedTo = this.#endAt;
    return null;
  }

  close(): Promise<void> {
    return this.#handle.close();
  }
}

/** Writes CURRENT.new, pointing to `file`, which must be synced. CURRENT itself is unchanged. */
export async function prepareSwitch(
  fs: FileSystem,
  folder: string,
  file: RecordFile,
): Promise<void> {
  await writePointer(fs, folder, file);
  await fs.syncFolder(folder); // The file's entry must be durable before CURRENT names it.
}

/** As `prepareSwitch`, for a file whose folder entry is durable already. */
export async function writePointer(
  fs: FileSystem,
  folder: string,
  file: RecordFile,
): Promise<void> {
  await using handle = await fs.open(`${folder}/${CURRENT_NEW}`, 'write');
  await handle.truncate(0);
  await handle.write(encodeCurrent({ ...file.identity, syncedTo: file.syncedTo }), 0);
  await handle.sync();
  await handle.close();
}

/** Makes the prepared pointer CURRENT. If this throws, either file may be the current one after a crash. */
export async function performSwitch(fs: FileSystem, folder: string): Promise<void> {
  await renamePointer(fs, folder);
  await fs.syncFolder(folder);
}

/** As `performSwitch`, but the caller syncs the folder. */
export const renamePointer = (fs: FileSystem, folder: string): Promise<void> =>
  fs.rename(`${folder}/${CURRENT_NEW}`, `${folder}/${CURRENT}`);

/** A record file as read from disk, with its intact records. */
export interface FoundFile {
  readonly path: string;
  readonly identity: FileIdentity;
  readonly version: number;
  readonly buf: Uint8Array;
  readonly records: readonly RecordSpan[];
  readonly endAt: number;
  readonly syncedTo: number;
}

/**
 * Reads CURRENT and the file that it names, changing nothing. Null if the folder is absent or holds no manifest. Throws
 * CorruptionException or NewerVersionException.
 */
export async function findCurrent(fs: FileSystem, folder: string): Promise<FoundFile | null> {
  const names = await listOrEmpty(fs, folder);
  if (!names.includes(CURRENT)) {
    await refuseLostPointer(fs, folder, names);
    return null;
  }
  const currentPath = `${folder}/${CURRENT}`;
  const pointer = decodeCurrent(await fs.readFile(currentPath), currentPath);
  const path = `${folder}/${manifestFileName(pointer.generation)}`;
  if (!names.includes(manifestFileName(pointer.generation))) {
    throw new CorruptionException(`the file that ${currentPath} names is missing`, path, 0);
  }
  const buf = await fs.readFile(path);
  checkIdentity(decodeHeader(buf, path), pointer, path);
  const version = versionOf(buf);
  return { path, identity: pointer, version, buf, ...scanRecords(buf, path, pointer) };
}

function checkIdentity(found: FileIdentity, wanted: CurrentPointer, path: string): void {
  if (found.generation !== wanted.generation) {
    throw new CorruptionException(
      `generation ${found.generation} instead of ${wanted.generation}`,
      path,
      0,
    );
  }
  if (found.storeId !== wanted.storeId) {
    throw new CorruptionException(
      `the file belongs to store ${found.storeId}, CURRENT to ${wanted.storeId}`,
      path,
      0,
    );
  }
}

/** Lists a folder; an absent one is empty. */
export async function listOrEmpty(fs: FileSystem, folder: string): Promise<string[]> {
  try {
    return await fs.list(folder);
  } catch (error) {
    if (error instanceof FileNotFoundException) return [];
    throw error;
  }
}

/**
 * Throws CorruptionException for a missing CURRENT, unless the files show that the store's creation
 * was interrupted before its first edit.
 */
async function refuseLostPointer(
  fs: FileSystem,
  folder: string,
  names: readonly string[],
): Promise<void> {
  for (const name of names) {
    const generation = generationOf(name);
    if (generation === null) continue;
    const path = `${folder}/${name}`;
    const buf = await fs.readFile(path);
    const { records } = scanRecords(buf, path, { generation, syncedTo: 0 });
    if (generation > 1 || records.some((record) => record.kind === KIND_EDITS)) {
      throw new CorruptionException(`CURRENT is missing beside ${name}`, `${folder}/${CURRENT}`, 0);
    }
  }
}

/**
 * Opens a found file for appending, syncs its tail and removes other generations. The rename that
 * made the file current must be durable.
 */
export async function openFound(env: Env, folder: string, found: FoundFile): Promise<RecordFile> {
  const { fs } = env;
  const handle = await fs.open(found.path, 'write');
  const file = new RecordFile(handle, found.identity, found);
  try {
    await file.recoverTail(found.buf.subarray(found.syncedTo, found.endAt), found.buf.length);
    await removeOthers(fs, folder, found.identity.generation);
  } catch (error) {
    await file.close();
    throw error;
  }
  return file;
}

async function removeOthers(fs: FileSystem, folder: string, generation: number): Promise<void> {
  for (const name of await fs.list(folder)) {
    const other = generationOf(name);
    if (name === CURRENT_NEW || (other !== null && other !== generation)) {
      await fs.remove(`${folder}/${name}`);
    }
  }
}

/** Removes the file of a generation that is no longer, or never became, current. */
export async function removeGeneration(
  fs: FileSystem,
  folder: string,
  generation: number,
): Promise<void> {
  await fs.remove(`${folder}/${manifestFileName(generation)}`);
}
