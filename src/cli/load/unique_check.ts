/**
 * Follows a table's unique indexes through the lines of a file, in their order. A value that one
 * record gives up is therefore free for the later lines.
 */
import { LATEST, equalBytes, mapKeyOf } from '../../base/cell/index.ts';
import type { IndexEntries, IndexedColumn, SteadyReads } from '../../base/model/index.ts';
import { checkedRecords } from '../../records/index.ts';
import { ByteMap, type Budget } from './byte_map.ts';
import { findValue, type LinePut } from './line_put.ts';
import { NewestVersions, type Versions } from './newest_versions.ts';

/** The key of the record that has an entry, or the number of the line that has given it up. */
type Holder = Uint8Array | number;

/** A change of a record's entry in one index. A row is null while the record lacks a value. */
interface Move {
  readonly index: UniqueIndex;
  readonly from: Uint8Array | null;
  readonly to: Uint8Array | null;
}

/** The effect of a line that has no duplicate value. */
export interface UniqueChange {
  readonly versions: Versions;
  readonly moves: readonly Move[];
  /** The latest line that has given up a value that this line takes; -1 for none. */
  readonly followsLine: number;
}

export class UniqueCheck {
  readonly #indexes: readonly UniqueIndex[];
  /** The columns of all indexes, in the order of the indexes. */
  readonly #columns: readonly IndexedColumn[];
  readonly #records: NewestVersions;

  constructor(indexes: readonly IndexEntries[], reads: SteadyReads, budget: Budget) {
    this.#indexes = indexes.map((entries) => new UniqueIndex(entries, reads, budget));
    this.#columns = indexes.flatMap(({ columns }) => columns);
    this.#records = new NewestVersions(this.#columns, reads, budget);
  }

  /** Reads the records of the next puts, and the entries that they will probably take. */
  async readAhead(puts: readonly LinePut[]): Promise<void> {
    await this.#records.readAhead(puts);
    const moves = puts.flatMap((put) => this.#planMoves(put).moves);
    const takenRows = (index: UniqueIndex): Uint8Array[] =>
      moves.flatMap((move) => (move.index === index && move.to !== null ? [move.to] : []));
    await Promise.all(this.#indexes.map((index) => index.readAhead(takenRows(index))));
  }

  /** Returns the effect of a put that was read ahead, or the error of its write. */
  async plan(put: LinePut): Promise<UniqueChange | Error> {
    const { versions, moves } = this.#planMoves(put);
    let followsLine = -1;
    for (const { index, to } of moves) {
      const holder = to && (await index.findHolder(to));
      if (typeof holder === 'number') followsLine = Math.max(followsLine, holder);
      else if (holder !== null) return index.entries.duplicate(put.row, holder);
    }
    return { versions, moves, followsLine };
  }

  /** Remembers the result of `plan` for the later lines. */
  apply({ row }: LinePut, { versions, moves }: UniqueChange, line: number): void {
    for (const { index, from, to } of moves) {
      if (from !== null) index.setHolder(from, line);
      if (to !== null) index.setHolder(to, row);
    }
    this.#records.set(row, versions);
  }

  #planMoves(put: LinePut): Pick<UniqueChange, 'versions' | 'moves'> {
    const olds = this.#records.get(put.row);
    const versions = afterPut(this.#columns, olds ?? [], put);
    const moves: Move[] = [];
    let end = 0;
    for (const index of this.#indexes) {
      const start = end;
      end += index.entries.columns.length;
      const from = olds && index.rowOf(olds.slice(start, end), put.row);
      const to = index.rowOf(versions.slice(start, end), put.row);
      if (from === null || to === null || !equalBytes(from, to)) moves.push({ index, from, to });
    }
    return { versions, moves };
  }
}

/** Returns the versions of these columns after a put. */
function afterPut(columns: readonly IndexedColumn[], olds: Versions, put: LinePut): Versions {
  return columns.map((column, at) => {
    const old = olds[at] ?? null;
    const value = findValue(put, column);
    if (value === null) return old;
    const ts = put.options?.ts ?? LATEST;
    return old !== null && old.ts > ts ? old : { value, ts };
  });
}

/** The first byte of a remembered holder. The key, or the line as a double, follows. */
const RECORD = 0;
const LINE = 1;

/** The entries of one index as they would be after the lines up to now. */
class UniqueIndex {
  readonly entries: IndexEntries;
  readonly #reads: SteadyReads;
  /** The holders of the entries that those lines have taken or given up. */
  readonly #holders: ByteMap;
  /** The table's holders, for the lines that were last read ahead. */
  readonly #storedHolders = new Map<string, Uint8Array | null>();

  constructor(entries: IndexEntries, reads: SteadyReads, budget: Budget) {
    this.#holders = new ByteMap(budget);
    this.entries = entries;
    this.#reads = reads;
  }

  rowOf(versions: Versions, key: Uint8Array): Uint8Array | null {
    const values = versions.map((version) => version && version.value);
    return values.includes(null) ? null : this.entries.storedRowOf(values, key);
  }

  readAhead(rows: Uint8Array[]): Promise<void> {
    this.#storedHolders.clear();
    return this.#readHolders(rows);
  }

  /** Returns null if neither the table nor an earlier line has had the entry in this row. */
  async findHolder(row: Uint8Array): Promise<Holder | null> {
    const known = this.#holders.get(row);
    if (known !== null) return known[0] === LINE ? known.readDoubleLE(1) : known.subarray(1);
    const name = mapKeyOf(row);
    if (!this.#storedHolders.has(name)) await this.#readHolders([row]);
    return this.#storedHolders.get(name) ?? null;
  }

  setHolder(row: Uint8Array, holder: Holder): void {
    const isLine = typeof holder === 'number';
    const bytes = Buffer.allocUnsafe(1 + (isLine ? 8 : holder.length));
    bytes[0] = isLine ? LINE : RECORD;
    if (isLine) bytes.writeDoubleLE(holder, 1);
    else bytes.set(holder, 1);
    this.#holders.set(row, bytes);
  }

  async #readHolders(rows: Uint8Array[]): Promise<void> {
    const { entries } = this;
    const found = await this.#reads.getMany(rows, entries.read);
    const options = { columns: entries.columns.map(({ name }) => name) };
    const plan = { options, decoder: { keeps: null } };
    for (const row of rows) this.#storedHolders.set(mapKeyOf(row), null);
    for (const record of await checkedRecords(this.#reads, entries, found, plan))
      this.#storedHolders.set(mapKeyOf(entries.rowOfRecord(record)!), record.row);
  }
}
