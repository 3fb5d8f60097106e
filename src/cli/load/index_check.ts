/**
 * Finds the lines of a file that the table's indexes would refuse, without writing. It follows the
 * lines in their order, so a value that one record gives up is free for the later lines. Bytes are
 * kept in the form of `mapKeyOf`, which takes the least memory.
 */
import { LATEST, equalBytes, mapKeyOf } from '../../base/cell/index.ts';
import { checkedRecords, steadyReadsOf } from '../../base/records/index.ts';
import { IndexEntries, readIndexes, toArgumentBytes } from '../../base/model/index.ts';
import { toTimestamp, toValueBytes } from '../../base/model/index.ts';
import type {
  IndexedColumn,
  PortableTable,
  SteadyReads,
  TableSchema,
} from '../../base/model/index.ts';
import { KEYS_MAX } from './named_fields.ts';
import { loadLine, type LinePut, type LoadLine } from './plan.ts';

/** The newest cell of each of some columns. */
type Versions = readonly ({ readonly value: string; readonly ts: bigint } | null)[];

const bytesOf = (text: string): Uint8Array => Buffer.from(text, 'latin1');

const isOf = (column: IndexedColumn, family: string, qualifier: Uint8Array): boolean =>
  column.family === family && equalBytes(column.qualifier, qualifier);

/** Returns the versions of these columns after a put. */
function afterPut(columns: readonly IndexedColumn[], olds: Versions, put: LinePut): Versions {
  return columns.map((column, at) => {
    const old = olds[at] ?? null;
    const cell = put.values.findLast(({ family, qualifier }) =>
      isOf(column, family, toArgumentBytes(qualifier, 'A qualifier')),
    );
    if (cell === undefined) return old;
    const ts = toTimestamp(cell.ts ?? put.options.ts ?? LATEST, 'ts');
    return old !== null && old.ts > ts ? old : { value: mapKeyOf(toValueBytes(cell.value)), ts };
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
  /** The records that those lines have written. */
  readonly #records = new Map<string, Versions>();
  /** For their entries, the key of the record that has each, or the line that has given it up. */
  readonly #holders = new Map<string, string | number>();
  /** The same of the table, for the lines that were last read ahead. */
  readonly #storedRecords = new Map<string, Versions>();
  readonly #storedHolders = new Map<string, string | null>();

  constructor(entries: IndexEntries, reads: SteadyReads) {
    this.entries = entries;
    this.#reads = reads;
  }

  get isFull(): boolean {
    return this.#records.size >= KEYS_MAX;
  }

  /** Reads the records of the next puts, and the entries that they will probably take. */
  async readAhead(puts: readonly LinePut[]): Promise<void> {
    const { columns } = this.entries;
    const keys = puts.map(({ put }) => put);
    this.#storedRecords.clear();
    this.#storedHolders.clear();
    for (const record of await this.#reads.getMany(keys, this.#readOptions)) {
      if (record === null) continue;
      const { cells } = record;
      const versions = columns.map((column) => {
        const cell = cells.find(({ family, qualifier }) => isOf(column, family, qualifier));
        return cell === undefined ? null : { value: mapKeyOf(cell.value), ts: cell.ts };
      });
      this.#storedRecords.set(mapKeyOf(record.row), versions);
    }
    const moves = puts.map((put) => this.plan(put));
    await this.#readHolders(moves.flatMap(({ from, to }) => (to === from ? [] : (to ?? []))));
  }

  plan(put: LinePut): Move {
    const key = mapKeyOf(put.put);
    const olds = this.#records.get(key) ?? this.#storedRecords.get(key) ?? null;
    const rowOf = (all: Versions): string | null => {
      const row = this.entries.storedRowOf(valuesOf(all), put.put);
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

  get #readOptions(): { columns: string[] } {
    return { columns: this.entries.columns.map(({ name }) => name) };
  }

  async #readHolders(rows: readonly string[]): Promise<void> {
    const { entries } = this;
    const found = await this.#reads.getMany(rows.map(bytesOf), entries.read);
    const plan = { options: this.#readOptions, decoder: { keeps: null } };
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
  readonly #schema: TableSchema;
  readonly #indexes: readonly IndexEntries[];
  readonly #unique: readonly UniqueIndex[];
  #lastBatchStart = 0;

  constructor(table: PortableTable, schema: TableSchema) {
    const maintained = readIndexes(schema).filter(({ state }) => state !== 'unbuilt');
    this.#schema = schema;
    this.#indexes = maintained.map((index) => new IndexEntries(index));
    this.#unique = this.#indexes
      .filter(({ index }) => index.isUnique)
      .map((entries) => new UniqueIndex(entries, steadyReadsOf(table, undefined)));
  }

  /** Returns the next lines of the file, with a fault for each that would be refused. */
  async check(given: readonly LoadLine[]): Promise<readonly LoadLine[]> {
    if (this.#indexes.length === 0) return given;
    const lines = given.map((one) =>
      'put' in one ? loadLine(one.line, () => this.#requireFit(one.put)) : one,
    );
    const puts = lines.flatMap((one) => ('put' in one ? [one.put] : []));
    this.isIncomplete ||= puts.length > 0 && this.#unique.some(({ isFull }) => isFull);
    if (this.isIncomplete || this.#unique.length === 0) return lines;
    await Promise.all(this.#unique.map((index) => index.readAhead(puts)));
    for (const [at, one] of lines.entries())
      if ('put' in one) lines[at] = await this.#take(one.line, one.put);
    return lines;
  }

  /** Returns the put. Throws as `IndexEntries#rowOf` does. */
  #requireFit(put: LinePut): LinePut {
    for (const entries of this.#indexes)
      entries.rowOf(valuesOf(afterPut(entries.columns, [], put)), put.put);
    return put;
  }

  async #take(line: number, put: LinePut): Promise<LoadLine> {
    const moves = this.#unique.map((index) => [index, index.plan(put)] as const);
    for (const [index, move] of moves) {
      const holder = await index.holderOf(move);
      if (typeof holder === 'string') {
        const { message } = index.entries.duplicate(this.#schema, put.put, bytesOf(holder));
        return { line, fault: message };
      }
      if (holder !== null && holder >= this.#lastBatchStart)
        this.batchStarts.add((this.#lastBatchStart = line));
    }
    for (const [index, move] of moves) index.apply(move, line);
    return { line, put };
  }
}
