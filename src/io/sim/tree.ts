/**
 * The folders of the simulated file system. A change of an entry (create, link, rename, remove) is
 * visible at once, and durable after a sync of its folder. Until then it waits in one ordered
 * journal. A rename is one change of two entries.
 *
 * Two changes of one entry reach the disk in order: a sync that makes the later one durable does
 * the same for the earlier one.
 */
import type { SeededRandom } from './random.ts';
import type { SimFile } from './file.ts';

export type SimNode = SimFile | SimFolder;

export class SimFolder {
  readonly kind = 'folder';
  /** What a process sees. */
  readonly entries: Map<string, SimNode> = new Map();
  /** What is on the disk. */
  readonly durable: Map<string, SimNode> = new Map();
  /** It was there when this machine started. */
  isOld = false;
}

interface EntryEdit {
  readonly folder: SimFolder;
  readonly name: string;
  /** Null removes the entry. */
  readonly node: SimNode | null;
}

/** Edits that reach the disk together. */
type EntryChange = readonly EntryEdit[];

function edit(entries: Map<string, SimNode>, { name, node }: EntryEdit): void {
  if (node === null) entries.delete(name);
  else entries.set(name, node);
}

/** The parts of a path; the root has none. Absolute and relative paths are the same. */
export function partsOf(path: string): string[] {
  const parts: string[] = [];
  for (const part of path.split('/')) {
    if (part === '..') parts.pop();
    else if (part !== '' && part !== '.') parts.push(part);
  }
  return parts;
}

/** A shorter journal is not worth a walk of the tree. */
const TRIM_LENGTH_MIN = 1024;

export class SimTree {
  readonly root: SimFolder;
  /** The form by which two names count as one; null where only equal names do. */
  fold: ((name: string) => string) | null = null;
  #journal: EntryChange[] = [];
  #trimLength = TRIM_LENGTH_MIN;

  constructor(root: SimFolder = new SimFolder()) {
    this.root = root;
  }

  /** The node at `path`, or null. */
  find(path: string): SimNode | null {
    let node: SimNode = this.root;
    for (const part of partsOf(path)) {
      if (node.kind !== 'folder') return null;
      const next: SimNode | undefined = node.entries.get(this.spelling(node, part));
      if (next === undefined) return null;
      node = next;
    }
    return node;
  }

  /** The folder that holds, or would hold, the last part of `path`; null if it is absent or the path is the root. */
  parentOf(path: string): { folder: SimFolder; name: string } | null {
    const parts = partsOf(path);
    const name = parts.pop();
    const folder = this.find(parts.join('/'));
    if (name === undefined || folder?.kind !== 'folder') return null;
    return { folder, name: this.spelling(folder, name) };
  }

  /** Returns the spelling under which `folder` has the entry `name`, or `name` if it has none. */
  spelling(folder: SimFolder, name: string): string {
    const { fold } = this;
    if (fold === null || folder.entries.has(name)) return name;
    const folded = fold(name);
    for (const other of folder.entries.keys()) if (fold(other) === folded) return other;
    return name;
  }

  change(change: EntryChange): void {
    for (const one of change) {
      const before = one.folder.entries.get(one.name);
      if (before?.kind === 'file') before.linkCount--;
      if (one.node?.kind === 'file') one.node.linkCount++;
      edit(one.folder.entries, one);
    }
    this.#journal.push(change);
  }

  /** The changes that a sync of `folder` called now makes durable. */
  pendingOf(folder: SimFolder): ReadonlySet<EntryChange> {
    return this.#closure((change) => change.some((one) => one.folder === folder));
  }

  /** Puts changes on the disk. */
  commit(changes: ReadonlySet<EntryChange>): void {
    const left: EntryChange[] = [];
    for (const change of this.#journal) {
      if (changes.has(change)) for (const one of change) edit(one.folder.durable, one);
      else left.push(change);
    }
    this.#journal = left;
    if (left.length >= this.#trimLength) this.#trim();
  }

  /**
   * Forgets the changes within removed folders that no crash can bring back. Nobody syncs such a
   * folder, so they would stay and make every later sync slower.
   */
  #trim(): void {
    const reachable = new Set([this.root, ...this.#journal.flat().map(({ node }) => node)]);
    for (const node of reachable) {
      if (node?.kind === 'folder') for (const child of node.durable.values()) reachable.add(child);
    }
    // A rename stays, because it orders the changes of two entries.
    this.#journal = this.#journal.filter(
      (change) => change.length > 1 || reachable.has(change[0]!.folder),
    );
    this.#trimLength = Math.max(TRIM_LENGTH_MIN, 2 * this.#journal.length);
  }

  /** The picked changes with all earlier ones of the same entries, transitively. */
  #closure(isPicked: (change: EntryChange) => boolean): ReadonlySet<EntryChange> {
    const picked = new Set<EntryChange>();
    const keys = new Map<SimFolder, Set<string>>();
    for (const change of this.#journal.toReversed()) {
      const isNeeded = change.some((one) => keys.get(one.folder)?.has(one.name) === true);
      if (!isNeeded && !isPicked(change)) continue;
      picked.add(change);
      for (const { folder, name } of change) {
        keys.getOrInsertComputed(folder, () => new Set()).add(name);
      }
    }
    return picked;
  }

  /** A tree of copies made by `copyFile`, with the same entries, seen and durable, and the same journal. */
  fork(copyFile: (file: SimFile) => SimFile): SimTree {
    const copies = new Map<SimNode, SimNode>();
    const copyOf = (node: SimNode): SimNode => {
      const known = copies.get(node);
      if (known !== undefined) return known;
      if (node.kind === 'file') {
        const file = copyFile(node);
        copies.set(node, file);
        file.linkCount = node.linkCount;
        return file;
      }
      return copyFolder(node);
    };
    const copyFolder = (folder: SimFolder): SimFolder => {
      const known = copies.get(folder);
      if (known?.kind === 'folder') return known;
      const copy = new SimFolder();
      copy.isOld = true;
      copies.set(folder, copy);
      for (const [name, node] of folder.entries) copy.entries.set(name, copyOf(node));
      for (const [name, node] of folder.durable) copy.durable.set(name, copyOf(node));
      return copy;
    };
    const tree = new SimTree(copyFolder(this.root));
    tree.#journal = this.#journal.map((change) =>
      change.map((one) => ({
        folder: copyFolder(one.folder),
        name: one.name,
        node: one.node === null ? null : copyOf(one.node),
      })),
    );
    return tree;
  }

  /**
   * The power is gone: durable entries, and of the waiting changes either the first few (a journal in order) or any, a
   * change never without the earlier ones of its entries.
   */
  lose(keepUnsynced: number, random: SeededRandom): void {
    const isOrdered = random.chance(0.5);
    let isCut = false;
    const kept = new Set(
      this.#journal.filter(() => {
        const isKept = random.chance(keepUnsynced) && !(isOrdered && isCut);
        isCut ||= !isKept;
        return isKept;
      }),
    );
    this.commit(this.#closure((change) => kept.has(change)));
    this.#journal = [];
    const counted = new Set<SimNode>();
    const settle = (folder: SimFolder): void => {
      folder.entries.clear();
      for (const [name, node] of folder.durable) {
        folder.entries.set(name, node);
        if (node.kind === 'folder') settle(node);
        else if (counted.has(node)) node.linkCount++;
        else {
          node.linkCount = 1;
          counted.add(node);
        }
      }
    };
    settle(this.root);
  }

  /** Every file that has a name, once, with its first path, in order of paths. */
  *files(): Generator<{ path: string; file: SimFile }> {
    const seen = new Set<SimNode>();
    const walk = function* (
      folder: SimFolder,
      prefix: string,
    ): Generator<{ path: string; file: SimFile }> {
      for (const name of [...folder.entries.keys()].sort()) {
        const node = folder.entries.get(name)!;
        if (node.kind === 'folder') yield* walk(node, `${prefix}${name}/`);
        else if (!seen.has(node)) {
          seen.add(node);
          yield { path: prefix + name, file: node };
        }
      }
    };
    yield* walk(this.root, '');
  }

  /** On the disk without a sync, as it stands. */
  settle(): void {
    this.commit(new Set(this.#journal));
  }
}
