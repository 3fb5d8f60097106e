/**
 * A transaction's uncommitted writes to one table. Each is kept in byte form for the commit, and
 * its cells go into private memstores, which the transaction's reads merge over the regions'.
 *
 * Cells that take the commit's time get a provisional timestamp there: the millisecond after the
 * transaction began, which lies above that millisecond's delete markers.
 */
import {
  LATEST,
  equalBytes,
  highOf,
  joinHalves,
  lowOf,
  mapKeyOf,
  timestampAt,
  u32,
  u64,
} from '../../cell/index.ts';
import type { Cell, Result } from '../../model/index.ts';
import { MUTATE_DELETE, toDurability, ttlOfTags } from '../../mutation/index.ts';
import type { ByteMutation } from '../../mutation/index.ts';
import { Memstore } from '../../region/index.ts';
import type { MutationBuffer } from '../../region/index.ts';
import { chooseDurability } from '../commit/commit_options.ts';
import type { RegionServer } from '../region_server.ts';
import type { ResolvedColumn, TableState } from '../state/table_state.ts';
import { Delta, OldCell } from '../write/delta.ts';
import { columnAt, encodeCells } from '../write/encode_cells.ts';
import { WRITE_OVERHEAD_BYTES } from './memory.ts';
import type { TransactMemory } from './memory.ts';

/** The snapshot that a transaction reads. */
interface Snapshot {
  readonly server: RegionServer;
  readonly high: number;
  readonly low: number;
  readonly nowMs: number;
  readonly memory: TransactMemory;
}

interface Write {
  readonly mutation: ByteMutation;
  /** Adds the same cells each time it is called. */
  readonly encode: (buffer: MutationBuffer) => void;
}

export class OwnWrites {
  /** By index of the family; null for one without writes. */
  readonly memstores: (Memstore | null)[];
  nonce: Uint8Array | null = null;
  readonly #snapshot: Snapshot;
  readonly #table: TableState;
  readonly #provisionalTs: bigint;
  readonly #writes: Write[] = [];
  readonly #byRow = new Map<string, ByteMutation[]>();
  /** The minimum timestamp of later writes to a row: they must not fall behind what was read. */
  readonly #floors = new Map<string, bigint>();

  constructor(snapshot: Snapshot, table: TableState, memstores: (Memstore | null)[]) {
    this.#snapshot = snapshot;
    this.#table = table;
    this.memstores = memstores;
    this.#provisionalTs = BigInt(snapshot.nowMs + 1);
  }

  get isEmpty(): boolean {
    return this.#writes.length === 0;
  }

  get rows(): Uint8Array[] {
    return [...this.#byRow.values()].map((mutations) => mutations[0]!.row);
  }

  /** Records that the transaction has read these cells. */
  noteRead(result: Result): void {
    let newest = 0n;
    for (const cell of result.cells) {
      if (cell.ts > newest && !this.#isProvisional(cell)) newest = cell.ts;
    }
    this.#raiseFloor(result.row, newest);
  }

  /** Adds a put, or a delete that reads nothing. Throws as `encodeCells` does. */
  addBlind(mutation: ByteMutation): void {
    const ts = this.#floorOf(mutation.row);
    const floor = { floorHigh: highOf(ts), floorLow: lowOf(ts) };
    this.#add({ mutation, encode: (buffer) => encodeCells(buffer, this.#table, mutation, floor) });
  }

  /**
   * Adds an increment or append; `old` has the newest cells of its columns. Returns the new values
   * in the order of the mutation's cells. Throws as `Delta#apply` does.
   */
  addDelta(mutation: ByteMutation, old: Result | null): Uint8Array[] {
    const table = this.#table;
    const { row, cells, from, to } = mutation;
    const oldCells = new Map(
      old?.cells.map((cell) => [columnKey(cell.family, cell.qualifier), cell]),
    );
    const steps: { at: number; column: ResolvedColumn; before: OldCell | null }[] = [];
    for (let at = from; at < to; at += 4 + u32(cells, at)) {
      const column = columnAt(table, cells, at + 4);
      const { name } = table.families[column.familyIndex]!.settings;
      const cell = oldCells.get(columnKey(name, column.qualifier));
      steps.push({ at: at + 4, column, before: cell ? this.#oldCellOf(cell, column) : null });
    }
    const delta = new Delta();
    const encode = (buffer: MutationBuffer): void => {
      for (const { at, column, before } of steps) {
        delta.setKeyValue(mutation, at).apply(buffer, table, row, column, before);
      }
    };
    const values: Uint8Array[] = [];
    this.#add({ mutation, encode }, values);
    for (const { before } of steps) {
      if (before !== null) this.#raiseFloor(row, joinHalves(before.floorHigh, before.floorLow));
    }
    return values;
  }

  /** Encodes the writes in order and returns the strongest of their durabilities. */
  encode(bufferOf: (row: Uint8Array) => MutationBuffer, requested: number): number {
    const byDefault = toDurability(this.#snapshot.server.settings.durability);
    let strongest = 0;
    for (const { mutation, encode } of this.#writes) {
      const buffer = bufferOf(mutation.row);
      const from = buffer.count;
      encode(buffer);
      const asked = mutation.durability || requested;
      const own = chooseDurability(this.#table, buffer, from, asked, byDefault);
      strongest = Math.max(strongest, own);
    }
    return strongest;
  }

  /** Keeps a write and makes its cells readable. Appends copies of their values to `values`. */
  #add(write: Write, values: Uint8Array[] | null = null): void {
    const { server, high, low } = this.#snapshot;
    const buffer = server.rows.take();
    try {
      write.encode(buffer);
      // The cells are kept twice: in byte form and in a memstore.
      this.#snapshot.memory.take(2 * buffer.size + WRITE_OVERHEAD_BYTES);
      for (let i = 0; values !== null && i < buffer.count; i++) values.push(valueOf(buffer, i));
      buffer.stamp(highOf(this.#provisionalTs), lowOf(this.#provisionalTs));
      buffer.settle(false);
      for (let i = 0; i < buffer.count; i++) {
        const own = (this.memstores[buffer.family[i]!] ??= new Memstore());
        own.insert(buffer.buf, buffer.at[i]!, buffer.length[i]!, high, low);
      }
    } finally {
      server.rows.release(buffer);
    }
    const { mutation } = write;
    this.#writes.push(write);
    this.nonce ??= mutation.nonce;
    const key = mapKeyOf(mutation.row);
    const earlier = this.#byRow.get(key);
    if (earlier === undefined) this.#byRow.set(key, [mutation]);
    else earlier.push(mutation);
  }

  #oldCellOf(cell: Cell, column: ResolvedColumn): OldCell {
    const old = new OldCell().setValue(cell.value, ttlOfTags(cell.tags, 0, cell.tags.length));
    if (!this.#isProvisional(cell)) {
      const { clock } = this.#snapshot.server.reads;
      return old.setTimestamp(clock, this.#table, column, highOf(cell.ts), lowOf(cell.ts));
    }
    // Both take the commit's time, and the later write replaces the earlier.
    const floor = this.#floorOf(cell.row);
    old.floorHigh = highOf(floor);
    old.floorLow = lowOf(floor);
    return old;
  }

  /**
   * Returns whether a cell that was read is an own write with the provisional timestamp. That must
   * not become a minimum timestamp: it is ahead of the clock and would hide the next plain put.
   */
  #isProvisional({ row, family, qualifier, ts }: Cell): boolean {
    if (ts !== this.#provisionalTs) return false;
    const familyIndex = this.#table.familyIndex(family);
    const mutations = this.#byRow.get(mapKeyOf(row)) ?? [];
    for (let i = mutations.length - 1; i >= 0; i--) {
      const { type, cells, from, to } = mutations[i]!;
      for (let at = from; type !== MUTATE_DELETE && at < to; at += 4 + u32(cells, at)) {
        const column = columnAt(this.#table, cells, at + 4);
        if (column.familyIndex !== familyIndex || !equalBytes(column.qualifier, qualifier))
          continue;
        const written = u64(cells, timestampAt(cells, at + 4));
        if (written === LATEST || written === ts) return written === LATEST;
      }
    }
    return false;
  }

  #floorOf(row: Uint8Array): bigint {
    return this.#floors.get(mapKeyOf(row)) ?? 0n;
  }

  #raiseFloor(row: Uint8Array, ts: bigint): void {
    if (ts > this.#floorOf(row)) this.#floors.set(mapKeyOf(row), ts);
  }
}

function valueOf({ buf, at }: MutationBuffer, index: number): Uint8Array {
  const valueAt = timestampAt(buf, at[index]!) + 9;
  return Buffer.from(buf.subarray(valueAt, valueAt + u32(buf, at[index]! + 4)));
}

const columnKey = (family: string, qualifier: Uint8Array): string =>
  `${family}:${mapKeyOf(qualifier)}`;
