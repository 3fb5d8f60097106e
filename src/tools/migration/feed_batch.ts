/** Gathers cells of the change feed into writes whose outcome does not depend on retries. */
import { mapKeyOf } from '../../base/cell/index.ts';
import type { ClusterConnection } from '../../client/index.ts';
import type { ChangeCell } from '../../core/feed/index.ts';
import { BATCH_BYTES, BATCH_CELLS, sizeOf } from './copy.ts';

/**
 * A write whose response was lost is sent again, over the part of it that was applied. So a write
 * holds each key once, and cells whose order matters go into successive writes.
 */
export class FeedBatch {
  /** By table: its writes in order, each with its cells by key. */
  readonly #writes = new Map<string, Map<string, ChangeCell>[]>();
  /** By table and row: the write that has the row's last ordered cell, and that cell's commit. */
  readonly #lastWrites = new Map<string, { index: number; tso: bigint; isPut: boolean }>();
  cells = 0;
  bytes = 0;

  get isFull(): boolean {
    return this.cells >= BATCH_CELLS || this.bytes >= BATCH_BYTES;
  }

  has(table: string): boolean {
    return this.#writes.has(table);
  }

  cellsOf(table: string): ChangeCell[] {
    return (this.#writes.get(table) ?? []).flatMap((cells) => [...cells.values()]);
  }

  /** `isOrdered`: the cell's family has NEW_VERSION_BEHAVIOR, where the order of writes counts. */
  add(cell: ChangeCell, tso: bigint, isOrdered: boolean): void {
    const { table, family, ts, type } = cell;
    const row = mapKeyOf(cell.row);
    const writes = this.#writes.getOrInsert(table, []);
    const index = isOrdered ? this.#chooseWrite(`${table} ${row}`, tso, type === 'Put') : 0;
    const key = `${type} ${ts} ${row.length} ${row}${family}:${mapKeyOf(cell.qualifier)}`;
    (writes[index] ??= new Map<string, ChangeCell>()).set(key, cell);
    this.cells++;
    this.bytes += sizeOf(cell);
  }

  #chooseWrite(row: string, tso: bigint, isPut: boolean): number {
    const last = this.#lastWrites.get(row);
    if (last?.tso === tso && last.isPut === isPut) return last.index;
    const index = (last?.index ?? -1) + 1;
    this.#lastWrites.set(row, { index, tso, isPut });
    return index;
  }

  async send(cluster: ClusterConnection): Promise<void> {
    for (const [table, writes] of this.#writes) {
      for (const cells of writes) await cluster.table(table).writeCells(cells.values());
    }
  }
}
