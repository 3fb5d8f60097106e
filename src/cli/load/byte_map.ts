/**
 * A map from bytes to bytes outside the JavaScript heap, for what a check remembers of each line. A
 * Map of strings takes three times the memory, and a million lines would exhaust a small heap.
 */
import { compareRanges, copyBytes } from '../../base/cell/index.ts';
import { UnreadableFileException } from '../../base/text/index.ts';
import { murmur } from '../../storage/hfile/index.ts';

const PAGE_SIZE = 1 << 20;
/** An entry has three u32s, then its key, and then the space for its value. */
const KEY_LENGTH_AT = 0;
const VALUE_LENGTH_AT = 4;
const CAPACITY_AT = 8;
const HEADER_SIZE = 12;

/** The memory that the maps of one check share: half of what the process may use. */
export class Budget {
  #leftBytes: number;
  readonly #refusal: string;

  /** `what` is that which the maps hold. */
  constructor(memoryBytes: number, what: string, remedy: string) {
    this.#leftBytes = memoryBytes / 2;
    this.#refusal = `nothing was loaded: the file has too many ${what} to check in this machine's memory. ${remedy}`;
  }

  /** Throws UnreadableFileException if less is left. */
  take(bytes: number): void {
    if ((this.#leftBytes -= bytes) < 0) throw new UnreadableFileException(this.#refusal);
  }
}

export class ByteMap {
  size = 0;
  /** Open addressing. A slot has three numbers: the hash, the page from 1 (0: free), and the offset. */
  #slots = new Int32Array(3 * 1024);
  readonly #pages: Buffer[] = [];
  readonly #budget: Budget;
  #end = PAGE_SIZE;

  constructor(budget: Budget) {
    this.#budget = budget;
  }

  /** Returns a view of the key's value, or null. The next `set` of that key may change the view. */
  get(key: Uint8Array): Buffer | null {
    const slot = this.#findSlot(key, hashOf(key));
    if (this.#slots[slot + 1] === 0) return null;
    const page = this.#pageOf(slot);
    const at = this.#slots[slot + 2]!;
    const valueAt = at + HEADER_SIZE + key.length;
    return page.subarray(valueAt, valueAt + page.readUInt32LE(at + VALUE_LENGTH_AT));
  }

  /** Stores copies of the key and the value. Throws as `Budget#take` does. */
  set(key: Uint8Array, value: Uint8Array): void {
    const slots = this.#slots;
    const hash = hashOf(key);
    const slot = this.#findSlot(key, hash);
    const isNew = slots[slot + 1] === 0;
    const capacity = isNew ? 0 : this.#pageOf(slot).readUInt32LE(slots[slot + 2]! + CAPACITY_AT);
    if (isNew || value.length > capacity) {
      slots[slot] = hash;
      // The old space is never used again. Doubling bounds that waste for a key that is set often.
      slots[slot + 2] = this.#append(key, Math.max(value.length, 2 * capacity));
      slots[slot + 1] = this.#pages.length;
    }
    const page = this.#pageOf(slot);
    const at = slots[slot + 2]!;
    page.writeUInt32LE(value.length, at + VALUE_LENGTH_AT);
    copyBytes(value, 0, page, at + HEADER_SIZE + key.length, value.length);
    if (isNew && 6 * ++this.size > slots.length) this.#grow();
  }

  /** Returns the slot of the key, or the free slot that it would get. */
  #findSlot(key: Uint8Array, hash: number): number {
    const slots = this.#slots;
    let slot = firstSlot(slots, hash);
    for (; slots[slot + 1] !== 0; slot = (slot + 3) % slots.length) {
      if (slots[slot] !== hash) continue;
      const page = this.#pageOf(slot);
      const at = slots[slot + 2]!;
      const length = page.readUInt32LE(at + KEY_LENGTH_AT);
      if (compareRanges(page, at + HEADER_SIZE, length, key, 0, key.length) === 0) break;
    }
    return slot;
  }

  #pageOf(slot: number): Buffer {
    return this.#pages[this.#slots[slot + 1]! - 1]!;
  }

  /** Adds an entry without its value, and returns its offset in the last page. */
  #append(key: Uint8Array, capacity: number): number {
    const size = HEADER_SIZE + key.length + capacity;
    if (this.#end + size > PAGE_SIZE) {
      this.#budget.take(Math.max(size, PAGE_SIZE));
      this.#pages.push(Buffer.allocUnsafe(Math.max(size, PAGE_SIZE)));
      this.#end = 0;
    }
    const page = this.#pages[this.#pages.length - 1]!;
    const at = this.#end;
    page.writeUInt32LE(key.length, at + KEY_LENGTH_AT);
    page.writeUInt32LE(capacity, at + CAPACITY_AT);
    copyBytes(key, 0, page, at + HEADER_SIZE, key.length);
    this.#end += size;
    return at;
  }

  #grow(): void {
    const old = this.#slots;
    this.#budget.take(old.byteLength);
    const slots = (this.#slots = new Int32Array(2 * old.length));
    for (let from = 0; from < old.length; from += 3) {
      if (old[from + 1] === 0) continue;
      let slot = firstSlot(slots, old[from]!);
      while (slots[slot + 1] !== 0) slot = (slot + 3) % slots.length;
      for (let i = 0; i < 3; i++) slots[slot + i] = old[from + i]!;
    }
  }
}

const hashOf = (key: Uint8Array): number => murmur(key, 0, key.length, 0) | 0;

const firstSlot = (slots: Int32Array, hash: number): number => 3 * (hash & (slots.length / 3 - 1));
