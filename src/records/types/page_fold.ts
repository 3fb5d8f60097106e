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
  keyLengthOf,
  startOf,
  type PageBytes,
} from '../../base/model/page_row.ts';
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
  /** The place of the key's last part, and the size of its value; 0 if that varies. */
  readonly lastPlace: number;
  readonly tailBytes: number;
  /** Checks the key, and returns the offset and the length of each of its parts. */
  splitKey(page: PageBytes, at: number): Int32Array;
  groupOf(page: PageBytes, at: number): number;
  compare(page: PageBytes, at: number, group: number, extreme: number): void;
}

const SLOTS = new Int32Array(SLOT_WORDS << SLOT_BITS);
/** The `Groups#id` for which the slots hold. */
let slotsOwner = 0;
let groupOfRow = new Int32Array(0);
/** For each row, the offset, or -1, and the length of the value that is being folded. */
let fromOfRow = new Int32Array(0);
let lengthOfRow = new Int32Array(0);
/** For each row, 1 if its key differs from the one before only in its last part. */
let continues = new Uint8Array(0);

export class PageFold {
  readonly #steps: RowSteps;
  /** The values of `groupBy` that may change between two rows of which one `continues` the other. */
  readonly #varying: readonly FoldValue[];

  constructor(steps: RowSteps) {
    this.#steps = steps;
    this.#varying = steps.groupBy.filter(
      ({ part, place }) => part === null || place === steps.lastPlace,
    );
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
    const { groupBy, sums, extremes } = this.#steps;
    if (groupOfRow.length < count) {
      groupOfRow = new Int32Array(2 * count);
      fromOfRow = new Int32Array(2 * count);
      lengthOfRow = new Int32Array(2 * count);
      continues = new Uint8Array(2 * count);
    }
    const lead = this.#varying[0] ?? groupBy[0];
    this.#splitKeys(lead?.part ? lead.place : 0, page, offsets, count);
    const byInterval = this.#varying.length === 1 && lead!.everyMs > 0;
    if (lead?.part === null && (byInterval || groupBy.length === 1))
      locateColumn(page.words, columns[lead.place >> 1]!, offsets, count);
    if (byInterval) this.#findIntervals(groups, page, offsets, count);
    else this.#findGroups(groups, page, offsets, count);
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
    for (const [i, { place, part }] of extremes.entries()) {
      if (part === null) locateColumn(words, columns[place >> 1]!, offsets, count);
      else this.#splitKeys(place, page, offsets, count);
      this.#compare(groups, i, page, offsets, count);
    }
  }

  /** Checks the keys, and sets `continues`, and `fromOfRow` and `lengthOfRow` for the part at a place. */
  #splitKeys(place: number, page: PageBytes, offsets: Uint16Array, count: number): void {
    const steps = this.#steps;
    const { tailBytes, lastPlace } = steps;
    if (lastPlace < 0) return void continues.fill(0, 0, count);
    const [follows, froms, lengths] = [continues, fromOfRow, lengthOfRow];
    for (let row = 0, from = 0, length = 0; row < count; row++) {
      const at = offsets[row]!;
      const isNext =
        row > 0 && tailBytes > 0 && haveOneHead(page.words, at, offsets[row - 1]!, tailBytes);
      if (!isNext) {
        const parts = steps.splitKey(page, at);
        from = parts[place]! - at;
        length = parts[place + 1]!;
      }
      follows[row] = isNext ? 1 : 0;
      froms[row] = at + from;
      lengths[row] = length;
    }
  }

  /** Sets `groupOfRow` if only the interval of a date varies, which most rows share with the one before. */
  #findIntervals(groups: Groups, page: PageBytes, offsets: Uint16Array, count: number): void {
    const steps = this.#steps;
    const [date, isSole] = [this.#varying[0]!, steps.groupBy.length === 1];
    for (let row = 0, last = NaN, group = 0; row < count; row++) {
      const from = fromOfRow[row]!;
      const interval = from < 0 ? Infinity : date.intervalAt(page.words, from);
      if (interval !== last || !(isSole || continues[row] === 1))
        group = groups.byInterval.get(interval) ?? steps.groupOf(page, offsets[row]!);
      last = interval;
      groupOfRow[row] = group;
    }
  }

  /** Sets `groupOfRow`. A short value that is the only one of its group's name is recalled by its bytes. */
  #findGroups(groups: Groups, page: PageBytes, offsets: Uint16Array, count: number): void {
    const steps = this.#steps;
    const { words } = page;
    if (steps.groupBy.length === 0)
      return void groupOfRow.fill(count && steps.groupOf(page, offsets[0]!), 0, count);
    const [isSole, isSteady] = [steps.groupBy.length === 1, this.#varying.length === 0];
    if (slotsOwner !== groups.id && isSole) {
      slotsOwner = groups.id;
      SLOTS.fill(0);
    }
    for (let row = 0; row < count; row++) {
      if (isSteady && continues[row] === 1) {
        groupOfRow[row] = groupOfRow[row - 1]!;
        continue;
      }
      const at = offsets[row]!;
      const from = fromOfRow[row]!;
      const length = lengthOfRow[row]!;
      if (!isSole || from < 0 || length > RECALLED_BYTES_MAX) {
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
    { bests }: Groups,
    extreme: number,
    page: PageBytes,
    offsets: Uint16Array,
    count: number,
  ): void {
    const { extremes, minCount } = this.#steps;
    const [value, sign] = [extremes[extreme]!, extreme < minCount ? -1 : 1];
    const [froms, found] = [fromOfRow, groupOfRow];
    for (let pass = 0; pass < 2; pass++) {
      for (let row = 0; row < count; row++) {
        if (froms[row]! < 0) continue;
        const number = sign * value.numberAt(page.words, froms[row]!);
        const bestAt = found[row]! * extremes.length + extreme;
        // The second pass leaves out the rows that the first has found worse.
        if (number < bests[bestAt]!) froms[row] = -1;
        else if (pass === 1) this.#steps.compare(page, offsets[row]!, found[row]!, extreme);
        else if (number > bests[bestAt]!) bests[bestAt] = number;
      }
    }
  }
}

/** Sets `fromOfRow` and `lengthOfRow`. */
function locateColumn(words: DataView, column: number, offsets: Uint16Array, count: number): void {
  const [froms, lengths] = [fromOfRow, lengthOfRow];
  for (let row = 0; row < count; row++) {
    const at = offsets[row]!;
    const start = startOf(words, at, column);
    const end = endOf(words, at, column);
    froms[row] = end >= ABSENT ? -1 : at + start;
    lengths[row] = (end & END_MASK) - start;
  }
}

/** Returns whether the keys of two rows are equal but for their last `tailBytes`. For a key of one part it may miss that. */
function haveOneHead(words: DataView, a: number, b: number, tailBytes: number): boolean {
  const length = keyLengthOf(words, a);
  if (length !== keyLengthOf(words, b)) return false;
  // The first word may begin with the length, which precedes the key.
  for (let i = length - tailBytes - 4; i > -4; i -= 4) {
    const from = Math.max(i, -2);
    if (words.getInt32(a + from) !== words.getInt32(b + from)) return false;
  }
  return true;
}
