/** Validates the operations of a load and encodes them as cells. */
import {
  BEFORE_LOW,
  LATEST_HIGH,
  LATEST_LOW,
  ROW_AT,
  TIMESTAMP_SIZE,
  TYPE_DELETE,
  TYPE_DELETE_FAMILY_VERSION,
  compareRanges,
  isStoredType,
  keyValueFault,
  rowLengthAt,
  tagsAtOf,
  timestampAt,
  toStringBinary,
  u32,
} from '../../base/cell/index.ts';
import { CellEncoder, RowScratch } from '../engine/index.ts';
import type { TransactionHost, TableState } from '../engine/index.ts';
import { checkLoadMembers, unsupported } from '../../base/calls/index.ts';
import { DoNotRetryIOException, TransactionException } from '../../base/model/index.ts';
import type { LoadOperation, LoadOptions } from '../../base/model/index.ts';
import { MutationBuffer } from '../../storage/region/index.ts';
import { limitedSizeAt, ownTagsFault } from '../../base/mutation/index.ts';
import { RecordTtl } from './record_ttl.ts';
import { badRequest } from './requests.ts';
import { BatchBuilder } from './staging/staging.ts';

interface LoadLimits {
  readonly bytesMax: number;
  readonly rowsMax: number;
  /** What the earlier pieces of the request have used. */
  readonly bytesBefore: number;
  readonly rowsBefore: number;
}

/** Some or all of a load request: operations, or KeyValues that each follow their u32 length. */
export type LoadPiece =
  | { readonly operations: readonly LoadOperation[] | (() => readonly LoadOperation[]) }
  | CellsPiece
  | EncodedPiece;

/** A whole request that `encodeAtCall` has encoded. `encoded` throws what the encoding threw. */
interface EncodedPiece {
  readonly encoded: () => BatchBuilder;
}

interface CellsPiece {
  readonly cells: Uint8Array;
  /** Offset in the request, for messages. */
  readonly bytesBefore: number;
}

/** A buffer that has grown beyond this is not reused. */
const KEPT_BYTES_MAX: number = 4 * 1024 * 1024;

/** Keeps one buffer between requests, so that it does not have to grow again for each. */
export class LoadBuffers {
  #free: MutationBuffer | null = null;

  take(): MutationBuffer {
    const buffer = this.#free ?? new MutationBuffer();
    this.#free = null;
    return buffer;
  }

  release(buffer: MutationBuffer): void {
    if (buffer.buf.length <= KEPT_BYTES_MAX) this.#free = buffer;
  }
}

/**
 * Encodes a whole request now, so that the caller may reuse its arguments while the request waits
 * in the queue. An error is kept until the request runs, when it may abort the transaction.
 */
export function encodeAtCall(...args: Parameters<typeof encodePiece>): LoadPiece {
  try {
    const builder = encodePiece(...args);
    return { encoded: () => builder };
  } catch (error) {
    return {
      encoded: () => {
        throw error;
      },
    };
  }
}

/**
 * Encodes a piece as cells. Throws TransactionException, TableNotFoundException,
 * NoSuchColumnFamilyException and whatever the same put or delete would throw on a table.
 */
export function encodePiece(
  engine: TransactionHost,
  piece: LoadPiece,
  options: LoadOptions,
  limits: LoadLimits,
  buffers: LoadBuffers,
): BatchBuilder {
  if ('encoded' in piece) return piece.encoded();
  if ('operations' in piece)
    return encodeOperations(engine, piece.operations, options, limits, buffers);
  if (options.table === undefined) throw badRequest('a load of cells names its table');
  return encodeCells(engine, piece, options.table, limits, buffers);
}

function encodeOperations(
  engine: TransactionHost,
  given: readonly LoadOperation[] | (() => readonly LoadOperation[]),
  options: LoadOptions,
  limits: LoadLimits,
  buffers: LoadBuffers,
): BatchBuilder {
  // Parse here, so that a bad line fails the load like any other error, and may abort it.
  const operations = typeof given === 'function' ? given() : given;
  requireList(operations);
  const rowCount = limits.rowsBefore + operations.length;
  if (rowCount > limits.rowsMax) {
    throw new TransactionException(
      'REQUEST_TOO_LARGE',
      `a request of ${rowCount} rows is above txn_max_rows_per_request = ${limits.rowsMax}`,
    );
  }
  const encoder = new CellEncoder('keyValues');
  const builder = new BatchBuilder(buffers.take());
  const rows = new RowScratch();
  const { mutation } = builder;
  let table: TableState | null = null;
  let tableName: string | null = null;
  let ttl: RecordTtl | null = null;
  let plain: MutationBuffer | null = null;
  for (let line = 0; line < operations.length; line++) {
    const operation = operations[line]!;
    checkLoadMembers(operation);
    const name = operation.table ?? options.table;
    if (name === undefined)
      throw badRequest(`operation ${limits.rowsBefore + line} names no table`);
    if (table === null || name !== tableName) {
      table = engine.catalog.writable(name);
      tableName = name;
      ttl = RecordTtl.of(table);
      builder.enter(table.id, familyIdsOf(table));
    }
    const from = mutation.count;
    if (ttl === null || !('put' in operation)) encodeOne(encoder, mutation, table, rows, operation);
    else {
      (plain ??= new MutationBuffer()).clear();
      encodeOne(encoder, plain, table, rows, operation);
      for (let i = 0; i < plain.count; i++)
        ttl.add(mutation, plain.family[i]!, plain.buf, plain.at[i]!, plain.length[i]!);
    }
    refuseEntries(table, mutation, from);
    if (limits.bytesBefore + mutation.size > limits.bytesMax) throw tooLarge(limits);
  }
  builder.operations = operations.length;
  checkTimestamps(mutation);
  return builder;
}

/** Throws DoNotRetryIOException if an edit from `from` on writes the entries of an index. */
function refuseEntries({ current }: TableState, mutation: MutationBuffer, from: number): void {
  for (let edit = from; edit < mutation.count; edit++)
    current.indexes?.refuseEntries(mutation, edit);
}

const familyIdsOf = (table: TableState): number[] => table.families.map(({ id }) => id);

const tooLarge = ({ bytesMax }: LoadLimits): TransactionException =>
  new TransactionException(
    'REQUEST_TOO_LARGE',
    `a request of more than txn_max_request_bytes = ${bytesMax} bytes`,
  );

function requireList(operations: unknown): void {
  if (!Array.isArray(operations)) throw badRequest('operations must be a list');
}

function encodeOne(
  encoder: CellEncoder,
  mutation: MutationBuffer,
  table: TableState,
  rows: RowScratch,
  operation: LoadOperation,
): void {
  if ('put' in operation) {
    const { values, options } = operation;
    const row = rows.of(operation.put);
    try {
      encoder.put(mutation, table, row, values, options);
    } catch (error) {
      // A load has many rows, and the encoder's refusal names only the column.
      if (error instanceof DoNotRetryIOException)
        error.message += `, in row ${toStringBinary(row)}`;
      throw error;
    }
  } else {
    // A marker in the family of an index would fail the transaction when that index is dropped.
    encoder.delete(mutation, table, rows.of(operation.delete), operation.spec, true);
  }
}

/** Refuses the timestamp 2^63-2, which stands for the millisecond before the commit's. */
function checkTimestamps({ buf, at, count }: MutationBuffer): void {
  for (let i = 0; i < count; i++) {
    const stampAt = timestampAt(buf, at[i]!);
    if (u32(buf, stampAt) !== LATEST_HIGH || u32(buf, stampAt + 4) !== BEFORE_LOW) continue;
    throw badRequest('timestamps of a transaction are below 2^63-2');
  }
}

function encodeCells(
  engine: TransactionHost,
  { cells: block, bytesBefore }: CellsPiece,
  tableName: string,
  limits: LoadLimits,
  buffers: LoadBuffers,
): BatchBuilder {
  const table = engine.catalog.writable(tableName);
  const builder = new BatchBuilder(buffers.take());
  const { mutation } = builder;
  builder.enter(table.id, familyIdsOf(table));
  const ttl = RecordTtl.of(table);
  for (let next = 0; next < block.length;) {
    const at = next + 4;
    const length = at <= block.length ? u32(block, next) : 0;
    const fault = keyValueFault(block, at, length) ?? contentFault(block, at, length, table);
    if (fault !== null)
      throw new TransactionException('BAD_LINE', `at byte ${bytesBefore + next}: ${fault}`);
    next = at + length;
    const family = familyIndexOf(block, at, table);
    if (ttl === null) mutation.addKeyValue(family, block, at, length);
    else ttl.add(mutation, family, block, at, length);
    builder.operations++;
    const stampAt = timestampAt(mutation.buf, mutation.at[mutation.count - 1]!);
    const isLatest =
      u32(mutation.buf, stampAt) === LATEST_HIGH && u32(mutation.buf, stampAt + 4) === LATEST_LOW;
    const type = mutation.buf[stampAt + TIMESTAMP_SIZE]!;
    if (isLatest && (type === TYPE_DELETE || type === TYPE_DELETE_FAMILY_VERSION)) {
      throw unsupported('markers of one version have a timestamp of their own');
    }
  }
  checkTimestamps(mutation);
  refuseEntries(table, mutation, 0);
  if (limits.bytesBefore + mutation.size > limits.bytesMax) throw tooLarge(limits);
  builder.isBinary = true;
  return builder;
}

/** Finds a cell's family without decoding its name. Throws NoSuchColumnFamilyException. */
function familyIndexOf(buf: Uint8Array, at: number, table: TableState): number {
  const nameAt = at + ROW_AT + rowLengthAt(buf, at) + 1;
  const length = buf[nameAt - 1]!;
  const { families } = table;
  for (let i = 0; i < families.length; i++) {
    const { nameBytes } = families[i]!.settings;
    if (compareRanges(buf, nameAt, length, nameBytes, 0, nameBytes.length) === 0) return i;
  }
  return table.familyIndex(Buffer.from(buf.subarray(nameAt, nameAt + length)).toString());
}

/** Returns why a put or delete would refuse this well-formed KeyValue, or null. */
function contentFault(
  buf: Uint8Array,
  at: number,
  length: number,
  table: TableState,
): string | null {
  const { maxCellSizeBytes } = table.settings;
  const size = limitedSizeAt(buf, at);
  if (size > maxCellSizeBytes) {
    const row = buf.subarray(at + ROW_AT, at + ROW_AT + rowLengthAt(buf, at));
    const columnAt = at + ROW_AT + row.length + 1;
    const qualifierAt = columnAt + buf[columnAt - 1]!;
    const family = toStringBinary(buf.subarray(columnAt, qualifierAt));
    const qualifier = toStringBinary(buf.subarray(qualifierAt, timestampAt(buf, at)));
    const cell = `${family}:${qualifier} of row ${toStringBinary(row)} in ${table.name}`;
    return `cell ${cell} with size ${size} exceeds limit of ${maxCellSizeBytes} bytes`;
  }
  const type = buf[timestampAt(buf, at) + 8]!;
  if (!isStoredType(type)) return `cell has type ${type}`;
  const tagsAt = tagsAtOf(buf, at);
  return ownTagsFault(buf, tagsAt, at + length - tagsAt);
}
