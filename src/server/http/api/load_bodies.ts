/**
 * Streams the body of a load into its transaction, in pieces of about 1 MiB that end where a
 * record (a line, or a cell) ends. Only the bytes of the piece in progress are buffered here.
 */
import type { RequestMemory } from '../../memory/index.ts';
import { u32 } from '../../../base/cell/index.ts';
import { TransactionException } from '../../../base/model/index.ts';
import type { LoadResult } from '../../../base/model/index.ts';
import { LineDecoder, UnreadableFileException } from '../../../base/text/index.ts';
import type { LoadPiece, LoadStream } from '../../../core/two_phase/index.ts';
import { readBody } from '../body_reader.ts';
import type { BodySource } from '../body_reader.ts';
import { bodyOf, refuse } from './body.ts';
import type { BodyRequest } from './body.ts';
import { parseLines } from './load_lines.ts';
import type { LineEncoding } from './load_lines.ts';

const PIECE_BYTES: number = 1024 * 1024;
/** Limits the bytes that the loads of all connections buffer. */
const HELD_BYTES_MAX: number = 256 * 1024 * 1024;
const NEWLINE = 0x0a;
const BODY_TEXT = { name: 'the body', remedy: 'send it as UTF-8, and other bytes as base64' };

/** JSON lines with rows and values in this encoding, or KeyValues, each after its u32 length. */
type LoadFormat = LineEncoding | 'cells';

interface LoadBodyOptions {
  readonly format: LoadFormat;
  readonly bytesMax: number;
  readonly memory: RequestMemory;
}

const refuseLoad: BodySource['refuse'] = (reason, message) =>
  reason === 'busy' ? new TransactionException('STAGING_FULL', message) : refuse(reason, message);

/**
 * Rejects as `readBody` and `load` do, and with STAGING_FULL while other requests use up the
 * memory. After a rejection nothing of the body is kept.
 */
export async function streamLoad(
  request: BodyRequest,
  { format, bytesMax, memory }: LoadBodyOptions,
  load: LoadStream,
): Promise<LoadResult> {
  const cutter = new PieceCutter(format);
  const decoder = format === 'cells' ? null : new LineDecoder(BODY_TEXT);
  const hold = memory.pool('loads', HELD_BYTES_MAX).hold();
  const add = (records: Uint8Array): Promise<void> | null => {
    const piece = cutter.add(records);
    return piece === null ? null : load.add(piece).then(() => hold.set(cutter.sizeBytes));
  };
  const decode = async (chunk: Uint8Array, isLast = false): Promise<void> => {
    await add(await decoder!.push(chunk, isLast));
  };
  try {
    const body = bodyOf(request, bytesMax);
    if (body !== null)
      await readBody({ ...body, hold, refuse: refuseLoad }, decoder ? decode : add);
    if (decoder !== null) await decode(new Uint8Array(0), true);
    return await load.finish(cutter.rest());
  } catch (error) {
    await load.discard();
    if (!(error instanceof UnreadableFileException)) throw error;
    throw new TransactionException('BAD_LINE', error.message, { line: error.line ?? 1, column: 1 });
  } finally {
    hold.set(0);
  }
}

/** Gathers chunks into pieces of whole records that know their position in the body. */
class PieceCutter {
  readonly #format: LoadFormat;
  #chunks: Uint8Array[] = [];
  sizeBytes = 0;
  #wantedBytes = PIECE_BYTES;
  #bytesBefore = 0;
  #linesBefore = 0;

  constructor(format: LoadFormat) {
    this.#format = format;
  }

  /** Returns a piece if this chunk completes one. */
  add(chunk: Uint8Array): LoadPiece | null {
    this.#chunks.push(chunk);
    this.sizeBytes += chunk.length;
    if (this.sizeBytes < this.#wantedBytes) return null;
    const bytes = this.#joined();
    const end = this.#format === 'cells' ? endOfCells(bytes) : bytes.lastIndexOf(NEWLINE) + 1;
    this.#chunks = [bytes.subarray(end)];
    this.sizeBytes -= end;
    // Doubling keeps the copying linear for a record that is many pieces long.
    this.#wantedBytes = Math.max(PIECE_BYTES, 2 * this.sizeBytes);
    if (end === 0) return null;
    const whole = bytes.subarray(0, end);
    const piece = this.#pieceOf(whole);
    this.#bytesBefore += end;
    if (this.#format !== 'cells') this.#linesBefore += countLines(whole);
    return piece;
  }

  /** Returns the last piece, which may be empty or end within a record. */
  rest(): LoadPiece {
    return this.#pieceOf(this.#joined());
  }

  #joined(): Uint8Array {
    return this.#chunks.length === 1 ? this.#chunks[0]! : Buffer.concat(this.#chunks);
  }

  #pieceOf(bytes: Uint8Array): LoadPiece {
    const format = this.#format;
    if (format === 'cells') return { cells: bytes, bytesBefore: this.#bytesBefore };
    const linesBefore = this.#linesBefore;
    return { operations: () => parseLines(bytes, format, linesBefore) };
  }
}

/** Returns the offset after the last whole cell. */
function endOfCells(bytes: Uint8Array): number {
  let at = 0;
  while (at + 4 <= bytes.length) {
    const next = at + 4 + u32(bytes, at);
    if (next > bytes.length) break;
    at = next;
  }
  return at;
}

function countLines(bytes: Uint8Array): number {
  let count = 0;
  for (let at = bytes.indexOf(NEWLINE); at >= 0; at = bytes.indexOf(NEWLINE, at + 1)) count++;
  return count;
}
