/** Reads the responses of ClientService (Client.proto) into results, with no object for a cell. */
import { sharedBytes } from '../../../io/index.ts';
import { NO_BYTES, keyValueSize, putU32, u32, writeKeyValue } from '../../../base/cell/index.ts';
import { PACKED_CELL_HEADER, Result } from '../../../base/model/index.ts';
import { readCell } from '../cell_message.ts';
import { MalformedMessageException } from '../errors.ts';
import type { ProtoReader } from '../proto_reader.ts';
import { WIRE_VARINT } from '../proto_reader.ts';
import type { RemoteFailure } from './call_frames.ts';

/** A result has this many more bytes for each cell than a cell block: the write number. */
const TSO_SIZE = PACKED_CELL_HEADER - 4;

/**
 * The cell block of a response, repacked in one allocation that its results share. The block is
 * copied to the end of the new buffer, and each cell then moves forward to its position.
 */
export class ResponseCells {
  readonly count: number;
  readonly #buf: Uint8Array;
  readonly #memory: ArrayBufferLike | null;
  #from: number;
  #to = 0;

  /** Throws MalformedMessageException. */
  constructor(block: Uint8Array) {
    let count = 0;
    let at = 0;
    for (; at + 4 <= block.length; at += 4 + u32(block, at)) count++;
    if (at !== block.length) throw malformed('a cell reaches past the end of the cell block');
    this.count = count;
    this.#from = count * TSO_SIZE;
    this.#buf = count === 0 ? NO_BYTES : Buffer.allocUnsafe(this.#from + block.length);
    this.#buf.set(block, this.#from);
    if (count > 1) sharedBytes(this.#buf);
    this.#memory = count > 1 && this.#buf.byteOffset === 0 ? this.#buf.buffer : null;
  }

  /** Returns the next `count` cells as a result; null for none. */
  take(count: number, partial: boolean): Result | null {
    if (count === 0) return null;
    const buf = this.#buf;
    const start = this.#to;
    let from = this.#from;
    let to = start;
    for (let i = 0; i < count; i++) {
      if (from >= buf.length) throw malformed('the cell block has too few cells');
      const length = u32(buf, from);
      buf.copyWithin(to + PACKED_CELL_HEADER, from + 4, from + 4 + length);
      putU32(buf, to, length);
      putU32(buf, to + 4, 0);
      putU32(buf, to + 8, 0);
      from += 4 + length;
      to += PACKED_CELL_HEADER + length;
    }
    this.#from = from;
    this.#to = to;
    return new Result(buf, start, to, count, partial, this.#memory);
  }
}

function malformed(what: string): MalformedMessageException {
  return new MalformedMessageException(`Malformed response: ${what}`);
}

/** Returns the cells of several results as one. There must be at least one. */
export function joinResults(parts: readonly Result[], partial: boolean): Result {
  const buf = Buffer.concat(parts.map((part) => part.packed));
  const size = parts.reduce((sum, part) => sum + part.size, 0);
  return new Result(buf, 0, buf.length, size, partial);
}

/** Returns a result of one cell. */
export function resultOfCell(cell: Parameters<typeof writeKeyValue>[2]): Result {
  const { row, family, qualifier, value, tags } = cell;
  const size = keyValueSize(row.length, family.length, qualifier.length, value.length, tags.length);
  const buf = Buffer.alloc(PACKED_CELL_HEADER + size);
  putU32(buf, 0, size);
  writeKeyValue(buf, PACKED_CELL_HEADER, cell);
  return new Result(buf, 0, buf.length, 1, false);
}

/** The response to one get or mutation. */
export interface RowResponse {
  result: Result | null;
  /** Whether the condition held, or, for an existence-only get, whether the row exists. */
  flag: boolean;
}

/** Adds a Result message to `into`. HBase puts the cells of conditional changes in the message. */
function readResult(reader: ProtoReader, cells: ResponseCells, into: RowResponse): void {
  const end = reader.enter();
  const outer = reader.end;
  reader.end = end;
  let result: Result | null = null;
  let inline: Result[] | null = null;
  while (reader.next()) {
    if (reader.field === 2) result = cells.take(reader.uint32(), false);
    else if (reader.field === 1) (inline ??= []).push(resultOfCell(readCell(reader.message())));
    else if (reader.field === 3) into.flag = reader.bool();
    else reader.skip();
  }
  reader.end = outer;
  if (inline !== null) result = joinResults(inline, false);
  if (result === null) return;
  into.result = into.result === null ? result : joinResults([into.result, result], false);
}

/** Reads a GetResponse or MutateResponse. */
export function readRowResponse(reader: ProtoReader, block: Uint8Array): RowResponse {
  const cells = new ResponseCells(block);
  const response: RowResponse = { result: null, flag: false };
  while (reader.next()) {
    if (reader.field === 1) readResult(reader, cells, response);
    else if (reader.field === 2 && reader.wireType === WIRE_VARINT) response.flag = reader.bool();
    else reader.skip();
  }
  return response;
}

/** The response to one action of a Multi. */
interface ActionResponse extends RowResponse {
  index: number;
  failure: RemoteFailure | null;
}

/** The response to one RegionAction. */
export interface RegionResponse {
  readonly actions: ActionResponse[];
  failure: RemoteFailure | null;
  processed: boolean;
}

/** Reads a MultiResponse; its entries are in the order of the request's RegionActions. */
export function readMultiResponse(reader: ProtoReader, block: Uint8Array): RegionResponse[] {
  const cells = new ResponseCells(block);
  const regions: RegionResponse[] = [];
  while (reader.next()) {
    if (reader.field !== 1) {
      reader.skip();
      continue;
    }
    const region: RegionResponse = { actions: [], failure: null, processed: false };
    const fields = reader.message();
    while (fields.next()) {
      if (fields.field === 1) region.actions.push(readAction(fields.message(), cells));
      else if (fields.field === 2) region.failure = readFailure(fields.message());
      else if (fields.field === 3) region.processed = fields.bool();
      else fields.skip();
    }
    regions.push(region);
  }
  return regions;
}

function readAction(reader: ProtoReader, cells: ResponseCells): ActionResponse {
  const action: ActionResponse = { result: null, flag: false, index: 0, failure: null };
  while (reader.next()) {
    if (reader.field === 1) action.index = reader.uint32();
    else if (reader.field === 2) readResult(reader, cells, action);
    else if (reader.field === 3) action.failure = readFailure(reader.message());
    else reader.skip();
  }
  return action;
}

/** Reads a NameBytesPair. It has no do-not-retry flag: the class decides. */
function readFailure(reader: ProtoReader): RemoteFailure {
  const failure = { className: '', text: '', doNotRetry: null };
  while (reader.next()) {
    if (reader.field === 1) failure.className = reader.string();
    else if (reader.field === 2) failure.text = reader.string();
    else reader.skip();
  }
  return failure;
}

export interface ScanResponse {
  readonly results: Result[];
  scannerId: bigint;
  /** False: the whole scan is over. */
  hasMore: boolean;
  /** False: the region is exhausted, and the server has closed the scanner. */
  hasMoreInRegion: boolean;
}

/** Reads a ScanResponse whose cells are in the cell block. */
export function readScanResponse(reader: ProtoReader, block: Uint8Array): ScanResponse {
  const response: ScanResponse = {
    results: [],
    scannerId: 0n,
    hasMore: true,
    hasMoreInRegion: false,
  };
  const counts: number[] = [];
  const partials: number[] = [];
  while (reader.next()) {
    if (reader.field === 1) readRepeated(reader, counts);
    else if (reader.field === 7) readRepeated(reader, partials);
    else if (reader.field === 2) response.scannerId = reader.bigUint64();
    else if (reader.field === 3) response.hasMore = reader.bool();
    else if (reader.field === 8) response.hasMoreInRegion = reader.bool();
    else if (reader.field === 5) throw malformed('the results of a scan are not in a cell block');
    else reader.skip();
  }
  const cells = new ResponseCells(block);
  for (let i = 0; i < counts.length; i++) {
    const result = cells.take(counts[i]!, partials[i] === 1);
    if (result !== null) response.results.push(result);
  }
  return response;
}

/** Reads one element of a repeated number, or all elements of a packed one. */
function readRepeated(reader: ProtoReader, into: number[]): void {
  if (reader.wireType === WIRE_VARINT) into.push(reader.uint32());
  else for (const end = reader.enter(); reader.at < end;) into.push(reader.uint32Bare());
}
