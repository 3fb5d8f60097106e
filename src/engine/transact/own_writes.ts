/**
 * A transaction's uncommitted writes to one table. Each is kept in byte form for the commit. When
 * a read needs them, their cells go into private memstores, which it merges over the regions'.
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
import { PACKED_CELL_HEADER } from '../../model/index.ts';
import type { Cell, Result } from '../../model/index.ts';
import { MUTATE_DELETE, ttlOfTags } from '../../mutation/index.ts';
import type { CallerMutation } from '../../mutation/index.ts';
import { Memstore } from '../../region/index.ts';
import type { MutationBuffer, ReadMoment } from '../../region/index.ts';
import { chooseDurability } from '../commit/commit_options.ts';
import type { RegionServer } from '../region_server.ts';
import { RowSet } from '../state/row_set.ts';
import type { ResolvedColumn, TableState } from '../state/table_state.ts';
import { Delta, OldCell } from '../write/delta.ts';
import { NO_FLOOR, columnAt, encodeCells } from '../write/encode_cells.ts';
import { WRITE_OVERHEAD_BYTES } from './memory.ts';
import type { TransactMemory } from './memory.ts';

/** The snapshot that a transaction reads. */
export interface Snapshot {
  readonly server: RegionServer;
  readonly tso: bigint;
  readonly moment: ReadMoment;
  readonly memory: TransactMemory;
}

interface Write {
  readonly mutation: CallerMutation;
  /** Adds the same cells each time it is called. */
  readonly encode: (buffer: MutationBuffer) => void;
}

export class OwnWrites {
  readonly rows: RowSet = new RowSet();
  /** The puts with `onHidden`, which is called after the commit. */
  readonly watched: CallerMutation[] = [];
  nonce: Uint8Array | null = null;
  readonly #snapshot: Snapshot;
  readonly #table: TableState;
  readonly #writes: Write[] = [];
  readonly #isLoaded: boolean;
  /** By index of the family; null for one without writes. They hold the first `#indexed` writes. */
  #memstores: (Memstore | null)[] | null;
  #indexed = 0;
  /** The writes in the memstores, by row. */
  #byRow: Map<string, CallerMutation[]> | null = null;
  /** The minimum timestamp of later writes to a row: they must not fall behind what was read. */
  #floors: Map<string, bigint> | null = null;

  /** `loaded` has cells that were written before, by index of the family. */
  constructor(snapshot: Snapshot, table: TableState, loaded: (Memstore | null)[] | null) {
    this.#snapshot = snapshot;
    this.#table = table;
    this.#memstores = loaded;
    this.#isLoaded = loaded !== null;
  }

  get isEmpty(): boolean {
    return this.#writes.length === 0;
  }

  get #provisionalTs(): bigint {
    return BigInt(this.#snapshot.moment.nowMs + 1);
  }

  /** Returns false if there is no write of the row with this `mapKeyOf`. */
  mayHave(key: string): boolean {
    return this.#isLoaded || this.rows.rows.has(key);
  }

  /** Returns the cells of all writes by index of the family, or null if there are none. */
  toMemstores(): readonly (Memstore | null)[] | null {
    while (this.#indexed < this.#writes.length) this.#index(this.#writes[this.#indexed++]!);
    return this.#memstores;
  }

  /** Records that the transaction has read these cells. */
  noteRead(result: Result): void {
    // The commit's own time is at least that of the snapshot.
    if (!hasCellAfter(result, this.#snapshot.moment.nowMs)) return;
    let newest = 0n;
    for (const cell of result.cells) {
      if (cell.ts > newest && !this.#isProvisional(cell)) newest = cell.ts;
    }
    this.#raiseFloor(result.row, newest);
  }

  /** Adds a put, or a delete that reads nothing, which fits the table. Throws if memory is short. */
  addBlind(mutation: CallerMutation): void {
    const ts = this.#floorOf(mutation.row);
    const floor = ts === 0n ? NO_FLOOR : { floorHigh: highOf(ts), floorLow: lowOf(ts) };
    const encode = (buffer: MutationBuffer): void =>
      void encodeCells(buffer, this.#table, mutation, floor);
    // The delete of a row has no cells yet, and gets a marker in each family.
    const bytes = mutation.to - mutation.from || mutation.row.length * this.#table.families.length;
    this.#add({ mutation, encode }, bytes);
  }

  /**
   * Adds an increment or append; `old` has the newest cells of its columns. Returns the new values
   * in the order of the mutation's cells. Throws as `Delta#apply` does.
   */
  addDelta(mutation: CallerMutation, old: Result | null): Uint8Array[] {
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
    this.#withCells(encode, (buffer) => {
      for (let i = 0; i < buffer.count; i++) values.push(valueOf(buffer, i));
      this.#add({ mutation, encode }, buffer.size);
    });
    for (const { before } of steps) {
      if (before !== null) this.#raiseFloor(row, joinHalves(before.floorHigh, before.floorLow));
    }
    return values;
  }

  /** Encodes the writes in order and returns the strongest of their durabilities. */
  encode(
    bufferOf: (row: Uint8Array) => MutationBuffer,
    requested: number,
    byDefault: number,
  ): number {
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

  #add(write: Write, cellBytes: number): void {
    const { mutation } = write;
    // The cells may be kept twice: in byte form and in a memstore.
    this.#snapshot.memory.take(2 * cellBytes + WRITE_OVERHEAD_BYTES);
    this.#writes.push(write);
    this.rows.add(mutation.row);
    this.nonce ??= mutation.nonce;
    if (mutation.onHidden !== undefined) this.watched.push(mutation);
  }

  /** Makes the cells of a write readable. */
  #index({ mutation, encode }: Write): void {
    const { high, low } = this.#snapshot.moment;
    const memstores = (this.#memstores ??= []);
    this.#withCells(encode, (buffer) => {
      buffer.stamp(highOf(this.#provisionalTs), lowOf(this.#provisionalTs));
      buffer.settle(false);
      for (let i = 0; i < buffer.count; i++) {
        const own = (memstores[buffer.family[i]!] ??= new Memstore());
        own.insert(
          buffer.buf,
          buffer.at[i]!,
          buffer.length[i]!,
          high,
          low,
          buffer.words,
          buffer.cells[i],
        );
      }
    });
    const key = mapKeyOf(mutation.row);
    const earlier = (this.#byRow ??= new Map<string, CallerMutation[]>()).get(key);
    if (earlier === undefined) this.#byRow.set(key, [mutation]);
    else earlier.push(mutation);
  }

  #withCells(encode: Write['encode'], use: (buffer: MutationBuffer) => void): void {
    const { rows } = this.#snapshot.server;
    const buffer = rows.take();
    try {
      encode(buffer);
      use(buffer);
    } finally {
      rows.release(buffer);
    }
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
    const mutations = this.#byRow?.get(mapKeyOf(row)) ?? [];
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
    return this.#floors?.get(mapKeyOf(row)) ?? 0n;
  }

  #raiseFloor(row: Uint8Array, ts: bigint): void {
    if (ts > this.#floorOf(row))
      (this.#floors ??= new Map<string, bigint>()).set(mapKeyOf(row), ts);
  }
}

function valueOf({ buf, at }: MutationBuffer, index: number): Uint8Array {
  const valueAt = timestampAt(buf, at[index]!) + 9;
  return Buffer.from(buf.subarray(valueAt, valueAt + u32(buf, at[index]! + 4)));
}

const columnKey = (family: string, qualifier: Uint8Array): string =>
  `${family}:${mapKeyOf(qualifier)}`;

/** Returns whether a cell has a timestamp above `ms`, without decoding the cells. */
function hasCellAfter({ packed }: Result, ms: number): boolean {
  for (let at = 0; at < packed.length; at += PACKED_CELL_HEADER + u32(packed, at)) {
    const stampAt = timestampAt(packed, at + PACKED_CELL_HEADER);
    if (u32(packed, stampAt) * 2 ** 32 + u32(packed, stampAt + 4) > ms) return true;
  }
  return false;
}
