/** Joins the results of a scan into whole rows, for the formats that print a row a line. */
import { ROW_LENGTH_SIZE, sameBytes, u16 } from '../../base/cell/index.ts';
import { Result } from '../../base/model/index.ts';

/** A row is ready when the next one begins. */
export class WholeRows {
  readonly ready: Result[] = [];
  hasEnded = false;
  #parts: Result[] = [];

  add(result: Result): void {
    const first = this.#parts[0];
    if (first !== undefined && isSameRow(first, result)) {
      this.#parts.push(result);
      return;
    }
    this.#closeRow();
    this.#parts = [result];
  }

  end(): void {
    this.#closeRow();
    this.hasEnded = true;
  }

  #closeRow(): void {
    const parts = this.#parts;
    if (parts.length === 1) this.ready.push(parts[0]!);
    if (parts.length <= 1) return;
    const packed = Buffer.concat(parts.map((part) => part.packed));
    const size = parts.reduce((sum, part) => sum + part.size, 0);
    this.ready.push(new Result(packed, 0, packed.length, size, false));
  }
}

function isSameRow(a: Result, b: Result): boolean {
  const aAt = a.valuesFrom - ROW_LENGTH_SIZE;
  const bAt = b.valuesFrom - ROW_LENGTH_SIZE;
  const length = u16(a.valuesIn, aAt);
  return (
    length === u16(b.valuesIn, bAt) &&
    sameBytes(a.valuesIn, aAt, b.valuesIn, bAt, ROW_LENGTH_SIZE + length)
  );
}
