/**
 * Writes, copies and verifies files by their length and CRC-32. It is the CRC of gzip and zip, so
 * other tools can check it.
 */
import { crc32 } from 'node:zlib';
import {
  CorruptionException,
  FileNotFoundException,
  ReadOnlyException,
  parentOf,
  syncFile,
} from '../../io/index.ts';
import type { ChunkReader, Env, FolderAccess, Sink } from '../../io/index.ts';
import type { Work } from './index.ts';
import { FileSink } from './file_sink.ts';
import { refuseBucket } from '../../storage/manifest/index.ts';

/**
 * Bytes read, checked and written at once. One thread writes what another has just read, from the
 * processor's cache. 4 MB outgrows that cache and costs a third more work; with 256 KB the
 * handovers between the threads cost as much.
 */
export const CHUNK_SIZE: number = 1024 * 1024;
/** The chunk size under a rate limit: small, so that a cancellation is noticed soon. */
const PACED_PIECE_SIZE: number = 256 * 1024;
/** Bytes to take at once. */
export const pieceSize = ({ isPaced }: Work): number => (isPaced ? PACED_PIECE_SIZE : CHUNK_SIZE);

/** A file as a manifest lists it. */
export interface FileEntry {
  /** Relative to the folder of the manifest, '/' between parts. */
  readonly path: string;
  readonly sizeBytes: number;
  /** 8 hex digits. */
  readonly crc32: string;
}

export type FileFacts = Omit<FileEntry, 'path'>;

/** Passes all chunks of a file to `use`. */
export type Chunks = (use: ChunkReader) => Promise<void>;

export const crcText = (crc: number): string => (crc >>> 0).toString(16).padStart(8, '0');

/** Writes a new file from its start to its end. */
export class CheckedWriter {
  readonly #work: Work;
  readonly #sink: Sink;
  #chunks: Uint8Array[] = [];
  #gathered = 0;
  #written = 0;
  #crc = 0;

  private constructor(work: Work, sink: Sink) {
    this.#work = work;
    this.#sink = sink;
  }

  /** Returns a writer of a sink, or of a local file that must not exist. */
  static async create(work: Work, to: Sink | string): Promise<CheckedWriter> {
    const sink = typeof to === 'string' ? await FileSink.create(work.env, to) : to;
    return new CheckedWriter(work, sink);
  }

  /** Bytes so far. */
  get sizeBytes(): number {
    return this.#written + this.#gathered;
  }

  /** Buffers bytes, which must not change until the next `drain`. Returns true if that is due. */
  add(bytes: Uint8Array): boolean {
    if (bytes.length > 0) this.#chunks.push(bytes);
    this.#gathered += bytes.length;
    return this.#gathered >= pieceSize(this.#work);
  }

  /** Writes what was gathered. */
  async drain(): Promise<void> {
    const chunks = this.#chunks;
    if (chunks.length === 0) return;
    const data = chunks.length === 1 ? chunks[0]! : Buffer.concat(chunks);
    this.#chunks = [];
    this.#gathered = 0;
    this.#crc = crc32(data, this.#crc);
    await this.#sink.write(data);
    this.#written += data.length;
    await this.#work.step(data.length);
  }

  async write(bytes: Uint8Array): Promise<void> {
    if (this.add(bytes)) await this.drain();
  }

  /** Syncs and closes the file, and returns its entry under `path`. The caller syncs the folder. */
  async finish(path: string): Promise<FileEntry> {
    await this.drain();
    await this.#sink.finish();
    return { path, sizeBytes: this.#written, crc32: crcText(this.#crc) };
  }

  /** Closes and removes it. */
  abort(): Promise<void> {
    return this.#sink.abort();
  }
}

/** Reads a file in chunks, which the caller may keep. Throws FileNotFoundException. */
export async function* chunksOf(env: Env, path: string): AsyncGenerator<Uint8Array> {
  await using handle = await env.fs.open(path, 'read');
  for (let at = 0; ;) {
    const buf = Buffer.allocUnsafe(CHUNK_SIZE);
    const length = await handle.read(buf, at);
    if (length === 0) return;
    at += length;
    yield buf.subarray(0, length);
  }
}

/** Passes a file to `use` in chunks, reading one ahead. Each is valid until its `use` settles. */
export async function eachChunk(work: Work, path: string, use: ChunkReader): Promise<void> {
  const handle = await work.env.fs.open(path, 'read');
  const size = pieceSize(work);
  let buf = work.takeBuffer(size);
  let ahead = work.takeBuffer(size);
  try {
    let at = 0;
    let length = await handle.read(buf, at);
    while (length > 0) {
      at += length;
      const chunk = buf.subarray(0, length);
      if (length < buf.length) return await use(chunk);
      [length] = await Promise.all([handle.read(ahead, at), use(chunk)]);
      [buf, ahead] = [ahead, buf];
    }
  } finally {
    await handle.close(); // Also waits for a read that is still running.
    work.giveBuffer(buf);
    work.giveBuffer(ahead);
  }
}

/** The length and CRC of a file as it is now. */
export const readEntry = (work: Work, path: string): Promise<FileFacts> =>
  measureChunks(work, (use) => eachChunk(work, path, use));

/** Returns the length and CRC of the chunks. */
export async function measureChunks(work: Work, chunks: Chunks): Promise<FileFacts> {
  let crc = 0;
  let sizeBytes = 0;
  await chunks((chunk) => {
    crc = crc32(chunk, crc);
    sizeBytes += chunk.length;
    return work.step(chunk.length);
  });
  return { sizeBytes, crc32: crcText(crc) };
}

/** Reads the whole file. Returns how it differs from its entry, or null if it matches. */
export async function entryFault(
  work: Work,
  dir: string,
  entry: FileEntry,
): Promise<string | null> {
  const stat = await work.env.fs.stat(`${dir}/${entry.path}`);
  const fault = lengthFault(stat?.sizeBytes ?? null, entry);
  return fault ?? crcFault(await readEntry(work, `${dir}/${entry.path}`), entry);
}

/** Returns how a file's CRC differs from its entry, or null. */
export function crcFault(found: FileFacts, entry: FileFacts): string | null {
  return found.crc32 === entry.crc32
    ? null
    : `its CRC-32 is ${found.crc32}, not ${entry.crc32}: it was changed`;
}

/** Returns how a file's size (null: it is absent) differs from its entry, or null. */
export function lengthFault(sizeBytes: number | null, entry: FileFacts): string | null {
  if (sizeBytes === null) return 'it is missing';
  return sizeBytes === entry.sizeBytes ? null : `it has ${sizeBytes} bytes, not ${entry.sizeBytes}`;
}

/**
 * Copies a file, by a reflink where possible, and returns the length and CRC of the copy. The copy
 * is synced, but its folder is not.
 */
export async function copyFile(work: Work, from: string, to: string): Promise<FileFacts> {
  if (work.clones && (await work.env.fs.clone(from, to))) {
    return (await Promise.all([readEntry(work, to), syncFile(work.env.fs, to)]))[0];
  }
  work.clones = false;
  return copyChunks(work, (use) => eachChunk(work, from, use), to);
}

/** Writes the chunks to a sink or a new local file, and returns their length and CRC. */
export async function copyChunks(
  work: Work,
  chunks: Chunks,
  to: Sink | string,
): Promise<FileFacts> {
  const writer = await CheckedWriter.create(work, to);
  try {
    await chunks((chunk) => {
      writer.add(chunk);
      return writer.drain();
    });
    const { sizeBytes, crc32 } = await writer.finish('');
    return { sizeBytes, crc32 };
  } catch (error) {
    await writer.abort();
    throw error;
  }
}

/** Throws CorruptionException unless the copy of `from` is as expected. */
export function checkCopied(from: string, found: FileFacts, expected: FileFacts): void {
  if (found.sizeBytes !== expected.sizeBytes) {
    throw new CorruptionException(
      `a file of ${expected.sizeBytes} bytes was expected`,
      from,
      Math.min(found.sizeBytes, expected.sizeBytes),
    );
  }
  if (found.crc32 !== expected.crc32) {
    throw new CorruptionException(
      `the CRC-32 is ${found.crc32}, not ${expected.crc32}: the file was changed`,
      from,
      0,
    );
  }
}

/** Throws FileNotFoundException unless the folder is there. */
export async function requireFolder(env: Env, dir: string): Promise<void> {
  refuseBucket(dir, 'read');
  const stat = await env.fs.stat(dir);
  if (stat?.isDirectory !== true) throw new FileNotFoundException(`${dir} is not a folder`, dir);
}

/** Creates a folder durably, unless it exists. */
export async function ensureDurableFolder(
  env: Env,
  dir: string,
  access?: FolderAccess,
): Promise<void> {
  if ((await env.fs.stat(dir)) !== null) return;
  await env.fs.ensureFolder(dir, access);
  for (let at = dir; parentOf(at) !== at;) {
    at = parentOf(at);
    try {
      await env.fs.syncFolder(at);
    } catch (error) {
      // A parent that we may not even read existed before, so it needs no sync.
      if (error instanceof ReadOnlyException) return;
      throw error;
    }
  }
}

/** Syncs these folders and their parents up to `top`. */
export async function syncFolders(env: Env, folders: Iterable<string>, top: string): Promise<void> {
  const all = new Set<string>([top]);
  for (const folder of folders) {
    for (let at = folder; at.length > top.length; at = at.slice(0, at.lastIndexOf('/')))
      all.add(at);
  }
  // Concurrently, so that a journaling file system serves all with one commit.
  await Promise.all([...all].map((folder) => env.fs.syncFolder(folder)));
}
