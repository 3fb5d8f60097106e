/**
 * Finds the lines that would leave a duplicate in a unique index at the end of a load. It follows
 * the indexes through the lines in their order. A record whose value is taken waits for the end,
 * because a later line may give that value up.
 */
import { LATEST, NO_BYTES, equalBytes, mapKeyOf } from '../../base/cell/index.ts';
import type { IndexEntries, IndexedColumn, SteadyReads } from '../../base/model/index.ts';
import { checkedRecords } from '../../records/index.ts';
import { ByteMap, type Budget } from './byte_map.ts';
import { findValue, type LinePut } from './line_put.ts';
import { NewestVersions, type Versions } from './newest_versions.ts';

/** A change of a record's entry in one index. A row is null while the record lacks a value. */
interface Move {
  readonly index: UniqueIndex;
  readonly from: Uint8Array | null;
  readonly to: Uint8Array | null;
}

/** A record, and the lines that change it together. */
interface Change {
  readonly key: Uint8Array;
  readonly lines: number[];
  readonly moves: readonly Move[];
  readonly versions: Versions;
}

/** By line: the fault of a line that would leave a duplicate, or null for one that waits. */
export type Duplicates = ReadonlyMap<number, string | null>;

/** Several times the heap that a waiting line takes, because the heap is a part of the memory. */
const WAITING_BYTES = 4096;

export class UniqueCheck {
  readonly #indexes: readonly UniqueIndex[];
  /** The columns of all indexes, in the order of the indexes. */
  readonly #columns: readonly IndexedColumn[];
  readonly #records: NewestVersions;
  readonly #waiting = new Map<string, Change>();
  readonly #budget: Budget;

  constructor(indexes: readonly IndexEntries[], reads: SteadyReads, budget: Budget) {
    this.#indexes = indexes.map((entries) => new UniqueIndex(entries, reads, budget));
    this.#columns = indexes.flatMap(({ columns }) => columns);
    this.#budget = budget;
    this.#records = new NewestVersions(this.#columns, reads, budget);
  }

  /** Reads the records of the next puts, and the entries that they will probably take. */
  async readAhead(puts: readonly LinePut[]): Promise<void> {
    await this.#records.readAhead(puts);
    const moves = puts.flatMap((put) => this.#plan(put).moves);
    await Promise.all(this.#indexes.map((index) => index.readAhead(moves)));
  }

  /** Takes the next line, whose put was read ahead. */
  async take(put: LinePut, line: number): Promise<void> {
    const change = this.#plan(put);
    const isFirst = change.lines.push(line) === 1;
    if (isFirst && (await takeValues(change)) === null) {
      releaseValues(change);
      return this.#records.set(put.row, change.versions);
    }
    this.#budget.take(WAITING_BYTES);
    this.#waiting.set(mapKeyOf(put.row), change);
  }

  /** Decides the records that wait, after the last line. */
  async finish(): Promise<Duplicates> {
    const waiting = [...this.#waiting.values()];
    const refused = new Map<Change, string>();
    waiting.forEach(releaseValues);
    for (const change of waiting) {
      const fault = await takeValues(change);
      if (fault !== null) refused.set(change, fault);
    }
    // A refused record keeps its old values, so the records that have taken them are refused too.
    for (const { key, moves } of refused.keys()) {
      for (const { index, from } of moves) {
        const holder = from && (await index.findHolder(from));
        const taker = holder && this.#waiting.get(mapKeyOf(holder));
        if (taker) refused.getOrInsert(taker, index.entries.duplicate(taker.key, key).message);
      }
    }
    return new Map(
      waiting.flatMap((one) => one.lines.map((line) => [line, refused.get(one) ?? null])),
    );
  }

  /** Returns the change of a put's record, which includes its earlier lines that wait. */
  #plan(put: LinePut): Change {
    const earlier = this.#waiting.size === 0 ? undefined : this.#waiting.get(mapKeyOf(put.row));
    const olds = this.#records.get(put.row);
    const versions = afterPut(this.#columns, earlier?.versions ?? olds ?? [], put);
    const moves: Move[] = [];
    let end = 0;
    for (const index of this.#indexes) {
      const start = end;
      end += index.entries.columns.length;
      const from = olds && index.rowOf(olds.slice(start, end), put.row);
      const to = index.rowOf(versions.slice(start, end), put.row);
      if (from === null || to === null || !equalBytes(from, to)) moves.push({ index, from, to });
    }
    return { key: put.row, lines: earlier?.lines ?? [], versions, moves };
  }
}

/** Gives a record its new entries, and returns null. If one is taken, returns the line's fault. */
async function takeValues({ key, moves }: Change): Promise<string | null> {
  for (const { index, to } of moves) {
    const holder = to && (await index.findHolder(to));
    if (holder?.length) return index.entries.duplicate(key, holder).message;
  }
  for (const { index, to } of moves) if (to !== null) index.holders.set(to, key);
  return null;
}

function releaseValues({ moves }: Change): void {
  for (const { index, from } of moves) if (from !== null) index.holders.set(from, NO_BYTES);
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

/** The entries of one index as they would be after the lines up to now. */
class UniqueIndex {
  readonly entries: IndexEntries;
  readonly #reads: SteadyReads;
  /** The keys of the records that have taken entries in those lines; empty for one given up. */
  readonly holders: ByteMap;
  /** The table's holders, for the lines that were last read ahead. */
  readonly #storedHolders = new Map<string, Uint8Array | null>();

  constructor(entries: IndexEntries, reads: SteadyReads, budget: Budget) {
    this.holders = new ByteMap(budget);
    this.entries = entries;
    this.#reads = reads;
  }

  rowOf(versions: Versions, key: Uint8Array): Uint8Array | null {
    const values = versions.map((version) => version && version.value);
    return values.includes(null) ? null : this.entries.storedRowOf(values, key);
  }

  readAhead(moves: readonly Move[]): Promise<void> {
    this.#storedHolders.clear();
    return this.#readHolders(moves.flatMap(({ index, to }) => (index === this && to ? [to] : [])));
  }

  /** Returns null if neither the table nor an earlier line has had the entry in this row. */
  async findHolder(row: Uint8Array): Promise<Uint8Array | null> {
    const known = this.holders.get(row);
    if (known !== null) return known;
    const name = mapKeyOf(row);
    if (!this.#storedHolders.has(name)) await this.#readHolders([row]);
    return this.#storedHolders.get(name) ?? null;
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
