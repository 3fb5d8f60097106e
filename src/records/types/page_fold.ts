/**
 * Folds the rows of a page column by column, which takes a third of the time of a fold row by row. It
 * takes only pages whose values all have their types' lengths. The rules stay with `Fold`, which finds
 * each new group and compares each candidate for an extreme.
 */
import {
  ABSENT,
  END_MASK,
  bitOf,
  endOf,
  startOf,
  type PageBytes,
} from '../../base/model/page_row.ts';
import { DATE_MS_MAX } from '../../base/model/times.ts';
import type { FoldValue } from './fold_value.ts';
import { SUM_WIDTH, addValue, type Groups } from './groups.ts';

const SLOT_BITS = 9;
/** A slot has a value's length plus one, three words that cover its bytes, and its group. */
const SLOT_WORDS = 5;
const RECALLED_BYTES_MAX = 12;

/** The fold's own work for the row at an offset. Each throws as adding the row would. */
interface RowSteps {
  readonly groupBy: readonly FoldValue[];
  readonly sums: readonly FoldValue[];
  /** The minima come first. */
  readonly extremes: readonly FoldValue[];
  readonly minCount: number;
  /** Checks the key, and returns the offset and the length of each of its parts. */
  splitKey(page: PageBytes, at: number): Int32Array;
  groupOf(page: PageBytes, at: number): number;
  compare(page: PageBytes, at: number, group: number, extreme: number): void;
}

const SLOTS = new Int32Array(SLOT_WORDS << SLOT_BITS);
/** The `Groups#id` for which the slots hold. */
let slotsOwner = 0;
let groupOfRow = new Int32Array(0);

export class PageFold {
  readonly #steps: RowSteps;
  /** For each group and extreme, the best number so far, negated for a minimum. */
  #bests: number[] = [];
  #bestsOwner = 0;

  constructor(steps: RowSteps) {
    this.#steps = steps;
  }

  /** Returns whether it can fold the page. `columns` has the page's column at half of each value's place. */
  takes({ layout, lacks, misfits }: PageBytes, columns: Int32Array): boolean {
    const { groupBy, sums, extremes } = this.#steps;
    const fits = ({ part, place, size, isOptional }: FoldValue): boolean => {
      const column = part === null ? columns[place >> 1]! : 0;
      const bits = part === null ? (isOptional ? misfits : misfits | lacks) : 0;
      const hasSize = part !== null || layout.sizes[column] === size;
      return column >= 0 && hasSize && (bits & bitOf(column)) === 0;
    };
    return groupBy.every(fits) && sums.every(fits) && extremes.every(fits);
  }

  /** Adds the rows at the first `count` offsets, which have the required columns. */
  add(
    groups: Groups,
    page: PageBytes,
    columns: Int32Array,
    offsets: Uint16Array,
    count: number,
  ): void {
    const { sums, extremes } = this.#steps;
    if (groupOfRow.length < count) groupOfRow = new Int32Array(2 * count);
    this.#findGroups(groups, page, columns, offsets, count);
    const { numbers, width } = groups;
    const { words } = page;
    const found = groupOfRow;
    for (let row = 0; row < count; row++) numbers[found[row]! * width]!++;
    for (const [i, { place, type, size }] of sums.entries()) {
      const [column, sumAt, isDouble] = [
        columns[place >> 1]!,
        1 + SUM_WIDTH * i,
        type === 'double',
      ];
      for (let row = 0; row < count; row++) {
        const at = offsets[row]!;
        const end = endOf(words, at, column);
        if (end < ABSENT)
          addValue(
            numbers,
            found[row]! * width + sumAt,
            isDouble,
            words,
            at + (end & END_MASK) - size!,
            size!,
          );
      }
    }
    if (extremes.length === 0) return;
    if (this.#bestsOwner !== groups.id) [this.#bests, this.#bestsOwner] = [[], groups.id];
    while (this.#bests.length < groups.extremes.length) this.#bests.push(-Infinity);
    for (const [i, { place }] of extremes.entries())
      this.#compare(i, page, columns[place >> 1]!, offsets, count);
  }

  /** Sets `groupOfRow`. A short value that is the only one of its group's name is recalled by its bytes. */
  #findGroups(
    groups: Groups,
    page: PageBytes,
    columns: Int32Array,
    offsets: Uint16Array,
    count: number,
  ): void {
    const steps = this.#steps;
    const { words } = page;
    const sole = steps.groupBy.length === 1 ? steps.groupBy[0]! : null;
    const column = sole?.part === null ? columns[sole.place >> 1]! : -1;
    if (slotsOwner !== groups.id && sole !== null) {
      slotsOwner = groups.id;
      SLOTS.fill(0);
    }
    for (let row = 0; row < count; row++) {
      const at = offsets[row]!;
      const parts = steps.splitKey(page, at);
      if (sole === null) {
        groupOfRow[row] = steps.groupBy.length === 0 && row > 0 ? 0 : steps.groupOf(page, at);
        continue;
      }
      const from = column < 0 ? parts[sole.place]! : at + startOf(words, at, column);
      const end = column < 0 ? 0 : endOf(words, at, column);
      const length = column < 0 ? parts[sole.place + 1]! : at + (end & END_MASK) - from;
      if (end >= ABSENT || length > RECALLED_BYTES_MAX) {
        groupOfRow[row] = steps.groupOf(page, at);
        continue;
      }
      // A word that ends with a short value begins in the row's header or key, and is shifted.
      const last =
        length === 0
          ? 0
          : words.getInt32(from + length - 4, true) >>> (8 * Math.max(4 - length, 0));
      const first = length > 4 ? words.getInt32(from, true) : 0;
      const middle = length > 8 ? words.getInt32(from + 4, true) : 0;
      const hash = Math.imul(
        last ^ Math.imul(first ^ Math.imul(middle, 0x85ebca6b), 0xc2b2ae35),
        0x9e3779b1,
      );
      const slot = SLOT_WORDS * (hash >>> (32 - SLOT_BITS));
      const isKnown =
        SLOTS[slot] === length + 1 &&
        SLOTS[slot + 1] === (last | 0) &&
        SLOTS[slot + 2] === first &&
        SLOTS[slot + 3] === middle;
      if (!isKnown) SLOTS.set([length + 1, last, first, middle, steps.groupOf(page, at)], slot);
      groupOfRow[row] = SLOTS[slot + 4]!;
    }
  }

  /** Shows the fold the rows whose numbers are not worse than the best of their groups. */
  #compare(
    extreme: number,
    page: PageBytes,
    column: number,
    offsets: Uint16Array,
    count: number,
  ): void {
    const { extremes, minCount } = this.#steps;
    const { type } = extremes[extreme]!;
    const [bests, sign] = [this.#bests, extreme < minCount ? -1 : 1];
    for (let pass = 0; pass < 2; pass++) {
      for (let row = 0; row < count; row++) {
        const at = offsets[row]!;
        if (endOf(page.words, at, column) >= ABSENT) continue;
        const number = sign * numberAt(type, page.words, at + startOf(page.words, at, column));
        const bestAt = groupOfRow[row]! * extremes.length + extreme;
        if (number < bests[bestAt]!) continue;
        if (pass === 1) this.#steps.compare(page, at, groupOfRow[row]!, extreme);
        else if (number > bests[bestAt]!) bests[bestAt] = number;
      }
    }
  }
}

/** Returns a number, perhaps rounded, that sorts as the value does; NaN if the fold must look at it. */
function numberAt(type: FoldValue['type'], words: DataView, at: number): number {
  if (type === 'int') return words.getInt32(at);
  if (type === 'double') return words.getFloat64(at);
  if (type !== 'long' && type !== 'date') return NaN;
  const number = words.getInt32(at) * 2 ** 32 + words.getUint32(at + 4);
  return type === 'long' || Math.abs(number) <= DATE_MS_MAX ? number : NaN;
}
