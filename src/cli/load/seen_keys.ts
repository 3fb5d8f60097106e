/** Detects a repeated row key in a file, and remembers the line that had it first. */
import { Budget, ByteMap } from './byte_map.ts';

export class SeenKeys {
  readonly #lines: ByteMap;
  readonly #lineBytes = Buffer.alloc(8);

  constructor(memoryBytes: number) {
    const remedy = 'Split it, or give --duplicates to let the later line of a key win';
    this.#lines = new ByteMap(new Budget(memoryBytes, 'row keys', remedy));
  }

  /** Returns the line that had this key. Otherwise returns null, and remembers `line`. */
  findOrAdd(key: Uint8Array, line: number): number | null {
    const earlier = this.#lines.get(key);
    if (earlier !== null) return earlier.readDoubleLE(0);
    this.#lineBytes.writeDoubleLE(line, 0);
    this.#lines.set(key, this.#lineBytes);
    return null;
  }
}
