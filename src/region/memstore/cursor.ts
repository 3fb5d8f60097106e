/**
 * The cursor over a live memstore. It stands on a cell, by leaf and place in it; when the leaf has changed since (its
 * version tells), the cursor finds its cell again by key, since that cell's bytes stay where they are. So cells before
 * the cursor never come up again, and cells inserted behind it do or do not: readers filter by write number. Every
 * seek finds all cells that came before it, those of the backlog too.
 */
import { END, READY } from '../../cell/index.ts';
import type { CellSource, SeekKey, SourceState } from '../../cell/index.ts';
import { invariant } from '../../io/index.ts';
import type { Backlog } from './backlog.ts';
import type { Run } from './run.ts';
import { SlabCell, sameQualifier, sameRow } from './slab_cell.ts';
import { NO_REF, TOUCH_COUNT, touchCells } from './slabs.ts';
import type { Slabs } from './slabs.ts';
import type { SortedIndex } from './sorted_index.ts';
import type { MemstoreStats } from './stats.ts';

const FRESH = 0;
const ON_CELL = 1;
const AT_END = 2;
/** So many versions are stepped over for the price of a search. */
const VERSIONS_NEAR = 16;

/** Reads a memstore in key order. Never answers WAIT. Any number may be open while cells are inserted. */
export class MemstoreCursor implements CellSource {
  readonly cell: SlabCell;
  readonly seeksNear = true;
  readonly #index: SortedIndex;
  readonly #backlog: Backlog;
  readonly #blocks: readonly Uint8Array[];
  readonly #stats: MemstoreStats;
  #leaf: Run;
  #at = 0;
  #version = 0;
  #ref: number = NO_REF;
  #place = FRESH;
  /** Keeps what `touchCells` answers. */
  #touched = 0;

  /** Made by `Memstore#cursor`. */
  constructor(
    index: SortedIndex,
    backlog: Backlog,
    { blocks, words }: Slabs,
    stats: MemstoreStats,
  ) {
    this.cell = new SlabCell(blocks, words);
    this.#stats = stats;
    this.#index = index;
    this.#backlog = backlog;
    this.#blocks = blocks;
    this.#leaf = index.firstLeaf;
  }

  /** The memstore has no cell as yet. */
  get isEmpty(): boolean {
    return this.#stats.cellCount === 0;
  }

  /** The memstore has a delete marker of any kind. */
  get hasMarkers(): boolean {
    return this.#stats.deleteCount > 0;
  }

  seek(key: SeekKey): SourceState {
    this.#backlog.beforeRead();
    this.#index.probe.setSeek(key);
    return this.#seekProbe();
  }

  seekToFirst(): SourceState {
    this.#backlog.beforeRead();
    return this.#stand(this.#index.firstLeaf, 0);
  }

  next(): SourceState {
    if (this.#leaf.version !== this.#version || this.#place !== ON_CELL) this.#findAgain();
    const leaf = this.#leaf;
    const at = this.#at + 1;
    if (at >= leaf.count) return this.#stand(leaf, at);
    const ref = leaf.refs[at]!;
    this.#at = at;
    this.#ref = ref;
    if ((at & (TOUCH_COUNT - 1)) === 0) this.#touch(leaf, at);
    this.cell.load(ref);
    return READY;
  }

  reseek(key: SeekKey): SourceState {
    if (this.#place === AT_END) return END;
    const index = this.#index;
    const probe = index.probe;
    if (this.#place === FRESH) return this.seek(key);
    if (this.#leaf.version !== this.#version) this.#findAgain();
    probe.setSeek(key);
    if (probe.compare(this.#blocks, this.#ref, 0) <= 0) return this.#stand(this.#leaf, this.#at);
    const leaf = this.#leaf;
    const near = this.#behindPrefix(leaf);
    if (near >= 0) return this.#stand(leaf, near);
    // The leaf may only be searched for keys between its fences; the current cell has shown the lower.
    if (leaf.highRef !== NO_REF && probe.compare(this.#blocks, leaf.highRef, 0) >= 0) {
      return this.#seekProbe();
    }
    return this.#stand(leaf, index.findInLeaf(leaf, this.#at + 1));
  }

  endsRow(): boolean {
    const leaf = this.#leaf;
    if (leaf.version !== this.#version || this.#place !== ON_CELL) return false;
    const ref = this.#refBehind(leaf);
    return ref === NO_REF || !sameRow(this.#blocks, this.#ref, ref);
  }

  endsColumn(): boolean {
    const leaf = this.#leaf;
    if (leaf.version !== this.#version || this.#place !== ON_CELL) return false;
    const ref = this.#refBehind(leaf);
    return (
      ref === NO_REF ||
      !sameQualifier(this.#blocks, this.cell, ref) ||
      !sameRow(this.#blocks, this.#ref, ref)
    );
  }

  passColumn(): boolean {
    const leaf = this.#leaf;
    if (leaf.version !== this.#version || this.#place !== ON_CELL) return false;
    const { refs, count } = leaf;
    const end = Math.min(count, this.#at + 1 + VERSIONS_NEAR);
    for (let at = this.#at + 1; at < end; at++) {
      if ((at & (TOUCH_COUNT - 1)) === 0) this.#touch(leaf, at);
      const ref = refs[at]!;
      if (this.cell.hasColumnOf(ref)) continue;
      this.#at = at;
      this.#ref = ref;
      this.cell.load(ref);
      return true;
    }
    return false;
  }

  #touch({ refs, count }: Run, from: number): void {
    this.#touched = (this.#touched + touchCells(this.#blocks, refs, from, count)) & 0xff;
  }

  hidesNothingOlder(): boolean {
    return this.#stats.deleteCount === 0;
  }

  #refBehind(leaf: Run): number {
    if (this.#at + 1 < leaf.count) return leaf.refs[this.#at + 1]!;
    return leaf.next === null ? NO_REF : leaf.next.refs[0]!;
  }

  /**
   * The first entry with another prefix than the current one's, if the probe lies between it and the one before; else -1.
   * That passes the versions of a column without a look at them.
   */
  #behindPrefix({ prefixes, refs, count }: Run): number {
    const probe = this.#index.probe;
    const prefix = prefixes[this.#at]!;
    let at = this.#at + 1;
    while (at < count && prefixes[at] === prefix) at++;
    if (at === count || probe.compare(this.#blocks, refs[at]!, 0) > 0) return -1;
    if (at - 1 > this.#at && probe.compare(this.#blocks, refs[at - 1]!, 0) <= 0) return -1;
    return at;
  }

  seekBeforeRow(row: Uint8Array, rowAt: number, rowLength: number): SourceState {
    this.#backlog.beforeRead();
    this.#index.probe.setRowStart(row, rowAt, rowLength);
    this.#index.find();
    return this.#standOnRowOf(this.#index.leaf, this.#index.at - 1);
  }

  seekToLastRow(): SourceState {
    this.#backlog.beforeRead();
    const leaf = this.#index.lastLeaf();
    return this.#standOnRowOf(leaf, leaf.count - 1);
  }

  /** Nothing to fetch: memory is always there. */
  load(): Promise<void> {
    return Promise.resolve();
  }

  close(): void {
    this.#leaf = this.#index.firstLeaf;
    this.#place = AT_END;
  }

  #seekProbe(): SourceState {
    this.#index.find();
    return this.#stand(this.#index.leaf, this.#index.at);
  }

  /** Stands on entry `at` of a leaf, or on the next leaf's first when that is its count. */
  #stand(from: Run, index: number): SourceState {
    let leaf = from;
    let at = index;
    if (at >= leaf.count) {
      if (leaf.next === null) {
        this.#place = AT_END;
        return END;
      }
      leaf = leaf.next;
      at = 0;
    }
    const ref = leaf.refs[at]!;
    this.#leaf = leaf;
    this.#at = at;
    this.#version = leaf.version;
    this.#ref = ref;
    this.#place = ON_CELL;
    this.cell.load(ref);
    return READY;
  }

  /** Stands on the first cell of the row that entry `at` is in; -1 means the last entry of the leaf before. */
  #standOnRowOf(from: Run, index: number): SourceState {
    let leaf = from;
    let at = index;
    if (at < 0) {
      if (leaf.previous === null) {
        this.#place = AT_END;
        return END;
      }
      leaf = leaf.previous;
      at = leaf.count - 1;
    }
    const ref = leaf.refs[at]!;
    // A row of one cell, the commonest, needs no search.
    if (at > 0 && !sameRow(this.#blocks, ref, leaf.refs[at - 1]!)) return this.#stand(leaf, at);
    const probe = this.#index.probe;
    probe.setStored(this.#blocks, ref);
    probe.setRowStart(probe.row, probe.rowAt, probe.rowLength);
    return this.#seekProbe();
  }

  /** After the leaf has changed: finds the current cell's place. */
  #findAgain(): void {
    invariant(this.#place === ON_CELL, 'next or reseek of a cursor that stands on no cell');
    const leaf = this.#leaf;
    if (this.#at < leaf.count && leaf.refs[this.#at] === this.#ref) {
      this.#version = leaf.version;
      return;
    }
    const index = this.#index;
    index.probe.setStored(this.#blocks, this.#ref);
    index.find();
    invariant(index.exact, 'the cell under a cursor has left the memstore');
    this.#leaf = index.leaf;
    this.#at = index.at;
    this.#version = index.leaf.version;
    this.#ref = index.leaf.refs[index.at]!;
  }
}
