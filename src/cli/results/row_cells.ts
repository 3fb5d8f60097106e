/**
 * Locates the values of a row in its encoded bytes, without a copy. The lookup of each column is
 * cached across rows.
 */
import {
  KEY_AT,
  ROW_AT,
  ROW_LENGTH_SIZE,
  TIMESTAMP_FROM_KEY_END,
  sameBytes,
} from '../../base/cell/index.ts';
import { SPAN_SIZE, spanAt, spanLength } from '../../base/codec/index.ts';
import { PACKED_CELL_HEADER, type Result, type RowShape } from '../../base/model/index.ts';

/** Bounds the memory for tables whose qualifiers are data, such as times. */
const COLUMNS_MAX = 16_384;

/** The newest cell of each column of the row that was read last. */
export class RowCells<Column> {
  columns: readonly Column[] = [];
  /** Each value's range in `bytes`. */
  readonly starts: number[] = [];
  readonly lengths: number[] = [];
  bytes: Uint8Array = new Uint8Array(0);
  readonly #lookUp: (family: string, qualifier: Uint8Array) => Column;
  /** By a hash of `key`, which is the family's length, the family and the qualifier. */
  readonly #known = new Map<number, { readonly key: Uint8Array; readonly column: Column }>();
  readonly #ofShapes = new WeakMap<RowShape, readonly Column[]>();

  constructor(lookUp: (family: string, qualifier: Uint8Array) => Column) {
    this.#lookUp = lookUp;
  }

  read(row: Result): void {
    this.bytes = row.valuesIn;
    if (row.shape === null) this.#readPacked(row);
    else this.#readEncoded(row, row.shape);
  }

  #readEncoded({ heldWords, heldFrom, entryAt, size }: Result, shape: RowShape): void {
    this.columns = this.#ofShapes.get(shape) ?? this.#learn(shape);
    for (let i = 0; i < size; i++) {
      const span = heldWords.getInt32(heldFrom + SPAN_SIZE * (1 + i), true);
      this.starts[i] = entryAt + spanAt(span);
      this.lengths[i] = spanLength(span);
    }
  }

  #learn(shape: RowShape): readonly Column[] {
    const keys = shape.qualifiers.map((qualifier) => Buffer.concat([shape.familyKey, qualifier]));
    const columns = keys.map((key) => this.#columnAt(key, 0, key.length));
    this.#ofShapes.set(shape, columns);
    return columns;
  }

  #readPacked({ heldWords: words, heldFrom, heldTo, valuesFrom }: Result): void {
    const columns: Column[] = (this.columns = []);
    const rowLength = words.getUint16(valuesFrom - ROW_LENGTH_SIZE);
    let last: Column | null = null;
    for (let end = heldFrom; end < heldTo;) {
      const at = end + PACKED_CELL_HEADER;
      end = at + words.getInt32(end);
      const valueAt = at + KEY_AT + words.getInt32(at);
      const column = this.#columnAt(
        this.bytes,
        at + ROW_AT + rowLength,
        valueAt - TIMESTAMP_FROM_KEY_END,
      );
      if (column === last) continue;
      this.starts[columns.length] = valueAt;
      this.lengths[columns.length] = words.getInt32(at + 4);
      columns.push((last = column));
    }
  }

  /** Returns a view of the value of `columns[index]`. */
  value(index: number): Uint8Array {
    const at = this.starts[index]!;
    return this.bytes.subarray(at, at + this.lengths[index]!);
  }

  #columnAt(bytes: Uint8Array, from: number, to: number): Column {
    let hash = 0;
    for (let at = from; at < to; at++) hash = (Math.imul(hash, 131) + bytes[at]!) & 0x3fff_ffff;
    const known = this.#known.get(hash);
    if (known?.key.length === to - from && sameBytes(bytes, from, known.key, 0, to - from)) {
      return known.column;
    }
    if (this.#known.size === COLUMNS_MAX) this.#known.clear();
    const key = Buffer.from(bytes.subarray(from, to));
    const column = this.#lookUp(key.toString('latin1', 1, 1 + key[0]!), key.subarray(1 + key[0]!));
    this.#known.set(hash, { key, column });
    return column;
  }
}
