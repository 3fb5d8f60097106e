/** The row keys of a file with their lines. */
import { ByteMap } from './byte_map.ts';

export class SeenKeys {
  readonly #lines = new ByteMap();
  readonly #lineBytes = Buffer.alloc(8);

  get size(): number {
    return this.#lines.size;
  }

  /** Returns the line that had this key. Otherwise returns null, and remembers `line` unless that is null. */
  findOrAdd(key: Uint8Array, line: number | null): number | null {
    const earlier = this.#lines.get(key);
    if (earlier !== null) return earlier.readDoubleLE(0);
    if (line === null) return null;
    this.#lineBytes.writeDoubleLE(line, 0);
    this.#lines.set(key, this.#lineBytes);
    return null;
  }
}
