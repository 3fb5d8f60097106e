/**
 * Writes a protobuf message as a list of pieces. One growing buffer would take up to three times the
 * size of a large message. Here long values are not copied, and the rest is copied in short pieces.
 */
import { NO_BYTES } from '../../base/cell/index.ts';
import { ProtoWriter } from './proto_writer.ts';

/** A longer value becomes a piece of its own. */
const COPIED_BYTES_MAX = 16 * 1024;
const PIECE_BYTES = 240 * 1024;

export class PieceWriter {
  /** Takes the fields that are neither bytes nor messages. */
  readonly scalars: ProtoWriter = new ProtoWriter();
  readonly #mayCut: boolean;
  readonly #pieces: Uint8Array[] = [];
  /**
   * The place of each open message's length, the outermost first. For the first `#cutCount` it is an
   * index into `#pieces`, and for the others an offset in `scalars`.
   */
  readonly #marks: number[] = [];
  #cutCount = 0;

  /** Without `mayCut` there is one piece, which shares no memory with the values. */
  constructor(mayCut: boolean) {
    this.#mayCut = mayCut;
  }

  /** Writes a field. A long value must not change while the pieces are in use. */
  bytes(field: number, value: Uint8Array): void {
    if (this.#mayCut && value.length > COPIED_BYTES_MAX) {
      this.begin(field);
      this.#cut();
      this.#pieces.push(value);
      return this.end();
    }
    if (this.#mayCut && this.scalars.at > PIECE_BYTES) this.#cut();
    this.scalars.bytes(field, value);
  }

  /** Begins a field that is a message. */
  begin(field: number): void {
    this.#marks.push(this.scalars.begin(field));
  }

  /** Ends the innermost open message. */
  end(): void {
    const mark = this.#marks.pop()!;
    if (this.#marks.length >= this.#cutCount) return this.scalars.end(mark);
    this.#cutCount--;
    const length = new ProtoWriter(5);
    length.uint32Bare(lengthOfPieces(this.#pieces.slice(mark)) + this.scalars.at);
    this.#pieces[mark] = length.take();
  }

  /** Returns the pieces, of which there is at least one. */
  take(): Uint8Array[] {
    const last = this.scalars.take();
    return this.#pieces.length === 0 ? [last] : [...this.#pieces, last];
  }

  /** Moves the buffered bytes into pieces, with an empty one for each length that is not yet known. */
  #cut(): void {
    const bytes = Buffer.from(this.scalars.take());
    this.scalars.at = 0;
    let from = 0;
    for (const mark of this.#marks.slice(this.#cutCount)) {
      this.#pieces.push(bytes.subarray(from, mark), NO_BYTES);
      this.#marks[this.#cutCount++] = this.#pieces.length - 1;
      from = mark + 1;
    }
    this.#pieces.push(bytes.subarray(from));
  }
}

/** Returns the bytes of all pieces together. */
export const lengthOfPieces = (pieces: readonly Uint8Array[]): number =>
  pieces.reduce((sum, { length }) => sum + length, 0);
