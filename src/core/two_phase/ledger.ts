/**
 * The transaction status table, `hbase:cellar_txn`: a hidden table of the store itself. A change of
 * state is therefore logged, replayed, flushed and restored like any other commit, and a decision
 * shares one WAL record with the transaction's cells.
 *
 *     row                          column   value
 *     i · txn id (8)               r:s      the record, JSON
 *                                  r:t      the TSO of its commit (8), only of a committed one
 *     l · namespace · 0 · label    r:i      id of the label's newest transaction (8)
 *     h · txn id (8)               r:h      empty; index of the heuristically completed XA branches
 *     f · producer                 r:e      its epoch (8)
 *     r · job sink                 r:s      its record, JSON (jobs/job_sink.ts)
 *     o · table · 0 · name         r:j      the job that owns a label prefix or a stream
 *     s                            r:f      greatest id whose record was forgotten (8)
 *     p · slot (4)                 p:h      of a prepared transaction its record, JSON; empty when it is decided
 *                                  p:N (4)  its id (8) · piece N of its cells (cells.ts)
 *
 * Numbers are big-endian. Slots are reused, so an open reads only as many as there have ever been
 * prepared transactions at once.
 *
 * Every read throws TXN_LEDGER_CORRUPT, with file and offset, if a file is damaged or missing.
 */
import { putU32, putU64, toBytes, u32, u64 } from '../../base/cell/index.ts';
import { CellEncoder, hiddenName } from '../engine/index.ts';
import type { TransactionHost, TableState } from '../engine/index.ts';
import { CorruptionException, invariant, isDamage } from '../../io/index.ts';
import { LEDGER_FAMILIES, LEDGER_REMEDY, LEDGER_TABLE } from '../../storage/manifest/index.ts';
import { TableExistsException, TransactionException } from '../../base/model/index.ts';
import type {
  AbortReason,
  Operation,
  ReadOptions,
  Result,
  ScanOptions,
  Scanner,
  Table,
  TransactionIsolation,
  TransactionPhase,
  TransactionTimestamps,
} from '../../base/model/index.ts';
import { type MutationBuffer, PackedCell } from '../../storage/region/index.ts';
import type { FamilyOrigin } from './origins.ts';

export { LEDGER_TABLE };

const STATE_ROW: Uint8Array = Buffer.from('s');
const PIECE_BYTES: number = 1 << 20;

/** A transaction as the ledger keeps it. 64-bit numbers are decimal text. */
export interface LedgerRecord {
  readonly id: string;
  readonly namespace: string;
  readonly label: string;
  readonly state: TransactionPhase;
  readonly reason: AbortReason | null;
  readonly tso: string | null;
  readonly digest: string | null;
  readonly rows: number;
  /** All cells that it commits. A check of its files compares this count. */
  readonly cells: number;
  /** How many of those the prepare has added for indexes; absent for none. */
  readonly indexCells?: number;
  readonly bytes: number;
  readonly isolation: TransactionIsolation;
  readonly timestamps: TransactionTimestamps;
  readonly producer: string | null;
  readonly epoch: number | null;
  readonly startTso: string | null;
  readonly createdMs: number;
  readonly preparedMs: number | null;
  readonly finishedMs: number | null;
  readonly expiresMs: number | null;
  /** The commit takes a fresh millisecond. */
  readonly isFresh: boolean;
  /** Its cells are in staged files that the manifest names, not in pieces. */
  readonly isStaged: boolean;
  /** Marks a heuristically completed XA branch. Such a record stays until XA's `forget`. */
  readonly heuristic?: true;
  /** Its label is forgotten. It stays because a job's checkpoint may name its id. */
  readonly isExpired?: true;
  readonly job?: string;
  /** Absent if it is empty, and in the records of release 0.1. */
  readonly tables?: readonly string[];
  /** Set if a restore brought the transaction: the ids of every family that it writes. */
  readonly origins?: readonly FamilyOrigin[];
}

/** A prepared transaction as found at open. */
export interface LedgerSlot {
  readonly slot: number;
  readonly record: LedgerRecord;
  /** Its cells; null when a piece is missing. */
  readonly block: Uint8Array | null;
}

/** One row to write. */
export interface LedgerPut {
  readonly row: Uint8Array;
  readonly columns: Readonly<Record<string, Uint8Array>>;
  readonly pieces?: readonly Uint8Array[];
  /** A column that gets the TSO of the commit, 8 bytes. */
  readonly tsoColumn?: string;
}

export class Ledger {
  readonly #engine: Pick<TransactionHost, 'catalog' | 'schema'>;
  readonly #table: Table;
  readonly #encoder: CellEncoder = new CellEncoder();
  #creating: Promise<void> | null = null;
  #damage: string | null = null;
  #forgotten = 0;

  constructor(engine: Pick<TransactionHost, 'catalog' | 'schema'>, table: Table) {
    this.#engine = engine;
    this.#table = table;
  }

  /** The number of records forgotten since the store was opened. */
  get forgotten(): number {
    return this.#forgotten;
  }

  /** The first damage that a read has found; null if there is none. */
  get damage(): string | null {
    return this.#damage;
  }

  /** The table; null until the first write has created it. */
  get state(): TableState | null {
    return this.#engine.catalog.find(hiddenName(LEDGER_TABLE)) ?? null;
  }

  /** Returns the table, and creates it at the first call. */
  async ensure(): Promise<TableState> {
    const found = this.state;
    if (found !== null) return found;
    this.#creating ??= this.#create().finally(() => (this.#creating = null));
    await this.#creating;
    const made = this.state;
    invariant(made !== null, 'the ledger is there once it is made');
    return made;
  }

  async #create(): Promise<void> {
    try {
      await this.#engine.schema.createTable({
        name: LEDGER_TABLE,
        families: [...LEDGER_FAMILIES],
        DURABILITY: 'FSYNC_WAL',
      });
    } catch (error) {
      if (!(error instanceof TableExistsException)) throw error;
    }
  }

  /**
   * Encodes rows into `mutation`. Returns the offset for the commit's TSO, or -1 if none is due.
   */
  encode(mutation: MutationBuffer, table: TableState, puts: readonly LedgerPut[]): number {
    let tsoAt = -1;
    for (const { row, columns, pieces, tsoColumn } of puts) {
      if (tsoColumn !== undefined) {
        this.#encoder.put(mutation, table, row, { [tsoColumn]: 0n });
        tsoAt = mutation.end - 8;
      }
      if (Object.keys(columns).length > 0) {
        this.#encoder.put(mutation, table, row, columns);
      }
      for (const [n, piece] of (pieces ?? []).entries()) {
        const value = { family: 'p', qualifier: u32Bytes(n), value: piece };
        this.#encoder.put(mutation, table, row, [value]);
      }
    }
    return tsoAt;
  }

  /** The record of this id; null if there is none, or it was forgotten. */
  async byId(id: bigint): Promise<LedgerRecord | null> {
    if (this.state === null) return null;
    const result = await this.#get(idRow(id), { families: ['r'] });
    return result === null ? null : fullRecordOf(result);
  }

  async byLabel(namespace: string, label: string): Promise<LedgerRecord | null> {
    if (this.state === null) return null;
    const result = await this.#get(labelRow(namespace, label), { columns: ['r:i'] });
    const id = result?.value('r:i') ?? null;
    const record = id === null || id.length !== 8 ? null : await this.byId(u64(id, 0));
    return record?.isExpired === true ? null : record;
  }

  /** Returns the producer's epoch; 0 if it was never fenced. */
  async epoch(producer: string): Promise<number> {
    if (this.state === null) return 0;
    const result = await this.#get(fenceRow(producer), { columns: ['r:e'] });
    const value = result?.value('r:e') ?? null;
    return value === null ? 0 : Number(u64(value, 0));
  }

  /** Returns the record that `jobSinkPut` stored, or null. */
  async jobSink<T>(id: string): Promise<T | null> {
    const json = await this.#text(`r${id}`, 'r:s');
    return json === null ? null : (JSON.parse(json) as T);
  }

  /** Returns all records that `jobSinkPut` stored. */
  async jobSinks<T>(): Promise<T[]> {
    const jobSinks: T[] = [];
    if (this.state === null) return jobSinks;
    for await (const result of this.#scan({ prefix: 'r', columns: ['r:s'] }))
      jobSinks.push(result.json('r:s') as T);
    return jobSinks;
  }

  /** Returns the producers with this prefix that have an epoch. */
  async producers(prefix: string): Promise<string[]> {
    const names: string[] = [];
    for await (const { rowText } of this.#scan({ prefix: fenceRow(prefix), columns: ['r:e'] }))
      names.push(rowText.slice(1));
    return names;
  }

  /** Deletes owners and epochs, and then the job sink, so that an interrupted call is repeated. */
  async forgetJobSink(
    id: string,
    names: readonly string[],
    producers: readonly string[],
  ): Promise<void> {
    const rows = [...names.map((name) => toBytes(`o${name}`)), ...producers.map(fenceRow)];
    await this.#writeAll(rows.map((row) => ({ delete: row })));
    await this.#table.delete(`r${id}`);
  }

  /** One sync serves all rows. */
  async #writeAll(operations: readonly Operation[]): Promise<void> {
    await this.#table.batch(operations);
  }

  /** Returns the job that `ownerPut` stored, or null. */
  owner(name: string): Promise<string | null> {
    return this.#text(`o${name}`, 'r:j');
  }

  async #text(row: string, column: string): Promise<string | null> {
    if (this.state === null) return null;
    return (await this.#get(toBytes(row), { columns: [column] }))?.text(column) ?? null;
  }

  /** Greatest id whose record was forgotten; 0: none was. */
  async forgottenTo(): Promise<bigint> {
    if (this.state === null) return 0n;
    const result = await this.#get(STATE_ROW, { columns: ['r:f'] });
    const value = result?.value('r:f') ?? null;
    return value === null ? 0n : u64(value, 0);
  }

  async #get(row: Uint8Array, options: ReadOptions): Promise<Result | null> {
    try {
      return await this.#table.get(row, options);
    } catch (error) {
      throw this.#asDamage(error);
    }
  }

  async *#scan(
    options: ScanOptions,
    open?: (options: ScanOptions) => Scanner,
  ): AsyncGenerator<Result> {
    const scanner = open?.(options) ?? this.#table.scan(options);
    try {
      for await (const result of scanner) yield result;
    } catch (error) {
      throw this.#asDamage(error);
    } finally {
      await scanner.close();
    }
  }

  /** Reads every row. Returns a description of the damage, or null if there is none. */
  async verify(): Promise<string | null> {
    if (this.state === null) return null;
    try {
      for await (const { row } of this.#scan({})) invariant(row.length > 0, 'a row has a key');
    } catch (error) {
      if (!(error instanceof TransactionException)) throw error;
    }
    return this.#damage;
  }

  #asDamage(error: unknown): unknown {
    if (!isDamage(error)) return error;
    const message = `the transaction status table is damaged: ${error.message}; ${LEDGER_REMEDY}`;
    this.#damage ??= message;
    const { path } = error;
    const at = error instanceof CorruptionException ? { path, offset: error.offset } : { path };
    return new TransactionException('TXN_LEDGER_CORRUPT', message, at, { cause: error });
  }

  /**
   * Deletes these records, and their labels unless a later transaction has reused them. Those that
   * are also in `kept` are only marked as expired.
   */
  async forget(records: readonly LedgerRecord[], kept?: ReadonlySet<LedgerRecord>): Promise<void> {
    let last = 0n;
    const rows: Uint8Array[] = [];
    const marks: Operation[] = [];
    for (const record of records) {
      const { id, namespace, label, heuristic } = record;
      if (BigInt(id) > last) last = BigInt(id);
      if (kept?.has(record) === true) {
        const values = { 'r:s': recordBytes({ ...record, isExpired: true }) };
        marks.push({ put: idRow(BigInt(id)), values });
        continue;
      }
      const newest = await this.#get(labelRow(namespace, label), { columns: ['r:i'] });
      const value = newest?.value('r:i') ?? null;
      rows.push(idRow(BigInt(id)));
      if (heuristic === true) rows.push(heuristicRow(BigInt(id)));
      if (value !== null && u64(value, 0) === BigInt(id)) rows.push(labelRow(namespace, label));
    }
    await this.#writeAll([...marks, ...rows.map((row) => ({ delete: row }))]);
    this.#forgotten += records.filter(({ isExpired }) => isExpired !== true).length;
    const before = await this.forgottenTo();
    if (last > before) await this.#table.put(STATE_ROW, { 'r:f': last });
  }

  /** Removes the rows of a transaction whose adoption failed, the slot last. */
  async erase({ id, namespace, label }: LedgerRecord, slot: number): Promise<void> {
    await this.#table.delete(idRow(BigInt(id)));
    await this.#table.delete(labelRow(namespace, label));
    await this.#table.put(slotRow(slot), { 'p:h': new Uint8Array(0) });
  }

  /** Empties the pieces that decided transactions have left in a free slot. */
  async erasePieces(slot: number): Promise<void> {
    const result = await this.#get(slotRow(slot), { families: ['p'] });
    if (result === null || recordOf(result.value('p:h')) !== null) return;
    // A delete marker could hide the slot's next pieces, if they came in the same millisecond.
    const emptied = result.cells
      .filter(({ value }) => value.length > 0)
      .map(({ family, qualifier }) => ({ family, qualifier, value: new Uint8Array(0) }));
    if (emptied.length > 0) await this.#table.put(result.row, emptied);
  }

  /** Yields the records with ids above `after` in ascending order, or with `down` the reverse. */
  async *records(after: bigint, withExpired: boolean, down = false): AsyncGenerator<LedgerRecord> {
    if (this.state === null) return;
    const options: ScanOptions = {
      start: idRow(after),
      startInclusive: false,
      stop: Buffer.from(down ? 'i' : 'j'),
      reversed: down,
      families: ['r'],
    };
    for await (const result of this.#scan(options)) {
      const record = fullRecordOf(result);
      if (record !== null && (withExpired || record.isExpired !== true)) yield record;
    }
  }

  /** Returns the records of the heuristically completed XA branches. */
  async heuristic(): Promise<LedgerRecord[]> {
    const records: LedgerRecord[] = [];
    if (this.state === null) return records;
    for await (const { row } of this.#scan({ prefix: 'h', families: ['r'] })) {
      const record = await this.byId(u64(row, 1));
      if (record !== null) records.push(record);
    }
    return records;
  }

  /** Returns the records of the transactions that were PREPARED as of this TSO. `open` scans the ledger. */
  async preparedAsOf(
    tso: bigint,
    open?: (options: ScanOptions) => Scanner,
  ): Promise<LedgerRecord[]> {
    const records: LedgerRecord[] = [];
    if (this.state === null || this.state.createdTso > tso) return records;
    for await (const result of this.#scan({ prefix: 'p', columns: ['p:h'], asOf: tso }, open)) {
      const record = recordOf(result.value('p:h'));
      if (record !== null) records.push(record);
    }
    return records;
  }

  /** Returns the PREPARED transactions, or those among `ids`, and the number of slots. */
  async slots(
    ids: ReadonlySet<string> | null = null,
  ): Promise<{ slots: LedgerSlot[]; slotCount: number }> {
    const slots: LedgerSlot[] = [];
    let slotCount = 0;
    if (this.state === null) return { slots, slotCount };
    for await (const result of this.#scan({ prefix: 'p', families: ['p'] })) {
      const slot = u32(result.row, 1);
      slotCount = Math.max(slotCount, slot + 1);
      const record = recordOf(result.value('p:h'));
      if (record === null || ids?.has(record.id) === false) continue;
      const block = record.isStaged
        ? null
        : blockOf((n) => result.value(['p', pieceName(n)]), record);
      slots.push({ slot, record, block });
    }
    return { slots, slotCount };
  }
}

/** Returns the rows that make a transaction PREPARED. `block` is null if it is staged. */
export function preparedPuts(
  record: LedgerRecord,
  slot: number,
  block: Uint8Array | null,
): LedgerPut[] {
  const id = BigInt(record.id);
  const columns = { 'p:h': recordBytes(record) };
  const pieces = block === null ? [] : piecesOf(id, block);
  return [...recordPuts(record), { row: slotRow(slot), columns, pieces }];
}

/** Returns the rows that store a record, its label and, if it is heuristic, its index entry. */
export function recordPuts(record: LedgerRecord): LedgerPut[] {
  const id = BigInt(record.id);
  const tso = record.state === 'COMMITTED' ? { tsoColumn: 'r:t' } : {};
  const index = { row: heuristicRow(id), columns: { 'r:h': new Uint8Array(0) } };
  return [
    { row: idRow(id), columns: { 'r:s': recordBytes(record) }, ...tso },
    { row: labelRow(record.namespace, record.label), columns: { 'r:i': u64Bytes(id) } },
    ...(record.heuristic === true ? [index] : []),
  ];
}

export function jobSinkPut(id: string, record: object): LedgerPut {
  return { row: toBytes(`r${id}`), columns: { 'r:s': toBytes(JSON.stringify(record)) } };
}

export function ownerPut(name: string, job: string): LedgerPut {
  return { row: toBytes(`o${name}`), columns: { 'r:j': toBytes(job) } };
}

/** Cuts a block into pieces, each prefixed with the transaction's id. */
export function piecesOf(id: bigint, block: Uint8Array): Uint8Array[] {
  const pieces: Uint8Array[] = [];
  for (let at = 0; at < block.length || at === 0; at += PIECE_BYTES) {
    const part = block.subarray(at, at + PIECE_BYTES);
    const piece = Buffer.allocUnsafe(8 + part.length);
    putU64(piece, 0, id);
    piece.set(part, 8);
    pieces.push(piece);
  }
  return pieces;
}

/** Joins the consecutive pieces that carry the record's id. Returns null if there is none. */
export function blockOf(
  pieceAt: (n: number) => Uint8Array | null,
  record: LedgerRecord,
): Uint8Array | null {
  const id = BigInt(record.id);
  const parts: Uint8Array[] = [];
  let size = 0;
  for (let n = 0; ; n++) {
    const piece = pieceAt(n);
    if (piece === null || piece.length < 8 || u64(piece, 0) !== id) break;
    parts.push(piece.subarray(8));
    size += piece.length - 8;
    if (piece.length - 8 < PIECE_BYTES) break;
  }
  return parts.length === 0 ? null : Buffer.concat(parts, size);
}

/** The record of an `i` row, with the TSO beside it. */
function fullRecordOf(result: Result): LedgerRecord | null {
  const record = recordOf(result.value('r:s'));
  const tso = result.value('r:t');
  if (record === null || tso === null) return record;
  return { ...record, tso: String(u64(tso, 0)) };
}

/** Parses a record. Returns null for an absent value, or the empty one of a free slot. */
export function recordOf(value: Uint8Array | null): LedgerRecord | null {
  if (value === null || value.length === 0) return null;
  return JSON.parse(Buffer.from(value).toString('utf8')) as LedgerRecord;
}

/** Returns the record in a KeyValue of the status table, or null if it is any other cell. */
export function recordInCell(cell: Uint8Array): LedgerRecord | null {
  const view = new PackedCell();
  view.setKeyValue(cell, 0, cell.length);
  const isRecord =
    cell[view.rowAt] === 'i'.charCodeAt(0) && cell[view.qualifierAt] === 's'.charCodeAt(0);
  return isRecord ? recordOf(cell.subarray(view.valueAt, view.valueAt + view.valueLength)) : null;
}

export const recordBytes = (record: LedgerRecord): Uint8Array =>
  Buffer.from(JSON.stringify(record), 'utf8');

function idRow(id: bigint): Uint8Array {
  return Buffer.concat([Buffer.from('i'), u64Bytes(id)]);
}

const heuristicRow = (id: bigint): Uint8Array => Buffer.concat([Buffer.from('h'), u64Bytes(id)]);

const labelRow = (namespace: string, label: string): Uint8Array =>
  toBytes(`l${namespace}\0${label}`);

export const fenceRow = (producer: string): Uint8Array => toBytes(`f${producer}`);

export function slotRow(slot: number): Uint8Array {
  return Buffer.concat([Buffer.from('p'), u32Bytes(slot)]);
}

export function u64Bytes(value: bigint): Uint8Array {
  const bytes = Buffer.alloc(8);
  putU64(bytes, 0, value);
  return bytes;
}

/** The qualifier of a piece. */
export const pieceName = (n: number): Uint8Array => u32Bytes(n);

function u32Bytes(value: number): Uint8Array {
  const bytes = Buffer.alloc(4);
  putU32(bytes, 0, value);
  return bytes;
}
