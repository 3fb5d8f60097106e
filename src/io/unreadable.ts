/** Reads files around the sectors that the disk cannot read, for checks and repairs. */
import { closeQuietly, type FileHandle, type FileSystem } from './env.ts';
import { isUnreadable } from './errors.ts';

/** The page cache fails a whole page for one bad sector, so smaller reads save nothing. */
const PAGE_BYTES = 4096;
const COPY_BYTES: number = 1 << 20;

/** Bytes [from, to) of a file that could not be read. */
export interface Hole {
  readonly path: string;
  readonly from: number;
  readonly to: number;
}

/** Returns a view of `base` with some members replaced. Its other methods do not see them. */
export function overriding<T extends object>(base: T, replaced: Partial<NoInfer<T>>): T {
  return new Proxy(base, {
    get(target, name) {
      const member: unknown = Reflect.get(replaced, name) ?? Reflect.get(target, name);
      return typeof member === 'function' ? (member.bind(target) as unknown) : member;
    },
  });
}

/**
 * Returns a file system whose reads and copies give zeros for unreadable pages, which checksums
 * then reject. Each such page is added to `holes`, perhaps repeatedly.
 */
export function readingAround(fs: FileSystem, holes: Hole[] = []): FileSystem {
  const openToRead = async (path: string): Promise<FileHandle> => {
    const handle = await fs.open(path, 'read');
    try {
      return new HoleReader(handle, await handle.size(), holes);
    } catch (error) {
      await handle.close();
      throw error;
    }
  };
  const reading = async <T>(path: string, use: (file: FileHandle) => Promise<T>): Promise<T> => {
    await using file = await openToRead(path);
    return await use(file);
  };
  return overriding(fs, {
    open: (path, mode) => (mode === 'read' ? openToRead(path) : fs.open(path, mode)),
    readFile: (path) => fs.readFile(path).catch(ifUnreadable(() => reading(path, readWhole))),
    copy: (from, to) =>
      fs.copy(from, to).catch(ifUnreadable(() => reading(from, (file) => copyTo(fs, file, to)))),
  });
}

const ifUnreadable =
  <T>(instead: () => T) =>
  (error: unknown): T => {
    if (!isUnreadable(error)) throw error;
    return instead();
  };

async function readWhole(file: FileHandle): Promise<Uint8Array> {
  const buf = Buffer.alloc(await file.size());
  return buf.subarray(0, await file.read(buf, 0));
}

async function copyTo(fs: FileSystem, file: FileHandle, path: string): Promise<void> {
  await using copy = await fs.open(path, 'write');
  await copy.truncate(0);
  const buf = Buffer.alloc(COPY_BYTES);
  for (let at = 0, size = await file.size(); at < size; at += COPY_BYTES) {
    await copy.write(buf.subarray(0, await file.read(buf, at)), at);
  }
  await copy.close();
}

/** A file that is open for reading. A read that fails is repeated page by page. */
class HoleReader implements FileHandle {
  readonly path: string;
  readonly #file: FileHandle;
  readonly #sizeBytes: number;
  readonly #holes: Hole[];

  constructor(file: FileHandle, sizeBytes: number, holes: Hole[]) {
    this.path = file.path;
    this.#file = file;
    this.#sizeBytes = sizeBytes;
    this.#holes = holes;
  }

  read(buf: Uint8Array, at: number): Promise<number> {
    return this.#file.read(buf, at).catch(ifUnreadable(() => this.#readPages(buf, at)));
  }

  readSync(buf: Uint8Array, at: number): number {
    try {
      return this.#file.readSync(buf, at);
    } catch (error) {
      if (!isUnreadable(error)) throw error;
      return this.#readPages(buf, at);
    }
  }

  #readPages(buf: Uint8Array, at: number): number {
    const end = Math.max(at, Math.min(at + buf.length, this.#sizeBytes));
    for (let from = at, to; from < end; from = to) {
      to = Math.min(from - (from % PAGE_BYTES) + PAGE_BYTES, end);
      const page = buf.subarray(from - at, to - at);
      try {
        this.#file.readSync(page, from);
      } catch (error) {
        if (!isUnreadable(error)) throw error;
        page.fill(0);
        this.#holes.push({ path: this.path, from, to });
      }
    }
    return end - at;
  }

  write(data: Uint8Array, at: number): Promise<void> {
    return this.#file.write(data, at);
  }

  writeSync(data: Uint8Array, at: number): void {
    this.#file.writeSync(data, at);
  }

  sync(): Promise<void> {
    return this.#file.sync();
  }

  syncSync(): void {
    this.#file.syncSync();
  }

  truncate(sizeBytes: number): Promise<void> {
    return this.#file.truncate(sizeBytes);
  }

  size(): Promise<number> {
    return this.#file.size();
  }

  close(): Promise<void> {
    return this.#file.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return closeQuietly(this);
  }
}
