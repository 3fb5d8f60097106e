/**
 * Finds the lines of a file that the table's indexes would refuse, without writing. It follows the
 * lines in their order, so a value that one record gives up is free for the later lines. Bytes are
 * kept in the form of `mapKeyOf`, which takes the least memory.
 */
import { LATEST, mapKeyOf } from '../../base/cell/index.ts';
import { checkFollowed, checkedRecords, steadyReadsOf } from '../../base/records/index.ts';
import { IndexEntries, isOnHBase, readIndexes, keyedTableOf } from '../../base/model/index.ts';
import { TSO_LOGICAL_BITS } from '../../base/model/read_spec.ts';
import { toByteMutation } from '../../base/mutation/index.ts';
import type {
  IndexedColumn,
  Connection,
  PortableConnection,
  SteadyReads,
  TableSchema,
} from '../../base/model/index.ts';
import { AHEAD_MS_MAX, aheadOfClock } from '../../core/engine/index.ts';
import { findValue, listCells, type LinePut } from './line_put.ts';
import { NewestVersions, type Versions } from './newest_versions.ts';
import { checkLine, type LoadLine } from './plan.ts';
import { VersionCheck } from './version_check.ts';

const bytesOf = (text: string): Uint8Array => Buffer.from(text, 'latin1');

/** Returns the versions of these columns after a put. */
function afterPut(columns: readonly IndexedColumn[], olds: Versions, put: LinePut): Versions {
  return columns.map((column, at) => {
    const old = olds[at] ?? null;
    const value = findValue(put, column);
    if (value === null) return old;
    const ts = put.options?.ts ?? LATEST;
    return old !== null && old.ts > ts ? old : { value: mapKeyOf(value), ts };
  });
}

const valuesOf = (versions: Versions): (Uint8Array | null)[] =>
  versions.map((version) => version && bytesOf(version.value));

/** What one line does to a unique index. Its rows are null while the record lacks a value. */
interface Move {
  readonly key: string;
  readonly versions: Versions;
  readonly from: string | null;
  readonly to: string | null;
}

/** A unique index as it would be after the lines up to now. */
class UniqueIndex {
  readonly entries: IndexEntries;
  readonly #reads: SteadyReads;
  readonly #records: NewestVersions;
  /** For the entries of those lines, the key of the record that has each, or the line that has given it up. */
  readonly #holders = new Map<string, string | number>();
  /** The same of the table, for the lines that were last read ahead. */
  readonly #storedHolders = new Map<string, string | null>();

  constructor(entries: IndexEntries, reads: SteadyReads) {
    this.entries = entries;
    this.#reads = reads;
    this.#records = new NewestVersions(entries.columns, reads);
  }

  get isFull(): boolean {
    return this.#records.isFull;
  }

  /** Reads the records of the next puts, and the entries that they will probably take. */
  async readAhead(puts: readonly LinePut[]): Promise<void> {
    await this.#records.readAhead(puts);
    this.#storedHolders.clear();
    const moves = puts.map((put) => this.plan(put));
    await this.#readHolders(moves.flatMap(({ from, to }) => (to === from ? [] : (to ?? []))));
  }

  plan(put: LinePut): Move {
    const key = mapKeyOf(put.row);
    const olds = this.#records.get(key);
    const rowOf = (all: Versions): string | null => {
      const row = this.entries.storedRowOf(valuesOf(all), put.row);
      return row && mapKeyOf(row);
    };
    const versions = afterPut(this.entries.columns, olds ?? [], put);
    return { key, versions, from: olds && rowOf(olds), to: rowOf(versions) };
  }

  /** Returns the other record that has the move's new entry, the line that gave it up, or null. */
  async holderOf({ from, to }: Move): Promise<string | number | null> {
    if (to === null || to === from) return null;
    if (!this.#holders.has(to) && !this.#storedHolders.has(to)) await this.#readHolders([to]);
    return this.#holders.get(to) ?? this.#storedHolders.get(to) ?? null;
  }

  apply({ key, versions, from, to }: Move, line: number): void {
    this.#records.set(key, versions);
    if (from !== null) this.#holders.set(from, line);
    if (to !== null) this.#holders.set(to, key);
  }

  async #readHolders(rows: readonly string[]): Promise<void> {
    const { entries } = this;
    const found = await this.#reads.getMany(rows.map(bytesOf), entries.read);
    const plan = { options: this.#records.readOptions, decoder: { keeps: null } };
    for (const row of rows) this.#storedHolders.set(row, null);
    for (const record of await checkedRecords(this.#reads, entries, found, plan))
      this.#storedHolders.set(mapKeyOf(entries.rowOfRecord(record)!), mapKeyOf(record.row));
  }
}

export class IndexCheck {
  /** The lines that must begin a batch: each takes a value that an earlier line has given up. */
  readonly batchStarts: Set<number> = new Set();
  /** The file has more records than are remembered, so its last lines may have duplicates. */
  isIncomplete = false;
  readonly #indexes: readonly IndexEntries[];
  readonly #unique: readonly UniqueIndex[];
  readonly #versions: VersionCheck;
  readonly #store: PortableConnection;
  #lastBatchStart = 0;
  /** The store's clock when it was last read. */
  #nowMs = -Infinity;

  constructor(store: PortableConnection, schema: TableSchema) {
    const table = store.table(schema.name);
    this.#store = store;
    const maintained = readIndexes(schema).filter(({ state }) => state !== 'unbuilt');
    this.#indexes = maintained.map((index) => new IndexEntries(keyedTableOf(schema), index));
    this.#versions = new VersionCheck(table, schema, this.#indexes);
    this.#unique = this.#indexes
      .filter(({ index }) => index.isUnique)
      .map((entries) => new UniqueIndex(entries, steadyReadsOf(table, undefined)));
  }

  /** Returns the next lines of the file, with a fault for each that would be refused. */
  async check(given: readonly LoadLine[]): Promise<readonly LoadLine[]> {
    if (this.#indexes.length === 0) return given;
    if (!isOnHBase(this.#store) && given.some((one) => 'put' in one && this.#isAhead(one.put)))
      this.#nowMs = Number((await (this.#store as Connection).tso()) >> TSO_LOGICAL_BITS);
    const lines = given.map((one) => checkLine(one, (put) => this.#requireFit(put)));
    const puts = lines.flatMap((one) => ('put' in one ? [one.put] : []));
    this.isIncomplete ||= puts.length > 0 && this.#unique.some(({ isFull }) => isFull);
    if (this.isIncomplete) return lines;
    const checksVersions = await this.#versions.readAhead(puts);
    if (!checksVersions && this.#unique.length === 0) return lines;
    await Promise.all(this.#unique.map((index) => index.readAhead(puts)));
    for (const [at, one] of lines.entries())
      if ('put' in one) lines[at] = await this.#take(one.line, one.put, checksVersions);
    return lines;
  }

  #isAhead({ options }: LinePut): boolean {
    return (
      options?.ts !== undefined && options.ts > this.#nowMs + AHEAD_MS_MAX && options.ts !== LATEST
    );
  }

  /** Throws the writer's error for a timestamp or a value that an index cannot take. */
  #requireFit(put: LinePut): void {
    const { row, options } = put;
    if (this.#isAhead(put) && !isOnHBase(this.#store)) {
      const touched = this.#indexes.find(({ columns }) =>
        columns.some((column) => findValue(put, column) !== null),
      );
      if (touched !== undefined) throw aheadOfClock(touched, row, Number(options!.ts));
    } else if (options?.ts !== undefined && isOnHBase(this.#store)) {
      checkFollowed(this.#indexes, toByteMutation({ put: row, values: listCells(put), options }));
    }
    for (const entries of this.#indexes)
      entries.rowOf(
        entries.columns.map((column) => findValue(put, column)),
        row,
      );
  }

  async #take(line: number, put: LinePut, checksVersions: boolean): Promise<LoadLine> {
    const versions = checksVersions ? await this.#versions.plan(put, this.#nowMs) : null;
    if (versions instanceof Error) return { line, fault: versions.message };
    const moves = this.#unique.map((index) => [index, index.plan(put)] as const);
    for (const [index, move] of moves) {
      const holder = await index.holderOf(move);
      if (typeof holder === 'string') {
        const { message } = index.entries.duplicate(put.row, bytesOf(holder));
        return { line, fault: message };
      }
      if (holder !== null && holder >= this.#lastBatchStart)
        this.batchStarts.add((this.#lastBatchStart = line));
    }
    for (const [index, move] of moves) index.apply(move, line);
    if (versions !== null) this.#versions.apply(put, versions);
    return { line, put };
  }
}
