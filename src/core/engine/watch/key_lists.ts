/**
 * The written row keys that the watches of one table have yet to take. The watches share numbered
 * lists, which are in commit order. Each key in a list names the last earlier list that had it, so
 * a watch skips the repeats of a hot row without a set of its own.
 */
import { invariant } from '../../../io/index.ts';
import type { TextRange } from '../../../base/cell/index.ts';
import type { WatchMemory } from './watch_memory.ts';

/** Lists are short, because a watch searches and keeps a whole list for one key in it. */
export const LIST_KEYS = 256;
/** About the heap of a list, of a distinct key beside its bytes, and of a reference to either. */
const LIST_BYTES = 200;
const KEY_BYTES = 112;
const REFERENCE_BYTES = 16;

interface Row {
  readonly key: string;
  /** The number of the last list that had the key. */
  last: number;
  listCount: number;
}

export interface KeyList {
  readonly number: number;
  readonly rows: readonly Row[];
  /** For each row, the number of the list that had it before; 0 if no list still has it. */
  readonly previous: readonly number[];
  holders: number;
}

export class KeyLists {
  bytes = 0;
  readonly #memory: WatchMemory;
  readonly #rows = new Map<string, Row>();

  constructor(memory: WatchMemory) {
    this.#memory = memory;
  }

  /** Returns a new list, which the caller holds. */
  create(keys: readonly string[]): KeyList {
    const number = this.#memory.nextNumber();
    const rows = keys.map((key) => this.#rows.get(key) ?? this.#addRow(key));
    const previous = rows.map((row) => {
      const { last } = row;
      row.last = number;
      row.listCount++;
      return last;
    });
    this.#charge(LIST_BYTES + REFERENCE_BYTES * rows.length);
    return this.hold({ number, rows, previous, holders: 0 });
  }

  hold(list: KeyList): KeyList {
    list.holders++;
    this.#charge(REFERENCE_BYTES);
    return list;
  }

  release(list: KeyList): void {
    invariant(list.holders > 0, 'a list that is released is held', list.number);
    this.#charge(-REFERENCE_BYTES);
    if (--list.holders > 0) return;
    this.#charge(-LIST_BYTES - REFERENCE_BYTES * list.rows.length);
    for (const row of list.rows) {
      invariant(row.listCount > 0, 'a key counts the lists that have it', list.number);
      if (--row.listCount > 0) continue;
      this.#rows.delete(row.key);
      this.#charge(-KEY_BYTES - row.key.length);
    }
    invariant(this.#rows.size > 0 === this.bytes > 0, 'only held keys take memory', this.bytes);
  }

  #addRow(key: string): Row {
    const row = { key, last: 0, listCount: 0 };
    this.#rows.set(key, row);
    this.#charge(KEY_BYTES + key.length);
    return row;
  }

  #charge(bytes: number): void {
    this.bytes += bytes;
    this.#memory.bytes += bytes;
  }
}

/**
 * The lists of one watch. The watch takes them in passes. A pass has the lists that waited when it
 * began, and yields each key once: the read of that row then sees all its writes in the pass.
 */
export class Backlog {
  readonly #lists: KeyLists;
  readonly #range: TextRange;
  /** The rest of the current pass in reverse order, and the number of its first list. */
  #pass: KeyList[] = [];
  #passFrom = 0;
  #nextPass: KeyList[] = [];

  constructor(lists: KeyLists, range: TextRange) {
    this.#lists = lists;
    this.#range = range;
  }

  /** The oldest list, if there is any. */
  get first(): KeyList | undefined {
    return this.#pass.at(-1) ?? this.#nextPass[0];
  }

  /** Adds the newest list, unless it adds no key to the next pass. */
  offer(list: KeyList): void {
    const last = this.#nextPass.at(-1)?.number ?? 0;
    invariant(list.number > last, 'lists are offered in commit order', list.number, last);
    const from = (this.#nextPass[0] ?? list).number;
    if (list.rows.some((_, i) => this.#isNew(list, i, from)))
      this.#nextPass.push(this.#lists.hold(list));
  }

  /** Removes lists until their keys take about `bytesMax` of memory, and returns those keys. */
  take(bytesMax: number): Uint8Array[] {
    if (this.#pass.length === 0) {
      this.#passFrom = this.first?.number ?? 0;
      this.#pass = this.#nextPass.splice(0).reverse();
    }
    const keys: Uint8Array[] = [];
    for (let bytes = 0; bytes < bytesMax && this.#pass.length > 0;) {
      const list = this.#pass.pop()!;
      list.rows.forEach(({ key }, i) => {
        if (!this.#isNew(list, i, this.#passFrom)) return;
        keys.push(Buffer.from(key, 'latin1'));
        bytes += KEY_BYTES + key.length;
      });
      this.#lists.release(list);
    }
    return keys;
  }

  clear(): void {
    for (const list of [...this.#pass.splice(0), ...this.#nextPass.splice(0)])
      this.#lists.release(list);
  }

  #isNew({ rows, previous }: KeyList, i: number, passFrom: number): boolean {
    const { start, stop } = this.#range;
    return previous[i]! < passFrom && rows[i]!.key >= start && rows[i]!.key < stop;
  }
}
