/** Finds the ranges that contain row keys or values. These are strings in the form of `mapKeyOf`. */
import { invariant } from '../../io/index.ts';

/** Sorts after every key. */
export const NO_STOP = '\u0100';

export interface TextRange {
  readonly start: string;
  /** Exclusive. */
  readonly stop: string;
}

interface Node<R> extends TextRange {
  readonly range: R;
  /** Orders the ranges of one start. */
  readonly number: number;
  /** No descendant has a higher one. They are scattered, which keeps the tree shallow. */
  readonly priority: number;
  /** The largest stop in the subtree. */
  reach: string;
  left: Node<R> | null;
  right: Node<R> | null;
}

/** An interval tree, as a treap that is sorted by start. A change visits only one path of it. */
export class RangeIndex<R extends TextRange> {
  readonly #nodes = new Map<R, Node<R>>();
  #root: Node<R> | null = null;
  #number = 0;

  get size(): number {
    return this.#nodes.size;
  }

  /** Returns a copy of the ranges. */
  all(): R[] {
    return [...this.#nodes.keys()];
  }

  add(range: R): void {
    const { start, stop } = range;
    const number = ++this.#number;
    const priority = scatter(scatter(number));
    const node = { start, stop, range, number, priority, reach: stop, left: null, right: null };
    const [before, after] = split<R>(this.#root, start, number);
    this.#root = join(join(before, node), after);
    this.#nodes.set(range, node);
  }

  delete(range: R): void {
    const node = this.#nodes.get(range);
    invariant(node !== undefined, 'a range that is deleted is in the index');
    const [before, rest] = split(this.#root, node.start, node.number);
    const [found, after] = split(rest, node.start, node.number + 1);
    invariant(found === node && (node.left ?? node.right) === null, 'the ranges are sorted');
    this.#root = join(before, after);
    this.#nodes.delete(range);
  }

  /** Returns whether any range contains the row. Every write asks, so it allocates nothing. */
  covers(row: Uint8Array, at: number, length: number): boolean {
    for (let node = this.#root; node !== null;) {
      const { left } = node;
      if (isBefore(row, at, length, node.start)) node = left;
      else if (isBefore(row, at, length, node.stop)) return true;
      else if (left !== null && isBefore(row, at, length, left.reach)) return true;
      else node = node.right;
    }
    return false;
  }

  /** Returns the ranges that contain at least one of the keys. */
  find(keys: readonly string[]): R[] {
    const sorted = keys.toSorted();
    const hasKey = (start: string, stop: string): boolean =>
      (sorted[countWhile(sorted, (key) => key < start)] ?? NO_STOP) < stop;
    const found: R[] = [];
    /** No range of the subtree starts before `from`. */
    const visit = (node: Node<R> | null, from: string): void => {
      if (node === null || !hasKey(from, node.reach)) return;
      visit(node.left, from);
      if (hasKey(node.start, node.stop)) found.push(node.range);
      visit(node.right, node.start);
    };
    visit(this.#root, '');
    return found;
  }
}

const scatter = (n: number): number => Math.imul(n ^ (n >>> 15), 0x9e3779b1) >> 1;

type Tree<R> = Node<R> | null;

/** Returns the nodes before this start and number, and the others. */
function split<R>(node: Tree<R>, start: string, number: number): [Tree<R>, Tree<R>] {
  if (node === null) return [null, null];
  const isEarlier = node.start === start ? node.number < number : node.start < start;
  const [before, after] = split(isEarlier ? node.right : node.left, start, number);
  return isEarlier
    ? [link(node, node.left, before), after]
    : [before, link(node, after, node.right)];
}

/** All nodes of `a` must precede those of `b`. */
function join<R>(a: Tree<R>, b: Tree<R>): Tree<R> {
  if (a === null || b === null) return a ?? b;
  return a.priority > b.priority
    ? link(a, a.left, join(a.right, b))
    : link(b, join(a, b.left), b.right);
}

function link<R>(node: Node<R>, left: Tree<R>, right: Tree<R>): Node<R> {
  node.left = left;
  node.right = right;
  node.reach = later(node.stop, later(left?.reach ?? '', right?.reach ?? ''));
  return node;
}

const later = (a: string, b: string): string => (a > b ? a : b);

function isBefore(row: Uint8Array, at: number, length: number, bound: string): boolean {
  for (let i = 0; i < length && i < bound.length; i++) {
    const order = row[at + i]! - bound.charCodeAt(i);
    if (order !== 0) return order < 0;
  }
  return length < bound.length;
}

/** Returns how many items pass the test, by binary search. They must precede all others. */
function countWhile<T>(items: readonly T[], passes: (item: T) => boolean): number {
  let low = 0;
  for (let high = items.length; low < high;) {
    const middle = (low + high) >>> 1;
    if (passes(items[middle]!)) low = middle + 1;
    else high = middle;
  }
  return low;
}
