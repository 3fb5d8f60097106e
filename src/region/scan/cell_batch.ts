/**
 * What a scanner hands out in one step: cells copied as packed cells (model/result.ts) into chunks, row after row.
 * A row's cells lie in one chunk. Chunks belong to the results made from them; the batch goes on in the same chunk behind
 * them, so bytes handed out never change, unless their taker calls `rewind`.
 *
 * The last row may be open: its cells are still being collected. `clear` forgets the finished results and keeps it.
 */
import { sharedBytes } from '../../io/index.ts';
import {
  CellFields,
  KEY_AT,
  NO_BYTES,
  NO_WORDS,
  ROW_AT,
  copyRange,
  u16,
  u32,
  wordsOf,
} from '../../cell/index.ts';
import type { CellView, RowRoom } from '../../cell/index.ts';
import type { RowCells } from '../../filter/index.ts';
import type { BlockCursor } from '../../hfile/index.ts';
import { PACKED_CELL_HEADER, Result, RowTooBigException } from '../../model/index.ts';

const CHUNK_SIZE_MIN = 4 * 1024;
const CHUNK_SIZE_DEFAULT = 64 * 1024;
/** A chunk that is used again may grow until a whole page fits. */
const CHUNK_SIZE_REUSED = 256 * 1024;
/** HBase's default of hbase.table.max.rowsize; a table may have less. */
const ROW_BYTES_MAX: number = 1024 * 1024 * 1024;
const NO_LIMIT: number = Infinity;
const SPAN_FIELDS = 5;

/** When a scanner stops filling a batch. Reached limits never lose cells: the next step goes on behind them. */
export interface BatchLimits {
  /** Results at most. */
  readonly resultsMax: number;
  /** Bytes of packed cells after which no further result is begun. */
  readonly bytesMax: number;
  /** If set, a cell counts towards `bytesMax` with its KeyValue's length plus so many bytes. */
  readonly cellOverheadBytes?: number;
  /** Cells looked at after which the step ends, even without a result, so that a long search does not block the process. */
  readonly examinedMax?: number;
  /** A row may be cut in parts where `bytesMax` is reached. */
  readonly partsAllowed?: boolean;
  /**
   * A row is cut as soon as a limit within it is reached and it has another cell, seen or not, as HBase does: what is flagged
   * as partial may be all that is seen of the row. Default: only before a cell that is seen.
   */
  readonly cutsEarly?: boolean;
  /** Whole rows at most; of a row in parts the last counts. Default: no limit. */
  readonly rowsMax?: number;
}

/**
 * How cells lie in a batch: packed (model/result.ts), or as a cell block of the wire has them, u32 length · KeyValue, without tags
 * or with. Results are made of packed ones only.
 */
export type CellLayout = 'packed' | 'block' | 'taggedBlock';

/** Bytes before a cell of a block: its length. */
const BLOCK_CELL_HEADER = 4;

/** Three views of the same bytes, since it costs to make one of another. */
interface Chunk {
  readonly bytes: Uint8Array;
  readonly words: DataView;
  readonly memory: ArrayBufferLike;
}

const NO_CHUNK: Chunk = { bytes: NO_BYTES, words: NO_WORDS, memory: NO_BYTES.buffer };

export class CellBatch {
  /** Finished results. */
  size = 0;
  /** Bytes of packed cells of the finished results. */
  bytes = 0;
  /** What the finished results count towards `bytesMax`. */
  chargedBytes = 0;
  /** Cells looked at since the last `begin`. */
  examined = 0;
  /** Cells of the open row. */
  openCells = 0;
  /** Rows among the finished results; a row in parts counts with its last. */
  rows = 0;
  /** A result of more bytes is refused with RowTooBigException: the table's hbase.table.max.rowsize. */
  rowBytesMax: number = NO_LIMIT;
  readonly layout: CellLayout;
  #chunkSizeMax: number;
  readonly #header: number;
  readonly #dropsTags: boolean;
  #chunk: Chunk = NO_CHUNK;
  #chunkSize = 0;
  #at = 0;
  #openFrom = 0;
  /** The chunks that finished results lie in. */
  #chunks: Chunk[] = [];
  /** Of `#chunk` among them; -1 while it has no finished result. */
  #chunkIndex = -1;
  /** SPAN_FIELDS numbers a result: index of its chunk, from, to, cells, partial. */
  readonly #spans: number[] = [];
  #resultsMax = NO_LIMIT;
  #bytesMax = NO_LIMIT;
  /** Charged for each cell beyond the bytes that it takes here. */
  #surchargeBytes = 0;
  #cellsMax = NO_LIMIT;
  #examinedMax = NO_LIMIT;
  #partsAllowed = false;
  /** Set by `begin`: the reader of the row asks `cut` before each further cell. */
  cutsEarly = false;
  /** The open row has parts among the finished results, or had before these were forgotten. */
  hasParts = false;
  #rowsMax = NO_LIMIT;

  /** Chunks grow up to `chunkSizeMax` bytes, more for a longer row. A result kept alive keeps its whole chunk. */
  constructor(chunkSizeMax: number = CHUNK_SIZE_DEFAULT, layout: CellLayout = 'packed') {
    this.layout = layout;
    this.#chunkSizeMax = chunkSizeMax;
    this.#header = layout === 'packed' ? PACKED_CELL_HEADER : BLOCK_CELL_HEADER;
    this.#dropsTags = layout === 'block';
  }

  /** Sets what the coming step may collect. `cellsMax`: cells a result at most. */
  begin(limits: BatchLimits, cellsMax: number): void {
    this.#resultsMax = limits.resultsMax;
    this.#bytesMax = limits.bytesMax;
    this.#surchargeBytes = (limits.cellOverheadBytes ?? this.#header) - this.#header;
    this.#examinedMax = limits.examinedMax ?? NO_LIMIT;
    this.#partsAllowed = limits.partsAllowed ?? false;
    this.cutsEarly = limits.cutsEarly ?? false;
    this.#rowsMax = limits.rowsMax ?? NO_LIMIT;
    this.#cellsMax = cellsMax;
    this.examined = 0;
  }

  /** A limit is reached: the step ends. */
  get isFull(): boolean {
    return (
      this.size >= this.#resultsMax ||
      this.chargedBytes >= this.#bytesMax ||
      this.rows >= this.#rowsMax ||
      this.examined >= this.#examinedMax
    );
  }

  /** Whether the step has looked at as many cells as it may. */
  get isTired(): boolean {
    return this.examined >= this.#examinedMax;
  }

  /** Copies a cell to the open row. True when that finished a part before it which makes the batch full. `words`: null if the cell's may not be its block's. */
  append(cell: CellView, words: DataView | null | undefined = cell.words): boolean {
    const cut = this.openCells > 0 && this.#mustCut();
    if (cut) this.closeRow(true);
    this.appendUncut(cell, words);
    return cut && this.isFull;
  }

  /** As `append`, but never cuts the row: see `wouldCut`. */
  appendUncut(cell: CellView, words: DataView | null | undefined): void {
    const hidden = this.#dropsTags && cell.tagsLength > 0 ? 2 + cell.tagsLength : 0;
    const length = cell.length - hidden;
    const at = this.#beginCell(cell, length);
    copyRange(cell.block, words ?? null, cell.at, this.#chunk.bytes, this.#chunk.words, at, length);
  }

  /** As `appendUncut` of a cell without tags, whose value is still in its block. */
  appendFromBlock({ cell, block, valueAt }: BlockCursor): void {
    const at = this.#beginCell(cell, cell.length);
    const { bytes, words } = this.#chunk;
    copyRange(cell.block, cell.words, 0, bytes, words, at, cell.valueAt);
    copyRange(
      block!.bytes,
      block!.words,
      valueAt,
      bytes,
      words,
      at + cell.valueAt,
      cell.valueLength,
    );
  }

  /** Adds a cell's header and room for its `length` bytes, and returns the offset of that. */
  #beginCell(cell: CellView, length: number): number {
    const header = this.#header;
    const need = header + length;
    if (this.#at + need > this.#chunkSize) this.#grow(need);
    const to = this.#chunk.words;
    const at = this.#at;
    to.setUint32(at, length);
    if (header === PACKED_CELL_HEADER) {
      to.setUint32(at + 4, cell.writeHigh);
      to.setUint32(at + 8, cell.writeLow);
    }
    this.#at = at + need;
    this.openCells++;
    return at + header;
  }

  /** Points `room` at the free bytes after the open row, at least `bytesMin` of them. `setOpenRow` keeps what is written there. */
  lendRoom(room: RowRoom, bytesMin: number): void {
    if (this.#at + bytesMin > this.#chunkSize) this.#grow(bytesMin);
    room.bytes = this.#chunk.bytes;
    room.words = this.#chunk.words;
    room.at = this.#at;
    room.end = this.#chunkSize;
    room.header = this.#header;
    room.cells = 0;
  }

  /** Whether the open row has reached a limit at which rows are cut into parts. */
  get wouldCut(): boolean {
    return this.openCells > 0 && this.#mustCut();
  }

  /** Takes the open row back to an earlier extent. */
  setOpenRow(bytes: number, cells: number): void {
    this.#at = this.#openFrom + bytes;
    this.openCells = cells;
  }

  /** The open row goes on: cuts it if it must be. True when that makes the batch full. */
  cut(): boolean {
    if (this.openCells === 0 || !this.#mustCut()) return false;
    this.closeRow(true);
    return this.isFull;
  }

  /** The row has no cells but those of its parts. */
  endRow(): void {
    this.hasParts = false;
    this.rows++;
  }

  #mustCut(): boolean {
    if (this.openCells >= this.#cellsMax) return true;
    return this.#partsAllowed && this.chargedBytes + this.#openCharge() >= this.#bytesMax;
  }

  #openCharge(): number {
    return this.#at - this.#openFrom + this.openCells * this.#surchargeBytes;
  }

  /** Makes the open row a result. */
  closeRow(partial: boolean): void {
    if (this.#at - this.#openFrom > this.rowBytesMax) this.#checkOpenRow();
    if (this.#chunkIndex < 0) this.#chunkIndex = this.#chunks.push(this.#chunk) - 1;
    const at = this.size * SPAN_FIELDS;
    const spans = this.#spans;
    spans[at] = this.#chunkIndex;
    spans[at + 1] = this.#openFrom;
    spans[at + 2] = this.#at;
    spans[at + 3] = this.openCells;
    spans[at + 4] = partial ? 1 : 0;
    this.size++;
    if (!partial) this.rows++;
    this.hasParts = partial;
    this.bytes += this.#at - this.#openFrom;
    this.chargedBytes += this.#openCharge();
    this.#openFrom = this.#at;
    this.openCells = 0;
  }

  /** Hands out the open row, which has cells, without making it one of the finished results. */
  takeRow(): Result {
    if (this.#at - this.#openFrom > this.rowBytesMax) this.#checkOpenRow();
    const { bytes, memory, words } = this.#chunk;
    const result = new Result(
      bytes,
      this.#openFrom,
      this.#at,
      this.openCells,
      false,
      memory,
      words,
    );
    // A chunk made for one large row is that row's alone: a reader that is kept shall not keep it.
    if (this.#chunkSize > this.#chunkSizeMax) {
      this.#chunk = NO_CHUNK;
      this.#chunkIndex = -1;
      this.#chunkSize = this.#at = 0;
    }
    this.#openFrom = this.#at;
    this.openCells = 0;
    return result;
  }

  /** Bytes of the open row's cells. */
  get openBytes(): number {
    return this.#at - this.#openFrom;
  }

  /** The chunk that the open row lies in, until the next `append`. */
  get openChunk(): Uint8Array {
    return this.#chunk.bytes;
  }

  /** Offset of the open row in `openChunk`. */
  get openAt(): number {
    return this.#openFrom;
  }

  /** The open row's cells: a view, valid until it is dropped. */
  openPiece(): Uint8Array {
    return this.#chunk.bytes.subarray(this.#openFrom, this.#at);
  }

  /** Forgets the open row. */
  dropRow(): void {
    this.#at = this.#openFrom;
    this.openCells = 0;
  }

  /** The finished result at `index` (0 … size-1). */
  result(index: number): Result {
    const spans = this.#spans;
    const at = index * SPAN_FIELDS;
    const { bytes, memory, words } = this.#chunks[spans[at]!]!;
    const partial = spans[at + 4] === 1;
    return new Result(
      bytes,
      spans[at + 1]!,
      spans[at + 2]!,
      spans[at + 3]!,
      partial,
      memory,
      words,
    );
  }

  /** Cells of the finished result at `index`. */
  cellsAt(index: number): number {
    return this.#spans[index * SPAN_FIELDS + 3]!;
  }

  /** Whether more cells of its row follow in the next result. */
  isPartialAt(index: number): boolean {
    return this.#spans[index * SPAN_FIELDS + 4] === 1;
  }

  /** The row of the finished result at `index`: a view. */
  rowAt(index: number): Uint8Array {
    const spans = this.#spans;
    const buf = this.#chunks[spans[index * SPAN_FIELDS]!]!.bytes;
    const at = spans[index * SPAN_FIELDS + 1]! + this.#header;
    return buf.subarray(at + ROW_AT, at + ROW_AT + u16(buf, at + KEY_AT));
  }

  /** The bytes of the finished results, in as few pieces as they lie in. They are the caller's. */
  pieces(): Uint8Array[] {
    const spans = this.#spans;
    const pieces: Uint8Array[] = [];
    const end = this.size * SPAN_FIELDS;
    for (let at = 0; at < end;) {
      const chunk = spans[at]!;
      const from = spans[at + 1]!;
      let to = spans[at + 2]!;
      for (at += SPAN_FIELDS; at < end && spans[at] === chunk && spans[at + 1] === to;) {
        to = spans[at + 2]!;
        at += SPAN_FIELDS;
      }
      pieces.push(this.#chunks[chunk]!.bytes.subarray(from, to));
    }
    return pieces;
  }

  /** Sets `view` on the first cell of the open row. */
  viewOpen(view: PackedCell): void {
    view.set(this.#chunk.bytes, this.#openFrom);
  }

  /** Forgets the finished results, not the open row. */
  clear(): void {
    if (this.size === 0) return;
    this.size = 0;
    this.bytes = 0;
    this.chargedBytes = 0;
    this.rows = 0;
    this.#chunks.length = 0;
    this.#chunkIndex = -1;
  }

  /** Nobody refers to what was handed out any more: its room is used again, unless cells have come since. */
  rewind(): void {
    this.#chunkSizeMax = CHUNK_SIZE_REUSED;
    if (this.size === 0 && this.openCells === 0) this.#at = this.#openFrom = 0;
  }

  /** Releases the memory of a batch that holds no cells. */
  releaseChunk(): void {
    if (this.size > 0 || this.openCells > 0) return;
    this.#spans.length = 0;
    this.#chunk = NO_CHUNK;
    this.#chunkIndex = -1;
    this.#chunkSize = this.#at = this.#openFrom = 0;
  }

  /**
   * Takes over the unused end of the other batch's chunk, if that has more room than its own. Does
   * nothing while either batch holds cells.
   */
  takeRoomOf(other: CellBatch): void {
    if (this.size + this.openCells + other.size + other.openCells > 0) return;
    // A chunk made for one large row must go when that row goes.
    if (other.#chunkSize > this.#chunkSizeMax) return;
    if (other.#chunkSize - other.#at <= this.#chunkSize - this.#at) return;
    this.#chunk = other.#chunk;
    this.#chunkIndex = -1;
    this.#chunkSize = other.#chunkSize;
    this.#at = this.#openFrom = other.#at;
    other.releaseChunk();
  }

  /** Drops everything: the batch may serve another scanner. */
  reset(): void {
    this.clear();
    this.dropRow();
    this.hasParts = false;
  }

  /** The open row for `filterRowCells`. The packed cells are this batch's. */
  openRow(): RowCells {
    const { openCells } = this;
    return new OpenRow(this.#chunk.bytes, this.#openFrom, openCells, this.#header, (end, count) => {
      this.#at = end;
      this.openCells = count;
    });
  }

  /** Puts the open row's cells in the order of their families; within a family they stay as they are. */
  sortOpenRow(): void {
    const row = this.openRow();
    const cells: { family: string; bytes: Uint8Array }[] = [];
    const header = this.#header;
    let at = this.#openFrom;
    for (let i = 0; i < row.count; i++) {
      const { block, rowAt, rowLength, qualifierAt, length } = row.cellAt(i);
      const familyAt = rowAt + rowLength + 1;
      const family = Buffer.from(block.subarray(familyAt, qualifierAt)).toString('latin1');
      const bytes = Uint8Array.prototype.slice.call(this.#chunk.bytes, at, at + header + length);
      cells.push({ family, bytes });
      at += header + length;
    }
    cells.sort((a, b) => (a.family < b.family ? -1 : Number(a.family > b.family)));
    at = this.#openFrom;
    for (const { bytes } of cells) {
      this.#chunk.bytes.set(bytes, at);
      at += bytes.length;
    }
  }

  /** HBase counts a cell as a block has it, whatever the layout is here. */
  #checkOpenRow(): void {
    const size = this.openBytes - this.openCells * (this.#header - BLOCK_CELL_HEADER);
    if (size > this.rowBytesMax) this.#refuseOpenRow(this.rowBytesMax);
  }

  #refuseOpenRow(bytesMax: number): never {
    this.#chunk = NO_CHUNK;
    this.#chunkSize = this.#openFrom = this.#at = this.openCells = 0;
    throw new RowTooBigException(
      `Max row size allowed: ${bytesMax}, but the row is bigger than that: scan it in parts`,
    );
  }

  /** A new chunk, to which the open row moves. Throws RowTooBigException, and lets go of that row. */
  #grow(need: number): void {
    const open = this.#at - this.#openFrom;
    if (open + need > ROW_BYTES_MAX) this.#refuseOpenRow(ROW_BYTES_MAX);
    this.#checkOpenRow();
    // A step that says how many results it wants mostly gets them, each about as large as those before.
    const resultBytes = this.size === 0 ? need : Math.ceil(this.bytes / this.size);
    const expected =
      this.#resultsMax === NO_LIMIT ? 0 : resultBytes * (this.#resultsMax - this.size);
    const doubled = Math.max(CHUNK_SIZE_MIN, this.#chunkSize * 2, expected);
    // A row that outgrows its chunk gets twice the room each time.
    const size = Math.max(
      Math.min(doubled, this.#chunkSizeMax),
      Math.min((open + need) * (open > 0 ? 2 : 1), ROW_BYTES_MAX),
    );
    const bytes = sharedBytes(Buffer.allocUnsafeSlow(size));
    if (open > 0) bytes.set(this.openPiece());
    this.#chunk = { bytes, words: wordsOf(bytes), memory: bytes.buffer };
    this.#chunkSize = size;
    this.#chunkIndex = -1;
    this.#openFrom = 0;
    this.#at = open;
  }
}

/** A view of a packed cell. */
export class PackedCell extends CellFields {
  /** Stands on the packed cell at `packedAt`. */
  set(buf: Uint8Array, packedAt: number, words: DataView | null = null): void {
    this.writeHigh = u32(buf, packedAt + 4);
    this.writeLow = u32(buf, packedAt + 8);
    this.setKeyValue(buf, packedAt + PACKED_CELL_HEADER, u32(buf, packedAt));
    this.words = words;
  }

  /** Stands on a KeyValue of `length` bytes; the write number is set apart. */
  setKeyValue(buf: Uint8Array, at: number, length: number): void {
    const keyEnd = at + KEY_AT + u32(buf, at);
    this.block = buf;
    this.words = null;
    this.at = at;
    this.length = length;
    this.rowAt = at + ROW_AT;
    this.rowLength = u16(buf, at + KEY_AT);
    const familyAt = this.rowAt + this.rowLength + 1;
    this.timestampAt = keyEnd - 9;
    this.qualifierAt = familyAt + buf[familyAt - 1]!;
    this.qualifierLength = this.timestampAt - this.qualifierAt;
    this.valueAt = keyEnd;
    this.valueLength = u32(buf, at + 4);
    const valueEnd = keyEnd + this.valueLength;
    const hasTags = at + length > valueEnd;
    this.tagsAt = hasTags ? valueEnd + 2 : valueEnd;
    this.tagsLength = at + length - this.tagsAt;
  }
}

/** The open row of a batch: offsets are read once, when a filter asks for the row. */
class OpenRow implements RowCells {
  readonly #buf: Uint8Array;
  readonly #starts: number[] = [];
  #end: number;
  readonly #header: number;
  readonly #changed: (end: number, count: number) => void;
  readonly #view: PackedCell = new PackedCell();

  constructor(
    buf: Uint8Array,
    from: number,
    count: number,
    header: number,
    changed: (end: number, count: number) => void,
  ) {
    this.#buf = buf;
    this.#header = header;
    this.#end = from;
    this.#changed = changed;
    for (let i = 0; i < count; i++) {
      this.#starts.push(this.#end);
      this.#end += header + u32(buf, this.#end);
    }
  }

  get count(): number {
    return this.#starts.length;
  }

  cellAt(index: number): CellView {
    const at = this.#starts[index]!;
    if (this.#header === PACKED_CELL_HEADER) this.#view.set(this.#buf, at);
    else this.#view.setKeyValue(this.#buf, at + this.#header, u32(this.#buf, at));
    return this.#view;
  }

  retain(keeps: (cell: CellView) => boolean): void {
    const starts = this.#starts;
    let to = starts[0] ?? this.#end;
    let count = 0;
    for (let i = 0; i < starts.length; i++) {
      if (!keeps(this.cellAt(i))) continue;
      const from = starts[i]!;
      const behind = starts[i + 1] ?? this.#end;
      if (to < from) this.#buf.copyWithin(to, from, behind);
      starts[count++] = to;
      to += behind - from;
    }
    starts.length = count;
    this.#end = to;
    this.#changed(to, count);
  }

  remove(index: number): void {
    const starts = this.#starts;
    const from = starts[index]!;
    const behind = index + 1 < starts.length ? starts[index + 1]! : this.#end;
    this.#buf.copyWithin(from, behind, this.#end);
    this.#end -= behind - from;
    starts.splice(index, 1);
    for (let i = index; i < starts.length; i++) starts[i] = starts[i]! - (behind - from);
    this.#changed(this.#end, starts.length);
  }
}
