/**
 * An ordered index of a memstore, of its rows or of the cells of its wide rows:
 * a B+tree of sorted nodes over refs (node.ts). An insert moves at most one node's entries
 * and splits at most one node a level, so there is no pause that grows with the store. Nothing is ever removed; an equal
 * full key (write number included) replaces its entry's ref.
 */
import { invariant } from '../../../io/index.ts';
import { PREFIX_LENGTH, Probe } from './probe.ts';
import { NODE_OVERHEAD, IndexNode } from './node.ts';
import { NodePool } from './node_pool.ts';
import { NO_REF } from './slabs.ts';

const CAPACITY_MIN = 16;
/** A split recomputes a node's prefixes for a larger `skip` only if it gains this many symbols. */
const SKIP_GAIN_MIN = 2;

export class SortedIndex {
  /** The key to search for: set it, then call `find` or `insert`. */
  readonly probe: Probe = new Probe();
  /** Results of `find` and `insert`: the leaf, the place in it, and whether that entry's key equals the probe. */
  leaf: IndexNode;
  at = 0;
  exact = false;
  readonly firstLeaf: IndexNode;
  readonly #pool: NodePool = new NodePool();
  #nodeCount = 1;
  #root: IndexNode;
  #depth = 0;
  readonly #blocks: readonly Uint8Array[];
  readonly #capacityMax: number;
  readonly #capacityHalf: number;
  readonly #scratch: Probe = new Probe();
  /**
   * The last insert appended to the last leaf, which is `leaf`, so the next tries `#append` first.
   */
  #appending = false;
  /**
   * The position of the last insert that searched, and whether the one before had the same
   * position. Successive versions of a column do, so the next insert tries `#insertBeforeLast`.
   */
  #lastLeaf: IndexNode;
  #lastAt = 0;
  #isRepeating = false;
  readonly #pathNodes: IndexNode[] = [];
  readonly #pathAt: number[] = [];
  /** The probe's prefix in the node searched last; NaN if it does not share the node's skip. */
  #prefix = 0;

  /** `nodeCapacity`: entries of a full node, even, at least 4. */
  constructor(blocks: readonly Uint8Array[], nodeCapacity: number) {
    invariant(nodeCapacity >= 4 && nodeCapacity % 2 === 0, 'capacity of a node', nodeCapacity);
    this.#blocks = blocks;
    this.#capacityMax = nodeCapacity;
    this.#capacityHalf = nodeCapacity / 2;
    this.#root = new IndexNode(this.#pool.take(Math.min(CAPACITY_MIN, nodeCapacity)), null);
    this.firstLeaf = this.#root;
    this.leaf = this.#root;
    this.#lastLeaf = this.#root;
  }

  /** Bytes of all nodes. */
  get bytes(): number {
    return this.#pool.bytes + this.#nodeCount * NODE_OVERHEAD;
  }

  /** Finds the first entry at or after the probe. `at` may be the leaf's count: then it is the next leaf's first, if any. */
  find(): void {
    let node = this.#root;
    let depth = 0;
    let index = this.#search(node, 0);
    while (node.children !== null) {
      // A key equal to a separator is in that entry's child. Any other is in the previous child.
      if (!this.exact && index > 0) index--;
      this.#pathNodes[depth] = node;
      this.#pathAt[depth] = index;
      depth++;
      node = node.children[index]!;
      index = this.#search(node, 0);
    }
    this.#depth = depth;
    this.leaf = node;
    this.at = index;
  }

  /** Finds the first entry at or after the probe within one leaf, from entry `from` on. */
  findInLeaf(leaf: IndexNode, from: number): number {
    const index = this.#search(leaf, from);
    return index < from ? from : index;
  }

  lastLeaf(): IndexNode {
    let node = this.#root;
    while (node.children !== null) node = node.children[node.count - 1]!;
    return node;
  }

  /** Returns all refs in key order. */
  refs(): Int32Array {
    let count = 0;
    for (let leaf: IndexNode | null = this.firstLeaf; leaf !== null; leaf = leaf.next)
      count += leaf.count;
    const refs = new Int32Array(count);
    count = 0;
    for (let leaf: IndexNode | null = this.firstLeaf; leaf !== null; leaf = leaf.next) {
      refs.set(leaf.refs.subarray(0, leaf.count), count);
      count += leaf.count;
    }
    return refs;
  }

  /**
   * Inserts `ref`, whose key the probe holds. Gives NO_REF, or the ref it replaced because the full keys are equal.
   */
  insert(ref: number): number {
    if (this.#appending && this.#append(ref)) return NO_REF;
    if (this.#isRepeating && this.#insertBeforeLast(ref)) return NO_REF;
    this.find();
    const leaf = this.leaf;
    this.#appending = leaf.next === null && this.at === leaf.count;
    this.#isRepeating = leaf === this.#lastLeaf && this.at === this.#lastAt;
    this.#lastLeaf = leaf;
    this.#lastAt = this.at;
    if (this.exact) {
      const replaced = leaf.refs[this.at]!;
      leaf.refs[this.at] = ref;
      leaf.version++;
      return replaced;
    }
    this.#add(this.#depth, leaf, this.at, ref, this.#prefix, null);
    return NO_REF;
  }

  /** Adds a key that follows all others to the last leaf, if it has room and the key shares its skip. */
  #append(ref: number): boolean {
    const leaf = this.leaf;
    const { count, skip } = leaf;
    if (leaf.next !== null || count === 0 || count === leaf.capacity) return false;
    if (this.probe.compare(this.#blocks, leaf.refs[count - 1]!, 0) <= 0) return false;
    if (skip > 0 && this.#compareShared(leaf) !== 0) return false;
    leaf.insertAt(count, this.probe.prefix(skip), ref);
    return true;
  }

  /**
   * Inserts just before the last inserted key. Returns false if it does not belong or fit there.
   */
  #insertBeforeLast(ref: number): boolean {
    const leaf = this.#lastLeaf;
    const at = this.#lastAt;
    const { count, refs, skip } = leaf;
    if (at >= count || count === leaf.capacity) return false;
    const { probe } = this;
    if (probe.compare(this.#blocks, refs[at]!, 0) >= 0) return false;
    if (at > 0) {
      // A key between two entries has their common prefix, so `skip` needs no check.
      if (probe.compare(this.#blocks, refs[at - 1]!, 0) <= 0) return false;
    } else if (leaf.previous !== null || !probe.sharesStart(this.#blocks, refs[0]!, skip)) {
      return false;
    }
    leaf.insertAt(at, probe.prefix(skip), ref);
    this.leaf = leaf;
    this.at = at;
    return true;
  }

  /** Position of the first entry of `node` not before the probe; sets `exact` and `#prefix`. */
  #search(node: IndexNode, from: number): number {
    const { prefixes, refs, count, skip } = node;
    const probe = this.probe;
    this.exact = false;
    if (node.checked && skip > 0) {
      const shares = this.#compareShared(node);
      if (shares !== 0) {
        this.#prefix = Number.NaN;
        return shares < 0 ? 0 : count;
      }
    }
    const prefix = probe.prefix(skip);
    this.#prefix = prefix;
    let low = from;
    let high = count;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (prefixes[middle]! < prefix) low = middle + 1;
      else high = middle;
    }
    if (low === count || prefixes[low] !== prefix) return low;
    const known = skip + PREFIX_LENGTH;
    const order = probe.compare(this.#blocks, refs[low]!, known);
    if (order <= 0) {
      this.exact = order === 0;
      return low;
    }
    return this.#searchEqual(node, low + 1, prefix, known);
  }

  /** Continues the search among entries with equal prefixes, by comparing full keys. */
  #searchEqual(node: IndexNode, from: number, prefix: number, known: number): number {
    const { prefixes, refs, count } = node;
    let low = from;
    let high = count;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (prefixes[middle]! > prefix) {
        high = middle;
        continue;
      }
      const order = this.probe.compare(this.#blocks, refs[middle]!, known);
      if (order === 0) {
        this.exact = true;
        return middle;
      }
      if (order > 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** 0 if the probe shares the symbols that the node skips; else its order against all entries. */
  #compareShared(node: IndexNode): number {
    if (node.count === 0) return -1;
    if (this.probe.sharesStart(this.#blocks, node.refs[0]!, node.skip)) return 0;
    const scratch = this.#scratch;
    scratch.setStored(this.#blocks, node.refs[0]!);
    const shared = this.probe.shared(scratch, node.skip);
    return shared === node.skip ? 0 : this.probe.symbol(shared) - scratch.symbol(shared);
  }

  /**
   * Adds an entry to the node at `level` of the path, splitting it if it is full. `prefix` NaN: the key does not share
   * the node's skip.
   */
  #add(
    level: number,
    node: IndexNode,
    index: number,
    ref: number,
    prefix: number,
    child: IndexNode | null,
  ): void {
    if (node.count === this.#capacityMax) {
      this.#addBySplit(level, node, index, ref, child);
      return;
    }
    let entryPrefix = prefix;
    if (Number.isNaN(prefix)) entryPrefix = this.#lowerSkip(node, ref);
    if (node.count === node.capacity) {
      node.resize(this.#grownCapacity(node.capacity), this.#pool);
    }
    node.insertAt(index, entryPrefix, ref);
    if (child !== null) node.children?.splice(index, 0, child);
  }

  /** Grows in smaller steps above half the maximum, so that nodes waste little space. */
  #grownCapacity(capacity: number): number {
    const half = this.#capacityHalf;
    const next = capacity < half ? Math.min(capacity * 4, half) : capacity + Math.ceil(half / 2);
    return Math.min(next, this.#capacityMax);
  }

  /** Lowers the node's `skip` to symbols that the new key shares, and returns that key's prefix. */
  #lowerSkip(node: IndexNode, ref: number): number {
    const key = this.#storedProbe(ref);
    let skip = node.skip;
    if (node.count > 0) {
      this.#scratch.setStored(this.#blocks, node.refs[0]!);
      skip = this.#chooseSkip(key, key.shared(this.#scratch, node.skip));
    }
    if (skip !== node.skip) node.setSkip(skip, this.#blocks, this.#scratch);
    return key.prefix(skip);
  }

  #storedProbe(ref: number): Probe {
    this.probe.setStored(this.#blocks, ref);
    return this.probe;
  }

  /**
   * Splits a full node in half and adds the entry. An append to the rightmost node leaves that node
   * full and starts a new one.
   */
  #addBySplit(
    level: number,
    node: IndexNode,
    index: number,
    ref: number,
    child: IndexNode | null,
  ): void {
    const continues = index === node.count && node.highRef === NO_REF;
    const middle = continues ? node.count : node.count >>> 1;
    const separator = continues ? ref : node.refs[middle]!;
    const right = this.#splitAt(node, middle, separator);
    if (continues || index > middle) {
      this.#add(level, right, index - middle, ref, this.#prefixIn(right, ref), child);
    } else {
      this.#add(level, node, index, ref, this.#prefixIn(node, ref), child);
    }
    this.#addToParent(level, node, right, separator);
  }

  /** The prefix of a stored key in a node; NaN if it does not share the node's skip. */
  #prefixIn(node: IndexNode, ref: number): number {
    this.#storedProbe(ref);
    if (node.checked && (node.count === 0 || this.#compareShared(node) !== 0)) return Number.NaN;
    return this.probe.prefix(node.skip);
  }

  /** Moves the entries from `middle` on to a new right sibling, and returns it. */
  #splitAt(node: IndexNode, middle: number, separator: number): IndexNode {
    const children = node.children === null ? null : node.children.splice(middle);
    const right = new IndexNode(this.#pool.take(this.#capacityHalf), children);
    right.prefixes.set(node.prefixes.subarray(middle, node.count));
    right.refs.set(node.refs.subarray(middle, node.count));
    right.count = node.count - middle;
    right.skip = node.skip;
    right.lowRef = separator;
    right.highRef = node.highRef;
    node.count = middle;
    node.highRef = separator;
    node.version++;
    if (middle <= this.#capacityHalf) node.resize(this.#capacityHalf, this.#pool);
    if (node.children === null) {
      right.previous = node;
      right.next = node.next;
      if (node.next !== null) node.next.previous = right;
      node.next = right;
    }
    this.#updateSkip(node);
    this.#updateSkip(right);
    this.#nodeCount++;
    return right;
  }

  /** Chooses the skip of a node whose fences have changed. */
  #updateSkip(node: IndexNode): void {
    const blocks = this.#blocks;
    const fenced = node.lowRef !== NO_REF && node.highRef !== NO_REF;
    node.checked = !fenced;
    let skip: number;
    if (fenced) {
      skip = this.#skipBetween(node.lowRef, node.highRef);
    } else if (node.count > 0) {
      skip = this.#skipBetween(node.refs[0]!, node.refs[node.count - 1]!);
    } else {
      // An append started this node. Its only key will be its lower fence, so the whole key can be
      // skipped until a second one is inserted.
      this.#scratch.setStored(blocks, node.lowRef);
      skip = this.#scratch.symbolCount();
    }
    if (skip < node.skip || skip >= node.skip + SKIP_GAIN_MIN)
      node.setSkip(skip, blocks, this.#scratch);
  }

  #skipBetween(first: number, last: number): number {
    this.#scratch.setStored(this.#blocks, last);
    const key = this.#storedProbe(first);
    return this.#chooseSkip(key, key.shared(this.#scratch, key.symbolCount()));
  }

  /**
   * Returns the `skip` for keys with `shared` common symbols. If their rows differ, it keeps the
   * whole prefix within the row key where possible, which is the fast path of `Probe#prefix`.
   */
  #chooseSkip(key: Probe, shared: number): number {
    const { rowLength } = key;
    if (shared >= rowLength) return shared;
    return Math.min(shared, Math.max(0, rowLength - PREFIX_LENGTH));
  }

  #addToParent(level: number, left: IndexNode, right: IndexNode, separator: number): void {
    if (level === 0) {
      const capacity = Math.min(CAPACITY_MIN, this.#capacityMax);
      const root = new IndexNode(this.#pool.take(capacity), [left]);
      root.refs[0] = left.refs[0]!;
      root.count = 1;
      this.#scratch.setStored(this.#blocks, root.refs[0]);
      root.setSkip(this.#scratch.symbolCount(), this.#blocks, this.#scratch);
      this.#nodeCount++;
      this.#root = root;
      this.#add(0, root, 1, separator, this.#prefixIn(root, separator), right);
      return;
    }
    const parent = this.#pathNodes[level - 1]!;
    const index = this.#pathAt[level - 1]! + 1;
    if (index === 1 && parent.lowRef === NO_REF) this.#lowerFirstKey(parent, left.refs[0]!);
    this.#add(level - 1, parent, index, separator, this.#prefixIn(parent, separator), right);
  }

  /**
   * Resets entry 0 of a leftmost inner node to its child's first key. The child may have received
   * smaller keys, so the separator of its split could otherwise sort before entry 0.
   */
  #lowerFirstKey(node: IndexNode, ref: number): void {
    node.refs[0] = ref;
    const skip = Math.min(node.skip, this.#skipBetween(ref, node.refs[node.count - 1]!));
    if (skip < node.skip) node.setSkip(skip, this.#blocks, this.#scratch);
    else node.prefixes[0] = this.#storedProbe(ref).prefix(skip);
  }

  /** Walks the whole index and asserts its invariants; for tests. */
  check(): void {
    let leaf: IndexNode | null = this.firstLeaf;
    const checkNode = (node: IndexNode, isLast: boolean): number => {
      invariant(node.count <= node.capacity, 'node holds more than its capacity', node.count);
      let nodeCount = 1;
      for (let i = 0; i < node.count; i++) {
        const key = this.#storedProbe(node.refs[i]!);
        invariant(key.prefix(node.skip) === node.prefixes[i], 'prefix is not the key’s', i);
        if (i > 0) {
          invariant(key.compare(this.#blocks, node.refs[i - 1]!, 0) > 0, 'keys do not ascend', i);
        }
        if (node.highRef !== NO_REF) {
          invariant(key.compare(this.#blocks, node.highRef, 0) < 0, 'key beyond the fence', i);
        }
        if (node.lowRef !== NO_REF) {
          invariant(key.compare(this.#blocks, node.lowRef, 0) >= 0, 'key before the fence', i);
        }
      }
      if (node.children === null) {
        invariant(leaf === node, 'leaves are not linked in order');
        invariant(isLast === (node.next === null), 'the last leaf has no next');
        leaf = node.next;
      } else {
        invariant(node.children.length === node.count, 'children do not match entries', node.count);
        node.children.forEach((child, i) => {
          nodeCount += checkNode(child, isLast && i === node.count - 1);
        });
      }
      return nodeCount;
    };
    invariant(checkNode(this.#root, true) === this.#nodeCount, 'nodes are counted wrongly');
  }
}
