/**
 * Buffers rows until the header of the output is known, which depends on their columns. Beyond a
 * limit of bytes, they spill to a temporary file.
 */
import { IoException } from '../../io/index.ts';
import type { Env, FileHandle } from '../../io/index.ts';

/** The rows from which a header takes the order of its columns, and their widths. */
export const HEADER_ROWS = 1000;
export const HELD_BYTES_MAX: number = 8 * 1024 * 1024;

export type TempEnv = Pick<Env, 'fs' | 'newTempFolder'>;

/** How rows are stored in the file. */
export interface RowCodec<Row> {
  sizeOf(row: Row): number;
  encode(row: Row): Uint8Array;
  decode(bytes: Buffer): Row;
}

export class HeldRows<Row> {
  readonly #env: TempEnv;
  readonly #codec: RowCodec<Row>;
  /** The rows in memory, which come after those in the file. */
  #rows: Row[] = [];
  #bytes = 0;
  /** For each write to the file, the lengths of its rows. */
  #writes: number[][] = [];
  #fileBytes = 0;
  #file: FileHandle | null = null;
  #folder: string | null = null;
  #mayWrite: boolean;
  /** Half of the free space, because the output or a store may need the same disk. */
  #fileBytesMax = Infinity;
  #count = 0;

  /** The caller must call `close`. */
  constructor(env: TempEnv, codec: RowCodec<Row>) {
    this.#env = env;
    this.#codec = codec;
    this.#mayWrite = env.newTempFolder !== undefined;
  }

  get count(): number {
    return this.#count;
  }

  /** Whether the file takes no more rows, and too many are in memory. */
  get isFull(): boolean {
    return this.#bytes > 4 * HELD_BYTES_MAX;
  }

  /** Adds a row. Returns a promise, which the caller must await, if it writes to the file. */
  add(row: Row): Promise<void> | undefined {
    this.#count++;
    this.#rows.push(row);
    this.#bytes += this.#codec.sizeOf(row);
    return this.#mayWrite && this.#bytes > HELD_BYTES_MAX ? this.#write() : undefined;
  }

  /** Yields all rows in their order, in parts, and forgets them. Throws IoException. */
  async *take(): AsyncGenerator<Row[]> {
    const [writes, rows] = [this.#writes, this.#rows];
    [this.#writes, this.#rows] = [[], []];
    this.#count = this.#bytes = this.#fileBytes = 0;
    let fileAt = 0;
    for (const lengths of writes) {
      const bytes = Buffer.allocUnsafe(lengths.reduce((sum, length) => sum + length));
      const file = this.#file!;
      if ((await file.read(bytes, fileAt)) < bytes.length)
        throw new IoException(`the temporary file ${file.path} was truncated`, file.path);
      fileAt += bytes.length;
      let at = 0;
      yield lengths.map((length) => this.#codec.decode(bytes.subarray(at, (at += length))));
    }
    yield rows;
  }

  async close(): Promise<void> {
    await this.#file?.close();
    this.#file = null;
    await this.#removeFolder();
  }

  /** Leaves the rows in memory if the temporary folder is absent, read-only or full. */
  async #write(): Promise<void> {
    const encoded = this.#rows.map((row) => this.#codec.encode(row));
    const bytes = Buffer.concat(encoded);
    try {
      await (this.#file ?? (await this.#create())).write(bytes, this.#fileBytes);
    } catch (error) {
      if (!(error instanceof IoException)) throw error;
      this.#mayWrite = false;
      await this.#file?.truncate(this.#fileBytes).catch(() => undefined);
      return;
    }
    this.#writes.push(encoded.map(({ length }) => length));
    this.#fileBytes += bytes.length;
    this.#mayWrite = this.#fileBytes < this.#fileBytesMax;
    this.#rows = [];
    this.#bytes = 0;
  }

  /** Removes the file's name at once, so that nothing stays however the process ends. */
  async #create(): Promise<FileHandle> {
    this.#folder = await this.#env.newTempFolder!();
    this.#fileBytesMax = ((await this.#env.fs.freeBytes?.(this.#folder)) ?? Infinity) / 2;
    this.#file = await this.#env.fs.open(`${this.#folder}/rows`, 'create');
    await this.#removeFolder();
    return this.#file;
  }

  async #removeFolder(): Promise<void> {
    try {
      if (this.#folder !== null) await this.#env.fs.remove(this.#folder);
      this.#folder = null;
    } catch {
      // Windows may keep the folder of an open file, so `close` tries again.
    }
  }
}
