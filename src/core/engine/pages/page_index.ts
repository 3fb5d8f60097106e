/**
 * A hash table from a key to its row in a store's pages, by linear probing. It only saves a search. So a
 * row that finds no slot in time is left out, which its page notes, and chosen keys cannot make it slow.
 */
import { keyLengthOf } from '../../../base/model/page_row.ts';
import { murmur } from '../../../storage/hfile/index.ts';
import { hasKey, type Page } from './page.ts';

const SLOTS_MIN = 64;
const PROBES_MAX = 64;
const OFFSET_BITS = 16;
const OFFSET_MASK = (1 << OFFSET_BITS) - 1;
const NUMBER_MAX = (1 << 15) - 1;

export class PageIndex {
  /** After `find`: the offset of the row in its page. */
  at = 0;
  /** Pairs of a hash and a place, which is the page's number and the row's offset, or 0. */
  #slots = new Int32Array(2 * SLOTS_MIN);
  #count = 0;
  readonly #pages: (Page | null)[] = [null];
  readonly #freeNumbers: number[] = [];

  /** Returns the page that has the key, if it knows one. */
  find(key: Uint8Array): Page | null {
    const slot = this.#slotOf(key, 0, key.length);
    if (slot < 0) return null;
    const place = this.#slots[slot + 1]!;
    this.at = place & OFFSET_MASK;
    return this.#pages[place >> OFFSET_BITS]!;
  }

  /** As `find`, and forgets the key. */
  take(key: Uint8Array, at: number, length: number): Page | null {
    const slot = this.#slotOf(key, at, length);
    if (slot < 0) return null;
    const page = this.#pages[this.#slots[slot + 1]! >> OFFSET_BITS]!;
    this.#free(slot);
    return page;
  }

  /** Adds the rows of a page, apart from the marked ones. */
  addPage(page: Page): void {
    const number = this.#freeNumbers.pop() ?? this.#pages.length;
    if (number > NUMBER_MAX) return;
    this.#pages[(page.number = number)] = page;
    page.isIndexed = true;
    for (let i = 0; i < page.rows; i++) this.add(page, page.starts[i]!);
    for (const key of page.marked ?? []) this.take(Buffer.from(key, 'latin1'), 0, key.length);
  }

  removePage(page: Page): void {
    if (page.number === 0) return;
    const { bytes, words } = page.data;
    for (let i = 0; i < page.rows; i++)
      this.take(bytes, page.starts[i]!, keyLengthOf(words, page.starts[i]!));
    this.#pages[page.number] = null;
    this.#freeNumbers.push(page.number);
    page.number = 0;
    page.isIndexed = false;
    if (this.#slots.length > 2 * SLOTS_MIN && 16 * this.#count < this.#slots.length)
      this.#resize(this.#slots.length / 2);
  }

  /** Adds a row that it lacks, of a page that it has. */
  add({ data, number }: Page, at: number): void {
    if (3 * this.#count >= this.#slots.length) this.#resize(2 * this.#slots.length);
    const hash = murmur(data.bytes, at, keyLengthOf(data.words, at), 0);
    this.#insert(hash, (number << OFFSET_BITS) | at);
  }

  #insert(hash: number, place: number): void {
    const slots = this.#slots;
    const mask = slots.length - 1;
    for (let i = 0, slot = (hash << 1) & mask; i < PROBES_MAX; i++, slot = (slot + 2) & mask) {
      if (slots[slot + 1] !== 0) continue;
      slots[slot] = hash;
      slots[slot + 1] = place;
      this.#count++;
      return;
    }
    this.#pages[place >> OFFSET_BITS]!.isIndexed = false;
  }

  #slotOf(key: Uint8Array, at: number, length: number): number {
    if (this.#count === 0) return -1;
    const hash = murmur(key, at, length, 0);
    const slots = this.#slots;
    const mask = slots.length - 1;
    for (let i = 0, slot = (hash << 1) & mask; i < PROBES_MAX; i++, slot = (slot + 2) & mask) {
      const place = slots[slot + 1]!;
      if (place === 0) break;
      if (slots[slot] !== hash) continue;
      const { data } = this.#pages[place >> OFFSET_BITS]!;
      if (hasKey(data, place & OFFSET_MASK, key, at, length)) return slot;
    }
    return -1;
  }

  /** Empties a slot, and moves up the later ones that a probe would no longer reach. */
  #free(slot: number): void {
    const slots = this.#slots;
    const mask = slots.length - 1;
    let hole = slot;
    for (let next = (hole + 2) & mask; slots[next + 1] !== 0; next = (next + 2) & mask) {
      const distance = (next - hole) & mask;
      if (distance >= 2 * PROBES_MAX) break;
      if (((next - (slots[next]! << 1)) & mask) < distance) continue;
      slots[hole] = slots[next]!;
      slots[hole + 1] = slots[next + 1]!;
      hole = next;
    }
    slots[hole + 1] = 0;
    this.#count--;
  }

  #resize(length: number): void {
    const old = this.#slots;
    this.#slots = new Int32Array(length);
    this.#count = 0;
    for (let slot = 0; slot < old.length; slot += 2)
      if (old[slot + 1] !== 0) this.#insert(old[slot]!, old[slot + 1]!);
  }
}
