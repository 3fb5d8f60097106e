/**
 * The hash table from a row key to the row's ref in a memstore: open addressing with linear probing.
 * A slot holds the whole hash beside the ref, so looking up an absent row reads no cell.
 *
 * The hash is that of the store files' Bloom filters, so a get computes it once. It has no secret
 * seed, so probing is bounded: rows that find no slot in time go into a `Map`.
 */
import { KEY_AT, ROW_AT, mapKeyOf, u16 } from '../../../base/cell/index.ts';
import { murmur } from '../../hfile/index.ts';
import { hasRow } from './slab_cell.ts';
import { NO_REF, blockOf, keyValueAt } from './slabs.ts';

const SLOTS_MIN = 8;
const LOAD_MAX = 0.625;
const PROBES_MAX = 128;
/** Estimated bytes of a map entry beside its key. */
const ENTRY_OVERHEAD = 64;

/** Returns the hash under which a row is stored. It equals `KeyHash#first`. */
export function hashRow(row: Uint8Array, at: number, length: number): number {
  return murmur(row, at, length, 0);
}

export class RowTable {
  readonly #blocks: readonly Uint8Array[];
  /** Pairs of hash and ref. */
  #slots: Int32Array = new Int32Array(2 * SLOTS_MIN);
  #count = 0;
  #overflow: Map<string, number> | null = null;
  #overflowBytes = 0;

  constructor(blocks: readonly Uint8Array[]) {
    this.#blocks = blocks;
  }

  get count(): number {
    return this.#count;
  }

  get bytes(): number {
    return this.#slots.length * 4 + this.#overflowBytes;
  }

  /** Returns the ref of the row, or NO_REF if it was never added. */
  find(row: Uint8Array, at: number, length: number, hash: number): number {
    const slots = this.#slots;
    const mask = slots.length - 1;
    for (let i = 0, slot = (hash << 1) & mask; i < PROBES_MAX; i++, slot = (slot + 2) & mask) {
      const ref = slots[slot + 1]!;
      if (ref === NO_REF) break;
      if (slots[slot] === hash && hasRow(this.#blocks, ref, row, at, length)) return ref;
    }
    if (this.#overflow === null) return NO_REF;
    return this.#overflow.get(mapKeyOf(row.subarray(at, at + length))) ?? NO_REF;
  }

  /** Adds a row that `find` does not know. `ref` is a cell of it. */
  add(ref: number, hash: number): void {
    if (++this.#count * 2 > this.#slots.length * LOAD_MAX) this.#grow();
    this.#place(ref, hash);
  }

  #grow(): void {
    const old = this.#slots;
    this.#slots = new Int32Array(2 * old.length);
    for (let slot = 0; slot < old.length; slot += 2) {
      if (old[slot + 1] !== NO_REF) this.#place(old[slot + 1]!, old[slot]!);
    }
  }

  #place(ref: number, hash: number): void {
    const slots = this.#slots;
    const mask = slots.length - 1;
    for (let i = 0, slot = (hash << 1) & mask; i < PROBES_MAX; i++, slot = (slot + 2) & mask) {
      if (slots[slot + 1] !== NO_REF) continue;
      slots[slot] = hash;
      slots[slot + 1] = ref;
      return;
    }
    const block = blockOf(this.#blocks, ref);
    const at = keyValueAt(ref);
    const key = mapKeyOf(block.subarray(at + ROW_AT, at + ROW_AT + u16(block, at + KEY_AT)));
    (this.#overflow ??= new Map()).set(key, ref);
    this.#overflowBytes += ENTRY_OVERHEAD + key.length;
  }
}
