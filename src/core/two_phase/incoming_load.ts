/**
 * One load request while its pieces arrive. Its cells stay apart from the transaction's, in memory
 * or in spills of their own, until the last piece is in: a load that fails keeps nothing.
 */
import {
  NO_BYTES,
  ROW_AT,
  compareRanges,
  crc32c,
  putU32,
  rowLengthAt,
  timestampAt,
  u64,
} from '../../base/cell/index.ts';
import type { TableState, TransactionHost } from '../engine/index.ts';
import { invariant } from '../../io/index.ts';
import { TransactionException } from '../../base/model/index.ts';
import type { LoadOptions, LoadResult } from '../../base/model/index.ts';
import type { TransactionKnobs } from './knobs.ts';
import { encodePiece } from './load.ts';
import type { LoadBuffers, LoadPiece } from './load.ts';
import type { Registry } from './registry.ts';
import { checkSeq } from './requests.ts';
import type { Stager } from './staging/stager.ts';
import type { LoadBatch, SharedMemory } from './staging/staging.ts';
import { Txn } from './txn.ts';

/** The rows of snapshot transactions are kept in memory until they are decided. */
export const SNAPSHOT_BYTES_MAX: number = 16 * 1024 * 1024;
/** Cells of all undecided transactions that are never spilled: small ones and snapshot ones. */
export const RESIDENT_BYTES_MIN: number = 512 * 1024 * 1024;
const MEMSTORE_MULTIPLE = 8;
/** Loads of one transaction, each of which is remembered to recognize a repeat. */
export const LOADS_MAX = 1_000_000;

export interface LoadDependencies {
  readonly engine: TransactionHost;
  readonly registry: Registry;
  readonly stager: Stager;
  readonly memory: SharedMemory;
  readonly buffers: LoadBuffers;
  readonly knobs: () => TransactionKnobs;
}

/** A load in pieces. Calls must not overlap, and `discard` must follow unless `finish` succeeded. */
export interface LoadStream {
  add(piece: LoadPiece): Promise<void>;
  /** Adds the last piece and hands all cells to the transaction. */
  finish(piece: LoadPiece): Promise<LoadResult>;
  discard(): Promise<void>;
}

/** `add` and `finish` run in the transaction's queue of operations, while it is OPEN. */
export class IncomingLoad {
  readonly txn: Txn;
  readonly #dependencies: LoadDependencies;
  readonly #options: LoadOptions;
  readonly #seq: number;
  /** Holds the cells and counts, so that the stager spills them as it does a transaction's. */
  readonly #own: Txn;
  readonly #checksum = new LoadChecksum();
  /** The tables whose expiry horizons would hide some of the cells. */
  readonly #backfilled = new Set<TableState>();
  #lastRow: Uint8Array = NO_BYTES;
  #hasUndatedMarker = false;

  /** A `seq` of null is the one after the greatest so far. */
  constructor(dependencies: LoadDependencies, txn: Txn, seq: number | null, options: LoadOptions) {
    this.txn = txn;
    this.#dependencies = dependencies;
    this.#options = options;
    this.#seq = seq ?? checkSeq(txn.nextSeq);
    this.#own = new Txn(txn.facts);
  }

  async add(piece: LoadPiece): Promise<void> {
    const { engine, stager, registry } = this.#dependencies;
    this.#encode(piece);
    // Reserve the number: a load without one may start before this one ends.
    this.txn.nextSeq = Math.max(this.txn.nextSeq, this.#seq + 1);
    this.txn.lastUsedMs = engine.oracle.nowMs();
    registry.incoming.add(this.#own);
    await stager.spillIfLarge(this.#own, registry.memoryBytes);
  }

  async finish(piece: LoadPiece): Promise<LoadResult> {
    const { txn } = this;
    const seq = this.#seq;
    this.#dependencies.registry.incoming.delete(this.#own);
    this.#encode(piece);
    const { rows, cells, bytes } = this.#own;
    const crc = this.#checksum.value();
    const before = txn.requests.get(seq);
    if (before !== undefined) {
      await this.discard();
      if (before.crc === crc) return { seq, rows, cells, bytes, duplicate: true };
      throw new TransactionException(
        'SEQ_CONFLICT',
        `seq ${seq} of ${txn.facts.label} was loaded before with other content`,
        { status: txn.status() },
      );
    }
    const { queue, reads, oracle, schema } = this.#dependencies.engine;
    for (const table of this.#backfilled) await schema.liftHorizons(table);
    if (txn.facts.timestamps === 'load') await queue.rowTimes.pass();
    const loadedMs = reads.clock.followedMs();
    // The commit takes these markers for dated ones, so the rows' times never learn of them.
    if (txn.facts.timestamps === 'load' && this.#hasUndatedMarker) await oracle.reach(loadedMs + 1);
    await this.#handOver(loadedMs);
    txn.requests.set(seq, { loadedMs, crc, rows, cells, bytes });
    txn.readable = null;
    txn.nextSeq = Math.max(txn.nextSeq, seq + 1);
    for (const table of this.#own.tables) txn.tables.add(table);
    txn.rows += rows;
    txn.operations += this.#own.operations;
    txn.cells += cells;
    txn.bytes += bytes;
    txn.lastUsedMs = this.#dependencies.engine.oracle.nowMs();
    return { seq, rows, cells, bytes, duplicate: false };
  }

  /** Releases the memory and deletes the spills that were not handed over. */
  async discard(): Promise<void> {
    const { engine, memory, registry } = this.#dependencies;
    const own = this.#own;
    registry.incoming.delete(own);
    memory.give(own.batches.splice(0));
    own.batchBytes = 0;
    for (const { path } of own.staged?.spills.splice(0) ?? []) await engine.env.fs.remove(path);
  }

  #encode(piece: LoadPiece): void {
    const { engine, memory, buffers, knobs } = this.#dependencies;
    const own = this.#own;
    const { txn_max_request_bytes: bytesMax, txn_max_rows_per_request: rowsMax } = knobs();
    const limits = { bytesMax, rowsMax, bytesBefore: own.bytes, rowsBefore: own.rows };
    const builder = encodePiece(engine, piece, this.#options, limits, buffers);
    const batch = builder.build(this.#seq, engine.oracle.nowMs(), memory, own.cells);
    // From here on, `discard` releases its memory.
    own.batches.push(batch);
    this.#checksum.add(batch);
    for (const [store, { tableId, familyId }] of batch.stores.entries()) {
      const table = engine.catalog.byId(tableId);
      if (table === undefined) continue;
      own.tables.add(table.name);
      const ms = table.families.find(({ id }) => id === familyId)?.settings.expiredBeforeMs;
      if (ms !== undefined && hasCellBefore(batch, store, ms)) this.#backfilled.add(table);
    }
    own.rows += builder.isBinary ? this.#countRows(batch) : builder.operations;
    own.operations += builder.operations;
    own.cells += builder.cellCount;
    own.bytes += batch.buf.length;
    this.#hasUndatedMarker ||= builder.mutation.latestMarker;
    buffers.release(builder.mutation);
    // Of a repeated request only the checksum is needed.
    if (this.txn.requests.has(this.#seq)) return memory.give(own.batches.splice(-1));
    own.batchBytes += batch.buf.length;
    this.#checkSpace();
  }

  /** Counts consecutive cells with the same key as one row, also across pieces. */
  #countRows({ buf, at }: LoadBatch): number {
    let rows = 0;
    let last = this.#lastRow;
    let lastAt = 0;
    let lastLength = last.length;
    for (const cellAt of at) {
      const rowAt = cellAt + ROW_AT;
      const length = rowLengthAt(buf, cellAt);
      if (compareRanges(buf, rowAt, length, last, lastAt, lastLength) !== 0) rows++;
      last = buf;
      lastAt = rowAt;
      lastLength = length;
    }
    // A copy, because the batch's memory is recycled.
    this.#lastRow = Uint8Array.from(last.subarray(lastAt, lastAt + lastLength));
    return rows;
  }

  async #handOver(loadedMs: number): Promise<void> {
    const { stager, registry } = this.#dependencies;
    const { txn } = this;
    const own = this.#own;
    invariant(txn.state === 'OPEN', 'only open transactions take cells', txn.state);
    txn.batches.push(...own.batches.map((batch) => ({ ...batch, loadedMs })));
    txn.batchBytes += own.batchBytes;
    try {
      await stager.spillIfLarge(txn, registry.memoryBytes);
    } catch (error) {
      txn.batches = txn.batches.filter(({ seq }) => seq !== this.#seq);
      txn.batchBytes -= own.batchBytes;
      throw error;
    }
    own.batches = [];
    // Spills go last: once merged with the transaction's they could not be taken back.
    if (txn.staged === null) txn.staged = own.staged;
    else txn.staged.spills.push(...(own.staged?.spills ?? []));
    own.staged = null;
  }

  #checkSpace(): void {
    const { registry, knobs } = this.#dependencies;
    const { txn } = this;
    const { txn_max_bytes: one, txn_max_staged_bytes: all, txn_spill_bytes: spill } = knobs();
    const bytes = txn.bytes + this.#own.bytes;
    const isSnapshot = txn.facts.isolation === 'snapshot';
    const tooLarge = (message: string): Error =>
      new TransactionException('TXN_TOO_LARGE', message, { status: txn.status() });
    if (isSnapshot && bytes > SNAPSHOT_BYTES_MAX) {
      throw tooLarge(`a snapshot transaction of more than ${SNAPSHOT_BYTES_MAX} bytes`);
    }
    if (bytes > one) throw tooLarge(`a transaction of more than txn_max_bytes = ${one} bytes`);
    // No decision of another transaction would make room for it.
    if (bytes > all)
      throw tooLarge(`a transaction of more than txn_max_staged_bytes = ${all} bytes`);
    if (txn.requests.size >= LOADS_MAX)
      throw tooLarge(`a transaction of more than ${LOADS_MAX} loads`);
    if (isSnapshot || bytes <= spill) this.#checkMemory(spill);
    const uncounted = registry.incoming.has(this.#own) ? 0 : this.#own.bytes;
    if (registry.stagedBytes + uncounted > all) {
      throw new TransactionException(
        'STAGING_FULL',
        `undecided transactions hold ${registry.stagedBytes} of txn_max_staged_bytes = ${all} bytes`,
      );
    }
  }

  #checkMemory(spillBytes: number): void {
    const { registry, engine } = this.#dependencies;
    const max = Math.max(RESIDENT_BYTES_MIN, MEMSTORE_MULTIPLE * engine.settings.memstoreBytes);
    const held = registry.residentBytes(spillBytes);
    if (held + this.#own.bytes <= max) return;
    throw new TransactionException(
      'STAGING_FULL',
      `undecided transactions hold ${held} of ${max} bytes of memory: commit or roll back some`,
    );
  }
}

const hasCellBefore = ({ buf, at, store }: LoadBatch, wanted: number, ms: number): boolean =>
  at.some((cellAt, i) => store[i] === wanted && u64(buf, timestampAt(buf, cellAt)) < ms);

/** CRC-32C over the cells of a request and their tables, wherever it was cut into pieces. */
class LoadChecksum {
  #cellsCrc = 0;
  #tablesCrc = 0;
  #tableId = -1;
  readonly #scratch = new Uint8Array(8);

  add({ buf, stores, store, firstIndex }: LoadBatch): void {
    this.#cellsCrc = crc32c(buf, 0, buf.length, this.#cellsCrc);
    for (let i = 0; i < store.length; i++) {
      const { tableId } = stores[store[i]!]!;
      if (tableId === this.#tableId) continue;
      this.#tableId = tableId;
      this.#tablesCrc = this.#crcOfPair(firstIndex + i, tableId, this.#tablesCrc);
    }
  }

  value(): number {
    return this.#crcOfPair(this.#cellsCrc, this.#tablesCrc, 0);
  }

  #crcOfPair(first: number, second: number, seed: number): number {
    putU32(this.#scratch, 0, first);
    putU32(this.#scratch, 4, second);
    return crc32c(this.#scratch, 0, 8, seed);
  }
}
